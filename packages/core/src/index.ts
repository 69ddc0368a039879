export { assert, AssertionError, unreachable } from "./assert.js";
export * from "./errors.js";
export * from "./errors/condition-failed.js";
export * from "./errors/invalid-argument.js";
export * from "./cluster-version.js";
export * from "./mixing.js";
export * from "./ids.js";
export * from "./observe/damage-counts.js";
export * from "./observe/event-kinds.js";
export * from "./observe/latency-buckets.js";
export { silentLog } from "./observe/silent-log.js";
export * from "./observe/tracer.js";
export type * from "./ports/clock.js";
export type * from "./ports/content-files.js";
export type * from "./ports/disk.js";
export type * from "./ports/log.js";
export * from "./ports/network.js";
export type * from "./ports/random.js";
export type * from "./ports/tls.js";
export * from "./access/access-key.js";
export type * from "./access/access-key-set.js";
export * from "./access/access-keys.js";
export * from "./access/access-rule.js";
export * from "./access/bucket-policy.js";
export * from "./access/bucket-settings.js";
export * from "./access/key-record.js";
export * from "./access/named-keys.js";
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
  publicFoldersChange,
  publicRules,
  supportingActions,
  withoutPublicFolder,
} from "./access/public-folders.js";
export { storedAllow, withWrittenAllow, writtenAccessRules, writtenAllow } from "./access/written-rules.js";
export { authorityEnding } from "./access/authority-ending.js";
export * from "./access/certificate-name.js";
export { isRecord } from "./access/document-checks.js";
export * from "./access/identities.js";
export * from "./access/lockout.js";
export { isLoopbackAddress, loopbackOnlyText } from "./access/loopback-only.js";
export * from "./access/principal.js";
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
export * from "./policy/bucket-access.js";
export { jwtClaims, principalArn, userIdOf } from "./policy/condition-keys.js";
export * from "./policy/decide.js";
export { dependsOnTags, withExistingTags } from "./policy/existing-tags.js";
export * from "./policy/closed-copy.js";
export { type Grant, isPublicGrant, type PolicyAction, policyActions } from "./policy/grants.js";
export * from "./policy/inclusion.js";
export * from "./policy/site-denials.js";
export * from "./policy/ip-range.js";
export * from "./access/admin-task.js";
export * from "./policy/minio-bucket-policy.js";
export * from "./policy/minio-policies.js";
export { compilePolicy, compileStoredPolicy } from "./policy/policy.js";
export * from "./policy/question.js";
export { bucketsMax, notificationTargetsMax } from "./bucket-rules/cluster-limits.js";
export * from "./bucket-rules/lifecycle.js";
export * from "./bucket-rules/notifications.js";
export * from "./bucket-rules/snapshot-schedule.js";
export * from "./bucket-rules/website.js";
export * from "./coding/at-once.js";
export * from "./coding/bucket-store.js";
export * from "./coding/next-step.js";
export * from "./coding/scheme.js";
export * from "./coding/schemes-in-use.js";
export * from "./content/chunk-partition.js";
export { isContentHash, partsEtagPrefixBytes } from "./content/content-hash.js";
export { checksumOfBlocks, combineCrc32c } from "./content/crc-combine.js";
export * from "./content/disk-encryption.js";
export * from "./content/envelope.js";
export * from "./content/manifest.js";
export * from "./content/own-upload.js";
export * from "./content/retention.js";
export * from "./content/s3-facts.js";
export type * from "./explain/trace.js";
export * from "./explain/verdict.js";
export * from "./explain/words.js";
export * from "./file/attributes.js";
export { attributesAfter } from "./file/content-attributes.js";
export * from "./file/posix-mode.js";
export * from "./file/bucket-name.js";
export * from "./file/feed-retention.js";
export * from "./file/path.js";
export * from "./file/path-column.js";
export {
  fileOfPrefix,
  prefixCovers,
  storedBucketRules,
  storedPrefixes,
  storedSettings,
  writtenBucketRules,
  writtenPrefix,
  writtenSettings,
} from "./file/path-scope.js";
export * from "./file/s3-upload-records.js";
export { abridged, quoteJson } from "./file/quote.js";
export * from "./flow/back-off.js";
export * from "./flow/cancel-source.js";
export * from "./flow/generation-cache.js";
export * from "./flow/keyed-queue.js";
export * from "./flow/latency-estimate.js";
export * from "./flow/noop.js";
export * from "./flow/pace.js";
export * from "./flow/pause.js";
export * from "./flow/rate-limiter.js";
export * from "./flow/semaphore.js";
export * from "./flow/shares.js";
export * from "./flow/transient-map.js";
export { mix32 } from "./layout/hash.js";
export * from "./layout/layout.js";
export * from "./layout/dead-host.js";
export * from "./layout/host.js";
export * from "./layout/lineage.js";
export * from "./layout/machine.js";
export * from "./layout/partition.js";
export * from "./layout/placement.js";
export * from "./layout/plan.js";
export * from "./layout/recovery.js";
export * from "./layout/shard-plan.js";
export { shardSpread } from "./layout/shard-spread.js";
export * from "./layout/shares.js";
export { gapError, gapOfFile, gapsOverlap, gapText, gapWithin, type ListingGap, ListingGaps } from "./listing/gaps.js";
export * from "./listing/list-assembly.js";
export * from "./listing/range-merge.js";
export * from "./placement/placement.js";
export * from "./quorum/electorate.js";
export * from "./quorum/quorum.js";
export * from "./quorum/tally.js";
export * from "./register/ballot.js";
export * from "./register/ceiling.js";
export * from "./register/collection.js";
export * from "./register/condition.js";
export type * from "./register/effects.js";
export * from "./register/known.js";
export * from "./register/mark-history.js";
export * from "./register/messages.js";
export * from "./register/mutation.js";
export * from "./register/reading.js";
export * from "./register/replica.js";
export * from "./register/request-ring.js";
export * from "./register/store-history.js";
export * from "./register/takeover.js";
export type * from "./register/update.js";
export * from "./register/value.js";
export * from "./sync/digest-table.js";
export * from "./sync/record-hash.js";
export * from "./sync/sub-range-set.js";
export * from "./time/clock-step.js";
export * from "./time/cluster-clock.js";
export * from "./time/cluster-time.js";
export * from "./units/address.js";
export * from "./units/bytes.js";
export * from "./units/count.js";
export * from "./units/duration.js";
export * from "./units/percentage.js";
export * from "./snapshots/access.js";
export * from "./snapshots/graft.js";
export * from "./snapshots/preservation.js";
export * from "./snapshots/snapshot-name.js";
export * from "./site.js";
export * from "./access/change-history.js";
export * from "./access/permissions.js";
export * from "./access/site-users.js";
export * from "./versions/block.js";
export * from "./versions/bucket-versioning.js";
export * from "./versions/change.js";
export * from "./versions/entry.js";
export * from "./versions/origin.js";
export * from "./versions/sharing.js";
export * from "./versions/twin.js";
export * from "./versions/version-listing.js";
export { groupBy } from "./group-by.js";
