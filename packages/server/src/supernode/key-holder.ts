import type { NamedKeys } from "@quorumfs/console";
import { ignore, QuorumError } from "@quorumfs/core";
import { unwrapWithNamedKey } from "@quorumfs/platform";
import type { KeyHolder } from "@quorumfs/supernode";

/** @param current undefined until the SuperNode has started, since the keys need a connection to it */
export function keyHolderOf(
  current: () => NamedKeys | undefined,
  { encryptsByDefault }: Pick<KeyHolder, "encryptsByDefault">,
): KeyHolder {
  const withKeys: NamedKeys["withAcceptedKeys"] = async (use) => {
    const namedKeys = current();
    if (namedKeys) return namedKeys.withAcceptedKeys(use);
    throw new QuorumError({ code: "unavailable", message: "the SuperNode is starting" });
  };
  return {
    encryptsByDefault,
    wrap: (dataKey, wanted) =>
      withKeys(async (keys) => {
        const { kind, key = keys.defaultKeyName } = wanted;
        return { kind, key, wrapped: await keys.wrap(dataKey, { keyName: key, context: "" }).catch(rethrowForClient) };
      }),
    unwrap: (file) => withKeys((keys) => unwrapWithNamedKey(file, keys).catch(rethrowForClient)),
    readStart: (name, options) =>
      withKeys(({ record }) =>
        record.options.cluster.get(name, { ...options, ciphertext: true }).catch(ignore("not_found")),
      ),
  };
}

/** A client would take these codes for facts about its own file: that it is missing, or was perhaps written. */
function rethrowForClient(cause: unknown): never {
  const { code, message, details } = QuorumError.from(cause);
  if (code === "not_found" || code === "precondition_failed")
    throw new QuorumError({ code: "permission_denied", message, cause });
  const isTemporary = code === "unknown_outcome" || (code === "resource_exhausted" && !details.storageFull);
  throw isTemporary ? new QuorumError({ code: "unavailable", message, cause }) : cause;
}
