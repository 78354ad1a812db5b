/* serial_bytes.c: preloaded, it adds the bytes that OpenSSL's SHA-256 gets to the u64 in the file
 * SERIAL_BYTES. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

int SHA256_Update(void *state, const void *bytes, size_t len);

static int (*next)(void *state, const void *bytes, size_t len);
static _Atomic uint64_t *total;

__attribute__((constructor)) static void begin(void)
{
    const char *path = getenv("SERIAL_BYTES");
    const int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) abort();
    total = mmap(NULL, sizeof *total, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (total == MAP_FAILED) abort();
    close(fd);
    *(void **)&next = dlsym(RTLD_NEXT, "SHA256_Update");
}

int SHA256_Update(void *state, const void *bytes, size_t len)
{
    atomic_fetch_add(total, len);
    return next(state, bytes, len);
}
