#!/usr/bin/env node
import "../dist/bundle/quorumfs-supernode.js";
