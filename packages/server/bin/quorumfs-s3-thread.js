// Not a command: only a gateway starts this, as a thread.
import "../dist/bundle/compile-cache.js";

await import("../dist/bundle/quorumfs-s3-thread.js");
