/* epoch.c: the life of a committee, from the genesis or the draw until its rows are erased. */
#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/rules/shards/shard.h"
#include "statemachine/quorum.h"

void phantom_committee_put(struct dsdn_state *s, const struct phantom_roster *roster)
{
    uint8_t key[10];
    phantom_member_key(roster->shard, roster->epoch, 0, key);
    struct phantom_row_shard_committee *committee = phantom_shard_committee_edit(s, phantom_shard_committee_insert(s, key));
    committee->size = (uint8_t)roster->cnt;
    committee->start = roster->start;
    phantom_roster_hash(roster, committee->roster);
    for (uint32_t i = 0; i < roster->cnt; i++) {
        key[9] = (uint8_t)i;
        struct phantom_row_shard_member *member = phantom_shard_member_edit(s, phantom_shard_member_insert(s, key));
        memcpy(member->seat, roster->seats[i], 32);
        memcpy(member->payout_key, roster->payout_keys[i], 32);
        member->bonded = phantom_seat_row(s, member->seat) != NULL;
        if (member->bonded) phantom_seat_change(s, member->seat)->committees++;
    }
}

void phantom_seats_genesis_rows(uint32_t *rows)
{
    rows[phantom_TABLE_seating] += 1;
    rows[phantom_TABLE_shard_committee] += PHANTOM_DRAW_AHEAD;
    rows[phantom_TABLE_shard_member] += PHANTOM_DRAW_AHEAD * PHANTOM_SEATS_MAX;
}

void phantom_seats_genesis(struct dsdn_context *c)
{
    static const uint8_t zero;
    struct dsdn_state *s = c->state;
    const struct phantom_row_profile *p = phantom_profile(s);
    struct phantom_row_seating *seating = phantom_seating_edit(s, phantom_seating_insert(s, &zero));
    struct phantom_roster roster = {.shard = (uint32_t)p->shard};
    roster.cnt = dsdn_quorum_members(s, roster.seats[0], PHANTOM_SEATS_MAX);
    if (!phantom_is_hub(s)) {
        phantom_committee_put(s, &roster);
        return;
    }
    memcpy(seating->seed, p->seed, 32);
    for (uint32_t i = 0; i < roster.cnt; i++) memcpy(roster.payout_keys[i], p->founder_lock, 32);
    for (; roster.epoch < PHANTOM_DRAW_AHEAD; roster.epoch++) {
        roster.start = roster.epoch * p->epoch_anchors;
        phantom_committee_put(s, &roster);
    }
}

void phantom_committee_install(struct dsdn_context *c, const struct phantom_roster *roster)
{
    struct dsdn_state *s = c->state;
    const struct phantom_row_shard_committee *committee = phantom_committee(s, roster->shard, roster->epoch);
    if (roster->epoch < phantom_epoch(s)) return;
    if (!committee) {
        phantom_committee_put(s, roster);
        return;
    }
    if (committee->size != roster->cnt) return;
    struct phantom_row_shard_committee *changed = phantom_committee_change(s, roster->shard, roster->epoch);
    changed->start = roster->start;
    phantom_roster_hash(roster, changed->roster);
    for (uint32_t i = 0; i < roster->cnt; i++)
        memcpy(phantom_member_change(s, roster->shard, roster->epoch, i)->payout_key, roster->payout_keys[i], 32);
}

static void end_committee(struct dsdn_state *s, uint32_t shard, uint64_t epoch, uint64_t absent, uint64_t now)
{
    struct phantom_row_shard_committee *committee = phantom_committee_change(s, shard, epoch);
    committee->ended = 1;
    committee->ended_at = now;
    committee->absent = absent;
    for (uint32_t i = 0; i < committee->size; i++) {
        const struct phantom_row_shard_member *member = phantom_member(s, shard, epoch, i);
        if (!member->bonded) continue;
        struct phantom_row_seat *seat = phantom_seat_change(s, member->seat);
        seat->committees--;
        seat->duty_until = phantom_max(seat->duty_until, now);
        if (absent >> i & 1)
            seat->eligible_from = phantom_max(seat->eligible_from, phantom_epoch(s) + phantom_profile(s)->cooldown_epochs);
    }
}

void phantom_committees_ended(struct dsdn_context *c, uint32_t shard, uint64_t epoch, uint64_t absent)
{
    if (shard == PHANTOM_HUB || !phantom_committee(c->state, shard, epoch)) return;
    for (; epoch > 0; epoch--, absent = 0) {
        const struct phantom_row_shard_committee *committee = phantom_committee(c->state, shard, epoch - 1);
        if (!committee || committee->ended) break;
        end_committee(c->state, shard, epoch - 1, absent, c->time_ms);
    }
}

static uint64_t absentees(const struct dsdn_state *s, uint32_t shard, uint64_t epoch)
{
    const struct phantom_row_shard_committee *committee = phantom_committee(s, shard, epoch);
    uint64_t absent = 0;
    for (uint32_t i = 0; i < committee->size; i++)
        if (2 * phantom_member(s, shard, epoch, i)->judged < committee->anchors) absent |= UINT64_C(1) << i;
    return absent;
}

/* Members and tickets stay as long as evidence can name them, or the paths of a payout are derived from them. */
static void erase_old_rows(struct dsdn_state *s, uint64_t now)
{
    uint64_t keep = phantom_max(phantom_profile(s)->claim_anchors, phantom_profile(s)->unbonding_anchors);
    phantom_payouts_expire(s, now);
    phantom_faults_expire(s, now);
    PHANTOM_EACH_ROW(s, ticket, row)
        if (now >= phantom_draw_end(s, dsdn_load64_be(phantom_ticket_at(s, row)->epoch)) + keep) phantom_ticket_erase(s, row);
    PHANTOM_EACH_ROW(s, shard_committee, row) {
        const struct phantom_row_shard_committee *committee = phantom_shard_committee_at(s, row);
        if (!committee->ended || now < committee->ended_at + keep) continue;
        for (uint32_t i = 0; i < committee->size; i++) {
            uint8_t key[10];
            phantom_member_key(committee->shard[0], dsdn_load64_be(committee->epoch), i, key);
            phantom_shard_member_erase(s, phantom_shard_member_find(s, key));
        }
        phantom_shard_committee_erase(s, row);
    }
}

static void members_of(const struct phantom_roster *roster, struct phantom_members *members)
{
    members->cnt = roster->cnt;
    memcpy(members->keys, roster->seats, 32u * roster->cnt);
}

/* Opens the shards whose first committee starts with this epoch of the hub. */
static void open_shards(struct dsdn_context *c, const struct phantom_roster *hub)
{
    struct phantom_roster first;
    struct phantom_members members, hub_members;
    members_of(hub, &hub_members);
    for (uint32_t shard = phantom_ledger(c->state)->shards_open;
         phantom_roster(c->state, shard, 0, &first) && first.start <= hub->start; shard++) {
        members_of(&first, &members);
        phantom_shard_open(c, hub->epoch, &members, &hub_members);
    }
}

bool phantom_seats_anchor(struct dsdn_context *c, const struct phantom_ev_anchor_finalized *e)
{
    struct dsdn_state *s = c->state;
    const bool hub = phantom_is_hub(s);
    const uint32_t shard = (uint32_t)phantom_profile(s)->shard;
    const uint64_t epoch = phantom_epoch(s), now = phantom_ledger(s)->index;
    phantom_fees_split(c, e);
    phantom_committee_change(s, shard, epoch)->anchors++;
    const struct phantom_row_shard_committee *next = phantom_committee(s, shard, epoch + 1);
    if (!next || now < next->start) return false;

    phantom_fees_pay(c);
    end_committee(s, shard, epoch, absentees(s, shard, epoch), now);
    if (hub && epoch >= PHANTOM_DRAW_AHEAD) phantom_attestors_pay(c, epoch - PHANTOM_DRAW_AHEAD);
    if (hub) phantom_draw(c, epoch, next->start + phantom_profile(s)->epoch_anchors);
    erase_old_rows(s, now);

    struct phantom_roster roster;
    phantom_roster(s, shard, epoch + 1, &roster);
    dsdn_quorum_replace(s, epoch + 1, roster.seats[0], roster.cnt);
    if (hub) {
        phantom_mint_on_epoch(c, epoch + 1, phantom_seating(s)->seed);
        open_shards(c, &roster);
    }
    return true;
}
