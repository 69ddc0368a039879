// The image loads this before each command, so that the command starts from the bytecode that the build has cached.
//
// NODE_COMPILE_CACHE alone would not find it: Node.js looks in a folder that it names after the user and the processor,
// although the bytecode depends on neither. So that folder becomes a link to ours. It is in /dev/shm, which a container
// with a read-only file system has too. V8 checks the bytecode, and compiles the source if they do not match, as
// happens under a memory limit below 1 GiB, where the server gives its processes other flags.
const { existsSync, lstatSync, mkdirSync, rmdirSync, symlinkSync } = process.getBuiltinModule("node:fs");
const { enableCompileCache, getCompileCacheDir } = process.getBuiltinModule("node:module");
const { basename, join } = process.getBuiltinModule("node:path");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

// A thread does not know its script yet. Those with much code all load the server's files.
const command = !isMainThread ? "quorumfs-storage" : basename(process.argv[1] ?? "none", ".js");
const cached = join(__dirname, "../../bytecode", command);

if (existsSync(cached) && process.env.NODE_COMPILE_CACHE === undefined) {
  try {
    const own = `/dev/shm/quorumfs-bytecode-${process.getuid()}`;
    mkdirSync(own, { recursive: true, mode: 0o700 });
    // Another user must not be able to supply the code.
    if (lstatSync(own).uid === process.getuid()) {
      enableCompileCache(join(own, command));
      const folder = getCompileCacheDir();
      if (lstatSync(folder).isDirectory()) {
        rmdirSync(folder);
        symlinkSync(cached, folder);
      }
    }
  } catch {
    // The command only starts more slowly.
  }
}
