/** What the leader knows of one other site, from the replicator that it runs for it. */
import {
  type BucketSite,
  type CopyProgress,
  mayCopy,
  pause,
  QuorumError,
  refused,
  type SiteBucketStatus,
  type SiteLink,
  siteOf,
  type CopiedSnapshots,
} from "@quorumfs/core";
import { SetBucketSettingsRequest, type Site } from "@quorumfs/proto";
import { setSettings } from "../buckets/settings.js";
import { copiedSnapshots } from "./copied-snapshots.js";
import type { Roles } from "./roles.js";
import { UserLink, type UserLinkOptions } from "./user-link.js";

export const noProgress: CopyProgress = {
  completeUntilMs: 0,
  pending: 0,
  failing: 0,
  diverged: 0,
  pendingSnapshots: 0,
  problem: "",
};

/** The other site looks once a second, and needs a moment to create a copy. */
const setUpMs = 15_000;

/** A caller is told to ask again after this time, so that its request does not time out. */
const waitMsMax = 4000;
const checkEveryMs = 50;

export class Peer implements SiteLink {
  readonly peer: Site;
  readonly stop = new AbortController();
  readonly users: UserLink;
  readonly #options: UserLinkOptions;
  readonly #roles: Roles;
  /** By bucket name: the roles in its last answer, and how far each copy is, here or there. */
  #theirs = new Map<string, BucketSite>();
  readonly #progress = new Map<string, CopyProgress & { readonly since: number }>();
  #failure: QuorumError | undefined;
  /** How often it was asked, with or without an answer. */
  #contacts = 0;
  /** By bucket name: what a caller that is about to ask again has waited for. */
  readonly #awaited = new Map<string, { readonly contacts: number; readonly untilMs: number }>();
  check?: NonNullable<SiteLink["check"]>;
  beforeFollow?: NonNullable<SiteLink["beforeFollow"]>;
  /** What it says of the users that it gets from here. */
  userNotes: readonly string[] = [];

  constructor(peer: Site, roles: Roles, options: UserLinkOptions) {
    this.peer = peer;
    this.users = new UserLink(peer.name, options);
    this.#roles = roles;
    this.#options = options;
  }

  buckets(): ReturnType<SiteLink["buckets"]> {
    return this.#options.state.buckets.flatMap((bucket) => {
      const site = siteOf(bucket);
      return site?.peer === this.peer.name && site.role !== "off" ? { name: bucket.name, id: bucket.id, site } : [];
    });
  }

  async meet(answer: readonly SiteBucketStatus[] | QuorumError): Promise<void> {
    const { state, clock, log } = this.#options;
    this.#contacts += 1;
    this.#failure = answer instanceof QuorumError ? answer : undefined;
    if (answer instanceof QuorumError) return;
    const ours = answer.filter(({ site }) => site.peerCluster === state.clusterId);
    const nowMs = clock.wallMs();
    this.#theirs = new Map(ours.map(({ name, site }) => [name, site]));
    this.userNotes = ours.find(({ site }) => site.role === "copy" && site.withUsers)?.userNotes ?? [];
    for (const { name, site, lagMs, isComplete, ...counts } of ours) {
      await this.#roles.meet(name, this.peer, site).catch((thrown: unknown) => {
        log.warn("site.failed", { bucket: name, reason: QuorumError.from(thrown).message });
      });
      const own = siteOf(state.bucket(name));
      if (own && mayCopy(site, own))
        this.report(name, own.since, { ...counts, completeUntilMs: isComplete ? nowMs - lagMs : 0 });
    }
  }

  takeTurn(bucket: string, since: number): Promise<number> {
    return this.#roles.takeTurn(bucket, since);
  }

  async setSettings(name: string, documents: string, ifRevision?: number): Promise<void> {
    if (this.#options.state.bucket(name)?.site?.role !== "copy") throw refused(`bucket ${name} is no longer a copy`);
    const request = SetBucketSettingsRequest.fromPartial({ name, documents, ifRevision });
    await setSettings(request, { kind: "supernode", certificateId: "" }, this.#options);
  }

  snapshots(bucket: string, turn: number): CopiedSnapshots {
    return copiedSnapshots(this.#options, { bucket, turn, by: `site ${this.peer.name}` });
  }

  report(bucket: string, since: number, progress: Partial<CopyProgress>): void {
    if (this.#options.state.bucket(bucket)?.site?.since !== since) return;
    const before = this.#progress.get(bucket);
    this.#progress.set(bucket, { ...(before?.since === since ? before : noProgress), ...progress, since });
  }

  /** Undefined while the site does not answer. */
  roleOf(bucket: string): BucketSite | undefined {
    return this.#failure ? undefined : this.#theirs.get(bucket);
  }

  get isReachable(): boolean {
    return !this.#failure;
  }

  /**
   * Like {@link roleOf}, by a request that begins after this call, or after the one that it repeats.
   *
   * @throws QuorumError `unavailable` while that request has neither an answer nor failed
   */
  async freshRoleOf(bucket: string): Promise<BucketSite | undefined> {
    const { clock, stopping } = this.#options;
    for (const [name, { untilMs }] of this.#awaited) if (untilMs < clock.nowMs()) this.#awaited.delete(name);
    const contacts = this.#awaited.get(bucket)?.contacts ?? this.#contacts + 2;
    this.#awaited.delete(bucket);
    const deadlineMs = clock.nowMs() + waitMsMax;
    while (this.#contacts < contacts && clock.nowMs() < deadlineMs && !stopping.aborted)
      await pause(clock, checkEveryMs, stopping);
    if (this.#contacts >= contacts) return this.roleOf(bucket);
    this.#awaited.set(bucket, { contacts, untilMs: clock.nowMs() + waitMsMax / 2 });
    throw notYet(`site ${this.peer.name} has not answered yet; try again`);
  }

  acceptAccess(bucket: string): Promise<void> {
    return this.#roles.acceptAccess(bucket);
  }

  progressOf(bucket: string, own: BucketSite): CopyProgress {
    const known = this.#progress.get(bucket);
    const isCopyGone = own.role !== "copy" && !this.#theirs.has(bucket);
    const progress = known?.since === own.since && !isCopyGone ? known : noProgress;
    const keptAccess = own.keepsAccess
      ? `the source's policy, ACL or public access block allows more than the copy did, and may have missed a change; repeat it at the source, or run at the copy: quorumfs site follow ${bucket} --force`
      : "";
    return { ...progress, problem: this.#problemOf(bucket, own) ?? (progress.problem || keptAccess) };
  }

  #problemOf(bucket: string, own: BucketSite): string | undefined {
    const site = `site ${this.peer.name}`;
    if (this.#failure) {
      // The SDK's advice, to start a cluster or give another address, does not fit here.
      const { code, cause, message } = this.#failure;
      return `${site} cannot be reached: ${code === "unavailable" && cause instanceof QuorumError ? cause.message : message}`;
    }
    const theirs = this.#theirs.get(bucket);
    if (this.#contacts === 0 || (theirs && (mayCopy(own, theirs) || mayCopy(theirs, own)))) return undefined;
    const [follow, promote] = [`quorumfs site follow ${bucket}`, `quorumfs site promote ${bucket} --force`];
    if (own.role === "source") {
      if (this.#options.clock.wallMs() - own.turn < setUpMs) return undefined;
      return `${site} keeps no copy; if it has a bucket of this name, run there: ${follow}`;
    }
    if (theirs?.role !== "source") return `${site} does not replicate this bucket; to write here, run: ${promote}`;
    const finding =
      own.role === "demoted" ? "was promoted" : "has another bucket of this name, or an older state of it";
    return `${site} ${finding}; to accept that, run ${follow}, or else ${promote}`;
  }
}

/** The SDK repeats the call until its time is up. */
export function notYet(message: string): QuorumError {
  return new QuorumError({ code: "unavailable", message, details: { retryAfterMs: checkEveryMs } });
}
