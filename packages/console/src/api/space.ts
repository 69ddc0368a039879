/**
 * | Request | Response |
 * |---|---|
 * | `GET /api/space` | {@link SpaceView} |
 */

/** What `quorumfs df` prints. */
export interface SpaceView {
  readonly volumes: readonly VolumeSpaceView[];
  /** The 20 largest. With `?bucket=NAME`, only that one, even if it is empty. */
  readonly buckets: readonly BucketSpaceView[];
  /** Why the figures are less exact than usual. */
  readonly caveats: readonly string[];
}

export interface VolumeSpaceView {
  readonly title: string;
  readonly nodes: readonly number[];
  readonly usedBytes: number;
  readonly totalBytes: number;
  readonly lines: readonly SpaceLineView[];
}

export interface BucketSpaceView {
  readonly title: string;
  readonly lines: readonly SpaceLineView[];
}

export interface SpaceLineView {
  readonly title: string;
  readonly bytes: number;
  /** Commands and flags are in backticks. */
  readonly freedBy: string;
  /** When it goes by itself. */
  readonly untilMs: number | null;
  /** It adds up the lines above it. */
  readonly isSum: boolean;
}
