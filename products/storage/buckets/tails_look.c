#include "products/storage/buckets/tails_look.h"

#include "products/storage/buckets/tails_private.h"
#include "sinks/tails/network.h"

#include <sodium.h>

static int begin(struct bucket *b, struct tail_look *look, struct dsdn_error *error)
{
    struct space *s = b->space;
    uint8_t secret[32];
    tails_secret(s, secret);
    look->reader = tail_reader_open(s->options.remote->tails, secret, &b->commit.settings.tail.place);
    sodium_memzero(secret, sizeof secret);
    if (!look->reader) return tails_fail_memory(error);
    tail_reader_only_look(look->reader);
    look->through = b->commit.settings.tail.through;
    s->changed = true; /* the caller's loop has to give the remote a turn */
    return DSDN_OK;
}

int bucket_look_at_tail(struct bucket *b, struct tail_look *look, struct dsdn_error *error)
{
    if (!look->reader && !(b->ours && b->commit.settings.tail.origin && b->space->options.remote->tails))
        return DSDN_OK;
    int rc = look->reader ? DSDN_OK : begin(b, look, error);
    while (!rc && !look->has_newer) {
        struct dsdn_view record;
        uint64_t serial = 0;
        bool is_complete;
        rc = tail_read(look->reader, b->space->now_ms, &record, error);
        if (rc || !record.bytes) break;
        rc = tail_gather(&look->whole, record, &is_complete, error);
        if (!rc && is_complete) rc = tail_serial(&look->whole, &serial, error);
        look->has_newer = serial > look->through;
    }
    return rc;
}

void tail_look_end(struct tail_look *look)
{
    tail_reader_close(look->reader);
    dsdn_text_free(&look->whole);
}
