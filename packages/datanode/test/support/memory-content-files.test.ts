import { contentContract } from "@quorumfs/test-support/content-contract";
import { MemoryContentFiles } from "./memory-content-files.js";

contentContract("memory", async () => {
  const files = new MemoryContentFiles();
  return { open: () => files, remove: async () => undefined };
});
