import { connect, logIn, type Login, parseLogin } from "@quorumfs/client";
import { invalidArgument, type KeyPair, parseEndpoint, pause, QuorumError } from "@quorumfs/core";
import { exposureWarning } from "@quorumfs/platform";
import { ClusterSecret, firstAnswer } from "@quorumfs/security";
import { clusterCacheOptions, forgetLogin, saveLogin, useCluster } from "../adapters/logins.js";
import { readSecret, readText } from "../adapters/read-text.js";
import { command } from "../command.js";
import type { Context } from "../context.js";

const keyVariable = "QUORUMFS_ACCESS_KEY";
const secretVariable = "QUORUMFS_SECRET_KEY";
const retryMs = 500;

export const login = command({
  names: ["login"],
  operands: "[address]",
  shape: "[HOST[:PORT]]",
  describe: "Log in to a cluster with TLS, for all quorumfs commands and programs of this user",
  details:
    "Asks for an access key and its secret, checks that the server belongs to the cluster of that key, and stores the login in\n" +
    "~/.config/quorumfs/logins. The SuperNode writes one for the administrator, admin-login.json, which --file takes.\n" +
    "The login covers all SuperNodes of the cluster, and further commands go there; see quorumfs context.\n\n" +
    `Without a terminal, the key is read from ${keyVariable} and ${secretVariable}.`,
  options: {
    file: {
      type: "string",
      describe: "Take the login and address from a file, - for standard input",
      requiresArg: true,
    },
    "secret-file": {
      type: "string",
      describe: "Log in as the administrator with the secret of quorumfs-server; waits up to --timeout for the cluster",
      requiresArg: true,
    },
    "access-key": { type: "string", describe: `Access key; default: ${keyVariable}, or asked for`, requiresArg: true },
    "secret-key-file": {
      type: "string",
      describe: `File with its secret, - for standard input; default: ${secretVariable}, or asked for`,
      requiresArg: true,
    },
    use: { type: "boolean", default: true, describe: "Send further commands to this cluster; --no-use: do not" },
  },
  canBeSilent: true,
  examples: [
    ["$0 login s1:7000", "Log in with an access key"],
    ["$0 login s1 --secret-file secret", "Log in as the administrator, with the secret that the machines share"],
    ["$0 login --file data/supernode/admin-login.json", "Log in as the administrator, on the SuperNode's machine"],
  ],
  async run({ operands: [address], values }, context) {
    const { config, environment, printer, terminal } = context;
    const { file, "access-key": accessKey, "secret-key-file": secretKeyFile } = values;
    const { "secret-file": clusterSecretFile } = values;
    if (clusterSecretFile !== undefined && (file ?? accessKey ?? secretKeyFile) !== undefined) {
      throw invalidArgument("--secret-file cannot be used together with --file, --access-key or --secret-key-file");
    }
    const explicitEndpoints =
      address === undefined ? (config.isClusterNamed ? config.endpoints : undefined) : endpointsOf(address);
    const loginEndpoints = explicitEndpoints ?? config.endpoints;
    let newLogin: Login;
    if (file !== undefined)
      newLogin = parseLogin(await readText(file, terminal), file === "-" ? "standard input" : file);
    else if (clusterSecretFile !== undefined)
      newLogin = await logInWithSecret(loginEndpoints, clusterSecretFile, context);
    else
      newLogin = await logInAtAny(loginEndpoints, await askForKey({ accessKey, secretFile: secretKeyFile }, context));
    // This checks the login, and fetches the addresses of the other SuperNodes.
    const cluster = { endpoints: explicitEndpoints ?? newLogin.endpoints, login: newLogin };
    const client = await connect({
      ...cluster,
      ...(await clusterCacheOptions(cluster, environment)),
      timeoutMs: config.timeoutMs,
    });
    const endpoints = client.superNodes.known();
    await client.close();
    const { clusterId } = newLogin;
    const files = await saveLogin({ ...newLogin, endpoints });
    const contextName = values.use ? await useCluster({ clusterId, endpoints }, environment) : undefined;
    await printer.one(
      { endpoints, clusterId, files, context: contextName },
      `logged in to cluster ${clusterId} at ${endpoints.join(", ")}`,
    );
    if (contextName !== undefined && contextName !== config.context) printer.note(`now using context ${contextName}`);
  },
});

export const logout = command({
  names: ["logout"],
  operands: "[address]",
  shape: "[HOST[:PORT]]",
  describe: "Remove the stored login for a cluster, and the context that login has added",
  options: {},
  canBeSilent: true,
  examples: [["$0 logout s1:7000", "The access key stays valid; key disable or key revoke end it"]],
  async run({ operands: [address] }, context) {
    const endpoints = address === undefined ? context.config.endpoints : endpointsOf(address);
    const removed = await forgetLogin(endpoints, context.environment);
    const where = endpoints.join(", ");
    await context.printer.one(
      { endpoints, removed },
      removed ? `logged out of ${where}` : `no login for ${where} was stored`,
    );
  },
});

/** A host without a port gets the SuperNode's default port. */
function endpointsOf(address: string): readonly string[] {
  const hasPort = (text: string) => /[:/]/.test(text.replace(/^\[.*\]/, ""));
  return address.split(",").map((text) => parseEndpoint(hasPort(text) ? text : `${text}:7000`));
}

async function logInAtAny(endpoints: readonly string[], key: KeyPair): Promise<Login> {
  return { ...(await firstAnswer(endpoints, (endpoint) => logIn(endpoint, key))), endpoints };
}

/** Waits for the cluster, since a script logs in right after it has started the machines. */
async function logInWithSecret(endpoints: readonly string[], file: string, context: Context): Promise<Login> {
  const { clock, config, printer, stopping, terminal } = context;
  const { key } = new ClusterSecret(await readText(file, terminal), file === "-" ? "standard input" : file);
  const warning = file === "-" ? undefined : exposureWarning(file);
  if (warning) printer.note(`quorumfs: ${warning}`);
  const untilMs = clock.nowMs() + config.timeoutMs;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await logInAtAny(endpoints, key);
    } catch (thrown) {
      if (QuorumError.from(thrown).code !== "unavailable" || clock.nowMs() >= untilMs || stopping.aborted) throw thrown;
      if (attempt === 1) printer.note(`quorumfs: waiting for a SuperNode at ${endpoints.join(", ")}`);
    }
    await pause(clock, retryMs, stopping);
  }
}

/** @param flags `secretFile` is the value of `--secret-key-file`, not of `--secret-file` */
async function askForKey(
  flags: { readonly accessKey: string | undefined; readonly secretFile: string | undefined },
  { environment, terminal }: Context,
): Promise<KeyPair> {
  const accessKey =
    flags.accessKey ?? environment[keyVariable] ?? (await terminal.ask("Access key: ", { hidden: false }));
  const secretKey =
    flags.secretFile === undefined
      ? (environment[secretVariable] ?? (await terminal.ask("Secret key: ", { hidden: true })))
      : await readSecret(flags.secretFile, terminal);
  if (!accessKey || !secretKey) {
    throw invalidArgument(
      `an access key and its secret are needed; set ${keyVariable} and ${secretVariable}, or use --file`,
    );
  }
  return { accessKey, secretKey };
}
