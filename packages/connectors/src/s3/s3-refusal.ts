/** What it means when a store answers with an error. */
import { type ErrorCode, QuorumError } from "@quorumfs/core";
import type { S3Store } from "./s3-settings.js";

interface Answer {
  readonly status: number;
  /** S3's name for the error, such as `NoSuchKey`. Empty if the answer has none. */
  readonly code: string;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The start of the body. MinIO's admin API has its errors in JSON. */
  readonly text: string;
}

/** The `cause` of an error with which the store has answered. */
export class S3Refusal implements Answer {
  readonly status: number;
  readonly code: string;
  readonly headers: Answer["headers"];
  readonly text: string;

  constructor({ status, code, headers, text }: Answer) {
    [this.status, this.code, this.headers, this.text] = [status, code, headers, text];
  }

  static of(thrown: unknown): S3Refusal | undefined {
    return thrown instanceof QuorumError && thrown.cause instanceof S3Refusal ? thrown.cause : undefined;
  }

  /** Whether the session's token is no longer valid. The status is 400, but says nothing about the request. */
  get isOfToken(): boolean {
    return ["ExpiredToken", "InvalidToken", "TokenRefreshRequired"].includes(this.code);
  }

  /** Whether the store's disks, or a quota, have no room. Garage says so only in the text. */
  get isFull(): boolean {
    return this.status === 507 || this.code.endsWith("QuotaExceeded") || /quota is reached/.test(this.text);
  }

  /** Whether the store does not understand or offer what was asked for. */
  get isUnsupported(): boolean {
    return this.status === 501 || (this.status === 400 && this.errorCode === "invalid_argument");
  }

  /** Whether the key lacks the right to this request. */
  get isDenial(): boolean {
    return this.errorCode === "permission_denied" && !this.isOfToken;
  }

  /** Whether the setting, lock, tags or ACL that was asked for is not set, or the store has no such thing at all. */
  get isUnset(): boolean {
    const unset =
      /^(NoSuchObjectLockConfiguration|ObjectLockConfigurationNotFound(Error)?|NoSuchTagSet|NotImplemented)$/;
    return this.status === 501 || unset.test(this.code) || this.isOfUniformAccess;
  }

  /** Google's answer to a request for an ACL in a bucket that has none. Its code is only `InvalidArgument`. */
  get isOfUniformAccess(): boolean {
    return this.status === 400 && /uniform bucket-level access/i.test(this.text);
  }

  get errorCode(): ErrorCode {
    const { status, code } = this;
    if (status === 404) return "not_found";
    if (status === 401 || status === 403 || this.isOfToken) return "permission_denied";
    // The status is 200 if the store reported the error in the body, after it had begun to answer.
    const isTransient =
      [200, 408, 409, 429].includes(status) || (status >= 500 && status !== 501) || code === "RequestTimeout";
    return isTransient ? "unavailable" : "invalid_argument";
  }

  /**
   * Where to ask again if the bucket is in another region. Only the region is taken from the answer, so that no answer
   * can send a signed request to a host of its choice.
   */
  redirect(asked: S3Store): S3Store | undefined {
    const region = String(this.headers["x-amz-bucket-region"] ?? /<Region>(.*?)<\/Region>/.exec(this.text)?.[1] ?? "");
    if (![301, 307, 400].includes(this.status) || !/^[\w-]+$/.test(region)) return undefined;
    const endpoint = new URL(asked.endpoint);
    endpoint.hostname = endpoint.hostname.replace(
      /^(s3(?:-fips)?(?:\.dualstack)?)(?:[.-][a-z]+(?:-[a-z]+)+-\d+)?(\.amazonaws\.com(?:\.cn)?)$/,
      `$1.${region}$2`,
    );
    // Amazon S3 names the region in other refusals too.
    const isElsewhere = region !== asked.region || (this.status !== 400 && endpoint.host !== asked.endpoint.host);
    return isElsewhere ? { endpoint, region } : undefined;
  }
}
