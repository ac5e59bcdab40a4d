// A model of a cloud volume, for LD_PRELOAD. A call that makes the kernel read from the disk takes
// its turn under two limits, which each broker has for itself, and the pages *arrive* after the
// latency. The real disk is faster, so until then the model hides them from all threads: a read
// waits, and one with RWF_NOWAIT ends before them. An advice returns at once.
// Writes and the page faults of memory maps are free.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum {
  second_ns = 1000000000,
  latency_ns = 1000000,
  ns_per_read = second_ns / 3000,
  ns_per_byte = second_ns / 125000000,
  page_bytes = 4096,
  volume_count = 4,
};

// The file that KLAMM_BENCH_VOLUME names, which volume.ts shares with all processes.
static struct {
  _Atomic int64_t is_on;
  _Atomic int64_t reads;
  _Atomic int64_t bytes;
} *control;

// The bytes of a file from `start` up to `end`.
typedef struct {
  ino_t file;
  int64_t start, end;
} range;

// It guards the three variables below.
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
// Until when the earlier reads have used up each limit.
static struct {
  int64_t reads_until_ns, bytes_until_ns;
} volumes[volume_count];
// The pages that are on their way.
static struct load {
  range pages;
  int64_t arrival_ns;
} *loads;
static size_t load_count, load_capacity;

// From then on nothing is on its way, so a read of cached pages needs no lock.
static _Atomic int64_t last_arrival_ns;

[[gnu::constructor]] static void map_control(void) {
  const char *path = getenv("KLAMM_BENCH_VOLUME");
  int file = path == NULL ? -1 : open(path, O_RDWR);
  void *map = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  // Otherwise a plain disk would be reported as the volume.
  if (map == MAP_FAILED) abort();
  close(file);
  control = map;
}

static int64_t larger(int64_t a, int64_t b) { return a > b ? a : b; }

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * second_ns + now.tv_nsec;
}

static void sleep_until(int64_t end_ns) {
  if (end_ns <= now_ns()) return;
  struct timespec end = {end_ns / second_ns, end_ns % second_ns};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {}
}

// Includes what the kernel has read ahead for this thread, and what it has only begun to read.
static int64_t bytes_from_disk(void) {
  struct rusage usage;
  getrusage(RUSAGE_THREAD, &usage);
  return 512 * (int64_t)usage.ru_inblock;
}

static ino_t file_of(int fd) {
  struct stat status;
  return fstat(fd, &status) == 0 ? status.st_ino : 0;
}

// Brokers in threads share a process, but each has a directory `broker-N`.
static int volume_of(int fd) {
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) < 0) return 0;
  const char *name = strstr(path, "/broker-");
  return name == NULL ? 0 : abs(atoi(name + strlen("/broker-"))) % volume_count;
}

// Returns when the reserved time begins.
static int64_t reserve(int64_t *until_ns, int64_t now, int64_t cost_ns) {
  int64_t start_ns = larger(*until_ns, now);
  *until_ns = start_ns + cost_ns;
  return start_ns;
}

static void add_load(struct load load, int64_t now) {
  size_t kept = 0;
  for (size_t i = 0; i < load_count; i++)
    if (loads[i].arrival_ns > now) loads[kept++] = loads[i];
  if (kept == load_capacity) {
    load_capacity = 2 * load_capacity + 64;
    loads = realloc(loads, load_capacity * sizeof *loads);
    if (loads == NULL) abort();
  }
  loads[kept] = load;
  load_count = kept + 1;
  last_arrival_ns = larger(last_arrival_ns, load.arrival_ns);
}

// Books one read of `bytes`, which hides the pages from `start` up to `end`. Returns their arrival.
static int64_t charge(int fd, int64_t start, int64_t end, int64_t bytes) {
  if (bytes == 0) return 0;
  control->reads++;
  control->bytes += bytes;
  range pages = {file_of(fd), start & -page_bytes, (end + page_bytes - 1) & -page_bytes};
  int i = volume_of(fd);
  pthread_mutex_lock(&lock);
  int64_t now = now_ns(), transfer_ns = bytes * ns_per_byte;
  int64_t start_ns = larger(reserve(&volumes[i].reads_until_ns, now, ns_per_read),
                            reserve(&volumes[i].bytes_until_ns, now, transfer_ns));
  int64_t arrival_ns = start_ns + transfer_ns + latency_ns;
  add_load((struct load){pages, arrival_ns}, now);
  pthread_mutex_unlock(&lock);
  return arrival_ns;
}

typedef struct {
  // How many of the first bytes have arrived.
  int64_t count;
  // When all will have.
  int64_t all_ns;
} arrived;

static arrived arrived_of(int fd, int64_t at, int64_t count) {
  arrived result = {count, 0};
  int64_t now = now_ns();
  if (count <= 0 || last_arrival_ns <= now) return result;
  ino_t file = file_of(fd);
  pthread_mutex_lock(&lock);
  for (struct load *each = loads; each < loads + load_count; each++) {
    range pages = each->pages;
    if (each->arrival_ns <= now || pages.file != file) continue;
    if (pages.end <= at || pages.start >= at + count) continue;
    if (pages.start - at < result.count) result.count = larger(0, pages.start - at);
    result.all_ns = larger(result.all_ns, each->arrival_ns);
  }
  pthread_mutex_unlock(&lock);
  return result;
}

// Ends a read that has returned `count`, and made the kernel read `bytes`. The kernel does not say
// where those are, so they are taken to begin at `at`. That is negative if the call has no offset.
static ssize_t after_read(int fd, int64_t at, ssize_t count, int64_t bytes) {
  int error = errno;
  if (at < 0) sleep_until(charge(fd, 0, 0, bytes));
  else {
    int64_t own_ns = charge(fd, at & -page_bytes, larger(at + count, (at & -page_bytes) + bytes), bytes);
    sleep_until(larger(own_ns, arrived_of(fd, at, count).all_ns));
  }
  errno = error;
  return count;
}

// The same with RWF_NOWAIT. The kernel may start to read at the first missing page. If the call
// got all that it `wanted` nevertheless, the disk was too fast, or the kernel is reading ahead.
static ssize_t after_attempt(int fd, int64_t at, int64_t wanted, ssize_t count, int64_t bytes) {
  int error = errno;
  int64_t missing = (count == wanted ? at : at + larger(count, 0)) & -page_bytes;
  charge(fd, missing, larger(at + count, missing + bytes), bytes);
  int64_t available = arrived_of(fd, at, count).count;
  int is_hidden = count > 0 && available == 0;
  errno = is_hidden ? EAGAIN : error;
  return is_hidden ? -1 : available;
}

typedef const struct iovec *buffers;

static ssize_t after_flagged(int fd, buffers to, int n, int64_t at, int flags, ssize_t count,
                             int64_t bytes) {
  // Without an offset, a shorter result would leave the file's position wrong.
  if (!(flags & RWF_NOWAIT) || at < 0) return after_read(fd, at, count, bytes);
  if (count < 0 && errno != EAGAIN) return count;
  int64_t wanted = 0;
  for (int i = 0; i < n; i++) wanted += to[i].iov_len;
  return after_attempt(fd, at, wanted, count, bytes);
}

// A `length` of 0 means the rest of the file.
static int after_advice(int fd, int64_t at, int64_t length, int result, int64_t bytes) {
  int error = errno;
  charge(fd, at, length == 0 ? INT64_MAX / 2 : at + length, bytes);
  errno = error;
  return result;
}

// Calls glibc's function, and returns `ending`, which can use its `result` and `bytes`.
#define WRAP(name, arguments, ending)                             \
  static typeof(name) *next;                                      \
  if (next == NULL) next = dlsym(RTLD_NEXT, #name);               \
  if (control == NULL || !control->is_on) return next arguments;  \
  int64_t before = bytes_from_disk();                             \
  ssize_t result = next arguments;                                \
  int64_t bytes = bytes_from_disk() - before;                     \
  return ending

#define READ(name, arguments, at) WRAP(name, arguments, after_read(fd, at, result, bytes))
#define FLAGGED(name) \
  WRAP(name, (fd, to, n, at, flags), after_flagged(fd, to, n, at, flags, result, bytes))
#define ADVICE(name, arguments) WRAP(name, arguments, after_advice(fd, at, n, result, bytes))
#define SENT(name) READ(name, (to, fd, at, n), at == NULL ? -1 : *at - larger(result, 0))

ssize_t read(int fd, void *to, size_t n) { READ(read, (fd, to, n), -1); }
ssize_t pread(int fd, void *to, size_t n, off_t at) { READ(pread, (fd, to, n, at), at); }
ssize_t pread64(int fd, void *to, size_t n, off64_t at) { READ(pread64, (fd, to, n, at), at); }
ssize_t preadv(int fd, buffers to, int n, off_t at) { READ(preadv, (fd, to, n, at), at); }
ssize_t preadv64(int fd, buffers to, int n, off64_t at) { READ(preadv64, (fd, to, n, at), at); }
ssize_t preadv2(int fd, buffers to, int n, off_t at, int flags) { FLAGGED(preadv2); }
ssize_t preadv64v2(int fd, buffers to, int n, off64_t at, int flags) { FLAGGED(preadv64v2); }
ssize_t sendfile(int to, int fd, off_t *at, size_t n) { SENT(sendfile); }
ssize_t sendfile64(int to, int fd, off64_t *at, size_t n) { SENT(sendfile64); }
ssize_t readahead(int fd, off64_t at, size_t n) { ADVICE(readahead, (fd, at, n)); }
int posix_fadvise(int fd, off_t at, off_t n, int how) { ADVICE(posix_fadvise, (fd, at, n, how)); }
int posix_fadvise64(int fd, off64_t at, off64_t n, int how) {
  ADVICE(posix_fadvise64, (fd, at, n, how));
}
