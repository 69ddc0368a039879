/** The processes besides the DataNodes: SuperNodes and S3 gateways. */
import type { QuorumFs } from "@quorumfs/client";
import { reportedKeys } from "@quorumfs/client/keys";
import { keyVersionText } from "@quorumfs/core";
import type { ClusterView, Condition } from "../api/index.js";

export type Services = Pick<ClusterView, "superNodes" | "gateways">;

export async function fetchServices(
  client: QuorumFs,
  call: { readonly timeoutMs?: number; readonly signal: AbortSignal },
): Promise<Services> {
  const [superNodes, gateways] = await Promise.all([client.superNodes.list(call), client.gateways.list(call)]);
  const held = gateways.length > 0 ? await reportedKeys(client, call) : [];
  return {
    superNodes,
    gateways: gateways.map(({ address, url, version, state, fault, lastSeenAt, listensEverywhere }) => {
      const versions = held?.find((one) => one.address === address && one.isUp)?.keys?.versions ?? [];
      const missingKeys = versions.filter(({ isNeeded, isHeld }) => isNeeded && !isHeld).map(keyVersionText);
      return {
        address,
        url,
        version,
        state,
        ...(listensEverywhere && { listensEverywhere }),
        ...(fault !== undefined && { fault }),
        ...(missingKeys.length > 0 && { missingKeys }),
        lastSeenAtMs: lastSeenAt.getTime(),
      };
    }),
  };
}

/** @param reported the SuperNodes and gateways that another message covers */
export function serviceProblems(services: Services, reported: readonly object[] = []): readonly Condition[] {
  const { superNodes, gateways } = services;
  const isUnreported = (one: { readonly state: string }): boolean => one.state === "down" && !reported.includes(one);
  const risk = isBareMajority(services) ? ", and the cluster cannot afford to lose another" : "";
  const texts = [
    ...superNodes
      .filter(isUnreported)
      .map(({ address, role }) => `The SuperNode at ${address} is down${role === "voter" ? risk : ""}.`),
    ...gateways.filter(isUnreported).map(({ address }) => `The S3 gateway at ${address} is down.`),
    ...gateways.flatMap(({ address, fault }) => (fault ? `The S3 gateway at ${address} cannot serve: ${fault}.` : [])),
    ...gateways.flatMap(({ address, missingKeys = [] }) =>
      missingKeys.map((name) => `The S3 gateway at ${address} lacks ${name}, which objects need.`),
    ),
  ];
  return texts.map((text) => ({ level: "warning", text }));
}

export function isBareMajority({ superNodes }: Services): boolean {
  const voters = superNodes.filter(({ role }) => role === "voter");
  return voters.filter(({ state }) => state === "up").length === Math.floor(voters.length / 2) + 1;
}
