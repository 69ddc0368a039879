export { authorityFiles } from "../../supernode/src/authority/adapters/authority-files.js";
export { createAuthority } from "../../supernode/src/authority/adapters/certificates.js";
export { Authority } from "../../supernode/src/authority/authority.js";
export { SuperNodeTls } from "../../supernode/src/authority/supernode-tls.js";
export { ControlStore } from "../../supernode/src/cluster/control-store.js";
export { requireRoom, requireRoomForAccount } from "../../supernode/src/minio/room.js";
