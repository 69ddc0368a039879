/**
 * Share links. Most are presigned URLs of a gateway. But behind a published port the console cannot know a gateway's
 * address, and S3 limits a link to a week, so the console can also serve a link itself. It then acts with the login in
 * the link, for the visitor's address, so the cluster decides as if that key had logged in from there.
 */
import type { IncomingMessage } from "node:http";
import type { FileInfo, Login } from "@quorumfs/client";
import {
  envelopeOf,
  hasEnvelope,
  ignore,
  invalidArgument,
  ipAddressIn,
  isLocalAddress,
  isLoopback,
  keyNeededError,
  type Log,
  QuorumError,
  type Random,
  s3EnvelopeAttribute,
} from "@quorumfs/core";
import { claimedAddressesIn, isEncrypted, Query, Refusal } from "@quorumfs/service/http";
import type { ShareView } from "../api/index.js";
import { Connection } from "../connection.js";
import { type SealedLink, sealLink, unsealLink } from "../files/sealed-link.js";
import { addressOf } from "../server/key-authentication.js";
import { linkPairOf, originOf, runningGateways } from "./clients.js";
import { download, fileNameOf, transferLimit, upload } from "./content.js";
import { readFields, required } from "./fields.js";
import type { RequestContext, Route, Routes } from "./route.js";

const linkPath = "/shared";
const dayMs = 24 * 60 * 60_000;
/** The limit of Signature Version 4. */
const gatewayValidMsMax = 7 * dayMs;
/** Longer than anybody needs, and still a valid date. */
const validMsMax = 36_500 * dayMs;
/** Each transfer has connections of its own to the cluster. */
const transfersMax = 32;

export function shareRoutes(options: {
  readonly linkKey: Uint8Array | undefined;
  readonly random: Random;
  readonly log: Log;
}): Routes {
  const { linkKey, random, log } = options;
  return {
    "POST /api/files/share": async (context): Promise<ShareView> => {
      const { query, request, clock, signal } = context;
      const fields = await readFields(context, ["validMs", "upload", "through"]);
      if ((fields.number("validMs") ?? 0) > validMsMax)
        throw invalidArgument("a link can be valid for at most 100 years, or 7 days if it leads to an S3 gateway");
      const validMs = required(fields.whole("validMs", validMsMax), "validMs");
      const call = { validMs, upload: fields.flag("upload") ?? false, signal };
      const cluster = await context.client();
      const encrypted = call.upload ? undefined : await encryptedFileOf(context);
      if (encrypted && envelopeOf(encrypted)?.key === undefined)
        throw keyNeededError(encrypted.name, encrypted.attributes[s3EnvelopeAttribute]);
      const pair = linkKey && linkPairOf(context);
      const reachable = (await runningGateways(context)).flatMap(({ url, isReachable }) => (isReachable ? url : []));
      // Without one, the SuperNode chooses.
      const gatewayUrl = reachable.find((url) => !isLoopback(new URL(url).hostname));
      const byDefault = pair && (reachable.length === 0 || validMs > gatewayValidMsMax) ? "console" : "gateway";
      if ((fields.oneOf("through", ["console", "gateway"]) ?? byDefault) === "gateway") {
        const { url, expiresAt, key } = await cluster.share(fileNameOf(context), {
          ...call,
          gatewayUrl,
          prefersHttp: true,
        });
        return { url, expiresAtMs: expiresAt.getTime(), key };
      }
      if (!pair) throw invalidArgument("the console serves links only under quorumfs-server, and only of access keys");
      // The SuperNode checks the right and the name, as for any link. The URL that it signs is not needed.
      const origin = originOf(request);
      const signed = { ...call, validMs: Math.min(validMs, gatewayValidMsMax), gatewayUrl: origin };
      const { key, method } = await cluster.share(fileNameOf(context), signed);
      // Without the key, the link would be dead.
      if (encrypted) await context.namedKeys.dataKeyOf(encrypted);
      if (call.upload) await context.namedKeys.requireKeyFor(cluster, fileNameOf(context));
      const [bucket, path, expiresAtMs] = [query.required("bucket"), query.required("path"), clock.wallMs() + validMs];
      log.info("console.link-created", { bucket, path, method, key, expiresAtMs });
      const link = sealLink({ ...pair, key, bucket, path, method, expiresAtMs }, linkKey, random);
      return { url: `${origin}${linkPath}?link=${link}`, expiresAtMs, key };
    },
  };
}

/** A link may name a file that does not exist yet, or that a policy opens only to links. */
async function encryptedFileOf(context: RequestContext): Promise<FileInfo | undefined> {
  const stat = async () => (await context.client()).stat(fileNameOf(context), { signal: context.signal });
  const found = await stat().catch(ignore("not_found", "permission_denied"));
  return found && hasEnvelope(found.file) ? found.file : undefined;
}

export interface LinkRoutesOptions {
  /** Names the visitor's address in the audit log. */
  readonly voucherFor: (request: IncomingMessage) => string | undefined;
  readonly linkKey: Uint8Array;
  /** Without a key. */
  readonly login: Login;
  /** The SuperNode's own connection. It only checks policies; it never touches the file. */
  readonly own: Connection;
  readonly random: Random;
  readonly log: Log;
}

/** These need no login. */
export function linkRoutes(options: LinkRoutesOptions): Routes {
  const transfers = transferLimit(transfersMax);
  const serve =
    (method: SealedLink["method"], transfer: Route): Route =>
    async (context) => {
      const link = unsealLink(context.query.text("link") ?? "", options.linkKey);
      if (link?.method !== method) throw refusal("this link is not valid; check that it is complete");
      if (context.clock.wallMs() >= link.expiresAtMs) throw refusal("this link has expired; ask for a new one");
      const sharer = { user: `link/${link.key}`, isOperator: () => false };
      await transfers.run(sharer, async () => {
        await requireAllowed(link, context, options.own);
        await withLogin(link, { context, transfer }, options);
      });
    };
  return {
    [`GET ${linkPath}`]: serve("GET", (context) => download(context)),
    // The answer of an upload names DataNodes, which are none of a visitor's business.
    [`PUT ${linkPath}`]: serve("PUT", (context) => upload(context).then(() => context.response.end())),
  };
}

/** A policy can restrict links by `s3:authType` and by headers, which the console's own requests do not have. */
async function requireAllowed(link: SealedLink, { request, signal }: RequestContext, own: Connection): Promise<void> {
  const question = {
    who: link.key,
    action: link.method === "GET" ? "s3:GetObject" : "s3:PutObject",
    resource: `${link.bucket}/${link.path}`,
  };
  using _held = own.acquire();
  try {
    const { access } = await own.client();
    for (const context of conditionsOf(request)) {
      if (!(await access.check({ ...question, context }, { signal })).allowed) throw withdrawn();
    }
  } catch (thrown) {
    // The key has been deleted.
    throw QuorumError.from(thrown).code === "not_found" ? withdrawn() : thrown;
  }
}

/** The condition keys for each address that must be allowed. As in a gateway, a local proxy's clients count too. */
function conditionsOf(request: IncomingMessage): readonly Record<string, string>[] {
  const { referer, "user-agent": userAgent } = request.headers;
  const peer = ipAddressIn(request.socket.remoteAddress ?? "") ?? "";
  const addresses = new Set([peer, ...(isLocalAddress(peer) ? claimedAddressesIn(request.headers) : [])]);
  return [...addresses].map((address) => ({
    "s3:authType": "REST-QUERY-STRING",
    "aws:SecureTransport": String(isEncrypted(request)),
    ...(address && { "aws:SourceIp": address }),
    ...(referer && { "aws:Referer": referer }),
    ...(userAgent && { "aws:UserAgent": userAgent }),
  }));
}

async function withLogin(
  { accessKey, secretKey, bucket, path }: SealedLink,
  { context, transfer }: { readonly context: RequestContext; readonly transfer: Route },
  { login, voucherFor, random, log }: LinkRoutesOptions,
): Promise<void> {
  const forwardedFor = addressOf(context.request);
  // The visitor has gone.
  if (forwardedFor === undefined) return;
  const connection = new Connection({
    endpoints: login.endpoints,
    login: { ...login, key: { accessKey, secretKey } },
    forwardedFor,
    addressVoucher: voucherFor(context.request),
    clock: context.clock,
    random,
    log,
  });
  // Only the link names the file, so that a visitor cannot ask for another one, or for an older version.
  const query = new Query(new URL(`http://localhost/?${new URLSearchParams({ bucket, path }).toString()}`));
  try {
    await transfer({ ...context, query, client: () => connection.client() });
  } catch (thrown) {
    throw QuorumError.from(thrown).code === "permission_denied" ? withdrawn() : thrown;
  } finally {
    await connection.close();
  }
}

function withdrawn(): Refusal {
  return refusal("the access key that made this link has changed, or may not do this; ask for a new link");
}

function refusal(message: string): Refusal {
  return new Refusal(403, "permission_denied", message);
}
