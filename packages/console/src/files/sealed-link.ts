/**
 * A share link that the console serves itself. It is stored nowhere: it holds the file's name and the login of whoever
 * made it, encrypted, so that only a console of this cluster can read or change them.
 */
import type { KeyPair, Random } from "@quorumfs/core";
import { seal, unseal } from "../server/seal.js";

export interface SealedLink extends KeyPair {
  /** The name of the access key. */
  readonly key: string;
  readonly bucket: string;
  readonly path: string;
  readonly method: "GET" | "PUT";
  readonly expiresAtMs: number;
}

export function sealLink(link: SealedLink, linkKey: Uint8Array, random: Random): string {
  return seal(link, linkKey, random);
}

/** @returns undefined unless {@link sealLink} has made the text with this key */
export function unsealLink(text: string, linkKey: Uint8Array): SealedLink | undefined {
  return unseal(text, linkKey) as SealedLink | undefined;
}
