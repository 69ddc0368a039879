/** Two simulated clusters with the real replicator. Every story is about the bucket `box`. */
import assert from "node:assert/strict";
import { silentLog } from "@quorumfs/core";
import { runSite } from "@quorumfs/test-support/connectors-internals";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { SimulatedNetwork } from "../../../src/system/network/simulated-network.js";
import { World } from "../../../src/system/world/world.js";
import { all, Disaster } from "../recovery/disaster.js";

class Site extends Disaster {
  /** A null deletes the file. */
  async write(files): Promise<void> {
    for (const [path, text] of Object.entries(files))
      await (text === null ? this.fs.delete(`box/${path}`) : this.fs.put(`box/${path}`, text));
  }

  async files(bucket = "box") {
    const files = {};
    for await (const { name, path } of this.fs.list(bucket)) files[path] = await this.read(name);
    return files;
  }

  /** The contents of what was set aside. */
  async kept() {
    const exists = this.fs.buckets.known().some(({ name }) => name === ".site-kept");
    return exists ? Object.values(await this.files(".site-kept")).sort() : [];
  }

  async versions(bucket = "box") {
    return (await all(this.fs.versions(bucket))).map(
      ({ sequence: _, version: _version, isRestored: _is, ...rest }) => rest,
    );
  }

  snapshot(name: string, options = {}) {
    return this.fs.snapshots.create("box", { name, ...options });
  }

  async snapshotNames() {
    return (await this.fs.snapshots.list("box")).map(({ name }) => name);
  }

  async snapshots() {
    const withFiles = async (one) => [one, await this.versions(one.readAs), await this.files(one.readAs)];
    return Promise.all((await this.fs.snapshots.list("box")).map(withFiles));
  }

  async status() {
    return (await this.fs.sites.status()).buckets[0];
  }

  async until(holds): Promise<void> {
    for (let waitedMs = 0; ; waitedMs += 500) {
      const status = await this.status();
      if (status && holds(status, waitedMs)) return;
      assert(waitedMs < 40_000, `the status stays ${JSON.stringify(status)}`);
      await this.world.sleep(500);
    }
  }

  /** Waits until the status says that this copy has all that was written so far. */
  caughtUp(): Promise<void> {
    return this.until(
      ({ isComplete, lagMs, problem, pendingSnapshots }, waitedMs) =>
        isComplete && lagMs < waitedMs && !problem && !pendingSnapshots,
    );
  }

  async equals(source: Site): Promise<void> {
    await this.caughtUp();
    assert.deepEqual(await this.versions(), await source.versions());
    assert.deepEqual(await this.snapshots(), await source.snapshots());
  }

  /** @returns a function that heals the links */
  cutFrom({ cluster }: { cluster: Pick<SimulatedCluster, "machines"> }): () => void {
    const heals = cluster.machines.flatMap((other) =>
      this.cluster.machines.map((machine) => this.separate({ machine }, { machine: other })),
    );
    return () => heals.forEach((heal) => heal());
  }

  /** @returns a function that sets these servers back to now */
  image(servers = [this.cluster.superNode, ...this.cluster.dataNodes]): () => Promise<void> {
    const images = servers.map(({ volume }) => volume.snapshot());
    return async () => {
      for (const server of servers) server.kill("killed");
      servers.forEach(({ volume }, index) => volume.restore(images[index]));
      await this.world.sleep(10);
      for (const server of servers) void server.start();
      await this.world.sleep(5000);
      await this.connect();
    };
  }
}

/** The story begins when `b` has a copy of the bucket at `a`, with the file `old`. It fails by throwing. */
export function story({ nodes = 1, dataNode = {}, bucket = {}, rule = {}, before = async (_a, _b) => {} }, tell) {
  return (seed = 1) => {
    const world = new World({ seed });
    const network = new SimulatedNetwork(world);
    const runnerFor =
      (process) =>
      ({ address }, link, signal) => {
        const there = { network: network.of(process) };
        const { clock, random } = process;
        return runSite({
          here: { ...there, endpoints: [address] },
          there,
          link,
          signal,
          clock,
          random,
          log: silentLog,
        });
      };
    const superNode = { replicas: nodes, partitions: 4, initialNodes: nodes };
    const [a, b] = ["a", "b"].map(
      (name) =>
        new Site(new SimulatedCluster({ world, nodes: 0, superNode, dataNode, site: { name, network, runnerFor } })),
    );
    const play = async () => {
      await Promise.all([a.start(nodes), b.start(nodes)]);
      for (const [at, { fs, cluster }] of [
        [a, b],
        [b, a],
      ]) {
        const { clusterId } = await fs.status();
        await at.fs.sites.add({ name: "other", clusterId, endpoints: cluster.endpoints, sharesUsers: true });
      }
      await a.fs.buckets.create("box", bucket);
      await a.write({ old: "old" });
      await before(a, b);
      await a.fs.sites.replicate("box", rule);
      await b.equals(a);
      await tell(a, b, world);
    };
    return world.run(play());
  };
}
