/**
 * Signature Version 4 signs with a daily key derived from the secret. A node that only verifies signatures therefore
 * needs just the keys for a few days, which soon become useless if stolen.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { AccessCredential } from "@quorumfs/core";
import { dayText } from "../adapters/day-text.js";

const dayMs = 24 * 60 * 60 * 1000;

/** Days since 1970, UTC. */
export function dayOf(wallMs: number): number {
  return Math.floor(wallMs / dayMs);
}

export function dayKeyOf(secretKey: string, day: number): Uint8Array {
  return createHmac("sha256", `AWS4${secretKey}`).update(dayText(day)).digest();
}

/** Compares the keys of any one day that this process holds, so the answer depends on no clock. */
export function hasSecret(credential: AccessCredential, secretKey: string): boolean {
  const [day = 0] = credential.dayKeys?.keys() ?? [];
  if (!credential.dayKeys && credential.secretKey === "") return false;
  const key = signingKeyFor(credential, day);
  return key !== undefined && timingSafeEqual(key, dayKeyOf(secretKey, day));
}

/** The signing key for a day; undefined if this process was not given it. */
export function signingKeyFor(credential: AccessCredential, day: number): Uint8Array | undefined {
  return credential.dayKeys ? credential.dayKeys.get(day) : dayKeyOf(credential.secretKey, day);
}
