/* hub_linked.c: a shard follows the hub.  It knows the hub's committees by their hashes, each announced by the one before. */
#include "products/phantom/rules/shards/link.h"

#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/rules/shards/route.h"
#include "statemachine/proof.h"

static dsdn_outcome judge_signers(const struct dsdn_state *s, const uint8_t genesis[32], uint32_t epoch, struct dsdn_list signers)
{
    const struct phantom_row_linking *linking = phantom_linking(s);
    uint8_t hash[32];
    if (phantom_is_hub(s) || !dsdn_equal32(genesis, phantom_profile(s)->hub)) return PHANTOM_REFUSE(WRONG_SHARD);
    if (epoch < linking->hub_epoch) return PHANTOM_REFUSE(OLD_LINK);
    phantom_signers_hash(signers, hash);
    bool known = epoch == linking->hub_epoch ? dsdn_equal32(hash, linking->hub_committee)
                                             : epoch == linking->hub_epoch + 1 && dsdn_equal32(hash, linking->next_committee);
    return known ? DSDN_OUTCOME_OK : PHANTOM_REFUSE(WRONG_COMMITTEE);
}

/* A signature of the next committee shows that the hub has entered its epoch. */
static struct phantom_row_linking *follow(struct dsdn_state *s, uint32_t epoch)
{
    struct phantom_row_linking *linking = phantom_linking_edit(s, 0);
    if (epoch == linking->hub_epoch) return linking;
    linking->hub_epoch = epoch;
    memcpy(linking->hub_committee, linking->next_committee, 32);
    memset(linking->next_committee, 0, 32);
    return linking;
}

int phantom_announcement_check(const struct phantom_ev_hub_committee_announced *e, struct dsdn_error *error)
{
    return phantom_signers_check(e->signers, e->genesis, (struct phantom_link_name){0, e->epoch}, e->next, error);
}

dsdn_outcome phantom_announcement_judge(const struct dsdn_state *s, const struct phantom_ev_hub_committee_announced *e)
{
    const struct phantom_row_linking *linking = phantom_linking(s);
    dsdn_outcome outcome = judge_signers(s, e->genesis, e->epoch, e->signers);
    return !outcome && e->epoch == linking->hub_epoch && !dsdn_zero32(linking->next_committee) ? PHANTOM_REFUSE(OLD_LINK) : outcome;
}

dsdn_outcome phantom_reduce_hub_committee_announced(struct dsdn_context *c, const struct phantom_ev_hub_committee_announced *e)
{
    dsdn_outcome outcome = phantom_announcement_judge(c->state, e);
    if (!outcome) memcpy(follow(c->state, e->epoch)->next_committee, e->next, 32);
    return outcome;
}

int phantom_hub_linked_check(const struct phantom_ev_hub_linked *e, const uint8_t *payload, struct dsdn_error *error)
{
    struct dsdn_proof proof;
    struct dsdn_error cause;
    uint8_t notice[32];
    if (!e->sequence) return dsdn_fail(error, DSDN_E_MALFORMED, "a link must cover at least one batch");
    if (dsdn_proof_check_of(&phantom_catalogue, e->proof.bytes, e->proof.len, e->state_root, &proof, &cause))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the proof in the hub's link is wrong: %s", cause.message);
    phantom_notice_hash(payload, (size_t)(e->rosters.items + e->rosters.len - payload), notice);
    if (proof.table != phantom_catalogue.tables[phantom_TABLE_notice - DSDN_SYSTEM_TABLES].id || !proof.present || proof.value_len != 32 ||
        !dsdn_equal32(proof.value, notice))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the hub's link does not prove these routes and committees");
    if (proof.head.sequence != e->sequence || proof.head.time_ms + 1 != e->index)
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the hub's link does not prove this sequence and anchor index");
    return phantom_signers_check(e->signers, e->genesis, (struct phantom_link_name){e->sequence, e->epoch}, e->state_root, error);
}

dsdn_outcome phantom_hub_linked_judge(const struct dsdn_state *s, const struct phantom_ev_hub_linked *e)
{
    if (e->shard != phantom_profile(s)->shard) return PHANTOM_REFUSE(WRONG_SHARD);
    if (e->sequence <= phantom_linking(s)->hub_sequence) return PHANTOM_REFUSE(OLD_LINK);
    for (struct dsdn_list rosters = e->rosters; rosters.count;) {
        struct phantom_rec_roster roster = phantom_next_roster(&rosters);
        if (!roster.seats.count || roster.seats.count != roster.payout_keys.count) return PHANTOM_REFUSE(BAD_FORM);
    }
    return judge_signers(s, e->genesis, e->epoch, e->signers);
}

dsdn_outcome phantom_reduce_hub_linked(struct dsdn_context *c, const struct phantom_ev_hub_linked *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = phantom_hub_linked_judge(s, e);
    if (outcome) return outcome;
    follow(s, e->epoch)->hub_sequence = e->sequence;
    struct phantom_row_ledger *ledger = phantom_ledger_edit(s, 0);
    if (e->index > ledger->index) ledger->index = e->index;
    if (e->shards_open > ledger->shards_open) ledger->shards_open = e->shards_open;
    for (struct dsdn_list routes = e->routes; routes.count;) {
        struct phantom_rec_traffic traffic = phantom_next_traffic(&routes);
        phantom_route_confirm(s, traffic.peer, &traffic);
    }
    for (struct dsdn_list rosters = e->rosters; rosters.count;) {
        struct phantom_rec_roster drawn = phantom_next_roster(&rosters);
        struct phantom_roster roster = {.shard = e->shard, .cnt = drawn.seats.count, .epoch = drawn.epoch, .start = drawn.start};
        memcpy(roster.seats, drawn.seats.items, drawn.seats.len);
        memcpy(roster.payout_keys, drawn.payout_keys.items, drawn.payout_keys.len);
        if (roster.epoch >= phantom_epoch(s)) phantom_committee_install(c, &roster);
    }
    return DSDN_OUTCOME_OK;
}
