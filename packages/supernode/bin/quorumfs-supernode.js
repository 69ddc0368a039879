#!/usr/bin/env node
// The command also serves the console, so it is assembled in packages/server, which may depend on both.
import "../../server/bin/quorumfs-supernode.js";
