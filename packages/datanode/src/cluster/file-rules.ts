/**
 * Release 0.1.0 has stricter limits on paths and attributes: its DataNodes refuse to vote on a file that exceeds them,
 * and cannot catch up from a listing that includes one. While such a node is in the cluster, all nodes reject these
 * files.
 */
import { hasFeature, invalidArgument, QuorumError } from "@quorumfs/core";
import type { BucketView, ClusterView } from "./cluster-view.js";

/** @throws QuorumError unless this node can store a version with an origin in the bucket */
export function checkOriginFits(
  view: ClusterView,
  bucket: BucketView,
  origin: { readonly needsVersions: boolean },
): void {
  if (!hasFeature(view, "origins")) {
    const message =
      "a version cannot keep its time and id yet: some DataNodes run an earlier release; upgrade them first";
    throw new QuorumError({ code: "precondition_failed", message });
  }
  if (!origin.needsVersions || bucket.versioning) return;
  // Not final, since the bucket may have become versioned a moment ago.
  const message = `only a versioned bucket keeps version ids and delete markers, and this DataNode knows ${bucket.name} as unversioned`;
  throw new QuorumError({ code: "unavailable", message });
}

const oldPathPattern =
  /^(?!\.{1,2}(?:\/|$))[^/\u0000-\u001f\u007f-\u009f]+(?:\/(?!\.{1,2}(?:\/|$))[^/\u0000-\u001f\u007f-\u009f]+)*$/u;
const oldAttributesMax = 16;
const oldAttributesBytesMax = 2048;

/** @throws QuorumError `invalid_argument`: the file cannot be stored until all nodes are upgraded */
export function checkFileRules(
  view: ClusterView,
  file: { readonly path: string; readonly attributes?: ReadonlyMap<string, string> },
): void {
  if (view.earlierNodes.length === 0) return;
  const { path, attributes = new Map<string, string>() } = file;
  const offendingPart = !oldPathPattern.test(path)
    ? "path"
    : fitsOldLimits(attributes)
      ? undefined
      : "number or size of attributes";
  if (offendingPart === undefined) return;
  throw invalidArgument(
    `a file with this ${offendingPart} cannot be stored yet: DataNodes ${view.earlierNodes.join(", ")} run an earlier release; upgrade them first`,
  );
}

function fitsOldLimits(attributes: ReadonlyMap<string, string>): boolean {
  if (attributes.size > oldAttributesMax) return false;
  let bytes = 0;
  for (const [name, value] of attributes) bytes += Buffer.byteLength(name) + Buffer.byteLength(value);
  return bytes <= oldAttributesBytesMax;
}
