import { invalidArgument, isInternalBucket, QuorumError, replicasMax, Semaphore } from "@quorumfs/core";
import type { BucketList, BucketSummary, BucketView, StoredView } from "../api/index.js";
import { durabilities } from "../api/values.js";
import { Fields, readJson } from "@quorumfs/service/http";
import { unlessDenied } from "../unless-denied.js";
import { bucketView, grantViews, usageView } from "../views/bucket-view.js";
import { quorumChoices } from "../views/quorum-meaning.js";
import { listKeys } from "./keys.js";
import type { RequestContext, Routes } from "./route.js";

/** Kept low, because measuring a bucket queries all DataNodes. */
const summariesAtOnce = 4;
/** Keeps the time that the sum of all buckets takes to a few seconds. */
const summedBucketsMax = 1000;

export const bucketRoutes: Routes = {
  "GET /api/buckets": async ({ client, signal }): Promise<BucketList> => {
    const { replicas, buckets } = await (await client()).status({ signal });
    const userBuckets = buckets.filter(({ name }) => !isInternalBucket(name));
    return { replicas, buckets: userBuckets.map(bucketView), choices: quorumChoices(replicas) };
  },
  "GET /api/buckets/summaries": bucketSummaries,
  "GET /api/stored": storedTotals,
  "POST /api/buckets": async ({ client, request, response, clock, signal }): Promise<BucketView> => {
    const fields = new Fields(await readJson(request, clock), [
      "name",
      "readQuorum",
      "writeQuorum",
      "durability",
      "versioned",
    ]);
    const name = fields.text("name");
    if (name === undefined) throw invalidArgument("name is missing");
    const readQuorum = fields.whole("readQuorum", replicasMax);
    const writeQuorum = fields.whole("writeQuorum", replicasMax);
    const durability = fields.oneOf("durability", durabilities);
    const { buckets } = await client();
    const bucket = await buckets.create(name, {
      ...(readQuorum !== undefined && { readQuorum }),
      ...(writeQuorum !== undefined && { writeQuorum }),
      ...(durability !== undefined && { durability }),
      ...(fields.flag("versioned") && { versioning: "enabled" }),
      signal,
    });
    response.statusCode = 201;
    return bucketView(bucket);
  },
  "DELETE /api/buckets": async ({ client, query, response, signal }) => {
    await (await client()).buckets.delete(query.required("bucket"), { signal });
    response.statusCode = 204;
  },
};

/** Adds up the buckets, because the DataNodes' own figures leave out small files, and include copies and garbage. */
async function storedTotals({ client, signal }: RequestContext): Promise<StoredView> {
  const cluster = await client();
  const buckets = (await cluster.buckets.list({ signal })).filter(({ name }) => !isInternalBucket(name));
  const slots = new Semaphore({ unitsMax: summariesAtOnce });
  const usageOf = (name: string) =>
    unlessDenied(cluster.buckets.usage(name, { signal })).catch((thrown: unknown) => {
      // It has just been deleted.
      if (QuorumError.from(thrown).code === "not_found") return null;
      throw thrown;
    });
  const histories = await Promise.all(
    buckets.slice(0, summedBucketsMax).map(({ name }) => slots.run(() => usageOf(name))),
  );
  const counted = histories.flatMap((samples) => samples?.at(-1) ?? []);
  const sum = (field: "files" | "bytes" | "olderBytes") => counted.reduce((total, usage) => total + usage[field], 0);
  return {
    files: sum("files"),
    bytes: sum("bytes"),
    olderBytes: sum("olderBytes"),
    buckets: buckets.length,
    bucketsCounted: counted.length,
  };
}

async function bucketSummaries(context: RequestContext): Promise<readonly BucketSummary[]> {
  const { signal, query } = context;
  const names = new Set(query.list("buckets"));
  const cluster = await context.client();
  const [buckets, keys] = await Promise.all([
    cluster.buckets.list({ signal }),
    unlessDenied(listKeys(cluster, context)),
  ]);
  const summaryOf = async (name: string): Promise<BucketSummary> => {
    const latest = (await unlessDenied(cluster.buckets.usage(name, { signal })))?.at(-1);
    const stored = await unlessDenied(cluster.buckets.settings(name, { signal }));
    const grants = stored && grantViews(name, stored.settings, keys ?? []);
    return {
      name,
      usage: latest ? usageView(latest) : null,
      isPublic: grants?.some((grant) => grant.isPublic) ?? null,
    };
  };
  const slots = new Semaphore({ unitsMax: summariesAtOnce });
  const wanted = buckets.filter(({ name }) => names.size === 0 || names.has(name));
  return Promise.all(wanted.map(({ name }) => slots.run(() => summaryOf(name))));
}
