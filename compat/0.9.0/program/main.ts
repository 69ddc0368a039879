/**
 * Uses the SDK and `startCluster` as a user's program would, and prints what it was told. Each part notes what stays the
 * same from run to run: codes and sizes as they are, and of the rest what kind of thing it is.
 */
import { access } from "./access.js";
import { autoEncryption, writeOptions } from "./encryption.js";
import { localCluster } from "./local-cluster.js";
import type { Notes } from "./notes.js";
import { protection } from "./protection.js";
import { snapshots, space } from "./sites.js";
import { uploadsAndFeed } from "./uploads-and-feed.js";
import { versions } from "./versions.js";

// The timers of a cluster keep no process alive.
const alive = setInterval(() => undefined, 1000);
const parts = {
  localCluster,
  uploadsAndFeed,
  versions,
  access,
  snapshots,
  space,
  writeOptions,
  autoEncryption,
  protection,
};
const notes: Notes = {};
for (const [name, part] of Object.entries(parts)) notes[name] = await part();
clearInterval(alive);
console.log(JSON.stringify(notes));
