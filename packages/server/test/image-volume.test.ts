import { expect, test } from "@jest/globals";
import { parseMounts } from "@quorumfs/platform";
import { chooseVolume } from "../src/image-volume.js";

const [ours, minio] = ["/var/lib/quorumfs", "/data"];
const id = "5d".repeat(32);

/** The source, the options and the type of a mount. */
const kinds = {
  named: ["/var/lib/docker/volumes/store/_data", "rw", "ext4"],
  disk: ["/", "rw", "xfs"],
  readOnly: ["/srv/store", "ro,relatime", "ext4"],
  anonymous: [`/var/lib/docker/volumes/${id}/_data`, "rw", "ext4"],
  containerd: [`/var/lib/containerd/io.containerd.grpc.v1.cri/containers/${id}/volumes/${id}`, "rw", "ext4"],
  emptyDir: ["/var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/data", "rw", "ext4"],
  tmpfs: ["/", "rw", "tmpfs"],
} as const;
type Mounts = Readonly<Record<string, keyof typeof kinds>>;

function choose(wanted: string, mounts: Mounts, files: readonly string[] = []) {
  const lines = Object.entries(mounts).map(([point, kind], index) => {
    const [source, options, type] = kinds[kind];
    const parent = Object.keys(mounts).findIndex((other) => point.startsWith(`${other}/`));
    return `${index + 2} ${parent + 2} 8:1 ${source} ${point} ${options} shared:1 - ${type} /dev/sda1 rw`;
  });
  return chooseVolume(wanted, [ours, minio], {
    mounts: parseMounts(["1 0 0:40 / / rw - overlay overlay rw", ...lines, ""].join("\n")),
    user: 1000,
    exists: (path) => files.some((file) => `${file}/`.startsWith(`${path}/`)),
    mayWrite: () => true,
  });
}

test.each(["anonymous", "containerd", "emptyDir", "tmpfs"] as const)("a mounted volume wins over: %s", (kind) => {
  expect(choose(ours, { [ours]: kind, [minio]: "named" }).dataDirectory).toBe("/data/_quorumfs");
  expect(choose("/data/_quorumfs", { [ours]: "disk", [minio]: kind }).dataDirectory).toBe(`${ours}/_quorumfs`);
});

test.each<[string, string, Mounts]>([
  ["it has a volume", ours, { [ours]: "named", [minio]: "named" }],
  ["it has a volume further down", "/data/a/_quorumfs", { [ours]: "named", [minio]: "anonymous", "/data/a": "disk" }],
  ["no volume is mounted", ours, { [ours]: "anonymous", [minio]: "anonymous" }],
  ["the other volume is read-only", ours, { [ours]: "anonymous", [minio]: "readOnly" }],
  ["it is outside the image's paths", "/export/_quorumfs", { [minio]: "named" }],
])("the directory of the settings is used if %s", (_why, wanted, mounts) => {
  expect(choose(wanted, mounts)).toEqual({ dataDirectory: wanted });
});

test.each([ours, `${ours}/_quorumfs`, `${ours}/server`])("a store in %s is found by either command", (store) => {
  const found = (wanted: string) => choose(wanted, { [ours]: "named" }, [`${store}/cluster-id`]).dataDirectory;
  expect([found("/data/_quorumfs"), found(ours)]).toEqual([store, store]);
});

test("a store that is already on an anonymous volume is served, with a warning", () => {
  expect(choose(ours, { [ours]: "anonymous", [minio]: "named" }, [`${ours}/cluster-id`])).toEqual({
    dataDirectory: ours,
    notice: expect.stringContaining("is lost with this container"),
  });
});

test.each<[string, Mounts, readonly string[]]>([
  ["both hold a store", { [minio]: "named" }, [`${ours}/cluster-id`, "/data/_quorumfs/cluster-id"]],
  [
    "holds no store, but /data/_quorumfs does",
    { [ours]: "named", [minio]: "anonymous" },
    ["/data/_quorumfs/cluster-id"],
  ],
  ["holds MinIO's data", { [minio]: "named" }, ["/data/.minio.sys"]],
])("the server stops and says: %s", (reason, mounts, files) => {
  expect(() => choose(ours, mounts, files)).toThrow(reason);
});
