import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { patienceMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";

test("the key of a site may read which files declare the grants that it copies", async () => {
  const options = { kind: "secure", nodes: 1, superNode: { partitions: 8 } };
  await using main = await startCluster(options);
  await using backup = await startCluster(options);
  const environment = { XDG_CONFIG_HOME: main.directory, QUORUMFS_TIMEOUT: `${patienceMs}ms` };
  const quorumfs = async (line) => {
    const { code, stdout, stderr } = await runInProcess(line.split(" "), environment);
    if (code !== 0) throw new Error(stderr);
    return stdout;
  };
  const apply = async (context, text) => {
    await writeFile(join(main.directory, "shop.yaml"), `name: shop\n${text}`);
    return quorumfs(`apply ${join(main.directory, "shop.yaml")} --context ${context}`);
  };
  for (const [name, { endpoint, directory }] of Object.entries({ main, backup }))
    await quorumfs(`context add ${name} ${endpoint} --login ${join(directory, "supernode/admin-login.json")}`);

  await apply(
    "main",
    `buckets: [{ name: photos, public: read }, { name: local, public: read }]
keys: [{ name: app, allow: ["read:photos"] }, { name: boss, allow: ["operate:*"] }]`,
  );
  await quorumfs("site replicate photos backup --settings --users --context main");
  const recorded = async () => [...(await backup.admin.access.appliedFiles()).values()].flatMap(({ grants }) => grants);
  await waitUntil("the record has arrived", async () => (await recorded()).length > 1);
  expect((await recorded()).map(({ name }) => name)).toEqual(["photos", "app"]);
  await quorumfs("site demote photos --context main");
  await quorumfs("site promote photos --context backup");
  expect(await apply("backup", "buckets: []\nkeys: []")).toBe("changed bucket photos: policy\ndisabled key app\n");
});
