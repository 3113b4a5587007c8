// Preloaded into a server, this sees every call on the files under $FROZEN_ROOT/NAME, except on the
// server's own output (*.log). NAME is the folder of one server.
//
//   NAME.calls    gets a line for each call: "loop" or "thread", the call, and its path
//   NAME.frozen   while it exists, no call returns
//   NAME.low      while it exists, the file system seems nearly full

#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#define NEXT(name) \
  static __typeof__(name) *next; \
  if (next == NULL) next = dlsym(RTLD_NEXT, #name)

static long raw(long call, long a, long b, long c, long d, long e, long f) {
  NEXT(syscall);
  return next(call, a, b, c, d, e, f);
}

/** Puts the name of a mark of the server that owns `path` into `mark`. 0: no server owns it. */
static int markOf(const char *path, const char *ending, char mark[4200]) {
  const char *root = getenv("FROZEN_ROOT");
  if (root == NULL || path == NULL || strncmp(path, root, strlen(root)) != 0) return 0;
  size_t length = strlen(path);
  if (path[strlen(root)] != '/' || strcmp(path + length - 4, ".log") == 0) return 0;
  int end = strchrnul(path + strlen(root) + 1, '/') - path;
  snprintf(mark, 4200, "%.*s.%s", end, path, ending);
  return 1;
}

static int has(const char *path, const char *ending) {
  char mark[4200];
  return markOf(path, ending, mark) && raw(SYS_faccessat, AT_FDCWD, (long) mark, F_OK, 0, 0, 0) == 0;
}

static void onPath(const char *call, const char *path) {
  char mark[4200], line[4300];
  if (!markOf(path, "calls", mark)) return;
  int before = errno;
  const char *where = gettid() == getpid() ? "loop" : "thread";
  int length = snprintf(line, sizeof line, "%s %s %s\n", where, call, path);
  long file = raw(SYS_openat, AT_FDCWD, (long) mark, O_WRONLY | O_CREAT | O_APPEND, 0644, 0, 0);
  raw(SYS_write, file, (long) line, length, 0, 0, 0);
  raw(SYS_close, file, 0, 0, 0, 0, 0);
  while (has(path, "frozen")) usleep(20000);
  errno = before;
}

static void onHandle(const char *call, int handle) {
  char link[64], path[4096] = "";
  int before = errno;
  snprintf(link, sizeof link, "/proc/self/fd/%d", handle);
  if (readlink(link, path, sizeof path - 1) > 0) onPath(call, path);
  errno = before;
}

static void onEither(const char *call, int handle, const char *path) {
  if (path != NULL && *path == '/') onPath(call, path);
  else onHandle(call, handle);
}

#define WRAP(result, name, parameters, arguments, look) \
  result name parameters { \
    NEXT(name); \
    look; \
    return next arguments; \
  }

#define OPEN(name, parameters, arguments) \
  int name parameters { \
    NEXT(name); \
    va_list rest; \
    va_start(rest, flags); \
    int mode = va_arg(rest, int); \
    va_end(rest); \
    onPath("open", p); \
    return next arguments; \
  }

OPEN(open, (const char *p, int flags, ...), (p, flags, mode))
OPEN(open64, (const char *p, int flags, ...), (p, flags, mode))
OPEN(openat, (int h, const char *p, int flags, ...), (h, p, flags, mode))
OPEN(openat64, (int h, const char *p, int flags, ...), (h, p, flags, mode))
WRAP(int, close, (int h), (h), onHandle("close", h))
WRAP(int, closedir, (DIR *d), (d), onHandle("close", dirfd(d)))
WRAP(ssize_t, read, (int h, void *b, size_t n), (h, b, n), onHandle("read", h))
WRAP(ssize_t, pread64, (int h, void *b, size_t n, off64_t at), (h, b, n, at), onHandle("read", h))
WRAP(ssize_t, write, (int h, const void *b, size_t n), (h, b, n), onHandle("write", h))
WRAP(ssize_t, writev, (int h, const struct iovec *v, int n), (h, v, n), onHandle("write", h))
WRAP(ssize_t, pwrite64, (int h, const void *b, size_t n, off64_t at), (h, b, n, at),
     onHandle("write", h))
WRAP(off64_t, lseek64, (int h, off64_t at, int from), (h, at, from), onHandle("seek", h))
// No flush reaches the real disk, which other tests may keep busy.
int fsync(int h) { onHandle("flush", h); return 0; }
int fdatasync(int h) { onHandle("flush", h); return 0; }
WRAP(int, ftruncate64, (int h, off64_t n), (h, n), onHandle("truncate", h))
WRAP(int, rename, (const char *p, const char *to), (p, to), onPath("rename", p))
WRAP(int, unlink, (const char *p), (p), onPath("unlink", p))
WRAP(int, unlinkat, (int h, const char *p, int f), (h, p, f), onEither("unlink", h, p))
WRAP(int, mkdir, (const char *p, mode_t m), (p, m), onPath("mkdir", p))
WRAP(int, chmod, (const char *p, mode_t m), (p, m), onPath("chmod", p))
WRAP(int, chown, (const char *p, uid_t u, gid_t g), (p, u, g), onPath("chown", p))
WRAP(int, access, (const char *p, int m), (p, m), onPath("stat", p))
WRAP(int, stat64, (const char *p, struct stat64 *s), (p, s), onPath("stat", p))
WRAP(int, lstat64, (const char *p, struct stat64 *s), (p, s), onPath("stat", p))
WRAP(int, fstat64, (int h, struct stat64 *s), (h, s), onHandle("stat", h))
WRAP(int, statx, (int h, const char *p, int f, unsigned m, struct statx *s), (h, p, f, m, s),
     onEither("stat", h, p))
WRAP(char *, realpath, (const char *p, char *to), (p, to), onPath("stat", p))
WRAP(DIR *, opendir, (const char *p), (p), onPath("readdir", p))
WRAP(int, scandir64, (const char *p, struct dirent64 ***l, int (*f)(const struct dirent64 *),
     int (*c)(const struct dirent64 **, const struct dirent64 **)), (p, l, f, c),
     onPath("readdir", p))

#define STATFS(name) \
  int name(const char *path, struct name *facts) { \
    NEXT(name); \
    onPath("statfs", path); \
    int result = next(path, facts); \
    if (result == 0 && has(path, "low")) facts->f_bavail = 1000; \
    return result; \
  }

STATFS(statfs)
STATFS(statfs64)

/** Node and Deno make some calls by their numbers. */
long syscall(long call, ...) {
  long a[6];
  va_list rest;
  va_start(rest, call);
  for (int i = 0; i < 6; i++) a[i] = va_arg(rest, long);
  va_end(rest);
  if (call == SYS_close) onHandle("close", a[0]);
  if (call == SYS_statx) onEither("stat", a[0], (const char *) a[1]);
  return raw(call, a[0], a[1], a[2], a[3], a[4], a[5]);
}
