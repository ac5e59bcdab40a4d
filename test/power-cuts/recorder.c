// An LD_PRELOAD library that records a program's operations on the files below $RECORD_ROOT: every
// write with its bytes, every flush and every directory change. It records both the start and the
// end of a flush, because a flush covers only the writes that preceded its start.
// `recording.ts` reads the file $RECORD_FILE.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { WRITE = 1, FLUSH, FLUSHED, RESIZE, CREATE, MAKE_DIRECTORY, RENAME, REMOVE };

struct header {
  uint32_t kind;
  uint32_t path_bytes;
  uint64_t number;
  uint64_t offset;
  uint64_t bytes;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int record_fd = -1;
static char root[PATH_MAX];
static size_t root_bytes;
static uint64_t last_number;

[[gnu::constructor]] static void begin(void) {
  const char *file = getenv("RECORD_FILE"), *below = getenv("RECORD_ROOT");
  if (!file || !below || !realpath(below, root)) return;
  root_bytes = strlen(root);
  record_fd = syscall(SYS_openat, AT_FDCWD, file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  // Do not record child processes.
  unsetenv("LD_PRELOAD");
}

#define REAL(name) \
  static typeof(&name) real; \
  if (!real) real = (typeof(&name)) dlsym(RTLD_NEXT, #name)

static int is_below(const char *path) {
  if (record_fd < 0 || strncmp(path, root, root_bytes) != 0) return 0;
  return path[root_bytes] == 0 || path[root_bytes] == '/';
}

static int path_of(int fd, char *path) {
  char link[64];
  if (record_fd < 0) return 0;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  if (length < 0) return 0;
  path[length] = 0;
  return is_below(path);
}

// Relative paths are not recorded: Klamm is given an absolute directory.
static uint64_t record(int kind, uint64_t about, const char *path, uint64_t offset,
                       const struct iovec *data, int count) {
  struct iovec parts[2 + count];
  struct header header = { kind, strlen(path + root_bytes), about, offset, 0 };
  parts[0] = (struct iovec) { &header, sizeof header };
  parts[1] = (struct iovec) { (void *) (path + root_bytes), header.path_bytes };
  for (int i = 0; i < count; i++) {
    parts[2 + i] = data[i];
    header.bytes += data[i].iov_len;
  }
  pthread_mutex_lock(&mutex);
  uint64_t number = ++last_number;
  if (header.number == 0) header.number = number;
  size_t expected = sizeof header + header.path_bytes + header.bytes;
  if (syscall(SYS_writev, record_fd, parts, 2 + count) != (ssize_t) expected) abort();
  pthread_mutex_unlock(&mutex);
  return number;
}

// With O_DSYNC, each write flushes its own data.
#define WRITTEN(fd, offset, data, count, call) \
  char path[PATH_MAX]; \
  if (!path_of(fd, path)) return call; \
  uint64_t number = record(WRITE, 0, path, offset, data, count); \
  ssize_t result = call; \
  if (result >= 0 && fcntl(fd, F_GETFL) & O_DSYNC) record(FLUSHED, number, path, 1, NULL, 0); \
  return result

static off_t position(int fd) {
  if (fcntl(fd, F_GETFL) & O_APPEND) return lseek(fd, 0, SEEK_END);
  return lseek(fd, 0, SEEK_CUR);
}

ssize_t pwrite(int fd, const void *bytes, size_t count, off_t offset) {
  REAL(pwrite);
  struct iovec data = { (void *) bytes, count };
  WRITTEN(fd, offset, &data, 1, real(fd, bytes, count, offset));
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
  return pwrite(fd, bytes, count, offset);
}

ssize_t pwritev(int fd, const struct iovec *data, int count, off_t offset) {
  REAL(pwritev);
  WRITTEN(fd, offset, data, count, real(fd, data, count, offset));
}

ssize_t pwritev64(int fd, const struct iovec *data, int count, off64_t offset) {
  return pwritev(fd, data, count, offset);
}

ssize_t write(int fd, const void *bytes, size_t count) {
  REAL(write);
  struct iovec data = { (void *) bytes, count };
  WRITTEN(fd, position(fd), &data, 1, real(fd, bytes, count));
}

ssize_t writev(int fd, const struct iovec *data, int count) {
  REAL(writev);
  WRITTEN(fd, position(fd), data, count, real(fd, data, count));
}

#define FLUSHING(fd, call) \
  char path[PATH_MAX]; \
  if (!path_of(fd, path)) return call; \
  uint64_t number = record(FLUSH, 0, path, 0, NULL, 0); \
  int result = call; \
  if (result == 0) record(FLUSHED, number, path, 0, NULL, 0); \
  return result

int fdatasync(int fd) {
  REAL(fdatasync);
  FLUSHING(fd, real(fd));
}

int fsync(int fd) {
  REAL(fsync);
  FLUSHING(fd, real(fd));
}

int ftruncate(int fd, off_t length) {
  REAL(ftruncate);
  char path[PATH_MAX];
  if (path_of(fd, path)) record(RESIZE, 0, path, length, NULL, 0);
  return real(fd, length);
}

int ftruncate64(int fd, off64_t length) { return ftruncate(fd, length); }

static void opening(const char *path, int flags) {
  struct stat found;
  if (!is_below(path)) return;
  int exists = stat(path, &found) == 0;
  if (!exists && flags & O_CREAT) record(CREATE, 0, path, 0, NULL, 0);
  if (exists && flags & O_TRUNC) record(RESIZE, 0, path, 0, NULL, 0);
}

#define OPEN(name) \
  int name(const char *path, int flags, ...) { \
    REAL(name); \
    va_list rest; \
    va_start(rest, flags); \
    mode_t mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(rest, mode_t) : 0; \
    va_end(rest); \
    opening(path, flags); \
    return real(path, flags, mode); \
  }
OPEN(open)
OPEN(open64)

int mkdir(const char *path, mode_t mode) {
  REAL(mkdir);
  int result = real(path, mode);
  if (result == 0 && is_below(path)) record(MAKE_DIRECTORY, 0, path, 0, NULL, 0);
  return result;
}

int rename(const char *from, const char *to) {
  REAL(rename);
  struct iovec target = { (void *) (to + root_bytes), is_below(to) ? strlen(to + root_bytes) : 0 };
  int result = real(from, to);
  if (result == 0 && is_below(from)) record(RENAME, 0, from, 0, &target, 1);
  return result;
}

#define REMOVING(name) \
  int name(const char *path) { \
    REAL(name); \
    int result = real(path); \
    if (result == 0 && is_below(path)) record(REMOVE, 0, path, 0, NULL, 0); \
    return result; \
  }
REMOVING(unlink)
REMOVING(rmdir)
REMOVING(remove)
