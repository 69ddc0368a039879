import { invalidArgument, QuorumError } from "@quorumfs/core";
import pg from "pg";
import { postgresError } from "./postgres-error.js";
import type { PostgresServer } from "./postgres-url.js";

// Long enough for the slowest query, which counts the files of a very large bucket.
const queryTimeoutMs = 10 * 60_000;
const keepAliveMs = 10_000;

/**
 * Connects to the first server that accepts writes.
 *
 * @throws QuorumError `unavailable`, with the reason for each server; `invalid_argument`, `permission_denied`,
 * `not_found`
 */
export async function connectToPrimary(servers: readonly PostgresServer[]): Promise<pg.Client> {
  const reasons: string[] = [];
  for (const server of servers) {
    try {
      return await connectIfWritable(server);
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (!error.retryable) throw error;
      reasons.push(`${error.message} (${server.name})`);
    }
  }
  throw new QuorumError({ code: "unavailable", message: reasons.join("; ") });
}

/** A standby also grants the advisory lock and shows the tables, so ask explicitly whether the server is writable. */
async function connectIfWritable(server: PostgresServer): Promise<pg.Client> {
  const client = await connect(server);
  try {
    const { rows } = await client.query<{ transaction_read_only: string }>("SHOW transaction_read_only");
    if (rows[0]?.transaction_read_only === "off") return client;
    throw new Error("the server is a standby, or read-only");
  } catch (thrown) {
    await client.end();
    throw postgresError(thrown);
  }
}

async function connect({ url, transports, sslNegotiation, connectTimeoutMs }: PostgresServer): Promise<pg.Client> {
  const deadlineMs = performance.now() + connectTimeoutMs;
  const failures: unknown[] = [];
  for (const ssl of transports) {
    const timeoutMs = deadlineMs - performance.now();
    if (timeoutMs < 1) break;
    const client = clientFor({
      connectionString: url,
      ssl,
      sslnegotiation: ssl ? sslNegotiation : "postgres",
      connectionTimeoutMillis: timeoutMs === Infinity ? 0 : timeoutMs,
    });
    // Without a listener, this event would end the process. The running statement gets the same error anyway.
    client.on("error", () => undefined);
    try {
      await client.connect();
      return client;
    } catch (thrown) {
      failures.push(thrown);
      await client.end();
    }
  }
  // Prefer an error from the server, such as a wrong password, to one about missing TLS.
  throw postgresError(failures.find((failure) => failure instanceof pg.DatabaseError) ?? failures.at(-1));
}

function clientFor(config: pg.ClientConfig): pg.Client {
  try {
    return new pg.Client({
      ...config,
      application_name: "quorumfs-catalog",
      query_timeout: queryTimeoutMs,
      keepAlive: true,
      keepAliveInitialDelayMillis: keepAliveMs,
    });
  } catch (thrown) {
    throw invalidArgument(`--postgres cannot be used: ${QuorumError.from(thrown).message}`);
  }
}
