#!/usr/bin/env node
// The CLI's location in 0.1.0, kept so that links to this file still work.
import "../../cli/bin/quorumfs.js";
