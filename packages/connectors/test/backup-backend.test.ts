import { once } from "node:events";
import { createServer } from "node:http";
import { expect, test } from "@jest/globals";
import { s3Backend } from "../src/backup/backend.js";

const clockWithoutDelays = {
  after(_delayMs: number, action: () => void) {
    const immediate = setImmediate(action);
    return () => clearImmediate(immediate);
  },
};

/** A store that lists one key per page, and is unavailable for two of every three requests. */
async function startFlakyStore(keys: readonly string[]) {
  let requests = 0;
  const server = createServer((request, response) => {
    const query = new URL(request.url, "http://store").searchParams;
    if ((requests += 1) % 3 !== 0) return void response.writeHead(503).end();
    const index = Number(query.get("continuation-token"));
    const more = `<IsTruncated>${index + 1 < keys.length}</IsTruncated><NextContinuationToken>${index + 1}</NextContinuationToken>`;
    response.end(
      `<ListBucketResult><Contents><Key>${keys[index]}</Key><Size>1</Size></Contents>${more}</ListBucketResult>`,
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}

test("a listing survives any number of failures, as long as it makes progress between them", async () => {
  const keys = Array.from({ length: 20 }, (_, index) => `packs/${index}`);
  await using store = await startFlakyStore(keys);
  const backend = s3Backend({
    endpoint: new URL(`http://127.0.0.1:${store.address().port}`),
    region: "us-east-1",
    bucket: "backups",
    prefix: "",
    credentials: { accessKeyId: "key", secretAccessKey: "secret" },
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    clock: clockWithoutDelays,
    random: { fraction: () => 0 },
  });
  const listed = [];
  for await (const { name } of backend.list("packs/")) listed.push(name);
  backend.close();
  expect(listed).toEqual(keys);
});
