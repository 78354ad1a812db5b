/* packs.c: the table of packs, the names of their files, and what is found in a directory at the start. */
#include "products/storage/buckets/packs_private.h"

#include "log/array.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* Positions in OWNER-HEAD-ID.OFFSET-CRC. */
enum { NAME_HEAD = 65, NAME_ID = 130, NAME_WHOLE = 146, NAME_OFFSET = 147, NAME_CRC = 156, NAME_FETCHED = 164 };

struct pack_key {
    struct bucket_id bucket;
    uint64_t id;
};

/* The hash has a key because other people choose the ids of their buckets. */
uint64_t pack_hash(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct pack_key key = {*bucket, id};
    uint8_t hash[8];
    crypto_shorthash(hash, (const uint8_t *)&key, sizeof key, p->hash_key);
    return dsdn_load64(hash);
}

struct pack *pack_find(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct pack_key key = {*bucket, id};
    DSDN_HASH_TABLE_FIND(found, &p->by_id, &key, sizeof key) {
        struct pack *pack = found.item;
        if (pack->id == id && memcmp(&pack->bucket, bucket, sizeof *bucket) == 0) return pack;
    }
    return NULL;
}

struct pack *pack_ref(struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    struct pack *pack = pack_find(p, bucket, id);
    if (!pack) {
        if (!dsdn_hash_table_reserve(&p->by_id, p->by_id.cnt + 1) || !(pack = calloc(1, sizeof *pack))) return NULL;
        pack->bucket = *bucket;
        pack->id = id;
        dsdn_hash_table_add(&p->by_id, &(struct pack_key){*bucket, id}, sizeof(struct pack_key), (uintptr_t)pack);
    }
    pack->refs++;
    return pack;
}

void pack_unref(struct packs *p, struct pack *pack)
{
    if (--pack->refs) return;
    dsdn_hash_table_remove(&p->by_id, &(struct pack_key){pack->bucket, pack->id}, sizeof(struct pack_key), (uintptr_t)pack);
    free(pack);
}

void pack_path(const struct packs *p, const struct pack *pack, enum pack_file file, uint32_t offset, uint32_t crc, char path[PATH_MAX])
{
    char owner[65], head[65];
    dsdn_hex_encode(pack->bucket.owner, 32, owner);
    dsdn_hex_encode(pack->bucket.head, 32, head);
    int len = snprintf(path, PATH_MAX, "%s/%s/%s-%s-%016" PRIx64, p->dir, file == PACK_SPOOLED ? "spool" : "cache", owner, head, pack->id);
    if (file == PACK_FETCHED) snprintf(path + len, (size_t)(PATH_MAX - len), ".%08" PRIx32 "-%08" PRIx32, offset, crc);
}

void pack_run(struct packs *p, struct work_item *item)
{
    if (p->options.jobs) {
        workers_add(p->options.jobs, WORK_HEAL, item);
        return;
    }
    item->run(item);
    item->done(item);
}

/* ---- files of earlier runs ---- */

bool pack_name_parse(const char *name, bool spool, struct pack_found *f)
{
    size_t len = strlen(name);
    uint8_t id[8], rest[8] = {0};
    if (len != NAME_WHOLE && (spool || len != NAME_FETCHED)) return false;
    if (strspn(name, "0123456789abcdef-.") != len || name[NAME_HEAD - 1] != '-' || name[NAME_ID - 1] != '-') return false;
    if (!dsdn_hex_decode(name, 32, f->bucket.owner) || !dsdn_hex_decode(name + NAME_HEAD, 32, f->bucket.head) ||
        !dsdn_hex_decode(name + NAME_ID, 8, id))
        return false;
    if (len == NAME_FETCHED && (name[NAME_OFFSET - 1] != '.' || name[NAME_CRC - 1] != '-' || !dsdn_hex_decode(name + NAME_OFFSET, 4, rest) ||
                                !dsdn_hex_decode(name + NAME_CRC, 4, rest + 4)))
        return false;
    f->id = dsdn_load64_be(id);
    f->offset = (uint32_t)(dsdn_load64_be(rest) >> 32);
    f->crc = (uint32_t)dsdn_load64_be(rest);
    f->file = spool ? PACK_SPOOLED : len == NAME_WHOLE ? PACK_SETTLED : PACK_FETCHED;
    return f->offset < DSDN_CHUNK_MAX && f->offset % DSDN_LEAF_BYTES == 0;
}

static int by_age(const void *left, const void *right)
{
    const struct pack_found *a = left, *b = right;
    if (a->time_ns != b->time_ns) return a->time_ns < b->time_ns ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

static int list_files(DIR *dir, bool spool, struct pack_found **files, size_t *cnt, struct dsdn_error *error)
{
    for (size_t cap = 0;;) {
        errno = 0;
        const struct dirent *entry = readdir(dir);
        if (!entry) return errno ? dsdn_fail_errno(error, errno, "cannot read the directory") : DSDN_OK;
        struct pack_found f;
        struct stat status;
        if (!pack_name_parse(entry->d_name, spool, &f)) continue;
        if (fstatat(dirfd(dir), entry->d_name, &status, 0) < 0) {
            if (errno == ENOENT) continue;
            return dsdn_fail_errno(error, errno, "cannot get the size of %s", entry->d_name);
        }
        if (!S_ISREG(status.st_mode) || status.st_size > (spool ? BUCKET_PACK_MAX : DSDN_CHUNK_MAX)) continue;
        f.size = (uint32_t)status.st_size;
        f.time_ns = (uint64_t)status.st_mtim.tv_sec * 1000000000 + (uint64_t)status.st_mtim.tv_nsec;
        if (!ARRAY_ADD(*files, *cnt, cap, f)) return pack_no_memory(error);
    }
}

static int adopt(struct packs *p, const struct pack_found *f, struct dsdn_error *error)
{
    struct pack *pack = pack_ref(p, &f->bucket, f->id);
    if (!pack) return pack_no_memory(error);
    int rc = DSDN_OK;
    struct pack_piece *piece;
    if (!f->size || (p->writes && pack->spooled)) { /* a power cut can leave an empty file, or both names of one that was moved */
        char path[PATH_MAX];
        pack_path(p, pack, f->file, f->offset, f->crc, path);
        if (p->writes) p->options.io->unlink(p->options.io->self, path);
    } else if (f->file == PACK_SPOOLED) {
        if (!pack->spooled && (!p->options.owner || dsdn_equal32(f->bucket.owner, p->owner))) rc = spooled_found(p, pack, f->size, error);
    } else if ((piece = pack_piece_new(pack, f->offset, f->size))) {
        piece->crc = f->crc;
        piece->unchecked = f->file == PACK_FETCHED;
        pack_cache_add(p, piece, f->file);
    } else {
        rc = pack_no_memory(error);
    }
    pack_unref(p, pack);
    return rc;
}

static int make_dir(struct packs *p, const char *path, struct dsdn_error *error)
{
    const struct dsdn_io *io = p->options.io;
    int rc;
    do rc = io->mkdir(io->self, path, 0700);
    while (rc < 0 && errno == EINTR);
    if (rc >= 0) return dsdn_io_sync_parent(io, path, error);
    return errno == EEXIST ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot create the directory %s", path);
}

static int scan(struct packs *p, bool spool, struct dsdn_error *error)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", p->dir, spool ? "spool" : "cache");
    int rc = p->writes ? make_dir(p, path, error) : DSDN_OK;
    if (rc) return rc;
    DIR *dir = opendir(path);
    if (!dir) return !p->writes && errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot open the directory %s", path);
    struct pack_found *files = NULL;
    size_t cnt = 0;
    rc = list_files(dir, spool, &files, &cnt, error);
    closedir(dir);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (cnt) qsort(files, cnt, sizeof *files, by_age);
    for (size_t i = 0; !rc && i < cnt; i++) rc = adopt(p, &files[i], error);
    free(files);
    return rc;
}

static int open_dir(struct packs *p, struct dsdn_error *error)
{
    if (strlen(p->options.dir) > PATH_MAX - 256) return dsdn_fail(error, DSDN_E_USAGE, "the path is longer than %d bytes", PATH_MAX - 256);
    if (!(p->dir = strdup(p->options.dir))) return pack_no_memory(error);
    int rc = p->writes ? make_dir(p, p->dir, error) : DSDN_OK;
    if (!rc) rc = scan(p, true, error);
    if (!rc) rc = scan(p, false, error);
    if (!rc && p->writes) rc = dsdn_io_sync_dir(p->options.io, p->dir, error);
    if (!rc && p->writes && p->all_cnt) rc = spooled_sync(p, NULL, error);
    if (!rc) pack_cache_trim(p, p->options.cache_max);
    return rc;
}

/* ---- start and end ---- */

int packs_open(const struct packs_options *options, struct packs **packs, struct dsdn_error *error)
{
    *packs = NULL;
    struct packs *p = calloc(1, sizeof *p);
    if (!p) return pack_no_memory(error);
    p->options = *options;
    p->writes = options->dir && !options->read_only;
    if (options->owner) memcpy(p->owner, options->owner, 32);
    randombytes_buf(p->hash_key, sizeof p->hash_key);
    pthread_mutex_init(&p->sync_lock, NULL);
    p->next_sync = 1;
    struct spooled_queue *queues[] = {&p->all, &p->dirty, &p->open, &p->to_hash[0], &p->to_hash[1], &p->to_push[0], &p->to_push[1]};
    for (size_t i = 0; i < sizeof queues / sizeof *queues; i++) TAILQ_INIT(queues[i]);
    TAILQ_INIT(&p->volumes);
    TAILQ_INIT(&p->disk);
    TAILQ_INIT(&p->memory);
    TAILQ_INIT(&p->transit);
    TAILQ_INIT(&p->queued);
    TAILQ_INIT(&p->admitted);
    int rc = options->dir ? open_dir(p, error) : DSDN_OK;
    if (rc)
        packs_close(p);
    else
        *packs = p;
    return rc;
}

void packs_close(struct packs *p)
{
    if (!p) return;
    pack_read_close(p);
    pack_ship_close(p);
    while (!TAILQ_EMPTY(&p->all)) spooled_free(p, TAILQ_FIRST(&p->all));
    DSDN_HASH_TABLE_EACH(at, &p->by_id) {
        struct pack *pack = at.item;
        pack->refs++;
        while (!LIST_EMPTY(&pack->pieces)) pack_piece_free(p, LIST_FIRST(&pack->pieces));
        pack_unref(p, pack);
    }
    dsdn_hash_table_free(&p->by_id);
    DSDN_HASH_TABLE_EACH(at, &p->shelves) free(at.item);
    dsdn_hash_table_free(&p->shelves);
    pthread_mutex_destroy(&p->sync_lock);
    midstate_file_free(p->midstates);
    free(p->dir);
    free(p);
}

bool packs_step(struct packs *p, uint64_t now_ms)
{
    if (!p->stepped) p->start_ms = now_ms;
    p->stepped = true;
    p->now_ms = now_ms - p->start_ms;
    spooled_step(p);
    pack_ship_step(p);
    pack_volumes_step(p);
    pack_read_step(p);
    bool changed = p->changed;
    p->changed = false;
    return changed;
}

void packs_discard(struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    struct pack *pack = pack_find(p, bucket, id);
    if (!pack) return;
    pack->refs++;
    if (pack->spooled) spooled_free(p, pack->spooled);
    while (!LIST_EMPTY(&pack->pieces)) pack_piece_remove(p, LIST_FIRST(&pack->pieces));
    pack_unref(p, pack);
    p->changed = true;
}

static bool is_in_log(const struct packs *p, const struct pack *pack)
{
    const struct bucket_remote *remote = p->options.remote;
    struct remote_volume volume;
    struct remote_pack row;
    if (pack->place.volume) return remote->volume(remote->self, &pack->bucket, pack->place.volume, &volume) && !volume.deleted;
    return remote->pack(remote->self, &pack->bucket, pack->id, &row) && !row.deleted;
}

void packs_discard_deleted(struct packs *p, const struct bucket_id *bucket)
{
    DSDN_HASH_TABLE_EACH(at, &p->by_id) {
        const struct pack *pack = at.item;
        if (pack->spooled || memcmp(&pack->bucket, bucket, sizeof *bucket) != 0) continue;
        if (!is_in_log(p, pack)) packs_discard(p, bucket, pack->id);
    }
}

enum packs_place packs_place(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct pack *pack = pack_find(p, bucket, id);
    if (pack && pack->spooled) return PACKS_IN_SPOOL;
    for (const struct pack_piece *piece = pack ? LIST_FIRST(&pack->pieces) : NULL; piece; piece = LIST_NEXT(piece, of_pack))
        if (piece->file == PACK_SETTLED) return PACKS_FROM_SPOOL;
    return PACKS_ELSEWHERE;
}

void packs_hold(struct packs *p, struct packs_hold *hold)
{
    LIST_INSERT_HEAD(&p->holds, hold, link);
}

void packs_unhold(struct packs_hold *hold)
{
    LIST_REMOVE(hold, link);
}

void packs_each_held(const struct packs *p, const struct bucket_id *bucket, void (*each)(void *self, uint64_t id), void *self)
{
    for (const struct packs_hold *h = LIST_FIRST(&p->holds); h; h = LIST_NEXT(h, link))
        for (uint32_t i = 0; i < h->extent_cnt && !memcmp(h->bucket, bucket, sizeof *bucket); i++)
            for (uint32_t j = 0; j < h->extents[i].span_cnt; j++) each(self, h->extents[i].spans[j].pack);
}

void packs_charge(struct packs *p, int64_t bytes)
{
    p->status.spool_bytes += (uint64_t)bytes;
    p->changed |= bytes < 0;
}

void packs_status(const struct packs *p, const struct bucket_id *bucket, struct packs_status *status)
{
    const struct pack_shelf *shelf = bucket ? spooled_shelf(p, bucket) : NULL;
    *status = !bucket ? p->status : shelf ? shelf->status : (struct packs_status){0};
    status->cache_bytes = p->status.cache_bytes;
    status->fetched_bytes = p->status.fetched_bytes;
}
