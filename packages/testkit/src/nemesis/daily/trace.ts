import type { Server } from "./adapters/cluster.js";
import { failureText } from "./expect.js";

/** Notes each S3 request to a server, with its outcome. */
export function traceRequests({ name, s3 }: Server, note: (line: string) => void): void {
  s3.middlewareStack.add((next, { commandName = "" }) => async (args) => {
    const fields = Object.entries(args.input).flatMap(([field, value]: [string, unknown]) => {
      if (Buffer.isBuffer(value)) return `${value.length} bytes`;
      return typeof value === "string" || typeof value === "number" ? `${field}=${value}` : [];
    });
    const request = [name, commandName.replace(/Command$/, ""), ...fields].join(" ");
    try {
      const answer = await next(args);
      note("VersionId" in answer.output ? `${request}: version ${answer.output.VersionId}` : request);
      return answer;
    } catch (thrown) {
      note(`${request}: ${failureText(thrown)}`);
      throw thrown;
    }
  });
}
