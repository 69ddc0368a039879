import { formatLogin, type QuorumFs } from "@quorumfs/client";
import { parseDuration } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { timeText } from "../output/wording.js";

export const secret = command({
  names: ["secret"],
  operands: "",
  shape: "",
  describe: "Make the secret that the machines of a cluster share, for quorumfs-server --secret-file",
  details: "Whoever has the secret is the cluster's administrator. Without --key, this command needs no cluster.",
  options: {
    key: {
      type: "string",
      describe: "Make it valid for the current cluster, as a new access key of this name with all rights",
      requiresArg: true,
    },
  },
  examples: [
    ["$0 secret > secret", "For a new cluster; copy the file to all machines"],
    ["$0 secret --key admin-2 > new-secret", "To replace the secret of a running cluster"],
  ],
  async run({ values }, context) {
    const text = ClusterSecret.generate(systemRandom());
    if (values.key !== undefined) {
      const { key: pair } = new ClusterSecret(text, "the secret");
      const cluster = await context.cluster();
      await cluster.keys.create(values.key, { ...operationOptions(context), allow: ["all,operate:*"], pair });
    }
    context.terminal.protectOutput?.();
    await context.printer.one({ secret: text }, text);
  },
});

export const token = command({
  names: ["token"],
  operands: "",
  shape: "",
  describe: "Create a token with which DataNodes and gateways join a cluster with TLS",
  details:
    "Anybody who has the token can join as a node, which can read all files. Keep it secret until it has expired.",
  options: {
    valid: { type: "string", default: "1h", describe: "How long it can be used, at most 7d", requiresArg: true },
  },
  examples: [["$0 token", "Then start the node with --join"]],
  async run({ values }, context) {
    const cluster = await context.cluster();
    const validMs = parseDuration(values.valid);
    const { token: text, expiresAt } = await cluster.security.createJoinToken({
      ...operationOptions(context),
      validMs,
    });
    const join = `${text}@${await joinAddress(cluster, context)}`;
    await context.printer.one({ join, expiresAt }, join);
    context.printer.note(`Start the node with --join and this text before ${timeText(expiresAt)}.`);
  },
});

/** `--join` takes one address. If there are several, use the leader's, since the first may be down. */
async function joinAddress(cluster: QuorumFs, context: Context): Promise<string | undefined> {
  const { endpoints } = context.config;
  if (endpoints.length === 1) return endpoints[0];
  const superNodes = await cluster.superNodes.list(operationOptions(context));
  return superNodes.find(({ leader }) => leader)?.address ?? endpoints[0];
}

const client = command({
  names: ["client"],
  operands: "<name>",
  shape: "NAME",
  describe: "Create a login by a certificate instead of a secret, for programs that use access key NAME",
  details:
    "Prints the login with its private key. Store it where only the program can read it, and name that file in QUORUMFS_LOGIN.\n" +
    "It does what the key may, until it expires or the key is revoked.",
  options: {
    valid: { type: "string", default: "365d", describe: "How long the certificate is valid", requiresArg: true },
  },
  examples: [["$0 cert client ci > ci-login.json", "A login for the programs that use key ci"]],
  async run({ operands: [name = ""], values }, context) {
    const cluster = await context.cluster();
    const validMs = parseDuration(values.valid);
    const login = await cluster.security.createCertificate(name, { ...operationOptions(context), validMs });
    context.terminal.protectOutput?.();
    await context.terminal.write(formatLogin(login));
  },
});

export const cert = group({ name: "cert", describe: "Create certificates for programs", commands: [client] });
