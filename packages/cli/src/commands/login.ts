import { connect, logIn, type Login, parseLogin, removeLogin, storeLogin } from "@quorumfs/client";
import { invalidArgument } from "@quorumfs/core";
import { readSecret } from "../adapters/read-secret.js";
import { readText } from "../adapters/read-text.js";
import { command } from "../command.js";
import type { Context } from "../context.js";

const keyVariable = "QUORUMFS_ACCESS_KEY";
const secretVariable = "QUORUMFS_SECRET_KEY";

export const login = command({
  names: ["login"],
  operands: "[endpoint]",
  shape: "[HOST:PORT]",
  describe: "Log in to a cluster with TLS, for all quorumfs commands and programs of this user",
  details:
    "Asks for an access key and its secret, checks that the server belongs to the cluster of that key, and stores the login in\n" +
    "~/.config/quorumfs/logins. The SuperNode writes one for the administrator, admin-login.json, which --file takes.\n\n" +
    `Where nobody can be asked, ${keyVariable} and ${secretVariable} hold the key.`,
  options: {
    file: { type: "string", describe: "Take the login from a file, - for standard input", requiresArg: true },
    "access-key": { type: "string", describe: `Access key; default: ${keyVariable}, or asked for`, requiresArg: true },
    "secret-key-file": {
      type: "string",
      describe: `File with its secret, - for standard input; default: ${secretVariable}, or asked for`,
      requiresArg: true,
    },
  },
  canBeSilent: true,
  examples: [
    ["$0 login s1:7000", "Log in with an access key"],
    ["$0 login --file data/supernode/admin-login.json", "Log in as the administrator, on the SuperNode's machine"],
  ],
  async run({ operands: [endpoint], values }, context) {
    const { file, "access-key": accessKey, "secret-key-file": secretFile } = values;
    const found =
      file === undefined
        ? await byKey(endpoint ?? context.config.endpoints[0] ?? "", { accessKey, secretFile }, context)
        : await fromFile(file, endpoint, context);
    // A login that does not work is not worth storing.
    const client = await connect({ endpoints: found.endpoints, login: found, timeoutMs: context.config.timeoutMs });
    await client.close();
    const paths = await storeLogin(found);
    const { endpoints, clusterId } = found;
    await context.printer.one(
      { endpoints, clusterId, files: paths },
      `logged in to cluster ${clusterId} at ${endpoints.join(", ")}`,
    );
  },
});

export const logout = command({
  names: ["logout"],
  operands: "[endpoint]",
  shape: "[HOST:PORT]",
  describe: "Remove the stored login for a cluster",
  options: {},
  canBeSilent: true,
  examples: [["$0 logout s1:7000", "The access key stays valid; key disable or key revoke end it"]],
  async run({ operands: [endpoint] }, context) {
    const endpoints = endpoint === undefined ? context.config.endpoints : [endpoint];
    const removed = (await Promise.all(endpoints.map(removeLogin))).some(Boolean);
    const where = endpoints.join(", ");
    await context.printer.one(
      { endpoints, removed },
      removed ? `logged out of ${where}` : `no login for ${where} was stored`,
    );
  },
});

async function fromFile(file: string, endpoint: string | undefined, { terminal }: Context): Promise<Login> {
  const text = await readText(file, terminal);
  const found = parseLogin(text, file === "-" ? "standard input" : file);
  return endpoint === undefined ? found : { ...found, endpoints: [endpoint] };
}

async function byKey(
  endpoint: string,
  given: { readonly accessKey: string | undefined; readonly secretFile: string | undefined },
  { environment, terminal }: Context,
): Promise<Login> {
  const accessKey =
    given.accessKey ?? environment[keyVariable] ?? (await terminal.ask("Access key: ", { hidden: false }));
  const secretKey =
    given.secretFile === undefined
      ? (environment[secretVariable] ?? (await terminal.ask("Secret key: ", { hidden: true })))
      : await readSecret(given.secretFile, terminal);
  if (!accessKey || !secretKey) {
    throw invalidArgument(
      `an access key and its secret are needed; set ${keyVariable} and ${secretVariable}, or use --file`,
    );
  }
  return logIn(endpoint, { accessKey, secretKey });
}
