/* send_file.c: reads a local file for an upload, while other programs may be using it. */
#include "products/storage/client/folders/send.h"

#include "products/storage/client/folders/database.h"
#include "products/storage/client/folders/holes.h"
#include "products/storage/buckets/hole.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <unistd.h>

enum { ATTEMPTS = 3 }; /* to read a file that keeps changing */

struct reading {
    int fd;
    struct stat opened;
    bool is_last_attempt, is_database;
    bool changed, grew;
};

/* AGAIN: reading on would probably be in vain, and what is read is paid for. */
static int watch(struct reading *r, struct dsdn_error *error)
{
    struct stat now;
    if (fstat(r->fd, &now) != 0) return dsdn_fail_errno(error, errno, "reading it");
    r->grew = now.st_size > r->opened.st_size;
    r->changed |= now.st_size != r->opened.st_size ||
                  memcmp(&now.st_mtim, &r->opened.st_mtim, sizeof now.st_mtim) != 0 ||
                  memcmp(&now.st_ctim, &r->opened.st_ctim, sizeof now.st_ctim) != 0;
    return now.st_size < r->opened.st_size || (r->changed && !r->grew && !r->is_last_attempt) ? DSDN_E_AGAIN
                                                                                              : DSDN_OK;
}

/* The files of /proc and /sys do not have the size that they report, and some never end. */
static int send_unsized(struct sending *s, struct folder_item *item, struct reading *r,
                        struct dsdn_error *error)
{
    size_t len = 0;
    for (ssize_t n = 1; n && len < BUCKET_FEED_MAX; len += (size_t)n)
        if ((n = TEMP_FAILURE_RETRY(read(r->fd, s->piece + len, BUCKET_FEED_MAX - len))) < 0)
            return dsdn_fail_errno(error, errno, "reading it");
    int rc = watch(r, error);
    if (rc || r->changed) return rc ? rc : DSDN_E_AGAIN;
    if (len == BUCKET_FEED_MAX)
        return dsdn_fail(error, DSDN_E_IO,
                         "it does not have the size that it reports; upload it through standard input");
    rc = send_check_again(s, item, (struct file_content){.bytes = s->piece, .fd = -1, .size = len}, error);
    return rc ? rc : send_bytes(s, item, (struct dsdn_view){s->piece, len}, error);
}

/* The caller frees *upload, also after a failure. */
static int send_range(struct sending *s, struct reading *r, struct folder_range range,
                      struct bucket_upload **upload, struct bucket_entry *entry, struct dsdn_error *error)
{
    int rc = send_begin(s, range.len, upload, error);
    for (uint64_t at = 0; at < range.len && !rc; at += BUCKET_FEED_MAX) {
        size_t len = range.len - at < BUCKET_FEED_MAX ? (size_t)(range.len - at) : BUCKET_FEED_MAX;
        int failed = dsdn_io_read_at(&dsdn_io_system, r->fd, s->piece, len, range.offset + at, "it", error);
        rc = watch(r, error);
        if (!rc)
            rc = !failed ? send_feed(s, *upload, s->piece, len, error) : r->changed ? DSDN_E_AGAIN : failed;
    }
    return rc ? rc : send_finish(s, *upload, entry, error);
}

/* If the file has changed, a second reading must confirm the bytes.  In the end a backup keeps them anyway,
 * since a doubtful copy is better than none. */
static int send_confirmed(struct sending *s, struct folder_item *item, const struct reading *r,
                          const struct bucket_entry *entry, struct dsdn_error *error)
{
    bool confirmed = true;
    if (r->changed && r->is_database && !r->is_last_attempt) return DSDN_E_AGAIN;
    int rc = r->changed ? folder_begins_with(s->f, r->fd, entry, &confirmed, error) : DSDN_OK;
    if (rc) return rc;
    if (!confirmed && !(r->is_last_attempt && s->f->options.backup)) return DSDN_E_AGAIN;
    rc = send_entry(s, item, *entry, error);
    if (!rc && !confirmed)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "its copy may be inconsistent, because it kept changing while it was read");
    if (!rc && r->grew && !s->f->options.quiet)
        folder_warn(s->f, *item->file.name ? item->file.name : item->tree->path,
                    "it is still growing; its first %" PRIu64 " bytes are stored", entry->size);
    return rc;
}

/* Stores as many bytes as the file had when it was opened. */
static int send_sized(struct sending *s, struct folder_item *item, struct reading *r,
                      struct dsdn_error *error)
{
    struct bucket_upload *upload = NULL;
    struct bucket_entry entry;
    int rc = send_range(s, r, (struct folder_range){.len = (uint64_t)r->opened.st_size}, &upload, &entry, error);
    if (!rc) rc = send_confirmed(s, item, r, &entry, error);
    if (upload) bucket_upload_free(upload);
    return rc;
}

/* ---- sparse files: each range is a part ---- */

struct parts {
    struct bucket_upload *uploads[BUCKET_EXTENTS_MAX];
    struct bucket_extent extents[BUCKET_EXTENTS_MAX];
    uint8_t md5s[BUCKET_EXTENTS_MAX][FOLDER_MD5_LEN];
    uint16_t cnt;
};

static int send_part(struct sending *s, struct reading *r, struct folder_range range, struct parts *p,
                     struct dsdn_error *error)
{
    const struct bucket_extent hole = {.size = range.len};
    struct bucket_entry part = {.extents = &hole};
    uint16_t at = p->cnt++;
    if (range.is_hole) bucket_hole_digest(range.len, part.md5);
    int rc = range.is_hole ? watch(r, error) : send_range(s, r, range, &p->uploads[at], &part, error);
    if (rc) return rc;
    p->extents[at] = *part.extents;
    p->extents[at].part = p->cnt;
    memcpy(p->md5s[at], part.md5, FOLDER_MD5_LEN);
    return DSDN_OK;
}

static int send_parts(struct sending *s, struct folder_item *item, struct reading *r,
                      const struct folder_range *ranges, uint32_t cnt, struct dsdn_error *error)
{
    struct parts *p = calloc(1, sizeof *p);
    int rc = DSDN_OK;
    if (!p) return folder_no_memory(error);
    while (!rc && p->cnt < cnt) rc = send_part(s, r, ranges[p->cnt], p, error);
    struct bucket_entry entry = {.kind = BUCKET_OBJECT, .size = item->file.size, .parts = p->cnt, .extent_cnt = cnt, .extents = p->extents};
    if (!rc && !EVP_Digest(p->md5s, cnt * sizeof *p->md5s, entry.md5, NULL, EVP_md5(), NULL))
        rc = dsdn_fail(error, DSDN_E_IO, "MD5 failed");
    if (!rc) rc = send_confirmed(s, item, r, &entry, error);
    while (p->cnt) bucket_upload_free(p->uploads[--p->cnt]);
    free(p);
    return rc;
}

/* On a file system that compresses, a file can be small on the disk without having holes. */
static int send_sparse(struct sending *s, struct folder_item *item, struct reading *r, struct dsdn_error *error)
{
    uint32_t cnt;
    struct folder_range *ranges = folder_ranges(r->fd, item->file.size, &cnt);
    if (!ranges) return folder_no_memory(error);
    int rc = cnt > 1 || ranges->is_hole ? send_parts(s, item, r, ranges, cnt, error) : send_sized(s, item, r, error);
    free(ranges);
    return rc;
}

/* ---- databases ---- */

/* A database that is open but idle is not stored again. */
static int send_copy(struct sending *s, struct folder_item *item, int copy, struct dsdn_error *error)
{
    struct reading r = {.fd = copy};
    struct bucket_entry *stored = NULL;
    bool same = false;
    if (fstat(copy, &r.opened) != 0) return dsdn_fail_errno(error, errno, "reading its copy");
    int rc = item->twin ? folder_entry(s->f, s->place, item->file.name, &stored, error) : DSDN_OK;
    if (stored && stored->size == (uint64_t)r.opened.st_size) rc = folder_begins_with(s->f, copy, stored, &same, error);
    if (!rc) rc = same ? send_entry(s, item, *stored, error) : send_sized(s, item, &r, error);
    free(stored);
    return rc;
}

static int send_database(struct sending *s, struct folder_item *item, struct reading *r, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int copy, rc;
    if (!s->f->options.copy_database(s->f, r->fd, &copy, &why)) {
        rc = send_copy(s, item, copy, error);
        close(copy);
        return rc;
    }
    folder_keep_companions(&s->plan, item);
    r->is_last_attempt = true;
    rc = send_sized(s, item, r, error);
    return rc ? rc : dsdn_fail(error, DSDN_E_INCOMPLETE, "its copy may be inconsistent: %s", why.message);
}

/* ---- any item ---- */

static int send_content(struct sending *s, struct folder_item *item, struct reading *r, struct dsdn_error *error)
{
    r->is_database = s->f->options.copy_database && folder_is_database(r->fd);
    if (r->is_database && (item->is_in_use || folder_database_is_in_use(r->fd))) return send_database(s, item, r, error);
    int rc = item->is_sparse ? send_sparse(s, item, r, error) : send_sized(s, item, r, error);
    item->is_in_use = r->is_database && r->changed;
    return rc;
}

/* AGAIN: it changed meanwhile. */
static int try_file(struct sending *s, struct folder_item *item, bool is_last_attempt,
                    struct dsdn_error *error)
{
    struct reading r = {.is_last_attempt = is_last_attempt};
    int rc = folder_tree_open(item->tree, item->file.name, &r.fd, &r.opened, error);
    if (rc) return rc;
    const struct folder_file scanned = item->file;
    item->file = folder_file_of_stat(item->file.name, &r.opened);
    if (!item->is_checked || item->file.ctime_hash != scanned.ctime_hash || item->file.size != scanned.size)
        rc = send_check_again(s, item, (struct file_content){.fd = r.fd, .size = item->file.size}, error);
    if (!rc && item->file.size) rc = send_content(s, item, &r, error);
    if (rc ? rc == DSDN_E_TRUNCATED && !s->f->stopped : !item->file.size)
        rc = send_unsized(s, item, &r, error);
    close(r.fd);
    return rc;
}

static int send_file(struct sending *s, struct folder_item *item, struct dsdn_error *error)
{
    for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
        uint64_t done = s->f->done;
        int rc = try_file(s, item, attempt == ATTEMPTS, error);
        if (rc != DSDN_E_AGAIN || s->f->stopped) return rc;
        s->f->total += s->f->done - done;
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "it changed each of the %d times that it was read", ATTEMPTS);
}

/* The content of a link is its target, and a folder has none. */
static int send_other(struct sending *s, struct folder_item *item, struct dsdn_error *error)
{
    const char *leaf;
    ssize_t len = 0;
    int rc = S_ISLNK(item->file.mode) ? folder_tree_enter(item->tree, item->file.name, false, &leaf, error)
                                      : DSDN_OK;
    if (!rc && S_ISLNK(item->file.mode) &&
        (len = readlinkat(item->tree->fd, leaf, (char *)s->piece, PATH_MAX)) < 0)
        rc = dsdn_fail_errno(error, errno, "reading the link");
    return rc ? rc : send_bytes(s, item, (struct dsdn_view){s->piece, (size_t)len}, error);
}

/* A dry run opens the file, to fail where the upload would. */
static int rehearse(struct sending *s, struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_entry entry = {.size = item->file.size};
    struct stat st;
    int fd = -1, rc = S_ISREG(item->file.mode)
                          ? folder_tree_open(item->tree, item->file.name, &fd, &st, error)
                          : DSDN_OK;
    if (fd >= 0) close(fd);
    if (!rc && item->set_aside) rc = folder_hash_item(s->f, item, error);
    memcpy(entry.md5, item->content.md5, FOLDER_MD5_LEN);
    return rc ? rc : send_entry(s, item, entry, error);
}

static int copy(struct sending *s, struct folder_item *item, struct dsdn_error *error)
{
    int rc = s->f->options.dry_run      ? rehearse(s, item, error)
             : send_can_reuse(s, item)  ? send_reused(s, item, error)
             : S_ISREG(item->file.mode) ? send_file(s, item, error)
                                        : send_other(s, item, error);
    if (rc != DSDN_E_NOT_FOUND || s->f->stopped || item->tree->is_file) return rc;
    if (!s->f->options.quiet) folder_warn(s->f, item->file.name, "left out, because it has vanished");
    item->failed = s->vanished = true;
    return DSDN_OK;
}

int send_item(struct sending *s, struct folder_item *item, struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP];
    int rc = folder_key(s->place, item->file.name, key, error);
    if (!rc) rc = item->todo == FOLDER_TODO_UPDATE ? send_update(s, item, error) : copy(s, item, error);
    item->failed |= rc != DSDN_OK;
    rc = folder_excuse(s->f, key, rc, error);
    return rc ? rc : folder_work(s->f, FOLDER_FILE_WORK, error);
}
