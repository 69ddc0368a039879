export { assert, AssertionError, unreachable } from "./assert.js";
export {
  type ErrorCode,
  errorCodes,
  type ErrorDetails,
  exitCodeOf,
  type NodeFailure,
  QuorumError,
  type StoreFault,
} from "./errors.js";
export { conditionFailed, type FailedCondition } from "./errors/condition-failed.js";
export { ignore } from "./errors/ignore.js";
export { invalidArgument } from "./errors/invalid-argument.js";
export { corrupt, denied, notFound, refused, unavailable } from "./errors/refusals.js";
export { succeeds, unlessThrown } from "./errors/unless-thrown.js";
export { isDataNodeTooOld, isReleaseTooOld, ownClusterVersion, tooOldError } from "./cluster-version.js";
export { bucketId, type BucketId, nodeId, type NodeId, type PartitionId } from "./ids.js";
export { damagedCount, repairedCount, unrepairedCount } from "./observe/damage-counts.js";
export { type EventKind, eventKinds, type EventSeverity } from "./observe/event-kinds.js";
export {
  addLatencies,
  latencyBoundMs,
  latencyBucketOf,
  latencyBuckets,
  latencyPercentile,
} from "./observe/latency-buckets.js";
export { silentLog } from "./observe/silent-log.js";
export {
  noTracer,
  type RootSpanOptions,
  type Span,
  type SpanAttributes,
  type SpanOptions,
  type Tracer,
} from "./observe/tracer.js";
export type { CancelTimer, Clock } from "./ports/clock.js";
export type { ContentDraft, ContentFiles, ContentLinks, ContentShelves } from "./ports/content-files.js";
export type { Disk, Prefetcher, Table, TableRange, TableWrite } from "./ports/disk.js";
export type { Log, LogFields } from "./ports/log.js";
export {
  type CallContext,
  type CallOptions,
  type CancelSignal,
  type Channel,
  type ConnectOptions,
  type Duplex,
  duplexRoute,
  type LinkState,
  linkStates,
  type Listener,
  type ListenOptions,
  localPeer,
  type Method,
  type Network,
  type PortProbe,
  type Route,
  type ServedDuplex,
  serverStreamRoute,
  unaryRoute,
} from "./ports/network.js";
export type { Random } from "./ports/random.js";
export type { ExpectedServer, OwnCertificate, ProvedCaller, TlsSource } from "./ports/tls.js";
export {
  accessBytesMax,
  anonymousName,
  attachedNamesMax,
  checkAnonymousRules,
  checkKeyName,
  checkKeyPair,
  endedKeysRecord,
  isKeyName,
  isAccessKeyOfClusterSecret,
  isOfClusterSecret,
  isSessionRevocation,
  isStandIn,
  type KeyPair,
  lastingAccountsText,
  newKeyPair,
  roleOfRevocation,
  sessionRevocationName,
  type SigningKey,
  standInName,
} from "./access/access-key.js";
export type {
  AccessCredential,
  AccessDocument,
  AccessKeySet,
  KeyIdentity,
  KeyRights,
  RoleTrust,
} from "./access/access-key-set.js";
export { AccessKeys, type Directory } from "./access/access-keys.js";
export {
  type AccessRequest,
  type AccessRule,
  type ClusterRight,
  clusterRights,
  everyBucket,
  formatAccessRule,
  isAllowed,
  isAllowedInCluster,
  parseAccessRule,
  type Right,
  rights,
} from "./access/access-rule.js";
export { isBasicPolicy, withAnonymousRules, withPublicAccess } from "./access/bucket-policy.js";
export {
  actionsToChange,
  actionsToRead,
  type BucketSettings,
  type BucketSettingsChange,
  changeSettings,
  checkSettingsChange,
  type CorsRule,
  grantsOf,
  isPolicyPublic,
  isPublicAcl,
  isSlashDropped,
  publicAccessBlock,
  type PublicAccessBlock,
  type PublicAcl,
  publicAcls,
  rightsToChange,
  type SettingKind,
  type SettingKindIn,
  settingKindsIn,
  settingTable,
} from "./access/bucket-settings.js";
export {
  findVersion,
  keyRecordFile,
  keyRecordText,
  parseKeyRecord,
  type RecordedKeys,
  type RecordedVersion,
  versionIn,
} from "./access/key-record.js";
export {
  type BucketEncryption,
  isBucketEncryption,
  isKmsKeyName,
  keyNameOfDefault,
  type KeyService,
  keySourceOf,
  type KeyUse,
  type KeyVersion,
  keyVersionOf,
  keyVersionText,
  kmsKeyPrefix,
  type KmsSettings,
  type NamedEncryption,
  parseKeyName,
  type SecretSource,
  withoutKeyPrefix,
} from "./access/named-keys.js";
export {
  encryptionFor,
  encryptionIn,
  encryptionOfFile,
  formatEncryption,
  type KeyGuard,
  keyGuardError,
  parseEncryption,
} from "./access/write-encryption.js";
export {
  isForEverybody,
  listOf,
  type PublicFolder,
  publicFolders,
  publicFoldersChange,
  publicRules,
  supportingActions,
  withoutPublicFolder,
} from "./access/public-folders.js";
export {
  storedAllow,
  storedRules,
  withWrittenAllow,
  writtenAccessRules,
  writtenAllow,
} from "./access/written-rules.js";
export { authorityEnding } from "./access/authority-ending.js";
export {
  certificateLeewayMs,
  type CertificateName,
  type CertificateRole,
  certificateTickMs,
  formatCertificateName,
  parseCertificateName,
} from "./access/certificate-name.js";
export { isRecord } from "./access/document-checks.js";
export {
  type BucketPolicyDocument,
  compileBucketDocument,
  type Group,
  groupsOfClaim,
  Identities,
  isOpenToAnonymous,
  parseGroup,
  trustsSubject,
} from "./access/identities.js";
export { checkNoLockout, machinesNeedKey, operableUntilMs } from "./access/lockout.js";
export { isLoopbackAddress, isMinioDefaultPair, loopbackOnlyText, minioDefaultPair } from "./access/loopback-only.js";
export {
  auditNameOf,
  decideFor,
  describeAuditName,
  describePrincipal,
  isUnderPolicies,
  may,
  mayInCluster,
  maySee,
  notAllowed,
  parseAuditName,
  type Principal,
  requireAction,
  sharerOf,
  type Surroundings,
} from "./access/principal.js";
export {
  type Action,
  actionNamed,
  actionNeeds,
  actionOnVersion,
  actions,
  type Need,
  scopeOf,
  type AdminAction,
} from "./policy/actions.js";
export { parseIsoTime } from "./policy/adapters/iso-time.js";
export { bucketAccessOf, enforcedPolicy, objectAclPolicy } from "./policy/bucket-access.js";
export { jwtClaims, principalArn, userIdOf } from "./policy/condition-keys.js";
export {
  decide,
  type Decision,
  describeDecision,
  hasBusinessIn,
  isUserOfMinio,
  listedBuckets,
  noPolicy,
  reachIn,
} from "./policy/decide.js";
export { dependsOnTags, withExistingTags } from "./policy/existing-tags.js";
export { closingStatements, isClosedCopy, openedCopy } from "./policy/closed-copy.js";
export { type Grant, isPublicGrant, type PolicyAction, policyActions } from "./policy/grants.js";
export {
  allowsNoMore,
  elementOf,
  isCovered,
  isDenial,
  withStatements,
  type WrittenStatement,
  writtenStatements,
} from "./policy/inclusion.js";
export { keepingDenialsOfSource, lostPolicy, withDenialsOfSource } from "./policy/site-denials.js";
export { keysKnownAs, shownNameOf, userNameOf } from "./access/key-names.js";
export { ipAddressIn, type IpRange, isInRange, isLocalAddress, parseIpRange } from "./policy/ip-range.js";
export { type AdminObstacle, adminObstacles, type AdminTask } from "./access/admin-task.js";
export {
  denialsOfKeys,
  fromMinioBucketPolicy,
  minioAdvice,
  minioSettings,
  onlyWithoutKey,
  takesMinioPolicy,
  toMinioBucketPolicy,
} from "./policy/minio-bucket-policy.js";
export {
  cappedBucketPolicy,
  fromMinioPolicy,
  mayLackMinioMeaning,
  minioPolicies,
  toMinioPolicy,
  uncappedBucketPolicy,
} from "./policy/minio-policies.js";
export { compilePolicy, compileStoredPolicy, statementsOf } from "./policy/policy.js";
export {
  type ActionRequest,
  claimsMax,
  claimsPrefix,
  type Identity,
  type Origin,
  type PartOfRead,
  plaintextSuffix,
  type Policy,
  principalsOf,
  type Question,
  type RequestFacts,
  type Statement,
} from "./policy/question.js";
export { bucketsMax, notificationTargetsMax } from "./bucket-rules/cluster-limits.js";
export {
  checkLifecycleRules,
  dayMs,
  type Expiry,
  LifecyclePolicy,
  type LifecycleRule,
  removesAllVersions,
} from "./bucket-rules/lifecycle.js";
export {
  checkTargetName,
  type NotificationEvent,
  type NotificationRule,
  parseTargetArn,
  ruleForChange,
  targetArn,
} from "./bucket-rules/notifications.js";
export {
  checkSnapshotSchedule,
  refuseBareMinutes,
  spelledOutSchedule,
  type SnapshotSchedule,
} from "./bucket-rules/snapshot-schedule.js";
export { checkWebsite, type WebsiteRedirect, type WebsiteSettings } from "./bucket-rules/website.js";
export { locationsAtOnce, type ShardLocation } from "./coding/at-once.js";
export {
  type BucketStore,
  schemeOfChunk,
  shardHolders,
  type ShardTable,
  tableOf,
  withStorageClass,
} from "./coding/bucket-store.js";
export {
  type CodingStep,
  includesPiece,
  nextCodingStep,
  type PieceLocation,
  sameShard,
  shardsByScheme,
} from "./coding/next-step.js";
export {
  checkScheme,
  dataShardSpan,
  parseScheme,
  sameScheme,
  type Scheme,
  schemeName,
  shardBytes,
  type ShardId,
  sizeOfShard,
  widthOf,
} from "./coding/scheme.js";
export { costOf, groupsLackingShards, schemesOf, shardGroups, tablesInUse } from "./coding/schemes-in-use.js";
export { partitionOfChunk } from "./content/chunk-partition.js";
export { isContentHash, partsEtagPrefixBytes } from "./content/content-hash.js";
export { checksumOfBlocks, combineCrc32c } from "./content/crc-combine.js";
export { reliesOnDisks } from "./content/disk-encryption.js";
export {
  attributeOfEnvelope,
  type Envelope,
  envelopeOf,
  hasEnvelope,
  keepingEnvelope,
  keyNeededError,
  plaintextSizeOf,
  s3EnvelopeAttribute,
  s3SealedAttribute,
  strayEnvelopeError,
  withAddedWrapping,
  withPlaintextSize,
} from "./content/envelope.js";
export {
  blockBytes,
  bulkFragmentBytesMax,
  checkManifest,
  chunkBytesMax,
  type ChunkRef,
  type ChunkRange,
  chunkRangesOf,
  chunksOf,
  type Extent,
  extentBytes,
  extentsBytes,
  fileBytesMax,
  firstPageIndex,
  type Manifest,
  manifestBytesMax,
  fragmentBytesMax,
} from "./content/manifest.js";
export { MoveBudget } from "./content/move-budget.js";
export { isOwnUpload, newOwnUpload, requestStemBytes } from "./content/own-upload.js";
export {
  fateOf,
  hasEnded,
  isAbortable,
  isAborted,
  isLeaseOver,
  isNews,
  isRevivable,
  reliedOn,
  renewed,
  type UploadEnd,
  type UploadStanding,
} from "./content/retention.js";
export {
  isS3Token,
  jsonFieldsOf,
  parseS3Tags,
  s3AclAttribute,
  s3ClassAttribute,
  s3ClassPattern,
  s3EncryptionAttribute,
  s3FactsAttribute,
  s3FactsBoundDigits,
  s3FactsOf,
  s3RedirectAttribute,
  s3TagsAttribute,
} from "./content/s3-facts.js";
export type { OperationTrace, TraceStep, TraceStepKind } from "./explain/trace.js";
export { judge, type Judgement, type Testimony } from "./explain/verdict.js";
export { readNeeds, reasonsOf, writeNeeds } from "./explain/words.js";
export {
  attributesBytesMax,
  attributesMax,
  attributesMessageBytes,
  attributesMessageBytesMax,
  checkAttributes,
} from "./file/attributes.js";
export { attributesAfter } from "./file/content-attributes.js";
export { fileTypeBits, formatPosixMode, parsePosixMode } from "./file/posix-mode.js";
export { checkBucketName, isInternalBucket } from "./file/bucket-name.js";
export { checkFeedKeepMs, feedKeepMsDefault } from "./file/feed-retention.js";
export { checkPath, checkPrefix, comparePaths, formatFileName, parseFileName, pathBytesMax } from "./file/path.js";
export { joinPaths, splitPaths } from "./file/path-column.js";
export {
  fileOfPrefix,
  prefixCovers,
  s3BucketRules,
  s3RuleId,
  storedBucketRules,
  storedPrefixes,
  storedS3BucketRules,
  storedSettings,
  writtenBucketRules,
  writtenSettings,
} from "./file/path-scope.js";
export { s3UploadRecords, type S3UploadTarget } from "./file/s3-upload-records.js";
export { abridged, quote, quoteJson } from "./file/quote.js";
export { BackOff, backOffMs } from "./flow/back-off.js";
export { CancelScope } from "./flow/cancel-scope.js";
export { CancelSource } from "./flow/cancel-source.js";
export { GenerationCache } from "./flow/generation-cache.js";
export { KeyedQueue, type Turn } from "./flow/keyed-queue.js";
export { LatencyEstimate } from "./flow/latency-estimate.js";
export { type Computation, computeAtOnce, computeInTurns } from "./flow/computation.js";
export { noop } from "./flow/noop.js";
export { alignedMs, Pace, restAfterMs, restTickMs, routineOf } from "./flow/pace.js";
export { Notifier } from "./flow/notifier.js";
export { pause, within } from "./flow/pause.js";
export { RateLimiter } from "./flow/rate-limiter.js";
export { Semaphore, type SemaphoreOptions } from "./flow/semaphore.js";
export { type ShareCounts, type Sharer, Shares, strangerAt } from "./flow/shares.js";
export { TransientMap } from "./flow/transient-map.js";
export { mix32 } from "./layout/hash.js";
export {
  firstLayout,
  holderGroup,
  holdings,
  type Layout,
  type PartitionAssignment,
  voterGroup,
  votersOf,
} from "./layout/layout.js";
export { deadHosts, hostIn, listensOn } from "./layout/dead-host.js";
export { crowdedPartitions, hostOf, hostsOf, isCalled } from "./layout/host.js";
export {
  continues,
  forgottenBuckets,
  hasOlderSettings,
  hasTombstone,
  isSameBucket,
  positionOf,
} from "./layout/lineage.js";
export {
  byMachine,
  checkMachineName,
  displacedAddress,
  isDisplaced,
  isSingleMachine,
  machineOf,
} from "./layout/machine.js";
export { partitionCount, partitionOf, partitionOfUtf8 } from "./layout/partition.js";
export type { PlacementNode } from "./layout/placement.js";
export { planLayout, planningLayout, type PlanOptions, type Targets } from "./layout/plan.js";
export { type GroupLoss, isRecovering, partitionsAtRisk, type Recovery } from "./layout/recovery.js";
export { planningShardTable, planShardTable } from "./layout/shard-plan.js";
export { shardSpread } from "./layout/shard-spread.js";
export { idealShares, unevenness } from "./layout/shares.js";
export {
  bucketsByQuorums,
  type Loss,
  lossesIf,
  lossText,
  nodesBeside,
  type Outage,
  type PlacedCluster,
  type Survival,
  survivalOf,
  type Tolerance,
  vitalZones,
} from "./health/survival.js";
export {
  lastResortText,
  nameNodes,
  nextStepText,
  nodesText,
  numbersText,
  waitAdvice,
  waitText,
  whereText,
} from "./health/advice.js";
export {
  conditionOfNode,
  diagnose,
  type Diagnosis,
  lastResortFor,
  outagesWithout,
  type NodeWait,
  type SeenNode,
} from "./health/diagnosis.js";
export { countAble, groupsFor, hasEnough, holdersFor, type NodeGroup } from "./health/availability.js";
export { gapError, gapOfFile, gapsOverlap, gapText, gapWithin, type ListingGap, ListingGaps } from "./listing/gaps.js";
export { commonPrefixOf, ListAssembly, type ListedFile, type ListQuery } from "./listing/list-assembly.js";
export {
  type MergedEntry,
  type MergedRange,
  mergeRange,
  type RangeEntry,
  type RangePage,
} from "./listing/range-merge.js";
export { sideBySide } from "./listing/side-by-side.js";
export {
  assignmentAt,
  assignmentsOf,
  chunkAssignmentOf,
  chunkPartition,
  destinationOf,
  destinations,
  filePartition,
  holdersOf,
  holds,
  isMoving,
  layoutNumberAt,
  membersOf,
  partitionCountOf,
  type PartitionTable,
  replicasOf,
  roleAt,
} from "./placement/placement.js";
export {
  cautiousVoters,
  electorate,
  type Electorate,
  hasQuorum,
  isJoint,
  quorumShortfall,
  quorumSize,
  repairVoters,
  transferVoters,
  type VoterGroup,
} from "./quorum/electorate.js";
export {
  checkQuorum,
  completeQuorum,
  distinctQuorums,
  firstQuorumsOf,
  type QuorumSettings,
  quorumsFor,
  replicasMax,
  replicasToSurvive,
  survivesMax,
} from "./quorum/quorum.js";
export {
  type Ballot,
  compareBallots,
  counterJumpMax,
  formatBallot,
  isZeroBallot,
  maxBallot,
  sameBallot,
  zeroBallot,
} from "./register/ballot.js";
export { ceilingFor, ceilingStride, highestUnder } from "./register/ceiling.js";
export { Collection, type CollectionOutcome } from "./register/collection.js";
export { type Condition, conditionHolds, sameBytes } from "./register/condition.js";
export type { Effects, Kept, RegisterOperation } from "./register/effects.js";
export { type KnownMarks, MarkHistory, withEarlier } from "./register/mark-history.js";
export { reasonOf, type ReplicaReply, type ReplicaRequest, type ReplicaState } from "./register/messages.js";
export { type Intent, Mutation, type MutationOutcome } from "./register/mutation.js";
export { Reading, type ReadingOutcome, type ReadingRequest } from "./register/reading.js";
export { answer, type Forgotten, type Register, type ReplicaStep, type ReplicaView } from "./register/replica.js";
export { findMark, isRefusal, mayBeForgotten } from "./register/request-ring.js";
export { rollbackEvidence } from "./register/store-history.js";
export { type HeldState, type Takeover, takeoverOf } from "./register/takeover.js";
export type { Update } from "./register/update.js";
export {
  type Content,
  hasContent,
  inlineBytesMax,
  type RequestMark,
  ringSizeMax,
  tombstoneAt,
  type Value,
  withContent,
  withoutContent,
} from "./register/value.js";
export { type DigestChange, DigestTable, subRangeDigestsBytes } from "./sync/digest-table.js";
export {
  type FileHash,
  fileHashOf,
  recordHashHigh,
  recordHashLow,
  subRangeCount,
  subRangeOf,
} from "./sync/record-hash.js";
export { differingSubRanges, SubRangeSet } from "./sync/sub-range-set.js";
export { watchForStep } from "./time/clock-step.js";
export { ClusterClock } from "./time/cluster-clock.js";
export {
  afterListening,
  extraGraceMs,
  graceMs,
  graceMsMax,
  listenedMs,
  ongoingGraceMs,
  spacedMs,
  Stalls,
} from "./time/stalls.js";
export {
  byClock,
  type ClockRound,
  clockToleranceMs,
  expiryTimeMs,
  judgeTime,
  majorityTime,
  memoryAfterRestart,
  type TimeMemory,
  type TimeState,
  type TimeVerdict,
} from "./time/cluster-time.js";
export { addressOf, isLoopback, isWildcard, parseEndpoint, splitAddress } from "./units/address.js";
export { formatBytes, parseBytes } from "./units/bytes.js";
export { countText } from "./units/count.js";
export { durationText, parseDuration, parseKeepDuration, withMinutesSpelledOut } from "./units/duration.js";
export { parsePercentage } from "./units/percentage.js";
export { tryParseJson } from "./units/json.js";
export { keyOf } from "./units/key-of.js";
export { requireWholeNumber } from "./units/whole-number.js";
export { decideInSnapshot, presentTagsOf, withPresentTags } from "./snapshots/access.js";
export { claimOf, planGraft } from "./snapshots/graft.js";
export {
  isPreservedId,
  isReleased,
  isWithin,
  preservedId,
  releaseOf,
  shownBy,
  withPreservation,
} from "./snapshots/preservation.js";
export {
  checkSnapshotName,
  fitsBucketName,
  parseSnapshotBucket,
  snapshotBucketName,
  type SnapshotName,
} from "./snapshots/snapshot-name.js";
export {
  accessSettingKinds,
  actionsReservedAtCopy,
  type AdoptedChanges,
  bucketsFromOtherSites,
  type BucketSite,
  copiedSettingKinds,
  type CopiedSnapshots,
  type CopyProgress,
  type FollowPreview,
  isReadOnlyHere,
  mayCopy,
  policyAtSite,
  type RestoredUsers,
  roleBeside,
  type SiteBucketStatus,
  type SiteLink,
  siteOf,
  siteRoleText,
  type SiteUsers,
  siteWriteRefusal,
  type SourceSnapshot,
  type SourceSnapshots,
  type UnreachedNode,
} from "./site.js";
export {
  addingMark,
  type ChangeHistories,
  hasSeenChange,
  type ItemHistory,
  lastChangeOf,
  mayHaveDroppedChanges,
  type MissedChange,
  onlyAddsRights,
  unseenChanges,
  type UserChanges,
  withChanges,
} from "./access/change-history.js";
export {
  flattened,
  leavesDeniedGroup,
  noLimit,
  noPermissions,
  type Permissions,
  type PermissionsByTitle,
  permitsNoMore,
  rulesAllowNoMore,
} from "./access/permissions.js";
export {
  groupsOfUser,
  isGatewayKeyName,
  isSiteKeyName,
  sharedUsers,
  siteKeyName,
  siteLedgerName,
  sitePolicyName,
} from "./access/site-users.js";
export {
  blockOf,
  checkStoredAttributes,
  hasBlock,
  hasVersions,
  isDeleteMarker,
  parseVersionId,
  type Retention,
  revisionOf,
  type VersionBlock,
  versionIdText,
  type VersionLock,
  withBlock,
  withoutBlock,
} from "./versions/block.js";
export {
  type BucketVersioning,
  checkObjectLock,
  checkRetentionEnd,
  type DefaultRetention,
  type ObjectLockSettings,
  retentionMsMax,
} from "./versions/bucket-versioning.js";
export {
  type ChangePlan,
  type ChangeRefusal,
  clearPending,
  lastRemovalOf,
  planChange,
  type VersionChange,
  versionIdOf,
  type VersionName,
} from "./versions/change.js";
export {
  entryIdOf,
  entryPath,
  entryPrefix,
  entryRemoval,
  entrySuffixBytes,
  entryWrite,
  parseEntryPath,
  visibleEntry,
} from "./versions/entry.js";
export {
  canKeepVersionId,
  checkOrigin,
  counterOfVersionId,
  numberOfVersionId,
  reservedIdsMax,
  siteVersionId,
  type VersionOrigin,
} from "./versions/origin.js";
export { missingLock } from "./versions/missing-lock.js";
export { sharedBytesOf, withSharing } from "./versions/sharing.js";
export { bucketOfTwin, hasTwin, isTwinBucketId, twinBucketId } from "./versions/twin.js";
export {
  type ListedVersion,
  mergeVersions,
  type VersionPage,
  type VersionPosition,
} from "./versions/version-listing.js";
export { bisect } from "./bisect.js";
export { groupBy } from "./group-by.js";
export { withoutUndefined } from "./without-undefined.js";
export type { ByteSink, ByteSource } from "./byte-source.js";
export {
  allowedLosses,
  type CopyLoss,
  type CopyPart,
  type CopyRemark,
  CopyJudgement,
  hiddenFromCopy,
  losableParts,
  type LossVerdict,
  lossError,
  partOfSetting,
} from "./whole-copy.js";
