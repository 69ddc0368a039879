import { connect } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import { installedVersion, setV8Flag, systemClock, systemRandom } from "@quorumfs/platform";
import { createLog } from "@quorumfs/service/log";
import { runBinary } from "@quorumfs/service/process";
import { connectPostgres } from "./adapters/postgres.js";
import { runCatalog } from "./catalog.js";
import { binaryConfigOf, flags } from "./config.js";

// On a machine with much memory, V8 would let the garbage of a scan grow to several times what is in use.
setV8Flag("--heap-growing-percent=50");

await runBinary({
  name: "quorumfs-catalog",
  description: "Keeps the files, chunks, nodes, buckets and usage of a QuorumFS cluster in PostgreSQL tables.",
  version: installedVersion(),
  settings: flags,
  examples: [
    ["$0 --postgres postgres://quorumfs@db/catalog", "Follow the cluster of this machine"],
    ["$0 --postgres postgres://db/catalog --bucket logs --once", "Bring one bucket up to date, then exit"],
  ],
  configOf: binaryConfigOf,
  start: async ({ postgres, endpoints, catalog: config, logging }) => {
    const log = createLog({ component: "catalog", id: config.schema, ...logging });
    const fs = await connect({ endpoints, log, failFast: false });
    const stop = new AbortController();
    const { promise: writing, resolve: onWriting } = Promise.withResolvers<void>();
    const ended = runCatalog({
      config,
      fs,
      connectDatabase: () => connectPostgres(postgres.reveal()),
      onWriting,
      signal: stop.signal,
      clock: systemClock(),
      random: systemRandom(),
      log,
    });
    await Promise.race([writing, ended]);
    return {
      ready: `schema ${config.schema}`,
      ended,
      log,
      close: async () => {
        stop.abort();
        await ended.catch(noop);
        await fs.close();
        await log.close();
      },
    };
  },
});
