// With LD_PRELOAD, this machine looks like one with pages of 16 KiB, and its volumes like those of Docker Desktop.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

// Only for LMDB, because V8 needs the true size.
long sysconf(int name) {
  long (*real)(int) = dlsym(RTLD_NEXT, "sysconf");
  Dl_info caller;
  if (name == _SC_PAGESIZE && dladdr(__builtin_return_address(0), &caller) && strstr(caller.dli_fname, "lmdb"))
    return 16384;
  return real(name);
}

int statfs(const char *path, struct statfs *volume) {
  int (*real)(const char *, struct statfs *) = dlsym(RTLD_NEXT, "statfs");
  int result = real(path, volume);
  volume->f_bsize = 1 << 20;
  return result;
}
