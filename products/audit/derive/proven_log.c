#include "products/audit/derive/proven_log.h"

#include "products/audit/derive/celestia.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>

struct spill {
    char dir[INPUT_DIR_MAX], path[INPUT_DIR_MAX + 16];
    int fd;
    uint64_t first;
    struct dsdn_buffer ends; /* for each batch from `first` on, the offset after it */
};

static uint64_t spill_end(const struct spill *s)
{
    return s->first + (s->ends.len / 8);
}

static uint64_t offset_of(const struct spill *s, uint64_t sequence)
{
    return sequence > s->first ? dsdn_load64(s->ends.bytes + (8 * (sequence - s->first - 1))) : 0;
}

static int spill_new(struct spill **out, struct dsdn_error *error)
{
    struct spill *s = *out = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    s->fd = -1;
    const int rc = temporary_directory(s->dir, sizeof s->dir, error);
    (void)snprintf(s->path, sizeof s->path, "%s/batches", s->dir);
    return rc ? rc : dsdn_io_open(&dsdn_io_system, s->path, O_RDWR | O_CREAT | O_EXCL, 0600, &s->fd, error);
}

int spill_put(struct spill **spill, uint64_t sequence, struct dsdn_view batch, struct dsdn_error *error)
{
    uint8_t end[8];
    int rc = *spill ? DSDN_OK : spill_new(spill, error);
    if (rc) return rc;
    struct spill *s = *spill;
    if (sequence < s->first || sequence > spill_end(s)) s->first = sequence;
    s->ends.len = 8 * (size_t)(sequence - s->first);
    dsdn_store64(end, offset_of(s, sequence) + batch.len);
    rc = dsdn_io_write_at(&dsdn_io_system, s->fd, batch.bytes, batch.len, offset_of(s, sequence), s->path,
                          error);
    return rc ? rc : dsdn_buffer_add(&s->ends, end, sizeof end, error);
}

void spill_free(struct spill *s)
{
    if (!s) return;
    if (s->fd >= 0) (void)dsdn_io_system.close(dsdn_io_system.self, s->fd);
    if (*s->dir) temporary_remove(s->dir);
    dsdn_buffer_free(&s->ends);
    free(s);
}

static int spill_get(const struct spill *s, uint64_t sequence, struct dsdn_buffer *buffer,
                     struct dsdn_record *record, struct dsdn_error *error)
{
    const uint64_t offset = offset_of(s, sequence);
    const size_t len = (size_t)(offset_of(s, sequence + 1) - offset);
    int rc = dsdn_buffer_reserve(buffer, len, error);
    if (!rc) rc = dsdn_io_read_at(&dsdn_io_system, s->fd, buffer->bytes, len, offset, s->path, error);
    if (rc) return rc;
    buffer->len = len;
    *record = (struct dsdn_record){.sequence = sequence,
                                   .batch = buffer->bytes,
                                   .len = len,
                                   .file = "(proofs)",
                                   .offset = DSDN_NO_OFFSET};
    return DSDN_OK;
}

/* ---- the source ---- */

struct proven_log {
    struct dsdn_source base;
    struct dsdn_source *stored;
    struct spill *spill;
    uint64_t cached_end, next;
    bool is_placed; /* `stored` stands at `next` */
};

static int log_next(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                    struct dsdn_error *error)
{
    struct proven_log *p = (struct proven_log *)source;
    int rc = DSDN_OK;
    if (p->next >= source->first + source->count)
        return dsdn_fail(error, DSDN_E_AGAIN, "no more proven batches");
    if (p->next >= p->cached_end) {
        rc = spill_get(p->spill, p->next, buffer, record, error);
    } else {
        if (!p->is_placed) rc = dsdn_source_seek(p->stored, p->next, error);
        if (!rc) rc = dsdn_source_next(p->stored, buffer, record, error);
        if (rc == DSDN_E_AGAIN) rc = verified_changed(NULL, p->next, error);
        p->is_placed = !rc;
    }
    p->next += !rc;
    return rc;
}

static int log_seek(struct dsdn_source *source, uint64_t sequence, struct dsdn_error *error)
{
    struct proven_log *p = (struct proven_log *)source;
    if (sequence < source->first || sequence - source->first >= source->count)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "the proofs show %" PRIu64 " batches from %" PRIu64 ", but not batch %" PRIu64,
                         source->count, source->first, sequence);
    p->next = sequence;
    p->is_placed = false;
    return DSDN_OK;
}

static void log_close(struct dsdn_source *source)
{
    spill_free(((struct proven_log *)source)->spill);
    free(source);
}

int proven_log_open(struct dsdn_source *stored, struct spill *spill, struct proven_extent e,
                    struct dsdn_source **out, struct dsdn_error *error)
{
    static const struct dsdn_source_ops ops = {log_next, log_seek, log_close};
    assert(stored->first <= e.first && e.first <= e.end);
    assert(e.end <= e.cached_end || (spill && spill->first <= e.cached_end && e.end <= spill_end(spill)));
    struct proven_log *p = malloc(sizeof *p);
    if (!p) return spill_free(spill), dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *p = (struct proven_log){
        .base = *stored, .stored = stored, .spill = spill, .cached_end = e.cached_end, .next = e.first};
    p->base.ops = &ops;
    p->base.first = e.first;
    p->base.count = e.end - e.first;
    *out = &p->base;
    return DSDN_OK;
}
