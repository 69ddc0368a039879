/** Stores the changes of a bucket's role between two sites (PROTOCOL.md, "A second site"). */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import {
  accessSettingKinds,
  type BucketSite,
  checkSnapshotSchedule,
  invalidArgument,
  isInternalBucket,
  isReadOnlyHere,
  mayCopy,
  noop,
  type Random,
  refused,
  roleBeside,
  siteOf,
  siteRoleText,
} from "@quorumfs/core";
import {
  BucketSite as SiteMessage,
  CreateBucketRequest,
  Durability,
  type SetBucketSiteRequest,
  type Site,
} from "@quorumfs/proto";
import { type Buckets, requireChangeable } from "../buckets/buckets.js";
import { awaitDataNodes, parsedSettingsOf, type SettingsOptions } from "../buckets/settings.js";
import { requireConfirmed } from "../cluster/confirmation.js";
import type { Snapshots } from "../snapshots/snapshots.js";

export interface RolesOptions extends SettingsOptions {
  readonly buckets: Buckets;
  readonly snapshots: Snapshots;
  readonly random: Random;
}

/** Each keeps a request open on the source's change feed, and adds 200 bytes to the cluster view. */
const replicatedMax = 200;
/** A rule that was put through S3 is part of the view too. */
const ruleCharsMax = 2048;

export class Roles {
  readonly #options: RolesOptions;

  constructor(options: RolesOptions) {
    this.#options = options;
  }

  async replicate(request: SetBucketSiteRequest, peer: Site, by: string): Promise<void> {
    const { state, random } = this.#options;
    const { name } = request;
    if (isInternalBucket(name) || state.requireBucket(name).durability === Durability.DURABILITY_MEMORY)
      throw invalidArgument(`bucket ${name} is internal or has the durability memory, and cannot be replicated`);
    if ((request.ruleId?.length ?? 0) > 255) throw invalidArgument("the id of a rule has at most 255 characters");
    if ((request.ruleDocument?.length ?? 0) > ruleCharsMax)
      throw invalidArgument(`a replication configuration has at most ${ruleCharsMax} characters`);
    if (request.withUsers && !peer.sharesUsers) throw refused(`site ${peer.name} was added without --users`);
    await this.#change(name, by, (site, turn) => {
      requireWritable(name, site);
      const running = site?.role === "source" ? site : undefined;
      if (running && running.peer !== peer.name)
        throw refused(`bucket ${name} is replicated to site ${running.peer}; stop that first`);
      if (!running && state.buckets.filter((one) => one.site?.role === "source").length >= replicatedMax)
        throw refused(`a cluster can replicate at most ${replicatedMax} buckets`);
      const { withSettings = running?.withSettings ?? false, withUsers = running?.withUsers ?? false } = request;
      if (withUsers && !withSettings)
        throw invalidArgument("--users needs --settings, since the bucket's policy is a part of their rights");
      return {
        ...(site ?? {
          family: random.bytes(8).toHex(),
          generation: 0,
          turn,
          isForced: false,
          isFenced: false,
        }),
        role: "source",
        peer: peer.name,
        peerCluster: peer.clusterId,
        since: running?.since ?? turn,
        withSettings,
        withUsers,
        ruleId: request.ruleId ?? running?.ruleId ?? peer.name,
        ruleDocument: request.ruleDocument ?? (request.ruleId === undefined ? running?.ruleDocument : undefined),
      };
    });
    await awaitDataNodes(name, this.#options);
  }

  async stop(name: string, by: string): Promise<void> {
    await this.#change(name, by, (site) => {
      requireWritable(name, site);
      return site && { ...site, role: "off" };
    });
  }

  async demote(name: string, by: string): Promise<void> {
    const { state } = this.#options;
    const turn = await this.#change(name, by, (site) => {
      if (site?.role !== "source" && site?.role !== "demoted") throw refused(`bucket ${name} is not a source`);
      return { ...site, role: "demoted" };
    });
    const { revision } = state;
    await awaitDataNodes(name, this.#options);
    // A node that is down for us may still serve clients.
    const unaware = state.members.find(
      ({ id, role }) => role !== "lost" && state.observations.confirmedRevisionOf(id) < revision,
    );
    if (unaware) {
      throw refused(
        `bucket ${name} is demoted, but ${state.nameOf(unaware.id)} is down and may still take writes; repeat this when it is back, or promote either site with --force`,
      );
    }
    await this.#change(name, by, (site) => (site?.turn === turn ? { ...site, isFenced: true } : site));
  }

  /** @param options.above the generation at the other site, as far as it is known */
  async promote(name: string, { isForced, above }: { isForced: boolean; above: number }, by: string): Promise<void> {
    await this.#change(name, by, (site, turn) => {
      if (!site || !isReadOnlyHere({ site })) return site;
      // A turn follows the clock, so of two sites that are promoted while cut off, the later one prevails.
      const generation = Math.max(site.generation + 1, above + 1, turn);
      // Only the settings of a plain copy are the other site's.
      const promotedAccess = site.role === "copy" && !site.keepsAccess ? this.#accessHash(name) : undefined;
      const access = { promotedAccess, keepsAccess: undefined };
      return { ...site, ...access, role: "source", generation, since: turn, isForced, isFenced: false };
    });
    await awaitDataNodes(name, this.#options);
  }

  async follow(
    name: string,
    source: { peer: Site; theirs: BucketSite; keepsAccess: boolean },
    by: string,
  ): Promise<void> {
    await this.#change(name, by, (own, turn) => ({
      ...copyOf(source.theirs, source.peer, turn),
      ...ownPart(own, turn),
      keepsAccess: source.keepsAccess || undefined,
    }));
    await awaitDataNodes(name, this.#options);
  }

  /** Whether the other site may lack a change to the bucket's policy, ACL or public access block. */
  mayHaveMissedAccess(name: string, theirs: BucketSite): Promise<boolean> {
    const { state, changes } = this.#options;
    return changes.run(async () => {
      const { site } = state.requireBucket(name);
      if (site?.family !== theirs.family) return false;
      // A copy follows anew if its source has gone back.
      return site.role === "copy" || theirs.promotedAccess !== this.#accessHash(name);
    });
  }

  async acceptAccess(name: string): Promise<void> {
    await this.#change(name, "", (site) => site && { ...site, keepsAccess: undefined });
  }

  /** Call only while holding the `changes` lock. */
  #accessHash(name: string): string {
    const settings = parsedSettingsOf(this.#options.state.requireBucket(name), this.#options);
    return hash("sha256", JSON.stringify(accessSettingKinds.map((kind) => settings[kind])), "base64url").slice(0, 22);
  }

  async schedule({ name, schedule }: SetBucketSiteRequest, by: string): Promise<void> {
    if (schedule) checkSnapshotSchedule(schedule, name);
    await this.#change(name, by, (site) => {
      if (!site || !isReadOnlyHere({ site })) throw refused(`bucket ${name} is not a copy at this site`);
      return { ...site, schedule };
    });
    const message = `the snapshot schedule of the copy ${name} was ${schedule ? "set" : "removed"} by ${by}`;
    this.#options.notice("site.changed", message, { fields: { bucket: name, by } });
    await awaitDataNodes(name, this.#options);
  }

  /** Follows a site that was registered again, as another cluster. */
  async repoint(name: string, { clusterId }: Site, by: string): Promise<void> {
    await this.#change(name, by, (site) => site && { ...site, peerCluster: clusterId });
  }

  /** Reacts to what another site says of its bucket. It cannot take over a bucket of another family. */
  async meet(name: string, peer: Site, theirs: BucketSite): Promise<void> {
    const { state, buckets, clock } = this.#options;
    const by = `site ${peer.name}`;
    if (!state.bucket(name)) {
      if ((theirs.role !== "source" && theirs.role !== "demoted") || isInternalBucket(name)) return;
      requireConfirmed(state);
      const request = CreateBucketRequest.fromPartial({ name });
      await buckets.create(request, { kind: "supernode", certificateId: "" }, copyOf(theirs, peer, clock.wallMs()));
    }
    await this.#change(name, by, (own, turn) => {
      if (own?.peerCluster !== peer.clusterId) return own;
      if (mayCopy(own, theirs)) return { ...copyOf(theirs, peer, own.turn), ...ownPart(own, turn), since: own.since };
      const role = roleBeside(own, theirs);
      if (role === own.role) return own;
      return role === "copy" ? { ...copyOf(theirs, peer, turn), ...ownPart(own, turn) } : { ...own, role };
    });
  }

  async takeTurn(name: string, since: number): Promise<number> {
    const taken = await this.#change(name, "", (site, turn) => {
      if (site?.role !== "copy" || site.since !== since) throw refused(`the role of bucket ${name} has changed`);
      return { ...site, turn };
    });
    // One slow node must not hold the copy up. The conditions of the writes cover what it lets through.
    await awaitDataNodes(name, this.#options).catch(noop);
    return taken;
  }

  /** @returns the bucket's turn afterwards */
  #change(
    name: string,
    by: string,
    next: (site: BucketSite | undefined, turn: number) => BucketSite | undefined,
  ): Promise<number> {
    const { state, changes, notice, clock, log } = this.#options;
    return changes.run(async () => {
      const bucket = requireChangeable(state, name);
      const before = siteOf(bucket);
      // By the clock, so that a restored store does not give a turn out again.
      const turn = Math.max((before?.turn ?? 0) + 1, clock.wallMs());
      const site = withOrigin(next(before, turn), before);
      if (!site || (before && isDeepStrictEqual(SiteMessage.fromPartial(site), SiteMessage.fromPartial(before))))
        return before?.turn ?? 0;
      requireConfirmed(state);
      if (site.role !== "off" && bucket.feed?.keepMs === 0)
        throw refused(`a second site needs the change feed; run: quorumfs feed on ${name}`);
      await state.apply({ buckets: [{ ...bucket, site: { ...site, turn } }] });
      if (site.role === before?.role && site.since === before.since) return turn;
      const fields = { bucket: name, role: site.role, site: site.peer, by };
      log.info("site.changed", fields);
      notice("site.changed", `${siteRoleText(name, site)}; changed by ${by}`, { fields });
      return turn;
    });
  }
}

function copyOf(theirs: BucketSite, { name, clusterId }: Site, turn: number): BucketSite {
  const { family, generation, withSettings, withUsers, ruleId } = theirs;
  return {
    ...{ family, generation, withSettings, withUsers, ruleId },
    role: "copy",
    peer: name,
    peerCluster: clusterId,
    turn,
    since: turn,
    isForced: false,
    isFenced: false,
    // A rebuilt site has only the other's word for it.
    beganHere: generation === 0 ? undefined : theirs.beganHere === false,
  };
}

/** What a bucket keeps when it follows another site, whatever that says. */
function ownPart(
  own: BucketSite | undefined,
  turn: number,
): Pick<BucketSite, "schedule" | "writableUntil" | "ruleDocument" | "keepsAccess"> {
  return {
    schedule: own?.schedule,
    ruleDocument: own?.ruleDocument,
    keepsAccess: own?.keepsAccess,
    writableUntil: own?.role === "copy" ? own.writableUntil : turn,
  };
}

/** The first promotion would erase the only sign of where a bucket began. */
function withOrigin(site: BucketSite | undefined, before: BucketSite | undefined): BucketSite | undefined {
  if (!site || site.generation === 0 || site.family !== before?.family) return site;
  const { generation, role } = before;
  return { ...site, beganHere: before.beganHere ?? (generation === 0 ? role !== "copy" : site.beganHere) };
}

function requireWritable(name: string, site: BucketSite | undefined): void {
  if (isReadOnlyHere({ site })) throw refused(`bucket ${name} is read-only at this site; promote it first`);
}
