import { get, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { isRecord, QuorumError } from "@quorumfs/core";

/** A gateway answers within a second, unless its machine is very busy. */
const timeoutMs = 8000;

/** Why a gateway cannot serve. Its health checks send this as JSON. */
export interface GatewayFault {
  /** `locked_out`: the cluster refuses its certificate or key. */
  readonly code: string;
  readonly reason: string;
}

/**
 * Asks a gateway on this machine whether it is of use. It uses the port of the S3 clients, so the answer also
 * covers the listener and the threads. Never rejects.
 *
 * @returns undefined if it is
 */
export async function askGateway(listener: {
  readonly host: string;
  readonly port: number;
}): Promise<GatewayFault | undefined> {
  const host = listener.host === "0.0.0.0" || listener.host === "::" ? "127.0.0.1" : listener.host;
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get({ host, port: listener.port, path: "/minio/health/ready", agent: false, signal }, resolve).on(
        "error",
        reject,
      );
    });
    if (response.statusCode === 200) return void response.resume();
    const body = await json(response);
    const { code, reason } = isRecord(body) ? body : {};
    return { code: String(code), reason: String(reason) };
  } catch (thrown) {
    const why = signal.aborted ? `within ${timeoutMs / 1000} s` : `(${QuorumError.from(thrown).message})`;
    return { code: "no_answer", reason: `it does not answer ${why}` };
  }
}
