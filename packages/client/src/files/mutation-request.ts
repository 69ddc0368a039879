/** Validates callers' options and converts them to protocol messages. */
import { checkAttributes, checkOrigin, invalidArgument, type Random, requireWholeNumber } from "@quorumfs/core";
import {
  type Condition,
  type Mutation,
  type Origin,
  type Retention,
  RetentionMode,
  type VersionLock,
} from "@quorumfs/proto";
import { retentionToWire } from "@quorumfs/rpc";
import { isWallDate } from "../adapters/wall-date.js";
import type { FileRetention } from "../model/file.js";
import type { ConditionOptions, PutOptions, VersionOrigin } from "../options.js";
import { fromHex } from "../model/hex.js";

const pageSizeDefault = 1000;
const pageSizeMax = 10_000;

type MutationRequestOptions = Pick<
  PutOptions,
  | keyof ConditionOptions
  | "ifAbsent"
  | "requestId"
  | "mayHaveRun"
  | "resume"
  | "ownUpload"
  | "origin"
  | "siteTurn"
  | "keepTagsOf"
> & { readonly dryRun?: true };

/**
 * Builds a mutation's request id and condition.
 * @throws QuorumError `invalid_argument`
 */
export function mutationOf(name: string, options: MutationRequestOptions, random: Random): Mutation {
  const { requestId, resume = false } = options;
  const mayHaveRun = options.mayHaveRun ?? resume;
  if ((mayHaveRun || resume) && requestId === undefined) {
    const option = resume ? "resume" : "mayHaveRun";
    throw invalidArgument(`${option} needs the requestId of the earlier attempt to write ${name}`);
  }
  if (resume && options.ownUpload) throw invalidArgument("a put with ownUpload cannot be resumed");
  // `mayBeRepeated` tells the DataNode that the client may retry while this attempt is still under way.
  // `seenVersion` is filled in just before the first attempt.
  return {
    requestId: requestId === undefined ? random.bytes(16) : fromHex(requestId, { what: "requestId", byteLength: 16 }),
    mayHaveRun,
    mayBeRepeated: true,
    seenVersion: 0,
    condition: conditionOf(options),
    origin: options.origin && originOf(options.origin),
    siteTurn: options.siteTurn,
    keepTagsOf: options.keepTagsOf,
    dryRun: options.dryRun,
  };
}

function originOf({ modifiedAt, versionId, reservedIds = 0, snapshot }: VersionOrigin): Origin {
  if (!isWallDate(modifiedAt)) throw invalidArgument("an origin needs modifiedAt, a Date");
  const origin = checkOrigin({ modifiedAtMs: modifiedAt.getTime(), versionId, reservedIds, snapshot });
  return { ...origin, versionId: versionId ?? "" };
}

function conditionOf(options: MutationRequestOptions): Condition | undefined {
  const { ifVersion, ifAbsent, ifMatch } = options;
  const conditionCount = [ifVersion !== undefined, ifAbsent === true, ifMatch !== undefined].filter(Boolean).length;
  if (conditionCount === 0) return undefined;
  if (conditionCount > 1) throw invalidArgument("only one of ifVersion, ifAbsent and ifMatch can be used");
  if (ifMatch !== undefined) {
    return { test: { $case: "ifMatch", value: fromHex(ifMatch, { what: "ifMatch", byteLength: 32 }) } };
  }
  if (ifVersion === undefined) return { test: { $case: "ifAbsent", value: true } };
  if (!Number.isSafeInteger(ifVersion) || ifVersion < 1) {
    throw invalidArgument(
      `ifVersion must be a whole number from 1, got ${ifVersion}; if the file must not exist, use ifAbsent`,
    );
  }
  return { test: { $case: "ifVersion", value: ifVersion } };
}

/** Removes a version's retention. */
export const noRetention: Retention = { mode: RetentionMode.RETENTION_MODE_UNSPECIFIED, untilMs: 0 };

/** @throws QuorumError `invalid_argument` */
export function retentionOf({ mode, until }: FileRetention): Retention {
  if (!["governance", "compliance"].includes(mode))
    throw invalidArgument("the mode of a retention must be governance or compliance");
  if (!isWallDate(until) || !(until.getTime() >= 0))
    throw invalidArgument("a retention needs until, a Date from 1970 on");
  return retentionToWire({ mode, untilMs: until.getTime() });
}

/** @throws QuorumError `invalid_argument` */
export function lockOf(lock: PutOptions["lock"]): VersionLock | undefined {
  return lock && { retention: lock.retention && retentionOf(lock.retention), legalHold: lock.legalHold ?? false };
}

const noAttributes: Map<string, string> = new Map();

/** @throws QuorumError `invalid_argument` */
export function attributesOf(attributes: Readonly<Record<string, string>> | undefined): Map<string, string> {
  if (attributes === undefined) return noAttributes;
  const checked = new Map(Object.entries(attributes));
  checkAttributes(checked);
  return checked;
}

/** @throws QuorumError `invalid_argument` */
export function checkPageSize(pageSize: number = pageSizeDefault): number {
  return requireWholeNumber("pageSize", pageSize, { max: pageSizeMax });
}
