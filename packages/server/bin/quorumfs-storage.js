// Not a command: only `quorumfs-server` starts this.
import "../dist/bundle/compile-cache.js";

await import("../dist/bundle/quorumfs-storage.js");
