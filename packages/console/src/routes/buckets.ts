import { invalidArgument, isInternalBucket, replicasMax, Semaphore } from "@quorumfs/core";
import type { BucketList, BucketSummary, BucketView } from "../api/index.js";
import { durabilities } from "../api/values.js";
import { Fields, readJson } from "@quorumfs/service/http";
import { unlessDenied } from "../unless-denied.js";
import { bucketView, grantViews, usageView } from "../views/bucket-view.js";
import { quorumChoices } from "../views/quorum-meaning.js";
import { listKeys } from "./keys.js";
import type { RequestContext, Routes } from "./route.js";

/** Kept low, because measuring a bucket queries all DataNodes. */
const summariesAtOnce = 4;

export const bucketRoutes: Routes = {
  "GET /api/buckets": async ({ client, signal }): Promise<BucketList> => {
    const { replicas, buckets } = await (await client()).status({ signal });
    const userBuckets = buckets.filter(({ name }) => !isInternalBucket(name));
    return { replicas, buckets: userBuckets.map(bucketView), choices: quorumChoices(replicas) };
  },
  "GET /api/buckets/summaries": bucketSummaries,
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
