import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { binaryScript, temporaryDirectory } from "@quorumfs/local-cluster";
import { waitUntil } from "../wait-until.js";
import { binary } from "../processes/built.js";
import { Program } from "../processes/program.js";

/** A SuperNode and a DataNode as real processes, with TLS. */
export interface ConsoleCluster extends AsyncDisposable {
  /** `http://127.0.0.1:PORT` of the console, which serves `https` there, too. */
  readonly url: string;
  /** `host:port` of the SuperNode. */
  readonly endpoint: string;
  readonly metricsUrl: string;
  /** PEM */
  readonly authority: string;
  readonly directory: string;
  readonly superNode: Program;
  readonly admin: QuorumFs;
  readonly adminKey: KeyPair;
  keyFor(name: string, ...allow: string[]): Promise<KeyPair>;
  /** The gateway is closed with the cluster. */
  startGateway(): Promise<Program>;
}

/**
 * @param disks the names of the disks of the one machine. Default: it has only its data directory.
 * @param variables for the SuperNode
 */
export async function startSecureCluster(
  superNodeArgs: readonly string[] = [],
  disks: readonly string[] = [],
  variables: Readonly<Record<string, string>> = {},
): Promise<ConsoleCluster> {
  const directory = await temporaryDirectory("quorumfs-console-");
  const home = (name: string) => ["--data-dir", join(directory.path, name), "--log-dir", join(directory.path, "logs")];
  const superNode = new Program(
    binary("supernode"),
    [
      ...(superNodeArgs.includes("--port") ? [] : ["--port", "0", "--console-port", "0"]),
      ...["--tls", "required", "--replicas", "1"],
      ...home("supernode"),
      ...superNodeArgs,
    ],
    variables,
  );
  const parts: AsyncDisposable[] = [superNode];
  const close = async (): Promise<void> => {
    for (const part of parts.toReversed()) await part[Symbol.asyncDispose]();
    await directory.remove();
  };
  try {
    await superNode.said(/^ready /m);
    const token = wordAfter(superNode, "join");
    const address = wordAfter(superNode, "ready");
    const paths = disks.map((name) => join(directory.path, name));
    // The file `join` lets a DataNode use a directory that is not a mount point.
    await Promise.all(paths.map((path) => mkdir(path).then(() => writeFile(join(path, "join"), ""))));
    const dataNode = new Program(binary("datanode"), [
      ...["--join", token, "--supernode", address, "--port", "0", "--metrics-port", "0"],
      ...home("datanode"),
      ...(paths.length > 0 ? ["--disks", paths.join(), "--machine", "rack-1"] : []),
    ]);
    parts.push(dataNode);
    await dataNode.said(/^ready /m);
    const login: Login = parseLogin(await readFile(wordAfter(superNode, "login"), "utf8"), "the file");
    const admin = await connect({ endpoints: [address], login, timeoutMs: 60_000 });
    parts.push(admin);
    const condition = async () => (await admin.status()).ready;
    await waitUntil("the cluster was ready", condition);
    const { accessKey = "", secretKey = "" } = login.key ?? {};
    return {
      url: wordAfter(superNode, "console"),
      endpoint: address,
      metricsUrl: /url=(\S+)\/metrics/.exec(dataNode.stderr)?.[1] ?? "",
      authority: login.authority,
      directory: directory.path,
      superNode,
      admin,
      adminKey: { accessKey, secretKey },
      keyFor: async (name, ...allow) => {
        const created = await admin.keys.create(name, { allow });
        return { accessKey: created.accessKey, secretKey: created.secretKey };
      },
      startGateway: async () => {
        const gateway = new Program(binaryScript("s3"), [
          ...["--join", token.replace(/(@.*)?$/, `@${address}`), "--port", "0", "--metrics-port", "off"],
          ...home("gateway"),
        ]);
        parts.push(gateway);
        await gateway.said(/^ready /m);
        return gateway;
      },
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

function wordAfter({ stdout }: Program, word: string): string {
  const found = new RegExp(`^${word} +(\\S+)$`, "m").exec(stdout)?.[1];
  if (found === undefined) throw new Error(`the SuperNode has not said ${word}:\n${stdout}`);
  return found;
}
