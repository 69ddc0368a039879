/** Reads a bucket's settings from an S3 store, and translates them with the gateway's own parsers. */
import {
  type BucketSettings,
  checkSettingsChange,
  type CopyPart,
  invalidArgument,
  type LifecycleRule,
  type NotificationRule,
  partOfSetting,
  publicAccessBlock,
  type SettingKind,
  settingTable,
} from "@quorumfs/core";
import {
  bucketTagsOfXml,
  corsRulesOfXml,
  lifecycleRulesOfXml,
  notificationRulesOfXml,
  objectLockOfXml,
  publicAccessBlockOfXml,
  websiteOfXml,
} from "@quorumfs/s3-gateway/documents";
import { XmlElement } from "../s3/xml.js";
import { childrenOf, textOf } from "../s3/adapters/s3-connection.js";
import { cannedAclOf } from "./acl.js";
import { diskKeysMessage, plaintextMessage } from "./messages.js";
import { bucketPolicyOf, minioBucketPolicyOf, policyAdmittingOnly } from "./policies.js";
import { ifDenied, reasonOf, type Say } from "./finding.js";
import type { SettingsStore, StoredDocument } from "./settings-store.js";
import { type Encryptors, keyNameOfSource } from "./encryption.js";

/** A setting that the source refuses to show is absent. One that it does not have is undefined. */
export type SourceSettings = { readonly [Name in SettingKind]?: BucketSettings[Name] | undefined };

export interface BucketReading extends Encryptors {
  readonly store: SettingsStore;
  readonly bucket: string;
  readonly say: Say;
  /** The name of the key that imports; undefined in a cluster without TLS. */
  readonly ownKey: string | undefined;
}

interface Translation<Setting> {
  /** Its name in the URL's query. */
  readonly resource: string;
  readonly translate: (stored: StoredDocument, reading: BucketReading) => Setting | undefined;
  /** What protects the bucket if the setting cannot be read or translated. */
  readonly fallback?: (reading: BucketReading) => readonly [setting: Setting, consequence: string] | undefined;
}

const translations: {
  readonly [
    Name in Exclude<SettingKind, "quotaBytes" | "leadingSlash" | "policyMeaning" | "snapshotSchedule">
  ]: Translation<BucketSettings[Name]>;
} = {
  versioning: { resource: "versioning", translate: versioningOf },
  objectLock: {
    resource: "object-lock",
    translate({ bytes, document }) {
      if (bytes.includes("<DefaultEventHold>"))
        throw invalidArgument(
          "the cluster has no default event hold; remove it in the source, where versions keep theirs",
        );
      return textOf(document, "ObjectLockEnabled") ? objectLockOfXml(bytes) : undefined;
    },
  },
  policy: {
    resource: "policy",
    translate: ({ bytes }, { store, bucket, say }) =>
      (store.isMinio ? minioBucketPolicyOf : bucketPolicyOf)(bytes.toString(), bucket, say),
    fallback: ({ store, ownKey }) =>
      store.isMinio
        ? undefined
        : [
            policyAdmittingOnly(ownKey),
            `${ownKey ? `only ${ownKey}` : "no S3 client"} can use it until you set a policy`,
          ],
  },
  acl: { resource: "acl", translate: ({ document }, { say, store }) => cannedAclOf(document, say, store.accessKey) },
  publicAccessBlock: {
    resource: "publicAccessBlock",
    // Ceph has a name of its own for the root element.
    translate: ({ bytes }) =>
      publicAccessBlockOfXml(Buffer.from(String(bytes).replaceAll(/Block(?=PublicAccessBlockConfiguration)/g, ""))),
    fallback: () => [publicAccessBlock(true), "all public access is blocked"],
  },
  cors: { resource: "cors", translate: ({ bytes }) => unlessEmpty(corsRulesOfXml(bytes)) },
  encryption: { resource: "encryption", translate: encryptionOf },
  tags: {
    resource: "tagging",
    translate: ({ bytes }) => [bucketTagsOfXml(bytes)].find((tags) => Object.keys(tags).length > 0),
  },
  lifecycle: { resource: "lifecycle", translate: lifecycleOf },
  notifications: { resource: "notification", translate: notificationsOf },
  website: {
    resource: "website",
    // A store without websites may answer with some other document.
    translate: ({ bytes, document }) => (document?.name === "WebsiteConfiguration" ? websiteOfXml(bytes) : undefined),
  },
};

interface LackedFeature {
  readonly resource: string;
  readonly title: string;
  readonly isOn: (document: XmlElement | undefined) => unknown;
  readonly advice?: string;
  /** Absent if it has no meaning here, and protects nothing. */
  readonly part?: CopyPart;
}

const lackedFeatures: readonly LackedFeature[] = [
  {
    resource: "replication",
    title: "replication",
    isOn: (root) => childrenOf(root, "Rule")[0],
    advice: "; see `quorumfs replicate`",
    part: "settings",
  },
  {
    resource: "logging",
    title: "access log",
    isOn: (root) => childrenOf(root, "LoggingEnabled")[0],
    advice: "; see `quorumfs audit`",
    part: "settings",
  },
  {
    resource: "requestPayment",
    title: "Requester Pays",
    isOn: (root) => textOf(root, "Payer") === "Requester",
    part: "settings",
  },
  { resource: "accelerate", title: "transfer acceleration", isOn: (root) => textOf(root, "Status") === "Enabled" },
];

/** The rights to read the resources whose own name is not in theirs. */
const oddRights: Readonly<Record<string, string>> = {
  "object-lock": "s3:GetBucketObjectLockConfiguration",
  cors: "s3:GetBucketCORS",
  encryption: "s3:GetEncryptionConfiguration",
  lifecycle: "s3:GetLifecycleConfiguration",
  replication: "s3:GetReplicationConfiguration",
};

function rightTo(resource: string): string {
  return oddRights[resource] ?? `s3:GetBucket${resource.replace(/^./, (letter) => letter.toUpperCase())}`;
}

/** @returns undefined if the source has no such bucket */
export async function readSourceSettings(reading: BucketReading): Promise<SourceSettings | undefined> {
  const { store, bucket, say } = reading;
  using documents = store.settingsOf(bucket);
  const settings: Record<string, unknown> = {};
  for (const [kind, translation] of Object.entries(translations) as [SettingKind, Translation<unknown>][]) {
    const answer = await documents.read(translation.resource);
    if (answer.outcome === "no bucket") return undefined;
    try {
      if (answer.outcome === "refused") throw answer.error;
      const setting = answer.outcome === "found" ? translation.translate(answer, reading) : undefined;
      checkSettingsChange({ [kind]: setting }, bucket);
      settings[kind] = setting;
    } catch (thrown) {
      const [setting, consequence] = translation.fallback?.(reading) ?? [];
      if (consequence) settings[kind] = setting;
      const what = `${settingTable[kind].title} not carried over`;
      const right = ifDenied(thrown, rightTo(translation.resource));
      // Versions cannot be added later, beneath the objects that were copied without them.
      if (kind === "versioning")
        say(
          `${what}, ${right ? "nor are older versions" : "so it is left out"}: ${reasonOf(thrown)}`,
          "content",
          right,
        );
      // A fallback exposes nothing. Nor does the lack of MinIO's policy, which is all that lets callers without a key in.
      else
        say(
          `${what}${consequence ? `, so ${consequence}` : ""}: ${reasonOf(thrown)}`,
          translation.fallback ? "settings" : partOfSetting[kind],
          right,
        );
    }
  }
  // No bucket has Object Lock without it.
  if (settings["objectLock"]) settings["versioning"] ??= "enabled";
  for (const { resource, title, isOn, advice = "", part } of lackedFeatures) {
    const answer = await documents.read(resource);
    if (answer.outcome === "found" && isOn(answer.document)) say(`its ${title} is not carried over${advice}`, part);
    if (answer.outcome === "refused" && answer.error.code === "permission_denied" && part)
      say(`its ${title}, if it has that, is not carried over: ${answer.error.message}`, part, rightTo(resource));
  }
  return { ...settings, ...(await quotaOf(reading)), ...(store.isMinio && { leadingSlash: "drop" }) };
}

async function quotaOf({ store, bucket, say }: BucketReading): Promise<SourceSettings> {
  if (!store.isMinio) return {};
  const answer = await store.admin("get-bucket-quota", { bucket });
  if (answer.outcome === "refused") {
    say(
      `its quota, if it has one, is not carried over: ${answer.error.message}`,
      "settings",
      ifDenied(answer.error, "admin:GetBucketQuota"),
    );
    return {};
  }
  if (answer.outcome !== "found") return { quotaBytes: undefined };
  // Which field is set depends on the release of the client that set it.
  const { size, quota } = JSON.parse(answer.bytes.toString()) as { size?: number; quota?: number };
  return { quotaBytes: size || quota || undefined };
}

function versioningOf({ document }: StoredDocument, { say }: BucketReading): BucketSettings["versioning"] {
  if (document?.name !== "VersioningConfiguration") throw invalidArgument("the answer is not one of S3");
  const excluded = childrenOf(document, "ExcludedPrefixes").map((prefix) => textOf(prefix, "Prefix"));
  if (textOf(document, "ExcludeFolders") === "true") excluded.push("folders");
  if (excluded.length > 0) {
    say(`nothing can be excluded from versioning here, so ${excluded.join(", ")} will have versions too`, "settings");
  }
  if (textOf(document, "MfaDelete") === "Enabled") say("MFA delete is not carried over", "settings");
  const status = textOf(document, "Status");
  return status === "Enabled" ? "enabled" : status === "Suspended" ? "suspended" : undefined;
}

function encryptionOf({ document }: StoredDocument, reading: BucketReading): BucketSettings["encryption"] {
  const { say, areDisksEncrypted, hasNamedKeys } = reading;
  const [rule] = childrenOf(document, "Rule");
  const [byDefault] = childrenOf(rule, "ApplyServerSideEncryptionByDefault");
  const [algorithm, keyId] = [textOf(byDefault, "SSEAlgorithm"), textOf(byDefault, "KMSMasterKeyID")];
  if (algorithm === "") return undefined;
  if (hasNamedKeys && algorithm !== "AES256") return keyId ? `aws:kms:${keyNameOfSource(keyId)}` : "aws:kms";
  if (!areDisksEncrypted && !hasNamedKeys) {
    // With the setting, the gateways would refuse every write.
    say(plaintextMessage, "encryption");
    return undefined;
  }
  if (algorithm !== "AES256") say(diskKeysMessage, "settings");
  return "AES256";
}

function lifecycleOf({ document }: StoredDocument, { bucket, say }: BucketReading): LifecycleRule[] | undefined {
  const isTransition = ({ name }: XmlElement) => name.endsWith("Transition");
  const rules = childrenOf(document, "Rule").flatMap((rule) => {
    const name = `lifecycle rule ${JSON.stringify(textOf(rule, "ID"))}`;
    const parts = elementsOf(rule);
    if (parts.some((part) => isTransition(part) && part.text.trim() !== "")) {
      say(`${name} moves files to another tier, which is not carried over`);
      if (!parts.some((part) => /Expiration|Abort/.test(part.name) && part.text.trim() !== "")) return [];
    }
    try {
      const xml = xmlOf(rule, isTransition);
      const lifecycle = lifecycleRulesOfXml(Buffer.from(`<LifecycleConfiguration>${xml}</LifecycleConfiguration>`));
      checkSettingsChange({ lifecycle }, bucket);
      return lifecycle;
    } catch (thrown) {
      say(`${name} is not carried over: ${reasonOf(thrown)}`, "lifecycle");
      return [];
    }
  });
  return unlessEmpty(rules);
}

function notificationsOf({ document }: StoredDocument, { bucket, say }: BucketReading): NotificationRule[] | undefined {
  const rules = elementsOf(document).flatMap((element) => {
    const target = textOf(element, "Queue") || textOf(element, "Topic") || element.name;
    try {
      const xml = `<NotificationConfiguration>${xmlOf(element)}</NotificationConfiguration>`;
      return notificationRulesOfXml(Buffer.from(xml)).flatMap((rule) => {
        const events = rule.events.filter((event) => {
          try {
            // An event such as a copy is valid only beside one that covers it.
            const broad = rule.events.filter((other) =>
              /^s3:Object(Created:(\*|Put)|Removed:(\*|Delete))$/.test(other),
            );
            const beside = event.startsWith("s3:ObjectAccessed") ? [] : broad;
            return checkSettingsChange({ notifications: [{ ...rule, events: [event, ...beside] }] }, bucket);
          } catch (thrown) {
            say(`${event} is not sent to ${target}: ${reasonOf(thrown)}`, "settings");
            return false;
          }
        });
        if (events.length === 0) return [];
        say(`the address of ${target} is not carried over; \`quorumfs notify serve ${rule.target}\` sends to it`);
        if (events.some((event) => event.startsWith("s3:ObjectAccessed")))
          say(`reads are not sent to ${target}`, "settings");
        return { ...rule, events };
      });
    } catch (thrown) {
      say(`its notifications to ${target} are not carried over: ${reasonOf(thrown)}`, "settings");
      return [];
    }
  });
  return unlessEmpty(rules);
}

function elementsOf(parent: XmlElement | undefined): XmlElement[] {
  return (parent?.children ?? []).filter((child) => child instanceof XmlElement);
}

/** Writes an element again, so that each rule can be translated, or refused, by itself. */
function xmlOf(element: XmlElement, isLeftOut?: (child: XmlElement) => boolean): string {
  const children = elementsOf(element);
  const content =
    children.length === 0
      ? element.text.replaceAll("&", "&amp;").replaceAll("<", "&lt;")
      : children.map((child) => (isLeftOut?.(child) ? "" : xmlOf(child))).join("");
  return `<${element.name}>${content}</${element.name}>`;
}

function unlessEmpty<Rule>(rules: Rule[]): Rule[] | undefined {
  return rules.length > 0 ? rules : undefined;
}
