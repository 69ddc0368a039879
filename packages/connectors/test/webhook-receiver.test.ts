import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { expect, test } from "@jest/globals";
import { startForwardProxy } from "@quorumfs/test-support/s3";
import { Receiver } from "../src/webhook/adapters/receiver.js";

test("webhooks go through the environment's proxy, with the login in their URL", async () => {
  const requests = [];
  await using server = createServer((request, response) => {
    const { authorization, "content-length": length } = request.headers;
    void text(request).then((body) => {
      requests.push([request.url, authorization, length, body]);
      response.writeHead(204).end();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = `hook.test:${server.address().port}`;
  await using proxy = await startForwardProxy();
  using stack = new DisposableStack();
  stack.adopt(process.env, (outer) => (process.env = outer));
  process.env = { HTTP_PROXY: proxy.url };
  const { signal } = stack.adopt(new AbortController(), (stop) => stop.abort());
  const receiver = new Receiver(new URL(`http://me:secret@${origin}/in?a=1`), { timeoutMs: 60_000, signal });
  expect(await receiver.post('"é"', {})).toBe(204);
  expect(requests).toEqual([["/in?a=1", `Basic ${btoa("me:secret")}`, "4", '"é"']]);
  expect([...proxy.asked]).toEqual([`http://${origin}`]);
});
