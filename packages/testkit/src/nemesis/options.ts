import { invalidArgument, requireWholeNumber } from "@quorumfs/core";

/** A run with one of these faults also keeps an archive, with locks and lifecycle rules. */
export const accidentNames = ["restore", "lose-directory", "clock"] as const;

/** These need a file system on a loop device. */
export const loopFaultNames = ["power-loss", "freeze", "no-volume"] as const;
/** The faults that hit a machine as a whole, and so also work on `quorumfs-server`. */
const serverFaultNames = ["kill", "pause", "disk-full", ...loopFaultNames, "clone"] as const;

export const faultNames = [
  "kill",
  "pause",
  "partition",
  "one-way",
  "slow",
  "disk-full",
  "bit-flip",
  "lose-disk",
  "swap-disk",
  "join",
  "drain",
  "resize",
  "scheme",
  "supernode",
  "gateway",
  ...accidentNames,
  ...loopFaultNames,
  "clone",
] as const;
export type FaultName = (typeof faultNames)[number];

export interface NemesisConfig {
  readonly minutes: number;
  readonly faults: readonly FaultName[];
  readonly seed: number;
  /** If not 0, so many `quorumfs-server` run instead of separate processes, each with a DataNode and a gateway. */
  readonly servers: number;
  /** Initial number of DataNodes. */
  readonly nodes: number;
  readonly superNodes: number;
  /** S3 gateways. There is an S3 client process for each, in addition to `clients`. */
  readonly gateways: number;
  /** Whether the cluster requires TLS and access keys. */
  readonly tls: boolean;
  /** Whether DataNodes encrypt their data. */
  readonly encrypt: boolean;
  /** If not 0, the run lasts for this many leader kills instead of `minutes`. */
  readonly leaderKills: number;
  /** The replication factor N. */
  readonly replicas: number;
  readonly zones: readonly string[];
  readonly clients: number;
  readonly operationsPerSecond: number;
  /** The directory for report.html and report.json, if they are wanted. */
  readonly reportDir: string | undefined;
  /** The file for the table in Markdown, if it is wanted. */
  readonly markdown: string | undefined;
  readonly json: boolean;
  readonly keep: boolean;
  /** The time limit for the whole run, if any. */
  readonly timeoutMinutes: number | undefined;
}

/** The flags of the command line, by name. */
export const settings = {
  minutes: { type: "number", default: 10, describe: "How long to inject faults; each kind occurs at least once" },
  faults: {
    type: "string",
    defaultDescription: "those up to supernode but swap-disk; gateway with --gateways; with --servers, all that apply",
    describe: `Kinds of faults, separated by commas: ${faultNames.join(", ")}`,
  },
  seed: {
    type: "number",
    describe: "Seed for the choice of faults and operations",
    defaultDescription: "random; printed",
  },
  servers: {
    type: "number",
    default: 0,
    defaultDescription: "separate processes",
    describe: "Run quorumfs-server on 1 or 3 machines; this sets the DataNodes, copies, gateways and TLS",
  },
  nodes: { type: "number", default: 5, describe: "Initial number of DataNodes" },
  supernodes: { type: "number", default: 1, describe: "Number of SuperNodes: 1, 3 or 5" },
  gateways: {
    type: "number",
    default: 0,
    describe: "Number of S3 gateways; each adds an S3 client, which shares files with the other clients",
  },
  tls: { type: "boolean", default: false, describe: "Require TLS and access keys" },
  encrypt: { type: "boolean", default: false, describe: "Turn on encryption at rest" },
  "leader-kills": {
    type: "number",
    default: 0,
    defaultDescription: "none",
    describe: "Stop after killing this many SuperNode leaders; do not suspend them or cut them off",
  },
  replicas: { type: "number", default: 3, describe: "Number of copies of each file (N)" },
  zones: {
    type: "string",
    default: "a,b,c",
    describe: "Zones, separated by commas; DataNodes are assigned to them in turn",
  },
  clients: { type: "number", default: 3, describe: "Number of client processes that use the SDK" },
  "ops-rate": { type: "number", default: 120, describe: "Operations per second, over all clients" },
  report: { type: "string", describe: "Write report.html and report.json to this directory" },
  markdown: {
    type: "string",
    describe: "Write the table of faults to this file; in docs/design/RELIABILITY.md, replace the existing table",
  },
  json: { type: "boolean", default: false, describe: "Print the report as JSON on stdout instead of a table" },
  keep: { type: "boolean", default: false, describe: "Keep the logs and data even if nothing was violated" },
  "timeout-minutes": {
    type: "number",
    defaultDescription: "none",
    describe: "Fail if the whole run takes longer, and say what it was waiting for",
  },
} as const;

/** The parsed values of the flags. */
export interface SettingValues {
  readonly minutes: number;
  readonly faults?: string | undefined;
  readonly seed?: number | undefined;
  readonly servers: number;
  readonly nodes: number;
  readonly replicas: number;
  readonly supernodes: number;
  readonly gateways: number;
  readonly tls: boolean;
  readonly encrypt: boolean;
  readonly "leader-kills": number;
  readonly zones: string;
  readonly clients: number;
  readonly "ops-rate": number;
  readonly report?: string | undefined;
  readonly markdown?: string | undefined;
  readonly json: boolean;
  readonly keep: boolean;
  readonly "timeout-minutes"?: number | undefined;
}

/**
 * @param randomSeed used if no seed was given
 * @throws QuorumError `invalid_argument`
 */
export function nemesisConfig(values: SettingValues, randomSeed: number): NemesisConfig {
  const { minutes, servers } = values;
  if (!(minutes > 0 && minutes <= 24 * 60)) throw invalidArgument("--minutes must be above 0 and at most 1440, a day");
  if (!(values["ops-rate"] > 0 && values["ops-rate"] <= 5_000)) {
    throw invalidArgument("--ops-rate must be above 0 and at most 5000: a higher rate would only test overload");
  }
  const timeoutMinutes = values["timeout-minutes"];
  if (timeoutMinutes !== undefined && !(timeoutMinutes > 0 && timeoutMinutes <= 7 * 24 * 60)) {
    throw invalidArgument("--timeout-minutes must be above 0 and at most 10080, a week");
  }
  const size = servers === 0 ? sizeOfProcesses(values) : sizeOfServers(values);
  const { gateways } = size;
  // These take long, and meanwhile no other fault may change data or membership.
  const onRequest: readonly FaultName[] = ["swap-disk", ...accidentNames, ...loopFaultNames, "clone"];
  const defaultFaults = faultNames.filter((name) => !onRequest.includes(name) && (name !== "gateway" || gateways > 0));
  const possible: readonly FaultName[] = servers === 0 ? faultNames : serverFaultNames;
  const faults = values.faults === undefined ? (servers === 0 ? defaultFaults : possible) : parseFaults(values.faults);
  const impossible = faults.find((name) => !possible.includes(name));
  if (impossible) throw invalidArgument(`with --servers, the faults are ${possible.join(", ")}, and not ${impossible}`);
  if (gateways === 0 && faults.includes("gateway")) throw invalidArgument("the fault gateway needs --gateways");
  const leaderKills = requireWholeNumber("--leader-kills", values["leader-kills"], { min: 0, max: 10_000 });
  if (![1, 3, 5].includes(values.supernodes)) throw invalidArgument("--supernodes must be 1, 3 or 5");
  if (values.minutes > 45 && accidentNames.some((name) => faults.includes(name))) {
    throw invalidArgument(`with ${accidentNames.join(", ")}, --minutes is at most 45: the files expire after an hour`);
  }
  if (leaderKills > 0 && faults.includes("restore")) throw invalidArgument("--leader-kills excludes the fault restore");
  if (leaderKills > 0 && (values.supernodes === 1 || !faults.includes("supernode"))) {
    throw invalidArgument("--leader-kills needs --supernodes 3 or 5, and the fault supernode");
  }
  return {
    minutes,
    faults,
    superNodes: values.supernodes,
    servers,
    ...size,
    encrypt: values.encrypt,
    leaderKills,
    seed:
      values.seed === undefined ? randomSeed : requireWholeNumber("--seed", values.seed, { min: 0, max: 2 ** 32 - 1 }),
    zones: parseList(values.zones),
    clients: requireWholeNumber("--clients", values.clients, { min: 1, max: 16 }),
    operationsPerSecond: values["ops-rate"],
    reportDir: values.report,
    markdown: values.markdown,
    json: values.json,
    keep: values.keep,
    timeoutMinutes,
  };
}

type Size = Pick<NemesisConfig, "nodes" | "replicas" | "gateways" | "tls">;

function sizeOfProcesses({ nodes, replicas, gateways, tls }: SettingValues): Size {
  return {
    nodes: requireWholeNumber("--nodes", nodes, { min: replicas, max: 12 }),
    replicas: requireWholeNumber("--replicas", replicas, { min: 3, max: 7 }),
    gateways: requireWholeNumber("--gateways", gateways, { min: 0, max: 8 }),
    tls,
  };
}

function sizeOfServers(values: SettingValues): Size {
  const { servers, supernodes } = values;
  if (servers !== 1 && servers !== 3) throw invalidArgument("--servers must be 1 or 3");
  if (supernodes > servers) throw invalidArgument("--supernodes must be at most --servers");
  const overruled = (["nodes", "replicas", "gateways"] as const).find(
    (flag) => values[flag] !== settings[flag].default,
  );
  if (overruled) throw invalidArgument(`--servers excludes --${overruled}`);
  return { nodes: servers, replicas: servers, gateways: servers, tls: true };
}

function parseFaults(text: string): readonly FaultName[] {
  const requestedNames = parseList(text);
  for (const name of requestedNames) {
    if (!faultNames.some((known) => known === name)) {
      throw invalidArgument(`unknown fault ${JSON.stringify(name)}; the faults are ${faultNames.join(", ")}`);
    }
  }
  const faults = faultNames.filter((name) => requestedNames.includes(name));
  if (faults.length === 0) throw invalidArgument("--faults is empty");
  return faults;
}

export function parseList(text: string): readonly string[] {
  return text
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}
