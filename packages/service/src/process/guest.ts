/** A role's side of `hostRole`: it turns the host's orders back into the launch that the host was given. */
import type { QuorumError } from "@quorumfs/core";
import type { Link, Order, Report } from "./messages.js";

export type Guest = ReturnType<typeof guestOf>;

export function guestOf(link: Link<Report, Order>) {
  const waiters = new Map<Order["kind"], (order: never) => void>();
  const next = <Kind extends Order["kind"]>(kind: Kind) =>
    new Promise<Order & { readonly kind: Kind }>((resolve) => waiters.set(kind, resolve));
  link.listen((order) => waiters.get(order.kind)?.(order as never));
  const orders = { start: next("start"), mayServe: next("serve").then(() => undefined), stop: next("stop") };
  link.send({ kind: "listening" });
  return {
    ...orders,
    admit: async (facts: unknown): Promise<unknown> => {
      link.send({ kind: "admit", facts });
      return (await next("admitted")).answer;
    },
    reportReady: (address: string) => link.send({ kind: "ready", address }),
    reportEnding: (why: "left" | QuorumError) =>
      link.send({ kind: "ending", ...(why !== "left" && { error: { code: why.code, message: why.message } }) }),
    reportClosed: () => link.send({ kind: "closed" }),
  };
}
