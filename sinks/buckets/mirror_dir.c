#include "sinks/buckets/mirror_dir.h"

#include "log/array.h"
#include "log/remedy.h"
#include "sinks/buckets/packs_private.h"
#include "sinks/buckets/transaction.h"
#include "sinks/publish/journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    RECORD_PACK = 0x80, /* beside enum journal_record; then len, crc and the name */
    PACK_HEAD_LEN = 1 + 4 + 4,
    NONCE_LEN = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
    OVERHEAD = NONCE_LEN + crypto_aead_xchacha20poly1305_ietf_ABYTES,
    COPY_LEN = 256 << 10,
};

struct file {
    const struct dsdn_io *io;
    char path[PATH_MAX];
    int fd;
};

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

static struct file in_mirror(const struct mirror_dir *d, const char *folder, const char *name)
{
    struct file f = {.io = d->io, .fd = -1};
    (void)snprintf(f.path, sizeof f.path, "%s/%s%s%s", d->path, folder, *name ? "/" : "", name);
    return f;
}

static struct file in_spool(const struct mirror_dir *d, const char *folder, const char *name)
{
    struct file f = {.io = d->spool_io, .fd = -1};
    (void)snprintf(f.path, sizeof f.path, "%s/%s%s%s", d->spool, folder, *name ? "/" : "", name);
    return f;
}

static int make_folder(struct file folder, struct dsdn_error *error)
{
    if (folder.io->mkdir(folder.io->self, folder.path, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %s", folder.path);
    return dsdn_io_sync_parent(folder.io, folder.path, error);
}

static int remove_file(struct file f, struct dsdn_error *error)
{
    if (f.io->unlink(f.io->self, f.path) == 0 || errno == ENOENT) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "cannot remove a pack");
}

/* ---- lists of packs ---- */

bool mirror_packs_add(struct mirror_packs *packs, const char *name, uint32_t len)
{
    if (!ARRAY_ROOM(packs->items, packs->cnt, packs->cap)) return false;
    struct mirror_pack *pack = &packs->items[packs->cnt++];
    *pack = (struct mirror_pack){.len = len};
    memcpy(pack->name, name, strnlen(name, sizeof pack->name - 1));
    return true;
}

/* A pack begins with its name. */
static int compare_names(const void *left, const void *right)
{
    return strcmp(left, right);
}

static struct mirror_pack *find_pack(const struct mirror_packs *sorted, const char *name)
{
    return sorted->cnt ? bsearch(name, sorted->items, sorted->cnt, sizeof *sorted->items, compare_names)
                       : NULL;
}

/* NULL: no memory. */
static struct mirror_pack *find_or_insert(struct mirror_packs *sorted, const char *name)
{
    struct mirror_pack *pack = find_pack(sorted, name);
    if (pack || !mirror_packs_add(sorted, name, 0)) return pack;
    pack = &sorted->items[sorted->cnt - 1];
    const struct mirror_pack added = *pack;
    for (; pack > sorted->items && strcmp(pack[-1].name, name) > 0; pack--) *pack = pack[-1];
    *pack = added;
    return pack;
}

/* Removes the packs of a folder that are not in the list. */
static int sweep(struct mirror_dir *d, bool spool, const struct mirror_packs *kept, struct dsdn_error *error)
{
    const struct file folder = spool ? in_spool(d, "spool", "") : in_mirror(d, "packs", "");
    struct pack_found parsed;
    DIR *listing = opendir(folder.path);
    if (!listing) return dsdn_fail_errno(error, errno, "cannot list %s", folder.path);
    int rc = DSDN_OK;
    for (const struct dirent *e; !rc && (e = readdir(listing)); d->progress++)
        if (pack_name_parse(e->d_name, true, &parsed) && !find_pack(kept, e->d_name))
            rc = remove_file(spool ? in_spool(d, "spool", e->d_name) : in_mirror(d, "packs", e->d_name),
                             error);
    (void)closedir(listing);
    return rc;
}

/* ---- copying ---- */

static int copy_bytes(struct mirror_dir *d, const struct file *from, const struct file *to,
                      struct mirror_pack *pack, uint32_t end, struct dsdn_error *error)
{
    uint8_t *bytes = malloc(COPY_LEN);
    int rc = bytes ? DSDN_OK : fail_memory(error);
    while (!rc && pack->len < end) {
        uint32_t len = end - pack->len < COPY_LEN ? end - pack->len : COPY_LEN;
        rc = dsdn_io_read_at(from->io, from->fd, bytes, len, pack->len, from->path, error);
        if (!rc && d->cancelled) rc = dsdn_fail(error, DSDN_E_IO, "it is being closed");
        if (!rc) rc = dsdn_io_write_at(to->io, to->fd, bytes, len, pack->len, to->path, error);
        if (!rc) pack->crc = dsdn_crc32c(pack->crc, bytes, len);
        pack->len += len;
        d->progress++;
    }
    free(bytes);
    return rc;
}

/* Extends a copy from pack->len to `end`, and syncs it.  AGAIN: the source does not exist. */
static int copy_pack(struct mirror_dir *d, struct file from, struct file to, struct mirror_pack *pack,
                     uint32_t end, struct dsdn_error *error)
{
    int rc = dsdn_io_open(from.io, from.path, O_RDONLY, 0, &from.fd, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_E_AGAIN : rc;
    rc = dsdn_io_open(to.io, to.path, O_RDWR | (pack->len ? 0 : O_CREAT), 0600, &to.fd, error);
    if (!rc) rc = copy_bytes(d, &from, &to, pack, end, error);
    if (!rc) rc = dsdn_io_sync(to.io, to.fd, to.path, error);
    if (to.fd >= 0) (void)to.io->close(to.io->self, to.fd);
    (void)from.io->close(from.io->self, from.fd);
    return rc;
}

/* ---- opening ---- */

struct reading {
    struct mirror_dir *dir;
    struct dsdn_text *records;
};

static int read_pack(struct mirror_dir *d, struct dsdn_view record, struct dsdn_error *error)
{
    char name[MIRROR_NAME_CAP] = "";
    struct pack_found parsed;
    if (record.len > PACK_HEAD_LEN && record.len - PACK_HEAD_LEN < sizeof name)
        memcpy(name, record.bytes + PACK_HEAD_LEN, record.len - PACK_HEAD_LEN);
    if (!pack_name_parse(name, true, &parsed))
        return dsdn_fail(error, DSDN_E_FORMAT, "a record names no pack");
    struct mirror_pack *pack = find_or_insert(&d->packs, name);
    if (!pack) return fail_memory(error);
    pack->len = dsdn_load32(record.bytes + 1);
    pack->crc = dsdn_load32(record.bytes + 5);
    return DSDN_OK;
}

static int read_plain(const struct reading *r, struct dsdn_view record, struct dsdn_error *error)
{
    if (record.bytes[0] == RECORD_PACK) return read_pack(r->dir, record, error);
    int rc = journal_summarize(&r->dir->found, record, error);
    return rc || !r->records || journal_put(r->records, record.bytes, record.len) ? rc : fail_memory(error);
}

static int read_record(void *self, const uint8_t *sealed, size_t len, struct dsdn_error *error)
{
    const struct reading *r = self;
    uint8_t *plain = malloc(len);
    if (!plain) return fail_memory(error);
    bool opens = len > OVERHEAD && crypto_aead_xchacha20poly1305_ietf_decrypt(
                                       plain, NULL, NULL, sealed + NONCE_LEN, len - NONCE_LEN,
                                       r->dir->genesis, 32, sealed, r->dir->key) == 0;
    int rc = opens ? read_plain(r, (struct dsdn_view){plain, len - OVERHEAD}, error)
                   : dsdn_fail(error, DSDN_E_USAGE, "it belongs to another space; name another directory");
    free(plain);
    r->dir->progress++;
    return rc;
}

static int stat_journal(const struct mirror_dir *d, struct stat *file, struct dsdn_error *error)
{
    if (stat(in_mirror(d, "journal", "").path, file) == 0) return DSDN_OK;
    return errno == ENOENT ? dsdn_fail(error, DSDN_E_IO, "it has been unmounted or erased")
                           : dsdn_fail_errno(error, errno, "cannot find its journal");
}

int mirror_dir_open(struct mirror_dir *d, struct dsdn_text *records, struct dsdn_error *error)
{
    const struct file file = in_mirror(d, "journal", "");
    struct reading reading = {d, records};
    const struct dsdn_journal_options options = {
        d->io, file.path, DSDN_JOURNAL_MIRROR, d->genesis, TRANSACTION_MAX + OVERHEAD, read_record, &reading};
    uint64_t cut;
    mirror_dir_close(d);
    d->found = (struct journal_summary){0};
    d->new_names = true;
    int rc = mirror_place_prepare(d, error);
    if (!rc) rc = dsdn_journal_open(&options, &d->journal, &d->created, &cut, error);
    if (rc == DSDN_E_LOCKED)
        return dsdn_fail(error, rc, "a running gateway uses it; stop that one, or name another directory");
    if (rc == DSDN_E_CHECKSUM || rc == DSDN_E_TRUNCATED)
        error_add_remedy(error, "to go on without the writes that only the mirror has, empty its directory");
    if (!rc) rc = make_folder(in_mirror(d, "packs", ""), error);
    return rc ? rc : stat_journal(d, &d->journal_file, error);
}

void mirror_dir_close(struct mirror_dir *d)
{
    dsdn_journal_close(d->journal);
    d->journal = NULL;
    free(d->packs.items);
    d->packs = (struct mirror_packs){0};
}

/* ---- from the mirror to the spool ---- */

static int restore_pack(struct mirror_dir *d, const struct mirror_pack *pack, struct dsdn_error *error)
{
    const struct file from = in_mirror(d, "packs", pack->name), partial = in_spool(d, "spool", "partial");
    struct mirror_pack copied = {.len = 0};
    int rc = remove_file(partial, error);
    if (!rc) rc = copy_pack(d, from, partial, &copied, pack->len, error);
    if (rc == DSDN_E_AGAIN) return DSDN_OK; /* it has left the spool since its last record */
    if (rc == DSDN_E_TRUNCATED || (!rc && copied.crc != pack->crc))
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, from.path, DSDN_NO_OFFSET,
                            "a pack is damaged; to go on without its uncommitted objects, remove this file");
    if (!rc && partial.io->rename(partial.io->self, partial.path, in_spool(d, "spool", pack->name).path) != 0)
        return dsdn_fail_errno(error, errno, "cannot rename %s", partial.path);
    return rc;
}

int mirror_dir_restore(struct mirror_dir *d, bool exactly, struct dsdn_error *error)
{
    const struct file folder = in_spool(d, "spool", "");
    int rc = make_folder(folder, error);
    for (size_t i = 0; !rc && i < d->packs.cnt; i++, d->progress++) {
        const struct mirror_pack *pack = &d->packs.items[i];
        const struct file own = in_spool(d, "spool", pack->name);
        if (exactly || access(own.path, F_OK) != 0) rc = restore_pack(d, pack, error);
    }
    if (!rc && exactly) rc = sweep(d, true, &d->packs, error);
    return rc ? rc : dsdn_io_sync_dir(folder.io, folder.path, error);
}

/* ---- from the spool to the mirror ---- */

static int append(struct mirror_dir *d, struct dsdn_journal *to, struct dsdn_view record,
                  struct dsdn_error *error)
{
    uint8_t *sealed = malloc(record.len + OVERHEAD);
    if (!sealed) return fail_memory(error);
    randombytes_buf(sealed, NONCE_LEN);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + NONCE_LEN, NULL, record.bytes, record.len,
                                                     d->genesis, 32, NULL, sealed, d->key);
    int rc = dsdn_journal_append(to, &(struct dsdn_view){sealed, record.len + OVERHEAD}, 1, error);
    free(sealed);
    d->progress++;
    return rc;
}

static int append_pack(struct mirror_dir *d, struct dsdn_journal *to, const struct mirror_pack *pack,
                       struct dsdn_error *error)
{
    uint8_t record[PACK_HEAD_LEN + sizeof pack->name] = {RECORD_PACK};
    dsdn_store32(record + 1, pack->len);
    dsdn_store32(record + 5, pack->crc);
    memcpy(record + PACK_HEAD_LEN, pack->name, sizeof pack->name);
    return append(d, to, (struct dsdn_view){record, PACK_HEAD_LEN + strlen(pack->name)}, error);
}

struct writing {
    struct mirror_dir *dir;
    const struct mirror_update *update;
};

static int append_update(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    const struct writing *w = self;
    struct dsdn_view record;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && w->update->whole && i < w->dir->packs.cnt; i++)
        rc = append_pack(w->dir, to, &w->dir->packs.items[i], error);
    for (size_t at = 0; !rc && journal_next(&w->update->records, &at, &record);)
        rc = append(w->dir, to, record, error);
    return rc;
}

static int write_records(struct mirror_dir *d, const struct mirror_update *u, struct dsdn_error *error)
{
    struct writing writing = {d, u};
    int rc = d->new_names ? dsdn_io_sync_dir(d->io, in_mirror(d, "packs", "").path, error) : DSDN_OK;
    if (rc) return rc;
    d->new_names = false;
    if (!u->whole) {
        rc = append_update(&writing, d->journal, error);
        return rc ? rc : dsdn_journal_sync(d->journal, error);
    }
    rc = dsdn_journal_rewrite(d->journal, append_update, &writing, error);
    return rc ? rc : stat_journal(d, &d->journal_file, error);
}

/* An open file takes writes after it has been removed or unmounted.  Each writer begins by replacing the
 * journal, so this also stops one whose lock a network file system has given to another. */
static int check_still_ours(const struct mirror_dir *d, struct dsdn_error *error)
{
    struct stat now;
    int rc = stat_journal(d, &now, error);
    if (rc || (now.st_dev == d->journal_file.st_dev && now.st_ino == d->journal_file.st_ino)) return rc;
    return dsdn_fail(error, DSDN_E_IO, "its journal has been replaced");
}

static int drop_packs(struct mirror_dir *d, const struct mirror_update *u, struct dsdn_error *error)
{
    size_t kept = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < d->packs.cnt; i++, d->progress++)
        if (find_pack(&u->packs, d->packs.items[i].name))
            d->packs.items[kept++] = d->packs.items[i];
        else
            rc = remove_file(in_mirror(d, "packs", d->packs.items[i].name), error);
    d->packs.cnt = kept;
    return rc || !u->whole ? rc : sweep(d, false, &d->packs, error);
}

static bool is_cut_short(const struct mirror_dir *d, const struct mirror_pack *pack)
{
    struct stat file;
    return stat(in_mirror(d, "packs", pack->name).path, &file) != 0 || file.st_size < (off_t)pack->len;
}

static int update_pack(struct mirror_dir *d, struct mirror_update *u, const struct mirror_pack *wanted,
                       struct dsdn_error *error)
{
    struct mirror_pack *pack = find_or_insert(&d->packs, wanted->name);
    if (!pack) return fail_memory(error);
    /* A power cut can shorten the spool's file. */
    if (pack->len > wanted->len || (u->whole && is_cut_short(d, pack))) pack->len = pack->crc = 0;
    if (pack->len == wanted->len) return DSDN_OK;
    d->new_names |= !pack->len;
    int rc = copy_pack(d, in_spool(d, "spool", pack->name), in_mirror(d, "packs", pack->name), pack,
                       wanted->len, error);
    if (rc != DSDN_E_AGAIN) return rc ? rc : append_pack(d, d->journal, pack, error);
    memcpy(u->missing, pack->name, sizeof u->missing);
    return DSDN_OK;
}

int mirror_dir_update(struct mirror_dir *d, struct mirror_update *u, struct dsdn_error *error)
{
    *u->missing = 0;
    if (u->packs.cnt) qsort(u->packs.items, u->packs.cnt, sizeof *u->packs.items, compare_names);
    int rc = check_still_ours(d, error);
    if (!rc && u->drops_first) rc = drop_packs(d, u, error);
    for (size_t i = 0; !rc && i < u->packs.cnt; i++, d->progress++)
        rc = update_pack(d, u, &u->packs.items[i], error);
    if (rc || *u->missing || (rc = check_still_ours(d, error))) return rc;
    rc = write_records(d, u, error);
    if (!rc && !u->drops_first) rc = drop_packs(d, u, error);
    return rc ? rc : check_still_ours(d, error);
}
