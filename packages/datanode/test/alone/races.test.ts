import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

const clients = 32;
const files = isSoak ? 50 : 4;
// These tests are about who wins, so no deadline may decide that.
const timeoutMs = 5 * 60_000;
jest.setTimeout(timeoutMs);

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({
    nodes: 3,
    timeoutMs,
    superNode: { partitions: 16 },
    dataNode: { voteTimeoutMs: 60_000 },
  });
});

afterAll(() => cluster.close());

type Outcome = "won" | "lost" | "unknown";

async function outcomeOf(put: Promise<unknown>): Promise<Outcome> {
  try {
    await put;
    return "won";
  } catch (error) {
    const { code } = QuorumError.from(error);
    if (code === "precondition_failed") return "lost";
    // On an overloaded machine an attempt may hang, and an unknown outcome is then correct.
    if (code === "unknown_outcome") return "unknown";
    throw error;
  }
}

function race(contenders: readonly QuorumFs[], name: string): Promise<readonly Outcome[]> {
  return Promise.all(
    contenders.map((client, index) => outcomeOf(client.put(name, String(index), { ifAbsent: true, timeoutMs }))),
  );
}

function connect(count: number): Promise<readonly QuorumFs[]> {
  return Promise.all(Array.from({ length: count }, () => cluster.client({ timeoutMs })));
}

describe("races", () => {
  test(`exactly one of ${clients} clients wins the ifAbsent put of each of ${files} files`, async () => {
    const contenders = await connect(clients);
    const outcomes = new Map<string, readonly Outcome[]>();
    // One file at a time: a slow DataNode lowers its limit, but still admits one operation of each client.
    for (let index = 0; index < files; index += 1) {
      outcomes.set(`files/race-${index}`, await race(contenders, `files/race-${index}`));
    }
    const [reader] = contenders;
    for (const [name, ofFile] of outcomes) {
      const got = await reader?.get(name);
      const winner = Number(new TextDecoder().decode(got?.content));
      const claimed = ofFile.flatMap((outcome, index) => (outcome === "won" ? [index] : []));
      // The winner may have received `unknown_outcome`. Otherwise, it must be the only client whose put succeeded.
      expect([name, claimed]).toEqual([name, ofFile[winner] === "unknown" ? [] : [winner]]);
    }
    // How many outcomes are unknown depends on the machine's speed. In virtual time, `outcomes.test.ts` allows none.
    expect([...outcomes.values()].some((ofFile) => !ofFile.includes("unknown"))).toBe(true);
  });

  test("no update is lost when eight clients extend one file with ifVersion", async () => {
    const contenders = await connect(8);
    const reader = await cluster.client({ timeoutMs });
    await reader.put("files/list", "[]");
    const read = async (client: QuorumFs) => {
      const { content, file } = await client.get("files/list");
      return { entries: JSON.parse(new TextDecoder().decode(content)) as string[], version: file.version };
    };
    const entriesOfEach = isSoak ? 12 : 3;
    const outcomes = new Map<string, Outcome>();
    const extend = async (client: QuorumFs, index: number): Promise<void> => {
      for (let attempt = 0; ; attempt += 1) {
        // The file also tells what became of a put with an unknown outcome.
        const { entries, version } = await read(client);
        if (entries.filter((entry) => entry.startsWith(`${index}/`)).length === entriesOfEach) return;
        const entry = `${index}/${attempt}`;
        const put = client.put("files/list", JSON.stringify([...entries, entry]), { ifVersion: version, timeoutMs });
        outcomes.set(entry, await outcomeOf(put));
      }
    };
    await Promise.all(contenders.map(extend));
    const { entries } = await read(reader);
    const won = [...outcomes.keys()].filter((entry) => outcomes.get(entry) === "won");
    expect(entries.filter((entry) => outcomes.get(entry) !== "unknown").sort()).toEqual(won.sort());
    expect(entries).toHaveLength(8 * entriesOfEach);
  });
});
