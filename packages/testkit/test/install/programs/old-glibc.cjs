// Makes LMDB's binary fail to load, as it does on Debian 11.
const dlopen = process.dlopen.bind(process);
process.dlopen = (module, path, ...flags) => {
  if (!path.includes("lmdb")) return dlopen(module, path, ...flags);
  throw new Error(`/lib/x86_64-linux-gnu/libc.so.6: version \`GLIBC_2.34' not found (required by ${path})`);
};
