/* plan.c: predicts what the log will make of an order.  tests/client/test_wallet.c compares that with the reducers. */
#include "client/wallet/plan.h"

#include "roles/chain/ledger.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/delegation/shares.h"
#include "roles/delegation/terms.h"
#include "roles/dsdn.h"
#include "roles/duty/queries.h"
#include "roles/gas/queries.h"
#include "roles/governance/queries.h"
#include "roles/protocol.h"
#include "roles/registry/queries.h"
#include "products/storage/remote/payer.h"
#include "statemachine/clock.h"
#include "views/reports/account.h"
#include "views/words/reasons.h"

enum { OFFER_LEN = 16 };

/* What all steps of planning share. */
struct job {
    const struct wallet_account *account;
    const struct dsdn_state *s;
    const struct wallet_order *order;
    struct wallet_plan *plan;
    struct preview *p;
    struct dsdn_error *error;
};

#define SETTING(j, name) dsdn_whole(DSDN_SETTING((j)->s, name))
#define TOKENS(units)    amount_text((struct usd_rate){0}, (units), (char[AMOUNT_TEXT_LEN]){0})
#define REFUSE(j, ...)   dsdn_fail((j)->error, DSDN_E_USAGE, __VA_ARGS__)

int wallet_refuse(dsdn_outcome outcome, struct dsdn_error *error)
{
    const struct reason why = reason_of(outcome);
    return dsdn_fail(error, DSDN_E_USAGE, "the log would reject it: %s: %s%s%s", why.code, why.meaning, why.advice ? "; " : "", why.advice ? why.advice : "");
}

/* ---- fees and the balance ---- */

static uint64_t gas_fee(const struct wallet_account *a, const struct wallet_plan *plan)
{
    uint32_t event = (uint32_t)dsdn_event_find(&dsdn_event_table, plan->type);
    uint64_t price = a->gas_price && dsdn_gas_charged(a->state) ? a->gas_price : dsdn_gas_price(a->state);
    if (!a->gas_price && dsdn_catalogue.reducers[event].duty && dsdn_gas_exempt(a->state, a->key, a->now_ms, 0)) return 0;
    const uint64_t for_reference = dsdn_zero32(plan->reference) ? 0 : payer_event_gas(dsdn_EVENT_reference_given, sizeof plan->reference);
    return dsdn_capped_mul(price, DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * DSDN_BUNDLE_LEN + payer_event_gas(dsdn_EVENT_fee_offered, OFFER_LEN) +
                                      payer_event_gas(event, plan->len) + for_reference);
}

static int fail_balance(const struct wallet_account *a, const struct wallet_plan *plan, struct dsdn_error *error)
{
    const struct preview *p = &plan->preview;
    uint64_t fees = dsdn_capped_add(p->fee, p->gas), vesting = dsdn_chain_balance(a->state, a->key) - p->before;
    char more[2 * AMOUNT_TEXT_LEN] = "";
    if (vesting) (void)snprintf(more, sizeof more, "; another %s are still vesting, and cannot be used yet", TOKENS(vesting));
    if (fees >= p->before && fees)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "BALANCE_TOO_LOW: at most %s can be spent, and the fee alone is %s%s", TOKENS(p->before), TOKENS(fees), more);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "BALANCE_TOO_LOW: at most %s can be spent, after a fee of %s%s", TOKENS(p->before - fees), TOKENS(fees), more);
}

int wallet_charge(const struct wallet_account *a, struct wallet_plan *plan, struct dsdn_error *error)
{
    struct preview *p = &plan->preview;
    p->gas = gas_fee(a, plan);
    p->before = dsdn_chain_spendable(a->state, a->key, a->now_ms);
    if (dsdn_capped_add(plan->cost, p->gas) > p->before) return fail_balance(a, plan, error);
    p->after = p->before - plan->cost - p->gas + p->returned;
    return DSDN_OK;
}

static int encode(const struct job *j, uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    struct wallet_plan *plan = j->plan;
    plan->type = desc->type;
    plan->version = dsdn_event_newest(desc, dsdn_head(j->s)->version);
    int rc = dsdn_protocol_require_event(dsdn_head(j->s)->version, event, j->error);
    return rc ? rc : dsdn_event_encode(desc, plan->version, fields, plan->payload, sizeof plan->payload, &plan->len, j->error);
}

int wallet_finish(const struct wallet_account *a, struct wallet_plan *plan, uint32_t event, const void *fields, uint64_t spent, struct dsdn_error *error)
{
    plan->cost = dsdn_capped_add(spent, plan->preview.fee);
    int rc = encode(&(struct job){.s = a->state, .plan = plan, .error = error}, event, fields);
    return rc ? rc : wallet_charge(a, plan, error);
}

/* `spent` is what leaves the balance besides fees. */
static int finish(const struct job *j, uint32_t event, const void *fields, uint64_t spent)
{
    return wallet_finish(j->account, j->plan, event, fields, spent, j->error);
}

/* `all` is what "all" stands for; 0: the command does not take it. */
static int take_amount(const struct job *j, uint64_t all)
{
    j->p->amount = all;
    if (j->order->amount.unit == AMOUNT_ALL && all) return DSDN_OK;
    return amount_units(j->order->amount, usd_rate_of(j->s, j->account->now_ms), &j->p->amount, j->error);
}

static uint64_t after(const struct job *j, uint64_t period_ms)
{
    return dsdn_capped_add(j->account->now_ms, period_ms);
}

/* ---- payments ---- */

static uint64_t transfer_fees(const struct job *j, uint64_t units)
{
    return dsdn_transfer_price(j->s, j->account->key, j->p->target, units);
}

/* The most that can be sent.  Just above affinity_transfer_min the fee of the link may leave less than that. */
static uint64_t sendable(const struct job *j)
{
    uint64_t funds = dsdn_capped_sub(dsdn_chain_spendable(j->s, j->account->key, j->account->now_ms), gas_fee(j->account, j->plan));
    uint64_t linked = dsdn_capped_sub(funds, transfer_fees(j, UINT64_MAX)), plain = dsdn_capped_sub(funds, transfer_fees(j, 0));
    uint64_t least = SETTING(j, affinity_transfer_min);
    return linked >= least ? linked : plain < least ? plain : least - 1;
}

static int plan_payment(const struct job *j)
{
    struct preview *p = j->p;
    struct dsdn_ev_transfer e = {.to = p->target, .memo_hash = j->order->request.memo ? j->order->memo : NULL};
    memcpy(j->plan->reference, j->order->logged, 32);
    int rc = encode(j, dsdn_EVENT_transfer, &e); /* for its gas, which does not depend on the amounts */
    if (rc) return rc;
    uint64_t all = sendable(j);
    if ((rc = take_amount(j, all ? all : 1))) return rc;
    e.amount.units = p->amount;
    e.max_fee.units = p->fee = transfer_fees(j, p->amount);
    p->relates =
        dsdn_transfer_links(j->s, p->amount) && !dsdn_chain_affinity(j->s, j->account->key, p->target);
    return finish(j, dsdn_EVENT_transfer, &e, p->amount);
}

/* ---- delegation ---- */

static int refuse_power(const struct job *j)
{
    char share[AMOUNT_TEXT_LEN];
    return REFUSE(j, "no validator may have more than %s of all votes; this one can take at most %s more", percent_text(SETTING(j, power_max_bps), share),
                  TOKENS(dsdn_power_room(j->s, j->p->target)));
}

static int plan_delegation(const struct job *j)
{
    struct preview *p = j->p;
    uint32_t rows;
    int rc = take_amount(j, 0);
    if (rc) return rc;
    dsdn_outcome refusal = dsdn_delegation_refusal(j->s, j->account->key, p->target, p->amount, &rows);
    if (refusal == DSDN_UNMET(DELEGATION_TOO_SMALL)) return REFUSE(j, "a delegation must be at least %s", TOKENS(SETTING(j, delegation_min)));
    p->fee = dsdn_row_price(j->s, rows);
    p->due_ms = after(j, SETTING(j, validator_epoch_ms));
    rc = finish(j, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){.validator = p->target, .amount = {0, p->amount}}, p->amount);
    if (rc || !refusal) return rc;
    return refusal == DSDN_UNMET(POWER_TOO_HIGH) ? refuse_power(j) : wallet_refuse(refusal, j->error);
}

static uint32_t undelegations(const struct job *j, const struct dsdn_row_delegation *d)
{
    struct dsdn_walk w;
    uint32_t cnt = 0;
    dsdn_walk_begin(&w, &j->s->tables[dsdn_TABLE_undelegation], 0, (const uint8_t *)d, dsdn_KEY_LEN_delegation);
    while (dsdn_walk_next(&w) != DSDN_NO_ROW) cnt++;
    return cnt;
}

/* Sets what unbonds and what rounding costs when these shares move to the leaving pot. */
static void sell_shares(const struct job *j, const struct dsdn_row_delegation *d, uint64_t shares)
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(j->s, d->validator);
    uint64_t units = dsdn_shares_value(shares, pool->bonded, pool->bonded_shares), bought = dsdn_shares_bought(units, pool->leaving, pool->leaving_shares);
    uint64_t staying = dsdn_shares_value(d->shares - shares, pool->bonded - units, pool->bonded_shares - shares);
    j->p->unbonding = dsdn_shares_value(bought, pool->leaving + units, pool->leaving_shares + bought);
    j->p->rounding = dsdn_capped_sub(dsdn_delegation_value(j->s, d), staying + j->p->unbonding);
    j->p->due_ms = after(j, SETTING(j, unbonding_ms));
}

static int plan_undelegation(const struct job *j)
{
    struct preview *p = j->p;
    const struct dsdn_row_delegation *d = dsdn_delegation_of(j->s, j->account->key, p->target);
    if (!d) return REFUSE(j, "this key has no delegation to that validator; `dsdn delegations` lists its delegations");
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(j->s, p->target);
    uint64_t worth = d->pending + dsdn_delegation_value(j->s, d), least = SETTING(j, delegation_min);
    bool all = j->order->amount.unit == AMOUNT_ALL;
    p->amount = worth;
    int rc = all ? DSDN_OK : take_amount(j, 0);
    if (rc) return rc;
    if (p->amount > worth) return REFUSE(j, "the delegation is worth only %s; \"all\" takes all of it", TOKENS(worth));
    if (p->amount < worth && worth - p->amount < least)
        return REFUSE(j, "that would leave %s, but a delegation must keep at least %s; \"all\" takes all of it", TOKENS(worth - p->amount), TOKENS(least));
    p->returned = p->amount < d->pending ? p->amount : d->pending;
    if (p->amount > p->returned && undelegations(j, d) >= DSDN_UNDELEGATIONS_MAX)
        return REFUSE(j, "%d amounts are unbonding from this validator already; wait until one is paid (`dsdn unbonding`)", DSDN_UNDELEGATIONS_MAX);
    if (p->amount > p->returned) sell_shares(j, d, p->amount == worth ? d->shares : dsdn_mul_div_up(p->amount - p->returned, pool->bonded_shares, pool->bonded));
    /* A reward may arrive first, and would leave a remainder below the minimum. */
    const struct dsdn_ev_undelegated e = {.validator = p->target, .amount = {0, p->amount == worth ? UINT64_MAX : p->amount}};
    return finish(j, dsdn_EVENT_undelegated, &e, 0);
}

/* ---- stake ---- */

static int plan_stake(const struct job *j)
{
    struct preview *p = j->p;
    const uint8_t *key = j->account->key;
    const struct dsdn_row_stake *stake = dsdn_chain_stake(j->s, p->target, key);
    uint32_t node = dsdn_node_find(j->s, p->target);
    /* A storage node is registered after its stake. */
    uint8_t role = p->kind == PREVIEW_STAKE ? DSDN_NODE_ROLE_VALIDATOR : node == DSDN_NO_ROW ? DSDN_NODE_ROLE_STORAGE : dsdn_node_at(j->s, node)->role;
    if (role == DSDN_NODE_ROLE_COORDINATOR)
        return REFUSE(
            j, "that node is a coordinator and takes no stake; it is drawn by the stake of its validator");
    if (role == DSDN_NODE_ROLE_VALIDATOR && SETTING(j, stake_min_validator) == INT64_MAX)
        return REFUSE(j, "this network admits no validators yet; its founders open it with `dsdn-validator decide parameter stake_min_validator 5000000000000`");
    int rc = take_amount(j, 0);
    if (rc) return rc;
    if (stake && (stake->amount | stake->unbonding) && stake->role != role) return wallet_refuse(DSDN_UNMET(STAKE_ROLE), j->error);
    p->fee = dsdn_row_price(j->s, !stake);
    rc = finish(j, dsdn_EVENT_stake_deposited, &(struct dsdn_ev_stake_deposited){.staker = key, .beneficiary = p->target, .role = role, .amount = {0, p->amount}},
                p->amount);
    if (rc || role != DSDN_NODE_ROLE_VALIDATOR) return rc;
    if (dsdn_validator_closed(j->s, p->target)) return wallet_refuse(DSDN_UNMET(VALIDATOR_CLOSED), j->error);
    bool above_minimum = (stake ? stake->amount : 0) + p->amount > SETTING(j, stake_min_validator);
    return above_minimum && p->amount > dsdn_power_room(j->s, p->target) ? refuse_power(j) : DSDN_OK;
}

static int plan_unstake(const struct job *j)
{
    struct preview *p = j->p;
    const struct dsdn_row_stake *stake = dsdn_chain_stake(j->s, p->target, j->account->key);
    if (!stake || !stake->amount || (p->kind == PREVIEW_UNSTAKE && stake->role != DSDN_NODE_ROLE_VALIDATOR))
        return REFUSE(j, "STAKE_UNKNOWN: this key has no such stake; `dsdn stake` lists its stakes");
    int rc = take_amount(j, stake->amount);
    if (rc) return rc;
    if (p->amount > stake->amount) return REFUSE(j, "STAKE_TOO_LOW: the stake is only %s", TOKENS(stake->amount));
    p->penalty = dsdn_withdrawal_penalty(j->s, stake, p->amount);
    p->unbonding = p->amount - p->penalty;
    p->due_ms = after(j, SETTING(j, unbonding_ms));
    if (p->due_ms < dsdn_clock_wall(j->s, stake->answers_ms)) p->due_ms = dsdn_clock_wall(j->s, stake->answers_ms);
    return finish(j, dsdn_EVENT_stake_withdraw_requested, &(struct dsdn_ev_stake_withdraw_requested){.beneficiary = p->target, .amount = {0, p->amount}}, 0);
}

/* ---- a validator's other events ---- */

/* The fee is that of the latest batch: by the local clock the time in jail might be over a moment too early. */
static int plan_unjail(const struct job *j)
{
    const uint8_t *key = j->account->key;
    if (dsdn_validator_closed(j->s, key)) return wallet_refuse(DSDN_UNMET(VALIDATOR_CLOSED), j->error);
    if (!dsdn_validator_jailed(j->s, key)) return REFUSE(j, "this key is not in jail; give the validator's key with --key");
    j->p->fee = dsdn_unjail_fee(j->s, dsdn_standing_of(j->s, key), dsdn_clock_latest(j->s));
    return finish(j, dsdn_EVENT_unjail_requested, &(struct dsdn_ev_unjail_requested){.max_fee = {0, j->p->fee}}, 0);
}

static int check_validator(const struct job *j)
{
    const uint8_t *key = j->account->key;
    j->p->fee = dsdn_row_price(j->s, !dsdn_delegation_pool_of(j->s, key));
    if (dsdn_validator_closed(j->s, key)) return wallet_refuse(DSDN_UNMET(VALIDATOR_CLOSED), j->error);
    if (dsdn_sys_validator_find(j->s, key) != DSDN_NO_ROW) return DSDN_OK;
    return REFUSE(j, "this key is not a validator; give the validator's key with --key, or become one with `dsdn validator stake`");
}

static int plan_commission(const struct job *j)
{
    const struct dsdn_row_delegation_pool *pool = account_validator(j->s, j->account->key).pool;
    char most[AMOUNT_TEXT_LEN];
    uint16_t wanted = j->p->commission = (uint16_t)j->order->number;
    dsdn_outcome refusal = dsdn_commission_refusal(pool, wanted);
    int rc = check_validator(j);
    if (rc) return rc;
    if (refusal == DSDN_RESULT(NO_EFFECT)) return REFUSE(j, "that commission is set or announced already");
    if (refusal == DSDN_UNMET(COMMISSION_STEP))
        return REFUSE(
            j, "a validator with delegators can raise its commission by 1 %% at a time, so to at most %s",
            percent_text((uint64_t)pool->commission + DSDN_COMMISSION_STEP_BPS, most));
    if (refusal) return wallet_refuse(refusal, j->error);
    if (dsdn_commission_needs_notice(pool, wanted)) j->p->due_ms = after(j, SETTING(j, commission_notice_ms));
    return finish(j, dsdn_EVENT_commission_changed, &(struct dsdn_ev_commission_changed){.commission = wanted}, 0);
}

/* "-" stands for no text, because the command line has no empty values. */
static struct dsdn_view choose_text(const char *typed, const void *old, size_t old_len, bool *changed)
{
    if (!typed) return (struct dsdn_view){old, old_len};
    size_t len = strcmp(typed, "-") == 0 ? 0 : strlen(typed);
    *changed |= len != old_len || memcmp(typed, old, len) != 0;
    return (struct dsdn_view){(const uint8_t *)typed, len};
}

static int plan_description(const struct job *j)
{
    const struct dsdn_row_delegation_pool *pool = account_validator(j->s, j->account->key).pool;
    const struct wallet_request *r = &j->order->request;
    struct preview *p = j->p;
    bool changed = false;
    int rc = check_validator(j);
    if (rc) return rc;
    p->name = choose_text(r->name, pool->name, pool->name_len, &changed);
    p->website = choose_text(r->website, pool->website, pool->website_len, &changed);
    p->description = choose_text(r->description, pool->description, pool->description_len, &changed);
    if (!changed) return REFUSE(j, "that description is published already");
    const struct dsdn_ev_validator_metadata_updated e = {.name = p->name, .website = p->website, .description = p->description};
    return finish(j, dsdn_EVENT_validator_metadata_updated, &e, 0);
}

/* ---- votes ---- */

static int plan_vote(const struct job *j)
{
    struct preview *p = j->p;
    const struct dsdn_row_proposal *proposal = dsdn_proposal_of(j->s, p->proposal = j->order->number);
    uint8_t key[dsdn_KEY_LEN_community_vote];
    const struct dsdn_ev_community_vote_cast e = {.proposal = p->proposal, .vote = j->order->vote};
    dsdn_outcome refusal = dsdn_community_vote_refusal(j->s, j->account->key, &e);
    if (refusal == DSDN_RESULT(NO_EFFECT)) return REFUSE(j, "this key has cast that vote already");
    if (refusal == DSDN_UNMET(VOTER_UNKNOWN))
        return REFUSE(j, "only delegations from before the proposal give an advisory vote; validators vote with `dsdn-validator vote`");
    if (refusal) return wallet_refuse(refusal, j->error);
    dsdn_store64_be(key, p->proposal);
    memcpy(key + 8, j->account->key, 32);
    uint32_t row = dsdn_community_vote_find(j->s, key);
    const struct dsdn_row_community_vote *cast = row == DSDN_NO_ROW ? NULL : dsdn_community_vote_at(j->s, row);
    p->vote = j->order->vote;
    p->weight = cast ? cast->weight : dsdn_community_weight(j->s, j->account->key, proposal);
    p->fee = dsdn_row_price(j->s, !cast);
    return finish(j, dsdn_EVENT_community_vote_cast, &e, 0);
}

int wallet_plan(const struct wallet_account *account, const struct wallet_order *order, struct wallet_plan *plan, struct dsdn_error *error)
{
    static int (*const planners[PREVIEW_BUMP])(const struct job *) = {
        [PREVIEW_PAY] = plan_payment,           [PREVIEW_DELEGATE] = plan_delegation,  [PREVIEW_UNDELEGATE] = plan_undelegation,
        [PREVIEW_NODE_STAKE] = plan_stake,      [PREVIEW_NODE_UNSTAKE] = plan_unstake, [PREVIEW_STAKE] = plan_stake,
        [PREVIEW_UNSTAKE] = plan_unstake,       [PREVIEW_UNJAIL] = plan_unjail,        [PREVIEW_COMMISSION] = plan_commission,
        [PREVIEW_DESCRIBE] = plan_description, [PREVIEW_VOTE] = plan_vote};
    *plan = (struct wallet_plan){.preview.kind = order->request.kind};
    memcpy(plan->preview.target, order->target, 32);
    return planners[order->request.kind](&(struct job){account, account->state, order, plan, &plan->preview, error});
}
