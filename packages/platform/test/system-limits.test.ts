import { availableParallelism, totalmem } from "node:os";
import { beforeEach, expect, jest, test } from "@jest/globals";
import { usableCores, usableMemoryBytes } from "../src/adapters/system-limits.js";

const systemWith = (files: Record<string, string>) => (path: string) => (path in files ? `${files[path]}\n` : "");

const service = {
  "/proc/self/cgroup": "0::/small.slice/quorumfs.service",
  "/proc/self/mountinfo": "35 24 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate",
  "/sys/fs/cgroup/small.slice/quorumfs.service/memory.max": "max",
  "/sys/fs/cgroup/small.slice/quorumfs.service/cpu.max": "max 100000",
};

beforeEach(() => void jest.spyOn(process, "constrainedMemory").mockReturnValue(0));

test("without a limit, or without control groups, the machine is the limit", () => {
  for (const read of [systemWith(service), systemWith({})]) {
    expect([usableMemoryBytes(read), usableCores(read)]).toEqual([totalmem(), availableParallelism()]);
  }
});

test.each(["memory.max", "small.slice/memory.max", "small.slice/memory.high"])("%s limits the groups below", (file) => {
  const ownLimit = { "/sys/fs/cgroup/small.slice/quorumfs.service/memory.max": "9000" };
  expect(usableMemoryBytes(systemWith({ ...service, ...ownLimit, [`/sys/fs/cgroup/${file}`]: "4096" }))).toBe(4096);
});

test.each(["50000", "150000"])("a parent's quota of %s in 100000 counts as one core", (quota) => {
  expect(usableCores(systemWith({ ...service, "/sys/fs/cgroup/small.slice/cpu.max": `${quota} 100000` }))).toBe(1);
});

test("version 1 is read too, in a container that sees only its part of the tree", () => {
  const read = systemWith({
    "/proc/self/cgroup": "4:memory:/lxc/a/job\n3:cpuset:/\n2:cpu,cpuacct:/lxc/a/job\n0::/",
    "/proc/self/mountinfo": [
      "37 36 0:33 /lxc/a /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct",
      "40 36 0:36 /lxc/a /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory",
    ].join("\n"),
    "/sys/fs/cgroup/memory/job/memory.stat": "cache 1\nhierarchical_memory_limit 4096",
    "/sys/fs/cgroup/cpu,cpuacct/job/cpu.cfs_quota_us": "-1",
    "/sys/fs/cgroup/cpu,cpuacct/job/cpu.cfs_period_us": "100000",
    "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "100000",
    "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000",
  });
  expect([usableMemoryBytes(read), usableCores(read)]).toEqual([4096, 1]);
});
