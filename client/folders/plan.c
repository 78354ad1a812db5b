/* plan.c: compares the two sides of a copy. */
#include "client/folders/private.h"

#include "log/io.h"

#include <limits.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <unistd.h>

enum { MD5_LEN = 16, PIECE = 1 << 16 };

/* ---- checksums ---- */

static int hash_range(struct folders *f, int fd, uint64_t offset, uint64_t len, EVP_MD_CTX *md5, struct dsdn_error *error)
{
    uint8_t piece[PIECE];
    int rc = DSDN_OK;
    for (uint64_t at = 0; at < len && !rc; at += PIECE) {
        size_t n = len - at < PIECE ? (size_t)(len - at) : PIECE;
        rc = dsdn_io_read_at(&dsdn_io_system, fd, piece, n, offset + at, "it", error);
        if (!rc && !EVP_DigestUpdate(md5, piece, n)) rc = dsdn_fail(error, DSDN_E_IO, "MD5 failed");
        if (!rc) rc = folder_work(f, n, error);
    }
    return rc;
}

/* A multipart upload has the MD5 of its parts' MD5s. */
static int hash_like(struct folders *f, int fd, const struct bucket_entry *entry, uint8_t hash[MD5_LEN], struct dsdn_error *error)
{
    EVP_MD_CTX *whole = EVP_MD_CTX_new(), *part = EVP_MD_CTX_new();
    bool works = whole && part && EVP_DigestInit_ex(whole, EVP_md5(), NULL) && EVP_DigestInit_ex(part, EVP_md5(), NULL);
    uint64_t offset = 0;
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < entry->extent_cnt && works && !rc; i++) {
        const struct bucket_extent *e = &entry->extents[i];
        rc = hash_range(f, fd, offset, e->size, entry->parts ? part : whole, error);
        offset += e->size;
        if (entry->parts && (i + 1 == entry->extent_cnt || e[1].part != e->part))
            works = EVP_DigestFinal_ex(part, hash, NULL) && EVP_DigestUpdate(whole, hash, MD5_LEN) && EVP_DigestInit_ex(part, EVP_md5(), NULL);
    }
    works = works && EVP_DigestFinal_ex(whole, hash, NULL);
    EVP_MD_CTX_free(whole);
    EVP_MD_CTX_free(part);
    return rc || works ? rc : dsdn_fail(error, DSDN_E_IO, "MD5 failed");
}

static int hash_link(const struct folder_item *link, uint8_t hash[MD5_LEN], struct dsdn_error *error)
{
    char target[PATH_MAX];
    const char *leaf;
    int rc = folder_tree_enter(link->tree, link->file.name, false, &leaf, error);
    if (rc) return rc;
    ssize_t len = readlinkat(link->tree->fd, leaf, target, sizeof target);
    return len >= 0 && EVP_Digest(target, (size_t)len, hash, NULL, EVP_md5(), NULL) ? DSDN_OK : dsdn_fail(error, DSDN_E_IO, "reading the link failed");
}

/* A file that cannot be compared counts as different, and the copy then reports why. */
static int same_checksum(struct folders *f, const struct folder_place *place, const struct folder_item *local, bool *same, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    struct stat st = {.st_size = (off_t)local->file.size};
    uint8_t hash[MD5_LEN];
    bool is_link = S_ISLNK(local->file.mode);
    int fd = -1, rc = folder_entry(f, place, local->file.name, &entry, error);
    if (!rc && !is_link) rc = folder_tree_open(local->tree, local->file.name, &fd, &st, error);
    if (!rc) rc = is_link ? hash_link(local, hash, error) : hash_like(f, fd, entry, hash, error);
    *same = !rc && (uint64_t)st.st_size == entry->size && memcmp(hash, entry->md5, MD5_LEN) == 0;
    if (fd >= 0) close(fd);
    free(entry);
    return f->stopped ? rc : DSDN_OK;
}

/* ---- the plan ---- */

/* The owner of a downloaded folder can always write to it, so those bits are not compared. */
static bool same_mode(const struct folder_file *a, const struct folder_file *b)
{
    uint32_t compared = S_ISLNK(a->mode) ? 0 : S_ISDIR(a->mode) ? 0077 : 0777;
    return !a->has_mode || !b->has_mode || !((a->mode ^ b->mode) & compared);
}

static int compare(struct folders *f, const struct folder_place *place, struct folder_item *from, const struct folder_item *to,
                   struct dsdn_error *error)
{
    const struct folder_file *a = &from->file, *b = &to->file;
    bool same_time = S_ISDIR(a->mode) || folder_time_same(a->time, b->time);
    bool same = (a->mode & S_IFMT) == (b->mode & S_IFMT) && (S_ISDIR(a->mode) || a->size == b->size);
    int rc = DSDN_OK;
    if (!f->options.checksum || S_ISLNK(a->mode)) same &= same_time; /* a link with another time is made anew */
    if (same && f->options.checksum && !S_ISDIR(a->mode)) rc = same_checksum(f, place, from->tree ? from : to, &same, error);
    if (from->tree) from->first = to->first;
    from->replaces = true;
    from->todo = !same ? FOLDER_TODO_COPY : same_time && same_mode(a, b) ? FOLDER_TODO_NOTHING : FOLDER_TODO_UPDATE;
    f->totals.unchanged += from->todo == FOLDER_TODO_NOTHING && !S_ISDIR(a->mode);
    return rc;
}

static void plan_deletions(const struct folder_items *from, struct folder_items *to)
{
    for (size_t i = 0; i < to->cnt; i++) {
        struct folder_item *item = &to->items[i];
        bool needed = S_ISDIR(item->file.mode) ? folder_items_have_prefix(from, item->file.name) : folder_items_find(from, item->file.name) != NULL;
        if (!needed) item->todo = FOLDER_TODO_DELETE;
    }
}

void folder_hold_deletions(struct folders *f, struct folder_items *to)
{
    bool held = false;
    for (size_t i = 0; f->totals.failed && i < to->cnt; i++) {
        held |= to->items[i].todo == FOLDER_TODO_DELETE;
        to->items[i].todo = FOLDER_TODO_NOTHING;
    }
    if (held) folder_report(f, FOLDER_WARNING, "--delete", "nothing is deleted, because some files failed; fix them, or leave them out with --exclude", 0);
}

int folder_plan(struct folders *f, const struct folder_place *place, struct folder_items *from, struct folder_items *to, struct dsdn_error *error)
{
    bool has_files = false;
    int rc = DSDN_OK;
    for (size_t i = 0; i < from->cnt; i++) has_files |= !S_ISDIR(from->items[i].file.mode);
    if (f->options.deletes && !has_files)
        return dsdn_fail(error, DSDN_E_USAGE, "the source has no files, so --delete would remove everything; nothing was changed");
    if (f->options.deletes) plan_deletions(from, to);
    for (size_t i = 0; i < from->cnt && !rc; i++) {
        struct folder_item *item = &from->items[i];
        const struct folder_item *twin = folder_items_find(to, item->file.name);
        if (twin)
            rc = compare(f, place, item, twin, error);
        else if (!item->implied)
            item->todo = FOLDER_TODO_COPY;
        if (!rc) rc = folder_work(f, FOLDER_ITEM_WORK, error);
    }
    return rc;
}
