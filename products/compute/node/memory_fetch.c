#include "products/compute/node/memory_fetch.h"

#include "products/network/node/private.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

static int append(void *user, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    struct memory_fetch *f = user;
    const struct dsdn_object_fetch_options *o = &f->transfer.options;
    if (len > o->most - f->bytes.len)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "its %s is too large", o->name);
    int rc = dsdn_io_write_at(&dsdn_io_system, f->fd, bytes, len, f->bytes.len, o->name, error);
    f->bytes.len += len;
    return rc;
}

int memory_fetch_open(struct memory_fetch *f, struct node_service *p, const uint8_t object[32],
                      const char *name, uint64_t limit, struct dsdn_error *error)
{
    *f = (struct memory_fetch){.program = p, .fd = memfd_create(name, MFD_CLOEXEC)};
    if (f->fd < 0) return dsdn_fail_errno(error, errno, "cannot create a file in memory");
    if (dsdn_zero32(object)) return DSDN_OK;
    memcpy(f->object, object, 32);
    struct dsdn_object_fetch_options options = {.client = p->exchange.client,
                                                .object = f->object,
                                                .self = p->key.public_key,
                                                .name = name,
                                                .most = limit,
                                                .write = append,
                                                .user = f};
    dsdn_object_fetch_set_reader(&options, host_state(&p->host), &p->key);
    return dsdn_object_fetch_open(&f->transfer, &options, error);
}

static int finish(struct memory_fetch *f, struct dsdn_error *error)
{
    f->is_private = dsdn_download_file(f->transfer.download)->enc != DSDN_FILE_PLAIN;
    dsdn_object_fetch_close(&f->transfer);
    void *bytes = f->bytes.len ? mmap(NULL, f->bytes.len, PROT_READ, MAP_SHARED, f->fd, 0) : NULL;
    if (bytes == MAP_FAILED) return dsdn_fail_errno(error, errno, "cannot map a file in memory");
    f->bytes.bytes = bytes;
    return DSDN_OK;
}

int memory_fetch_step(struct memory_fetch *f, struct dsdn_error *error)
{
    struct host *host = &f->program->host;
    bool done;
    if (!f->transfer.download) return DSDN_OK;
    int rc = dsdn_object_fetch_step(&f->transfer, host_state(host), clock_ticks(), &done, error);
    f->is_unusable = rc && dsdn_download_unusable(f->transfer.download);
    if (rc) return rc;
    if (!f->transfer.want) loop_wake(&host->loop);
    return done ? finish(f, error) : DSDN_E_AGAIN;
}

bool memory_fetch_take(struct memory_fetch *f, const struct dsdn_client_out *out)
{
    if (out->user != &f->transfer) return false;
    dsdn_object_fetch_take(&f->transfer, out);
    return true;
}

void memory_fetch_close(struct memory_fetch *f)
{
    if (!f->program) return;
    dsdn_object_fetch_close(&f->transfer);
    if (f->bytes.bytes) munmap((void *)f->bytes.bytes, f->bytes.len);
    if (f->fd >= 0) close(f->fd);
    *f = (struct memory_fetch){.program = NULL};
}
