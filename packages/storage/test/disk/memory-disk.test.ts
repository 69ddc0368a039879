import { diskContract } from "./disk-contract.js";
import { MemoryDisk } from "./memory-disk.js";

diskContract("memory", async () => {
  let disk: MemoryDisk | undefined;
  return { open: async () => (disk = new MemoryDisk(disk)), remove: async () => undefined };
});
