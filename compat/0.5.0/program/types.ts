/** The types that this release has added to its public interface. */
export type {
  BucketParts,
  BucketSpace,
  GatewayKeys,
  HeldKeys,
  SpaceReport,
  UsedSpace,
  VolumeParts,
  VolumeSpace,
} from "@quorumfs/client";
