/** A real OpenID Connect provider on loopback. Its login page takes any password for the people that it knows. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { SignJWT } from "jose";
import Provider from "oidc-provider";

export const client = { audience: "quorumfs", clientSecret: "the secret of the client" };

function newKey() {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  return { privateKey, kid: randomUUID() };
}

/**
 * @param redirectUris where it may send browsers back to
 * @param quirks `issuerEnd` is added to the issuer's address; `middleware` can change requests and answers, as in Koa
 */
export async function startProvider(redirectUris: string[] = [], { issuerEnd = "", middleware = undefined } = {}) {
  /** The claims of each person, by subject. */
  const people = new Map<string, object>();
  let key = newKey();
  let handle;
  let isDown = false;
  const server = createServer((request, response) => (isDown ? response.destroy() : handle(request, response)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const issuer = `http://127.0.0.1:${(server.address() as { port: number }).port}`;
  const configure = () => {
    const grants = ["authorization_code", "refresh_token", "urn:ietf:params:oauth:grant-type:device_code"];
    const provider = new Provider(issuer + issuerEnd, {
      clients: [
        {
          client_id: client.audience,
          client_secret: client.clientSecret,
          grant_types: grants,
          redirect_uris: ["http://127.0.0.1/callback", ...redirectUris],
        },
      ],
      jwks: { keys: [{ ...key.privateKey.export({ format: "jwk" }), kid: key.kid }] },
      cookies: { keys: ["for tests"] },
      claims: { email: ["email", "email_verified"], profile: ["preferred_username"], groups: ["groups"] },
      features: { deviceFlow: { enabled: true } },
      issueRefreshToken: () => true,
      rotateRefreshToken: true,
      expiresWithSession: () => false,
      ttl: Object.fromEntries(
        ["AccessToken", "DeviceCode", "Grant", "IdToken", "Interaction", "RefreshToken", "Session"].map((kind) => [
          kind,
          3600,
        ]),
      ),
      findAccount: (_, sub) =>
        people.has(sub) ? { accountId: sub, claims: () => ({ sub, ...people.get(sub) }) } : undefined,
    });
    if (middleware) provider.use(middleware);
    handle = provider.callback();
  };
  configure();
  return {
    issuer,
    people,
    /** A token as the provider would sign it. */
    token: (claims, header = {}) =>
      new SignJWT({
        iss: issuer + issuerEnd,
        aud: client.audience,
        exp: Math.floor(Date.now() / 1000) + 600,
        ...claims,
      })
        .setProtectedHeader({ alg: "RS256", kid: key.kid, ...header })
        .sign(key.privateKey),
    rotateKeys: () => {
      key = newKey();
      configure();
    },
    setDown: (down: boolean) => void (isDown = down),
    /** Submits the provider's forms as a browser would. @returns the address outside the provider that it leads to */
    logIn: (url: string, subject: string) => walk(new URL(url), { issuer, subject }),
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      await once(server.close(), "close");
    },
  };
}

async function walk(start: URL, { issuer, subject }): Promise<URL | undefined> {
  const cookies = new Map<string, string>();
  let url = start;
  let body: URLSearchParams | undefined;
  for (let step = 0; step < 20; step += 1) {
    const headers = { cookie: [...cookies.values()].join("; ") };
    const response = await fetch(url, { redirect: "manual", headers, ...(body && { method: "POST", body }) });
    for (const line of response.headers.getSetCookie()) cookies.set(line.split("=")[0], line.split(";")[0]);
    const page = await response.text();
    const next = response.headers.get("location") ?? /<form[^>]* action="([^"]+)"/.exec(page)?.[1];
    if (next === undefined) {
      if (response.ok) return undefined;
      throw new Error(`the provider answers ${response.status}: ${page.slice(-600)}`);
    }
    url = new URL(next, url);
    if (url.origin !== issuer) return url;
    const hidden = [...page.matchAll(/<input type="hidden" name="([^"]+)" value="([^"]*)"/g)].map(([, name, value]) => [
      name,
      value,
    ]);
    const typed = page.includes('name="password"')
      ? [
          ["login", subject],
          ["password", "any"],
        ]
      : [];
    body = response.ok ? new URLSearchParams([...hidden, ...typed]) : undefined;
  }
  throw new Error("the provider's pages do not end");
}
