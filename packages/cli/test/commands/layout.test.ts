import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { changeOf, done, plan } from "../fakes/memory-layout.js";

let cluster: MemoryCluster;
let cli: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  cli = new CliBench(cluster);
});

afterEach(() => {
  cli.close();
});

const parsed = (text: string): unknown => JSON.parse(text);

describe("layout show", () => {
  it("shows each node's share, the balance, and the change in progress", async () => {
    cluster.layout.change = changeOf({ movesDone: 1, obstacles: ["partition 8 waits for node 3, which is down"] });
    const { out, code } = await cli.run(["layout", "show"]);
    expect(code).toBe(0);
    expect(out).toContain("layout 7, every node within 2.4 % of its share\n");
    expect(out).toContain("change 5, moving (node 4 joins): 1 of 2 partitions, 20 s left\n");
    expect(out).toContain("  partition 8 waits for node 3, which is down\n");
    expect(out).toMatch(/^1 +- +up +active +1024 +341 +1000\.0 +2\.4 % +5 +1 KiB$/m);
    expect(out).toMatch(/^2 .* 0\.0 +- /m);
  });

  it("--follow waits for the change to end", async () => {
    cluster.layout.change = changeOf();
    const { out, code } = await cli.run(["layout", "show", "--follow"]);
    expect(code).toBe(0);
    expect(out).toContain("done: 2 of 2 partitions moved in 1 min 1 s; the layout is now 9\n");
  });

  it("prints the layout as JSON", async () => {
    const { out } = await cli.run(["layout", "show", "-o", "json"]);
    expect(parsed(out)).toMatchObject({
      number: 7,
      unevenness: 0.024,
      shares: [{ node: 1, state: "up" }, { node: 2 }],
    });
  });
});

describe("layout plan", () => {
  it("shows what would move, and changes nothing", async () => {
    const { out, code } = await cli.run(["layout", "plan", "--drain", "3", "--moves"]);
    expect(code).toBe(0);
    expect(out).toContain("2 partitions to move, about 4 KiB in about 1 min 30 s\n");
    expect(out).toContain("now every node within 33.3 % of its share, afterwards within 1.2 %\n");
    expect(out).toMatch(/^4 +- +- +0 +2 +4 KiB +-$/m);
    expect(out).toContain("warning: node 3 is down\n");
    expect(out).toMatch(/^8 +1, 2, 3 +2, 3, 4$/m);
    expect(cluster.layout.applied).toEqual([]);
  });

  it("prints the plan as JSON", async () => {
    const { out } = await cli.run(["layout", "plan", "-o", "json"]);
    expect(parsed(out)).toEqual(plan);
  });
});

describe("layout apply", () => {
  it("asks for confirmation, applies the plan that it showed, and follows it", async () => {
    const { out, err, code } = await cli.run(["layout", "apply"], { answer: true });
    expect(code).toBe(0);
    expect(err).toContain("Apply this?");
    expect(out).toContain("2 partitions to move");
    expect(out).toContain("done: 2 of 2 partitions moved");
    expect(cluster.layout.applied).toEqual([{ changes: [], baseLayout: 7 }]);
  });

  it("changes nothing if the user declines", async () => {
    const { code, err } = await cli.run(["layout", "apply"], { answer: false });
    expect(code).toBe(130);
    expect(err).toContain("nothing was changed");
    expect(cluster.layout.applied).toEqual([]);
  });

  it.each([[[]], [["-o", "json"]]])("with %j and no terminal, asks for --yes", async (args) => {
    const { code, err } = await cli.run(["layout", "apply", ...args]);
    expect(code).toBe(2);
    expect(err).toContain("add --yes");
    expect(cluster.layout.applied).toEqual([]);
  });

  it("applies nothing if nothing has to move", async () => {
    cluster.layout.planned = { ...plan, moves: [], warnings: [] };
    const { code, out } = await cli.run(["layout", "apply", "--yes"]);
    expect([code, out]).toEqual([0, "nothing has to move\n"]);
    expect(cluster.layout.applied).toEqual([]);
  });

  it("combines all kinds of change in one request", async () => {
    const flags = [
      "--drain",
      "1",
      "--activate",
      "2",
      "--remove",
      "3",
      "--replace",
      "4:5",
      "--lost",
      "4",
      "--lost",
      "6",
    ];
    await cli.run(["layout", "apply", "--yes", ...flags]);
    expect(cluster.layout.applied[0]?.changes).toEqual([
      { node: 1, role: "draining" },
      { node: 2, role: "active" },
      { node: 3, role: "leaving" },
      { node: 6, role: "lost" },
      { node: 4, role: "lost", replacedBy: 5 },
    ]);
  });

  it.each([
    [["--replace", "4"], "--replace must be OLD:NEW"],
    [["--drain", "1", "--remove", "1"], "node 1"],
    [["--drain", "x"], "is not the id of a DataNode"],
    [["--drain", "0"], "is not the id of a DataNode"],
  ])("rejects %j", async (flags, message) => {
    const { code, err } = await cli.run(["layout", "apply", "--yes", ...flags]);
    expect(code).toBe(2);
    expect(err).toContain(message);
  });

  it("follows a change that is already in progress instead of starting another", async () => {
    cluster.layout.change = changeOf({ movesDone: 1 });
    const { out, err, code } = await cli.run(["layout", "apply"]);
    expect(code).toBe(0);
    expect(err).toContain("already in progress");
    expect(out).toContain("done: 2 of 2");
    expect(cluster.layout.applied).toEqual([]);
  });

  it("lets the change continue after Ctrl-C, and says how to follow it", async () => {
    const stopping = new AbortController();
    cluster.layout.steps = [changeOf()];
    const watch = cluster.layout.watch.bind(cluster.layout);
    cluster.layout.watch = (options) => {
      stopping.abort();
      return watch(options);
    };
    const { code, err } = await cli.run(["layout", "apply", "--yes"], { stopping: stopping.signal });
    expect(code).toBe(130);
    expect(err).toContain("continues in the background; follow it with quorumfs layout show --follow");
    expect(cluster.layout.applied).toHaveLength(1);
  });

  it.each([
    ["stopped" as const, "was stopped: 1 of 2 partitions moved"],
    ["superseded" as const, "another change replaced"],
  ])("exits with 9 if the change is %s", async (state, message) => {
    cluster.layout.steps = [changeOf({ state, movesDone: 1 })];
    const { code, err } = await cli.run(["layout", "apply", "--yes"]);
    expect(code).toBe(9);
    expect(err).toContain(message);
  });

  describe("when another change supersedes it", () => {
    const next = changeOf({ id: 6, reason: "node 5 joins" });

    beforeEach(() => {
      cluster.layout.change = next;
      const steps = [[changeOf({ state: "superseded", movesDone: 1 })], [next, { ...done, id: 6 }]];
      cluster.layout.watch = async function* () {
        yield* steps.shift() ?? [];
      };
    });

    it.each([
      ["the new change continues the drain: follows it to its end", "draining" as const, 0, "done: 2 of 2"],
      ["the new change reverses the drain: exit code 9", "active" as const, 9, "done: 2 of 2"],
    ])("%s", async (_, role, code, text) => {
      const nodes = await cluster.nodes();
      cluster.nodes = async () => nodes.map((node) => ({ ...node, role: role as "active" }));
      cluster.layout.show = async () => ({ number: 8, shares: [], unevenness: 0, change: next });
      const result = await cli.run(["node", "drain", "1", "--yes"]);
      expect(result).toMatchObject({ code, out: expect.stringContaining(text) });
      expect(result.err).toContain("change 6 has replaced change 5: node 5 joins");
      expect(result.err.includes("node 1 is active, not draining")).toBe(code === 9);
    });
  });

  it("reports each obstacle once and shows a progress bar", async () => {
    const obstacles = ["partition 8 waits for node 3, which is down"];
    cluster.layout.steps = [changeOf({ movesDone: 1, obstacles }), changeOf({ movesDone: 1, obstacles }), done];
    const { err } = await cli.run(["layout", "apply", "--yes"]);
    expect(err.match(/partition 8 waits/g)).toHaveLength(1);
    expect(cli.shown).toMatch(/█+ {2}2 of 2 partitions {2}4 KiB of 4 KiB/);
  });

  it("reads the result from the history if the change ended before the watch began", async () => {
    cluster.layout.steps = [];
    const { out, code } = await cli.run(["layout", "apply", "--yes"]);
    expect(code).toBe(0);
    expect(out).toContain("done: 2 of 2");
  });

  it("--detach starts the change and exits", async () => {
    const { out, code } = await cli.run(["layout", "apply", "--yes", "--detach"]);
    expect(code).toBe(0);
    expect(out).toContain("change 5, moving (node 4 joins)");
    expect(out).not.toContain("done");
  });

  it("prints the plan and the outcome for json, and every step as well for jsonl", async () => {
    cluster.layout.steps = [changeOf({ movesDone: 1 }), done];
    const whole = await cli.run(["layout", "apply", "--yes", "-o", "json"]);
    expect(parsed(whole.out)).toMatchObject({ plan: { baseLayout: 7 }, change: { state: "done" } });
    const lines = (await cli.run(["layout", "apply", "--yes", "-o", "jsonl"])).out.trim().split("\n").map(parsed);
    expect(lines).toMatchObject([
      { change: { movesDone: 1 } },
      { change: { state: "done" } },
      { plan: { baseLayout: 7 }, change: { state: "done" } },
    ]);
  });
});

describe("layout stop and history", () => {
  it("layout stop ends the change in progress", async () => {
    cluster.layout.change = changeOf();
    expect((await cli.run(["layout", "stop"])).out).toContain("change 5, stopping (node 4 joins)");
    cluster.layout.change = undefined;
    expect((await cli.run(["layout", "stop"])).out).toBe("no change in progress\n");
  });

  it("layout history lists the layout changes", async () => {
    const { out } = await cli.run(["layout", "history"]);
    expect(out).toMatch(/^5 +done +1970-01-01 00:00:00Z +1 min 1 s +2 of 2 +7 to 9 +node 4 joins$/m);
    expect(parsed((await cli.run(["layout", "history", "-o", "json"])).out)).toMatchObject([{ id: 5, state: "done" }]);
    cluster.layout.past = [];
    expect((await cli.run(["layout", "history"])).out).toBe("the layout has not been changed yet\n");
  });
});

describe("node", () => {
  it("list shows each node's role, backlog and time left", async () => {
    const { out } = await cli.run(["node", "list"]);
    expect(out).toMatch(/^1 +a:1 +- +active +up /m);
    expect(out).toMatch(/^1 +catching up +120 records, 3 chunks \(4 KiB\) +8 s +- +2 partitions +- +-$/m);
    expect(out).toMatch(/^3 +- +- +- +- +- +- +-$/m);
  });

  it.each([
    [["drain", "1", "2"], [1, 2].map((node) => ({ node, role: "draining" }))],
    [["activate", "1"], [{ node: 1, role: "active" }]],
    [["remove", "1"], [{ node: 1, role: "leaving" }]],
    [["remove", "3", "--lost"], [{ node: 3, role: "lost" }]],
    [["replace", "3", "2"], [{ node: 3, role: "leaving", replacedBy: 2 }]],
    [["replace", "3", "2", "--lost"], [{ node: 3, role: "lost", replacedBy: 2 }]],
  ])("%j applies the matching change of roles", async (args, changes) => {
    const { code, out } = await cli.run(["node", ...args, "--yes"]);
    expect(code).toBe(0);
    expect(out).toContain("done: 2 of 2");
    expect(cluster.layout.applied).toEqual([{ changes, baseLayout: 7 }]);
  });

  it("--plan changes nothing", async () => {
    const { code, out } = await cli.run(["node", "drain", "1", "--plan"]);
    expect(code).toBe(0);
    expect(out).toContain("2 partitions to move");
    expect(cluster.layout.applied).toEqual([]);
  });

  it("rejects --lost for a node that is up, and says what to do instead", async () => {
    const { code, err } = await cli.run(["node", "remove", "1", "--lost", "--yes"]);
    expect(code).toBe(4);
    expect(err).toContain("node 1 on a is up, not lost; without --lost");
    expect(cluster.layout.applied).toEqual([]);
  });

  it("--lost warns that the node must never run again", async () => {
    const { err } = await cli.run(["node", "remove", "3", "--lost"], { answer: true });
    expect(err).toContain("this confirms that node 3 on c will never run again");
  });

  it("explains that a down node stays in the cluster without --lost", async () => {
    const { err } = await cli.run(["node", "replace", "3", "2", "--yes"]);
    expect(err).toContain("node 3 on c is down; it stays in the cluster until it is back");
    expect((await cli.run(["node", "replace", "3", "2", "--lost", "--yes"])).err).not.toContain("is down");
  });

  it("rejects an unknown node", async () => {
    const { code, err } = await cli.run(["node", "replace", "1", "9", "--yes"]);
    expect(code).toBe(3);
    expect(err).toContain("there is no DataNode 9; the cluster has 1, 2, 3");
  });

  it("applies a role change even if nothing has to move", async () => {
    cluster.layout.planned = { ...plan, moves: [], warnings: [] };
    const { code, out } = await cli.run(["node", "activate", "2", "--yes"]);
    expect(code).toBe(0);
    expect(out).toContain("done; nothing had to move");
    expect(cluster.layout.applied).toHaveLength(1);
  });
});

it("status shows the layout change in progress", async () => {
  cluster.layout.change = changeOf();
  expect((await cli.run(["status"])).out).toContain("change 5, moving (node 4 joins): 0 of 2 partitions, 20 s left");
});
