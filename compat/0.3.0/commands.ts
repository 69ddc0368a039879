/**
 * Command lines with every command and flag that this release has added. They run after those of 0.2.0, on the same
 * cluster and in the same directory, which also has `policy.json`.
 */
const grants = "--allow read:files --policy readers --group staff --limit policy.json";
const trust =
  "--issuer https://id.example --audience quorumfs --subject ci:* --jwks none --groups-claim teams --map web=staff " +
  "--login --client-secret-file token.txt --scope openid";
const webhook = "--webhook-token-file token.txt --webhook-format minio";

export const commands: readonly (readonly string[])[] = [
  ["quorumfs policy set readers policy.json -o json", "quorumfs policy set spare policy.json -o json"],
  ["quorumfs group set staff --allow list:files --policy readers --disabled=false -o json"],
  [
    `quorumfs user create ann ${grants} --expires 1d --access-key ANN --secret-key-file token.txt -o json`,
    `quorumfs key create bob ${grants} -o json`,
    `quorumfs role create builds ${trust} ${grants} -o json`,
  ],
  [
    "quorumfs user create ann-laptop --parent ann -o json",
    "quorumfs key create bob-laptop --parent bob -o json",
    `quorumfs user set ann ${grants} --expires 2d -o json`,
    `quorumfs key set bob ${grants} -o json`,
    `quorumfs role set builds ${trust} ${grants} -o json`,
  ],
  ["quorumfs policy attach spare --key ann -o json", "quorumfs policy attach spare --group staff -o json"],
  [
    ...["user", "group", "policy", "role"].flatMap((kind) =>
      ["list", "ls"].map((verb) => `quorumfs ${kind} ${verb} -o json`),
    ),
    "quorumfs policy show readers -o json",
    "quorumfs access check ann GetObject files/a --with aws:SourceIp=10.1.2.3 -o json",
    "quorumfs access who files -o json",
    "quorumfs session revoke --role builds --person ci:main -o json",
    "quorumfs whoami -o json",
    "quorumfs jobs list --node 1 -o json",
    "quorumfs jobs ls --node 1 -o json",
    "quorumfs time status -o json",
    "quorumfs recover conflicts -o json",
    "quorumfs audit show --person ci:main -o json",
    "quorumfs lifecycle add history/old/ --expire 7d --all-versions -o json",
    "quorumfs lifecycle add vault/old/ --expire-deleted 7d -o json",
  ],
  [
    "quorumfs policy detach spare --key ann -o json",
    "quorumfs policy detach spare --group staff -o json",
    "quorumfs group remove staff bob -o json",
    "quorumfs user disable ann-laptop -o json",
    "quorumfs jobs rate auto -o json",
  ],
  [
    "quorumfs group add staff bob -o json",
    "quorumfs user enable ann-laptop -o json",
    "quorumfs user rotate ann --grace 1h -o json",
    "quorumfs user revoke bob-laptop -o json",
    "quorumfs policy delete spare -o json",
    "quorumfs role delete builds -o json",
    "quorumfs quarantine empty --node 1 --yes -o json",
    "quorumfs time accept --yes -o json",
  ],
  ["quorumfs user delete ann-laptop -o json", "quorumfs user rm bob-laptop -o json"],
  // These are refused, or find nothing to do.
  [
    "quorumfs import no-url --dry-run --follow=false --again --verify=false --content --accounts --skip-unreadable " +
      "--accept-damaged --interval 1s --s3-region here -o json",
    `quorumfs watch work/none/ --once --cursor-file hook.txt --webhook http://localhost/ ${webhook}`,
    `quorumfs notify serve hook --webhook no-url ${webhook} -o json`,
    "quorumfs login ENDPOINT --sso=false --token-file token.txt --role builds --fingerprint none -o json",
    "quorumfs replicate work files/replica --once --resync --state-file resync.json -o json",
    "quorumfs session credentials -o json",
    "quorumfs supernode reseed --reseed-from localhost:1 --reseed-lost none -o json",
    "quorumfs cert authority -o json",
    "quorumfs recover cat files/none 1 -o json",
    "quorumfs recover drop files/none 1 --yes -o json",
    "quorumfs group delete none -o json",
    "quorumfs policy rm none -o json",
    "quorumfs role rm none -o json",
  ],
];

const superNode = "--first-bucket=false --console-allow-http=true";
const dataNode = "--witness-wait=30s --quarantine-period=1d --metadata-dir=ssd";
const gateway = "--region=eu-west-1 --trusted-proxy=10.0.0.0/8 --max-transfers=100";

/** As flags here, and the same again from the environment. */
export const settings: readonly string[] = [
  `quorumfs-supernode ${superNode}`,
  `quorumfs-datanode --supernode=s1:7000 ${dataNode} --socket-dir=sockets`,
  `quorumfs-s3 ${gateway} --socket-dir=sockets`,
  "quorumfs-workload --seed=1 --stop-grace=5s",
  `quorumfs-server ${superNode} ${dataNode} ${gateway}`,
];
