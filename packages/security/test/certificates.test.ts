import { describe, expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { turnUntil, VirtualClock } from "@quorumfs/test-support/fakes";
import {
  CertificateKeeper,
  checkJoinToken,
  fingerprintOf,
  formatLogin,
  makeJoinToken,
  parseJoin,
  parseLogin,
  readJoinToken,
  type StoredCertificate,
} from "../src/index.js";

const random = { bytes: (length: number) => new Uint8Array(length), fraction: () => 0 };
const dayMs = 24 * 3_600_000;

function errorIn(work: () => unknown): string {
  try {
    work();
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    return `${code}: ${message}`;
  }
  return "none";
}

describe("a join token", () => {
  const authority = { privateKey: "a key", fingerprint: new Uint8Array(32).fill(7) };
  const token = makeJoinToken(authority, 60_000);

  test("is valid until it expires, and identifies its cluster", () => {
    expect(readJoinToken(token)).toEqual({ expiresAtMs: 60_000, fingerprint: Buffer.alloc(32, 7) });
    expect(errorIn(() => checkJoinToken(authority, token, 59_999))).toBe("none");
    expect(errorIn(() => checkJoinToken(authority, token, 60_000))).toContain(
      "permission_denied: the join token has expired",
    );
  });

  test("cannot be extended or forged", () => {
    const forged = makeJoinToken({ ...authority, privateKey: "another" }, 60_000);
    expect(errorIn(() => checkJoinToken(authority, forged, 0))).toContain("permission_denied");
    const later = `${makeJoinToken(authority, 90_000).slice(0, 10)}${token.slice(10)}`;
    expect(errorIn(() => checkJoinToken(authority, later, 0))).toContain("permission_denied");
  });

  test.each(["", "qfs1-abc@s1:7000", `${token}`, `${token}@s1`])(
    "is not leaked by the error for the invalid setting %j",
    (text) => {
      const error = errorIn(() => parseJoin(text));
      expect(error).toContain("invalid_argument");
      expect(error).not.toContain(token.slice(5));
    },
  );

  test("is parsed together with the SuperNode's address", () => {
    expect(parseJoin(`${token}@s1:7000,s2:7000`).address).toBe("s1:7000,s2:7000");
    expect(parseJoin(`${token}@s1:7000`)).toEqual({ token, address: "s1:7000" });
  });
});

describe("a login", () => {
  const login = {
    endpoints: ["s1:7000"],
    clusterId: "c1",
    authority: "PEM",
    key: { accessKey: "A", secretKey: "a secret" },
    certificate: undefined,
  };

  test("survives formatting and parsing", () => {
    expect(parseLogin(formatLogin(login), "x")).toEqual(login);
    const certificate = { chain: "PEM", privateKey: "a secret" };
    const byCertificate = { ...login, key: undefined, certificate };
    expect(parseLogin(formatLogin(byCertificate), "x")).toEqual(byCertificate);
  });

  test.each([
    ["invalid JSON", "a secret"],
    ["truncated text", formatLogin(login).slice(0, -9)],
    ["no secret", formatLogin({ ...login, key: { accessKey: "A", secretKey: "" } })],
    ["no endpoints", formatLogin({ ...login, endpoints: [] })],
  ])("is rejected without revealing secrets if it has %s", (_what, text) => {
    const error = errorIn(() => parseLogin(text, "login.json"));
    expect(error).toMatch(/^invalid_argument: the login in login\.json cannot be used/);
    expect(error).not.toContain("a secret");
  });
});

describe("a certificate", () => {
  async function keeperWith(renew: () => Promise<StoredCertificate>, clock: VirtualClock, overrides = {}) {
    const authority = await TestAuthority.create();
    const own = await authority.issue({ role: "datanode", id: "n1" }, { wallMs: clock.wallMs() });
    const stored: StoredCertificate[] = [];
    const keeper = new CertificateKeeper({
      certificate: { ...own, authority: "authority" },
      renew,
      store: async (certificate) => void stored.push(certificate),
      clock,
      random,
      log: silentLog,
      ...overrides,
    });
    return { keeper, stored };
  }

  test("is not replaced again and again if the replacement cannot be stored", async () => {
    const clock = new VirtualClock();
    const fail = () => Promise.reject(new Error("the disk is full"));
    const { keeper } = await keeperWith(fail, clock, { store: fail });
    let asked = 0;
    await keeper.seekReplacement(async (current) => ((asked += 1), current));
    await clock.advance(60_000);
    await keeper.close();
    expect(asked).toBe(1);
  });

  test("is renewed after two thirds of its lifetime, with retries until that succeeds", async () => {
    const clock = new VirtualClock();
    const authority = await TestAuthority.create();
    let isAway = true;
    let asked = 0;
    const { keeper, stored } = await keeperWith(async () => {
      asked += 1;
      if (isAway) throw new QuorumError({ code: "unavailable", message: "away" });
      const own = await authority.issue({ role: "datanode", id: "n2" }, { wallMs: clock.wallMs() });
      return { ...own, authority: "newer" };
    }, clock);
    let changes = 0;
    keeper.onChange(() => (changes += 1));
    keeper.start();
    const skip = (ms: number) => {
      const wallMs = clock.wallMs.bind(clock);
      clock.wallMs = () => wallMs() + ms;
      return clock.advance(3_600_000);
    };
    await skip(19 * dayMs);
    expect(asked).toBe(0);
    await skip(2 * dayMs);
    expect(asked).toBeGreaterThan(1);
    expect(keeper.id).toBe("n1");
    isAway = false;
    // Signing takes real time.
    await turnUntil(() => clock.advance(3_600_000).then(() => changes > 0));
    expect(keeper).toMatchObject({ id: "n2", authority: "newer" });
    expect(stored).toHaveLength(1);
    await keeper.close();
  });

  test("is renewed within seconds once a clock that was ahead is corrected", async () => {
    const clock = new VirtualClock();
    let asked = 0;
    const { keeper } = await keeperWith(() => Promise.reject(new Error(`attempt ${(asked += 1)}`)), clock);
    keeper.start();
    const correctMs = clock.wallMs() - 730 * dayMs;
    clock.wallMs = () => correctMs + clock.nowMs();
    await clock.advance(6000);
    expect(asked).toBe(1);
    await keeper.close();
  });

  test("has a unique fingerprint", async () => {
    const [one, other] = await Promise.all([TestAuthority.create(), TestAuthority.create()]);
    expect(fingerprintOf(one.source().authority)).not.toEqual(fingerprintOf(other.source().authority));
  });
});
