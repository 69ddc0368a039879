/**
 * Keeps `prune` from deleting what a running `create` relies on. Any number of `create` runs can share a backup.
 *
 * Not every S3 store has conditional writes, so each run writes its own lock and then looks for others: of two runs, at
 * least one sees the other. A lock is a lease, which its holder gives up 20 minutes before it looks stale.
 * Since either clock may be wrong, a lock that looks stale is broken only after it has been seen to miss two renewals.
 */
import { pause, QuorumError, refused } from "@quorumfs/core";
import { hasEnded, type ProcessIdentity, thisProcess } from "./adapters/host.js";
import { discard, namesIn, tryParseJson } from "./repository.js";
import type { BackupRun } from "./run.js";

const renewEveryMs = 60_000;
const lostAfterMs = 10 * 60_000;
const staleAfterMs = 30 * 60_000;
const watchMs = 3 * renewEveryMs;

interface Holder extends ProcessIdentity {
  readonly command: "create" | "prune";
  readonly renewedAtMs: number;
}

export interface Lock {
  readonly name: string;
  /** Call it before each step that is only safe under the lock. @throws QuorumError `precondition_failed` */
  check(): void;
  /** Like `check`, and also makes sure that nobody has broken the lock. */
  renew(): Promise<void>;
}

/** @throws QuorumError `precondition_failed` if a conflicting run is in progress */
export async function withLock<Result>(
  run: BackupRun,
  command: Holder["command"],
  act: (lock: Lock) => Promise<Result>,
): Promise<Result> {
  const { backend, clock, random } = run;
  const name = `locks/${random.bytes(16).toHex()}.json`;
  let renewed = { wallMs: clock.wallMs(), nowMs: clock.nowMs() };
  let isBroken = false;
  const check = (): void => {
    // The wall clock can be set back, and the monotonic one stands still while the machine sleeps.
    const elapsedMs = Math.max(clock.wallMs() - renewed.wallMs, clock.nowMs() - renewed.nowMs);
    if (!isBroken && elapsedMs < lostAfterMs) return;
    throw refused(`the lock on ${backend.url} was not renewed in time; run the command again`);
  };
  const write = async (): Promise<void> => {
    const time = { wallMs: clock.wallMs(), nowMs: clock.nowMs() };
    const holder: Holder = { ...thisProcess(), command, renewedAtMs: time.wallMs };
    await backend.write(name, Buffer.from(JSON.stringify(holder)));
    check();
    renewed = time;
  };
  const renew = async (): Promise<void> => {
    if (!(await backend.read(name))?.length) isBroken = true;
    check();
    // The lock may have taken the last room. It then lasts as it is, until `prune` has made some.
    await write().catch((thrown: unknown) => {
      if (command !== "prune" || !isFull(thrown)) throw thrown;
      check();
    });
  };
  await write();
  const done = new AbortController();
  const renewing = (async () => {
    for (;;) {
      await pause(clock, renewEveryMs, done.signal);
      if (done.signal.aborted) return;
      // If renewals keep failing, `check` throws.
      await renew().catch(() => undefined);
    }
  })();
  try {
    await requireNoConflictingLock(run, command, name);
    return await act({ name, check, renew });
  } finally {
    done.abort();
    await renewing;
    await discard(backend, name);
  }
}

export function isFull(thrown: unknown): boolean {
  return thrown instanceof QuorumError && thrown.code === "resource_exhausted";
}

/** Breaks the locks of runs that have ended. @throws QuorumError `precondition_failed` */
export async function requireNoConflictingLock(
  run: BackupRun,
  command: Holder["command"],
  ownLockName?: string,
): Promise<void> {
  const { backend } = run;
  const rivals: { readonly name: string; readonly holder: Holder }[] = [];
  for await (const name of namesIn(backend, "locks/")) {
    if (name === ownLockName) continue;
    const holder = tryParseJson<Holder>(await backend.read(name));
    if (!holder || hasEnded(holder)) await discard(backend, name);
    else if (command === "prune" || holder.command !== "create") rivals.push({ name, holder });
  }
  const refusal = ({ name, holder }: (typeof rivals)[number]) =>
    refused(
      `backup ${holder.command} is using ${backend.url} (process ${holder.pid} on ${holder.host}); try again later. ` +
        `If that process is gone, wait ${staleAfterMs / 60_000} minutes or delete ${name}`,
    );
  const fresh = rivals.find(({ holder }) => !looksStale(run, holder));
  if (fresh) throw refusal(fresh);
  if (rivals.length > 0)
    await watch(
      run,
      rivals.map(({ name }) => name),
    );
  for (const rival of rivals) if (!(await breakUnlessRenewed(run, rival.name, rival.holder))) throw refusal(rival);
}

/** Whether the run that had this lock has ended. It may take minutes to find that out, but only once. */
export async function isReleased(run: BackupRun, name: string): Promise<boolean> {
  const holder = tryParseJson<Holder>(await run.backend.read(name));
  if (!holder || hasEnded(holder)) return true;
  if (!looksStale(run, holder)) return false;
  await watch(run, [name]);
  return breakUnlessRenewed(run, name, holder);
}

function looksStale({ clock }: BackupRun, holder: Holder): boolean {
  // A lock from the future looks stale too, or it would block others until then.
  return Math.abs(clock.wallMs() - holder.renewedAtMs) > staleAfterMs;
}

async function watch({ clock, reporter, call }: BackupRun, names: readonly string[]): Promise<void> {
  const locks = names.length === 1 ? names.join() : `${names.length} old locks`;
  reporter.note(`waiting ${watchMs / 60_000} minutes to see whether another run still renews ${locks}`);
  await pause(clock, watchMs, call.signal);
  call.signal.throwIfAborted();
}

/** Call it after {@link watch}. @returns whether the lock is gone */
async function breakUnlessRenewed({ backend }: BackupRun, name: string, holder: Holder): Promise<boolean> {
  const later = tryParseJson<Holder>(await backend.read(name));
  const isAbandoned = !later || later.renewedAtMs === holder.renewedAtMs;
  if (isAbandoned) await discard(backend, name);
  return isAbandoned;
}
