/* status.c: `dsdn status` and `dsdn verify`: where the replicas of a file are, and whether their nodes can serve them. */
#include "apps/dsdn/agent.h"

#include "apps/dsdn/language.h"
#include "apps/dsdn/workloads.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

enum { PROBED = 64 };

struct asking {
    struct agent agent;
    uint8_t object[32];
    uint32_t row;                  /* of the object */
    uint32_t asked, good, pending; /* holders */
    uint32_t probed[PROBED], probed_cnt; /* nodes that were looked for, and ... */
    bool away[PROBED];                   /* ... whether nobody listens there */
};

static int asking_open(struct asking *a, const struct options *o, enum agent_use use, const char *name,
                       struct dsdn_error *error)
{
    int rc = agent_open(&a->agent, o, use, error);
    return rc ? rc : agent_find(&a->agent, name, a->object, &a->row, error);
}

struct copies {
    uint32_t least, zones; /* live copies of the chunk that has the fewest, and their zones */
    uint32_t chunks, missing;
};

static uint32_t zones_of(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t zones[DSDN_HOLDER_MAX], cnt = 0;
    for (uint8_t i = 0; i < k->holders_cnt; i++) {
        if (dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->holders[i]))->state != DSDN_REPLICA_LIVE)
            continue;
        uint32_t zone = dsdn_node_at(s, k->holders[i])->zone, at = 0;
        while (at < cnt && zones[at] != zone) at++;
        if (at == cnt) zones[cnt++] = zone;
    }
    return cnt;
}

static struct copies count_copies(const struct dsdn_state *s, uint32_t object)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    struct copies c = {.least = UINT32_MAX, .zones = UINT32_MAX, .chunks = o->chunk_count};
    if (o->declared_cnt < o->chunk_count) /* there may be four billion that nobody declares */
        return (struct copies){.chunks = o->chunk_count, .missing = o->chunk_count - o->declared_cnt};
    for (uint32_t i = 0; i < o->chunk_count; i++) {
        uint32_t k = dsdn_query_chunk(s, object, i);
        uint32_t live = k == DSDN_NO_ROW ? 0 : dsdn_chunk_at(s, k)->live_cnt,
                 zones = k == DSDN_NO_ROW ? 0 : zones_of(s, k);
        c.missing += live < o->rf;
        if (live < c.least) c.least = live;
        if (zones < c.zones) c.zones = zones;
    }
    return c;
}

static void print_chunk(const struct dsdn_state *s, uint32_t k)
{
    static const char *const states[] = {"assigned", "live", "suspect"};
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, k, rows);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, rows[i]);
        char id[17], zone[PLAIN_LEN];
        dsdn_hex_encode(n->id, 8, id);
        printf("  chunk %u  %-8s  node %s  zone %s\n", dsdn_chunk_at(s, k)->index,
               states[dsdn_replica_at(s, dsdn_query_replica(s, k, rows[i]))->state], id,
               plain(dsdn_zone_at(s, n->zone)->name, 32, zone));
    }
}

/* A file, or else a workload, whose number is then in a->object: the first digits of one may be the name of a file. */
static int find_either(struct asking *a, const char *name, bool *workload, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = agent_find(&a->agent, name, a->object, &a->row, error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    bool number = strlen(name) == 64 && dsdn_hex_decode(name, 32, a->object);
    if (!number && !agent_object(&a->agent, name, a->object, &why)) return rc; /* a file that the log has not */
    rc = workloads_find(&a->agent, name, a->object, error);
    *workload = !rc;
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return dsdn_fail(error, rc, "there is no workload and no file \"%.200s\"; `dsdn status` lists our workloads, `dsdn list` our files",
                     name);
}

int command_status(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct asking a;
    const char *name = arguments->cnt ? arguments->items[0] : NULL;
    int rc = agent_open(&a.agent, options, AGENT_READS, error);
    bool workload = !name;
    if (!rc) rc = name ? find_either(&a, name, &workload, error) : workloads_list(&a.agent, error);
    if (!rc && name && workload) rc = workloads_tell(&a.agent, a.object, error);
    if (!rc && !workload) {
        const struct dsdn_state *s = follower_state(&a.agent.follower);
        const struct dsdn_row_object *o = dsdn_object_at(s, a.row);
        struct copies c = count_copies(s, a.row);
        if (o->deleted)
            puts(spoken("deleted by its owner"));
        else
            say_line(spoken("%u of %u copies, %u zones%s"), c.least, o->rf, c.zones,
                     c.missing ? spoken(": more are on their way") : "");
        for (uint32_t i = 0; i < o->chunk_count && o->declared_cnt >= o->chunk_count; i++) {
            uint32_t k = dsdn_query_chunk(s, a.row, i);
            if (k != DSDN_NO_ROW) print_chunk(s, k);
        }
        if (!o->deleted && c.missing)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "%u of %u chunks have fewer copies than wanted",
                           c.missing, c.chunks);
    }
    agent_close(&a.agent);
    return rc;
}

/* ---- is it really there? ---- */

static void on_answer(void *self, const struct dsdn_client_out *out)
{
    struct asking *a = self;
    char text[1024];
    if (out->what != DSDN_CLIENT_DONE) return;
    a->pending--;
    a->good += !out->code;
    if (!out->code) return;
    dsdn_error_format(out->error, text, sizeof text);
    fprintf(stderr, "chunk %u: %s\n", (uint32_t)(uintptr_t)out->user, text);
}

/* A node that does not run says so at once, while a transfer would wait for its return. */
static bool is_away(struct asking *a, uint32_t node)
{
    const uint8_t *id = dsdn_node_at(follower_state(&a->agent.follower), node)->id;
    char hex[9];
    for (uint32_t i = 0; i < a->probed_cnt; i++)
        if (a->probed[i] == node) return a->away[i];
    if (a->probed_cnt == PROBED) return false;
    bool away = agent_refuses(&a->agent, id);
    a->probed[a->probed_cnt] = node;
    a->away[a->probed_cnt++] = away;
    dsdn_hex_encode(id, 4, hex);
    if (away) fprintf(stderr, "node %s does not run: nobody listens at its address\n", hex);
    return away;
}

static int ask_holders(struct asking *a, uint32_t k, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s, k);
    int rc = DSDN_OK;
    for (uint8_t i = 0; i < chunk->holders_cnt && !rc; i++) {
        uint8_t random[32];
        dsdn_transfer_id id;
        if (dsdn_replica_at(s, dsdn_query_replica(s, k, chunk->holders[i]))->state != DSDN_REPLICA_LIVE)
            continue;
        if (is_away(a, chunk->holders[i])) {
            a->asked++;
            continue;
        }
        struct dsdn_fetch ask = {.chunk = chunk->chunk,
                                 .leaf_root = chunk->leaf_root,
                                 .size = chunk->size,
                                 .nodes = dsdn_node_at(s, chunk->holders[i])->id,
                                 .node_cnt = 1,
                                 .user = (void *)(uintptr_t)chunk->index};
        if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
            return dsdn_fail_errno(error, errno, "random bytes");
        rc = dsdn_client_challenge(a->agent.client, &ask, random, clock_ticks(), &id, error);
        a->asked++;
        a->pending += !rc;
    }
    return rc;
}

int command_verify(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct asking a;
    int rc = asking_open(&a, options, AGENT_READS, arguments->items[0], error);
    a.agent.out = on_answer;
    a.agent.self = &a;
    uint32_t chunks = rc ? 0 : dsdn_object_at(follower_state(&a.agent.follower), a.row)->chunk_count;
    for (uint32_t i = 0; i < chunks && !rc; i++) {
        uint32_t k = dsdn_query_chunk(follower_state(&a.agent.follower), a.row, i);
        if (k != DSDN_NO_ROW) rc = ask_holders(&a, k, error);
        while (!rc && a.pending >= 64) rc = agent_turn(&a.agent, 1000, error);
    }
    while (!rc && a.pending) rc = agent_turn(&a.agent, 1000, error);
    if (!rc) {
        const struct dsdn_state *s = follower_state(&a.agent.follower);
        struct copies c = count_copies(s, a.row);
        say_line(spoken("%u of %u copies of chunks were shown just now; the log has %u of %u copies, in %u zones"), a.good,
                 a.asked, c.least, dsdn_object_at(s, a.row)->rf, c.zones);
        if (a.good < a.asked)
            rc = dsdn_fail(error, DSDN_E_PROOF,
                           "%u copies that the log counts were not shown; should their nodes stay away, others get them",
                           a.asked - a.good);
    }
    agent_close(&a.agent);
    return rc;
}
