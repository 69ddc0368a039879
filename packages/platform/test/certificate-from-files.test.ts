import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { type OwnCertificate, silentLog } from "@quorumfs/core";
import { turnUntil, VirtualClock } from "@quorumfs/test-support/fakes";
import { createAuthority } from "@quorumfs/test-support/supernode-internals";
import { certificateFromFiles } from "../src/adapters/certificate-from-files.js";

let directory: string;
let first: OwnCertificate;
let second: OwnCertificate;
let certificateFile: string;
let keyFile: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumfs-"));
  [certificateFile, keyFile] = [join(directory, "fullchain.pem"), join(directory, "privkey.pem")];
  first = await createAuthority({ clusterId: "first", wallMs: Date.now() });
  second = await createAuthority({ clusterId: "second", wallMs: Date.now() });
});
afterAll(() => rm(directory, { recursive: true }));

async function write({ chain, privateKey }: OwnCertificate): Promise<void> {
  await writeFile(certificateFile, chain);
  await writeFile(keyFile, privateKey);
}

async function pollOnce(clock: VirtualClock): Promise<void> {
  clock.advanceSync(10_000);
  await turnUntil(() => clock.timers > 0);
}

describe("certificate from files", () => {
  test("is reloaded once both files have changed, but not when only one has", async () => {
    await write(first);
    const clock = new VirtualClock();
    const source = await certificateFromFiles({ certificateFile, keyFile, clock, log: silentLog });
    let changes = 0;
    source.onChange(() => (changes += 1));
    await pollOnce(clock);
    expect([changes, source.own]).toEqual([0, first]);
    await writeFile(certificateFile, second.chain);
    await pollOnce(clock);
    expect([changes, source.own]).toEqual([0, first]);
    await write(second);
    await pollOnce(clock);
    expect([changes, source.own]).toEqual([1, second]);
    source.close();
    expect(clock.timers).toBe(0);
  });

  test("warns once a day when its end is near", async () => {
    await write(first);
    const [clock, warn] = [new VirtualClock(), jest.fn()];
    const source = await certificateFromFiles({ certificateFile, keyFile, clock, log: { ...silentLog, warn } });
    await pollOnce(clock);
    expect(warn).not.toHaveBeenCalled();
    jest.spyOn(clock, "wallMs").mockReturnValue(Date.now() + 3600 * 86_400_000);
    await pollOnce(clock);
    await pollOnce(clock);
    expect(warn.mock.calls).toMatchObject([["tls.certificate-ending", { file: certificateFile }]]);
    source.close();
  });

  test("trusts only its own certificate, not others from the same authority", async () => {
    await write({ ...first, chain: first.chain + second.chain });
    const source = await certificateFromFiles({ certificateFile, keyFile, clock: new VirtualClock(), log: silentLog });
    expect(source.authority.trim()).toBe(first.chain.trim());
    source.close();
  });

  test.each([
    ["the key of another certificate", () => [first.chain, second.privateKey], "does not belong"],
    ["no certificate", () => ["hello", first.privateKey], "fullchain.pem does not contain a certificate"],
    ["no key", () => [first.chain, first.chain], "privkey.pem does not contain a private key"],
  ])("rejects files with %s", async (_what, content, message) => {
    const [chain = "", privateKey = ""] = content();
    await write({ chain, privateKey });
    const reading = certificateFromFiles({ certificateFile, keyFile, clock: new VirtualClock(), log: silentLog });
    await expect(reading).rejects.toMatchObject({
      code: "invalid_argument",
      message: expect.stringContaining(message),
    });
  });

  test("rejects a missing file", async () => {
    const options = {
      certificateFile: join(directory, "nowhere.pem"),
      keyFile,
      clock: new VirtualClock(),
      log: silentLog,
    };
    await expect(certificateFromFiles(options)).rejects.toThrow(/cannot read the certificate: .*nowhere\.pem/);
  });
});
