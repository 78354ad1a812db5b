/* inventory.c: whether every replica that the log counts on this node has its file.
 *
 * One look collects the contents of all replicas, and one job finds those that the store lacks.  They stay in n->lost until
 * a look has room for their tasks.  The hourly check asks only the store's index.  After a start or a loss, the index is
 * first compared with the directories. */
#include "sinks/node/private.h"

#include "log/array.h"

#include <stdlib.h>

enum {
    RECHECK_MS = 5000,    /* at least, between two checks ... */
    REPLICAS_PER_MS = 10  /* ... and 100 seconds more for a million replicas */
};

static int by_content(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* ---- lost files ---- */

void dsdn_node_lost(struct dsdn_node *n, const uint8_t content[32])
{
    n->stale = true;
    if (!ARRAY_ROOM(n->lost, n->lost_cnt, n->lost_cap)) {
        dsdn_node_recheck(n);
        return;
    }
    n->lost[n->lost_cnt].waits = false;
    memcpy(n->lost[n->lost_cnt++].content, content, 32);
}

struct lost_file *node_lost_file(const struct dsdn_node *n, const uint8_t content[32])
{
    return n->lost_cnt ? bsearch(content, n->lost, n->lost_cnt, sizeof *n->lost, by_content) : NULL;
}

static void keep_waiting_files(struct dsdn_node *n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n->lost_cnt; i++) {
        if (!n->lost[i].waits) continue;
        n->lost[i].waits = false;
        n->lost[kept++] = n->lost[i];
    }
    n->lost_cnt = n->lost_sorted = kept;
}

/* ---- the check ---- */

void dsdn_node_recheck(struct dsdn_node *n)
{
    n->listed = n->counts.checked = false;
    if (n->check_ms > n->recheck_ms) n->check_ms = n->recheck_ms;
}

/* A busy node postpones only the hourly check. */
static bool check_is_due(const struct dsdn_node *n, uint64_t now_ms)
{
    return !n->check && !n->checking && now_ms >= n->check_ms && (!n->listed || n->before_cnt < DSDN_NODE_TASKS / 2);
}

struct dsdn_node_job *node_inventory_begin(struct dsdn_node *n, uint32_t replica_cnt, uint64_t now_ms)
{
    if (n->lost_cnt > n->lost_sorted) qsort(n->lost, n->lost_cnt, sizeof *n->lost, by_content);
    return check_is_due(n, now_ms) ? node_job(WORK_CHECK, NULL, n->log_ms, 32 * (size_t)replica_cnt) : NULL;
}

void node_inventory_end(struct dsdn_node *n, struct dsdn_node_job *check, uint64_t now_ms)
{
    keep_waiting_files(n);
    if (!check) return;
    n->check_ms = now_ms + n->options.check_ms;
    n->recheck_ms = now_ms + RECHECK_MS + check->len / REPLICAS_PER_MS;
    check->lists = !n->listed;
    n->listed = true;
    if (check->len) {
        n->check = check;
        return;
    }
    n->counts.checked = true;
    free(check);
}

void node_inventory_done(struct dsdn_node *n, const struct dsdn_node_job *check)
{
    n->checking = false;
    n->stale |= n->pay.asked_ms != 0; /* a collection may be waiting for the check */
    n->counts.checked = n->listed;
    n->counts.missing += check->len; /* until the next look counts them */
    n->counts.vanished += check->len;
    for (uint32_t i = 0; i < check->len; i++) dsdn_node_lost(n, check->bytes + 32 * (size_t)i);
    if (check->code) dsdn_node_recheck(n);
}
