#include "products/storage/client/backup/stock.h"

#include "products/storage/client/folders/losses.h"
#include "log/hash.h"
#include "products/storage/buckets/map_private.h"
#include "products/storage/buckets/needs.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* ---- digests ---- */

uint64_t backup_entry_digest(const struct bucket_entry *entry)
{
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, entry->key.bytes, entry->key.len + 1);
    dsdn_sha256_update(&sha, entry->md5, sizeof entry->md5);
    for (uint32_t i = 0; i < entry->attribute_cnt; i++)
        dsdn_sha256_update(&sha, entry->attributes[i].value, strlen(entry->attributes[i].value) + 1);
    dsdn_sha256_final(&sha, hash);
    return dsdn_load64(hash);
}

static int add_to_digest(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                         struct dsdn_error *error)
{
    (void)file, (void)error;
    *(uint64_t *)self += backup_entry_digest(entry);
    return DSDN_OK;
}

int backup_each_entry(struct folders *f, const struct folder_place *top, const char *path,
                      folder_list_fn *each, void *self, struct dsdn_error *error)
{
    struct folder_place place = {.bucket = top->bucket, .exists = true};
    size_t len = strlen(path + 1);
    if (len && bucket_key_check(bucket_key_of(path + 1), NULL)) return DSDN_OK;
    memcpy(place.key, path + 1, len);
    int rc = len ? folder_list(f, &place, true, each, self, error) : DSDN_OK;
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (len) place.key[len] = '/';
    place.is_folder = true;
    return folder_list(f, &place, true, each, self, error);
}

int backup_digest(struct folders *f, const struct folder_place *top, const char *path, uint64_t *digest,
                  struct dsdn_error *error)
{
    *digest = 0;
    return backup_each_entry(f, top, path, add_to_digest, digest, error);
}

/* ---- the sample: the packs with the lowest random ranks, and a random byte of each ---- */

struct pick {
    uint64_t rank, bytes;
    struct bucket_span span;
    char name[160]; /* for messages */
};

struct sample {
    uint8_t key[crypto_shorthash_KEYBYTES];
    uint64_t draws;
    struct pick picks[BACKUP_SAMPLE_PACKS];
    size_t cnt;
};

static uint64_t scramble(const struct sample *s, uint64_t number)
{
    uint8_t hash[crypto_shorthash_BYTES];
    crypto_shorthash(hash, (const uint8_t *)&number, sizeof number, s->key);
    return dsdn_load64(hash);
}

/* NULL: the pack is not in the sample. */
static struct pick *pick_of(struct sample *s, uint64_t pack)
{
    uint64_t rank = scramble(s, pack);
    struct pick *last = s->picks;
    for (struct pick *pick = s->picks; pick < s->picks + s->cnt; pick++) {
        if (pick->rank == rank) return pick;
        if (pick->rank > last->rank) last = pick;
    }
    if (s->cnt < BACKUP_SAMPLE_PACKS)
        last = &s->picks[s->cnt++];
    else if (rank > last->rank)
        return NULL;
    *last = (struct pick){.rank = rank};
    return last;
}

static void offer(struct sample *s, struct bucket_span span, const char *name)
{
    struct pick *pick = pick_of(s, span.pack);
    if (!pick) return;
    pick->bytes += span.len;
    uint64_t at = scramble(s, s->draws++) % pick->bytes;
    if (at >= span.len) return;
    pick->span = (struct bucket_span){span.pack, span.offset + (uint32_t)at, 1};
    (void)snprintf(pick->name, sizeof pick->name, "%s", name);
}

/* A read fetches and verifies the whole leaf. */
static int read_pick(struct folders *f, struct bucket *bucket, const struct pick *pick,
                     struct dsdn_error *error)
{
    uint8_t byte;
    int rc;
    FOLDER_AWAIT(rc, f, error, bucket_read(bucket, pick->span, 0, &byte, error));
    if (!rc || rc == DSDN_E_INTERRUPTED) return rc;
    const struct dsdn_error why = *error;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the nodes do not deliver /%s: %s", pick->name, why.message);
}

/* ---- lost packs ---- */

struct walk {
    struct folder_losses losses;
    folder_list_fn *on_lost;
    void *self;
    struct sample *sample; /* may be NULL */
};

static int visit_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                       struct dsdn_error *error)
{
    struct walk *w = self;
    for (const struct bucket_extent *x = entry->extents; x < entry->extents + entry->extent_cnt; x++)
        for (uint32_t i = 0; i < x->span_cnt; i++) {
            bool lost = false;
            int rc = folder_pack_is_lost(&w->losses, x->spans[i].pack, &lost, error);
            if (rc || lost) return rc ? rc : w->on_lost(w->self, file, entry, error);
            if (w->sample) offer(w->sample, x->spans[i], file->name);
        }
    return DSDN_OK;
}

int backup_each_lost(struct folders *f, const struct folder_place *top, folder_list_fn *each, void *self,
                     struct dsdn_error *error)
{
    struct walk w = {.losses = {.f = f, .bucket = top->bucket}, .on_lost = each, .self = self};
    return folder_list(f, top, true, visit_entry, &w, error);
}

int backup_remove_key(struct folders *f, struct bucket *bucket, struct dsdn_view key,
                      struct dsdn_error *error)
{
    const struct bucket_entry gone = {.key = key, .kind = BUCKET_DELETED};
    int rc;
    FOLDER_AWAIT(rc, f, error,
                 bucket_write(bucket, &(struct bucket_change){.entry = &gone}, 1, 0, NULL, error));
    return rc;
}

static int fail_lost(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                     struct dsdn_error *error)
{
    (void)self, (void)entry;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no live node has /%.200s; the next backup stores it again",
                     file->name);
}

static int check_index(struct walk *w, struct dsdn_error *error)
{
    struct bucket_needs *needs = bucket_needs_new(w->losses.bucket);
    struct needed_place place;
    bool lost = false;
    int rc = needs ? DSDN_OK : folder_no_memory(error);
    while (!rc && !lost) {
        FOLDER_AWAIT(rc, w->losses.f, error, bucket_needs_next(needs, &place, error));
        if (!rc) rc = folder_pack_is_lost(&w->losses, place.pack, &lost, error);
    }
    bucket_needs_free(needs);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no live node has a part of its index");
}

int backup_check_commit(struct folders *f, const struct folder_place *top, const uint8_t root[32],
                        struct dsdn_error *error)
{
    struct folder_place state = *top;
    int rc;
    FOLDER_AWAIT(rc, f, error, space_visit(f->space, &top->id, root, &state.bucket, error));
    if (rc) return rc;
    rc = check_index(&(struct walk){.losses = {.f = f, .bucket = state.bucket}}, error);
    if (!rc) rc = backup_each_lost(f, &state, fail_lost, NULL, error);
    folder_release(&state);
    return rc;
}

int backup_check_bytes(struct folders *f, const struct folder_place *top, uint64_t *sampled,
                       struct dsdn_error *error)
{
    struct sample sample = {.cnt = 0};
    struct walk w = {.losses = {.f = f, .bucket = top->bucket}, .on_lost = fail_lost, .sample = &sample};
    randombytes_buf(sample.key, sizeof sample.key);
    int rc = folder_list(f, top, true, visit_entry, &w, error);
    for (size_t i = 0; i < sample.cnt && !rc; i++) bucket_prefetch(top->bucket, sample.picks[i].span);
    for (size_t i = 0; i < sample.cnt && !rc; i++) rc = read_pick(f, top->bucket, &sample.picks[i], error);
    *sampled = sample.cnt;
    return rc;
}

/* ---- locks and copies ---- */

static int add_needs(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                     struct dsdn_error *error)
{
    (void)file;
    return bucket_needs_add(self, entry, error);
}

static struct backup_protection protection_of(const struct bucket *b, struct needed_place place)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct remote_volume volume;
    struct remote_pack pack;
    if (place.volume && remote->volume(remote->self, &b->id, place.volume, &volume))
        return (struct backup_protection){volume.locked_ms,
                                          volume.code.k ? volume.code.m + 1U : volume.code.copies};
    if (!place.volume && remote->pack(remote->self, &b->id, place.pack, &pack))
        return (struct backup_protection){pack.locked_ms, pack.copies};
    return (struct backup_protection){0, 1};
}

int backup_find_protection(struct folders *f, const struct folder_place *top, struct backup_protection *least,
                           struct dsdn_error *error)
{
    struct bucket_needs *needs = bucket_needs_new(top->bucket);
    struct needed_place place;
    *least = (struct backup_protection){UINT64_MAX, UINT64_MAX};
    int rc = needs ? folder_list(f, top, true, add_needs, needs, error) : folder_no_memory(error);
    bool is_listed = !rc;
    while (!rc) {
        FOLDER_AWAIT(rc, f, error, bucket_needs_next(needs, &place, error));
        if (rc) break;
        const struct backup_protection found = protection_of(top->bucket, place);
        *least = (struct backup_protection){MIN(least->locked_ms, found.locked_ms),
                                            MIN(least->copies, found.copies)};
    }
    bucket_needs_free(needs);
    return is_listed && rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}
