import { QuorumError, type Route, serverStreamRoute, unaryRoute } from "@quorumfs/core";
import { RecoveryServiceService } from "@quorumfs/proto";
import type { BucketView } from "../../cluster/cluster-view.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { LossReport, type LossReportOptions } from "./loss-report.js";
import type { LostRecords } from "../../damage/lost-records.js";
import { reinstateVersions } from "./reinstate.js";

export interface RecoveryRoutesOptions extends LossReportOptions {
  readonly context: Pick<ReplicaContext, "newerLayout">;
  readonly lostRecords: LostRecords;
}

/** The DataNode's routes of RecoveryService. */
export function recoveryRoutes(options: RecoveryRoutesOptions): readonly Route[] {
  const { store, context, lostRecords } = options;
  const report = new LossReport(options);

  // Wait for the caller's layout: under an older one, this node would report that nothing is at risk.
  async function waitForLayout(layout: number): Promise<void> {
    if (await context.newerLayout(() => store.view.layoutNumber >= layout)) return;
    throw new QuorumError({ code: "unavailable", message: `this DataNode does not know layout ${layout} yet` });
  }

  function bucketNamed(name: string): BucketView {
    const bucket = store.view.bucketNamed(name);
    if (bucket) return bucket;
    throw new QuorumError({ code: "not_found", message: `bucket ${JSON.stringify(name)} does not exist` });
  }

  return [
    unaryRoute(RecoveryServiceService.reinstateVersions, async ({ layout, bucket }, { signal }) => {
      await waitForLayout(layout);
      const view = bucketNamed(bucket);
      await reinstateVersions(options, { bucket: view, isAtRisk: (path) => store.view.isAtRisk(view, path) }, signal);
      return {};
    }),
    unaryRoute(RecoveryServiceService.acceptLostRecords, async ({ dropUnproven = false }, { principal, signal }) => {
      await lostRecords.accept({ by: principal, dropUnproven }, signal);
      return {};
    }),
    serverStreamRoute(RecoveryServiceService.listLostVersions, async function* (request, { signal }) {
      await waitForLayout(request.layout);
      const lists = request.onlyWithOlderVersion
        ? [lostRecords.withOlderVersions(signal)]
        : [report.lostVersions(signal), lostRecords.list(signal)];
      for (const list of lists) for await (const file of list) yield { files: [file] };
    }),
    serverStreamRoute(RecoveryServiceService.checkFiles, async function* ({ layout, bucket }, { signal }) {
      await waitForLayout(layout);
      for await (const files of report.checkFiles(bucketNamed(bucket), signal)) yield { files };
    }),
  ];
}
