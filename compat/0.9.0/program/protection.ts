/** What a cluster survives, and the options that guard a read or a change. */
import { connect } from "@quorumfs/client";
import { startCluster } from "@quorumfs/local-cluster";
import { failureOf, kindOf, type Notes } from "./notes.js";

const timeoutMs = 120_000;

export async function protection(): Promise<Notes> {
  await using cluster = await startCluster({ nodes: 3, zones: ["a", "b", "c"], timeoutMs });
  await using client = await connect({ endpoints: cluster.endpoints, login: false, failFast: false, timeoutMs });
  const { buckets, checkup, keys, layout, snapshots } = client;
  const notes: Notes = {};

  const { nodes, risks } = await checkup.mayStop({ machines: ["1", "2"] });
  notes["mayStop"] = { nodes, risks: kindOf(risks) };
  notes["placement"] = (await layout.placement()).nodes.map(({ id, zone }) => ({ id, zone }));
  notes["trusted"] = await client.recovery.trustStore(1);

  const goal = { zones: 1, scheme: "2+1" };
  notes["plan"] = kindOf((await layout.planProtection(goal)).after);
  notes["tooMuch"] = await failureOf(() => layout.planProtection({ zones: 2 }));
  await layout.protect(goal);
  notes["store"] = (await buckets.create("coded")).store;

  await client.put("files/a", "checked");
  let bytes = 0;
  await (await client.read("files/a")).writeTo((piece) => void (bytes += piece.length), { checksHash: true });
  notes["checked"] = bytes;
  notes["temporary"] = kindOf(await snapshots.create("files", { temporary: true }));

  await keys.create("app", { allow: ["read:files"] });
  notes["outdated"] = await failureOf(() => keys.disable("app", { ifRevision: "0" }));
  notes["revoked"] = await keys.revoke("app", { madeSince: new Date(0) });
  return notes;
}
