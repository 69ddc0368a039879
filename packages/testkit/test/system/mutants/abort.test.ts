/**
 * PROTOCOL.md, "Aborting an upload": an abort never deletes a chunk that a coordinator has counted. These races last a
 * single commit, so they are scripted on one chunk store instead of being searched for in whole clusters.
 */
import { expect, test } from "@jest/globals";
import { settle } from "@quorumfs/test-support/fakes";
import { fixture } from "@quorumfs/test-support/datanode-fixtures";
import { mutantLoader } from "../../patched-sources.js";

const { bytesOf, contentOf, keyOf, never, owner, range, uploadId } = fixture;

/**
 * The events between the upload and the abort.
 * @returns the restarted node, if there was a crash
 */
type Schedule = (node: fixture.TestStore, count: () => Promise<undefined>) => Promise<fixture.TestStore | undefined>;

const mutants: readonly { rule: string; find: string; schedule: Schedule }[] = [
  {
    rule: "counting an upload clears its in-memory abortable flag",
    find: 'if (options.reliedOn) index.newUploads.delete(uploadKey.toString("latin1"));',
    schedule: (_node, count) => count(),
  },
  {
    rule: "a second coordinator waits until the first one's change of the row is durable",
    find: "if (!index.isDurable(index.tables.leases, uploadKey)) return undefined;",
    schedule: async ({ disk, files, clock }, count) => {
      await clock.advance(2000);
      disk.hold();
      for (let coordinator = 0; coordinator < 2; coordinator += 1) {
        void count();
        await settle();
      }
      return fixture.TestStore.open({ disk: disk.crash(), files, clock });
    },
  },
  {
    rule: "counting an upload that is abortable on disk rewrites its row",
    find: "if (options.reliedOn && lease?.abortable) return undefined;",
    schedule: async ({ clock }, count) => {
      await clock.advance(2000);
      return count();
    },
  },
];

async function losesCountedChunk({ TestStore }: typeof fixture, schedule: Schedule): Promise<boolean> {
  const node = await TestStore.open();
  const { store } = node;
  const bytes = bytesOf(1, 100);
  const write = await store.begin(keyOf(1, 0), contentOf(bytes), never, { fromClient: true });
  if (write === "held") throw new Error("an empty store holds a chunk");
  await write.write(bytes);
  await write.commit();
  let isCounted = false;
  const restarted = await schedule(node, async () => {
    const [found] = await store.stat(owner, [range(1, 0, 1)], { forVote: true });
    isCounted ||= found !== undefined;
  });
  const last = (restarted ?? node).store;
  const { freedBytes } = await last.abortUpload(owner, uploadId(1));
  await last.close();
  return isCounted && freedBytes > 0;
}

const file = "datanode/src/store/chunks/retention/upload-leases.ts";
const cases = mutants.map(({ find, ...rest }) => ({ ...rest, patches: [{ file, find, replace: "" }] }));
const load = mutantLoader(
  "datanode/test/store/chunks/fixture.ts",
  cases.map(({ patches }) => patches),
);

test.each(cases)(
  "an abort can delete a chunk that a coordinator has counted for its vote, without this rule: $rule",
  async ({ patches, schedule }) => {
    const mutant = await load(patches);
    expect(await losesCountedChunk(fixture, schedule)).toBe(false);
    expect(await losesCountedChunk(mutant, schedule)).toBe(true);
  },
);
