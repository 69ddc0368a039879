import assert from "node:assert/strict";
import { inflateSync } from "node:zlib";
import { noop, publicAccessBlock, type QuorumError, silentLog } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import { CachedAccessKeys, packRights } from "@quorumfs/service/access";
import { ControlBed } from "../../../src/system/control/control-bed.js";
import { World } from "../../../src/system/world/world.js";

const policyFor = (Action: string) => JSON.stringify({ Statement: { Effect: "Allow", Action, Resource: "*" } });

export const stories = {
  "changes of keys and buckets reach a gateway through the DataNodes": () => {
    const world = new World({ seed: 1, readable: false });
    return world.run(story(new ControlBed(world)));
  },
  "what takes access away is confirmed only when the gateways have it": () => {
    const world = new World({ seed: 1, readable: false });
    return world.run(confirmationStory(new ControlBed(world)));
  },
};

/** Keys change while a gateway reaches only one DataNode, which the operator does not reach. */
async function story(bed: ControlBed): Promise<void> {
  const { world, cluster } = bed;
  await bed.start(1);
  const operator = await bed.addClient();
  const { keys, access } = operator.client;
  const pairOf = (name: string, secretKey = `secret-of-${name}`) => ({ accessKey: name, secretKey });
  await access.setPolicy("work", policyFor("s3:*"));
  for (const name of ["kept", "deleted", "disabled", "replaced"])
    await keys.create(name, { policies: ["work"], pair: pairOf(name) });
  const { cache, process, client } = await startGateway(bed);
  assert.deepEqual(await keys.confirm(), { nodes: [], gateways: [] });
  const earlier = cache.rights;
  assert(!inflateSync(earlier.packed).includes("secret-of"), "a secret is passed on");

  const [near] = cluster.dataNodes;
  bed.cut(
    [process],
    bed.allParties.filter((party) => party !== near),
  );
  bed.cut([operator], [near]);
  await keys.delete("deleted");
  await keys.disable("disabled");
  await keys.set("replaced", { pair: pairOf("replaced", "another-secret") });
  await access.setPolicy("work", policyFor("s3:GetObject"));
  assert.deepEqual((await keys.confirm()).gateways, ["gateway:9000"], "the gateway is not named");
  await bed.until("the deleted key is refused", () => !cache.find("deleted"), 15_000);
  assert(!cache.find("disabled"), "a disabled key works");
  assert(!cache.find("replaced"), "a replaced secret works");
  assert.equal(cache.find("kept").secretKey, "secret-of-kept");
  assert.match(cache.directory.identities.textOf(cache.find("kept")), /s3:GetObject/);
  await cache.adopt(earlier);
  assert(!cache.find("disabled"), "earlier rights have come back");

  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:DeleteObject", Resource: "arn:aws:s3:::files/*" };
  await operator.client.buckets.setSettings("files", { policy: JSON.stringify({ Statement }) });
  await bed.until("the Deny is known", () => client.buckets.known().some(({ policy }) => policy?.denies), 15_000);

  // A DataNode has a revision that the SuperNode has never had, as after a restore.
  for (const { machine } of bed.allParties) {
    cluster.network.links.heal(machine, process.machine);
    cluster.network.links.heal(process.machine, machine);
  }
  await bed.until("the new secret arrives", () => cache.find("replaced")?.secretKey === "another-secret");
  const { clusterId } = cluster.superNode.running;
  const offered = packRights({ clusterId, revision: cache.revision + 1, credentials: [], anonymousRules: [] });
  const channel = cluster.network
    .of(process)
    .connect({ address: near.running.address, purpose: "bulk", identity: new Map() });
  await channel.unary(AccessServiceService.exchangeKeyRights, { offered, isWanted: false }, {});
  await world.sleep(5000);
  assert(cache.find("kept"), "a DataNode has overruled the SuperNode");
}

/** A gateway's second process keeps reporting, but is late with each view. */
async function confirmationStory(bed: ControlBed): Promise<void> {
  const { world } = bed;
  await bed.start(1);
  const { keys, buckets } = (await bed.addClient()).client;
  const { cache, client } = await startGateway(bed, { viewRevision: Number.MAX_SAFE_INTEGER, processId: 1 });
  let viewRevision = 0;
  const report = () => client.gateways.report({ ...gatewayReport, viewRevision, processId: 2 });
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:DeleteObject", Resource: "arn:aws:s3:::files/*" };
  const deny = () =>
    buckets.setSettings("files", { policy: JSON.stringify({ Statement }) }).then(
      () => "confirmed",
      (error: QuorumError) => error.code,
    );
  await report();
  const first = deny();
  await world.sleep(5000);
  await report();
  assert.equal(await first, "unknown_outcome", "a Deny is confirmed before a gateway has it");
  viewRevision = await client.gateways.nextView(0, new AbortController().signal);
  await report();
  assert.equal(await deny(), "confirmed");

  // From now on, that process is dead.
  await world.sleep(10_000);
  assert.equal(await deny(), "confirmed");

  await keys.create("anonymous", { allow: ["read:files"] });
  await buckets.setSettings("files", { publicAccessBlock: publicAccessBlock(true) });
  assert.equal(cache.anonymousRules.length, 0, "the key anonymous opens a blocked bucket");

  // The gateway hears of a revocation that the SuperNode has missed, and then of the user's new secret.
  await keys.create("user", { allow: ["read:files"] });
  const { accessKey } = await keys.create("account", { parent: "user" });
  await keys.confirm();
  assert(cache.find(accessKey));
  cache.revoke("user", cache.find(accessKey).createdAtMs);
  await world.sleep(1000);
  const rotated = await keys.rotate("user");
  await keys.confirm();
  assert(cache.find(rotated.accessKey));
  assert(!cache.find(accessKey), "a service account has outlived the revocation of its user");
}

const gatewayReport = {
  address: "gateway:9000",
  url: "http://gateway:9000",
  version: "1",
  usedKeys: [],
  stopping: false,
};

/** What a gateway does about keys. */
async function startGateway({ cluster, world }: ControlBed, more = {}) {
  const { client, process } = await cluster.connect();
  const cache = new CachedAccessKeys({
    watch: (signal) => client.keys.watch({ signal, confirms: true }),
    file: { path: "", read: async () => undefined, write: async () => undefined },
    clock: process.clock,
    random: process.random,
    log: silentLog,
  });
  const repeat = async (step: () => Promise<unknown>) => {
    for (;;) await step().then(() => world.sleep(1000));
  };
  void repeat(() => client.gateways.report({ ...gatewayReport, ...more }).catch(noop));
  void repeat(() => client.keys.revocations({ cache, timeoutMs: 2000 }));
  await cache.ready;
  return { cache, process, client };
}
