/**
 * A client changes or renames a file by writing back the attributes that it has read. Those lack the tags and the ACL
 * if it may not see them, and a policy may rely on exactly those tags. So the coordinator puts them back.
 */
import {
  type Action,
  type ActionRequest,
  actionOnVersion,
  hiddenFromCopy,
  may,
  type Principal,
  requireAction,
  s3AclAttribute,
  s3TagsAttribute,
  withExistingTags,
} from "@quorumfs/core";
import type { PutRequest } from "@quorumfs/proto";
import { attributeFilterFor, putActions, withPresentPolicy } from "./file-actions.js";

type Attributes = ReadonlyMap<string, string>;

interface StoredFile {
  readonly bucket: string;
  readonly path: string;
  readonly versionId?: string;
}

/**
 * Returns the attributes to store, given those of the file that is being changed.
 *
 * @throws QuorumError `permission_denied`
 */
type TagKeeper = (stored: Attributes) => Map<string, string>;

const setters = [
  [s3TagsAttribute, "s3:PutObjectTagging"],
  [s3AclAttribute, "s3:PutObjectAcl"],
] as const;

/** Returns a function that picks the attributes which the caller may not see, or undefined if there can be none. */
export function hiddenAttributesFor(
  principal: Principal | undefined,
  file: StoredFile,
): ((stored: Attributes) => Attributes) | undefined {
  const { bucket, path, versionId } = file;
  const filter = attributeFilterFor(principal, bucket);
  const maySee = (action: Action) => may(principal, { action: actionOnVersion(action, versionId), bucket, path });
  if (!filter || (maySee("s3:GetObjectTagging") && maySee("s3:GetObjectAcl"))) return undefined;
  return (stored) => {
    const visible = filter({ path, attributes: new Map(stored) }, versionId).attributes;
    return new Map([...stored].filter(([name]) => !visible.has(name)));
  };
}

/**
 * Completes the decision on a put with `keep_tags_of`, which names `source`.
 *
 * @returns undefined if the put is allowed as it is
 * @throws QuorumError `permission_denied`
 */
export function tagKeeperOfPut(
  principal: Principal | undefined,
  put: PutRequest,
  source: StoredFile,
): TagKeeper | undefined {
  if (principal?.kind === "trusted" || principal?.kind === "gateway") return undefined;
  const atSource = withPresentPolicy(principal, source.bucket);
  const atTarget = withPresentPolicy(principal, put.bucket);
  const requireAll = (requests: readonly ActionRequest[]): undefined => {
    for (const request of requests) requireAction(atTarget, request);
    return undefined;
  };
  const asked = actionsToSet(put, put.attributes);
  const isRename = source.bucket !== put.bucket || source.path !== put.path;
  const read = { action: "s3:GetObject", ...source } as const;
  const mayChange = !isRename || may(atSource, { action: "s3:DeleteObject", ...source });
  if (!may(atSource, { ...read, existing: "later" })) return requireAll(asked);
  const hiddenIn = hiddenAttributesFor(atSource, source);
  if (!mayChange) {
    requireAll(asked);
    // The caller could read hidden tags in a copy of its own. A copy without them may be open to anybody.
    return (
      hiddenIn &&
      ((stored) => {
        if (hiddenIn(stored).size > 0) throw hiddenFromCopy(`${source.bucket}/${source.path}`);
        return new Map(put.attributes);
      })
    );
  }
  if (!hiddenIn && asked.every((request) => may(atTarget, request))) return undefined;

  // A user who can set tags in one place must not get around the policy of another by moving the file there.
  const couldChoose = (action: Action): boolean =>
    may(atSource, { action, ...source, isPartial: true, existing: "later" }) ||
    (source.bucket !== put.bucket && may(atSource, { action: "s3:PutBucketPolicy", bucket: source.bucket }));
  return (stored) => {
    if (stored.size > 0) requireAction(atSource, withExistingTags(read, stored));
    const hidden = hiddenIn?.(stored);
    const attributes = new Map([...(hidden ?? []), ...put.attributes]);
    // What the caller cannot see, it cannot leave unchanged on purpose. A right guess must fail like a wrong one.
    const isKept = (name: string) =>
      hidden?.has(name) ? !put.attributes.has(name) : put.attributes.get(name) === stored.get(name);
    const exempt = setters.filter(([name, action]) => isKept(name) && !(isRename && couldChoose(action)));
    requireAll(actionsToSet(put, attributes).filter(({ action }) => !exempt.some(([, one]) => one === action)));
    return attributes;
  };
}

/** What an ordinary put with these attributes needs for its tags and its ACL. */
function actionsToSet(put: PutRequest, attributes: Map<string, string>): ActionRequest[] {
  const requests = putActions({ ...put, attributes, mutation: undefined });
  return requests.filter(({ action }) => setters.some(([, one]) => one === action));
}
