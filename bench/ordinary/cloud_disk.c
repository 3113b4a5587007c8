// Preloaded into a server, this makes each flush a sleep of 1 ms, as long as that of a cloud disk.
// The machine's own disk then has no part in the figures.

#include <time.h>

static int rest(void) {
  nanosleep(&(struct timespec){0, 1000000}, NULL);
  return 0;
}

int fsync(int file) { return rest(); }
int fdatasync(int file) { return rest(); }
