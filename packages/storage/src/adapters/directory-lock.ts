export { lockDirectory } from "@quorumfs/platform";
