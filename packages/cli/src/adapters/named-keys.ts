import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { type KeyService, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { openKeyService } from "@quorumfs/security";
import { type KmsFlagValues, kmsFlags, kmsSecretFlags, kmsSettingsOf } from "@quorumfs/service/flags";
import { environmentName } from "@quorumfs/service/settings";
import type { Context } from "../context.js";

/** No client waits for a command, so it can outlast a quota of Vault that counts by the minute. */
const throttledMsMax = 5 * 60_000;

/** Takes the same flags and variables as a gateway. The caller closes the result. */
export async function openNamedKeys(values: KmsFlagValues, context: Context): Promise<KeyService | undefined> {
  const given = new Map<string, unknown>(Object.entries(values));
  const merged = Object.keys({ ...kmsFlags, ...kmsSecretFlags }).map(
    (flag) => [flag, given.get(flag) ?? context.environment[environmentName(flag)]] as const,
  );
  const hasSource = merged.some(([flag, value]) => value && flag !== "kms-default-key");
  const settings = kmsSettingsOf({ ...Object.fromEntries(merged), ...(!hasSource && minioKeysOf(context)) });
  if (!settings) return undefined;
  const ports = { clock: context.clock, random: systemRandom(), log: silentLog };
  const kms = await openKeyService(settings.kind === "vault" ? { ...settings, throttledMsMax } : settings, ports);
  context.signal.addEventListener("abort", () => kms.close(), { once: true });
  return kms;
}

/** In the server's container, a command has the server's variables. MinIO's images name a file that need not exist. */
function minioKeysOf({ environment }: Context): KmsFlagValues {
  const { MINIO_KMS_SECRET_KEY: keys, MINIO_KMS_SECRET_KEY_FILE: name } = environment;
  if (keys || !name) return { "kms-secret-key": keys };
  return { "kms-secret-key-file": [name, resolve("/run/secrets", name)].find((file) => existsSync(file)) };
}
