/** Serves one other site for the leading SuperNode: asks it for its roles, and runs a replicator for each copy here. */
import { setMaxListeners } from "node:events";
import { connect, type ConnectOptions, parseLogin, type QuorumFs } from "@quorumfs/client";
import { KeyRecord } from "@quorumfs/client/keys";
import {
  type Clock,
  invalidArgument,
  type Log,
  noop,
  pause,
  QuorumError,
  type Random,
  type SiteLink,
  type UnreachedNode,
} from "@quorumfs/core";
import { accessOfCopy, allowsMore, differingAccess } from "./access-settings.js";
import { AppliedFileCopy } from "./applied-files.js";
import { BucketCopy, outdated, tickMs, timeoutMs } from "./bucket-copy.js";
import { keepAccess } from "./kept-access.js";
import { SiteKeys } from "./site-keys.js";
import { UserCopy } from "./users.js";

export interface RunSiteOptions {
  readonly here: ConnectOptions;
  /** For a simulation. */
  readonly there?: Pick<ConnectOptions, "network">;
  readonly link: SiteLink;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

const contactTimeoutMs = 5000;
const checkTimeoutMs = 15_000;

/** Runs until the signal is aborted. */
export async function runSite(options: RunSiteOptions): Promise<void> {
  const { link, signal, clock, random, log } = options;
  const { name, endpoints, login } = link.peer;
  setMaxListeners(0, signal);
  const common = { clock, random, signal, pinWrites: false, failFast: false };
  const peer = { ...options.there, ...common, endpoints, login: login !== "" && parseLogin(login, `site ${name}`) };
  link.check = () => unreachedNodes(peer);
  const here = await connect({ ...options.here, ...common });
  const copies = new Map<
    number,
    { readonly since: number; readonly stop: AbortController; readonly ended: Promise<unknown> }
  >();
  let connected: QuorumFs | undefined;
  const there = async () => connected ?? Promise.reject(outdated());
  const contact = { timeoutMs: contactTimeoutMs, signal };
  const users = new UserCopy({ here, there, link, call: { timeoutMs, signal } });
  const appliedFiles = new AppliedFileCopy({ here, there, link, call: { timeoutMs, signal } });
  const keys = new SiteKeys(new KeyRecord({ cluster: here, clock, call: { timeoutMs, signal } }));
  const ask = async () => {
    const client = connected ?? (await connect(peer));
    try {
      const { clusterId, buckets } = await client.sites.status(contact);
      if (clusterId !== link.peer.clusterId)
        throw invalidArgument("another cluster answers there; run quorumfs site add");
      connected = client;
      return buckets;
    } finally {
      if (!connected) await client.close();
    }
  };
  try {
    const { clusterId } = await here.sites.status({ signal });
    link.beforeFollow = {
      users: (bucket) => users.preview(clusterId, bucket),
      async access(bucket, dryRun) {
        const call = { timeoutMs, signal };
        const { settings: own } = await here.buckets.settings(bucket, call);
        const { buckets } = await there();
        const { site } = await buckets.info(bucket, call);
        const theirs = accessOfCopy(own, (await buckets.settings(bucket, call)).settings, site?.withSettings);
        const settings = differingAccess(own, theirs);
        if (settings.length > 0 && !dryRun) await keepAccess({ cluster: here, call }, `bucket ${bucket}`, own);
        return { settings, allowsMore: allowsMore(theirs, own) };
      },
    };
    for (; !signal.aborted; await pause(clock, tickMs / 2, signal)) {
      const answer = await ask().catch((thrown: unknown) => QuorumError.from(thrown));
      await link.meet(answer);
      if (!(answer instanceof QuorumError)) {
        await users.hear(clusterId, answer, contact).catch((thrown: unknown) => {
          if (!signal.aborted) log.warn("site.failed", { reason: QuorumError.from(thrown).message });
        });
      }
      const wanted = link.buckets().filter(({ site }) => site.role === "copy");
      for (const [id, { since, stop }] of copies)
        if (!wanted.some((bucket) => bucket.id === id && bucket.site.since === since)) stop.abort(outdated());
      for (const bucket of wanted.filter(({ id }) => !copies.has(id))) {
        const stop = new AbortController();
        const copyUsers = (confirm: () => Promise<unknown>) => users.copy(clusterId, confirm);
        const ended = new BucketCopy({
          bucket,
          here,
          there,
          clusterId,
          link,
          keys,
          copyUsers,
          appliedFiles,
          stop,
          clock,
          random,
          log,
        })
          .run()
          .then(() => pause(clock, tickMs, signal))
          .finally(() => copies.delete(bucket.id));
        copies.set(bucket.id, { since: bucket.site.since, stop, ended });
      }
    }
  } finally {
    for (const { stop } of copies.values()) stop.abort(outdated());
    await Promise.all([...copies.values()].map(({ ended }) => ended));
    await Promise.all([here.close(), connected?.close()]).catch(noop);
  }
}

async function unreachedNodes(site: ConnectOptions): Promise<readonly UnreachedNode[]> {
  try {
    await using there = await connect({ ...site, timeoutMs: checkTimeoutMs });
    const answers = await there.checkup.health({
      timeoutMs: checkTimeoutMs,
      ...(site.signal && { signal: site.signal }),
    });
    // A node that refuses the call was reached.
    return answers.flatMap(({ node, error }) =>
      error?.details.mayHaveRun === undefined ? [] : { node, reason: error.message },
    );
  } catch (thrown) {
    const { cause, message } = QuorumError.from(thrown);
    return [{ reason: cause instanceof QuorumError ? cause.message : message }];
  }
}
