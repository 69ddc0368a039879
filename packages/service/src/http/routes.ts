import type { IncomingMessage, ServerResponse } from "node:http";
import { type Metrics, metricsText } from "../metrics/metrics.js";
import { sendJson } from "./replies.js";
import { answerScrape, type ScraperCheck } from "./scrape.js";

/**
 * Handles one request. Anything it throws is sent as an error response.
 *
 * @param url the requested URL, with a placeholder host
 */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse, url: URL) => void | Promise<void>;

/** For `/metrics`, in Prometheus' text format. */
export function metricsRoute(registries: () => readonly Metrics[], check?: ScraperCheck): HttpHandler {
  return async (request, response) => answerScrape(request, response, { page: await metricsText(registries()), check });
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
