/** Files, buckets and the state of the cluster, against a cluster of DataNodes 1, 2 and 3. */
import { Readable } from "node:stream";
import {
  type ActivitySample,
  connect,
  eventKinds,
  operationKinds,
  QuorumError,
  type QuorumFs,
  type StateOptions,
  summarizeActivity,
  type TransferProgress,
} from "@quorumfs/client";
import { failureOf, kindOf, type Notes } from "./notes.js";

const seconds = { timeoutMs: 20_000, signal: new AbortController().signal };
const large = Buffer.alloc(5 * 1024 * 1024, "0123456789abcdef");

export async function client(endpoints: readonly string[]): Promise<Notes> {
  const files = await connect({ endpoints, timeoutMs: 10_000 });
  const notes = {
    buckets: await buckets(files),
    ...{ writes: await writes(files), transfers: await transfers(files), reads: await reads(files) },
    ...{ lists: await lists(files), state: await state(files), cluster: await cluster(files) },
    maintenance: await maintenance(files),
    watching: await watching(files),
    nobodyThere: await failureOf(() => connect({ endpoints: ["127.0.0.1:1"], timeoutMs: 200 })),
    constants: {
      operationKinds,
      isKnown: "node.down" in eventKinds,
      isError: new QuorumError({ code: "internal", message: "" }).name,
    },
  };
  await files.close();
  return { ...notes, closed: await failureOf(() => files.get("files/a")) };
}

async function buckets({ buckets }: QuorumFs): Promise<Notes> {
  const made = await buckets.create("config", { readQuorum: 1, writeQuorum: 3, durability: "memory", ...seconds });
  await buckets.create("plain");
  await buckets.delete("plain", seconds);
  const { name, replicas, readQuorum, writeQuorum, durability } = made;
  return {
    create: { name, replicas, readQuorum, writeQuorum, durability },
    info: kindOf(await buckets.info("config", seconds)),
    list: (await buckets.list(seconds)).map((bucket) => bucket.name),
    refused: [
      await failureOf(() => buckets.create("config")),
      await failureOf(() => buckets.create("weak", { readQuorum: 1, writeQuorum: 1 })),
      await failureOf(() => buckets.info("nowhere")),
      await failureOf(() => buckets.delete("nowhere")),
    ],
  };
}

async function writes(files: QuorumFs): Promise<Notes> {
  const requestId = "00112233445566778899aabbccddeeff";
  const first = await files.put("files/a", "one", {
    ifAbsent: true,
    attributes: { author: "Ada" },
    requestId,
    ...seconds,
  });
  const again = await files.put("files/a", "one", { ifAbsent: true, requestId, mayHaveRun: true });
  const second = await files.put("files/a", new Uint8Array([1, 2]), { ifVersion: first.file.version, trace: true });
  const third = await files.put("files/a", new Blob(["three"]), { ifMatch: second.file.etag });
  const lost = await files.put("files/a", "x", { ifVersion: 1 }).catch((error: unknown) => QuorumError.from(error));
  const appended = await files.append("files/a", " and more", { size: 9, ...seconds });
  const log = await files.append("files/log", "Monday\n", { onProgress: () => undefined });
  const { version } = (await files.put("files/b", "to be deleted")).file;
  const deleted = await files.delete("files/b", { ifVersion: version, trace: true, ...seconds });
  await files.put("config/settings.json", "{}");
  return {
    put: {
      kind: kind(first),
      size: first.file.size,
      etag: first.file.etag,
      ...first.file.attributes,
    },
    isSameWrite: again.file.version === first.file.version,
    versionsGrow: second.file.version > first.file.version && third.file.version > second.file.version,
    trace: kindOf(second.trace?.steps.length),
    precondition: "code" in lost && [lost.code, lost.details.currentVersion === third.file.version],
    append: { size: appended.file.size, created: log.file.size },
    delete: kind(deleted),
    refused: [
      await failureOf(() => files.delete("files/b")),
      await failureOf(() => files.put("nowhere/a", "x")),
      await failureOf(() => files.put("files/a\u0000", "x")),
      await failureOf(() => files.put("files/c", "x", { signal: AbortSignal.abort() })),
    ],
  };
}

/** Waits until every node has all that it should: one replica's word is the same as anybody else's then. */
async function complete(files: QuorumFs): Promise<void> {
  for (;;) {
    const { underReplicated } = await files.state({ totalsOnly: true }).totals();
    const nodes = await files.nodes();
    if (underReplicated === 0 && nodes.every(({ load }) => load?.sync?.inSyncAt !== undefined)) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/** Traces are noted where they are asked for. */
function kind(result: object): unknown {
  return kindOf({ ...result, trace: undefined });
}

async function transfers(files: QuorumFs): Promise<Notes> {
  const progress: TransferProgress[] = [];
  const onProgress = (told: TransferProgress) => void progress.push(told);
  const { file } = await files.put("files/large", Readable.from([large]), { size: large.length, onProgress });
  const stop = new AbortController();
  const interrupted = await files
    .put("files/resumed", large, { signal: stop.signal, onProgress: ({ bytes }) => bytes > 0 && stop.abort() })
    .then(
      () => undefined,
      (error: unknown) => QuorumError.from(error).details.requestId,
    );
  // It may have been faster than its signal.
  const resumed = await files.put("files/resumed", large, {
    resume: true,
    ...(interrupted !== undefined && { requestId: interrupted }),
  });
  const read = await files.read("files/large", { offset: 10, length: 5_000_000, onProgress });
  let bytes = 0;
  for await (const piece of read.body) bytes += piece.length;
  return {
    ...{ size: file.size, progress: kindOf(progress), resumed: resumed.file.etag === file.etag },
    read: {
      bytes,
      offset: read.offset,
      length: read.length,
      kind: kindOf({ file: read.file, acknowledged: read.acknowledged }),
    },
  };
}

async function reads(files: QuorumFs): Promise<Notes> {
  await complete(files);
  const whole = await files.get("files/a", { consistency: "linearizable", trace: true, ...seconds });
  const part = await files.get("files/a", { consistency: "relaxed", offset: 1, length: 3 });
  const explained = await files.explain("files/large", seconds);
  return {
    get: new TextDecoder().decode(whole.content),
    kind: kind(whole),
    trace: kindOf({
      ...whole.trace,
      steps: whole.trace?.steps.map(({ atMs, kind, tookMs, detail }) => ({ atMs, kind, tookMs, detail })),
    }),
    part: { text: new TextDecoder().decode(part.content), offset: part.offset },
    stat: kind(await files.stat("files/a", { consistency: "relaxed", trace: true, ...seconds })),
    explain: {
      ...{ verdict: explained.verdict, chunks: explained.version?.chunks, votes: explained.votes.length },
      kind: kindOf({ ...explained, votes: explained.votes.map(({ copy: _copy, ...vote }) => vote) }),
    },
    absent: (await files.explain("files/nothing")).verdict,
    refused: [
      await failureOf(() => files.get("files/nothing")),
      await failureOf(() => files.get("files/a", { offset: 99 })),
    ],
  };
}

async function lists(files: QuorumFs): Promise<Notes> {
  for (const path of ["dir/1", "dir/2", "dir/sub/3", "e"]) await files.put(`files/${path}`, path);
  const listed: string[] = [];
  for await (const entry of files.list("files", { delimiter: "/", after: "b", pageSize: 2, ...seconds })) {
    listed.push(`${entry.kind} ${entry.path}`);
  }
  const below: unknown[] = [];
  for await (const entry of files.list("files", { prefix: "dir/" })) below.push(kindOf(entry));
  return { listed, below };
}

async function state(files: QuorumFs): Promise<Notes> {
  const found = async (options: StateOptions) => {
    const query = files.state({ ...options, ...seconds });
    const names: string[] = [];
    for await (const file of query) names.push(file.name);
    return { names, files: query.summary?.files, next: query.next ?? "none", soFar: query.filesSoFar };
  };
  const one = files.state({ bucket: "files", limit: 1 });
  const kinds: unknown[] = [];
  for await (const file of one) kinds.push(kindOf({ ...file, behind: [0] }));
  return {
    ...{ kinds, summary: kindOf(one.summary) },
    page: await found({ bucket: "files", prefix: "dir/", after: "files/dir/1", limit: 1 }),
    bySize: await found({ sizeMin: 6, sizeMax: 10 }),
    byNode: await found({ prefix: "dir/", health: "complete", node: 1, assignedTo: 2 }),
    totals: (await files.state({ totalsOnly: true }).totals()).files,
  };
}

async function cluster(files: QuorumFs): Promise<Notes> {
  const status = await files.status(seconds);
  const [node] = await files.nodes(seconds);
  const { load, ...rest } = node ?? {};
  return {
    status: kindOf({ ...status, nodes: status.nodes.length, change: undefined }),
    node: kindOf(rest),
    load: kindOf({ ...load, sync: { ...load?.sync, remainingMs: undefined, obstacle: undefined } }),
    superNode: kindOf(await files.checkup.superNode(seconds)),
    processes: kindOf(await files.checkup.processes({ nodes: [1, 2], ...seconds })),
    disks: (await files.checkup.disks({ nodes: [3], files: 2, ...seconds })).map(({ node, syncMs }) => [
      node,
      syncMs?.length,
    ]),
    noSuchNode: await failureOf(() => files.checkup.processes({ nodes: [99] })),
  };
}

async function maintenance({ scrub }: QuorumFs): Promise<Notes> {
  const started = await scrub.start({ bytesPerSecond: 1024 ** 2, restart: true, nodes: [1, 2], ...seconds });
  const paused = await scrub.pause({ nodes: [1], ...seconds });
  await scrub.start();
  const told = await scrub.status(seconds);
  return {
    started: started.map(({ node, error }) => [node, error?.code ?? "good"]),
    paused: paused.length,
    status: kindOf(told.map(({ node, scrub }) => ({ node, scrub: { ...scrub, passEndedAt: undefined } }))),
  };
}

async function watching(files: QuorumFs): Promise<Notes> {
  const page = await files.events({ kinds: ["bucket", "cluster.formed"], severity: "info", limit: 2, ...seconds });
  const older = await files.events({ before: page.events.at(-1)?.id ?? 0 });
  const ofNode = await files.events({ node: 2, severity: "info" });
  const watched: string[] = [];
  for await (const event of files.watchEvents({ after: 0, kinds: ["bucket"], severity: "info", ...seconds })) {
    watched.push(event.kind);
    if (watched.length === 3) break;
  }
  const samples: ActivitySample[] = [];
  for await (const sample of files.activity({ historySeconds: 900, ...seconds })) {
    samples.push(sample);
    if (!sample.isHistory) break;
  }
  const summary = summarizeActivity(samples);
  return {
    ...{ events: page.events.map((event) => event.kind), more: page.more, kind: kindOf(page.events) },
    ...{ hasOlder: older.events.length > 0, ofNode: ofNode.events.every(({ node }) => node === 2), watched },
    activity: kindOf({
      ...summary,
      total: summary.total.kinds.put,
      nodes: summary.nodes.length,
      buckets: [],
      hotFiles: [],
    }),
    kinds: Object.keys(summary.total.kinds).sort(),
  };
}
