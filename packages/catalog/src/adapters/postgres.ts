import { setMaxListeners } from "node:events";
import { QuorumError, Semaphore } from "@quorumfs/core";
import pg from "pg";
import type { Database, Query } from "../database.js";
import { leavesSessionUsable, postgresError } from "./postgres-error.js";
import { connectToPrimary } from "./postgres-primary.js";
import { type PostgresServer, serversOf } from "./postgres-url.js";

// A statement that runs longer than this triggers a failover check. Nearly all finish sooner.
const failoverCheckMs = 5000;
// A process id alone could also belong to a session on another server.
const sessionIdSql = "pid || ' ' || extract(epoch FROM backend_start)";

// Keepalives release the lock if the catalog's machine disappears. The planner is steered to indexes, because a table
// can grow faster than its statistics are updated.
const sessionSettings = `
  SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;
  SET enable_seqscan = off; SET jit = off; SET timezone = 'UTC'`;

/**
 * Connects to the server in the URL that accepts writes. Each call reads the certificates anew.
 *
 * @throws QuorumError `invalid_argument`, `unavailable`, `permission_denied`, `not_found` (no such database)
 */
export async function connectPostgres(url: string): Promise<Database> {
  const servers = serversOf(url, process.env);
  const client = await connectToPrimary(servers);
  const ended = new AbortController();
  setMaxListeners(0, ended.signal);
  client.on("error", (error) => ended.abort(postgresError(error)));
  client.setTypeParser(pg.types.builtins.INT8, Number);

  let sessionId: string | undefined;
  const closeAfterFailover = async (): Promise<void> => {
    if (sessionId === undefined || !(await hasFailedOver(servers, sessionId))) return;
    ended.abort(postgresError(new Error("the server does not answer, and another one has become the primary")));
    await client.end();
  };
  const run: Query = async <Row extends object>(text: string, values: readonly unknown[] = []) => {
    const failoverCheck = setInterval(() => void closeAfterFailover(), failoverCheckMs);
    try {
      return (await client.query<Row>(text, [...values])).rows;
    } catch (thrown) {
      if (!leavesSessionUsable(thrown)) ended.abort(postgresError(thrown));
      throw postgresError(thrown);
    } finally {
      clearInterval(failoverCheck);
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
    await client.query(sessionSettings);
    const ownSessionQuery = `SELECT ${sessionIdSql} AS id FROM pg_stat_activity WHERE pid = pg_backend_pid()`;
    // A server may hide this view from ordinary roles. Then only the statement timeout detects a failover.
    sessionId = (await client.query<{ id: string }>(ownSessionQuery).catch(() => undefined))?.rows[0]?.id;
  } catch (thrown) {
    await close();
    throw postgresError(thrown);
  }
  const mutex = new Semaphore({ unitsMax: 1 });
  return {
    query: (text, values) => mutex.run(() => run(text, values)),
    transaction: (work) => mutex.run(() => transaction(work)),
    ended: ended.signal,
    close,
  };
}

/**
 * Detects a failover. A server that loses power or its network does not close its connections, so a statement sent to
 * it just looks slow. This opens a second connection and checks whether the primary still has our session.
 */
async function hasFailedOver(servers: readonly PostgresServer[], sessionId: string): Promise<boolean> {
  let client: pg.Client | undefined;
  try {
    client = await connectToPrimary(servers);
    return (await client.query(`SELECT FROM pg_stat_activity WHERE ${sessionIdSql} = $1`, [sessionId])).rowCount === 0;
  } catch {
    // No other server is reachable.
    return false;
  } finally {
    void client?.end();
  }
}
