import { type Method, QuorumError } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";

/** A method's encoders and decoders, in the forms that grpc-js and our own streams need. */
export interface Codec<Request, Response> {
  readonly encodeRequest: (message: Request) => Buffer;
  readonly decodeRequest: (bytes: Uint8Array) => Request | Undecodable;
  readonly encodeResponse: (message: Response) => Buffer;
  readonly decodeResponse: (bytes: Uint8Array) => Response;
  /** Encodes a message as several buffers, so that a stream can send large fields without copying them. */
  readonly requestPieces: (message: Request) => readonly Uint8Array[];
  readonly responsePieces: (message: Response) => readonly Uint8Array[];
}

/**
 * Stands in for a request that cannot be decoded, so that we choose the status; grpc-js would report a server fault.
 */
export class Undecodable {
  readonly error: QuorumError;

  constructor(cause: unknown) {
    this.error = new QuorumError({ code: "invalid_argument", message: "the request could not be decoded", cause });
  }
}

export function codecOf<Request, Response>(method: Method<Request, Response>): Codec<Request, Response> {
  return {
    encodeRequest: (message) => asBuffer(method.requestSerialize(message)),
    decodeRequest: (bytes) => {
      try {
        return method.requestDeserialize(bytes);
      } catch (thrown) {
        return new Undecodable(thrown);
      }
    },
    encodeResponse: (message) => asBuffer(method.responseSerialize(message)),
    decodeResponse: (bytes) => method.responseDeserialize(bytes),
    requestPieces: (message) => method.requestPieces?.(message) ?? [method.requestSerialize(message)],
    responsePieces: (message) => method.responsePieces?.(message) ?? [method.responseSerialize(message)],
  };
}

/** @throws QuorumError `invalid_argument`, as for a number that is out of its field's range */
export function encodeRequest<Request, Response>(method: Method<Request, Response>, request: Request): Buffer {
  try {
    return asBuffer(method.requestSerialize(request));
  } catch (cause) {
    const message = `the request could not be encoded: ${QuorumError.from(cause).message}`;
    throw new QuorumError({ code: "invalid_argument", message, cause });
  }
}

// Wraps the bytes without copying them.
