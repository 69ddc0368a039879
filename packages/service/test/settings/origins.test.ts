import { expect, test } from "@jest/globals";
import { invalidArgument } from "@quorumfs/core";
import { checkSettings, withMentionedOrigins } from "../../src/settings/origins.js";

const settings = { cert: {}, key: {}, min: { default: 1 }, max: { default: 9 } };
const origins = { cert: "--cert", key: "QUORUMFS_KEY", min: "min in settings.json", max: "MINIO_MAX" };

function check({ cert, key, min, max }) {
  if (!cert !== !key) throw invalidArgument("a certificate needs its key");
  if (max > 9) throw invalidArgument("that is too much");
  if (min > max) throw invalidArgument("the range is empty");
}

test.each([
  [{ max: 10 }, "that is too much (from MINIO_MAX)"],
  [{ min: 5, max: 4, cert: "", key: "" }, "the range is empty (from min in settings.json, MINIO_MAX)"],
  [{ key: "" }, "a certificate needs its key (from --cert)"],
])("the refusal of %j names only the settings that cause it", (changes, message) => {
  const values = { cert: "a", key: "b", min: 2, max: 8, ...changes };
  expect(() => checkSettings(settings, { values, origins }, check)).toThrow(invalidArgument(message));
});

test.each([
  ["cannot read /etc/key: no such file", " (from QUORUMFS_KEY)"],
  ["--max is above this machine's limit", " (from MINIO_MAX)"],
  ["--maximum and /etc/cert are of no use", ""],
])("a later refusal %j gets %j", (message, added) => {
  const values = { cert: "/etc/cert", key: "/etc/key" };
  expect(withMentionedOrigins(invalidArgument(message), { values, origins }).message).toBe(message + added);
});
