import type { AccessRule } from "@quorumfs/core";

/** The caller, and what it may do. */
export interface Identity {
  /** The access key's name, or `anonymous`. */
  readonly name: string;
  /** The access key id that signed the request; undefined for an anonymous caller. */
  readonly accessKey: string | undefined;
  readonly rules: readonly AccessRule[];
}
