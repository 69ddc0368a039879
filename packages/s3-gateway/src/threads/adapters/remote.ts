/** Calls between two threads. Arguments and results are copied, a socket moves, and an error keeps its code. */
import { Socket } from "node:net";
import type { MessagePort, Transferable, Worker } from "node:worker_threads";
import { noop, QuorumError } from "@quorumfs/core";

type Functions<Api> = { readonly [Name in keyof Api]: (...args: never[]) => unknown };

export interface PackedError extends Pick<QuorumError, "code" | "message" | "details" | "stack"> {
  readonly cause: PackedError | undefined;
}

type Message =
  | { readonly kind: "call"; readonly id: number; readonly name: string; readonly args: unknown[] }
  | { readonly kind: "result"; readonly id: number; readonly value: unknown }
  | { readonly kind: "error"; readonly id: number; readonly error: PackedError };

/** A port queues without limit, and the other thread may wait for a disk. This is more than all connections need. */
const callsMax = 32_768;

export class Remote<Own extends Functions<Own>, Other extends Functions<Other>> {
  readonly #port: MessagePort | Worker;
  readonly #own: Own;
  readonly #calls = new Map<number, { resolve(value: unknown): void; reject(error: QuorumError): void }>();
  #lastId = 0;
  #failure: QuorumError | undefined;

  /** @param own what the other thread may call */
  constructor(port: MessagePort | Worker, own: Own) {
    this.#port = port;
    this.#own = own;
    port.on("message", (message: Message) => void this.#receive(message));
  }

  call<Name extends keyof Other>(
    name: Name,
    ...args: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    return new Promise((resolve, reject) => {
      if (this.#failure) throw this.#failure;
      if (this.#calls.size >= callsMax)
        throw new QuorumError({ code: "resource_exhausted", message: "another thread of the gateway is behind" });
      const id = (this.#lastId += 1);
      const sockets: Transferable[] = args.filter((arg: unknown) => arg instanceof Socket);
      this.#port.postMessage({ kind: "call", id, name, args }, sockets);
      this.#calls.set(id, { resolve, reject });
    });
  }

  /** A call whose outcome does not matter. */
  tell<Name extends keyof Other>(name: Name, ...args: Parameters<Other[Name]>): void {
    this.call(name, ...args).catch(noop);
  }

  /** Fails all calls, present and future. */
  close(failure: QuorumError): void {
    this.#failure = failure;
    for (const call of this.#calls.values()) call.reject(failure);
    this.#calls.clear();
  }

  async #receive(message: Message): Promise<void> {
    const { id } = message;
    if (message.kind !== "call") {
      const call = this.#calls.get(id);
      this.#calls.delete(id);
      return message.kind === "result" ? call?.resolve(message.value) : call?.reject(unpackError(message.error));
    }
    try {
      const value: unknown = await Reflect.apply(this.#own[message.name as keyof Own], this.#own, message.args);
      this.#port.postMessage({ kind: "result", id, value }, []);
    } catch (thrown) {
      this.#port.postMessage({ kind: "error", id, error: packError(QuorumError.from(thrown)) }, []);
    }
  }
}

/** A plain copy of an error would have neither code nor details. The code of an S3 or system error is kept too. */
export function packError(thrown: unknown): PackedError {
  const error: Error & Partial<Pick<QuorumError, "code" | "details">> =
    thrown instanceof Error ? thrown : new Error(String(thrown));
  const { code = "internal", details = {}, message, stack = "", cause } = error;
  return { code, message, details, stack, cause: cause === undefined ? undefined : packError(cause) };
}

export function unpackError({ stack, cause, ...rest }: PackedError): QuorumError {
  return Object.assign(new QuorumError({ ...rest, cause: cause && unpackError(cause) }), { stack });
}
