#!/usr/bin/env node
import "../../platform/bin/check-node.cjs";

void import("../dist/bundle/compile-cache.js").then(() => import("../dist/bundle/quorumfs-local.js"));
