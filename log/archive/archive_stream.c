#include "log/archive_stream.h"

#include "log/archive/archive_format.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* Certificates wait for their batch, which may be far behind them: {key u64, len u32, bytes} in file order.
 */
#define WAITING_HEAD 12u
#define WAITING_MAX  ((size_t)4 << 20)

struct stream {
    struct dsdn_source source; /* first */
    struct dsdn_archive_walk walk;
    char *name;
    struct dsdn_buffer frame; /* batches */
    uint64_t next;            /* sequence at frame[at] */
    uint64_t frame_offset;    /* of its section */
    size_t at;                /* frame.len: the frame is used up */
    struct dsdn_buffer waiting;
    uint8_t head[DSDN_ARCHIVE_HEADER_LEN]; /* as it was read, with its mark */
    bool marked; /* the file was left in the middle of growing */
    struct dsdn_archive_mark mark;
    struct dsdn_error end; /* why nothing more comes: code AGAIN after a good footer, 0 before the end */
};

static int read_fully(struct dsdn_archive_walk *w, void *bytes, size_t len, uint64_t offset, struct dsdn_error *error)
{
    for (size_t got = 0; got < len;) {
        ssize_t n = read(w->fd, (uint8_t *)bytes + got, len - got);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) {
            int rc = n < 0 ? dsdn_fail_errno(error, errno, "cannot read the archive stream")
                           : dsdn_fail(error, DSDN_E_TRUNCATED, "the archive stream ends before its footer");
            return dsdn_error_at(error, w->path, offset + got), rc;
        }
        got += (size_t)n;
    }
    return DSDN_OK;
}

/* A mark's cut lies between two sections, so no read spans it. */
static int stream_read(struct dsdn_archive_walk *w, void *bytes, size_t len, uint64_t offset, struct dsdn_error *error)
{
    struct stream *s = (struct stream *)(void *)((char *)w - offsetof(struct stream, walk));
    uint8_t skipped[4096];
    int rc = DSDN_OK;
    for (uint64_t left = s->marked && offset == s->mark.cut ? s->mark.at - offset : 0, n; !rc && left; left -= n) {
        n = left < sizeof skipped ? left : sizeof skipped;
        rc = read_fully(w, skipped, (size_t)n, offset, error);
    }
    if (!rc) rc = read_fully(w, bytes, len, offset, error);
    if (!rc && !offset) memcpy(s->head, bytes, sizeof s->head);
    if (!rc && !offset) s->marked = dsdn_archive_mark_decode(bytes, &s->mark);
    return rc;
}

/* The footer was good: nothing may follow it. */
static int stream_end(struct stream *s, struct dsdn_error *error)
{
    uint8_t byte;
    ssize_t n;
    do n = read(s->walk.fd, &byte, 1);
    while (n < 0 && errno == EINTR);
    s->source.count = s->walk.info.batches;
    s->source.bytes = s->walk.info.bytes;
    s->source.events = s->walk.info.events;
    if (n == 0 || s->marked) return dsdn_fail(error, DSDN_E_AGAIN, "end of the archive stream");
    int rc = n < 0 ? dsdn_fail_errno(error, errno, "cannot read the archive stream")
                   : dsdn_fail(error, DSDN_E_MALFORMED, "bytes follow the footer");
    return dsdn_error_at(error, s->walk.path, s->walk.info.len), rc;
}

static size_t waiting_len(const uint8_t *p)
{
    return WAITING_HEAD + dsdn_load32(p + 8);
}

/* The certificate to give up: of a batch that is past, else the one that is furthest ahead. */
static size_t waiting_least(const struct stream *s)
{
    size_t least = 0;
    uint64_t key = 0;
    for (size_t at = 0; at < s->waiting.len; at += waiting_len(s->waiting.bytes + at)) {
        uint64_t here = dsdn_load64(s->waiting.bytes + at);
        if (here < s->next) return at;
        if (here >= key) key = here, least = at;
    }
    return least;
}

/* Keeps the certificate that the walk stands on.  Anybody may have posted certificates, for any sequence. */
static int waiting_add(struct stream *s, struct dsdn_error *error)
{
    uint8_t head[WAITING_HEAD];
    const struct dsdn_buffer *content = &s->walk.content;
    dsdn_store64(head, s->walk.section.key);
    dsdn_store32(head + 8, (uint32_t)content->len);
    int rc = dsdn_buffer_add(&s->waiting, head, sizeof head, error);
    if (!rc) rc = dsdn_buffer_add(&s->waiting, content->bytes, content->len, error);
    while (!rc && s->waiting.len > WAITING_MAX) {
        uint8_t *least = s->waiting.bytes + waiting_least(s);
        size_t gone = waiting_len(least);
        s->waiting.len -= gone;
        memmove(least, least + gone, (size_t)(s->waiting.bytes + s->waiting.len - least));
    }
    return rc;
}

/* Forgets the certificates of past batches: a certified log has one for each. */
static void waiting_prune(struct stream *s)
{
    size_t kept = 0;
    for (size_t at = 0, len; at < s->waiting.len; at += len) {
        const uint8_t *p = s->waiting.bytes + at;
        len = waiting_len(p);
        if (dsdn_load64(p) < s->next) continue;
        memmove(s->waiting.bytes + kept, p, len);
        kept += len;
    }
    s->waiting.len = kept;
}

/* Puts the certificates of batch s->next behind it in buffer. */
static int certificates_add(const struct stream *s, struct dsdn_buffer *buffer, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t at = 0; !rc && at < s->waiting.len; at += waiting_len(s->waiting.bytes + at)) {
        const uint8_t *p = s->waiting.bytes + at;
        if (dsdn_load64(p) == s->next)
            rc = dsdn_buffer_add(buffer, p + WAITING_HEAD, dsdn_load32(p + 8), error);
    }
    return rc;
}

/* One section further.  A frame becomes s->frame. */
static int stream_step(struct stream *s, struct dsdn_error *error)
{
    struct dsdn_archive_entry entry;
    int rc = dsdn_archive_walk_next(&s->walk, &entry, error);
    if (rc == DSDN_E_AGAIN) return stream_end(s, error);
    if (rc) return rc;
    if (s->walk.section.kind == DSDN_ARCHIVE_CERTIFICATE && s->walk.section.key >= s->next)
        return waiting_add(s, error);
    if (s->walk.section.kind != DSDN_ARCHIVE_FRAME) return DSDN_OK;
    waiting_prune(s);
    struct dsdn_buffer used = s->frame;
    s->frame = s->walk.content;
    s->walk.content = used;
    s->at = 0;
    s->frame_offset = entry.offset;
    return DSDN_OK;
}

/* Makes frame[at] a batch.  The blobs behind a frame were given before its last batch: they are read first.
 */
static int stream_fill(struct stream *s, struct dsdn_error *error)
{
    while (!s->end.code && (s->at == s->frame.len || s->walk.state.follow)) {
        struct dsdn_error failure = DSDN_ERROR_INIT;
        if (!stream_step(s, &failure)) continue;
        dsdn_error_at(&failure, s->name, s->walk.state.offset);
        s->end = failure;
    }
    if (s->at < s->frame.len) return DSDN_OK;
    if (error) *error = s->end;
    return s->end.code;
}

static int stream_next(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                       struct dsdn_error *error)
{
    struct stream *s = (struct stream *)source;
    int rc = stream_fill(s, error);
    if (rc) return rc;
    const uint8_t *p = s->frame.bytes + s->at;
    size_t len = dsdn_load32(p);
    rc = dsdn_buffer_reserve(buffer, len, error);
    if (rc) return rc;
    memcpy(buffer->bytes, p + 4, len);
    buffer->len = len; /* of the batch; its certificates come behind it */
    if (dsdn_batch_takeover(buffer->bytes) && (rc = certificates_add(s, buffer, error))) return rc;
    s->at += 4 + len;
    *record = (struct dsdn_record){.sequence = s->next++,
                                   .batch = buffer->bytes,
                                   .len = len,
                                   .certificate = {buffer->bytes + len, buffer->len - len},
                                   .file = s->name,
                                   .offset = s->frame_offset};
    return DSDN_OK;
}

static int stream_seek(struct dsdn_source *source, uint64_t sequence, struct dsdn_error *error)
{
    struct stream *s = (struct stream *)source;
    int rc = DSDN_OK;
    while (s->next < sequence && !(rc = stream_fill(s, error))) {
        s->at += 4 + (size_t)dsdn_load32(s->frame.bytes + s->at);
        s->next++;
    }
    if (!rc && s->next == sequence) rc = stream_fill(s, error);
    if (rc && rc != DSDN_E_AGAIN) return rc;
    if (!rc && s->next == sequence) return DSDN_OK;
    dsdn_fail(error, DSDN_E_NOT_FOUND,
              rc ? "the archive stream ended before that batch, at %" PRIu64
                 : "cannot seek backwards in a stream; it is at batch %" PRIu64,
              s->next);
    if (error) error->sequence = sequence;
    return dsdn_error_at(error, s->name, DSDN_NO_OFFSET), DSDN_E_NOT_FOUND;
}

static void stream_close(struct dsdn_source *source)
{
    struct stream *s = (struct stream *)source;
    dsdn_archive_walk_free(&s->walk);
    dsdn_buffer_free(&s->frame);
    dsdn_buffer_free(&s->waiting);
    free(s->name);
    free(s);
}

static const struct dsdn_source_ops stream_ops = {stream_next, stream_seek, stream_close};

int dsdn_archive_open_stream(int fd, const char *name, struct dsdn_source **out, struct dsdn_error *error)
{
    *out = NULL;
    struct stream *s = calloc(1, sizeof *s);
    char *copy = s ? strdup(name) : NULL;
    if (!copy) {
        free(s);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to open an archive stream");
    }
    s->name = copy;
    s->walk = (struct dsdn_archive_walk){.read = stream_read, .fd = fd, .path = copy};
    s->end = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = dsdn_archive_walk_start(&s->walk, error);
    if (rc) {
        dsdn_error_at(error, name, DSDN_NO_OFFSET);
        stream_close(&s->source);
        return rc;
    }
    s->next = s->walk.info.first;
    s->source = (struct dsdn_source){.ops = &stream_ops,
                                     .kind = "stream",
                                     .first = s->next,
                                     .count = UINT64_MAX,
                                     .genesis = {s->walk.header.bytes + DSDN_ARCHIVE_HEADER_LEN,
                                                 s->walk.header.len - DSDN_ARCHIVE_HEADER_LEN}};
    *out = &s->source;
    return DSDN_OK;
}

const struct dsdn_archive_info *dsdn_archive_stream_info(const struct dsdn_source *source)
{
    return &((const struct stream *)source)->walk.info;
}

int dsdn_archive_stream_taken(const struct dsdn_source *stream, struct dsdn_buffer *out, struct dsdn_error *error)
{
    int rc = dsdn_buffer_add(out, ((const struct stream *)stream)->head, DSDN_ARCHIVE_HEADER_LEN, error);
    return rc ? rc : dsdn_buffer_add(out, stream->genesis.bytes, stream->genesis.len, error);
}
