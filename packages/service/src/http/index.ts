export { askGateway, type GatewayFault } from "./adapters/ask-gateway.js";
export {
  closeServer,
  type HttpLimits,
  httpLimitsDefault,
  type HttpServing,
  serveHttp,
  type ServeHttpOptions,
} from "./adapters/serve-http.js";
export { type SortedConnections, sortConnections } from "./adapters/sort-connections.js";
export { Fields, piecesOf, readJson } from "./body.js";
export { claimedClientsOf, isDirectFromLoopback, isLoopback } from "./own-host.js";
export { isEncrypted, allowsPlaintextDefault, type PlaintextRequest } from "./plaintext.js";
export { parsePortOrOff } from "./port-setting.js";
export { claimedAddressesIn, isProxied } from "./proxy-headers.js";
export { Query } from "./query.js";
export { Refusal } from "./refusal.js";
export { httpStatusOf, sendError, sendJson } from "./replies.js";
export { healthRoute, type HttpHandler, metricsRoute } from "./routes.js";
export { answerScrape, type ScraperCheck } from "./scrape.js";
export { SharedCheck } from "./shared-check.js";
export { parseGatewayUrl } from "./gateway-url.js";
