/* archive_grow.c: replacing the end of a finished archive in place (docs/formats/archive.md, "Growing").
 *
 * Each step is synced before the next.  The only bytes that are overwritten while they count are those of the file header, which
 * lie in one sector. */
#include "log/archive/write/archive_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#define MEMO_TAG "dsdn/archive/memo/1"

enum { COPY_LEN = 1 << 20 };

/* ---- the file ---- */

/* Copies len bytes into the archive. */
static int copy_in(struct dsdn_archive_writer *w, int from_fd, uint64_t from, uint64_t len, uint64_t to, struct dsdn_error *error)
{
    int rc = dsdn_buffer_reserve(&w->out, COPY_LEN, error);
    for (uint64_t done = 0; !rc && done < len; done += COPY_LEN) {
        size_t n = len - done < COPY_LEN ? (size_t)(len - done) : COPY_LEN;
        rc = dsdn_io_read_at(w->io, from_fd, w->out.bytes, n, from + done, w->path, error);
        if (!rc) rc = dsdn_io_write_at(w->io, w->grown_fd, w->out.bytes, n, to + done, w->path, error);
    }
    return rc ? rc : dsdn_io_sync(w->io, w->grown_fd, w->path, error);
}

/* mark NULL: none. */
static int put_header(struct dsdn_archive_writer *w, const uint8_t *plain, const struct dsdn_archive_mark *mark, struct dsdn_error *error)
{
    uint8_t header[DSDN_ARCHIVE_HEADER_LEN];
    memcpy(header, plain, sizeof header);
    if (mark) dsdn_archive_mark_encode(mark, header);
    int rc = dsdn_io_write_at(w->io, w->grown_fd, header, sizeof header, 0, w->path, error);
    return rc ? rc : dsdn_io_sync(w->io, w->grown_fd, w->path, error);
}

/* Makes the first len bytes of a marked file an ordinary archive. */
static int end_at(struct dsdn_archive_writer *w, const uint8_t *header, uint64_t len, struct dsdn_error *error)
{
    int rc = put_header(w, header, &(struct dsdn_archive_mark){len, len, 0}, error);
    if (!rc) rc = dsdn_io_truncate(w->io, w->grown_fd, len, w->path, error);
    if (!rc) rc = dsdn_io_sync(w->io, w->grown_fd, w->path, error);
    return rc ? rc : put_header(w, header, NULL, error);
}

/* The mark is written again first, because whoever left it may not have synced it. */
static int unmark(struct dsdn_archive_writer *w, const uint8_t *header, const struct dsdn_archive_mark *mark, struct dsdn_error *error)
{
    int rc = put_header(w, header, mark, error);
    if (!rc) rc = copy_in(w, w->grown_fd, mark->at, mark->len, mark->cut, error);
    return rc ? rc : end_at(w, header, mark->cut + mark->len, error);
}

int dsdn_archive_writer_commit(struct dsdn_archive_writer *w, struct dsdn_error *error)
{
    uint8_t header[DSDN_ARCHIVE_HEADER_LEN];
    uint64_t old_len, new_len = w->file_len;
    int rc = dsdn_io_size(w->io, w->grown_fd, &old_len, w->path, error);
    if (!rc) rc = dsdn_io_read_at(w->io, w->grown_fd, header, sizeof header, 0, w->path, error);
    if (rc) return rc;
    const struct dsdn_archive_mark whole = {old_len, old_len, 0};
    const struct dsdn_archive_mark moved = {w->base, old_len > new_len ? old_len : new_len, old_len - w->base};
    const struct dsdn_archive_mark *mark = &whole;
    rc = put_header(w, header, mark, error);
    if (!rc) rc = copy_in(w, w->grown_fd, moved.cut, moved.len, moved.at, error);
    if (!rc) rc = put_header(w, header, mark = &moved, error);
    if (!rc) rc = copy_in(w, w->fd, 0, new_len - w->base, w->base, error);
    if (!rc) return end_at(w, header, new_len, error);
    (void)unmark(w, header, mark, NULL); /* gives a full disk its space back */
    return rc;
}

/* ---- the memo ---- */

/* It also covers a known running hash, so that a memo with another layout is not taken. */
static void memo_seal(const uint8_t *content, const uint8_t archive_hash[32], uint8_t seal[32])
{
    struct dsdn_sha256 sum, known = {{0}};
    dsdn_tag_init(&known, MEMO_TAG);
    dsdn_tag_init(&sum, MEMO_TAG);
    dsdn_sha256_update(&sum, &known, sizeof known);
    dsdn_sha256_update(&sum, content, sizeof known);
    dsdn_sha256_update(&sum, archive_hash, 32);
    dsdn_sha256_final(&sum, seal);
}

void dsdn_archive_memo(const struct dsdn_archive_writer *w, struct dsdn_archive_memo *memo)
{
    _Static_assert(sizeof memo->bytes == 32 + sizeof w->state.content, "a seal and a running hash");
    memcpy(memo->bytes + 32, &w->state.content, sizeof w->state.content);
    memo_seal(memo->bytes + 32, w->info.hash, memo->bytes);
}

static bool memo_fits(const struct dsdn_archive_memo *memo, const struct dsdn_archive_info *info)
{
    uint8_t seal[32];
    memo_seal(memo->bytes + 32, info->hash, seal);
    return dsdn_equal32(seal, memo->bytes);
}

/* ---- where the writer begins ---- */

static void stand_at(struct dsdn_archive_writer *w, const struct dsdn_archive_state *state)
{
    w->state = *state;
    w->base = w->file_len = w->synced = state->offset;
    w->next = state->batches;
    memcpy(w->last, state->last, 32);
}

/* Before the seek table, by what footer, table and memo say. */
static int recall(struct dsdn_archive_writer *w, const struct dsdn_archive_memo *memo, struct dsdn_error *error)
{
    const struct dsdn_archive_info *info = &w->info;
    const size_t len = (size_t)info->frames * DSDN_ARCHIVE_ENTRY_LEN;
    uint8_t head[DSDN_ARCHIVE_SECTION_LEN];
    struct dsdn_archive_section table;
    struct dsdn_archive_state state = {.offset = info->len - DSDN_ARCHIVE_FOOTER_LEN - len - sizeof head,
                                       .version = info->version,
                                       .frames = info->frames,
                                       .sections = info->sections - 1,
                                       .batches = info->batches,
                                       .events = info->events,
                                       .bytes = info->bytes};
    int rc = dsdn_buffer_reserve(&w->table, len + 1, error);
    if (!rc) rc = dsdn_io_read_at(w->io, w->grown_fd, head, sizeof head, state.offset, w->path, error);
    if (!rc) rc = dsdn_io_read_at(w->io, w->grown_fd, w->table.bytes, len, state.offset + sizeof head, w->path, error);
    if (!rc) rc = dsdn_archive_section_decode(head, &table, w->path, state.offset, error);
    if (rc) return rc;
    memcpy(state.last, info->last, 32);
    memcpy(state.chain, table.chain, 32);
    memcpy(&state.content, memo->bytes + 32, sizeof state.content);
    dsdn_sha256_init(&state.table);
    dsdn_sha256_update(&state.table, w->table.bytes, len);
    stand_at(w, &state);
    return DSDN_OK;
}

/* Before the frame that has batch `keep`, or the seek table.  The walk stands on that section. */
static int walk_to(struct dsdn_archive_writer *w, struct dsdn_archive_walk *walk, uint64_t keep, struct dsdn_error *error)
{
    for (;;) {
        const struct dsdn_archive_state before = walk->state;
        struct dsdn_archive_entry entry;
        int rc = dsdn_archive_walk_next(walk, &entry, error);
        if (rc) return rc;
        if (walk->section.kind == DSDN_ARCHIVE_TABLE || walk->state.batches > keep) return stand_at(w, &before), DSDN_OK;
        if (walk->section.kind != DSDN_ARCHIVE_FRAME) continue;
        rc = dsdn_buffer_reserve(&w->table, (size_t)walk->state.frames * DSDN_ARCHIVE_ENTRY_LEN, error);
        if (rc) return rc;
        dsdn_archive_entry_encode(&entry, w->table.bytes + before.frames * DSDN_ARCHIVE_ENTRY_LEN);
    }
}

/* Appends what stays of the rest: the blobs, and after them the batches, whose certificates they may be. */
static int carry_over(struct dsdn_archive_writer *w, struct dsdn_archive_walk *walk, uint64_t keep, struct dsdn_error *error)
{
    struct dsdn_buffer frame = walk->content;
    int rc;
    walk->content = (struct dsdn_buffer){0};
    while (!(rc = dsdn_archive_walk_next(walk, NULL, error))) {
        const struct dsdn_archive_section *s = &walk->section;
        if (s->kind == DSDN_ARCHIVE_FRAME || s->kind == DSDN_ARCHIVE_TABLE) continue;
        if ((rc = dsdn_archive_append_blob(w, s->kind, s->key, walk->content.bytes, walk->content.len, error))) break;
    }
    if (walk->info.finished) rc = DSDN_OK;
    for (size_t at = 0; !rc && at < frame.len && w->next < keep; at += 4 + (size_t)dsdn_load32(frame.bytes + at))
        rc = dsdn_archive_append(w, frame.bytes + at + 4, dsdn_load32(frame.bytes + at), error);
    dsdn_buffer_free(&frame);
    return rc;
}

static int read_through(struct dsdn_archive_writer *w, uint64_t keep, struct dsdn_error *error)
{
    struct dsdn_archive_walk walk;
    dsdn_archive_walk_file(&walk, w->io, w->grown_fd, w->path);
    int rc = dsdn_archive_walk_start(&walk, error);
    if (!rc) rc = walk_to(w, &walk, keep, error);
    if (!rc) rc = carry_over(w, &walk, keep, error);
    dsdn_archive_walk_free(&walk);
    return rc;
}

/* ---- opening ---- */

static int open_archive(struct dsdn_archive_writer *w, struct dsdn_error *error)
{
    struct dsdn_archive_view view;
    struct dsdn_source *source;
    int rc = dsdn_io_open(w->io, w->path, O_RDWR, 0, &w->grown_fd, error);
    if (!rc) rc = dsdn_io_lock(w->io, w->grown_fd, w->path, error);
    if (!rc) rc = dsdn_archive_open(w->io, w->path, 0, &source, error);
    if (rc) return rc;
    w->info = *dsdn_archive_info(source);
    dsdn_source_close(source);
    if (w->info.first) return dsdn_fail(error, DSDN_E_USAGE, "only an archive that begins at batch 0 can grow");
    rc = dsdn_archive_view_open(&view, w->io, w->grown_fd, w->path, error);
    return rc || !view.marked ? rc : unmark(w, view.header, &view.mark, error);
}

static int open_new_part(struct dsdn_archive_writer *w, struct dsdn_error *error)
{
    char *name;
    if (asprintf(&name, "%s.growing", w->path) < 0) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to write an archive");
    (void)w->io->unlink(w->io->self, name); /* what a crash left */
    int rc = dsdn_io_open(w->io, name, O_RDWR | O_CREAT | O_EXCL, 0600, &w->fd, error);
    if (!rc && w->io->unlink(w->io->self, name) != 0) rc = dsdn_fail_errno(error, errno, "cannot remove %.200s", name);
    free(name);
    return rc;
}

int dsdn_archive_grow(const struct dsdn_io *io, const char *path, uint64_t keep, const struct dsdn_archive_memo *memo,
                      struct dsdn_archive_writer **out, struct dsdn_error *error)
{
    struct dsdn_archive_writer *w = NULL;
    int rc = dsdn_archive_writer_new(io, path, false, &w, error);
    if (!rc) rc = open_archive(w, error);
    if (!rc) rc = open_new_part(w, error);
    if (!rc) rc = keep >= w->info.batches && memo && memo_fits(memo, &w->info) ? recall(w, memo, error) : read_through(w, keep, error);
    if (rc) {
        dsdn_error_at(error, path, DSDN_NO_OFFSET);
        dsdn_archive_writer_close(w);
    }
    *out = rc ? NULL : w;
    return rc;
}
