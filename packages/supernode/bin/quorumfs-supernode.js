#!/usr/bin/env node
// The command also serves the console, so it is put together in the package that may depend on both.
import "../../server/bin/quorumfs-supernode.js";
