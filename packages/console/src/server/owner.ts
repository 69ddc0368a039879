/** A console that asks for no login acts with its process's rights, so it serves only that process's user. */
import type { Socket } from "node:net";
import { isFromOwner } from "@quorumfs/platform";
import { Refusal } from "@quorumfs/service/http";

/** A browser sends many requests over one connection, which is looked up once. */
const ownersSockets = new WeakSet<Socket>();

/** @throws Refusal 403 */
export async function requireOwner(socket: Socket): Promise<void> {
  if (ownersSockets.has(socket) || (await isFromOwner(socket))) return void ownersSockets.add(socket);
  const message =
    "this console serves only the user who has started it; to let others in, start it with a token in " +
    "--console-token-file or QUORUMFS_CONSOLE_TOKEN";
  throw new Refusal(403, "permission_denied", message);
}
