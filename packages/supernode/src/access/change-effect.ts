/** Tells whether a change only adds rights. Later, when two sites differ, nobody has the state before it any more. */
import {
  type AccessDocument,
  type BucketPolicyDocument,
  leavesDeniedGroup,
  noPermissions,
  parseGroup,
  type Permissions,
  permitsNoMore,
} from "@quorumfs/core";
import type { AccessKeySecrets } from "@quorumfs/proto";
import { roleTrustOf } from "@quorumfs/security";
import { type AccessChange, documentKeyOf } from "./key-store.js";

interface State {
  readonly keys: ReadonlyMap<string, AccessKeySecrets>;
  readonly documents: ReadonlyMap<string, AccessDocument>;
  readonly bucketPolicies: readonly AccessDocument[];
}

export function takesNothingAway({ keys = new Map(), document }: AccessChange, state: State): boolean {
  const find = (title: string) => ofDocument(state.documents.get(title.replace(" ", "/")));
  const bucketPolicies = () =>
    state.bucketPolicies.map(({ text }) => (JSON.parse(text) as BucketPolicyDocument).policy);
  const states = [...keys].map(([name, key]) => [ofKey(state.keys.get(name)), ofKey(key)]);
  if (document) states.push([ofDocument(state.documents.get(documentKeyOf(document))), ofDocument(document)]);
  return states.every(([before, after]) => {
    if (!before || !after) return after !== undefined;
    if (leavesDeniedGroup(before, after, bucketPolicies)) return false;
    // What is taken from a disabled key counts once it is enabled again.
    return permitsNoMore({ ...before, enabled: true }, { ...after, enabled: after.enabled || !before.enabled }, find);
  });
}

function ofKey(stored: AccessKeySecrets | undefined): Permissions | undefined {
  if (!stored?.key) return undefined;
  const { rules: allow, enabled, pairs, identity } = stored.key;
  return {
    ...noPermissions,
    ...identity,
    allow,
    enabled,
    pairs,
    trust: identity?.trust && roleTrustOf(identity.trust),
  };
}

function ofDocument(document: AccessDocument | undefined): Permissions | undefined {
  if (!document?.text || document.kind === "revocation") return undefined;
  if (document.kind === "policy") return { ...noPermissions, policy: document.text };
  const { rules: allow, policies, disabled } = parseGroup(document.text);
  return { ...noPermissions, allow, policies, enabled: !disabled };
}
