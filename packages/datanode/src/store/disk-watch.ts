/**
 * Notices a disk that hangs. It reports no error, so its node would go on sending heartbeats while it stores nothing.
 *
 * A small write probes each volume, also while no client writes. A disk hangs only if the probe waits and nothing else
 * completes on it either: one that is slow or overloaded still finishes something. Waiting is counted in timer steps,
 * so a process that was paused, or got no CPU, does not blame its disk.
 *
 * A node that rests does not probe, so that its disks can sleep. The next request ends the rest.
 */
import { type Clock, type ContentFiles, type Disk, type Log, pause, QuorumError, routineOf } from "@quorumfs/core";
import type { VolumeProbe } from "@quorumfs/storage";

const probeEveryMs = 2000;
const stepMs = 1000;
/** Longer than a write takes on a busy hard disk, and short enough to report within ten seconds. */
const volumeHangsAfterMs = 6000;
/** While the volumes answer, commits may be waiting for a large checkpoint. */
const commitsHangAfterMs = 30_000;
/** After so long without a write, a disk may have stopped, and gets more time to spin up. */
const spinDown = { afterMs: 5 * 60_000, hangsAfterMs: 30_000 };
/** A fault ends only with a probe this quick, so that a disk at the limit does not come and go. */
const recoveredWithinMs = 2000;

/** The volumes of the record store and of the chunks, which may be the same. */
export interface VolumeProbes {
  readonly records: Pick<VolumeProbe, "directory" | "device" | "write">;
  readonly chunks: Pick<VolumeProbe, "directory" | "device" | "write">;
}

export interface DiskWatchOptions {
  /** Without them, nothing is watched. */
  readonly volumes: VolumeProbes | undefined;
  readonly disk: Pick<Disk, "commit" | "commits">;
  readonly content: Pick<ContentFiles, "published">;
  /** Called when a fault begins or ends. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

interface Subject {
  /** The subject of a sentence. */
  readonly name: string;
  readonly probe: () => Promise<void>;
  /** Grows whenever another write completes. */
  readonly progress: () => number;
  readonly hangsAfterMs: number;
}

export class DiskWatch {
  readonly #options: DiskWatchOptions;
  readonly #closing = new AbortController();
  /** Oldest first, since a disk that hangs may fill the thread pool, and so hold up the probe of the other. */
  readonly #faults = new Map<Subject, string>();

  constructor(options: DiskWatchOptions) {
    this.#options = options;
  }

  /** What is wrong with a disk, as a sentence; undefined while writes complete. */
  get fault(): string | undefined {
    return this.#faults.values().next().value;
  }

  start(): void {
    for (const subject of subjectsOf(this.#options)) void this.#watch(subject);
  }

  /** Does not wait for a probe, which may hang. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  async #watch(subject: Subject): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#closing;
    for (let probedAtMs = clock.nowMs(); ;) {
      await pause(routineOf(clock), this.#faults.has(subject) ? stepMs : probeEveryMs, signal);
      if (signal.aborted) return;
      if (clock.pace?.isResting && !this.#faults.has(subject)) continue;
      await this.#probe(subject, clock.nowMs() - probedAtMs < spinDown.afterMs ? subject : spinDown);
      probedAtMs = clock.nowMs();
    }
  }

  async #probe(subject: Subject, { hangsAfterMs }: Pick<Subject, "hangsAfterMs">): Promise<void> {
    const { clock } = this.#options;
    const { name, probe, progress } = subject;
    let [waitedMs, stalledMs, completed] = [0, 0, progress()];
    const step = (): void => {
      waitedMs += stepMs;
      stalledMs = progress() === completed ? stalledMs + stepMs : 0;
      completed = progress();
      if (stalledMs >= hangsAfterMs) this.#setFault(subject, `${name} hangs`);
      else if (!this.#closing.signal.aborted) cancelStep = clock.after(stepMs, step);
    };
    let cancelStep = clock.after(stepMs, step);
    try {
      await probe();
      if (waitedMs < recoveredWithinMs) this.#setFault(subject, undefined);
    } catch (thrown) {
      this.#setFault(subject, `${name} fails: ${QuorumError.from(thrown).message}`);
    } finally {
      cancelStep();
    }
  }

  #setFault(subject: Subject, fault: string | undefined): void {
    const { onChange, clock, log } = this.#options;
    if (this.#closing.signal.aborted) return;
    const before = this.fault;
    if (fault === undefined) this.#faults.delete(subject);
    else this.#faults.set(subject, fault);
    if (this.fault === before) return;
    if (this.fault === undefined) log.info("disk.recovered");
    else log.error("disk.fault", { reason: this.fault });
    clock.pace?.use();
    onChange();
  }
}

function subjectsOf({ volumes, disk, content }: DiskWatchOptions): readonly Subject[] {
  if (!volumes) return [];
  const { records, chunks } = volumes;
  const commits = (): number => disk.commits;
  const published = (): number => content.published ?? 0;
  const volume = ({ directory, write }: VolumeProbes["records"], progress: () => number): Subject => ({
    name: `the disk of ${directory}`,
    probe: write,
    progress,
    hangsAfterMs: volumeHangsAfterMs,
  });
  return [
    ...(records.device === chunks.device
      ? [volume(records, () => commits() + published())]
      : [volume(records, commits), volume(chunks, published)]),
    // An empty commit writes nothing, but waits for those before it.
    { name: "its record store", probe: () => disk.commit([]), progress: commits, hangsAfterMs: commitsHangAfterMs },
  ];
}
