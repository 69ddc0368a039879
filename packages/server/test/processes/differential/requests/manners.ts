/** The ways in which clients and proxies put one and the same request on the wire. */
import * as fc from "fast-check";

/** The first choice is the usual one, and what a failure shrinks to. */
export function mostly<Value>(weight: number, usual: Value, other: fc.Arbitrary<Value>): fc.Arbitrary<Value> {
  return fc.oneof({ withCrossShrink: true }, { weight, arbitrary: fc.constant(usual) }, other);
}

/** A value in one of `times` cases. */
export function oneIn<const Value>(times: number, ...values: Value[]): fc.Arbitrary<Value | undefined> {
  return mostly<Value | undefined>(times - 1, undefined, fc.constantFrom(...values));
}

/** A list stands for a repeated header. */
export type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

const signatures = [
  ...(["unsigned body", "chunks", "chunks and trailer", "trailer", "v2", "none"] as const),
  // The SDKs move a few headers into a link, and pages often send those as headers too.
  ...(["link", "link with headers", "link that repeats headers", "v2 link"] as const),
];

/** An empty one is what the AWS SDKs do. */
export interface Manner {
  readonly signature?: (typeof signatures)[number];
  readonly signer?: "wrong secret" | "unknown key" | "an hour late" | "other region";
  readonly address?: "bucket in host" | "whole URL" | "slash after bucket";
  readonly escaping?: "lower case" | "only what URLs must" | "plain UTF-8" | "slashes too";
  readonly transfer?: "chunked" | "after 100 Continue";
  /** The client signs these. */
  readonly signed?: Headers;
  /** A browser or proxy adds these, or replaces the client's. */
  readonly added?: Headers;
}

export const manner: fc.Arbitrary<Manner> = fc
  .record({
    signature: oneIn(2, ...signatures),
    signer: oneIn(25, "other region", "wrong secret", "unknown key", "an hour late"),
    address: oneIn(3, "bucket in host", "whole URL", "slash after bucket"),
    escaping: oneIn(3, "lower case", "only what URLs must", "plain UTF-8", "slashes too"),
    transfer: mostly(12, undefined, mostly(19, "after 100 Continue", fc.constant("chunked"))),
    signed: oneIn<Headers>(
      5,
      { "accept-encoding": "identity" },
      { "user-agent": "MinIO (linux; amd64) minio-go/v7.0.80" },
      { "amz-sdk-request": "attempt=1; max=3", "x-amz-user-agent": "aws-sdk-js/3" },
      { "x-trace": ["one", "two,  three"] },
      { "x-amz-request-payer": "requester" },
      { "x-amz-acl": "" },
    ),
    added: oneIn<Headers>(
      4,
      { "x-forwarded-for": ["192.0.2.1", "192.0.2.2"], "x-forwarded-proto": "https", via: "1.1 proxy" },
      { "x-forwarded-host": "files.example", "x-real-ip": "192.0.2.1", forwarded: "for=192.0.2.1" },
      { "x-amzn-trace-id": "Root=1-2-3", "x-amz-cf-id": "abc" },
      { "accept-encoding": "br" },
      { origin: "https://app.example", referer: "https://app.example/", cookie: ["a=1", "b=2"] },
      { accept: "text/html,*/*;q=0.8", pragma: "no-cache" },
      { connection: "close" },
      { authorization: "Bearer token" },
      { authorization: "Basic dXNlcjpwYXNzd29yZA==" },
    ),
  })
  // MinIO refuses this, which would end too many cases early.
  .filter(({ signature, address }) => !(signature?.startsWith("v2") && address === "whole URL"));
