import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, formatLogin, logIn, type Login, type QuorumFs } from "@quorumfs/client";
import { localPorts, Program } from "@quorumfs/test-support";
import { background, binaryScript } from "./clone.js";
import { type Place, quorumfs } from "./command-line.js";
import { root } from "./make-machine-store.js";
import { redirectingEnvironment } from "./redirect-ports.cjs";

/** Each site has stored this address for the other. */
export const peerEndpoint = "127.0.0.1:1";
const defaultRoot = { accessKey: "minioadmin", secretKey: "minioadmin" };
const s3PortOffset = 181;
const portsPerSite = s3PortOffset + 1;

/** One of two single machines with TLS. Both have the named keys in `kms.keys`, and `backup` encrypts its disk. */
export class Site {
  readonly name: "main" | "backup";
  readonly s3Address: string;
  readonly loginFile: string;
  server: Program;
  login: Login;
  client: QuorumFs;
  readonly #directory: string;
  readonly #port: number;
  readonly #peerPort: number;
  readonly #disks: number;

  private constructor(name: Site["name"], { directory, port, peerPort, disks = 1 }) {
    this.name = name;
    this.s3Address = `127.0.0.1:${port + s3PortOffset}`;
    this.loginFile = join(directory, `${name}-login.json`);
    this.#directory = directory;
    this.#port = port;
    this.#peerPort = peerPort;
    this.#disks = disks;
  }

  /** Starts neither of them. */
  static async pairIn(directory: string, { mainDisks = 1 } = {}): Promise<readonly [Site, Site]> {
    const first = await localPorts(2 * portsPerSite);
    const second = first + portsPerSite;
    return [
      new Site("main", { directory, port: first, peerPort: second, disks: mainDisks }),
      new Site("backup", { directory, port: second, peerPort: first }),
    ];
  }

  /**
   * Does not wait for the server.
   *
   * @param options.clone a built release. Default: today's code
   * @param options.hasDefaultRoot leaves MinIO's variables for the root user unset
   */
  launch({ clone = undefined, flags = [], hasDefaultRoot = false } = {}): void {
    const home = join(this.#directory, this.name);
    const drives = this.#disks === 1 ? [home] : [`${home}-disk{1...${this.#disks}}`, `--data-dir=${home}`];
    const args = ["server", ...drives, `--address=${this.s3Address}`, `--port=${this.#port}`];
    args.push("--kms-key-file=kms.keys", "--minio-metrics=public", ...flags);
    if (this.name === "backup") args.push("--encrypt-with=node.key");
    const environment = {
      ...background,
      ...redirectingEnvironment(this.#peerPort - 1),
      ...(!hasDefaultRoot && { MINIO_ROOT_USER: root.accessKey, MINIO_ROOT_PASSWORD: root.secretKey }),
    };
    this.server = new Program(binaryScript("quorumfs-server", clone), args, environment, this.#directory);
  }

  /** Takes the options of {@link launch}. */
  async start(options: Parameters<Site["launch"]>[0] = {}): Promise<void> {
    this.launch(options);
    await this.server.said(/^ready .*\n/m);
    this.login = await logIn(this.server.address, options.hasDefaultRoot ? defaultRoot : root);
    writeFileSync(this.loginFile, formatLogin(this.login), { mode: 0o600 });
    this.client = await connect({ endpoints: this.login.endpoints, login: this.login, timeoutMs: 60_000 });
  }

  /** For command lines that go to this site. */
  get place(): Place {
    const environment = { QUORUMFS_ENDPOINT: this.server.address, QUORUMFS_LOGIN: this.loginFile };
    return { directory: this.#directory, environment: { ...environment, QUORUMFS_TIMEOUT: "5m" } };
  }

  /** Runs a command that must succeed. */
  async quorumfs(line: string): Promise<void> {
    await quorumfs(line, this.place);
  }

  async stop(): Promise<void> {
    await this.client?.close();
    await this.server?.stop();
  }
}
