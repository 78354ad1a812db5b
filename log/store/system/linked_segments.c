#include "log/linked_segments.h"

#include "log/store/store_private.h"
#include "log/trim.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static int check_chain(const struct dsdn_store *s, const struct dsdn_segment_info *theirs,
                       struct dsdn_error *error)
{
    const struct dsdn_segment_header *h = &theirs->header;
    if (dsdn_equal32(h->genesis, s->segments.durable.genesis) && dsdn_equal32(h->prev, s->tail.next.head) &&
        h->first_event == s->tail.next.event)
        return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHAIN, theirs->path, 0, "the segment does not continue this log");
}

/* The segment takes the place of the empty tail, which has the same header.  To a writer that opens the log
 * after a crash, it looks like a tail that was filled and closed but not recorded. */
static int replace_tail(struct dsdn_store *s, const struct dsdn_segment_info *theirs, const char *linked,
                        int fd, struct dsdn_error *error)
{
    const struct dsdn_io *io = io_of(s);
    struct dsdn_segment_writer *w = &s->tail;
    struct dsdn_segment_record record;
    assert(w->header.first_sequence == theirs->header.first_sequence && !w->buffer.len);
    int rc = dsdn_io_sync(io, fd, theirs->path, error);
    if (!rc && io->rename(io->self, linked, w->path) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot move a segment to %.200s", w->path);
    if (!rc) rc = dsdn_io_sync_dir(io, s->segments_dir, error);
    while (!rc && w->next.sequence < theirs->next_sequence) {
        const uint64_t offset = w->next.offset;
        rc = dsdn_segment_hop(io, fd, theirs->path, theirs->bytes, &w->next, &record, error);
        if (!rc) dsdn_store_index_put(s, w->header.first_sequence, offset, &record);
    }
    if (!rc) rc = dsdn_store_tail_create(s, error);
    return rc ? rc : dsdn_store_record(s, 0, error);
}

static int take_segment(struct dsdn_store *s, struct dsdn_store *from, size_t at, const char *linked,
                        struct dsdn_error *error)
{
    int rc = dsdn_store_enter(from, at, error);
    if (!rc) rc = dsdn_store_split(s, error);
    if (rc) return rc;
    if (s->read_fd >= 0) io_of(s)->close(io_of(s)->self, s->read_fd); /* it may be of the empty tail */
    s->read_fd = -1;
    rc = replace_tail(s, &from->segments.list[at], linked, from->read_fd, error);
    if (rc)
        s->poison = *error;
    else
        dsdn_store_index_commit(s, DSDN_INDEX_COMMIT_EVERY);
    return rc;
}

int dsdn_store_link_segments(struct dsdn_store *s, struct dsdn_store *from, uint64_t end,
                             struct dsdn_error *error)
{
    const struct dsdn_segments *theirs = &from->segments;
    assert(s->write && io_of(s) == io_of(from));
    if (!dsdn_store_starts_segment(from, s->tail.next.sequence)) return DSDN_OK;
    char *linked = dsdn_join(s->segments_dir, "linked");
    int rc = linked ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a path");
    for (size_t at = dsdn_segments_find(theirs, s->tail.next.sequence);
         !rc && at + 1 < theirs->cnt && theirs->list[at].next_sequence <= end; at++) {
        (void)unlink(linked); /* a crash may have left it */
        rc = check_chain(s, &theirs->list[at], error);
        if (rc || link(theirs->list[at].path, linked) != 0) break;
        rc = take_segment(s, from, at, linked, error);
    }
    free(linked);
    return rc;
}
