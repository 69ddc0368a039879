/** Everything a client needs to connect to a cluster. `quorumfs login` and the SuperNode write it as JSON. */
import { invalidArgument, type OwnCertificate, parseEndpoint, type SigningKey } from "@quorumfs/core";

export interface Login {
  /** HOST:PORT of SuperNodes. */
  readonly endpoints: readonly string[];
  readonly clusterId: string;
  /** PEM: the authority that issues the certificates of the cluster's servers. */
  readonly authority: string;
  /** An access key or a session, or a client certificate with the rights of a key. */
  readonly key?: SigningKey | undefined;
  readonly certificate?: OwnCertificate | undefined;
  /** Set if `key` is a session of a role. */
  readonly session?: LoginSession | undefined;
  /** The default of `forwardedFor` in `connect`, for a process that is started on behalf of somebody elsewhere. */
  readonly forwardedFor?: string | undefined;
}

export interface LoginSession {
  readonly role: string;
  readonly person: string;
  readonly expiresAtMs: number;
  /** Gives the next session, as long as the provider knows the person. */
  readonly ticket?: string | undefined;
  /** A file in which Kubernetes or a CI system keeps a fresh token, which gives the next session. */
  readonly tokenFile?: string | undefined;
}

export function formatLogin({
  endpoints,
  clusterId,
  authority,
  key,
  certificate,
  session,
  forwardedFor,
}: Login): string {
  const fields = { endpoints, clusterId, authority, ...key, ...certificate, ...session, forwardedFor };
  return `${JSON.stringify(fields, undefined, 2)}\n`;
}

/**
 * @param source where the text is from, for messages
 * @throws QuorumError `invalid_argument`, without secrets
 */
export function parseLogin(text: string, source: string): Login {
  const fields = new Map<string, unknown>(Object.entries(parseObject(text, source)));
  const optionalField = (name: string): string | undefined => {
    const value = fields.get(name);
    return typeof value === "string" && value !== "" ? value : undefined;
  };
  const requiredField = (name: string): string => {
    const value = optionalField(name);
    if (value === undefined) throw invalidLogin(source, `${name} is missing`);
    return value;
  };
  const endpoints = fields.get("endpoints");
  if (!Array.isArray(endpoints) || endpoints.length === 0) throw invalidLogin(source, "endpoints is missing");
  return {
    endpoints: endpoints.map((endpoint) => parseEndpoint(String(endpoint))),
    clusterId: requiredField("clusterId"),
    authority: requiredField("authority"),
    key:
      optionalField("accessKey") === undefined
        ? undefined
        : {
            accessKey: requiredField("accessKey"),
            secretKey: requiredField("secretKey"),
            ...(fields.has("sessionToken") && { sessionToken: requiredField("sessionToken") }),
          },
    ...(fields.has("role") && {
      session: {
        role: requiredField("role"),
        person: requiredField("person"),
        expiresAtMs: Number(fields.get("expiresAtMs")) || 0,
        ticket: optionalField("ticket"),
        tokenFile: optionalField("tokenFile"),
      },
    }),
    ...(fields.has("forwardedFor") && { forwardedFor: requiredField("forwardedFor") }),
    certificate:
      optionalField("chain") === undefined
        ? undefined
        : { chain: requiredField("chain"), privateKey: requiredField("privateKey") },
  };
}

function parseObject(text: string, source: string): object {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null) return value;
  } catch {
    // The parser's error message would quote the text, which contains secrets.
  }
  throw invalidLogin(source, "it is not JSON");
}

function invalidLogin(source: string, reason: string): Error {
  return invalidArgument(`the login in ${source} cannot be used: ${reason}; log in again with \`quorumfs login\``);
}
