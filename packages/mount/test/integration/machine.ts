/** Drives a mount without a FUSE device, by making the calls that a kernel without caches would make. */
import { silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { scratchDirectory } from "../../src/adapters/scratch-directory.js";
import { errnoOf, SystemError } from "../../src/errno.js";
import { FileSystem } from "../../src/file-system.js";

const owner = { uid: 1000, gid: 1000 };
export const caller = { ...owner, pid: 1, signal: new AbortController().signal, onProgress: () => undefined };

/** Resolves to the errno of a call, or to "ok". */
export const outcome = (call) => call.then(() => "ok", errnoOf);

export class Machine {
  fs;
  errors = [];
  expired = [];

  constructor({ stateDirectory, ...options }) {
    this.fs = new FileSystem({
      bucket: "files",
      timeoutMs: 30_000,
      scratchBytesMax: 2 ** 30,
      owner,
      clock: systemClock(),
      random: systemRandom(),
      scratch: scratchDirectory(stateDirectory),
      log: { ...silentLog, error: (event, fields) => this.errors.push({ event, ...fields }) },
      kernel: {
        expireAttributes: () => undefined,
        storePages: () => undefined,
        expirePages: async () => undefined,
        expireName: (_directory, name) => this.expired.push(name),
      },
      processes: { nameOf: () => "", staysOpen: () => false },
      ...options,
    });
  }

  async child(path) {
    const names = path.split("/");
    const name = names.pop();
    return { parent: await this.inode(names.join("/")), name };
  }

  async inode(path, call = caller) {
    return path === "" ? this.fs.inodes.get(1) : this.fs.lookup(await this.child(path), call);
  }

  /** @param flags as for `fs.open` */
  async open(path, flags, isRepeat = false) {
    const mode = {
      reads: /[r+]/.test(flags),
      writes: flags !== "r",
      appends: flags.startsWith("a"),
      truncates: flags.startsWith("w"),
    };
    const isExclusive = flags.includes("x");
    // The kernel itself refuses a name that it has just created, and that the cluster does not have yet.
    if (isExclusive && this.fs.inodes.at(path)?.isDirty) throw new SystemError("EEXIST");
    const inode = isExclusive
      ? undefined
      : await this.inode(path).catch((error) => {
          if (error.code !== "ENOENT" || flags.startsWith("r")) throw error;
        });
    if (!inode) return this.fs.create(await this.child(path), { ...mode, isExclusive, mode: 0o644 }, caller);
    return this.fs.files.open(inode, mode, caller).catch((error) => {
      if (error.code !== "ESTALE" || isRepeat) throw error;
      return this.open(path, flags, true);
    });
  }

  write(file, offset, bytes) {
    return this.fs.files.write(file, offset, Buffer.from(bytes), caller);
  }

  async read({ inode }, offset = 0, length = 2 ** 30) {
    return Buffer.from(await inode.reader.read(offset, length, caller));
  }

  async close(file) {
    try {
      await this.fs.files.flush(file, caller);
    } finally {
      await this.fs.files.release(file);
    }
  }

  async writeFile(path, bytes, flags = "w") {
    const file = await this.open(path, flags);
    await this.write(file, flags === "a" ? undefined : 0, bytes);
    await this.close(file);
  }

  async readFile(path) {
    const file = await this.open(path, "r");
    const bytes = await this.read(file);
    await this.close(file);
    return bytes;
  }

  async text(path) {
    return String(await this.readFile(path));
  }

  async readdir(path) {
    const listing = this.fs.list(await this.inode(path));
    const names = [];
    for (let entries; (entries = await listing.from(names.length, caller)).length > 0;) {
      names.push(...entries.map(({ name, kind }) => (kind === "directory" ? `${name}/` : name)));
    }
    return names.slice(2);
  }

  async mkdir(path) {
    await this.fs.make(await this.child(path), { kind: "directory", mode: 0o755 }, caller);
  }

  async rmdir(path) {
    await this.inode(path);
    await this.fs.removeDirectory(await this.child(path), caller);
  }

  async unlink(path) {
    await this.inode(path);
    await this.fs.unlink(await this.child(path), caller);
  }

  async rename(from, to, ifAbsent = false) {
    await this.fs.rename(await this.child(from), await this.child(to), { ifAbsent }, caller);
  }
}
