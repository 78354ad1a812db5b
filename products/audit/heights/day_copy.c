#include "products/audit/heights/day_copy.h"

#include "adapters/celestia/verify/proof.h"
#include "adapters/celestia/verify/step.h"
#include "products/audit/heights/days.h"
#include "products/audit/list.h"
#include "log/reading_key.h"

#include <assert.h>
#include <stdlib.h>

enum { MARK_HEIGHTS = 256 };

/* The batches that were left out from this one up to the next mark lie within MARK_HEIGHTS of its height. */
struct mark {
    uint64_t sequence, height;
};

struct day_copy {
    struct dsdn_second_copy base;
    const char *name;
    const struct audit_options *options;
    struct dsdn_genesis genesis;

    const struct dsdn_da_height *feeding;
    struct dsdn_buffer marks; /* struct mark, in rising order */
    struct mark newest;       /* the last batch that was left out */

    /* Reading again. */
    struct proof_stream *stream;
    struct dsdn_height_blobs blobs; /* of the height before `next_height`, unless they are empty */
    struct dsdn_buffer opened;      /* which blobs.height points into, for a private ledger */
    uint64_t next_height;
    uint64_t found; /* the last batch that was given; UINT64_MAX: none since the stream was moved */
};

static size_t mark_cnt(const struct day_copy *c)
{
    return c->marks.len / sizeof(struct mark);
}

static const struct mark *mark_at(const struct day_copy *c, size_t i)
{
    return (const struct mark *)(const void *)c->marks.bytes + i;
}

/* ---- leaving batches out ---- */

static bool is_blob_of(const struct dsdn_da_height *h, const struct dsdn_batch *batch)
{
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &h->blobs[i];
        if (blob->bytes && blob->len == batch->len && memcmp(blob->bytes, batch->bytes, batch->len) == 0)
            return true;
    }
    return false;
}

static bool has_batch(void *self, const struct dsdn_batch *batch)
{
    struct day_copy *c = self;
    if (!c->feeding || !is_blob_of(c->feeding, batch)) return false;
    const struct mark here = {batch->header.sequence, c->feeding->height};
    const size_t cnt = mark_cnt(c);
    if (cnt && (here.sequence <= c->newest.sequence || here.height < c->newest.height)) return false;
    const bool is_near_mark = cnt && here.height < mark_at(c, cnt - 1)->height + MARK_HEIGHTS;
    if (!is_near_mark && dsdn_buffer_add(&c->marks, (const uint8_t *)&here, sizeof here, NULL)) return false;
    c->newest = here;
    return true;
}

/* ---- reading them again ---- */

static const struct mark *mark_of(const struct day_copy *c, uint64_t sequence)
{
    assert(mark_cnt(c) && mark_at(c, 0)->sequence <= sequence);
    return mark_at(c, LIST_PLACE(mark_at(c, 0), mark_cnt(c), sequence, sequence + 1) - 1);
}

/* Afterwards the stream has not passed the height of this batch. */
static int go_before(struct day_copy *c, const struct mark *mark, uint64_t sequence, struct dsdn_error *error)
{
    if (c->found < sequence && c->next_height >= mark->height) return DSDN_OK;
    dsdn_height_blobs_free(&c->blobs);
    c->blobs = (struct dsdn_height_blobs){0};
    c->next_height = mark->height;
    const int rc = c->stream ? DSDN_OK : days_stream_open(c->name, c->options, NULL, &c->stream, error);
    return rc ? rc : c->stream->ops->seek(c->stream, mark->height, error);
}

/* The proof is held only against its own header, because each batch is compared with the log. */
static int read_height(struct day_copy *c, struct dsdn_error *error)
{
    struct stored_proof p;
    struct dsdn_header_link link;
    dsdn_height_blobs_free(&c->blobs);
    c->blobs = (struct dsdn_height_blobs){0};
    c->next_height++;
    int rc = c->stream->ops->next(c->stream, &p, error);
    if (rc) return rc;
    if (!dsdn_proof_link_read(p.proof, &link))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a proof is damaged");
    rc = dsdn_celestia_proof_verify(p.proof, c->genesis.event.da_namespace, link.hash, &c->blobs, error);
    return rc ? rc : dsdn_height_open(&c->genesis, &c->blobs.height, &c->opened, &c->blobs.height, error);
}

/* Anybody can post a batch's header with another body. */
static const struct dsdn_da_blob *find_blob(const struct dsdn_da_height *h, const uint8_t *head)
{
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &h->blobs[i];
        if (blob->bytes && dsdn_second_copy_is_whole(head, blob->bytes, blob->len)) return blob;
    }
    return NULL;
}

static bool is_fault_of_machine(int rc)
{
    return rc == DSDN_E_INTERRUPTED || rc == DSDN_E_NO_MEMORY || rc == DSDN_E_IO;
}

static int read_batch(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record,
                      struct dsdn_error *error)
{
    struct day_copy *c = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct mark *mark = mark_of(c, sequence);
    const struct dsdn_da_blob *blob = NULL;
    int rc = go_before(c, mark, sequence, &why);
    while (!rc && !(blob = find_blob(&c->blobs.height, record->batch)) &&
           c->next_height < mark->height + MARK_HEIGHTS)
        rc = read_height(c, &why);
    c->found = blob ? sequence : UINT64_MAX;
    if (is_fault_of_machine(rc)) return fail_as(rc, &why, error);
    if (!blob) return verified_changed(c->name, sequence, error);
    buffer->len = 0;
    rc = dsdn_buffer_add(buffer, blob->bytes, blob->len, error);
    *record = (struct dsdn_record){.sequence = sequence,
                                   .batch = buffer->bytes,
                                   .len = buffer->len,
                                   .flags = record->flags,
                                   .file = c->name,
                                   .offset = DSDN_NO_OFFSET};
    return rc;
}

/* ---- the whole log ---- */

struct whole_log {
    struct dsdn_source base;
    struct dsdn_source *stored;
    const struct day_copy *copy;
};

static int next_whole(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                      struct dsdn_error *error)
{
    const struct whole_log *log = (const struct whole_log *)source;
    const int rc = dsdn_source_next(log->stored, buffer, record, error);
    return rc ? rc : dsdn_second_copy_fill(&log->copy->base, buffer, record, error);
}

static int seek_whole(struct dsdn_source *source, uint64_t sequence, struct dsdn_error *error)
{
    return dsdn_source_seek(((struct whole_log *)source)->stored, sequence, error);
}

static void close_whole(struct dsdn_source *source)
{
    dsdn_source_close(((struct whole_log *)source)->stored);
    free(source);
}

int day_copy_complete(struct day_copy *c, struct dsdn_source **log, struct dsdn_error *error)
{
    static const struct dsdn_source_ops ops = {next_whole, seek_whole, close_whole};
    struct whole_log *whole = malloc(sizeof *whole);
    if (!whole) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *whole = (struct whole_log){.base = **log, .stored = *log, .copy = c};
    whole->base.ops = &ops;
    whole->base.bytes = 0; /* the log knows only its own */
    *log = &whole->base;
    return DSDN_OK;
}

/* ---- the copy ---- */

bool day_copy_is_possible(const char *name, const struct audit_options *options)
{
    return !options->mirror.cnt && !mirror_is_url(name) && days_named(name);
}

int day_copy_new(const char *name, const struct audit_options *options, const struct dsdn_genesis *genesis,
                 struct day_copy **out, struct dsdn_error *error)
{
    struct day_copy *c = *out = malloc(sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *c = (struct day_copy){
        .base = {has_batch, read_batch, c}, .name = name, .options = options, .found = UINT64_MAX};
    return dsdn_genesis_decode(&c->genesis, genesis->bytes, genesis->len, error);
}

void day_copy_free(struct day_copy *c)
{
    if (!c) return;
    proof_stream_close(c->stream);
    dsdn_height_blobs_free(&c->blobs);
    dsdn_buffer_free(&c->opened);
    dsdn_buffer_free(&c->marks);
    dsdn_genesis_free(&c->genesis);
    free(c);
}

const struct dsdn_second_copy *day_copy_for_follower(const struct day_copy *c)
{
    return &c->base;
}

void day_copy_feeding(struct day_copy *c, const struct dsdn_da_height *height)
{
    c->feeding = height;
}
