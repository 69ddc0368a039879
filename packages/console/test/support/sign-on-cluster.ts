import { startCluster } from "@quorumfs/test-support";
import { client, startProvider } from "@quorumfs/test-support/identity-provider";

/** A cluster whose role `company` gives each member of `/employees` a folder in the bucket `home`. */
export async function startSignOnCluster(superNodeArgs: readonly string[] = []) {
  const cluster = await startCluster({ kind: "secure", nodes: 1, console: true, superNodeArgs });
  const secureUrl = cluster.consoleUrl.replace("http:", "https:");
  // For a browser, this is another site than the provider's 127.0.0.1.
  const site = secureUrl.replace("127.0.0.1", "localhost");
  const provider = await startProvider(
    [cluster.consoleUrl, secureUrl, site].map((origin) => `${origin}/login/callback`),
  );
  const close = async (): Promise<void> => {
    await provider[Symbol.asyncDispose]();
    await cluster.close();
  };
  const Condition = { StringLike: { "s3:prefix": "${jwt:sub}/*" } };
  const Statement = [
    { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::home/${jwt:sub}/*" },
    { Effect: "Allow", Action: "s3:ListBucket", Resource: "arn:aws:s3:::home", Condition },
  ];
  const trust = { issuer: provider.issuer, ...client, login: true, groupByClaim: { "/employees": "staff" } };
  try {
    await cluster.admin.buckets.create("home", { audit: "all" });
    await cluster.admin.access.setPolicy("own-folder", JSON.stringify({ Statement }));
    await cluster.admin.access.setGroup("staff", { policies: ["own-folder"] });
    await cluster.admin.keys.create("company", { trust });
  } catch (error) {
    await close();
    throw error;
  }
  return Object.assign(cluster, { secureUrl, site, provider, trust, [Symbol.asyncDispose]: close });
}
