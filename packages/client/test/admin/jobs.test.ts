import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { JobState, JobStatus, Node, NodeRole } from "@quorumfs/proto";
import { jobsOf } from "../../src/admin/jobs.js";

const running = { name: "chunks", state: JobState.JOB_STATE_RUNNING, backlogItems: 10, bytesPerSecond: 100 };
const members = [
  { id: 1, job: { ...running, remainingMs: 3000, lastError: "older", lastErrorAtMs: 1 } },
  { id: 2, job: { ...running, remainingMs: 7000, lastError: "newer", lastErrorAtMs: 2 } },
  { id: 3, job: { name: "chunks", state: JobState.JOB_STATE_IDLE } },
  { id: 4, code: "internal" },
  { id: 5, code: "unavailable" },
  { id: 6, code: "unavailable", role: NodeRole.NODE_ROLE_LOST },
];

test("jobs are summed over the nodes that report them", async () => {
  const channelOf = ({ job, code }) => ({
    unary: async () => {
      if (code) throw new QuorumError({ code, message: "no answer" });
      return { jobs: [JobStatus.create(job)] };
    },
  });
  const report = await jobsOf({
    control: { ask: async () => ({ cluster: { nodes: members.map((member) => Node.create(member)) } }) },
    nodes: () => new Map(members.map((member) => [member.id, { channel: channelOf(member) }])),
  }).list();
  expect(report.nodes.map(({ state }) => state)).toEqual(["reported", "reported", "reported", "failed", "failed"]);
  expect(report.jobs).toMatchObject([
    { state: "running", backlogItems: 20, bytesPerSecond: 200, remainingMs: 7000, lastError: { node: 2 } },
  ]);
});
