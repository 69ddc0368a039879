import { parseFileName, QuorumError } from "@quorumfs/core";
import type { Mutation } from "@quorumfs/proto";
import { mutationOf } from "../../files/mutation-request.js";
import type { TransferContext, TransferScope } from "../context.js";

interface PlannedWrite extends TransferScope {
  readonly name: string;
  readonly size: number | undefined;
  readonly mutation?: Mutation;
}

/**
 * Fails early if content of a known size does not fit into its bucket's quota, to avoid sending gigabytes in vain. The
 * put has the final say, also on all else that can go wrong here. It alone can tell a repeat from a new write.
 *
 * @throws QuorumError `permission_denied`
 */
export async function precheckQuota(context: TransferContext, write: PlannedWrite): Promise<void> {
  const { name, size, timeoutMs, lifetime } = write;
  if (!size || write.mutation?.mayHaveRun || !context.view().hasQuota(parseFileName(name).bucket)) return;
  const mutation = { ...mutationOf(name, { dryRun: true }, context.random), siteTurn: write.mutation?.siteTurn };
  const asking = context.calls.put(name, {
    body: { kind: "inline", bytes: new Uint8Array(0) },
    attributes: new Map(),
    mutation: { ...mutation, announcedBytes: size },
    timeoutMs,
  });
  await lifetime.race(
    asking.catch((thrown: unknown) => {
      if (QuorumError.from(thrown).details.quotaExceeded) throw thrown;
    }),
  );
}
