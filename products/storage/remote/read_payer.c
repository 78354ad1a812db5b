#include "products/storage/remote/read_payer.h"

#include "log/transaction.h"
#include "net/clock.h"
#include "net/lines.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "services/host/light.h"
#include "products/storage/remote/read_advice.h"
#include "products/storage/remote/read_budget.h"
#include "products/storage/remote/read_days.h"
#include "products/storage/remote/read_ledger.h"
#include "services/host/tracker.h"
#include "sinks/transfer/credit.h"
#include "statemachine/nonces.h"
#include "views/address.h"
#include "views/tokens.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    SETTLE_MS = 2500,
    IDLE_SETTLE_MS = 15000,
    NODE_LAG_MS = 10000, /* by then a node has read the batch that we have */
    FAILED_PAUSE_MS = 10000,
    LATE_MS = 60000, /* after its expiry, a payment is no longer followed */
    TELL_EVERY_MS = 3600000,
    LOCK_TRIES = 50,
    TELL_BYTES = 1 << 20,    /* throttled, before the user is told */
    PREPAY_BYTES = 16 << 20, /* throttled by one node although we pay: it gives no advance */
    TRANSFERS_MAX = 32,      /* in one transaction */
    PENDING_MAX = 32,
    PAYLOAD_MAX = 96,
    KEPT_FEES = 8, /* the gas of so many transactions stays in the account */
    NO_BUDGET = 1, /* base unit, which buys nothing; 0 stands for the default */
    MIB = 1 << 20,
    GIB = 1 << 30,
};

/* A node that we read from.  Amounts are bytes. */
struct source {
    uint8_t node[32];
    int64_t charged; /* not in the ledger yet */
    int64_t stated;  /* what the node says we owe, with what it has charged since */
    bool has_stated, is_due;
    uint64_t throttled; /* while we offered to pay */
    int64_t expected;   /* that others will read; booked as a debt once the node has stated our credit */
    int64_t most;       /* that this may add to the debt */
    bool prepays;       /* that debt is paid at once, and not in whole payments */
};

struct payment {
    enum { UNUSED, PENDING, IN_LOG, FAILED } state;
    uint8_t hash[32];
    uint64_t nonce, cost, ended_ms;
    uint32_t cnt;
    struct share {
        uint8_t node[32];
        int64_t bytes;
        uint64_t units, fee;
    } shares[TRANSFERS_MAX];
};

struct read_payer {
    struct read_payer_options options;
    const char *advice; /* may be NULL */
    char dir[PATH_MAX], path[PATH_MAX];
    struct tracker tracker;
    struct dsdn_buffer sources;
    struct payment payments[PENDING_MAX];
    struct read_payer_counts counts;
    struct dsdn_error obstacle; /* why we do not pay; code 0: we do */
    struct dsdn_error failure;  /* of the last payment */
    bool active, declined, sending;
    uint64_t settled_ms, paused_until_ms, tell_ms, told_bytes;
};

static const struct dsdn_state *state_of(const struct read_payer *p)
{
    return follower_state(p->options.payer.follower);
}

/* ---- what is read ---- */

static struct source *source_at(const struct read_payer *p, size_t i)
{
    struct source *all = (void *)p->sources.bytes;
    return i < p->sources.len / sizeof *all ? &all[i] : NULL;
}

/* It is looked at in the next settlement.  NULL without memory. */
static struct source *touch_source(struct read_payer *p, const uint8_t node[32])
{
    struct source fresh = {.charged = 0}, *s;
    size_t i = 0;
    memcpy(fresh.node, node, 32);
    while ((s = source_at(p, i)) && !dsdn_equal32(s->node, node)) i++;
    if (!s && !dsdn_buffer_add(&p->sources, (const uint8_t *)&fresh, sizeof fresh, NULL)) s = source_at(p, i);
    if (s) s->is_due = p->active = true;
    return s;
}

static void on_leaf(void *self, const uint8_t node[32], uint32_t bytes, enum dsdn_read_terms terms)
{
    struct read_payer *p = self;
    struct source *s = terms == DSDN_READ_FREE ? NULL : touch_source(p, node);
    if (s && terms == DSDN_READ_CHARGED) {
        s->charged += bytes;
        s->stated += bytes;
        p->counts.charged_bytes += bytes;
    } else if (s) {
        s->throttled += p->obstacle.code ? 0 : bytes;
        p->counts.throttled_bytes += bytes;
    }
}

static void on_statement(void *self, const uint8_t node[32], int64_t credit_bytes)
{
    struct source *s = touch_source(self, node);
    if (!s) return;
    s->stated = -MAX(MIN(credit_bytes, DSDN_ADVANCE_BYTES), -2 * DSDN_ADVANCE_BYTES);
    s->has_stated = true;
}

static void record_reads(struct read_payer *p, struct read_ledger *l)
{
    struct source *s;
    for (size_t i = 0; (s = source_at(p, i)); i++) {
        struct read_debt *debt = s->is_due ? read_ledger_debt(l, s->node) : NULL;
        if (!debt) continue;
        read_debt_add(debt, s->charged);
        if (s->has_stated) read_debt_reconcile(debt, s->stated);
        if (s->has_stated && s->expected) {
            debt->owed = MIN(debt->owed + s->expected, MAX(debt->owed, 0) + s->most);
            s->expected = 0;
            s->prepays = true;
        }
        s->charged = 0;
        s->has_stated = false;
    }
}

/* ---- what can be paid ---- */

static uint64_t gas_fee(const struct read_payer *p, uint32_t transfers)
{
    return payer_fee(&p->options.payer, transfers * payer_event_gas(dsdn_EVENT_transfer, PAYLOAD_MAX));
}

static uint64_t units_of_payment(const struct read_payer *p)
{
    return dsdn_mul_div_up(dsdn_read_price(state_of(p)), DSDN_PAYMENT_BYTES, GIB);
}

static uint64_t spendable(const struct read_payer *p)
{
    const struct payer *payer = &p->options.payer;
    uint64_t bound = KEPT_FEES * gas_fee(p, 1);
    for (const struct payment *m = p->payments; m < p->payments + PENDING_MAX; m++)
        bound += m->state == PENDING ? m->cost : 0;
    return dsdn_capped_sub(
        dsdn_chain_spendable(state_of(p), payer->key->public_key, payer_now(payer->follower)), bound);
}

void read_payer_advise(struct read_payer *p, const char *advice)
{
    if (p) p->advice = advice;
}

static uint64_t cost_of_payment(const struct read_payer *p)
{
    return units_of_payment(p) + gas_fee(p, 1) + dsdn_row_price(state_of(p), 1) +
           dsdn_whole(DSDN_SETTING(state_of(p), transfer_fee));
}

static int check_can_pay(const struct read_payer *p, const struct read_ledger *l, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN];
    const uint64_t cost = cost_of_payment(p);
    address_text(p->options.payer.key->public_key, address);
    if (p->declined) return dsdn_fail(error, DSDN_E_INTERRUPTED, "the payment was declined");
    if (cost > p->options.budget)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the read budget is below one payment, of %s tokens; raise --read-budget",
                         cli_tokens_text(cost, tokens));
    if (l->totals.spent + cost > p->options.budget)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "this month's read budget of %s tokens is used up; raise --read-budget",
                         cli_tokens_text(p->options.budget, tokens));
    if (cost > spendable(p) && p->advice)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "full speed costs %s tokens a GiB; %s",
                         cli_tokens_text(dsdn_read_price(state_of(p)), tokens), p->advice);
    if (cost > spendable(p))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "full speed costs %s tokens a GiB; send tokens to the account %s",
                         cli_tokens_text(dsdn_read_price(state_of(p)), tokens), address);
    if (coordinators_have_route(p->options.coordinators)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "there is no way to submit payments; use --coordinator or --join");
}

/* A transfer stays below the amount that would mark us and the node as related. */
static void plan_payment(struct read_payer *p, struct read_ledger *l, struct payment *m)
{
    uint64_t sum = 0, most = MIN(spendable(p), p->options.budget - l->totals.spent);
    struct source *s;
    m->cnt = 0;
    for (size_t i = 0; m->cnt < TRANSFERS_MAX && (s = source_at(p, i)); i++) {
        const struct read_debt *debt = s->is_due ? read_ledger_debt(l, s->node) : NULL;
        if (!debt) continue;
        const int64_t step = s->prepays ? MIB : DSDN_PAYMENT_BYTES;
        const int64_t due = debt->owed + (s->throttled >= PREPAY_BYTES ? 2 * DSDN_PAYMENT_BYTES : 0);
        s->is_due = due >= MAX(step, READ_PREPAID_MIN) && !dsdn_equal32(s->node, p->options.payer.key->public_key);
        s->prepays &= s->is_due;
        if (!s->is_due) continue;
        uint64_t each = dsdn_mul_div_up(dsdn_read_price(state_of(p)), (uint64_t)step, GIB);
        uint64_t unrelated = MAX((dsdn_whole(DSDN_SETTING(state_of(p), affinity_transfer_min)) - 1) / each, 1);
        uint64_t fee = payer_transfer_fees(&p->options.payer, s->node, each);
        uint64_t payable = dsdn_capped_sub(most, sum + fee + gas_fee(p, m->cnt + 1)) / each;
        uint64_t cnt = MIN((uint64_t)(due / step), MIN(payable, unrelated));
        if (!cnt) continue;
        s->prepays &= (int64_t)cnt < due / step;
        m->shares[m->cnt] =
            (struct share){.bytes = (int64_t)cnt * step, .units = cnt * each, .fee = fee};
        memcpy(m->shares[m->cnt++].node, s->node, 32);
        sum += cnt * each + fee;
    }
    m->cost = sum + gas_fee(p, m->cnt);
}

/* ---- payments ---- */

static int add_transfer(struct dsdn_batch_builder *b, const struct share *share, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_transfer];
    const struct dsdn_ev_transfer e = {.to = share->node,
                                       .amount = {0, share->units},
                                       .memo_hash = dsdn_read_memo,
                                       .max_fee = {0, share->fee}};
    uint8_t payload[PAYLOAD_MAX];
    uint32_t len;
    int rc = dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, error);
    return rc ? rc : dsdn_batch_builder_event(b, desc->type, 1, payload, len, error);
}

static int sign(const struct payer *payer, const struct payment *m, struct dsdn_batch_builder *b,
                struct dsdn_view *bundle, struct dsdn_error *error)
{
    int rc = dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, payer->key->public_key, m->nonce,
                                      payer_now(payer->follower) + READ_PAYMENT_VALID_MS, error);
    for (uint32_t i = 0; !rc && i < m->cnt; i++) rc = add_transfer(b, &m->shares[i], error);
    return rc ? rc : dsdn_transaction_sign(b, payer->follower->genesis.hash, payer->key, bundle, error);
}

static int submit(struct read_payer *p, struct payment *m, struct dsdn_error *error)
{
    struct dsdn_batch_builder *plain = dsdn_batch_builder_new(), *offered = dsdn_batch_builder_new();
    struct dsdn_view bundle = {NULL, 0};
    struct tracker_result started;
    int rc = plain && offered ? sign(&p->options.payer, m, plain, &bundle, error)
                              : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a payment");
    if (!rc) rc = payer_offer(&p->options.payer, offered, &bundle, error);
    if (!rc)
        rc = tracker_submit(&p->tracker, bundle, clock_ticks() + READ_PAYMENT_VALID_MS + LATE_MS, &started,
                            error);
    if (!rc) memcpy(m->hash, started.hash, 32);
    dsdn_batch_builder_free(plain);
    dsdn_batch_builder_free(offered);
    return rc;
}

static uint64_t take_nonce(const struct read_payer *p, struct read_ledger *l)
{
    const struct dsdn_nonces used = dsdn_nonces_of(state_of(p), p->options.payer.key->public_key);
    return read_nonces_take(&l->totals.nonces, used, p->options.is_space, l->now_ms);
}

/* Records the beginning of a new payment, or the end of another. */
static void record_shares(struct read_payer *p, struct read_ledger *l, const struct payment *m)
{
    for (const struct share *share = m->shares; share < m->shares + m->cnt; share++) {
        struct read_debt *debt = read_ledger_debt(l, share->node);
        if (debt && m->state == UNUSED) read_debt_pay(debt, share->bytes);
        if (debt && m->state != UNUSED) read_debt_end_payment(debt, share->bytes, m->state == FAILED);
        (void)touch_source(p, share->node);
    }
}

/* The ledger is saved before a payment leaves, so that the budget holds. */
static int pay(struct read_payer *p, struct read_ledger *l, struct dsdn_error *error)
{
    struct payment *m = p->payments;
    while (m < p->payments + PENDING_MAX && m->state != UNUSED) m++;
    if (m == p->payments + PENDING_MAX || clock_ticks() < p->paused_until_ms) return DSDN_OK;
    plan_payment(p, l, m);
    p->active |= m->cnt != 0;
    if (!m->cnt || !(m->nonce = take_nonce(p, l))) return DSDN_OK;
    p->declined = p->options.approve && !p->options.approve(p->options.self, m->cost);
    if (p->declined) return DSDN_OK;
    record_shares(p, l, m);
    l->totals.spent += m->cost;
    int rc = read_ledger_save(l, error);
    if (rc) return rc;
    p->counts.paid += m->cost;
    read_days_add(p->dir, p->options.payer.key->public_key, clock_time(), m->cost);
    p->sending = submit(p, m, &p->failure) == DSDN_OK;
    m->state = p->sending ? PENDING : FAILED;
    return DSDN_OK;
}

static void record_ends(struct read_payer *p, struct read_ledger *l)
{
    for (struct payment *m = p->payments; m < p->payments + PENDING_MAX; m++) {
        bool failed = m->state == FAILED;
        if (!failed && (m->state != IN_LOG || clock_ticks() < m->ended_ms + NODE_LAG_MS)) continue;
        record_shares(p, l, m);
        m->state = UNUSED;
        if (!failed) continue;
        l->totals.spent = dsdn_capped_sub(l->totals.spent, m->cost);
        if (m->nonce == l->totals.nonces.top) l->totals.nonces.begun_ms = 0;
        p->counts.paid -= m->cost;
    }
}

/* A payment that may have succeeded, even in part, stays booked.  Statements restore what is still owed. */
static void on_ended(void *self, const struct tracker_result *result)
{
    struct read_payer *p = self;
    bool failed = result->end == TRACKER_OVERTAKEN || (result->end == TRACKER_REJECTED && !result->rejected_cnt);
    for (struct payment *m = p->payments; m < p->payments + PENDING_MAX; m++)
        if (m->state == PENDING && dsdn_equal32(m->hash, result->hash)) {
            m->state = failed ? FAILED : IN_LOG;
            m->ended_ms = clock_ticks();
        }
    if (result->end == TRACKER_REJECTED) p->paused_until_ms = clock_ticks() + FAILED_PAUSE_MS;
    p->failure = result->error;
    p->active = true;
}

static void on_response(void *self, const char *why)
{
    struct read_payer *p = self;
    p->sending = false;
    if (why) dsdn_fail(&p->failure, DSDN_E_AGAIN, "payments wait for the coordinator: %s", why);
}

/* ---- settlements ---- */

/* Another process has the lock only for a moment. */
static int open_ledger(const struct read_payer *p, struct read_ledger *l, struct dsdn_error *error)
{
    int rc, tries = 0;
    while ((rc = read_ledger_open(l, p->path, clock_time(), error)) == DSDN_E_LOCKED && ++tries < LOCK_TRIES)
        clock_sleep(2);
    return rc;
}

static int record(struct read_payer *p, struct read_ledger *l, struct dsdn_error *error)
{
    if (!p->active) return DSDN_OK;
    record_reads(p, l);
    record_ends(p, l);
    p->active = false;
    return read_ledger_save(l, error);
}

static int settle_with_ledger(struct read_payer *p, struct dsdn_error *error)
{
    struct read_ledger l;
    if (!dsdn_read_price(state_of(p)))
        return dsdn_fail(error, DSDN_E_USAGE, "the log that was read so far has no price for reads");
    int rc = open_ledger(p, &l, error);
    if (rc) return rc;
    rc = record(p, &l, error);
    if (!rc) rc = check_can_pay(p, &l, error);
    if (!rc) rc = pay(p, &l, error);
    if (!rc) rc = check_can_pay(p, &l, error);
    read_ledger_close(&l);
    return rc;
}

static void settle(struct read_payer *p)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    p->settled_ms = clock_ticks();
    why.code = settle_with_ledger(p, &why);
    if (why.code == DSDN_E_LOCKED) return;
    p->obstacle = why;
    dsdn_client_vouch(p->options.transfers, why.code ? NULL : p->options.payer.key);
}

static void tell_if_slow(struct read_payer *p, uint64_t now_ms)
{
    if (now_ms < p->tell_ms) p->told_bytes = p->counts.throttled_bytes;
    if (p->counts.throttled_bytes - p->told_bytes < TELL_BYTES) return;
    p->tell_ms = now_ms + TELL_EVERY_MS;
    const struct dsdn_error *why = p->obstacle.code ? &p->obstacle : &p->failure;
    p->options.slow(p->options.self,
                    why->code ? why->message : "a node is waiting for a payment to reach the log");
}

void read_payer_turn(struct read_payer *p, uint64_t now_ms)
{
    if (!p) return;
    (void)tracker_turn(&p->tracker, state_of(p), now_ms,
                       NULL); /* without memory it is sent again at the next turn */
    if (!p->settled_ms || now_ms >= p->settled_ms + (p->active ? SETTLE_MS : IDLE_SETTLE_MS)) settle(p);
    tell_if_slow(p, now_ms);
}

int read_payer_prepay(struct read_payer *p, const uint8_t node[32], uint64_t bytes, uint64_t most, struct dsdn_error *error)
{
    if (!p) return dsdn_fail(error, DSDN_E_USAGE, "this key pays for no reads");
    if (!p->settled_ms) settle(p);
    if (p->obstacle.code) return dsdn_fail(error, p->obstacle.code, "%s", p->obstacle.message);
    struct source *s = touch_source(p, node);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the payments of downloads");
    s->expected = (int64_t)bytes;
    s->most = (int64_t)most;
    dsdn_client_ask_credit(p->options.transfers, node);
    return DSDN_OK;
}

bool read_payer_is_prepaying(const struct read_payer *p)
{
    const struct source *s;
    for (size_t i = 0; p && !p->obstacle.code && (s = source_at(p, i)); i++)
        if (s->expected || s->prepays) return true;
    return false;
}

bool read_payer_budget_left(const struct read_payer *p, uint64_t *left, uint64_t *payment)
{
    struct read_ledger l;
    if (!p || p->options.budget == NO_BUDGET || open_ledger(p, &l, NULL)) return false;
    *left = dsdn_capped_sub(p->options.budget, l.totals.spent);
    *payment = cost_of_payment(p);
    read_ledger_close(&l);
    return true;
}

void read_payer_flush(struct read_payer *p)
{
    if (p && p->active) settle(p);
}

bool read_payer_is_sending(const struct read_payer *p)
{
    return p && p->sending && p->tracker.pending;
}

void read_payer_applied(struct read_payer *p, const struct dsdn_prepared *batch)
{
    if (p) tracker_applied(&p->tracker, batch);
}

struct read_payer_counts read_payer_counts(const struct read_payer *p)
{
    return p ? p->counts : (struct read_payer_counts){.paid = 0};
}

/* ---- opening ---- */

bool read_budget_parse(const char *text, uint64_t *budget)
{
    *budget = NO_BUDGET;
    return strcmp(text, "0") == 0 || cli_tokens(text, budget);
}

int read_budget_from_environment(uint64_t *budget, struct dsdn_error *error)
{
    const char *text = getenv("DSDN_READ_BUDGET");
    if (!text || !*text || read_budget_parse(text, budget)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "DSDN_READ_BUDGET must be a number of tokens, such as 0, 0.5 or 250");
}

void read_payer_log_slow(void *self, const char *why)
{
    dsdn_line(self, DSDN_WARN, "reads", "nodes serve this gateway at their free rate: %s", why);
}

int read_payer_open(const struct read_payer_options *options, struct read_payer **payer,
                    struct dsdn_error *error)
{
    char network[9], key[17];
    struct read_payer *p = *payer = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the payments of downloads");
    p->options = *options;
    if (!options->budget) p->options.budget = READ_BUDGET_DEFAULT;
    dsdn_hex_encode(options->payer.follower->genesis.hash, 4, network);
    dsdn_hex_encode(options->payer.key->public_key, 8, key);
    (void)snprintf(p->dir, sizeof p->dir, "%s", options->dir);
    (void)snprintf(p->path, sizeof p->path, "%s/reads.%s-%s", options->dir, network, key);
    p->tracker = (struct tracker){.coordinators = options->coordinators,
                                  .ended = on_ended,
                                  .waits = on_response,
                                  .self = p,
                                  .follower = options->payer.follower};
    light_keep(options->payer.follower, options->payer.key->public_key);
    dsdn_client_meter(options->transfers, (struct dsdn_meter){on_leaf, on_statement, p});
    return DSDN_OK;
}

void read_payer_close(struct read_payer *p)
{
    struct read_ledger l;
    if (!p) return;
    if (p->active && !open_ledger(p, &l, NULL)) {
        (void)record(p, &l, NULL); /* statements make up for a loss */
        read_ledger_close(&l);
    }
    dsdn_client_meter(p->options.transfers, (struct dsdn_meter){.self = NULL});
    tracker_clear(&p->tracker);
    dsdn_buffer_free(&p->sources);
    free(p);
}
