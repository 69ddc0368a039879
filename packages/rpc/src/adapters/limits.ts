import type { ChannelOptions } from "@grpc/grpc-js";
import { bulkFragmentBytesMax } from "@quorumfs/core";

/** The largest message: 4 MiB of payload plus its envelope. Larger ones are refused, never buffered. */
export const messageBytesMax = 4 * 1024 * 1024 + 64 * 1024;
/**
 * The receive window of one stream. With HTTP/2's default of 64 KiB, every larger message waits for a round trip; this
 * size allows 1 GB/s at a round trip of 1 ms. A paused stream holds this much memory, or up to four times as much if it
 * shares socket read buffers with other streams, so 16 paused downloads stay within 64 MiB.
 */
export const streamWindowBytes = 1024 * 1024;
/**
 * The receive window of a whole connection. Node replenishes it as bytes arrive, and a stream's window only as its
 * bytes are read, so a paused stream does not block the others.
 */
export const connectionWindowBytes = 8 * 1024 * 1024;
/**
 * The memory that a connection may use before it refuses new streams, in MB. Node's default of 10 is less than the
 * window above plus the streams' pending writes; each of these has its own bound.
 */
export const sessionMemoryMbMax = 64;
/** Concurrent calls on one connection. The SDK and peers need a dozen; the limit also applies to other gRPC clients. */
export const concurrentStreamsMax = 256;
/** Calls after which a client takes a new connection. HTTP/2 has ids for twice as many, and pings need some too. */
export const callsPerConnectionMax = 2 ** 29;
/**
 * The same for calls that the client gives up. Node.js takes more than 1,000 resets, plus 33 a second, for an attack, and
 * closes the connection. The calls that are still running may be reset too.
 */
export const resetsPerConnectionMax = 500;
/**
 * The advertised limit on one call's decoded header names and values; identity takes about 200 bytes. Node enforces 64
 * KiB.
 */
export const headerBytesMax = 16 * 1024;
/** Connections to one listener; beyond it new ones are closed at once. A connection costs some 50 KiB. */
export const connectionsMax = 4096;
/** Frames that one stream hands to the transport before it signals backpressure. */
export const unsentFramesMax = 2;

/** The largest message on a bulk connection: a fragment of a chunk and its checksums. */
export const bulkMessageBytesMax = bulkFragmentBytesMax + 4096;
/** Bulk connections from one channel. Calls beyond that share its HTTP/2 connection. */
export const bulkConnectionsMax = 64;
/** A client closes a bulk connection that has carried no call for this long. */
export const bulkIdleMs = 10_000;

/** How long a failed stream waits for its peer to read earlier messages: enough for a full window at 2 Mbit/s. */
export const statusGraceMs = 5_000;

/** The ping interval, also on idle connections. A peer that dies silently (power, cable) is noticed within 13 s. */
export const keepAliveMs = 10_000;
/** A call that has had no answer for this long is followed by a ping. */
export const pingAfterMs = 2_000;
/** For an attempt to connect, and for a ping. It allows for a lost packet and its retransmission, even with a busy peer. */
export const answerTimeoutMs = 3_000;
/** Further time for a server that has accepted a connection. Starting over would only burden an overloaded one. */
export const handshakeGraceMs = 7_000;
/**
 * That time doubles whenever it was too short. Node.js takes one connection from the kernel's queue in each turn of its
 * event loop, so callers that start over could keep an overloaded server busy with connections that they have closed.
 */
export const handshakeGraceMsMax = 8 * handshakeGraceMs;
/** A ping queues behind the chunks that are being sent, and a connection's window takes 67 s at 1 Mbit/s. */
export const chunkSilenceMsMax = 75_000;

const messageOptions: ChannelOptions = {
  "grpc.max_receive_message_length": messageBytesMax,
  "grpc.max_send_message_length": messageBytesMax,
  // Channelz is bookkeeping for a debugging service that we do not offer.
  "grpc.enable_channelz": 0,
};

/** Without pings and back-off, which `connection.ts` decides on. */
export const clientOptions: ChannelOptions = {
  ...messageOptions,
  // Otherwise all clients of one address would share a connection.
  "grpc.use_local_subchannel_pool": 1,
  // Our callers know what is safe to repeat.
  "grpc.enable_retries": 0,
  // The environment's proxy is not meant for traffic within a cluster.
  "grpc.enable_http_proxy": 0,
  "grpc-node.flow_control_window": streamWindowBytes,
};

export const serverOptions: ChannelOptions = {
  ...messageOptions,
  // These pings only free what a vanished client holds, and an unused server has dozens of connections.
  "grpc.keepalive_time_ms": 3 * keepAliveMs,
  // A server does not know which connections carry chunks.
  "grpc.keepalive_timeout_ms": chunkSilenceMsMax,
  "grpc.max_concurrent_streams": concurrentStreamsMax,
};
