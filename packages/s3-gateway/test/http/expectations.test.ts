import { request } from "node:http";
import { afterAll, beforeAll, describe, expect, it } from "@jest/globals";
import { openS3Server, type S3Server } from "../../src/http/adapters/s3-server.js";

let server: S3Server;

beforeAll(async () => {
  const log = { debug: () => undefined, info: () => undefined, warn: () => undefined, error: () => undefined };
  server = await openS3Server({
    host: "127.0.0.1",
    port: 0,
    log: { ...log, child: () => log as never },
    handle: async ({ response, awaitsContinue }) => void response.end(String(awaitsContinue)),
  });
});
afterAll(() => server.close());

function answerTo(expectation: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const headers = { Expect: expectation, Connection: "close" };
    const sent = request({ port: server.port, host: "127.0.0.1", headers }, (response) => {
      response.on("data", (body: Buffer) => resolve(`${response.statusCode} ${body.toString()}`));
    });
    sent.on("error", reject).end();
  });
}

describe("Expect", () => {
  it.each([
    ["100-continue", "200 true"],
    ["100-Continue", "200 true"],
    ["200", "200 false"],
    ["", "200 false"],
  ])("an Expect header of %j gives the status and awaitsContinue %j", async (expectation, answer) => {
    expect(await answerTo(expectation)).toBe(answer);
  });
});
