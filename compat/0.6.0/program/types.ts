/** The types that this release has added to its public interface. */
export type { CheckPutOptions, LinkInfo, OwnUpload, RevocationsOptions, UnconfirmedServers } from "@quorumfs/client";
export type { ClusterS3 } from "@quorumfs/local-cluster";
