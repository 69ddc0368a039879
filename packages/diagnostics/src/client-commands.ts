/** The shell commands with which S3 clients reach a gateway. Each set ends by listing the buckets. */

/** The usual name of the file with the certificate of the cluster's authority. */
export const authorityFileName = "quorumfs-authority.pem";

/**
 * The commands take the access key from `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. None sets `AWS_CA_BUNDLE`,
 * because some versions of rclone refuse to start with it.
 *
 * @param authorityFile quoted for the shell; undefined if the cluster has no authority
 */
export function clientCommands({
  url,
  authorityFile,
}: {
  readonly url: string;
  readonly authorityFile: string | undefined;
}): Readonly<Record<"aws" | "rclone" | "mc", string>> {
  // A gateway reports its URL itself, and a shell gives the brackets of an IPv6 address a meaning.
  const endpoint = /^[\w:/.-]+$/.test(url) ? url : `'${url.replaceAll("'", "%27")}'`;
  const trust = (text: string): string => (authorityFile !== undefined && url.startsWith("https:") ? text : "");
  return {
    aws: `aws --endpoint-url ${endpoint}${trust(` --ca-bundle ${authorityFile}`)} s3 ls`,
    rclone:
      `rclone config create quorumfs s3 provider=Other region=us-east-1 no_check_bucket=true \\\n  endpoint=${endpoint} \\\n` +
      `  access_key_id="$AWS_ACCESS_KEY_ID" \\\n  secret_access_key="$AWS_SECRET_ACCESS_KEY"\n` +
      `rclone${trust(` --ca-cert ${authorityFile}`)} lsd quorumfs:`,
    mc:
      trust(`mkdir -p ~/.mc/certs/CAs\ncp ${authorityFile} ~/.mc/certs/CAs/\n`) +
      `mc alias set quorumfs ${endpoint} \\\n  "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"\nmc ls quorumfs`,
  };
}
