/**
 * Chooses the data directory in a container. Pure.
 *
 * The image has two paths for a volume: ours, and MinIO's. The command decides which is the default, and people mount
 * their volume at either. The other path is then an anonymous volume, which looks as good until the container is
 * recreated, and is empty afterwards.
 */
import { dirname, join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import { imageVolumesVariable, isWithin, type Mount, mountsAbove } from "@quorumfs/platform";
import { storeName } from "./minio/drives.js";

export interface ContainerFiles {
  readonly mounts: readonly Mount[];
  readonly user: number | undefined;
  exists(path: string): boolean;
  mayWrite(path: string): boolean;
}

export interface VolumeChoice {
  readonly dataDirectory: string;
  readonly notice?: string;
}

/**
 * @param wanted the data directory according to the settings
 * @throws QuorumError `invalid_argument` if any choice might hide a store
 */
export function chooseVolume(wanted: string, imagePaths: readonly string[], files: ContainerFiles): VolumeChoice {
  const own = imagePaths.find((path) => isWithin(wanted, path));
  const other = imagePaths.find((path) => path !== own);
  if (own === undefined || other === undefined) return { dataDirectory: wanted };
  const [ownMount, otherMount] = [mountOf(wanted, files.mounts), mountOf(other, files.mounts)];
  const [ownStore, otherStore] = [storeIn(wanted, files), storeIn(other, files)];
  const isOtherBetter = !ownMount.lasts && otherMount.lasts && !otherMount.isReadOnly;
  const refuse = (reason: string) =>
    invalidArgument(`${reason}; to use ${wanted} all the same, set ${imageVolumesVariable}=none`);
  const moveTo = (dataDirectory: string, reason: string): VolumeChoice => {
    const existing = files.exists(dataDirectory) ? dataDirectory : dirname(dataDirectory);
    if (files.mayWrite(existing)) return { dataDirectory, notice: `${reason}, so the data is in ${dataDirectory}` };
    throw refuse(
      `${reason}, and user ${files.user} may not write to ${existing}; give it to that user with chown -R ${files.user}`,
    );
  };
  if (ownStore !== undefined) {
    if (!ownMount.lasts && otherStore !== undefined) {
      throw refuse(`${ownStore} and ${otherStore} both hold a store; mount the volume that you want at ${own}`);
    }
    if (ownStore !== wanted) return moveTo(ownStore, `the volume at ${own} was set up by another command`);
    const notice =
      `the store in ${wanted} is not on the volume at ${other}, and is lost with this container; ` +
      `stop it, copy ${wanted} into that volume as ${storeName}, and recreate the container`;
    return { dataDirectory: wanted, ...(isOtherBetter && { notice }) };
  }
  if (otherStore !== undefined) {
    if (!ownMount.lasts) return moveTo(otherStore, `no volume is mounted at ${own}`);
    throw refuse(`${wanted} holds no store, but ${otherStore} does; mount that volume at ${own}, or copy it there`);
  }
  if (!isOtherBetter) return { dataDirectory: wanted };
  if (files.exists(join(other, ".minio.sys"))) {
    throw refuse(`no volume is mounted at ${own}, and that at ${other} holds MinIO's data; see \`quorumfs import\``);
  }
  // In the place where MinIO's command would put it.
  return moveTo(join(other, storeName), `no volume is mounted at ${own}`);
}

/** Looks where our command, MinIO's, and the Helm chart put it. */
function storeIn(directory: string, files: ContainerFiles): string | undefined {
  const isStore = (path: string) => ["cluster-id", "datanode"].some((name) => files.exists(join(path, name)));
  if (isStore(directory)) return directory;
  const nested = join(directory, storeName);
  // Another user's store cannot be looked into.
  if (isStore(nested) || (files.exists(nested) && !files.mayWrite(nested))) return nested;
  return [join(directory, "server")].find(isStore);
}

/** Engines name an anonymous volume with 64 random hexadecimal digits. The last is an `emptyDir` of Kubernetes. */
const anonymousSource = /\/[\da-f]{64}(\/_data|\/userdata\/mounts\/[^/]+)?$|\/kubernetes\.io~empty-dir\//;

/** `lasts`: the path is on something that a person has mounted, and that outlasts the container. */
function mountOf(path: string, mounts: readonly Mount[]): { readonly lasts: boolean; readonly isReadOnly: boolean } {
  const mount = mountsAbove(path, mounts).at(-1);
  if (!mount) return { lasts: false, isReadOnly: false };
  const isOwnTmpfs = mount.type === "tmpfs" && mount.root === "/";
  return {
    lasts: mount.point !== "/" && !isOwnTmpfs && !anonymousSource.test(mount.root),
    isReadOnly: mount.isReadOnly,
  };
}
