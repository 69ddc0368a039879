import { describePrincipal, type Disk, invalidArgument, type Log, type Route, unaryRoute } from "@quorumfs/core";
import { AdminServiceService, StoredWorkloadReport } from "@quorumfs/proto";
import { RowQueue } from "../cluster/row-queue.js";

const reportsMax = 100;
const reportBytesMax = 256 * 1024;
/** Small enough for all reports to fit into one response. */
const totalBytesMax = 2 * 1024 * 1024;

/**
 * Keeps the results of the console's workloads. Results contain bucket names, so each access key sees only its own
 * results.
 */
export function workloadRoutes(options: { readonly disk: Disk; readonly log: Log }): readonly Route[] {
  const rows = new RowQueue({ ...options, table: "workload-reports", rowsMax: reportsMax, bytesMax: totalBytesMax });
  const reportsOf = (owner: string): string[] =>
    rows.values
      .map((row) => StoredWorkloadReport.decode(row))
      .flatMap((one) => (one.owner === owner ? one.report : []));
  return [
    unaryRoute(AdminServiceService.saveWorkloadReport, async ({ report }, { principal }) => {
      if (report === "" || Buffer.byteLength(report) > reportBytesMax) {
        throw invalidArgument(`a workload report must be 1 to ${reportBytesMax} bytes long`);
      }
      await rows.push(StoredWorkloadReport.encode({ owner: describePrincipal(principal), report }).finish());
      return {};
    }),
    unaryRoute(AdminServiceService.listWorkloadReports, async (_request, { principal }) => ({
      // A report that was sent again after a lost answer is listed once.
      reports: [...new Set(reportsOf(describePrincipal(principal)))].reverse(),
    })),
  ];
}
