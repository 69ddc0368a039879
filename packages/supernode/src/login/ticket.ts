/**
 * What a login must remember between two calls is encrypted and left with the caller, so any SuperNode can continue it.
 * The key comes from the role's secret, so revoking the role ends all of its logins.
 */
import { createCipheriv, createDecipheriv, createHmac } from "node:crypto";
import type { AccessCredential, Random } from "@quorumfs/core";
import type { SessionTerms } from "@quorumfs/security";

export type Ticket =
  | {
      readonly kind: "browser";
      readonly untilMs: number;
      readonly redirectUri: string;
      readonly verifier: string;
      readonly state: string;
      readonly nonce: string;
    }
  | { readonly kind: "device"; readonly untilMs: number; readonly deviceCode: string }
  | {
      readonly kind: "renewal";
      readonly refreshToken: string;
      readonly subject: string;
      readonly first: NonNullable<SessionTerms["first"]>;
    };

const nonceBytes = 12;
const tagBytes = 16;

export function sealTicket(ticket: Ticket, role: AccessCredential, random: Random): string {
  const nonce = random.bytes(nonceBytes);
  const cipher = createCipheriv("aes-256-gcm", keyOf(role), nonce);
  const content = Buffer.concat([cipher.update(JSON.stringify(ticket)), cipher.final()]);
  return `${role.accessKey}:${Buffer.concat([nonce, cipher.getAuthTag(), content]).toString("base64url")}`;
}

/** @returns undefined if it is not genuine, or its role is no longer valid */
export function openTicket(
  text: string,
  roleWith: (accessKey: string) => AccessCredential | undefined,
): { readonly ticket: Ticket; readonly role: AccessCredential } | undefined {
  const [accessKey = "", sealed = ""] = text.split(":");
  const role = roleWith(accessKey);
  if (!role?.identity?.trust?.login) return undefined;
  try {
    const bytes = Buffer.from(sealed, "base64url");
    const decipher = createDecipheriv("aes-256-gcm", keyOf(role), bytes.subarray(0, nonceBytes), {
      authTagLength: tagBytes,
    });
    decipher.setAuthTag(bytes.subarray(nonceBytes, nonceBytes + tagBytes));
    const content = Buffer.concat([decipher.update(bytes.subarray(nonceBytes + tagBytes)), decipher.final()]);
    return { ticket: JSON.parse(content.toString()) as Ticket, role };
  } catch {
    return undefined;
  }
}

/** A ticket holds one provider's tokens, which must not go to the next provider of the same role. */
function keyOf({ secretKey, identity }: AccessCredential): Buffer {
  const purpose = `quorumfs-ticket\n${identity?.trust?.issuer}\n${identity?.trust?.audience}`;
  return createHmac("sha256", secretKey).update(purpose).digest();
}
