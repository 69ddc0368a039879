/** The ways in which a request can reach a file. Each attempt resolves to whether it was allowed. */
import {
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  GetObjectTaggingCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import type { QuorumFs } from "@quorumfs/client";
import { exitCodeOf, type KeyPair, s3TagsAttribute } from "@quorumfs/core";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import type { CliBench } from "@quorumfs/test-support/cli";
import { errnoOf, Machine } from "@quorumfs/test-support/mount-internals";
import type { Request } from "./policy-cases.js";

export interface Target {
  readonly bucket: string;
  readonly folder: string;
  readonly name: string;
  readonly path: string;
  /** In the format of `x-amz-tagging`. */
  readonly tags: string;
}

/** An operation that a door lacks is missing. */
export type Door = Partial<Record<Request["operation"], (target: Target) => Promise<boolean>>>;

/** No policy names this file, so only the listing of its whole folder has it. */
export const unnamedFile = "unnamed";

export const contentOf = (path: string) => Buffer.alloc(path.endsWith(".bin") ? 140_000 : 10, path);

/** Any failure but a refusal fails the test. */
function doorOf(
  isRefusal: (thrown) => boolean,
  attempts: Partial<Record<Request["operation"], (target: Target) => Promise<unknown>>>,
): Door {
  const refused = (thrown) => {
    if (isRefusal(thrown)) return false;
    throw thrown;
  };
  return Object.fromEntries(
    Object.entries(attempts).map(([name, attempt]) => [name, (target) => attempt(target).then(() => true, refused)]),
  );
}

const objectOf = ({ bucket, path }: Target) => ({ Bucket: bucket, Key: path });
const fileOf = ({ bucket, path }: Target) => `${bucket}/${path}`;
const isS3Refusal = (thrown) => thrown.$metadata?.httpStatusCode === 403 || thrown.Code === "AccessDenied";

export function s3Door(s3: S3Client): Door {
  const put = (at: Target, Tagging?: string) =>
    s3.send(new PutObjectCommand({ ...objectOf(at), Body: contentOf(at.path), Tagging }));
  return doorOf(isS3Refusal, {
    get: async (at) => (await s3.send(new GetObjectCommand(objectOf(at)))).Body.transformToByteArray(),
    put: (at) => put(at),
    putTagged: (at) => put(at, at.tags),
    delete: (at) => s3.send(new DeleteObjectCommand(objectOf(at))),
    list: (at) => s3.send(new ListObjectsV2Command({ Bucket: at.bucket, Prefix: at.folder })),
    getTags: (at) => s3.send(new GetObjectTaggingCommand(objectOf(at))),
  });
}

/** The operations of S3 that need the same actions as those above, but are decided in other places. */
export function otherS3Door(s3: S3Client): Door {
  const upload = async (at: Target, Tagging?: string) => {
    const { UploadId } = await s3.send(new CreateMultipartUploadCommand({ ...objectOf(at), Tagging }));
    const own = { ...objectOf(at), UploadId };
    const { ETag } = await s3.send(new UploadPartCommand({ ...own, PartNumber: 1, Body: contentOf(at.path) }));
    await s3.send(
      new CompleteMultipartUploadCommand({ ...own, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } }),
    );
  };
  return doorOf(isS3Refusal, {
    get: (at) => s3.send(new HeadObjectCommand(objectOf(at))),
    put: (at) => upload(at),
    putTagged: (at) => upload(at, at.tags),
    delete: async ({ bucket, path }) => {
      const { Errors } = await s3.send(
        new DeleteObjectsCommand({ Bucket: bucket, Delete: { Objects: [{ Key: path }] } }),
      );
      if (Errors) throw Object.assign(new Error(Errors[0].Message), Errors[0]);
    },
  });
}

export function sdkDoor(fs: QuorumFs): Door {
  return doorOf(({ code }) => code === "permission_denied", {
    get: (at) => fs.get(fileOf(at)),
    put: (at) => fs.put(fileOf(at), contentOf(at.path)),
    putTagged: (at) => fs.put(fileOf(at), contentOf(at.path), { attributes: { [s3TagsAttribute]: at.tags } }),
    delete: (at) => fs.delete(fileOf(at)),
    list: async ({ bucket, folder }) => {
      for await (const _ of fs.list(bucket, { prefix: folder }));
    },
  });
}

export function commandLineDoor(cli: CliBench, connectTo: () => Promise<QuorumFs>): Door {
  const run = async (...args: string[]) => {
    const { code, err } = await cli.run(args, { connectTo });
    if (code !== 0) throw Object.assign(new Error(err), { code });
  };
  const put = async (at: Target, ...flags: string[]) => {
    await cli.write({ [at.name]: contentOf(at.path) });
    await run("put", cli.path(at.name), fileOf(at), ...flags);
  };
  return doorOf(({ code }) => code === exitCodeOf("permission_denied"), {
    get: (at) => run("cat", fileOf(at)),
    put: (at) => put(at),
    putTagged: (at) => put(at, "--attribute", `${s3TagsAttribute}=${at.tags}`),
    delete: (at) => run("rm", fileOf(at)),
    list: (at) => run("ls", `${at.bucket}/${at.folder}`),
  });
}

export async function consoleDoor(url: string, { accessKey, secretKey }: KeyPair) {
  const login = await askJson(url, "/api/login", "POST", { accessKey, secretKey });
  if (login.status !== 204) throw new Error(login.text);
  const headers = { Cookie: login.headers["set-cookie"][0].split(";")[0] };
  const send = async (method: string, route: string, query: Record<string, string>, body?: Buffer) => {
    const { status, text } = await ask(url, `/api/${route}?${new URLSearchParams(query).toString()}`, {
      method,
      headers,
      body,
    });
    if (status >= 300) throw Object.assign(new Error(text), { status });
    return text;
  };
  const door = doorOf(({ status }) => status === 403, {
    get: ({ bucket, path }) => send("GET", "files/content", { bucket, path }),
    put: ({ bucket, path }) => send("PUT", "files/content", { bucket, path }, contentOf(path)),
    delete: ({ bucket, path }) => send("DELETE", "files/content", { bucket, path }),
    // Of a refused folder, the console still shows the prefixes that a policy names, if they may be listed.
    list: async ({ bucket, folder }) => {
      const { entries } = JSON.parse(await send("GET", "files", { bucket, prefix: folder }));
      if (!entries.some(({ path }) => path === folder + unnamedFile))
        throw Object.assign(new Error("only a part is listed"), { status: 403 });
    },
  });
  const rename = (bucket: string, file: { path: string; to: string }) =>
    ask(url, "/api/files/move", {
      method: "POST",
      headers: { ...headers, "Content-Type": "application/json" },
      body: JSON.stringify({ bucket, files: [file] }),
    });
  return { door, rename, logOut: () => send("POST", "logout", {}) };
}

/** Mounts the file's folder anew for each attempt, and makes the calls that the kernel would make. */
export function mountDoor(cluster: QuorumFs, stateDirectory: string): Door {
  const mounted = (use: (machine: Machine, target: Target) => Promise<unknown>) => async (target: Target) => {
    const machine = new Machine({ cluster, stateDirectory, bucket: target.bucket, prefix: target.folder });
    try {
      await use(machine, target);
    } finally {
      await machine.fs.close();
    }
  };
  return doorOf((thrown) => errnoOf(thrown) === "EACCES", {
    get: mounted((machine, { name }) => machine.readFile(name)),
    put: mounted((machine, { name, path }) => machine.writeFile(name, contentOf(path))),
    delete: mounted((machine, { name }) => machine.unlink(name)),
    list: mounted((machine) => machine.readdir("")),
  });
}
