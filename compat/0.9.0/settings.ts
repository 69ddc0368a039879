/** The settings of all commands. The test gives them as flags, and the same again from the environment. */
const token = `qfs1-${"A".repeat(70)}`;
const caching =
  "--public-url=https://s3.example --public-acls=honor --pin-writes=false --cache-dir=cache --cache-size=1GiB";
const superNode = "--first-bucket=false --console-allow-http=true";
const dataNode = "--witness-wait=30s --quarantine-period=1d --metadata-dir=ssd";
const gateway = "--region=eu-west-1 --trusted-proxy=10.0.0.0/8 --max-transfers=100";
const certificates = "--tls-cert=s3.pem --tls-key=s3.key --tls-cert-dir=certs";
const website = "--website-port=8080 --website-domain=web.example --minio-metrics=public";
const vault =
  "--kms-vault=https://vault.example/v1/transit --kms-vault-ca=ca.pem --kms-vault-timeout=2s --kms-default-key=main";
export const vaultWithFile = `${vault} --kms-vault-token-file=token.txt`;
const keySources = [
  "--kms-key-file=kms.keys --kms-auto-encryption=true",
  `--kms-secret-key=main:${"A".repeat(43)}=`,
  vaultWithFile,
  `${vault} --kms-vault-token=a-token`,
];

export const settings: readonly string[] = [
  "quorumfs --endpoint=s1:7000 --endpoint=s2:7000 --timeout=5s --output=jsonl --consistency=relaxed --parallel=2 --config=settings.json",
  "quorumfs-local --nodes=5 --replicas=4 --port=9000 --host=127.0.0.2 --data-dir=data --zones=a,b --ephemeral=true " +
    "--console-port=9100 --log-level=warn --config=settings.json",
  "quorumfs-supernode --host=127.0.0.2 --port=9000 --replicas=5 --initial-nodes=7 --dead-after=1h --reseed-from=n1:7001 " +
    "--reseed-from=n2:7001 --console-port=9100 --console-host=127.0.0.2 --console-token=a-long-enough-token " +
    "--console-name=files.example --data-dir=data --log-dir=logs --log-level=warn --log-format=json --config=settings.json",
  "quorumfs-supernode --console-token-file=token.txt",
  "quorumfs-datanode --supernode=s1:7000 --host=127.0.0.2 --port=9001 --advertise=n1:9001 --metrics-port=9101 " +
    "--metrics-host=127.0.0.2 --count-operations=false --node-id=5 --forgive-store=true --zone=rack-1 --capacity=500GiB " +
    "--scrub-period=7d --upload-lease=12h --retire-after=300s --full-below=10% --data-dir=data --log-dir=logs --log-level=warn " +
    "--log-format=json --config=settings.json",
  "quorumfs-workload --mode=read-heavy --read-ratio=0.7 --ops=5 --duration=30s --concurrency=8 --files=9 --size=1KiB..4KiB " +
    "--distribution=hotspot --rate=100 --seed=3 --bucket=config --processes=2 --endpoint=s1:7000 --endpoint=s2:7000 --timeout=5s " +
    "--verify=true --keep=true --output=csv --progress=none --report=report.html --metrics-port=9102 --metrics-host=127.0.0.2 " +
    "--config=settings.json",
  "quorumfs-local --supernodes=3 --s3-port=9200",
  "quorumfs-supernode --advertise=s2:7000 --join=s1:7000 --spare=true --tls=required --insecure=false --tls-name=s2.example " +
    "--authority-dir=authority --console-cert=console.pem --console-key=console.key",
  "quorumfs-supernode --reseed-from=n1:7001 --generation=2",
  `quorumfs-datanode --join=${token}@s1:7000 --insecure=false --processes=2 --machine=n1 --direct-io=false --audit-keep=30d ` +
    "--audit-size=1GiB --encrypt-with=new.key --old-key=old.key",
  `quorumfs-s3 --endpoint=s1:7000 --join=${token}@s1:7000 --tls-cert=s3.pem --tls-key=s3.key --tls-name=s3.example ` +
    "--allow-http=true --host=127.0.0.2 --port=9001 --domain=s3.example --cors-origin=https://app.example " +
    "--abandon-uploads=1d --metrics-port=9103 --metrics-host=127.0.0.2 --data-dir=data --log-dir=logs --log-level=warn " +
    "--log-format=json --config=settings.json",
  "quorumfs-catalog --postgres=postgres://db/catalog --schema=files --endpoint=s1:7000 --bucket=logs --chunks=false " +
    "--rescan-every=1h --once=true --log-dir=logs --log-level=warn --log-format=json --config=settings.json",
  "quorumfs-local --encrypt=true --lifecycle-day=10s",
  "quorumfs-supernode --lifecycle-day=10s --reseed-from=n1:7001 --reseed-lost=2,3 --tls=required --secret-file=cluster.secret",
  "quorumfs-datanode --supernode=s1:7000 --disks=a,b --blocking-journal=false",
  `quorumfs-s3 ${caching}`,
  "quorumfs-workload --seed=1 --pin-writes=false",
  "quorumfs-server --peers=127.0.0.2,127.0.0.3,127.0.0.4 --secret-file=cluster.secret --host=127.0.0.2 --listen=127.0.0.2 " +
    "--port=8000 --s3-port=9001 --data-dir=data --supernodes=1 --replicas=2 --rebalance=true " +
    "--access-key=QFSAAAAAAAAAAAAAAAAA --secret-key=a-long-enough-secret --buckets=logs --tls-name=s3.example " +
    "--log-dir=logs --log-level=warn --log-format=json --forgive-store=true --zone=rack-1 --processes=2 --machine=n1 " +
    "--capacity=500GiB --direct-io=false --blocking-journal=false --scrub-period=7d --upload-lease=12h --retire-after=300s " +
    "--full-below=10% --audit-keep=30d --audit-size=1GiB --encrypt-with=new.key --old-key=old.key --tls-cert=s3.pem " +
    `--tls-key=s3.key --allow-http=true --domain=s3.example --cors-origin=https://app.example --abandon-uploads=1d ${caching} ` +
    "--dead-after=1h --console-name=files.example --console-cert=console.pem --console-key=console.key --config=settings.json",
  "quorumfs-server --disks=a,b --reseed-from=n1:7001 --reseed-lost=2,3 --generation=2",
  `quorumfs-supernode ${superNode}`,
  `quorumfs-datanode --supernode=s1:7000 ${dataNode} --socket-dir=sockets`,
  `quorumfs-s3 ${gateway} --socket-dir=sockets`,
  "quorumfs-workload --seed=1 --stop-grace=5s",
  `quorumfs-server ${superNode} ${dataNode} ${gateway}`,
  "quorumfs-supernode --copy-dir=copy --console-login=first-key",
  "quorumfs-local --website-port=8080",
  `quorumfs-s3 ${website}`,
  `quorumfs-server ${website} --one-process=false`,
  "quorumfs-workload --seed=1 --s3=http://s3.example --verify=true --conditions=false --deletes=false",
  ...["local", "s3", "server"].flatMap((name) => keySources.map((flags) => `quorumfs-${name} ${flags}`)),
  "quorumfs-local --kms-secret-key-file=kms.keys",
  "quorumfs-s3 --kms-secret-key-file=kms.keys --console-url=https://console.example",
  "quorumfs-server --kms-secret-key-file=kms.keys --lifecycle-day=1h",
  "quorumfs-supernode --kms-secret-key-file=kms.keys --console-join-command=join",
  "quorumfs-supernode --kms-key-file=kms.keys --kms-auto-encryption=true",
  `quorumfs-supernode --kms-secret-key=main:${"A".repeat(43)}=`,
  `quorumfs-supernode ${vault} --kms-vault-token-file=token.txt`,
  `quorumfs-supernode ${vault} --kms-vault-token=a-token`,
  "quorumfs-supernode --minio-rules=true",
  "quorumfs-server --minio-rules=true",
  "quorumfs-workload --seed=1 --compare=1/3,2/2",
  "quorumfs-s3 --s3-threads=1",
  "quorumfs-server --s3-threads=1",
  "quorumfs-local --insecure=true",
  "quorumfs-supernode --survive=1 --survive-implied=true --encrypt-with=new.key --old-key=old.key",
  "quorumfs-datanode --supernode=s1:7000 --allow-plaintext=true",
  "quorumfs-s3 --beside=n1 --encrypt-with=new.key --old-key=old.key",
  "quorumfs-server --disks=a,b,c --survive=1 --allow-plaintext=true",
  "quorumfs-supernode --trusted-proxy=10.0.0.0/8 --console-cert=console.pem --console-key=console.key --console-cert-dir=certs",
  "quorumfs-datanode --supernode=s1:7000 --link-copies=false",
  `quorumfs-s3 ${certificates} --also-host=127.0.0.2 --refuse-existing-buckets=true`,
  `quorumfs-server ${certificates} --console-cert=console.pem --console-key=console.key --console-cert-dir=certs ` +
    "--link-copies=false --refuse-existing-buckets=true",
];
