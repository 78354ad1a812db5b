/* further.c: several nodes compute one workload (docs/rules/work.md, "Several nodes").
 *
 * A further node says its result before the first one does, and sealed: nobody can copy what he has not
 * computed. */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/reducers.h"
#include "roles/work/work.h"

void dsdn_work_seal(const uint8_t node[32], const uint8_t workload[32], const struct dsdn_work_found *found,
                    uint8_t result[32])
{
    const uint8_t *const parts[] = {node, workload, found->output_hash, found->state_root_after,
                                    found->trace_root};
    uint8_t message[sizeof parts / sizeof *parts * 32 + 16], *at = message;
    for (uint32_t i = 0; i < sizeof parts / sizeof *parts; i++, at += 32) memcpy(at, parts[i], 32);
    dsdn_store64(at, found->output_bytes);
    dsdn_store64(at + 8, dsdn_zero32(found->trace_root) ? 0 : found->instructions);
    dsdn_tagged("dsdn/result/2", message, sizeof message, result);
}

static bool found_too(const uint8_t node[32], const uint8_t result[32], const uint8_t workload[32],
                      const struct dsdn_work_found *found)
{
    uint8_t sealed[32];
    if (dsdn_zero32(node)) return false;
    dsdn_work_seal(node, workload, found, sealed);
    return dsdn_equal32(sealed, result);
}

static uint32_t agreeing(const struct dsdn_row_workload *w, const struct dsdn_work_found *found,
                         const uint8_t *nodes[3])
{
    uint32_t cnt = 1;
    nodes[0] = w->node;
    if (w->replicas < 2) return cnt;
    if (found_too(w->second, w->second_result, w->workload, found)) nodes[cnt++] = w->second;
    if (found_too(w->third, w->third_result, w->workload, found)) nodes[cnt++] = w->third;
    return cnt;
}

uint32_t dsdn_work_finders(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                           const uint8_t *nodes[3])
{
    const struct dsdn_work_found found = {x->output_hash, x->state_root_after, x->trace_root,
                                          x->output_bytes, x->instructions};
    return agreeing(w, &found, nodes);
}

uint8_t dsdn_work_agreeing(const struct dsdn_row_workload *w, const struct dsdn_work_found *found)
{
    return (uint8_t)(found_too(w->second, w->second_result, w->workload, found) << 1 |
                     found_too(w->third, w->third_result, w->workload, found) << 2);
}

bool dsdn_work_alone(const struct dsdn_row_workload *w)
{
    return w->replicas > 1 && 1u + !dsdn_zero32(w->second) + !dsdn_zero32(w->third) < dsdn_work_needed(w);
}

enum dsdn_work_consent dsdn_work_consent(const struct dsdn_row_workload *w,
                                         const struct dsdn_work_found *found)
{
    const uint8_t *nodes[3];
    if (w->replicas < 2) return DSDN_WORK_UNASKED;
    if (agreeing(w, found, nodes) >= dsdn_work_needed(w)) return DSDN_WORK_AGREES;
    return dsdn_work_alone(w) ? DSDN_WORK_ALONE : DSDN_WORK_DIFFERS;
}

/* Of two that differ the next node may agree with either.  Otherwise all begin anew: one false seal would stand in the way of every
 * try. */
void dsdn_work_differed(struct dsdn_row_workload *w, const struct dsdn_work_found *found)
{
    if (w->replicas == 2 && dsdn_zero32(w->third)) {
        memcpy(w->third, w->node, 32);
        dsdn_work_seal(w->node, w->workload, found, w->third_result);
        return;
    }
    uint8_t *const said[] = {w->second, w->second_result, w->third, w->third_result};
    for (uint32_t i = 0; i < sizeof said / sizeof *said; i++) memset(said[i], 0, 32);
}

dsdn_outcome dsdn_reduce_redundant_result_posted(struct dsdn_context *c,
                                                 const struct dsdn_ev_redundant_result_posted *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find_hashed(s, e->workload, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(WORKLOAD_UNKNOWN);
    const struct dsdn_row_workload *known = dsdn_workload_at(s, row);
    bool second = dsdn_equal32(c->author, known->second);
    if (second || dsdn_equal32(c->author, known->third))
        return dsdn_equal32(e->result, second ? known->second_result : known->third_result)
                   ? DSDN_RESULT(NO_EFFECT)
                   : DSDN_RESULT(CONFLICT);
    if (known->state != DSDN_WORK_ASSIGNED) return DSDN_UNMET_BY(s, WORKLOAD_STATE, known->state);
    if (dsdn_v3(c)) return dsdn_crew_post(c, row, e);
    /* To find them may take a walk past a thousand nodes, and nobody pays for what is refused. */
    uint32_t author = dsdn_node_find(s, c->author);
    if (author == DSDN_NO_ROW || !dsdn_work_could_further(s, row, author, c->time_ms))
        return DSDN_UNMET(NOT_PLANNED);
    uint32_t nodes[2], cnt = dsdn_work_further(s, row, c->time_ms, nodes);
    while (cnt && !dsdn_equal32(c->author, dsdn_node_at(s, nodes[cnt - 1])->id)) cnt--;
    if (!cnt) return DSDN_UNMET(NOT_PLANNED);

    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    bool first = dsdn_zero32(w->second);
    memcpy(first ? w->second : w->third, c->author, 32);
    memcpy(first ? w->second_result : w->third_result, e->result, 32);
    return DSDN_RESULT(OK);
}
