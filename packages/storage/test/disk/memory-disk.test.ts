import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { diskContract } from "./disk-contract.js";

diskContract("memory", async () => {
  let disk: MemoryDisk | undefined;
  return { open: async () => (disk = new MemoryDisk(disk)), remove: async () => undefined };
});
