import type { IncomingMessage, ServerResponse } from "node:http";
import { type Metrics, metricsText } from "../metrics/metrics.js";
import { sendJson } from "./replies.js";

/**
 * Handles one request. Anything it throws is sent as an error response.
 *
 * @param url the requested URL, with a placeholder host
 */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse, url: URL) => void | Promise<void>;

/** For `/metrics`, in Prometheus' text format. */
export function metricsRoute(registries: () => readonly Metrics[]): HttpHandler {
  return async (_request, response) => {
    const text = await metricsText(registries());
    response.writeHead(200, { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" });
    response.end(text);
  };
}

/**
 * The handler for `/healthz`. It sends the status as JSON, with code 200 while that is `serving`, and 503 otherwise.
 */
export function healthRoute(status: () => "starting" | "serving" | "closing"): HttpHandler {
  return (_request, response) => {
    const currentStatus = status();
    sendJson(response, { status: currentStatus }, currentStatus === "serving" ? 200 : 503);
  };
}
