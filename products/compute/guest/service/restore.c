/* restore.c: the RESTORE stream.  Another node wrote the paths, so none may lead out of /data. */
#include "products/compute/guest/kept/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct restore {
    struct service *s;
    struct records records;
    /* The latest entry. */
    struct dsdn_guest_entry entry;
    char path[DSDN_GUEST_PATH_MAX + 1];
    const char *name;
    int parent, file;
    bool resumes;
    uint64_t id;
};

static bool invalid(void)
{
    errno = EINVAL;
    return false;
}

/* Each name has to be a real one, so that a path has only one spelling. */
static bool is_plain(const char *path)
{
    for (size_t len;; path += len + 1) {
        len = strcspn(path, "/");
        if (len <= 2 && strspn(path, ".") == len) return false;
        if (!path[len]) return true;
    }
}

static bool find_parent(struct restore *r, const uint8_t *path, size_t len, bool create)
{
    if (len >= sizeof r->path || memchr(path, 0, len)) return invalid();
    *(char *)mempcpy(r->path, path, len) = 0;
    if (!is_plain(r->path)) return invalid();
    r->parent = open_parent(r->s->g->mounted, r->path, create, &r->name);
    return r->parent >= 0;
}

static bool set_own_mode(struct restore *r, mode_t mode)
{
    r->entry = (struct dsdn_guest_entry){0};
    return fchmodat(r->parent, ".", mode & (S_ISVTX | ACCESSPERMS), 0) == 0;
}

static bool finish_entry(struct restore *r)
{
    const int64_t second = 1000000000, ns = r->entry.mtime_ns, fraction = (ns % second + second) % second;
    const struct timespec mtime = {ns / second - (ns % second < 0), fraction};
    bool done = !r->entry.mode ||
                utimensat(r->parent, r->name, (struct timespec[]){mtime, mtime}, AT_SYMLINK_NOFOLLOW) == 0;
    close_fd(&r->file);
    close_fd(&r->parent);
    r->entry = (struct dsdn_guest_entry){0};
    return done;
}

static bool begin_entry(struct restore *r, struct dsdn_view body)
{
    if (body.len < sizeof r->entry) return invalid();
    memcpy(&r->entry, body.bytes, sizeof r->entry);
    mode_t mode = r->entry.mode;
    if (!find_parent(r, body.bytes + sizeof r->entry, body.len - sizeof r->entry, true)) return false;
    if (strcmp(r->path, DSDN_KEPT_MODE) == 0) return set_own_mode(r, mode);
    if (S_ISLNK(mode)) return r->entry.size < PATH_MAX || invalid();
    if (!S_ISDIR(mode) && !S_ISREG(mode)) return invalid();
    if (S_ISDIR(mode) && mkdirat(r->parent, r->name, 0755) != 0 && errno != EEXIST) return false;
    r->file = openat(r->parent, r->name,
                     (S_ISDIR(mode) ? O_DIRECTORY : O_WRONLY | O_CREAT) | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
                     0600);
    return r->file >= 0 && fchmod(r->file, mode & (S_ISVTX | ACCESSPERMS)) == 0 &&
           (S_ISDIR(mode) || ftruncate(r->file, (off_t)r->entry.size) == 0);
}

static bool write_block(struct restore *r, struct dsdn_view body)
{
    if (body.len <= sizeof(uint32_t)) return invalid();
    const uint8_t *bytes = body.bytes + sizeof(uint32_t);
    uint64_t offset = (uint64_t)dsdn_load32(body.bytes) * DSDN_GUEST_BLOCK, len = body.len - sizeof(uint32_t);
    if (offset + len > r->entry.size) return invalid();
    if (!S_ISLNK(r->entry.mode))
        return lseek(r->file, (off_t)offset, SEEK_SET) >= 0 && write_all(r->file, bytes, len);
    char target[PATH_MAX] = "";
    (void)unlinkat(r->parent, r->name, 0);
    return symlinkat(memcpy(target, bytes, len), r->parent, r->name) == 0;
}

static bool delete_path(struct restore *r, struct dsdn_view path)
{
    if (!find_parent(r, path.bytes, path.len, false)) return errno == ENOENT;
    if (strcmp(r->path, DSDN_KEPT_MODE) == 0) return set_own_mode(r, DATA_MODE);
    return unlinkat(r->parent, r->name, 0) == 0 || errno == ENOENT ||
           unlinkat(r->parent, r->name, AT_REMOVEDIR) == 0;
}

static bool apply(struct restore *r, int type, struct dsdn_view body)
{
    switch (type) {
    case DSDN_GUEST_RECORD_BLOCK: return write_block(r, body);
    case DSDN_GUEST_RECORD_ENTRY: return finish_entry(r) && begin_entry(r, body);
    case DSDN_GUEST_RECORD_DELETED: return finish_entry(r) && delete_path(r, body);
    case DSDN_GUEST_RECORD_RESUME: return r->resumes = true;
    case DSDN_GUEST_RECORD_END:
        if (body.len >= sizeof r->id) r->id = dsdn_load64(body.bytes);
        return finish_entry(r);
    default: return invalid();
    }
}

static void complete(struct restore *r, struct dsdn_error *error)
{
    struct service *s = r->s;
    const struct guest *g = s->g;
    bool keeps = kept_is_asked(s->kept);
    kept_open(s->kept);
    if (r->resumes ? baseline_resume(s, &r->id, error) : baseline_begin(s, r->id, error)) return;
    s->data_incomplete = false;
    size_t len = strlen(g->no_store);
    enum dsdn_guest_record type = keeps ? DSDN_GUEST_RECORD_KEEPING : DSDN_GUEST_RECORD_END;
    uint8_t *body = records_add(&r->records, type, g->job.data_mb ? sizeof r->id + len : 0);
    if (g->job.data_mb) memcpy(mempcpy(body, &r->id, sizeof r->id), g->no_store, len);
    (void)records_flush(&r->records);
}

static void on_stream(void *self, struct mux_stream *stream)
{
    struct restore *r = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view body;
    int type = RECORD_NONE;
    while (!error.code && type != DSDN_GUEST_RECORD_END && (type = records_next(&r->records, &body)))
        if (!apply(r, type, body)) dsdn_fail_errno(&error, errno, "restoring /data/%.150s", r->path);
    if (!type && !mux_at_end(stream)) return;
    if (!type) dsdn_fail(&error, DSDN_E_TRUNCATED, "the RESTORE stream ended early");
    if (!error.code) complete(r, &error);
    r->s->transfer.stream = NULL;
    close_fd(&r->file);
    close_fd(&r->parent);
    records_end(&r->records, error.code ? error.message : NULL);
    free(r);
}

void restore_accept(struct service *s, struct mux_stream *stream)
{
    if (s->transfer.stream || s->program || (s->g->keeps && s->g->in_root)) {
        mux_reset(stream, MUX_BUSY, "/data is in use");
        return;
    }
    struct restore *r = must(malloc(sizeof *r));
    *r = (struct restore){.s = s, .records.stream = stream, .parent = -1, .file = -1};
    s->transfer = (struct transfer){stream, on_stream, r};
    s->data_incomplete = true;
    mux_watch(stream, on_stream, r);
}
