/* bucket_submit.c: the transactions of a space.
 *
 * Each has the nonce that follows the highest in the state that it was made from, so of all that are made from one state at most one
 * takes effect, whichever process signed it.  That is the compare-and-swap of heads.  The log would also accept a nonce behind a gap,
 * so there is never a second transaction under way: a new one replaces a renewal, with the same nonce. */
#include "products/storage/remote/bucket_remote_private.h"

#include "log/chunk_tree.h"
#include "log/transaction.h"
#include "net/clock.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/codes.h"
#include "roles/dsdn.h"
#include "roles/duties/tier.h"
#include "roles/protocol.h"
#include "roles/storage/queries.h"
#include "services/host/light.h"
#include "products/storage/remote/usage.h"
#include "products/storage/buckets/volume.h"
#include "products/storage/files/format/format.h"
#include "products/storage/files/renewal.h"
#include "views/tokens.h"

#include <stdio.h>

enum {
    VALID_MS = 300000,
    LATE_MS = 60000, /* an idle log does not show that a transaction has expired, so the clock decides this
                        much later */
    FIRST_RENEWAL_MS =
        2000, /* a command pays with its own transactions, which would lose their nonce to a renewal */
    RENEW_EVERY_MS = 60000,
    REFILL_EVERY_MS = 10000,  /* for a gateway that pays for reads */
    RENEW_RETRY_MS = 3600000, /* after a renewal that the log rejected, which has cost a fee */
    PAYLOAD_MAX = 160,
    PROOF_REQUEST_ROWS = 10, /* its fee */
    VOLUME_EVENTS_MAX =
        64, /* that declare volumes, in one transaction; other changes have at most two each */
};

struct event {
    uint32_t event, len;
    uint8_t version, payload[PAYLOAD_MAX];
};

struct transaction {
    const struct remote *remote;
    enum remote_purpose purpose;
    struct remote_cost cost;
    struct remote_payment payment;
    uint32_t cnt, volume_event_cnt;
    struct event events[2 * REMOTE_CHANGES_MAX + VOLUME_EVENTS_MAX];
};

/* ---- events ---- */

static int encode(struct event *e, uint32_t event, const void *fields, struct dsdn_error *error)
{
    *e = (struct event){.event = event, .version = event == dsdn_EVENT_chunk_declared ? 2 : 1};
    return dsdn_event_encode(&dsdn_event_table.events[event], e->version, fields, e->payload, sizeof e->payload, &e->len, error);
}

static int add(struct transaction *t, uint32_t event, const void *fields, struct dsdn_error *error)
{
    struct event *e = &t->events[t->cnt++];
    int rc = encode(e, event, fields, error);
    t->cost.gas += payer_event_gas(event, e->len);
    return rc;
}

/* NULL: the log has none, or it is gone. */
static const struct dsdn_row_object *find_object(const struct transaction *t, const uint8_t name[32])
{
    const struct dsdn_state *s = remote_state(t->remote);
    uint32_t row = dsdn_query_object(s, t->remote->options.key->public_key, name);
    return row == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, row)) ? NULL : dsdn_object_at(s, row);
}

static int declare_object(struct transaction *t, struct dsdn_ev_object_declared e, uint8_t enc, struct dsdn_error *error)
{
    e.owner = t->remote->options.key->public_key;
    e.visibility = enc == DSDN_FILE_PLAIN;
    e.enc = enc;
    remote_cost_object(t->remote, &t->cost);
    return add(t, dsdn_EVENT_object_declared, &e, error);
}

static int delete_object(struct transaction *t, const uint8_t name[32], struct dsdn_error *error)
{
    return add(t, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = name}, error);
}

static bool same_container(const struct remote_change *a, const struct remote_change *b)
{
    return a->pack / BUCKET_SLOTS == b->pack / BUCKET_SLOTS && dsdn_equal32(a->bucket.head, b->bucket.head);
}

static int declare_pack(struct transaction *t, const struct remote_change *changes, const struct remote_change *c, struct dsdn_error *error)
{
    const struct remote_change *first = changes;
    uint8_t name[32];
    int rc = DSDN_OK;
    bucket_container_name(&c->bucket, c->pack, name);
    while (first->action != REMOTE_DECLARE || !same_container(first, c)) first++;
    const struct dsdn_row_object *container = find_object(t, name);
    if (!container && first == c) {
        const struct dsdn_ev_object_declared object = {.object = name,
                                                       .size = c->seal_slots ? 1 : usage_container_size(find_object(t, c->bucket.head)),
                                                       .chunk_count =
                                                           c->seal_slots ? c->seal_slots : BUCKET_SLOTS,
                                                       .rf = c->copies,
                                                       .manifest = c->seal_slots ? c->root : NULL};
        rc = declare_object(t, object, c->enc, error);
        if (c->copies > t->cost.container_copies) t->cost.container_copies = c->copies;
    }
    remote_cost_pack(t->remote, c->size, container ? container->rf : first->copies, &t->cost);
    const struct dsdn_ev_chunk_declared e = {.chunk = c->content,
                                             .object = name,
                                             .index = (uint32_t)(c->pack % BUCKET_SLOTS),
                                             .size = c->size,
                                             .leaf_size = DSDN_LEAF_BYTES,
                                             .leaf_root = c->leaf_root};
    return rc ? rc : add(t, dsdn_EVENT_chunk_declared, &e, error);
}

static int declare_volume_chunk(struct transaction *t, const struct remote_change *c, const uint8_t name[32],
                                uint8_t index, struct dsdn_error *error)
{
    const uint8_t record[] = {c->code.k, (uint8_t)volume_chunk_cnt(c->code), index};
    const struct dsdn_ev_chunk_declared e = {.chunk = c->chunks[index].content,
                                             .object = name,
                                             .index = index,
                                             .size = c->size,
                                             .leaf_size = DSDN_LEAF_BYTES,
                                             .leaf_root = c->chunks[index].leaf_root,
                                             .ec = {record, c->code.k != 0, c->code.k ? sizeof record : 0}};
    remote_cost_pack(t->remote, c->size, c->code.copies, &t->cost);
    return add(t, dsdn_EVENT_chunk_declared, &e, error);
}

/* The log may have rejected a part of an earlier declaration, or erased a chunk that no node got in time. */
static int declare_volume(struct transaction *t, const struct remote_change *c, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(t->remote);
    uint32_t row = remote_volume_row(s, &c->bucket, c->volume);
    uint8_t name[32];
    bucket_volume_name(&c->bucket, c->volume, name);
    const struct dsdn_ev_object_declared object = {.object = name,
                                                   .size = (uint64_t)c->size * volume_data_cnt(c->code),
                                                   .chunk_count = volume_chunk_cnt(c->code),
                                                   .rf = c->code.copies};
    if (t->volume_event_cnt + 1 + object.chunk_count > VOLUME_EVENTS_MAX) return DSDN_OK;
    t->volume_event_cnt += 1 + object.chunk_count;
    int rc = find_object(t, name) ? DSDN_OK : declare_object(t, object, c->enc, error);
    for (uint32_t i = 0; !rc && i < object.chunk_count; i++)
        if (remote_standing_chunk(s, row, i) == DSDN_NO_ROW)
            rc = declare_volume_chunk(t, c, name, (uint8_t)i, error);
    return rc;
}

static int delete_volume(struct transaction *t, const struct remote_change *c, struct dsdn_error *error)
{
    uint8_t name[32];
    bucket_volume_name(&c->bucket, c->volume, name);
    return find_object(t, name) ? delete_object(t, name, error) : DSDN_OK;
}

/* If the object is missing, the log's rejection says so, and the other changes still take effect. */
static int lock_object(struct transaction *t, const struct remote_change *c, struct dsdn_error *error)
{
    uint8_t name[32];
    if (c->volume)
        bucket_volume_name(&c->bucket, c->volume, name);
    else
        bucket_container_name(&c->bucket, c->pack, name);
    const struct dsdn_row_object *o = find_object(t, name);
    if (o && o->locked_ms >= c->until_ms) return DSDN_OK;
    const struct dsdn_ev_object_locked e = {
        .object = name,
        .until = c->until_ms,
        .max_fee.units = o ? remote_cost_lock(t->remote, o, c->until_ms, &t->cost) : 0};
    return add(t, dsdn_EVENT_object_locked, &e, error);
}

static int move_head(struct transaction *t, const struct remote_change *c, struct dsdn_error *error)
{
    const struct dsdn_ev_object_declared head = {.object = c->bucket.head, .rf = tier_head_rf(c->tier), .manifest = c->root};
    int rc = find_object(t, c->bucket.head) ? delete_object(t, c->bucket.head, error) : DSDN_OK;
    return rc ? rc : declare_object(t, head, c->enc, error);
}

/* `c` is the last of the changes to its container, and they leave it without a pack. */
static bool empties_container(const struct dsdn_state *s, const struct remote_change *changes, uint32_t cnt, const struct remote_change *c,
                              uint32_t container)
{
    bool deleted[BUCKET_SLOTS] = {false};
    for (const struct remote_change *other = changes; other < changes + cnt; other++) {
        if ((other->action != REMOTE_DECLARE && other->action != REMOTE_DELETE) || !same_container(other, c))
            continue;
        if (other > c || other->action == REMOTE_DECLARE || other->keep_container) return false;
        deleted[other->pack % BUCKET_SLOTS] = true;
    }
    for (uint32_t slot = 0; slot < BUCKET_SLOTS; slot++) {
        uint32_t chunk = deleted[slot] ? DSDN_NO_ROW : dsdn_query_chunk(s, container, slot);
        if (chunk != DSDN_NO_ROW && !dsdn_chunk_to_go(s, chunk)) return false;
    }
    return true;
}

static int delete_pack(struct transaction *t, const struct remote_change *changes, uint32_t cnt, const struct remote_change *c,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(t->remote);
    uint32_t container = remote_container_row(s, &c->bucket, c->pack);
    uint32_t chunk = remote_standing_chunk(s, container, (uint32_t)(c->pack % BUCKET_SLOTS));
    int rc = DSDN_OK;
    if (container == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, container))) return DSDN_OK;
    if (chunk != DSDN_NO_ROW)
        rc = add(t, dsdn_EVENT_delete_requested,
                 &(struct dsdn_ev_delete_requested){.target = dsdn_chunk_at(s, chunk)->chunk, .kind = 1},
                 error);
    if (rc || !empties_container(s, changes, cnt, c, container)) return rc;
    return delete_object(t, dsdn_object_at(s, container)->root, error);
}

static int add_change(struct transaction *t, const struct remote_change *changes, uint32_t cnt,
                      const struct remote_change *c, struct dsdn_error *error)
{
    if (!dsdn_equal32(c->bucket.owner, t->remote->options.key->public_key))
        return dsdn_fail(error, DSDN_E_USAGE, "the bucket belongs to another space");
    switch (c->action) {
    case REMOTE_DECLARE: return declare_pack(t, changes, c, error);
    case REMOTE_MOVE: return move_head(t, c, error);
    case REMOTE_DELETE: return delete_pack(t, changes, cnt, c, error);
    case REMOTE_DECLARE_VOLUME: return declare_volume(t, c, error);
    case REMOTE_DELETE_VOLUME: return delete_volume(t, c, error);
    case REMOTE_LOCK: return lock_object(t, c, error);
    }
    return dsdn_fail(error, DSDN_E_USAGE, "unknown change to a bucket");
}

/* ---- signing ---- */

static int put_event(struct dsdn_batch_builder *b, const struct event *e, struct dsdn_error *error)
{
    return dsdn_batch_builder_event(b, dsdn_event_table.events[e->event].type, e->version, e->payload, e->len, error);
}

/* The draw and the rent come first, because the declarations need them. */
static int sign(const struct remote *r, const struct transaction *t, uint64_t valid_until,
                struct dsdn_batch_builder *b, struct dsdn_view *bundle, struct dsdn_error *error)
{
    const struct dsdn_sign_key *key = r->options.key;
    struct event payment;
    uint64_t rent = t->payment.rent, drawn = t->payment.drawn;
    int rc = dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, key->public_key, remote_nonce(r) + 1, valid_until, error);
    if (!rc && drawn)
        rc = encode(&payment, dsdn_EVENT_funds_drawn, &(struct dsdn_ev_funds_drawn){{0, drawn}}, error);
    if (!rc && drawn) rc = put_event(b, &payment, error);
    if (!rc && rent) rc = encode(&payment, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){key->public_key, {0, rent}}, error);
    if (!rc && rent) rc = put_event(b, &payment, error);
    for (uint32_t i = 0; !rc && i < t->cnt; i++) rc = put_event(b, &t->events[i], error);
    return rc ? rc : dsdn_transaction_sign(b, r->payer.follower->genesis.hash, r->payer.key, bundle, error);
}

static int send_transaction(struct remote *r, const struct transaction *t, struct dsdn_error *error)
{
    struct dsdn_batch_builder *plain = dsdn_batch_builder_new(), *offered = dsdn_batch_builder_new();
    struct dsdn_view bundle = {NULL, 0};
    struct tracker_result started;
    uint64_t valid_until = payer_now(r->options.follower) + VALID_MS;
    struct dsdn_lease_now lease;
    /* A head must not move after the packs that it names have ended with the lease. */
    if (t->cnt && dsdn_rent_lease(remote_state(r), r->options.key->public_key, valid_until - VALID_MS, &lease) &&
        lease.deletion_ms > valid_until - VALID_MS && lease.deletion_ms <= valid_until)
        valid_until = lease.deletion_ms - 1;
    int rc = plain && offered ? sign(r, t, valid_until, plain, &bundle, error)
                              : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    if (!rc) rc = payer_offer(&r->payer, offered, &bundle, error);
    if (!rc) {
        tracker_abandon(&r->tracker);
        r->purpose = t->purpose;
        r->payment = t->payment;
        r->unavailable[0] = 0;
        rc = tracker_submit(&r->tracker, bundle, clock_ticks() + VALID_MS + LATE_MS, &started, error);
    }
    dsdn_batch_builder_free(plain);
    dsdn_batch_builder_free(offered);
    return rc;
}

static int check_may_submit(const struct remote *r, struct dsdn_error *error)
{
    if (!r->options.coordinators) return dsdn_fail(error, DSDN_E_LOCKED, "the space is open for reading only");
    if (r->tracker.pending && r->purpose == FOR_SPACE) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the log to record the previous transaction");
    if (coordinators_have_route(r->options.coordinators)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "there is no way to submit transactions; use --coordinator or --join");
}

/* An outdated network takes only rent and requests for proofs. */
static int check_may_write(const struct remote *r, struct dsdn_error *error)
{
    int rc = dsdn_protocol_require_full(dsdn_head(remote_state(r))->version, error);
    return rc ? rc : check_may_submit(r, error);
}

static int submit(void *self, const struct remote_change *changes, uint32_t cnt, struct dsdn_error *error)
{
    struct remote *r = self;
    struct transaction t = {.remote = r};
    int rc = check_may_write(r, error);
    if (!rc && cnt > REMOTE_CHANGES_MAX) rc = dsdn_fail(error, DSDN_E_USAGE, "a transaction has at most %d changes", REMOTE_CHANGES_MAX);
    for (const struct remote_change *c = changes; !rc && c < changes + cnt; c++)
        rc = add_change(&t, changes, cnt, c, error);
    if (rc) return rc;
    r->result = (struct dsdn_error)DSDN_ERROR_INIT;
    if (!t.cnt) return DSDN_OK; /* the log has all of it already */
    rc = remote_rent_due(r, &t.cost, &t.payment, error);
    if (!rc && !censuses_note(&r->censuses, remote_state(r), changes, cnt))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    return rc ? rc : send_transaction(r, &t, error);
}

int remote_withdraw(struct remote *r, const uint8_t to[32], uint64_t *units, struct dsdn_error *error)
{
    struct transaction t = {.remote = r};
    char tokens[CLI_TOKENS_LEN];
    int rc = check_may_write(r, error);
    if (rc) return rc;
    uint64_t balance = remote_balance(r), rent = *units ? 0 : remote_rent_surplus(r), fees = payer_transfer_fees(&r->payer, to, balance + rent);
    uint64_t gas_fee = payer_fee(&r->payer, (1u + !!rent) * payer_event_gas(dsdn_EVENT_transfer, PAYLOAD_MAX));
    uint64_t most = balance < gas_fee ? 0 : dsdn_capped_sub(balance - gas_fee + rent, fees);
    if (!most || *units > most) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the space has %s tokens to spare, after fees", cli_tokens_text(most, tokens));
    if (!*units) *units = most;
    if (rent) rc = add(&t, dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, rent}}, error);
    const struct dsdn_rent_view view = payer_rent_view(r->options.follower, r->options.key->public_key);
    uint64_t sent = dsdn_capped_sub(
        *units, dsdn_renewal_of(&view).limited ? rent : 0); /* that rent goes to the payer by itself */
    if (!rc && sent)
        rc = add(&t, dsdn_EVENT_transfer,
                 &(struct dsdn_ev_transfer){.to = to, .amount = {0, sent}, .max_fee = {0, fees}}, error);
    return rc ? rc : send_transaction(r, &t, error);
}

/* ---- the end of a transaction ---- */

static bool lacks_funds(dsdn_outcome outcome)
{
    return outcome == DSDN_PRECONDITION(DSDN_CODE_BALANCE_TOO_LOW) ||
           outcome == DSDN_PRECONDITION(DSDN_CODE_RENT_MISSING) ||
           outcome == DSDN_PRECONDITION(DSDN_CODE_EXCEEDS_LIMIT);
}

static void on_ended(void *self, const struct tracker_result *result)
{
    struct remote *r = self;
    struct dsdn_error *why = r->purpose == FOR_RENEWAL ? &r->trouble : &r->result;
    r->ended = true;
    r->submissions_ended++;
    r->transactions += result->end == TRACKER_APPLIED;
    if (result->end == TRACKER_APPLIED) remote_rent_paid(r);
    if (r->purpose == FOR_DOUBTS) return; /* the next check that fails asks again */
    /* After a switch from proofs to the log, only the state may show what became of it. */
    const bool is_unseen = result->end == TRACKER_TIMED_OUT && light_is_aside(r->options.follower) && remote_nonce(r) >= result->nonce;
    if (result->end == TRACKER_APPLIED || result->end == TRACKER_OVERTAKEN || is_unseen) {
        if (r->purpose == FOR_SPACE) why->code = DSDN_OK;
        return;
    }
    dsdn_fail(why, lacks_funds(result->outcome) ? DSDN_E_INCOMPLETE : DSDN_E_IO, "%s", result->error.message);
    if (r->purpose == FOR_RENEWAL && result->rejected_cnt) r->renew_ms = clock_ticks() + RENEW_RETRY_MS;
}

static void on_waits(void *self, const char *why)
{
    struct remote *r = self;
    (void)snprintf(r->unavailable, sizeof r->unavailable, "%s", why ? why : "");
}

static int submitted(void *self, struct dsdn_error *error)
{
    const struct remote *r = self;
    if (r->tracker.pending && r->purpose == FOR_SPACE)
        return *r->unavailable ? dsdn_fail(error, DSDN_E_AGAIN, "waiting for the coordinator: %s", r->unavailable)
                               : dsdn_fail(error, DSDN_E_AGAIN, "waiting for the log to record a transaction");
    if (r->result.code && error) *error = r->result;
    return r->result.code;
}

void remote_applied(struct remote *r, const struct dsdn_prepared *batch)
{
    if (r) tracker_applied(&r->tracker, batch);
    if (r) read_payer_applied(r->reads, batch);
}

static void renew(struct remote *r)
{
    struct transaction t = {.remote = r, .purpose = FOR_RENEWAL};
    r->trouble = (struct dsdn_error)DSDN_ERROR_INIT;
    (void)remote_rent_renewal(r, &t.payment.rent, &r->trouble);
    t.payment.drawn = remote_refill(r);
    if (t.payment.rent || r->trouble.code) t.payment.drawn = 0; /* the payer is short itself */
    if ((t.payment.rent || t.payment.drawn) && !check_may_submit(r, &r->trouble))
        (void)send_transaction(r, &t, &r->trouble);
}

void remote_renew(struct remote *r)
{
    r->renew_ms = 0;
}

bool remote_is_renewing(const struct remote *r)
{
    return !r->renew_ms || (r->tracker.pending && r->purpose != FOR_SPACE);
}

/* ---- holders that fail their challenges ---- */

void remote_doubt(struct remote *r, const uint8_t chunk[32], const uint8_t node[32])
{
    struct remote_doubt doubt;
    memcpy(doubt.chunk, chunk, 32);
    memcpy(doubt.node, node, 32);
    for (uint32_t i = 0; i < r->doubt_cnt; i++)
        if (!memcmp(&r->doubts[i], &doubt, sizeof doubt)) return;
    if (r->doubt_cnt < REMOTE_DOUBTS_MAX) r->doubts[r->doubt_cnt++] = doubt;
}

static bool may_request_proof(const struct dsdn_state *s, const struct remote_doubt *doubt, uint64_t time_ms)
{
    uint32_t row = dsdn_replica_find(s, (const uint8_t *)doubt);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_replica *replica = dsdn_replica_at(s, row);
    return replica->state == DSDN_REPLICA_LIVE && !replica->deadline_ms &&
           replica->since_ms + (uint64_t)DSDN_SETTING(s, proof_rest_ms) <= time_ms;
}

static void request_proofs(struct remote *r)
{
    struct transaction t = {.remote = r, .purpose = FOR_DOUBTS};
    uint64_t time_ms = payer_now(r->options.follower);
    int rc = check_may_submit(r, NULL);
    for (const struct remote_doubt *doubt = r->doubts; !rc && doubt < r->doubts + r->doubt_cnt; doubt++) {
        const struct dsdn_ev_replica_missing_reported e = {doubt->chunk, doubt->node, time_ms};
        if (may_request_proof(remote_state(r), doubt, time_ms))
            rc = add(&t, dsdn_EVENT_replica_missing_reported, &e, NULL);
    }
    r->doubt_cnt = 0;
    t.cost.fees = dsdn_row_price(remote_state(r), (uint64_t)PROOF_REQUEST_ROWS * t.cnt);
    if (!rc && t.cnt && !remote_rent_due(r, &t.cost, &t.payment, NULL)) (void)send_transaction(r, &t, NULL);
}

/* ---- turns ---- */

void remote_submit_turn(struct remote *r, uint64_t now_ms)
{
    if (!r->options.coordinators) return;
    (void)tracker_turn(&r->tracker, remote_state(r), now_ms, NULL); /* without memory it is sent again at the next turn */
    if (r->doubt_cnt && !r->tracker.pending && remote_is_live(r)) request_proofs(r);
    if (r->tracker.pending || now_ms < r->renew_ms || !remote_is_live(r)) return;
    r->renew_ms = now_ms + (read_payer_counts(r->reads).paid ? REFILL_EVERY_MS : RENEW_EVERY_MS);
    renew(r);
}

void remote_submit_open(struct remote *r)
{
    r->tracker = (struct tracker){.coordinators = r->options.coordinators, .ended = on_ended, .waits = on_waits, .self = r, .follower = r->options.follower};
    if (r->options.coordinators && r->options.key) light_keep(r->options.follower, r->options.key->public_key);
    r->renew_ms = clock_ticks() + FIRST_RENEWAL_MS;
    r->calls.submit = submit;
    r->calls.submitted = submitted;
}
