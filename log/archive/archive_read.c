#include "log/archive/archive_format.h"
#include "log/archive/in_place.h"
#include "log/archive_stored.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <zstd.h>

#define NO_FRAME UINT64_MAX

struct certificate_place {
    uint64_t sequence, offset;
    uint32_t stored_len;
};

/* The content of an earlier frame, into which records may still point. */
struct retired {
    struct retired *next;
    uint64_t end; /* its sequences are below this */
    struct dsdn_buffer content;
};

struct archive {
    struct dsdn_source source; /* first */
    struct dsdn_archive_info info;
    struct dsdn_archive_view view;
    const struct dsdn_io *io; /* the view's */
    int fd;
    char *path;
    struct dsdn_buffer header, table, stored, content, certificate;
    struct retired *retired;
    bool lent; /* records may point into `content` */
    void *dctx;
    struct dsdn_archive_walk walk; /* how far the file was checked (DSDN_ARCHIVE_CHECKED); `read` is NULL without */
    uint64_t end;         /* sections other than the seek table stand below */
    uint64_t frame;       /* frame in `content`, or NO_FRAME */
    uint64_t next;        /* sequence that `next` hands out */
    uint64_t at_sequence; /* the batch of this sequence is at content[at] */
    size_t at;
    uint64_t group, group_end; /* offsets of the frame that last needed a certificate, and of the end of its group */
    struct dsdn_buffer places; /* struct certificate_place, sorted; made when the first certificate is needed */
    uint64_t indexed;          /* `places` covers the sections below this offset */
    struct dsdn_archive_summary *summaries; /* one for each frame, while a reader of blobs has the walk; may be NULL */
};

static const struct dsdn_source_ops archive_ops;
static int blob_find(struct archive *a, uint64_t *at, unsigned kinds, struct dsdn_archive_section *s, struct dsdn_error *error);

static struct dsdn_archive_entry entry_of(const struct archive *a, uint64_t frame)
{
    struct dsdn_archive_entry entry;
    dsdn_archive_entry_decode(a->table.bytes + frame * DSDN_ARCHIVE_ENTRY_LEN, &entry);
    return entry;
}

/* The last frame whose first sequence (by_offset: whose offset) is at most value; there is one. */
static uint64_t frame_find(const struct archive *a, uint64_t value, bool by_offset)
{
    uint64_t low = 0, high = a->info.frames;
    while (high - low > 1) {
        uint64_t mid = low + (high - low) / 2;
        struct dsdn_archive_entry e = entry_of(a, mid);
        if ((by_offset ? e.offset : e.first) <= value)
            low = mid;
        else
            high = mid;
    }
    return low;
}

/* Reads the section at offset (header and stored bytes) into a->stored; stored_len was checked to lie in the
 * file. */
static int section_read(struct archive *a, uint64_t offset, uint32_t stored_len,
                        struct dsdn_archive_section *section, struct dsdn_error *error)
{
    size_t len = DSDN_ARCHIVE_SECTION_LEN + (size_t)stored_len;
    int rc = dsdn_buffer_reserve(&a->stored, len, error);
    if (!rc) rc = dsdn_io_read_at(a->io, a->fd, a->stored.bytes, len, offset, a->path, error);
    if (!rc) rc = dsdn_archive_section_decode(a->stored.bytes, section, a->path, offset, error);
    if (rc) return rc;
    if (section->stored_len != stored_len)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, offset,
                            "a section has %" PRIu32 " stored bytes; expected %" PRIu32 "",
                            section->stored_len, stored_len);
    return dsdn_archive_section_check(a->stored.bytes, section, a->path, offset, error);
}

static int walk_start(struct archive *a, struct dsdn_archive_walk *w, struct dsdn_error *error)
{
    dsdn_archive_walk_file(w, a->io, a->fd, a->path);
    return dsdn_archive_walk_start(w, error);
}

/* Loads a frame by checking all that stands between the last one and its end.  False: the walk is elsewhere,
 * or something is wrong; then the frame is loaded as if there were no walk, and dsdn_archive_check says what
 * it is. */
static bool frame_pass(struct archive *a, uint64_t frame)
{
    struct dsdn_archive_walk *w = &a->walk;
    struct dsdn_archive_entry e = entry_of(a, frame), entry = {0};
    if (!w->read || w->state.offset > e.offset) return false;
    int rc = DSDN_OK;
    while (!rc && w->state.offset <= e.offset) rc = dsdn_archive_walk_next(w, &entry, NULL);
    if (rc || w->section.kind != DSDN_ARCHIVE_FRAME || memcmp(&entry, &e, sizeof e) != 0) {
        dsdn_archive_walk_free(w);
        w->read = NULL;
        return false;
    }
    struct dsdn_buffer content = a->content;
    a->content = w->content;
    w->content = content;
    a->frame = frame;
    a->at_sequence = e.first;
    a->at = 0;
    return true;
}

static int frame_load(struct archive *a, uint64_t frame, struct dsdn_error *error)
{
    if (frame_pass(a, frame)) return DSDN_OK;
    struct dsdn_archive_entry e = entry_of(a, frame);
    uint64_t events_end = frame + 1 < a->info.frames ? entry_of(a, frame + 1).first_event : a->info.events;
    struct dsdn_archive_section s;
    struct dsdn_archive_batches batches;
    a->frame = NO_FRAME;
    int rc = section_read(a, e.offset, e.stored_len, &s, error);
    if (rc) return rc;
    bool good = s.kind == DSDN_ARCHIVE_FRAME && s.key == e.first && s.count == e.count &&
                s.events == events_end - e.first_event;
    if (good) {
        rc =
            dsdn_archive_section_content(a->dctx, a->stored.bytes, &s, &a->content, a->path, e.offset, error);
        if (rc) return rc;
        good = dsdn_archive_batches(a->content.bytes, a->content.len, &batches) && batches.count == s.count &&
               batches.events == s.events;
    }
    if (!good)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, e.offset,
                            "the seek table lists a frame of %" PRIu32 " batches from %" PRIu64 ", but it is not at this offset",
                            e.count, e.first);
    if (a->summaries && !a->summaries[frame].offset) {
        dsdn_archive_summarise(&a->summaries[frame], &s, a->stored.bytes, a->content.bytes, &batches);
        __atomic_store_n(&a->summaries[frame].offset, e.offset, __ATOMIC_RELEASE);
    }
    a->frame = frame;
    a->at_sequence = e.first;
    a->at = 0;
    return DSDN_OK;
}

static int blob_read(struct archive *a, uint64_t offset, uint32_t stored_len, struct dsdn_buffer *buffer, struct dsdn_error *error)
{
    struct dsdn_archive_section s;
    int rc = section_read(a, offset, stored_len, &s, error);
    return rc ? rc : dsdn_archive_section_content(a->dctx, a->stored.bytes, &s, buffer, a->path, offset, error);
}

static int place_order(const void *left, const void *right)
{
    const struct certificate_place *a = left, *b = right;
    if (a->sequence != b->sequence) return a->sequence < b->sequence ? -1 : 1;
    return a->offset < b->offset ? -1 : a->offset > b->offset;
}

/* Lists the certificates of the whole file.  Damage ends the list, and is an error only below the offset `needed`. */
static int certificates_index(struct archive *a, uint64_t needed, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_archive_section s;
    int rc;
    while (!(rc = blob_find(a, &a->indexed, 1u << DSDN_ARCHIVE_CERTIFICATE, &s, &why))) {
        struct certificate_place place = {s.key, a->indexed, s.stored_len};
        if ((rc = dsdn_buffer_add(&a->places, (const uint8_t *)&place, sizeof place, &why))) break;
        a->indexed += DSDN_ARCHIVE_SECTION_LEN + (uint64_t)s.stored_len;
    }
    if (a->places.len)
        qsort(a->places.bytes, a->places.len / sizeof(struct certificate_place), sizeof(struct certificate_place), place_order);
    if (rc == DSDN_E_AGAIN || a->indexed >= needed) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

/* Puts the certificates of a sequence behind the batch in buffer: from all that was given before the end of
 * its frame. */
static int certificates_add(struct archive *a, uint64_t sequence, struct dsdn_buffer *buffer,
                            struct dsdn_error *error)
{
    uint64_t offset = entry_of(a, a->frame).offset;
    int rc = offset == a->group ? DSDN_OK : dsdn_archive_group_end(&a->source, offset, &a->group_end, error);
    if (!rc) a->group = offset;
    if (!rc && a->indexed < a->group_end) rc = certificates_index(a, a->group_end, error);
    const struct certificate_place *places = (const void *)a->places.bytes;
    size_t cnt = a->places.len / sizeof *places, at = 0;
    for (size_t end = cnt; at < end;) {
        size_t middle = at + (end - at) / 2;
        if (places[middle].sequence < sequence) at = middle + 1;
        else end = middle;
    }
    for (; !rc && at < cnt && places[at].sequence == sequence && places[at].offset < a->group_end; at++) {
        rc = blob_read(a, places[at].offset, places[at].stored_len, &a->certificate, error);
        if (!rc) rc = dsdn_buffer_add(buffer, a->certificate.bytes, a->certificate.len, error);
    }
    return rc;
}

/* Puts the current frame aside if records need it, in exchange for the memory of one that they do not. */
static int frame_retire(struct archive *a, uint64_t needed_from, struct dsdn_error *error)
{
    if (a->frame == NO_FRAME || !a->lent) return DSDN_OK;
    const struct dsdn_archive_entry e = entry_of(a, a->frame);
    if (e.first + e.count <= needed_from) return DSDN_OK;
    struct retired **at = &a->retired;
    while (*at && (*at)->end > needed_from) at = &(*at)->next;
    if (!*at && !(*at = calloc(1, sizeof **at))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read an archive");
    const struct dsdn_buffer spare = (*at)->content;
    (*at)->content = a->content;
    (*at)->end = e.first + e.count;
    a->content = spare;
    a->lent = false;
    a->frame = NO_FRAME;
    return DSDN_OK;
}

static void free_retired(struct archive *a)
{
    for (struct retired *r; (r = a->retired); free(r)) {
        a->retired = r->next;
        dsdn_buffer_free(&r->content);
    }
}

/* Moves a->at to batch a->next. */
static int batch_find(struct archive *a, uint64_t needed_from, struct dsdn_error *error)
{
    if (a->next - a->info.first == a->info.batches)
        return dsdn_fail(error, DSDN_E_AGAIN, "end of the archive");
    bool loaded = false;
    if (a->frame != NO_FRAME) {
        struct dsdn_archive_entry e = entry_of(a, a->frame);
        loaded = a->next >= e.first && a->next - e.first < e.count;
    }
    if (!loaded) {
        int rc = frame_retire(a, needed_from, error);
        if (!rc) rc = frame_load(a, frame_find(a, a->next, false), error);
        if (rc) return rc;
    }
    if (a->at_sequence > a->next) {
        a->at_sequence = entry_of(a, a->frame).first;
        a->at = 0;
    }
    for (; a->at_sequence < a->next; a->at_sequence++)
        a->at += 4 + (size_t)dsdn_load32(a->content.bytes + a->at);
    return DSDN_OK;
}

/* A takeover is always copied, because its certificates follow it. */
static int batch_give(struct archive *a, bool in_place, struct dsdn_buffer *buffer, struct dsdn_record *record, struct dsdn_error *error)
{
    const size_t len = dsdn_load32(a->content.bytes + a->at);
    struct dsdn_view all = {a->content.bytes + a->at + 4, len};
    const bool takeover = dsdn_batch_takeover(all.bytes);
    if (takeover || !in_place) {
        buffer->len = 0;
        int rc = dsdn_buffer_add(buffer, all.bytes, len, error);
        if (!rc && takeover) rc = certificates_add(a, a->next, buffer, error);
        if (rc) return rc;
        all = (struct dsdn_view){buffer->bytes, buffer->len};
    } else {
        a->lent = true;
    }
    *record = (struct dsdn_record){.sequence = a->next++,
                                   .batch = all.bytes,
                                   .len = len,
                                   .certificate = {all.bytes + len, all.len - len},
                                   .file = a->path,
                                   .offset = entry_of(a, a->frame).offset};
    return DSDN_OK;
}

static int archive_next(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                        struct dsdn_error *error)
{
    struct archive *a = (struct archive *)source;
    int rc = batch_find(a, UINT64_MAX, error);
    return rc ? rc : batch_give(a, false, buffer, record, error);
}

int dsdn_source_next_in_place(struct dsdn_source *source, uint64_t needed_from, struct dsdn_buffer *buffer, struct dsdn_record *record,
                              struct dsdn_error *error)
{
    if (source->ops != &archive_ops) return dsdn_source_next(source, buffer, record, error);
    struct archive *a = (struct archive *)source;
    int rc = batch_find(a, needed_from, error);
    return rc ? rc : batch_give(a, true, buffer, record, error);
}

void dsdn_source_release(struct dsdn_source *source)
{
    if (source->ops == &archive_ops) free_retired((struct archive *)source);
}

static int archive_seek(struct dsdn_source *source, uint64_t sequence, struct dsdn_error *error)
{
    struct archive *a = (struct archive *)source;
    if (sequence < a->info.first || sequence - a->info.first >= a->info.batches) {
        dsdn_fail(error, DSDN_E_NOT_FOUND, "the archive holds %" PRIu64 " batches from %" PRIu64,
                  a->info.batches, a->info.first);
        if (error) error->sequence = sequence;
        return dsdn_error_at(error, a->path, DSDN_NO_OFFSET), DSDN_E_NOT_FOUND;
    }
    a->next = sequence;
    return DSDN_OK;
}

static void archive_close(struct dsdn_source *source)
{
    struct archive *a = (struct archive *)source;
    if (a->fd >= 0) a->io->close(a->io->self, a->fd);
    dsdn_buffer_free(&a->view.end);
    dsdn_buffer_free(&a->header);
    dsdn_buffer_free(&a->table);
    dsdn_buffer_free(&a->stored);
    dsdn_buffer_free(&a->content);
    dsdn_buffer_free(&a->certificate);
    dsdn_buffer_free(&a->places);
    free_retired(a);
    dsdn_archive_walk_free(&a->walk);
    ZSTD_freeDCtx(a->dctx);
    free(a->path);
    free(a);
}

/* Entries are in order, do not overlap, lie before the table, and add up to the footer's totals. */
static int table_check(const struct archive *a, const struct dsdn_archive_footer *f, struct dsdn_error *error)
{
    const char *why = NULL;
    uint64_t end = a->header.len, sequence = a->info.first, events = 0, i = 0;
    for (; i < f->frames && !why; i++) {
        struct dsdn_archive_entry e = entry_of(a, i);
        if (e.offset < end || e.offset >= f->table_offset)
            why = "its offset is not between its neighbours";
        else if (e.stored_len > DSDN_ARCHIVE_STORED_MAX ||
                 DSDN_ARCHIVE_SECTION_LEN + (uint64_t)e.stored_len > f->table_offset - e.offset)
            why = "it extends past the last section";
        else if (e.first != sequence)
            why = "it does not begin where its predecessor ends";
        else if (e.count == 0 || e.count > DSDN_NO_SEQUENCE - sequence)
            why = "its count is out of range";
        else if (e.first_event < events || e.first_event > f->events || (i == 0 && e.first_event))
            why = "its event ordinal is out of range";
        end = e.offset + DSDN_ARCHIVE_SECTION_LEN + e.stored_len;
        sequence += e.count;
        events = e.first_event;
    }
    uint64_t at = f->table_offset + DSDN_ARCHIVE_SECTION_LEN;
    if (why)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, at + (i - 1) * DSDN_ARCHIVE_ENTRY_LEN,
                            "entry %" PRIu64 " of the seek table is wrong: %s", i - 1, why);
    if (sequence - a->info.first == f->batches) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, at,
                        "the seek table holds %" PRIu64 " batches, the footer says %" PRIu64,
                        sequence - a->info.first, f->batches);
}

/* Opens the way a finished archive is opened: header, footer, seek table, and nothing between. */
static int open_finished(struct archive *a, uint64_t size, struct dsdn_error *error)
{
    uint8_t bytes[DSDN_ARCHIVE_FOOTER_LEN];
    uint64_t at = size >= a->header.len + DSDN_ARCHIVE_FOOTER_LEN ? size - DSDN_ARCHIVE_FOOTER_LEN : 0;
    int rc = at ? dsdn_io_read_at(a->io, a->fd, bytes, sizeof bytes, at, a->path, error) : DSDN_OK;
    if (rc) return rc;
    if (!at || memcmp(bytes, DSDN_ARCHIVE_FOOTER_MAGIC, 8) != 0)
        return dsdn_fail_at(
            error, DSDN_E_TRUNCATED, a->path, size,
            "the archive has no footer: it is truncated or unfinished; copy it again, or resume the command that wrote it");
    struct dsdn_archive_footer f;
    rc = dsdn_archive_footer_decode(bytes, &f, a->path, at, error);
    if (rc) return rc;
    /* The seek table is the last section, right before the footer: this bounds its length by the file's. */
    if (f.frames > DSDN_ARCHIVE_FRAMES_MAX || f.table_offset < a->header.len || f.table_offset > at ||
        at - f.table_offset != DSDN_ARCHIVE_SECTION_LEN + f.frames * DSDN_ARCHIVE_ENTRY_LEN)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, at,
                            "the footer places a seek table of %" PRIu64 " frames at byte %" PRIu64 ", which is not "
                            "directly before the footer",
                            f.frames, f.table_offset);
    struct dsdn_archive_section s;
    size_t len = (size_t)f.frames * DSDN_ARCHIVE_ENTRY_LEN;
    rc = section_read(a, f.table_offset, (uint32_t)len, &s, error);
    if (rc) return rc;
    uint8_t chain[32];
    dsdn_tagged(DSDN_ARCHIVE_TAG, a->stored.bytes, DSDN_ARCHIVE_SECTION_LEN + len, chain);
    if (s.kind != DSDN_ARCHIVE_TABLE || !dsdn_equal32(chain, f.chain))
        return dsdn_fail_at(error, DSDN_E_CHAIN, a->path, f.table_offset,
                            "the footer does not continue the hash chain of the seek table");
    rc = dsdn_buffer_reserve(&a->table, len + 1, error);
    if (rc) return rc;
    memcpy(a->table.bytes, a->stored.bytes + DSDN_ARCHIVE_SECTION_LEN, len);
    a->table.len = len;
    a->stored.len = DSDN_ARCHIVE_SECTION_LEN + len;
    rc = table_check(a, &f, error);
    if (!rc) rc = dsdn_buffer_add(&a->stored, bytes, sizeof bytes, error);
    if (rc) return rc;
    a->view.end = a->stored;
    a->view.end_at = f.table_offset;
    a->stored = (struct dsdn_buffer){0};

    a->info.finished = true;
    a->info.batches = f.batches;
    a->info.events = f.events;
    a->info.bytes = f.bytes;
    a->info.frames = f.frames;
    a->info.sections = f.sections;
    a->info.len = size;
    memcpy(a->info.last, f.last, 32);
    memcpy(a->info.content, f.content, 32);
    memcpy(a->info.hash, f.hash, 32);
    a->end = f.table_offset;
    return DSDN_OK;
}

/* Reads the file from end to end and takes what stands before the first bad section. */
static int open_recovered(struct archive *a, struct dsdn_archive_walk *w, uint64_t size,
                          struct dsdn_error *error)
{
    a->table.len = 0;
    for (;;) {
        struct dsdn_archive_entry entry;
        uint64_t at = w->state.offset;
        bool table = w->state.table_offset != 0;
        int rc = dsdn_archive_walk_next(w, &entry, error);
        if (rc) {
            if (rc != DSDN_E_AGAIN && !dsdn_archive_damaged(rc)) return rc;
            a->end = table ? w->state.table_offset : at;
            break;
        }
        if (w->section.kind != DSDN_ARCHIVE_FRAME) continue;
        rc = dsdn_buffer_reserve(&a->table, a->table.len + DSDN_ARCHIVE_ENTRY_LEN, error);
        if (rc) return rc;
        dsdn_archive_entry_encode(&entry, a->table.bytes + a->table.len);
        a->table.len += DSDN_ARCHIVE_ENTRY_LEN;
    }
    a->info = w->info;
    a->info.dropped = size - a->info.len;
    a->source.unverified =
        "the archive is unfinished or damaged; only the part before its first bad section is read";
    return DSDN_OK;
}

static int archive_open(struct archive *a, unsigned flags, struct dsdn_error *error)
{
    uint64_t size;
    struct dsdn_archive_walk w;
    int rc = dsdn_io_size(a->io, a->fd, &size, a->path, error);
    if (rc) return rc;
    rc = walk_start(a, &w, error);
    if (!rc) {
        a->header = w.header;
        a->info = w.info;
        a->dctx = w.dctx;
        w.header = (struct dsdn_buffer){0};
        rc = open_finished(a, size, error);
        if ((flags & DSDN_ARCHIVE_RECOVER) && dsdn_archive_damaged(rc))
            rc = open_recovered(a, &w, size, error);
        w.dctx = NULL; /* a has it */
    }
    dsdn_archive_walk_free(&w);
    if (rc) return rc;
    if (error)
        *error = (struct dsdn_error)DSDN_ERROR_INIT; /* recovery may have left the reason of its end there */
    a->frame = NO_FRAME;
    a->next = a->info.first;
    a->source.genesis.bytes = a->header.bytes + DSDN_ARCHIVE_HEADER_LEN;
    a->source.genesis.len = a->header.len - DSDN_ARCHIVE_HEADER_LEN;
    a->source.first = a->info.first;
    a->source.count = a->info.batches;
    a->source.bytes = a->info.bytes;
    a->source.events = a->info.events;
    return flags & DSDN_ARCHIVE_CHECKED ? walk_start(a, &a->walk, error) : DSDN_OK;
}

static const struct dsdn_source_ops archive_ops = {archive_next, archive_seek, archive_close};

int dsdn_archive_open(const struct dsdn_io *io, const char *path, unsigned flags, struct dsdn_source **out,
                      struct dsdn_error *error)
{
    *out = NULL;
    struct archive *a = calloc(1, sizeof *a);
    char *copy = a ? strdup(path) : NULL;
    if (!copy) {
        free(a);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to open an archive");
    }
    a->source.ops = &archive_ops;
    a->source.kind = "archive";
    a->io = io;
    a->path = copy;
    int rc = dsdn_io_open(io, path, O_RDONLY, 0, &a->fd, error);
    if (!rc) rc = dsdn_archive_view_open(&a->view, io, a->fd, path, error);
    if (!rc) a->io = &a->view.io;
    if (!rc) rc = archive_open(a, flags, error);
    if (rc) {
        dsdn_error_at(error, path, DSDN_NO_OFFSET);
        archive_close(&a->source);
        return rc;
    }
    *out = &a->source;
    return DSDN_OK;
}

/* The file no longer has the footer that it was opened with, in that place. */
static bool has_grown(const struct archive *a)
{
    uint8_t now[DSDN_ARCHIVE_FOOTER_LEN];
    struct dsdn_archive_view view;
    const struct dsdn_buffer *end = &a->view.end;
    if (!end->len || dsdn_archive_view_open(&view, a->view.file, a->fd, a->path, NULL)) return false;
    return view.marked || (!dsdn_io_read_at(&view.io, a->fd, now, sizeof now, a->info.len - sizeof now, a->path, NULL) &&
                           memcmp(now, end->bytes + end->len - sizeof now, sizeof now) != 0);
}

int dsdn_archive_check(struct dsdn_source *source, struct dsdn_error *error)
{
    if (source->ops != &archive_ops)
        return dsdn_fail(error, DSDN_E_USAGE, "only an archive file can be checked again");
    struct archive *a = (struct archive *)source;
    struct dsdn_archive_walk w = a->walk;
    a->walk = (struct dsdn_archive_walk){.read = NULL};
    int rc = w.read ? DSDN_OK : walk_start(a, &w, error);
    while (!rc) rc = dsdn_archive_walk_next(&w, NULL, error);
    if (rc == DSDN_E_AGAIN) {
        uint64_t size;
        rc = dsdn_io_size(a->io, a->fd, &size, a->path, error);
        if (!rc && size != w.info.len && !has_grown(a))
            rc = dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, w.info.len, "bytes follow the footer");
    }
    dsdn_archive_walk_free(&w);
    if (rc) dsdn_error_at(error, a->path, DSDN_NO_OFFSET);
    return rc;
}

/* Reads the header of the blob section at `at`. */
static int blob_head(struct archive *a, uint64_t at, struct dsdn_archive_section *s, struct dsdn_error *error)
{
    uint8_t head[DSDN_ARCHIVE_SECTION_LEN];
    int rc = dsdn_io_read_at(a->io, a->fd, head, sizeof head, at, a->path, error);
    if (!rc) rc = dsdn_archive_section_decode(head, s, a->path, at, error);
    if (rc) return rc;
    if (s->kind < DSDN_ARCHIVE_CERTIFICATE || s->kind > DSDN_ARCHIVE_BLOB_LAST ||
        DSDN_ARCHIVE_SECTION_LEN + (uint64_t)s->stored_len > a->end - at)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, a->path, at,
                            "a section of kind %u is not at the offset given in the seek table", s->kind);
    return DSDN_OK;
}

/* Moves *at (0: the start) to the first blob of one of these kinds, and reads its header.  AGAIN when there is none. */
static int blob_find(struct archive *a, uint64_t *at, unsigned kinds, struct dsdn_archive_section *s, struct dsdn_error *error)
{
    if (!*at) *at = a->header.len;
    while (*at < a->end) {
        if (a->info.frames) {
            struct dsdn_archive_entry e = entry_of(a, frame_find(a, *at, true));
            if (e.offset == *at) { /* stepped over by the seek table's length, which its checksum covers */
                *at += DSDN_ARCHIVE_SECTION_LEN + (uint64_t)e.stored_len;
                continue;
            }
        }
        int rc = blob_head(a, *at, s, error);
        if (rc || kinds >> s->kind & 1) return rc;
        *at += DSDN_ARCHIVE_SECTION_LEN + (uint64_t)s->stored_len;
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "no more blobs"), DSDN_E_AGAIN;
}

int dsdn_archive_group_end(struct dsdn_source *source, uint64_t offset, uint64_t *end,
                           struct dsdn_error *error)
{
    if (source->ops != &archive_ops)
        return dsdn_fail(error, DSDN_E_USAGE, "blobs can be read only from an archive file, not from a stream");
    struct archive *a = (struct archive *)source;
    uint8_t head[DSDN_ARCHIVE_SECTION_LEN];
    struct dsdn_archive_section s;
    int rc = dsdn_io_read_at(a->io, a->fd, head, sizeof head, offset, a->path, error);
    if (!rc) rc = dsdn_archive_section_decode(head, &s, a->path, offset, error);
    uint64_t at = offset;
    for (uint32_t left = rc ? 0 : s.follow;; left--) {
        if (rc) return rc;
        at += DSDN_ARCHIVE_SECTION_LEN + (uint64_t)s.stored_len;
        if (!left || at >= a->end) break; /* of a damaged archive some may be missing */
        rc = blob_head(a, at, &s, error);
    }
    *end = at;
    return DSDN_OK;
}

int dsdn_archive_blob_next(struct dsdn_source *source, uint64_t *cursor, unsigned kinds,
                           struct dsdn_buffer *buffer, struct dsdn_archive_blob *blob,
                           struct dsdn_error *error)
{
    if (source->ops != &archive_ops)
        return dsdn_fail(error, DSDN_E_USAGE, "blobs can be read only from an archive file, not from a stream");
    struct archive *a = (struct archive *)source;
    struct dsdn_archive_section s;
    uint64_t at = *cursor;
    int rc = blob_find(a, &at, kinds, &s, error);
    if (rc == DSDN_E_AGAIN) *cursor = at;
    if (!rc) rc = blob_read(a, at, s.stored_len, buffer, error);
    if (rc) return rc;
    *blob = (struct dsdn_archive_blob){s.kind, s.key, buffer->bytes, buffer->len, at};
    *cursor = at + DSDN_ARCHIVE_SECTION_LEN + s.stored_len;
    return DSDN_OK;
}

int dsdn_archive_blob_stored(struct dsdn_source *source, uint64_t offset, struct dsdn_archive_blob *blob,
                             uint32_t *content_len, struct dsdn_error *error)
{
    if (source->ops != &archive_ops)
        return dsdn_fail(error, DSDN_E_USAGE, "blobs can be read only from an archive file, not from a stream");
    struct archive *a = (struct archive *)source;
    struct dsdn_archive_section s;
    int rc = blob_head(a, offset, &s, error);
    if (!rc) rc = section_read(a, offset, s.stored_len, &s, error);
    if (rc) return rc;
    *blob = (struct dsdn_archive_blob){s.kind, s.key, a->stored.bytes + DSDN_ARCHIVE_SECTION_LEN, s.stored_len, offset};
    *content_len = s.content_len;
    return DSDN_OK;
}

/* ---- a second reader, for blobs ---- */

enum { READ_AHEAD = 128 << 10 };

struct dsdn_archive_blobs {
    struct archive *lender;
    struct archive own; /* shares the lender's file, header and seek table */
    struct dsdn_io io;
    uint64_t ahead_at;
    size_t ahead_len;
    uint8_t ahead[READ_AHEAD];
};

static ssize_t read_ahead(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    struct dsdn_archive_blobs *b = self;
    const struct dsdn_io *io = b->lender->io;
    if (offset < b->ahead_at || offset - b->ahead_at >= b->ahead_len) {
        if (len >= READ_AHEAD / 4) return io->pread(io->self, fd, bytes, len, offset);
        ssize_t got = io->pread(io->self, fd, b->ahead, READ_AHEAD, offset);
        b->ahead_at = offset;
        b->ahead_len = got > 0 ? (size_t)got : 0;
        if (got <= 0) return got;
    }
    size_t skipped = (size_t)(offset - b->ahead_at), part = b->ahead_len - skipped < len ? b->ahead_len - skipped : len;
    memcpy(bytes, b->ahead + skipped, part);
    return (ssize_t)part;
}

int dsdn_archive_blobs_open(struct dsdn_source *source, struct dsdn_archive_blobs **out, struct dsdn_error *error)
{
    *out = NULL;
    if (source->ops != &archive_ops)
        return dsdn_fail(error, DSDN_E_USAGE, "blobs can be read only from an archive file, not from a stream");
    struct archive *a = (struct archive *)source;
    struct dsdn_archive_blobs *b = calloc(1, sizeof *b);
    void *dctx = b ? ZSTD_createDCtx() : NULL;
    if (!dctx) {
        free(b);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read an archive");
    }
    b->lender = a;
    b->io = (struct dsdn_io){.pread = read_ahead, .self = b};
    b->own = (struct archive){.source = a->source, .info = a->info, .io = &b->io, .fd = a->fd, .path = a->path, .header = a->header,
                              .table = a->table, .dctx = dctx, .walk = a->walk, .end = a->end};
    b->own.walk.io = &b->io;
    b->own.walk.in_lanes = true; /* after a fault, dsdn_archive_check starts again and finds its place */
    if (a->walk.read && a->info.version == 2 && a->info.frames) { /* a recording has its batches after their proofs */
        b->own.walk.summaries = a->summaries = calloc((size_t)a->info.frames, sizeof *a->summaries);
        b->own.walk.summary_cnt = a->summaries ? a->info.frames : 0;
    }
    a->walk = (struct dsdn_archive_walk){.read = NULL};
    *out = b;
    return DSDN_OK;
}

/* As frame_pass, for the next blob from *cursor on. */
static bool blob_pass(struct archive *a, uint64_t *cursor, unsigned kinds, struct dsdn_buffer *buffer, struct dsdn_archive_blob *blob)
{
    struct dsdn_archive_walk *w = &a->walk;
    if (!w->read || w->state.offset > (*cursor ? *cursor : a->header.len)) return false;
    for (uint64_t at; (at = w->state.offset) < a->end;) {
        if (dsdn_archive_walk_next(w, NULL, NULL) || w->state.offset > a->end) {
            dsdn_archive_walk_free(w);
            w->read = NULL;
            return false;
        }
        if (at < *cursor || w->section.kind == DSDN_ARCHIVE_FRAME || !(kinds >> w->section.kind & 1)) continue;
        const struct dsdn_buffer spare = *buffer;
        *buffer = w->content;
        w->content = spare;
        *blob = (struct dsdn_archive_blob){w->section.kind, w->section.key, buffer->bytes, buffer->len, at};
        *cursor = w->state.offset;
        return true;
    }
    return false;
}

int dsdn_archive_blobs_next(struct dsdn_archive_blobs *b, uint64_t *cursor, unsigned kinds, struct dsdn_buffer *buffer,
                            struct dsdn_archive_blob *blob, struct dsdn_error *error)
{
    if (blob_pass(&b->own, cursor, kinds, buffer, blob)) return DSDN_OK;
    return dsdn_archive_blob_next(&b->own.source, cursor, kinds, buffer, blob, error);
}

int dsdn_archive_blobs_seek(struct dsdn_archive_blobs *b, enum dsdn_archive_kind kind, uint64_t key, uint64_t *cursor, struct dsdn_error *error)
{
    struct archive *a = &b->own;
    struct dsdn_archive_section s;
    int rc;
    *cursor = 0;
    for (uint64_t low = 0, high = a->info.frames; low < high;) {
        uint64_t middle = low + (high - low) / 2, at = entry_of(a, middle).offset;
        if (!blob_find(a, &at, 1u << kind, &s, NULL) && s.key < key)
            low = middle + 1, *cursor = at;
        else
            high = middle;
    }
    while (!(rc = blob_find(a, cursor, 1u << kind, &s, error)) && s.key < key) *cursor += DSDN_ARCHIVE_SECTION_LEN + (uint64_t)s.stored_len;
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

uint64_t dsdn_archive_blobs_last_key(struct dsdn_archive_blobs *b, enum dsdn_archive_kind kind)
{
    struct archive *a = &b->own;
    struct dsdn_archive_section s;
    uint64_t key = 0;
    for (uint64_t frame = a->info.frames, back = 1; !key; frame -= back < frame ? back : frame, back *= 2) {
        uint64_t at = frame ? entry_of(a, frame - 1).offset : 0;
        int rc;
        for (; !(rc = blob_find(a, &at, 1u << kind, &s, NULL)); at += DSDN_ARCHIVE_SECTION_LEN + (uint64_t)s.stored_len)
            if (s.key > key) key = s.key;
        if (rc != DSDN_E_AGAIN) return 0;
        if (!frame) break;
    }
    return key;
}

void dsdn_archive_blobs_close(struct dsdn_archive_blobs *b)
{
    if (!b) return;
    if (b->own.walk.read && dsdn_archive_walk_settle(&b->own.walk, NULL)) {
        dsdn_archive_walk_free(&b->own.walk);
        b->own.walk.read = NULL;
    }
    if (b->own.walk.summary_cnt) {
        free(b->lender->summaries);
        b->own.walk.summaries = b->lender->summaries = NULL;
        b->own.walk.summary_cnt = 0;
    }
    b->own.walk.in_lanes = false;
    b->lender->walk = b->own.walk;
    b->lender->walk.io = b->lender->io;
    dsdn_buffer_free(&b->own.stored);
    ZSTD_freeDCtx(b->own.dctx);
    free(b);
}

const struct dsdn_archive_info *dsdn_archive_info(const struct dsdn_source *source)
{
    return source->ops == &archive_ops ? &((const struct archive *)source)->info
                                       : dsdn_archive_stream_info(source);
}
