// Preloaded into a server, this makes its disk slow. While the data directory has a file `slow`, each
// flush takes 300 ms longer. While it has `stuck`, the flush that ends a sync does not return.
// While it has `hung`, no flush returns. No flush of its logs and snapshots reaches the real disk,
// which other tests may keep busy.

#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int has(const char *dir, const char *name) {
  char path[4200];
  snprintf(path, sizeof path, "%s/%s", dir, name);
  return access(path, F_OK) == 0;
}

static int flush(long call, int file) {
  char link[64], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  char *rest = readlink(link, path, sizeof path - 1) > 0 ? strstr(path, "/version-2/") : NULL;
  if (rest != NULL) {
    *rest++ = 0;
    if (has(path, "slow")) usleep(300000);
    while (has(path, "hung")) usleep(50000);
    while (strstr(rest, "currentEpoch") && has(path, "stuck")) usleep(50000);
    return 0;
  }
  return syscall(call, file);
}

int fsync(int file) { return flush(SYS_fsync, file); }
int fdatasync(int file) { return flush(SYS_fdatasync, file); }
