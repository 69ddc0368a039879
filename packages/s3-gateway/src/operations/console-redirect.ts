import { isEncrypted } from "@quorumfs/service/http";
import type { Incoming, Responder } from "./responder.js";

/** Sends a person who has opened the S3 port in a browser to the console. @returns undefined for any other request */
export function consoleRedirect({ exchange: { request }, head }: Incoming, consoleUrl: string): Responder | undefined {
  const { accept = "", authorization, host = "", "user-agent": agent = "" } = head.headers;
  const isBrowser = accept.includes("text/html") && agent.startsWith("Mozilla/");
  if (!isBrowser || head.method !== "GET" || head.query.length > 0 || authorization !== undefined) return undefined;
  let location = consoleUrl;
  if (consoleUrl.startsWith(":")) {
    const [scheme, usualPort] = isEncrypted(request) ? ["https", 443] : ["http", 80];
    const [, name, port = usualPort] = /^([\w.-]+|\[[\da-f:.]+\])(?::(\d+))?$/i.exec(host) ?? [];
    // Behind a proxy or another published port, the console's port is unknown.
    if (name === undefined || Number(port) !== request.socket.localPort) return undefined;
    location = `${scheme}://${name}${consoleUrl}/`;
  }
  return { operation: "ConsoleRedirect", answer: () => ({ status: 307, headers: { Location: location } }) };
}
