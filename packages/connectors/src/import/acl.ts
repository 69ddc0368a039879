/** The cluster has only canned ACLs, for buckets and for objects. */
import type { PublicAcl } from "@quorumfs/core";
import type { XmlElement } from "../s3/xml.js";
import { childrenOf, textOf } from "../s3/adapters/s3-connection.js";
import type { Say } from "./finding.js";

const cannedAcls = [
  ["public-read-write", ["READ for AllUsers", "WRITE for AllUsers"]],
  ["public-read", ["READ for AllUsers"]],
  ["authenticated-read", ["READ for AuthenticatedUsers"]],
] as const;

/**
 * The widest canned ACL that grants no more than the source's does.
 *
 * @param caller the key that has asked. Garage has no ACLs, and answers with that key's rights and no owner.
 */
export function cannedAclOf(document: XmlElement | undefined, say: Say, caller?: string): PublicAcl | undefined {
  const owner = textOf(childrenOf(document, "Owner")[0], "ID") || caller;
  const grants = childrenOf(childrenOf(document, "AccessControlList")[0], "Grant").flatMap((grant) => {
    const [grantee] = childrenOf(grant, "Grantee");
    const who = textOf(grantee, "URI").split("/").at(-1) || textOf(grantee, "ID") || textOf(grantee, "EmailAddress");
    return who === owner || who === "" ? [] : `${textOf(grant, "Permission")} for ${who}`;
  });
  const [acl, carried = []] = cannedAcls.find(([, needed]) => needed.every((one) => grants.includes(one))) ?? [];
  const lost = grants.filter((grant) => !carried.some((one) => one === grant));
  if (lost.length > 0) say(`its ACL loses ${lost.join(", ")}; a bucket policy can allow that`, "acl");
  return acl;
}
