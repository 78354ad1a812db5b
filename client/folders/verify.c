#include "client/folders/verify.h"

#include "client/folders/exclude.h"
#include "client/folders/private.h"
#include "log/hash.h"
#include "sinks/buckets/customer_key.h"
#include "sinks/buckets/stream.h"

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

/* local may be NULL. */
static int verify_file(struct folders *f, const struct folder_place *place, const struct folder_item *stored,
                       const struct folder_item *local, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    struct dsdn_sha256 sha;
    uint8_t stored_hash[32], local_hash[32];
    dsdn_sha256_init(&sha);
    int rc = folder_entry(f, place, stored->file.name, &entry, error);
    /* Without its key an object cannot be compared with a file, but its ciphertext can be checked. */
    if (!rc && !local && bucket_entry_needs_key(entry)) bucket_entry_as_stored(entry);
    if (!rc) rc = hash_entry(f, place, entry, &sha, error);
    free(entry);
    if (rc || !local) return rc;
    dsdn_sha256_final(&sha, stored_hash);
    dsdn_sha256_init(&sha);
    if ((rc = S_ISLNK(local->file.mode) ? hash_link(local, &sha, error) : hash_file(f, local, &sha, error)))
        return rc;
    dsdn_sha256_final(&sha, local_hash);
    if (dsdn_equal32(stored_hash, local_hash) && S_ISLNK(local->file.mode) == S_ISLNK(stored->file.mode))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the network has other content");
}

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
    const struct bucket_span a = ((const struct folder_item *)left)->first,
                             b = ((const struct folder_item *)right)->first;
    return a.pack != b.pack ? (a.pack > b.pack) - (a.pack < b.pack)
                            : (a.offset > b.offset) - (a.offset < b.offset);
}

/* In the order of the packs, so that each leaf is fetched once. */
static int verify_files(struct folders *f, const struct folder_place *place, struct folder_items *stored,
                        const struct folder_items *local, struct folder_proof *proof,
                        struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (stored->cnt) qsort(stored->items, stored->cnt, sizeof *stored->items, compare_spans);
    for (size_t i = 0; i < stored->cnt; i++) f->total += stored->items[i].file.size;
    for (size_t i = 0; !rc && i < stored->cnt; i++) {
        const struct folder_item *item = &stored->items[i];
        if (S_ISDIR(item->file.mode)) continue;
        rc = verify_file(f, place, item, folder_items_find(local, item->file.name), error);
        proof->files += !rc;
        proof->bytes += rc ? 0 : item->file.size;
        rc = folder_excuse(f, *item->file.name ? item->file.name : place->key, rc, error);
        if (!rc) rc = folder_work(f, FOLDER_ITEM_WORK, error);
    }
    return rc;
}

int folder_verify(struct folders *f, const struct folder_place *place, const char *path,
                  struct folder_proof *proof, struct dsdn_error *error)
{
    struct folder_items stored = {.cnt = 0}, local = {.cnt = 0};
    struct folder_tree tree;
    folder_tree_init(&tree, f, path);
    const struct folder_source source = {path, "", -1};
    const struct folder_scope scope = {.local = &source, .local_cnt = path != NULL, .place = place};
    int rc = folder_exclusions_open(f, scope, error);
    if (!rc && path) rc = folder_scan(f, &tree, "", NULL, &local, error);
    if (!rc) rc = folder_index(f, place, true, &stored, error);
    if (!rc) rc = folder_exclusions_check(f, error);
    folder_items_sort(&local);
    folder_items_sort(&stored);
    if (!rc && path) rc = folder_screen(f, &stored, error);
    if (!rc) report_missing(f, &stored, &local);
    if (!rc) rc = verify_files(f, place, &stored, &local, proof, error);
    folder_items_free(&stored);
    folder_items_free(&local);
    folder_exclusions_close(f);
    folder_tree_close(&tree);
    return rc;
}
