/** What a host gives a role, and what the two tell each other if the role runs on another thread or in a child. */
import type { QuorumError } from "@quorumfs/core";

/** Parsed settings by flag, or the variables that set them. One that is left out has its default. */
export type Values = Readonly<Record<string, unknown>>;

export interface Launch {
  /** The role loads its code while these are on the way. A rejection fails its start. */
  readonly values: Promise<Values>;
  /** A gateway opens its port only after this. Never rejects. */
  readonly mayServe?: Promise<void> | undefined;
  /** Tells one of several processes with the same settings which one it is. */
  readonly slot?: unknown;
  /** Answers the role's one question before it starts. A rejection fails its start. */
  readonly admit?: ((facts: unknown) => Promise<unknown>) | undefined;
}

/** From the host to a role. */
export type Order =
  | { readonly kind: "serve" | "stop" }
  | { readonly kind: "start"; readonly values: Values; readonly slot: unknown }
  | { readonly kind: "admitted"; readonly answer: unknown };

/** From a role to its host. */
export type Report =
  /** An order that comes before this may be lost. */
  | { readonly kind: "listening" }
  | { readonly kind: "admit"; readonly facts: unknown }
  | { readonly kind: "ready"; readonly address: string }
  /** It stops by itself. Without an error, it has left the cluster. */
  | { readonly kind: "ending"; readonly error?: Pick<QuorumError, "code" | "message"> }
  /** Its ports and stores are free, and its thread or process stays for another role. */
  | { readonly kind: "closed" };

/** One role's end of a channel. A message to an end that has gone is dropped. */
export interface Link<Out, In> {
  send(message: Out): void;
  listen(listener: (message: In) => void): void;
}

/** A thread's port, or either end of a child's IPC channel. */
export interface MessageChannelEnd {
  readonly events: { on(event: "message", listener: (message: { readonly role?: string }) => void): unknown };
  readonly post: (message: object) => void;
}

/** The name in the messages of a role that has its process to itself. */
export const onlyRole = "only";

/** Several roles can share a channel, so each message carries the name of its role. */
export function linkOf<Out, In>(role: string, { events, post }: MessageChannelEnd): Link<Out, In> {
  return {
    send: (message) => post({ role, ...message }),
    listen: (listener) => events.on("message", (message) => message.role === role && listener(message as In)),
  };
}
