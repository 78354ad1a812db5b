/* send.c: signs and submits the wallet's transactions, and follows up on earlier ones. */
#include "client/wallet/wallet.h"

#include "client/light.h"
#include "client/money/fee.h"
#include "client/wallet/outbox.h"
#include "client/wallet/recall.h"
#include "log/transaction.h"
#include "roles/amount.h"
#include "roles/delegation/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"

#include <unistd.h>

enum {
    VALID_MS = 3600000,
    VALID_MIN_MS = 60000,    /* a repetition with less time left gets a new expiry */
    REPETITION_MS = 86400000 /* later, a request without a reference is a new one */
};

struct wallet {
    struct dsdn *a;
    struct outbox box;
    struct transaction tx; /* the one in question */
    uint8_t intent[32], reference[32];
    const struct wallet_order *once; /* the order, if the log remembers its reference */
    struct dsdn_reference_use use;   /* of that reference, if find_earlier has found it */
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static const struct dsdn_state *state_of(const struct wallet *w)
{
    return follower_state(&w->a->follower);
}

static bool is_spent(const struct wallet *w, const struct outbox_entry *entry)
{
    const struct dsdn_bundle bundle = outbox_bundle(entry);
    return tracker_nonce_spent(state_of(w), &bundle);
}

static bool is_expired(const struct wallet *w, const struct outbox_entry *entry)
{
    return dsdn_head(state_of(w))->time_ms > outbox_bundle(entry).valid_until;
}

static int open_wallet(struct wallet *w, struct dsdn *a, struct dsdn_error *error)
{
    *w = (struct wallet){.a = a};
    return outbox_load(&w->box, a->options.home, a->follower.genesis.hash, a->key.public_key, agent_now(a), error);
}

static int close_wallet(struct wallet *w, int rc)
{
    outbox_free(&w->box);
    transaction_close(&w->tx);
    return rc;
}

/* ---- earlier transactions ---- */

static bool is_remembered_by_log(const struct outbox_entry *entry)
{
    const struct dsdn_bundle bundle = outbox_bundle(entry);
    return dsdn_reference_find(&bundle) != NULL;
}

/* Sets w->tx to an entry and what has become of it. */
static int look_up(struct wallet *w, const struct outbox_entry *entry, struct dsdn_error *error)
{
    struct wallet_log log;
    int rc = transaction_open(&w->tx, w->a->follower.genesis.hash, (struct dsdn_view){entry->bytes, entry->len}, error);
    if (rc) return rc;
    if (is_spent(w, entry)) {
        rc = wallet_log_open(w->a, &log, error);
        return rc ? rc : wallet_trace(&log, entry->since, &w->tx, error);
    }
    w->tx.status = is_expired(w, entry) ? TRANSACTION_EXPIRED : entry->state == OUTBOX_REFUSED ? TRANSACTION_REFUSED : TRANSACTION_PENDING;
    return DSDN_OK;
}

static struct outbox_entry *entry_with(const struct wallet *w, const uint8_t id[32])
{
    for (size_t i = 0; i < w->box.cnt; i++)
        if (dsdn_equal32(w->box.entries[i].id, id)) return &w->box.entries[i];
    return NULL;
}

/* The same, but if another transaction of the same request has replaced it, w->tx becomes that. */
static int look_up_request(struct wallet *w, const struct outbox_entry *entry, struct dsdn_error *error)
{
    int rc = look_up(w, entry, error);
    const struct outbox_entry *winner = !rc && w->tx.status == TRANSACTION_REPLACED ? entry_with(w, w->tx.replacement) : NULL;
    return winner && dsdn_equal32(winner->intent, entry->intent) ? look_up(w, winner, error) : rc;
}

/* Records that the user has seen w->tx.  If that fails, a repetition only shows it again. */
static void acknowledge(struct wallet *w, FILE *out)
{
    const struct transaction *tx = &w->tx;
    const struct outbox_entry *shown = entry_with(w, tx->id);
    if (!shown || tx->status == TRANSACTION_PENDING || (out && fflush(out) != 0)) return;
    bool decided = tracker_nonce_spent(state_of(w), &tx->bundle) && (tx->status == TRANSACTION_APPLIED || tx->status == TRANSACTION_FAILED);
    for (struct outbox_entry *e = w->box.entries; e < w->box.entries + w->box.cnt; e++) {
        enum outbox_state before = e->state;
        if (e == shown && tx->status == TRANSACTION_APPLIED)
            e->state = OUTBOX_APPLIED;
        else if (decided && outbox_bundle(e).nonce == tx->bundle.nonce && dsdn_equal32(e->intent, shown->intent))
            e->state = OUTBOX_ENDED;
        else if (e == shown && !is_spent(w, e))
            e->state = OUTBOX_REFUSED;
        if (e->state != before) (void)outbox_put(&w->box, e, NULL);
    }
}

/* *found is NULL if no entry has the prefix. */
static int find_entry(const struct wallet *w, const char *prefix, const struct outbox_entry **found, struct dsdn_error *error)
{
    *found = NULL;
    for (const struct outbox_entry *e = w->box.entries; w->box.cnt && e < w->box.entries + w->box.cnt; e++) {
        if (!transaction_id_begins(e->id, prefix)) continue;
        if (*found) return dsdn_fail(error, DSDN_E_USAGE, "several transactions begin with %s; give more digits", prefix);
        *found = e;
    }
    return DSDN_OK;
}

/* *done: an earlier command got this request into the log, as w->tx, and must not be repeated. */
static int find_done(struct wallet *w, bool *done, struct dsdn_error *error)
{
    bool referenced = !dsdn_zero32(w->reference);
    for (size_t i = w->box.cnt; i-- && !*done;) {
        const struct outbox_entry *e = &w->box.entries[i];
        bool unseen = e->state == OUTBOX_SIGNED || e->state == OUTBOX_REFUSED;
        bool counts = referenced ? e->state != OUTBOX_ENDED : unseen && dsdn_capped_sub(agent_now(w->a), e->signed_ms) < REPETITION_MS;
        bool same = dsdn_equal32(e->intent, w->intent);
        if (!counts || is_remembered_by_log(e) || !(same || (referenced && dsdn_equal32(e->reference, w->reference)))) continue;
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = look_up_request(w, e, &why);
        if (rc == DSDN_E_INCOMPLETE && e->state == OUTBOX_APPLIED) { /* older than the home's copy of the log */
            w->tx.status = TRANSACTION_APPLIED;
            w->tx.final = true;
            w->tx.time_ms = 0;
        } else if (rc) {
            return dsdn_fail(error, rc, "cannot tell whether an earlier command has done this already: %s", why.message);
        }
        if (!same && w->tx.status != TRANSACTION_EXPIRED && w->tx.status <= TRANSACTION_APPLIED)
            return dsdn_fail(error, DSDN_E_USAGE, "this --reference was used for a payment with another recipient or amount");
        *done = w->tx.status == TRANSACTION_APPLIED;
    }
    return DSDN_OK;
}

/* The same, but it asks the log first. */
static int find_earlier(struct wallet *w, bool *done, struct dsdn_error *error)
{
    *done = w->once && dsdn_reference_use_of(state_of(w), w->a->key.public_key, w->once->logged, &w->use);
    return *done ? wallet_recall(w->a, w->once, &w->use, &w->tx, error) : find_done(w, done, error);
}

/* ---- signing ---- */

struct terms {
    uint64_t nonce, valid_until;
};

static uint64_t renewed(const struct wallet *w, uint64_t valid_until)
{
    return valid_until >= agent_now(w->a) + VALID_MIN_MS ? valid_until : agent_now(w->a) + VALID_MS;
}

/* A repetition takes the nonce and expiry of its predecessor, and so usually is the very same transaction. */
static struct terms choose_terms(const struct wallet *w, struct preview *p)
{
    struct terms fresh = {agent_nonce(w->a), 0}, resumed = {0, 0};
    for (size_t i = 0; i < w->box.cnt; i++) {
        const struct outbox_entry *e = &w->box.entries[i];
        const struct dsdn_bundle b = outbox_bundle(e);
        bool same = dsdn_equal32(e->intent, w->intent), open = !is_spent(w, e) && !is_expired(w, e);
        if (same && open) {
            resumed = (struct terms){b.nonce, b.valid_until};
            memcpy(p->resumed, e->id, 32);
        } else if (open && e->state != OUTBOX_REFUSED) {
            fresh.nonce = larger(fresh.nonce, b.nonce + 1);
            memcpy(p->pending, e->id, 32);
        } else if (same && p->amount && is_spent(w, e) && (e->state == OUTBOX_APPLIED || e->state == OUTBOX_SIGNED)) {
            memcpy(p->similar, e->id, 32);
            p->similar_ms = e->signed_ms;
        }
    }
    return resumed.nonce ? resumed : fresh;
}

static int sign(const struct wallet *w, const struct wallet_plan *plan, struct terms terms, struct outbox_entry *entry, struct dsdn_error *error)
{
    struct dsdn *a = w->a;
    struct payer payer = client_payer(a);
    struct dsdn_batch_builder *b = dsdn_batch_builder_new(), *offered = dsdn_batch_builder_new();
    struct dsdn_view bundle = {NULL, 0};
    if (plan->preview.gas_price) payer.gas_price = plan->preview.gas_price;
    int rc = b && offered ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    if (!rc) rc = dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, a->key.public_key, terms.nonce, renewed(w, terms.valid_until), error);
    if (!rc) rc = dsdn_batch_builder_event(b, plan->type, plan->version, plan->payload, plan->len, error);
    if (!rc && !dsdn_zero32(plan->reference)) rc = dsdn_reference_append(b, plan->reference, error);
    if (!rc) rc = dsdn_transaction_sign(b, a->follower.genesis.hash, &a->key, &bundle, error);
    if (!rc) rc = payer_offer(&payer, offered, &bundle, error);
    if (!rc && bundle.len > sizeof entry->bytes) rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the transaction is too large for the wallet");
    if (!rc) memcpy(entry->bytes, bundle.bytes, entry->len = (uint32_t)bundle.len);
    dsdn_batch_builder_free(b);
    dsdn_batch_builder_free(offered);
    return rc;
}

/* Signs, sets w->tx, and makes its record durable. */
static int record(struct wallet *w, const struct wallet_plan *plan, struct terms terms, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    follower_status(&w->a->follower, &status);
    struct outbox_entry entry = {.state = OUTBOX_SIGNED, .since = status.settled, .signed_ms = agent_now(w->a), .cost = plan->cost};
    int rc = sign(w, plan, terms, &entry, error);
    if (!rc) rc = transaction_open(&w->tx, w->a->follower.genesis.hash, (struct dsdn_view){entry.bytes, entry.len}, error);
    if (rc) return rc;
    memcpy(entry.id, w->tx.id, 32);
    memcpy(entry.intent, w->intent, 32);
    if (!is_remembered_by_log(&entry)) memcpy(entry.reference, w->reference, 32);
    return outbox_put(&w->box, &entry, error);
}

/* ---- submitting ---- */

static void note_batch(void *self, const struct dsdn_prepared *batch)
{
    struct wallet *w = self;
    if (w->a->sent.end == TRACKER_PENDING || w->tx.time_ms) return;
    w->tx.sequence = batch->batch.header.sequence;
    w->tx.time_ms = batch->batch.header.time_ms;
    w->tx.rate = usd_rate_of(state_of(w), w->tx.time_ms);
}

/* Another transaction has used the nonce or the reference of w->tx. */
static void give_up(struct wallet *w)
{
    struct outbox_entry *e = entry_with(w, w->tx.id);
    e->state = is_spent(w, e) ? OUTBOX_ENDED : OUTBOX_REFUSED;
    (void)outbox_put(&w->box, e, NULL);
    transaction_close(&w->tx);
}

static int submit(struct wallet *w, struct dsdn_error *error)
{
    struct dsdn *a = w->a;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char id[65];
    dsdn_hex_encode(w->tx.id, 32, id);
    agent_info(a, TR(a, "signed transaction %s; waiting for the log"), id);
    a->applied = note_batch;
    a->self = w;
    int rc = agent_send_signed(a, (struct dsdn_view){w->tx.bytes.bytes, w->tx.bytes.len}, &why);
    a->applied = NULL;
    if (!rc) {
        w->tx.promise = a->soft.promise;
        w->tx.status = w->tx.promise.held ? TRANSACTION_PENDING : TRANSACTION_APPLIED;
        return DSDN_OK;
    }
    if (a->sent.end == TRACKER_OVERTAKEN && a->connected && (w->once || !is_spent(w, entry_with(w, w->tx.id)))) {
        give_up(w);
    } else if (a->sent.end == TRACKER_REJECTED && !is_spent(w, entry_with(w, w->tx.id))) {
        w->tx.status = TRANSACTION_REFUSED;
    } else if (a->sent.end == TRACKER_REJECTED && a->sent.rejected_cnt) {
        w->tx.status = TRANSACTION_FAILED;
        w->tx.outcome = a->sent.outcome;
    } else if (a->connected && is_spent(w, entry_with(w, w->tx.id))) {
        int found = look_up_request(w, entry_with(w, w->tx.id), error);
        if (found || w->tx.status == TRANSACTION_APPLIED) return found;
    } else {
        return dsdn_fail(error, rc, "%s.  It may still be applied: see `dsdn tx %.16s`.  Repeating this command is safe, and never applies it twice",
                         rc == DSDN_E_INTERRUPTED ? "stopped before the transaction was in the log" : why.message, id);
    }
    return client_fail(error, &why);
}

static uint16_t commission_of(const struct wallet *w, const uint8_t validator[32])
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(state_of(w), validator);
    return pool ? pool->commission : 0;
}

/* A validator without delegators needs no notice, so it can raise its commission between the preview and the delegation. */
static void check_commission(const struct wallet *w, const struct preview *p, uint16_t previewed)
{
    char percent[AMOUNT_TEXT_LEN];
    if (p->kind != PREVIEW_DELEGATE || commission_of(w, p->target) <= previewed) return;
    agent_warn(w->a, TR(w->a, "the validator has just raised its commission to %s.  `dsdn undelegate` returns the tokens at once while they are pending"),
               percent_text(commission_of(w, p->target), percent));
}

/* *repeated: another command has used the reference meanwhile. */
static int carry_out(struct wallet *w, const struct wallet_plan *plan, struct terms terms, const struct wallet_dialogue *d, bool *repeated,
                     struct dsdn_error *error)
{
    struct report preview = d->report;
    preview.out = d->preview;
    report_preview(&preview, &plan->preview);
    if (d->dry_run) return DSDN_OK;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint16_t commission = commission_of(w, plan->preview.target);
    int rc = d->confirm ? d->confirm(error) : DSDN_OK;
    if (!rc) rc = record(w, plan, terms, error);
    if (rc) return rc;
    rc = submit(w, &why);
    for (uint32_t signed_cnt = 1; rc && w->once && !w->tx.bytes.len && signed_cnt < ONCE_SIGNATURES_MAX; signed_cnt++) {
        /* Its nonce may have gone to the same payment, signed before the log remembered references. */
        if ((rc = find_earlier(w, repeated, error)) || *repeated) return rc;
        if ((rc = record(w, plan, choose_terms(w, &(struct preview){.amount = 0}), error))) return rc;
        rc = submit(w, &why);
    }
    if (w->tx.bytes.len) report_outcome(&d->report, &w->tx);
    if (!rc) check_commission(w, &plan->preview, commission);
    acknowledge(w, d->report.out);
    return rc ? client_fail(error, &why) : DSDN_OK;
}

/* ---- bumping ---- */

/* Copies the entry's event into the plan, if there is one, and returns the gas price that it offers. */
static uint64_t take_apart(const struct outbox_entry *entry, struct wallet_plan *plan)
{
    const struct dsdn_bundle b = outbox_bundle(entry);
    const uint8_t *at = b.events, *end = at + b.events_len;
    struct dsdn_ev_fee_offered offer = {.price = 0};
    for (struct dsdn_frame f; at < end && !dsdn_frame_next(b.events, &at, end, &f, NULL);) {
        int event = dsdn_event_find(&dsdn_event_table, f.type);
        if (event == dsdn_EVENT_fee_offered) {
            (void)dsdn_decode_fee_offered(f.payload, f.payload + f.len, f.version, &offer);
        } else if (event == dsdn_EVENT_reference_given) {
            if (plan && f.len == sizeof plan->reference) memcpy(plan->reference, f.payload, f.len);
        } else if (plan && event >= 0 && f.len <= sizeof plan->payload) {
            plan->type = f.type;
            plan->version = f.version;
            memcpy(plan->payload, f.payload, plan->len = f.len);
        }
    }
    return offer.price;
}

/* The pool takes a replacement that offers a tenth more than what it has. */
static uint64_t least_price(const struct wallet *w, uint64_t nonce)
{
    uint64_t highest = 0;
    for (size_t i = 0; i < w->box.cnt; i++)
        if (outbox_bundle(&w->box.entries[i]).nonce == nonce && w->box.entries[i].state != OUTBOX_REFUSED)
            highest = larger(highest, take_apart(&w->box.entries[i], NULL));
    return larger(dsdn_capped_add(highest, highest ? (highest - 1) / 10 + 1 : 1), dsdn_gas_price(state_of(w)));
}

static int plan_bump(struct wallet *w, const char *id, struct wallet_plan *plan, struct terms *terms, struct dsdn_error *error)
{
    const struct outbox_entry *e;
    int rc = find_entry(w, id, &e, error);
    if (rc) return rc;
    if (!dsdn_gas_charged(state_of(w)))
        return dsdn_fail(error, DSDN_E_USAGE, "this network charges no gas; to send a transaction again, repeat its command");
    if (!e) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the wallet of this home and key has not signed transaction %s", id);
    if (is_spent(w, e) || is_expired(w, e)) return dsdn_fail(error, DSDN_E_USAGE, "that transaction is no longer pending; see `dsdn tx %s`", id);
    *terms = (struct terms){outbox_bundle(e).nonce, outbox_bundle(e).valid_until};
    uint64_t least = least_price(w, terms->nonce), price = w->a->options.gas_price ? w->a->options.gas_price : least;
    if (price < least) return dsdn_fail(error, DSDN_E_USAGE, "a replacement needs --gas-price %llu or more", (unsigned long long)least);
    *plan = (struct wallet_plan){.preview = {.kind = PREVIEW_BUMP, .gas_price = price}, .cost = e->cost};
    (void)take_apart(e, plan);
    if (!plan->len) return dsdn_fail(error, DSDN_E_MALFORMED, "the record of that transaction has no event that this program knows");
    memcpy(plan->preview.target, e->id, 32);
    memcpy(w->intent, e->intent, 32);
    memcpy(w->reference, e->reference, 32);
    return wallet_charge(&(struct wallet_account){state_of(w), w->a->key.public_key, agent_now(w->a), price}, plan, error);
}

/* ---- the commands ---- */

/* Release 0.5.0 stored a payment under its reference as that was typed. */
static void keep_untrimmed_reference(const struct wallet *w, struct wallet_order *order)
{
    uint8_t untrimmed[32];
    dsdn_sha256(order->request.reference, strlen(order->request.reference), untrimmed);
    for (size_t i = 0; i < w->box.cnt; i++)
        if (w->box.entries[i].state != OUTBOX_ENDED && dsdn_equal32(w->box.entries[i].reference, untrimmed)) memcpy(order->reference, untrimmed, 32);
}

/* *done: as for find_done, and there is no plan. */
static int plan_order(struct wallet *w, struct wallet_order *order, struct wallet_plan *plan, struct terms *terms, bool *done, struct dsdn_error *error)
{
    const struct dsdn *a = w->a;
    int rc = wallet_resolve(state_of(w), a->key.public_key, order, error);
    if (rc) return rc;
    if (order->request.reference && dsdn_references_remembered(state_of(w))) {
        if ((rc = client_reference_hash(&a->key, a->follower.genesis.hash, order->request.reference, order->logged, error))) return rc;
        w->once = order;
    }
    if (order->request.reference) keep_untrimmed_reference(w, order);
    wallet_intent(order, w->intent);
    memcpy(w->reference, order->reference, 32);
    if (order->amount.value || order->amount.unit == AMOUNT_ALL) rc = find_earlier(w, done, error); /* the other events change nothing twice */
    if (rc || *done) return rc;
    rc = wallet_plan(&(struct wallet_account){state_of(w), a->key.public_key, agent_now(a), a->options.gas_price}, order, plan, error);
    if (!rc) *terms = choose_terms(w, &plan->preview);
    return rc;
}

static int conclude(struct wallet *w, const struct wallet_plan *plan, struct terms terms, bool repeated, const struct wallet_dialogue *d, struct dsdn_error *error)
{
    const struct dsdn *a = w->a;
    int rc = repeated ? DSDN_OK : carry_out(w, plan, terms, d, &repeated, error);
    dsdn_text_key(d->report.json, "repeated");
    dsdn_text_bool(d->report.json, repeated);
    if (rc || !repeated) return rc;
    rc = client_first_outcome(&w->use, error);
    if (!rc && (w->once || !dsdn_zero32(w->reference)))
        agent_warn(a, "%s", TR(a, "a payment with this reference was made already; nothing more was sent"));
    else if (!rc)
        agent_warn(a, "%s", TR(a, "an earlier command (interrupted, or with --wait soft) has done this already; nothing more was sent.  Run it once more to do it again"));
    if (w->tx.bytes.len) report_outcome(&d->report, &w->tx);
    if (!d->dry_run) acknowledge(w, d->report.out);
    return rc;
}

int wallet_check_home(struct dsdn *a, struct dsdn_error *error)
{
    char lock[AGENT_PATH_LEN], folder[AGENT_PATH_LEN];
    int rc = client_path(a->options.home, "lock", lock, error); /* the first call that writes makes it */
    if (!rc) rc = client_path(a->options.home, "wallet", folder, error);
    if (rc || access(lock, F_OK) == 0 || access(folder, F_OK) == 0 || (rc = agent_begin_light(a, AGENT_READS, error))) return rc;
    const struct dsdn_state *s = follower_state(&a->follower);
    if (!dsdn_references_remembered(s) && agent_next(a, a->key.public_key) > 1 && access(lock, F_OK) != 0)
        rc = dsdn_fail_at(error, DSDN_E_USAGE, folder, DSDN_NO_OFFSET,
                          "nothing was paid: before protocol 8.0.0 only a home remembers references, and this one is new, although the key has "
                          "signed before. Use the home that paid them, or create this folder if there is none");
    return agent_end_light(a, rc, error);
}

int wallet_send(struct dsdn *a, struct wallet_order *order, const struct wallet_dialogue *d, struct preview *done, struct dsdn_error *error)
{
    struct wallet w;
    struct wallet_plan plan = {.len = 0};
    struct terms terms = {0, 0};
    bool repeated = false;
    int rc = open_wallet(&w, a, error);
    if (!rc) rc = order->request.kind == PREVIEW_BUMP ? plan_bump(&w, order->id, &plan, &terms, error) : plan_order(&w, order, &plan, &terms, &repeated, error);
    *done = plan.preview;
    return close_wallet(&w, rc ? rc : conclude(&w, &plan, terms, repeated, d, error));
}

int wallet_send_plan(struct dsdn *a, struct wallet_plan *plan, const uint8_t intent[32], const struct wallet_dialogue *d, bool *repeated, struct dsdn_error *error)
{
    struct wallet w;
    int rc = open_wallet(&w, a, error);
    memcpy(w.intent, intent, 32);
    *repeated = false;
    if (!rc) rc = find_done(&w, repeated, error);
    if (rc || (!plan && !*repeated)) return close_wallet(&w, rc);
    const struct terms terms = *repeated ? (struct terms){0, 0} : choose_terms(&w, &plan->preview);
    return close_wallet(&w, conclude(&w, plan, terms, *repeated, d, error));
}

/* In the outbox, or else in the log. */
static int find_transaction(struct wallet *w, const char *id, struct dsdn_error *error)
{
    struct wallet_log log;
    const struct outbox_entry *entry = NULL;
    int rc = find_entry(w, id, &entry, error);
    if (!rc) rc = entry ? look_up(w, entry, error) : wallet_log_open(w->a, &log, error);
    return rc || entry ? rc : wallet_search(&log, w->a->follower.genesis.hash, id, &w->tx, error);
}

int wallet_show(struct dsdn *a, const char *id, const struct report *r, struct dsdn_error *error)
{
    struct wallet w;
    struct report now = *r;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = open_wallet(&w, a, &why);
    if (!rc) rc = find_transaction(&w, id, &why);
    if (a->peers.p2p && (rc == DSDN_E_NOT_FOUND || (!rc && w.tx.status == TRANSACTION_PENDING))) {
        rc = client_soft_search(a, id, &w.tx, &why);
        if (!rc && !w.tx.promise.held) rc = find_transaction(&w, id, &why); /* the log has moved meanwhile */
    }
    if (rc) return close_wallet(&w, client_fail(error, &why));
    now.state = state_of(&w);
    report_transaction(&now, &w.tx);
    return close_wallet(&w, rc);
}
