/**
 * Command lines that run in order against one cluster, those of one group side by side. `commands.json` says how each
 * ended, and what its JSON was made of. With `store-commands.ts` and `settings.ts`, they use every flag.
 *
 * ENDPOINT stands for the SuperNode's address. DataNodes 1, 2 and 3 hold everything; 4 has joined, with a small capacity.
 * `test/flags.test.ts` writes the files that the lines name.
 */
export type Groups = readonly (readonly string[])[];

const notesEtag = "935ec6c7bef627984919745d730cf4fd0ca94e4d88ba2da5304ab32981661e5e";
const otherEtag = "0".repeat(64);
const [requestId, otherRequestId] = ["00112233445566778899aabbccddeeff", "ffeeddccbbaa99887766554433221100"];
const copyRequestId = "0123456789abcdef0123456789abcdef";
const filters = "--exclude *.tmp --include * --ignore-file ignore.txt";
const selection = `${filters} --literal --dry-run=false`;
const s3 = "--s3-endpoint http://localhost --s3-region here";
const store = "--store 2+1 --after 1d --class STANDARD_IA=2+1 --yes";
const grants = "--allow read:files --policy readers --group staff --limit policy.json";
const trust =
  "--issuer https://id.example --audience quorumfs --subject ci:* --jwks none --groups-claim teams --map web=staff " +
  "--login --client-secret-file token.txt --scope openid";
const webhook = "--webhook-token-file token.txt --webhook-format minio";

const filesAndNodes: Groups = [
  [
    "quorumfs bucket create config -R 1 -W 3 --durability memory --output json --endpoint ENDPOINT",
    "quorumfs put notes.txt files/notes.txt --if-absent --attribute author=Ada --attribute kind=text --explain -o json",
    "quorumfs layout plan --replace 3:4 --activate 1 --moves -o json",
    "quorumfs layout plan --drain 4 --remove 3 --lost 2 -o json",
    "quorumfs layout stop -o json",
    "quorumfs node replace 3 4 --plan --yes --detach --lost=false -o json",
  ],
  [
    "quorumfs put -r site config/www --resume --links skip --parallel 4 --timeout 20s -o jsonl",
    `quorumfs put notes.txt files/notes.txt --if-match ${notesEtag} --repeat ${requestId} -o json`,
    "quorumfs upload notes.txt files/log --append -o json",
    "quorumfs layout apply --yes --detach -o json",
  ],
  [
    "quorumfs layout show --follow -o json",
    "quorumfs put notes.txt files/notes.txt --if-version 999 -o json",
    "quorumfs bucket list -o json",
    "quorumfs bucket info config -o json",
    "quorumfs get config/www/index.html copy.html --range 0-4 --explain -o json",
    "quorumfs get -r config/www mirror --resume -o json",
    "quorumfs download files/nothing -o json",
    "quorumfs cat config/www/index.html files/log",
    "quorumfs list -r config -o json",
    "quorumfs stat config/www/index.html --explain --consistency relaxed -o json",
    "quorumfs explain config/www/large.txt -o json",
  ],
  [
    "quorumfs node activate 4 --plan --yes --detach -o json",
    "quorumfs sync ./site files/synced --links follow --delete --dry-run=false -o json",
    "quorumfs state files --min-size 1 --max-size 1GiB --limit 1 --after files/a -o json",
    "quorumfs state --bucket files --prefix n --under-replicated --node 1 --assigned-to 1 --totals -o json",
    "quorumfs scrub start --node 1 --rate 50MiB --restart -o json",
    "quorumfs scrub pause --node 2 -o json",
    "quorumfs scrub status --node 3 -o json",
    "quorumfs status -e ENDPOINT -o json",
    "quorumfs node ls -o json",
    "quorumfs top --once --interval 1s -o json",
    "quorumfs events --kind node.joined --node 1 --severity info --since 1h --limit 5 --follow -o json",
    "quorumfs doctor --no-disk --quiet=false -o json",
    "quorumfs-workload -e ENDPOINT --ops 50 --concurrency 4 --files 5 --rate 1000 --seed 1 --verify --progress none -o json",
  ],
  ["quorumfs layout apply --drain 4 --yes -o json"],
  [
    "quorumfs node drain 4 --plan --yes --detach -o json",
    "quorumfs layout apply --activate 1 --remove 4 --replace 3:4 --lost 2 --yes -o json",
  ],
  ["stop DataNode 4"],
  [
    "quorumfs node remove 4 --lost --yes --detach=false --plan=false -o json",
    `quorumfs rm files/notes.txt --if-match ${notesEtag} --repeat ${otherRequestId} --explain -o json`,
    "quorumfs rm files/log --if-version 999 -o json",
    "quorumfs delete --recursive --force config/www -o json",
    "quorumfs completion",
  ],
  ["quorumfs layout history -o json", "quorumfs bucket delete config -o json"],
];

const copiesAndFeeds: Groups = [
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
    `quorumfs cp work/www/index.html files/none --if-match ${otherEtag} --repeat ${copyRequestId} --explain -o json`,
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

const versionsAndBackups: Groups = [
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
  [`quorumfs undelete -r history ${selection} -o json`],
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
    "quorumfs backup restore ./backup history/a --to restored --overwrite --dry-run=false --keys --files --secrets-key backup.key -o json",
    "quorumfs backup restore ./backup --snapshot none -o json",
    "quorumfs restore history/a --version-id null -o json",
    `quorumfs restore -r vault --as-of 0s --delete ${selection} -o json`,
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

const usersAndJobs: Groups = [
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

const publicFolders: Groups = [
  [
    "quorumfs bucket set history --policy-meaning minio -o json",
    "quorumfs-workload -e ENDPOINT --compare 2/2 --ops 5 --concurrency 1 --files 2 --seed 1 --progress none -o json",
  ],
  ["quorumfs bucket create gallery -o json"],
  ["quorumfs put notes.txt gallery/logos/a --encryption default -o json"],
  ["quorumfs bucket set gallery --add-public read --prefix logos/ -o json"],
  ["quorumfs bucket set gallery --remove-public --prefix logos/ -o json"],
  ["quorumfs backup create ./gallery-backup gallery -o json"],
  [
    "quorumfs backup get ./gallery-backup gallery/logos/a saved.txt --overwrite -o json",
    // These are refused.
    "quorumfs backup get ./gallery-backup gallery/logos/a --snapshot none -o json",
    "quorumfs backup get s3:// gallery/logos/a --s3-endpoint http://127.0.0.1:1 --s3-region here -o json",
  ],
];

const safeguards: Groups = [
  [
    "quorumfs protect --machines 1 --zones 1 --disks 1 --store 2+1 --plan -o json",
    "quorumfs node may-stop 1 --wait --timeout 5m --files-only -o json",
    "quorumfs node trust 1 --yes -o json",
    "quorumfs doctor --all --no-disk -o json",
    "quorumfs sync ./site gallery/ --delete --yes --dry-run -o json",
    "quorumfs mv gallery/logos/* files/logos/ --yes --dry-run -o json",
    "quorumfs backup create ./gallery-backup gallery --allow-plaintext --allow-unmounted -o json",
    "quorumfs replicate gallery files/gallery --once --allow-exposure --allow-plaintext --state-file gallery.json -o json",
    "quorumfs key revoke bob --since 1h -o json",
  ],
  [
    "quorumfs node may-stop --zone rack-1 --wait --timeout 5m --files-only -o json",
    "quorumfs backup restore ./gallery-backup gallery --to opened --allow-exposure --allow-plaintext -o json",
    "quorumfs lifecycle add gallery/ --expire 7d --yes -o json",
    "quorumfs user revoke ann --since 0s -o json",
  ],
  ["quorumfs protect --disks 1 --store 2+1 --yes --detach -o json"],
];

const losses = "--allow-loss acl,tags";

const wholeCopies: Groups = [
  ["quorumfs put notes.txt files/whole/a -o json", "quorumfs node confirm 1 -o json"],
  [`quorumfs cp files/whole/a files/whole/b ${losses} --allow-exposure -o json`],
  [`quorumfs mv files/whole/b files/whole/c ${losses} --allow-exposure -o json`],
  [`quorumfs sync files/whole/ files/twin/ ${losses} --allow-exposure -o json`],
  [
    `quorumfs diff files/whole/ files/twin/ ${losses} --allow-plaintext -o json`,
    `quorumfs backup create ./new-backup gallery --new-place ${losses} -o json`,
    `quorumfs replicate gallery files/third --once ${losses} --state-file third.json -o json`,
    // This is refused.
    `quorumfs import no-url ${losses} --allow-exposure -o json`,
  ],
  ["quorumfs backup restore ./new-backup gallery --to third --allow-loss version-ids -o json"],
];

export const commands: Groups = [
  filesAndNodes,
  copiesAndFeeds,
  versionsAndBackups,
  usersAndJobs,
  publicFolders,
  safeguards,
  wholeCopies,
].flat();
