/**
 * The other sites that an operator has registered. The leader runs a replicator for each, which only reads there, and
 * writes the copies here. So a promotion needs nothing from the site that was lost.
 */
import {
  type CancelSignal,
  describePrincipal,
  type Disk,
  invalidArgument,
  isReadOnlyHere,
  mayCopy,
  mayInCluster,
  notAllowed,
  noop,
  parseEndpoint,
  pause,
  type Principal,
  QuorumError,
  refused,
  requireAction,
  type Route,
  type SiteBucketStatus,
  siteKeyName,
  type SiteLink,
  siteOf,
  unaryRoute,
} from "@quorumfs/core";
import {
  ListSitesResponse,
  type PreviewFollowRequest,
  type PreviewFollowResponse,
  type SetBucketSiteRequest,
  Site,
  SiteServiceService,
} from "@quorumfs/proto";
import { parseLogin } from "@quorumfs/security";
import { SealedTable } from "@quorumfs/storage";
import type { StoredKey } from "../access/access-state.js";
import { describeCaller } from "../caller.js";
import { FormerUsers } from "./former-users.js";
import { OfferedUsers } from "./offered-users.js";
import { noProgress, notYet, Peer } from "./peer.js";
import { type RightsOptions, SiteRights } from "./rights.js";
import { Roles } from "./roles.js";

export interface SitesOptions extends RightsOptions {
  /** Runs the replicator until the signal is aborted. */
  readonly run: ((link: SiteLink, signal: AbortSignal) => Promise<void>) | undefined;
  readonly disk: Disk;
}

const sitesMax = 16;
const restartAfterMs = 2000;
const checkEveryMs = 50;
const withheldAccountsMax = 10;
const userNotesMax = 10;

export class Sites {
  readonly #options: SitesOptions;
  /** A `Site` by its name. */
  readonly #table: SealedTable;
  readonly #roles: Roles;
  readonly #rights: SiteRights;
  readonly #users: OfferedUsers;
  readonly #former: FormerUsers;
  readonly #peers = new Map<string, Peer>();
  #running: Promise<unknown> = Promise.resolve();

  constructor(options: SitesOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table("sites"));
    this.#roles = new Roles(options);
    this.#rights = new SiteRights(options);
    this.#users = new OfferedUsers(options);
    this.#former = new FormerUsers(options, this.#users);
  }

  start(): void {
    void this.#rights.run();
    for (const { value } of this.#table.entries()) this.#serve(Site.decode(value));
    this.#options.stopping.addEventListener("abort", () => this.#peers.forEach(({ stop }) => stop.abort()));
  }

  /** Resolves once `stopping` is aborted and all replicators have ended. */
  async ended(): Promise<void> {
    await this.#running;
  }

  get routes(): readonly Route[] {
    return [
      unaryRoute(SiteServiceService.listSites, async ({ usersFor }, { principal }) =>
        usersFor
          ? ListSitesResponse.fromPartial({ users: this.#userChanges(usersFor, principal) })
          : this.#list(principal),
      ),
      unaryRoute(SiteServiceService.restoreUsers, async (request, call) =>
        this.#former.restore(request, describePrincipal(call.principal)),
      ),
      unaryRoute(SiteServiceService.previewRestoreUsers, async ({ restore }) => {
        if (!restore) throw invalidArgument("name a bucket and a snapshot");
        return { result: await this.#former.preview(restore) };
      }),
      unaryRoute(SiteServiceService.previewFollow, async (request) => this.#previewFollow(request)),
      unaryRoute(SiteServiceService.setSite, async ({ site, force = false }, call) => {
        if (!site || !/^[\w-]{1,32}$/.test(site.name))
          throw invalidArgument("the name of a site has 1 to 32 letters, digits, - and _");
        const by = describePrincipal(call.principal);
        await (site.endpoints.length > 0 ? this.#add(site, by) : this.#remove(site.name, { by, force }));
        return {};
      }),
      unaryRoute(SiteServiceService.checkSite, async ({ name }, call) => ({
        unreached: [...(await this.#check(this.#peerNamed(name), call.signal))],
      })),
      unaryRoute(SiteServiceService.setBucketSite, async (request, call) => {
        await this.#setRole(request, call.principal);
        // The role has changed either way, and the rights are tried again in the background.
        await this.#rights.update().catch(noop);
        return {};
      }),
    ];
  }

  get status(): SiteBucketStatus[] {
    const { state, clock } = this.#options;
    const usersProblem = this.#users.problem;
    return state.buckets.flatMap((bucket) => {
      const [{ name }, site] = [bucket, siteOf(bucket)];
      if (!site || site.role === "off") return [];
      const unknown = { ...noProgress, problem: unknownSite(site.peer) };
      const { completeUntilMs, pending, failing, diverged, pendingSnapshots, problem } =
        this.#peers.get(site.peer)?.progressOf(name, site) ?? unknown;
      const lagMs = Math.max(0, Math.ceil(clock.wallMs() - (completeUntilMs || site.since)));
      return {
        name,
        site,
        lagMs,
        isComplete: completeUntilMs > 0,
        pending,
        failing,
        diverged,
        pendingSnapshots,
        problem: problem || (site.withUsers ? usersProblem : ""),
      };
    });
  }

  /** @returns undefined for an operator, who gets them all @throws QuorumError `permission_denied` */
  keysOfferedTo(principal: Principal | undefined): StoredKey[] | undefined {
    if (mayInCluster(principal, "operate")) return undefined;
    const key = this.#rights.siteKeyOf(principal);
    const offered = key === undefined ? [] : this.#rights.offeredTo(key);
    const rule = offered.find(({ site }) => site?.withUsers && this.#peers.get(site.peer)?.peer.sharesUsers)?.site;
    if (rule) return this.#users.keysFor(rule.peer);
    throw notAllowed(principal, "to read the users of this site");
  }

  /** Whether the caller is another site that gets this bucket's settings, or this key, role, group or policy. */
  isOfferedTo(principal: Principal | undefined, { kind, name }: Record<"kind" | "name", string>): boolean {
    const key = this.#rights.siteKeyOf(principal);
    const offered = key === undefined ? [] : this.#rights.offeredTo(key);
    if (kind === "bucket") return offered.some((bucket) => bucket.name === name && bucket.site?.withSettings);
    const getsUsers = offered.some(({ site }) => site?.withUsers && this.#peers.get(site.peer)?.peer.sharesUsers);
    return getsUsers && this.#users.has(`${kind === "role" ? "key" : kind} ${name}`);
  }

  #userChanges(clusterId: string, principal: Principal | undefined): ListSitesResponse["users"] {
    const isAllowed =
      mayInCluster(principal, "operate") || siteKeyName(clusterId) === this.#rights.siteKeyOf(principal);
    const link = [...this.#peers.values()].find(({ peer }) => peer.clusterId === clusterId && peer.sharesUsers);
    const offer = isAllowed ? link?.users.offer : undefined;
    if (!offer) throw notAllowed(principal, "to read the users of this site");
    return {
      histories: Array.from(offer.histories, ([title, ids]) => ({ title, ids: [...ids] })),
      missed: [...offer.missed],
      revokedSessions: new Map(offer.revokedSessions),
    };
  }

  /** Another site sees only what concerns it. */
  #list(principal: Principal | undefined): ListSitesResponse {
    const isObserver = mayInCluster(principal, "observe");
    const isShown = (clusterId: string) => isObserver || siteKeyName(clusterId) === this.#rights.siteKeyOf(principal);
    const sites = [...this.#peers.values()].map(({ peer }) => ({ ...peer, login: "" }));
    const buckets = this.status.filter(({ site }) => isShown(site.peerCluster));
    const ownNotes = this.#users.notes;
    const withheld = isObserver ? this.#users.withheldAccounts.slice(0, withheldAccountsMax) : [];
    return {
      clusterId: this.#options.state.clusterId,
      sites: sites.filter(({ clusterId }) => isShown(clusterId)),
      buckets: buckets.map((bucket) => {
        const { name, site } = bucket;
        const copy = site.role === "copy" ? site : this.#peers.get(site.peer)?.roleOf(name);
        const withheldAccounts = site.role === "source" && site.withUsers ? withheld : [];
        const notes = site.role === "copy" ? ownNotes : (this.#peers.get(site.peer)?.userNotes ?? []);
        const userNotes = site.withUsers ? notes.slice(0, userNotesMax) : [];
        return { ...bucket, lacksSchedule: copy?.role === "copy" && !copy.schedule, withheldAccounts, userNotes };
      }),
      managesSiteKeys: true,
    };
  }

  async #add(site: Site, by: string): Promise<void> {
    const { state, changes, run } = this.#options;
    const { name, clusterId, endpoints, login } = site;
    if (!run) throw refused("this SuperNode was started without a replicator");
    if (!/^[\da-f]{32}$/.test(clusterId) || clusterId === state.clusterId)
      throw invalidArgument("a site must be another cluster");
    for (const endpoint of endpoints) parseEndpoint(endpoint);
    if (login !== "") parseLogin(login, "the request");
    await changes.run(async () => {
      const others = [...this.#peers.values()].filter(({ peer }) => peer.name !== name);
      const twin = others.find(({ peer }) => peer.clusterId === clusterId);
      if (twin) throw refused(`that cluster is site ${twin.peer.name} already`);
      if (others.length >= sitesMax) throw refused(`there can be at most ${sitesMax} other sites`);
      await state.apply({}, [this.#table.write(Buffer.from(name), Site.encode(site).finish())]);
      this.#serve(site);
    });
    for (const bucket of this.#peerNamed(name).buckets()) await this.#roles.repoint(bucket.name, site, by);
    this.#options.notice("site.changed", `site ${name} at ${endpoints.join(", ")} was added by ${by}`, {
      fields: { site: name, by },
    });
  }

  #remove(name: string, { by, force }: { by: string; force: boolean }): Promise<void> {
    const { changes, disk, notice } = this.#options;
    return changes.run(async () => {
      const peer = this.#peers.get(name);
      if (!peer) return;
      const [bucket] = peer.buckets();
      if (bucket && !force) throw refused(`bucket ${bucket.name} is replicated with site ${name}; stop that first`);
      await disk.commit([this.#table.write(Buffer.from(name), undefined)]);
      peer.stop.abort();
      this.#peers.delete(name);
      notice("site.changed", `site ${name} was removed by ${by}`, { fields: { site: name, by } });
    });
  }

  #serve(site: Site): void {
    const { run, clock, stopping } = this.#options;
    const peer = new Peer(site, this.#roles, {
      ...this.#options,
      rights: this.#rights,
      offered: this.#users,
      former: this.#former,
    });
    const { signal } = peer.stop;
    this.#peers.get(site.name)?.stop.abort();
    this.#peers.set(site.name, peer);
    const keepRunning = async (): Promise<void> => {
      for (; !signal.aborted && !stopping.aborted; await pause(clock, restartAfterMs, signal))
        await run?.(peer, signal).catch((thrown: unknown) => peer.meet(QuorumError.from(thrown)));
    };
    this.#running = Promise.all([this.#running, keepRunning()]);
  }

  async #check(peer: Peer, signal: CancelSignal) {
    // The replicator of a new site may still be starting.
    while (!peer.check && !signal.aborted && !peer.stop.signal.aborted) await pause(this.#options.clock, checkEveryMs);
    if (!peer.check) throw refused(`the replicator for site ${peer.peer.name} does not run`);
    return peer.check();
  }

  async #setRole(request: SetBucketSiteRequest, principal: Principal | undefined): Promise<void> {
    const { name, action } = request;
    const by = describeCaller(principal, request.actsFor);
    const isForOwners = action === "stop" || (action === "replicate" && request.withUsers === undefined);
    // The bucket's policy may come from the other site, so it must not bind the operator.
    requireAction(
      principal,
      isForOwners ? { action: "s3:PutReplicationConfiguration", bucket: name } : { action: "quorumfs:Operate" },
    );
    const { state } = this.#options;
    // A site that was added a moment ago may be about to bring the bucket.
    if ((action === "promote" || action === "schedule") && !state.bucket(name))
      await Promise.all([...this.#peers.values()].map((peer) => peer.freshRoleOf(name)));
    const { site } = state.requireBucket(name);
    switch (action) {
      case "replicate":
        return this.#roles.replicate(request, this.#peerFor(request).peer, by);
      case "stop":
        return this.#roles.stop(name, by);
      case "schedule":
        return this.#roles.schedule(request, by);
      case "demote":
        return this.#roles.demote(name, by);
      case "promote": {
        if (!site) throw refused(`bucket ${name} has no second site`);
        if (!request.force && isReadOnlyHere({ site })) await this.#awaitHandover(name, this.#peerNamed(site.peer));
        const above = this.#peers.get(site.peer)?.roleOf(name)?.generation ?? 0;
        return this.#roles.promote(name, { isForced: request.force, above }, by);
      }
      case "follow":
        return this.#roles.follow(name, await this.#beforeFollow(request, { dryRun: false }), by);
      default:
        throw invalidArgument("the action must be replicate, stop, demote, promote, follow or schedule");
    }
  }

  async #beforeFollow(request: PreviewFollowRequest, { dryRun }: { dryRun: boolean }) {
    const { name, force } = request;
    const link = this.#peerFor(request);
    const theirs = await link.freshRoleOf(name);
    const { peer, beforeFollow: checks } = link;
    if (theirs?.role !== "source" || !checks)
      throw refused(`site ${peer.name} does not answer, or does not replicate ${name} to this one`);
    const { settings, allowsMore } = await checks.access(name, dryRun);
    const keepsAccess = allowsMore && !force && (await this.#roles.mayHaveMissedAccess(name, theirs));
    return { peer, theirs, checks, settings, keepsAccess };
  }

  async #previewFollow(request: PreviewFollowRequest): Promise<PreviewFollowResponse> {
    const { theirs, checks, settings, keepsAccess } = await this.#beforeFollow(request, { dryRun: true });
    const users = theirs.withUsers ? await checks.users(request.name) : undefined;
    const { missed = [], disabled = [], deleted = [], narrowed = [], replaced = [] } = users ?? {};
    return {
      missed: [...missed],
      disabled: [...disabled],
      deleted: [...deleted],
      narrowed: [...narrowed],
      replaced: [...replaced],
      settings: [...settings],
      keepsAccess,
    };
  }

  #peerFor({ name, peer }: Pick<SetBucketSiteRequest, "name" | "peer">): Peer {
    const { site } = this.#options.state.requireBucket(name);
    return this.#peerNamed(peer || (site?.role === "off" ? undefined : site?.peer));
  }

  async #awaitHandover(name: string, peer: Peer): Promise<void> {
    const theirs = await peer.freshRoleOf(name);
    const own = siteOf(this.#options.state.bucket(name));
    if (!peer.isReachable) {
      throw refused(
        `site ${peer.peer.name} cannot be reached; try again when it is back. Only if it is lost, add --force, which gives up what has not arrived`,
      );
    }
    if (!own || !theirs?.isFenced || !mayCopy(own, theirs)) {
      throw refused(
        `site ${peer.peer.name} has not handed ${name} over; run quorumfs site demote there, or add --force to go on without that site`,
      );
    }
    const { handedOverAt, problem, pending, pendingSnapshots } = peer.progressOf(name, own);
    if (handedOverAt === theirs.turn) return;
    const message = `not all of ${name} has arrived yet: ${problem || `${pending} files and ${pendingSnapshots} snapshots are pending`}`;
    throw notYet(message);
  }

  #peerNamed(name: string | undefined): Peer {
    const [only, second] = this.#peers.values();
    if (name === undefined && second) throw invalidArgument("there are several sites; name one");
    const peer = name === undefined ? only : this.#peers.get(name);
    if (!peer) throw invalidArgument(unknownSite(name ?? "yet"));
    return peer;
  }
}

function unknownSite(name: string): string {
  return `there is no site ${name}; an operator registers one with quorumfs site add`;
}
