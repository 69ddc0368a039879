/** A control group that limits memory as a container does: the page cache counts too. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

let groups = 0;

export class MemoryLimit implements Disposable {
  readonly #isVersion1 = existsSync("/sys/fs/cgroup/memory");
  readonly #directory: string;
  readonly #limitBytes: number;

  constructor(bytes: number) {
    const own = /:memory:(.*)/.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "";
    // In version 2, a group that has processes cannot have children with limits.
    const parent = this.#isVersion1 ? join("/sys/fs/cgroup/memory", own) : "/sys/fs/cgroup";
    this.#directory = join(parent, `quorumfs-bench-${process.pid}-${(groups += 1)}`);
    mkdirSync(this.#directory);
    this.#write(this.#isVersion1 ? "memory.limit_in_bytes" : "memory.max", bytes);
    this.#limitBytes = bytes;
  }

  /** The words before a command that make it run within the limit. */
  get launcher(): readonly string[] {
    return ["sh", "-ec", 'echo $$ >"$0"; exec "$@"', join(this.#directory, "cgroup.procs")];
  }

  get pids(): readonly number[] {
    return (this.#read("cgroup.procs").match(/\d+/g) ?? []).map(Number);
  }

  /** How many processes the kernel has killed to keep the limit. */
  get kills(): number {
    return Number(/^oom_kill (\d+)/m.exec(this.#read(this.#isVersion1 ? "memory.oom_control" : "memory.events"))?.[1]);
  }

  /** Drops the pages and inodes that the group has cached, and no others. */
  evict(): void {
    if (this.#isVersion1) return this.#write("memory.force_empty", 0);
    try {
      this.#write("memory.reclaim", this.#limitBytes);
    } catch (error) {
      // The kernel has dropped all that it could, which is less than that.
      if (!(error instanceof Error && "code" in error && error.code === "EAGAIN")) throw error;
    }
  }

  [Symbol.dispose](): void {
    rmdirSync(this.#directory);
  }

  #read(file: string): string {
    return readFileSync(join(this.#directory, file), "utf8");
  }

  #write(file: string, value: number): void {
    writeFileSync(join(this.#directory, file), String(value));
  }
}
