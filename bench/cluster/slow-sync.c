// Adds 3 ms to each sync, as a network volume does. It has no effect on nats-server, which does not use libc.
//
//   cc -std=gnu23 -shared -fPIC bench/cluster/slow-sync.c -o dist/slow-sync.so
//   LD_PRELOAD=$PWD/dist/slow-sync.so node dist/bench/cluster/main.js --only '500 streams'

#include <sys/syscall.h>
#include <unistd.h>

static int delayed(long call, int fd) {
  usleep(3000);
  return syscall(call, fd);
}

int fsync(int fd) { return delayed(SYS_fsync, fd); }
int fdatasync(int fd) { return delayed(SYS_fdatasync, fd); }
