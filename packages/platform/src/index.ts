export {
  alignedBuffer,
  alignedBuffers,
  BufferPool,
  isAligned,
  pageBytes,
  plainBuffers,
} from "./adapters/buffer-pool.js";
export type { CertificateFromFiles } from "./adapters/certificate-from-files.js";
export { servedCertificates } from "./adapters/served-certificates.js";
export { closeDataDirectory, closeDirectory, closeEntries, closeNewFiles } from "./adapters/closed-directory.js";
export { isFromOwner } from "./adapters/connection-owner.js";
export { decodeText } from "./adapters/decode-text.js";
export { lockDirectory, ownDirectory } from "./adapters/directory-lock.js";
export { DiskKey, type EncryptionSettings } from "./adapters/disk-key.js";
export { doubledFile } from "./adapters/doubled-file.js";
export { Drives, imageVolumesVariable, type MissingDrive, missingText, realPathOf } from "./adapters/drives.js";
export { lockFile, LockHeld } from "./adapters/file-lock.js";
export { tryRecordLock } from "./adapters/kernel-lock.js";
export {
  type CommandName,
  commandScript,
  consolePageDirectory,
  frugalRuntime,
  installedVersion,
  serverRuntime,
} from "./adapters/installation.js";
export { parseKeyText, readKey, readKeyFile } from "./adapters/key-source.js";
export { ignoreMissing, isInTheWay, isMissing, isNodeError, localError } from "./adapters/local-error.js";
export {
  isMemoryScarce,
  memoryLimitBytes,
  severalDataNodesEnvironment,
  withinMemoryLimit,
} from "./adapters/memory-limit.js";
export { type OpenFile, quickFs } from "./adapters/quick-fs.js";
export { NameGuard } from "./adapters/name-guard.js";
export {
  acceptWaiting,
  compactHeap,
  deviceSocket,
  garbageCollector,
  isProvenWithoutWriters,
  keepDescriptorsFromChildren,
  lendingReads,
  setOnRead,
  setV8Flag,
} from "./adapters/node-internals.js";
export { outerAddress } from "./adapters/outer-address.js";
export { tidyEnvironment } from "./adapters/tidy-environment.js";
export { requireOwnData } from "./adapters/own-data.js";
export { LocalSockets } from "./adapters/local-sockets.js";
export { Invitation, invitedTo } from "./adapters/socket-invitations.js";
export { holdsSecret, protectOutput } from "./adapters/secret-output.js";
export { flushDirectory, privateFile, type PrivateFile } from "./adapters/private-file.js";
export { HttpClient } from "./adapters/http-client.js";
export { proxyFor } from "./adapters/proxy.js";
export { punchHole } from "./adapters/punch-hole.js";
export { closeSecretFile } from "./adapters/secret-file.js";
export { shareConnections } from "./adapters/share-connections.js";
export { readSmallFile, readSmallFileSync, readSmallStream, smallFileBytesMax } from "./adapters/small-file.js";
export { processClock, systemClock } from "./adapters/system-clock.js";
export { openFilesMax, processorShare, usableCores, withinFileLimit } from "./adapters/system-limits.js";
export { systemRandom } from "./adapters/system-random.js";
export { checkCaller, provedBy, TlsContexts } from "./adapters/tls-contexts.js";
export { onFirstByte, provedOf, TlsPort } from "./adapters/tls-port.js";
export { volumeSpace, type VolumeSpace, watchRoomForLogs } from "./adapters/volume-space.js";
export { isoTime, wallDate } from "./adapters/wall-date.js";
export { asBuffer } from "./as-buffer.js";
export { crc32, crc32c, crc32Hex } from "./crc.js";
export { decodeWords, encodeWord } from "./encoded-words.js";
export { decrypt as decryptGcm, deriveKey, encrypt as encryptGcm, objectKeyBytes } from "./encryption/aead.js";
export {
  isOtherAttempt,
  hasSealedChecksums,
  keyedEtagOf,
  keyedHashOf,
  openChecksums,
  openSealedAttribute,
  partsKeyOf,
  sealChecksums,
  sealedAttributeOf,
  unwrapForCustomer,
  storedMarkOf,
  unwrapWithNamedKey,
  wrapForCustomer,
  encryptedPartsMax,
  writeMarkOf,
} from "./encryption/data-key.js";
export {
  alteredError,
  ciphertextSizeOf,
  type EncryptedPart,
  encrypted,
  PartEncryption,
  RangeDecryption,
  type EncryptedRun,
  partsOfRuns,
  plaintextBytesIn,
  segmentAt,
  storedSegmentBytesMax,
  verifyFirstSegment,
} from "./encryption/segments.js";
export { driveOf, isBareRoot, isWithin, type Mount, mountsAbove, parseMounts } from "./mounts.js";
export { encodeShards } from "./erasure/encode.js";
export { computeShards } from "./erasure/reed-solomon.js";
export { type ChecksumAlgorithm, checksumAlgorithms, parseChecksumAlgorithm } from "./s3/checksum-algorithm.js";
export {
  attributeOfFacts,
  type Checksum,
  type ContentFacts,
  factsOf,
  partRunsOf,
  partSumsOf,
  reservedPrefix,
} from "./s3/content-facts.js";
export { contentTypeOfName } from "./s3/content-type.js";
export { copiedAttribute, followSource } from "./s3/copied-access.js";
export { headerName, metaPrefix, parseObjectHeaders, standardHeaderSet, unfitForHeader } from "./s3/object-headers.js";
export { type RunningChecksum, runningChecksum } from "./s3/running-checksum.js";
export { storedTagsOf } from "./s3/stored-tags.js";
export { loadChecksum } from "./s3/wasm-checksums.js";
export {
  bytesOf,
  readerGone,
  streamSink,
  digestOf,
  downloading,
  fileSource,
  free,
  hashed,
  iteratedSource,
  lendOnce,
  writeAll,
} from "./adapters/bulk-content.js";
export { readUncached } from "./adapters/direct-io.js";
export { FileSink } from "./adapters/file-sink.js";
export { type StreamingHash, streamingHash } from "./adapters/hash-threads.js";
export { markReturned } from "./adapters/returned-bytes.js";
export { revisionOf } from "./adapters/revisions.js";
export { copyInto, sharedBuffers } from "./adapters/shared-buffers.js";
export { threadPool } from "./adapters/thread-pool.js";
export { fileStateOf, hasOwnCtime } from "./adapters/file-state.js";
