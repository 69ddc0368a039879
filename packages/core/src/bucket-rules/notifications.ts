/** Notification rules: which changes of a bucket go to which target. `quorumfs notify serve` sends them. */
import { checkRules, ensure, isListOf } from "../access/document-checks.js";
import { unlessThrown } from "../errors/unless-thrown.js";
import { prefixCovers } from "../file/path-scope.js";

/**
 * The change feed shows only that a file was written or deleted, so every write is a `Put`, and every delete a
 * `Delete`.
 */
const changeTypes = {
  "s3:ObjectCreated:*": "put",
  "s3:ObjectCreated:Put": "put",
  "s3:ObjectRemoved:*": "delete",
  "s3:ObjectRemoved:Delete": "delete",
} as const;

/**
 * These are sent as `Put` or `Delete`. A rule may name one only beside an event that covers all changes of its type,
 * since it would otherwise get more than it asked for.
 */
const narrowTypes = {
  "s3:ObjectCreated:Post": "put",
  "s3:ObjectCreated:Copy": "put",
  "s3:ObjectCreated:CompleteMultipartUpload": "put",
  "s3:ObjectRemoved:DeleteMarkerCreated": "delete",
} as const;

/** Never sent. `mc event add` asks for it by default, so it is accepted beside all writes and all deletes. */
const readEvents = "s3:ObjectAccessed:*";

export type NotificationEvent = keyof typeof changeTypes | keyof typeof narrowTypes | typeof readEvents;

export interface NotificationRule {
  /** 1 to 255 characters, unique in the bucket. It is the `configurationId` in the S3 events that are sent. */
  readonly id: string;
  /** The name of a registered target. */
  readonly target: string;
  readonly events: readonly NotificationEvent[];
  /** Prefix and suffix match as they are written, and also URL-decoded. */
  readonly prefix?: string;
  readonly suffix?: string;
  /** The region in the ARN that an S3 client gave. It has no effect, and is only stored to be returned. */
  readonly region?: string;
}

const fields = ["id", "target", "events", "prefix", "suffix", "region"];

/** @throws QuorumError `invalid_argument` */
export function checkNotificationRules(rules: unknown): void {
  checkRules(rules, { kind: "notification", countMax: 100, fields }, (rule, name) => {
    const { target, events, prefix = "", suffix = "", region = "" } = rule;
    checkTargetName(target);
    ensure(isListOf(events, () => true) && events.length > 0, `${name} needs events`);
    const hasAllChanges = events.includes("s3:ObjectCreated:*") && events.includes("s3:ObjectRemoved:*");
    for (const [event, type] of Object.entries(narrowTypes)) {
      const sentAs = type === "put" ? "s3:ObjectCreated:Put" : "s3:ObjectRemoved:Delete";
      ensure(!events.includes(event) || covers(events, type), `${name}: ${event} is sent as ${sentAs}; name that, too`);
    }
    const unknownEvent = events.find(
      (event) => !Object.hasOwn({ ...changeTypes, ...narrowTypes }, event) && !(event === readEvents && hasAllChanges),
    );
    const validEvents = Object.keys(changeTypes).join(", ");
    ensure(
      unknownEvent === undefined,
      `${name}: ${unknownEvent} is never sent, because the change feed shows only that a file was written or deleted; use ${validEvents}`,
    );
    const areValidStrings = isListOf([prefix, suffix, region], (text) => text.length <= 1024);
    ensure(areValidStrings, `${name}: prefix, suffix and region must be strings of at most 1024 characters`);
  });
}

/** @throws QuorumError `invalid_argument` */
export function checkTargetName(name: unknown): void {
  const isValid = typeof name === "string" && /^[\w-]{1,64}$/.test(name);
  ensure(
    isValid,
    `the name of a notification target has 1 to 64 letters, digits, - and _; got ${JSON.stringify(name)}`,
  );
}

/** The first rule that matches a change. */
export function ruleForChange(
  rules: readonly NotificationRule[],
  { type, path }: { readonly type: "put" | "delete"; readonly path: string },
): NotificationRule | undefined {
  return rules.find(
    ({ events, prefix = "", suffix = "" }) =>
      readingsOf(prefix).some((text) => prefixCovers(text, path)) &&
      readingsOf(suffix).some((text) => path.endsWith(text)) &&
      covers(events, type),
  );
}

function covers(events: readonly string[], type: "put" | "delete"): boolean {
  return Object.entries(changeTypes).some(([event, itsType]) => itsType === type && events.includes(event));
}

/** S3 wants filters encoded like the keys in its events, and MinIO takes them literally. Rules for either work. */
function readingsOf(filter: string): readonly string[] {
  return unlessThrown(() => [filter, decodeURIComponent(filter.replaceAll("+", " "))]) ?? [filter];
}

/** The target's ARN, in the format that MinIO's clients use. */
export function targetArn({ target, region = "" }: Pick<NotificationRule, "target" | "region">): string {
  return `arn:minio:sqs:${region}:${target}:webhook`;
}

export function parseTargetArn(arn: string): Pick<NotificationRule, "target" | "region"> | undefined {
  const [, region, target] = /^arn:minio:sqs:([^:]*):([^:]+):webhook$/.exec(arn) ?? [];
  return target === undefined ? undefined : { target, ...(region && { region }) };
}
