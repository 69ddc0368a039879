import { AdminServiceService } from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { OperationOptions } from "../options.js";

/**
 * Results of workloads, which the console keeps in the control state: the newest 100, up to 2 MiB in all. With TLS this
 * needs the `observe` right, and each access key sees only its own.
 */
export interface WorkloadReports {
  /** @param report any text of up to 256 KiB */
  save(report: string, options?: OperationOptions): Promise<void>;
  /** Newest first. */
  list(options?: OperationOptions): Promise<readonly string[]>;
}

export function workloadReportsOf(control: ControlPlane): WorkloadReports {
  return {
    async save(report, options = {}) {
      await control.ask(AdminServiceService.saveWorkloadReport, { report }, options);
    },
    async list(options = {}) {
      return (await control.ask(AdminServiceService.listWorkloadReports, {}, options)).reports;
    },
  };
}
