/**
 * Any S3 store as the target of a run. It never retries, since a repeated write may take effect twice in any store. A
 * write counts as failed only if the answer rules out its effect; after a 5xx or a broken connection it is unknown.
 */
import { setMaxListeners } from "node:events";
import { buffer } from "node:stream/consumers";
import { childrenOf, S3Connection, s3CredentialsOf, S3Refusal, s3StoreOf, textOf } from "@quorumfs/connectors";
import { assert, ignore, QuorumError, refused } from "@quorumfs/core";
import type { FileSpace } from "../run/file-space.js";
import type { FileStore, KeptVersions } from "../run/target.js";

export interface S3TargetOptions {
  /** Requests go to each in turn. */
  readonly urls: readonly string[];
  readonly bucket: string;
  readonly timeoutMs: number;
  /** Has the credentials and the region, as for the AWS tools. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export class S3Target implements FileStore, AsyncDisposable {
  readonly deletesMissing = true;
  readonly #connections: readonly S3Connection[];
  readonly #closing = new AbortController();
  #requests = 0;

  /** @throws QuorumError `invalid_argument` */
  constructor({ urls, bucket, timeoutMs, environment }: S3TargetOptions) {
    const { signal } = this.#closing;
    setMaxListeners(0, signal);
    const common = { bucket, timeoutMs, signal, credentials: s3CredentialsOf(environment) };
    this.#connections = urls.map(
      (endpoint) => new S3Connection({ ...common, ...s3StoreOf(environment, { endpoint, region: undefined }) }),
    );
  }

  async get(name: string): ReturnType<FileStore["get"]> {
    const { headers, body } = await this.#next()
      .open({ method: "GET", key: keyOf(name) })
      .catch((thrown: unknown) => {
        // A missing bucket, or a proxy's 404, says nothing about the file.
        const { code, message } = QuorumError.from(thrown);
        if (code !== "not_found" || S3Refusal.of(thrown)?.code === "NoSuchKey") throw thrown;
        throw new QuorumError({ code: "unavailable", message, cause: thrown });
      });
    return { content: await buffer(body), file: { etag: headers["etag"] ?? "" } };
  }

  async put(...[name, content, { ifAbsent, ifMatch }]: Parameters<FileStore["put"]>): ReturnType<FileStore["put"]> {
    const needsFile = ifMatch !== undefined;
    const headers = { ...(ifAbsent && { "if-none-match": "*" }), ...(needsFile && { "if-match": ifMatch }) };
    const { header } = await this.#next()
      .call({ method: "PUT", key: keyOf(name), headers, body: Buffer.from(content) })
      .catch((thrown: unknown) => Promise.reject(writeErrorOf(thrown, { needsFile })));
    return { file: { etag: header("etag") } };
  }

  async delete(name: string): ReturnType<FileStore["delete"]> {
    await this.#next()
      .call({ method: "DELETE", key: keyOf(name) })
      .catch((thrown: unknown) => {
        if (S3Refusal.of(thrown)?.code !== "NoSuchKey") throw writeErrorOf(thrown, { needsFile: false });
      });
    return {};
  }

  /** A store that does not tell how the bucket is set up counts as keeping no versions. */
  async keptVersions({ bucket, prefix }: FileSpace): Promise<KeptVersions | undefined> {
    const read = async (query: Record<string, string>) => (await this.#next().call({ method: "GET", query })).document;
    const setting = (name: string) => read({ [name]: "" }).catch(() => undefined);
    if (textOf(await setting("versioning"), "Status") === "") return undefined;
    return {
      areRetained: childrenOf(await setting("object-lock"), "Rule").length > 0,
      // The caller purges what it gets, and stores differ in where they continue after a purged version.
      async *list() {
        for (let previous = ""; ;) {
          const page = await read({ versions: "", prefix: `${prefix}/` });
          const versions = ["Version", "DeleteMarker"]
            .flatMap((kind) => childrenOf(page, kind))
            .map((one) => ({ name: `${bucket}/${textOf(one, "Key")}`, versionId: textOf(one, "VersionId") }));
          if (JSON.stringify(versions) === previous) throw refused("the store still lists versions that were deleted");
          previous = JSON.stringify(versions);
          yield* versions;
          if (textOf(page, "IsTruncated") !== "true") return;
        }
      },
      purge: ({ name, versionId }) =>
        this.#next()
          .call({ method: "DELETE", key: keyOf(name), query: { versionId } })
          .catch(ignore("not_found")),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    for (const connection of this.#connections) connection.close();
  }

  #next(): S3Connection {
    const connection = this.#connections[this.#requests++ % this.#connections.length];
    assert(connection !== undefined, "a store has a URL");
    return connection;
  }
}

function keyOf(name: string): string {
  return name.slice(name.indexOf("/") + 1);
}

function writeErrorOf(thrown: unknown, { needsFile }: { readonly needsFile: boolean }): QuorumError {
  const { code, message, cause } = QuorumError.from(thrown);
  const error = (code: QuorumError["code"], details = {}) => new QuorumError({ code, message, details, cause });
  const refusal = S3Refusal.of(thrown);
  if (refusal?.status === 412) return error("precondition_failed");
  if (refusal?.code === "NoSuchKey" && needsFile) return error("precondition_failed", { currentVersion: 0 });
  if (code === "not_found") return error("invalid_argument");
  // AWS answers 409 if a conditional write has lost a race.
  const wasRefused = refusal ? refusal.status === 409 : hasCode(cause, "ECONNREFUSED");
  return error(code === "unavailable" && !wasRefused ? "unknown_outcome" : code);
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && "code" in error && error.code === code;
}
