/**
 * The gateways' named keys, with which the console encrypts and decrypts. Content still travels on the viewer's own
 * connection, so the cluster checks the same rights as for any file. A detour through a gateway would hide the browser's
 * address from policies, and the console may not be able to reach one.
 */
import type { FileInfo, PutOptions, QuorumFs } from "@quorumfs/client";
import {
  AcceptedKeys,
  encryptContent,
  encryptionFor,
  KeyRecord,
  type NamedEncryption,
  storedEncryption,
} from "@quorumfs/client/keys";
import {
  type ByteSource,
  type Clock,
  envelopeOf,
  keyNeededError,
  type KeyService,
  type Log,
  noop,
  parseFileName,
  QuorumError,
  type Random,
  s3EnvelopeAttribute,
} from "@quorumfs/core";
import { unwrapWithNamedKey } from "@quorumfs/platform";
import type { Connection } from "../connection.js";

interface NamedKeysOptions {
  /** Undefined if the console has none. */
  readonly open: (() => Promise<KeyService>) | undefined;
  readonly encryptsByDefault: boolean | undefined;
  /** The SuperNode's own connection, for the cluster's record of keys. */
  readonly own: Connection;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

type UploadOptions = Omit<PutOptions, "attributes"> & { readonly attributes?: FileInfo["attributes"] };

export class NamedKeys {
  readonly #options: NamedKeysOptions;
  #opened: Promise<KeyService> | undefined;
  #accepted: AcceptedKeys | undefined;

  constructor(options: NamedKeysOptions) {
    this.#options = options;
    // At once, so that Vault's token is renewed while nobody uses the console.
    this.#service()?.catch(noop);
  }

  /** For a file with an envelope. @throws QuorumError `permission_denied` for SSE-C, or without keys; `unavailable` */
  readonly dataKeyOf = async (file: FileInfo): Promise<Uint8Array> => {
    const service = envelopeOf(file)?.key === undefined ? undefined : await this.#service();
    if (!service) throw keyNeededError(file.name, file.attributes[s3EnvelopeAttribute]);
    return unwrapWithNamedKey(file, service).catch(rethrowAsUnavailable);
  };

  /** Like `client.put`, but encrypts with the console's own keys, and so also without TLS. */
  async put(client: QuorumFs, name: string, bytes: ByteSource, options: UploadOptions) {
    const { random, open } = this.#options;
    // A folder has no content to hide.
    if (!open || (name.endsWith("/") && options.size === 0)) return client.put(name, bytes, options);
    const wanted = this.#wantedFor(client, name, await storedEncryption(client, name, options));
    if (!wanted) return client.put(name, bytes, options);
    return this.withAcceptedKeys(async (keys) => {
      const plaintext = { bytes, size: options.size };
      const content = await encryptContent(plaintext, wanted, { keys, random }).catch(rethrowAsUnavailable);
      const attributes = () => ({ ...options.attributes, ...content.attributes() });
      return client.put(name, content.bytes, { ...options, ...content.putOptions, attributes });
    });
  }

  /** @throws QuorumError if {@link put} could not encrypt the file */
  async requireKeyFor(client: QuorumFs, name: string): Promise<void> {
    const { random } = this.#options;
    const wanted = this.#wantedFor(client, name);
    if (!wanted) return;
    const empty = { bytes: new Uint8Array(0), size: 0 };
    await this.withAcceptedKeys((keys) => encryptContent(empty, wanted, { keys, random }).catch(rethrowAsUnavailable));
  }

  async close(): Promise<void> {
    await this.#opened?.then((service) => service.close(), noop);
  }

  #wantedFor({ buckets }: QuorumFs, fileName: string, ofFile?: NamedEncryption): NamedEncryption | undefined {
    const { bucket } = parseFileName(fileName);
    return encryptionFor({
      encryption: buckets.known().find(({ name }) => name === bucket)?.encryption,
      areDisksEncrypted: buckets.areEncrypted(),
      encryptsByDefault: this.#options.encryptsByDefault || buckets.autoEncryption().isOn,
      ofFile,
    });
  }

  /** A key file that cannot be read must not stop the SuperNode, so each use tries again. */
  #service(): Promise<KeyService> | undefined {
    const { open, log } = this.#options;
    return (this.#opened ??= open?.().catch((cause: unknown) => {
      this.#opened = undefined;
      log.error("console.keys-not-read", { error: cause });
      throw new QuorumError({
        code: "unavailable",
        message: "the SuperNode cannot read its named keys; see its log",
        cause,
      });
    }));
  }

  async withAcceptedKeys<Result>(use: (keys: AcceptedKeys) => Promise<Result>): Promise<Result> {
    const { own, clock } = this.#options;
    const service = await this.#service();
    if (!service) {
      const message = "the bucket takes only encrypted content; give this server --kms-key-file or --kms-vault";
      throw new QuorumError({ code: "permission_denied", message });
    }
    using _held = own.acquire();
    const cluster = await own.client();
    // The connection gets a new client after an idle time.
    if (this.#accepted?.record.options.cluster !== cluster)
      this.#accepted = new AcceptedKeys(service, new KeyRecord({ cluster, clock }));
    return await use(this.#accepted);
  }
}

/** The page would take the key service's codes for a missing file, a failed condition, or a lack of rights. */
function rethrowAsUnavailable(cause: unknown): never {
  const { code, message } = QuorumError.from(cause);
  throw code === "corrupt" ? cause : new QuorumError({ code: "unavailable", message, cause });
}
