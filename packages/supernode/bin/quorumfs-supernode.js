#!/usr/bin/env node
// Where earlier releases had this command: links to this file still work.
import "../../server/bin/quorumfs-supernode.js";
