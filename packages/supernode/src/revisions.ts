/** Changes that are made only if nobody else has changed the same thing since their author read it. */
import { type CallContext, denied, refused, type Route, unaryRoute } from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  type ChangeIfUnchangedRequest,
  IdentityServiceService,
} from "@quorumfs/proto";
import { decodeRequest } from "./relay/serve-relay.js";

/** The methods whose handlers call {@link requireRevision}. */
const conditionalPaths: readonly string[] = [
  AccessServiceService.setAccessKey,
  AccessServiceService.setAccessKeyEnabled,
  AccessServiceService.rotateAccessKey,
  AccessServiceService.deleteAccessKey,
  IdentityServiceService.setAccessDocument,
  AdminServiceService.setBucketAudit,
  AdminServiceService.setBucketStore,
  AdminServiceService.setJobRate,
].map(({ path }) => path);

/**
 * Call it under the lock `changes`, and make the change before releasing that.
 *
 * @throws QuorumError `precondition_failed`
 */
export function requireRevision(ifRevision: string | undefined, current: () => string, title: string): void {
  if (ifRevision !== undefined && ifRevision !== current()) throw refused(`${title} was changed meanwhile`);
}

/**
 * Adds ChangeIfUnchanged, in which the clients of 0.8.0 send such changes.
 *
 * @param guarded the routes with their permission checks, which a carried call passes too
 */
export function withConditionalChanges(guarded: readonly Route[]): readonly Route[] {
  const carry = async ({ path, request }: ChangeIfUnchangedRequest, call: CallContext) => {
    const route = conditionalPaths.includes(path) ? guarded.find(({ method }) => method.path === path) : undefined;
    if (route?.kind !== "unary") throw denied("this method cannot be called with a revision");
    return { response: route.method.responseSerialize(await route.handle(decodeRequest(route, request), call)) };
  };
  return [...guarded, unaryRoute(AdminServiceService.changeIfUnchanged, carry)];
}
