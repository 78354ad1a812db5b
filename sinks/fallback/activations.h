/* activations.h: how often the log has recorded a fallback. */
#ifndef DSDN_SINKS_FALLBACK_ACTIVATIONS_H
#define DSDN_SINKS_FALLBACK_ACTIVATIONS_H

#include "roles/tables.h"

static inline uint32_t dsdn_activations_since(const struct dsdn_state *s, uint64_t time_ms)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_fallback];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        cnt += dsdn_table_live(t, row) && dsdn_fallback_at(s, row)->activated_at >= time_ms;
    return cnt;
}

#endif
