/* bond.c: locking, topping up and unlocking bonds. */
#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/rules/ledger/spend.h"

enum { DEADLINE_UNBOND = 0x0F10 };

static struct phantom_spend spend_of(const struct phantom_seats_input *in, const struct phantom_ev_bond_locked *e)
{
    return PHANTOM_SPEND(PHANTOM_TYPE_bond_locked, e, in->payload.bytes, in->payload.len);
}

int phantom_check_bond_locked(const struct phantom_seats_input *in, const struct phantom_ev_bond_locked *e, struct dsdn_error *error)
{
    static const char *const names[] = {"seat", "attest", "bond", "payout"};
    const uint8_t *keys[] = {e->seat, e->attest_key, e->bond_key, e->payout_key};
    for (int i = 1; i < 4; i++) {
        if (!phantom_schnorr_key_valid(keys[i]))
            return dsdn_fail(error, DSDN_E_MALFORMED, "the %s key is not a valid x-only key", names[i]);
        for (int j = 0; j < i; j++)
            if (dsdn_equal32(keys[i], keys[j]))
                return dsdn_fail(error, DSDN_E_MALFORMED, "the %s key and the %s key must differ", names[j], names[i]);
    }

    struct phantom_enrolment enrolment = {0};
    uint8_t message[32];
    memcpy(enrolment.seat, e->seat, 32);
    memcpy(enrolment.attest_key, e->attest_key, 32);
    memcpy(enrolment.bond_key, e->bond_key, 32);
    memcpy(enrolment.payout_key, e->payout_key, 32);
    memcpy(enrolment.operator_key, e->operator_key, 32);
    memcpy(enrolment.address, e->address.bytes, e->address.len);
    phantom_enrolment_message(&enrolment, in->genesis, message);
    if (!dsdn_verify(NULL, e->seat, message, e->seat_signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the seat key has not signed these keys and this address for this network");
    if (!phantom_schnorr_verify(e->operator_key, message, e->operator_signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the operator key has not signed these keys and this address for this network");
    const struct phantom_spend spend = spend_of(in, e);
    return phantom_spend_check(&spend, in->genesis, error);
}

static bool same_enrolment(const struct phantom_row_seat *seat, const struct phantom_ev_bond_locked *e)
{
    return dsdn_equal32(seat->attest_key, e->attest_key) && dsdn_equal32(seat->bond_key, e->bond_key) &&
           dsdn_equal32(seat->payout_key, e->payout_key) && dsdn_equal32(seat->operator_key, e->operator_key) &&
           seat->address_len == e->address.len && memcmp(seat->address, e->address.bytes, e->address.len) == 0;
}

static dsdn_outcome plan_lock(const struct phantom_seats_input *in, const struct phantom_ev_bond_locked *e,
                              struct phantom_spend_plan *plan)
{
    const struct phantom_row_profile *profile = phantom_profile(in->state);
    if (!phantom_is_hub(in->state)) return PHANTOM_REFUSE(WRONG_SHARD);
    const struct phantom_row_seat *seat = phantom_seat_row(in->state, e->seat);
    if (seat && !same_enrolment(seat, e)) return PHANTOM_REFUSE(SEAT_DIFFERS);
    if (seat && seat->leaving) return PHANTOM_REFUSE(LEAVING);
    if (!e->amount || e->amount != profile->bond - (seat ? seat->bond : 0)) return PHANTOM_REFUSE(WRONG_AMOUNT);

    const struct phantom_spend spend = spend_of(in, e);
    dsdn_outcome outcome = phantom_spend_judge(in->state, in->now, &spend, e->amount, true, plan);
    if (outcome) return outcome;
    /* Fees are paid out mature, so a large fee would let a seat ripen its own mints. */
    if (plan->mature_at && plan->fee > 2 * profile->fee_per_byte * in->payload.len) return PHANTOM_REFUSE(FEE_TOO_HIGH);
    return DSDN_OUTCOME_OK;
}

dsdn_outcome phantom_judge_bond_locked(const struct phantom_seats_input *in, const struct phantom_ev_bond_locked *e)
{
    struct phantom_spend_plan plan;
    return plan_lock(in, e, &plan);
}

dsdn_outcome phantom_reduce_bond_locked(struct dsdn_context *c, const struct phantom_ev_bond_locked *e)
{
    const struct phantom_seats_input in = phantom_input_of(c);
    const struct phantom_spend spend = spend_of(&in, e);
    struct phantom_spend_plan plan;
    dsdn_outcome outcome = plan_lock(&in, e, &plan);
    if (outcome) return outcome;

    phantom_spend_apply(c, &spend, &plan);
    if (!phantom_seat_row(c->state, e->seat)) {
        struct phantom_row_seat *seat = phantom_seat_edit(c->state, phantom_seat_insert(c->state, e->seat));
        memcpy(seat->attest_key, e->attest_key, 32);
        memcpy(seat->bond_key, e->bond_key, 32);
        memcpy(seat->payout_key, e->payout_key, 32);
        memcpy(seat->operator_key, e->operator_key, 32);
        memcpy(seat->address, e->address.bytes, e->address.len);
        seat->address_len = (uint8_t)e->address.len;
        phantom_spend_id(&spend, c->genesis, seat->bond_id);
        seat->eligible_from = phantom_epoch(c->state) + phantom_profile(c->state)->activation_epochs;
    }
    struct phantom_row_seat *seat = phantom_seat_change(c->state, e->seat);
    seat->bond += e->amount;
    seat->mature_at = phantom_max(seat->mature_at, plan.mature_at);
    return DSDN_OUTCOME_OK;
}

int phantom_check_bond_unlocked(const struct phantom_seats_input *in, const struct phantom_ev_bond_unlocked *e,
                                struct dsdn_error *error)
{
    uint8_t message[32];
    phantom_unlock_message(e, in->genesis, message);
    if (!phantom_schnorr_verify(e->bond_key, message, e->signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the bond key has not signed this request for this network");
    return DSDN_OK;
}

dsdn_outcome phantom_judge_bond_unlocked(const struct phantom_seats_input *in, const struct phantom_ev_bond_unlocked *e)
{
    const struct phantom_row_seat *seat = phantom_seat_row(in->state, e->seat);
    if (!seat) return PHANTOM_REFUSE(NO_SEAT);
    if (!dsdn_equal32(seat->bond_key, e->bond_key)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (!dsdn_equal32(seat->bond_id, e->bond_id)) return PHANTOM_REFUSE(SEAT_DIFFERS);
    return seat->leaving ? PHANTOM_REFUSE(LEAVING) : DSDN_OUTCOME_OK;
}

static void wait_from(struct dsdn_context *c, const uint8_t seat[32], uint64_t from)
{
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, from + phantom_profile(c->state)->unbonding_anchors, DEADLINE_UNBOND, seat, 32);
}

dsdn_outcome phantom_reduce_bond_unlocked(struct dsdn_context *c, const struct phantom_ev_bond_unlocked *e)
{
    const struct phantom_seats_input in = phantom_input_of(c);
    dsdn_outcome outcome = phantom_judge_bond_unlocked(&in, e);
    if (outcome) return outcome;
    struct phantom_row_seat *seat = phantom_seat_change(c->state, e->seat);
    seat->leaving = 1;
    seat->exit_kind = e->kind;
    memcpy(seat->exit_lock, e->lock, 32);
    wait_from(c, e->seat, c->time_ms);
    return DSDN_OUTCOME_OK;
}

static void unbond(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = phantom_seat_find(c->state, subject);
    const struct phantom_row_seat *seat = phantom_seat_at(c->state, row);
    uint64_t free_from = seat->committees ? c->time_ms : seat->duty_until;
    if (c->time_ms < free_from + phantom_profile(c->state)->unbonding_anchors) {
        wait_from(c, subject, free_from);
        return;
    }
    if (seat->bond) {
        const struct phantom_rec_output output = {
            .value = seat->bond, .kind = seat->exit_kind, .lock = seat->exit_lock, .datum = {seat->exit_lock, 0}};
        uint8_t id[32];
        phantom_blake3_tagged("phantom/unbond/1", seat->bond_id, 32, id);
        phantom_output_make(c->state, id, 0, &output, seat->mature_at);
    }
    phantom_seat_erase(c->state, row);
}

const struct dsdn_deadline_kind phantom_seats_deadlines[] = {
    {DEADLINE_UNBOND, "unbond", "Pays an unlocked bond, or waits longer if the seat has had a duty within the unbonding time.", unbond,
     {{phantom_TABLE_output, 1}, {dsdn_sys_TABLE_deadline, 1}}},
    {0},
};
