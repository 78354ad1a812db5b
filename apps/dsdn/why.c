/* why.c: why the copies of an object are where they are, and why one that is missing is. */
#include "client/agent.h"

#include "apps/dsdn/language.h"
#include "client/rent.h"

#include "roles/dsdn.h"
#include "roles/duties/duties.h"
#include "roles/registry/queries.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

static const char *const reasons[] = {
    [DSDN_DUTY_REASON_LIVE] = "holds it, and has shown it",
    [DSDN_DUTY_REASON_SUSPECT] = "lost it, or did not answer when it was asked: it must show it again",
    [DSDN_DUTY_REASON_ASSIGNED] = "is to get it: the plan chose this node",
    [DSDN_DUTY_REASON_HEALING] = "is to copy it from another node, because a copy was missing",
    [DSDN_DUTY_REASON_OBJECT_DELETED] = "drops it: its owner deleted the object",
    [DSDN_DUTY_REASON_CHUNK_DELETED] = "drops it: its owner deleted the chunk",
    [DSDN_DUTY_REASON_SURPLUS] = "drops it: enough others have it",
    [DSDN_DUTY_REASON_NODE_LEFT] = "drops it: the node left the network",
    [DSDN_DUTY_REASON_NODE_INACTIVE] = "keeps it, but does not count: the node is not active",
    [DSDN_DUTY_REASON_OBJECT_RENEWED] = "drops it: the object was declared anew",
    [DSDN_DUTY_REASON_ASKED] = "holds it, and was asked to show it",
    [DSDN_DUTY_REASON_RENT_ENDED] = "drops it: what its owner paid is used up",
    [DSDN_DUTY_REASON_MOVING] = "serves it until another node has it: the node is retiring"};

static void print_node(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    char id[17], zone[PLAIN_LEN];
    dsdn_hex_encode(n->id, 8, id);
    printf("node %s  zone %s", id, plain(dsdn_zone_at(s, n->zone)->name, 32, zone));
}

/* The command that shows the events which made a replica what it is. */
static void print_proof(const struct agent *a, const struct dsdn_duty *d)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char chunk[65], node[65];
    dsdn_hex_encode(dsdn_chunk_at(s, d->chunk)->chunk, 32, chunk);
    dsdn_hex_encode(dsdn_node_at(s, d->node)->id, 32, node);
    printf("    dsdn-replay why '%s/log' --table replica --key %s/%s\n", a->copy.dir, chunk, node);
}

struct copy {
    uint32_t index, place; /* of its chunk; and of the copy among all */
    struct dsdn_duty duty;
};

static int by_chunk(const void *a, const void *b)
{
    const struct copy *x = a, *y = b;
    if (x->index != y->index) return x->index < y->index ? -1 : 1;
    return x->place < y->place ? -1 : x->place > y->place;
}

/* The copies of an object, chunk after chunk; `prefix`: only those of nodes whose id begins like this. */
static int find_copies(const struct dsdn_state *s, uint32_t object, const char *prefix, struct copy **copies, uint32_t *cnt,
                       struct dsdn_error *error)
{
    struct dsdn_follower f;
    struct dsdn_duty d;
    uint32_t before = DSDN_NO_ROW, cap = 0;
    dsdn_follow(&f, s, DSDN_NO_ROW);
    while (dsdn_follow_next(&f, &d)) {
        char id[65];
        if (dsdn_chunk_at(s, d.chunk)->object != object || d.replica == before) continue; /* the first duty says why */
        dsdn_hex_encode(dsdn_node_at(s, d.node)->id, 32, id);
        if (prefix && strncmp(id, prefix, strlen(prefix)) != 0) continue;
        before = d.replica;
        if (*cnt == cap) {
            cap = cap ? 2 * cap : 64;
            struct copy *more = realloc(*copies, cap * sizeof *more);
            if (!more) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u copies", cap);
            *copies = more;
        }
        (*copies)[*cnt] = (struct copy){dsdn_chunk_at(s, d.chunk)->index, *cnt, d};
        ++*cnt;
    }
    if (*cnt) qsort(*copies, *cnt, sizeof **copies, by_chunk);
    return DSDN_OK;
}

/* Other reasons come from the node, the object or the rent, and did not begin when the replica entered its state. */
static bool is_replica_state(const struct dsdn_duty *d)
{
    return d->reason == DSDN_DUTY_REASON_LIVE || d->reason == DSDN_DUTY_REASON_SUSPECT || d->reason == DSDN_DUTY_REASON_ASSIGNED ||
           d->reason == DSDN_DUTY_REASON_HEALING || d->reason == DSDN_DUTY_REASON_MOVING;
}

/* One line a copy, and with `prefix` the way to its proof. */
static int print_copies(const struct agent *a, uint32_t object, const char *prefix, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct copy *copies = NULL;
    uint32_t cnt = 0;
    int rc = find_copies(s, object, prefix, &copies, &cnt, error);
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        const struct dsdn_duty *d = &copies[i].duty;
        time_t seconds = (time_t)(dsdn_replica_at(s, d->replica)->since_ms / 1000);
        struct tm tm;
        char since[32];
        strftime(since, sizeof since, "%Y-%m-%d %H:%M:%S", gmtime_r(&seconds, &tm));
        printf("chunk %u  ", copies[i].index);
        print_node(s, d->node);
        printf("  %s", spoken(reasons[d->reason]));
        if (is_replica_state(d)) printf(" (since %s UTC)", since);
        putchar('\n');
        if (prefix) print_proof(a, d);
    }
    free(copies);
    if (!rc && !cnt && prefix)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "no node whose id begins with %.64s has a copy of it", prefix);
    return rc;
}

static void print_refusals(const struct dsdn_state *s, uint32_t chunk, uint64_t now_ms)
{
    uint32_t size = dsdn_chunk_at(s, chunk)->size;
    for (uint32_t node = 0; node < s->tables[dsdn_TABLE_node].row_end; node++) {
        dsdn_outcome no = dsdn_gate_store(dsdn_node_at(s, node), size, now_ms);
        if (dsdn_query_replica(s, chunk, node) != DSDN_NO_ROW) continue;
        printf("    ");
        print_node(s, node);
        printf("  %s\n", no ? dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(no)) : "free");
    }
}

/* Who gets the copies that a chunk lacks. */
static void print_missing(const struct dsdn_state *s, uint32_t chunk)
{
    struct dsdn_heal heal;
    uint64_t now_ms = dsdn_head(s)->time_ms;
    if (!dsdn_heal_plan(s, now_ms, chunk, &heal)) return;
    uint32_t want = dsdn_placement_want(s, chunk), index = dsdn_chunk_at(s, chunk)->index;
    for (uint32_t i = 0; i < heal.targets.cnt; i++) {
        printf("chunk %u  ", index);
        print_node(s, heal.targets.node[i]);
        printf("  %s\n", spoken("is the next to get it"));
    }
    if (heal.source == DSDN_NO_ROW) 
        printf("chunk %u  %s\n", index, spoken("no node has shown it: only its owner can bring it"));
    if (heal.targets.cnt >= want) return;
    printf("chunk %u  ", index);
    say_line(spoken("%u more wanted, and no other node can take it:"), want - heal.targets.cnt);
    print_refusals(s, chunk, now_ms);
}

int command_why(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const char *prefix = arguments->cnt > 1 ? arguments->items[1] : NULL;
    uint8_t object[32];
    uint32_t row = DSDN_NO_ROW;
    const char *what = arguments->items[0];
    int rc = agent_open(&a, options, AGENT_READS, error);
    if (!rc) rc = agent_find(&a, what, object, &row, error);
    if (rc == DSDN_E_NOT_FOUND && strlen(what) == 64 && dsdn_hex_decode(what, 32, object)) {
        rc = why_money(&a, object) ? DSDN_OK
                                   : dsdn_fail(error, DSDN_E_NOT_FOUND,
                                               "the log has no object, receipt, node or owner with this name now; `dsdn-replay why "
                                               "--table receipt` tells of receipts that are gone");
        agent_close(&a);
        return rc;
    }
    if (!rc) rc = print_copies(&a, row, prefix, error);
    const struct dsdn_state *s = rc || prefix ? NULL : follower_state(&a.follower);
    for (uint32_t i = 0, found = 0; s && found < dsdn_object_at(s, row)->declared_cnt; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        if (i == dsdn_object_at(s, row)->chunk_count) break;
        if (chunk == DSDN_NO_ROW) continue;
        found++;
        print_missing(s, chunk);
    }
    agent_close(&a);
    return rc;
}
