import { type KeyService, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { openKeyService } from "@quorumfs/security";
import { type KmsFlagValues, kmsFlags, kmsSecretFlags, kmsSettingsOf } from "@quorumfs/service/flags";
import { environmentName } from "@quorumfs/service/settings";
import type { Context } from "../context.js";

/** Takes the same flags and variables as a gateway. The caller closes the result. */
export async function openNamedKeys(values: KmsFlagValues, context: Context): Promise<KeyService | undefined> {
  const given = new Map<string, unknown>(Object.entries(values));
  const merged = Object.keys({ ...kmsFlags, ...kmsSecretFlags }).map(
    (flag) => [flag, given.get(flag) ?? context.environment[environmentName(flag)]] as const,
  );
  const settings = kmsSettingsOf(Object.fromEntries(merged));
  return settings && openKeyService(settings, { clock: context.clock, random: systemRandom(), log: silentLog });
}
