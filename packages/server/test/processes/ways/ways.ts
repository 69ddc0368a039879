/** The five ways to a bucket, as one key uses them. Each has the operations that its users have. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { appendFile, chmod, mkdir, readdir, readFile, rename, unlink, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { formatLogin } from "@quorumfs/client";
import { binary, ownEnvironment, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { ask } from "@quorumfs/test-support/console-requests";
import { s3At, send } from "@quorumfs/test-support/s3";

/**
 * `touch` changes some attribute that nobody else looks at. `replace` writes by way of another file. `read` also gives
 * the metadata `owner`, where it can.
 */
export async function openWays(machine, { key, bucket, s3Options }) {
  const login = await machine.login(key);
  const fs = await machine.client(login, { timeoutMs: 60_000 });
  const bench = new CliBench(fs);
  const mount = await startMount(bench, { login, bucket });
  return {
    ways: {
      s3: s3Way(s3At(machine.s3Url, key), bucket, s3Options),
      sdk: sdkWay(fs, bucket),
      cli: cliWay(bench, () => machine.client(login, { timeoutMs: 60_000 }), bucket),
      console: await consoleWay(machine, key, bucket),
      mount: mountWay(mount.directory),
    },
    fs,
    mountPoint: mount.directory,
    async [Symbol.asyncDispose]() {
      await mount.stop();
      await fs.close();
      bench.close();
    },
  };
}

function s3Way(s3, Bucket, options) {
  const call = (operation, input) => send(s3, operation, { Bucket, ...input });
  return {
    write: (Key, Body) => call("PutObject", { Key, Body, ...options }),
    delete: (Key) => call("DeleteObject", { Key }),
    list: async () => ((await call("ListObjectsV2", {})).Contents ?? []).map(({ Key }) => Key),
    async read(Key) {
      // The SDK compares the content with its stored checksum.
      const { Body, ContentLength: size, Metadata } = await call("GetObject", { Key, ChecksumMode: "ENABLED" });
      return { content: await Body.transformToString(), size, owner: Metadata.owner };
    },
  };
}

function sdkWay(fs, bucket) {
  const at = (path) => `${bucket}/${path}`;
  return {
    write: (path, content) => fs.put(at(path), content),
    append: (path, content) => fs.append(at(path), content),
    touch: async (path) => fs.setAttributes(at(path), { ...(await fs.stat(at(path))).file.attributes, seen: "sdk" }),
    rename: (path, to) => fs.copy(at(path), at(to)).then(() => fs.delete(at(path))),
    delete: (path) => fs.delete(at(path)),
    async list() {
      const paths = [];
      for await (const { path } of fs.list(bucket)) paths.push(path);
      return paths;
    },
    async read(path) {
      const { content, file } = await fs.get(at(path));
      return {
        content: Buffer.from(content).toString(),
        size: file.plaintextSize ?? file.size,
        owner: file.attributes.owner,
      };
    },
  };
}

function cliWay(bench, connectTo, bucket) {
  const run = async (line, ...input) => {
    const { code, out, err } = await bench.run(line.split(" "), { input, connectTo });
    if (code !== 0) throw new Error(err);
    return out;
  };
  return {
    write: (path, content) => run(`put - ${bucket}/${path} -o json`, content),
    async replace(path, content) {
      await mkdir(bench.path(path));
      await writeFile(bench.path(`${path}/${path}`), content);
      await run(`sync ${bench.path(path)} ${bucket}/ -o json`);
    },
    append: (path, content) => run(`put --append - ${bucket}/${path} -o json`, content),
    rename: (path, to) => run(`mv ${bucket}/${path} ${bucket}/${to} -o json`),
    delete: (path) => run(`rm ${bucket}/${path} -o json`),
    list: async () => JSON.parse(await run(`ls ${bucket} -o json`)).map(({ path }) => path),
    read: async (path) => ({ content: await run(`cat ${bucket}/${path}`) }),
  };
}

async function consoleWay(machine, { accessKey, secretKey }, bucket) {
  const url = `http://127.0.0.1:${Number(machine.endpoints[0].split(":")[1]) + 80}`;
  let Cookie = "";
  const call = async (method, route, value = undefined) => {
    const isJson = typeof value === "object";
    const headers = { Cookie, ...(isJson && { "Content-Type": "application/json" }) };
    const answer = await ask(url, `/api/${route}`, { method, headers, body: isJson ? JSON.stringify(value) : value });
    if (answer.status >= 300 || answer.json?.failures?.length) throw new Error(answer.text);
    return answer;
  };
  const logIn = async () => {
    [Cookie] = (await call("POST", "login", { accessKey, secretKey })).headers["set-cookie"][0].split(";");
  };
  await logIn();
  const at = (route, path) => `files/${route}?bucket=${bucket}&path=${path}`;
  const stat = async (path) => (await call("GET", at("stat", path))).json;
  return {
    logIn,
    write: (path, content) => call("PUT", at("content", path), content),
    async touch(path) {
      const { file, metadata, tags } = await stat(path);
      const changed = [...metadata.filter(({ name }) => name !== "seen"), { name: "seen", value: "console" }];
      await call("POST", at("metadata", path), { version: file.version, metadata: changed, tags });
    },
    rename: (path, to) => call("POST", "files/move", { bucket, files: [{ path, to }] }),
    delete: (path) => call("DELETE", at("content", path)),
    list: async () => (await call("GET", `files?bucket=${bucket}`)).json.entries.map(({ path }) => path),
    async read(path) {
      const { file, attributes } = await stat(path);
      return { content: (await call("GET", at("content", path))).text, size: file.size, owner: attributes.owner };
    },
  };
}

function mountWay(directory) {
  const at = (path) => `${directory}/${path}`;
  return {
    write: (path, content) => writeFile(at(path), content),
    async replace(path, content) {
      const editing = promisify(execFile)("sed", ["-i", "-f", "-", at(path)]);
      editing.child.stdin.end(`s,.*,${content},`);
      await editing;
    },
    append: (path, content) => appendFile(at(path), content),
    touch: (path) => chmod(at(path), 0o640),
    rename: (path, to) => rename(at(path), at(to)),
    delete: (path) => unlink(at(path)),
    list: () => readdir(directory),
    read: async (path) => ({ content: await readFile(at(path), "utf8") }),
  };
}

/** The mount lives in a namespace that ends with its process, so it cannot be left behind. */
async function startMount(bench, { login, bucket }) {
  const [point, QUORUMFS_LOGIN] = [bench.path("mount"), bench.path("login.json")];
  await mkdir(point);
  await writeFile(QUORUMFS_LOGIN, formatLogin(login), { mode: 0o600 });
  const env = { ...ownEnvironment(), QUORUMFS_LOGIN, XDG_STATE_HOME: bench.directory };
  const child = spawn("unshare", ["-m", process.execPath, binary("client"), "mount", bucket, point], {
    env,
    stdio: "ignore",
  });
  const ended = once(child, "exit");
  await waitUntil("it is mounted", () => readFileSync(`/proc/${child.pid}/mounts`, "utf8").includes(point));
  return { directory: `/proc/${child.pid}/root${point}`, stop: () => child.kill("SIGKILL") && ended };
}
