import { invalidArgument } from "@quorumfs/core";

/**
 * Checks the URL under which clients reach an S3 gateway, and removes a final slash.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseGatewayUrl(text: string): string {
  const url = /^https?:\/\/[^/?#@\\]+\/?$/i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (url) return url.origin;
  throw invalidArgument(
    `${JSON.stringify(text.slice(0, 80))} is not a gateway's URL; write it like https://s3.example.com, without a path`,
  );
}
