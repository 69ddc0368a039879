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
export { addressVoucherHeader, vouchedAddressOf, vouchForAddress } from "./audit/vouched-address.js";
export { RefusalLimit } from "./audit/refusal-limit.js";
export { validityOf } from "./adapters/validity.js";
export { certificateFiles } from "./adapters/certificate-files.js";
export { answerProof, proveAuthority } from "./certificates/authority-proof.js";
export {
  CertificateKeeper,
  type IssuedCertificate,
  type StoredCertificate,
} from "./certificates/certificate-keeper.js";
export { enrol, fetchSharedAuthority, firstAnswer, knownAuthority, withSuperNode } from "./certificates/enrol.js";
export { certificateHosts, isContainerId, checkHosts, parseTlsNames } from "./certificates/hosts.js";
export { nodeCertificate, type NodeCertificateOptions } from "./certificates/node-certificate.js";
export { checkJoinToken, makeJoinToken, parseJoin, readJoinToken, type TokenKind } from "./certificates/join-token.js";
export { fingerprintOf, newCertificateKeys } from "./certificates/key-pair.js";
export { fetchFromIssuer, reasonOf } from "./adapters/fetch-json.js";
export { fetchAuthorities } from "./adapters/fetch-authorities.js";
export {
  accessKeySetOf,
  AccessKeyStream,
  identityDigestOf,
  keyIdentityOf,
  roleTrustOf,
} from "./credentials/access-key-set.js";
export { accessHeader, proveAccess } from "./credentials/access-proof.js";
export { ClusterSecret } from "./credentials/cluster-secret.js";
export { dayKeyOf, dayOf } from "./credentials/day-keys.js";
export { formatLogin, type Login, type LoginSession, parseLogin } from "./credentials/login.js";
export {
  type IssuedSession,
  isSessionName,
  issueRoleSession,
  issueSession,
  type SessionCredential,
  sessionHeader,
  sessionMsMax,
  Sessions,
  type SessionTerms,
} from "./credentials/session.js";
export {
  checkIssuerUrl,
  checkJwks,
  groupsClaimIn,
  isLocalIssuer,
  spellingsOf,
  TokenExpired,
  TokenVerifier,
  type WebIdentity,
  webIdentityOf,
} from "./credentials/web-identity.js";
export {
  Callers,
  forwardedForHeader,
  originsOf,
  requireReach,
  gatewayKeyName,
  type KeyLookup,
} from "./permissions/callers.js";
export { verdictOnScraper } from "./permissions/scrapers.js";
export { ContentProof } from "./permissions/content-proof.js";
export { type FailedCall, Guard, type OnRefused } from "./permissions/guard.js";
export {
  attributeFilterFor,
  requireFileAccess,
  type TagCheck,
  tagCheckOfRead,
  versionIdAskedBy,
} from "./permissions/file-actions.js";
export { hiddenAttributesFor, tagKeeperOfPut } from "./permissions/kept-tags.js";
export { openKeyService } from "./adapters/open-key-service.js";
export { parseLocalKeys } from "./kms/local-keys.js";
