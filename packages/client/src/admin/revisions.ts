import type { Method } from "@quorumfs/core";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { RevisionOptions } from "../options.js";

/**
 * Makes a change at the leader. One with a revision is never repeated, because it would fail on its own effect.
 *
 * @param options.title what the change does, for messages
 * @param options.isIdempotent without a revision, it is retried until it is answered
 */
export function changeAtLeader<Request extends { ifRevision?: string | undefined }, Response>(
  control: ControlPlane,
  method: Method<Request, Response>,
  request: NoInfer<Request>,
  options: RevisionOptions & { readonly title: string; readonly isIdempotent?: boolean },
): Promise<Response> {
  const { ifRevision, isIdempotent, ...call } = options;
  if (isIdempotent && ifRevision === undefined) return control.ask(method, request, call);
  return control.command(method, { ...request, ifRevision }, call);
}
