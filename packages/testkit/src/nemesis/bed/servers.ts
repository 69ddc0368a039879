/** The machines of a run with `--servers`. Each is one `quorumfs-server`, on its own range of ports. */
import { join } from "node:path";
import { type Login, logIn } from "@quorumfs/client";
import type { Random } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { ClusterSecret } from "@quorumfs/security";
import { writeSecret } from "../adapters/node-files.js";

export const host = "127.0.0.1";

/** A server's ports, counted from its `--port`. The one for S3 is our choice, and follows those that it takes itself. */
const offsets = { supernode: 0, datanode: 1, readyz: 90, s3: 181 } as const;

export function serverAddress(port: number, service: keyof typeof offsets): string {
  return `${host}:${port + offsets[service]}`;
}

/** The first port of each of `count` machines. */
export async function serverPorts(count: number, random: Random): Promise<readonly number[]> {
  const portsEach = offsets.s3 + 1;
  const first = await freePorts({ host, count: count * portsEach, random });
  return Array.from({ length: count }, (_, index) => first + index * portsEach);
}

export class Servers {
  /** The first port of each machine. */
  readonly ports: readonly number[];
  readonly secretFile: string;

  private constructor(ports: readonly number[], secretFile: string) {
    this.ports = ports;
    this.secretFile = secretFile;
  }

  static async plan(count: number, { dataDir, random }: { dataDir: string; random: Random }): Promise<Servers> {
    const secretFile = join(dataDir, "keys", "secret");
    await writeSecret(secretFile);
    return new Servers(await serverPorts(count, random), secretFile);
  }

  /** The flags of the machine at this port, or of a clone there. */
  argsFor(port: number): readonly string[] {
    const peers = this.ports.map((first) => serverAddress(first, "supernode"));
    return [
      ...["--secret-file", this.secretFile, "--s3-port", String(port + offsets.s3)],
      ...(peers.length > 1 ? ["--peers", peers.join(",")] : []),
    ];
  }

  logIn(endpoint: string): Promise<Login> {
    return logIn(endpoint, ClusterSecret.read(this.secretFile).key);
  }
}
