#include "sinks/node/checks.h"

#include "statemachine/catalogue.h"

#include <sys/param.h>

enum {
    SLOTS = 4,
    OPERATOR_ERRANDS = 8, /* while half of the places are free; otherwise one */
    TURN_LEAST_MS = 5000,
    TURN_PARTS = 64, /* of answer_ms, for the first turn */
    TURN_DOUBLINGS = 4
};

static bool is_awaited(const struct errand *e)
{
    return e->due_ms != CHECK_NOT_AWAITED;
}

/* ---- errands ---- */

struct usage {
    uint32_t all;
    uint32_t alike;    /* of the same operator, and equally awaited */
    uint32_t optional; /* not awaited, and found due by this look */
    uint64_t served_ms;
};

static struct usage usage_of(const struct compute *c, enum purpose purpose, const uint8_t party[32],
                             bool awaited)
{
    struct usage u = {0};
    for (const struct errand *e = c->errands; e < c->errands + c->cnt; e++) {
        if (e->purpose != purpose) continue;
        u.all++;
        u.optional += e->due && !is_awaited(e);
        if (!dsdn_equal32(e->party, party)) continue;
        u.alike += is_awaited(e) == awaited;
        u.served_ms = MAX(u.served_ms, e->served_ms);
    }
    return u;
}

/* Half of the places for matrix products are kept for awaited ones, also against confirmed ones whose factors
 * never arrive. */
struct errand *node_check_errand(struct dsdn_node *n, enum purpose purpose,
                                 const struct dsdn_row_execution *x, uint64_t due_ms)
{
    bool awaited = due_ms != CHECK_NOT_AWAITED, optional = purpose == ERRAND_CHECK && !awaited;
    uint32_t half = (purpose == ERRAND_CHECK ? ERRANDS_CHECK : ERRANDS_OTHERS) / 2;
    const struct usage u = usage_of(&n->compute, purpose, x->operator, awaited);
    struct errand *e = node_errand(n, purpose, x->workload);
    if (e && optional && e->step == STEP_REST && u.optional >= half) return NULL;
    if (!e) {
        bool has_place = u.all < half ? u.alike < OPERATOR_ERRANDS : !u.alike && !optional;
        if (!has_place || !(e = node_errand_add(n, purpose, x->workload))) return NULL;
        e->served_ms = u.served_ms;
    }
    memcpy(e->party, x->operator, 32);
    e->due = true;
    e->due_ms = due_ms;
    return e;
}

/* ---- slots ---- */

bool node_check_precedes(const struct errand *a, const struct errand *b)
{
    if (is_awaited(a) != is_awaited(b)) return is_awaited(a);
    if (a->served_ms != b->served_ms) return a->served_ms < b->served_ms;
    return a->yields != b->yields ? a->yields < b->yields : a->due_ms < b->due_ms;
}

static bool holds_slot(const struct errand *e)
{
    return e->purpose == ERRAND_CHECK && e->step == STEP_WORK;
}

static bool has_slot_without(const struct compute *c, const struct errand *e, const struct errand *stopped)
{
    uint32_t used = 0;
    for (const struct errand *other = c->errands; other < c->errands + c->cnt; other++) {
        if (other == stopped || !holds_slot(other)) continue;
        if (dsdn_equal32(other->party, e->party)) return false;
        used++;
    }
    return used < SLOTS;
}

bool node_check_has_slot(const struct dsdn_node *n, const struct errand *e)
{
    return has_slot_without(&n->compute, e, NULL);
}

static void send_operator_to_back(struct compute *c, const struct errand *e, uint64_t now_ms)
{
    for (struct errand *other = c->errands; other < c->errands + c->cnt; other++)
        if (other->purpose == e->purpose && dsdn_equal32(other->party, e->party)) other->served_ms = now_ms;
}

void node_check_started(struct dsdn_node *n, struct errand *e, uint64_t now_ms)
{
    e->started_ms = now_ms;
    send_operator_to_back(&n->compute, e, now_ms);
}

/* An awaited product does not give way to another of its operator, which would arrive no faster. */
static bool is_in_the_way(const struct compute *c, const struct errand *running, uint64_t now_ms)
{
    for (const struct errand *e = c->errands; e < c->errands + c->cnt; e++) {
        if (e->purpose != ERRAND_CHECK || !e->due || e->step != STEP_REST || e->next_ms > now_ms) continue;
        bool has_claim = !is_awaited(running) || (is_awaited(e) && !dsdn_equal32(e->party, running->party));
        if (has_claim && has_slot_without(c, e, running)) return true;
    }
    return false;
}

struct errand *node_check_interrupt(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct compute *c = &n->compute;
    for (struct errand *e = c->errands; e < c->errands + c->cnt; e++) {
        if (!holds_slot(e)) continue;
        uint64_t turn_ms = MAX((uint64_t)DSDN_SETTING(v->state, answer_ms) / TURN_PARTS, TURN_LEAST_MS)
                           << MIN(e->yields, TURN_DOUBLINGS);
        if (v->now_ms - e->started_ms < turn_ms || !is_in_the_way(c, e, v->now_ms)) continue;
        e->step = STEP_REST;
        send_operator_to_back(c, e, v->now_ms);
        if (e->yields < UINT8_MAX) e->yields++;
        return e;
    }
    return NULL;
}
