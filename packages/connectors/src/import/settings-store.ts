/** Asks an import's source for documents: the settings of its buckets, and MinIO's admin API. It sends only GETs. */
import { QuorumError } from "@quorumfs/core";
import type { XmlElement } from "../s3/xml.js";
import { documentIn, S3Connection, type S3ConnectionOptions, type S3Request } from "../s3/adapters/s3-connection.js";
import { S3Refusal } from "../s3/s3-refusal.js";

/** The largest is the export of the accounts, which is compressed. */
const answerBytesMax = 16 * 1024 * 1024;

export type StoreOptions = Omit<S3ConnectionOptions, "bucket">;

export interface StoredDocument {
  readonly bytes: Buffer;
  /** Undefined unless it is XML. */
  readonly document: XmlElement | undefined;
}

/** `absent`: it is not set, or the store lacks the feature. `refused`: it may well be set. */
type Answer =
  | ({ readonly outcome: "found" } & StoredDocument)
  | { readonly outcome: "absent" | "no bucket" }
  | { readonly outcome: "refused"; readonly error: QuorumError };

type Request = Pick<S3Request, "key" | "query">;

interface BucketDocuments extends Disposable {
  /** @param resource such as `versioning` @throws QuorumError `unavailable` */
  read(resource: string): Promise<Answer>;
}

export class SettingsStore {
  readonly isMinio: boolean;
  readonly #options: StoreOptions;

  private constructor(options: StoreOptions, isMinio: boolean) {
    this.#options = options;
    this.isMinio = isMinio;
  }

  get accessKey(): string {
    return this.#options.credentials.accessKeyId;
  }

  static async open(options: StoreOptions): Promise<SettingsStore> {
    using connection = connectionTo(options, "");
    const { headers } = await connection.get({}).catch(refusalIn);
    const header = (name: string) => String(headers[name] ?? "");
    // A proxy may put its own name into `Server`. MinIO's host id is a SHA-256, where that of AWS is in base64.
    return new SettingsStore(options, /^minio/i.test(header("server")) || /^[\da-f]{64}$/.test(header("x-amz-id-2")));
  }

  /** @returns undefined unless it is MinIO, and the key has `admin:ServerInfo` @throws QuorumError `unavailable` */
  async deploymentId(): Promise<string | undefined> {
    const answer = this.isMinio ? await this.admin("info") : undefined;
    return answer?.outcome === "found" ? /"deploymentID":\s*"([\w-]+)"/.exec(answer.bytes.toString())?.[1] : undefined;
  }

  /** A bucket has dozens of settings, which share one connection. */
  settingsOf(bucket: string): BucketDocuments {
    const connection = connectionTo(this.#options, bucket);
    return {
      read: (resource) => this.#ask(connection, { query: { [resource]: "" } }),
      [Symbol.dispose]: () => connection[Symbol.dispose](),
    };
  }

  /** @param call such as `export-iam` @throws QuorumError `unavailable` */
  async admin(call: string, query: Readonly<Record<string, string>> = {}): Promise<Answer> {
    using connection = connectionTo(this.#options, "minio");
    return await this.#ask(connection, { key: `admin/v3/${call}`, query });
  }

  async #ask(connection: ReturnType<typeof connectionTo>, request: Request): Promise<Answer> {
    try {
      const { bytes } = await connection.get(request);
      const document = documentIn(bytes);
      // A store that does not know the query may take the request for a listing.
      const isAbsent = bytes.length === 0 || document?.name === "ListBucketResult";
      return isAbsent ? { outcome: "absent" } : { outcome: "found", bytes, document };
    } catch (thrown) {
      const { status, code, isUnset } = refusalIn(thrown);
      if (code === "NoSuchBucket") return { outcome: "no bucket" };
      if (isUnset || status === 404 || status === 405) return { outcome: "absent" };
      return { outcome: "refused", error: QuorumError.from(thrown) };
    }
  }
}

/** Rethrows what is not the store's last word. */
function refusalIn(thrown: unknown): S3Refusal {
  const refusal = S3Refusal.of(thrown);
  if (!refusal || refusal.isOfToken || refusal.errorCode === "unavailable") throw thrown;
  return refusal;
}

function connectionTo(options: StoreOptions, bucket: string) {
  const connection = new S3Connection({ ...options, bucket, isReadOnly: true });
  return {
    get: (request: Request) => connection.read(request, answerBytesMax),
    [Symbol.dispose]: () => connection.close(),
  };
}
