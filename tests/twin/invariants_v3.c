/* invariants_v3.c: what holds of the engine's state after every event and deadline under protocol 3.0.0. */
#include "tests/twin/invariants.h"

enum { ASSIGNED, LIVE, SUSPECT };
enum { IDLE, UNSIGNED, DRAWING, PROVING };

static bool is_zero(const uint8_t *id)
{
    static const uint8_t zero[32];
    return dsdn_equal32(id, zero);
}

static const struct dsdn_row_replica *replica_of(const struct dsdn_state *s, const uint8_t *chunk, const uint8_t *node)
{
    struct key k = key_pair(chunk, node);
    uint32_t row = dsdn_replica_find(s, k.bytes);
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
}

static bool is_to_go(const struct dsdn_state *s, const struct dsdn_row_chunk *c)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, c->object);
    uint32_t lease = dsdn_lease_find(s, o->owner);
    return c->deleted || o->deleted || c->life != o->life ||
           (!o->locked_ms && lease != DSDN_NO_ROW && dsdn_lease_at(s, lease)->generation != o->generation);
}

static bool clock_advances(struct invariants *v, const struct dsdn_state *s)
{
    uint64_t before = v->clock;
    v->clock = dsdn_clock_at(s, v->now);
    return v->clock >= before || BROKEN(v, "the fair clock went back");
}

static bool leases_count_declarations(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_lease, row)) {
        const struct dsdn_row_lease *l = dsdn_lease_at(s, row);
        uint64_t declared = 0;
        for (EACH(s, dsdn_TABLE_chunk, its)) {
            const struct dsdn_row_chunk *c = dsdn_chunk_at(s, its);
            const struct dsdn_row_object *o = dsdn_object_at(s, c->object);
            if (pays_for(l->owner, o) && !is_to_go(s, c)) declared += (uint64_t)o->rf * (c->size > 262144 ? c->size : 262144);
        }
        if (declared != l->declared) return BROKEN(v, "a lease does not count its declared chunks");
        if (l->look_ms || (l->over && l->price)) return BROKEN(v, "a lease has look_ms, or has ended and has a price");
    }
    return true;
}

/* Nobody pays for more than rf replicas, and only a lost last replica waits for abandon_end. */
static bool chunks_count_replicas(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_chunk, row)) {
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, row);
        uint32_t leaving = 0;
        for (uint32_t i = 0; i < c->holders_cnt; i++) {
            const struct dsdn_row_replica *r = replica_of(s, c->chunk, dsdn_node_at(s, c->holders[i])->id);
            if (r->leaving && r->state != LIVE) return BROKEN(v, "an assigned replica is marked as leaving");
            leaving += r->leaving != 0;
        }
        for (uint32_t i = 0; i < c->suspects_cnt; i++) {
            const struct dsdn_row_replica *r = replica_of(s, c->chunk, dsdn_node_at(s, c->suspects[i])->id);
            if (r->leaving || (r->deadline_ms && c->live_cnt)) return BROKEN(v, "a suspect replica is leaving, or is due while another is live");
        }
        if (leaving != c->leaving_cnt) return BROKEN(v, "a chunk does not count its leaving replicas");
        if (c->live_cnt > dsdn_object_at(s, c->object)->rf && !is_to_go(s, c)) return BROKEN(v, "a chunk has more than rf live replicas");
    }
    for (EACH(s, dsdn_TABLE_failed_rebuild, row))
        if (dsdn_chunk_find(s, dsdn_failed_rebuild_at(s, row)->chunk) == DSDN_NO_ROW) return BROKEN(v, "failed rebuilds of no chunk");
    return true;
}

/* A pot that is not idle has its receipt, and every draw that it waits for will be decided. */
static bool pot_fine(struct invariants *v, const struct dsdn_state *s, const struct dsdn_row_pot *p)
{
    uint64_t bytes = 0, open = 0;
    for (EACH(s, dsdn_TABLE_holding, row))
        if (dsdn_equal32(dsdn_holding_at(s, row)->node, p->node)) bytes += dsdn_holding_at(s, row)->bytes;
    for (EACH(s, dsdn_TABLE_draw, row)) {
        const struct dsdn_row_draw *d = dsdn_draw_at(s, row);
        if (!dsdn_equal32(d->node, p->node)) continue;
        const struct dsdn_row_replica *r = replica_of(s, d->chunk, d->node);
        if (d->asked ? !r || r->state != LIVE || !r->deadline_ms : p->stage == PROVING) return BROKEN(v, "a draw without a challenge");
        open++;
    }
    if (bytes != p->bytes || open != p->open) return BROKEN(v, "a pot does not count its holdings or its draws");
    if ((p->stage == IDLE) != (open == 0)) return BROKEN(v, "an idle pot has draws, or another has none");
    uint32_t receipt = dsdn_receipt_find(s, p->receipt);
    if (p->stage != IDLE && (receipt == DSDN_NO_ROW || dsdn_receipt_at(s, receipt)->state != (p->stage != UNSIGNED)))
        return BROKEN(v, "a pot's receipt is gone or in another state");
    return true;
}

static bool pots_fine(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_pot, row))
        if (!pot_fine(v, s, dsdn_pot_at(s, row))) return false;
    for (EACH(s, dsdn_TABLE_holding, row))
        if (dsdn_pot_find(s, dsdn_holding_at(s, row)->node) == DSDN_NO_ROW) return BROKEN(v, "a holding without a pot");
    return true;
}

static bool workers_count_work(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_worker, row)) {
        const struct dsdn_row_worker *k = dsdn_worker_at(s, row);
        uint32_t busy = 0, games = 0, pledges = 0;
        for (EACH(s, dsdn_TABLE_workload, its)) {
            const struct dsdn_row_workload *w = dsdn_workload_at(s, its);
            if (w->state != 1 && (!is_zero(w->awaited1) || !is_zero(w->awaited2))) return BROKEN(v, "a node is awaited for no attempt");
            busy += (w->state == 1 && dsdn_equal32(w->node, k->node)) || dsdn_equal32(w->awaited1, k->node) || dsdn_equal32(w->awaited2, k->node);
        }
        for (EACH(s, dsdn_TABLE_game, its)) {
            const struct dsdn_row_game *g = dsdn_game_at(s, its);
            const struct dsdn_row_workload *w = dsdn_workload_at(s, dsdn_workload_find(s, g->workload));
            games += dsdn_equal32(g->node, k->node);
            pledges += (g->pending & 2 && dsdn_equal32(w->second, k->node)) || (g->pending & 4 && dsdn_equal32(w->third, k->node));
        }
        if (busy != k->busy || games != k->games || pledges != k->pledges)
            return BROKEN(v, "a worker does not count its workloads, games or pledges");
    }
    return true;
}

/* Whether another counted holder of the chunk has the operator of this node. */
static bool operator_holds(const struct dsdn_state *s, const struct dsdn_row_chunk *c, const struct dsdn_row_node *node)
{
    for (uint32_t i = 0; i < c->holders_cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, c->holders[i]);
        bool counted = !n->retiring && n->status != 4 && !replica_of(s, c->chunk, n->id)->leaving;
        if (n != node && counted && dsdn_equal32(n->operator, node->operator)) return true;
    }
    return false;
}

/* An event does not give an operator a second replica of an ordinary chunk while another operator has a free node. */
static bool operators_spread(struct invariants *v, const struct dsdn_state *s, uint64_t ordinal)
{
    for (EACH(s, dsdn_TABLE_replica, row)) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        if (r->assigned_ordinal != ordinal) continue;
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, dsdn_chunk_find(s, r->chunk));
        if (c->refusals == 3 && (c->turn - 1) >> 31) continue; /* every node has a second turn */
        if (c->ec_n || !operator_holds(s, c, dsdn_node_at(s, dsdn_node_find(s, r->node)))) continue;
        for (EACH(s, dsdn_TABLE_node, other)) {
            const struct dsdn_row_node *n = dsdn_node_at(s, other);
            bool free = n->on_ring && n->tls_not_after > v->now && n->binding_expiry > v->now && !replica_of(s, c->chunk, n->id);
            free &= n->used_bytes + c->size <= (uint64_t)n->capacity_gb << 30;
            uint32_t declined = dsdn_node_find(s, c->declined); /* its operator ranks as a holder */
            free &= declined == DSDN_NO_ROW || !dsdn_equal32(dsdn_node_at(s, declined)->operator, n->operator);
            if (free && !operator_holds(s, c, n)) return BROKEN(v, "an operator holds a chunk twice while another has a free node");
        }
    }
    return true;
}

static bool nodes_count_liability(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_node, row)) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        uint32_t liable = 0;
        for (EACH(s, dsdn_TABLE_replica, its)) {
            const struct dsdn_row_replica *r = dsdn_replica_at(s, its);
            liable += dsdn_equal32(r->node, n->id) && (r->state == LIVE || (r->state == SUSPECT && r->deadline_ms));
        }
        if (liable != n->liable_cnt) return BROKEN(v, "a node does not count the replicas that it is liable for");
    }
    return true;
}

/* ---- protected replicas ---- */

static const struct dsdn_row_node *node_named(const struct dsdn_state *s, const uint8_t *id)
{
    uint32_t row = dsdn_node_find(s, id);
    return row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
}

static bool is_pledged(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    if (n->status == 1 || n->forfeit_ms || s->tables[dsdn_TABLE_supply].live_cnt == 0) return true; /* level 0 has no supply */
    struct key k = key_pair(n->id, n->operator);
    uint32_t row = dsdn_stake_find(s, k.bytes);
    uint64_t slashable = row == DSDN_NO_ROW ? 0 : dsdn_stake_at(s, row)->amount + dsdn_stake_at(s, row)->unbonding;
    int64_t minimum = n->node_class ? DSDN_SETTING(s, stake_min_datacenter) : DSDN_SETTING(s, stake_min_reguler);
    return slashable >= (uint64_t)(minimum * DSDN_SETTING(s, slash_abandon_bps) / 10000);
}

/* Whether the step is an event of the replica's owner or of a node of its operator, or a sweep of its absent node. */
static bool may_end_protection(const struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step,
                               const struct protected_replica *p)
{
    if (step->kind == DSDN_STEP_EVENT) {
        const uint8_t *author = v->batch->ops[step->number].author;
        const struct dsdn_row_node *n = node_named(s, author);
        return dsdn_equal32(author, p->owner) || (n && dsdn_equal32(n->operator, p->operator));
    }
    const struct dsdn_row_node *n = node_named(s, p->key + 32);
    uint64_t heard = n->last_seen_ms > n->status_ms ? n->last_seen_ms : n->status_ms;
    bool sweeps = step->kind == DSDN_STEP_DEADLINE && (step->number == 5 || step->number == 0x0101 || step->number == 0x0128);
    return sweeps && n->status != 1 && heard + (uint64_t)DSDN_SETTING(s, retire_ms) <= v->clock + n->heard_outage_ms;
}

/* Remembers the protected replicas of a chunk, except those that double a more senior live replica of their operator. */
static bool remember_protected(struct invariants *v, const struct dsdn_state *s, const struct dsdn_row_chunk *c)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, c->object);
    const struct dsdn_row_replica *ranked[24];
    const struct dsdn_row_node *nodes[24];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < (uint32_t)c->holders_cnt + c->suspects_cnt; i++) {
        nodes[cnt] = dsdn_node_at(s, i < c->holders_cnt ? c->holders[i] : c->suspects[i - c->holders_cnt]);
        ranked[cnt] = replica_of(s, c->chunk, nodes[cnt]->id);
        cnt += ranked[cnt]->seniority && !nodes[cnt]->retiring && nodes[cnt]->status != 4 && is_pledged(s, nodes[cnt]);
    }
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t seniors = 0;
        bool doubled = false;
        for (uint32_t k = 0; k < cnt; k++) {
            if (ranked[k]->seniority >= ranked[i]->seniority) continue;
            seniors++;
            doubled |= ranked[k]->state == LIVE && !ranked[k]->leaving && dsdn_equal32(nodes[k]->operator, nodes[i]->operator);
        }
        if (seniors >= o->rf || seniors >= 8 || doubled) continue;
        if (v->protected_cnt == PROTECTED_MOST) return BROKEN(v, "too many protected replicas for this check");
        struct protected_replica *p = &v->protected[v->protected_cnt++];
        memcpy(p->key, c->chunk, 32);
        memcpy(p->key + 32, nodes[i]->id, 32);
        memcpy(p->operator, nodes[i]->operator, 32);
        memcpy(p->owner, o->owner, 32);
        p->seniority = ranked[i]->seniority;
    }
    return true;
}

bool protection_holds(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    for (uint32_t i = 0; i < v->protected_cnt; i++) {
        const struct protected_replica *p = &v->protected[i];
        const struct dsdn_row_replica *r = replica_of(s, p->key, p->key + 32);
        if ((!r || r->seniority != p->seniority) && !may_end_protection(v, s, step, p))
            return BROKEN(v, "a protected replica was closed or lost its seniority");
    }
    v->protected_cnt = 0;
    for (EACH(s, dsdn_TABLE_chunk, row))
        if (!is_to_go(s, dsdn_chunk_at(s, row)) && !remember_protected(v, s, dsdn_chunk_at(s, row))) return false;
    return true;
}

bool invariants_v3(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    return clock_advances(v, s) && leases_count_declarations(v, s) && chunks_count_replicas(v, s) && pots_fine(v, s) &&
           workers_count_work(v, s) && nodes_count_liability(v, s) && protection_holds(v, s, step) &&
           (step->kind != DSDN_STEP_EVENT || operators_spread(v, s, v->first_ordinal + step->number));
}
