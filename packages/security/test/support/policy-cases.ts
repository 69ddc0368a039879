/** Generates policies, and requests to try them with. `BUCKET` and `USER` stand for the names that a case gets. */
import * as fc from "fast-check";

const folders = ["pub/", "pub/deep/", "home/USER/", "home/other/", "a+b c/"];
/** A small file, and one that is stored in chunks. */
const names = ["a.txt", "b.bin"];

/** The actions that each operation needs. */
export const actionsOf = {
  get: ["s3:GetObject"],
  put: ["s3:PutObject"],
  putTagged: ["s3:PutObject", "s3:PutObjectTagging"],
  delete: ["s3:DeleteObject"],
  list: ["s3:ListBucket"],
  getTags: ["s3:GetObjectTagging"],
};

export interface Request {
  /** `limited` is a session of the user, or a service account with the same policy. */
  readonly caller: "user" | "limited" | "anonymous";
  readonly operation: keyof typeof actionsOf;
  readonly folder: string;
  readonly name: string;
  /** For `putTagged`: the value of the tag `level`. */
  readonly level: string;
  /** The tags that the file has before the request. */
  readonly stored?: string;
}

export interface Statement {
  readonly Effect: string;
  readonly [element: string]: unknown;
}

export interface PolicyCase {
  readonly policies: Record<"user" | "group" | "session" | "bucket", readonly Statement[]>;
  readonly requests: readonly Request[];
}

const one = fc.constantFrom;
const some = <Item>(...items: Item[]) => fc.subarray(items, { minLength: 1, maxLength: Math.min(3, items.length) });
const merged = (...parts: fc.Arbitrary<object>[]) => fc.tuple(...parts).map((all) => Object.assign({}, ...all));
const rarely = <Value>(usual: fc.Arbitrary<Value>, rare: fc.Arbitrary<Value>) =>
  fc.oneof({ arbitrary: usual, weight: 3 }, { arbitrary: rare, weight: 1 });
const condition = (operators: string[], key: string, values: string[]) =>
  fc
    .tuple(
      one(...operators),
      some(...values).map((all) => all.slice(0, /Date|Bool|Null/.test(operators[0]) ? 1 : 2)),
    )
    .map(([operator, chosen]) => ({ [operator]: { [key]: chosen } }));

const arn = "arn:aws:s3:::BUCKET";
const everything = [arn, `${arn}/*`];
const objects = some(
  ...["*", "pub/*", "*.txt", "*/deep/*", "pu?/?.bin", "home/*", "home/${aws:username}/*", "a+b c/*", "pub/a.txt"].map(
    (pattern) => `${arn}/${pattern}`,
  ),
);
const textOperators = ["StringEquals", "StringNotEquals", "StringLike", "StringNotLike"];
const onAnyRequest = fc.oneof(
  condition(["IpAddress", "NotIpAddress"], "aws:SourceIp", ["127.0.0.0/8", "127.0.0.1/32", "192.0.2.0/24", "::2/128"]),
  condition([...textOperators, "StringEqualsIgnoreCase"], "aws:username", ["USER", "other", "u*"]),
  condition(["DateLessThan", "DateGreaterThan"], "aws:CurrentTime", ["2001-01-01T00:00:00Z", "2101-01-01T00:00:00Z"]),
);
const onPrefix = condition(textOperators, "s3:prefix", ["pub/", "pub/*", "home/${aws:username}/*", "home/USER/", "*/"]);
const onTags = fc.oneof(
  condition(textOperators, "s3:RequestObjectTag/level", ["open", "secret", "s*"]),
  condition(["Null"], "s3:RequestObjectTag/level", ["true", "false"]),
  condition(["ForAllValues:StringEquals", "ForAnyValue:StringEquals"], "s3:RequestObjectTagKeys", ["level", "owner"]),
);
const maybe = (conditions: fc.Arbitrary<object>) => rarely(one({}), fc.record({ Condition: conditions }));
const objectActions = some("s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:Get*", "s3:*Object", "s3:*Tagging");

const statement: fc.Arbitrary<Statement> = merged(
  fc.record({ Effect: one("Allow", "Allow", "Deny") }),
  fc.oneof(
    merged(fc.record({ Action: objectActions, Resource: objects }), maybe(onAnyRequest)),
    merged(fc.record({ Action: objectActions, NotResource: objects }), maybe(onAnyRequest)),
    merged(fc.record({ Action: one("s3:*"), Resource: fc.oneof(objects, one(everything)) }), maybe(onAnyRequest)),
    merged(fc.record({ NotAction: objectActions, Resource: one(everything) }), maybe(onAnyRequest)),
    fc.record({ Action: one("s3:ListBucket"), Resource: one(arn), Condition: rarely(onPrefix, onAnyRequest) }),
    fc.record({ Action: one(["s3:PutObject", "s3:PutObjectTagging"]), Resource: objects, Condition: onTags }),
  ),
);
const allowAll = { Effect: "Allow", Action: "s3:*", Resource: everything };
/** Without a wide grant in some of them, nearly every request would be refused. */
const policy = fc
  .tuple(fc.array(statement, { minLength: 1, maxLength: 3 }), one([], [], [allowAll]))
  .map((parts) => parts.flat());
const principal = one("*", "*", { AWS: ["arn:aws:iam:::user/USER"] }, { AWS: ["arn:aws:iam:::user/other"] });

const request: fc.Arbitrary<Request> = fc.record({
  caller: one("user", "user", "limited", "limited", "anonymous"),
  operation: one(...(Object.keys(actionsOf) as Request["operation"][])),
  folder: one(...folders),
  name: one(...names),
  level: one("open", "secret"),
});

/** The administrator must be able to put the files in place. */
function sparingAdmin(given: Statement): Statement {
  if (given.Effect !== "Deny" || given.Principal !== "*") return given;
  return {
    ...given,
    Condition: { ...(given.Condition as object), StringNotEqualsIgnoreCase: { "aws:username": "admin" } },
  };
}

/** The variable SEED chooses them. */
export function policyCases(count: number, requestsEach: number): Promise<PolicyCase[]> {
  const bucket = fc.array(merged(statement, fc.record({ Principal: principal })).map(sparingAdmin), { maxLength: 3 });
  const policies = fc.record({ user: policy, group: policy, session: policy, bucket });
  const requests = fc.array(request, { minLength: requestsEach, maxLength: requestsEach });
  return fc.sample(fc.record({ policies, requests }), { numRuns: count, plugins: [fc.unbiased()] });
}

export const ifLevel = (Effect: string, level: string, Action: string | string[]): Statement => ({
  Effect,
  Action,
  Resource: `${arn}/*`,
  Condition: { StringEquals: { "s3:ExistingObjectTag/level": level } },
});

const reads = ["s3:GetObject", "s3:GetObjectTagging"];

/** The user may read all but secret files, and the others only open ones. */
export const storedTagsCase: PolicyCase = {
  policies: {
    user: [allowAll],
    group: [ifLevel("Deny", "secret", reads)],
    session: [ifLevel("Allow", "open", reads)],
    bucket: [{ ...ifLevel("Allow", "open", reads), Principal: "*" }],
  },
  requests: (["user", "limited", "anonymous"] as const).flatMap((caller) =>
    ["a=b&level=open", "level=secret", undefined].flatMap((stored) =>
      (["get", "getTags"] as const).map((operation) => ({
        caller,
        operation,
        stored,
        folder: "pub/",
        name: names[stored ? 1 : 0],
        level: "open",
      })),
    ),
  ),
};
