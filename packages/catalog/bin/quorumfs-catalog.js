#!/usr/bin/env node
import "../dist/bundle/quorumfs-catalog.js";
