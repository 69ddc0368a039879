/** The parts of the `quorumfs-supernode` command. The command itself is in packages/server, which adds the console. */
export { type DemandedTls, demandedTls, keepAdminLogin, nextSteps, openTls } from "./authority/adapters/open-tls.js";
export { ControlStore } from "./cluster/control-store.js";
export { openKeys } from "./copy/adapters/open-keys.js";
export { lostError, openStore } from "./copy/adapters/open-store.js";
export { compareCopies } from "./copy/copy-text.js";
export { readVoter } from "./group/voter-record.js";
