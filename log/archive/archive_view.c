#include "log/archive/archive_format.h"

static size_t at_most(size_t len, uint64_t most)
{
    return len < most ? len : (size_t)most;
}

/* A read stops short where the next byte comes from another place. */
static ssize_t view_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    const struct dsdn_archive_view *v = self;
    const struct dsdn_archive_mark *mark = &v->mark;
    const uint8_t *kept = NULL;
    if (offset < v->header_len) {
        kept = v->header + offset;
        len = at_most(len, v->header_len - offset);
    } else if (v->end.len && offset >= v->end_at) {
        if (offset - v->end_at >= v->end.len) return 0;
        kept = v->end.bytes + (offset - v->end_at);
        len = at_most(len, v->end.len - (offset - v->end_at));
    } else if (v->end.len) {
        len = at_most(len, v->end_at - offset);
    }
    if (kept) return memcpy(bytes, kept, len), (ssize_t)len;
    if (v->marked && offset < mark->cut) {
        len = at_most(len, mark->cut - offset);
    } else if (v->marked) {
        if (offset - mark->cut >= mark->len) return 0;
        len = at_most(len, mark->len - (offset - mark->cut));
        offset += mark->at - mark->cut;
    }
    return v->file->pread(v->file->self, fd, bytes, len, offset);
}

static int64_t view_size(void *self, int fd)
{
    const struct dsdn_archive_view *v = self;
    return v->marked ? (int64_t)(v->mark.cut + v->mark.len) : v->file->size(v->file->self, fd);
}

static int view_close(void *self, int fd)
{
    const struct dsdn_archive_view *v = self;
    return v->file->close(v->file->self, fd);
}

int dsdn_archive_view_open(struct dsdn_archive_view *v, const struct dsdn_io *io, int fd, const char *path, struct dsdn_error *error)
{
    uint64_t size;
    *v = (struct dsdn_archive_view){.io = {.pread = view_pread, .size = view_size, .close = view_close, .self = v}, .file = io};
    int rc = dsdn_io_read_at(io, fd, v->header, sizeof v->header, 0, path, error);
    if (rc) return rc == DSDN_E_TRUNCATED ? DSDN_OK : rc; /* the reader says so */
    v->header_len = sizeof v->header;
    v->marked = dsdn_archive_mark_decode(v->header, &v->mark);
    if (!v->marked) return DSDN_OK;
    rc = dsdn_io_size(io, fd, &size, path, error);
    if (rc || v->mark.at + v->mark.len <= size) return rc;
    return dsdn_fail_at(error, DSDN_E_TRUNCATED, path, size, "the archive was copied while it grew, and its end is missing; copy it again");
}
