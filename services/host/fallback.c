#include "services/host/fallback.h"

#include "net/clock.h"
#include "services/host/companion.h"
#include "sinks/fallback/admit.h"
#include "sinks/fallback/petition.h"
#include "sinks/publish/genuine.h"
#include "statemachine/system.h"

enum { RESUME_MS = 500 /* of one turn, for the own batches */ };

static struct dsdn_store *store_of(const struct fallback *f)
{
    return dsdn_follow_store(f->follow);
}

/* ---- after a restart ---- */

int fallback_resume(struct fallback *f, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    struct dsdn_store_info info;
    f->resuming = false;
    if (!f->shelf) return DSDN_OK;
    for (uint64_t begun = clock_ticks();;) {
        dsdn_follow_status(f->follow, &log);
        dsdn_store_info(store_of(f), &info);
        f->resuming = log.next < info.next_sequence && f->blocked != log.next + 1 && dsdn_shelf_any(f->shelf, log.next);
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

/* The certificate is kept when it is good: the follower says so, unless it has the batch already, or its signatures were
 * checked here. */
static int take(struct fallback *f, struct dsdn_da *layer, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_verdict verdict;
    bool own = dsdn_fallback_is_own(layer);
    struct dsdn_place place = {.source = layer->kind == DSDN_DA_QUORUM ? DSDN_FOLLOW_QUORUM : DSDN_FOLLOW_EMERGENCY,
                               .height = h->height - 1};
    f->certified += own;
    int rc = dsdn_follow_blob(f->follow, &place, h->blobs->bytes, h->blobs->len, &verdict, &why);
    if (rc) {
        if (error) *error = why;
        return rc;
    }
    f->read++;
    if (is_false(verdict)) dsdn_fallback_blame(layer, why.code ? why.message : dsdn_verdict_text(verdict));
    if (!f->shelf || (verdict != DSDN_BLOB_ACCEPTED && !(own && verdict == DSDN_BLOB_DUPLICATE))) return DSDN_OK;
    return dsdn_shelf_put(f->shelf, place.height, h->hash, h->proof, error);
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
static void compare(struct fallback *f, uint64_t sequence, struct dsdn_view batch)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_store_info info;
    dsdn_store_info(store_of(f), &info);
    if (sequence >= info.first_sequence && sequence < info.durable_next &&
        !dsdn_store_read(store_of(f), sequence, &buffer, &record, NULL)) {
        f->compared++;
        bool differs = memcmp(record.batch, batch.bytes, DSDN_HEADER_LEN) != 0;
        if (differs && (!f->differ || sequence < f->differ_at)) f->differ_at = sequence;
        f->differ += differs;
    }
    dsdn_buffer_free(&buffer);
}

/* Of what a member sent only the next batches are of use.  One without a certificate is on the primary; while that is
 * away it gets one. */
static int on_batch(void *self, enum dsdn_da_kind kind, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    struct fallback *f = self;
    struct dsdn_da *layer = f->router->layers[kind];
    struct dsdn_view batch = dsdn_fallback_batch(h);
    if (h->height <= f->next && !dsdn_fallback_is_own(layer)) {
        compare(f, h->height - 1, batch);
        return DSDN_OK;
    }
    if (h->proof.len) return take(f, layer, h, error);
    bool wanted = f->away && !dsdn_router_is_busy(f->router, kind) && is_next(f, batch);
    return wanted ? dsdn_router_repair(f->router, kind, batch, error) : DSDN_OK;
}

/* ---- what is to be certified ---- */

/* A batch of the own log: the next one, after a restart; or one that a member lacks. */
static int begin_logged(struct fallback *f, enum dsdn_da_kind kind, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_store_info info;
    int rc = dsdn_store_sync(store_of(f), error);
    dsdn_store_info(store_of(f), &info);
    if (rc || sequence < info.first_sequence || sequence >= info.next_sequence) return rc;
    rc = dsdn_store_read(store_of(f), sequence, &buffer, &record, error);
    if (!rc) rc = dsdn_router_repair(f->router, kind, (struct dsdn_view){record.batch, record.len}, error);
    dsdn_buffer_free(&buffer);
    return rc;
}

/* What the primary lacks comes there by its certificate.  A batch that had to wait here for an earlier one was applied without
 * anybody keeping its own: it gets another.  UINT64_MAX: all have one. */
static uint64_t uncertified(const struct fallback *f, const struct dsdn_follow_status *log)
{
    uint64_t at = f->shelf ? log->included : log->next;
    while (at < log->next && dsdn_shelf_any(f->shelf, at)) at++;
    return at < log->next ? at : UINT64_MAX;
}

static int turn(struct fallback *f, enum dsdn_da_kind kind, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    struct dsdn_store_info info;
    if (!f->router->layers[kind]) return DSDN_OK;
    dsdn_follow_status(f->follow, &log);
    f->next = log.next;
    int rc = dsdn_router_read(f->router, kind, log.next, on_batch, f, error);
    if (rc || !f->away || !dsdn_router_may_repair(f->router, kind)) return rc;
    dsdn_follow_status(f->follow, &log);
    dsdn_store_info(store_of(f), &info);
    if (log.next < info.next_sequence) return begin_logged(f, kind, log.next, error);
    uint64_t lacks = uncertified(f, &log);
    if (lacks == UINT64_MAX) lacks = dsdn_fallback_lacks(f->router->layers[kind], log.settled);
    return lacks != UINT64_MAX ? begin_logged(f, kind, lacks, error) : DSDN_OK;
}

int fallback_turn(struct fallback *f, bool away, struct dsdn_error *error)
{
    if (!f->cnt) return DSDN_OK;
    f->away = away;
    dsdn_router_activate(f->router, away, away && f->shelf);
    int rc = turn(f, DSDN_DA_QUORUM, error);
    return rc ? rc : turn(f, DSDN_DA_EMERGENCY, error);
}

/* ---- peers ---- */

/* Zero if that batch is not applied, or no longer stored. */
static int hash_of(struct fallback *f, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(f->follow)));
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    memset(hash, 0, 32);
    if (sequence + 1 == head->sequence) memcpy(hash, head->batch_hash, 32);
    if (sequence + 1 >= head->sequence) return DSDN_OK;
    int rc = dsdn_store_sync(store_of(f), error);
    if (!rc && !dsdn_store_read(store_of(f), sequence, &buffer, &record, NULL)) dsdn_batch_hash(record.batch, hash);
    dsdn_buffer_free(&buffer);
    return rc;
}

/* The follower does not check a copy of a batch that it knows, and its verdicts also depend on its state, so neither is a basis for
 * passing a certificate on or for a ban.  The parent determines the signers. */
int fallback_take_relayed(struct fallback *f, uint64_t sequence, struct dsdn_view blob, enum certified_verdict *verdict, const char **why,
                          struct dsdn_error *error)
{
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    struct dsdn_follow_status log;
    struct dsdn_error said = DSDN_ERROR_INIT;
    uint8_t parent[32], before[32], after[32];
    *verdict = CERTIFIED_FALSE;
    *why = "its certified batch is malformed, forged, or not the one that was asked for";
    if (dsdn_certified_decode(blob.bytes, blob.len, &certificate, &batch, NULL) || batch.header.sequence != sequence ||
        !dsdn_equal32(batch.header.genesis, f->genesis) || dsdn_genuine_batch(&batch, NULL))
        return DSDN_OK;
    *verdict = CERTIFIED_SPARE;
    dsdn_follow_status(f->follow, &log);
    if (sequence < log.settled) return DSDN_OK;
    memcpy(parent, f->genesis, 32);
    int rc = sequence ? hash_of(f, sequence - 1, parent, error) : DSDN_OK;
    if (!rc) rc = hash_of(f, sequence, before, error);
    if (rc) return rc;
    bool fits = !dsdn_zero32(parent) && dsdn_equal32(parent, batch.header.prev);
    *why = "the certificate of its batch is not valid";
    if (fits && !dsdn_genuine_certificate(f->follow, &certificate, &batch)) *verdict = CERTIFIED_FALSE;
    if (*verdict == CERTIFIED_FALSE) return DSDN_OK;
    struct dsdn_place place = {.source = certificate.set_id == DSDN_EMERGENCY_SET ? DSDN_FOLLOW_EMERGENCY : DSDN_FOLLOW_QUORUM,
                               .height = sequence};
    rc = dsdn_follow_blob(f->follow, &place, blob.bytes, blob.len, NULL, &said);
    if (rc && error) *error = said;
    if (!rc) rc = hash_of(f, sequence, after, error);
    if (!fits) *verdict = CERTIFIED_UNFIT;
    if (rc || !fits || !dsdn_equal32(after, batch.hash)) return rc;
    if (!dsdn_equal32(before, after) || (f->shelf && !dsdn_shelf_find(f->shelf, sequence, after).len)) *verdict = CERTIFIED_NEW;
    f->read += *verdict == CERTIFIED_NEW;
    return f->shelf ? dsdn_shelf_put(f->shelf, sequence, after, (struct dsdn_view){blob.bytes + 4, certificate.len}, error) : DSDN_OK;
}

int fallback_describe(struct fallback *f, struct certified_log *log, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    dsdn_follow_status(f->follow, &status);
    uint64_t lacks = uncertified(f, &status);
    struct certified_run run = {.next = f->shelf ? status.next : 0};
    while (run.next > status.included && !dsdn_shelf_any(f->shelf, run.next - 1)) run.next--;
    if (run.next <= status.included) run.next = 0;
    for (run.from = run.next; run.from > status.settled && dsdn_shelf_any(f->shelf, run.from - 1);) run.from--;
    int rc = run.next ? hash_of(f, run.next - 1, run.hash, error) : DSDN_OK;
    if (!rc && run.next && !dsdn_equal32(run.hash, log->run.hash)) rc = dsdn_store_sync(store_of(f), error); /* so that it can be read */
    *log = (struct certified_log){run, status.settled, status.next, lacks == UINT64_MAX ? status.next : lacks};
    return rc;
}

/* ---- the log, as the layers see it ---- */

/* The log's threshold is a minimum: a certificate with more signatures is valid for every follower. */
static bool signers(void *self, enum dsdn_da_kind kind, uint64_t sequence, uint32_t *id, struct dsdn_signer_set *set)
{
    const struct fallback *f = self;
    enum dsdn_signer_set_kind of = kind == DSDN_DA_QUORUM ? DSDN_SET_QUORUM : DSDN_SET_EMERGENCY;
    bool found = sequence == DSDN_FALLBACK_NEXT ? dsdn_follow_signers(f->follow, of, id, set)
                                                : dsdn_follow_signers_of(f->follow, sequence, of, id, set);
    if (found && set->kind == DSDN_SET_QUORUM && f->percent_min > set->percent) set->percent = f->percent_min;
    return found;
}

static bool earlier(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    const struct fallback *f = self;
    return f->shelf && !dsdn_shelf_blob(f->shelf, store_of(f), sequence, out, NULL);
}

static int open_layers(struct fallback *f, const char *layers, struct dsdn_error *error)
{
    struct dsdn_router *router = f->router;
    struct dsdn_fallback_log log = {.genesis = f->genesis, .signers = signers, .earlier = earlier, .other = on_batch, .self = f};
    int rc = dsdn_router_open_fallback(router, layers, &log, error);
    if (rc) dsdn_router_close_fallback(router);
    f->cnt = (uint32_t)(router->layers[DSDN_DA_QUORUM] != NULL) + (router->layers[DSDN_DA_EMERGENCY] != NULL);
    return rc;
}

int fallback_open(struct fallback *f, struct dsdn_router *router, const char *layers, const uint8_t *genesis,
                  struct dsdn_follow *follow, struct dsdn_shelf *shelf, struct dsdn_error *error)
{
    *f = (struct fallback){.router = router, .genesis = genesis, .follow = follow, .shelf = shelf};
    return open_layers(f, layers, error);
}

int fallback_replace_layers(struct fallback *f, const char *layers, struct dsdn_error *error)
{
    dsdn_router_close_fallback(f->router);
    return open_layers(f, layers, error);
}

void fallback_close(struct fallback *f)
{
    if (f->router) dsdn_router_close_fallback(f->router);
    dsdn_buffer_free(&f->blob);
    *f = (struct fallback){.cnt = 0};
}

/* ---- for the authority ---- */

struct dsdn_da *fallback_quorum(const struct fallback *f)
{
    return f->cnt ? f->router->layers[DSDN_DA_QUORUM] : NULL;
}

void fallback_recall(struct fallback *f, struct dsdn_view batch)
{
    if (f->cnt) dsdn_router_withdraw_others(f->router, batch);
}

int fallback_offer(struct fallback *f, bool quorum, struct dsdn_view batch, struct dsdn_error *error)
{
    return f->cnt ? dsdn_router_offer(f->router, quorum ? DSDN_DA_QUORUM : DSDN_DA_EMERGENCY, batch, error) : DSDN_OK;
}

void fallback_petition(struct fallback *f, struct dsdn_petition *petition)
{
    struct dsdn_da *quorum = fallback_quorum(f);
    if (!quorum) return;
    dsdn_fallback_petition(quorum, petition ? &(struct dsdn_certify_petition)DSDN_PETITION_CALLBACKS(petition) : NULL);
}

uint32_t fallback_members(const struct fallback *f, uint8_t (*keys)[32], uint32_t cnt)
{
    const struct dsdn_da *quorum = fallback_quorum(f);
    struct dsdn_signer_set set;
    uint32_t id, found = 0;
    if (!quorum || !dsdn_follow_signers(f->follow, DSDN_SET_QUORUM, &id, &set)) return 0;
    for (size_t i = 0; i < set.count && found < cnt; i++)
        if (dsdn_fallback_is_up(quorum, set.members + 32 * i)) memcpy(keys[found++], set.members + 32 * i, 32);
    return found;
}

uint8_t fallback_quorum_percent(const struct fallback *f)
{
    struct dsdn_signer_set set;
    uint32_t id;
    bool higher = dsdn_follow_signers(f->follow, DSDN_SET_QUORUM, &id, &set) && set.percent > f->percent_min;
    return higher ? set.percent : f->percent_min;
}

bool fallback_works(const struct fallback *f, bool quorum)
{
    return f->cnt && dsdn_router_works(f->router, quorum ? DSDN_DA_QUORUM : DSDN_DA_EMERGENCY);
}

bool fallback_current(const struct fallback *f)
{
    struct dsdn_follow_status log;
    if (!f->cnt || f->peers_current) return f->peers_current;
    dsdn_follow_status(f->follow, &log);
    return dsdn_router_is_current(f->router, log.next);
}

void fallback_write(const struct fallback *f, struct dsdn_text *t)
{
    static const struct dsdn_router none;
    dsdn_router_write(f->cnt ? f->router : &none, t);
}
