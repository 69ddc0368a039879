import { type Method, QuorumError } from "@quorumfs/core";
import { AdminServiceService } from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import type { RevisionOptions } from "../options.js";

/**
 * Makes a change at the leader. One with a revision is never repeated, because it would fail on its own effect.
 *
 * @param options.title what the change does, for messages
 * @param options.isIdempotent without a revision, it is retried until it is answered
 * @throws QuorumError `unimplemented` if the leader cannot check the revision
 */
export async function changeAtLeader<Request extends { ifRevision?: string | undefined }, Response>(
  control: ControlPlane,
  method: Method<Request, Response>,
  request: NoInfer<Request>,
  options: RevisionOptions & { readonly title: string; readonly isIdempotent?: boolean },
): Promise<Response> {
  const { ifRevision, isIdempotent, ...call } = options;
  if (ifRevision === undefined)
    return isIdempotent ? control.ask(method, request, call) : control.command(method, request, call);
  const carried = { path: method.path, request: method.requestSerialize({ ...request, ifRevision }) };
  try {
    const { response } = await control.command(AdminServiceService.changeIfUnchanged, carried, call);
    return method.responseDeserialize(response);
  } catch (cause) {
    if (QuorumError.from(cause).code !== "unimplemented") throw cause;
    const message =
      "the leading SuperNode runs 0.7.0, which cannot tell whether somebody else has changed this meanwhile; " +
      "finish the upgrade, or use the command line";
    throw new QuorumError({ code: "unimplemented", message, cause });
  }
}
