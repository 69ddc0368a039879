/** Logins through an identity provider, which give a session of a role instead of a key. */
import { type Channel, type Network, parseEndpoint, silentLog } from "@quorumfs/core";
import { IdentityServiceService, type SessionCredentials } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { knownAuthority, type Login, type LoginSession, withSuperNode } from "@quorumfs/security";
import { holdProcess } from "./adapters/hold-process.js";
import { required } from "./model/required.js";

/** The SuperNode makes up to three calls to the provider, of five seconds each. */
const call = { timeoutMs: 20_000 };

export interface SignOnOptions {
  /** `host:port` of SuperNodes. */
  readonly endpoints: readonly string[];
  /** PEM: the cluster's authority. Whoever can pose as the cluster gets the session, so it must come from a safe place. */
  readonly authority: string;
  /** Default: one without a client certificate. */
  readonly network?: Network | undefined;
}

export interface BegunLogin {
  readonly role: string;
  /** Valid for ten minutes. Keep it secret. */
  readonly ticket: string;
  /** The page that the person must open. */
  readonly url: string;
  /** For the device flow: what the person enters or confirms there, and how long to pause between calls of `finish`. */
  readonly userCode: string;
  readonly intervalMs: number;
}

/**
 * None of these calls needs a key.
 *
 * @throws QuorumError `permission_denied` if the provider or the role refuses; `unavailable` if no SuperNode answers, or
 * the provider does not
 */
export interface SignOn {
  /** The roles that people can log in with. */
  roles(): Promise<readonly string[]>;
  /** @param redirectUri where the provider sends the browser back to. Without it, the login uses the device flow */
  begin(role: string, redirectUri?: string): Promise<BegunLogin>;
  /**
   * `connect` renews the resulting login by itself, if the provider has given a refresh token.
   *
   * @param callbackQuery the query with which the browser has come back
   * @returns in the device flow, `pending` or `slow down` until the person has finished
   */
  finish(begun: Pick<BegunLogin, "role" | "ticket">, callbackQuery?: string): Promise<Login | "pending" | "slow down">;
  /** @param token from the role's issuer, such as that of a Kubernetes service account or of a CI job */
  exchange(role: string, token: string): Promise<Login>;
}

export function signOn({ endpoints, authority, network }: SignOnOptions): SignOn {
  const service = IdentityServiceService;
  const target = {
    address: endpoints.map(parseEndpoint).join(","),
    network: network ?? grpcNetwork({ log: silentLog, tls: knownAuthority(authority) }),
  };
  const ask = <Answer>(work: (channel: Channel) => Promise<Answer>) =>
    withSuperNode(target, work).finally(holdProcess());
  const loginOf = (role: string, { clusterId, person, expiresAtMs, ticket, ...key }: SessionCredentials): Login => {
    const session: LoginSession = { role, person, expiresAtMs, ticket: ticket || undefined };
    return { endpoints, clusterId, authority, key, session };
  };
  return {
    roles: async () => (await ask((channel) => channel.unary(service.listLoginRoles, {}, call))).roles,
    begin: async (role, redirectUri = "") => ({
      role,
      ...(await ask((channel) => channel.unary(service.beginLogin, { role, redirectUri }, call))),
    }),
    async finish({ role, ticket }, callbackQuery = "") {
      const { session, slowDown } = await ask((channel) =>
        channel.unary(service.finishLogin, { ticket, callbackQuery }, call),
      );
      return session ? loginOf(role, session) : slowDown ? "slow down" : "pending";
    },
    async exchange(role, token) {
      const { session } = await ask((channel) => channel.unary(service.exchangeToken, { role, token }, call));
      return loginOf(role, required(session, "session"));
    },
  };
}
