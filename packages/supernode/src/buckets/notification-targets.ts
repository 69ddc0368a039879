/** The names to which buckets may send notifications. The SuperNode never learns their URLs, and never calls them. */
import {
  type BucketSettings,
  checkTargetName,
  describePrincipal,
  type Disk,
  invalidArgument,
  type Log,
  type NotificationRule,
  notificationTargetsMax,
  refused,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { AdminServiceService, type Bucket, type SetNotificationTargetRequest } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import type { ClusterState } from "../cluster/cluster-state.js";

export interface NotificationTargetsOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  /** Call only while holding the `changes` lock. */
  readonly settingsOf: (bucket: Bucket) => BucketSettings;
  readonly disk: Disk;
  readonly log: Log;
}

export class NotificationTargets {
  readonly #options: NotificationTargetsOptions;
  /** Each row has the target's name as both key and value. */
  readonly #table: SealedTable;

  constructor(options: NotificationTargetsOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table("notification-targets"));
  }

  get routes(): readonly Route[] {
    const { changes } = this.#options;
    return [
      unaryRoute(AdminServiceService.listNotificationTargets, () => changes.run(async () => ({ names: this.#names }))),
      unaryRoute(AdminServiceService.setNotificationTarget, async (request, { principal }) => {
        await changes.run(() => this.#set(request, describePrincipal(principal)));
        return {};
      }),
    ];
  }

  /**
   * Where in the bucket's feed the notifications of each target begin. A target that already had rules keeps its
   * cursor.
   *
   * @param before the stored cursors, by target
   * @param now the feed's cursor just before the settings change, at which new targets begin
   * @throws QuorumError `invalid_argument` for a target that is not registered
   */
  cursorsFor(
    rules: readonly NotificationRule[],
    { before, now }: { readonly before: ReadonlyMap<string, string>; readonly now: string | undefined },
  ): Map<string, string> {
    const cursorOf = (target: string): string => {
      if (!this.#names.includes(target)) {
        const advice = `\`quorumfs notify serve ${target}\` registers it`;
        throw invalidArgument(`there is no notification target ${target}; ${advice}`);
      }
      const cursor = before.get(target) ?? now;
      if (!cursor) throw invalidArgument("notifications need a cursor of the bucket's change feed");
      return cursor;
    };
    return new Map(rules.map(({ target }) => [target, cursorOf(target)]));
  }

  get #names(): string[] {
    return this.#table.entries().map(({ value }) => Buffer.from(value).toString());
  }

  async #set({ name, exists: shouldExist }: SetNotificationTargetRequest, by: string): Promise<void> {
    const { state, settingsOf, disk, log } = this.#options;
    checkTargetName(name);
    const names = this.#names;
    if (names.includes(name) === shouldExist) return;
    if (shouldExist && names.length >= notificationTargetsMax)
      throw invalidArgument(`there can be at most ${notificationTargetsMax} targets`);
    const bucketUsingTarget = state.buckets.find((bucket) =>
      settingsOf(bucket).notifications?.some(({ target }) => target === name),
    );
    if (bucketUsingTarget && !shouldExist) {
      throw refused(`bucket ${bucketUsingTarget.name} has a rule for target ${name}; remove that first`);
    }
    const key = Buffer.from(name);
    await disk.commit([this.#table.write(key, shouldExist ? key : undefined)]);
    log.info(shouldExist ? "notify.target-added" : "notify.target-removed", { target: name, by });
  }
}
