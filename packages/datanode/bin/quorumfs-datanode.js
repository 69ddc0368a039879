#!/bin/sh
":" //; exec env UV_THREADPOOL_SIZE=8 node --initial-old-space-size=64 "$0" "$@"
// A shell runs the line above, and Node.js the one below. Package manager launchers do not support a shebang that
// sets a variable, and the thread pool is created before a script could resize it.
import "../dist/bundle/quorumfs-datanode.js";
