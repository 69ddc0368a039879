import { expect, test } from "@jest/globals";
import { errnoOf } from "../src/errno.js";
import { LocalLocks } from "../src/local-locks.js";

/** Each open gets an inode of its own, as if another machine had rewritten the file in between. */
const open = (path = "f") => ({ inode: { path } });
const lock = (owner, type, first = 0n, last = 99n) => ({ family: "fcntl", owner, type, first, last, pid: 1 });
const outcome = (call) => call.then(() => "ok", errnoOf);
const { signal } = new AbortController();

test("unlocking or downgrading a part of a range keeps the rest", async () => {
  const [locks, file] = [new LocalLocks(), open()];
  await locks.set(file, lock(1n, "write"));
  await locks.set(file, lock(1n, "unlock", 10n, 19n));
  await locks.set(file, lock(1n, "read", 20n, 29n));
  const heldAt = (at) => locks.test(open(), lock(2n, "write", at, at))?.type ?? "free";
  expect([9n, 10n, 19n, 20n, 29n, 30n].map(heldAt)).toEqual(["write", "free", "free", "read", "read", "write"]);
  expect(await outcome(locks.set(open(), lock(2n, "read", 10n, 29n)))).toBe("ok");
  expect(await outcome(locks.set(open(), lock(2n, "read")))).toBe("EAGAIN");
  expect(await outcome(locks.set(open(), { ...lock(3n, "write"), family: "flock" }))).toBe("ok");
});

test("a wait that would deadlock is refused, and a close ends the other wait", async () => {
  const [locks, first, second] = [new LocalLocks(), open(), open()];
  await locks.set(first, lock(1n, "read"));
  await locks.set(second, lock(2n, "read"));
  const waiting = outcome(locks.set(first, lock(1n, "write"), signal));
  expect(await outcome(locks.set(second, lock(2n, "write"), signal))).toBe("EDEADLK");
  locks.onClose(second, 2n);
  expect(await waiting).toBe("ok");
});

test("a lock follows a rename, and does not pass to a new file of the same name", async () => {
  const locks = new LocalLocks();
  const locked = () => ["f", "g"].filter((path) => locks.test(open(path), lock(2n, "write")));
  await locks.set(open(), lock(1n, "write"));
  locks.onMove({ from: "f", to: "g" });
  expect(locked()).toEqual(["g"]);
  locks.onMove({ from: "g" });
  expect(locked()).toEqual([]);
});
