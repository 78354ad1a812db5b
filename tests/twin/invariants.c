/* invariants.c: what holds of the engine's state after every event and every deadline, whatever the log says.
 */
#include "roles/dsdn.h"
#include "tests/twin/invariants.h"

enum { ROWS = 4096 };

__extension__ typedef unsigned __int128 wide;

/* What is promised and not paid yet. */
static uint64_t held_by_rows(const struct dsdn_state *s, const struct dsdn_row_supply *supply)
{
    uint64_t held = supply->shared + held_by_market(s);
    for (EACH(s, dsdn_TABLE_lease, row)) held += dsdn_lease_at(s, row)->funds + dsdn_lease_at(s, row)->deposits;
    for (EACH(s, dsdn_TABLE_workload, row)) held += dsdn_workload_at(s, row)->escrow;
    for (EACH(s, dsdn_TABLE_receipt, row)) held += dsdn_receipt_at(s, row)->reward;
    for (EACH(s, dsdn_TABLE_game, row)) held += dsdn_game_at(s, row)->bond;
    for (EACH(s, dsdn_TABLE_pot, row)) held += dsdn_pot_at(s, row)->funds;
    for (EACH(s, dsdn_TABLE_proposal, row)) held += dsdn_proposal_at(s, row)->deposit;
    return held;
}

static bool supply_conserved(struct invariants *v, const struct dsdn_state *s)
{
    static const uint8_t zero[1];
    uint32_t at = dsdn_supply_find(s, zero);
    if (at == DSDN_NO_ROW) return true;
    const struct dsdn_row_supply *supply = dsdn_supply_at(s, at);
    uint64_t balances = 0, staked = 0, unbonding = 0, issued = supply->issued;
    uint64_t genesis_supply = issued + supply->burned - supply->minted;
    if (v->genesis_supply && v->genesis_supply != genesis_supply) return BROKEN(v, "issued changed without minting or burning");
    if (!dsdn_state_v4(s) && (supply->minted || supply->burned)) return BROKEN(v, "units were minted or burnt before 4.0.0");
    v->genesis_supply = genesis_supply;
    for (EACH(s, dsdn_TABLE_account, row)) {
        uint64_t units = dsdn_account_at(s, row)->balance;
        if (units > issued) return BROKEN(v, "a balance is above all there is");
        balances += units;
    }
    for (EACH(s, dsdn_TABLE_stake, row)) {
        uint64_t units = dsdn_stake_at(s, row)->amount;
        if (units > issued) return BROKEN(v, "a stake is above all there is");
        staked += units;
    }
    for (EACH(s, dsdn_TABLE_unbonding, row)) {
        const struct dsdn_row_unbonding *entry = dsdn_unbonding_at(s, row);
        if (entry->amount > issued) return BROKEN(v, "an entry is above all there is");
        unbonding += entry->amount;
        uint8_t key[64];
        memcpy(key, entry->beneficiary, 32);
        memcpy(key + 32, entry->staker, 32);
        uint32_t stake = dsdn_stake_find(s, key);
        if (stake == DSDN_NO_ROW) return BROKEN(v, "an unbonding entry without a stake");
    }
    for (EACH(s, dsdn_TABLE_stake, row)) {
        const struct dsdn_row_stake *stake = dsdn_stake_at(s, row);
        uint64_t its = 0, entries = 0;
        for (EACH(s, dsdn_TABLE_unbonding, entry))
            if (dsdn_equal32(dsdn_unbonding_at(s, entry)->beneficiary, stake->beneficiary) &&
                dsdn_equal32(dsdn_unbonding_at(s, entry)->staker, stake->staker)) {
                its += dsdn_unbonding_at(s, entry)->amount;
                entries++;
            }
        if (its != stake->unbonding || entries != stake->unbonding_cnt)
            return BROKEN(v, "a stake's unbonding is not the sum of its entries");
    }
    if (balances != supply->balances || staked != supply->staked || unbonding != supply->unbonding ||
        held_by_rows(s, supply) != supply->held)
        return BROKEN(v, "supply is not the sum of the rows");
    if (balances + staked + unbonding + supply->treasury + supply->held + supply->delegated != issued)
        return BROKEN(v, "supply is not conserved");
    return true;
}

/* Every deadline of withdrawn stake has its entry, and there are as many: so each entry has one, at its time or, when a
 * validator answers for a seat, later. */
static bool unbonding_has_deadlines(struct invariants *v, const struct dsdn_state *s)
{
    uint32_t deadlines = 0;
    for (EACH(s, dsdn_sys_TABLE_deadline, row)) {
        const struct dsdn_sys_row_deadline *d = dsdn_sys_deadline_at(s, row);
        if (d->kind[0] != 0 || d->kind[1] != 3) continue;
        if (dsdn_unbonding_find(s, d->subject) == DSDN_NO_ROW || memcmp(d->due, d->subject + 64, 8) < 0)
            return BROKEN(v, "an unbonding deadline without an entry, or before its time");
        deadlines++;
    }
    return deadlines == s->tables[dsdn_TABLE_unbonding].live_cnt || BROKEN(v, "an unbonding entry without a deadline");
}

bool has_deadline(const struct dsdn_state *s, uint8_t clock, uint64_t due, uint16_t kind, const uint8_t *subject, uint32_t len)
{
    uint8_t key[dsdn_sys_KEY_LEN_deadline] = {clock}; /* clock, due, kind, subject */
    dsdn_store64_be(key + 1, due);
    key[9] = (uint8_t)(kind >> 8);
    key[10] = (uint8_t)kind;
    memcpy(key + 11, subject, len);
    return dsdn_sys_deadline_find(s, key) != DSDN_NO_ROW;
}

static bool deadline_there(const struct dsdn_state *s, uint64_t due, uint16_t kind, const uint8_t subject[32])
{
    return has_deadline(s, 2, due, kind, subject, 32);
}

/* A retention_end that needs several steps gives the owner's lease its holdings first, and its review last. */
static bool awaits_object(const struct invariants *v, const struct dsdn_state *s, const struct dsdn_row_lease *l)
{
    for (EACH(s, dsdn_TABLE_lease, row)) {
        const struct dsdn_row_lease *fixed = dsdn_lease_at(s, row);
        if (dsdn_equal32(fixed->fixed_for, l->owner) && !fixed->over && fixed->notice_ms <= dsdn_clock_at(s, v->now)) return true;
    }
    return false;
}

/* What ends by itself will end. */
static bool paid_work_has_deadlines(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_lease, row)) {
        const struct dsdn_row_lease *l = dsdn_lease_at(s, row);
        if (dsdn_state_v3(s)) {
            if (l->review_ms ? !has_deadline(s, 0, l->review_ms, 0x0620, l->owner, 32) : (l->holdings && !awaits_object(v, s, l)) || l->arrears_end_ms)
                return BROKEN(v, "a lease will not be reviewed");
        } else if (l->look_ms ? !deadline_there(s, l->look_ms, 0x0602, l->owner) : l->funds || l->holdings)
            return BROKEN(v, "nobody will look at a lease");
    }
    for (EACH(s, dsdn_TABLE_receipt, row)) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        if (!deadline_there(s, r->end_ms, 0x0603, r->receipt)) return BROKEN(v, "a receipt without an end");
    }
    for (EACH(s, dsdn_TABLE_workload, row)) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        bool due = dsdn_state_v3(s) ? has_deadline(s, 0, w->begun_ms + w->due_ms - w->assigned_ms, 0x0B02, w->workload, 32)
                                    : deadline_there(s, w->due_ms, 0x0B02, w->workload);
        if (!deadline_there(s, w->end_ms, 0x0B01, w->workload) || (w->state == 1) != due)
            return BROKEN(v, "a workload without its deadlines, or with one that it does not have");
    }
    for (EACH(s, dsdn_TABLE_game, row)) {
        const struct dsdn_row_game *g = dsdn_game_at(s, row);
        uint8_t key[dsdn_sys_KEY_LEN_deadline] = {0}; /* clock 0, due, kind, subject */
        dsdn_store64_be(key + 1, g->due_ms);
        key[9] = 7, key[10] = 1;
        memcpy(key + 11, g->game, 32);
        if (dsdn_sys_deadline_find(s, key) == DSDN_NO_ROW) return BROKEN(v, "a turn without an end");
        if (dsdn_workload_find(s, g->workload) == DSDN_NO_ROW) return BROKEN(v, "a game about nothing");
        if (g->moves > 8) return BROKEN(v, "a game of more than nine turns");
    }
    return true;
}

/* What a holding counts is what its node keeps and earns by. */
static bool holding_counts(struct invariants *v, const struct dsdn_state *s, const struct dsdn_row_holding *h)
{
    uint64_t bytes = 0;
    for (EACH(s, dsdn_TABLE_replica, row)) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        if (!r->earns || !dsdn_equal32(r->node, h->node)) continue;
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, dsdn_chunk_find(s, r->chunk));
        if (pays_for(h->owner, dsdn_object_at(s, c->object))) bytes += c->size > 262144 ? c->size : 262144;
        if (r->state != 1) return BROKEN(v, "a replica earns that is not live");
    }
    return bytes == h->bytes || BROKEN(v, "a holding does not count the replicas that earn");
}

/* What a lease counts is what its holdings do; what it used they have earned. */
static bool leases_fine(struct invariants *v, const struct dsdn_state *s)
{
    uint32_t holdings = 0;
    for (EACH(s, dsdn_TABLE_lease, row)) {
        const struct dsdn_row_lease *l = dsdn_lease_at(s, row);
        uint64_t bytes = 0;
        uint32_t cnt = 0;
        wide used = 0;
        for (EACH(s, dsdn_TABLE_holding, its)) {
            const struct dsdn_row_holding *h = dsdn_holding_at(s, its);
            if (!dsdn_equal32(h->owner, l->owner)) continue;
            if (!holding_counts(v, s, h)) return false;
            used += ((wide)h->used_high << 64 | h->used_low) + (wide)h->bytes * (l->index - h->index);
            bytes += h->bytes;
            cnt++;
        }
        if (bytes != l->bytes || cnt != l->holdings) return BROKEN(v, "a lease does not count its holdings");
        if (used != ((wide)l->used_high << 64 | l->used_low))
            return BROKEN(v, "what a lease used is not what its holdings earned");
        holdings += cnt;
    }
    return holdings == s->tables[dsdn_TABLE_holding].live_cnt || BROKEN(v, "a holding without a lease");
}

/* A sweep of the node is due: of kind 5, or of kind 0x0101 or 0x0121 for its present status. */
static bool sweep_pending(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    for (EACH(s, dsdn_sys_TABLE_deadline, row)) {
        const struct dsdn_sys_row_deadline *d = dsdn_sys_deadline_at(s, row);
        if (!dsdn_equal32(d->subject, node->id)) continue;
        if (d->kind[0] == 0 && d->kind[1] == 5) return true;
        if (d->kind[0] == 1 && (d->kind[1] == 1 || d->kind[1] == 0x21) && dsdn_load64_be(d->subject + 32) == node->status_ms)
            return true;
    }
    return false;
}

/* Every assigned and every asked replica has its deadline, and no other deadline of theirs is there. */
static bool replicas_have_deadlines(struct invariants *v, const struct dsdn_state *s)
{
    uint32_t waiting = 0, deadlines = 0;
    for (EACH(s, dsdn_TABLE_replica, row)) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        uint8_t key[dsdn_sys_KEY_LEN_deadline] = {r->state == 0 && !dsdn_state_v3(s) ? 2 : 0}; /* clock, due, kind, chunk, node */
        if (r->deadline_ms == 0) continue;
        if (r->state == 2 && !dsdn_state_v3(s)) return BROKEN(v, "a suspect replica has a deadline");
        dsdn_store64_be(key + 1, r->deadline_ms);
        key[9] = r->state == 0 ? 0 : 2;
        key[10] = r->state == 0 ? 2 : r->state == 1 ? 1 : 0x20;
        memcpy(key + 11, r->chunk, 32);
        memcpy(key + 43, r->node, 32);
        if (dsdn_sys_deadline_find(s, key) == DSDN_NO_ROW) return BROKEN(v, "a replica without its deadline");
        waiting++;
    }
    for (EACH(s, dsdn_sys_TABLE_deadline, row)) {
        const uint8_t *kind = dsdn_sys_deadline_at(s, row)->kind;
        deadlines += (kind[0] == 0 && kind[1] == 2) || (kind[0] == 2 && (kind[1] == 1 || kind[1] == 0x20));
    }
    return waiting == deadlines || BROKEN(v, "a deadline of a replica that waits for nothing");
}

/* A chunk of the present life is at its place; a place and a request for deletion name what is there. */
static bool chunks_fine(struct invariants *v, const struct dsdn_state *s)
{
    uint8_t key[dsdn_KEY_LEN_chunk_slot];
    for (EACH(s, dsdn_TABLE_chunk, row)) {
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, row);
        const struct dsdn_row_object *o = dsdn_object_at(s, c->object);
        if (c->life != o->life) continue;
        memcpy(key, o->object, 32);
        for (unsigned i = 0; i < 4; i++) key[32 + i] = (uint8_t)(c->index >> (24 - 8 * i));
        uint32_t slot = dsdn_chunk_slot_find(s, key);
        if (slot == DSDN_NO_ROW || dsdn_chunk_slot_at(s, slot)->chunk != row)
            return BROKEN(v, "a chunk is not at its place");
    }
    for (EACH(s, dsdn_TABLE_chunk_slot, row)) {
        uint32_t chunk = dsdn_chunk_slot_at(s, row)->chunk;
        if (chunk == DSDN_NO_ROW || !dsdn_table_live(&s->tables[dsdn_TABLE_chunk], chunk))
            return BROKEN(v, "a place of a chunk that went");
    }
    for (EACH(s, dsdn_TABLE_delete_request, row)) {
        const struct dsdn_row_delete_request *d = dsdn_delete_request_at(s, row);
        uint32_t target = d->kind[0] ? dsdn_chunk_find(s, d->target) : dsdn_object_find(s, d->target);
        if (target == DSDN_NO_ROW ||
            !(d->kind[0] ? dsdn_chunk_at(s, target)->deleted : dsdn_object_at(s, target)->deleted))
            return BROKEN(v, "a request for the deletion of what is not to go");
    }
    return true;
}

static bool has_ref(const uint32_t *refs, uint32_t cnt, uint32_t row)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (refs[i] == row) return true;
    return false;
}

/* Counters, sets of holders, and who may hold what. */
static bool replicas_fine(struct invariants *v, const struct dsdn_state *s)
{
    static uint32_t replicas[ROWS], live[ROWS], holders[ROWS], suspects[ROWS], declared[ROWS];
    static uint64_t used[ROWS];
    uint32_t nodes = s->tables[dsdn_TABLE_node].row_end, chunks = s->tables[dsdn_TABLE_chunk].row_end;
    uint32_t objects = s->tables[dsdn_TABLE_object].row_end;
    if (nodes > ROWS || chunks > ROWS || objects > ROWS) return BROKEN(v, "too many rows for this check");
    for (uint32_t i = 0; i < nodes; i++) replicas[i] = 0, used[i] = 0;
    for (uint32_t i = 0; i < chunks; i++) live[i] = holders[i] = suspects[i] = 0;
    for (uint32_t i = 0; i < objects; i++) declared[i] = 0;
    for (EACH(s, dsdn_TABLE_replica, row)) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        uint32_t chunk = dsdn_chunk_find(s, r->chunk), node = dsdn_node_find(s, r->node);
        if (chunk == DSDN_NO_ROW || node == DSDN_NO_ROW) return BROKEN(v, "a replica of nothing or nobody");
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, chunk);
        const struct dsdn_row_node *n = dsdn_node_at(s, node);
        replicas[node]++;
        used[node] += c->size;
        live[chunk] += r->state == 1;
        if (r->state == 2) {
            suspects[chunk]++;
            if (!has_ref(c->suspects, c->suspects_cnt, node)) return BROKEN(v, "a suspect is not listed");
            continue;
        }
        holders[chunk]++;
        if (!has_ref(c->holders, c->holders_cnt, node)) return BROKEN(v, "a holder is not listed");
        if (n->status != 1 && !r->leaving && !sweep_pending(s, n))
            return BROKEN(v,
                          "a replica is assigned or live on a node that is not Active, and no sweep is due");
    }
    for (EACH(s, dsdn_TABLE_node, row))
        if (dsdn_node_at(s, row)->replica_cnt != replicas[row] ||
            dsdn_node_at(s, row)->used_bytes != used[row])
            return BROKEN(v, "counters of a node are not those of its replicas");
    for (EACH(s, dsdn_TABLE_chunk, row)) {
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, row);
        if (c->live_cnt != live[row] || c->holders_cnt != holders[row] || c->suspects_cnt != suspects[row])
            return BROKEN(v, "counters of a chunk are not those of its replicas");
        declared[c->object] += c->life == dsdn_object_at(s, c->object)->life;
    }
    for (EACH(s, dsdn_TABLE_object, row))
        if (dsdn_object_at(s, row)->declared_cnt != declared[row])
            return BROKEN(v, "an object does not count its chunks");
    return true;
}

static bool zones_fine(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_zone, zone)) {
        const struct dsdn_row_zone *z = dsdn_zone_at(s, zone);
        uint64_t nodes = 0, ring = 0, capacity = 0;
        for (EACH(s, dsdn_TABLE_node, row)) {
            const struct dsdn_row_node *n = dsdn_node_at(s, row);
            if (n->zone != zone) continue;
            ring += n->on_ring != 0;
            nodes += n->status != 4;
            capacity += n->status != 4 ? n->capacity_gb : 0;
        }
        if (nodes != z->node_cnt || ring != z->ring_cnt || capacity != z->capacity_gb)
            return BROKEN(v, "counters of a zone are not those of its nodes");
    }
    return true;
}

/* The replica that this very event assigned is not in a zone with another while a free node is elsewhere. */
static bool spread(struct invariants *v, const struct dsdn_state *s, uint64_t ordinal)
{
    for (EACH(s, dsdn_TABLE_replica, row)) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        if (r->assigned_ordinal != ordinal) continue;
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, dsdn_chunk_find(s, r->chunk));
        uint32_t own = dsdn_node_find(s, r->node), twice = 0;
        for (uint32_t i = 0; i < c->holders_cnt; i++)
            twice +=
                c->holders[i] != own && dsdn_node_at(s, c->holders[i])->zone == dsdn_node_at(s, own)->zone;
        if (!twice) continue;
        for (EACH(s, dsdn_TABLE_node, other)) {
            const struct dsdn_row_node *n = dsdn_node_at(s, other);
            uint8_t key[64];
            bool taken = false;
            memcpy(key, r->chunk, 32);
            memcpy(key + 32, n->id, 32);
            for (uint32_t i = 0; i < c->holders_cnt; i++)
                taken |= dsdn_node_at(s, c->holders[i])->zone == n->zone;
            if (!taken && n->on_ring && n->tls_not_after > v->now && n->binding_expiry > v->now &&
                dsdn_replica_find(s, key) == DSDN_NO_ROW)
                return BROKEN(v, "a zone holds a chunk twice while another zone has a free node");
        }
    }
    return true;
}

/* No event and no deadline adds more rows than it announces: room for no more is made before the batch. */
static bool rows_announced(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    uint32_t room[DSDN_STATE_TABLES_MAX] = {0};
    const char *more = NULL;
    bool room_counts = step->kind == DSDN_STEP_EVENT || step->kind == DSDN_STEP_DEADLINE;
    if (step->kind == DSDN_STEP_EVENT) {
        struct dsdn_op op = v->batch->ops[step->number];
        dsdn_catalogue.reducers[op.event].prepare(&op, &s->hash_key, room);
    }
    if (room_counts && dsdn_state_v3(s)) { /* any step may follow the accounting of a bundle, or pay the sequencer */
        uint32_t deadlines = room[dsdn_sys_TABLE_deadline], contracts = room[dsdn_TABLE_contract];
        dsdn_catalogue.fees->rows(s, 1, v->batch->op_cnt, room);
        room[dsdn_sys_TABLE_deadline] = deadlines;
        room[dsdn_TABLE_contract] = contracts;
        /* The batch has room for a contract and its deadline for each row of the book that it uses up. */
        uint32_t before = v->rows[dsdn_TABLE_quote], now = s->tables[dsdn_TABLE_quote].live_cnt;
        room[dsdn_TABLE_contract] += before > now ? before - now : 0;
        room[dsdn_sys_TABLE_deadline] += before > now ? before - now : 0;
    }
    for (unsigned i = 0; step->kind == DSDN_STEP_DEADLINE && dsdn_catalogue.deadlines[i].name; i++)
        for (unsigned k = 0; k < 2 && dsdn_catalogue.deadlines[i].kind == step->number; k++)
            room[dsdn_catalogue.deadlines[i].insert[k].table] += dsdn_catalogue.deadlines[i].insert[k].rows;
    for (uint32_t i = 0; i < s->table_cnt; i++) {
        uint32_t rows = s->tables[i].live_cnt;
        if (v->counted && room_counts && rows > v->rows[i] + room[i]) more = s->tables[i].desc->name;
        v->rows[i] = rows;
    }
    v->counted = true;
    return !more || BROKEN(v, "more rows of %s than announced", more);
}

void invariants_check(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct invariants *v = self;
    for (unsigned i = 0; step->kind == DSDN_STEP_DEADLINE && dsdn_catalogue.deadlines[i].name; i++)
        v->fired[i] += dsdn_catalogue.deadlines[i].kind == step->number;
    bool announced = rows_announced(v, s, step);
    bool migrated = step->kind == DSDN_STEP_SCHEDULE && dsdn_state_v3(s) && !v->was_v3;
    v->was_v3 |= migrated;
    if (step->kind == DSDN_STEP_SCHEDULE && dsdn_state_v3(s)) protection_holds(v, s, step); /* the reserve may change */
    bool activated = step->kind == DSDN_STEP_SCHEDULE && dsdn_state_v4(s) && v->version != dsdn_head(s)->version;
    if (step->kind == DSDN_STEP_SCHEDULE) v->version = dsdn_head(s)->version;
    if (activated && v->balances && !v->charged && v->balances != digest_of_balances(s))
        announced = BROKEN(v, "the activation of 4.0.0 or later moved tokens");
    if (step->kind == DSDN_STEP_HEAD && dsdn_head(s)->version < DSDN_PROTOCOL(7, 0, 0)) v->balances = digest_of_balances(s);
    migrated |= activated;
    if (announced && (v->broken[0] || (step->kind != DSDN_STEP_EVENT && step->kind != DSDN_STEP_DEADLINE && !migrated)))
        return;
    if (announced && supply_conserved(v, s) && unbonding_has_deadlines(v, s) && replicas_fine(v, s) &&
        replicas_have_deadlines(v, s) && chunks_fine(v, s) && zones_fine(v, s) && leases_fine(v, s) &&
        paid_work_has_deadlines(v, s) && (!dsdn_state_v4(s) || invariants_v4(v, s, step)) &&
        (!dsdn_state_v5(s) || invariants_v5(v, s, step)) && (!dsdn_state_v6(s) || invariants_v6(v, s, step)) &&
        (dsdn_head(s)->version < DSDN_PROTOCOL(7, 0, 0) || invariants_v7(v, s)) &&
        (dsdn_state_v3(s) ? invariants_v3(v, s, step)
                          : step->kind != DSDN_STEP_EVENT || spread(v, s, v->first_ordinal + step->number)))
        return;
    size_t len = strlen(v->broken);
    snprintf(v->broken + len, sizeof v->broken - len, " (after %s %u)",
             step->kind == DSDN_STEP_EVENT ? "event" : migrated ? "migration" : "deadline of kind", step->number);
}
