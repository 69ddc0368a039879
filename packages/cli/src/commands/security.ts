import { resolve } from "node:path";
import { formatLogin, type QuorumFs } from "@quorumfs/client";
import { parseDuration, QuorumError } from "@quorumfs/core";
import { authorityFileName, clientCommands } from "@quorumfs/diagnostics";
import { systemRandom } from "@quorumfs/platform";
import { ClusterSecret, fingerprintOf } from "@quorumfs/security";
import { isLocalUrl, urlForOthers } from "../adapters/local-server.js";
import { writeText } from "../adapters/write-text.js";
import { command, group } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { shellQuote, timeText } from "../output/wording.js";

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
    await context.printer.text(login, formatLogin(login));
  },
});

const authority = command({
  names: ["authority", "ca"],
  operands: "[file]",
  shape: "[FILE]",
  describe: "Save the certificate that S3 clients must trust, and show the commands for aws, rclone and mc",
  details:
    `It is the certificate of the cluster's authority, and is valid for all gateways and consoles. FILE is ${authorityFileName}\n` +
    "by default; - prints only the certificate. A gateway with --tls-cert presents that certificate instead.",
  options: {},
  examples: [
    ["$0 cert authority", "Then paste the commands for your client"],
    ["$0 cert authority - | kubectl create configmap quorumfs --from-file ca.pem=/dev/stdin", "For pods"],
  ],
  async run({ operands: [name = authorityFileName] }, context) {
    // Connect first, which reports a login that is missing, or that belongs to another cluster.
    const gateways = await (await context.cluster()).gateways.list(operationOptions(context));
    const login = await context.loginOf(context.config);
    if (!login) {
      const message =
        "this connection has no TLS, so there is no certificate; if the cluster has TLS, run quorumfs login";
      throw new QuorumError({ code: "precondition_failed", message });
    }
    const certificate = `${login.authority.trimEnd()}\n`;
    if (name === "-") return context.terminal.write(certificate);
    const file = resolve(name);
    await writeText(file, certificate);
    const fingerprint = fingerprintOf(certificate).toString("hex");
    const urls = [...new Set(gateways.filter(({ state }) => state === "up").map(urlForOthers))];
    const commands = clientCommands({ url: urls[0] ?? "https://GATEWAY:9000", authorityFile: shellQuote(file) });
    const lines = [
      `Saved the cluster's certificate as ${file}`,
      `Its SHA-256 is ${fingerprint}`,
      "A gateway with a public certificate (--tls-cert) needs no such file.",
      urls.length > 0 ? `S3 is at ${urls.join(", ")}` : "No S3 gateway is running.",
      ...(urls.some(isLocalUrl)
        ? ["That holds only on the server's machine. Its --public-url sets the address for others."]
        : []),
      "",
      "Put an access key into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (quorumfs key create makes one). Then:",
      ...Object.entries(commands).map(([program, text]) => `\n# ${program}\n${text}`),
    ];
    await context.printer.one({ file, fingerprint, urls, commands }, lines.join("\n"));
  },
});

export const cert = group({
  name: "cert",
  describe: "Get the cluster's certificate, and create certificates for programs",
  commands: [authority, client],
});
