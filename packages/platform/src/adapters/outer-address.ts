import { networkInterfaces } from "node:os";
import { isLoopback } from "@quorumfs/core";

/**
 * The IPv4 address at which other machines most likely reach this one. Undefined if it has none, and in our image,
 * where people come through a published port.
 */
export function outerAddress(): string | undefined {
  if (process.env["QUORUMFS_IMAGE_VOLUMES"] !== undefined) return undefined;
  return Object.entries(networkInterfaces())
    .flatMap(([name, addresses = []]) => (/^(docker|podman|virbr|br-|cni)/.test(name) ? [] : addresses))
    .find(({ family, address }) => family === "IPv4" && !isLoopback(address) && !address.startsWith("169.254."))
    ?.address;
}
