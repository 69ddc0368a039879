import { QuorumError } from "@quorumfs/core";

/** For the parts of a page that an access key may not see. @returns null if the cluster refuses */
export function unlessDenied<T>(answer: Promise<T>): Promise<T | null> {
  return answer.catch((thrown: unknown) => {
    if (QuorumError.from(thrown).code === "permission_denied") return null;
    throw thrown;
  });
}
