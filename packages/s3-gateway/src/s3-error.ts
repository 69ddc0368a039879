/** S3's error codes and their HTTP statuses, on which clients base their behavior. */
import { abridged, type NodeFailure, numbersText, QuorumError } from "@quorumfs/core";

const statusOf = {
  AccessDenied: 403,
  AuthorizationHeaderMalformed: 400,
  AuthorizationQueryParametersError: 400,
  BadDigest: 400,
  BucketAlreadyExists: 409,
  BucketAlreadyOwnedByYou: 409,
  BucketNotEmpty: 409,
  ConditionalRequestConflict: 409,
  EntityTooLarge: 400,
  EntityTooSmall: 400,
  ExpiredToken: 400,
  ExpiredTokenException: 400,
  IDPCommunicationError: 400,
  IllegalVersioningConfigurationException: 400,
  IncompleteBody: 400,
  InternalError: 500,
  InvalidAccessKeyId: 403,
  InvalidAction: 400,
  InvalidArgument: 400,
  InvalidBucketName: 400,
  InvalidBucketState: 409,
  InvalidDigest: 400,
  InvalidIdentityToken: 400,
  InvalidPart: 400,
  InvalidPartOrder: 400,
  InvalidPolicyDocument: 400,
  InvalidRange: 416,
  InvalidRedirectLocation: 400,
  InvalidRequest: 400,
  InvalidRetentionPeriod: 400,
  InvalidStorageClass: 400,
  InvalidTag: 400,
  InvalidURI: 400,
  InvalidWriteOffset: 400,
  KeyTooLongError: 400,
  "KMS.KMSInvalidStateException": 400,
  "KMS.NotFoundException": 400,
  MalformedPolicy: 400,
  MalformedPolicyDocument: 400,
  MalformedPOSTRequest: 400,
  MalformedXML: 400,
  MetadataTooLarge: 400,
  MethodNotAllowed: 405,
  MissingContentLength: 411,
  MissingFields: 403,
  NoSuchBucket: 404,
  NoSuchBucketPolicy: 404,
  NoSuchCORSConfiguration: 404,
  NoSuchKey: 404,
  NoSuchObjectLockConfiguration: 404,
  NoSuchPublicAccessBlockConfiguration: 404,
  NoSuchLifecycleConfiguration: 404,
  NoSuchTagSet: 404,
  NoSuchUpload: 404,
  NoSuchVersion: 404,
  NoSuchWebsiteConfiguration: 404,
  NotImplemented: 501,
  NotModified: 304,
  ObjectLockConfigurationNotFoundError: 404,
  OwnershipControlsNotFoundError: 404,
  ReplicationConfigurationNotFoundError: 404,
  PackedPolicyTooLarge: 400,
  PermanentRedirect: 301,
  PreconditionFailed: 412,
  QuotaExceeded: 403,
  RequestHeaderSectionTooLarge: 431,
  RequestTimeout: 400,
  RequestTimeTooSkewed: 403,
  ServerSideEncryptionConfigurationNotFoundError: 404,
  ServiceUnavailable: 503,
  SignatureDoesNotMatch: 403,
  SlowDown: 503,
  TooManyBuckets: 400,
  ValidationError: 400,
  XAmzContentSHA256Mismatch: 400,
  XMinioAdminGroupNotEmpty: 400,
  XMinioAdminInvalidArgument: 400,
  XMinioAdminNoSuchGroup: 404,
  XMinioAdminNoSuchPolicy: 404,
  XMinioAdminNoSuchUser: 404,
  XMinioAdminPolicyChangeAlreadyApplied: 400,
  XMinioAdminVersionMismatch: 426,
  XMinioIAMPolicyInUse: 400,
  XMinioIAMServiceAccountNotAllowed: 400,
  XMinioInvalidIAMCredentials: 404,
  XMinioStorageFull: 507,
} as const;

export type S3ErrorCode = keyof typeof statusOf;

/** A non-2xx response. It may be thrown anywhere while handling a request, and is written in one place. */
export class S3Error extends Error {
  override readonly name = "S3Error";
  readonly code: S3ErrorCode;
  /** Extra elements of the error document, such as the `Key` that does not exist. */
  readonly elements: Readonly<Record<string, string>>;
  /** Response headers, such as the `ETag` of a 304 response. */
  readonly headers: Readonly<Record<string, string | number | undefined>>;

  constructor(
    code: S3ErrorCode,
    message: string,
    options: {
      readonly cause?: unknown;
      readonly elements?: Readonly<Record<string, string>>;
      readonly headers?: Readonly<Record<string, string | number | undefined>>;
    } = {},
  ) {
    super(abridged(message), options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    const elements = Object.entries(options.elements ?? {});
    this.elements = Object.fromEntries(elements.map(([name, value]) => [name, abridged(value)]));
    this.headers = options.headers ?? {};
  }

  get status(): number {
    return statusOf[this.code];
  }

  static from(thrown: unknown): S3Error {
    // The SDK wraps the error that aborted an operation as the cause of its own.
    for (let cause = thrown; cause instanceof Error; cause = cause.cause) if (cause instanceof S3Error) return cause;
    const error = QuorumError.from(thrown);
    const code = codeOf(error);
    const { deleteMarker } = error.details;
    const headers = deleteMarker ? { "x-amz-delete-marker": "true", "x-amz-version-id": deleteMarker } : {};
    const message = messageOf(error, code);
    return new S3Error(code, message ?? withoutRecordNames(error.message), { cause: error, headers });
  }
}

/** The cluster's messages name nodes and addresses. Those belong in the log, not in responses to any reader. */
const publicMessages: { readonly [code in S3ErrorCode]?: string } = {
  InternalError: "An internal error occurred, and a write may or may not have taken effect. Please try again.",
  ServiceUnavailable: "The cluster cannot serve this request now. Please try again.",
  SlowDown:
    "The cluster or the object is busy, and a write may or may not have taken effect. Please reduce your request rate.",
};

const damageMessage =
  "Stored data that this request needs is damaged or lost. An operator can list the losses with: quorumfs recover report";

function messageOf(error: QuorumError, code: S3ErrorCode): string | undefined {
  if (error.code === "corrupt") return damageMessage;
  if (code === "ServiceUnavailable" && error.details.nodesAreDown) return outageMessage(error.details.nodes ?? []);
  if (code !== "XMinioStorageFull") return publicMessages[code];
  const doubt = error.code === "unknown_outcome" ? ", and the write may or may not have taken effect" : "";
  return `The storage is full${doubt}. Delete objects or add disk space.`;
}

/** Gives the nodes' numbers, which tell a stranger nothing about the network. */
function outageMessage(nodes: readonly NodeFailure[]): string {
  const numbers = numbersText(nodes.map(({ node }) => node));
  return `This request needs ${numbers}, which ${nodes.length === 1 ? "is" : "are"} down. Please try again later.`;
}

/** If DataNodes that are down have caused the error: the same in the cluster's words, which name the machines. */
export function outageForOperators({ code, cause, elements, headers }: S3Error): S3Error | undefined {
  if (code !== "ServiceUnavailable" || !(cause instanceof QuorumError) || !cause.details.nodesAreDown) return undefined;
  return new S3Error(code, withoutRecordNames(cause.message), { cause, elements, headers });
}

/** Hides the name of the internal bucket in which gateways record open uploads. */
function withoutRecordNames(message: string): string {
  return message.replaceAll(/(bucket )?"?\.s3-uploads\S*/g, "the records of open uploads");
}

/** Whether an outcome is unknown because too many requests came at once, to the cluster or to one object. */
function isOverload({ cause, details }: QuorumError): boolean {
  return details.retryAfterMs !== undefined || (cause instanceof QuorumError && cause.code === "resource_exhausted");
}

/** Maps a cluster error to the code that makes SDKs react correctly: they retry only 500 and 503. */
function codeOf(error: QuorumError): S3ErrorCode {
  if (error.details.storageFull) return "XMinioStorageFull";
  // A rotation has overtaken the write. The next attempt gets the current version of the key.
  if (error.details.keyUnneeded) return "ServiceUnavailable";
  switch (error.code) {
    case "invalid_argument":
      return "InvalidArgument";
    case "not_found":
      return "NoSuchKey";
    case "precondition_failed":
      return "PreconditionFailed";
    case "resource_exhausted":
      return "SlowDown";
    case "unavailable":
    case "quorum_unavailable":
    case "cancelled":
      return "ServiceUnavailable";
    case "permission_denied":
      return error.details.quotaExceeded ? "QuotaExceeded" : "AccessDenied";
    // Safe to retry: the retry carries the same request id, and so finds its own write.
    case "unknown_outcome":
      return isOverload(error) ? "SlowDown" : "InternalError";
    case "corrupt":
    case "internal":
    case "unimplemented":
      return "InternalError";
  }
}
