export {
  AuditChainReader,
  auditFileStart,
  type AuditFileStart,
  type AuditPoint,
  type AuditSeal,
  firstAuditPoint,
  readAuditFileStart,
  sealAuditBlock,
  type SealedBlock,
} from "./audit/audit-chain.js";
export { RefusalAudit } from "./audit/refusal-audit.js";
export { RefusalLimit } from "./audit/refusal-limit.js";
export { certificateFiles } from "./adapters/certificate-files.js";
export { answerProof, proveAuthority, type ProvedAuthority } from "./certificates/authority-proof.js";
export {
  CertificateKeeper,
  type CertificateKeeperOptions,
  type IssuedCertificate,
  type StoredCertificate,
} from "./certificates/certificate-keeper.js";
export {
  enrol,
  type EnrolOptions,
  fetchSharedAuthority,
  firstAnswer,
  knownAuthority,
  type NetworkFor,
  renewCertificate,
} from "./certificates/enrol.js";
export { certificateHosts, checkHosts, parseTlsNames } from "./certificates/hosts.js";
export { nodeCertificate, type NodeCertificateOptions } from "./certificates/node-certificate.js";
export {
  checkJoinToken,
  type JoinToken,
  makeJoinToken,
  parseJoin,
  readJoinToken,
  type TokenKind,
} from "./certificates/join-token.js";
export { type CertificateKeys, fingerprintOf, newCertificateKeys } from "./certificates/key-pair.js";
export { accessKeySetOf } from "./credentials/access-key-set.js";
export { accessHeader, proveAccess } from "./credentials/access-proof.js";
export { ClusterSecret } from "./credentials/cluster-secret.js";
export { dayKeyOf, dayOf, signingKeyFor } from "./credentials/day-keys.js";
export { formatLogin, type Login, parseLogin } from "./credentials/login.js";
export { Callers, type CallersOptions, gatewayKeyName, type KeyLookup } from "./permissions/callers.js";
export { ContentProof } from "./permissions/content-proof.js";
export { type FailedCall, Guard, type OnRefused } from "./permissions/guard.js";
export { requireFileAccess } from "./permissions/route-permissions.js";
