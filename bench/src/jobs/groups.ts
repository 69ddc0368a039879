/** The jobs, as people would type them. Every program has its default settings. */
import { rootUser, type Server, type Stage, urlOf } from "./stage.js";
import { type Sizes, trees } from "./trees.js";

type Group = (stage: Stage, sizes: Sizes, directory: string) => Promise<void>;

export const groups = { files, s3, import: importing, backup, mount, site } satisfies Record<string, Group>;

/** Our command line on our store, and the peers on MinIO. Their downloads end with a sync, since ours are durable. */
async function files(stage: Stage): Promise<void> {
  await stage.sh("mc mb ours/tree minio/by-mc minio/by-rclone minio/by-s5cmd");
  for (const tree of trees) {
    const up = {
      ours: `quorumfs sync ./${tree} tree/${tree}`,
      mc: `mc mirror ${tree} minio/by-mc/${tree}`,
      rclone: `rclone sync ${tree} minio:by-rclone/${tree}`,
      s5cmd: `s5cmd sync ${tree}/ s3://by-s5cmd/${tree}/`,
    };
    await stage.time({ name: `sync up: ${tree}`, commands: up });
    await stage.time({ name: `sync, nothing changed: ${tree}`, commands: up });
    const down = {
      ours: `quorumfs sync tree/${tree} ./down/ours`,
      mc: `mc mirror minio/by-mc/${tree} down/mc; sync -f .`,
      rclone: `rclone sync minio:by-rclone/${tree} down/rclone; sync -f .`,
      s5cmd: `s5cmd sync 's3://by-s5cmd/${tree}/*' down/s5cmd/; sync -f .`,
    };
    await stage.time({ name: `sync down: ${tree}`, commands: down, check: `diff -r ${tree} down/ours; rm -r down` });
    for (const [verb, from, to] of [
      ["cp", tree, `copied-${tree}`],
      ["mv", `copied-${tree}`, `moved-${tree}`],
    ]) {
      const commands = {
        ours: `quorumfs ${verb} -r tree/${from} tree/${to}`,
        mc: `mc ${verb} -r minio/by-mc/${from}/ minio/by-mc/${to}/`,
        s5cmd: `s5cmd ${verb} 's3://by-s5cmd/${from}/*' s3://by-s5cmd/${to}/`,
      };
      await stage.time({ name: `${verb} -r: ${tree}`, commands });
    }
  }
  const twenty = (command: string) => `for turn in $(seq 20); do ${command}/small/0/0/0.dat; done`;
  const others = {
    "ls -r": { ours: "quorumfs ls -r tree", mc: "mc ls -r minio/by-mc", s5cmd: "s5cmd ls 's3://by-s5cmd/*'" },
    du: { ours: "quorumfs du tree", mc: "mc du minio/by-mc", s5cmd: "s5cmd du 's3://by-s5cmd/*'" },
    "rm -r": {
      ours: "quorumfs rm -r tree/moved-small --yes",
      mc: "mc rm -r --force minio/by-mc/moved-small/",
      s5cmd: "s5cmd rm 's3://by-s5cmd/moved-small/*'",
    },
    "cat, 20 times": { ours: twenty("quorumfs cat tree"), mc: twenty("mc cat minio/by-mc") },
  };
  for (const [name, commands] of Object.entries(others)) await stage.time({ name: `${name}: small`, commands });
}

/** The same S3 client on both stores. */
async function s3(stage: Stage): Promise<void> {
  const onBoth = (name: string, command: (server: Server) => string, check = "") =>
    stage.time({ name: `S3 ${name}`, commands: { ours: command("ours"), minio: command("minio") }, check });
  const s5cmd = (args: string) => (server: Server) => `s5cmd --endpoint-url ${urlOf(server)} ${args}`;
  for (const server of ["ours", "minio"]) {
    await stage.sh(`mc mb ${server}/plain ${server}/encrypted`, `mc encrypt set sse-s3 ${server}/encrypted`);
    await stage.sh(`mc mb --with-versioning ${server}/versioned`);
  }
  for (const bucket of ["plain", "versioned", "encrypted"]) {
    for (const tree of trees) {
      const upload = s5cmd(`cp ${tree}/ s3://${bucket}/${tree}/`);
      const copy = s5cmd(`cp 's3://${bucket}/${tree}/*'`);
      await onBoth(`upload, ${bucket}: ${tree}`, upload);
      if (bucket === "versioned") {
        await onBoth(`overwrite, ${bucket}: ${tree}`, upload);
        continue;
      }
      const check = `diff -r ${tree} down/ours; rm -r down`;
      await onBoth(`download, ${bucket}: ${tree}`, (server) => `${copy(server)} down/${server}/`, check);
      await onBoth(`copy, ${bucket}: ${tree}`, (server) => `${copy(server)} s3://${bucket}/copied-${tree}/`);
    }
    await onBoth(
      `list by folders, ${bucket}: small`,
      (server) => `rclone lsf -R --disable ListR ${server}:${bucket}/small`,
    );
    await onBoth(`delete, ${bucket}: small`, s5cmd(`rm 's3://${bucket}/small/*'`));
  }
  await onBoth("list versions: small", (server) => `mc ls -r --versions ${server}/versioned`);
  await onBoth("purge versions: small", (server) => `mc rm -r --force --versions ${server}/versioned/small/`);
}

/** From a second MinIO. */
async function importing(stage: Stage): Promise<void> {
  await stage.start("minio2");
  for (const tree of trees) {
    const old = `old-${tree}`;
    await stage.sh(`mc mb minio2/${old} minio/mc-${old} minio/rclone-${old}`, `mc mirror ${tree} minio2/${old}`);
    const ours = `quorumfs import ${urlOf("minio2")} ${old}`;
    const sides = `minio2:${old} minio:rclone-${old}`;
    await stage.time({
      name: `import: ${tree}`,
      commands: { ours, mc: `mc mirror -a minio2/${old} minio/mc-${old}`, rclone: `rclone sync -M ${sides}` },
      check: `quorumfs diff ./${tree} ${old}`,
    });
    const verify = { ours: `${ours} --verify`, rclone: `rclone check --download ${sides}` };
    await stage.time({ name: `import --verify: ${tree}`, commands: verify });
  }
}

/** The peers' copies end with a sync, since a backup is durable. */
async function backup(stage: Stage): Promise<void> {
  for (const tree of trees) {
    const live = `live-${tree}`;
    await stage.sh(`mc mb ours/${live} minio/${live} minio/mc-${live} minio/s5cmd-${live}`);
    await stage.sh(`mc mirror ${tree} ours/${live}`, `mc mirror ${tree} minio/${live}`);
    const commands = {
      ours: `quorumfs backup create ./saved-ours ${live}`,
      mc: `mc mirror minio/${live} saved-mc; sync -f .`,
      s5cmd: `s5cmd sync 's3://${live}/*' saved-s5cmd/; sync -f .`,
    };
    await stage.time({ name: `backup: ${tree}`, commands });
    await stage.time({ name: `backup, nothing changed: ${tree}`, commands });
    await stage.time({
      name: `restore: ${tree}`,
      commands: {
        ours: `quorumfs backup restore ./saved-ours ${live} --to restored-${tree}`,
        mc: `mc mirror saved-mc minio/mc-${live}`,
        s5cmd: `s5cmd sync saved-s5cmd/ s3://s5cmd-${live}/`,
      },
      check: `quorumfs diff ./${tree} restored-${tree}; rm -rf saved-* .local/state/quorumfs/backup-disks`,
    });
  }
}

/** s3fs, and rclone without its cache, also store a file before its `close` returns. */
async function mount(stage: Stage, _sizes: Sizes, directory: string): Promise<void> {
  const at = (who: string) => `${directory}/mounted-${who}`;
  const mounts = {
    ours: ["quorumfs", "mount", "mounted", at("ours")],
    s3fs: ["s3fs", "for-s3fs", at("s3fs"), "-f", "-o", `url=${urlOf("minio")},use_path_request_style`],
    rclone: ["rclone", "mount", "minio:for-rclone", at("rclone")],
  };
  await stage.sh("mc mb ours/mounted minio/for-s3fs minio/for-rclone");
  // A fifth of the small files.
  await stage.sh("tar cf tree.tar $(ls -d small/* | sed -n '1~5p')");
  for (const [who, command] of Object.entries(mounts)) {
    await stage.sh(`mkdir ${at(who)}`);
    await stage.keep(`mount of ${who}`, command, `mountpoint ${at(who)}`);
  }
  const jobs = {
    "write: small": `tar xf ${directory}/tree.tar --no-same-owner`,
    "ls -lR: small": "ls -lR",
    "read: small": "tar c small | wc -c",
    "rename: small": "mv small moved",
    "rm -r: small": "rm -r moved",
    "write: photos": `cp -r ${directory}/photos .`,
    "read: photos": "cat photos/*",
    "write: large": `cp ${directory}/large/image .`,
    "read: large": "cat image",
    "rename: large": "mv image other",
  };
  for (const [name, job] of Object.entries(jobs)) {
    if (name.startsWith("read")) await stage.sh("echo 1 >/proc/sys/vm/drop_caches || true");
    const inMount = (who: string) => `cd ${at(who)}; ${job}`;
    const commands = { ours: inMount("ours"), s3fs: inMount("s3fs"), rclone: inMount("rclone") };
    await stage.time({ name: `mount, ${name}`, commands });
  }
}

/** Until a new second site has all files of a bucket. */
async function site(stage: Stage, sizes: Sizes): Promise<void> {
  await stage.start("minio2");
  await stage.start("ours2", ["--port", "7300", "--console-address", "127.0.0.1:9201"]);
  const key = `QUORUMFS_ACCESS_KEY=${rootUser.name} QUORUMFS_SECRET_KEY=${rootUser.password}`;
  for (const [context, port] of [
    ["far", 7300],
    ["near", 7000],
  ])
    await stage.sh(`${key} quorumfs login 127.0.0.1:${port}`, `quorumfs context add ${context} 127.0.0.1:${port}`);
  for (const [tree, count] of [
    ["small", sizes.files],
    ["photos", sizes.photos],
  ]) {
    const bucket = `sent-${tree}`;
    await stage.sh(`mc mb --with-versioning ours/${bucket} minio/${bucket} minio2/${bucket}`);
    await stage.sh(`mc mirror ${tree} ours/${bucket}`, `mc mirror ${tree} minio/${bucket}`);
    const arrivedAt = (server: Server) =>
      `until [ $(mc ls -r ${server}/${bucket} | wc -l) = ${count} ]; do sleep 1; done`;
    const target = `$(mc replicate ls --json minio/${bucket} | grep -om1 'arn:minio[^"]*' | head -n1)`;
    const minio = [
      `mc replicate add minio/${bucket} --remote-bucket $MC_HOST_minio2/${bucket}`,
      `mc replicate resync start minio/${bucket} --remote-bucket ${target}`,
      arrivedAt("minio2"),
    ].join("\n");
    const ours = `quorumfs site replicate ${bucket} far --context near\n${arrivedAt("ours2")}`;
    await stage.time({ name: `second site: ${tree}`, commands: { ours, minio } });
  }
}
