// Preloaded into a process, adds the seconds in the file $CLOCK_SHIM (one int64) to its wall clock.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* skew_seconds;

__attribute__((constructor)) static void map_skew(void) {
  const int file = open(getenv("CLOCK_SHIM"), O_RDONLY);
  void* mapped = mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  skew_seconds = mapped;
}

int clock_gettime(clockid_t clock, struct timespec* out) {
  const int result = (int)syscall(SYS_clock_gettime, clock, out);
  if (result == 0 && clock == CLOCK_REALTIME && skew_seconds != NULL) out->tv_sec += *skew_seconds;
  return result;
}
