import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { writeAnswer } from "../../src/http/answer.js";

test("a download that fails to write counts as abandoned, even before the socket reports its close", async () => {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  client.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const [, response] = await once(server, "request");
  const fragment = new Uint8Array(1000);
  const body = {
    writeTo: async (sink) => {
      await sink(fragment);
      client.resetAndDestroy();
      for (let count = 1; count < 1000; count += 1) await sink(fragment);
    },
  };
  const answer = { status: 200, headers: { "Content-Length": 1000 * fragment.length }, body };
  await writeAnswer(response, answer, { isHead: false, extraHeaders: {}, onFirstByte: noop });
  expect({ destroyed: response.destroyed, finished: response.writableFinished }).toEqual({
    destroyed: true,
    finished: false,
  });
});
