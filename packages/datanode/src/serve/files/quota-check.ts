/** Runs a put into a bucket with a quota only if what it adds fits. */
import { type CancelSignal, formatBytes, noop, QuorumError } from "@quorumfs/core";
import type { BucketView } from "../../cluster/cluster-view.js";
import { asPromise, startCancellable } from "../../content/files/current-file.js";
import type { VersionHistory } from "../../content/files/history.js";
import type { CancelOperation, Done, MutateRequest } from "../../vote/coordinator/operations.js";
import type { EndWrite, QuotaRoom } from "./quota-room.js";

export interface QuotaCheckOptions {
  readonly room: QuotaRoom;
  readonly history: Pick<VersionHistory, "read">;
  /** Whether the content that this write replaces may stay, as a version or in a snapshot. */
  readonly keepsPast: (request: MutateRequest) => boolean;
}

export interface CappedPut<Result> {
  readonly request: MutateRequest;
  readonly quotaBytes: number;
  /** Of the whole file. */
  readonly bytes: number;
  readonly dryRun: boolean;
  readonly run: (done: Done<Result>) => CancelOperation;
  readonly refuse: (error: QuorumError, done: Done<Result>) => CancelOperation;
}

export function putWithinQuota<Result>(
  options: QuotaCheckOptions,
  { request, quotaBytes, bytes, dryRun, run, refuse }: CappedPut<Result>,
  done: Done<Result>,
): CancelOperation {
  const { bucket } = request;
  const share = options.room.of({ id: bucket.id, name: bucket.name, quotaBytes });
  const runThen = (end: EndWrite, onDone: Done<Result>) =>
    run((...outcome) => {
      end();
      onDone(...outcome);
    });
  const onAllowance = share.trySpend({ bytes, dryRun });
  if (onAllowance) return runThen(onAllowance, done);
  return startCancellable(async (signal) => {
    const addedBytes = Math.max(0, bytes - (await freedBytes(options, request, signal)));
    const end = await share.claim({ bytes: addedBytes, dryRun });
    if (signal.aborted) {
      if (end !== "refused") end();
      throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
    }
    return await asPromise<Result>(
      (onDone) =>
        end === "refused" ? refuse(tooLargeError(bucket, { addedBytes, quotaBytes }), onDone) : runThen(end, onDone),
      signal,
    );
  }, done);
}

/** The size of the file that the put replaces for good. One that cannot be read frees nothing for certain. */
async function freedBytes(options: QuotaCheckOptions, request: MutateRequest, signal: CancelSignal): Promise<number> {
  if (options.keepsPast(request)) return 0;
  const found = await options.history.read(request, { withContent: false, signal }).catch(noop);
  return found?.value.kind === "live" ? found.value.size : 0;
}

function tooLargeError(
  { name }: BucketView,
  { addedBytes, quotaBytes }: { readonly addedBytes: number; readonly quotaBytes: number },
): QuorumError {
  return new QuorumError({
    code: "permission_denied",
    message:
      `another ${formatBytes(addedBytes)} would take bucket ${name} past its quota of ${formatBytes(quotaBytes)}; ` +
      "delete files or older versions, or raise the quota",
    details: { quotaExceeded: true },
  });
}
