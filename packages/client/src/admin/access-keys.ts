import {
  type AccessKeySet,
  anonymousName,
  checkBucketName,
  checkKeyName,
  invalidArgument,
  noop,
  requireWholeNumber,
} from "@quorumfs/core";
import { AccessServiceService, type KeyIdentityChange, type NameChange, type ViewPosition } from "@quorumfs/proto";
import { AccessKeyStream } from "@quorumfs/security";
import { isWallDate, type WallDate } from "../adapters/wall-date.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { resumedStream, type ResumedStreamOptions } from "../cluster/resumed-stream.js";
import {
  type AccessKeyInfo,
  type ExportedAccessKey,
  fromExportedAccessKey,
  fromRoleTrust,
  type NewAccessKey,
  type RoleTrustOptions,
  toAccessKeyInfo,
  toExportedAccessKey,
  toNewAccessKey,
} from "../model/access-key.js";
import { required } from "../model/required.js";
import type { OperationOptions, RevisionOptions } from "../options.js";
import { changeAtLeader } from "./revisions.js";
import {
  confirmKeys,
  listRevocations,
  type ListRevocationsDeps,
  type RevocationResult,
  type RevocationsOptions,
  revoke,
  type RevokeOptions,
  type UnconfirmedServers,
} from "./revocation.js";

export interface CreateAccessKeyOptions extends OperationOptions {
  /**
   * Rules like `RIGHTS:BUCKET`, `RIGHTS:BUCKET/PREFIX` and `RIGHTS:*`. Rights are `read`, `write`, `delete`, `list` and
   * `admin`, separated by commas, or `all`. A key needs one, unless one of the next five options is given.
   */
  readonly allow?: readonly string[] | undefined;
  /** The names of groups and policies, which must exist. */
  readonly groups?: readonly string[] | undefined;
  readonly policies?: readonly string[] | undefined;
  /** Makes it a service account, which has the rights of this user, and is deleted with it. */
  readonly parent?: string | undefined;
  /** A policy, as JSON text, that must allow each request as well. */
  readonly limit?: string | undefined;
  /** Makes it a role. */
  readonly trust?: RoleTrustOptions | undefined;
  /** An existing pair to import, for clients that already use it with another store. Default: a new one. */
  readonly pair?: {
    readonly accessKey: string;
    readonly secretKey: string;
    /** Only callers on a server's loopback address may use it. For MinIO's default password. */
    readonly loopbackOnly?: boolean | undefined;
  };
  /** After this time the key is rejected, and calls in progress end within a second. Default: never. */
  readonly expiresAt?: WallDate | "never" | undefined;
}

/** All names, or those to add and to remove. */
export type NamesChange = readonly string[] | { readonly add?: readonly string[]; readonly remove?: readonly string[] };

/** Omitted options are left unchanged. */
export interface SetAccessKeyOptions extends RevisionOptions {
  /** Replaces all rules, for calls in progress too. It can be empty only together with one of the next four. */
  readonly allow?: readonly string[] | undefined;
  readonly groups?: NamesChange | undefined;
  readonly policies?: NamesChange | undefined;
  /** An empty text removes the limit. */
  readonly limit?: string | undefined;
  /** Only for a role. */
  readonly trust?: RoleTrustOptions | undefined;
  /** A time in the future also reactivates an expired key. */
  readonly expiresAt?: WallDate | "never" | undefined;
  /**
   * Replaces all of the key's pairs with this one, unless the key already has it. Connections that were opened with the
   * same access key stay open; for a secret that has leaked, use {@link AccessKeys.revoke}.
   */
  readonly pair?: CreateAccessKeyOptions["pair"] | undefined;
  /** Only reports what would change. */
  readonly dryRun?: boolean;
}

export interface ChangedAccessKey extends AccessKeyInfo {
  /** The options whose values changed. `grants` stands for groups, policies, limit and trust. */
  readonly changed: readonly ("allow" | "expiresAt" | "pair" | "grants")[];
}

export interface RotateAccessKeyOptions extends RevisionOptions {
  /**
   * How long the existing pairs keep working, in milliseconds; at most a year. Default: 24 hours. 0 means that they
   * stop at once.
   */
  readonly graceMs?: number;
}

/**
 * Access keys. The SuperNode stores them, and services such as the S3 gateway watch them. Changes reach those services
 * within a second. One that reaches only a DataNode learns within seconds of all but new secrets.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers, `not_found` if there is no key with this name, and
 * `unknown_outcome` from calls that change something (check with {@link AccessKeys.list}); `precondition_failed` for a
 * change that would lock the operator or the machines out of a cluster with TLS
 */
export interface AccessKeys {
  /**
   * Creates a key. Its secret is in the result; {@link list} does not return it. The key `anonymous` stands for
   * requests without a key; it can be allowed to `read` and `list` in explicitly named buckets.
   *
   * @param name 1 to 64 letters, digits and `. _ @ + -`, with a letter or digit first
   * @throws QuorumError `invalid_argument`, `precondition_failed` if the name or the pair is already taken
   */
  create(name: string, options: CreateAccessKeyOptions): Promise<NewAccessKey>;
  /** All keys, sorted by name, without secrets. */
  list(options?: OperationOptions): Promise<readonly AccessKeyInfo[]>;
  /**
   * Changes a key in place.
   * @throws QuorumError `precondition_failed` if the pair is taken, or the key was ever revoked
   */
  set(name: string, options: SetAccessKeyOptions): Promise<ChangedAccessKey>;
  enable(name: string, options?: RevisionOptions): Promise<AccessKeyInfo>;
  /** Requests with the key are refused until it is enabled. */
  disable(name: string, options?: RevisionOptions): Promise<AccessKeyInfo>;
  delete(name: string, options?: RevisionOptions): Promise<void>;
  /**
   * Gives a key a new pair. Its service accounts keep theirs.
   * @throws QuorumError `precondition_failed` if the key already has five valid pairs
   */
  rotate(name: string, options?: RotateAccessKeyOptions): Promise<NewAccessKey>;
  /**
   * Permanently revokes all secrets and certificates of a key and of its service accounts, and ends the calls that use
   * them. The DataNodes are notified directly, so this works while the SuperNode is down. The SuperNode also disables
   * the other keys that it has made, and ends all join tokens if it was an operator. {@link rotate} gives the key a new
   * secret.
   * The key `anonymous` has no secret and is disabled instead, which needs the SuperNode.
   *
   * @returns the nodes that were unreachable; they learn of it from the others, or when they return
   * @throws QuorumError `unavailable` if no node could be reached
   */
  revoke(name: string, options?: RevokeOptions): Promise<RevocationResult>;
  /** Accepts DataNodes that {@link revoke} has named as the cluster's own. Other ids are ignored. */
  confirmNodes(ids: readonly number[], options?: OperationOptions): Promise<void>;
  /**
   * Waits until all servers enforce the keys, groups and named policies as they are now, for about 14 seconds at
   * most. It brings them to the DataNodes that this client reaches and the SuperNode does not.
   *
   * @returns the servers that have not confirmed: they are down, or cut off
   */
  confirm(options?: OperationOptions): Promise<UnconfirmedServers>;
  /**
   * For gateways: the times of the revocations that DataNodes have received, by key name. {@link watch} lacks those
   * that were made while no SuperNode was up. Asks three DataNodes at random, and leaves out those that do not answer.
   * While no SuperNode is in reach, this client also takes their view of the buckets and the layout, if that is later.
   */
  revocations(options?: RevocationsOptions): Promise<ReadonlyMap<string, number>>;
  /**
   * Removes the rules by which the key `anonymous` opens a bucket, and that key if it has no others. Needs the `admin`
   * right on the bucket; for a `dryRun`, any right is enough.
   *
   * @returns those rules
   */
  removeAnonymousRules(
    bucket: string,
    options?: OperationOptions & { readonly dryRun?: boolean },
  ): Promise<readonly string[]>;
  /**
   * All keys with their secrets, sorted by name, for use in backups. Needs the `operate` right, and is recorded as the
   * event `key.exported`.
   */
  export(options?: OperationOptions): Promise<readonly ExportedAccessKey[]>;
  /**
   * Creates a key as {@link export} returned it, without the pairs that have expired since.
   * @param options.replaces a key with this name and the same time of creation is replaced
   * @throws QuorumError the same errors as {@link create}
   */
  import(key: ExportedAccessKey, options?: OperationOptions & { readonly replaces?: boolean }): Promise<void>;
  /**
   * Yields all keys with their secrets, immediately and after each change, for services that check signatures. Survives
   * SuperNode restarts, waiting up to `timeoutMs` for it to return. Never ends by itself.
   *
   * @param options.confirms for gateways: asking for the next set tells the SuperNode that the last one is enforced
   */
  watch(options?: OperationOptions & { readonly confirms?: boolean }): AsyncIterable<AccessKeySet>;
}

const graceMsDefault = 24 * 60 * 60 * 1000;

type AccessKeyWatch = Pick<ResumedStreamOptions<never>, "control" | "clock" | "random"> & {
  /** Identifies the client's view, so that it gets no keys from an older history. */
  readonly position: () => ViewPosition | undefined;
};

export function accessKeysOf(watch: AccessKeyWatch & ListRevocationsDeps): AccessKeys {
  const { control } = watch;
  return {
    create: (name, options) => create(control, name, options),
    set: (name, options) => set(control, name, options),
    async list(options = {}) {
      const { keys } = await control.ask(AccessServiceService.listAccessKeys, {}, options);
      return keys.map(toAccessKeyInfo);
    },
    enable: (name, options) => setEnabled(control, { name, enabled: true }, options),
    disable: (name, options) => setEnabled(control, { name, enabled: false }, options),
    async delete(name, options = {}) {
      const title = `key delete ${name}`;
      await changeAtLeader(control, AccessServiceService.deleteAccessKey, { name }, { ...options, title });
    },
    async rotate(name, options = {}) {
      const { graceMs = graceMsDefault } = options;
      requireWholeNumber("graceMs", graceMs, { min: 0 });
      const title = `key rotate ${name}`;
      return toNewAccessKey(
        await changeAtLeader(control, AccessServiceService.rotateAccessKey, { name, graceMs }, { ...options, title }),
      );
    },
    async export(options = {}) {
      const { keys } = await control.ask(AccessServiceService.exportAccessKeys, {}, options);
      return keys.map(toExportedAccessKey);
    },
    async import(key, options = {}) {
      const request = { key: fromExportedAccessKey(key), replaces: options.replaces };
      const title = `key import ${key.name}`;
      await control.command(AccessServiceService.importAccessKey, request, { ...options, title });
    },
    async revoke(name, options = {}) {
      if (name !== anonymousName) return revoke(watch, name, options);
      await setEnabled(control, { name, enabled: false }, options);
      return { unreached: [] };
    },
    async confirmNodes(ids, options = {}) {
      await control.ask(AccessServiceService.confirmNodes, { nodes: [...ids] }, options);
    },
    confirm: (options = {}) => confirmKeys(watch, options),
    revocations: (options = {}) => listRevocations(watch, options),
    removeAnonymousRules: (bucket, options = {}) => removeAnonymousRules(control, bucket, options),
    watch: (options = {}) => watchKeys(watch, options),
  };
}

const noPair = { accessKey: "", secretKey: "" };

async function create(control: ControlPlane, name: string, options: CreateAccessKeyOptions): Promise<NewAccessKey> {
  const { allow = [], pair: { accessKey, secretKey } = noPair } = options;
  checkKeyName(name);
  const identity = identityChangeOf(options);
  const call = { ...options, title: `key create ${name}` };
  const request = {
    name,
    rules: [...allow],
    accessKey,
    secretKey,
    loopbackOnly: options.pair?.loopbackOnly,
    expiresAtMs: expiryMs(options.expiresAt),
    ...identity,
  };
  return toNewAccessKey(await control.command(AccessServiceService.createAccessKey, request, call));
}

async function set(control: ControlPlane, name: string, options: SetAccessKeyOptions): Promise<ChangedAccessKey> {
  const { allow, pair: { accessKey, secretKey } = noPair, expiresAt, dryRun = false } = options;
  const identity = identityChangeOf(options);
  if (allow?.length === 0 && !identity)
    throw invalidArgument(`access key ${name} needs a rule; to allow nothing, disable it`);
  const request = {
    name,
    rules: [...(allow ?? [])],
    accessKey,
    secretKey,
    loopbackOnly: options.pair?.loopbackOnly,
    expiresAtMs: expiryMs(expiresAt),
    dryRun,
    ...identity,
  };
  const call = { ...options, title: `key set ${name}`, isIdempotent: true };
  const response = await changeAtLeader(control, AccessServiceService.setAccessKey, request, call);
  const differs = {
    allow: response.rulesChanged,
    expiresAt: response.expiryChanged,
    pair: response.pairChanged,
    grants: response.identityChanged,
  };
  const changed = (["allow", "expiresAt", "pair", "grants"] as const).filter((option) => differs[option]);
  return { ...toAccessKeyInfo(required(response.key, "key")), changed };
}

function identityChangeOf(
  options: SetAccessKeyOptions & Pick<CreateAccessKeyOptions, "parent">,
): { readonly identity: KeyIdentityChange } | undefined {
  const { allow, groups, policies, parent, limit, trust } = options;
  if ((groups ?? policies ?? parent ?? limit ?? trust) === undefined) return undefined;
  const names = { groups: groups && nameChangeOf(groups), policies: policies && nameChangeOf(policies) };
  return {
    identity: { ...names, parent, limit, trust: trust && fromRoleTrust(trust), clearsRules: allow?.length === 0 },
  };
}

function nameChangeOf(change: NamesChange): NameChange {
  if (Symbol.iterator in change) return { add: [...change], remove: [], replaces: true };
  return { add: [...(change.add ?? [])], remove: [...(change.remove ?? [])], replaces: false };
}

function expiryMs(expiresAt: WallDate | "never" | undefined): number | undefined {
  if (expiresAt === undefined) return undefined;
  if (expiresAt === "never") return 0;
  if (isWallDate(expiresAt) && expiresAt.getTime() > 0) return expiresAt.getTime();
  throw invalidArgument('expiresAt must be a Date in the future, or "never"');
}

async function setEnabled(
  control: ControlPlane,
  request: { readonly name: string; readonly enabled: boolean },
  options: RevisionOptions = {},
): Promise<AccessKeyInfo> {
  const call = {
    ...options,
    title: `key ${request.enabled ? "enable" : "disable"} ${request.name}`,
    isIdempotent: true,
  };
  const { key } = await changeAtLeader(control, AccessServiceService.setAccessKeyEnabled, request, call);
  return toAccessKeyInfo(required(key, "key"));
}

async function removeAnonymousRules(
  control: ControlPlane,
  bucket: string,
  options: OperationOptions & { readonly dryRun?: boolean },
): Promise<readonly string[]> {
  const request = { bucket: checkBucketName(bucket), dryRun: options.dryRun ?? false };
  return (await control.ask(AccessServiceService.removeAnonymousRules, request, options)).rules;
}

async function* watchKeys(
  watch: AccessKeyWatch,
  { confirms, ...call }: OperationOptions & { readonly confirms?: boolean },
): AsyncGenerator<AccessKeySet, void, undefined> {
  const watcherId = confirms ? watch.random.bytes(16).toHex() : undefined;
  const responses = resumedStream({
    ...watch,
    call,
    open: (channel, options) =>
      channel.serverStream(
        AccessServiceService.watchAccessKeys,
        { knowsPolicies: true, position: watch.position(), watcherId },
        options,
      ),
  });
  let lastRevision: number | undefined;
  const stream = new AccessKeyStream();
  for await (const response of responses) {
    const set = stream.add(response);
    if (!set) continue;
    const { revision } = set;
    // After a reconnect, the stream starts with a revision that may have been yielded already.
    if (revision !== lastRevision) yield set;
    lastRevision = revision;
    if (watcherId === undefined) continue;
    // If this is lost, the SuperNode stops waiting for it after a while.
    watch.control.ask(AccessServiceService.confirmAccessKeys, { watcherId, revision }, call).catch(noop);
  }
}
