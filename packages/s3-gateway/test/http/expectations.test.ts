import { request } from "node:http";
import { afterAll, beforeAll, describe, expect, it } from "@jest/globals";
import { noop, silentLog as log } from "@quorumfs/core";
import { openS3Port, type S3Port } from "../../src/http/adapters/s3-port.js";
import { S3Server } from "../../src/http/adapters/s3-server.js";

const server = new S3Server({
  log,
  handle: async ({ response, awaitsContinue }) => void response.end(String(awaitsContinue)),
});
let listener: S3Port;

beforeAll(async () => {
  listener = await openS3Port({
    host: "127.0.0.1",
    port: 0,
    log,
    onRefused: noop,
    serve: (socket) => server.serve(socket, "s3"),
  });
});

afterAll(() => {
  listener.close();
  return server.close();
});

function answerTo(expectation: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const headers = { Expect: expectation, Connection: "close" };
    const sent = request({ port: listener.port, host: "127.0.0.1", headers }, (response) => {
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
