#include "services/host/fallback.h"

#include "net/clock.h"
#include "sinks/fallback/admit.h"
#include "statemachine/system.h"

#include <stdlib.h>

enum {
    ASK_MS = 10000,      /* for an answer, and a second more for each 64 KiB that are sent */
    LOOK_MS = 30000,     /* how often members are asked while the primary works ... */
    LOOK_AWAY_MS = 250,  /* ... and while it is away */
    GIVE_UP_MS = 60000,  /* so long a batch may take to be certified; then others have their turn */
    YIELD_MS = 3000,     /* so long an old one, when a new one is offered */
    FAILED_MS = 300000,  /* so long a layer that failed counts as away, unless one succeeds */
    RESUME_MS = 500      /* of one turn, for the own batches */
};

static struct dsdn_store *store_of(const struct fallback *f)
{
    return dsdn_follow_store(f->follow);
}

static bool earlier(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    const struct fallback *f = self;
    return f->shelf && !dsdn_shelf_blob(f->shelf, store_of(f), sequence, out, NULL);
}

int fallback_open(struct fallback *f, const char *layers, const uint8_t *genesis, struct dsdn_follow *follow,
                  struct dsdn_shelf *shelf, struct dsdn_error *error)
{
    char name[4096];
    *f = (struct fallback){.genesis = genesis, .follow = follow, .shelf = shelf};
    while (layers && *(layers += strspn(layers, " "))) {
        struct fallback_layer *l = &f->layers[f->cnt];
        size_t len = strcspn(layers, " ");
        if (f->cnt == 2 || len >= sizeof name)
            return dsdn_fail(error, DSDN_E_USAGE, "there is one quorum and one emergency store");
        memcpy(name, layers, len);
        name[len] = 0;
        layers += len;
        int rc = layer_open(name, &l->sockets, error);
        if (rc) return rc;
        f->cnt++;
        if (f->cnt == 2 && layer_is_quorum(f->layers[0].sockets) == layer_is_quorum(l->sockets))
            return dsdn_fail(error, DSDN_E_USAGE, "there is one quorum and one emergency store");
        struct dsdn_certify_options certify = {
            .genesis = genesis, .members = layer_members(l->sockets), .earlier = earlier, .self = f};
        l->certify = dsdn_certify_new(&certify);
        if (!l->certify) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a layer");
    }
    return DSDN_OK;
}

void fallback_close(struct fallback *f)
{
    for (uint32_t i = 0; i < f->cnt; i++) {
        layer_close(f->layers[i].sockets);
        dsdn_certify_free(f->layers[i].certify);
    }
    dsdn_buffer_free(&f->blob);
    *f = (struct fallback){.cnt = 0};
}

/* ---- after a restart ---- */

int fallback_resume(struct fallback *f, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    struct dsdn_store_info info;
    uint64_t begun = clock_ticks();
    for (;;) {
        dsdn_follow_status(f->follow, &log);
        dsdn_store_info(store_of(f), &info);
        f->resuming = f->shelf && log.next < info.next_sequence && f->blocked != log.next + 1 &&
                      dsdn_shelf_any(f->shelf, log.next);
        if (!f->resuming || clock_ticks() - begun > RESUME_MS) return DSDN_OK;
        struct dsdn_place place = {.source = DSDN_FOLLOW_QUORUM, .height = log.next};
        f->blocked = log.next + 1; /* unless the head moves now */
        int rc = dsdn_shelf_blob(f->shelf, store_of(f), log.next, &f->blob, error);
        if (rc == DSDN_E_NOT_FOUND) continue; /* the certificate is that of another batch */
        if (!rc) rc = dsdn_follow_blob(f->follow, &place, f->blob.bytes, f->blob.len, NULL, error);
        if (rc) return rc;
    }
}

/* ---- what comes in ---- */

/* No honest member has such a batch. */
static bool is_false(enum dsdn_verdict verdict)
{
    return verdict == DSDN_BLOB_GARBAGE || verdict == DSDN_BLOB_WRONG_GENESIS || verdict == DSDN_BLOB_BAD_SIGNATURE ||
           verdict == DSDN_BLOB_BODY_MISMATCH || verdict == DSDN_BLOB_INVALID;
}

/* A batch and its certificate go to the follower as one blob.  The certificate is kept when it is good: the follower says
 * so, unless it has the batch already; `own`: its signatures were checked here. */
static int take(struct fallback *f, const struct fallback_layer *l, struct dsdn_view certificate, struct dsdn_view batch,
                bool own, struct dsdn_error *error)
{
    struct dsdn_header header;
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_verdict verdict;
    uint8_t hash[32];
    if (dsdn_header_decode(batch.bytes, batch.len, &header, NULL)) return DSDN_OK;
    f->blob.len = 0;
    int rc = dsdn_buffer_add(&f->blob, (const uint8_t *)"DSDC", 4, error);
    if (!rc) rc = dsdn_buffer_add(&f->blob, certificate.bytes, certificate.len, error);
    if (!rc) rc = dsdn_buffer_add(&f->blob, batch.bytes, batch.len, error);
    if (rc) return rc;
    struct dsdn_place place = {.source = layer_is_quorum(l->sockets) ? DSDN_FOLLOW_QUORUM : DSDN_FOLLOW_EMERGENCY,
                               .height = header.sequence};
    rc = dsdn_follow_blob(f->follow, &place, f->blob.bytes, f->blob.len, &verdict, &why);
    if (rc) {
        if (error) *error = why;
        return rc;
    }
    f->read++;
    if (!own && is_false(verdict)) dsdn_certify_blame(l->certify, why.code ? why.message : dsdn_verdict_text(verdict));
    if (!f->shelf || (verdict != DSDN_BLOB_ACCEPTED && !(own && verdict == DSDN_BLOB_DUPLICATE))) return DSDN_OK;
    dsdn_batch_hash(batch.bytes, hash);
    return dsdn_shelf_put(f->shelf, header.sequence, hash, certificate, error);
}

/* The log's threshold is a minimum: a certificate with more signatures is valid for every follower. */
static uint8_t percent_of(const struct fallback *f, const struct dsdn_signer_set *set)
{
    return set->kind == DSDN_SET_QUORUM && f->percent_min > set->percent ? f->percent_min : set->percent;
}

uint8_t fallback_quorum_percent(const struct fallback *f)
{
    struct dsdn_signer_set set;
    uint32_t id;
    return dsdn_follow_signers(f->follow, DSDN_SET_QUORUM, &id, &set) ? percent_of(f, &set) : f->percent_min;
}

static int begin(struct fallback *f, struct fallback_layer *l, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_signer_set set;
    struct dsdn_batch batch;
    uint32_t id;
    enum dsdn_signer_set_kind kind = layer_is_quorum(l->sockets) ? DSDN_SET_QUORUM : DSDN_SET_EMERGENCY;
    if (dsdn_batch_decode(bytes.bytes, bytes.len, &batch, NULL) ||
        !dsdn_follow_signers_of(f->follow, batch.header.sequence, kind, &id, &set))
        return DSDN_OK;
    l->begun_ms = clock_ticks();
    l->offered = false;
    set.percent = percent_of(f, &set);
    return dsdn_certify_begin(l->certify, &batch, id, &set, error);
}

/* Members may lie.  What one of them has is brought before the others only when the authority signed it as the next batch. */
static bool is_next(const struct fallback *f, struct dsdn_view bytes)
{
    const struct dsdn_engine *engine = dsdn_follow_engine(f->follow);
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    struct dsdn_batch batch;
    return !dsdn_batch_decode(bytes.bytes, bytes.len, &batch, NULL) && batch.header.sequence == head->sequence &&
           dsdn_equal32(batch.header.prev, head->batch_hash) && !dsdn_zero32(batch.header.publisher) &&
           !dsdn_admit_batch(engine, &batch, NULL);
}

/* A layer that is needed once a year is looked at all the time: has it the same log? */
static void compare(struct fallback *f, const struct dsdn_header *theirs, struct dsdn_view batch)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_store_info info;
    dsdn_store_info(store_of(f), &info);
    if (theirs->sequence >= info.first_sequence && theirs->sequence < info.durable_next &&
        !dsdn_store_read(store_of(f), theirs->sequence, &buffer, &record, NULL)) {
        f->compared++;
        bool differs = memcmp(record.batch, batch.bytes, DSDN_HEADER_LEN) != 0;
        if (differs && (!f->differ || theirs->sequence < f->differ_at)) f->differ_at = theirs->sequence;
        f->differ += differs;
    }
    dsdn_buffer_free(&buffer);
}

/* Of what a member sent only the next batches are of use.  One without a certificate is on the primary; while that is
 * away it gets one. */
static int take_all(struct fallback *f, struct fallback_layer *l, struct dsdn_view items, bool away,
                    struct dsdn_error *error)
{
    struct dsdn_view certificate, batch;
    struct dsdn_follow_status log;
    struct dsdn_header header;
    int rc = DSDN_OK;
    dsdn_follow_status(f->follow, &log);
    while (!rc && dsdn_batches_next(&items, &certificate, &batch)) {
        if (dsdn_header_decode(batch.bytes, batch.len, &header, NULL)) return DSDN_OK;
        if (header.sequence < log.next) {
            compare(f, &header, batch);
        } else if (certificate.len) {
            rc = take(f, l, certificate, batch, false, error);
        } else {
            return away && !dsdn_certify_batch(l->certify).len && is_next(f, batch) ? begin(f, l, batch, error) : DSDN_OK;
        }
    }
    return rc;
}

/* ---- what is to be certified ---- */

/* A batch of the own log: the next one, after a restart; or one that a member lacks. */
static int begin_logged(struct fallback *f, struct fallback_layer *l, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_store_info info;
    int rc = dsdn_store_sync(store_of(f), error);
    dsdn_store_info(store_of(f), &info);
    if (rc || sequence < info.first_sequence || sequence >= info.next_sequence) return rc;
    rc = dsdn_store_read(store_of(f), sequence, &buffer, &record, error);
    if (!rc) rc = begin(f, l, (struct dsdn_view){record.batch, record.len}, error);
    dsdn_buffer_free(&buffer);
    return rc;
}

static int finish(struct fallback *f, struct fallback_layer *l, struct dsdn_error *error)
{
    static uint8_t certificate[DSDN_CERTIFICATE_MAX]; /* 64 KiB; there is one loop */
    size_t len;
    if (!dsdn_certify_done(l->certify, certificate, &len)) return DSDN_OK;
    int rc = take(f, l, (struct dsdn_view){certificate, len}, dsdn_certify_batch(l->certify), true, error);
    f->certified++;
    l->failed_ms = l->wanted_ms = 0;
    dsdn_certify_end(l->certify);
    return rc;
}

/* Members that answer may yet refuse, or have signed another batch: nobody waits for them for ever. */
static void give_up(struct fallback_layer *l)
{
    uint64_t now = clock_ticks();
    bool failed = l->wanted_ms && now - l->wanted_ms >= GIVE_UP_MS;
    if (failed) l->failed_ms = now, l->wanted_ms = 0;
    if (failed || (dsdn_certify_batch(l->certify).len && now - l->begun_ms >= GIVE_UP_MS)) dsdn_certify_end(l->certify);
}

/* A batch that was offered waits for members that lack others before it: those come first then. */
static bool may_wait(const struct fallback_layer *l)
{
    return l->offered && clock_ticks() - l->begun_ms >= YIELD_MS;
}

static void exchange(struct fallback_layer *l)
{
    struct dsdn_certify_out out;
    struct dsdn_view frame;
    uint32_t member;
    const char *why;
    uint64_t now = clock_ticks();
    while (layer_next(l->sockets, &member, &frame, &why))
        if (why)
            dsdn_certify_lost(l->certify, member, why, now);
        else
            dsdn_certify_take(l->certify, member, frame.bytes, frame.len, now);
    while (dsdn_certify_next(l->certify, now, &out)) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        if (layer_ask(l->sockets, out.member, out.head, out.body, ASK_MS + (uint32_t)(out.body.len / 64), &error))
            dsdn_certify_lost(l->certify, out.member, error.message, now);
    }
}

/* What the primary lacks comes there by its certificate.  A batch that had to wait here for an earlier one was applied without
 * anybody keeping its own: it gets another.  UINT64_MAX: all have one. */
static uint64_t uncertified(const struct fallback *f, const struct dsdn_follow_status *log)
{
    uint64_t at = f->shelf ? log->included : log->next;
    while (at < log->next && dsdn_shelf_any(f->shelf, at)) at++;
    return at < log->next ? at : UINT64_MAX;
}

static int turn(struct fallback *f, struct fallback_layer *l, bool away, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    struct dsdn_store_info info;
    struct dsdn_view items;
    dsdn_follow_status(f->follow, &log);
    dsdn_certify_have(l->certify, log.next, away && f->shelf, away ? LOOK_AWAY_MS : LOOK_MS);
    exchange(l);
    int rc = dsdn_certify_read(l->certify, &items) ? take_all(f, l, items, away, error) : DSDN_OK;
    if (!rc) rc = finish(f, l, error);
    if (clock_ticks() - l->offered_ms > YIELD_MS) l->wanted_ms = 0;
    give_up(l);
    bool busy = dsdn_certify_batch(l->certify).len != 0;
    if (rc || !away || (busy && !may_wait(l))) return rc;
    dsdn_follow_status(f->follow, &log);
    dsdn_store_info(store_of(f), &info);
    if (log.next < info.next_sequence) return begin_logged(f, l, log.next, error);
    uint64_t lacks = uncertified(f, &log);
    if (lacks == UINT64_MAX) lacks = dsdn_certify_lacks(l->certify, log.settled);
    return lacks != UINT64_MAX ? begin_logged(f, l, lacks, error) : DSDN_OK;
}

int fallback_turn(struct fallback *f, bool away, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < f->cnt; i++) rc = turn(f, &f->layers[i], away, error);
    return rc;
}

/* ---- for the authority ---- */

static struct fallback_layer *find(const struct fallback *f, bool quorum)
{
    for (uint32_t i = 0; i < f->cnt; i++)
        if (layer_is_quorum(f->layers[i].sockets) == quorum) return (struct fallback_layer *)(uintptr_t)&f->layers[i];
    return NULL;
}

static bool is_certifying(const struct fallback_layer *l, struct dsdn_view batch)
{
    struct dsdn_view busy = dsdn_certify_batch(l->certify);
    return busy.len && busy.len == batch.len && memcmp(busy.bytes, batch.bytes, DSDN_HEADER_LEN) == 0;
}

void fallback_recall(struct fallback *f, struct dsdn_view batch)
{
    for (uint32_t i = 0; i < f->cnt; i++) {
        struct fallback_layer *l = &f->layers[i];
        if (l->offered && !is_certifying(l, batch)) dsdn_certify_end(l->certify);
    }
}

int fallback_offer(struct fallback *f, bool quorum, struct dsdn_view batch, struct dsdn_error *error)
{
    struct fallback_layer *l = find(f, quorum);
    if (!l || !batch.len) return DSDN_OK;
    l->offered_ms = clock_ticks();
    if (!l->wanted_ms) l->wanted_ms = l->offered_ms;
    if (dsdn_certify_batch(l->certify).len &&
        (l->offered ? is_certifying(l, batch) : clock_ticks() - l->begun_ms < YIELD_MS))
        return DSDN_OK;
    int rc = begin(f, l, batch, error);
    l->offered = true;
    return rc;
}

void fallback_petition(struct fallback *f, struct dsdn_petition *petition)
{
    struct fallback_layer *l = find(f, true);
    if (l) dsdn_certify_petition(l->certify, petition);
}

uint32_t fallback_members(const struct fallback *f, uint8_t (*keys)[32], uint32_t cnt)
{
    const struct fallback_layer *l = find(f, true);
    struct dsdn_signer_set set;
    uint32_t id, found = 0;
    if (!l || !dsdn_follow_signers(f->follow, DSDN_SET_QUORUM, &id, &set)) return 0;
    for (uint32_t i = 0; i < set.count; i++)
        for (uint32_t k = 0; k < layer_members(l->sockets) && found < cnt; k++) {
            const struct dsdn_certify_member *m = dsdn_certify_member(l->certify, k);
            if (!m->heard_ms || m->lost || clock_ticks() - m->heard_ms > 2 * LOOK_MS || !dsdn_equal32(m->key, set.members + 32 * (size_t)i))
                continue;
            memcpy(keys[found++], m->key, 32);
            break;
        }
    return found;
}

bool fallback_works(const struct fallback *f, bool quorum)
{
    const struct fallback_layer *l = find(f, quorum);
    struct dsdn_signer_set set;
    uint32_t id;
    if (!l || !dsdn_follow_signers(f->follow, quorum ? DSDN_SET_QUORUM : DSDN_SET_EMERGENCY, &id, &set)) return false;
    if (l->failed_ms && clock_ticks() - l->failed_ms < FAILED_MS) return false;
    return dsdn_certify_present(l->certify, clock_ticks()) >= dsdn_quorum_needed(set.count, percent_of(f, &set));
}

bool fallback_current(const struct fallback *f)
{
    uint64_t newest = 0, now = clock_ticks();
    struct dsdn_follow_status log;
    bool heard = false;
    for (uint32_t i = 0; i < f->cnt; i++)
        for (uint32_t k = 0; k < layer_members(f->layers[i].sockets); k++) {
            const struct dsdn_certify_member *m = dsdn_certify_member(f->layers[i].certify, k);
            if (!m->heard_ms || now - m->heard_ms > 2 * LOOK_MS || m->vain) continue;
            heard = true;
            if (m->next > newest) newest = m->next;
        }
    if (!heard) return false;
    dsdn_follow_status(f->follow, &log);
    return log.next >= newest;
}

void fallback_write(const struct fallback *f, struct dsdn_text *t)
{
    uint64_t now = clock_ticks();
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < f->cnt; i++) {
        const struct fallback_layer *l = &f->layers[i];
        bool quorum = layer_is_quorum(l->sockets);
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "layer", quorum ? "quorum" : "emergency");
        dsdn_text_key(t, "works");
        dsdn_text_bool(t, fallback_works(f, quorum));
        dsdn_text_key(t, "members");
        dsdn_text_open(t, '[');
        for (uint32_t k = 0; k < layer_members(l->sockets); k++) {
            const struct dsdn_certify_member *m = dsdn_certify_member(l->certify, k);
            dsdn_text_open(t, '{');
            dsdn_text_member_string(t, "address", layer_member(l->sockets, k));
            dsdn_text_key(t, "key");
            if (m->heard_ms)
                dsdn_text_hex(t, m->key, 32);
            else
                dsdn_text_null(t);
            dsdn_text_member_u64(t, "next", m->next);
            dsdn_text_member_u64(t, "height", m->height);
            dsdn_text_member_u64(t, "heard_ms_ago", m->heard_ms ? now - m->heard_ms : 0);
            dsdn_text_member_u64(t, "took_ms", m->took_ms);
            dsdn_text_member_u64(t, "false_answers", m->lies);
            dsdn_text_key(t, "trouble");
            if (m->trouble.code)
                dsdn_text_string(t, m->trouble.message);
            else
                dsdn_text_null(t);
            dsdn_text_close(t, '}');
        }
        dsdn_text_close(t, ']');
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}
