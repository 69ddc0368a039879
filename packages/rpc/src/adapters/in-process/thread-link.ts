/**
 * Carries the messages of calls between two threads. A chunk's buffer is transferred, not copied, and returns to the pool
 * of its own thread when it is given back. So no memory is ever visible to both.
 */
import type { MessagePort } from "node:worker_threads";
import { bulkFragmentBytesMax } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import type { End, EndCodec } from "./call.js";

/** A call stops sending while this much waits at the other thread. As in HTTP/2, half of it is confirmed at a time. */
const windowBytes = 2 * bulkFragmentBytesMax;
/** What a message counts for besides its bytes. */
const messageBytes = 256;

/** For the end of a call that is attached to a link: the other thread encodes and decodes. */
export const rawBytes: EndCodec = { encode: (bytes) => bytes as Uint8Array, decode: (bytes) => bytes };

type Frame<Control> =
  /** `data` is the encoded message, or with `fields` the content of one that was handed over. */
  | { readonly kind: "message"; readonly call: number; readonly data: Uint8Array; readonly fields: object | undefined }
  | { readonly kind: "taken"; readonly call: number; readonly bytes: number }
  | { readonly kind: "buffer"; readonly buffer: ArrayBufferLike }
  | { readonly kind: "control"; readonly control: Control };

interface Flow {
  readonly end: End;
  /** Neither is confirmed yet. */
  sentBytes: number;
  takenBytes: number;
}

/** `Out` and `In` are what the two sides tell each other besides; it keeps its order with the messages. */
export class ThreadLink<Out, In> {
  readonly #port: MessagePort;
  readonly #onControl: (control: In) => void;
  readonly #flows = new Map<number, Flow>();
  readonly #frames: Frame<Out>[] = [];
  readonly #buffers: (ArrayBufferLike | MessagePort)[] = [];

  constructor(port: MessagePort, onControl: (control: In) => void) {
    this.#port = port;
    this.#onControl = onControl;
    port.on("message", (frames: readonly Frame<In>[]) => {
      for (const frame of frames) this.#receive(frame);
    });
  }

  /** @param port one that `control` contains, and which moves with it */
  tell(control: Out, port?: MessagePort): void {
    if (port) this.#buffers.push(port);
    this.#post({ kind: "control", control });
  }

  /** What arrives at `end` is written to the end that the other thread attaches under this number, and the reverse. */
  attach(call: number, end: End): void {
    const flow = { end, sentBytes: 0, takenBytes: 0 };
    this.#flows.set(call, flow);
    end.onMessage((message) => {
      const { data, ...fields } = (end.isHandedOver ? message : { data: message }) as { readonly data: Uint8Array };
      flow.sentBytes += data.length + messageBytes;
      if (flow.sentBytes >= windowBytes) end.pause();
      this.#post({ kind: "message", call, data: this.#move(data), fields: end.isHandedOver ? fields : undefined });
    });
  }

  detach(call: number): void {
    this.#flows.delete(call);
  }

  /** Other memory than that of the plain pool is copied: it may have further users, or cannot be transferred. */
  #move(bytes: Uint8Array): Uint8Array {
    let moved = bytes;
    if (!plainBuffers.hasLent(bytes)) {
      (moved = plainBuffers.take(bytes.length)).set(bytes);
      plainBuffers.giveBack(bytes);
    }
    this.#buffers.push(moved.buffer);
    return moved;
  }

  #receive(frame: Frame<In>): void {
    if (frame.kind === "control") return this.#onControl(frame.control);
    if (frame.kind === "buffer") return plainBuffers.keep(frame.buffer);
    const { call } = frame;
    const flow = this.#flows.get(call);
    if (!flow) return;
    if (frame.kind === "taken") {
      flow.sentBytes -= frame.bytes;
      if (flow.sentBytes < windowBytes) flow.end.resume();
      return;
    }
    const { buffer, byteOffset, length } = frame.data;
    const data = Buffer.from(buffer, byteOffset, length);
    plainBuffers.borrow(buffer, this.#lender);
    const onTaken = (): void => {
      flow.takenBytes += length + messageBytes;
      if (flow.takenBytes < windowBytes / 2) return;
      this.#post({ kind: "taken", call, bytes: flow.takenBytes });
      flow.takenBytes = 0;
    };
    if (frame.fields) flow.end.handOver({ ...frame.fields, data }, onTaken);
    else flow.end.write(data, onTaken);
  }

  readonly #lender = {
    keep: (buffer: ArrayBufferLike): void => {
      this.#buffers.push(buffer);
      this.#post({ kind: "buffer", buffer });
    },
  };

  /** Waking the other thread costs more than a frame, so those of one turn go together. */
  #post(frame: Frame<Out>): void {
    if (this.#frames.push(frame) > 1) return;
    setImmediate(() => this.#port.postMessage(this.#frames.splice(0), this.#buffers.splice(0) as ArrayBuffer[]));
  }
}
