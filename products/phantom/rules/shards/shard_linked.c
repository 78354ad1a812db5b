/* shard_linked.c: the hub accepts a shard's link, and guards the supply against that shard. */
#include "products/phantom/rules/shards/link.h"

#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/rules/shards/route.h"
#include "products/phantom/rules/shards/shard.h"

int phantom_shard_linked_check(const struct phantom_ev_shard_linked *e, const uint8_t *payload, struct dsdn_error *error)
{
    uint8_t hash[32];
    if (!e->sequence) return dsdn_fail(error, DSDN_E_MALFORMED, "a link must cover at least one batch");
    phantom_link_hash(payload, (size_t)(e->routes.items + e->routes.len - payload), hash);
    return phantom_signers_check(e->signers, e->genesis, (struct phantom_link_name){e->sequence, e->epoch}, hash, error);
}

static bool is_committee(const struct dsdn_state *hub, const struct phantom_ev_shard_linked *e)
{
    struct phantom_roster roster;
    if (!phantom_roster(hub, e->shard, e->epoch, &roster) || roster.start > phantom_ledger(hub)->index || roster.cnt != e->signers.count)
        return false;
    struct dsdn_list signers = e->signers;
    for (uint32_t i = 0; i < roster.cnt; i++)
        if (!dsdn_equal32(phantom_next_signer(&signers).seat, roster.seats[i])) return false;
    return true;
}

/* Totals are counted modulo 2^64, so one that goes backwards looks like an export above any balance. */
static dsdn_outcome judge_exports(const struct dsdn_state *hub, const struct phantom_row_shard *shard, const struct phantom_ev_shard_linked *e)
{
    uint64_t balance;
    bool overdrawn = __builtin_sub_overflow(shard->balance, e->pot - shard->pot, &balance);
    int last = -1;
    for (struct dsdn_list routes = e->routes; routes.count;) {
        struct phantom_rec_traffic traffic = phantom_next_traffic(&routes);
        const struct phantom_row_route *route = phantom_route(hub, e->shard, traffic.peer);
        bool same = traffic.total == route->total && dsdn_equal32(traffic.chain, route->chain);
        if (traffic.peer <= last || traffic.peer == e->shard || !phantom_shard(hub, traffic.peer) || traffic.count < route->count ||
            (traffic.count == route->count && !same))
            return PHANTOM_REFUSE(BAD_ROUTE);
        overdrawn |= __builtin_sub_overflow(balance, traffic.total - route->total, &balance);
        last = traffic.peer;
    }
    return overdrawn ? PHANTOM_REFUSE(OVERDRAWN) : DSDN_OUTCOME_OK;
}

dsdn_outcome phantom_shard_linked_judge(const struct dsdn_state *s, const struct phantom_ev_shard_linked *e)
{
    const struct phantom_row_shard *shard = phantom_shard(s, e->shard);
    if (!shard || e->shard == PHANTOM_HUB || !dsdn_equal32(shard->genesis, e->genesis)) return PHANTOM_REFUSE(WRONG_SHARD);
    if (e->sequence <= shard->sequence || e->epoch < shard->epoch) return PHANTOM_REFUSE(OLD_LINK);
    return is_committee(s, e) ? judge_exports(s, shard, e) : PHANTOM_REFUSE(WRONG_COMMITTEE);
}

dsdn_outcome phantom_reduce_shard_linked(struct dsdn_context *c, const struct phantom_ev_shard_linked *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = phantom_shard_linked_judge(s, e);
    if (outcome) return outcome;
    for (struct dsdn_list routes = e->routes; routes.count;) {
        struct phantom_rec_traffic traffic = phantom_next_traffic(&routes);
        phantom_route_record(s, e->shard, &traffic);
    }
    struct phantom_row_shard *shard = phantom_shard_row(s, e->shard);
    uint64_t pot = e->pot - shard->pot;
    phantom_shard_transfer(s, e->shard, PHANTOM_HUB, pot);
    phantom_ledger_edit(s, 0)->imported += pot;
    phantom_pot_add(s, pot);

    shard->pot = e->pot;
    shard->epoch = e->epoch;
    shard->sequence = e->sequence;
    if (e->hub_epoch > shard->hub_epoch) shard->hub_epoch = e->hub_epoch;
    memcpy(shard->state_root, e->state_root, 32);
    memcpy(shard->data_root, e->data_root, 32);
    phantom_committees_ended(c, e->shard, e->epoch, e->absent);
    if (++shard->links % phantom_profile(s)->attest_links == 0) phantom_attest_request(c, e->shard, e->epoch, e->sequence, e->data_root);
    return DSDN_OUTCOME_OK;
}
