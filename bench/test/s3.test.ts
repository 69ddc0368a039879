import { once } from "node:events";
import { createServer } from "node:http";
import { expect, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import { S3Client } from "../src/s3/client.js";
import { reportOf } from "../src/s3/report.js";
import { runBench, testOnHardDisk, timeoutMs } from "./run-bench.js";

testWith("minio", "garage", "weed")(
  "s3: QuorumFS and each peer complete every row without failures",
  async () => {
    const stores = ["Garage", "MinIO", "MinIO-TLS", "QuorumFS", "QuorumFS-2+1-TLS", "SeaweedFS"];
    const args = ["s3", "--rounds", "1", "--seconds", "0.5", "--warm-up", "0", "--loads", "4x8,8192x2"];
    const { output, results } = await runBench([...args, "--parts", "5", "--stores", stores.join()]);

    expect(results.turns.map(({ store }) => store).sort()).toEqual(stores);
    for (const { measurements } of results.turns) {
      for (const row of measurements) expect(row).toMatchObject({ failed: 0, serverMicroseconds: expect.any(Number) });
    }
    expect(output).toMatch(/^\| GET 8 MiB × 2, MiB\/s +\| \d/m);
  },
  timeoutMs,
);

testOnHardDisk(
  "s3: on the modelled hard disk, every upload, read and delete waits for the disk",
  async () => {
    const args = ["s3", "--hard-disk", "--rounds", "1", "--seconds", "1", "--warm-up", "0", "--loads", "600x1"];
    const { results } = await runBench([...args, "--stores", "quorumfs-alone"]);

    const [{ measurements }] = results.turns;
    expect(measurements).toMatchObject(["PUT", "GET", "DELETE"].map((operation) => ({ operation, failed: 0 })));
    for (const { unitsPerSecond } of measurements) expect(unitsPerSecond).toBeLessThan(200);
  },
  timeoutMs,
);

test("s3: the report compares medians with the best peer of each row", () => {
  const turn = (store, put, get) => ({
    store,
    idleMemoryBytes: 2 ** 20,
    measurements: Object.entries({ PUT: put, GET: get }).map(([operation, unitsPerSecond]) => {
      return { operation, kib: 8192, inFlight: 8, unitsPerSecond, serverMicroseconds: 15_625, failed: 0 };
    }),
  });
  const ours = [turn("QuorumFS", 1, 40), turn("QuorumFS", 10, 40), turn("QuorumFS", 11, 40)];
  const withTls = [turn("QuorumFS-TLS", 6, 30), turn("QuorumFS-2+1-TLS", 8, 20), turn("MinIO-TLS", 10, 10)];

  const report = reportOf([...ours, ...withTls, turn("MinIO", 20, 1), turn("Garage", 5, 5)]);

  expect(report.replaceAll(/ +/g, " ").split("\n")).toEqual(
    expect.arrayContaining([
      "| PUT 8 MiB × 8, MiB/s | 80 (2.0) | 160 (2.0) | 40 (2.0) | 0.50 | 2.00 |",
      "| GET 8 MiB × 8, MiB/s | 320 (2.0) | 8 (2.0) | 40 (2.0) | 8.00 | 8.00 |",
      "| geometric mean from 256 KiB up | | | | 2.00 | 4.00 |",
      "| PUT 8 MiB × 8, MiB/s | 48 (2.0) | 64 (2.0) | 80 (2.0) | 0.60 | 0.80 |",
    ]),
  );
});

test("s3: the rate calculated for eight cores is limited by the busiest thread, or else by all CPU time", () => {
  const turn = (store, serverMicroseconds, busiestThreadMicroseconds) => ({
    store,
    measurements: [{ operation: "GET", kib: 4, inFlight: 64, serverMicroseconds, busiestThreadMicroseconds }],
  });

  const report = reportOf([
    turn("QuorumFS-alone", 500, 400),
    turn("Four-threads-alone", 640, 50),
    turn("MinIO-alone", 800, 300),
  ]);

  expect(report.replaceAll(/ +/g, " ")).toContain("| GET 4 KiB × 64 | 800 | 500 (400) | 0.25 | 640 (50) | 1.25 |");
});

test("s3: a download fails if it is refused, or its content is different, shorter or longer", async () => {
  const server = createServer((request, response) => {
    response.statusCode = request.url.endsWith("missing") ? 404 : 200;
    response.write("con");
    response.end("tent");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    using client = new S3Client({ address: `127.0.0.1:${server.address().port}` }, { accessKey: "a", secretKey: "s" });

    await expect(client.verify("missing", Buffer.from("content"))).rejects.toThrow("404 Not Found content");
    for (const other of ["contend", "conten", "contents"]) {
      await expect(client.verify("key", Buffer.from(other))).rejects.toThrow("wrong content");
    }
    await client.verify("key", Buffer.from("content"));
  } finally {
    server.close();
  }
});
