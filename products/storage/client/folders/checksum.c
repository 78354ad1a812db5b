/* checksum.c: compares local files with entries by MD5. */
#include "products/storage/client/folders/plan.h"

#include "products/storage/client/folders/holes.h"
#include "log/io.h"
#include "products/storage/buckets/hole.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <unistd.h>

enum { PIECE = 1 << 16 };

static int hash_range(struct folders *f, int fd, uint64_t offset, uint64_t len, EVP_MD_CTX *md5,
                      struct dsdn_error *error)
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
static int hash_like(struct folders *f, int fd, const struct bucket_entry *entry,
                     uint8_t hash[FOLDER_MD5_LEN], struct dsdn_error *error)
{
    EVP_MD_CTX *whole = EVP_MD_CTX_new(), *part = EVP_MD_CTX_new();
    bool works = whole && part && EVP_DigestInit_ex(whole, EVP_md5(), NULL) &&
                 EVP_DigestInit_ex(part, EVP_md5(), NULL);
    uint64_t offset = 0;
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < entry->extent_cnt && works && !rc; i++) {
        const struct bucket_extent *e = &entry->extents[i];
        if (bucket_is_hole(e)) {
            bucket_hole_digest(folder_range_is_zero(fd, offset, e->size) ? e->size : 0, hash);
            works = EVP_DigestUpdate(whole, hash, FOLDER_MD5_LEN);
        } else {
            rc = hash_range(f, fd, offset, e->size, entry->parts ? part : whole, error);
        }
        offset += e->size;
        if (bucket_is_hole(e)) continue;
        if (entry->parts && (i + 1 == entry->extent_cnt || e[1].part != e->part))
            works = EVP_DigestFinal_ex(part, hash, NULL) && EVP_DigestUpdate(whole, hash, FOLDER_MD5_LEN) &&
                    EVP_DigestInit_ex(part, EVP_md5(), NULL);
    }
    works = works && EVP_DigestFinal_ex(whole, hash, NULL);
    EVP_MD_CTX_free(whole);
    EVP_MD_CTX_free(part);
    return rc || works ? rc : dsdn_fail(error, DSDN_E_IO, "MD5 failed");
}

static int hash_link(const struct folder_item *link, uint8_t hash[FOLDER_MD5_LEN], struct dsdn_error *error)
{
    char target[PATH_MAX];
    const char *leaf;
    int rc = folder_tree_enter(link->tree, link->file.name, false, &leaf, error);
    if (rc) return rc;
    ssize_t len = readlinkat(link->tree->fd, leaf, target, sizeof target);
    return len >= 0 && EVP_Digest(target, (size_t)len, hash, NULL, EVP_md5(), NULL)
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_IO, "reading the link failed");
}

static int hash_local(struct folders *f, const struct folder_item *local, const struct bucket_entry *entry,
                      uint8_t hash[FOLDER_MD5_LEN], struct dsdn_error *error)
{
    struct stat st;
    int fd;
    if (S_ISLNK(local->file.mode)) return hash_link(local, hash, error);
    int rc = folder_tree_open(local->tree, local->file.name, &fd, &st, error);
    if (rc) return rc;
    rc = (uint64_t)st.st_size == entry->size ? hash_like(f, fd, entry, hash, error)
                                             : dsdn_fail(error, DSDN_E_IO, "its size has changed");
    close(fd);
    return rc;
}

int folder_same_content(const struct folder_plan *plan, const struct folder_item *local, bool *same,
                        struct dsdn_error *error)
{
    const struct folder_file *a = &local->file, *b = &local->twin->file;
    struct bucket_entry *entry;
    uint8_t hash[FOLDER_MD5_LEN];
    *same = false;
    if (a->size != b->size || (a->mode ^ b->mode) & S_IFMT) return DSDN_OK;
    int rc = folder_entry(plan->f, plan->place, a->name, &entry, error);
    if (!rc) rc = hash_local(plan->f, local, entry, hash, error);
    *same = !rc && memcmp(hash, entry->md5, FOLDER_MD5_LEN) == 0;
    free(entry);
    return plan->f->stopped ? rc : DSDN_OK;
}

int folder_hash_item(struct folders *f, struct folder_item *local, struct dsdn_error *error)
{
    const struct bucket_extent all = {.size = local->file.size};
    const struct bucket_entry entry = {.size = all.size, .extent_cnt = 1, .extents = &all};
    int rc = hash_local(f, local, &entry, local->content.md5, error);
    if (rc) memset(local->content.md5, 0, FOLDER_MD5_LEN);
    return f->stopped ? rc : DSDN_OK;
}

int folder_begins_with(struct folders *f, int fd, const struct bucket_entry *entry, bool *same,
                       struct dsdn_error *error)
{
    uint8_t hash[FOLDER_MD5_LEN];
    int rc = hash_like(f, fd, entry, hash, error);
    *same = !rc && memcmp(hash, entry->md5, FOLDER_MD5_LEN) == 0;
    return f->stopped ? rc : DSDN_OK;
}
