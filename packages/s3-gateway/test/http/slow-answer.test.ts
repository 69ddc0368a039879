import { describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import type { Answer } from "../../src/http/answer.js";
import { slowAnswer } from "../../src/http/slow-answer.js";
import { xmlDocument } from "../../src/http/xml.js";
import type { Call } from "../../src/operations/call.js";
import { S3Error } from "../../src/s3-error.js";

const result = xmlDocument("Result");

/** Runs work that ends after a delay, and returns the response and everything the client receives. */
async function answered(
  afterMs: number,
  end: () => string,
  bucket = {},
): Promise<{ readonly answer: Answer; readonly text: string }> {
  const clock = new VirtualClock();
  const call = {
    context: { clock, log: silentLog, buckets: { find: () => bucket } },
    head: { path: "/photos/a" },
    requestId: "id",
  } as unknown as Call;
  const work = async () => {
    await new Promise<void>((resolve) => void clock.after(afterMs, resolve));
    return { body: end() };
  };
  return clock.settle(
    slowAnswer(call, work).then(async (answer) => {
      let text = "";
      if (typeof answer.body === "string") text = answer.body;
      else
        for await (const fragment of answer.body as AsyncIterable<Uint8Array>) text += Buffer.from(fragment).toString();
      return { answer, text };
    }),
  );
}

const refuse = (): never => {
  throw new S3Error("InvalidPart", "no such part");
};

describe("a slow response", () => {
  test("is a normal response if the work finishes quickly", async () => {
    expect((await answered(4_000, () => result)).answer).toEqual({ status: 200, body: result });
    await expect(answered(4_000, refuse)).rejects.toMatchObject({ code: "InvalidPart" });
  });

  test("waits longer for the result in a versioned bucket, to send the version id as a header", async () => {
    const { answer } = await answered(40_000, () => result, { versioning: "enabled" });
    expect(answer).toEqual({ status: 200, body: result });
  });

  test("starts with the XML declaration and sends spaces until the result is ready", async () => {
    const { text } = await answered(60_000, () => result);
    expect(text.replace(/\n +/, "\n")).toBe(result);
    expect(text.match(/ /g)?.length).toBeGreaterThan(5);
  });

  test("reports a failure in its body, where SDKs look for it", async () => {
    const { answer, text } = await answered(60_000, refuse);
    expect(answer.status).toBe(200);
    expect(text).toMatch(/^<\?xml [^>]*>\n +<Error><Code>InvalidPart<\/Code>.*<\/Error>$/s);
  });
});
