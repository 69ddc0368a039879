/** The requests that run during an upgrade. */
import { createCipheriv, hash } from "node:crypto";
import { once } from "node:events";
import { request } from "node:https";
import { buffer } from "node:stream/consumers";
import aws4 from "aws4";
import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "./wait-until.js";

/** Inline, one small chunk, and two chunks. */
export const sizes = [1_000, 200_000, 4 * 2 ** 20 + 1_000];
// Limits the data that a slow upgrade piles up.
const roundPauseMs = 500;
const patienceMs = 300_000;

/** Each client writes new files of all sizes, and reads those of all clients. */
export class Load {
  clients = new Map();
  files = [];
  failures = [];
  readonly #rounds = new Map();
  readonly #loops: Promise<void>[] = [];
  readonly #largeEvery: number;
  #isStopped = false;

  /** @param largeEvery only one in so many rounds writes the largest size, which takes most of the work */
  constructor({ largeEvery = 1 } = {}) {
    this.#largeEvery = largeEvery;
  }

  /** Also after {@link stop}. */
  add(name, client) {
    this.#isStopped = false;
    this.clients.set(name, client);
    this.#rounds.set(name, 0);
    this.#loops.push(this.#loop(name, client));
  }

  /** Resolves when each client has begun and completed another round. */
  async progress() {
    const before = [...this.#rounds];
    await waitUntil(
      "every client has completed a round",
      async () => {
        return before.every(([name, rounds]) => this.#rounds.get(name) >= rounds + 2);
      },
      patienceMs,
    );
  }

  /** Reads every file that was acknowledged, through each client. */
  async checkAll() {
    for (const [name, client] of this.clients) {
      for (const file of this.files) await check(client, file).catch((error) => this.fail(name, error));
    }
  }

  fail(name, error) {
    this.failures.push(`${name}: ${error.code ?? ""} ${error.message}`);
  }

  async stop() {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    this.#rounds.clear();
  }

  async #loop(name, client) {
    for (let round = 1; !this.#isStopped; round += 1) {
      for (const size of (round - 1) % this.#largeEvery === 0 ? sizes : sizes.slice(0, -1)) {
        const file = { path: `files/${name}/${round}-${size}`, size };
        try {
          await client.put(file.path, contentOf(file));
          this.files.push(file);
          await check(client, this.files[Math.floor(Math.random() * this.files.length)]);
        } catch (error) {
          this.fail(name, error);
        }
      }
      this.#rounds.set(name, round);
      await sleep(roundPauseMs);
    }
  }
}

/** Random bytes that depend only on the path. */
export function contentOf({ path, size }) {
  return createCipheriv("aes-256-ctr", hash("sha256", path, "buffer"), Buffer.alloc(16)).update(Buffer.alloc(size));
}

async function check(client, file) {
  if (!contentOf(file).equals(await client.get(file.path))) throw new Error(`${file.path} has the wrong content`);
  if (client.isListed && !(await client.isListed(file.path))) throw new Error(`${file.path} is not listed`);
}

export function throughSdk(client) {
  return {
    put: (path, content) => client.put(path, content),
    get: async (path) => (await client.get(path)).content,
    // New DataNodes fetch such a short page from each other with a request that old ones do not know.
    async isListed(path) {
      const prefix = path.slice("files/".length);
      for await (const entry of client.list("files", { prefix, pageSize: 1 })) return entry.path === prefix;
      return false;
    },
  };
}

/** Does not retry, so every error of the gateway counts. */
export function throughGateway(address, { key, authority }) {
  const [hostname, port] = address.split(":");
  const send = async (method, path, body) => {
    const headers = { "Content-Type": "application/octet-stream" };
    const signed = aws4.sign(
      { service: "s3", region: "us-east-1", hostname, port, method, path: `/${path}`, headers, body },
      { accessKeyId: key.accessKey, secretAccessKey: key.secretKey },
    );
    const [response] = await once(request({ ...signed, ca: authority, agent: false }).end(body), "response");
    const content = await buffer(response);
    if (response.statusCode !== 200) throw new Error(`${method} ${path}: ${response.statusCode} ${content.toString()}`);
    return content;
  };
  return { put: (path, content) => send("PUT", path, content), get: (path) => send("GET", path, undefined) };
}
