import type * as Proto from "@quorumfs/proto";

type Service = (typeof Proto)[Extract<keyof typeof Proto, `${string}ServiceService`>];
type MethodOf<Methods> = Methods extends unknown ? Methods[keyof Methods] : never;

/**
 * The path of one of our methods. A table that every client loads spells its paths out: to read one from its service, a
 * command would have to load all of that service's messages.
 */
export type MethodPath = MethodOf<Service>["path"];
