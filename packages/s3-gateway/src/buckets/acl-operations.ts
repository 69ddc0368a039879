/**
 * ACLs of buckets and objects. Only canned ACLs are supported, given either by name or as the equivalent list of
 * grants.
 */
import { isPublicAcl, type PublicAcl, publicAcls } from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { element, text, xmlDocument } from "../http/xml.js";
import { parseXml } from "../http/xml-request.js";
import { onFile, onVersionId } from "../auth/authorize.js";
import { amendAttributes } from "../objects/change-attributes.js";
import { checkNotBlocked, withAcl } from "../objects/object-options.js";
import { requestedVersion, statVersion, versionHeaders } from "../objects/object-version.js";
import { owner, ownerXml } from "../objects/owner.js";
import { aclOf } from "../objects/stored-file.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { changeSettings, documentBytesMax, settingsOf } from "./settings-operations.js";

type AclGrant = readonly [grantee: string, permission: string];

const allUsers = "http://acs.amazonaws.com/groups/global/AllUsers";
const ownerGrant: AclGrant = [owner, "FULL_CONTROL"];
const publicGrants: Readonly<Record<PublicAcl, readonly AclGrant[]>> = {
  "public-read": [[allUsers, "READ"]],
  "public-read-write": [
    [allUsers, "READ"],
    [allUsers, "WRITE"],
  ],
  "authenticated-read": [["http://acs.amazonaws.com/groups/global/AuthenticatedUsers", "READ"]],
};

export async function getBucketAcl(call: Call): Promise<Answer> {
  return aclAnswer((await settingsOf(call)).acl);
}

export async function putBucketAcl(call: Call): Promise<Answer> {
  await call.bucketInfo();
  await changeSettings(call, { acl: (await requestedAcl(call)) ?? null });
  return { status: 200 };
}

export async function getObjectAcl(call: Call): Promise<Answer> {
  const file = await statVersion(call, await requestedVersion(call));
  return { ...aclAnswer(aclOf(file)), headers: versionHeaders(file) };
}

export async function putObjectAcl(call: Call): Promise<Answer> {
  const { access, bucket, key: path } = call;
  const version = await requestedVersion(call);
  let file = await statVersion(call, version);
  const acl = await requestedAcl(call);
  await access.require(
    onVersionId(access.request({ acl: acl ?? call.header("x-amz-acl") ?? "private" }), version.versionId),
  );
  if (acl !== undefined) {
    await checkNotBlocked(call);
    // The caller must also be allowed to read. Otherwise, one that may only write could read by publishing.
    const read = { action: "s3:GetObject", bucket, path } as const;
    await access.require(version.versionId ? onFile(read, file) : read);
  }
  if (acl !== aclOf(file)) file = await amendAttributes(call, version, ({ attributes }) => withAcl(attributes, acl));
  return { status: 200, headers: versionHeaders(file) };
}

/** @returns undefined for `private` */
async function requestedAcl(call: Call): Promise<PublicAcl | undefined> {
  const cannedAcl = call.header("x-amz-acl");
  const body = await call.readDocument({ bytesMax: documentBytesMax });
  if (cannedAcl !== undefined && !Buffer.from(body).includes("Grantee"))
    return isPublicAcl(cannedAcl) ? cannedAcl : undefined;
  const grants = (parseXml(body, "AccessControlPolicy").first("AccessControlList")?.all("Grant") ?? []).map(
    (grant): AclGrant => {
      const grantee = grant.first("Grantee");
      return [grantee?.text("URI") ?? grantee?.text("ID") ?? "", grant.text("Permission") ?? ""];
    },
  );
  const normalized = (grantList: readonly AclGrant[]) => JSON.stringify([...new Set(grantList.map(String))].sort());
  // Find the canned ACL with exactly these grants. A request with both a canned ACL and grants is refused.
  for (const acl of cannedAcl === undefined ? [undefined, ...publicAcls] : []) {
    if (normalized(grantsOf(acl)) === normalized(grants)) return acl;
  }
  throw new S3Error("NotImplemented", "Only the grants of canned ACLs are supported; use a bucket policy instead.");
}

function grantsOf(acl: PublicAcl | undefined): readonly AclGrant[] {
  return [...(acl ? publicGrants[acl] : []), ownerGrant];
}

function aclAnswer(acl: PublicAcl | undefined): Answer {
  const grants = grantsOf(acl).map(([grantee, permission]) => {
    const [type, name] =
      grantee === owner
        ? ["CanonicalUser", text("ID", owner) + text("DisplayName", owner)]
        : ["Group", text("URI", grantee)];
    const xml = `<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${type}">${name}</Grantee>`;
    return element("Grant", xml, text("Permission", permission));
  });
  return { status: 200, body: xmlDocument("AccessControlPolicy", ownerXml, element("AccessControlList", ...grants)) };
}
