/** Reads settings that neither MinIO nor a gateway can be given here, from a server that answers with AWS's documents. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "@jest/globals";
import { publicAccessBlock } from "@quorumfs/core";
import { parseXml } from "@rgrove/parse-xml";
import { policyAdmittingOnly } from "../src/import/policies.js";
import { SettingsStore } from "../src/import/settings-store.js";
import { pageOf } from "../src/import/source-listing.js";
import { readSourceSettings } from "../src/import/source-settings.js";

/** @param answers by the name in the query: a document, or the status of an error */
async function read(answers: Record<string, string | number>, { areDisksEncrypted = true } = {}) {
  const server = createServer(({ url }, response) => {
    const answer = answers[/\?([\w-]+)/.exec(url)?.[1]] ?? 404;
    if (typeof answer === "number") response.writeHead(answer).end();
    else response.end(answer);
  });
  let connections = 0;
  server.on("connection", () => (connections += 1));
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const store = await SettingsStore.open({
      endpoint: new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
      region: "us-east-1",
      credentials: { accessKeyId: "key", secretAccessKey: "secret" },
      timeoutMs: 60_000,
      signal: new AbortController().signal,
    });
    const said: string[] = [];
    const say = (message: string, part?: string) => void said.push(part ? `${message} [${part}]` : message);
    const settings = await readSourceSettings({ store, bucket: "logs", say, ownKey: "admin", areDisksEncrypted });
    // One to recognize the store, and one for all settings.
    expect(connections).toBe(2);
    return { said, settings };
  } finally {
    server.close();
  }
}

/** `xml("A/B", text)` is `<A><B>text</B></A>`. */
function xml(path: string, ...content: string[]): string {
  return path.split("/").reduceRight((inner, name) => `<${name}>${inner}</${name}>`, content.join(""));
}

const policyOf = (...statements: object[]) =>
  JSON.stringify({
    Version: "2012-10-17",
    Statement: statements.map((one) => ({
      Principal: "*",
      Action: "s3:GetObject",
      Resource: "arn:aws:s3:::logs/*",
      ...one,
    })),
  });

test("a lifecycle rule keeps its expiry without its transition, and one bad rule does not take the others along", async () => {
  const rule = (id: string, ...actions: string[]) => xml("Rule", xml("ID", id), xml("Status", "Enabled"), ...actions);
  const transition = xml("Transition", xml("Days", "30"), xml("StorageClass", "GLACIER"));
  const rules = [
    rule("both", transition, xml("Expiration/Days", "90")),
    rule("cold", transition),
    rule("odd", xml("Expiration/Weeks", "1")),
  ];
  const { settings, said } = await read({ lifecycle: xml("LifecycleConfiguration", ...rules) });
  expect(settings.lifecycle).toMatchObject([{ id: "both", expireDays: 90 }]);
  expect(said).toEqual([
    'lifecycle rule "both" moves files to another tier, which is not carried over',
    'lifecycle rule "cold" moves files to another tier, which is not carried over',
    'lifecycle rule "odd" is not carried over: the element Weeks is not supported [lifecycle]',
  ]);
});

test("rules that are too large together are named in the plan", async () => {
  const tags = Array.from({ length: 5 }, (_, key) => xml("Tag", xml("Key", `${key}`), xml("Value", "值".repeat(256))));
  const rest = [xml("Status", "Enabled"), xml("Filter/And", ...tags), xml("Expiration/Days", "1")];
  const rules = Array.from({ length: 550 }, (_, id) => xml("Rule", xml("ID", `${id}`), ...rest));
  const { said } = await read({ lifecycle: xml("LifecycleConfiguration", ...rules) });
  expect(said).toEqual([
    expect.stringMatching(/^lifecycle not carried over: .* bucket logs can have at most 2048 KiB/),
  ]);
});

test("MinIO's listing shows an object with more metadata entries than fit", () => {
  const faultWith = (length: number) => {
    const entries = Array.from({ length }, (_, at) => xml(`X-Amz-Meta-A${at}`, "a"));
    const listing = xml("ListVersionsResult/Version", xml("Key", "a"), xml("UserMetadata", ...entries));
    return pageOf(parseXml(listing).root, { isMinio: true }).versions[0].extras.metadataFault;
  };
  expect([faultWith(126), faultWith(130)]).toEqual([undefined, expect.stringContaining("4 more metadata entries")]);
});

test("a bucket whose new versions get an event hold would lose its locks", async () => {
  const rule = xml("Rule/DefaultRetention", xml("Mode", "COMPLIANCE"), xml("DefaultEventHold/Days", "30"));
  const lock = xml("ObjectLockConfiguration", xml("ObjectLockEnabled", "Enabled"), rule);
  expect((await read({ "object-lock": lock })).said).toEqual([
    expect.stringMatching(/no default event hold.*\[locks]$/),
  ]);
});

test("a public access block is read under Ceph's name for it", async () => {
  const { settings } = await read({
    publicAccessBlock: xml("BlockPublicAccessBlockConfiguration/BlockPublicAcls", "true"),
  });
  expect(Object.values(settings.publicAccessBlock).filter(Boolean)).toHaveLength(1);
});

test.each([
  ["encodes it", "h%3D03%253A00", "given"],
  ["does not encode it, as Ceph", "h=03%3A00", "given"],
  ["names a key that it has not listed", "h=03%3A01", "listed"],
])("a listing continues after its last key if the store's marker %s", (_, marker, id) => {
  const last = xml("Version", xml("Key", "h%3D03%253A00"), xml("VersionId", "listed"));
  const next = xml("IsTruncated", "true") + xml("NextKeyMarker", marker) + xml("NextVersionIdMarker", "given");
  const { root } = parseXml(xml("ListVersionsResult", xml("EncodingType", "url"), next, last));
  expect(pageOf(root, { isMinio: false }).next).toEqual({ "key-marker": "h=03%3A00", "version-id-marker": id });
});

test("notifications keep the targets and the events that we have", async () => {
  const queue = (arn: string, ...events: string[]) =>
    xml("QueueConfiguration", xml("Queue", arn), ...events.map((event) => xml("Event", event)));
  const queues = [
    queue("arn:minio:sqs::hook:webhook", "s3:ObjectCreated:*", "s3:Replication:*"),
    queue("arn:minio:sqs::bus:kafka", "s3:ObjectCreated:*"),
  ];
  const { settings, said } = await read({ notification: xml("NotificationConfiguration", ...queues) });
  expect(settings.notifications).toMatchObject([{ target: "hook", events: ["s3:ObjectCreated:*"] }]);
  expect(said.join("\n")).toMatch(/^s3:Replication:\* is not sent[^]*bus:kafka are not carried over/);
});

test("default encryption is set only where it would not refuse every write", async () => {
  const encryption = xml(
    "ServerSideEncryptionConfiguration/Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm",
    "aws:kms",
  );
  expect(await read({ encryption })).toMatchObject({
    settings: { encryption: "AES256" },
    said: [expect.stringMatching(/in place of its named key.*\[settings]$/)],
  });
  expect(await read({ encryption }, { areDisksEncrypted: false })).toMatchObject({
    settings: { encryption: undefined },
    said: [expect.stringMatching(/would be plaintext.*\[encryption]$/)],
  });
});

test("replication, grants to other accounts and users in a policy are named", async () => {
  const { settings, said } = await read({
    policy: policyOf({ Effect: "Allow", Principal: { AWS: "arn:aws:iam:::user/app" } }),
    acl: xml("AccessControlPolicy/AccessControlList/Grant", xml("Grantee/ID", "partner"), xml("Permission", "READ")),
    replication: xml("ReplicationConfiguration/Rule/Status", "Enabled"),
  });
  expect(settings.acl).toBeUndefined();
  expect(said.join("\n")).toMatch(
    /names arn:aws:iam:::user\/app.*\n.*READ for partner.*\[acl]\n.*replication is not carried over.*\[settings]/,
  );
});

test.each([
  ["cannot be read", 403],
  [
    "has a Deny that we cannot enforce",
    policyOf({ Effect: "Allow" }, { Effect: "Deny", Condition: { StringNotEquals: { "aws:SourceVpce": "vpce-1" } } }),
  ],
])("a bucket whose policy %s is closed", async (_, policy) => {
  const { settings, said } = await read({ policy, publicAccessBlock: 403 });
  expect(settings).toMatchObject({ policy: policyAdmittingOnly("admin"), publicAccessBlock: publicAccessBlock(true) });
  expect(said[0]).toContain("only admin can use it until you set a policy");
});

test.each([
  ["versioning", "content"],
  ["object-lock", "locks"],
  ["encryption", "encryption"],
  ["lifecycle", "lifecycle"],
  ["acl", "acl"],
  ["tagging", "tags"],
  ...["policy", "publicAccessBlock", "cors", "notification", "website", "replication"].map((one) => [one, "settings"]),
])("if the key may not read ?%s, that is a loss of %s, but not if the store lacks it", async (resource, part) => {
  expect((await read({ [resource]: 403 })).said).toEqual([expect.stringContaining(`403 Forbidden [${part}]`)]);
  expect((await read({ [resource]: 501 })).said).toEqual([]);
});

test("a store that fails is not taken for one without the setting", async () => {
  await expect(read({ policy: 503 })).rejects.toMatchObject({ code: "unavailable" });
});
