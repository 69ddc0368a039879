/** Asks an import's source for documents: the settings of its buckets, and MinIO's admin API. It sends only GETs. */
import { QuorumError } from "@quorumfs/core";
import type { XmlElement } from "@rgrove/parse-xml";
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

export class SettingsStore {
  readonly isMinio: boolean;
  readonly #options: StoreOptions;

  private constructor(options: StoreOptions, isMinio: boolean) {
    this.#options = options;
    this.isMinio = isMinio;
  }

  static async open(options: StoreOptions): Promise<SettingsStore> {
    const { headers } = await get({ ...options, bucket: "" }, {}).catch(refusalIn);
    const header = (name: string) => String(headers[name] ?? "");
    // A proxy may put its own name into `Server`. MinIO's host id is a SHA-256, where that of AWS is in base64.
    return new SettingsStore(options, /^minio/i.test(header("server")) || /^[\da-f]{64}$/.test(header("x-amz-id-2")));
  }

  /** @returns undefined unless it is MinIO, and the key has `admin:ServerInfo` @throws QuorumError `unavailable` */
  async deploymentId(): Promise<string | undefined> {
    const answer = this.isMinio ? await this.admin("info") : undefined;
    return answer?.outcome === "found" ? /"deploymentID":\s*"([\w-]+)"/.exec(answer.bytes.toString())?.[1] : undefined;
  }

  /** @param resource such as `versioning` @throws QuorumError `unavailable` */
  setting(bucket: string, resource: string): Promise<Answer> {
    return this.#ask(bucket, { query: { [resource]: "" } });
  }

  /** @param call such as `export-iam` @throws QuorumError `unavailable` */
  admin(call: string, query: Readonly<Record<string, string>> = {}): Promise<Answer> {
    return this.#ask("minio", { key: `admin/v3/${call}`, query });
  }

  async #ask(bucket: string, request: Pick<S3Request, "key" | "query">): Promise<Answer> {
    try {
      const { bytes } = await get({ ...this.#options, bucket }, request);
      const document = documentIn(bytes);
      // A store that does not know the query may take the request for a listing.
      const isAbsent = bytes.length === 0 || document?.name === "ListBucketResult";
      return isAbsent ? { outcome: "absent" } : { outcome: "found", bytes, document };
    } catch (thrown) {
      const { status, code } = refusalIn(thrown);
      if (code === "NoSuchBucket") return { outcome: "no bucket" };
      if ([404, 405, 501].includes(status) || code === "NotImplemented") return { outcome: "absent" };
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

async function get(options: S3ConnectionOptions, request: Pick<S3Request, "key" | "query">) {
  const connection = new S3Connection({ ...options, isReadOnly: true });
  try {
    return await connection.read(request, answerBytesMax);
  } finally {
    connection.close();
  }
}
