import { type Route, unaryRoute } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
import { gatewayCallerOf } from "../access/key-confirmations.js";
import { checkCallersCluster } from "../caller.js";
import { createLink, type ShareLinkOptions } from "./share-links.js";

/** The routes of AccessService that concern running gateways. */
export function gatewayRoutes(options: ShareLinkOptions & { readonly clusterId: string }): readonly Route[] {
  const { gatewayList, keys, clusterId } = options;
  return [
    unaryRoute(AccessServiceService.reportGateway, async (report, call) => {
      checkCallersCluster(call, clusterId);
      gatewayList.addReport(report, gatewayCallerOf(call));
      for (const name of report.usedKeys) keys.noteUse(name);
      return { keysRound: gatewayList.keysRound };
    }),
    unaryRoute(AccessServiceService.listGatewayKeys, async ({ refresh }, call) => {
      checkCallersCluster(call, clusterId);
      if (refresh) gatewayList.beginKeysRound();
      return { gateways: gatewayList.keys() };
    }),
    unaryRoute(AccessServiceService.listGateways, async (_request, call) => {
      checkCallersCluster(call, clusterId);
      return { gateways: gatewayList.list() };
    }),
    unaryRoute(AccessServiceService.createLink, async (request, call) => {
      checkCallersCluster(call, clusterId);
      return createLink(request, call, options);
    }),
  ];
}
