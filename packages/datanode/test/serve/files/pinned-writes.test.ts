import { afterEach, beforeEach, expect, it } from "@jest/globals";
import { FileRequest, FileServiceService, type SessionResponse } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { type PutMore, putRequest, SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
beforeEach(async () => {
  cluster = await SmallCluster.start();
});
afterEach(() => cluster.close());

/** Puts `a` in a session with node 1. */
function put({ pinned = true, ...more }: PutMore & { pinned?: boolean } = {}): Promise<SessionResponse> {
  return send({ $case: "put", value: putRequest("a", "pinned", more) }, pinned);
}

function remove(more: PutMore): Promise<SessionResponse> {
  const { bucket, path, mutation } = putRequest("a", "", more);
  return send({ $case: "delete", value: { bucket, path, mutation } }, true);
}

async function send(operation: FileRequest["operation"], pinned: boolean): Promise<SessionResponse> {
  const stream = cluster.files(0).channel.duplex(FileServiceService.session, {});
  const answer = new Promise<SessionResponse>((resolve) => stream.onMessage(resolve));
  stream.write({ requests: [FileRequest.fromPartial({ id: 1, pinned, operation })] });
  const frame = await answer;
  stream.cancel();
  return frame;
}

/** @returns the version */
async function overwriteThrough(index: number): Promise<number> {
  await cluster.files(index).put("a", "1");
  const { file } = await cluster.files(index).put("a", "2");
  await settle();
  return file?.version ?? 0;
}

const stored = { responses: [{ id: 1, result: { $case: "put" } }] };
const declined = { responses: [{ id: 1, result: undefined, declined: true }] };

it("a pinned put of a new file is stored", async () => {
  expect(await put()).toMatchObject(stored);
});

it("a pinned put is declined without effect if the client has not seen the current version", async () => {
  const version = await overwriteThrough(1);
  expect(await put({ seenVersion: version - 1 })).toMatchObject(declined);
  expect((await cluster.files(0).stat("a")).file?.version).toBe(version);
});

it("a pinned put is declined while another node is preparing a write", async () => {
  const seenVersion = await overwriteThrough(0);
  const refused = cluster.files(1).put("a", "3", { condition: { $case: "ifAbsent", value: true } });
  await expect(refused).rejects.toMatchObject({ code: "precondition_failed" });
  await settle();
  expect(await put({ seenVersion })).toMatchObject(declined);
});

it("a put that is not pinned is never declined", async () => {
  await overwriteThrough(1);
  expect(await put({ pinned: false })).toMatchObject(stored);
});

it("a pinned put is stored if the client has seen the current version", async () => {
  expect(await put({ seenVersion: await overwriteThrough(1) })).toMatchObject(stored);
});

it("a pinned delete is declined unless the client has seen the current version", async () => {
  const version = await overwriteThrough(1);
  expect(await remove({ seenVersion: version - 1 })).toMatchObject(declined);
  expect(await remove({ seenVersion: version })).toMatchObject({ responses: [{ result: { $case: "delete" } }] });
});
