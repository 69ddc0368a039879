import { setMaxListeners } from "node:events";
import { type ErrorCode, invalidArgument, QuorumError, Semaphore } from "@quorumfs/core";
import pg from "pg";
import type { Database, Query } from "../database.js";

const connectTimeoutMs = 10_000;
// Counting the files of a very large bucket takes longest.
const queryTimeoutMs = 10 * 60_000;

// Keepalives free the lock of a machine that has vanished. Every statement here is meant to use an index, also while a
// table grows faster than its statistics.
const sessionSettings = `
  SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;
  SET enable_seqscan = off; SET jit = off; SET timezone = 'UTC'`;

/** By SQLSTATE. Anything else may pass, so it counts as `unavailable`. */
const errorCodes: Readonly<Record<string, ErrorCode>> = {
  "28000": "permission_denied",
  "28P01": "permission_denied",
  "42501": "permission_denied",
  "3D000": "not_found",
  "42P07": "precondition_failed",
};

/** @throws QuorumError `invalid_argument`, `unavailable`, `permission_denied`, `not_found` (no such database) */
export async function connectPostgres(url: string): Promise<Database> {
  const client = clientFor(url);
  const ended = new AbortController();
  setMaxListeners(0, ended.signal);
  client.on("error", (error) => ended.abort(postgresError(error)));
  client.setTypeParser(pg.types.builtins.INT8, Number);

  const run: Query = async <Row extends object>(text: string, values: readonly unknown[] = []) => {
    try {
      return (await client.query<Row>(text, [...values])).rows;
    } catch (thrown) {
      // Unless the server itself has answered, nobody knows what state the connection is in.
      if (!(thrown instanceof pg.DatabaseError)) ended.abort(postgresError(thrown));
      throw postgresError(thrown);
    }
  };
  const transaction: Database["transaction"] = async (work) => {
    await run("BEGIN");
    try {
      const result = await work(run);
      await run("COMMIT");
      return result;
    } catch (error) {
      await run("ROLLBACK").catch(() => undefined);
      throw error;
    }
  };
  const close = async (): Promise<void> => {
    ended.abort(new QuorumError({ code: "cancelled", message: "the connection to PostgreSQL was closed" }));
    await client.end();
  };

  try {
    await client.connect();
    await client.query(sessionSettings);
  } catch (thrown) {
    await close();
    throw postgresError(thrown);
  }
  const turns = new Semaphore({ unitsMax: 1 });
  return {
    query: (text, values) => turns.run(() => run(text, values)),
    transaction: (work) => turns.run(() => transaction(work)),
    ended: ended.signal,
    close,
  };
}

function clientFor(connectionString: string): pg.Client {
  try {
    return new pg.Client({
      connectionString,
      application_name: "quorumfs-catalog",
      connectionTimeoutMillis: connectTimeoutMs,
      query_timeout: queryTimeoutMs,
      keepAlive: true,
      keepAliveInitialDelayMillis: connectTimeoutMs,
    });
  } catch (thrown) {
    throw invalidArgument(`--postgres cannot be used: ${QuorumError.from(thrown).message}`);
  }
}

function postgresError(cause: unknown): QuorumError {
  const code = (cause instanceof pg.DatabaseError && errorCodes[cause.code ?? ""]) || "unavailable";
  const reason: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
  return new QuorumError({ code, message: `PostgreSQL: ${QuorumError.from(reason).message}`, cause });
}
