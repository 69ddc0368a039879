import { expect, test } from "@jest/globals";
import { parseSettings } from "@quorumfs/service/settings";
import { commandLine } from "../src/command-lines.js";
import { serverConfigOf } from "../src/config.js";
import { flags } from "../src/flags.js";
import { prepareLaunch } from "../src/launcher.js";
import { runsOnMachine } from "../src/readiness.js";
import { faultsPerMapping } from "../src/storage/adapters/storage-host.js";

const machine = { name: "n2", addresses: ["127.0.0.1", "10.0.0.12"] };

async function configOf(line: string, environment = {}, name = machine.name) {
  const binary = { name: "server", description: "", version: "", settings: flags, examples: [] };
  const parsed = await parseSettings(binary, line.split(" ").filter(Boolean), environment);
  return serverConfigOf(parsed.values, { ...machine, name });
}

test.each([
  ["", "127.0.0.1", "127.0.0.1"],
  ["--listen 0.0.0.0", "n2", "0.0.0.0"],
  ["--host 0.0.0.0", "n2", "0.0.0.0"],
  ["--peers 10.0.0.11,10.0.0.12", "10.0.0.12", "10.0.0.12"],
  ["--peers n1.example.com,N2.example.com", "n2.example.com", "0.0.0.0"],
  ["--peers [fd00::1],[fd00::2] --host fd00::2", "fd00::2", "fd00::2"],
  ["--peers 10.0.0.11 --host 10.0.0.14", "10.0.0.14", "10.0.0.14"],
])("with %j, the machine is %s and listens on %s", async (line, host, listen) => {
  expect(await configOf(`--secret-file s ${line}`)).toMatchObject({ self: { host }, listen });
});

test.each([
  ["--peers n1,n2", "to grow a single machine, copy the file `secret`"],
  ["--peers n1 --host n2", "needs --secret-file"],
  ["--peers n1,n3 --secret-file s", "name it with --host"],
  ["--peers n1,n2,n1:7000 --secret-file s", "lists n1:7000 twice"],
  ["--peers http://n2", "HOST or HOST:PORT"],
  ["--host n2:7000", "without a port"],
  ["--replicas 3", "number of machines, 1"],
  ["--supernodes 2", "1, 3 or 5"],
  ["--access-key app", "must be given together"],
  ["--buckets Big", "Big"],
  ["--insecure", "unknown argument"],
])("%s is refused", async (line, message) => {
  await expect(configOf(line)).rejects.toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining(message),
  });
});

test.each([
  ["n1,n2", ["supernode", "datanode"]],
  ["n2", []],
  ["n1,n2 --metadata-dir ssd", ["datanode"]],
  ["n1,n2 --disks a", []],
  ["n1,n2 --processes 2", []],
  ["n1,n2 --no-one-process", []],
])("with --peers %s, the second thread is for %j", async (line, storageRoles) => {
  expect(await configOf(`--secret-file s --peers ${line}`)).toMatchObject({ storageRoles });
});

test.each([
  ["linux", "5.14.0-427.el9.x86_64", false],
  ["linux", "6.6.87", false],
  ["linux", "6.7-rc1", true],
  ["linux", "6.12.38+deb13-amd64", true],
  ["linux", "7.0.0", true],
  ["darwin", "24.1.0", false],
])("on %s %s, that thread may be in the gateway's process: %s", (platform, kernel, expected) => {
  expect(faultsPerMapping(platform, kernel)).toBe(expected);
});

test("in a container without a name, only the DataNodes use its id, and those with a former id are still its own", async () => {
  const config = await configOf("--listen 0.0.0.0", {}, "0123456789ab");
  const roles = ["supernode", "datanode", "s3"] as const;
  const args = roles.flatMap((role) => commandLine(role, config, { isFounding: false, secretFile: "s" }));
  expect(args.filter((arg) => arg.includes("0123456789ab"))).toEqual(["--advertise=0123456789ab:7001"]);
  const isOwn = (address: string) => runsOnMachine(config.self, { address });
  expect(["0123456789ab:7001", "ba9876543210:7002", "n3:7001"].map(isOwn)).toEqual([true, true, false]);
});

test("each process gets the settings that are meant for it, and no secret is printed", async () => {
  const config = await configOf("--processes 2 --no-direct-io --domain a --domain b --dead-after 1h", {
    QUORUMFS_ALLOW_HTTP: "true",
    QUORUMFS_ACCESS_KEY: "app",
    QUORUMFS_SECRET_KEY: "not-to-be-printed",
  });
  expect(config.passedOn).toEqual({
    supernode: ["--dead-after=1h"],
    datanode: ["--processes=2", "--direct-io=false"],
    s3: ["--allow-http=true", "--domain=a", "--domain=b"],
  });
  expect(JSON.stringify(config)).not.toContain("not-to-be-printed");
});

test("passes --replicas to the SuperNode only when founding, since the number may change later", async () => {
  const config = await configOf("--peers n1,n2,n3,n4 --secret-file s");
  expect(commandLine("supernode", config, { isFounding: true, secretFile: "s" })).toContain("--replicas=3");
  expect(commandLine("supernode", config, { isFounding: false, secretFile: "s" }).join(" ")).not.toContain(
    "--replicas",
  );
});

test("a machine whose authority is being replaced does not pass the replicas of a new cluster", async () => {
  const config = await configOf("--disks a,b,c");
  const argsWith = async (clusterId: string) => {
    const directory = {
      clusterId,
      secretFile: "s",
      hasSuperNodeStore: true,
      isEnrolled: () => false,
      has: () => false,
    };
    return (await prepareLaunch("supernode", { config, directory }, new AbortController().signal)).args;
  };
  expect(await argsWith("")).toContain("--replicas=3");
  expect(await argsWith("known")).not.toContain("--replicas=3");
});
