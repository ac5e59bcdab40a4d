// An LD_PRELOAD library that injects faults into a broker without its knowledge: failing or slow
// flushes, clock skew, or a kill at a file operation. The current settings are in the file
// $HOST_FAULTS_FILE, which `host-faults.ts` writes; its layout is `struct settings`.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum step { NONE, WRITE, FLUSH, FLUSHED, REMOVE, RENAMED };

struct settings {
  int64_t clock_ahead_ms;
  uint32_t flush_delay_ms;
  uint32_t flush_error;
  // The process is killed at the `count`th step of this kind whose path contains `path_part`.
  uint32_t step;
  uint32_t count;
  char path_part[40];
};

static struct settings healthy;
static volatile struct settings *settings = &healthy;

[[gnu::constructor]] static void init(void) {
  const char *file = getenv("HOST_FAULTS_FILE");
  int fd = file ? syscall(SYS_openat, AT_FDCWD, file, O_RDWR | O_CLOEXEC, 0) : -1;
  void *mapped = mmap(NULL, sizeof healthy, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (fd < 0 || mapped == MAP_FAILED) abort();
  close(fd);
  settings = mapped;
  // Do not inject faults into child processes.
  unsetenv("LD_PRELOAD");
}

#define REAL(name) \
  static typeof(&name) real; \
  if (!real) real = (typeof(&name)) dlsym(RTLD_NEXT, #name)

static int is_due(enum step step, const char *path) {
  if (settings->step != step || !strstr(path, (const char *) settings->path_part)) return 0;
  return __atomic_sub_fetch(&settings->count, 1, __ATOMIC_SEQ_CST) == 0;
}

static void die(void) {
  settings->step = NONE;
  syscall(SYS_kill, getpid(), SIGKILL);
  for (;;) pause();
}

static int is_due_for(enum step step, int fd) {
  char link[64], path[PATH_MAX];
  if (settings->step != step) return 0;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  if (length < 0) return 0;
  path[length] = 0;
  return is_due(step, path);
}

// Runs before the real flush. Returns 0, or the errno that the flush must fail with.
static int flushing(int fd) {
  if (is_due_for(FLUSH, fd)) die();
  // In steps, so that a flush that hangs ends when the fault does.
  for (int64_t waited_ms = 0, left_ms; (left_ms = settings->flush_delay_ms - waited_ms) > 0;) {
    usleep((left_ms < 100 ? left_ms : 100) * 1000);
    waited_ms += 100;
  }
  return settings->flush_error;
}

#define FLUSHER(name) \
  int name(int fd) { \
    REAL(name); \
    int error = flushing(fd); \
    if (error) { errno = error; return -1; } \
    int result = real(fd); \
    if (is_due_for(FLUSHED, fd)) die(); \
    return result; \
  }
FLUSHER(fsync)
FLUSHER(fdatasync)

// A kill during a write leaves the first half of its pages in the file. Pages are never torn.
ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
  REAL(pwrite64);
  if (is_due_for(WRITE, fd)) {
    real(fd, bytes, count / 2 / 4096 * 4096, offset);
    die();
  }
  // With O_DSYNC a write is its own flush; LMDB ends each commit with such a write.
  int flushes = (settings->flush_error || settings->step == FLUSHED) && fcntl(fd, F_GETFL) & O_DSYNC;
  if (flushes && settings->flush_error) { errno = settings->flush_error; return -1; }
  ssize_t result = real(fd, bytes, count, offset);
  if (flushes && is_due_for(FLUSHED, fd)) die();
  return result;
}

ssize_t pwrite(int fd, const void *bytes, size_t count, off_t offset) {
  return pwrite64(fd, bytes, count, offset);
}

ssize_t writev(int fd, const struct iovec *data, int count) {
  REAL(writev);
  if (count > 1 && is_due_for(WRITE, fd)) {
    real(fd, data, count / 2);
    die();
  }
  return real(fd, data, count);
}

int unlink(const char *path) {
  REAL(unlink);
  if (is_due(REMOVE, path)) die();
  return real(path);
}

int rename(const char *from, const char *to) {
  REAL(rename);
  int result = real(from, to);
  if (is_due(RENAMED, to)) die();
  return result;
}

// Skews the wall clock, and wait deadlines that count from 1970 rather than from boot.

static void shift(struct timespec *time, int64_t ms) {
  int64_t ns = time->tv_nsec + ms % 1000 * 1000000;
  time->tv_sec += ms / 1000 + (ns >= 1000000000) - (ns < 0);
  time->tv_nsec = (ns + 1000000000) % 1000000000;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  REAL(clock_gettime);
  int result = real(clock, time);
  int is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (is_wall && result == 0) shift(time, settings->clock_ahead_ms);
  return result;
}

int gettimeofday(struct timeval *time, void *zone) {
  struct timespec now;
  (void) zone;
  clock_gettime(CLOCK_REALTIME, &now);
  *time = (struct timeval) { now.tv_sec, now.tv_nsec / 1000 };
  return 0;
}

time_t time(time_t *result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}

static struct timespec real_deadline(const struct timespec *until) {
  struct timespec time = *until;
  if (time.tv_sec > 1000000000) shift(&time, -settings->clock_ahead_ms);
  return time;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *until) {
  REAL(pthread_cond_timedwait);
  struct timespec time = real_deadline(until);
  return real(condition, mutex, &time);
}

int sem_timedwait(sem_t *semaphore, const struct timespec *until) {
  REAL(sem_timedwait);
  struct timespec time = real_deadline(until);
  return real(semaphore, &time);
}
