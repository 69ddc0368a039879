/** What the server and its storage thread or process tell each other. Each role runs there at most once. */
import type { ErrorCode } from "@quorumfs/core";
import type { Launch } from "../adapters/role-process.js";
import type { Role } from "../flags.js";

export type Command =
  | ({ readonly role: Role } & (
      | ({ readonly kind: "start" } & Pick<Launch, "args" | "environment">)
      /** Follows `start`, so that the code loads while the join token is on the way. */
      | { readonly kind: "join"; readonly join: string }
      | { readonly kind: "stop" }
    ))
  /** Unlike `terminate`, this lets a thread run its exit listeners, which release locks and end children. */
  | { readonly kind: "exit" };

export type Report = { readonly role: Role } & (
  | { readonly kind: "ready" | "left" }
  | { readonly kind: "exited"; readonly code: ErrorCode; readonly message: string }
);
