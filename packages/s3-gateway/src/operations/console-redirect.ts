import { isEncrypted } from "@quorumfs/service/http";
import type { Incoming, Responder } from "./responder.js";

/** Sends a person who has opened the S3 port in a browser to the console. @returns undefined for any other request */
export function consoleRedirect({ exchange: { request }, head }: Incoming, consoleUrl: string): Responder | undefined {
  const { accept = "", authorization, host = "", "user-agent": agent = "" } = head.headers;
  const isBrowser = accept.includes("text/html") && agent.startsWith("Mozilla/");
  if (!isBrowser || head.method !== "GET" || head.query.length > 0 || authorization !== undefined) return undefined;
  let location = consoleUrl;
  if (consoleUrl.startsWith(":")) {
    const [, name, port] = /^([\w.-]+|\[[\da-f:.]+\]):(\d+)$/i.exec(host) ?? [];
    // Behind a proxy or another published port, the console's port is unknown.
    if (Number(port) !== request.socket.localPort) return undefined;
    location = `${isEncrypted(request) ? "https" : "http"}://${name}${consoleUrl}/`;
  }
  return { operation: "ConsoleRedirect", answer: () => ({ status: 307, headers: { Location: location } }) };
}
