import { connect, logIn, type Login } from "@quorumfs/client";
import { invalidArgument, parseEndpoint, pause, QuorumError, type SigningKey } from "@quorumfs/core";
import { closeSecretFile } from "@quorumfs/platform";
import { ClusterSecret, firstAnswer } from "@quorumfs/security";
import { clusterCacheOptions, forgetLogin, freshLoginIn, saveLogin, useCluster } from "../adapters/logins.js";
import { readSecret, readSecretFile } from "../adapters/read-text.js";
import { command } from "../command.js";
import type { Context } from "../context.js";
import { printable } from "../output/wording.js";
import { logInWithRole } from "../role-login.js";
import { encryptWithOption } from "./decrypt.js";

const keyVariable = "QUORUMFS_ACCESS_KEY";
const secretVariable = "QUORUMFS_SECRET_KEY";
const tokenVariable = "QUORUMFS_SESSION_TOKEN";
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
    `Without a terminal, the key is read from ${keyVariable} and ${secretVariable}, and the token of\n` +
    `a session from ${tokenVariable}.\n\n` +
    "With --sso or --token-file, you get a session of a role, which renews itself. The server must then match --fingerprint\n" +
    "or your earlier login, or else you are asked to confirm its fingerprint.",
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
    "encrypt-with": encryptWithOption,
    "access-key": { type: "string", describe: `Access key; default: ${keyVariable}, or asked for`, requiresArg: true },
    "secret-key-file": {
      type: "string",
      describe: `File with its secret, - for standard input; default: ${secretVariable}, or asked for`,
      requiresArg: true,
    },
    sso: { type: "boolean", default: false, describe: "Log in at your company's provider, in any browser" },
    "token-file": {
      type: "string",
      describe:
        "Log in with the token in this file, as from Kubernetes or a CI system; it is read again for each renewal",
      requiresArg: true,
    },
    role: { type: "string", describe: "Role for --token-file, or for --sso if there are several", requiresArg: true },
    fingerprint: {
      type: "string",
      describe: "SHA-256 of the cluster's certificate authority, as quorumfs role list shows it",
      requiresArg: true,
    },
    use: { type: "boolean", default: true, describe: "Send further commands to this cluster; --no-use: do not" },
  },
  canBeSilent: true,
  examples: [
    ["$0 login s1:7000", "Log in with an access key"],
    ["$0 login s1 --sso", "Log in with your company's account"],
    ["$0 login s1 --role app --token-file /run/token --fingerprint $FINGERPRINT", "In a pod or a CI job"],
    ["$0 login s1 --secret-file secret", "Log in as the administrator, with the secret that the machines share"],
    ["$0 login --file data/supernode/admin-login.json", "Log in as the administrator, on the SuperNode's machine"],
  ],
  async run({ operands: [address], values }, context) {
    const { config, environment, printer } = context;
    const { file, "access-key": accessKey, "secret-key-file": secretKeyFile } = values;
    const { "secret-file": clusterSecretFile, "encrypt-with": keySource } = values;
    if (clusterSecretFile !== undefined && (file ?? accessKey ?? secretKeyFile) !== undefined) {
      throw invalidArgument("--secret-file cannot be used together with --file, --access-key or --secret-key-file");
    }
    const { sso, role, "token-file": tokenFile, fingerprint } = values;
    const hasRole = sso || tokenFile !== undefined;
    if (!hasRole && (role ?? fingerprint) !== undefined)
      throw invalidArgument("--role and --fingerprint need --sso or --token-file");
    if (
      hasRole &&
      (file ?? accessKey ?? secretKeyFile ?? clusterSecretFile ?? (sso ? tokenFile : undefined)) !== undefined
    )
      throw invalidArgument("--sso and --token-file cannot be used together with another way to log in");
    const explicitEndpoints =
      address === undefined ? (config.isClusterNamed ? config.endpoints : undefined) : endpointsOf(address);
    const loginEndpoints = explicitEndpoints ?? config.endpoints;
    let newLogin: Login;
    if (file !== undefined) newLogin = await freshLoginIn(file, { ...context, keySource });
    else if (hasRole) newLogin = await logInWithRole(loginEndpoints, { role, tokenFile, fingerprint }, context);
    else if (clusterSecretFile !== undefined)
      newLogin = await logInWithSecret(loginEndpoints, { file: clusterSecretFile, keySource }, context);
    else
      newLogin = await logInAtAny(loginEndpoints, await askForKey({ accessKey, secretFile: secretKeyFile }, context));
    // This checks the login, and fetches the addresses of the other SuperNodes.
    const cluster = { endpoints: explicitEndpoints ?? newLogin.endpoints, login: newLogin };
    const client = await connect({
      ...cluster,
      // Without its session, so that no renewal uses up the ticket that is stored below.
      login: { ...newLogin, session: undefined },
      ...(await clusterCacheOptions(cluster, environment)),
      timeoutMs: config.timeoutMs,
    });
    const endpoints = client.superNodes.known();
    await client.close();
    const { clusterId, session } = newLogin;
    const files = await saveLogin({ ...newLogin, endpoints });
    const contextName = values.use ? await useCluster({ clusterId, endpoints }, environment) : undefined;
    await printer.one(
      { endpoints, clusterId, files, context: contextName, role: session?.role, person: session?.person },
      `logged in to cluster ${clusterId} at ${endpoints.join(", ")}${session ? ` as ${printable(session.person)}, with role ${session.role}` : ""}`,
    );
    if (session && (session.ticket ?? session.tokenFile) === undefined) {
      const reason = sso ? "the provider gave no refresh token" : "it cannot be renewed";
      const minutes = Math.round((session.expiresAtMs - context.clock.wallMs()) / 60_000);
      printer.note(`quorumfs: this login ends in ${minutes} minutes, because ${reason}`);
    }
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

async function logInAtAny(endpoints: readonly string[], key: SigningKey): Promise<Login> {
  return { ...(await firstAnswer(endpoints, (endpoint) => logIn(endpoint, key))), endpoints };
}

/** Waits for the cluster, since a script logs in right after it has started the machines. */
async function logInWithSecret(
  endpoints: readonly string[],
  { file, keySource }: { readonly file: string; readonly keySource: string | undefined },
  context: Context,
): Promise<Login> {
  const { clock, config, printer, stopping } = context;
  const text = await readSecretFile(file, context, { keySource, decode: ClusterSecret.decode });
  const { key } = new ClusterSecret(text, file === "-" ? "standard input" : file);
  const warning = file === "-" ? undefined : closeSecretFile(file);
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
): Promise<SigningKey> {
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
  const sessionToken = accessKey === environment[keyVariable] ? environment[tokenVariable] : undefined;
  return { accessKey, secretKey, ...(sessionToken && { sessionToken }) };
}
