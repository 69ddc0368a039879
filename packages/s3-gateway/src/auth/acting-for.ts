/**
 * The user that the gateway is acting for, so that the cluster's audit log names that user instead of the gateway. It
 * follows the request's async context, because SDK calls are made far from where the request was authenticated.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { ActedFor } from "@quorumfs/client";

const clients = new AsyncLocalStorage<ActedFor>();

export function actingFor<Result>(client: ActedFor, action: () => Result): Result {
  return clients.run(client, action);
}

/** Undefined if the gateway is acting on its own behalf. */
export function actsFor(): ActedFor | undefined {
  return clients.getStore();
}
