/**
 * Somebody has the source's root key and cluster secret. The copy survives, by the commands of docs/guides/SITES.md.
 */
import { readFileSync } from "node:fs";
import { expect } from "@jest/globals";
import { binary, clone, patienceMs, waitUpTo } from "@quorumfs/test-support";
import type { Engine } from "./engine.js";

/** The engine's machine, in its own network. */
const host = "10.9.0.1";
const ports = { main: { native: 17000, s3: 19000 }, backup: { native: 27000, s3: 29000 } };
const waitUntil = waitUpTo(3 * patienceMs);
const inPhotos = { Action: ["s3:*"], Resource: ["arn:aws:s3:::photos", "arn:aws:s3:::photos/*"] };
const policyOf = (statement) => JSON.stringify({ Version: "2012-10-17", Statement: [statement] });

export async function survivesAttack(engine: Engine): Promise<void> {
  const blocks = readFileSync(`${clone}docs/guides/SITES.md`, "utf8").match(/(?<=```sh\n)[^`]+/g);
  const manual = (part: string) => blocks.find((text) => text.includes(part));
  // Each person has logins of their own.
  const as = (person: string) => (script: string) =>
    engine.run(`
      quorumfs() { XDG_CONFIG_HOME=$PWD/${person} QUORUMFS_TIMEOUT=${patienceMs}ms '${process.execPath}' '${binary("client")}' "$@" 2>&1; }
      ${script}`);
  const [operator, intruder] = [as("operator"), as("intruder")];
  const logIn = (site, user) =>
    `QUORUMFS_ACCESS_KEY=${user} QUORUMFS_SECRET_KEY=${user}-password quorumfs login ${host}:${ports[site].native}`;
  const s3 = (site, user, path, flags = "") =>
    `curl -sS --aws-sigv4 aws:amz:us-east-1:s3 -u ${user}:${user}-password -H x-amz-content-sha256:UNSIGNED-PAYLOAD ${flags} 'http://${host}:${ports[site].s3}/${path}'`;
  const atCopy = (user, path, flags = "") => engine.run(s3("backup", user, path, flags));
  const mc = (site, script) =>
    engine.run(`docker exec -i -e MC_HOST_own=http://${site}:${site}-password@localhost:9000 ${site} sh -e`, script);
  const addUser = (name, policy) =>
    `mc admin user add own ${name} ${name}-password; mc admin policy attach own ${policy} --user ${name}`;

  await Promise.all(
    Object.entries(ports).map(async ([site, port]) => {
      const root = `-e MINIO_ROOT_USER=${site} -e MINIO_ROOT_PASSWORD=${site}-password`;
      await engine.run(
        `docker run --detach --name ${site} -p ${port.native}:7000 -p ${port.s3}:9000 -v ${site}:/data ${root} quorumfs server /data --listen 0.0.0.0`,
      );
      await engine.healthy(site);
    }),
  );
  await mc(
    "main",
    `mc mb --with-versioning own/photos; ${addUser("app", "readwrite")}
    echo '${policyOf({ Effect: "Allow", ...inPhotos })}' > /tmp/limit.json
    mc admin user svcacct add own main --access-key account --secret-key account-password --policy /tmp/limit.json`,
  );
  const files = Object.entries({ empty: 0, small: 1000, chunk: 300_000, chunks: 5_000_000 });
  for (const [name, bytes] of files)
    await engine.run(
      `head -c ${bytes} /dev/urandom > ${name}; ${s3("main", "app", `photos/${name}`, `-f -T ${name}`)}`,
    );
  for (const path of ["private", "private/a"]) await atCopy("backup", path, "-f -X PUT -d ''");
  for (const [site, { native }] of Object.entries(ports))
    await operator(`quorumfs context add ${site} ${host}:${native}; ${logIn(site, site)}`);
  await operator(`quorumfs snapshot create photos nightly --context main; ${manual("site replicate")}`);
  let good;
  await waitUntil("the copy has the source's snapshot, and one of its own", async () => {
    const snapshots = JSON.parse(await operator("quorumfs snapshot list photos --no-space --context backup -o json"));
    good = snapshots.find(({ own, lockedUntil }) => own && lockedUntil)?.name;
    return good && snapshots.length === 2;
  });

  // At the source, the intruder can do everything.
  await mc("main", `${addUser("boss", "consoleAdmin")}; mc admin user rm own app`);
  await intruder(`
    (umask 077; docker exec main sh -c 'cat $(find /data -name secret -type f | head -n 1)' > stolen)
    quorumfs login ${host}:${ports.main.native} --secret-file stolen
    quorumfs key rotate account --grace 0s
    quorumfs snapshot delete photos nightly
    quorumfs rm -r photos --all-versions --yes
    echo pay | quorumfs put - photos/small
    quorumfs snapshot create photos ${good}
    quorumfs snapshot schedule photos --every 1min --keep 1
    echo '${policyOf({ ...inPhotos, Effect: "Deny", Principal: { AWS: "root" }, Action: "*" })}' | quorumfs bucket set photos --policy -`);
  await mc("main", addUser("planted", "readwrite"));
  await waitUntil("the damage has arrived", async () => {
    const versions = await atCopy("planted", "photos?versions=");
    const isPurged = versions.match(/<Key>/g)?.length === 1 && (await atCopy("planted", "photos/small")) === "pay\n";
    return isPurged && (await atCopy("backup", "photos/small")).includes("AccessDenied");
  });
  for (const user of ["app", "account"])
    await waitUntil(`${user} is locked out`, async () => (await atCopy(user, "photos")).includes("InvalidAccessKeyId"));

  // At the copy, none of the intruder's keys can.
  for (const user of ["main", "boss"]) expect(await atCopy(user, "private/a")).toContain("InvalidAccessKeyId");
  expect(await atCopy("planted", "private/a")).toContain("AccessDenied");
  for (const path of ["private/a", `photos--${good}/small`, "photos"])
    expect(await atCopy("planted", path, "-X DELETE")).toContain("AccessDenied");
  await intruder(logIn("backup", "planted"));
  for (const command of [
    `snapshot delete photos ${good}`,
    "snapshot schedule photos --off",
    "site promote photos --force --yes",
  ])
    expect(await intruder(`! quorumfs ${command}`)).toContain("is not allowed");

  expect(await operator(manual("site remove"))).toContain(good);
  expect(await operator(manual("--policy none").replaceAll("SNAPSHOT", good))).toContain("restored key app");
  await waitUntil("the gateway has the restored keys", async () =>
    (await atCopy("planted", "private/a")).includes("InvalidAccessKeyId"),
  );
  for (const user of ["app", "account"])
    for (const [name] of files) await engine.run(`${s3("backup", user, `photos/${name}`, "-f")} | cmp - ${name}`);
  await atCopy("account", "photos/new", "-f -T small");
  expect(await as("application")(`${logIn("backup", "app")}; quorumfs ls photos`)).toContain("chunks");
}
