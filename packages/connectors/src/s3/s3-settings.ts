/** Finds an S3 store and its credentials in the environment variables that the AWS tools read. */
import { invalidArgument } from "@quorumfs/core";
import { proxyFor } from "@quorumfs/platform";

type Environment = Readonly<Record<string, string | undefined>>;

export interface S3Store {
  readonly endpoint: URL;
  readonly region: string;
  readonly proxy?: URL | undefined;
}

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** @param flags `--s3-endpoint` and `--s3-region`, which take precedence @throws QuorumError `invalid_argument` */
export function s3StoreOf(
  environment: Environment,
  flags: { readonly endpoint: string | undefined; readonly region: string | undefined },
): S3Store {
  const { AWS_REGION, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = environment;
  const region = flags.region ?? (AWS_REGION || AWS_DEFAULT_REGION || "us-east-1");
  // No default: a forgotten flag must not send the files to a public cloud.
  const url = flags.endpoint ?? (AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || "");
  if (/^https?:\/\/[^/@?#]+\/?$/.test(url) && URL.canParse(url))
    return { endpoint: new URL(url), region, proxy: proxyFor(new URL(url), environment) };
  throw invalidArgument(
    `set --s3-endpoint or AWS_ENDPOINT_URL to the URL of the store, without a path: for example https://s3.${region}.amazonaws.com`,
  );
}

/** @throws QuorumError `invalid_argument` */
export function s3CredentialsOf({
  AWS_ACCESS_KEY_ID: accessKeyId,
  AWS_SECRET_ACCESS_KEY: secretAccessKey,
  AWS_SESSION_TOKEN: sessionToken,
}: Environment): S3Credentials {
  if (!accessKeyId || !secretAccessKey)
    throw invalidArgument("an S3 store needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
}
