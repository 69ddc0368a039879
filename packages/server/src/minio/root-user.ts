/** MinIO's root user is the access key `root`, with every right. */
import type { AccessKeyInfo, QuorumFs } from "@quorumfs/client";
import {
  checkKeyPair,
  invalidArgument,
  isMinioDefaultPair,
  type KeyPair,
  type Log,
  minioDefaultPair,
  QuorumError,
} from "@quorumfs/core";
import { Secret } from "@quorumfs/service/settings";
import { readFrom } from "./origins.js";
import type { Variables } from "./variables.js";

export interface RootUser {
  readonly accessKey: string;
  readonly secretKey: Secret;
  readonly isEnabled: boolean;
  /** Whether nobody has set it. It then has MinIO's default name and password, and works only on loopback. */
  readonly isDefault: boolean;
  /** One machine of several that lacks the variables must not give the whole cluster the default password. */
  readonly keepsExisting?: boolean;
}

const keyName = "root";
const allow = ["all,bypass,observe,operate:*"];
const byDefault = minioDefaultPair.accessKey;

/** @throws QuorumError `invalid_argument` */
export function rootUserOf(variables: Variables, { hasPeers }: { readonly hasPeers: boolean }): RootUser {
  const [user, password] = [
    given(variables, "ROOT_USER", "ACCESS_KEY"),
    given(variables, "ROOT_PASSWORD", "SECRET_KEY"),
  ];
  if (!user !== !password) {
    const lone = (user ?? password)?.origin;
    throw invalidArgument(`MINIO_ROOT_USER and MINIO_ROOT_PASSWORD must be set together, but there is only ${lone}`);
  }
  const pair = { accessKey: user?.value ?? byDefault, secretKey: password?.value ?? byDefault };
  readFrom(user?.origin, () => checkKeyPair({ ...pair, secretKey: byDefault }));
  readFrom(password?.origin, () => checkKeyPair(pair));
  return {
    accessKey: pair.accessKey,
    secretKey: new Secret(pair.secretKey),
    isEnabled: variables.takeSwitch("API_ROOT_ACCESS"),
    isDefault: user === undefined,
    keepsExisting: hasPeers && user === undefined,
  };
}

/** In MinIO's order. An empty file counts only if there is nothing else, since it must not bring back the default. */
function given(variables: Variables, name: string, oldName: string) {
  const names = [
    ...(variables.isInEnvironmentFile(name) ? [name] : []),
    `${name}_FILE`,
    `${oldName}_FILE`,
    name,
    oldName,
  ];
  const found = names.flatMap((one) => {
    const value = one.endsWith("_FILE") ? variables.findFile(one)?.text : variables.take(one);
    return value === undefined ? [] : { value, origin: `MINIO_${one}` };
  });
  return found.find(({ value }) => value !== "") ?? found.at(0);
}

/** Makes the key match the settings. If the cluster refuses the pair, the key is disabled, so that no old one works. */
export async function setRootUser({ keys }: QuorumFs, root: RootUser, log: Log): Promise<void> {
  const [accessKey, secretKey] = [root.accessKey, root.secretKey.reveal()];
  const isWellKnown = isMinioDefaultPair({ accessKey, secretKey });
  const pair = { accessKey, secretKey, ...(isWellKnown && { loopbackOnly: root.isDefault }) };
  const all = await keys.list();
  const existing = all.find(({ name }) => name === keyName);
  if (existing && root.keepsExisting && root.isEnabled)
    return log.info("server.key-not-set", { key: keyName, reason: "this machine has no MINIO_ROOT_USER" });
  const refuse = async (reason: string) => {
    log.error("server.key-not-set", { key: keyName, reason });
    if (existing?.enabled) await keys.disable(keyName);
  };
  const owner = all.find((key) => key !== existing && key.pairs.some(({ accessKey }) => accessKey === pair.accessKey));
  if (owner) return refuse(`MINIO_ROOT_USER belongs to the key ${owner.name}; choose another user`);
  if (!existing) {
    if (root.isEnabled) await keys.create(keyName, { allow, pair });
    return;
  }
  try {
    // They go first, so that a crash cannot leave them working.
    const accounts = all.filter(({ parent, enabled }) => parent === keyName && enabled);
    if (accounts.length > 0 && (await isOtherRoot(keys, existing, pair))) {
      for (const { name } of accounts) await keys.disable(name);
      log.warn("server.accounts-disabled", {
        keys: accounts.map(({ name }) => name).join(),
        reason: "they belong to the earlier root user, or anybody could have made them with the default password",
        advice: "run `quorumfs key enable NAME` for each that you know, and look for strangers in `quorumfs key list`",
      });
    }
    await keys.set(keyName, { allow, pair, expiresAt: "never" });
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    // The key was revoked. A retry would not help.
    if (code !== "precondition_failed") throw thrown;
    return refuse(message);
  }
  if (existing.enabled !== root.isEnabled) await keys[root.isEnabled ? "enable" : "disable"](keyName);
}

/** Whether this user and password are in force. The settings of a machine that was not restarted may be outdated. */
export async function isCurrentRoot({ keys }: QuorumFs, { accessKey, secretKey }: RootUser): Promise<boolean> {
  const key = (await keys.list()).find(({ name }) => name === keyName);
  if (!key?.enabled || !key.pairs.some((pair) => pair.accessKey === accessKey)) return false;
  return hasPair(keys, { accessKey, secretKey: secretKey.reveal() });
}

/** Secrets cannot be read, but a dry run tells whether this one would be a change. */
async function hasPair(keys: QuorumFs["keys"], pair: KeyPair): Promise<boolean> {
  return (await keys.set(keyName, { pair, dryRun: true })).changed.length === 0;
}

/** As in MinIO, a new password keeps the root user's service accounts. But anybody could use the default one. */
async function isOtherRoot(keys: QuorumFs["keys"], { pairs }: AccessKeyInfo, pair: KeyPair): Promise<boolean> {
  if (pairs.every(({ accessKey }) => accessKey !== pair.accessKey)) return true;
  if (pair.accessKey !== byDefault || pair.secretKey === byDefault) return false;
  return hasPair(keys, minioDefaultPair);
}
