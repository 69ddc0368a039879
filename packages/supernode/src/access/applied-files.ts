/**
 * Remembers what each file of `quorumfs apply` has granted, so that the next run can end what has left the file, on
 * whichever machine it runs. That run acts on the record with its own rights. So a record can be changed only by a
 * caller that could itself change everything in it.
 */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import {
  endedKeysRecord,
  invalidArgument,
  isRecord,
  may,
  mayInCluster,
  notAllowed,
  type Principal,
  QuorumError,
  refused,
  type Route,
  type Semaphore,
  tryParseJson,
  unaryRoute,
} from "@quorumfs/core";
import { AppliedFile, type AppliedGrant, IdentityServiceService, type SetAppliedFileRequest } from "@quorumfs/proto";
import type { AccessState } from "./access-state.js";

/** A row is named `applied/DIGEST`. */
const prefix = "applied/";
/** All records are listed in one message, which is limited to 4 MiB. */
const bytesMax = 3 * 1024 * 1024;
/** Other callers cannot take the room that operators need. */
const othersBytesMax = 512 * 1024;

export function appliedFileRoutes({
  access,
  changes,
  sites,
}: {
  readonly access: AccessState;
  readonly changes: Semaphore;
  readonly sites: { isOfferedTo(principal: Principal | undefined, grant: AppliedGrant): boolean };
}): readonly Route[] {
  return [
    unaryRoute(IdentityServiceService.listAppliedFiles, async (_request, { principal }) => ({
      files: new Map(
        [...filesIn(access)].flatMap(([id, file]) => {
          if (isOpenTo(principal, file)) return [[id, file] as const];
          // A bucket's administrator must know which other files open it, and so must a site that copies a grant.
          const grants = file.grants.filter(
            (grant) =>
              (grant.kind === "bucket" && administers(principal, grant.name)) || sites.isOfferedTo(principal, grant),
          );
          const part: AppliedFile = { ...file, place: "", buckets: [], grants };
          return file.isNamed && grants.length > 0 ? [[id, part] as const] : [];
        }),
      ),
    })),
    unaryRoute(IdentityServiceService.setAppliedFile, (request, { principal }) =>
      changes.run(async () => {
        const rows = rowsFor(request, filesIn(access), principal);
        if (rows.size > 0) await access.commit({ rows });
        return {};
      }),
    ),
  ];
}

/** `apply` enables a key again only while its own decision to disable that key is the last one. */
export function rowsToOverruleApply(access: AccessState, keys: readonly string[]): Map<string, Uint8Array | undefined> {
  const rows = new Map<string, Uint8Array | undefined>();
  for (const [id, file] of filesIn(access)) {
    const grants = file.grants.filter(({ name }) => !keys.includes(name));
    if (file.name !== endedKeysRecord || !file.isNamed || grants.length === file.grants.length) continue;
    rows.set(prefix + id, undefined);
    if (grants.length > 0) rows.set(...rowOf({ ...file, grants }));
  }
  return rows;
}

/** @throws QuorumError `invalid_argument`; `permission_denied`; `precondition_failed`; `resource_exhausted` */
function rowsFor(
  { file, replaces }: SetAppliedFileRequest,
  files: ReadonlyMap<string, AppliedFile>,
  principal: Principal | undefined,
): Map<string, Uint8Array | undefined> {
  const isNamesake = (one: AppliedFile) => one.isNamed && file?.isNamed === true && one.name === file.name;
  // The command line of 0.9.0 also asks to replace the records of other files that it takes for this one.
  const replaced = [...files].filter(
    ([id, one]) => replaces.includes(id) && (!file || !one.isNamed || isNamesake(one)),
  );
  const kept = [...files].filter(([id]) => !replaced.some(([other]) => other === id)).map(([, one]) => one);
  const touched = [...replaced.map(([, one]) => one), ...(file ? [file] : [])];
  if (!touched.every((one) => isOpenTo(principal, one))) throw notAllowed(principal, "to record what this file grants");
  const rows = new Map<string, Uint8Array | undefined>(replaced.map(([id]) => [prefix + id, undefined]));
  if (!file) return rows;
  // Every run of `apply` and every other site reads these, so one caller must not be able to stop them.
  if (!file.grants.every(({ text }) => isRecord(tryParseJson(text))))
    throw invalidArgument("the text of a grant must be a JSON object");
  // A repeated call finds its own record.
  if (kept.some((one) => isNamesake(one) && !isDeepStrictEqual(one, file))) {
    if (file.name === endedKeysRecord) throw refused("somebody else is disabling or enabling keys; try again");
    throw refused(`another file is named ${file.name}, or another run applies this one; rename it, or try again`);
  }
  const bytesOf = (some: readonly AppliedFile[]) =>
    some.reduce((sum, one) => sum + AppliedFile.encode(one).finish().length, 0);
  const after = [...kept, file];
  const isFull =
    bytesOf(after) > bytesMax ||
    (!mayInCluster(principal, "operate") && bytesOf(after.filter(isOfBuckets)) > othersBytesMax);
  if (isFull) {
    const message =
      "the cluster has no room to record what this file grants; empty and apply the files that you no longer use";
    throw new QuorumError({ code: "resource_exhausted", message });
  }
  return rows.set(...rowOf(file));
}

function rowOf(file: AppliedFile): [string, Uint8Array] {
  const row = AppliedFile.encode(file).finish();
  return [prefix + hash("sha256", row).slice(0, 32), row];
}

/** Leaves out damaged rows. The next run of such a file records it again. */
function filesIn(access: AccessState): Map<string, AppliedFile> {
  return new Map(
    access.rowNames(prefix).flatMap((name) => {
      try {
        return [[name.slice(prefix.length), AppliedFile.decode(access.row(name))] as const];
      } catch (thrown) {
        if (QuorumError.from(thrown).code === "corrupt") return [];
        throw thrown;
      }
    }),
  );
}

function isOfBuckets({ grants }: AppliedFile): boolean {
  return grants.length > 0 && grants.every(({ kind }) => kind === "bucket");
}

function administers(principal: Principal | undefined, bucket: string): boolean {
  return may(principal, { action: "s3:PutBucketPolicy", bucket, isPartial: true });
}

function isOpenTo(principal: Principal | undefined, file: AppliedFile): boolean {
  const buckets = [...file.buckets, ...file.grants.map(({ name }) => name)];
  return (
    mayInCluster(principal, "operate") || (isOfBuckets(file) && buckets.every((one) => administers(principal, one)))
  );
}
