// A model of a cloud volume, for LD_PRELOAD. A call that makes the kernel read from the disk waits
// for its turn under two limits, which all threads of the process share, and then for the latency.
// Writes and the page faults of memory maps are free.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum {
  second_ns = 1000000000,
  latency_ns = 1000000,
  ns_per_read = second_ns / 3000,
  ns_per_byte = second_ns / 125000000,
};

// The file that KLAMM_BENCH_VOLUME names, which volume.ts shares with all processes.
static struct {
  _Atomic int64_t is_on;
  _Atomic int64_t reads;
} *control;

// Until when the earlier reads of this process have used up each limit.
static _Atomic int64_t reads_until_ns, bytes_until_ns;

__attribute__((constructor)) static void map_control(void) {
  const char *path = getenv("KLAMM_BENCH_VOLUME");
  int file = path == NULL ? -1 : open(path, O_RDWR);
  void *map = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  // Otherwise a plain disk would be reported as the volume.
  if (map == MAP_FAILED) abort();
  close(file);
  control = map;
}

static int64_t later(int64_t a, int64_t b) { return a > b ? a : b; }

// Includes what the kernel has read ahead for this thread.
static int64_t bytes_from_disk(void) {
  struct rusage usage;
  getrusage(RUSAGE_THREAD, &usage);
  return 512 * (int64_t)usage.ru_inblock;
}

// Returns when the reserved time begins.
static int64_t reserve(_Atomic int64_t *until_ns, int64_t now_ns, int64_t cost_ns) {
  int64_t seen = *until_ns;
  while (!atomic_compare_exchange_weak(until_ns, &seen, later(seen, now_ns) + cost_ns)) {}
  return later(seen, now_ns);
}

static void charge(int64_t bytes) {
  if (bytes == 0) return;
  control->reads++;
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  int64_t now_ns = (int64_t)now.tv_sec * second_ns + now.tv_nsec;
  int64_t transfer_ns = bytes * ns_per_byte;
  int64_t start_ns = later(reserve(&reads_until_ns, now_ns, ns_per_read),
                           reserve(&bytes_until_ns, now_ns, transfer_ns));
  int64_t end_ns = start_ns + transfer_ns + latency_ns;
  struct timespec end = {end_ns / second_ns, end_ns % second_ns};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {}
}

#define CHARGED(name, ...)                                          \
  static __typeof__(name) *next;                                    \
  if (next == NULL) next = dlsym(RTLD_NEXT, #name);                 \
  if (control == NULL || !control->is_on) return next(__VA_ARGS__); \
  int64_t before = bytes_from_disk();                               \
  ssize_t result = next(__VA_ARGS__);                               \
  charge(bytes_from_disk() - before);                               \
  return result

typedef const struct iovec *buffers;

ssize_t read(int fd, void *to, size_t n) { CHARGED(read, fd, to, n); }
ssize_t pread(int fd, void *to, size_t n, off_t at) { CHARGED(pread, fd, to, n, at); }
ssize_t pread64(int fd, void *to, size_t n, off64_t at) { CHARGED(pread64, fd, to, n, at); }
ssize_t preadv(int fd, buffers to, int n, off_t at) { CHARGED(preadv, fd, to, n, at); }
ssize_t preadv64(int fd, buffers to, int n, off64_t at) { CHARGED(preadv64, fd, to, n, at); }
ssize_t sendfile(int to, int fd, off_t *at, size_t n) { CHARGED(sendfile, to, fd, at, n); }
ssize_t sendfile64(int to, int fd, off64_t *at, size_t n) { CHARGED(sendfile64, to, fd, at, n); }
