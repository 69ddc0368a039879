import type { OperationOptions, QuorumFs } from "@quorumfs/client";
import type { Entry } from "./entry.js";

export interface PlanContext {
  readonly fs: QuorumFs;
  readonly options: OperationOptions;
  /** Removes what the file does not name. */
  readonly prune: boolean;
}

/** One change that brings the cluster closer to the file. */
export interface Step {
  readonly action: "create" | "change" | "disable" | "delete";
  readonly kind: "bucket" | "key" | "role" | "group" | "policy" | "notification target";
  readonly name: string;
  /** The fields that change, as the file names them. */
  readonly fields?: readonly string[];
  /** The entry in the file that causes this step. */
  readonly entry: Entry;
  /** @returns a secret that was generated, which cannot be shown again */
  run(): Promise<{ readonly accessKey: string; readonly secretKey: string } | void>;
}
