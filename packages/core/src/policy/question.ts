/** What the evaluator is asked, and the statements that answer. */
import type { AccessRule, Right } from "../access/access-rule.js";
import type { Action } from "./actions.js";
import type { Grant } from "./grants.js";

/** A caller with everything that it has been given. */
export interface Identity {
  readonly kind: "key" | "anonymous";
  /** The name of its key. */
  readonly name?: string;
  /** Its own rules, and those of its groups. */
  readonly rules: readonly AccessRule[];
  /** Its own policies, and those of its groups. */
  readonly policies?: readonly Policy[] | undefined;
  /** Policies of a service account or a session, each of which must allow a request as well. */
  readonly limits?: readonly Policy[] | undefined;
  /**
   * Its names in bucket policies: `user/NAME` or `role/NAME` first, then others such as `group/NAME`. Default: the user
   * with the key's name.
   */
  readonly principals?: readonly string[] | undefined;
  /** Its `aws:username`, if its user has a name that no key can have. */
  readonly userName?: string | undefined;
  readonly session?: SessionFacts | undefined;
}

export interface SessionFacts {
  readonly id: string;
  /** The name that the issuer has for the session's owner, or else the name that the owner gave to the session. */
  readonly person: string;
  /** The claims of the token that the session was exchanged for, by condition key, such as `jwt:sub`. */
  readonly claims?: Readonly<Record<string, string>> | undefined;
}

export interface ActionRequest {
  readonly action: Action;
  readonly bucket?: string | undefined;
  /** The path of a file, or the prefix of a listing. */
  readonly path?: string | undefined;
  readonly facts?: RequestFacts | undefined;
  /**
   * This is one step of a request, whose other facts are checked when they are known, as for a part of an upload. A
   * condition on a fact that is missing then neither denies, nor keeps a statement from allowing.
   */
  readonly isPartial?: boolean | undefined;
  /**
   * The tags of the stored version, in the format of `x-amz-tagging`; empty if it is new or missing. Without them, a
   * condition on them counts against the caller. With `later`, it counts for the caller, so ask again with the version.
   * The same holds for the named key that the version is encrypted with.
   */
  readonly existing?: { readonly tags: string; readonly namedKey?: string | undefined } | "later" | undefined;
  /** This is S3's call that reads or sets the ACL of an object, and not a request that merely includes an ACL. */
  readonly isAclCall?: boolean | undefined;
  /** This is S3's HeadBucket, which MinIO decides as a listing without a prefix. */
  readonly isHeadBucket?: boolean | undefined;
  /** Statements with MinIO's meaning are asked about this in place of `action`. */
  readonly partInMinio?: PartOfRead | undefined;
  /** A right that rules must grant besides that of the action. */
  readonly furtherRight?: Right | undefined;
}

/** To read an object includes these here. MinIO asks for each by its own name. */
export const partsOfRead = [
  "s3:GetObjectAttributes",
  "s3:GetObjectVersionAttributes",
  "s3:GetObjectVersion",
  "s3:GetObjectRetention",
  "s3:GetObjectLegalHold",
] as const;
export type PartOfRead = (typeof partsOfRead)[number];

/** What conditions can know about a request. */
export interface RequestFacts {
  readonly delimiter?: string | undefined;
  readonly maxKeys?: string | undefined;
  /** Empty for a request about versions that names none. */
  readonly versionId?: string | undefined;
  /** The name of the snapshot that is read; empty if it is not known which. */
  readonly snapshot?: string | undefined;
  readonly acl?: string | undefined;
  readonly copySource?: string | undefined;
  readonly metadataDirective?: string | undefined;
  readonly encryption?: string | undefined;
  readonly kmsKeyId?: string | undefined;
  /** The named key that is really used, whether or not the request has chosen it. */
  readonly namedKey?: string | undefined;
  readonly customerAlgorithm?: string | undefined;
  readonly storageClass?: string | undefined;
  /** In the format of the header `x-amz-tagging`. */
  readonly tags?: string | undefined;
  /** `GOVERNANCE` or `COMPLIANCE`. */
  readonly lockMode?: string | undefined;
  readonly retainUntilMs?: number | undefined;
  /** `ON` or `OFF`. */
  readonly legalHold?: string | undefined;
}

/** Where a request comes from. */
export interface Origin {
  /** An IP address; undefined if the caller has none. */
  readonly address: string | undefined;
  /** It is on this machine, and uses no network. */
  readonly isLocal?: boolean;
  /** The clients that it says it forwards for, without being a trusted proxy. `""` is one that it does not name. */
  readonly claimedAddresses?: readonly string[] | undefined;
  readonly isEncrypted: boolean;
  readonly referer?: string | undefined;
  readonly userAgent?: string | undefined;
  /** `REST-HEADER`, `REST-QUERY-STRING` or `POST`. */
  readonly authType?: string | undefined;
}

/** Follows a forwarded address whose caller uses no TLS. */
export const plaintextSuffix = "%plaintext";
/** Between such an address and that suffix, this begins the addresses that it claims, separated by commas. */
export const claimsPrefix = "%for=";
/** Bounds the work that a caller's claims can cause. */
export const claimsMax = 16;

export interface Question {
  readonly identity: Identity;
  readonly request: ActionRequest;
  readonly origin: Origin;
  readonly wallMs: number;
}

export type Policy = readonly Statement[];

export interface Statement {
  readonly effect: "Allow" | "Deny";
  /** Where it stands, for people: `statement 2 of policy readers`. */
  readonly source: string;
  /** As it was written. */
  readonly text: string;
  /** It allows anybody, with no condition that only certain callers can meet. */
  readonly isPublic?: boolean;
  /** It allows `quorumfs:Operate`, if its conditions hold. */
  readonly makesOperator?: boolean;
  /** It allows that or a part of it, such as `admin:CreateUser`. */
  readonly administers?: boolean;
  /** It has MinIO's meaning. */
  readonly isOfMinio?: boolean;
  /** What it says in AWS's meaning, if it is in a bucket's policy and grants can say all of that. */
  readonly grants?: readonly Grant[] | undefined;
  applies(question: Question): boolean;
  /** What it says about this caller in a bucket, whatever the request; undefined if nothing. */
  reach(identity: Identity, bucket: string): Reach | undefined;
}

export interface Reach {
  readonly actions: readonly Action[];
  /** The paths that it is about begin with one of these. */
  readonly prefixes: readonly string[];
  /** The same for the prefixes of listings. */
  readonly listPrefixes: readonly string[];
  /** A condition or a pattern leaves out some of that. */
  readonly isRestricted: boolean;
}

export function principalsOf({ kind, name, principals }: Identity): readonly string[] {
  return principals ?? (kind === "key" ? [`user/${name}`] : []);
}
