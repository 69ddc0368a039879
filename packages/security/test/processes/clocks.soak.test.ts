import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { systemRandom } from "@quorumfs/platform";
import { certificateFiles, newCertificateKeys } from "@quorumfs/security";
import { startCluster } from "@quorumfs/test-support";
import { Authority, authorityFiles } from "@quorumfs/test-support/supernode-internals";
import { certificateNameIn } from "../../src/certificates/key-pair.js";

// In CI, certificates.test.ts and guard.test.ts in the folder above check the renewal and the admission.
test("a DataNode replaces a certificate that was issued in the future, without a token", async () => {
  await using cluster = await startCluster({ kind: "secure", nodes: 1 });
  await cluster.stop(1);
  const futureMs = Date.now() + 730 * 86_400_000;
  const files = certificateFiles(join(cluster.directory, "node-1/tls"));
  const { chain, hosts } = await files.read();
  const stored = await authorityFiles(join(cluster.directory, "supernode/authority")).read();
  const authority = new Authority({ ...stored, clock: { wallMs: () => futureMs }, random: systemRandom() });
  const { privateKey, publicKey } = newCertificateKeys();
  const issued = await authority.issue({ ...certificateNameIn(chain), hosts, publicKey });
  await files.write({ ...issued, privateKey, hosts });

  await cluster.startNode(1);
  const client = await cluster.client(await cluster.login());
  await client.put("files/a", "content");
  // It may be the SuperNode's clock that is wrong, so the new certificate lasts as long as the old one.
  expect(Date.parse(new X509Certificate((await files.read()).chain).validTo)).toBeGreaterThan(futureMs);
});
