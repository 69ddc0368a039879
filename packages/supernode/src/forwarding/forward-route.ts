/** A follower's end of a forwarded call. It decides nothing: only the leader knows who may do what. */
import { type CallContext, type Method, Notifier, QuorumError, type Route, type ServedDuplex } from "@quorumfs/core";
import { forwardHeader } from "@quorumfs/rpc";
import { notLeader } from "../group/term.js";
import type { AcceptedCall, LeaderLink } from "./leader-link.js";
import { describeCall } from "./forwarded-call.js";

type AnyMethod = Method<unknown, unknown>;

export interface ForwardingOptions {
  /** Undefined unless this SuperNode follows a leader that it can forward to. */
  readonly link: () => LeaderLink | undefined;
  readonly memberId: () => number;
}

/** Makes one of the leader's routes pass on the calls that ask for it. Others are sent to look for the leader. */
export function withForwarding(route: Route, options: ForwardingOptions): Route {
  const { method } = route;
  const open = (call: CallContext): Promise<AcceptedCall> | undefined =>
    (call.identity.has(forwardHeader) ? options.link() : undefined)
      ?.open(describeCall(method.path, call, options.memberId()), call.signal)
      .catch(() => Promise.reject(notLeader()));
  switch (route.kind) {
    case "unary":
      return {
        ...route,
        handle: (request: unknown, call: CallContext) =>
          open(call)?.then((accepted) => forwardUnary(accepted, method, request)) ?? route.handle(request, call),
      };
    case "serverStream":
      return {
        ...route,
        async *handle(request: unknown, call: CallContext) {
          const opening = open(call);
          yield* opening ? forwardStream(await opening, method, request) : route.handle(request, call);
        },
      };
    case "duplex":
      return {
        ...route,
        handle: (stream: ServedDuplex<unknown, unknown>, call: CallContext) => {
          const opening = open(call);
          if (!opening) return route.handle(stream, call);
          forwardDuplex(opening, method, { stream, call }).then(
            () => stream.end(),
            (thrown: unknown) => stream.fail(isLeadersAnswer(thrown) ? thrown : notLeader()),
          );
        },
      };
  }
}

async function forwardUnary(accepted: AcceptedCall, method: AnyMethod, request: unknown): Promise<unknown> {
  send(accepted, method, request);
  accepted.stream.end();
  let response: unknown;
  try {
    for await (const message of accepted.responses) response = method.responseDeserialize(message);
  } catch (thrown) {
    if (isLeadersAnswer(thrown)) throw thrown;
  }
  if (response !== undefined) return response;
  const message = "the connection to the leading SuperNode broke, so the call may or may not have taken effect";
  throw new QuorumError({ code: "unknown_outcome", message });
}

async function* forwardStream(accepted: AcceptedCall, method: AnyMethod, request: unknown): AsyncGenerator<unknown> {
  send(accepted, method, request);
  accepted.stream.end();
  try {
    for await (const message of accepted.responses) yield method.responseDeserialize(message);
  } catch (thrown) {
    throw isLeadersAnswer(thrown) ? thrown : notLeader();
  }
}

async function forwardDuplex(
  opening: Promise<AcceptedCall>,
  method: AnyMethod,
  { stream, call }: { readonly stream: ServedDuplex<unknown, unknown>; readonly call: CallContext },
): Promise<void> {
  stream.pause();
  const accepted = await opening;
  const drained = new Notifier();
  stream.onMessage((request) => {
    if (!send(accepted, method, request)) stream.pause();
  });
  accepted.stream.onDrain(() => stream.resume());
  stream.onDrain(() => drained.announce());
  stream.onEnd(() => accepted.stream.end());
  stream.resume();
  for await (const message of accepted.responses) {
    if (!stream.write(method.responseDeserialize(message))) await drained.next(call.signal);
  }
}

function send({ stream }: AcceptedCall, method: AnyMethod, request: unknown): boolean {
  return stream.write({ call: undefined, message: method.requestSerialize(request) });
}

/** Only a failure of the connection says whether the call may have run. */
function isLeadersAnswer(thrown: unknown): boolean {
  return QuorumError.from(thrown).details.mayHaveRun === undefined;
}
