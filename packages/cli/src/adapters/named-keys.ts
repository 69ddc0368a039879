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
  const settings = kmsSettingsOf(Object.fromEntries(merged));
  if (!settings) return undefined;
  const ports = { clock: context.clock, random: systemRandom(), log: silentLog };
  const kms = await openKeyService(settings.kind === "vault" ? { ...settings, throttledMsMax } : settings, ports);
  context.signal.addEventListener("abort", () => kms.close(), { once: true });
  return kms;
}
