#include "views/reports/account.h"

#include "log/sign.h"
#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/duty/queries.h"
#include "roles/game/queries.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"
#include "views/address.h"
#include "views/amounts.h"

#include <stdlib.h>

enum { UNBONDING_BY_STAKER = 1 }; /* the number of that index */

/* ---- keys that a user typed ---- */

static bool is_known(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_account_find(s, key) != DSDN_NO_ROW || dsdn_sys_nonce_find(s, key) != DSDN_NO_ROW || dsdn_node_find(s, key) != DSDN_NO_ROW ||
           dsdn_sys_validator_find(s, key) != DSDN_NO_ROW;
}

int account_check_not_secret(const struct dsdn_state *s, const uint8_t *account, const uint8_t typed[32], struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    if (is_known(s, typed)) return DSDN_OK;
    dsdn_sign_key_from_seed(&key, typed);
    bool secret = is_known(s, key.public_key) || (account && dsdn_equal32(key.public_key, account));
    dsdn_sign_wipe(&key);
    if (!secret) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "that is a secret key, not an address; it was not sent anywhere.  `dsdn address --key FILE` prints its address");
}

int account_check_recipient(const struct dsdn_state *s, const uint8_t account[32], const uint8_t to[32], struct dsdn_error *error)
{
    int rc = account_check_not_secret(s, account, to, error);
    if (rc || dsdn_key_valid(to)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "the recipient is not a public key, so nobody could spend the tokens; it may have a typing error, or be a secret key or a hash");
}

/* ---- queries ---- */

uint32_t account_delegations(const struct dsdn_state *s, const uint8_t account[32], struct account_delegation out[DSDN_DELEGATIONS_MAX])
{
    struct dsdn_walk w;
    uint32_t cnt = 0;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_delegation], 0, account, 32);
    for (uint32_t row; cnt < DSDN_DELEGATIONS_MAX && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_delegation *d = dsdn_delegation_at(s, row);
        uint64_t value = dsdn_delegation_value(s, d);
        out[cnt++] = (struct account_delegation){d, value, (int64_t)(value + d->pending + d->withdrawn - d->deposited)};
    }
    return cnt;
}

/* Calls `visit` for each, in no particular order. */
static void each_payout(const struct dsdn_state *s, const uint8_t account[32], void (*visit)(void *, struct account_payout), void *self)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_undelegation], 0, account, 32);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_undelegation *u = dsdn_undelegation_at(s, row);
        visit(self, (struct account_payout){true, u->validator, dsdn_undelegation_value(s, u), dsdn_clock_wall(s, dsdn_load64_be(u->due))});
    }
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_unbonding], UNBONDING_BY_STAKER, account, 32);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_unbonding *u = dsdn_unbonding_at(s, row);
        visit(self, (struct account_payout){false, u->beneficiary, u->amount, dsdn_clock_wall(s, dsdn_load64_be(u->due))});
    }
}

struct payout_list {
    struct account_payout *items; /* NULL: only count and add */
    size_t cnt;
    uint64_t sum;
};

static void collect(void *self, struct account_payout payout)
{
    struct payout_list *list = self;
    if (list->items) list->items[list->cnt] = payout;
    list->cnt++;
    list->sum = dsdn_capped_add(list->sum, payout.amount);
}

static int by_date(const void *one, const void *two)
{
    const struct account_payout *a = one, *b = two;
    if (a->due_ms != b->due_ms) return a->due_ms < b->due_ms ? -1 : 1;
    return a->delegated != b->delegated ? b->delegated - a->delegated : memcmp(a->from, b->from, 32);
}

int account_payouts(const struct dsdn_state *s, const uint8_t account[32], struct account_payout **out, size_t *cnt, struct dsdn_error *error)
{
    struct payout_list list = {.items = NULL};
    each_payout(s, account, collect, &list);
    list = (struct payout_list){.items = calloc(list.cnt + 1, sizeof *list.items)};
    *out = list.items;
    *cnt = 0;
    if (!list.items) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of unbonding tokens");
    each_payout(s, account, collect, &list);
    qsort(list.items, list.cnt, sizeof *list.items, by_date);
    *cnt = list.cnt;
    return DSDN_OK;
}

/* ---- an account's part of each column of roles/chain/escrow.def ---- */

struct holder {
    const struct dsdn_state *s;
    const uint8_t *account;
    uint64_t now_ms;
};

static void add_lease_funds(struct account_totals *sum, const struct holder *h)
{
    struct dsdn_lease_now lease;
    if (dsdn_rent_lease(h->s, h->account, h->now_ms, &lease)) sum->rent += lease.left;
}

static void add_lease_deposits(struct account_totals *sum, const struct holder *h)
{
    uint32_t row = dsdn_lease_find(h->s, h->account);
    if (row != DSDN_NO_ROW) sum->bonds += dsdn_lease_at(h->s, row)->deposits;
}

/* A reward has left its payer, and belongs to the operator only once it is paid. */
#define add_pot_funds(sum, h)      (void)0
#define add_receipt_reward(sum, h) (void)0

static void add_workload_escrow(struct account_totals *sum, const struct holder *h)
{
    struct dsdn_walk w;
    dsdn_work_of_submitter(&w, h->s, h->account);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        sum->workload_fees += dsdn_workload_at(h->s, row)->escrow;
}

static void add_game_bond(struct account_totals *sum, const struct holder *h)
{
    struct dsdn_walk w;
    dsdn_games_of_challenger(&w, h->s, h->account);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        sum->bonds += dsdn_game_at(h->s, row)->bond;
}

static void add_quote_escrow(struct account_totals *sum, const struct holder *h)
{
    struct dsdn_walk w;
    dsdn_quotes_of_owner(&w, h->s, h->account);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        sum->slots += dsdn_quote_at(h->s, row)->escrow;
}

static void add_contract_escrow(struct account_totals *sum, const struct holder *h)
{
    struct dsdn_walk w;
    dsdn_contracts_of_buyer(&w, h->s, h->account);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        sum->slots += dsdn_contract_at(h->s, row)->escrow;
}

static void add_task_dispute_bond(struct account_totals *sum, const struct holder *h)
{
    struct dsdn_walk w;
    dsdn_work_of_submitter(&w, h->s, h->account);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        uint32_t dispute = dsdn_task_dispute_find(h->s, dsdn_workload_at(h->s, row)->workload);
        if (dispute != DSDN_NO_ROW) sum->bonds += dsdn_task_dispute_at(h->s, dispute)->bond;
    }
}

/* Auctions have no index by account, but only a node bids. */
static void add_auction_bond(struct account_totals *sum, const struct holder *h)
{
    const struct dsdn_table *auctions = dsdn_table_whole(h->s, dsdn_TABLE_auction);
    if (dsdn_node_find(h->s, h->account) == DSDN_NO_ROW) return;
    for (uint32_t row = 0; row < auctions->row_end; row++)
        if (dsdn_table_live(auctions, row) && dsdn_equal32(dsdn_auction_at(h->s, row)->bidder, h->account))
            sum->bonds += dsdn_auction_at(h->s, row)->bond;
}

/* Few proposals are kept. */
static void add_proposal_deposit(struct account_totals *sum, const struct holder *h)
{
    const struct dsdn_table *proposals = dsdn_table_whole(h->s, dsdn_TABLE_proposal);
    for (uint32_t row = 0; row < proposals->row_end; row++)
        if (dsdn_table_live(proposals, row) &&
            dsdn_equal32(dsdn_proposal_at(h->s, row)->proposer, h->account))
            sum->bonds += dsdn_proposal_at(h->s, row)->deposit;
}

/* A new column does not compile until it has its function. */
static void add_escrow(struct account_totals *sum, const struct holder *h)
{
#define ESCROW(table, column, purpose) add_##table##_##column(sum, h);
#include "roles/chain/escrow.def"
}

/* ---- totals and validators ---- */

struct account_totals account_totals(const struct dsdn_state *s, const uint8_t account[32], uint64_t now_ms)
{
    struct dsdn_walk stakes;
    struct account_delegation delegations[DSDN_DELEGATIONS_MAX];
    struct payout_list payouts = {.items = NULL};
    uint64_t balance = dsdn_chain_balance(s, account);
    struct account_totals sum = {.spendable = dsdn_chain_spendable(s, account, now_ms)};
    sum.vesting = balance - sum.spendable;
    dsdn_walk_begin(&stakes, &s->tables[dsdn_TABLE_stake], 0, account, 32);
    for (uint32_t row; (row = dsdn_walk_next(&stakes)) != DSDN_NO_ROW;) sum.staked += dsdn_stake_at(s, row)->amount;
    for (uint32_t i = account_delegations(s, account, delegations); i--;) sum.delegated += delegations[i].value + delegations[i].row->pending;
    each_payout(s, account, collect, &payouts);
    sum.unbonding = payouts.sum;
    add_escrow(&sum, &(struct holder){s, account, now_ms});
    sum.total = balance + sum.staked + sum.delegated + sum.unbonding + sum.rent + sum.slots + sum.workload_fees + sum.bonds;
    return sum;
}

struct account_validator account_validator(const struct dsdn_state *s, const uint8_t key[32])
{
    static const struct dsdn_row_delegation_pool no_pool;
    static const struct dsdn_row_standing no_standing;
    uint32_t row = dsdn_sys_validator_find(s, key);
    struct account_validator v = {.key = key,
                                  .name = dsdn_validator_name(s, key),
                                  .own = dsdn_stake_of(s, key, key, DSDN_NODE_ROLE_VALIDATOR),
                                  .pool = dsdn_delegation_pool_of(s, key),
                                  .standing = dsdn_standing_of(s, key)};
    if (!v.pool) v.pool = &no_pool;
    if (!v.standing) v.standing = &no_standing;
    uint8_t status = row == DSDN_NO_ROW ? DSDN_VALIDATOR_CANDIDATE : dsdn_sys_validator_at(s, row)->status;
    v.status = v.standing->closed                                          ? VALIDATOR_CLOSED
               : v.standing->jailed_until || status == DSDN_VALIDATOR_JAILED ? VALIDATOR_JAILED
               : row == DSDN_NO_ROW                                        ? VALIDATOR_NONE
               : status == DSDN_VALIDATOR_ACTIVE                           ? VALIDATOR_ACTIVE
                                                                           : VALIDATOR_CANDIDATE;
    if (v.status == VALIDATOR_ACTIVE) v.power = dsdn_sys_validator_at(s, row)->stake;
    return v;
}

static int by_rank(const void *one, const void *two)
{
    const struct account_validator *a = one, *b = two;
    if (a->status != b->status) return a->status < b->status ? -1 : 1;
    return a->power != b->power ? (a->power > b->power ? -1 : 1) : memcmp(a->key, b->key, 32);
}

int account_validators(const struct dsdn_state *s, struct account_validator **out, size_t *cnt, struct dsdn_error *error)
{
    const struct dsdn_table *validators = &s->tables[dsdn_sys_TABLE_validator], *pools = dsdn_table_whole(s, dsdn_TABLE_delegation_pool);
    struct account_validator *list = calloc((size_t)validators->live_cnt + pools->live_cnt + 1, sizeof *list);
    *out = list;
    *cnt = 0;
    if (!list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of validators");
    for (uint32_t row = 0; row < validators->row_end; row++)
        if (dsdn_table_live(validators, row)) list[(*cnt)++] = account_validator(s, dsdn_sys_validator_at(s, row)->id);
    for (uint32_t row = 0; row < pools->row_end; row++) {
        const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_at(s, row);
        if (dsdn_table_live(pools, row) && pool->delegators && dsdn_sys_validator_find(s, pool->validator) == DSDN_NO_ROW)
            list[(*cnt)++] = account_validator(s, pool->validator);
    }
    qsort(list, *cnt, sizeof *list, by_rank);
    return DSDN_OK;
}

const char *account_status_name(enum account_status status)
{
    static const char *const names[] = {"active", "candidate", "jailed", "closed", "none"};
    return names[status];
}

/* ---- JSON ---- */

static void put_time(struct dsdn_text *t, const char *key, uint64_t time_ms)
{
    dsdn_text_key(t, key);
    if (time_ms && time_ms != UINT64_MAX)
        dsdn_text_u64(t, time_ms);
    else
        dsdn_text_null(t);
}

static void put_text(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len)
{
    dsdn_text_key(t, key);
    dsdn_text_bytes(t, len ? bytes : (const uint8_t *)"", len);
}

static void put_signed(struct dsdn_text *t, const char *key, int64_t units)
{
    dsdn_text_key(t, key);
    dsdn_text_decimal(t, (uint64_t)units, true);
}

static void put_identity(struct dsdn_text *t, const struct account_validator *v)
{
    dsdn_text_member_hex(t, "validator", v->key, 32);
    put_text(t, "name", v->name.bytes, v->name.len);
}

static void put_terms(struct dsdn_text *t, const struct account_validator *v)
{
    put_identity(t, v);
    dsdn_text_member_string(t, "status", account_status_name(v->status));
    dsdn_text_member_u64(t, "commission_bps", v->pool->commission);
}

void account_write(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32], uint64_t now_ms)
{
    const struct account_totals sum = account_totals(s, account, now_ms);
    char address[ADDRESS_TEXT_LEN];
    dsdn_text_member_string(t, "address", address_text(account, address));
    dsdn_text_member_decimal(t, "balance", sum.spendable);
    dsdn_text_member_decimal(t, "vesting", sum.vesting);
    dsdn_text_member_decimal(t, "staked", sum.staked);
    dsdn_text_member_decimal(t, "delegated", sum.delegated);
    dsdn_text_member_decimal(t, "unbonding_total", sum.unbonding);
    dsdn_text_member_decimal(t, "rent", sum.rent);
    dsdn_text_member_decimal(t, "prepaid_slots", sum.slots);
    dsdn_text_member_decimal(t, "workload_fees", sum.workload_fees);
    dsdn_text_member_decimal(t, "bonds", sum.bonds);
    dsdn_text_member_decimal(t, "total", sum.total);
    usd_rate_write(t, usd_rate_of(s, now_ms));
}

void account_write_delegations(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32])
{
    struct account_delegation list[DSDN_DELEGATIONS_MAX];
    uint32_t cnt = account_delegations(s, account, list);
    dsdn_text_key(t, "delegations");
    dsdn_text_open(t, '[');
    for (const struct account_delegation *d = list; d < list + cnt; d++) {
        const struct account_validator v = account_validator(s, d->row->validator);
        dsdn_text_open(t, '{');
        put_terms(t, &v);
        dsdn_text_member_decimal(t, "amount", d->value);
        dsdn_text_member_decimal(t, "pending", d->row->pending);
        put_time(t, "pending_until_ms", d->row->pending ? dsdn_clock_wall(s, d->row->pending_due) : 0);
        put_signed(t, "rewards", d->rewards);
        dsdn_text_member_u64(t, "created_height", d->row->created_height);
        put_time(t, "created_ms", d->row->created_ms);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void account_write_rewards(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32])
{
    struct account_delegation list[DSDN_DELEGATIONS_MAX];
    uint32_t cnt = account_delegations(s, account, list);
    uint64_t total = 0;
    dsdn_text_key(t, "rewards");
    dsdn_text_open(t, '[');
    for (const struct account_delegation *d = list; d < list + cnt; d++) {
        const struct account_validator v = account_validator(s, d->row->validator);
        dsdn_text_open(t, '{');
        put_identity(t, &v);
        put_signed(t, "rewards", d->rewards);
        dsdn_text_close(t, '}');
        total += (uint64_t)d->rewards;
    }
    dsdn_text_close(t, ']');
    put_signed(t, "rewards_total", (int64_t)total);
}

void account_write_unbonding(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t account[32])
{
    struct account_payout *list;
    size_t cnt;
    int rc = account_payouts(s, account, &list, &cnt, NULL);
    if (rc && !t->failed) t->failed = rc;
    dsdn_text_key(t, "unbonding");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "kind", list[i].delegated ? "delegation" : "stake");
        dsdn_text_member_hex(t, "from", list[i].from, 32);
        dsdn_text_member_decimal(t, "amount", list[i].amount);
        put_time(t, "due_ms", list[i].due_ms);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    free(list);
}

void account_write_validator(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t key[32])
{
    const struct account_validator v = account_validator(s, key);
    char address[ADDRESS_TEXT_LEN];
    put_terms(t, &v);
    dsdn_text_member_string(t, "address", address_text(key, address));
    put_text(t, "website", v.pool->website, v.pool->website_len);
    put_text(t, "description", v.pool->description, v.pool->description_len);
    dsdn_text_member_decimal(t, "power", v.power);
    dsdn_text_member_decimal(t, "own_stake", v.own);
    dsdn_text_member_decimal(t, "delegated", v.pool->bonded);
    dsdn_text_member_decimal(t, "pending", v.pool->pending);
    dsdn_text_member_u64(t, "delegators", v.pool->delegators);
    dsdn_text_member_u64(t, "next_commission_bps", v.pool->next_commission_due ? v.pool->next_commission : v.pool->commission);
    put_time(t, "next_commission_ms", dsdn_clock_wall(s, v.pool->next_commission_due));
    dsdn_text_member_u64(t, "windows_reported", v.standing->reported);
    dsdn_text_member_u64(t, "windows_missed", v.standing->missed);
    dsdn_text_member_u64(t, "jailings", v.standing->jailings);
    put_time(t, "jailed_until_ms", dsdn_clock_wall(s, v.standing->jailed_until));
}
