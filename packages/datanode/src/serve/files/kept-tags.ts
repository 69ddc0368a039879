/** Reads the file that a put changes or renames, for callers without rights on its tags (`Mutation.keep_tags_of`). */
import {
  type CancelSignal,
  CancelSource,
  checkAttributes,
  noop,
  parseFileName,
  type Principal,
  QuorumError,
} from "@quorumfs/core";
import type { PutRequest } from "@quorumfs/proto";
import { tagKeeperOfPut } from "@quorumfs/security";
import type { Buckets } from "../../cluster/buckets.js";
import type { VersionHistory } from "../../content/files/history.js";
import type { CancelOperation } from "../../vote/coordinator/operations.js";
import type { ChangeRequest, FileChanges } from "./file-changes.js";

export interface KeptTagsOptions {
  readonly buckets: Pick<Buckets, "named" | "lookUp">;
  readonly history: Pick<VersionHistory, "read">;
  readonly changes: Pick<FileChanges, "change">;
}

interface Put {
  readonly request: PutRequest;
  readonly principal: Principal | undefined;
  readonly change: ChangeRequest & { readonly intent: { readonly kind: "put" } };
}

/** Like {@link FileChanges.change}. @throws QuorumError `permission_denied`, `invalid_argument` */
export function putKeepingTags(
  { buckets, history, changes }: KeptTagsOptions,
  { request, principal, change }: Put,
  done: Parameters<FileChanges["change"]>[1],
): CancelOperation {
  const name = request.mutation?.keepTagsOf;
  const source = name === undefined ? undefined : parseFileName(name);
  const keeper = source && tagKeeperOfPut(principal, request, source);
  if (!source || !keeper) return changes.change(change, done);

  const withKeptTags = async (signal: CancelSignal): Promise<ChangeRequest> => {
    const bucket = buckets.named(source.bucket) ?? (await buckets.lookUp(source.bucket));
    const file = { bucket, path: source.path, deadlineMs: change.deadlineMs };
    const head = (await history.read(file, { withContent: false, signal }))?.value;
    const stored = head?.kind === "live" ? head.attributes : undefined;
    try {
      if (!stored && name !== `${request.bucket}/${request.path}`)
        throw new QuorumError({ code: "not_found", message: `${name} has been deleted meanwhile` });
      const attributes = keeper(stored ?? new Map<string, string>());
      checkAttributes(attributes);
      return { ...change, intent: { ...change.intent, attributes } };
    } catch (thrown) {
      // An earlier attempt may have taken effect before the file changed.
      return { ...change, refusal: QuorumError.from(thrown) };
    }
  };
  const reading = new CancelSource();
  let cancelChange: CancelOperation = noop;
  withKeptTags(reading)
    .then((completed) => {
      if (reading.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
      cancelChange = changes.change(completed, done);
    })
    .catch((thrown: unknown) => done(QuorumError.from(thrown), undefined));
  return () => {
    reading.abort(undefined);
    cancelChange();
  };
}
