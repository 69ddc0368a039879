/**
 * Command lines with every command and flag that this release has added. They run after those of 1d06c879, on the same
 * cluster and in the same directory, which also has `backup.key` and `wanted.yaml`.
 */
const filters = "--exclude *.tmp --include * --ignore-file ignore.txt --literal --dry-run=false";
const s3 = "--s3-endpoint http://localhost --s3-region here";
const store = "--store 2+1 --after 1d --class STANDARD_IA=2+1 --yes";

export const commands: readonly (readonly string[])[] = [
  [
    `quorumfs bucket create vault --versioning on --lock on --quota 1GiB ${store} -o json`,
    "quorumfs bucket create history -o json",
    "quorumfs key create app --allow read:files --expires 1h -o json",
  ],
  ["quorumfs put notes.txt history/a -o json", "quorumfs put notes.txt vault/a -o json"],
  [
    "quorumfs bucket set history --versioning on --quota 1GiB --public read --prefix www/ --public-acls honor " +
      "--block-public off --cors-origin https://app.example --tag team=web --untag other -o json",
    `quorumfs bucket set vault --lock on --policy none ${store} -o json`,
    "quorumfs key set app --allow read:history --expires 2h -o json",
  ],
  [
    "quorumfs lifecycle add history/tmp/ --expire 7d --expire-older 30d --keep 2 --tag a=b --larger-than 1KiB " +
      "--smaller-than 1GiB --id scratch --dry-run=false -o json",
    "quorumfs lifecycle add vault --expire-markers --abort-uploads 7d -o json",
    "quorumfs lock vault/a --until 1d --mode governance --hold on --recursive=false --bypass-governance --literal -o json",
    "quorumfs lock vault/a --version-id null --hold off -o json",
    "quorumfs rm history/a -o json",
  ],
  [`quorumfs undelete -r history ${filters} -o json`],
  [
    "quorumfs get history/a first.txt --version-id null -o json",
    "quorumfs get history/a latest.txt --as-of 0s -o json",
    "quorumfs cat history/a --version-id null",
    "quorumfs cat history/a --as-of 0s",
    "quorumfs stat history/a --version-id null -o json",
    "quorumfs stat vault/a --as-of 0s -o json",
    "quorumfs ls history --versions -o json",
    "quorumfs bucket settings history -o json",
    "quorumfs lifecycle list history -o json",
    "quorumfs lifecycle run history --dry-run -o json",
    "quorumfs share history/a --expires 1h --upload=false --version-id null --url https://s3.example -o json",
    "quorumfs uploads list history --idle 1h -o json",
    "quorumfs uploads abort -r history --idle 1h -o json",
    "quorumfs uploads abort history/a --id 00112233445566778899aabbccddeeff -o json",
    "quorumfs mount history site --daemon=false --read-only --as-of 1h --allow-other=false --noexec --local-locks " +
      "--state-dir mount --scratch-size 1GiB --cache-dir cache --cache-size 1GiB --dry-run -o json",
    "quorumfs backup create ./backup history --keys --secrets-key backup.key --plain-secrets=false --full -o json",
    "quorumfs export --keys -o json",
    "quorumfs apply wanted.yaml --dry-run --prune=false -o json",
    "quorumfs gateway list -o json",
    "quorumfs layout plan --replicas 2 -o json",
  ],
  [
    "quorumfs backup list ./backup -o json",
    "quorumfs backup verify ./backup --secrets-key backup.key -o json",
    "quorumfs backup verify ./backup --snapshot none -o json",
    "quorumfs backup restore ./backup history --to restored --overwrite --dry-run=false --keys --files --secrets-key backup.key -o json",
    "quorumfs backup restore ./backup --snapshot none -o json",
    "quorumfs restore history/a --version-id null -o json",
    `quorumfs restore -r vault --as-of 0s --delete ${filters} -o json`,
    "quorumfs lifecycle remove history --all -o json",
  ],
  [
    "quorumfs backup prune ./backup --keep-last 1 --keep-within 1d --dry-run=false -o json",
    "quorumfs rm history/a --version-id null --bypass-governance -o json",
    "quorumfs rm restored/a --all-versions --yes -o json",
    "quorumfs notify list -o json",
    "quorumfs notify remove history --all -o json",
    "quorumfs recover report --certain -o json",
    "quorumfs layout apply --replicas 3 --yes -o json",
    "quorumfs secret --key machines -o json",
    "quorumfs secret -o json",
  ],
  // These are refused, or find nothing to do.
  [
    ...["create", "list", "verify", "restore", "prune"].map((verb) => `quorumfs backup ${verb} s3:// ${s3} -o json`),
    "quorumfs notify serve hook --webhook no-url --webhook-secret-file token.txt --webhook-batch 5 --cursor-file hook.json -o json",
    "quorumfs notify add history/www/ hook --event put --suffix .jpg --id photos -o json",
    "quorumfs notify unregister hook -o json",
    "quorumfs login ENDPOINT --secret-file token.txt --no-use -o json",
    "quorumfs audit accept 1 --reason restored -o json",
    "quorumfs recover start --plan --yes -o json",
    "quorumfs recover finish --yes -o json",
  ],
];

const gateway =
  "--public-url=https://s3.example --public-acls=honor --pin-writes=false --cache-dir=cache --cache-size=1GiB";

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = [
  "quorumfs-local --encrypt=true --lifecycle-day=10s",
  "quorumfs-supernode --lifecycle-day=10s --reseed-from=n1:7001 --reseed-lost=2,3 --tls=required --secret-file=cluster.secret",
  "quorumfs-datanode --supernode=s1:7000 --disks=a,b --blocking-journal=false",
  `quorumfs-s3 ${gateway}`,
  "quorumfs-workload --seed=1 --pin-writes=false",
  "quorumfs-server --peers=127.0.0.2,127.0.0.3,127.0.0.4 --secret-file=cluster.secret --host=127.0.0.2 --listen=127.0.0.2 " +
    "--port=8000 --s3-port=9001 --s3-processes=2 --data-dir=data --supernodes=1 --replicas=2 --rebalance=true " +
    "--access-key=QFSAAAAAAAAAAAAAAAAA --secret-key=a-long-enough-secret --buckets=logs --tls-name=s3.example " +
    "--log-dir=logs --log-level=warn --log-format=json --forgive-store=true --zone=rack-1 --processes=2 --machine=n1 " +
    "--capacity=500GiB --direct-io=false --blocking-journal=false --scrub-period=7d --upload-lease=12h --retire-after=5m " +
    "--full-below=10% --audit-keep=30d --audit-size=1GiB --encrypt-with=new.key --old-key=old.key --tls-cert=s3.pem " +
    `--tls-key=s3.key --allow-http=true --domain=s3.example --cors-origin=https://app.example --abandon-uploads=1d ${gateway} ` +
    "--dead-after=1h --console-name=files.example --console-cert=console.pem --console-key=console.key --config=settings.json",
  "quorumfs-server --disks=a,b --reseed-from=n1:7001 --reseed-lost=2,3 --generation=2",
];
