#include "sinks/publish/publisher_private.h"

#include "roles/gas/queries.h"
#include "sinks/publish/open_batch_private.h"
#include "sinks/publish/pool_ledger.h"
#include "sinks/publish/volume.h"
#include "statemachine/checkpoint.h"
#include "statemachine/clock.h"
#include "statemachine/engine/pause.h"

#include <stdlib.h>

/* The follower is at the head when it lacks at most so many heights: blocks go on coming while it reads. */
#define CAUGHT_UP 2u

static const char *const state_names[] = {
#define X(name, text) #name,
    DSDN_PUBLISHER_STATE_LIST(X)
#undef X
};
static const char *const state_texts[] = {
#define X(name, text) text,
    DSDN_PUBLISHER_STATE_LIST(X)
#undef X
};

const char *dsdn_publisher_state_name(enum dsdn_publisher_state state)
{
    return state <= DSDN_PUBLISHER_HALTED ? state_names[state] : "UNKNOWN";
}

const char *dsdn_publisher_state_text(enum dsdn_publisher_state state)
{
    return state <= DSDN_PUBLISHER_HALTED ? state_texts[state] : "";
}

int dsdn_publisher_new(const struct dsdn_publisher_options *options, struct dsdn_publisher **out,
                       struct dsdn_error *error)
{
    struct dsdn_publisher *p = calloc(1, sizeof *p);
    *out = NULL;
    if (p) p->builder = dsdn_batch_builder_new();
    if (!p || !p->builder) {
        free(p);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the publisher");
    }
    p->options = *options;
    p->fresh_lock = options->fresh_lock;
    p->waiting_ms = UINT64_MAX;
    p->state = DSDN_PUBLISHER_CATCHING_UP;
    dsdn_pool_set_unsure(options->pool, !options->group && dsdn_signer_end(options->signer) > dsdn_signer_floor(options->signer));
    *out = p;
    return DSDN_OK;
}

void dsdn_publisher_set_ledger(struct dsdn_publisher *p, const struct dsdn_ledger_hooks *hooks)
{
    p->ledger = hooks;
}

void dsdn_publisher_free(struct dsdn_publisher *p)
{
    if (!p) return;
    dsdn_engine_free(p->ahead);
    open_batch_free(p->open);
    dsdn_batch_builder_free(p->builder);
    dsdn_batch_builder_free(p->spare);
    dsdn_prepared_free(&p->prepared);
    dsdn_direct_selection_free(&p->selection);
    dsdn_buffer_free(&p->proposal);
    dsdn_buffer_free(&p->signed_batch);
    free(p);
}

/* ---- the copy of the state ---- */

void publisher_flight_add(struct dsdn_publisher *p, const struct dsdn_header *header, const uint8_t hash[32],
                          size_t len)
{
    struct flight *flight = &p->flight[p->flight_cnt++];
    *flight = (struct flight){
        .sequence = header->sequence, .origin_height = header->origin.height, .made_ms = header->time_ms, .len = len};
    memcpy(flight->hash, hash, 32);
    p->flight_bytes += len;
    if (p->open) open_batch_note_keys(p, false);
}

static void tell(const struct dsdn_publisher *p, const struct dsdn_prepared *batch,
                 enum dsdn_batch_reason reason, bool resumed)
{
    if (p->ledger) p->ledger->spends(p->options.self, batch);
    if (!p->options.made) return;
    const struct dsdn_header *h = &batch->batch.header;
    struct dsdn_publisher_batch told = {.sequence = h->sequence,
                                        .time_ms = h->time_ms,
                                        .origin_height = h->origin.height,
                                        .len = batch->batch.len,
                                        .reason = reason,
                                        .resumed = resumed};
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        *(batch->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT ? &told.direct : &told.bundles) += 1;
        told.events += batch->bundles[i].op_cnt;
    }
    memcpy(told.hash, batch->batch.hash, 32);
    p->options.made(p->options.self, &told);
}

int publisher_judge(struct dsdn_publisher *p, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    int rc = dsdn_prepare(&p->prepared, p->options.catalogue, dsdn_engine_seed(p->ahead), bytes, len, error);
    return rc ? rc : dsdn_engine_judge(p->ahead, &p->prepared, NULL, error);
}

/* Takes up again what was signed behind the follower's head, as far as it can still count. */
static int take_up(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_error *error)
{
    uint64_t lag = publisher_lag(p->ahead);
    p->has_more_signed = false;
    for (;;) {
        int rc = p->open ? open_batch_inherit(p, view, error) : DSDN_OK;
        if (rc) return rc;
        const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->ahead));
        const struct dsdn_signed *lock = dsdn_signer_find(p->options.signer, head->sequence);
        if (!lock || !lock->bytes || !dsdn_equal32(lock->header.prev, head->batch_hash) ||
            (!view->saves && view->newest.height > publisher_last_countable(lock->header.origin.height, lag)))
            return DSDN_OK;
        if (p->open && open_batch_outdates(p, lock)) return DSDN_OK;
        if (p->flight_cnt == DSDN_PUBLISHER_FLIGHT) break;
        const uint64_t lag_before = publisher_lag(p->ahead);
        rc = publisher_judge(p, lock->bytes, lock->len, error);
        /* What is not valid any more (data of the primary was read that it did not know) waits until it is
         * dead. */
        if (rc && rc != DSDN_E_NO_MEMORY) return DSDN_OK;
        if (!rc) rc = dsdn_engine_apply(p->ahead, &p->prepared, error);
        if (!rc && p->open) rc = open_batch_resumed(p, lock, lag_before, error);
        if (rc) return rc;
        publisher_flight_add(p, &lock->header, lock->lock.hash, lock->len);
        dsdn_pool_resumed(p->options.pool, p->ahead, &p->prepared);
        p->resumed++;
        tell(p, &p->prepared, DSDN_BATCH_NOT_DUE, true);
    }
    p->has_more_signed = true;
    return DSDN_OK;
}

/* What unsettled batches used may be free again, and waits; what is used yet, the next fill finds out. */
void publisher_forget_ahead(struct dsdn_publisher *p)
{
    dsdn_pool_rolled_back(p->options.pool, dsdn_signer_floor(p->options.signer));
    if (p->open) dsdn_preconfirmer_doubt(p->open->options.preconfirmer);
    dsdn_engine_free(p->ahead);
    p->ahead = NULL;
    p->abandoned += p->flight_cnt;
    p->flight_cnt = 0;
    p->flight_bytes = 0;
}

static int copy_state(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                      struct dsdn_error *error)
{
    const struct dsdn_publisher_options *o = &p->options;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(view->engine));
    uint64_t resumed = p->resumed;
    const struct dsdn_engine_options of_ledger = {
        .hash_seed = dsdn_engine_seed(view->engine), .fingerprint = true, .changes = p->open != NULL};
    struct dsdn_checkpoint_options restore = {.engine = p->ledger ? &of_ledger : NULL, .skip_verify = true};
    int rc = dsdn_checkpoint_write(view->engine, o->genesis, 1, o->io, o->scratch, NULL, error);
    if (!rc) rc = dsdn_checkpoint_restore(o->catalogue, &restore, o->io, o->scratch, &p->ahead, NULL, error);
    o->io->unlink(o->io->self, o->scratch);
    if (rc) return rc;
    p->copies++;
    p->base_next = head->sequence;
    memcpy(p->base_hash, head->batch_hash, 32);
    if (p->open) open_batch_note_keys(p, true);
    rc = p->open ? open_batch_refill_pool(p, view, error) : DSDN_OK;
    if (!rc) rc = take_up(p, view, error);
    if (rc) publisher_forget_ahead(p);
    else dsdn_pool_set_unsure(o->pool, false);
    uint64_t again = p->resumed - resumed;
    p->abandoned -= again < p->abandoned ? again : p->abandoned;
    return rc;
}

/* Does the follower stand on our way?  Batches that it applied are not in flight any more. */
static bool on_our_way(struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(view->engine));
    if (head->sequence == p->base_next) return dsdn_equal32(head->batch_hash, p->base_hash);
    uint32_t i = 0;
    while (i < p->flight_cnt && p->flight[i].sequence + 1 != head->sequence) i++;
    if (i == p->flight_cnt || !dsdn_equal32(p->flight[i].hash, head->batch_hash)) return false;
    p->base_next = head->sequence;
    memcpy(p->base_hash, head->batch_hash, 32);
    for (uint32_t gone = 0; gone <= i; gone++) p->flight_bytes -= p->flight[gone].len;
    p->flight_cnt -= i + 1;
    memmove(p->flight, p->flight + i + 1, p->flight_cnt * sizeof *p->flight);
    p->included += i + 1;
    return true;
}

bool publisher_late(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    if (!p->flight_cnt) return false;
    const struct dsdn_signed *lock = dsdn_signer_find(p->options.signer, p->flight[0].sequence);
    return (!lock || (!lock->included && !lock->certified)) &&
           view->newest.height > publisher_last_countable(p->flight[0].origin_height, publisher_lag(view->engine));
}

/* Then so are all behind it. */
bool publisher_dead(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    return !view->saves && publisher_late(p, view);
}

/* ---- making ---- */

bool publisher_may_publish(const struct dsdn_publisher *p, uint64_t time_ms, uint64_t *epoch)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->ahead));
    const struct dsdn_sign_key *key = p->options.key;
    *epoch = head->authority_epoch;
    if (dsdn_equal32(key->public_key, head->authority)) return true;
    *epoch = head->next_epoch;
    return dsdn_equal32(key->public_key, head->next_authority) && time_ms >= head->next_from;
}

bool publisher_has_selection(const struct dsdn_publisher *p)
{
    for (uint32_t i = 0; i < p->selection.cnt; i++)
        if (!p->selection.blobs[i]->bundle) return false;
    return true;
}

/* An event runs only after the fee is paid.  The batch does not say whether duties were exempt, so they count as unpaid. */
static bool paid_gas(const struct dsdn_publisher *p, const struct dsdn_state *s, const struct dsdn_prepared *batch,
                     const struct dsdn_prepared_bundle *b)
{
    if (!dsdn_gas_price(s) || dsdn_weigh(p->options.catalogue->reducers, &b->bundle, batch->ops + b->first_op).duties) return false;
    for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++)
        if (DSDN_OUTCOME_NUMBER(batch->outcomes[op]) == DSDN_OUTCOME_OK) return true;
    return false;
}

void dsdn_publisher_applied(struct dsdn_publisher *p, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[i];
        size_t bytes = 0;
        for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++)
            if (DSDN_OUTCOME_NUMBER(batch->outcomes[op]) != DSDN_OUTCOME_OK)
                bytes += batch->ops[op].len;
            else if (p->options.authority)
                bytes += dsdn_authority_burden(s, batch->ops[op].event);
        if (b->bundle.kind == DSDN_BUNDLE_POOL && bytes)
            dsdn_pool_refused(p->options.pool, e, b->bundle.author, bytes, batch->batch.header.time_ms);
        if (b->bundle.kind == DSDN_BUNDLE_POOL && p->ledger)
            dsdn_pool_charge(p->options.pool, b->bundle.author, DSDN_BUNDLE_LEN + b->bundle.events_len, batch->batch.header.time_ms);
        if (b->bundle.kind != DSDN_BUNDLE_POOL || !p->options.authority || paid_gas(p, s, batch, b)) continue;
        size_t volume = dsdn_volume_of(batch, b);
        dsdn_pool_charge(p->options.pool, b->bundle.author, volume, batch->batch.header.time_ms);
        dsdn_pool_charge_shared(p->options.pool, s, b->bundle.author, volume, batch->batch.header.time_ms);
    }
}

void publisher_note_made(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, size_t len, enum dsdn_batch_reason reason)
{
    const struct dsdn_batch *batch = &p->prepared.batch;
    publisher_flight_add(p, &batch->header, batch->hash, len);
    p->made++;
    p->hurries = false;
    p->made_ms = p->flight[p->flight_cnt - 1].made_ms = view->now_ms;
    p->waiting_ms = UINT64_MAX;
    tell(p, &p->prepared, reason, false);
}

static int sign_and_apply(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                          struct dsdn_header *header, enum dsdn_batch_reason reason, bool *made,
                          struct dsdn_error *error)
{
    enum dsdn_signer_answer answer;
    struct dsdn_view batch;
    memcpy(header->publisher, p->options.key->public_key, 32);
    int rc = dsdn_batch_builder_finish(p->builder, header, NULL, &batch, error);
    if (!rc) rc = publisher_judge(p, batch.bytes, batch.len, error);
    if (rc == DSDN_E_UPGRADE_REQUIRED) p->state = DSDN_PUBLISHER_HALTED;
    if (!rc && p->ledger) rc = publisher_apply_chosen(p, header, error);
    const bool is_given_up = p->ledger && rc == DSDN_E_AGAIN;
    /* Signing changes nothing but the signature, so what was prepared from the builder's bytes stays true. */
    if (!rc)
        rc = dsdn_signer_sign(p->options.signer, p->builder, header, view->newest.height, publisher_lag(p->ahead),
                              &answer, &batch, error);
    if (p->ledger && (rc || answer != DSDN_SIGN_LOCK)) publisher_forget_ahead(p);
    if (rc) return is_given_up ? DSDN_OK : rc;
    if (answer != DSDN_SIGN_LOCK) {
        p->state = DSDN_PUBLISHER_LOCKED;
        return DSDN_OK;
    }
    dsdn_pool_took(p->options.pool, header->sequence + 1);
    rc = p->ledger ? p->ledger->made(p->options.self, p->ahead, error) : dsdn_engine_apply(p->ahead, &p->prepared, error);
    if (!rc && p->open) rc = open_batch_write_close(p, batch, error);
    if (rc) { /* it is signed: the next copy takes it up */
        publisher_forget_ahead(p);
        return rc;
    }
    dsdn_publisher_applied(p, p->ahead, &p->prepared);
    publisher_note_made(p, view, batch.len, reason);
    *made = true;
    return DSDN_OK;
}

/* A submission takes batches of one origin.  So those that are made while others wait for theirs stand on the same one, or
 * each block would begin another group, and more groups would come than go.  An old origin is left in time. */
static struct dsdn_origin origin_of(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->ahead));
    struct dsdn_origin last = {.height = head->origin_height, .time_ms = head->origin_time};
    memcpy(last.hash, head->origin_hash, 32);
    bool company = !view->certified && !view->once && p->flight_cnt > p->posted_cnt &&
                   (p->ledger || !dsdn_rotation_draws(dsdn_engine_state(p->ahead), view->now_ms));
    return company && last.height < view->newest.height && view->newest.height - last.height <= publisher_lag(p->ahead) / 4
               ? last
               : view->newest;
}

int publisher_begin(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_header *header,
                    bool *may_begin, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->ahead));
    const struct dsdn_publisher_options *o = &p->options;
    struct dsdn_origin origin = origin_of(p, view);
    uint64_t epoch;
    struct dsdn_origin clock = {.time_ms = view->certified ? view->now_ms : origin.time_ms};
    uint64_t time_ms = view->once ? view->time_ms : dsdn_batcher_time(head, &clock, view->now_ms);
    if (time_ms < origin.time_ms) time_ms = origin.time_ms;
    *may_begin = false;
    if (view->once && p->flight_cnt) return DSDN_OK;
    /* After a restart the head can be a batch of the signer's journal whose da_origin the follower has not
     * read again yet: da_origin never steps back (protocol.md, section 5). */
    if (origin.height < head->origin_height) {
        p->state = DSDN_PUBLISHER_CATCHING_UP;
        return DSDN_OK;
    }
    if (!publisher_may_publish(p, time_ms, &epoch)) {
        p->state = DSDN_PUBLISHER_NO_AUTHORITY;
        return DSDN_OK;
    }
    if (!dsdn_signer_allows(o->signer, head->sequence, origin.height, view->newest.height,
                            publisher_lag(p->ahead))) {
        p->state = DSDN_PUBLISHER_LOCKED;
        return DSDN_OK;
    }
    int rc = dsdn_direct_select(p->ahead, view->queue, &origin, time_ms, &p->selection, error);
    if (rc) return rc;
    *header = (struct dsdn_header){
        .sequence = head->sequence, .committee_epoch = epoch, .time_ms = time_ms, .origin = origin, .cursor = p->selection.cursor};
    memcpy(header->genesis, head->genesis, 32);
    memcpy(header->prev, head->batch_hash, 32);
    memcpy(header->publisher, o->key->public_key, 32);
    *may_begin = true;
    return DSDN_OK;
}

int publisher_make(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *made,
                   struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(p->ahead);
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    const struct dsdn_publisher_options *o = &p->options;
    struct dsdn_header header;
    struct dsdn_pool_stats pool;
    struct dsdn_pool_filled filled;
    bool may_begin;
    *made = false;
    int rc = publisher_begin(p, view, &header, &may_begin, error);
    if (rc || !may_begin) return rc;
    const struct dsdn_origin origin = header.origin;
    const uint64_t time_ms = header.time_ms, epoch = header.committee_epoch;
    uint32_t own = 0; /* events of the authority itself */
    if (o->authority && !p->selection.backlog) rc = dsdn_authority_look(o->authority, s, time_ms, &own, error);
    if (rc) return rc;
    if (p->ledger) own = p->ledger->due(o->self, s, p->selection.backlog);
    dsdn_pool_stats(o->pool, &pool);
    if (p->open && p->open->takes_pool) pool = (struct dsdn_pool_stats){0};
    /* With its first batch the next key takes over, and preconfirmations begin after batch 0: that alone is worth one. */
    if (!dsdn_equal32(o->key->public_key, head->authority) || (p->open && !head->sequence)) own++;
    if (!pool.waiting && !p->selection.cnt && !own)
        p->waiting_ms = UINT64_MAX;
    else if (p->waiting_ms == UINT64_MAX) /* members take turns: what follows from the log waits since its last batch */
        p->waiting_ms = o->group && !pool.waiting ? p->made_ms : view->now_ms;
    /* A draw must follow its call within 8 heights, and the interval may be longer than that. */
    bool draws = own && !p->ledger && dsdn_rotation_draws(s, time_ms);
    struct dsdn_batcher_facts facts = {.pool = &pool,
                                       .direct = p->selection.cnt,
                                       .authority = own,
                                       .backlog = p->selection.backlog || publisher_hurries(p),
                                       .bytes_limit =
                                           (size_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN,
                                       .now_ms = view->now_ms,
                                       .made_ms = p->made_ms,
                                       .waiting_ms = p->waiting_ms,
                                       .step_ms = dsdn_state_v3(s) ? (uint64_t)DSDN_SETTING(s, clock_step_ms) : 0,
                                       .interval_ms = draws ? 0 : (uint64_t)DSDN_SETTING(s, batch_interval_ms)};
    enum dsdn_batch_reason reason = dsdn_batcher_due(&o->limits, &facts);
    if (reason == DSDN_BATCH_NOT_DUE) return DSDN_OK;
    bool takes_turns = o->group && o->authority && !view->once && !p->selection.backlog;
    if (takes_turns && dsdn_authority_awaits_probes(o->authority, head->sequence, view->now_ms)) return DSDN_OK;
    if (!publisher_has_selection(p)) {
        p->state = DSDN_PUBLISHER_NEEDS_DIRECT;
        return DSDN_OK;
    }
    struct dsdn_batcher_limits limits = o->limits;
    size_t others_max = facts.bytes_limit - (p->ledger ? p->ledger->room(o->self, s) : 0);
    if (p->ledger && own && (!limits.bytes_max || limits.bytes_max > others_max)) limits.bytes_max = others_max;
    rc = dsdn_batcher_build(&limits, o->pool, o->authority, p->ahead, &p->selection, &origin, time_ms, p->builder,
                            &header, &filled, error);
    if (!rc && p->ledger && own && dsdn_batch_builder_size(p->builder) <= others_max) rc = p->ledger->add(o->self, s, p->builder, error);
    if (rc) return rc;
    header.committee_epoch = epoch;
    if (!filled.bundles && !p->selection.cnt && !own && reason != DSDN_BATCH_IDLE && reason != DSDN_BATCH_BACKLOG) {
        p->waiting_ms = UINT64_MAX; /* what waits is of no use yet, or turned out to be of none */
        return DSDN_OK;
    }
    return o->group ? publisher_propose(p, &header, error)
                    : sign_and_apply(p, view, &header, reason, made, error);
}

/* At the start, and when the clock was set back: what is due is waited for anew, not for as long as it stepped. */
static void set_clock(struct dsdn_publisher *p, uint64_t now_ms)
{
    if (!p->made_ms || p->made_ms > now_ms) p->made_ms = now_ms;
    if (p->waiting_ms != UINT64_MAX && p->waiting_ms > now_ms) p->waiting_ms = now_ms;
}

static bool takes_over_ledger(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    return p->ledger && dsdn_equal32(p->options.key->public_key, dsdn_head(dsdn_engine_state(view->engine))->next_authority);
}

static int make_all(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                    struct dsdn_error *error)
{
    bool made = true;
    if (p->ledger && p->ledger->hurries && !dsdn_engine_load(p->ahead))
        p->hurries = p->ledger->hurries(p->options.self, dsdn_engine_state(p->ahead));
    int rc = p->open ? open_batch_step(p, view, &made, error) : DSDN_OK;
    while (!rc && made) {
        if (!publisher_has_room(p)) {
            p->state = DSDN_PUBLISHER_FULL;
            return DSDN_OK;
        }
        if (p->late) { /* should it be replaced after all, locks of newer ones would keep their sequences for longer */
            p->state = DSDN_PUBLISHER_LOCKED;
            return DSDN_OK;
        }
        /* The first batch may lose to the old key's, and any behind it would keep their sequences locked. */
        if (p->flight_cnt && takes_over_ledger(p, view) &&
            dsdn_equal32(p->options.key->public_key, dsdn_head(dsdn_engine_state(p->ahead))->authority))
            return DSDN_OK;
        rc = publisher_make(p, view, &made, error);
        if (p->ledger) break; /* each batch may use its whole budget of fuel, so requests are served in between */
    }
    return rc;
}

/* *fresh: it is, and nothing may be signed yet. */
static int look_at_lock(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *fresh, struct dsdn_error *error)
{
    *fresh = false;
    if (!p->fresh_lock || (p->options.group && !dsdn_signer_fresh(p->options.signer))) return DSDN_OK;
    /* As at the genesis, a key whose epoch has no batch yet does not wait. */
    if (takes_over_ledger(p, view))
        p->not_before = 0; /* it may have begun to wait in an earlier epoch */
    else if (!p->not_before && dsdn_head(dsdn_engine_state(view->engine))->sequence)
        p->not_before = publisher_last_countable(view->head_height, publisher_lag(view->engine));
    *fresh = view->newest.height < p->not_before;
    if (*fresh) return DSDN_OK;
    /* Nothing of the lost one can count any more.  Who is restarted before it signs anything does not wait again. */
    int rc = dsdn_signer_begins(p->options.signer, error);
    p->fresh_lock = rc != DSDN_OK;
    return rc;
}

static int step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_error *error)
{
    const struct dsdn_publisher_options *o = &p->options;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(view->engine));
    /* First, because others may have settled in the place of ours. */
    if (p->ahead && (!on_our_way(p, view) || publisher_dead(p, view) || (p->open && open_batch_is_dead(p, view))))
        publisher_forget_ahead(p);
    bool catches_up = !view->newest.height ||
                      (!view->certified && (view->once ? view->read : view->newest.height) + CAUGHT_UP < view->head_height);
    if (o->group) publisher_group_look(p, view);
    int rc = o->group && !catches_up ? publisher_group_set_aside(p, view, error) : DSDN_OK;
    if (!rc) rc = dsdn_signer_settled(o->signer, view->settled, error);
    if (!rc && head->sequence == view->settled) dsdn_signer_behind(o->signer, head->sequence, head->batch_hash);
    if (!rc) rc = dsdn_pool_settled(o->pool, view->settled, error);
    if (rc) return rc;
    p->state = DSDN_PUBLISHER_PUBLISHING;
    if (catches_up) {
        p->state = DSDN_PUBLISHER_CATCHING_UP;
        return DSDN_OK;
    }
    if (p->ledger && (rc = dsdn_pool_follow(o->pool, dsdn_engine_state(view->engine), view->settled, view->now_ms, error))) return rc;
    if (p->ledger && !p->ledger->may_sign(o->self)) {
        p->state = DSDN_PUBLISHER_NO_AUTHORITY;
        return DSDN_OK;
    }
    bool fresh;
    rc = look_at_lock(p, view, &fresh, error);
    if (rc) return rc;
    if (fresh) {
        p->state = DSDN_PUBLISHER_FRESH_LOCK;
        return DSDN_OK;
    }
    if (p->open && p->open->options.is_incomplete && p->open->options.is_incomplete(o->self)) {
        p->state = DSDN_PUBLISHER_AWAITS_STANDBY;
        return DSDN_OK;
    }
    set_clock(p, view->now_ms);
    if (!o->group && !p->ahead) rc = copy_state(p, view, error);
    if (!rc && p->has_more_signed && (rc = take_up(p, view, error))) publisher_forget_ahead(p);
    p->late = publisher_late(p, view);
    if (rc) return rc;
    return o->group ? publisher_group_step(p, view, error) : make_all(p, view, error);
}

int dsdn_publisher_step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                        struct dsdn_error *error)
{
    if (p->open) p->open->is_stepping = true;
    const int rc = step(p, view, error);
    if (p->open) p->open->is_stepping = false;
    return rc;
}

/* ---- posting ---- */

/* A batch in flight as it is signed; empty: its bytes are not kept any more. */
static struct dsdn_view bytes_of(const struct dsdn_publisher *p, const struct flight *flight)
{
    if (p->options.group) return (struct dsdn_view){p->signed_batch.bytes, p->signed_batch.len};
    const struct dsdn_signed *lock = dsdn_signer_find(p->options.signer, flight->sequence);
    return lock && lock->bytes ? (struct dsdn_view){lock->bytes, lock->len} : (struct dsdn_view){NULL, 0};
}

uint32_t dsdn_publisher_post(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                             struct dsdn_view *blobs, uint32_t blobs_max, size_t bytes_max)
{
    uint32_t cnt = 0;
    size_t bytes = 0;
    if (p->posting || !p->flight_cnt || view->newest.height < p->posted_height) return 0;
    /* What could only be included when it does not count any more is not worth its fee. */
    if (view->head_height >= publisher_last_countable(p->flight[0].origin_height, publisher_lag(view->engine))) return 0;
    for (; cnt < p->flight_cnt && cnt < blobs_max; cnt++) {
        const struct flight *flight = &p->flight[cnt];
        blobs[cnt] = bytes_of(p, flight);
        if (flight->origin_height != p->flight[0].origin_height || !blobs[cnt].len) break;
        if (blobs[cnt].len > bytes_max - bytes) break;
        bytes += blobs[cnt].len;
    }
    p->posted_cnt = cnt;
    p->posting = cnt != 0;
    if (cnt) p->has_closed_for_post = false;
    return cnt;
}

struct dsdn_view dsdn_publisher_first(const struct dsdn_publisher *p)
{
    return p->flight_cnt ? bytes_of(p, &p->flight[0]) : (struct dsdn_view){NULL, 0};
}

void dsdn_publisher_posting(struct dsdn_publisher *p)
{
    p->posting = true;
}

void dsdn_publisher_posted(struct dsdn_publisher *p, uint64_t height)
{
    p->posting = false;
    p->posted_cnt = 0;
    p->posted_height = height;
}

void dsdn_publisher_status(const struct dsdn_publisher *p, struct dsdn_publisher_status *status)
{
    *status = (struct dsdn_publisher_status){
        .state = p->state,
        .next = p->ahead ? dsdn_head(dsdn_engine_state(p->ahead))->sequence : p->base_next,
        .flight = p->flight_cnt,
        .flight_bytes = p->flight_bytes,
        .posted = p->posted_cnt,
        .posting = p->posting,
        .is_open = p->ahead && dsdn_engine_load(p->ahead),
        .late = p->late,
        .made = p->made,
        .resumed = p->resumed,
        .included = p->included,
        .copies = p->copies,
        .abandoned = p->abandoned};
}
