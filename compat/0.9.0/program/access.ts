/** Groups and policies, imported versions, and jobs. */
import { connect } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import { policy } from "../routes.js";
import { kindOf, type Notes } from "./notes.js";

export async function access(): Promise<Notes> {
  const cluster = await startCluster({ nodes: 3 });
  const client = await connect({ endpoints: cluster.endpoints, login: false });
  const { access, buckets, jobs, keys } = client;
  const notes: Notes = {};

  await access.setPolicy("readers", policy);
  await access.setGroup("staff", { policies: ["readers"] });
  await keys.create("ann", { allow: [], groups: ["staff"] });
  notes["policies"] = kindOf(await access.policies());
  notes["groups"] = await access.groups();
  notes["answer"] = kindOf(await access.check({ who: "ann", action: "GetObject", resource: "files/a" }));
  notes["reach"] = kindOf(await access.reach("files"));

  await buckets.create("moved", { versioning: "enabled" });
  const origin = { modifiedAt: new Date("2020-02-02"), versionId: "5f0c7a52-7d0b-4c58-9b0e-3a1f6e2d8c41" };
  const { versionId, modifiedAt } = (await client.put("moved/a", "from elsewhere", { origin })).file;
  notes["origin"] = { versionId, modifiedAt };

  await jobs.setRate(2 ** 20);
  notes["rate"] = (await jobs.list()).rate;
  notes["time"] = (await client.time.now()) instanceof Date;
  notes["quarantine"] = kindOf(await client.quarantine.empty());

  await client.close();
  await cluster.close();
  return notes;
}
