import type { GatewayInfo } from "@quorumfs/client";
import { command, group } from "../command.js";
import { operationOptions } from "../context.js";
import { tableText } from "../output/table.js";
import { timeText } from "../output/wording.js";

const list = command({
  names: ["list", "ls"],
  operands: "",
  shape: "",
  describe: "List the S3 gateways, and the URLs under which clients reach them",
  details:
    "A gateway that has crashed is listed as down for an hour, or for as long as the DataNodes of its machine are down.",
  options: {},
  examples: [["$0 gateway list", "The address, URL and state of each"]],
  async run(_input, context) {
    const { printer } = context;
    const gateways = await (await context.cluster()).gateways.list(operationOptions(context));
    if (printer.format === "table") {
      const cells = gateways.map((one) => [
        one.address,
        one.url,
        one.fault === undefined ? one.state : "failing",
        one.version,
        timeText(one.lastSeenAt),
      ]);
      return printer.one({}, tableText(["ADDRESS", "URL", "STATE", "VERSION", "LAST SEEN"], cells));
    }
    const rows = printer.rows<GatewayInfo>({ line: () => "" });
    for (const one of gateways) await rows.add(one);
    await rows.end();
  },
});

export const gateway = group({ name: "gateway", describe: "List the S3 gateways", commands: [list] });
