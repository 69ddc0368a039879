#!/usr/bin/env node
import "../dist/bundle/quorumfs-server.js";
