/**
 * Command lines with every command and flag that this release has added. They run after those of 0.1.0, on the same cluster and
 * in the same directory, which also has `ignore.txt` and `token.txt`.
 */
const filters = "--exclude *.tmp --include * --ignore-file ignore.txt";
const requestId = "0123456789abcdef0123456789abcdef";
const token = `qfs1-${"A".repeat(70)}`;
const otherEtag = "0".repeat(64);

export const commands: readonly (readonly string[])[] = [
  [
    "quorumfs bucket create work --audit writes --if-absent -o json",
    "quorumfs context add here ENDPOINT --use --force -o json",
    "quorumfs key create ci --allow read:files --access-key QFSAAAAAAAAAAAAAAAAA --secret-key-file token.txt -o json",
  ],
  [
    "quorumfs feed on work --keep 1d -o json",
    "quorumfs context use here -o json",
    "quorumfs key disable ci -o json",
    "quorumfs node list --per-process --context here --verbose=false -o json",
  ],
  [
    `quorumfs put -r site work/www -p --allow-empty --literal=false --dry-run=false ${filters} -o json`,
    "quorumfs context list -o json",
    "quorumfs context current -o json",
    "quorumfs key enable ci -o json",
  ],
  [
    `quorumfs cp -r work/www files/copy --literal --dry-run=false --if-absent ${filters} -o json`,
    `quorumfs cp work/www/index.html files/none --if-match ${otherEtag} --repeat ${requestId} --explain -o json`,
    `quorumfs get -r work/www again -p --literal -n ${filters} -o json`,
    "quorumfs cat work/www/index.html --literal",
    "quorumfs stat work/www/index.html --literal -o json",
    "quorumfs tail work/www/index.html -n 1 --follow=false --interval 1s",
    "quorumfs tail work/www/index.html -c 4",
    `quorumfs diff ./site work/www --links skip ${filters} -o json`,
    `quorumfs ls -r work --all --literal ${filters} -o json`,
    "quorumfs find work --name *.html --iname *.HTML --min-size 1 --max-size 1GiB --newer-than 1h --older-than 0s " +
      `--long --print0=false --literal ${filters} -o json`,
    `quorumfs du work -d 1 --literal ${filters} -o json`,
    "quorumfs state --all --totals -o json",
    "quorumfs watch work --since no-cursor --once -o jsonl",
    "quorumfs feed cursor work -o json",
    "quorumfs feed ls -o json",
    "quorumfs key rotate ci --grace 1h -o json",
    "quorumfs context unset -o json",
  ],
  // Each runs alone: a change that has competed with another for the file may not name the current version.
  ["quorumfs cp work/www/index.html files/none --if-version 999 -o json"],
  ["quorumfs mv work/www/index.html files/none --if-version 999 -o json"],
  [
    "quorumfs replicate work files/replica --once --delete --overwrite --state-file replica.json -o json",
    // Nothing changes below this prefix, so nothing is sent.
    "quorumfs watch work/none/ --once --cursor-file cursor.txt --webhook http://localhost/ --webhook-secret-file token.txt --webhook-batch 5",
    `quorumfs mv -r files/copy files/moved --literal --dry-run=false --if-absent ${filters} -o json`,
    `quorumfs mv work/www/index.html files/none --if-match ${otherEtag} --explain -o json`,
    `quorumfs sync ./site files/site -p --allow-empty ${filters} -o json`,
    "quorumfs bucket list --all -o json",
    "quorumfs key list -o json",
    "quorumfs context remove here -o json",
  ],
  [
    "quorumfs replicate work files/replica --once --verify --state-file replica.json -o json",
    "quorumfs replicate work s3://copy --status --s3-endpoint http://localhost --s3-region here --state-file none.json " +
      "--compare-every 1d --interval 1s --metrics-port off --metrics-host 127.0.0.1 -o json",
    `quorumfs rm -r files/moved --yes --literal --dry-run=false ${filters} -o json`,
    "quorumfs bucket audit work off -o json",
    "quorumfs key revoke ci -o json",
  ],
  ["quorumfs feed off work -o json", "quorumfs key delete ci -o json", "quorumfs wait --in-sync -q -o json"],
];

/** These run on the stored cluster, which has TLS. Its directory has `secret.txt`, the secret of the key named here. */
export const secureCommands: readonly (readonly string[])[] = [
  ["quorumfs login ENDPOINT --access-key QFSREADERREADERREADE --secret-key-file secret.txt -o json"],
  ["quorumfs login --file supernode-1/admin-login.json -o json"],
  [
    "quorumfs token --valid 1h -o json",
    "quorumfs cert client reader --valid 1d",
    "quorumfs supernode token --valid 1h -o json",
    "quorumfs supernode list -o json",
    "quorumfs supernode remove nowhere.invalid:7000 -o json",
    "quorumfs audit show --bucket files --path notes --key admin --outcome ok --since 2020-01-01T00:00:00Z --until 0s -n 1 -o json",
    "quorumfs audit verify -o json",
    "quorumfs context add secure --login supernode-1/admin-login.json -o json",
  ],
  ["quorumfs logout ENDPOINT -o json"],
];

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = [
  "quorumfs-local --supernodes=3 --s3-port=9200",
  "quorumfs-supernode --advertise=s2:7000 --join=s1:7000 --spare=true --tls=required --insecure=false --tls-name=s2.example " +
    "--authority-dir=authority --console-cert=console.pem --console-key=console.key",
  "quorumfs-supernode --reseed-from=n1:7001 --generation=2",
  `quorumfs-datanode --join=${token}@s1:7000 --insecure=false --processes=2 --machine=n1 --direct-io=false --audit-keep=30d ` +
    "--audit-size=1GiB --encrypt-with=new.key --old-key=old.key",
  `quorumfs-s3 --endpoint=s1:7000 --join=${token}@s1:7000 --tls-cert=s3.pem --tls-key=s3.key --tls-name=s3.example ` +
    "--allow-http=true --host=127.0.0.2 --port=9001 --processes=2 --domain=s3.example --cors-origin=https://app.example " +
    "--abandon-uploads=1d --metrics-port=9103 --metrics-host=127.0.0.2 --data-dir=data --log-dir=logs --log-level=warn " +
    "--log-format=json --config=settings.json",
  "quorumfs-catalog --postgres=postgres://db/catalog --schema=files --endpoint=s1:7000 --bucket=logs --chunks=false " +
    "--rescan-every=1h --once=true --log-dir=logs --log-level=warn --log-format=json --config=settings.json",
];
