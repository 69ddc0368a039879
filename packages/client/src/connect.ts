import {
  type Clock,
  invalidArgument,
  type Log,
  type Network,
  noop,
  noTracer,
  parseEndpoint,
  QuorumError,
  type Random,
  silentLog,
  type Tracer,
} from "@quorumfs/core";
import { privateFile, systemClock, systemRandom } from "@quorumfs/platform";
import { grpcNetwork, probePort } from "@quorumfs/rpc";
import { addressVoucherHeader, forwardedForHeader, knownAuthority, type Login, proveAccess } from "@quorumfs/security";
import { type ChunkCacheOptions, DiskChunkCache } from "./adapters/disk-chunk-cache.js";
import { holdProcess } from "./adapters/hold-process.js";
import { DiskSpillFile } from "./adapters/spill-file.js";
import { loginUpdateAt, storedLogin } from "./adapters/stored-logins.js";
import type { ActedFor } from "./operation/acted-for.js";
import { Client } from "./client.js";
import { ClusterCache } from "./cluster/cluster-cache.js";
import { RenewedLogin } from "./login-renewal.js";
import { checkTimeout } from "./operation/call-options.js";
import type { QuorumFs } from "./quorumfs.js";

export interface ConnectOptions {
  /** `host:port` of SuperNodes. One that answers is enough: the client learns of the others and follows the leader. */
  readonly endpoints: readonly string[];
  /** How long to look for a SuperNode. Default 5,000. */
  readonly timeoutMs?: number;
  /** Ends that search with `cancelled`. It has no effect once the client is connected. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Caches the cluster view in this file, and connects from the cache while no SuperNode answers: files can then be
   * read and written as usual. Only its owner can read it. Several processes may share it. Default: no cache.
   */
  readonly cacheFile?: string;
  /** `false` only keeps `cacheFile` up to date, for a later connection. Default: true. */
  readonly connectFromCache?: boolean;
  /**
   * Caches the content of files above 128 KiB on a local disk, for clients that are far from the cluster. Each read
   * still votes on the version, so it is never stale. Default: no cache.
   */
  readonly chunkCache?: ChunkCacheOptions | undefined;
  /**
   * An existing directory for the content of slow uploads once they hold 32 MiB of memory: up to 4 MiB each, in
   * encrypted files without names. Default: the system's temporary directory.
   */
  readonly spillDirectory?: string | undefined;
  /**
   * Credentials for a cluster with TLS, as `parseLogin` reads them from a file. Default: what `quorumfs login` has
   * stored for the endpoints, or the file that the environment variable `QUORUMFS_LOGIN` names. `false` means none.
   * The session of a single sign-on is renewed while the client is open. Pass a `RenewedLogin` to share one between
   * clients; its creator closes it.
   */
  readonly login?: Login | RenewedLogin | false;
  /**
   * For a program that uses the login of somebody who is elsewhere: that person's IP address. A condition on
   * `aws:SourceIp` must then hold for it, as well as for this machine's.
   */
  readonly forwardedFor?: string | undefined;
  /** For the console: its SuperNode's signature of the browser's address, which the audit log then records. */
  readonly addressVoucher?: string | undefined;
  /** These default to the operating system's; a simulation injects its own. */
  readonly network?: Network;
  readonly clock?: Clock;
  readonly random?: Random;
  /** Default: silent. Retries are logged as `operation.retried` (debug), outages as `cluster.lost` (warn). */
  readonly log?: Log;
  /** Receives a span for each operation. Default: no spans are sent. */
  readonly tracer?: Tracer;
  /**
   * For a program with users of its own, such as a gateway: returns the user on whose behalf the current operation
   * runs, or undefined. The audit log records it as the access key, and any address as the
   * caller's. Called as each operation begins. DataNodes trust it
   * from gateways with a certificate, and in clusters without TLS.
   */
  readonly actsFor?: () => string | ActedFor | undefined;
  /**
   * Whether a busy client may send its small puts, deletes and reads to one DataNode, which saves the cluster CPU time.
   * If several clients suddenly start to write the same file many times a second, a pinned write can, rarely, end as
   * `unknown_outcome`. Default: true.
   */
  readonly pinWrites?: boolean;
  /**
   * Whether an operation fails at once if it needs DataNodes that have been down for 10 s, or for a minute if they are
   * half of all. Otherwise it waits for them until its deadline, as does one with a `timeoutMs` above 30,000.
   * Default: true.
   */
  readonly failFast?: boolean;
  /**
   * For gateways: codes chunks here and writes their shards at once, in buckets whose store has `afterMs: 0`. DataNodes
   * accept that from gateways with a certificate, and in clusters without TLS. Whenever they do not, the client writes
   * copies. Default: false.
   */
  readonly writeShards?: boolean;
  /** Hashes large content on up to four other threads. Default: true, unless `clock` is given. */
  readonly hashOnThreads?: boolean;
  /**
   * For gateways: after the start and after each change of the cluster, reads the versions of the first 32 files before
   * it writes them. Fewer writes then end as `unknown_outcome` during a rolling upgrade. Default: false.
   */
  readonly readsFirst?: boolean;
  /**
   * Whether to encrypt and decrypt SSE-S3 and SSE-KMS files, which needs TLS and SuperNodes with named keys. Otherwise
   * such files and buckets fail with `permission_denied`, as do writes under auto-encryption. Default: true.
   */
  readonly useNamedKeys?: boolean;
  /** False is like `keepEncryption: false` in every write, as S3 has it. Default: true. */
  readonly keepEncryption?: boolean;
}

// Long enough for a cluster that was started a moment ago, short enough for a person who mistyped the address.
const connectTimeoutMs = 5_000;

/**
 * Connects to a cluster through its SuperNode, which is needed now and for administration, but not for reads and
 * writes: they continue while it is down. Close the client when done; until then it keeps the process alive.
 *
 * Succeeds also while the cluster is forming; its operations then say so.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers in time, and there is no usable `cacheFile`
 */
export async function connect(options: ConnectOptions): Promise<QuorumFs> {
  const { log = silentLog, clock = systemClock(), random = systemRandom(), tracer = noTracer } = options;
  const endpoints = options.endpoints.map(parseEndpoint);
  if (endpoints.length === 0) throw invalidArgument("endpoints is empty; add the HOST:PORT of a SuperNode");
  const timeoutMs = checkTimeout(options.timeoutMs ?? connectTimeoutMs);
  const stored = options.login === undefined && !options.network ? await storedLogin(endpoints) : undefined;
  const given = options.login === undefined ? stored?.login : options.login;
  const update = stored && loginUpdateAt(stored.path);
  const login =
    given &&
    (given instanceof RenewedLogin ? given : new RenewedLogin(given, { update, network: options.network, clock, log }));
  const closeLogin = async (): Promise<void> => (login && login !== given ? login.close() : undefined);
  const network = login
    ? loginNetwork(options.network ?? networkOf(login.current, log), login, {
        clock,
        headers: {
          [forwardedForHeader]: options.forwardedFor ?? login.current.forwardedFor,
          [addressVoucherHeader]: options.addressVoucher,
        },
      })
    : plaintextNetwork(options.network ?? grpcNetwork({ log }));
  const { cacheFile, connectFromCache = true } = options;
  const cache =
    cacheFile === undefined
      ? undefined
      : new ClusterCache({ file: privateFile(cacheFile), endpoints, isWriteOnly: !connectFromCache, log });
  const chunkCache = options.chunkCache && (await DiskChunkCache.open(options.chunkCache, log));
  const releaseProcess = options.clock ? noop : holdProcess();
  const client = new Client({
    endpoints,
    network,
    clock,
    random,
    log,
    tracer,
    cache,
    chunkCache,
    probePort,
    newSpillFile: () => new DiskSpillFile(options.spillDirectory),
    actsFor: options.actsFor,
    pinWrites: options.pinWrites ?? true,
    failFast: options.failFast ?? true,
    // A gateway's login has neither. It is a member of the cluster, and must not depend on the SuperNode.
    mayUseRelay: Boolean(login && (login.current.key ?? login.current.certificate)),
    writeShards: options.writeShards,
    hashOnThreads: options.hashOnThreads ?? !options.clock,
    readsFirst: options.readsFirst,
    hasTls: Boolean(login),
    useNamedKeys: options.useNamedKeys ?? true,
    keepEncryption: options.keepEncryption,
    // Awaited, since a program that exits during a renewal would lose the only valid ticket.
    onClosed: () => closeLogin().finally(releaseProcess),
  });
  try {
    if (login && login.current.session) await login.ensureFresh();
    await client.start(timeoutMs, options.signal);
    return client;
  } catch (error) {
    await client.close();
    throw stored ? withLoginHint(QuorumError.from(error), stored.path) : error;
  }
}

function networkOf({ authority, certificate }: Login, log: Log): Network {
  return grpcNetwork({ log, tls: knownAuthority(authority, certificate) });
}

/** The caller did not ask for this login, so the error should say that it was used. */
function withLoginHint(error: QuorumError, path: string): QuorumError {
  const { code, message, details, cause } = error;
  // Followers have answered under this login's authority, so it is the right one.
  if (details.notLeader) return error;
  const hint = `the login in ${path} was used; if it is for another cluster, remove it with \`quorumfs logout\``;
  return new QuorumError({ code, message: `${message} (${hint})`, details, cause });
}

/** The network of a logged-in client: it verifies servers, then authenticates with its access key. */
function loginNetwork(
  network: Network,
  login: RenewedLogin,
  { clock, headers }: { readonly clock: Clock; readonly headers: Readonly<Record<string, string | undefined>> },
): Network {
  const { clusterId, key } = login.current;
  const added = Object.entries(headers).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
  return {
    listen: (options) => network.listen(options),
    connect: (options) => {
      const { server } = options;
      // The node has no certificate yet, because the cluster is migrating to TLS. It needs no key, and must not see
      // one.
      if (!server) return network.connect(options);
      const name = server.role === "supernode" ? server.role : `${server.role}/${server.id}`;
      return network.connect({
        ...options,
        server: { ...server, clusterId },
        identity: new Map([...options.identity, ...added]),
        credentials: key && (() => proveAccess(login.current.key ?? key, name, clock.wallMs())),
      });
    },
  };
}

/** The network of a client without a login, which has no certificate authority to verify servers against. */
function plaintextNetwork(network: Network): Network {
  return {
    listen: (options) => network.listen(options),
    connect: (options) => network.connect({ ...options, server: undefined }),
  };
}
