/**
 * Users, service accounts and roles are all access keys. This gathers what each has been given: its own rules and
 * policies, those of its groups, and its limits. Each policy is compiled once, when it is first needed.
 */
import { enforcedPolicy } from "../policy/bucket-access.js";
import { Pattern } from "../policy/pattern.js";
import { compileStoredPolicy, refusingPolicy } from "../policy/policy.js";
import type { Identity, Policy } from "../policy/question.js";
import { isStandIn } from "./access-key.js";
import type { AccessCredential, AccessDocument, RoleTrust } from "./access-key-set.js";
import { type AccessRule, parseAccessRule } from "./access-rule.js";
import { ensure, hasOnly, isListOf } from "./document-checks.js";

export interface Group {
  /** As in `--allow`. */
  readonly rules: readonly string[];
  readonly policies: readonly string[];
  /** Its members are then refused everything, as in MinIO. */
  readonly disabled?: boolean | undefined;
}

/** A bucket's policy as DataNodes get it. */
export interface BucketPolicyDocument {
  readonly revision: number;
  readonly name: string;
  /** Absent if it was lost, and had no Deny. */
  readonly policy?: string | undefined;
  readonly restrictsPublic?: boolean | undefined;
}

export interface EnforcedBucketPolicy {
  readonly revision: number;
  readonly statements: Policy;
}

/** @throws QuorumError `invalid_argument` */
export function parseGroup(text: string): Group {
  let group: unknown;
  try {
    group = JSON.parse(text);
  } catch {
    // Refused below.
  }
  ensure(hasOnly(group, ["rules", "policies", "disabled"]), "a group must be a JSON object with rules and policies");
  const { rules, policies, disabled } = group;
  ensure(
    isListOf(rules, (rule) => Boolean(parseAccessRule(rule))),
    "the rules of a group must be a list",
  );
  ensure(isListOf(policies, Boolean), "the policies of a group must be a list of names");
  ensure(disabled === undefined || typeof disabled === "boolean", "disabled must be true or false");
  return { rules, policies, ...(disabled !== undefined && { disabled }) };
}

export function trustsSubject({ subjects }: RoleTrust, subject: string): boolean {
  return subjects.some((pattern) => Pattern.parse(pattern, { hasWildcards: true }).matches(subject));
}

/** The groups that these values of a role's groups claim stand for. */
export function groupsOfClaim({ groupByClaim }: RoleTrust, values: readonly string[]): string[] {
  return values.flatMap((value) => (Object.hasOwn(groupByClaim, value) ? (groupByClaim[value] ?? []) : []));
}

type Holder = Pick<AccessCredential, "name" | "rules" | "identity"> & { readonly accessKey?: string };

export class Identities {
  /** By `KIND/NAME`. */
  readonly #texts: ReadonlyMap<string, string>;
  readonly #policies = new Map<string, Policy>();
  readonly #bucketPolicies = new Map<string, EnforcedBucketPolicy>();
  #hasPublicBucket: boolean | undefined;

  constructor(documents: readonly AccessDocument[] = []) {
    this.#texts = new Map(documents.map(({ kind, name, text }) => [`${kind}/${name}`, text]));
  }

  /**
   * @param parent the user that a service account belongs to
   * @param furtherGroups those that a session has from its token
   */
  of(
    key: Holder,
    { parent, furtherGroups = [] }: { parent?: Holder | undefined; furtherGroups?: readonly string[] } = {},
  ): Identity {
    const { name } = key;
    const owner = parent ?? key;
    const { accessKey = owner.name } = owner;
    const names = { name, ...(isStandIn({ name: owner.name, accessKey }) && { userName: accessKey }) };
    if (!key.identity && furtherGroups.length === 0) return { kind: "key", ...names, rules: key.rules };
    const groupNames = [...new Set([...(owner.identity?.groups ?? []), ...furtherGroups])];
    const groups = groupNames.map((group) => this.#group(group));
    const own = (owner.identity?.policies ?? []).map((policy) => this.#policy(policy));
    const limits = [key, ...(parent ? [parent] : [])].flatMap(({ name: limited, identity }) =>
      identity?.limit ? [compileStoredPolicy(identity.limit, { title: `the limit of ${limited}` })] : [],
    );
    return {
      kind: "key",
      ...names,
      rules: [...owner.rules, ...groups.flatMap(({ rules }) => rules)],
      policies: [...new Set([...own, ...groups.flatMap(({ policies }) => policies)])],
      limits,
      principals: [
        `${owner.identity?.trust ? "role" : "user"}/${owner.name}`,
        ...(parent ? [`user/${name}`] : []),
        ...groupNames.map((group) => `group/${group}`),
      ],
    };
  }

  /** All that a key's rights depend on besides its rules, to tell whether they have changed. Empty if nothing. */
  textOf({ identity }: Holder): string {
    if (!identity) return "";
    const groups = [...identity.groups, ...Object.values(identity.trust?.groupByClaim ?? {})];
    const texts = (policies: readonly Policy[]) => policies.flat().map(({ text }) => text);
    const groupTexts = groups.map((name) => this.#group(name)).map(({ rules, policies }) => [rules, texts(policies)]);
    return JSON.stringify([identity, texts(identity.policies.map((name) => this.#policy(name))), groupTexts]);
  }

  /** Sessions that began up to this time are revoked; 0 if none are. */
  revokedAtMs(name: string): number {
    return Number(this.#texts.get(`revocation/${name}`) ?? 0);
  }

  bucketPolicy(id: number | string): EnforcedBucketPolicy | undefined {
    const key = `bucket/${id}`;
    const text = this.#texts.get(key);
    if (text === undefined || this.#bucketPolicies.has(key)) return this.#bucketPolicies.get(key);
    const compiled = compileBucketDocument(JSON.parse(text) as BucketPolicyDocument);
    this.#bucketPolicies.set(key, compiled);
    return compiled;
  }

  get hasPublicBucket(): boolean {
    return (this.#hasPublicBucket ??= [...this.#texts].some(
      ([key, text]) => key.startsWith("bucket/") && isOpenToAnonymous(JSON.parse(text) as BucketPolicyDocument),
    ));
  }

  #policy(name: string): Policy {
    return this.#policies.getOrInsertComputed(name, () =>
      compileStoredPolicy(this.#texts.get(`policy/${name}`), { title: `policy ${name}` }),
    );
  }

  #group(name: string): { readonly rules: readonly AccessRule[]; readonly policies: readonly Policy[] } {
    try {
      const { rules, policies, disabled } = parseGroup(this.#texts.get(`group/${name}`) ?? "");
      // Merely leaving the group out would lift its Deny statements.
      if (disabled) return { rules: [], policies: [refusingPolicy(`group ${name}`, "disabled")] };
      return { rules: rules.map(parseAccessRule), policies: policies.map((policy) => this.#policy(policy)) };
    } catch {
      return { rules: [], policies: [refusingPolicy(`group ${name}`)] };
    }
  }
}

export function compileBucketDocument({
  revision,
  name,
  policy,
  restrictsPublic,
}: BucketPolicyDocument): EnforcedBucketPolicy {
  return { revision, statements: policy === undefined ? [] : enforcedPolicy(name, policy, restrictsPublic) };
}

export function isOpenToAnonymous(document: BucketPolicyDocument): boolean {
  const nobody: Identity = { kind: "anonymous", rules: [] };
  return compileBucketDocument(document).statements.some(
    (one) => one.effect === "Allow" && one.reach(nobody, document.name),
  );
}
