/** Reads the commands, flags and environment from the compose file and the systemd units. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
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
  readonly build?: unknown;
  readonly entrypoint?: readonly string[];
  readonly command?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly healthcheck?: { readonly test: readonly string[] };
}

export function readText(path: string): string {
  return readFileSync(clone + path, "utf8");
}

/** A sample value for the shell variables that compose.yaml uses, such as a token. */
const fromShell = "0123456789abcdef0123456789abcdef";

function parseCompose(): Readonly<Record<string, ComposeService>> {
  const text = readText("deploy/docker/compose.yaml").replaceAll(/\$\{[^}]*\}/g, fromShell);
  const { services } = parse(text, { merge: true }) as {
    readonly services: Readonly<Record<string, ComposeService>>;
  };
  return services;
}

/** What a service of compose.yaml runs before its command, as the container sees it. */
export function composeEntrypoint(service: string): readonly string[] {
  return (parseCompose()[service]?.entrypoint ?? []).map((argument) => argument.replaceAll("$$", () => "$"));
}

/** The services of compose.yaml that build an image. */
export function composeBuilds(): readonly string[] {
  return Object.entries(parseCompose()).flatMap(([name, { build }]) => (build === undefined ? [] : [name]));
}

/** The services of compose.yaml that run a QuorumFS server. */
export function composeServices(): readonly Service[] {
  const services = parseCompose();
  return Object.entries(services).flatMap(([name, { command = [], environment = {}, healthcheck }]) => {
    const binary = binaries.find((known) => known === command[0]);
    const healthPort = Number(/:(\d+)\/healthz/.exec(healthcheck?.test.join(" ") ?? "")?.[1]);
    return binary === undefined ? [] : [{ name, binary, args: command.slice(1), environment, healthPort }];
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
