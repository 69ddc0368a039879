/**
 * A lifecycle pass: lists a bucket and removes whatever is due under its rules. It uses only the calls that every
 * client has, so the DataNodes apply their usual checks to it, locks included, and need no code for it. The leading
 * SuperNode runs this same pass on a schedule.
 *
 * Passes may overlap, or stop anywhere, because each removal is conditional on what the listing showed.
 */
import { isDeepStrictEqual } from "node:util";
import {
  checkBucketName,
  checkLifecycleRules,
  type Clock,
  gapError,
  LifecyclePolicy,
  type LifecycleRule,
  ListingGaps,
  noop,
  QuorumError,
} from "@quorumfs/core";
import { AdminServiceService, LifecyclePass as WirePass } from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import { type LifecycleAction, type LifecyclePass, type LifecycleStatus, toLifecyclePass } from "../model/lifecycle.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";
import { dueRemovals, type Removal } from "./due-removals.js";

export interface RunLifecycleOptions extends OperationOptions {
  /** Changes nothing, and reports what is due. */
  readonly dryRun?: boolean;
  /** Applies only this subset of the bucket's rules. A dry run accepts any rules, so they can be tested first. */
  readonly rules?: readonly LifecycleRule[];
  /** Called for everything that is due. The pass waits for it. */
  readonly onAction?: (action: LifecycleAction) => void | Promise<void>;
}

/** Rules are stored with `buckets.setSettings(name, { lifecycle })`, and the cluster applies them by itself. */
export interface Lifecycle {
  /** @throws QuorumError the same errors as `buckets.settings` */
  status(bucket: string, options?: OperationOptions): Promise<LifecycleStatus>;

  /**
   * Applies the bucket's rules now, with this client's rights, and records the result as the bucket's last pass. A rule
   * that is removed or changed meanwhile stops applying. Removals that fail are counted, and the pass goes on. So are
   * the gaps that lost records leave. `timeoutMs` is per request.
   *
   * @throws QuorumError the same errors as `list`; `unavailable` without the SuperNode, or while the cluster is not
   *   sure of the time; `permission_denied` without the `admin` right, unless it is a dry run
   */
  run(bucket: string, options?: RunLifecycleOptions): Promise<LifecyclePass>;
}

interface LifecycleDeps {
  readonly fs: QuorumFs;
  readonly control: ControlPlane;
  readonly clock: Clock;
}

/** How many removals run at once, and therefore the most that a rule can still remove after it is withdrawn. */
const batchMax = 64;
/** The timeout for calls that the pass does not need every answer to. */
const optionalCallTimeoutMs = 3000;

export function lifecycleOf(deps: LifecycleDeps): Lifecycle {
  return {
    async status(bucket, options = {}) {
      const { rules, dayMs, lastPass } = await fetchRules(deps, { name: bucket, toRun: false }, options);
      return { rules, dayMs, ...(lastPass && { lastPass: toLifecyclePass(lastPass) }) };
    },
    run: (bucket, options = {}) => run(deps, bucket, options),
  };
}

/** @param request.toRun the caller will apply the rules, so the call fails unless it may also report the pass */
async function fetchRules(
  { control }: LifecycleDeps,
  request: { readonly name: string; readonly toRun: boolean },
  options: OperationOptions,
) {
  checkBucketName(request.name);
  const response = await control.ask(AdminServiceService.getLifecycle, request, options);
  return { ...response, rules: JSON.parse(response.rules) as readonly LifecycleRule[] };
}

async function run(deps: LifecycleDeps, name: string, options: RunLifecycleOptions): Promise<LifecyclePass> {
  const { fs, control, clock } = deps;
  const { dryRun = false, rules: selectedRules, onAction, ...call } = options;
  if (selectedRules) checkLifecycleRules(selectedRules);
  const request = { name, toRun: !dryRun };
  const { bucketId, rules, dayMs, nowMs, agreedTimeMs } = await fetchRules(deps, request, call);
  const pass = WirePass.create({ startedAtMs: nowMs });
  const startedAtMs = clock.nowMs();
  const finishedPass = () => ({ ...pass, endedAtMs: nowMs + Math.round(clock.nowMs() - startedAtMs) });
  const report = (callOptions: OperationOptions) =>
    control.ask(AdminServiceService.reportLifecyclePass, { name, bucketId, pass: finishedPass() }, callOptions);

  let policy = new LifecyclePolicy(selectedRules ?? rules, dayMs);
  const apply = async (batch: readonly Removal[]): Promise<void> => {
    if (!dryRun) {
      // Drop the rules that have been changed or removed since; all of them if the bucket has been recreated.
      const latest = await fetchRules(deps, request, call);
      const storedById = new Map(latest.rules.map((rule) => [rule.id, rule]));
      const isStored = (rule: LifecycleRule) => isDeepStrictEqual(rule, storedById.get(rule.id));
      policy = new LifecyclePolicy(latest.bucketId === bucketId ? policy.rules.filter(isStored) : [], dayMs);
    }
    const stillDue = batch.filter(({ rule }) => policy.rules.includes(rule));
    const perform = (removals: readonly Removal[]) => Promise.all(removals.map((one) => performRemoval(one, dryRun)));
    const actions = [
      ...(await perform(stillDue.filter(({ comesLast }) => !comesLast))),
      ...(await perform(stillDue.filter(({ comesLast }) => comesLast))),
    ];
    for (const action of actions) addToTotals(pass, action);
    for (const action of actions) await onAction?.(action);
  };

  try {
    const timeMs = agreedTimeMs ?? (await fs.time.now({ ...call, timeoutMs: optionalCallTimeoutMs })).getTime();
    const gaps = new ListingGaps();
    const scan = { fs, bucket: name, call, policy: () => policy, nowMs: timeMs, onGap: gaps.add };
    const batch: Removal[] = [];
    for await (const removal of dueRemovals({ ...scan, onExamined: () => (pass.examined += 1) })) {
      if (batch.push(removal) === batchMax) await apply(batch.splice(0));
    }
    if (batch.length > 0) await apply(batch);
    pass.failed += gaps.all.length;
    if (gaps.all.length > 0) pass.error = gapError(name, gaps.all).message;
  } catch (thrown) {
    pass.error = QuorumError.from(thrown).message;
    if (!dryRun) await report({ timeoutMs: optionalCallTimeoutMs }).catch(noop);
    throw thrown;
  }
  if (!dryRun) await report(call);
  return toLifecyclePass(finishedPass());
}

async function performRemoval(
  { remove, rule, isLocked, comesLast: _comesLast, ...subject }: Removal,
  dryRun: boolean,
): Promise<LifecycleAction> {
  const action = { ...subject, rule: rule.id };
  if (isLocked) return { ...action, outcome: "locked" };
  if (dryRun) return { ...action, outcome: "due" };
  try {
    await remove();
    return { ...action, outcome: "removed" };
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (error.details.locked) return { ...action, outcome: "locked" };
    if (error.code === "precondition_failed" || error.code === "not_found") return { ...action, outcome: "changed" };
    return { ...action, outcome: "failed", error };
  }
}

function addToTotals(pass: WirePass, { kind, size, outcome, error }: LifecycleAction): void {
  if (outcome === "due" || outcome === "removed") {
    pass[`${kind}s`] += 1;
    pass.bytes += size;
  } else pass[outcome] += 1;
  if (error) pass.error = error.message;
}
