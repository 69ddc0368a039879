import { expect, test } from "@jest/globals";
import { kmsSettingsOf } from "../src/flags/index.js";

const vault = { "kms-vault": "https://vault.test:8200", "kms-vault-token": "hidden", "kms-default-key": "main" };

test("Vault's engine has its usual path by default, and the token is not shown", () => {
  expect(kmsSettingsOf(vault)).toMatchObject({ url: "https://vault.test:8200/v1/transit", timeoutMs: 5000 });
  expect(JSON.stringify(kmsSettingsOf(vault))).not.toContain("hidden");
});

test.each([
  ["needs https", { ...vault, "kms-vault": "http://vault.test:8200" }],
  ["takes a URL", { ...vault, "kms-vault": "https://user:hidden@vault.test" }],
  ["needs --kms-default-key", { ...vault, "kms-default-key": undefined }],
  ["needs --kms-vault-token-file", { ...vault, "kms-vault-token": undefined }],
  ["not from both", { ...vault, "kms-key-file": "keys" }],
  ["needs --kms-vault", { "kms-vault-ca": "ca.pem" }],
  ["takes a file's name", { "kms-key-file": `main:${"ab".repeat(32)}` }],
])("wrong flags are refused with: %s", (message, values) => expect(() => kmsSettingsOf(values)).toThrow(message));
