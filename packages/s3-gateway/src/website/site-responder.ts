/**
 * Answers a website's visitor. Each file is fetched with an anonymous S3 request that is made up here, so a site shows
 * exactly what everybody may read, under the same limits and audit. The visitor's query and credentials never reach it.
 */
import { STATUS_CODES } from "node:http";
import type { FileInfo } from "@quorumfs/client";
import type { WebsiteRedirect, WebsiteSettings } from "@quorumfs/core";
import { contentTypeOfName } from "@quorumfs/platform";
import { isEncrypted } from "@quorumfs/service/http";
import { type Address, checkKey } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import { clientOriginOf } from "../http/client-origin.js";
import { decodePercent, type RequestHead } from "../http/request-head.js";
import { text } from "../http/xml.js";
import { contentTypeDefault } from "../objects/metadata.js";
import type { GatewayContext } from "../operations/call.js";
import type { Incoming, Responder } from "../operations/responder.js";
import { S3Error } from "../s3-error.js";
import { redirectOf } from "./object-redirect.js";

const passedHeaders = ["range", "if-range", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since"];

interface Site {
  readonly bucket: string;
  readonly context: GatewayContext;
  readonly s3Responder: (incoming: Incoming, address: Address) => Responder;
}

type Read = Partial<Pick<RequestHead, "method" | "headers">> & Pick<Incoming, "checkFile">;

export class SiteResponder implements Responder {
  readonly operation = "Website";
  readonly errorAnswer = errorPage;
  readonly #incoming: Incoming;
  readonly #site: Site;
  #lastRead: Responder | undefined;

  constructor(incoming: Incoming, site: Site) {
    this.#incoming = incoming;
    this.#site = site;
  }

  async answer(): Promise<Answer> {
    const { method, path: encodedPath } = this.#incoming.head;
    const website = await this.#settings();
    if (method !== "GET" && method !== "HEAD") {
      throw new S3Error("MethodNotAllowed", "A website can only be read.", { headers: { Allow: "GET, HEAD" } });
    }
    if (!encodedPath.startsWith("/")) throw new S3Error("InvalidURI", "The path must begin with a slash.");
    const path = decodePercent(encodedPath.slice(1));
    const rule = website.redirectAll ?? ruleFor(website, path);
    if (rule) return this.#redirect(rule, path);
    const page = await this.#page(website, path);
    if (!(page instanceof S3Error)) return page;
    const errorRule = ruleFor(website, path, page.status);
    if (errorRule) return this.#redirect(errorRule, path);
    const document = website.error && isMissingOrPrivate(page) ? await this.#errorDocument(website.error) : page;
    if (document instanceof S3Error) throw page;
    // These would describe the file that was asked for.
    const headers = { ...document.headers, ETag: undefined, "Last-Modified": undefined, "Accept-Ranges": undefined };
    return { ...document, status: page.status, headers };
  }

  ended(): void {
    this.#lastRead?.ended?.();
    this.#lastRead = undefined;
  }

  /** Strangers cannot tell a bucket that is no website from one that does not exist. */
  async #settings(): Promise<WebsiteSettings> {
    const { buckets, settings } = this.#site.context;
    const bucket = buckets.find(this.#site.bucket);
    const website = bucket && (await settings.of(bucket)).settings.website;
    if (!website) throw new S3Error("NoSuchWebsiteConfiguration", "There is no website under this host name.");
    return website;
  }

  /** The file at this path, the index of the folder, or a redirect that adds the folder's missing slash. */
  async #page({ index }: WebsiteSettings, path: string): Promise<Answer | S3Error> {
    const isFolder = path === "" || path.endsWith("/");
    const headers = Object.fromEntries(
      Object.entries(this.#incoming.head.headers).filter(([name]) => passedHeaders.includes(name)),
    );
    const page = await this.#read(isFolder ? `${path}${index}` : path, { headers, checkFile: followRedirect });
    if (!(page instanceof S3Error)) return page;
    // Only this read is the visitor's own, so only its refusal is audited.
    this.#lastRead?.failed?.(page);
    if (isFolder || !isMissingOrPrivate(page)) return page;
    const folder = await this.#read(`${path}/${index}`, { method: "HEAD" });
    if (folder instanceof S3Error) return folder.status >= 500 ? folder : page;
    return this.#redirect({ status: 302 }, `${path}/`);
  }

  /** People write it like the path of a URL, but a key can begin with a slash too. */
  async #errorDocument(key: string): Promise<Answer | S3Error> {
    const document = await this.#read(key);
    return document instanceof S3Error && /^\/./.test(key) ? this.#read(key.slice(1)) : document;
  }

  async #read(key: string, { checkFile, ...request }: Read = {}): Promise<Answer | S3Error> {
    const { bucket, s3Responder } = this.#site;
    const head = { ...this.#incoming.head, query: [], rawQuery: "", headers: {}, rawHeaders: [], ...request };
    this.ended();
    try {
      this.#lastRead = s3Responder(
        { ...this.#incoming, head, checkFile },
        { bucket, key: checkKey(key), isBucketInHost: true },
      );
      const answer = await this.#lastRead.answer();
      // A browser would save a page that was stored without a type, instead of showing it.
      const type = answer.headers?.["Content-Type"] === contentTypeDefault && contentTypeOfName(key);
      return type ? { ...answer, headers: { ...answer.headers, "Content-Type": type } } : answer;
    } catch (thrown) {
      return S3Error.from(thrown);
    }
  }

  #redirect(rule: WebsiteRedirect, path: string): Answer {
    const { head, exchange } = this.#incoming;
    const { protocol, host, status = 301 } = rule;
    const scheme = protocol ?? clientOriginOf(head, isEncrypted(exchange.request)).split(":")[0];
    const origin = protocol || host ? `${scheme}://${host ?? head.headers["host"]}` : "";
    // After two slashes, a browser would take the visitor's path for a host.
    const target = targetOf(rule, path).replace(/^\//, "%2F");
    const query = head.rawQuery === "" || /[?#]/.test(target) ? "" : `?${head.rawQuery}`;
    return { status, headers: { Location: `${origin}/${target}${query}` } };
  }
}

function ruleFor({ redirects }: WebsiteSettings, path: string, status?: number): WebsiteRedirect | undefined {
  return redirects?.find(({ prefix = "", onStatus }) => onStatus === status && path.startsWith(prefix));
}

/** A `?` or `#` in the rule keeps its meaning in a URL. One in the visitor's path is part of a file's name. */
function targetOf({ prefix = "", toPath, toPrefix }: WebsiteRedirect, path: string): string {
  const ofRule = encodeURI(toPath ?? toPrefix ?? "").replace(/^\//, "");
  if (toPath !== undefined) return ofRule;
  const rest = toPrefix === undefined ? path : path.slice(prefix.length);
  return ofRule + encodeURI(rest).replaceAll(/[?#]/g, encodeURIComponent);
}

function followRedirect(file: FileInfo): void {
  const Location = redirectOf(file);
  if (Location) throw new S3Error("PermanentRedirect", "The page has moved.", { headers: { Location } });
}

function isMissingOrPrivate({ status }: S3Error): boolean {
  return status === 403 || status === 404;
}

function errorPage({ status, code, message, headers }: S3Error, { requestId }: { readonly requestId: string }): Answer {
  if (status < 400) return { status, headers };
  const title = `${status} ${STATUS_CODES[status]}`;
  const facts = [`Code: ${code}`, `Message: ${message}`, `RequestId: ${requestId}`].map((fact) => text("li", fact));
  return {
    status,
    headers: { ...headers, "Content-Type": "text/html; charset=utf-8" },
    body: `<!doctype html>\n${text("title", title)}${text("h1", title)}<ul>${facts.join("")}</ul>\n`,
  };
}
