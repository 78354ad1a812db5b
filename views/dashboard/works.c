/* works.c: the events behind workloads: their own, those of games about them, and of their receipts. */
#include "views/dashboard/answer.h"

#include "roles/dsdn.h"
#include "roles/work/queries.h"

static bool is_about(const struct works *works, uint32_t number)
{
    for (uint32_t i = 0; i < works->cnt; i++)
        if (works->numbers[i] == number) return true;
    return false;
}

void works_find(struct works *works, const struct reader *r, const uint8_t id[32], uint32_t point)
{
    const struct history *h = r->history;
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    uint32_t node = dsdn_node_find(s, id), account = dsdn_account_find(s, id), found = 0;
    const struct span *span;
    *works = (struct works){.history = h};
    for (uint32_t at = 0; (span = spans_next(&h->computing.stages, point, &at));) {
        const struct work_stage *stage = (const void *)span;
        const struct work *w = computing_work(&h->computing, span->subject);
        bool by = false;
        for (int i = 0; i < WORK_NODES; i++) by |= node != DSDN_NO_ROW && stage->nodes[i] == node;
        if (!by && (account == DSDN_NO_ROW || w->submitter != account) && !dsdn_equal32(w->key, id)) continue;
        works->numbers[found++ % WORKS_MAX] = span->subject; /* the newest stay */
    }
    works->cnt = found < WORKS_MAX ? found : WORKS_MAX;
    for (uint32_t i = h->computing.game_cnt; i-- && works->game_cnt < WORKS_MAX;)
        if (is_about(works, computing_game(&h->computing, i)->work)) works->games[works->game_cnt++] = i;
    for (uint32_t i = h->money.receipt_cnt; i-- && works->receipt_cnt < WORKS_MAX * WORK_NODES;) {
        uint32_t work = money_receipt(&h->money, i)->work;
        if (work && is_about(works, work - 1)) works->receipts[works->receipt_cnt++] = i;
    }
}

static bool is_one(const struct works *works, const uint8_t key[32])
{
    const struct history *h = works->history;
    for (uint32_t i = 0; i < works->cnt; i++)
        if (dsdn_equal32(computing_work(&h->computing, works->numbers[i])->key, key)) return true;
    for (uint32_t i = 0; i < works->game_cnt; i++)
        if (dsdn_equal32(computing_game(&h->computing, works->games[i])->key, key)) return true;
    for (uint32_t i = 0; i < works->receipt_cnt; i++)
        if (dsdn_equal32(money_key(&h->money, works->receipts[i]), key)) return true;
    return false;
}

bool works_name(const struct works *works, const struct shown *e)
{
    uint8_t key[32];
    if (e->seen.len < 32) return false;
    if (e->seen.event == dsdn_EVENT_workload_submitted) { /* it has only what its author calls it */
        dsdn_work_key(e->seen.author, e->seen.payload, key);
        return is_one(works, key);
    }
    return is_one(works, e->seen.payload) || (e->seen.event == dsdn_EVENT_challenge_opened &&
                                              e->seen.len >= 64 && is_one(works, e->seen.payload + 32));
}
