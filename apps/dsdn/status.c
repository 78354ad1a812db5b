/* status.c: `dsdn status` and `dsdn verify`: where the replicas of a file are, and whether their nodes can serve them. */
#include "client/agent.h"

#include "apps/dsdn/language.h"
#include "client/probe.h"
#include "client/rent.h"
#include "client/workloads.h"

#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

enum { CHALLENGES_AT_ONCE = 64 };

struct asking {
    struct agent agent;
    uint8_t object[32];
    uint32_t row;          /* of the object */
    struct probe *holders; /* nodes with a live replica of it, sorted by id */
    uint32_t holder_cnt;
    uint32_t asked, good, pending; /* verify: replicas */
    uint8_t *passed;               /* verify: replicas of each chunk that passed */
};

static void asking_close(struct asking *a)
{
    free(a->holders);
    free(a->passed);
    agent_close(&a->agent);
}

/* An object may declare four billion chunks and never register them. */
static uint32_t chunks_of(const struct dsdn_row_object *o)
{
    return o->declared_cnt < o->chunk_count ? 0 : o->chunk_count;
}

static uint8_t replica_state(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    return dsdn_replica_at(s, dsdn_query_replica(s, chunk, node))->state;
}

/* ---- which holders respond ---- */

static int by_id(const void *a, const void *b)
{
    return memcmp(((const struct probe *)a)->node, ((const struct probe *)b)->node, 32);
}

static bool is_unreachable(const struct asking *a, uint32_t node)
{
    struct probe key;
    memcpy(key.node, dsdn_node_at(follower_state(&a->agent.follower), node)->id, 32);
    const struct probe *found = a->holder_cnt ? bsearch(&key, a->holders, a->holder_cnt, sizeof key, by_id) : NULL;
    return found && found->result == PROBE_UNREACHABLE;
}

static int list_holders(struct asking *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    uint32_t nodes = s->tables[dsdn_TABLE_node].row_end, cnt = 0;
    bool *holds = calloc(nodes + (size_t)1, sizeof *holds);
    for (uint32_t i = 0; holds && i < chunks_of(dsdn_object_at(s, a->row)); i++) {
        uint32_t k = dsdn_query_chunk(s, a->row, i);
        for (uint8_t h = 0; k != DSDN_NO_ROW && h < dsdn_chunk_at(s, k)->holders_cnt; h++) {
            uint32_t node = dsdn_chunk_at(s, k)->holders[h];
            if (holds[node] || replica_state(s, k, node) != DSDN_REPLICA_LIVE) continue;
            holds[node] = true;
            cnt++;
        }
    }
    a->holders = holds ? calloc(cnt + (size_t)1, sizeof *a->holders) : NULL;
    for (uint32_t node = 0; a->holders && node < nodes; node++)
        if (holds[node]) memcpy(a->holders[a->holder_cnt++].node, dsdn_node_at(s, node)->id, 32);
    free(holds);
    if (!a->holders) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of holders");
    qsort(a->holders, a->holder_cnt, sizeof *a->holders, by_id);
    return DSDN_OK;
}

static void report_unreachable(const struct probe *p)
{
    char id[17], age[64];
    uint64_t now = clock_time();
    dsdn_hex_encode(p->node, 8, id);
    (void)fprintf(stderr, spoken("node %s is unreachable: %s"), id, p->why);
    if (p->last_contact_ms) {
        spoken_duration(now > p->last_contact_ms ? now - p->last_contact_ms : 0, age, sizeof age);
        (void)fprintf(stderr, spoken("; the coordinator last reached it %s ago"), age);
    }
    (void)fputc('\n', stderr);
}

static int probe_holders(struct asking *a, struct dsdn_error *error)
{
    int rc = list_holders(a, error);
    if (!rc) rc = probe_nodes(&a->agent, a->holders, a->holder_cnt, 0, error);
    if (rc) return rc;
    probe_last_contacts(&a->agent, a->holders, a->holder_cnt);
    for (uint32_t i = 0; i < a->holder_cnt; i++)
        if (a->holders[i].result == PROBE_UNREACHABLE) report_unreachable(&a->holders[i]);
    return DSDN_OK;
}

/* ---- status ---- */

/* A copy counts if it is live in the log and its node responds. */
struct copies {
    uint32_t least, zones; /* copies of the chunk that has the fewest; the same for zones */
    uint32_t missing;      /* chunks for which the log itself has too few */
    uint32_t unreadable;   /* chunks whose live replicas are all unreachable */
    bool unreachable;      /* some live replica is */
    bool assigned;         /* a node has been assigned another replica */
};

static void count_chunk(const struct asking *a, uint32_t k, struct copies *c)
{
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    uint32_t nodes[DSDN_REPLICAS_MAX], zones[DSDN_REPLICAS_MAX], zone_cnt = 0, live = 0, reachable = 0;
    uint32_t cnt = k == DSDN_NO_ROW ? 0 : dsdn_query_replicas(s, k, nodes);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t state = replica_state(s, k, nodes[i]);
        c->assigned |= state == DSDN_REPLICA_ASSIGNED;
        live += state == DSDN_REPLICA_LIVE;
        if (state != DSDN_REPLICA_LIVE || is_unreachable(a, nodes[i])) continue;
        reachable++;
        uint32_t zone = dsdn_node_at(s, nodes[i])->zone, at = 0;
        while (at < zone_cnt && zones[at] != zone) at++;
        if (at == zone_cnt) zones[zone_cnt++] = zone;
    }
    c->missing += live < dsdn_object_at(s, a->row)->rf;
    c->unreadable += live && !reachable;
    c->unreachable |= reachable < live;
    if (reachable < c->least) c->least = reachable;
    if (zone_cnt < c->zones) c->zones = zone_cnt;
}

static struct copies count_copies(const struct asking *a)
{
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    const struct dsdn_row_object *o = dsdn_object_at(s, a->row);
    struct copies c = {.least = UINT32_MAX, .zones = UINT32_MAX};
    if (!chunks_of(o)) return (struct copies){.missing = o->chunk_count - o->declared_cnt};
    for (uint32_t i = 0; i < o->chunk_count; i++) count_chunk(a, dsdn_query_chunk(s, a->row, i), &c);
    return c;
}

static void print_chunk(const struct asking *a, uint32_t k)
{
    static const char *const states[] = {"assigned", "live", "suspect"};
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, k, rows);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, rows[i]);
        char id[17], zone[PLAIN_LEN];
        dsdn_hex_encode(n->id, 8, id);
        printf("  chunk %u  %-8s  node %s  zone %s\n", dsdn_chunk_at(s, k)->index,
               is_unreachable(a, rows[i]) ? "unreachable" : states[replica_state(s, k, rows[i])], id,
               plain(dsdn_zone_at(s, n->zone)->name, 32, zone));
    }
}

static const char *remark(const struct copies *c, uint32_t wanted)
{
    if (c->least >= wanted) return "";
    if (c->unreachable) return spoken(": the others are on nodes that do not respond");
    return c->assigned ? spoken(": more are on their way") : spoken(": no further copy is assigned; see `dsdn why`");
}

static int print_file(struct asking *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    const struct dsdn_row_object *o = dsdn_object_at(s, a->row);
    int rc = o->deleted ? DSDN_OK : probe_holders(a, error);
    if (rc) return rc;
    struct copies c = count_copies(a);
    if (o->deleted)
        puts(spoken("deleted by its owner"));
    else
        say_line(spoken("%u of %u copies, %u zones%s"), c.least, o->rf, c.zones, remark(&c, o->rf));
    for (uint32_t i = 0; i < chunks_of(o); i++) {
        uint32_t k = dsdn_query_chunk(s, a->row, i);
        if (k != DSDN_NO_ROW) print_chunk(a, k);
    }
    if (o->deleted) return DSDN_OK;
    if (c.unreadable)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the file cannot be read now: no holder of %u of its %u chunks responds",
                         c.unreadable, o->chunk_count);
    return c.missing ? dsdn_fail(error, DSDN_E_INCOMPLETE, "%u of %u chunks have fewer copies than wanted", c.missing, o->chunk_count)
                     : DSDN_OK;
}

/* A file, or else a workload, whose number is then in a->object: the first digits of one may be the name of a file. */
static int find_either(struct asking *a, const char *name, bool *workload, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = agent_find(&a->agent, name, a->object, &a->row, error);
    *workload = rc == DSDN_E_INCOMPLETE && !workloads_find(&a->agent, name, a->object, &why); /* it needs no manifests */
    if (*workload) return DSDN_OK;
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
    if (!rc && !workload) rc = rent_check_object(&a.agent, a.row, error);
    if (!rc && !workload) rc = print_file(&a, error);
    if (!rc) rc = rent_check_days(&a.agent, error);
    asking_close(&a);
    return rc;
}

/* ---- verify ---- */

static void on_answer(void *self, const struct dsdn_client_out *out)
{
    struct asking *a = self;
    char text[1024];
    if (out->what != DSDN_CLIENT_DONE) return;
    a->pending--;
    a->good += !out->code;
    if (!out->code) a->passed[(uintptr_t)out->user]++;
    if (!out->code) return;
    dsdn_error_format(out->error, text, sizeof text);
    fprintf(stderr, "chunk %u: %s\n", (uint32_t)(uintptr_t)out->user, text);
}

static int ask_holders(struct asking *a, uint32_t k, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent.follower);
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s, k);
    int rc = DSDN_OK;
    for (uint8_t i = 0; i < chunk->holders_cnt && !rc; i++) {
        uint8_t random[32];
        dsdn_transfer_id id;
        if (replica_state(s, k, chunk->holders[i]) != DSDN_REPLICA_LIVE) continue;
        if (is_unreachable(a, chunk->holders[i])) {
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

static int report_verified(const struct asking *a, uint32_t chunks, uint32_t wanted, struct dsdn_error *error)
{
    uint32_t least = chunks ? UINT32_MAX : 0;
    for (uint32_t i = 0; i < chunks; i++)
        if (a->passed[i] < least) least = a->passed[i];
    say_line(spoken("%u of %u chunk replicas passed the check: %u of %u copies of the file are confirmed"), a->good, a->asked, least,
             wanted);
    if (a->good < a->asked)
        return dsdn_fail(error, DSDN_E_PROOF,
                         "%u of %u replicas failed the check; the coordinator replaces replicas that keep failing its "
                         "own checks, if a good copy and a spare node exist",
                         a->asked - a->good, a->asked);
    return least ? DSDN_OK : dsdn_fail(error, DSDN_E_INCOMPLETE, "a chunk of the file has no live replica; see `dsdn status`");
}

static int verify(struct asking *a, struct dsdn_error *error)
{
    const struct dsdn_row_object *o = dsdn_object_at(follower_state(&a->agent.follower), a->row);
    uint32_t chunks = chunks_of(o), wanted = o->rf;
    if (o->deleted) return dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted");
    a->passed = calloc(chunks + (size_t)1, sizeof *a->passed);
    if (!a->passed) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u chunks", chunks);
    a->agent.out = on_answer;
    a->agent.self = a;
    int rc = probe_holders(a, error);
    for (uint32_t i = 0; i < chunks && !rc; i++) {
        uint32_t k = dsdn_query_chunk(follower_state(&a->agent.follower), a->row, i);
        if (k != DSDN_NO_ROW) rc = ask_holders(a, k, error);
        while (!rc && a->pending >= CHALLENGES_AT_ONCE) rc = agent_turn(&a->agent, 1000, error);
    }
    while (!rc && a->pending) rc = agent_turn(&a->agent, 1000, error);
    return rc ? rc : report_verified(a, chunks, wanted, error);
}

int command_verify(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct asking a;
    int rc = agent_open(&a.agent, options, AGENT_READS, error);
    if (!rc) rc = agent_find(&a.agent, arguments->items[0], a.object, &a.row, error);
    if (!rc) rc = rent_check_object(&a.agent, a.row, error);
    if (!rc) rc = verify(&a, error);
    if (!rc) rc = rent_check_days(&a.agent, error);
    asking_close(&a);
    return rc;
}
