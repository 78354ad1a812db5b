/* write.c: adds transactions to the spool, and tells how durable they are. */
#include "products/storage/buckets/private.h"

#include "products/storage/buckets/loss.h"
#include "products/storage/buckets/packs_volumes.h"
#include "products/storage/buckets/tier.h"
#include "products/storage/buckets/versions_private.h"
#include "products/storage/buckets/tails_private.h"
#include "products/storage/buckets/takeover.h"
#include "products/storage/files/format/format.h"

#include <inttypes.h>
#include <stdlib.h>

static int pass_on(const struct dsdn_error *why, struct dsdn_error *error)
{
    if (error) *error = *why;
    return why->code;
}

static bool has_writer(const struct bucket_settings *settings)
{
    static const uint8_t none[sizeof settings->writer.id];
    return memcmp(settings->writer.id, none, sizeof none) != 0;
}

bool space_names_other_writer(const struct space *s, const struct bucket_settings *settings)
{
    return has_writer(settings) && memcmp(settings->writer.id, s->options.writer.id, sizeof settings->writer.id) != 0;
}

int space_check_protocol(const struct space *s, struct dsdn_error *error)
{
    const struct remote_log log = space_log(s);
    if (!log.live && dsdn_protocol_is_outdated(log.protocol)) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the newest state of the log");
    return dsdn_protocol_require_full(log.protocol, error);
}

static int check_spool(struct bucket *b, struct dsdn_error *error)
{
    struct space *s = b->space;
    if (!b->ours || !space_writes(s)) return dsdn_fail(error, DSDN_E_LOCKED, "the bucket is only open for reading");
    if (s->journal.failure.code) return pass_on(&s->journal.failure, error);
    int rc = space_check_protocol(s, error);
    if (!rc) rc = bucket_follow(b, error);
    if (rc || s->pending_memory < SPACE_PENDING_MAX) return rc;
    s->starved = true;
    return dsdn_fail(error, DSDN_E_AGAIN, "the spool is full: too many writes are waiting for the log");
}

int bucket_check_writer(const struct bucket *b, struct dsdn_error *error)
{
    const struct bucket_writer *writer = &b->settings.writer;
    if (!space_names_other_writer(b->space, &b->settings)) return tails_check_fence(b, error);
    return dsdn_fail(error, DSDN_E_LOCKED, "only the gateway on %s writes to bucket %s; write through it, or use `dsdn bucket take-over` or `dsdn-s3 --take-over`",
                     writer->name, b->settings.name);
}

static int check_bucket(struct bucket *b, bool as_writer, struct dsdn_error *error)
{
    int rc = check_spool(b, error);
    if (rc) return rc;
    if (b->settings.deleted) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has been deleted");
    if (!as_writer || (b->space->options.is_guest && space_names_other_writer(b->space, &b->settings))) return DSDN_OK;
    rc = bucket_check_writer(b, error);
    return rc ? rc : tails_check_recovered(b, error);
}

static int check_room(struct bucket *b, uint64_t bytes, const struct bucket_settings *settings, struct dsdn_error *error)
{
    struct space *s = b->space;
    struct packs_status packs;
    packs_status(s->packs, NULL, &packs);
    int rc = s->options.remote->afford(s->options.remote->self, packs.undeclared_bytes + bytes, settings, error);
    if (rc || !bytes || (packs.spool_bytes < s->options.spool_max && !packs_is_ahead(s->packs, s->options.spool_max))) return rc;
    s->starved = true;
    return dsdn_fail(error, DSDN_E_AGAIN, "the spool is full: %" PRIu64 " MiB are waiting for the network", packs.spool_bytes >> 20);
}

int bucket_writable(struct bucket *b, uint64_t bytes, struct dsdn_error *error)
{
    int rc = check_bucket(b, true, error);
    return rc ? rc : check_room(b, bytes, &b->settings, error);
}

uint64_t write_time(const struct bucket *b)
{
    uint64_t clock_ms = b->space->time_ms, log_ms = space_log(b->space).time_ms;
    return clock_ms < log_ms ? log_ms : clock_ms;
}

static struct transaction_header next_header(const struct bucket *b, unsigned which, unsigned flags)
{
    const struct space *s = b->space;
    struct transaction_header header = {.origin = s->origins[0],
                                        .serial = s->serial + 1,
                                        .base = b->commit.generation,
                                        .time_ms = write_time(b),
                                        .flags = (uint16_t)flags,
                                        .which = (uint16_t)which};
    memcpy(header.head, b->id.head, 32);
    return header;
}

/* It takes the transaction, even if it fails. */
static int enqueue(struct bucket *b, struct transaction *t, uint64_t *serial, struct dsdn_error *error)
{
    struct space *s = b->space;
    size_t queued = s->journal.queue.len;
    bool introduced = s->journal.introduced;
    if (!journal_add(s, t) || !bucket_add(b, t)) {
        s->journal.queue.len = queued;
        s->journal.introduced = introduced;
        free(t);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a write to a bucket");
    }
    if (!b->unpublished) b->oldest_ms = s->now_ms;
    b->written_ms = s->now_ms;
    bucket_count_in(b, t);
    upkeep_note_write(s->rounds.current, b, t);
    s->serial++;
    s->volume_serials = 0;
    if (serial) *serial = s->serial;
    return DSDN_OK;
}

static int add(struct bucket *b, unsigned which, const struct bucket_settings *settings, const struct bucket_change *changes, const uint8_t *roles,
               uint32_t cnt, unsigned flags, uint64_t *serial, struct dsdn_error *error)
{
    struct transaction *t;
    if (b->space->options.exclusive && !(flags & (TRANSACTION_UPKEEP | TRANSACTION_AS_GUEST)) && !(which & BUCKET_SET_WRITER)) flags |= TRANSACTION_EXCLUSIVE;
    if (which & BUCKET_SET_WRITER && settings->tail.origin) which |= TRANSACTION_SETS_TAIL;
    const struct transaction_header header = next_header(b, which, flags | TRANSACTION_DATED);
    int rc = transaction_new(&header, settings, changes, cnt, &t, error);
    if (rc) return rc;
    if (roles) transaction_set_roles(t, roles);
    b->tailing.has_written |= cnt && !(flags & TRANSACTION_UPKEEP);
    t->bucket_created_ms = settings->created_ms;
    return enqueue(b, t, serial, error);
}

int write_tail(struct bucket *b, const struct tail_place *place, uint64_t *serial, struct dsdn_error *error)
{
    struct transaction *t;
    const struct transaction_header header = next_header(b, TRANSACTION_SETS_TAIL, 0);
    int rc = check_spool(b, error);
    if (!rc) rc = transaction_new_tail(&header, &b->settings, place, &t, error);
    return rc ? rc : enqueue(b, t, serial, error);
}

int write_adopted(struct bucket *b, const struct transaction *source, struct dsdn_error *error)
{
    struct transaction *t;
    const struct transaction_header header = next_header(b, 0, 0);
    int rc = transaction_adopt(&header, source, &t, error);
    return rc ? rc : enqueue(b, t, NULL, error);
}

int write_begin_moves(struct bucket *b, struct dsdn_error *error)
{
    int rc = check_spool(b, error);
    return rc ? rc : bucket_check_writer(b, error);
}

int write_moves(struct bucket *b, struct dsdn_view moves, uint64_t *serial, struct dsdn_error *error)
{
    struct transaction *t;
    const struct transaction_header header = next_header(b, 0, TRANSACTION_MOVES);
    int rc = transaction_new_moves(&header, &b->settings, moves, &t, error);
    return rc ? rc : enqueue(b, t, serial, error);
}

static int claim(struct bucket *b, struct dsdn_error *error)
{
    if (!b->space->options.claims || has_writer(&b->settings)) return DSDN_OK;
    struct bucket_settings settings = b->settings;
    settings.writer = b->space->options.writer;
    return add(b, TRANSACTION_CLAIMS, &settings, NULL, NULL, 0, 0, NULL, error);
}

/* An upload may have begun in an earlier bucket of this name.  A public index would give away its key. */
static int check_ciphers(const struct bucket *b, const struct bucket_entry *e, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < e->extent_cnt && b->settings.enc == DSDN_FILE_PLAIN; i++)
        if (e->extents[i].enc != DSDN_FILE_PLAIN) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the private bucket of this upload has been deleted");
    return DSDN_OK;
}

int write_begin(struct bucket *b, bool adds, unsigned flags, struct dsdn_error *error)
{
    int rc = check_bucket(b, !(flags & TRANSACTION_AS_GUEST), error);
    if (!rc && adds) rc = check_room(b, 0, &b->settings, error);
    return rc || flags & TRANSACTION_UPKEEP ? rc : claim(b, error);
}

int write_changes(struct bucket *b, const struct bucket_change *changes, const uint8_t *roles, uint32_t cnt, unsigned flags, uint64_t *serial,
                  struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = check_ciphers(b, changes[i].entry, error);
    return rc ? rc : add(b, 0, &b->settings, changes, roles, cnt, flags, serial, error);
}

int bucket_write(struct bucket *b, const struct bucket_change *changes, uint32_t cnt, unsigned flags, uint64_t *serial, struct dsdn_error *error)
{
    bool adds = false;
    int rc = check_spool(b, error);
    if (rc) return rc;
    if (versions_concern(b, changes, cnt, flags)) return versions_write(b, changes, cnt, flags, serial, error);
    for (uint32_t i = 0; i < cnt; i++) adds |= changes[i].entry->kind != BUCKET_DELETED;
    rc = write_begin(b, adds, flags, error);
    return rc ? rc : write_changes(b, changes, NULL, cnt, flags, serial, error);
}

int bucket_take_over(struct bucket *b, const struct bucket_change *changes, uint32_t cnt, struct dsdn_error *error)
{
    int rc = write_begin(b, true, TRANSACTION_AS_GUEST, error);
    if (rc || (rc = tails_recover(b, error))) return rc;
    struct bucket_settings settings = b->settings;
    settings.reader_cnt = 0;
    settings.writer = b->space->options.writer;
    return add(b, BUCKET_SET_WRITER, &settings, changes, NULL, cnt, BUCKET_NO_RESCUE, NULL, error);
}

/* ---- settings ---- */

static int check_readers(const struct bucket *b, const struct bucket_settings *given, struct dsdn_error *error)
{
    if (b->settings.enc == DSDN_FILE_PLAIN) return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is public: anyone can read it", b->settings.name);
    uint32_t cnt = b->settings.reader_cnt;
    for (uint32_t i = 0; i < given->reader_cnt; i++) {
        if (!dsdn_key_valid(given->readers[i])) return dsdn_fail(error, DSDN_E_USAGE, "the reader's key is not a valid public key");
        cnt++;
        for (uint32_t j = 0; j < b->settings.reader_cnt; j++) cnt -= dsdn_equal32(given->readers[i], b->settings.readers[j]);
    }
    return cnt > BUCKET_READERS_MAX ? dsdn_fail(error, DSDN_E_TOO_LARGE, "a bucket can have at most %d readers", BUCKET_READERS_MAX) : DSDN_OK;
}

int bucket_configure(struct bucket *b, unsigned which, const struct bucket_settings *given, uint64_t *serial, struct dsdn_error *error)
{
    int rc = check_bucket(b, which != BUCKET_SET_WRITER, error);
    if (!rc && which & BUCKET_SET_DELETED) rc = lock_check_unlocked(b, error);
    if (!rc && which & BUCKET_SET_WRITER) rc = tails_recover(b, error);
    if (rc) return rc;
    struct bucket_settings settings = b->settings;
    settings.reader_cnt = 0;
    if (which & BUCKET_SET_ENC) {
        if ((given->enc == DSDN_FILE_PLAIN) != (settings.enc == DSDN_FILE_PLAIN))
            return dsdn_fail(error, DSDN_E_USAGE, "whether a bucket is public cannot be changed; copy its objects to a new one");
        settings.enc = given->enc;
    }
    if (which & BUCKET_SET_COPIES) settings.copies = given->copies;
    if (which & BUCKET_SET_KEEP) settings.keep_ms = given->keep_ms;
    if (which & BUCKET_SET_WRITER) settings.writer = given->writer;
    if (which & (BUCKET_ADD_READERS | BUCKET_REMOVE_READERS)) {
        if (given->reader_cnt > BUCKET_READERS_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a bucket can have at most %d readers", BUCKET_READERS_MAX);
        if (which & BUCKET_ADD_READERS && (rc = check_readers(b, given, error))) return rc;
        settings.reader_cnt = given->reader_cnt;
        memcpy(settings.readers, given->readers, sizeof settings.readers);
    }
    if ((rc = features_change(b->space, which, &given->features, &settings, error))) return rc;
    if (which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE | BUCKET_SET_TIER) && (rc = bucket_tier_check(&settings, error))) return rc;
    uint8_t copies = bucket_copies(&b->settings);
    rc = add(b, which, &settings, NULL, NULL, 0, 0, serial, error);
    if (!rc && copies != bucket_copies(&b->settings)) packs_new_container(b->space->packs, &b->id);
    return rc;
}

/* As a transaction of upkeep, it does not bring back a bucket that another writer deletes meanwhile. */
int bucket_convert(struct bucket *b, struct dsdn_error *error)
{
    return b->unpublished ? DSDN_OK : bucket_write(b, NULL, 0, BUCKET_KEEP_VERSION, NULL, error);
}

int bucket_drop_history(struct bucket *b, struct dsdn_error *error)
{
    int rc = check_spool(b, error);
    return rc ? rc : add(b, BUCKET_SET_DELETED, &b->settings, NULL, NULL, 0, BUCKET_FORGET, NULL, error);
}

int space_create(struct space *s, const struct bucket_settings *given, struct bucket **bucket, uint64_t *serial, struct dsdn_error *error)
{
    struct bucket_id id;
    if (!space_writes(s)) return dsdn_fail(error, DSDN_E_LOCKED, "the buckets are only open for reading");
    int rc = bucket_name_check(given->name, error);
    if (rc) return rc;
    bucket_id_of(s->options.key, given->name, &id);
    struct bucket *b = space_bucket(s, &id, NULL);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a bucket");
    if ((rc = check_spool(b, error))) return rc;
    if (!b->settings.deleted) return dsdn_fail(error, DSDN_E_EXISTS, "bucket %s exists already", given->name);
    if ((rc = check_room(b, 0, given, error))) return rc;

    struct bucket_settings settings = {.enc = given->enc, .copies = given->copies, .writer = s->options.writer};
    settings.keep_ms = history_initial_keep(b, given->keep_ms, b->settings.keep_ms);
    settings.created_ms = s->time_ms ? s->time_ms : space_log(s).time_ms;
    memcpy(settings.name, given->name, sizeof settings.name);
    if ((rc = features_start(s, &given->features, &settings, error))) return rc;
    if ((rc = add(b, TRANSACTION_CREATES | (s->options.claims ? TRANSACTION_CLAIMS : 0), &settings, NULL, NULL, 0, 0, serial, error))) return rc;
    packs_new_container(s->packs, &id);
    if (!bucket) return DSDN_OK;
    b->users++;
    *bucket = b;
    return DSDN_OK;
}

/* ---- durability ---- */

static int check_published(struct bucket *b, uint64_t serial, struct dsdn_error *error)
{
    const struct space *s = b->space;
    bool waits = b->first && b->first->header.serial <= serial;
    if (waits) {
        if (b->wanted < serial) b->wanted = serial;
        int rc = bucket_follow(b, error);
        if (rc) return rc;
        waits = b->unpublished && b->unpublished->header.serial <= serial;
        if (waits && (rc = space_check_protocol(s, error))) return rc;
        waits |= b->leftovers.cnt != 0;
    }
    if (!waits && (!serial || !owed_check(b, serial, error))) return DSDN_OK;
    if (s->trouble.code == DSDN_E_INCOMPLETE) return pass_on(&s->trouble, error);
    if (!waits) return DSDN_E_AGAIN;
    const struct dsdn_error *why = s->trouble.code ? &s->trouble : &b->waits;
    return dsdn_fail(error, DSDN_E_AGAIN, "%s", why->code ? why->message : "the commit is being written");
}

static int check_not_lost(const struct space *s, const struct bucket *bucket, uint64_t serial, struct dsdn_error *error)
{
    for (uint64_t i = 0; i < s->lost_cnt && i < SPACE_LOST_MAX; i++)
        if (s->lost[i] == serial) return dsdn_fail(error, DSDN_E_EXISTS, "another writer changed the bucket first");
    if (bucket && serial && serial <= s->lost_forgotten)
        return dsdn_fail(error, DSDN_E_IO, "so many writes lost against another writer that the result of this one is not known");
    return DSDN_OK;
}

/* The last copies can take an hour.  The head moves without them only if more than half are stored, which are at least two. */
static bool is_mostly_stored(const struct bucket *b, uint64_t serial)
{
    const struct packs *packs = b->space->packs;
    if (!b->owed_cnt || b->leftovers.cnt || (b->unpublished && b->unpublished->header.serial <= serial)) return false;
    for (const struct owed_pack *o = b->owed; o < b->owed + b->owed_cnt; o++)
        if (!packs_mostly_stored(packs, &b->id, o->id) && !packs_is_stored(packs, &b->id, o->id)) return false;
    return true;
}

int space_reached(struct space *s, struct bucket *bucket, uint64_t serial, enum bucket_level level, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (level == BUCKET_NODES && bucket && !bucket_follow(bucket, NULL) && is_mostly_stored(bucket, serial))
        return check_not_lost(s, bucket, serial, error);
    if (level == BUCKET_NODES) level = BUCKET_LOG;
    if (serial > s->journal.durable && s->journal.failure.code) return pass_on(&s->journal.failure, error);
    for (struct bucket *b = bucket ? bucket : s->buckets; level >= BUCKET_LOG && b; b = bucket ? NULL : b->next) {
        if (!bucket && bucket_is_set_aside(b)) continue;
        int found = check_published(b, serial, rc ? NULL : error); /* all of them become due */
        if (!rc) rc = found;
    }
    if (rc) return rc;
    if (serial > s->journal.durable) return dsdn_fail(error, DSDN_E_AGAIN, "the spool is being synced");
    if (level == BUCKET_SEALED && (rc = seal_reached(s, bucket, serial, error))) return rc;
    return level >= BUCKET_LOG ? check_not_lost(s, bucket, serial, error) : DSDN_OK;
}

uint64_t space_serial(const struct space *s)
{
    return s->serial - s->volume_serials;
}
