import { expect, test } from "@jest/globals";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { addressVoucherHeader, vouchedAddressOf, vouchForAddress } from "../../src/audit/vouched-address.js";

test("an address counts only if a SuperNode of this cluster has signed it", async () => {
  const [ours, foreign] = await Promise.all([TestAuthority.create(), TestAuthority.create()]);
  const { authority } = ours.source(undefined);
  const read = (voucher: string) =>
    vouchedAddressOf({ identity: new Map([[addressVoucherHeader, voucher]]) }, authority);
  const voucherOf = async (issuer: TestAuthority, role, options = {}) =>
    vouchForAddress("192.0.2.7", await issuer.issue({ role, id: "a" }, options));

  const genuine = await voucherOf(ours, "supernode");
  expect(read(genuine)).toBe("192.0.2.7");
  expect(read(await voucherOf(ours, "supernode", { days: 1, wallMs: Date.now() - 10 * 86_400_000 }))).toBe("192.0.2.7");
  expect(read(genuine.replace(/^[^.]*/, Buffer.from("192.0.2.8").toString("base64url")))).toBeUndefined();
  expect(read(await voucherOf(ours, "client"))).toBeUndefined();
  expect(read(await voucherOf(foreign, "supernode"))).toBeUndefined();
  expect(read("a.b.c")).toBeUndefined();
});
