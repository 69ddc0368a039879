import { cluster } from "../store.js";

/** Such as ` on n3`, to follow a DataNode's number. Empty if the node is unknown, displaced, or on loopback. */
export function onMachine(id: number): string {
  const host = /^(.+):\d+$/.exec(cluster()?.nodes.find((node) => node.id === id)?.address ?? "")?.[1];
  return host === undefined || /^(localhost|127\.[\d.]+|\[::1\]|.*\.invalid)$/.test(host) ? "" : ` on ${host}`;
}
