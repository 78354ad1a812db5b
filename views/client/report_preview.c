#include "views/client/preview.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/duty/queries.h"
#include "roles/governance/queries.h"
#include "roles/registry/queries.h"
#include "statemachine/clock.h"
#include "views/client/wallet.h"

#include <stdarg.h>

enum { NOTE_MAX = 768 };

#define SETTING(r, name) dsdn_whole(DSDN_SETTING((r)->state, name))

void report_note(const struct report *r, const char *code, const char *format, ...)
{
    char text[NOTE_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (r->out) report_line(r, "- %s", text);
    dsdn_text_open(r->json, '{');
    dsdn_text_member_string(r->json, "code", code);
    dsdn_text_member_string(r->json, "text", text);
    dsdn_text_close(r->json, '}');
}

/* Texts for use as arguments; each lasts to the end of the calling block. */
#define AMOUNT(r, units)  amount_text(usd_rate_of((r)->state, (r)->now_ms), (units), (char[AMOUNT_TEXT_LEN]){0})
#define PERCENT(bps)      percent_text((bps), (char[AMOUNT_TEXT_LEN]){0})
#define DATE(r, ms)       report_date((r)->words, (ms), (char[REPORT_DATE_LEN]){0})
#define DURATION(r, ms)   report_duration((r)->words, (ms), (char[REPORT_DURATION_LEN]){0})
#define ADDRESS(key)      address_text((key), (char[ADDRESS_TEXT_LEN]){0})
#define HEX(bytes)        hex_text((bytes), (char[65]){0})

static const char *hex_text(const uint8_t bytes[32], char out[65])
{
    dsdn_hex_encode(bytes, 32, out);
    return out;
}

/* ---- what is asked for ---- */

static void print_vote(const struct report *r, const struct preview *p)
{
    const struct dsdn_row_proposal *proposal = dsdn_proposal_of(r->state, p->proposal);
    report_field(r, TR(r, "vote"), TR(r, "%s on proposal %llu, with weight %llu"),
                 p->vote == DSDN_VOTE_YES  ? TR(r, "yes")
                 : p->vote == DSDN_VOTE_NO ? TR(r, "no")
                                           : TR(r, "abstain"),
                 (unsigned long long)p->proposal, (unsigned long long)p->weight);
    report_own_text(r, TR(r, "title"), (struct dsdn_view){(const uint8_t *)proposal->title, proposal->title_len});
    dsdn_text_member_u64(r->json, "proposal", p->proposal);
    dsdn_text_member_u64(r->json, "weight", p->weight);
}

static void print_request(const struct report *r, const struct preview *p)
{
    const struct account_validator v = account_validator(r->state, p->target);
    const char *amount = AMOUNT(r, p->amount);
    switch (p->kind) {
    case PREVIEW_PAY:
        report_field(r, TR(r, "pay"), "%s", amount);
        report_field(r, TR(r, "to"), "%s", ADDRESS(p->target));
        report_field(r, TR(r, "public key"), "%s", HEX(p->target));
        dsdn_text_member_hex(r->json, "to", p->target, 32);
        return;
    case PREVIEW_NODE_STAKE:
    case PREVIEW_NODE_UNSTAKE:
        report_field(r, p->kind == PREVIEW_NODE_STAKE ? TR(r, "stake") : TR(r, "unstake"), "%s", amount);
        report_field(r, TR(r, "node"), "%s", HEX(p->target));
        dsdn_text_member_hex(r->json, "node", p->target, 32);
        return;
    case PREVIEW_TRADE: report_trade_request(r, p); return;
    case PREVIEW_VOTE: print_vote(r, p); return;
    case PREVIEW_BUMP:
        report_field(r, TR(r, "replace"), "%s", HEX(p->target));
        report_field(r, TR(r, "gas price"), "%llu", (unsigned long long)p->gas_price);
        dsdn_text_member_decimal(r->json, "gas_price", p->gas_price);
        return;
    case PREVIEW_DELEGATE: report_field(r, TR(r, "delegate"), "%s", amount); break;
    case PREVIEW_UNDELEGATE: report_field(r, TR(r, "undelegate"), "%s", amount); break;
    case PREVIEW_STAKE: report_field(r, TR(r, "stake"), "%s", amount); break;
    case PREVIEW_UNSTAKE: report_field(r, TR(r, "unstake"), "%s", amount); break;
    case PREVIEW_UNJAIL: report_field(r, TR(r, "request"), "%s", TR(r, "leave jail")); break;
    case PREVIEW_COMMISSION: report_field(r, TR(r, "request"), TR(r, "set the commission to %s"), PERCENT(p->commission)); break;
    case PREVIEW_DESCRIBE:
        report_field(r, TR(r, "request"), "%s", TR(r, "publish this description"));
        report_own_text(r, TR(r, "name"), p->name);
        report_own_text(r, TR(r, "website"), p->website);
        report_own_text(r, TR(r, "description"), p->description);
        break;
    }
    if (p->kind != PREVIEW_DESCRIBE) report_validator_terms(r, &v);
    dsdn_text_member_hex(r->json, "validator", p->target, 32);
}

/* ---- what follows from it ---- */

static void note_payment(const struct report *r, const struct preview *p)
{
    const struct dsdn_state *s = r->state;
    if (dsdn_sys_validator_find(s, p->target) != DSDN_NO_ROW)
        report_note(r, "validator_recipient", "%s", TR(r, "The recipient is a validator.  This gives it the tokens; `dsdn delegate` keeps them yours."));
    else if (dsdn_node_find(s, p->target) != DSDN_NO_ROW && !dsdn_equal32(dsdn_node_at(s, dsdn_node_find(s, p->target))->operator, p->target))
        report_note(r, "node_recipient", "%s", TR(r, "The recipient is a node's own key, not its operator.  This is not a stake."));
    else if (dsdn_account_find(s, p->target) == DSDN_NO_ROW && dsdn_sys_nonce_find(s, p->target) == DSDN_NO_ROW)
        report_note(r, "new_recipient", "%s", TR(r, "The network has never seen this recipient.  Check the address, or send a small amount first."));
    if (p->relates) {
        report_note(r, "related", TR(r, "From %s on, a payment links the two wallets: for %s either side or the sequencer can mark them as related."),
                    AMOUNT(r, SETTING(r, affinity_transfer_min)), DURATION(r, SETTING(r, affinity_window_ms)));
        report_note(r, "related_effect", "%s", TR(r, "The mark is permanent: the nodes of one then get no workloads of the other, and their nodes never check each other."));
    }
    report_note(r, "irreversible", "%s", TR(r, "A payment cannot be undone."));
}

static void note_delegation(const struct report *r, const struct preview *p)
{
    const struct dsdn_row_delegation *d = dsdn_delegation_of(r->state, r->user, p->target);
    report_note(r, "pending", TR(r, "The tokens are pending until %s, without rewards or risk.  Then rewards are added by themselves."), DATE(r, p->due_ms));
    if (d && d->pending) report_note(r, "pending_restarts", TR(r, "The %s that are pending already wait until then too."), AMOUNT(r, d->pending));
    report_note(r, "slash_risk", TR(r, "You lose %s each time the validator is jailed for being offline, and %s if it signs twice."),
                PERCENT(SETTING(r, slash_liveness_bps)), PERCENT(SETTING(r, slash_double_sign_bps)));
    report_note(r, "commission_notice", TR(r, "It can raise its commission by 1 %% at a time, with a notice of %s."), DURATION(r, SETTING(r, commission_notice_ms)));
    report_note(r, "unbonding_period", TR(r, "Getting the tokens back takes %s."), DURATION(r, SETTING(r, unbonding_ms)));
    report_note(r, "rounding", "%s", TR(r, "The tokens buy whole shares of a pool, so rounding can cost 0.00000001 NUSA."));
}

static void note_withdrawal(const struct report *r, const struct preview *p)
{
    if (p->returned) report_note(r, "returned", TR(r, "%s are still pending, and return at once."), AMOUNT(r, p->returned));
    if (p->penalty)
        report_note(r, "jail_penalty", TR(r, "The validator is in jail, so %s of the amount is lost: %s.  `dsdn unjail` first avoids that."),
                    PERCENT(SETTING(r, slash_jailed_bps)), AMOUNT(r, p->penalty));
    if (p->unbonding)
        report_note(r, "unbonding", TR(r, "%s return on %s or later.  Until then they earn nothing and can be slashed; this cannot be cancelled."),
                    AMOUNT(r, p->unbonding), DATE(r, p->due_ms));
    if (p->rounding) report_note(r, "rounding", TR(r, "Rounding to whole shares leaves %s with the other delegators."), AMOUNT(r, p->rounding));
}

static void note_node(const struct report *r, const struct preview *p)
{
    const struct dsdn_state *s = r->state;
    uint32_t row = dsdn_node_find(s, p->target);
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    if (p->kind == PREVIEW_NODE_UNSTAKE) {
        uint64_t least = n && dsdn_equal32(n->operator, r->user) ? dsdn_stake_minimum(s, n->role, n->node_class) : 0;
        if (least && n->status != DSDN_NODE_CLOSED && dsdn_chain_stake(s, p->target, r->user)->amount - p->amount < least)
            report_note(r, "below_minimum", TR(r, "Below a stake of %s the node gets no work and no rewards."), AMOUNT(r, least));
        return;
    }
    if (!n) report_note(r, "new_node", "%s", TR(r, "No node with this ID is registered yet.  Check the ID."));
    if (n && !dsdn_equal32(n->operator, r->user))
        report_note(r, "not_operator", "%s", TR(r, "You do not operate this node, so your stake does not count for it and earns nothing."));
    report_note(r, "slash_risk", "%s", TR(r, "The stake is slashed if the node misbehaves or loses the last copy of a chunk."));
    report_note(r, "unbonding_period", TR(r, "Getting the tokens back takes %s."), DURATION(r, SETTING(r, unbonding_ms)));
}

/* False: with this own stake the key gets a place among the active validators. */
static bool note_no_place(const struct report *r, const struct account_validator *v, uint64_t own)
{
    const struct dsdn_sys_row_validator *active[DSDN_ACTIVE_MAX];
    uint32_t cnt = dsdn_chain_validators(r->state, active, DSDN_ACTIVE_MAX);
    uint64_t places = SETTING(r, max_validators);
    if (v->status == VALIDATOR_ACTIVE || !places || cnt < places || own + v->pool->bonded + v->pool->pending > active[places - 1]->stake) return false;
    report_note(r, "no_place",
                TR(r, "All places for validators are taken.  To be active and earn, this key needs over %s with delegations (dsdn delegate), or a higher max_validators."),
                AMOUNT(r, active[places - 1]->stake));
    return true;
}

static void note_own_stake(const struct report *r, const struct preview *p)
{
    const struct account_validator v = account_validator(r->state, r->user);
    uint64_t least = SETTING(r, stake_min_validator), after = p->kind == PREVIEW_STAKE ? v.own + p->amount : v.own - p->amount;
    if (after < least)
        report_note(r, "below_minimum", TR(r, "Below an own stake of %s this key is no validator, and its delegators earn nothing."), AMOUNT(r, least));
    if (p->kind != PREVIEW_STAKE) return;
    if (after >= least && !note_no_place(r, &v, after) && v.status == VALIDATOR_NONE)
        report_note(r, "candidate", "%s", TR(r, "This key becomes a candidate, and can be active from the next epoch.  Run dsdn-validator with it by then."));
    if (dsdn_state_v4(r->state) && SETTING(r, duty_ms) && SETTING(r, uptime_min_bps))
        report_note(r, "jail_risk", TR(r, "Missing too many reports means jail, and costs %s, %s and %s of the stake.  The third time closes the key for good."),
                    PERCENT(SETTING(r, slash_first_bps)), PERCENT(SETTING(r, slash_second_bps)), PERCENT(SETTING(r, slash_third_bps)));
    report_note(r, "slash_risk", TR(r, "Signing twice costs %s of the stake."), PERCENT(SETTING(r, slash_double_sign_bps)));
    report_note(r, "unbonding_period", TR(r, "Getting the tokens back takes %s."), DURATION(r, SETTING(r, unbonding_ms)));
}

static void note_unjail(const struct report *r, const struct preview *p)
{
    const struct account_validator v = account_validator(r->state, r->user);
    if (p->fee) report_note(r, "early_release", TR(r, "Leaving jail is free from %s."), DATE(r, dsdn_clock_wall(r->state, v.standing->jailed_until)));
    if (v.own < SETTING(r, stake_min_validator))
        report_note(r, "below_minimum", TR(r, "Below an own stake of %s this key is no validator, and its delegators earn nothing."),
                    AMOUNT(r, SETTING(r, stake_min_validator)));
    else if (!note_no_place(r, &v, v.own))
        report_note(r, "candidate", "%s", TR(r, "This key becomes a candidate, and can be active from the next epoch.  Run dsdn-validator with it by then."));
}

static void note_effects(const struct report *r, const struct preview *p)
{
    switch (p->kind) {
    case PREVIEW_PAY: note_payment(r, p); break;
    case PREVIEW_DELEGATE: note_delegation(r, p); break;
    case PREVIEW_UNDELEGATE: break;
    case PREVIEW_TRADE: report_trade_effects(r, p); return;
    case PREVIEW_NODE_STAKE:
    case PREVIEW_NODE_UNSTAKE: note_node(r, p); break;
    case PREVIEW_STAKE:
    case PREVIEW_UNSTAKE: note_own_stake(r, p); break;
    case PREVIEW_UNJAIL: note_unjail(r, p); break;
    case PREVIEW_COMMISSION:
        if (p->due_ms) report_note(r, "commission_notice", TR(r, "The rise is announced now, and takes effect on %s."), DATE(r, p->due_ms));
        break;
    case PREVIEW_DESCRIBE: report_note(r, "public", "%s", TR(r, "The texts stay in the public log for good.")); break;
    case PREVIEW_VOTE: report_note(r, "advisory", "%s", TR(r, "The vote is public and only advice: the validators decide.")); break;
    case PREVIEW_BUMP: report_note(r, "replacement", "%s", TR(r, "Both transactions have the same nonce, so at most one of them is applied.")); break;
    }
    note_withdrawal(r, p);
}

static void note_history(const struct report *r, const struct preview *p)
{
    if (!dsdn_zero32(p->resumed))
        report_note(r, "resumed", TR(r, "This repeats transaction %.16s, which is not in the log.  At most one of the two is applied."), HEX(p->resumed));
    else if (!dsdn_zero32(p->similar))
        report_note(r, "similar", TR(r, "You signed the same on %s, as transaction %.16s.  This is a further one."), DATE(r, p->similar_ms), HEX(p->similar));
    if (!dsdn_zero32(p->pending))
        report_note(r, "other_pending", TR(r, "Transaction %.16s is still pending.  The balance above does not include it."), HEX(p->pending));
}

void report_cost(const struct report *r, const struct preview *p)
{
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    report_field(r, TR(r, "fee"), "%s", p->fee + p->gas ? AMOUNT(r, p->fee + p->gas) : TR(r, "none"));
    report_amount(r, TR(r, "balance now"), rate, p->before);
    report_amount(r, TR(r, "afterwards"), rate, p->after);
}

void report_preview(const struct report *r, const struct preview *p)
{
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    bool locks = p->kind == PREVIEW_DELEGATE || p->kind == PREVIEW_STAKE || p->kind == PREVIEW_NODE_STAKE;
    print_request(r, p);
    report_cost(r, p);
    report_rate(r, rate);
    dsdn_text_member_decimal(r->json, "amount", p->amount);
    dsdn_text_member_decimal(r->json, "fee", p->fee + p->gas);
    dsdn_text_member_decimal(r->json, "balance_before", p->before);
    dsdn_text_member_decimal(r->json, "balance_after", p->after);
    if (p->unbonding) dsdn_text_member_decimal(r->json, "unbonding", p->unbonding);
    if (p->penalty) dsdn_text_member_decimal(r->json, "penalty", p->penalty);
    if (p->due_ms) dsdn_text_member_u64(r->json, "due_ms", p->due_ms);
    usd_rate_write(r->json, rate);
    report_open_list(r, "notes");
    note_history(r, p);
    note_effects(r, p);
    if (locks && p->after < p->gas) report_note(r, "no_gas_left", "%s", TR(r, "What remains does not cover the gas for getting the tokens back."));
    dsdn_text_close(r->json, ']');
}
