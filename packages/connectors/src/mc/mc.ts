/**
 * The commands of MinIO's client that health checks, set-up scripts and test containers run in the server's image.
 *
 * An alias names only an S3 port, and the cluster's own ports may be closed to other containers. So these commands use
 * S3 and MinIO's admin API, and not the SDK. Any command or flag that is not listed fails, and nothing is done.
 */
import { parseArgs } from "node:util";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { installedVersion } from "@quorumfs/platform";
import { Aliases, type Environment } from "./adapters/aliases.js";
import { print } from "./adapters/local.js";
import { adminCommands } from "./admin.js";
import { anonymousCommands } from "./anonymous.js";
import { bucketCommands } from "./buckets.js";
import { type Flag, flags, Invocation, type McCommand } from "./command.js";
import { copyCommands } from "./copy.js";
import { objectCommands } from "./objects.js";
import { serverCommands } from "./servers.js";

const commands: readonly McCommand[] = [
  ...serverCommands,
  ...bucketCommands,
  ...anonymousCommands,
  ...objectCommands,
  ...copyCommands,
  ...adminCommands,
];

const commonFlags: readonly Flag[] = ["config-dir", "insecure", "quiet", "json", "no-color", "disable-pager"];
const elsewhere = "use `quorumfs`, or MinIO's own mc, which works with this server";

/** @returns the exit code, which is 1 for any failure, as in MinIO's client; but 9 for a copy that is not whole */
export async function runMc(args: readonly string[], environment: Environment): Promise<number> {
  try {
    const lossCount = (await run(args, environment))?.judgement.lossCount ?? 0;
    if (lossCount === 0) return 0;
    await print("mc: <ERROR> the copy is not whole\n", process.stderr);
    return 9;
  } catch (thrown) {
    await print(`mc: <ERROR> ${QuorumError.from(thrown).message}\n`, process.stderr);
    return 1;
  }
}

async function run(args: readonly string[], environment: Environment): Promise<Invocation | void> {
  const { values, positionals } = parseArgs({ args: [...args], options: flags, strict: false });
  if (positionals.length === 0) return print(values.version ? `mc of QuorumFS ${installedVersion()}\n` : help());
  // A flag with one dash, such as `-with-lock`, is read letter by letter. Its `h` must not end in success.
  if (args.includes("--help") || args.includes("-h")) return print(help());
  const [found] = commands.flatMap((command) =>
    command.names
      .map((name) => ({ command, name, words: name.split(" ") }))
      .filter(({ words }) => words.every((word, index) => positionals[index] === word)),
  );
  if (!found) {
    // Operands may be secrets.
    const words = positionals.slice(0, positionals[0] === "admin" ? 2 : 1).join(" ");
    throw invalidArgument(`this image's mc lacks this form of \`${words}\`; see \`mc --help\`, or ${elsewhere}`);
  }
  const { command, name, words } = found;
  const accepted: readonly string[] = [...commonFlags, ...(command.flags ?? [])];
  const unknown = Object.keys(values).find((flag) => !accepted.includes(flag));
  if (unknown !== undefined) throw invalidArgument(`this image's \`mc ${name}\` lacks --${unknown}; ${elsewhere}`);
  const operands = positionals.slice(words.length);
  const shape = command.operands.match(/\S+/g) ?? [];
  const hasTooFew = operands.length < shape.filter((word) => !word.startsWith("[")).length;
  if (hasTooFew || (operands.length > shape.length && !command.operands.includes("..."))) {
    throw invalidArgument(`usage: mc ${name} ${command.operands}`);
  }
  const directory = values["config-dir"];
  const aliases = new Aliases(environment, typeof directory === "string" ? directory : undefined);
  const invocation = new Invocation(values, aliases);
  await command.run(operands, invocation);
  return invocation;
}

function help(): string {
  const lines = commands.map(({ names: [name], operands, flags: own = [] }) =>
    ["  mc", name, operands, ...own.map((flag) => `[--${flag}]`)].join(" "),
  );
  return `These commands of MinIO's client work here:\n\n${lines.join("\n")}\n\nFor the others, ${elsewhere}.\n`;
}
