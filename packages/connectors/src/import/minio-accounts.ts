/** Reads MinIO's users, service accounts, groups and policies from its export, a ZIP archive of JSON files. */
import { inflateRawSync } from "node:zlib";
import { invalidArgument, isRecord, parseIsoTime, QuorumError } from "@quorumfs/core";
import { ifDenied, type Say } from "./finding.js";
import type { SettingsStore } from "./settings-store.js";

/** Ten times what the cluster can hold. */
const fileBytesMax = 64 * 1024 * 1024;

export interface MinioUser {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly enabled: boolean;
  readonly policies: readonly string[];
}

export interface MinioServiceAccount extends Omit<MinioUser, "policies"> {
  /** The access key of a user or of the root user, or a name at an identity provider. */
  readonly parent: string;
  readonly isOfProvider: boolean;
  /** Undefined if it has all rights of its parent. */
  readonly policy: unknown;
  readonly expiresAtMs: number | undefined;
  readonly label: string;
  readonly description: string;
}

interface MinioGroup {
  readonly name: string;
  readonly enabled: boolean;
  readonly members: readonly string[];
  readonly policies: readonly string[];
}

export interface MinioAccounts {
  readonly policies: ReadonlyMap<string, unknown>;
  readonly groups: readonly MinioGroup[];
  readonly users: readonly MinioUser[];
  readonly serviceAccounts: readonly MinioServiceAccount[];
}

/** @returns undefined if the source does not give them out */
export async function readMinioAccounts(store: SettingsStore, say: Say): Promise<MinioAccounts | undefined> {
  const answer = await store.admin("export-iam").catch((cause: unknown) => {
    const { code, message } = QuorumError.from(cause);
    throw new QuorumError({ code, message: `cannot export MinIO's accounts: ${message}`, cause });
  });
  if (answer.outcome !== "found") {
    const reason = answer.outcome === "refused" ? answer.error.message : "this MinIO cannot export them";
    const right = answer.outcome === "refused" ? ifDenied(answer.error, "admin:ExportIAM") : undefined;
    say(`users, groups and policies are not carried over: ${reason}`, "users", right);
    return undefined;
  }
  const files = unzip(answer.bytes);
  const read = (name: string): [string, Record<string, unknown>][] => {
    const content = files.get(`iam-assets/${name}.json`);
    // Without one of these, a Deny could go missing.
    if (!content) throw invalidArgument(`MinIO's export of its accounts lacks ${name}.json`);
    const parsed: unknown = JSON.parse(content.toString());
    const entries = Object.entries(isRecord(parsed) ? parsed : {});
    return entries.map(([key, value]) => [key, isRecord(value) ? value : {}]);
  };
  const attachments = (name: string) =>
    new Map(
      read(name).map(([holder, { policy }]) => [
        holder,
        textOf(policy)
          .split(",")
          .map((one) => one.trim())
          .filter(Boolean),
      ]),
    );
  const [ofUsers, ofGroups] = [attachments("user_mappings"), attachments("group_mappings")];
  const groups = read("groups").map(([name, { status, members }]) => ({
    name,
    enabled: isOn(status),
    members: Array.isArray(members) ? members.map(textOf) : [],
    policies: ofGroups.get(name) ?? [],
  }));
  const outsiders = [
    ...(files.has("iam-assets/stsuser_mappings.json") ? attachments("stsuser_mappings").keys() : []),
    ...[...ofGroups.keys()].filter((name) => !groups.some((group) => group.name === name)),
  ];
  if (outsiders.length > 0) {
    say(
      `${outsiders.length} users and groups of LDAP or OpenID are not carried over; \`quorumfs role create\` lets them in`,
      "users",
    );
  }
  return {
    policies: new Map(read("policies")),
    groups,
    users: read("users").map(([accessKey, { secretKey, status }]) => ({
      accessKey,
      secretKey: textOf(secretKey),
      enabled: isOn(status),
      policies: ofUsers.get(accessKey) ?? [],
    })),
    serviceAccounts: read("svcaccts").map(([accessKey, account]) => serviceAccountOf(accessKey, account)),
  };
}

function serviceAccountOf(accessKey: string, account: Record<string, unknown>): MinioServiceAccount {
  const { parent, secretKey, status, claims, sessionPolicy: policy, expiration, name, description } = account;
  // "Never" is written as the year 1970 or the year 1. A time that cannot be read has passed.
  const expiry = textOf(expiration).replace(/^(0001-|1970-01-01T00:00:00).*/, "");
  const isBlank = !isRecord(policy) || (!policy["Version"] && !policy["Statement"]);
  return {
    accessKey,
    secretKey: textOf(secretKey),
    enabled: isOn(status),
    parent: textOf(parent),
    isOfProvider: isRecord(claims) && ["ldapUser", "sub", "roleArn"].some((claim) => claim in claims),
    policy: isBlank ? undefined : policy,
    expiresAtMs: expiry === "" ? undefined : parseIsoTime(expiry) || 1,
    label: textOf(name),
    description: textOf(description),
  };
}

function isOn(status: unknown): boolean {
  return status === "enabled" || status === "on";
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Reads an archive through its central directory, since a streamed one has the sizes only there. */
function unzip(archive: Buffer): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  try {
    const end = archive.lastIndexOf("PK\x05\x06");
    let entry = archive.readUInt32LE(end < 0 ? archive.length : end + 16);
    for (let left = archive.readUInt16LE(end + 10); left > 0; left -= 1) {
      const nameEnd = entry + 46 + archive.readUInt16LE(entry + 28);
      const header = archive.readUInt32LE(entry + 42);
      const start = header + 30 + archive.readUInt16LE(header + 26) + archive.readUInt16LE(header + 28);
      const stored = archive.subarray(start, start + archive.readUInt32LE(entry + 20));
      const isDeflated = archive.readUInt16LE(entry + 10) !== 0;
      const content = isDeflated ? inflateRawSync(stored, { maxOutputLength: fileBytesMax }) : stored;
      files.set(archive.toString("utf8", entry + 46, nameEnd), content);
      entry = nameEnd + archive.readUInt16LE(entry + 30) + archive.readUInt16LE(entry + 32);
    }
  } catch (cause) {
    throw new QuorumError({ code: "invalid_argument", message: "MinIO's export of its accounts is incomplete", cause });
  }
  return files;
}
