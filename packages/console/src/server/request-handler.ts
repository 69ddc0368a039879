/**
 * The entry point for every console request: authenticates, routes, sets the security headers, and formats errors.
 * `serveHttp` has already rejected foreign hosts, foreign origins and oversized requests.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { type Clock, type Log, QuorumError, type Sharer, Shares, strangerAt, unlessThrown } from "@quorumfs/core";
import { type HttpHandler, httpStatusOf, Query, Refusal, sendError } from "@quorumfs/service/http";
import type { NamedKeys } from "../files/named-keys.js";
import type { RequestContext, Route, Routes } from "../routes/route.js";
import type { Viewer } from "../viewer.js";
import type { Authentication, BrowserSession } from "./authentication.js";
import { requireOwner } from "./owner.js";
import type { Page } from "./page.js";
import { sendCompressed, sendSentence, setSecurityHeaders } from "./replies.js";

/** Far more concurrent requests than people make. Transfers and event streams count for as long as they run. */
const requestsMax = 400;
/** How long a browser that is still uploading gets to notice the response. */
const lingerMs = 5_000;

/** Required on requests that change something. */
const changeHeader = "x-quorumfs-console";

export interface RequestHandlerOptions {
  readonly authentication: Authentication;
  /** Whether the API serves only this process's user. */
  readonly isOwnerOnly: boolean;
  readonly page: Page;
  /** Below `/api/`. */
  readonly routes: Routes;
  /** The `routes` that need no login. */
  readonly openRoutes: ReadonlySet<string>;
  /** Public routes outside `/api/`, such as `GET /metrics`. */
  readonly publicRoutes: Routes;
  readonly namedKeys: NamedKeys;
  readonly clock: Clock;
  readonly log: Log;
}

export function requestHandler(options: RequestHandlerOptions): HttpHandler {
  const requests = new Shares(requestsMax);
  return async (request, response, url) => {
    setSecurityHeaders(response);
    const sharer = options.authentication.sessionOf(request)?.sharer ?? strangerAt(request.socket.remoteAddress);
    const release = requests.tryTake(sharer);
    const disconnected = new AbortController();
    response.once("close", () => {
      release?.();
      disconnected.abort();
    });
    try {
      if (!release) throw new Refusal(429, "resource_exhausted", "too many requests at once; try again in a moment");
      await dispatch({ ...options, request, response, url, sharer, signal: disconnected.signal });
    } catch (thrown) {
      sendFailure(options, request, response, QuorumError.from(thrown));
    } finally {
      discardRemainingBody(request, response, options.clock);
    }
  };
}

interface IncomingRequest extends RequestHandlerOptions {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly url: URL;
  readonly sharer: Sharer;
  readonly signal: AbortSignal;
}

async function dispatch(incoming: IncomingRequest): Promise<void> {
  const { authentication, page, namedKeys, clock, request, response, url, sharer, signal } = incoming;
  const method = request.method ?? "";
  const { pathname } = url;
  const isApi = pathname.startsWith("/api/");
  const match = routeOf(isApi ? incoming.routes : incoming.publicRoutes, method, pathname);
  if (!match && !isApi) return page.serve(request, response, decodePath(pathname));
  if (isApi) requireSameOrigin(method, request.headers);
  if (isApi && incoming.isOwnerOnly) await requireOwner(request.socket);
  const isOpen = !isApi || (match !== undefined && incoming.openRoutes.has(match.key));
  // Logging in or out must work even if the earlier login cannot be checked.
  if (isApi && (!isOpen || method === "GET")) await authentication.resume?.(request, signal);
  // The response of a browser that has left meanwhile would never release its session's connection.
  if (signal.aborted) return;
  // Public routes never get a session, so they cannot reveal anything that needs a login.
  const session = isApi ? authentication.sessionOf(request) : undefined;
  if (!isOpen && !session) throw loginRequiredError(authentication);
  if (!match) throw noRouteError(incoming.routes, pathname);
  const viewer = (): Viewer => {
    if (session) return session.viewer;
    throw loginRequiredError(authentication);
  };
  const client = async () => viewer().connection.client();
  const query = new Query(url);
  const context: RequestContext = { request, response, query, namedKeys, clock, signal, sharer, viewer, client };
  const body = await (session
    ? withinSession(session, { isOpen, response }, () => match.route(context))
    : match.route(context));
  if (body !== undefined) await sendCompressed(request, response, body);
  else if (response.statusCode === 204) response.end();
}

/** Runs a handler within a session. When the session ends, its transfers and streams are cut off. */
async function withinSession(
  session: BrowserSession,
  { isOpen, response }: { readonly isOpen: boolean; readonly response: ServerResponse },
  runRoute: () => Promise<unknown>,
): Promise<unknown> {
  const held = session.viewer.connection.acquire();
  // A logout must still get its response.
  const removeEndListener = isOpen ? () => undefined : session.onEnd(() => response.destroy());
  response.once("close", () => {
    removeEndListener();
    held[Symbol.dispose]();
  });
  try {
    return await runRoute();
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "permission_denied") throw thrown;
    // Either the access key lacks this right, or it is no longer valid at all.
    removeEndListener();
    if (await session.recheck()) throw thrown;
    const reason = session.isPerson ? "the session has ended" : "the access key was disabled, revoked or replaced";
    throw new Refusal(401, "permission_denied", `${reason}; log in again`);
  }
}

function loginRequiredError({ needs }: Authentication): Refusal {
  const message =
    needs === "key"
      ? "this console requires an access key: log in first"
      : "this console requires a token: log in, or send it as a Bearer token";
  return new Refusal(401, "permission_denied", message);
}

function routeOf(routes: Routes, method: string, path: string): { key: string; route: Route } | undefined {
  const key = `${method === "HEAD" ? "GET" : method} ${path}`;
  const route = Object.hasOwn(routes, key) ? routes[key] : undefined;
  return route && { key, route };
}

function noRouteError(routes: Routes, path: string): Refusal {
  const routesForPath = Object.keys(routes).filter((key) => key.endsWith(` ${path}`));
  if (routesForPath.length === 0) return new Refusal(404, "not_found", "the API has no such path");
  const methods = routesForPath.map((key) => key.slice(0, key.indexOf(" "))).join(", ");
  return new Refusal(405, "invalid_argument", `${path} accepts only ${methods}`);
}

/** Returns a malformed path unchanged; it then matches no file. */
function decodePath(path: string): string {
  return unlessThrown(() => decodeURIComponent(path)) ?? path;
}

function sendFailure(
  options: RequestHandlerOptions,
  request: IncomingMessage,
  response: ServerResponse,
  error: QuorumError,
): void {
  // The client has disconnected: it needs no answer, and errors that this caused are not faults.
  if (response.destroyed) return;
  const { method } = request;
  // A share link is a secret.
  const url = request.url?.replace(/\blink=.*/, "link=");
  if (error.code === "internal")
    options.log.error("console.request-failed", { method, url: url?.slice(0, 200), error });
  // Drop the content headers that the route has set; they do not apply to the error.
  if (!response.headersSent) {
    for (const name of ["Content-Length", "Content-Disposition", "Content-Encoding", "Content-Range", "ETag"]) {
      response.removeHeader(name);
    }
    if (error instanceof Refusal && error.status === 401 && options.authentication.needs === "token")
      response.setHeader("WWW-Authenticate", "Bearer");
  }
  const status = error instanceof Refusal ? error.status : httpStatusOf(error.code);
  // A browser that follows a link shows the answer itself.
  if (request.headers.accept?.startsWith("text/html") && !response.headersSent) sendSentence(response, error, status);
  else sendError(response, error, status);
}

/**
 * Discards the rest of an upload that was answered early. Closing the connection immediately could make the client lose
 * the response, so keep reading for a moment.
 */
function discardRemainingBody(request: IncomingMessage, response: ServerResponse, clock: Clock): void {
  if (request.complete || request.destroyed || !response.writableEnded) return;
  request.resume();
  const cancel = clock.after(lingerMs, () => request.destroy());
  request.once("close", cancel);
}

/**
 * Protects against cross-site request forgery: rejects requests from other sites' pages, and changes that an HTML form
 * could have sent. Another site cannot add our header, since the console grants no CORS preflight.
 *
 * @throws Refusal 403
 */
function requireSameOrigin(method: string, headers: IncomingHttpHeaders): void {
  // Browsers treat another port on this machine as the same site, so require the same origin.
  const fetchSite = headers["sec-fetch-site"];
  if (fetchSite !== undefined && fetchSite !== "same-origin" && fetchSite !== "none") {
    throw new Refusal(403, "permission_denied", "the request comes from a page on another site");
  }
  if (method === "GET" || method === "HEAD" || headers[changeHeader] !== undefined) return;
  throw new Refusal(
    403,
    "permission_denied",
    "requests that change something must have the header X-QuorumFS-Console: 1",
  );
}
