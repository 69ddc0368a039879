/** Where named keys come from. */

/** Shows as `(secret)` in JSON. */
interface Hidden {
  reveal(): string;
}

/** A file is read again while the process runs. */
export type SecretSource = { readonly file: string } | { readonly text: Hidden };

export type KmsSettings =
  | {
      readonly kind: "local";
      /** Lines of `NAME:KEY`. */
      readonly keys: SecretSource;
      /** Default: the name in the first line, at the start. */
      readonly defaultKeyName?: string | undefined;
    }
  | {
      readonly kind: "vault";
      /** Of the transit engine, such as `https://vault:8200/v1/transit`. */
      readonly url: string;
      readonly token: SecretSource;
      readonly caFile?: string | undefined;
      readonly timeoutMs: number;
      readonly defaultKeyName: string;
    };
