/** The SuperNode checks callers before it gives them a data key, and each check is needed. */
import { randomBytes } from "node:crypto";
import { expect, test } from "@jest/globals";
import { attributeOfEnvelope } from "@quorumfs/core";
import { PartEncryption, partsKeyOf, sealedAttributeOf, systemRandom, writeMarkOf } from "@quorumfs/platform";
import { allow, arn, policy, user } from "@quorumfs/test-support/policies";
import { mutantLoader } from "../../patched-sources.js";

const source = "supernode/src/access/data-key-routes.ts";
const dataKey = randomBytes(32);
const write = { requestId: randomBytes(16), contentHash: randomBytes(32) };
const surroundings = {
  origins: [{ address: "127.0.0.1", isEncrypted: true }],
  wallMs: () => 0,
  bucketPolicy: () => [],
};
const reader = (more = {}) =>
  user({ surroundings, policies: [policy(allow("s3:GetObject", arn("box/open/*"), more))] });
const ifLevel = (level: string) => reader({ Condition: { StringEquals: { "s3:ExistingObjectTag/level": level } } });

/** @returns the key, the result of a comparison, or the code of the refusal */
async function ask(
  { dataKeyRoutes },
  { name = "GetDataKey", request = {}, call = {}, size = 6, contentKey = dataKey } = {},
) {
  const part = { number: 0, size };
  const encryption = new PartEncryption(contentKey, part, systemRandom());
  const content = Buffer.concat([...encryption.push(Buffer.alloc(size)), ...encryption.end()]);
  const attributes = {
    "s3:tags": "level=high",
    ...attributeOfEnvelope({ kind: "kms", key: "main", wrapped: "stored" }),
    ...sealedAttributeOf(partsKeyOf(dataKey), { parts: [part], mark: writeMarkOf(dataKey, write) }),
  };
  const keyHolder = {
    unwrap: async () => dataKey,
    readStart: async (name: string) => ({ file: { name, size: content.length, attributes }, content }),
  };
  const state = {
    snapshotReadAs: () => undefined,
    bucket: (name: string) => (name === "box" ? { versioning: 1 } : undefined),
  };
  const route = dataKeyRoutes({ state, keyHolder }).find(({ method }) => method.path.endsWith(name));
  return route
    .handle(
      { bucket: "box", path: "open/a", wrapped: "stored", ...request },
      { proved: {}, principal: reader(), ...call },
    )
    .then(
      (answer) => answer.dataKey ?? answer.differs ?? "no key",
      ({ code }) => code,
    );
}

const denied = "permission_denied";
const contentKey = randomBytes(32);
/** The request, its answer, the text of the check, and what replaces that. */
const rules = {
  "a key needs TLS": [{ call: { proved: undefined } }, denied, "!proved", "false"],
  "a gateway gets no key": [{ call: { principal: { kind: "gateway" } } }, denied, '"gateway", ', ""],
  "a key needs the right to read": [
    { request: { path: "shut/a" } },
    denied,
    "requireRead(options.state, request, call)",
    "undefined",
  ],
  "the file's tags count": [{ call: { principal: ifLevel("low") } }, denied, "if (refusal)", "if (false)"],
  "a version needs its own right": [{ request: { versionId: "1" } }, denied, "versionId !== undefined", "false"],
  "so does a snapshot": [{ request: { bucket: "box--monday" } }, denied, "snapshot || ", ""],
  "a bucket's name has no path": [
    { request: { bucket: "box/open", path: "a" } },
    "invalid_argument",
    "checkBucketName(request.bucket);",
    "",
  ],
  "the envelope is the stored one": [{ request: { wrapped: "another" } }, "no key", "!== wrapped", "=== 0"],
  "an envelope on other content opens nothing": [{ contentKey }, "corrupt", "verifyFirstSegment(", "void ("],
  "nor does that of an empty file": [{ contentKey, size: 0 }, "corrupt", "verifyFirstSegment(", "void ("],
};
const mutants = Object.entries(rules).map(([rule, [question, answer, find, replace]]) => ({
  rule,
  question,
  answer,
  patches: [{ file: source, find, replace }],
}));
const unchanged = [];
const uncompared = [{ file: source, find: "differs: isOtherAttempt(", replace: "differs: false && isOtherAttempt(" }];
const load = mutantLoader(source, [unchanged, uncompared, ...mutants.map(({ patches }) => patches)]);

test("whoever may read a file gets its key", async () => {
  for (const question of [
    { size: 0 },
    { size: 256 * 1024 },
    { size: 300_000 },
    { call: { principal: ifLevel("high") } },
  ])
    expect(await ask(await load(unchanged), question)).toBe(dataKey);
});

test.each(mutants)("$rule", async ({ question, answer, patches }) => {
  expect(await ask(await load(unchanged), question)).toBe(answer);
  expect(await ask(await load(patches), question)).toBe(dataKey);
});

test("a repeated write is told of other content, and no other request learns anything", async () => {
  const compare = async (patches, change) =>
    ask(await load(patches), { name: "CompareWrite", request: { ...write, ...change } });
  const [requestId, contentHash] = [randomBytes(16), randomBytes(32)];
  for (const change of [{}, { requestId }, { requestId, contentHash }])
    expect(await compare(unchanged, change)).toBe(false);
  expect(await compare(unchanged, { contentHash })).toBe(true);
  expect(await compare(uncompared, { contentHash })).toBe(false);
});
