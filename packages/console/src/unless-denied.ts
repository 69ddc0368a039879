import { QuorumError } from "@quorumfs/core";

/** Turns a `permission_denied` error into null, for the parts of a page that an access key may not see. */
export function unlessDenied<T>(request: Promise<T>): Promise<T | null> {
  return request.catch((thrown: unknown) => {
    if (QuorumError.from(thrown).code === "permission_denied") return null;
    throw thrown;
  });
}
