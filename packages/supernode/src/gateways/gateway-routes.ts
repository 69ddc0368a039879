import { isReleaseTooOld, type Route, tooOldError, unaryRoute } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import type { GatewayKeys } from "../access/gateway-keys.js";
import { gatewayCallerOf } from "../access/key-confirmations.js";
import { createLink, type ShareLinkOptions } from "./share-links.js";

/** The routes of AccessService that concern running gateways. */
export function gatewayRoutes(options: ShareLinkOptions & { readonly gateways: GatewayKeys }): readonly Route[] {
  const { gatewayList, gateways, keys } = options;
  return [
    unaryRoute(AccessServiceService.reportGateway, async (report, call) => {
      if (isReleaseTooOld(report.version)) {
        // Such a gateway ignores this error. So it also loses its keys, and the list tells the operator why.
        const error = tooOldError("it", "permission_denied");
        gateways.refuse(call.peer);
        gatewayList.addReport({ ...report, fault: error.message }, gatewayCallerOf(call));
        throw error;
      }
      gatewayList.addReport(report, gatewayCallerOf(call));
      for (const name of report.usedKeys) keys.noteUse(name);
      return { keysRound: gatewayList.keysRound };
    }),
    unaryRoute(AccessServiceService.listGatewayKeys, async ({ refresh }) => {
      if (refresh) gatewayList.beginKeysRound();
      return { gateways: gatewayList.keys() };
    }),
    unaryRoute(AccessServiceService.listGateways, async () => ({ gateways: gatewayList.list() })),
    unaryRoute(AccessServiceService.createLink, async (request, call) => createLink(request, call, options)),
  ];
}
