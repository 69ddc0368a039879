/** A real Kubernetes API server on loopback, with nothing else of Kubernetes. It issues tokens for service accounts. */
import { spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { localPorts, waitUntil } from "@quorumfs/test-support";
import { askRaw } from "@quorumfs/test-support/console-requests";

const host = "127.0.0.1";
/** The usual one, which has no address outside the cluster. */
const issuer = "https://kubernetes.default.svc.cluster.local";

export async function startKubernetes() {
  const directory = await temporaryDirectory("quorumfs-kubernetes-");
  const port = await localPorts(3);
  const etcdUrl = `http://${host}:${port + 1}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  await writeFile(join(directory.path, "accounts.key"), privateKey.export({ format: "pem", type: "pkcs1" }));
  await writeFile(join(directory.path, "tokens"), "test,admin,1,system:masters\n");
  const programs = Object.entries({
    etcd: [
      ...["--unsafe-no-fsync", `--listen-client-urls=${etcdUrl}`, `--advertise-client-urls=${etcdUrl}`],
      `--listen-peer-urls=http://${host}:${port + 2}`,
    ],
    "kube-apiserver": [
      ...[`--etcd-servers=${etcdUrl}`, "--watch-cache=false", "--cert-dir=.", "--token-auth-file=tokens"],
      ...[`--bind-address=${host}`, `--advertise-address=${host}`, `--secure-port=${port}`],
      ...["--endpoint-reconciler-type=none", `--service-account-issuer=${issuer}`],
      ...["--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key"],
    ],
  }).map(([name, args]) => spawn(name, args, { cwd: directory.path, stdio: "ignore" }));
  const ended = Promise.all(programs.map((program) => once(program, "exit")));
  const close = async () => {
    for (const program of programs) program.kill("SIGKILL");
    await ended;
    await directory.remove();
  };
  const ask = async (path: string, body?: object): Promise<string> => {
    const { status, text } = await askRaw(`https://${host}:${port}`, path, {
      ca: await readFile(join(directory.path, "apiserver.crt"), "utf8"),
      headers: { Authorization: "Bearer test", "Content-Type": "application/json" },
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    });
    if (status >= 300) throw new Error(`${path} answers ${status}: ${text}`);
    return text;
  };
  const namespace = "/api/v1/namespaces/default";
  try {
    await waitUntil("the API server has its namespace", () => ask(namespace).then(Boolean));
  } catch (thrown) {
    await close();
    throw thrown;
  }
  return {
    issuer,
    jwks: () => ask("/openid/v1/jwks"),
    /** Creates a service account. @returns a token, such as the kubelet puts into its pods */
    tokenOfNewAccount: async (name: string, audience: string): Promise<string> => {
      await ask(`${namespace}/serviceaccounts`, { metadata: { name } });
      const answer = await ask(`${namespace}/serviceaccounts/${name}/token`, { spec: { audiences: [audience] } });
      return JSON.parse(answer).status.token;
    },
    [Symbol.asyncDispose]: close,
  };
}
