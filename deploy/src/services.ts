/** Reads the commands, flags and environment from the compose file, the Helm chart and the systemd units. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { parse, parseAllDocuments } from "yaml";
import { binaries, type Binary, clone } from "./settings-reference.js";

export interface Service {
  readonly name: string;
  readonly binary: Binary;
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** The port that the container's health check calls. */
  readonly healthPort?: number;
}

interface ComposeService {
  readonly command?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly healthcheck?: { readonly test: readonly string[] };
}

export function readText(path: string): string {
  return readFileSync(clone + path, "utf8");
}

/** A sample value for the variables that compose.yaml takes from the shell, such as a secret. */
const fromShell = "0123456789abcdef0123456789abcdef";

function parseCompose(): Readonly<Record<string, ComposeService>> {
  const text = readText("deploy/docker/compose.yaml").replaceAll(/^ +QUORUMFS_\w+:$/gm, `$& ${fromShell}`);
  const { services } = parse(text, { merge: true }) as {
    readonly services: Readonly<Record<string, ComposeService>>;
  };
  return services;
}

/** The services of compose.yaml that run a QuorumFS server. */
export function composeServices(): readonly Service[] {
  const services = parseCompose();
  return Object.entries(services).flatMap(([name, { command = [], environment = {}, healthcheck }]) => {
    const [binary, ...args] = command;
    const healthPort = Number(/:(\d+)\/readyz/.exec(healthcheck?.test.join(" ") ?? "")?.[1]);
    return binary === "quorumfs-server" ? [{ name, binary, args, environment, healthPort }] : [];
  });
}

/** The objects of a release named `quorumfs`. It needs `helm`, but no cluster. @throws if Helm refuses the values */
export function renderChart(values: object): readonly unknown[] {
  const args = ["template", "quorumfs", `${clone}deploy/helm/quorumfs`, "--values=-"];
  const text = execFileSync("helm", args, { input: JSON.stringify(values), encoding: "utf8", stdio: "pipe" });
  return parseAllDocuments(text).map((document) => {
    const [error] = document.errors;
    if (error) throw error;
    return document.toJS() as unknown;
  });
}

/** A systemd unit together with its file in `/etc/quorumfs`. `%i` stands for its port. */
export function unitService(options: { unit: string; settings: string; instance?: string }): Service {
  const unit = readText(`deploy/systemd/${options.unit}`).replaceAll("%i", options.instance ?? "");
  const own = [...unit.matchAll(/^Environment=(\w+)=(.*)$/gm)];
  const given = [...readText(`deploy/systemd/${options.settings}`).matchAll(/^(\w+)=(.*)$/gm)];
  const command = valueIn(unit, "ExecStart");
  const binary = binaries.find((known) => known === command);
  if (binary === undefined) throw new Error(`${options.unit} runs no command of ours: ${command}`);
  const environment = Object.fromEntries([...own, ...given].map(([, name = "", value = ""]) => [name, value]));
  return { name: options.unit, binary, args: [], environment };
}

/** The value of a key in a unit file; empty if it is not set. */
export function valueIn(unit: string, key: string): string {
  return new RegExp(`^${key}=(.*)$`, "m").exec(unit)?.[1] ?? "";
}
