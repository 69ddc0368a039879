import { expect, test } from "@jest/globals";
import { encryptionFor, formatEncryption, parseEncryption } from "../src/access/write-encryption.js";

const ofFile = parseEncryption("aws:kms:file");

test.each([
  [undefined, {}, undefined],
  [undefined, { encryptsByDefault: true }, "aws:kms"],
  [undefined, { encryptsByDefault: true, ofFile }, "aws:kms:file"],
  [undefined, { encryption: "aws:kms:bucket", ofFile }, "aws:kms:bucket"],
  [undefined, { encryption: "AES256", areDisksEncrypted: true, encryptsByDefault: true }, undefined],
  [undefined, { encryption: "AES256", areDisksEncrypted: true, ofFile }, "aws:kms:file"],
  ["aws:kms:own", { encryption: "aws:kms:bucket", ofFile }, "aws:kms:own"],
  ["aws:kms", { encryption: "aws:kms:bucket" }, "aws:kms:bucket"],
  ["AES256", { areDisksEncrypted: true }, undefined],
  ["AES256", { encryption: "aws:kms", areDisksEncrypted: true }, "AES256"],
])("a write that asks for %s in %j gets %s", (requested, target, expected) => {
  const wanted = encryptionFor(target, requested && parseEncryption(requested));
  expect(wanted && formatEncryption(wanted)).toBe(expected);
});
