import type { Login, QuorumFs, SnapshotInfo, SnapshotSchedule } from "@quorumfs/client";
import {
  checkSnapshotSchedule,
  invalidArgument,
  pause,
  QuorumError,
  siteKeyName,
  siteRoleText,
  countText,
} from "@quorumfs/core";
import { siteBucketsOf, siteBucketText, siteGaps } from "@quorumfs/diagnostics";
import { wallDate } from "@quorumfs/platform";
import { findContext, readContexts } from "../adapters/context-file.js";
import { command, group } from "../command.js";
import { confirm } from "../confirm.js";
import { type Context, operationOptions } from "../context.js";
import { printable } from "../output/wording.js";
import type { ClusterAddress } from "../settings.js";
import { obstaclesBetween } from "./site-check.js";
import { announce, followLines, plannedRestoreLines, restoreLines } from "./site-previews.js";
import { scheduleText } from "./snapshot-schedule.js";

/** How long `replicate` waits for the first objects to arrive, if they may need named keys. */
const firstObjectsMs = 10_000;
const askEveryMs = 250;
/** Four a day for a week. It leaves room for the 200 that a schedule at the source can keep. */
const ownSnapshotsMax = 28;

const text = { type: "string", requiresArg: true } as const;
const yes = { type: "boolean", default: false, describe: "Do not ask" } as const;
const dryRun = { type: "boolean", default: false, describe: "Only show whose access would change" } as const;
const as = { ...text, describe: "This site's name at the other one; default: its context, or main" } as const;
const oneBucket = { operands: "<bucket>", shape: "BUCKET", completes: ["bucket"], canBeSilent: true } as const;

const add = command({
  names: ["add"],
  operands: "<site>",
  shape: "CONTEXT",
  completes: ["context"],
  describe: "Register this cluster and another with each other",
  details:
    "Each gets a key that reads only what is replicated to it. Run it again after a site was rebuilt or has moved.",
  options: {
    as,
    users: { type: "boolean", describe: "Let them copy users and policies" },
  },
  canBeSilent: true,
  examples: [["$0 site add backup", "The owners of buckets can then replicate to it"]],
  async run({ operands: [name = ""], values }, context) {
    await pair(context, name, values);
    await show(context);
  },
});

const remove = command({
  names: ["remove"],
  operands: "<site>",
  shape: "SITE",
  describe: "Forget another site, and delete its key here",
  options: {
    force: { type: "boolean", default: false, describe: "Cut it off although buckets are replicated with it" },
  },
  canBeSilent: true,
  examples: [["$0 site remove backup", "Once no bucket is replicated with it"]],
  async run({ operands: [name = ""], values: { force } }, context) {
    const cluster = await context.cluster();
    const call = operationOptions(context);
    const known = (await cluster.sites.status(call)).sites.find((one) => one.name === name);
    if (!known) throw invalidArgument(`there is no site ${name}`);
    await forget(context, cluster, { ...known, force });
    await show(context);
  },
});

const replicate = command({
  names: ["replicate"],
  operands: "<bucket> [site]",
  shape: "BUCKET [SITE]",
  completes: ["bucket", "context"],
  describe: "Have another site keep a read-only copy of a bucket, with all versions and snapshots",
  details: "If SITE is a context that is not registered yet, this adds it first.",
  options: {
    settings: { type: "boolean", describe: "Also copy the bucket's settings, except for quota and notifications" },
    users: { type: "boolean", describe: "Also copy the cluster's users, groups and policies" },
    "snapshot-days": {
      type: "number",
      requiresArg: true,
      describe: "Have the copy keep locked snapshots of its own for this many days; SITE must be a context",
    },
    as,
  },
  canBeSilent: true,
  examples: [
    [
      "$0 site replicate files backup --settings --users --snapshot-days 7",
      "Everything that backup needs to take over",
    ],
  ],
  async run({ operands: [bucket = "", peer], values }, context) {
    const { sites, buckets } = await context.cluster();
    const call = operationOptions(context);
    await buckets.info(bucket, call);
    const { contexts } = await readContexts(context.environment);
    const isContext = peer !== undefined && contexts.some(({ name }) => name === peer);
    const schedule = scheduleFor(bucket, values["snapshot-days"]);
    if (schedule && !isContext) throw invalidArgument("--snapshot-days needs the other site's context as SITE");
    if (isContext) {
      const known = (await sites.status(call)).sites.find(({ name }) => name === peer);
      if (!known || (values.users && !known.sharesUsers)) await pair(context, peer, values);
    }
    await sites.replicate(bucket, { ...call, peer, withSettings: values.settings, withUsers: values.users });
    if (schedule && isContext) await scheduleAtCopy(context, { bucket, site: peer, schedule });
    await showRole(context, bucket);
    const rule = (await ownStatus(context)).filter(({ name }) => name === bucket);
    // A copy that does not exist yet has no schedule either.
    const gaps = siteGaps(
      rule.map((one) => ({ ...one, lacksSchedule: !schedule && (one.lacksSchedule === true || !one.isComplete) })),
    );
    for (const gap of gaps) context.printer.note(printable(`${gap.text}; ${gap.advice}`));
    await warnOfMissingKeys(context, bucket);
  },
});

/** Empty for a bucket's owner, who may not see it. */
async function ownStatus(context: Context) {
  const [cluster, call] = [await context.cluster(), operationOptions(context)];
  return siteBucketsOf(cluster, await cluster.status(call), call);
}

function scheduleFor(bucket: string, days: number | undefined): SnapshotSchedule | undefined {
  if (days === undefined) return undefined;
  if (!Number.isInteger(days) || days < 1) throw invalidArgument("--snapshot-days must be a whole number from 1");
  const hours = Math.ceil((days * 24) / ownSnapshotsMax);
  const schedule = { every: `${hours}h`, keep: Math.ceil((days * 24) / hours), lock: `${days}d` };
  checkSnapshotSchedule(schedule, bucket);
  return schedule;
}

/** With the operator's own login there, since this site must not be able to change it. */
async function scheduleAtCopy(
  context: Context,
  { bucket, site: name, schedule }: { bucket: string; site: string; schedule: SnapshotSchedule },
): Promise<void> {
  await using other = await context.connect({
    ...findContext(await readContexts(context.environment), name),
    context: name,
  });
  await other.sites.schedule(bucket, schedule, operationOptions(context));
  context.printer.note(`site ${name} takes a snapshot of its copy ${scheduleText(schedule)}`);
}

/** Only the other site can tell that it lacks a key, and only once an object that needs it has arrived. */
async function warnOfMissingKeys(context: Context, bucket: string): Promise<void> {
  const { clock, printer } = context;
  const { reportedKeys } = await import("@quorumfs/client/keys");
  const [cluster, call] = [await context.cluster(), operationOptions(context)];
  const gateways = await reportedKeys(cluster, call);
  if (!gateways?.some(({ keys }) => keys && keys.source !== "none")) return;
  for (const deadlineMs = clock.nowMs() + firstObjectsMs; clock.nowMs() < deadlineMs; await pause(clock, askEveryMs)) {
    const status = (await cluster.sites.status(call)).buckets.find(({ name }) => name === bucket);
    if (status?.problem) return printer.note(printable(status.problem));
    if (status?.isComplete) return;
  }
  printer.note("the other site needs the named keys of this bucket's objects; quorumfs doctor tells if it lacks one");
}

function roleChange(verb: "stop" | "demote", describe: string, example: string) {
  return command({
    ...oneBucket,
    names: [verb],
    describe,
    options: {},
    examples: [[`$0 site ${verb} files`, example]],
    async run({ operands: [bucket = ""] }, context) {
      await (await context.cluster()).sites[verb](bucket, operationOptions(context));
      await showRole(context, bucket);
    },
  });
}

const promote = command({
  ...oneBucket,
  names: ["promote"],
  describe: "Make this site the one that writes a bucket",
  details: "Waits until everything has arrived from the demoted source, which then becomes the copy.",
  options: {
    force: { type: "boolean", default: false, describe: "The other site is lost: go on without what has not arrived" },
    yes,
  },
  examples: [["$0 site promote files --force", "After a disaster"]],
  async run({ operands: [bucket = ""], values: { force, yes: isSure } }, context) {
    const { sites, snapshots } = await context.cluster();
    const call = operationOptions(context);
    const askedAtMs = context.clock.wallMs();
    const copy = (await sites.status(call)).buckets.find(
      ({ name, site }) => force && name === bucket && site.role === "copy",
    );
    const completeUntil = copy?.isComplete ? wallDate(askedAtMs - copy.lagMs).toISOString() : undefined;
    if (copy)
      context.printer.note(
        completeUntil ? `the copy has every change until ${completeUntil}` : "the copy is not known to be complete",
      );
    if (copy?.diverged) context.printer.note(`that leaves out ${countText(copy.diverged, "file")} in which it differs`);
    const newest = copy && snapshotToGoBackTo(await snapshots.list(bucket, call));
    if (newest)
      context.printer.note(
        `its snapshot ${newest.name} is from ${newest.createdAt.toISOString()}; to go back to that moment, run: quorumfs snapshot restore ${bucket} ${newest.name}`,
      );
    if (force && !isSure) await confirm(context, `Write ${bucket} here from now on, without what has not arrived?`);
    await sites.promote(bucket, { ...call, force });
    const facts = { completeUntil, diverged: copy?.diverged, newestSnapshot: newest?.name };
    await showRole(context, bucket, facts, `bucket ${bucket} takes writes at this site; send its clients here`);
  },
});

/**
 * The source's newest, since the copy's own are no consistent moment. But the undo of a restore has the damage, and so
 * may all since the snapshot that was restored.
 */
function snapshotToGoBackTo(all: readonly SnapshotInfo[]): SnapshotInfo | undefined {
  const undoPrefix = /^undo\d+-/;
  const arrived = all.filter(({ own }) => !own);
  const wanted = arrived.at(-1)?.name.replace(undoPrefix, "");
  return arrived.find(({ name }) => name === wanted) ?? all.findLast(({ name }) => !undoPrefix.test(name));
}

const follow = command({
  ...oneBucket,
  names: ["follow"],
  describe: "Make a bucket here the copy of the other site's, and compare all files",
  details:
    "Versions that the other site lacks are moved to the bucket .site-kept, which only operators can read. " +
    "If the other site has missed a change that takes rights from keys, they are named first, and disabled at both.",
  options: {
    site: { ...text, describe: "The other site, if there are several" },
    force: {
      type: "boolean",
      default: false,
      describe: "Accept its bucket policy and public access, even if they allow more",
    },
    "dry-run": dryRun,
    yes,
  },
  examples: [["$0 site follow files", "At a site that is back after the other was promoted"]],
  async run({ operands: [bucket = ""], values }, context) {
    const { sites } = await context.cluster();
    const options = { ...operationOptions(context), peer: values.site, force: values.force };
    if (values["dry-run"]) {
      const preview = await sites.previewFollow(bucket, options);
      return context.printer.one(preview, followLines(bucket, preview).join("\n") || "nobody would lose access");
    }
    await announce(
      context,
      sites.previewFollow(bucket, options).then((preview) => followLines(bucket, preview)),
    );
    if (!values.yes) await confirm(context, `Make ${bucket} here read-only, and equal to the other site's?`);
    await sites.follow(bucket, options);
    await showRole(context, bucket);
  },
});

const restoreUsers = command({
  names: ["restore-users"],
  operands: "<bucket> <snapshot>",
  shape: "BUCKET SNAPSHOT",
  completes: ["bucket"],
  describe: "Undo the other site's changes to users, groups and policies since a snapshot",
  details:
    "Run it at a promoted copy, with a snapshot that the copy took itself. Keys get their secrets of that time back, " +
    "unless you have revoked them at this site. Keys that arrived later are disabled.",
  options: {
    "dry-run": dryRun,
    undo: { type: "boolean", default: false, describe: "Bring back what restoring this snapshot has replaced" },
    yes,
  },
  examples: [["$0 site restore-users files copy-20270131-060000", "After an attack on the source"]],
  async run({ operands: [bucket = "", snapshot = ""], values }, context) {
    const { sites } = await context.cluster();
    const options = { ...operationOptions(context), undo: values.undo };
    const preview = sites.restoreUsers(bucket, snapshot, { ...options, dryRun: true });
    if (values["dry-run"])
      return context.printer.one(await preview, plannedRestoreLines(await preview).join("\n") || "nothing to undo");
    await announce(context, preview.then(plannedRestoreLines));
    const question = values.undo
      ? `Undo the restore of the users of ${snapshot}?`
      : `Undo all changes to users that arrived after ${snapshot}, even revocations?`;
    if (!values.yes) await confirm(context, question, { effect: "changes who has access" });
    const result = await sites.restoreUsers(bucket, snapshot, options);
    await context.printer.one(result, restoreLines(result).join("\n") || "nothing to undo");
  },
});

const status = command({
  names: ["status"],
  operands: "",
  shape: "",
  describe: "Show the other sites, and each replicated bucket's role, lag and problems",
  options: {},
  examples: [["$0 site status", "Works at either site, also while the other is down"]],
  run: (_input, context) => show(context),
});

export const site = group({
  name: "site",
  describe: "Replicate buckets to a second site, which can take over",
  commands: [
    replicate,
    status,
    roleChange(
      "demote",
      "Make a source read-only, so that its copy can be promoted without loss",
      "Then promote the copy",
    ),
    promote,
    follow,
    restoreUsers,
    roleChange("stop", "End the replication of a source", "The copy stays as it is, and read-only"),
    add,
    remove,
  ],
});

async function show(context: Context): Promise<void> {
  const state = await (await context.cluster()).sites.status(operationOptions(context));
  const lines = [
    ...state.sites.map(({ name, endpoints }) => `site ${name} at ${endpoints.join(", ")}`),
    ...state.buckets.map(siteBucketText),
    ...new Set(state.buckets.flatMap(({ userNotes = [] }) => userNotes)),
  ];
  await context.printer.one(state, lines.map(printable).join("\n") || "no other site");
}

async function showRole(context: Context, bucket: string, facts: object = {}, line?: string): Promise<void> {
  const { role = "off", peer } =
    (await (await context.cluster()).buckets.info(bucket, operationOptions(context))).site ?? {};
  await context.printer.one({ bucket, role, peer, ...facts }, line ?? siteRoleText(bucket, { role, peer }));
}

interface Side {
  readonly cluster: QuorumFs;
  readonly address: ClusterAddress;
  readonly clusterId: string;
  readonly name: string;
}

async function pair(
  context: Context,
  name: string,
  values: { as: string | undefined; users: boolean | undefined },
): Promise<void> {
  const call = operationOptions(context);
  const address = { ...findContext(await readContexts(context.environment), name), context: name };
  const cluster = await context.cluster();
  await using other = await context.connect(address);
  const [ours, theirs] = [await cluster.sites.status(call), await other.sites.status(call)];
  if (ours.clusterId === theirs.clusterId) throw invalidArgument(`context ${name} is this cluster`);
  const knownName = theirs.sites.find(({ clusterId }) => clusterId === ours.clusterId)?.name;
  const ownName = values.as ?? knownName ?? context.config.context ?? "main";
  if (!values.as && !knownName && theirs.sites.some((one) => one.name === ownName))
    throw invalidArgument(
      `site ${name} knows another cluster as ${ownName}; choose a name with --as, or that one to replace it`,
    );
  const here = { cluster, address: context.config, clusterId: ours.clusterId, name: ownName };
  const there = { cluster: other, address, clusterId: theirs.clusterId, name };
  const earlier = ours.sites.find((one) => one.name === name) ?? theirs.sites.find((one) => one.name === ownName);
  const sharesUsers = values.users ?? earlier?.sharesUsers ?? false;
  await register(context, { site: there, at: here, sharesUsers });
  await register(context, { site: here, at: there, sharesUsers });
  const obstacles = await obstaclesBetween(here, there, { signal: context.signal });
  if (obstacles.length === 0) return;
  if (!earlier) await Promise.all([forget(context, cluster, there), forget(context, other, here)]);
  throw new QuorumError({ code: "precondition_failed", message: obstacles.join("; ") });
}

async function register(context: Context, options: { site: Side; at: Side; sharesUsers: boolean }): Promise<void> {
  const {
    site: { cluster, address, clusterId, name },
    at,
    sharesUsers,
  } = options;
  const call = operationOptions(context);
  // An address on this machine's loopback would mean another cluster at the other site.
  const known = [...address.endpoints, ...(await cluster.superNodes.list(call)).map((one) => one.address)];
  const remote = known.filter((endpoint) => !/^(127\.|localhost:|\[::1\])/.test(endpoint));
  const endpoints = [...new Set(remote.length > 0 ? remote : known)];
  const own = await context.loginOf(address);
  let login: Login | undefined;
  if (own) {
    await deleteKey(context, cluster, at.clusterId);
    const { managesSiteKeys } = await cluster.sites.status(call);
    const allow = managesSiteKeys ? [] : [`read,list,${sharesUsers ? "operate" : "observe"}:*`];
    const { accessKey, secretKey } = await cluster.keys.create(siteKeyName(at.clusterId), {
      ...call,
      allow,
      policies: [],
    });
    login = { endpoints, clusterId, authority: own.authority, key: { accessKey, secretKey } };
  }
  const replaced = (await at.cluster.sites.status(call)).sites.find((one) => one.name === name);
  await at.cluster.sites.add({ name, clusterId, endpoints, login, sharesUsers }, call);
  if (replaced && replaced.clusterId !== clusterId) await deleteKey(context, at.cluster, replaced.clusterId);
}

async function forget(
  context: Context,
  at: QuorumFs,
  site: Pick<Side, "name" | "clusterId"> & { force?: boolean },
): Promise<void> {
  await at.sites.remove(site.name, { ...operationOptions(context), force: site.force ?? false });
  await deleteKey(context, at, site.clusterId);
}

async function deleteKey(context: Context, { keys }: QuorumFs, clusterId: string): Promise<void> {
  const [key, call] = [siteKeyName(clusterId), operationOptions(context)];
  if ((await keys.list(call)).some(({ name }) => name === key)) await keys.delete(key, call);
}
