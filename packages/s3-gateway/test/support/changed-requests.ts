/** Builds correctly signed requests that the SDK would not send by itself. */
import type { S3Client } from "@aws-sdk/client-s3";

export interface ChangeableRequest {
  method: string;
  path: string;
  query: Record<string, string>;
  headers: Record<string, string>;
}

type Middleware = Parameters<S3Client["middlewareStack"]["addRelativeTo"]>[0];

/** Makes the client modify every request before sending it, including retries. */
export function changing(client: S3Client, change: (request: ChangeableRequest) => void): S3Client {
  const middleware = (next: (args: unknown) => unknown) => (args: { readonly request: ChangeableRequest }) => {
    change(args.request);
    return next(args);
  };
  client.middlewareStack.addRelativeTo(middleware as unknown as Middleware, {
    relation: "after",
    toMiddleware: "retryMiddleware",
    name: "changeRequest",
  });
  return client;
}
