#include "products/compute/node/layer_fetch.h"

#include "products/network/node/private.h"
#include "products/storage/files/object_fetch.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { BUFFER_BYTES = 4 << 20 }; /* a download hands over at most 1 MiB at a time */

struct layer_fetch {
    struct work_item item; /* first */
    struct node_service *program;
    struct workers *writers;
    const struct dsdn_layer *layer;
    struct dsdn_sign_key reader;
    struct dsdn_object_fetch object;
    bool received, writing, abandoned;
    /* The worker uses the rest while `writing` is set. */
    int fd;
    uint64_t written;
    struct dsdn_error write_error;
    size_t buffered;
    uint8_t buffer[BUFFER_BYTES];
};

static void destroy(struct layer_fetch *f)
{
    if (f->fd >= 0) close(f->fd);
    dsdn_sign_wipe(&f->reader);
    free(f);
}

static void write_buffer(struct work_item *item)
{
    struct layer_fetch *f = (struct layer_fetch *)item;
    f->write_error.code = dsdn_io_write_at(&dsdn_io_system, f->fd, f->buffer, f->buffered, f->written,
                                           "the layer cache", &f->write_error);
}

static void on_written(struct work_item *item)
{
    struct layer_fetch *f = (struct layer_fetch *)item;
    f->written += f->buffered;
    f->buffered = 0;
    f->writing = false;
    if (f->abandoned) destroy(f);
}

static int flush(struct layer_fetch *f)
{
    f->writing = true;
    f->item = (struct work_item){.run = write_buffer, .done = on_written};
    workers_add(f->writers, WORK_USER, &f->item);
    return DSDN_E_AGAIN;
}

static int take_bytes(void *user, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    struct layer_fetch *f = user;
    (void)error;
    if (len > BUFFER_BYTES - f->buffered) return flush(f);
    memcpy(f->buffer + f->buffered, bytes, len);
    f->buffered += len;
    return DSDN_OK;
}

int layer_fetch_begin(struct node_service *p, struct workers *writers, const struct dsdn_layer *layer,
                      const char *path, struct layer_fetch **out, struct dsdn_error *error)
{
    struct layer_fetch *f = *out = calloc(1, sizeof *f);
    if (!f) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a layer");
    f->program = p;
    f->writers = writers;
    f->layer = layer;
    struct dsdn_object_fetch_options options = {.client = p->exchange.client,
                                                .object = layer->object,
                                                .self = p->key.public_key,
                                                .name = "layer",
                                                .most = layer->size,
                                                .write = take_bytes,
                                                .user = f};
    if (dsdn_layer_is_private(layer)) {
        dsdn_sign_key_from_seed(&f->reader, layer->key);
        dsdn_object_fetch_set_reader(&options, host_state(&p->host), &f->reader);
    }
    int rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_EXCL, 0644, &f->fd, error);
    return rc ? rc : dsdn_object_fetch_open(&f->object, &options, error);
}

/* The download checks the bytes against the hash in the file's own manifest, which comes first. */
static int receive(struct layer_fetch *f, struct dsdn_error *error)
{
    struct host *host = &f->program->host;
    int rc = dsdn_object_fetch_step(&f->object, host_state(host), clock_ticks(), &f->received, error);
    if (rc) return rc;
    const struct dsdn_file *file = dsdn_download_file(f->object.download);
    if (file && (file->size != f->layer->size || !dsdn_equal32(file->hash, f->layer->hash)))
        return dsdn_fail(error, DSDN_E_CHECKSUM,
                         "a layer does not have the hash and size that the manifest names");
    if (!f->object.want && !f->writing) loop_wake(&host->loop);
    return DSDN_E_AGAIN;
}

int layer_fetch_step(struct layer_fetch *f, struct dsdn_error *error)
{
    if (f->writing) return DSDN_E_AGAIN;
    if (f->write_error.code) return dsdn_fail(error, f->write_error.code, "%s", f->write_error.message);
    if (!f->received) return receive(f, error);
    return f->buffered ? flush(f) : DSDN_OK;
}

bool layer_fetch_take(struct layer_fetch *f, const struct dsdn_client_out *out)
{
    if (out->user != &f->object) return false;
    dsdn_object_fetch_take(&f->object, out);
    return true;
}

uint64_t layer_fetch_written(const struct layer_fetch *f)
{
    return f->written;
}

void layer_fetch_free(struct layer_fetch *f)
{
    if (!f) return;
    dsdn_object_fetch_close(&f->object);
    f->abandoned = true;
    if (!f->writing) destroy(f);
}
