import type { Request } from "../0.9.0/routes.js";
import { type ObjectShape, type Shape, shapeOf } from "./shape.js";

function send([route, headers, body]: Request, consoleUrl: string): Promise<Response> {
  const [method = "", path = ""] = route.split(" ");
  const isJson = typeof body === "object";
  return fetch(`${consoleUrl}${path}`, {
    method,
    headers: { "X-QuorumFS-Console": "1", ...(isJson && { "Content-Type": "application/json" }), ...headers },
    ...(body !== undefined && { body: isJson ? JSON.stringify(body) : body }),
  });
}

/** Sends a request to the console, and returns the shape of the answer. */
export async function answerTo(request: Request, consoleUrl: string): Promise<Shape> {
  const response = await send(request, consoleUrl);
  const type = response.headers.get("content-type")?.replace(/;.*/, "") ?? "none";
  return { status: String(response.status), type, body: await bodyOf(response, type) };
}

/** Logs in to the console. @returns the headers for further requests */
export async function sessionAt(consoleUrl: string, key: object): Promise<Readonly<Record<string, string>>> {
  const { headers } = await send(["POST /api/login", {}, key], consoleUrl);
  return { Cookie: headers.get("set-cookie").replace(/;.*/, "") };
}

async function bodyOf(response: Response, type: string): Promise<Shape> {
  if (type === "text/event-stream") return eventsOf(response);
  const text = await response.text();
  return type === "application/json" ? shapeOf(JSON.parse(text)) : "text";
}

const events = ["nodes", "layout", "workload", "events", "history", "sample"];

/** Each kind of event once, by its name. */
async function eventsOf(response: Response): Promise<Shape> {
  const found = new Map<string, Shape>();
  const decoder = new TextDecoder();
  let text = "";
  for await (const bytes of response.body as AsyncIterable<Uint8Array>) {
    text += decoder.decode(bytes, { stream: true });
    const blocks = text.split("\n\n");
    text = blocks.pop() ?? "";
    for (const block of blocks) {
      const name = /^event: ?(.*)$/m.exec(block)?.[1];
      const data = /^data: ?(.*)$/m.exec(block)?.[1];
      if (name !== undefined && data !== undefined) found.set(name, shapeOf(JSON.parse(data)));
    }
    if (events.every((name) => found.has(name))) break;
  }
  return Object.fromEntries(found);
}

/** The metrics of a page in Prometheus's form, each with its type. */
export async function metricsAt(url: string, path = "/metrics"): Promise<ObjectShape> {
  const text = await (await fetch(url + path)).text();
  return Object.fromEntries(
    [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name = "", type = ""]) => [name, type]),
  );
}
