/**
 * Serves MinIO's admin API for the gateways. A gateway may not operate the cluster, and says only who has signed the
 * request; what that caller may do is decided here, by the keys as they are now. A key can also ask for itself, as it
 * does in the console, and gets exactly what it would get through a gateway.
 */
import {
  type AdminAction,
  type AdminTask,
  auditNameOf,
  decideFor,
  invalidArgument,
  may,
  notAllowed,
  type Principal,
  QuorumError,
  requireAction,
  type Route,
  Semaphore,
  sharerOf,
  Shares,
  unaryRoute,
} from "@quorumfs/core";
import { AccessServiceService, type AdminCaller, AdministerResponse } from "@quorumfs/proto";
import { awaitServers, requireEnforced } from "../access/await-keys.js";
import type { KnownKeys } from "../access/guard.js";
import type { KeyConfirmations } from "../access/key-confirmations.js";
import { setSettings } from "../buckets/settings.js";
import { describeCaller } from "../caller.js";
import { type AdminCall, type AdminParts, requireAdmin, type Task } from "./admin-call.js";
import { policyTasks } from "./policies.js";
import { userTasks } from "./users.js";

export interface AdminRouteOptions extends AdminParts {
  readonly knownKeys: KnownKeys;
  readonly confirmations: KeyConfirmations;
}

/** Each call waits for a few commits at most, so a longer queue would only outlast its callers. */
const waitingMax = 256;

const tasksByName: Readonly<Record<AdminTask, Task>> = {
  ...userTasks,
  ...policyTasks,
  info(call) {
    requireAdmin(call, "admin:ServerInfo");
    return {};
  },
  "get-quota"(call) {
    requireMayConfigure(call, "admin:GetBucketQuota");
    const bucket = call.settings.state.bucket(call.request.name);
    return bucket ? { quotaBytes: bucket.quotaBytes ?? 0 } : "no-bucket";
  },
  async "set-quota"(call) {
    const { request, settings, caller } = call;
    requireMayConfigure(call, "admin:SetBucketQuota");
    if (!settings.state.bucket(request.name)) return "no-bucket";
    const documents = JSON.stringify({ quotaBytes: request.quotaBytes || null });
    await setSettings({ name: request.name, documents, actsFor: auditNameOf(caller) }, { kind: "trusted" }, settings);
    return {};
  },
};
const tasks = new Map(Object.entries(tasksByName));

export function administerRoute(options: AdminRouteOptions): Route {
  const { keys, settings, confirmations } = options;
  // A task reads, checks and then writes, often in several commits, so tasks take turns.
  const turns = new Semaphore({ unitsMax: 1 });
  const calls = new Shares(waitingMax, {
    message: `${waitingMax} administrative calls are already waiting; try again later`,
  });
  return unaryRoute(AccessServiceService.administer, async (request, context) => {
    const sharer = sharerOf(callerOf(context.principal, request.caller, options));
    const task = tasks.get(request.task);
    if (!task && context.principal?.kind === "key") throw notAllowed(context.principal, "to make an unknown call");
    if (!task) throw invalidArgument("the SuperNode does not know this call; upgrade it");
    let hasNarrowed = false;
    const run = async () => {
      const caller = callerOf(context.principal, request.caller, options);
      const before = keys.revision;
      const done = await task({
        ...options,
        request,
        caller,
        by: describeCaller(context.principal, auditNameOf(caller)),
      });
      hasNarrowed = keys.state.narrowedAtRevision > before;
      return done;
    };
    // A quota is one write, which then waits for the DataNodes.
    const outcome = await calls.run(sharer, () =>
      request.task === "set-quota" ? run() : turns.run(run, context.signal),
    );
    const { revision } = keys;
    const [behind] = await Promise.all([
      hasNarrowed ? awaitServers(settings.servers, { keys: revision }, context.signal) : undefined,
      confirmations.wait(revision),
    ]);
    // MinIO's clients show nothing but errors. They would repeat the call after a 503, and then find nothing to change.
    if (behind) requireEnforced(behind, "precondition_failed");
    return {
      ...AdministerResponse.create(),
      ...(typeof outcome === "string" ? { obstacle: outcome } : outcome),
      revision,
    };
  });
}

function callerOf(
  principal: Principal | undefined,
  given: AdminCaller | undefined,
  { knownKeys, settings }: AdminRouteOptions,
): AdminCall["caller"] {
  if (principal?.kind === "key" && !given) return principal;
  if (principal?.kind !== "gateway" && principal?.kind !== "trusted")
    throw notAllowed(principal, "to do what nodes do");
  if (!given) throw invalidArgument("the call names no caller");
  const { accessKey, sessionToken, address, claimedAddresses, isEncrypted, userAgent, referer } = given;
  const key = knownKeys.find(accessKey);
  const session = key ? undefined : knownKeys.findSession(accessKey, sessionToken);
  const name = (key ?? session)?.name;
  const identity = key ? knownKeys.directory.identityOf(key) : session?.sessionIdentity;
  if (!identity || name === undefined) {
    throw new QuorumError({ code: "permission_denied", message: "the access key is unknown, disabled or expired" });
  }
  const { policies, clock } = settings;
  const surroundings = {
    origins: [{ address, claimedAddresses, isEncrypted, userAgent, referer }],
    wallMs: () => clock.wallMs(),
    bucketPolicy: (bucket: string) => policies.bucketPolicy(bucket),
    hasPublicBucket: () => policies.hasPublicBucket(),
  };
  return { ...identity, kind: "key", name, surroundings };
}

/** A caller that may set a quota with the command line may also set it here. A Deny of either action refuses it. */
function requireMayConfigure(call: AdminCall, action: AdminAction): void {
  const { caller, request } = call;
  const native = { action: "quorumfs:ConfigureBucket", bucket: request.name } as const;
  if (decideFor(caller, native).outcome === "denied") requireAction(caller, native);
  if (decideFor(caller, { action }).outcome === "denied" || !may(caller, native)) requireAdmin(call, action);
}
