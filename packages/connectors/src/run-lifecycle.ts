import { connect, type ConnectOptions, type RunLifecycleOptions } from "@quorumfs/client";

/**
 * Runs one lifecycle pass on a connection of its own. The SuperNode does not depend on the SDK, so its entry point
 * injects this function. Between passes, no connection stays open.
 */
export async function runLifecycle(
  cluster: ConnectOptions,
  bucket: string,
  options: RunLifecycleOptions,
): Promise<void> {
  // A leader that steps down waits for its passes before it stands for election again, or stops.
  await using fs = await connect({ ...cluster, pinWrites: false, failFast: false, signal: options.signal });
  await fs.lifecycle.run(bucket, options);
}
