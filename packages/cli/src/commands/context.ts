import { resolve } from "node:path";
import { parseLogin } from "@quorumfs/client";
import { invalidArgument, parseEndpoint, refused } from "@quorumfs/core";
import { findContext, type NamedCluster, readContexts, writeContexts } from "../adapters/context-file.js";
import { readSecretFile } from "../adapters/read-text.js";
import { command, group } from "../command.js";
import { tableText } from "../output/table.js";

const add = command({
  names: ["add"],
  operands: "<name> [addresses..]",
  shape: "NAME [HOST:PORT...]",
  describe: "Give a cluster a name",
  details: "Without an address, the context gets those in the --login file, or else those of the cluster in use.",
  options: {
    login: {
      type: "string",
      describe: "Login file to use instead of the one that quorumfs login has stored",
      requiresArg: true,
    },
    use: { type: "boolean", default: false, describe: "Also make it the current context" },
    force: { alias: "f", type: "boolean", default: false, describe: "Replace a context with the same name" },
  },
  canBeSilent: true,
  examples: [["$0 context add prod s1:7000 --use", "Name a cluster and switch to it"]],
  async run({ operands: [name = "", ...addresses], values }, { environment, printer, terminal, config }) {
    if (!/^[a-z0-9][\w.-]{0,62}$/i.test(name)) {
      throw invalidArgument(
        `${JSON.stringify(name)} is not a valid context name; use up to 63 letters, digits, dots, hyphens and underscores`,
      );
    }
    const stored = await readContexts(environment);
    const others = stored.contexts.filter((other) => other.name !== name);
    if (others.length < stored.contexts.length && !values.force) {
      throw refused(`context ${name} already exists; add --force to replace it`);
    }
    const loginFile = values.login && resolve(values.login);
    const defaults = loginFile
      ? parseLogin(await readSecretFile(loginFile, { terminal, environment }), loginFile)
      : config;
    const endpoints = addresses.length > 0 ? addresses.flatMap((text) => text.split(",")) : defaults.endpoints;
    const newContext = { name, endpoints: endpoints.map(parseEndpoint), ...(loginFile && { loginFile }) };
    await writeContexts(environment, {
      current: values.use ? name : stored.current,
      contexts: [...others, newContext],
    });
    await printer.one(newContext, `${values.use ? "now using" : "added"} context ${textOf(newContext)}`);
  },
});

const use = command({
  names: ["use"],
  operands: "<name>",
  shape: "NAME",
  completes: ["context"],
  describe: "Send all further commands to this cluster",
  options: {},
  canBeSilent: true,
  examples: [["$0 context use prod", "Switch clusters; for a single command, add --context prod to it"]],
  async run({ operands: [name = ""] }, { environment, printer }) {
    const stored = await readContexts(environment);
    const selectedContext = findContext(stored, name);
    await writeContexts(environment, { ...stored, current: name });
    await printer.one(selectedContext, `now using context ${textOf(selectedContext)}`);
    const override = ["QUORUMFS_ENDPOINT", "QUORUMFS_CONTEXT"].find((variable) => environment[variable]);
    if (override) printer.note(`quorumfs: ${override} is set in this shell, and overrides the current context`);
  },
});

const unset = command({
  names: ["unset"],
  operands: "",
  shape: "",
  describe: "Go back to the local cluster, and keep all contexts",
  options: {},
  canBeSilent: true,
  examples: [["$0 context unset", "Use no context"]],
  async run(_, { environment, printer }) {
    await writeContexts(environment, { ...(await readContexts(environment)), current: undefined });
    await printer.one({}, "no context is in use");
  },
});

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List the contexts, and mark the one in use",
  options: {},
  examples: [["$0 context list", "All named clusters"]],
  async run(_, { environment, printer, config }) {
    const { contexts } = await readContexts(environment);
    if (printer.format !== "table") {
      const rows = printer.rows({ line: () => "" });
      for (const entry of contexts) await rows.add({ ...entry, current: entry.name === config.context });
      return rows.end();
    }
    if (contexts.length === 0) return printer.one({}, "no contexts; add one with quorumfs context add NAME HOST:PORT");
    const cells = contexts.map(({ name, endpoints, loginFile = "-" }) => [
      name === config.context ? "*" : "",
      name,
      endpoints.join(","),
      loginFile,
    ]);
    await printer.one({}, tableText(["CURRENT", "NAME", "ENDPOINTS", "LOGIN"], cells));
  },
});

const current = command({
  names: ["current", "show"],
  operands: "",
  shape: "",
  describe: "Show which cluster commands go to",
  options: {},
  examples: [["$0 context current", "Takes the environment into account"]],
  run: (_, { printer, config: { context: name, endpoints } }) =>
    printer.one({ name, endpoints }, textOf({ name: name ?? "no context", endpoints })),
});

const remove = command({
  names: ["remove", "rm"],
  operands: "<name>",
  shape: "NAME",
  completes: ["context"],
  describe: "Forget a context",
  options: {},
  canBeSilent: true,
  examples: [["$0 context remove staging", "The cluster and its login are not affected"]],
  async run({ operands: [name = ""] }, { environment, printer }) {
    const stored = await readContexts(environment);
    const removedContext = findContext(stored, name);
    await writeContexts(environment, {
      current: stored.current === name ? undefined : stored.current,
      contexts: stored.contexts.filter((other) => other !== removedContext),
    });
    await printer.one({ name, removed: true }, `context ${name} removed`);
  },
});

function textOf({ name, endpoints }: NamedCluster): string {
  return `${name} (${endpoints.join(", ")})`;
}

export const context = group({
  name: "context",
  describe: "Name clusters and switch between them",
  commands: [add, use, unset, list, current, remove],
  defaultCommand: "list",
});
