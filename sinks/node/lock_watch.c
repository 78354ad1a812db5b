#include "sinks/node/lock_watch.h"

#include "roles/duties/former.h"
#include "roles/storage/queries.h"
#include "statemachine/system.h"

#include <stdlib.h>

/* The last run may have ended between a loss and its pins. */
static uint64_t first_doubt_ms(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    if (n->retiring) return n->retiring_ms;
    return node_is_in_service(n) ? dsdn_head(s)->time_ms : n->status_ms;
}

void lock_watch_look(struct lock_watch *w, const struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    bool stayed_in_service = w->was_in_service && node_is_in_service(n);
    w->due |= !w->has_looked || n->status_ms != w->status_ms;
    w->due |= !stayed_in_service && n->replica_cnt != w->replica_cnt;
    if (!w->has_looked) w->since_ms = first_doubt_ms(s, n);
    if (!w->due) w->since_ms = dsdn_head(s)->time_ms;
    w->has_looked = true;
    w->was_in_service = node_is_in_service(n);
    w->status_ms = n->status_ms;
    w->replica_cnt = n->replica_cnt;
}

static int latest_first(const void *a, const void *b)
{
    const struct locked_file *x = a, *y = b;
    return (x->until_ms < y->until_ms) - (x->until_ms > y->until_ms);
}

struct locked_file *lock_watch_candidates(const struct dsdn_state *s, const uint8_t node[32], uint32_t *cnt)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    struct locked_file *files = malloc((chunks->live_cnt + (size_t)1) * sizeof *files);
    uint32_t me = dsdn_node_find(s, node);
    *cnt = 0;
    for (uint32_t row = 0; files && me != DSDN_NO_ROW && row < chunks->row_end; row++) {
        const uint8_t *content = dsdn_former_content(s, row);
        if (!content) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        struct locked_file file = {.size = k->size, .until_ms = dsdn_object_at(s, k->object)->locked_ms};
        if (!file.until_ms || dsdn_query_replica(s, row, me) != DSDN_NO_ROW) continue;
        memcpy(file.content, content, 32);
        files[(*cnt)++] = file;
    }
    /* Anybody can lock the same content for a shorter time, and a file keeps the first date that it gets. */
    if (files) qsort(files, *cnt, sizeof *files, latest_first);
    return files;
}
