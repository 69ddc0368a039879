import {
  type Clock,
  invalidArgument,
  type KeyService,
  type KmsSettings,
  type Log,
  QuorumError,
  type Random,
  type SecretSource,
} from "@quorumfs/core";
import { decodeText, readKeyFile, readSmallFile } from "@quorumfs/platform";
import { localKeys, parseLocalKeys } from "../kms/local-keys.js";

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** A change of a key file or token file takes effect within this time. */
const rereadMs = 1000;

/**
 * Does not wait for Vault, so that a gateway starts during an outage and serves what needs no key.
 *
 * @throws QuorumError `invalid_argument`, `unavailable` if a file is not valid or cannot be read
 */
export async function openKeyService(settings: KmsSettings, ports: Ports): Promise<KeyService> {
  if (settings.kind === "local") {
    const read = settings.othersMayRead ? readSetting : readKeyFile;
    const keys = await follow(settings.keys, { ...ports, read, parse: parseLocalKeys });
    const atStart = await keys();
    const { defaultKeyName = atStart[0].name } = settings;
    if (!atStart.some(({ name }) => name === defaultKeyName)) {
      throw invalidArgument(`--kms-default-key is ${defaultKeyName}, but no key has that name`);
    }
    return localKeys({ keys, defaultKeyName, random: ports.random });
  }
  // Vault Agent makes its token files readable for a group.
  const token = await follow(settings.token, { ...ports, read: readSetting, parse: parseToken });
  const ca = settings.caFile === undefined ? undefined : await readSetting(settings.caFile);
  if (ca?.includes("BEGIN CERTIFICATE") === false) throw invalidArgument(`${settings.caFile} has no PEM certificate`);
  const { VaultKeys } = await import("./vault-keys.js");
  return new VaultKeys({ ...settings, ...ports, token, ca });
}

function readSetting(path: string): Promise<Buffer> {
  return readSmallFile(path).catch((cause: unknown) => {
    throw new QuorumError({ code: "invalid_argument", message: `cannot read ${path}: ${String(cause)}`, cause });
  });
}

function parseToken(text: string, source: string): string {
  if (/^[!-~]+$/.test(text.trim())) return text.trim();
  throw invalidArgument(`${source} must contain a token of Vault, and nothing else`);
}

/** A file that has become unusable, perhaps because it is being written, leaves its last content in effect. */
async function follow<Value>(
  source: SecretSource,
  options: Ports & {
    readonly read: (path: string) => Promise<Buffer>;
    readonly parse: (text: string, source: string) => Value;
  },
): Promise<() => Promise<Value>> {
  const { clock, log, read, parse } = options;
  if ("text" in source) {
    const fixed = Promise.resolve(parse(source.text.reveal(), "the environment variable"));
    return () => fixed;
  }
  const { file } = source;
  const load = async (): Promise<Value> => parse(decodeText(await read(file), file), file);
  let value: Promise<Value> = Promise.resolve(await load());
  let dueMs = clock.nowMs() + rereadMs;
  let lastError: string | undefined;
  const reload = async (last: Promise<Value>): Promise<Value> => {
    dueMs = Infinity;
    try {
      const loaded = await load();
      lastError = undefined;
      return loaded;
    } catch (thrown) {
      const error = QuorumError.from(thrown).message;
      if (error !== lastError) log.warn("kms.file-ignored", { file, error });
      lastError = error;
      return await last;
    } finally {
      dueMs = clock.nowMs() + rereadMs;
    }
  };
  return () => (clock.nowMs() < dueMs ? value : (value = reload(value)));
}
