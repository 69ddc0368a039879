import type { NodeChange } from "@quorumfs/client";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import {
  describePlan,
  examine,
  examineWithoutLeader,
  gatherFacts,
  linksOf,
  summaryOf,
  summaryText,
} from "@quorumfs/diagnostics";
import { Fields, readJson } from "@quorumfs/service/http";
import type { DoctorReport, JoinView, PlanView } from "../api/index.js";
import { nodeRoles } from "../api/values.js";
import type { RequestContext, Routes } from "./route.js";

/** More DataNodes than any machine runs. */
const nodesMax = 1024;
/** A node that takes longer is reported as a finding. */
const doctorTimeoutMs = 5_000;

/** The equivalents of `quorumfs node`, `layout` and `doctor`. The cluster checks the login's rights. */
export function maintenanceRoutes(options: {
  readonly endpoints: readonly string[];
  readonly version: string;
  readonly hasSecret: boolean;
  readonly joinCommand: string | undefined;
}): Routes {
  const { endpoints, version, hasSecret, joinCommand = "quorumfs-server" } = options;
  return {
    "POST /api/layout/plan": async (context): Promise<PlanView> => {
      const { signal } = context;
      const { changes } = await readLayoutRequest(context);
      const cluster = await context.client();
      const [plan, nodes] = await Promise.all([cluster.layout.plan(changes, { signal }), cluster.nodes({ signal })]);
      return { baseLayout: plan.baseLayout, ...describePlan(plan, nodes) };
    },
    "POST /api/layout/change": async (context) => {
      const { changes, baseLayout } = await readLayoutRequest(context);
      if (baseLayout === undefined) throw invalidArgument("baseLayout is missing; ask for the plan first");
      await (await context.client()).layout.apply(changes, { baseLayout, signal: context.signal });
      context.response.statusCode = 204;
    },
    "DELETE /api/layout/change": async ({ client, response, signal }) => {
      await (await client()).layout.stop({ signal });
      response.statusCode = 204;
    },
    "POST /api/join": async ({ client, signal }): Promise<JoinView> => {
      const cluster = await client();
      const { tls } = await cluster.status({ signal });
      const token = tls === "off" ? null : (await cluster.security.createJoinToken({ signal })).token;
      const peers = hasSecret ? (await cluster.superNodes.list({ signal })).map(({ address }) => address).sort() : null;
      return { endpoints, token, peers, command: joinCommand };
    },
    "POST /api/doctor": async ({ client, request, clock, signal }): Promise<DoctorReport> => {
      const fields = new Fields(await readJson(request, clock), ["disks"]);
      const cluster = await client();
      const call = { timeoutMs: doctorTimeoutMs, signal };
      const findings = await gatherFacts({
        cluster,
        here: { endpoints, version, runtimeVersion: process.version },
        clock,
        withDisks: fields.flag("disks") ?? false,
        call,
        onWaiting: () => undefined,
      }).then(examine, async (thrown: unknown) => {
        const failure = QuorumError.from(thrown);
        if (failure.code !== "unavailable") throw thrown;
        return examineWithoutLeader(failure, await linksOf(cluster, call));
      });
      return { findings, summary: summaryText(summaryOf(findings)) };
    },
  };
}

async function readLayoutRequest({ request, clock }: RequestContext) {
  const fields = new Fields(await readJson(request, clock), ["nodes", "role", "baseLayout"]);
  const role = fields.oneOf("role", nodeRoles);
  const changes = fields.list("nodes", nodesMax).map((node): NodeChange => {
    if (typeof node !== "number") throw invalidArgument("nodes must be ids of DataNodes");
    if (role === undefined) throw invalidArgument("role is missing");
    return { node, role };
  });
  return { changes, baseLayout: fields.whole("baseLayout", Number.MAX_SAFE_INTEGER) };
}
