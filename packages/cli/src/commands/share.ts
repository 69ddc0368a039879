import { parseDuration, QuorumError } from "@quorumfs/core";
import { gatewaysOf } from "@quorumfs/diagnostics";
import { isLocalUrl, urlForOthers } from "../adapters/local-server.js";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { timeText } from "../output/wording.js";
import { splitRemote } from "../transfer/remote-files.js";

export const share = command({
  names: ["share"],
  operands: "<remote>",
  shape: "BUCKET/PATH",
  describe: "Print a link with which anybody can download a file, or upload it, until it expires",
  details:
    "The link is a presigned URL of a running S3 gateway. It is signed with your access key, and ends early if that key is\n" +
    "disabled, revoked or deleted. In a cluster without TLS, that is the key share-links.",
  options: {
    expires: { type: "string", default: "1d", describe: "How long the link works; at most 7d", requiresArg: true },
    upload: { type: "boolean", default: false, describe: "Make a link that creates or overwrites the file" },
    "version-id": { type: "string", describe: "Share this version, not the current one", requiresArg: true },
    url: { type: "string", describe: "The gateway's URL; default: that of a running one", requiresArg: true },
  },
  examples: [
    ["$0 share files/report.pdf --expires 2h", "A link for two hours"],
    ["$0 share files/inbox/scan.pdf --upload", "A link for curl -T scan.pdf LINK"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const { expires, upload, "version-id": versionId, url } = values;
    const options = {
      ...operationOptions(context),
      validMs: parseDuration(expires),
      upload,
      versionId,
      prefersHttp: true,
    };
    const cluster = await context.cluster();
    const gateways = url === undefined ? await gatewaysOf(cluster, operationOptions(context)) : [];
    const running = gateways.filter(({ state }) => state === "up");
    const urls = [...running.map((gateway) => gateway.url), ...running.map(urlForOthers)];
    const link = await cluster
      .share(name, { ...options, gatewayUrl: url ?? urls.find((one) => !isLocalUrl(one)) })
      .catch((thrown: unknown) => explainFolder(context, name, thrown));
    await context.printer.one(link, link.url);
    context.printer.note(
      `Works until ${timeText(link.expiresAt)}.${upload ? " Upload with: curl -T FILE 'LINK'" : ""}`,
    );
    if (url !== undefined) return;
    if (isLocalUrl(link.url)) {
      context.printer.note("It works only on the server's machine. For other machines, or if a container publishes");
      context.printer.note("another port, add --url http://HOST:PORT, or start the server with --public-url.");
    }
    if (link.url.startsWith("https:")) {
      context.printer.note(
        "Unless the gateway has a public certificate, whoever opens the link must trust the cluster's",
      );
      context.printer.note("authority, which `quorumfs cert authority` saves.");
    }
  },
});

/** Rethrows the error, with a better message if the name is that of a folder. */
async function explainFolder(context: Context, name: string, thrown: unknown): Promise<never> {
  // The key may lack the right to list.
  if (QuorumError.from(thrown).code !== "not_found" || !(await isFolder(context, name).catch(() => false)))
    throw thrown;
  const message = `${name} is a folder, and a link is for one file; to open the folder to everybody, use quorumfs bucket set --add-public`;
  throw new QuorumError({ code: "not_found", message, cause: thrown });
}

async function isFolder(context: Context, name: string): Promise<boolean> {
  const { bucket, rest } = splitRemote(name);
  const options = { ...operationOptions(context), prefix: rest.replace(/\/?$/, "/") };
  for await (const _ of (await context.cluster()).list(bucket, options)) return true;
  return false;
}
