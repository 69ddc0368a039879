/** Compares what a bucket's policy, ACL and public access block allow at two sites. */
import { isDeepStrictEqual } from "node:util";
import {
  accessSettingKinds,
  allowsNoMore,
  type BucketSettings,
  isDenial,
  publicAccessBlock,
  withDenialsOfSource,
  withStatements,
  writtenStatements,
} from "@quorumfs/core";
import { coveredPart } from "./permission-merge.js";

type Access = { readonly [Kind in (typeof accessSettingKinds)[number]]?: BucketSettings[Kind] | undefined };

/** Each allows all that the ones before it do. */
const acls = [undefined, "authenticated-read", "public-read", "public-read-write"] as const;
const blockOfAcls = { ...publicAccessBlock(false), ignorePublicAcls: true };

/** What a copy is to have. Without the source's settings, it takes over only what closes the bucket. */
export function accessOfCopy(own: Access, theirs: Access, withSettings: boolean | undefined): Access {
  if (withSettings) return { policy: theirs.policy, acl: theirs.acl, publicAccessBlock: theirs.publicAccessBlock };
  return {
    policy: withDenialsOfSource({ own: own.policy, source: theirs.policy }),
    acl: own.acl,
    // Any block decides whether ACLs count, which the copy's gateways may have ignored so far.
    publicAccessBlock: Object.values(theirs.publicAccessBlock ?? {}).includes(true)
      ? commonBlock(theirs.publicAccessBlock, own.publicAccessBlock ?? blockOfAcls)
      : own.publicAccessBlock,
  };
}

export function differingAccess(own: Access, theirs: Access): string[] {
  return accessSettingKinds.filter((kind) => !isDeepStrictEqual(own[kind], theirs[kind]));
}

export function allowsMore(theirs: Access, own: Access): boolean {
  return differingAccess(commonAccess(own, theirs), theirs).length > 0;
}

/** Allows only what both allow. Each setting is `theirs` as it is, unless that may allow more. */
export function commonAccess(own: Access, theirs: Access): Access {
  return {
    policy: commonPolicy(own.policy, theirs.policy),
    acl: acls.find((acl) => acl === own.acl || acl === theirs.acl),
    publicAccessBlock: commonBlock(own.publicAccessBlock, theirs.publicAccessBlock),
  };
}

function commonPolicy(own: string | undefined, theirs: string | undefined): string | undefined {
  const [ours, offered] = [writtenStatements(own), writtenStatements(theirs)];
  if (allowsNoMore(offered, ours)) return theirs;
  if (allowsNoMore(ours, offered)) return own;
  const common = [...coveredPart(ours, offered, true), ...coveredPart(offered, ours, true)];
  const statements = [...common.filter((one) => !isDenial(one)), ...[...ours, ...offered].filter(isDenial)];
  return statements.length > 0 ? withStatements(own, statements) : undefined;
}

function commonBlock(own: Access["publicAccessBlock"], theirs: Access["publicAccessBlock"]) {
  const blocked = Object.entries(own ?? {}).filter(([, isOn]) => isOn);
  return own && blocked.length > 0 ? { ...own, ...theirs, ...Object.fromEntries(blocked) } : theirs;
}
