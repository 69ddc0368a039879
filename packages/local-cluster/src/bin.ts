import { resolve } from "node:path";
import { systemClock, installedVersion } from "@quorumfs/platform";
import { type FlagValues, gatewayKmsFlags, kmsSettingsOf, Secret } from "@quorumfs/service/flags";
import { logLevels } from "@quorumfs/service/log";
import { closeTimeoutMsFor, type Host, runBinary, type Running } from "@quorumfs/service/process";
import { environmentName } from "@quorumfs/service/settings";
import { temporaryDirectory } from "./adapters/temporary-directory.js";
import { checkLocalSettings, defaultDataDir, type LocalConfig } from "./processes/local-config.js";
import { memberEnvironment } from "./processes/member-environment.js";
import { overview } from "./processes/overview.js";
import { startProcessCluster } from "./processes/process-cluster.js";
import { Progress } from "./processes/progress.js";

await runBinary({
  name: "quorumfs-local",
  storesData: true,
  description: "Runs a cluster on this machine: a SuperNode and DataNodes, each in its own process, on loopback.",
  version: installedVersion(),
  settings: {
    nodes: { type: "number", default: 3, describe: "Number of DataNodes" },
    supernodes: { type: "number", default: 1, describe: "Number of SuperNodes: 1, 3 or 5" },
    replicas: {
      type: "number",
      describe: "Number of copies of each file",
      defaultDescription: "3, or --nodes if that is less",
    },
    port: {
      type: "number",
      default: 7000,
      describe: "Port of the SuperNode; DataNode 1 uses the next port, and so on",
    },
    host: {
      type: "string",
      default: "127.0.0.1",
      describe: "Address to listen on; any but loopback needs --insecure",
    },
    insecure: {
      type: "boolean",
      default: false,
      describe: "Let other users and machines do everything without a key; only if you trust them all",
    },
    "data-dir": {
      type: "string",
      describe: "Directory for data and logs, which the next start uses again",
      defaultDescription: `./${defaultDataDir}`,
    },
    zones: {
      type: "string",
      default: "",
      defaultDescription: "one for all DataNodes",
      describe: "Zones to spread the DataNodes over, separated by commas",
    },
    ephemeral: {
      type: "boolean",
      default: false,
      describe: "Keep nothing: use a temporary directory (in --data-dir, if given) and remove it at the end",
    },
    encrypt: {
      type: "boolean",
      default: false,
      describe:
        "Encrypt the stored files and secrets from now on, with a key in --data-dir; for trying applications that demand it",
    },
    "lifecycle-day": {
      type: "string",
      describe: "The length of a day in lifecycle rules, like 10s; for trying rules out",
      defaultDescription: "1d",
    },
    "console-port": {
      type: "string",
      describe: "Port of the console, or the next free one; off: no console",
      defaultDescription: "--port plus 80",
    },
    "s3-port": {
      type: "string",
      describe: "Port of the S3 gateway, or the next free one; off: no gateway",
      defaultDescription: "--port plus 2000",
    },
    "website-port": {
      type: "string",
      describe: "Port at which BUCKET.localhost is that bucket's website",
      defaultDescription: "off",
    },
    ...gatewayKmsFlags,
    "log-level": { choices: logLevels, default: "info" as const, describe: "Lowest severity that the processes log" },
  },
  examples: [
    ["$0", "three DataNodes, ports 7000 to 7003, data in ./data"],
    ["$0 --nodes 5 --port 9000", "five DataNodes, each file on three of them"],
    ["$0 --nodes 6 --zones a,b,c", "two DataNodes in each of three zones, and a copy of every file in each zone"],
    ["$0 --supernodes 3", "three SuperNodes, any one of which may fail"],
    ["$0 --ephemeral", "a throwaway cluster"],
    ["QUORUMFS_PUBLIC_ACLS=honor $0", "pass a setting on to the gateway, the DataNodes or the SuperNode"],
  ],
  configOf: (values) => ({
    ...checkLocalSettings({
      ...values,
      replicas: values.replicas,
      dataDir: values["data-dir"],
      logLevel: values["log-level"],
      lifecycleDay: values["lifecycle-day"],
      consolePort: values["console-port"],
      s3Port: values["s3-port"],
      websitePort: values["website-port"],
    }),
    kms: kmsVariablesOf(values),
  }),
  storageOf: ({ dataDir = defaultDataDir, ephemeral }) => ({ directories: ephemeral ? [] : [dataDir] }),
  start,
});

type Variables = Readonly<Record<string, Secret>>;

/** The gateway gets these flags as variables, since some are secret. */
function kmsVariablesOf(values: FlagValues<typeof gatewayKmsFlags>): Variables | undefined {
  if (!kmsSettingsOf(values)) return undefined;
  const given = Object.entries(values).filter(([flag, value]) => flag in gatewayKmsFlags && value !== undefined);
  return Object.fromEntries(given.map(([flag, value]) => [environmentName(flag), new Secret(String(value))]));
}

async function start(
  config: LocalConfig & { readonly kms: Variables | undefined },
  _mayServe: unknown,
  { print }: Host,
): Promise<Running> {
  const parent = config.dataDir === undefined ? undefined : resolve(config.dataDir);
  const temporary = config.ephemeral ? await temporaryDirectory("quorumfs-local-", parent) : undefined;
  const dataDir = temporary?.path ?? parent ?? resolve(defaultDataDir);
  const kms = Object.entries(config.kms ?? {}).map(([name, value]) => [name, value.reveal()] as const);
  const { passed: environment, ignored } = memberEnvironment({ ...process.env, ...Object.fromEntries(kms) });
  for (const name of ignored)
    process.stderr.write(`warning: ${name} does not apply to a local cluster, and is ignored\n`);
  const startedMs = performance.now();
  const progress = new Progress({
    clock: systemClock(),
    terminal: process.stderr.isTTY,
    write: (text) => process.stderr.write(text),
  });
  try {
    const cluster = await startProcessCluster({
      ...config,
      dataDir,
      environment,
      metrics: true,
      onEvent: (event) => progress.show(event),
    });
    progress.done();
    const clone = process.env["npm_package_name"] === "quorumfs" ? process.env["npm_config_local_prefix"] : undefined;
    print(overview({ cluster, config, dataDir, clone }));
    return {
      ready: `after ${((performance.now() - startedMs) / 1000).toFixed(1)} s: ${cluster.endpoints.join(",")}`,
      // The gateway, the DataNodes, the other SuperNodes and the first one.
      closeTimeoutMs: closeTimeoutMsFor(4),
      close: async () => {
        await cluster.close();
        progress.done();
        await temporary?.remove();
      },
    };
  } catch (error) {
    progress.done();
    await temporary?.remove();
    throw error;
  }
}
