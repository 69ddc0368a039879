/**
 * The catalog's main loop: connect to PostgreSQL, become its only writer, sync, and begin again if the connection ends.
 */
import { BackOff, pause, QuorumError, refused } from "@quorumfs/core";
import { ClusterSync } from "./cluster-sync.js";
import type { Database } from "./database.js";
import { openSchema, tryLock } from "./schema.js";
import { retryBackOff, type SyncContext } from "./context.js";

export interface CatalogOptions extends Omit<SyncContext, "database"> {
  readonly connectDatabase: () => Promise<Database>;
  /** Called whenever this process has become the writer, and the tables exist. */
  readonly onWriting: () => void;
}

const lockPollMs = 1000;

/**
 * Runs until `signal` is aborted or, with `once`, until the tables are up to date. It waits out any outage.
 *
 * @throws QuorumError for errors that need an operator, such as a wrong password; with `once`, for any failure
 */
export async function runCatalog(options: CatalogOptions): Promise<void> {
  const { config, fs, signal, clock, random, log } = options;
  const { clusterId } = await fs.status({ signal });
  // Check that the buckets exist: a mistyped name would delete the rows of the intended bucket.
  for (const name of config.buckets) await fs.buckets.info(name, { signal });
  const backOff = new BackOff(retryBackOff, random);
  while (!signal.aborted) {
    try {
      return await withContext(options, async (context) => {
        await becomeWriter(context);
        await context.database.transaction((query) => openSchema(query, { schema: config.schema, clusterId }));
        log.info("catalog.writing", { schema: config.schema });
        options.onWriting();
        backOff.reset();
        const sync = new ClusterSync(context);
        await (config.once ? sync.once() : sync.follow());
      });
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (signal.aborted) return;
      if (config.once || !error.retryable) throw error;
      log.warn("catalog.disconnected", { reason: error.message });
      await pause(clock, backOff.nextMs(), signal);
    }
  }
}

/** @throws the reason why the connection ended, if it did; otherwise what `work` throws */
async function withContext(options: CatalogOptions, work: (context: SyncContext) => Promise<void>): Promise<void> {
  const database = await options.connectDatabase();
  const close = (): void => void database.close();
  options.signal.addEventListener("abort", close);
  try {
    options.signal.throwIfAborted();
    await work({ ...options, database, signal: database.ended }).finally(() => database.ended.throwIfAborted());
  } finally {
    options.signal.removeEventListener("abort", close);
    await database.close();
  }
}

async function becomeWriter({ config, database, signal, clock, log }: SyncContext): Promise<void> {
  const { schema } = config;
  if (await tryLock(database.query, schema)) return;
  if (config.once) {
    throw refused(`another quorumfs-catalog is writing schema ${schema}`);
  }
  log.info("catalog.standing-by", { schema });
  while (!(await tryLock(database.query, schema))) await pause(clock, lockPollMs, signal);
}
