import type { Command } from "../command.js";
import { access } from "./access.js";
import { apply, exportCommand } from "./apply.js";
import { audit } from "./audit.js";
import { backup } from "./backup.js";
import { bucket } from "./bucket.js";
import { cat } from "./cat.js";
import { completion } from "./completion.js";
import { context } from "./context.js";
import { cp } from "./cp.js";
import { decrypt } from "./decrypt.js";
import { df } from "./df.js";
import { diff } from "./diff.js";
import { doctor } from "./doctor.js";
import { du } from "./du.js";
import { events } from "./events.js";
import { explain } from "./explain.js";
import { feed } from "./feed.js";
import { find } from "./find.js";
import { gateway } from "./gateway.js";
import { get } from "./get.js";
import { groupCommand } from "./group.js";
import { importCommand } from "./import.js";
import { jobs } from "./jobs.js";
import { key } from "./key.js";
import { layout } from "./layout.js";
import { kms } from "./kms.js";
import { lifecycle } from "./lifecycle.js";
import { lock } from "./lock.js";
import { login, logout } from "./login.js";
import { ls } from "./ls.js";
import { mount } from "./mount.js";
import { mv } from "./mv.js";
import { node } from "./node.js";
import { notify } from "./notify.js";
import { policy } from "./policy.js";
import { protect } from "./protect.js";
import { put } from "./put.js";
import { quarantine } from "./quarantine.js";
import { recover } from "./recover.js";
import { replicate } from "./replicate.js";
import { restore, undelete } from "./restore.js";
import { rm } from "./rm.js";
import { role } from "./role.js";
import { salvage } from "./salvage.js";
import { scrub } from "./scrub.js";
import { cert, secret, token } from "./security.js";
import { session, whoami } from "./session.js";
import { share } from "./share.js";
import { snapshot } from "./snapshot.js";
import { stat } from "./stat.js";
import { state } from "./state.js";
import { sync } from "./sync.js";
import { status } from "./status.js";
import { supernode } from "./supernode.js";
import { tail } from "./tail.js";
import { time } from "./time.js";
import { top } from "./top.js";
import { uploads } from "./uploads.js";
import { wait } from "./wait.js";
import { watch } from "./watch.js";
import { site } from "./site.js";

const commandsByJob: Readonly<Record<string, readonly Command[]>> = {
  "Read and write files": [put, get, cat, tail, cp, mv, rm, sync, mount, share, uploads],
  "Find files and space": [ls, find, stat, diff, du, df],
  "Set up buckets": [bucket, lifecycle, kms, apply, exportCommand, importCommand],
  "Protect files, and get them back": [protect, undelete, restore, lock, snapshot, backup, replicate, site],
  "Follow changes": [watch, feed, notify, audit],
  "Give access": [key, groupCommand, policy, role, access, session],
  "Connect to a cluster": [login, logout, whoami, context, cert, completion],
  "Check the cluster": [status, doctor, top, events, wait, jobs, state, explain, time],
  "Add and remove machines": [secret, decrypt, token, node, supernode, gateway, layout],
  "Deal with damage": [scrub, recover, salvage, quarantine],
};

/** All commands, in the order in which `--help` lists them. */
export const commands: readonly Command[] = Object.entries(commandsByJob).flatMap(([heading, members]) =>
  members.map((command, at) => (at === 0 ? { ...command, heading } : command)),
);
