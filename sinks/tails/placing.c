#include "sinks/tails/placing.h"

enum {
    WAIT_MS = 2000,      /* for a better choice than the nodes that have accepted */
    PAUSE_MS = 250,      /* between rounds; doubled ... */
    PAUSE_DOUBLINGS = 4, /* ... so often */
    PROBE_MS = 60000,    /* between searches for a third node */
};

static bool same_operator(const struct tail_node *a, const struct tail_node *b)
{
    return dsdn_equal32(a->operator, b->operator);
}

bool tail_placing_is_quorum(const struct tail_placing *p, uint32_t first, uint32_t second)
{
    return first != second &&
           !(p->needs_two_operators && same_operator(&p->chosen[first], &p->chosen[second]));
}

static bool is_chosen(const struct tail_placing *p, const uint8_t key[32])
{
    for (uint32_t i = 0; i < p->chosen_cnt; i++)
        if (dsdn_equal32(p->chosen[i].key, key)) return true;
    return false;
}

static bool has_operator(const struct tail_placing *p, const struct tail_node *node)
{
    for (uint32_t i = 0; i < p->chosen_cnt; i++)
        if (same_operator(&p->chosen[i], node)) return true;
    return false;
}

/* A chosen node whose operator has an earlier one, or NULL. */
static struct tail_node *find_duplicate(struct tail_placing *p)
{
    for (uint32_t i = 1; i < p->chosen_cnt; i++)
        for (uint32_t j = 0; j < i; j++)
            if (same_operator(&p->chosen[i], &p->chosen[j])) return &p->chosen[i];
    return NULL;
}

static void take_acceptance(struct tail_placing *p, const struct tail_node *node)
{
    const struct tail_writer_options *o = p->options;
    if (!p->place.node_cnt && p->chosen_cnt < TAIL_NODES) {
        p->chosen[p->chosen_cnt++] = *node;
        return;
    }
    struct tail_node *replaced = p->place.node_cnt || has_operator(p, node) ? NULL : find_duplicate(p);
    tail_discard_at(o->network, replaced ? replaced->key : node->key, o->id);
    if (replaced) *replaced = *node;
    p->found_another |= p->place.node_cnt && p->place.node_cnt < TAIL_NODES;
}

static void discard_orphans(const struct tail_writer_options *o, const struct tail_call *call)
{
    for (size_t at = 0; o->is_needed && at + TAIL_ID_BYTES <= call->bytes.len; at += TAIL_ID_BYTES) {
        const uint8_t *id = call->bytes.bytes + at;
        if (memcmp(id, o->id, TAIL_ID_BYTES) == 0) continue;
        if (!o->is_needed(o->self, id)) tail_discard_at(o->network, call->node, id);
    }
}

static void take_answers(struct tail_placing *p)
{
    for (uint32_t i = 0; i < p->candidates.cnt; i++) {
        struct tail_call *call = &p->calls[i];
        if (!p->is_asked[i] || call->code == DSDN_E_AGAIN) continue;
        p->is_asked[i] = false;
        if (!call->code) discard_orphans(p->options, call);
        if (!call->code && call->answer.result == TAIL_DONE)
            take_acceptance(p, &p->candidates.nodes[i]);
        else
            tail_explain(p->refusals, sizeof p->refusals, call->node, tail_call_why(call));
        dsdn_buffer_free(&call->bytes);
    }
}

static void begin_round(struct tail_placing *p, uint64_t now_ms)
{
    const struct tail_writer_options *o = p->options;
    o->network->candidates(o->network->self, dsdn_load64(o->id) + p->round_cnt++, &p->candidates);
    if (!p->place.node_cnt) p->needs_two_operators = p->candidates.has_several_operators;
    p->in_round = true;
    p->begun_ms = now_ms;
    p->refusals[0] = '\0';
    for (uint32_t i = 0; i < p->candidates.cnt; i++) {
        if (is_chosen(p, p->candidates.nodes[i].key)) continue;
        struct tail_call *call = &p->calls[i];
        *call = (struct tail_call){.ask.action = TAIL_CREATE};
        memcpy(call->node, p->candidates.nodes[i].key, 32);
        memcpy(call->ask.id, o->id, TAIL_ID_BYTES);
        p->is_asked[i] = true;
        o->network->begin(o->network->self, call, (struct dsdn_view){});
    }
}

static bool awaits_better(struct tail_placing *p)
{
    for (uint32_t i = 0; i < p->candidates.cnt; i++) {
        if (!p->is_asked[i]) continue;
        if (p->chosen_cnt < TAIL_NODES) return true;
        if (find_duplicate(p) && !has_operator(p, &p->candidates.nodes[i])) return true;
    }
    return false;
}

static void choose(struct tail_placing *p)
{
    bool has_quorum = false;
    for (uint32_t i = 1; i < p->chosen_cnt; i++) has_quorum |= tail_placing_is_quorum(p, 0, i);
    p->has_failed = !has_quorum;
    memcpy(p->why, p->refusals, sizeof p->why);
    if (!has_quorum) return;
    memcpy(p->place.id, p->options->id, TAIL_ID_BYTES);
    p->place.node_cnt = (uint8_t)p->chosen_cnt;
    for (uint32_t i = 0; i < p->chosen_cnt; i++) memcpy(p->place.nodes[i], p->chosen[i].key, 32);
}

static void end_round_if_answered(struct tail_placing *p, uint64_t now_ms)
{
    for (uint32_t i = 0; i < p->candidates.cnt; i++)
        if (p->is_asked[i]) return;
    const uint32_t doublings = p->round_cnt <= PAUSE_DOUBLINGS ? p->round_cnt - 1 : PAUSE_DOUBLINGS;
    p->in_round = false;
    p->again_ms = now_ms + (p->place.node_cnt ? PROBE_MS : (uint64_t)PAUSE_MS << doublings);
}

void tail_placing_step(struct tail_placing *p, uint64_t now_ms)
{
    const bool wants_nodes = p->place.node_cnt < TAIL_NODES && !p->found_another;
    if (!p->in_round && wants_nodes && now_ms >= p->again_ms) begin_round(p, now_ms);
    if (!p->in_round) return;
    take_answers(p);
    if (!p->place.node_cnt && (now_ms - p->begun_ms >= WAIT_MS || !awaits_better(p))) choose(p);
    end_round_if_answered(p, now_ms);
}

void tail_placing_end(struct tail_placing *p)
{
    const struct tail_writer_options *o = p->options;
    for (uint32_t i = 0; i < p->candidates.cnt; i++) {
        if (!p->is_asked[i]) continue;
        o->network->cancel(o->network->self, &p->calls[i]);
        dsdn_buffer_free(&p->calls[i].bytes);
    }
}
