/**
 * Compiles IAM policies. Whatever cannot be enforced exactly is refused, because a policy of which a part is ignored
 * allows more than its author meant to.
 */
import { anonymousName } from "../access/access-key.js";
import { unlessThrown } from "../errors/unless-thrown.js";
import { isName, storedPrefixes } from "../file/path-scope.js";
import {
  type Action,
  actionNamed,
  actionNeeds,
  actions,
  adminActions,
  foreignActions,
  includedActions,
  scopeOf,
} from "./actions.js";
import { variableOf } from "./condition-keys.js";
import { type Condition, parseConditions, patternAt } from "./conditions.js";
import { hasExistingTags } from "./existing-tags.js";
import { type Grant, grantsIn } from "./grants.js";
import { keyUseTest } from "./key-use.js";
import {
  aclCallInMinio,
  cappedId,
  isAboutInMinio,
  minioSid,
  type ResourceTest,
  resourceTestInMinio,
} from "./minio-meaning.js";
import { Pattern, type Variables } from "./pattern.js";
import { PolicyElement } from "./element.js";
import {
  type Identity,
  type PartOfRead,
  partsOfRead,
  type Policy,
  principalsOf,
  type Question,
  type Reach,
  type Statement,
} from "./question.js";

/** S3's limit for a bucket's policy. */
export const policyLengthMax = 20 * 1024;
/** A policy needs six levels. Some thousands, which fit into a Sid, overflow the stack of JSON.stringify. */
const depthMax = 100;
export const resourcePrefix = "arn:aws:s3:::";
const principalPattern = /^(?:arn:aws:iam::(?:quorumfs)?:(user|role|group)\/)?([A-Za-z0-9][A-Za-z0-9._@+-]{0,63})$/;

/** The Sid of a twin; see `fromMinioPolicy`. */
export const twinSid = "AsInMinIO";

export interface PolicyOwner {
  /** For people: `policy readers`, `the session's policy`. */
  readonly title: string;
  /** Set for the policy of a bucket, whose statements name principals. */
  readonly bucket?: string | undefined;
  /** For a text without marks. `capped` follows AWS, but allows only what it also allows in MinIO. */
  readonly meaning?: "minio" | "capped" | undefined;
}

/** @throws QuorumError `invalid_argument`, with the place of the mistake */
export function compilePolicy(text: string, owner: PolicyOwner): Policy {
  const { id, statements } = parseDocument(text);
  const sids = statements.map(sidOf);
  const isMarked = (sid: string) => sid.startsWith(minioSid);
  const hasMarks = sids.some(isMarked);
  // Release 0.3.0 marked nothing but the twins.
  const isAllOfMinio = owner.meaning === "minio" || (owner.bucket === undefined && sids.includes(twinSid) && !hasMarks);
  const isCapped = owner.meaning === "capped" || (typeof id === "string" && id.startsWith(cappedId));
  const cap = isCapped && !isAllOfMinio ? compilePolicy(text, { ...owner, meaning: "minio" }) : undefined;
  return statements.flatMap((element, index) => {
    const sid = sidOf(element);
    const isTwin = sid === twinSid && (isAllOfMinio || hasMarks);
    const statement = new PolicyStatement(element, index, {
      ...owner,
      isOfMinio: isAllOfMinio || isTwin || isMarked(sid),
      cap,
    });
    // A twin may allow more than the statement that it stands beside. A Deny is never left out.
    return isTwin && statement.effect === "Allow" ? [] : statement;
  });
}

/** The statements as they are written, unchecked. @throws QuorumError `invalid_argument` */
export function statementsOf(text: string): unknown[] {
  return parseDocument(text).statements.map(({ value }) => value);
}

function parseDocument(text: string): { readonly id: unknown; readonly statements: readonly PolicyElement[] } {
  const root = new PolicyElement(parseJson(text));
  // MinIO writes `Id` in capitals.
  const fields = root.fields(["Version", "Id", "ID", "Statement"]);
  const version = fields.get("Version");
  // The older version has no variables.
  if (version && version.value !== "2012-10-17" && (version.value !== "2008-10-17" || text.includes("${"))) {
    throw version.unsupported("2012-10-17");
  }
  const statements = fields.get("Statement");
  if (!statements) throw root.error("has no Statement");
  return { id: (fields.get("Id") ?? fields.get("ID"))?.value, statements: statements.items() };
}

function sidOf(statement: PolicyElement): string {
  const sid = statement.fields().get("Sid")?.value;
  return typeof sid === "string" ? sid : "";
}

/** Stands in for a policy that is lost, or that only a later release can read. It might have denied anything. */
export function refusingPolicy(title: string, state = "missing or unreadable"): Policy {
  const reach = (): Reach => ({ actions, prefixes: [""], listPrefixes: [""], isRestricted: false });
  return [{ effect: "Deny", source: `${title}, which is ${state}`, text: "", applies: () => true, reach }];
}

/** For a policy that was checked when it was saved. Never throws. */
export function compileStoredPolicy(text: string | undefined, owner: PolicyOwner): Policy {
  return unlessThrown(() => compilePolicy(text ?? "", owner)) ?? refusingPolicy(owner.title);
}

function parseJson(text: string): unknown {
  const whole = new PolicyElement(undefined);
  if (text.length > policyLengthMax) throw whole.error(`is longer than ${policyLengthMax} characters`);
  let value: unknown;
  try {
    // A policy is stored as it was given, and so may begin with a byte-order mark.
    value = JSON.parse(text.replace(/^\uFEFF/, ""));
  } catch (thrown) {
    const position = /position (\d+)/.exec(String(thrown))?.[1];
    const line = position && ` in line ${text.slice(0, Number(position)).split("\n").length}`;
    throw whole.error(`is not valid JSON${line ?? ""}`);
  }
  // JSON.parse keeps the last of two elements with one name, and the first may be a restriction.
  const names: Set<unknown>[] = [];
  for (const [token, name, colon] of text.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|[{}[\]]/g)) {
    if (names.length > depthMax) throw whole.error(`is nested more than ${depthMax} levels deep`);
    if (token === "{" || token === "[") names.push(new Set());
    else if (token === "}" || token === "]") names.pop();
    else if (name && colon) {
      if (names.at(-1)?.has(JSON.parse(name)))
        throw whole.error(`has the element ${name.slice(0, 80)} twice in one object`);
      names.at(-1)?.add(JSON.parse(name));
    }
  }
  return value;
}

/** An element that has a negated form, such as Action and NotAction. */
interface Selection<Item> {
  readonly items: readonly Item[];
  readonly isNegated: boolean;
}

interface Resource {
  /** Matches `BUCKET` or `BUCKET/PATH`. */
  readonly matches: ResourceTest;
  /** The part before the first slash. */
  readonly bucket: Pattern;
  /** The part after it; undefined if it names only buckets. */
  readonly path: Pattern | undefined;
  readonly text: string;
  /** Written as a lone `*`, which includes the cluster. */
  readonly isEverything: boolean;
}

class PolicyStatement implements Statement {
  readonly effect: Statement["effect"];
  readonly source: string;
  readonly text: string;
  readonly isPublic: boolean;
  readonly makesOperator: boolean;
  readonly isOfMinio: boolean;
  readonly grants: readonly Grant[] | undefined;
  /** Set if it allows only what this policy allows too. */
  readonly #cap: Policy | undefined;
  readonly #partsInMinio: readonly PartOfRead[] = [];
  /** The actions that it names without a wildcard. */
  readonly #spelledForMinio: readonly Action[] = [];
  /** What follows the name of a bucket when the bucket itself is matched. */
  readonly #bucketSuffix: string;
  /** The resources that can name an object. */
  readonly #objectResources: readonly Resource[];
  readonly #principals: Selection<string> | undefined;
  readonly #actions: ReadonlySet<Action>;
  readonly #resources: Selection<Resource>;
  readonly #conditions: readonly Condition[];
  readonly #isAboutKeyUse: ReturnType<typeof keyUseTest>;

  constructor(
    element: PolicyElement,
    index: number,
    { title, bucket, isOfMinio, cap }: PolicyOwner & { readonly isOfMinio: boolean; readonly cap: Policy | undefined },
  ) {
    const names = ["Sid", "Effect", "Action", "NotAction", "Resource", "NotResource", "Condition"];
    const fields = element.fields(bucket === undefined ? names : [...names, "Principal", "NotPrincipal"]);
    const select = <Item>(name: string, parse: (element: PolicyElement) => readonly Item[]): Selection<Item> => {
      const [plain, negated] = [fields.get(name), fields.get(`Not${name}`)];
      const given = plain ?? negated;
      if (!given || (plain && negated)) throw element.error(`needs either ${name} or Not${name}`);
      return { items: parse(given), isNegated: !plain };
    };
    const effect = fields.get("Effect")?.value;
    if (effect !== "Allow" && effect !== "Deny") throw element.error('needs the Effect "Allow" or "Deny"');
    this.effect = effect;
    this.#principals = bucket === undefined ? undefined : select("Principal", parsePrincipals);
    if (this.#principals?.isNegated && effect === "Allow")
      throw element.error('can have NotPrincipal only with "Deny"');
    const isDenial = effect === "Deny" && fields.has("Action");
    const parseActions = (items: readonly PolicyElement[]): Action[] =>
      items.flatMap((item) => withImplied(item, parseAction(item, { effect, bucket }), isDenial));
    const named = select("Action", (list) => parseActions(list.items()));
    const listed = fields.get("Action")?.items() ?? [];
    const ofKms = listed.filter(({ text }) => /^kms:/i.test(text)).map(actionMatcher);
    const isKms = listed.length > 0 && ofKms.length === listed.length;
    this.#isAboutKeyUse = isDenial ? keyUseTest(fields, (action) => ofKms.some((names) => names(action))) : undefined;
    const needsNoResource = listed.length > 0 && listed.every(({ text }) => /^(admin|kms):/i.test(text));
    const hasResource = fields.has("Resource") || fields.has("NotResource");
    this.#resources =
      bucket === undefined && (isKms || (needsNoResource && !hasResource))
        ? { items: [parseResource(new PolicyElement("*"), bucket, isOfMinio)], isNegated: false }
        : select("Resource", (list) => list.items().map((item) => parseResource(item, bucket, isOfMinio)));
    // MinIO's own policies write the Resource of its `admin:` actions as all buckets.
    const administrative = parseActions(listed.filter(isAdminItem));
    const { items: resources, isNegated: areExcepted } = this.#resources;
    if (administrative.length > 0 && (areExcepted || !resources.some(({ text }) => text === "*"))) {
      throw element.error(`has admin: actions, which cannot be limited to buckets; leave out the Resource, or use "*"`);
    }
    const isNamed = (action: Action) => named.items.includes(action) !== named.isNegated;
    const covers = (action: Action) => this.#covers(action, named, bucket);
    this.#actions = new Set([...actions.filter((action) => isNamed(action) && covers(action)), ...administrative]);
    if (bucket !== undefined && this.#actions.size === 0 && named.items.length > 0) {
      const arn = resourcePrefix + bucket;
      throw element.error(`has an Action that does not apply to its Resource; lists need ${arn}, and objects ${arn}/*`);
    }
    if (!named.isNegated && this.#actions.size === 0 && named.items.some((action) => scopeOf(action) === "cluster")) {
      throw element.error('is about the cluster, which needs the Resource "*"');
    }
    // The twin of `*-prod/*` names the buckets `*-prod`, and not every object whose name ends so.
    const isTwin = isOfMinio && sidOf(element) === twinSid && !areExcepted;
    this.#objectResources = isTwin ? resources.filter(({ path }) => path) : resources;
    this.#bucketSuffix = isOfMinio && bucket === undefined ? "/" : "";
    if (isOfMinio) {
      const items = (fields.get("Action") ?? fields.get("NotAction"))?.items() ?? [];
      const spelled = items.flatMap(({ text }) => actionNamed(text) ?? []);
      const written = { isDenial: effect === "Deny", isNegated: named.isNegated, matched: named.items, spelled };
      const coversInMinio = (action: Action) =>
        (bucket === undefined && this.#coversInMinio(action)) ||
        (scopeOf(action) === "cluster" ? this.#actions.has(action) || administrative.length > 0 : covers(action));
      this.#actions = new Set(actions.filter((action) => isAboutInMinio(action, written) && coversInMinio(action)));
      this.#spelledForMinio = spelled;
      const matchers = items.map(actionMatcher);
      this.#partsInMinio = partsOfRead.filter((part) => matchers.some((matches) => matches(part)) !== named.isNegated);
    }
    this.isOfMinio = isOfMinio;
    this.makesOperator = effect === "Allow" && this.#actions.has("quorumfs:Operate");
    const condition = fields.get("Condition");
    this.#conditions = condition ? parseConditions(condition, isOfMinio) : [];
    if (!isOfMinio && this.#conditions.some(({ isAboutExistingTags }) => isAboutExistingTags))
      listed.forEach(checkHasTags);
    const sid = sidOf(element);
    this.source = `statement ${index + 1}${sid ? ` (${sid})` : ""} of ${title}`;
    this.text = JSON.stringify(element.value);
    const isForEverybody = effect === "Allow" && this.#principals?.items.includes("*") === true;
    this.isPublic = isForEverybody && !this.#conditions.some(({ selectsCallers }) => selectsCallers);
    if (bucket !== undefined && effect === "Allow" && !named.isNegated && !areExcepted && !this.text.includes("${")) {
      const [principals, actionNames] = [this.#principals?.items ?? [], listed.map(({ text }) => text)];
      this.grants = grantsIn({ bucket, principals, actionNames, resources, conditions: this.#conditions });
    }
    // MinIO ignores a bucket's statements for named users, so those were not written for it.
    this.#cap = isForEverybody || (effect === "Allow" && bucket === undefined) ? cap : undefined;
  }

  get administers(): boolean {
    return this.effect === "Allow" && [...this.#actions].some((action) => actionNeeds[action] === "operate");
  }

  /** Whether the resources can name what the action is about. */
  #covers(action: Action, named: Selection<Action>, bucket: string | undefined): boolean {
    const { items, isNegated } = this.#resources;
    switch (scopeOf(action)) {
      case "object":
        return isNegated || items.some(({ text }) => /[/*?]/.test(text));
      case "bucket":
        return isNegated || items.some(({ text }) => !text.includes("/"));
      case "service":
        return bucket === undefined && items.some(({ text }) => text === "*") !== isNegated;
      case "cluster":
        // `quorumfs:Operate` can give itself any right, so "all but this" must not include it by accident.
        if (bucket !== undefined || (this.effect === "Allow" && (isNegated || named.isNegated))) return false;
        return items.some(({ isEverything }) => isEverything) !== isNegated;
    }
  }

  /** What the resources of a user's policy can name in MinIO besides. Only `admin:` allows anything in the cluster. */
  #coversInMinio(action: Action): boolean {
    const scope = scopeOf(action);
    if (scope === "bucket" || scope === "object") return scope === "bucket";
    const { items, isNegated } = this.#resources;
    const hasCluster = items.some(({ matches }) => matches("/", () => undefined)) !== isNegated;
    return hasCluster && (scope === "service" || this.effect === "Deny");
  }

  applies(question: Question): boolean {
    if (question.request.facts?.snapshot !== undefined && this.#keepsSnapshotsClosed(question.identity)) return false;
    if (this.#isAboutKeyUse?.(question.request) && this.#fits(question)) return true;
    if (!(this.isOfMinio ? this.#appliesInMinio(question) : this.#applies(question))) return false;
    const effects = this.#cap?.filter((statement) => statement.applies(question)).map(({ effect }) => effect);
    return effects === undefined || (effects.length > 0 && !effects.includes("Deny"));
  }

  /** A snapshot has files that were deleted to hide them, so strangers get in only by a statement that is about it. */
  #keepsSnapshotsClosed({ kind }: Identity): boolean {
    const isForStrangers = this.isPublic || (this.effect === "Allow" && kind === "anonymous");
    return isForStrangers && !this.#conditions.some(({ namesSnapshots }) => namesSnapshots);
  }

  #appliesInMinio(question: Question): boolean {
    const { request } = question;
    if (request.partInMinio) return this.#partsInMinio.includes(request.partInMinio) && this.#fits(question);
    if (request.isHeadBucket) return this.#applies({ ...question, request: { ...request, isPartial: false } });
    if (!request.isAclCall) return this.#applies(question);
    const counts = this.effect === "Deny" || this.#spelledForMinio.some((action) => action.endsWith("Acl"));
    return (counts && this.#applies(question)) || this.#applies({ ...question, request: aclCallInMinio(request) });
  }

  #applies(question: Question): boolean {
    return this.#actions.has(question.request.action) && this.#fits(question);
  }

  /** Whether all but the action matches. */
  #fits(question: Question): boolean {
    if (!this.#names(question.identity) || !this.#coversResource(question)) return false;
    return this.#conditions.every((condition) => condition.holds(question, this.effect) ?? this.effect === "Allow");
  }

  #names(identity: Identity): boolean {
    if (!this.#principals) return true;
    const { items, isNegated } = this.#principals;
    return (items.includes("*") || principalsOf(identity).some((name) => items.includes(name))) !== isNegated;
  }

  #coversResource({ identity, request: { action, bucket, path } }: Question): boolean {
    if (bucket === undefined) return true;
    const isObject = scopeOf(action) === "object";
    const name = isObject ? `${bucket}/${path ?? ""}` : bucket + this.#bucketSuffix;
    const { isNegated } = this.#resources;
    const items = isObject ? this.#objectResources : this.#resources.items;
    const variables: Variables = (variable) => variableOf(identity, variable);
    // An exception whose variable has no value must not turn into a grant of everything.
    const ifUnknown = isNegated && this.effect === "Allow";
    return items.some(({ matches }) => matches(name, variables) ?? ifUnknown) !== isNegated;
  }

  reach(identity: Identity, bucket: string): Reach | undefined {
    if (!this.#names(identity)) return undefined;
    const variables: Variables = (variable) => variableOf(identity, variable);
    const { items, isNegated } = this.#resources;
    const inBucket = items.filter((resource) => resource.bucket.matches(bucket, variables));
    const starts = inBucket.flatMap(({ path }) => path?.start(variables) ?? []);
    const hasBucket = this.#bucketSuffix
      ? items.some(({ matches }) => matches(bucket + this.#bucketSuffix, variables))
      : inBucket.some(({ text }) => !text.includes("/"));
    const hasAllObjects = starts.some(({ prefix, isWhole }) => prefix === "" && isWhole);
    const scopes = isNegated
      ? { object: !hasAllObjects, bucket: !hasBucket, service: false, cluster: false }
      : { object: starts.length > 0, bucket: hasBucket, service: false, cluster: false };
    const reached = [...this.#actions].filter((action) => scopes[scopeOf(action)]);
    if (reached.length === 0) return undefined;
    const hasGaps = isNegated ? inBucket.length > 0 : starts.some(({ isWhole }) => !isWhole);
    const prefixes = isNegated
      ? [""]
      : starts.flatMap(({ prefix, isExact }) => (isExact && isName(prefix) ? storedPrefixes(prefix) : prefix));
    const listed = this.#conditions.find(({ listPatterns }) => listPatterns)?.listPatterns;
    return {
      actions: reached,
      prefixes,
      listPrefixes: listed?.flatMap((pattern) => pattern.start(variables)?.prefix ?? []) ?? [""],
      isRestricted: hasGaps || this.#conditions.length > 0,
    };
  }
}

function parsePrincipals(element: PolicyElement): string[] {
  if (element.value === "*") return ["*"];
  const list = element.fields(["AWS"]).get("AWS");
  if (!list) throw element.error("names nobody");
  return list.items().map((item) => {
    if (item.text === "*") return "*";
    const [, kind = "user", name] = principalPattern.exec(item.text) ?? [];
    if (name !== undefined && name !== anonymousName) return `${kind}/${name}`;
    throw item.unsupported('"*" for everybody, or arn:aws:iam:::user/NAME, with user, group or role');
  });
}

function actionMatcher({ text }: PolicyElement): (name: string) => boolean {
  const pattern = Pattern.parse(text.toLowerCase(), { hasWildcards: true });
  return (name) => pattern.matches(name.toLowerCase()) === true;
}

function parseAction(
  element: PolicyElement,
  { effect, bucket }: { effect: string; bucket: string | undefined },
): Action[] {
  const isNamed = actionMatcher(element);
  const named = actions.filter(isNamed);
  const isAboutCluster = named.length > 0 ? named.every((one) => scopeOf(one) === "cluster") : isAdminItem(element);
  if (bucket !== undefined && isAboutCluster) {
    throw element.error("is about the cluster, so it belongs in the policy of a user, a group or a role");
  }
  if (named.length > 0 || foreignActions.some(isNamed)) return named;
  // No such call is served. `key-use.ts` has what a Deny of them means for files.
  if (bucket === undefined && /^kms:/i.test(element.text)) return [];
  const includingAction = Object.entries(includedActions).find(([name]) => isNamed(name))?.[1];
  if (includingAction && effect === "Allow") return [];
  throw element.unsupported(includingAction ?? "an action of docs/guides/ACCESS.md");
}

/** A Deny of deleting objects with a certain tag would protect nothing. */
function checkHasTags(item: PolicyElement): void {
  const named = actions.filter(actionMatcher(item));
  if (named.length === 0 || named.some(hasExistingTags)) return;
  throw item.error(
    "cannot depend on s3:ExistingObjectTag; only GetObject and the actions for an object's tags and ACL can",
  );
}

function isAdminItem({ text }: PolicyElement): boolean {
  return /^admin:/i.test(text);
}

/**
 * To operate includes every `admin:` action, and `admin:*` is to operate. A Deny of a single one must take away the
 * right to operate as well, or the caller could do the same thing with the command line.
 */
function withImplied(item: PolicyElement, named: readonly Action[], isDenial: boolean): readonly Action[] {
  const implied = new Set(named);
  if (named.includes("quorumfs:Operate")) for (const action of adminActions) implied.add(action);
  if (named.includes("quorumfs:Observe")) implied.add("admin:ServerInfo").add("admin:Prometheus");
  if (isAdminItem(item) && (isDenial || /^admin:\*+$/i.test(item.text))) implied.add("quorumfs:Operate");
  if (isDenial && named.includes("admin:ServerInfo")) implied.add("quorumfs:Observe");
  return [...implied];
}

function parseResource(element: PolicyElement, ownBucket: string | undefined, isOfMinio: boolean): Resource {
  const isEverything = element.text === "*";
  const text = isEverything ? "*" : element.text.slice(resourcePrefix.length);
  if (!isEverything && (!element.text.startsWith(resourcePrefix) || /^(\/|$)/.test(text))) {
    throw element.unsupported(`${resourcePrefix}BUCKET or ${resourcePrefix}BUCKET/PATTERN`);
  }
  const pattern = patternAt(element, text);
  const [, bucketText = text, pathText] = /^((?:\$\{[^}]*\}|[^/$]|\$(?!\{))*)\/(.*)$/s.exec(text) ?? [];
  const bucket = patternAt(element, bucketText);
  // A star at the end of a bucket's name goes on into its paths.
  const path = pathText === undefined && !text.endsWith("*") ? undefined : patternAt(element, pathText ?? "*");
  if (ownBucket !== undefined && bucket.matches(ownBucket) === false) {
    throw element.unsupported(`${resourcePrefix}${ownBucket} or ${resourcePrefix}${ownBucket}/PATTERN`);
  }
  const matches: ResourceTest = isOfMinio
    ? resourceTestInMinio(element, text)
    : (name, variables) => pattern.matches(name, variables);
  return { matches, bucket, path, text, isEverything };
}
