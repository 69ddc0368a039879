import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { beforeEach, describe, expect, test } from "@jest/globals";
import type { RenewedLogin } from "@quorumfs/client";
import { noop, QuorumError, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { Fields } from "@quorumfs/service/http";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import {
  addressesMax,
  KeyAuthentication,
  keysMax,
  sessionMs,
  sessionsPerKeyMax,
  signOnsMax,
} from "../../src/server/key-authentication.js";
import { Viewer } from "../../src/viewer.js";

/** Checks a list of secrets instead of asking a cluster. */
class FakeViewer extends Viewer {
  isClosed = false;

  constructor(login: RenewedLogin, onRefused: () => void) {
    const options = { endpoints: [], login, clock, random: systemRandom(), log: silentLog } as const;
    super({ ...options, workloadSlot: { isTaken: false }, onRefused });
  }

  /** An access key `ann.1` is a service account of `ann`. */
  override async identify() {
    const { accessKey = "", secretKey = "" } = this.connection.login?.key ?? {};
    if (!good.has(secretKey)) return new QuorumError({ code: "permission_denied", message: "the secret is wrong" });
    return { user: accessKey.split(".")[0], isOperator: () => accessKey === "root" };
  }

  override async close(): Promise<void> {
    this.isClosed = true;
    await super.close();
  }
}

const cluster = { endpoints: [], clusterId: "", authority: "" };
let clock: VirtualClock;
let good: Set<string>;
let loggedOut: Set<string>;
let viewers: FakeViewer[];
let authentication: KeyAuthentication;

beforeEach(() => {
  clock = new VirtualClock();
  good = new Set(["secret-1", "secret-2"]);
  loggedOut = new Set();
  viewers = [];
  authentication = newConsole();
});

function newConsole(cookieKey?: Uint8Array): KeyAuthentication {
  return new KeyAuthentication({
    cookieKey,
    logouts: { add: async ({ id }) => void loggedOut.add(id), has: async ({ id }) => loggedOut.has(id) },
    loginFor: (key) => ({ ...cluster, key }),
    viewerFor: (login, _address, onRefused) => {
      const viewer = new FakeViewer(login, onRefused);
      viewers.push(viewer);
      return viewer;
    },
    clock,
    random: systemRandom(),
    log: silentLog,
  });
}

function requestWith(cookie = "", address = "127.0.0.1"): IncomingMessage {
  const request = new IncomingMessage(Object.defineProperty(new Socket(), "remoteAddress", { value: address }));
  request.headers.cookie = cookie;
  return request;
}

/** @returns the request that its browser sends afterwards */
async function logIn(secretKey: string, accessKey = "KEY1"): Promise<IncomingMessage> {
  const fields = new Fields({ accessKey, secretKey }, ["accessKey", "secretKey"]);
  const cookie = await authentication.logIn(requestWith(), fields);
  expect(cookie).toMatch(/^quorumfs-console=[\w-]{43,}; HttpOnly; SameSite=Strict; Path=\/; Max-Age=43200$/);
  return requestWith(cookie.split(";")[0]);
}

describe("key login", () => {
  test("a key's sessions share one Viewer (a cluster connection), which closes with the last of them", async () => {
    const [first, second, other] = [await logIn("secret-1"), await logIn("secret-1"), await logIn("secret-2", "KEY2")];
    expect(viewers).toHaveLength(2);
    expect(authentication.sessionOf(second)?.viewer).toBe(viewers[0]);
    expect(authentication.sessionOf(other)?.viewer).toBe(viewers[1]);
    await authentication.logOut(first);
    expect([authentication.sessionOf(first), viewers[0]?.isClosed]).toEqual([undefined, false]);
    await authentication.logOut(second);
    expect(viewers.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  });

  test("rejects a wrong secret for a logged-in key, and closes the connection opened for that attempt", async () => {
    const right = await logIn("secret-1");
    await expect(logIn("wrong-secret")).rejects.toMatchObject({ status: 403, code: "permission_denied" });
    expect(viewers.map(({ isClosed }) => isClosed)).toEqual([false, true]);
    expect(authentication.sessionOf(right)).toBeDefined();
  });

  test("a session ends after 12 hours, and notifies its listeners", async () => {
    const request = await logIn("secret-1");
    let ends = 0;
    authentication.sessionOf(request)?.onEnd(() => (ends += 1));
    clock.advanceSync(sessionMs - 1);
    expect(authentication.sessionOf(request)).toBeDefined();
    clock.advanceSync(1);
    expect([authentication.sessionOf(request), ends, viewers[0]?.isClosed]).toEqual([undefined, 1, true]);
  });

  test("logs a revoked key out everywhere once the cluster has rejected it", async () => {
    const [first, second] = [await logIn("secret-1"), await logIn("secret-1")];
    const session = authentication.sessionOf(first);
    expect(await session?.recheck()).toBe(true);
    good.delete("secret-1");
    expect(await session?.recheck()).toBe(false);
    expect([first, second].map((request) => authentication.sessionOf(request))).toEqual([undefined, undefined]);
  });

  test("evicts a key's oldest session at the session limit, and rejects new keys at the key limit", async () => {
    const oldest = await logIn("secret-1");
    const next = await logIn("secret-1");
    for (let count = 2; count <= sessionsPerKeyMax; count += 1) await logIn("secret-1");
    expect([authentication.sessionOf(oldest), authentication.sessionOf(next) === undefined]).toEqual([
      undefined,
      false,
    ]);
    for (let key = 2; key <= keysMax; key += 1) await logIn("secret-2", `KEY${key}`);
    await expect(logIn("secret-2", "KEY-more")).rejects.toMatchObject({ status: 429 });
    await logIn("secret-1");
    expect(authentication.sessionOf(await logIn("secret-1", "root"))).toBeDefined();
  });

  test("logins with a wrong secret take no room, however many are being checked", async () => {
    const wrong = Array.from({ length: 2 * keysMax }, (_, index) => logIn("wrong-secret", `KEY${index}`).catch(noop));
    expect(authentication.sessionOf(await logIn("secret-1"))).toBeDefined();
    await Promise.all(wrong);
  });

  test("each address has its own Viewer, and the least recently used one is closed at the limit", async () => {
    const { cookie } = (await logIn("secret-1")).headers;
    const viewerAt = (last: number) => authentication.sessionOf(requestWith(cookie, `127.0.0.${last}`))?.viewer;
    for (let last = 2; last <= addressesMax; last += 1) viewerAt(last);
    expect(viewerAt(1)).toBe(viewers[0]);
    viewerAt(addressesMax + 1);
    expect(viewers).toHaveLength(addressesMax + 1);
    expect(viewers.flatMap(({ isClosed }, index) => (isClosed ? index : []))).toEqual([1]);
  });

  test("one person cannot use up the logins of others, nor all people those of keys", async () => {
    const admit = (person: string) => {
      const login = { ...cluster, session: { role: "sso", person, expiresAtMs: Infinity } };
      return requestWith(authentication.admit(requestWith(), login).split(";")[0]);
    };
    const [oldest, next] = Array.from({ length: sessionsPerKeyMax + 1 }, () => admit("busy"));
    expect([oldest, next].map((request) => authentication.sessionOf(request)?.isPerson)).toEqual([undefined, true]);
    for (let count = sessionsPerKeyMax; count < signOnsMax; count += 1) admit(`u${count}`);
    expect(() => admit("late")).toThrow("people are already logged in");
    expect(authentication.sessionOf(await logIn("secret-1"))).toBeDefined();
  });

  test.each(["", "quorumfs-console=", "quorumfs-console=x", "other=1"])("finds no session for cookie %j", (cookie) => {
    expect(authentication.sessionOf(requestWith(cookie))).toBeUndefined();
  });
});

describe("behind a load balancer", () => {
  const cookieKey = new Uint8Array(32).fill(1);
  let other: KeyAuthentication;
  let request: IncomingMessage;
  const holdsAt = (one: KeyAuthentication) => one.resume(request).then(() => one.sessionOf(request) !== undefined);

  beforeEach(async () => {
    [authentication, other] = [newConsole(cookieKey), newConsole(cookieKey)];
    request = await logIn("secret-1");
  });

  test("a login holds at another console, until 12 hours after it began", async () => {
    const late = newConsole(cookieKey);
    clock.advanceSync(sessionMs - 1);
    expect(await Promise.all([other, other].map(holdsAt))).toEqual([true, true]);
    clock.advanceSync(1);
    expect(await Promise.all([other, late].map(holdsAt))).toEqual([false, false]);
    expect(viewers.filter(({ isClosed }) => !isClosed)).toEqual([]);
  });

  test("a console does not take a login back after its logout, nor after a restart", async () => {
    for (const one of [authentication, other]) await one.logOut(request);
    clock.advanceSync(1);
    expect(await Promise.all([authentication, other, newConsole(cookieKey)].map(holdsAt))).toEqual([
      false,
      false,
      false,
    ]);
  });

  test("a logout ends the login at the other consoles, whether or not they have served it", async () => {
    const third = newConsole(cookieKey);
    expect(await holdsAt(other)).toBe(true);
    await authentication.logOut(request);
    expect(await Promise.all([other, third].map(holdsAt))).toEqual([false, false]);
  });

  test("a logout ends a stream that is open at another console", async () => {
    const ended = new Promise<void>((resolve) => authentication.sessionOf(request).onEnd(resolve));
    await other.logOut(request);
    clock.advanceSync(5_000);
    await ended;
    expect(authentication.sessionOf(request)).toBeUndefined();
  });

  test("a login holds neither in another cluster, nor once its key is revoked", async () => {
    expect(await holdsAt(newConsole(new Uint8Array(32)))).toBe(false);
    good.delete("secret-1");
    expect(await holdsAt(other)).toBe(false);
  });
});
