import { isAbsolute, join, relative } from "node:path";
import { Secret } from "@quorumfs/service/settings";
import Table from "cli-table3";
import { partyName } from "../faults/party.js";
import type { LocalConfig } from "./local-config.js";
import type { ProcessCluster } from "./process-cluster.js";

const defaultPort = 7000;
const plainStyle = { head: [], border: [] };
const withoutLinesBetween = { mid: "", "left-mid": "", "mid-mid": "", "right-mid": "" };

interface OverviewOptions {
  readonly cluster: ProcessCluster;
  readonly config: LocalConfig;
  readonly dataDir: string;
  /** The directory of the clone, if npm has started the cluster there. */
  readonly clone: string | undefined;
}

/** The summary printed after startup: addresses, logs and next steps. */
export function overview({ cluster, config, dataDir, clone }: OverviewOptions): string | Secret {
  const table = new Table({
    head: ["process", "listens on", "pid", "log"],
    style: plainStyle,
    chars: withoutLinesBetween,
  });
  for (const { party, address, pid, logFile } of cluster.members) {
    table.push([withoutArticle(partyName(party)), address, pid ?? "", displayPath(logFile)]);
  }
  const consoleUrls = cluster.superNodes.flatMap(({ consoleUrl }) => consoleUrl ?? []);
  const dataLifetime = config.ephemeral ? "removed at the end" : "kept for the next start";
  const examplePid = cluster.dataNodes.at(-1)?.pid;
  // In a clone, npx takes seconds: it reads every installed package before it runs a command of the root package.
  const npx = clone ? "" : "npx ";
  const text = [
    table.toString(),
    ...consoleUrls.map((url) => `console  ${url}`),
    `data  ${dataDir} (${dataLifetime})`,
    ...s3Lines(cluster),
    ...(config.websitePort ? [`websites  http://BUCKET.localhost:${config.websitePort}`] : []),
    "",
    "Next, in another terminal:",
    ...(config.port === defaultPort && cluster.endpoints.length === 1
      ? []
      : [`  export QUORUMFS_ENDPOINT=${cluster.endpoints.join(",")}`]),
    ...(clone ? [`  export PATH="${join(clone, "node_modules/.bin")}:$PATH"`] : []),
    `  echo hello | ${npx}quorumfs put - files/hello`,
    `  ${npx}quorumfs ls files`,
    `  ${npx}quorumfs-workload --mode balanced --ops 20000 --verify`,
    `  kill -9 ${examplePid ?? "PID"}      # meanwhile: the others keep working, and it restarts by itself`,
    "Ctrl-C stops the cluster.",
    "",
    "",
  ].join("\n");
  return cluster.s3Key ? new Secret(text) : text;
}

/** The S3 endpoint and credentials, with example commands for two clients. */
function s3Lines({ gateway, s3Key }: ProcessCluster): readonly string[] {
  if (!gateway || !s3Key) return [];
  const url = `http://${gateway.address}`;
  const { accessKey, secretKey } = s3Key;
  return [
    `S3  ${url}  access key ${accessKey}  secret key ${secretKey}`,
    `  AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secretKey} AWS_REGION=us-east-1 aws --endpoint-url ${url} s3 ls s3://files`,
    `  rclone ls ":s3,provider=Other,endpoint='${url}',access_key_id=${accessKey},secret_access_key=${secretKey}:files"`,
  ];
}

function withoutArticle(name: string): string {
  return name.replace(/^the /, "");
}

/** Makes the path relative if it is inside the working directory. */
function displayPath(path: string): string {
  const fromHere = relative(process.cwd(), path);
  return fromHere.startsWith("..") || isAbsolute(fromHere) ? path : fromHere;
}
