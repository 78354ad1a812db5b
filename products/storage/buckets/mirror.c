/* mirror.c: reads a mirror, decides whose writes it has, and copies them to the spool. */
#include "products/storage/buckets/mirror.h"

#include "log/array.h"
#include "log/remedy.h"
#include "products/storage/buckets/packs_private.h"
#include "products/storage/buckets/private.h"
#include "sinks/publish/journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define RECOVERED "journal.recovered"

enum {
    RECORD_PACK = 0x80, /* beside enum journal_record; then len, crc and the name */
    PACK_HEAD_LEN = 1 + 4 + 4,
    NONCE_LEN = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
    OVERHEAD = NONCE_LEN + crypto_aead_xchacha20poly1305_ietf_ABYTES,
    NAME_CAP = 192,
    DIR_CAP = PATH_MAX - (2 * NAME_MAX), /* leaves room for any name in a folder of it */
};

struct mirror {
    struct mirror_status status;
    uint64_t serial; /* the spool's last at the start */
};

struct mirrored_pack {
    char name[NAME_CAP]; /* of its file, also in the spool */
    uint32_t len, crc;
};

struct contents {
    struct space *space;
    uint8_t key[32];
    struct journal_summary found;
    struct dsdn_text records;
    struct mirrored_pack *packs;
    size_t pack_cnt, pack_cap;
};

struct path {
    char text[PATH_MAX];
};

static struct path path_in(const char *dir, const char *folder, const char *name)
{
    struct path path;
    (void)snprintf(path.text, sizeof path.text, "%s/%s%s%s", dir, folder, *name ? "/" : "", name);
    return path;
}

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

/* ---- its journal ---- */

/* The newest come last, and most records are about those. */
static struct mirrored_pack *find_pack(const struct contents *c, const char *name)
{
    for (size_t i = c->pack_cnt; i--;)
        if (!strcmp(c->packs[i].name, name)) return &c->packs[i];
    return nullptr;
}

static int read_pack(struct contents *c, struct dsdn_view record, struct dsdn_error *error)
{
    struct mirrored_pack pack = {};
    struct pack_found parsed;
    if (record.len > PACK_HEAD_LEN && record.len - PACK_HEAD_LEN < sizeof pack.name)
        memcpy(pack.name, record.bytes + PACK_HEAD_LEN, record.len - PACK_HEAD_LEN);
    if (!pack_name_parse(pack.name, true, &parsed))
        return dsdn_fail(error, DSDN_E_FORMAT, "a record names no pack");
    pack.len = dsdn_load32(record.bytes + 1);
    pack.crc = dsdn_load32(record.bytes + 5);
    struct mirrored_pack *known = find_pack(c, pack.name);
    if (known) *known = pack;
    return known || ARRAY_ADD(c->packs, c->pack_cnt, c->pack_cap, pack) ? DSDN_OK : fail_memory(error);
}

static int read_plain(struct contents *c, struct dsdn_view record, struct dsdn_error *error)
{
    if (record.bytes[0] == RECORD_PACK) return read_pack(c, record, error);
    int rc = journal_summarize(&c->found, record, error);
    return rc || journal_put(&c->records, record.bytes, record.len) ? rc : fail_memory(error);
}

static int read_record(void *self, const uint8_t *sealed, size_t len, struct dsdn_error *error)
{
    struct contents *c = self;
    uint8_t *plain = malloc(len);
    if (!plain) return fail_memory(error);
    bool opens = len > OVERHEAD && crypto_aead_xchacha20poly1305_ietf_decrypt(
                                       plain, nullptr, nullptr, sealed + NONCE_LEN, len - NONCE_LEN,
                                       c->space->options.genesis, 32, sealed, c->key) == 0;
    int rc = opens ? read_plain(c, (struct dsdn_view){plain, len - OVERHEAD}, error)
                   : dsdn_fail(error, DSDN_E_USAGE, "it belongs to another space; name another directory");
    free(plain);
    return rc;
}

static int read_journal(struct contents *c, const char *path, struct dsdn_error *error)
{
    static const char purpose[] = "DSDN-mirror-v1";
    const struct space_options *o = &c->space->options;
    const struct dsdn_journal_options options = {
        o->io, path, DSDN_JOURNAL_MIRROR, o->genesis, TRANSACTION_MAX + OVERHEAD, read_record, c};
    struct dsdn_journal *journal = nullptr;
    uint64_t cut;
    bool created;
    (void)crypto_generichash(c->key, 32, (const uint8_t *)purpose, strlen(purpose), o->key->secret, 32);
    int rc = dsdn_journal_open(&options, &journal, &created, &cut, error);
    dsdn_journal_close(journal);
    sodium_memzero(c->key, sizeof c->key);
    if (rc == DSDN_E_LOCKED) return dsdn_fail(error, rc, "a running gateway uses it; stop that one first");
    if (rc == DSDN_E_CHECKSUM || rc == DSDN_E_TRUNCATED)
        error_add_remedy(error, "to go on without the writes that only the mirror has, leave out --mirror");
    return rc;
}

/* ---- its packs ---- */

static int restore_pack(const struct space_options *o, const struct mirrored_pack *pack,
                        struct dsdn_error *error)
{
    const struct path from = path_in(o->mirror->dir, "packs", pack->name);
    uint8_t *bytes;
    size_t len;
    if (o->mirror->opening) o->mirror->opening(o->mirror->self);
    int rc = dsdn_io_read_file(o->io, from.text, BUCKET_PACK_MAX, &bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc; /* it has left the spool since its last record */
    if (len < pack->len || dsdn_crc32c(0, bytes, pack->len) != pack->crc)
        rc = dsdn_fail_at(error, DSDN_E_CHECKSUM, from.text, DSDN_NO_OFFSET,
                          "a pack is damaged; to go on without its uncommitted objects, remove this file");
    else
        rc = dsdn_io_write_file(o->io, path_in(o->dir, "spool", pack->name).text, bytes, pack->len, error);
    free(bytes);
    return rc;
}

static int remove_other_packs(const struct contents *c, const char *folder, struct dsdn_error *error)
{
    const struct space_options *o = &c->space->options;
    struct pack_found parsed;
    DIR *listing = opendir(folder);
    if (!listing) return dsdn_fail_errno(error, errno, "cannot list %s", folder);
    int rc = DSDN_OK;
    for (const struct dirent *e; !rc && (e = readdir(listing));)
        if (pack_name_parse(e->d_name, true, &parsed) && !find_pack(c, e->d_name) &&
            o->io->unlink(o->io->self, path_in(o->dir, "spool", e->d_name).text) != 0 && errno != ENOENT)
            rc = dsdn_fail_errno(error, errno, "cannot remove a pack");
    (void)closedir(listing);
    return rc;
}

/* It copies those that the spool lacks.  With `exactly` it copies all, and the spool keeps no others. */
static int restore_packs(const struct contents *c, bool exactly, struct dsdn_error *error)
{
    const struct space_options *o = &c->space->options;
    const struct path folder = path_in(o->dir, "spool", "");
    if (o->io->mkdir(o->io->self, folder.text, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %s", folder.text);
    int rc = dsdn_io_sync_parent(o->io, folder.text, error);
    for (size_t i = 0; !rc && i < c->pack_cnt; i++)
        if (exactly || access(path_in(o->dir, "spool", c->packs[i].name).text, F_OK) != 0)
            rc = restore_pack(o, &c->packs[i], error);
    if (!rc && exactly) rc = remove_other_packs(c, folder.text, error);
    return rc ? rc : dsdn_io_sync_dir(o->io, folder.text, error);
}

/* ---- whose writes it has ---- */

static bool has_origin(const struct contents *c, uint64_t origin)
{
    for (uint32_t i = 0; i < c->found.origin_cnt; i++)
        if (c->found.origins[i] == origin) return true;
    return false;
}

/* The spool has no transactions but those of runs that the mirror continues. */
static bool continues_spool(const struct contents *c)
{
    for (const struct bucket *b = c->space->buckets; b; b = b->next)
        for (const struct transaction *t = b->first; t; t = t->next)
            if (!has_origin(c, t->header.origin)) return false;
    return true;
}

/* A mirror is never ahead of its own spool, unless that was put back from a backup. */
static bool is_copy_of_spool(const struct contents *c)
{
    return space_has_origin(c->space, c->found.origins[0]) && c->found.serial <= c->space->serial;
}

/* An empty mirror is newer too if another gateway has published the spool's transactions from it. */
static bool is_newer_than_spool(const struct contents *c)
{
    return !is_copy_of_spool(c) &&
           (c->found.transactions || (c->space->journal.live_bytes && continues_spool(c)));
}

/* The journal comes last, so a replay that is interrupted is repeated. */
static int replay(struct contents *c, struct dsdn_error *error)
{
    struct space *s = c->space;
    if (!continues_spool(c))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "it and the spool have writes of different gateways; to keep both, run without --mirror until "
            "`dsdn bucket flush` succeeds, move %.100s away, and start with --take-over and --mirror",
            s->options.dir);
    if (!s->options.mirror->replay)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "it is newer than the spool, and may have writes that the network lacks; start with "
                         "--take-over to replay it");
    int rc = restore_packs(c, true, error);
    if (rc) return rc;
    s->mirror->status.replayed = c->found.transactions;
    return journal_replace(s, &c->records, error);
}

/* ---- opening ---- */

static bool can_start_without(const struct space *s, int code)
{
    bool is_misplaced = code == DSDN_E_USAGE || code == DSDN_E_LOCKED || code == DSDN_E_FORMAT ||
                        code == DSDN_E_WRONG_GENESIS;
    return !is_misplaced && s->serial && !s->options.mirror->replay;
}

/* A takeover without the writes that were asked for would lose them, and a missing mount looks like this. */
static int check_absent(const struct mirror_options *o, int failure, struct dsdn_error *error)
{
    if (failure != ENOENT) return dsdn_fail_errno(error, failure, "cannot open it");
    if (!o->replay || access(path_in(o->dir, RECOVERED, "").text, F_OK) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "it has no journal; check the path and the mount, or leave out --mirror if the previous "
                     "gateway had none or was newer than 0.5.0");
}

static int recover(struct contents *c, bool *is_optional, struct dsdn_error *error)
{
    struct space *s = c->space;
    const struct path journal = path_in(s->options.mirror->dir, "journal", "");
    const bool exists = access(journal.text, F_OK) == 0;
    int rc = exists ? read_journal(c, journal.text, error) : check_absent(s->options.mirror, errno, error);
    *is_optional = rc && can_start_without(s, rc);
    if (rc || !exists) return rc;
    if (is_newer_than_spool(c))
        rc = replay(c, error);
    else if (s->journal.live_bytes && is_copy_of_spool(c))
        rc = restore_packs(c, false, error);
    s->mirror->serial = s->serial;
    s->mirror->status.is_needed = true;
    return rc;
}

int spool_mirror_open(struct space *s, struct dsdn_error *error)
{
    const struct mirror_options *o = s->options.mirror;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct contents contents = {.space = s};
    bool is_optional;
    if (!o || !space_writes(s)) return DSDN_OK;
    if (strlen(o->dir) >= DIR_CAP || strlen(s->options.dir) >= DIR_CAP)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the mirror or of the spool is too long");
    if (!(s->mirror = calloc(1, sizeof *s->mirror)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the mirror");
    dsdn_text_init(&contents.records, SIZE_MAX / 2, 0);
    int rc = recover(&contents, &is_optional, &why);
    dsdn_text_free(&contents.records);
    free(contents.packs);
    if (!rc) return DSDN_OK;
    struct dsdn_error *trouble = &s->mirror->status.trouble;
    dsdn_fail(trouble, rc, "the mirror %.100s: %s", o->dir, why.message);
    if (rc == DSDN_E_CHECKSUM) dsdn_error_at(trouble, why.file, why.offset);
    if (error && !is_optional) *error = *trouble;
    return is_optional ? DSDN_OK : rc;
}

void spool_mirror_close(struct space *s)
{
    free(s->mirror);
    s->mirror = nullptr;
}

void mirror_step(struct space *s)
{
    struct mirror *m = s->mirror;
    const struct space_options *o = &s->options;
    if (!m || !m->status.is_needed) return;
    int rc = space_reached(s, nullptr, m->serial, BUCKET_LOG, nullptr);
    if (rc && rc != DSDN_E_EXISTS) return;
    m->status.is_needed = false;
    const struct path journal = path_in(o->mirror->dir, "journal", "");
    if (o->io->rename(o->io->self, journal.text, path_in(o->mirror->dir, RECOVERED, "").text) != 0)
        dsdn_fail_errno(&m->status.trouble, errno, "cannot rename %.200s", journal.text);
    else
        (void)dsdn_io_sync_parent(o->io, journal.text, &m->status.trouble);
}

void mirror_status(const struct space *s, struct mirror_status *status)
{
    *status = s->mirror ? s->mirror->status : (struct mirror_status){.trouble = DSDN_ERROR_INIT};
}

/* ---- after a replay ---- */

/* The lost spool may have declared a pack of which the mirror has only the start.  Nobody can store that
 * chunk, so it is deleted, and the pack is declared again as it is.  The head needs none of the rest: only
 * later transactions can name it. */
uint32_t mirror_propose(struct space *s, struct remote_change *changes, uint32_t cap)
{
    uint32_t cnt = 0;
    for (struct spooled *p = s->mirror ? TAILQ_FIRST(&s->packs->all) : NULL, *next; p && cnt < cap;
         p = next) {
        next = TAILQ_NEXT(p, of_all);
        if (!p->outgrown || p->state != SPOOLED_DECLARED || p->live) continue;
        struct bucket *b = space_bucket(s, &p->pack->bucket, NULL);
        if (!b || bucket_follow(b, NULL)) continue;
        if (b->attempt && pack_set_has(&b->attempt->needs, p->pack->id))
            changes[cnt++] =
                (struct remote_change){.action = REMOTE_DELETE, .bucket = b->id, .pack = p->pack->id};
        else if (!b->first)
            packs_discard(s->packs, &b->id, p->pack->id);
    }
    return cnt;
}
