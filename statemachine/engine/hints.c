/* hints.c: the stage in which a catalogue does the stateless work of its reducers, ahead of the engine. */
#include "statemachine/prepare.h"

#include <stdlib.h>

enum { BATCHES_MAX = 128 }; /* that the catalogue sees at a time */

static bool make_room(struct dsdn_prepared *p)
{
    for (uint32_t i = 0; i < p->op_cnt; i++) p->ops[i].hint = NULL; /* those of an earlier call */
    if (p->op_cnt <= p->hint_cap) return true;
    uint32_t cap = p->op_cnt + p->op_cnt / 4;
    free(p->hints);
    p->hints = aligned_alloc(sizeof *p->hints, cap * sizeof *p->hints); /* each in one cache line */
    p->hint_cap = p->hints ? cap : 0;
    return p->hints != NULL;
}

void dsdn_prepare_hints(struct dsdn_prepared *const *batches, uint32_t cnt)
{
    struct dsdn_prepared *group[BATCHES_MAX];
    if (!cnt || !batches[0]->catalogue->hint) return;
    for (uint32_t i = 0; i < cnt;) {
        uint32_t n = 0;
        for (; i < cnt && n < BATCHES_MAX; i++)
            if (batches[i]->op_cnt && !batches[i]->unknown_type && make_room(batches[i])) group[n++] = batches[i];
        if (n) batches[0]->catalogue->hint(group, n);
    }
}
