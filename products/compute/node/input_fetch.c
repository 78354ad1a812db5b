#include "products/compute/node/input_fetch.h"

#include "net/mux/watch.h"
#include "products/storage/remote/bucket_remote_beside.h"
#include "products/network/node/private.h"
#include "products/storage/buckets/listing_fetch.h"
#include "products/compute/runtimes/vm/identity.h"

#include <poll.h>
#include <stdlib.h>

struct input_fetch {
    struct node_service *program;
    struct remote *remote;
    struct fd_watch watch;
    struct listing_fetch *files;
};

static void on_readable(void *self, bool readable)
{
    (void)readable;
    loop_wake(self);
}

static bool is_denied(const struct node_service *p, const struct listing *listing)
{
    for (uint32_t i = 0; i < listing->source_cnt; i++) {
        const struct listing_source source = listing_source_at(listing, i);
        uint8_t object[32];
        listing_source_object(&listing->bucket, &source, object);
        if (denying_refuses(p, object)) return true;
    }
    return false;
}

int input_fetch_begin(struct node_service *p, struct workers *writers, struct listing *listing,
                      const uint8_t customer[32], bool is_tree, const char *path, struct input_fetch **out,
                      struct dsdn_error *error)
{
    int fd;
    struct input_fetch *f = *out = malloc(sizeof *f);
    if (!f) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an input");
    *f = (struct input_fetch){
        .program = p, .watch = {.loop = &p->host.loop.uv, .ready = on_readable, .self = &p->host.loop}};
    if (is_denied(p, listing))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "the node's operator refuses a part of its input");
    int rc = remote_open_for_customer(&p->host, &p->key, customer, &f->remote, &fd, error);
    if (rc) return rc;
    if (!fd_watch_set(&f->watch, fd, POLLIN))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an input");
    const struct listing_fetch_options options = {remote_calls(f->remote), writers, path, is_tree,
                                                  dsdn_vm_host_user()};
    return listing_fetch_open(listing, &options, &f->files, error);
}

int input_fetch_step(struct input_fetch *f, struct dsdn_error *error)
{
    (void)remote_turn(f->remote, clock_ticks());
    int rc = listing_fetch_step(f->files, error);
    if (rc == DSDN_E_AGAIN && remote_turn(f->remote, clock_ticks())) loop_wake(&f->program->host.loop);
    return rc;
}

uint64_t input_fetch_done(const struct input_fetch *f)
{
    return f->files ? listing_fetch_done(f->files) : 0;
}

void input_fetch_free(struct input_fetch *f)
{
    if (!f) return;
    listing_fetch_free(f->files);
    fd_watch_end(&f->watch);
    remote_close(f->remote);
    free(f);
}
