/** Derives the administrator's key as `ClusterSecret` does, so that the secret itself never leaves the browser. */
import type { KeyLoginRequest } from "../../src/api/index.js";

/** Needs a secure context. */
export async function keyOfSecret(secret: string): Promise<KeyLoginRequest> {
  const bytesOf = (text: string) => new TextEncoder().encode(text);
  const key = await crypto.subtle.importKey("raw", bytesOf(secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const sign = async (purpose: string): Promise<string> => {
    const signature = new Uint8Array(await crypto.subtle.sign("HMAC", key, bytesOf(JSON.stringify([purpose]))));
    return Array.from(signature, (byte) => byte.toString(16).padStart(2, "0")).join("");
  };
  return {
    accessKey: `QFS${(await sign("access key")).slice(0, 17).toUpperCase()}`,
    secretKey: (await sign("secret key")).slice(0, 40),
  };
}
