/** `mc mb`, `rb`, `version`, `ilm` and `event`. */
import { hash } from "node:crypto";
import { invalidArgument } from "@quorumfs/core";
import { childrenOf, textOf } from "../s3/adapters/s3-connection.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { unlessMissing } from "../unless-missing.js";
import { makeDirectory, statLocal } from "./adapters/local.js";
import type { Invocation, McCommand } from "./command.js";
import { forEach, decodeKey, type Remote } from "./remote.js";

const eventNames = new Map([
  ["put", "s3:ObjectCreated:*"],
  ["delete", "s3:ObjectRemoved:*"],
  ["get", "s3:ObjectAccessed:*"],
]);

export const bucketCommands: readonly McCommand[] = [
  {
    names: ["mb"],
    operands: "ALIAS/BUCKET...",
    // All buckets are in the server's region, whichever a client asks for.
    flags: ["ignore-existing", "with-lock", "with-versioning", "region"],
    run: (operands, mc) => eachOperand(operands, (operand) => makeBucket(operand, mc)),
  },
  {
    names: ["rb"],
    operands: "ALIAS/BUCKET...",
    flags: ["force"],
    run: (operands, mc) =>
      eachOperand(operands, async (operand) => {
        const remote = await mc.bucket(operand);
        if (mc.has("force") && !(await remote.hasBucket())) return;
        if (mc.has("force")) await removeAllVersions(remote);
        await remote.connection.call({ method: "DELETE" });
        await mc.say(`Removed \`${operand}\` successfully.`, { bucket: operand });
      }),
  },
  ...(["enable", "suspend", "info"] as const).map((verb): McCommand => ({
    names: [`version ${verb}`],
    operands: "ALIAS/BUCKET",
    async run([operand], mc) {
      const remote = await mc.bucket(operand);
      if (verb !== "info") await setVersioning(remote, verb === "enable" ? "Enabled" : "Suspended");
      const { document } = await remote.connection.call({ method: "GET", query: { versioning: "" } });
      const status = textOf(document, "Status");
      const state = status === "" ? "is un-versioned" : `versioning is ${status.toLowerCase()}`;
      await mc.say(`${operand} ${state}`, { url: operand, versioning: { status } });
    },
  })),
  {
    names: ["ilm rule add", "ilm add"],
    operands: "ALIAS/BUCKET",
    flags: ["expire-days", "expiry-days", "noncurrent-expire-days", "prefix"],
    async run([operand], mc) {
      const [days, olderDays] = [
        mc.count("expire-days") ?? mc.count("expiry-days"),
        mc.count("noncurrent-expire-days"),
      ];
      if (!days && !olderDays) throw invalidArgument("a rule needs --expire-days or --noncurrent-expire-days");
      const rule = [
        `<Status>Enabled</Status><Filter>${element("Prefix", mc.text("prefix") ?? "")}</Filter>`,
        days ? `<Expiration><Days>${days}</Days></Expiration>` : "",
        olderDays
          ? `<NoncurrentVersionExpiration><NoncurrentDays>${olderDays}</NoncurrentDays></NoncurrentVersionExpiration>`
          : "",
      ].join("");
      const setting = { query: "lifecycle", root: "LifecycleConfiguration", item: "Rule", id: "ID" };
      const id = await addRule(await mc.bucket(operand), setting, rule);
      await mc.say(`Lifecycle configuration rule added with ID \`${id}\` to ${operand}.`, { id });
    },
  },
  {
    names: ["event add"],
    operands: "ALIAS/BUCKET ARN",
    flags: ["event", "prefix", "suffix", "ignore-existing"],
    async run([operand, arn = ""], mc) {
      const events = (mc.text("event") ?? "put,delete,get").split(",").map((name) => eventNames.get(name) ?? name);
      const filters = (["prefix", "suffix"] as const)
        .filter((name) => mc.text(name))
        .map((name) => `<FilterRule><Name>${name}</Name>${element("Value", mc.text(name) ?? "")}</FilterRule>`);
      const filter = filters.length > 0 ? `<Filter><S3Key>${filters.join("")}</S3Key></Filter>` : "";
      const rule = element("Queue", arn) + events.map((event) => element("Event", event)).join("") + filter;
      const setting = {
        query: "notification",
        root: "NotificationConfiguration",
        item: "QueueConfiguration",
        id: "Id",
      };
      await addRule(await mc.bucket(operand), setting, rule);
      await mc.say(`Successfully added ${arn}`, { arn });
    },
  },
];

/** As in MinIO's client, a bucket that exists does not keep the others from being made. */
async function eachOperand(operands: readonly string[], task: (operand: string) => Promise<void>): Promise<void> {
  const failures: unknown[] = [];
  for (const operand of operands) await task(operand).catch((thrown: unknown) => failures.push(thrown));
  if (failures.length > 0) throw failures[0];
}

/** Scripts use `mc mb` in the drive for `mkdir`. But `ALIAS/BUCKET` with a mistyped alias must fail. */
async function isLocalPath(operand: string, mc: Invocation): Promise<boolean> {
  if (mc.find(operand)) return false;
  const [first = "", second] = operand.split("/");
  return first === "" || !second || (await statLocal(first)) === "folder";
}

async function makeBucket(operand: string, mc: Invocation): Promise<void> {
  if ((await isLocalPath(operand, mc)) && !mc.has("with-lock") && !mc.has("with-versioning"))
    await makeDirectory(operand);
  else {
    const remote = await mc.remote(operand, "bucket");
    // A user who may only create buckets cannot ask.
    const exists = await remote.hasBucket().catch((thrown: unknown) => {
      if (S3Refusal.of(thrown)?.status !== 403) throw thrown;
    });
    const isNew = !exists && (await createBucket(remote, mc));
    if (!isNew && remote.key === "" && !mc.has("ignore-existing")) {
      throw invalidArgument(`cannot make the bucket \`${operand}\`: you already own it`);
    }
    if (mc.has("with-versioning")) await setVersioning(remote, "Enabled");
    if (remote.key !== "") await remote.objects.put(remote.folder, Buffer.alloc(0));
  }
  await mc.say(`Bucket created successfully \`${operand}\`.`, { bucket: operand });
}

/** @returns false if the bucket exists, for example because the same script runs on another machine */
async function createBucket({ connection }: Remote, mc: Invocation): Promise<boolean> {
  const headers = mc.has("with-lock") ? { "x-amz-bucket-object-lock-enabled": "true" } : {};
  try {
    await connection.call({ method: "PUT", headers, body: Buffer.alloc(0) });
    return true;
  } catch (thrown) {
    if (S3Refusal.of(thrown)?.code !== "BucketAlreadyOwnedByYou") throw thrown;
    return false;
  }
}

async function setVersioning({ connection }: Remote, status: "Enabled" | "Suspended"): Promise<void> {
  const body = Buffer.from(`<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`);
  await connection.call({ method: "PUT", query: { versioning: "" }, body });
}

async function removeAllVersions(remote: Remote): Promise<void> {
  for (let isTruncated = true; isTruncated;) {
    const document = await remote.listing("ListVersionsResult", { versions: "", "encoding-type": "url" });
    await forEach([...childrenOf(document, "Version"), ...childrenOf(document, "DeleteMarker")], async (version) => {
      const query = { versionId: textOf(version, "VersionId") };
      await remote.connection.call({ method: "DELETE", key: decodeKey(textOf(version, "Key")), query });
    });
    isTruncated = textOf(document, "IsTruncated") === "true";
  }
}

/** The id follows from the rule, so that a script which runs at each start adds it only once. @returns the id */
async function addRule(remote: Remote, names: Record<"query" | "root" | "item" | "id", string>, rule: string) {
  const query = { [names.query]: "" };
  const id = hash("sha256", rule).slice(0, 20);
  const existing = (await unlessMissing(remote.read({ method: "GET", query })))?.toString() ?? "";
  if (existing.includes(id)) return id;
  const others = new RegExp(`<${names.root}[^>]*>(.*)</${names.root}>`, "s").exec(existing)?.[1] ?? "";
  const added = `<${names.item}>${element(names.id, id)}${rule}</${names.item}>`;
  await remote.connection.call({
    method: "PUT",
    query,
    body: Buffer.from(`<${names.root}>${others}${added}</${names.root}>`),
  });
  return id;
}

function element(name: string, text: string): string {
  return `<${name}>${text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;")}</${name}>`;
}
