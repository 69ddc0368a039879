import { checkBucketName, checkPath, checkPrefix, invalidArgument, nodeId, type NodeId } from "@quorumfs/core";
import { FileHealth, type GetFileSystemStateRequest, type ListFilesOnNodeRequest } from "@quorumfs/proto";

/** A validated state query. */
export interface StateQuery {
  /** The bucket to query. If empty, all buckets are queried, but internal ones only if `internal` is set. */
  readonly bucket: string;
  readonly internal: boolean;
  readonly prefix: string;
  readonly sizeMin: number;
  readonly sizeMax: number;
  readonly health: "any" | "complete" | "under_replicated";
  /** Only files of which this node holds a copy, even an outdated one. */
  readonly heldBy: NodeId | undefined;
  /** Only files that this node holds or should hold. */
  readonly assignedTo: NodeId | undefined;
  /** Only files after this one. */
  readonly after: { readonly bucket: string; readonly path: string } | undefined;
  /** The maximum number of files. */
  readonly limit: number;
  readonly totalsOnly: boolean;
  /** Whether files are sent as pages of columns. */
  readonly columns: boolean;
}

type Request = Omit<GetFileSystemStateRequest & ListFilesOnNodeRequest, "nodeId">;

/** @throws QuorumError `invalid_argument` */
export function queryOf(request: Request): StateQuery {
  const { filter, limit, totalsOnly, columns } = request;
  const { prefix = "", sizeMin = 0, sizeMax = Infinity, health = FileHealth.FILE_HEALTH_UNSPECIFIED } = filter ?? {};
  const bucket = filter?.bucket ?? "";
  if (sizeMin > sizeMax)
    throw invalidArgument(`the minimum size, ${sizeMin} bytes, is above the maximum, ${sizeMax} bytes`);
  if (totalsOnly && limit > 0) throw invalidArgument("a limit applies to files, but only totals were requested");
  return {
    bucket: bucket === "" ? "" : checkBucketName(bucket),
    internal: filter?.internal ?? false,
    prefix: checkPrefix(prefix),
    sizeMin,
    sizeMax,
    health: healthOf(health),
    heldBy: undefined,
    assignedTo: filter === undefined || filter.node === 0 ? undefined : nodeId(filter.node),
    after: afterOf(bucket, request),
    limit: limit === 0 ? Infinity : limit,
    totalsOnly,
    columns,
  };
}

/** As {@link queryOf}, for the files of which a node holds a copy. */
export function nodeQueryOf(request: ListFilesOnNodeRequest): StateQuery {
  if (request.nodeId === 0) throw invalidArgument("node_id is missing");
  return { ...queryOf(request), heldBy: nodeId(request.nodeId) };
}

function healthOf(health: FileHealth): StateQuery["health"] {
  switch (health) {
    case FileHealth.FILE_HEALTH_UNSPECIFIED:
      return "any";
    case FileHealth.FILE_HEALTH_COMPLETE:
      return "complete";
    case FileHealth.FILE_HEALTH_UNDER_REPLICATED:
      return "under_replicated";
    case FileHealth.UNRECOGNIZED:
    default:
      throw invalidArgument(`unknown health ${JSON.stringify(health)}`);
  }
}

function afterOf(bucket: string, { afterBucket, afterPath }: Request): StateQuery["after"] {
  if (afterBucket === "" && afterPath === "") return undefined;
  if (afterPath === "") throw invalidArgument("after_bucket requires after_path");
  const startBucket = afterBucket === "" ? bucket : afterBucket;
  if (startBucket === "") throw invalidArgument("after_path requires after_bucket, unless the query names a bucket");
  if (bucket !== "" && startBucket !== bucket)
    throw invalidArgument(`after_bucket is ${startBucket}, but the query is for bucket ${bucket}`);
  return { bucket: checkBucketName(startBucket), path: checkPath(afterPath) };
}
