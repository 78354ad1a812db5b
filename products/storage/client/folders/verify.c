#include "products/storage/client/folders/verify.h"

#include "products/storage/client/folders/exclude.h"
#include "products/storage/client/folders/private.h"
#include "log/hash.h"
#include "products/storage/buckets/customer_key.h"
#include "products/storage/buckets/stream.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { READ_BYTES = 64 << 10 };

static int hash_entry(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                      struct dsdn_sha256 *sha, struct dsdn_error *error)
{
    struct bucket_download *download;
    struct dsdn_view bytes;
    int rc = bucket_download_new(place->bucket, entry, 0, entry->size, &download, error);
    if (rc) return rc;
    while (!rc) {
        FOLDER_AWAIT(rc, f, error, bucket_download_read(download, &bytes, error));
        if (rc || !bytes.len) break;
        dsdn_sha256_update(sha, bytes.bytes, bytes.len);
        f->done += bytes.len;
        rc = folder_work(f, bytes.len, error);
    }
    bucket_download_free(download);
    return rc;
}

static int hash_link(const struct folder_item *item, struct dsdn_sha256 *sha, struct dsdn_error *error)
{
    char target[PATH_MAX];
    const char *leaf;
    int rc = folder_tree_enter(item->tree, item->file.name, false, &leaf, error);
    if (rc) return rc;
    ssize_t len = readlinkat(item->tree->fd, leaf, target, sizeof target);
    if (len < 0) return dsdn_fail_errno(error, errno, "reading the link");
    dsdn_sha256_update(sha, target, (size_t)len);
    return DSDN_OK;
}

static int hash_file(struct folders *f, const struct folder_item *item, struct dsdn_sha256 *sha,
                     struct dsdn_error *error)
{
    uint8_t buffer[READ_BYTES];
    struct stat st;
    int fd, rc = folder_tree_open(item->tree, item->file.name, &fd, &st, error);
    if (rc) return rc;
    for (ssize_t len; !rc && (len = read(fd, buffer, sizeof buffer));) {
        if (len > 0) dsdn_sha256_update(sha, buffer, (size_t)len);
        rc = len < 0 && errno != EINTR ? dsdn_fail_errno(error, errno, "reading it")
                                       : folder_work(f, sizeof buffer, error);
    }
    close(fd);
    return rc;
}

struct folder_sides {
    struct folder_items stored, local;
    struct folder_tree tree;
};

static int note_failure(const struct folder_verify *v, struct folder_fixity *file, int rc, struct dsdn_error *error)
{
    if (rc && !(file->failure = strdup(error->message))) return folder_no_memory(error);
    rc = folder_excuse(v->f, *file->item->file.name ? file->name : v->place->key, rc, error);
    return rc ? rc : folder_work(v->f, FOLDER_ITEM_WORK, error);
}

int folder_verify_read(const struct folder_verify *v, struct folder_fixity *file, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    struct dsdn_sha256 sha;
    dsdn_sha256_init(&sha);
    int rc = folder_entry(v->f, v->place, file->item->file.name, &entry, error);
    /* Without its key an object cannot be compared with a file, but its ciphertext can be checked. */
    if (!rc && file->kind == FIXITY_CIPHERTEXT && !folder_items_find(&v->sides->local, file->item->file.name))
        bucket_entry_as_stored(entry);
    if (!rc) rc = hash_entry(v->f, v->place, entry, &sha, error);
    free(entry);
    dsdn_sha256_final(&sha, file->sha256);
    return note_failure(v, file, rc, error);
}

int folder_verify_compare(const struct folder_verify *v, struct folder_fixity *file, struct dsdn_error *error)
{
    const struct folder_item *local = folder_items_find(&v->sides->local, file->item->file.name);
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    if (!local) return DSDN_OK;
    dsdn_sha256_init(&sha);
    int rc = S_ISLNK(local->file.mode) ? hash_link(local, &sha, error) : hash_file(v->f, local, &sha, error);
    dsdn_sha256_final(&sha, hash);
    if (!rc && (!dsdn_equal32(file->sha256, hash) || S_ISLNK(local->file.mode) != (file->kind == FIXITY_LINK)))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the network has other content");
    return note_failure(v, file, rc, error);
}

int folder_verify_needs(const struct folder_verify *v, struct bucket_needs *needs, struct dsdn_error *error)
{
    const struct folder_items *stored = &v->sides->stored;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < stored->cnt; i++) {
        struct bucket_entry *entry;
        rc = folder_entry(v->f, v->place, stored->items[i].file.name, &entry, error);
        if (!rc) rc = bucket_needs_add(needs, entry, error);
        if (!rc) rc = folder_work(v->f, FOLDER_ITEM_WORK, error);
        free(entry);
    }
    return rc;
}

/* ---- listing ---- */

static void report_missing(struct folders *f, const struct folder_items *stored,
                           const struct folder_items *local)
{
    for (size_t i = 0; i < local->cnt; i++) {
        const struct folder_file *file = &local->items[i].file;
        if (!S_ISDIR(file->mode) && !folder_items_find(stored, file->name))
            folder_report(f, FOLDER_FAILED, file->name, "the network does not have it", 0);
    }
}

static int compare_spans(const void *left, const void *right)
{
    const struct bucket_span a = ((const struct folder_fixity *)left)->item->first,
                             b = ((const struct folder_fixity *)right)->item->first;
    return a.pack != b.pack ? (a.pack > b.pack) - (a.pack < b.pack)
                            : (a.offset > b.offset) - (a.offset < b.offset);
}

/* No other write has the same version. */
static void identify(const struct bucket_entry *entry, uint8_t identity[32])
{
    struct dsdn_sha256 sha;
    uint8_t numbers[24];
    dsdn_store64(numbers, entry->version.origin);
    dsdn_store64(numbers + 8, entry->version.serial);
    dsdn_store64(numbers + 16, entry->size);
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, numbers, sizeof numbers);
    dsdn_sha256_update(&sha, entry->md5, sizeof entry->md5);
    dsdn_sha256_update(&sha, entry->key.bytes, entry->key.len);
    dsdn_sha256_final(&sha, identity);
}

static int add_file(struct folder_verify *v, const struct folder_item *item, struct dsdn_error *error)
{
    const char *slash = strrchr(v->place->key, '/');
    struct bucket_entry *entry;
    int rc = folder_entry(v->f, v->place, item->file.name, &entry, error);
    if (rc) return rc;
    struct folder_fixity *file = &v->files[v->cnt++];
    *file = (struct folder_fixity){.name = *item->file.name ? item->file.name : slash ? slash + 1 : v->place->key,
                                   .size = item->file.size,
                                   .kind = S_ISLNK(item->file.mode) ? FIXITY_LINK : FIXITY_FILE,
                                   .item = item};
    if (bucket_entry_needs_key(entry)) file->kind = FIXITY_CIPHERTEXT;
    file->is_path = (S_ISREG(item->file.mode) || S_ISLNK(item->file.mode)) && !folder_path_fault(file->name);
    for (const struct bucket_extent *x = entry->extents; x < entry->extents + entry->extent_cnt; x++)
        for (uint32_t i = 0; i < x->span_cnt; i++) file->stored_bytes += x->spans[i].len;
    identify(entry, file->identity);
    free(entry);
    return folder_work(v->f, FOLDER_ITEM_WORK, error);
}

static int list_files(struct folder_verify *v, struct dsdn_error *error)
{
    const struct folder_items *stored = &v->sides->stored;
    int rc = (v->files = calloc(stored->cnt + 1, sizeof *v->files)) ? DSDN_OK : folder_no_memory(error);
    for (size_t i = 0; !rc && i < stored->cnt; i++)
        if (!S_ISDIR(stored->items[i].file.mode)) rc = add_file(v, &stored->items[i], error);
    if (!rc) qsort(v->files, v->cnt, sizeof *v->files, compare_spans);
    return rc;
}

int folder_verify_open(struct folder_verify *v, struct folders *f, const struct folder_place *place,
                       const char *path, struct dsdn_error *error)
{
    struct folder_sides *s = calloc(1, sizeof *s);
    *v = (struct folder_verify){.f = f, .place = place, .sides = s};
    if (!s) return folder_no_memory(error);
    folder_tree_init(&s->tree, f, path);
    const struct folder_source source = {path, "", -1};
    const struct folder_scope scope = {.local = &source, .local_cnt = path != NULL, .place = place};
    int rc = folder_exclusions_open(f, scope, error);
    if (!rc && path) rc = folder_scan(f, &s->tree, "", NULL, &s->local, error);
    if (!rc) rc = folder_index(f, place, true, &s->stored, error);
    if (!rc) rc = folder_exclusions_check(f, error);
    folder_items_sort(&s->local);
    folder_items_sort(&s->stored);
    if (!rc && path) rc = folder_screen(f, &s->stored, error);
    folder_exclusions_close(f);
    if (!rc) rc = list_files(v, error);
    if (!rc) report_missing(f, &s->stored, &s->local);
    return rc;
}

void folder_verify_close(struct folder_verify *v)
{
    for (size_t i = 0; i < v->cnt; i++) free(v->files[i].failure);
    free(v->files);
    if (v->sides) {
        folder_items_free(&v->sides->stored);
        folder_items_free(&v->sides->local);
        folder_tree_close(&v->sides->tree);
    }
    free(v->sides);
    *v = (struct folder_verify){.cnt = 0};
}
