// Not a command: only `quorumfs-server` starts this.
import "../dist/bundle/quorumfs-storage.js";
