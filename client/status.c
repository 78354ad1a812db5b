/* status.c: where the replicas of a file are, and whether their nodes can serve them. */
#include "products/storage/client/files/names.h"
#include "client/money/work_account.h"

#include "products/storage/client/buckets/chunk_list.h"
#include "products/storage/client/files/probe.h"
#include "client/light.h"
#include "client/money/rent.h"
#include "log/bucket_objects.h"
#include "roles/dsdn.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
#include "statemachine/partial.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

enum { CHALLENGES_AT_ONCE = 64 };

struct asking {
    struct dsdn *agent;
    struct dsdn_status_options options;
    struct dsdn_file_status status;
    struct durability durability;
    const struct chunk_list *list; /* NULL: the chunks are those of ... */
    uint32_t row;                  /* ... this object */
    struct probe *holders; /* nodes with a live replica of it, sorted by id */
    uint32_t holder_cnt;
    uint32_t pending;              /* verify: challenges */
    uint8_t *passed;               /* verify: replicas of each chunk that passed */
};

/* An object may declare four billion chunks and never register them. */
static uint32_t chunk_cnt(const struct asking *a)
{
    if (a->list) return a->list->cnt;
    const struct dsdn_row_object *o = dsdn_object_at(follower_state(&a->agent->follower), a->row);
    return o->declared_cnt < o->chunk_count ? 0 : o->chunk_count;
}

static uint32_t chunk_row(const struct asking *a, uint32_t number)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    return a->list ? dsdn_chunk_find(s, a->list->keys[number]) : dsdn_query_chunk(s, a->row, number);
}

static uint32_t number_of(const struct asking *a, const struct dsdn_row_chunk *chunk)
{
    for (uint32_t i = 0; a->list && i < a->list->cnt; i++)
        if (dsdn_equal32(a->list->keys[i], chunk->chunk)) return i;
    return chunk->index;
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

static const struct probe *probe_of(const struct asking *a, uint32_t node)
{
    struct probe key;
    memcpy(key.node, dsdn_node_at(follower_state(&a->agent->follower), node)->id, 32);
    return a->holder_cnt ? bsearch(&key, a->holders, a->holder_cnt, sizeof key, by_id) : NULL;
}

static bool is_unreachable(const struct asking *a, uint32_t node)
{
    const struct probe *p = probe_of(a, node);
    return p && p->result == PROBE_UNREACHABLE;
}

/* A node with an empty disk responds, and may need hours to report all that it has lost. */
static uint8_t observed_state(const struct asking *a, uint32_t chunk, uint32_t node)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    const struct probe *p = probe_of(a, node);
    return p && p->lacks_sample && p->sample == dsdn_chunk_at(s, chunk) ? DSDN_REPLICA_SUSPECT : replica_state(s, chunk, node);
}

static int list_holders(struct asking *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    /* A light client fetches the chunks here, and so their nodes. */
    if (!a->list) dsdn_table_need_range(&s->tables[dsdn_TABLE_chunk_slot], 0, dsdn_object_at(s, a->row)->object, 32);
    for (uint32_t i = 0; a->list && i < a->list->cnt; i++) (void)chunk_row(a, i);
    uint32_t nodes = s->tables[dsdn_TABLE_node].row_end, cnt = 0;
    uint32_t *holds = calloc(nodes + (size_t)1, sizeof *holds); /* by node: the row of its last chunk, plus one */
    for (uint32_t i = 0; holds && i < chunk_cnt(a); i++) {
        uint32_t k = chunk_row(a, i);
        for (uint8_t h = 0; k != DSDN_NO_ROW && h < dsdn_chunk_at(s, k)->holders_cnt; h++) {
            uint32_t node = dsdn_chunk_at(s, k)->holders[h];
            if (replica_state(s, k, node) != DSDN_REPLICA_LIVE) continue;
            cnt += !holds[node];
            holds[node] = k + 1;
        }
    }
    a->holders = holds ? calloc(cnt + (size_t)1, sizeof *a->holders) : NULL;
    for (uint32_t node = 0; a->holders && node < nodes; node++) {
        if (!holds[node]) continue;
        struct probe *p = &a->holders[a->holder_cnt++];
        memcpy(p->node, dsdn_node_at(s, node)->id, 32);
        if (!a->options.verify && !dsdn_chunk_to_go(s, holds[node] - 1)) p->sample = dsdn_chunk_at(s, holds[node] - 1);
    }
    free(holds);
    if (!a->holders) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of holders");
    qsort(a->holders, a->holder_cnt, sizeof *a->holders, by_id);
    return DSDN_OK;
}

static void report_unreachable(const struct dsdn *a, const struct probe *p)
{
    char id[17], age[REPORT_DURATION_LEN], contact[160] = "";
    uint64_t now = clock_time();
    dsdn_hex_encode(p->node, 8, id);
    if (p->last_contact_ms)
        (void)snprintf(contact, sizeof contact, TR(a, "; the coordinator last reached it %s ago"),
                       report_duration(a->words, now > p->last_contact_ms ? now - p->last_contact_ms : 0, age));
    agent_warn(a, TR(a, "node %s is unreachable: %s%s"), id, p->why, contact);
}

static void report_loss(const struct dsdn *a, const struct probe *p, uint32_t chunk)
{
    char id[17];
    dsdn_hex_encode(p->node, 8, id);
    agent_warn(a, TR(a, "node %s responds, but has lost chunk %u"), id, chunk);
}

static int probe_holders(struct asking *a, struct dsdn_error *error)
{
    int rc = list_holders(a, error);
    if (!rc) rc = client_probe_nodes(a->agent, a->holders, a->holder_cnt, 0, error);
    if (rc) return rc;
    client_probe_last_contacts(a->agent, a->holders, a->holder_cnt);
    for (uint32_t i = 0; i < a->holder_cnt; i++) {
        if (a->holders[i].result == PROBE_UNREACHABLE) report_unreachable(a->agent, &a->holders[i]);
        if (a->holders[i].lacks_sample) report_loss(a->agent, &a->holders[i], number_of(a, a->holders[i].sample));
    }
    return DSDN_OK;
}

/* ---- status ---- */

/* A copy counts if it is live in the log and its node responds, and does not deny having it. */
struct copies {
    uint32_t least, zones; /* copies of the chunk that has the fewest; the same for zones */
    uint32_t operators;    /* likewise */
    uint32_t missing;      /* chunks for which the log itself has too few */
    uint32_t unreadable;   /* chunks whose live replicas are all unreachable */
    bool unreachable;      /* some live replica is */
    bool assigned;         /* a node has been assigned another replica */
    bool is_denied;        /* the node of a live replica says that it lacks it */
    uint32_t data, parity; /* pieces of the last stripe */
    uint32_t wanted;       /* copies that the chunk with the fewest should have */
    struct durability durability;
};

struct zones {
    uint32_t cnt, rows[DSDN_STRIPE_MAX * DSDN_REPLICAS_MAX];
    uint32_t operator_cnt;
    const uint8_t *operators[DSDN_STRIPE_MAX * DSDN_REPLICAS_MAX];
    const uint8_t *last_operator; /* of the replica that was counted last */
};
_Static_assert(DSDN_REPLICAS_MAX <= DURABILITY_PIECES_MAX, "every copy can be counted");

static uint32_t copies_wanted(const struct dsdn_state *s, uint32_t k)
{
    return k == DSDN_NO_ROW ? 1 : dsdn_object_at(s, dsdn_chunk_at(s, k)->object)->rf;
}

static void add_operator(struct zones *zones, const uint8_t operator[32])
{
    zones->last_operator = operator;
    for (uint32_t i = 0; i < zones->operator_cnt; i++)
        if (dsdn_equal32(zones->operators[i], operator)) return;
    zones->operators[zones->operator_cnt++] = operator;
}

/* Returns the number of reachable replicas, and adds their zones and operators. */
static uint32_t count_replicas(const struct asking *a, uint32_t k, struct copies *c, struct zones *zones)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    uint32_t nodes[DSDN_REPLICAS_MAX], live = 0, reachable = 0;
    uint32_t cnt = k == DSDN_NO_ROW ? 0 : dsdn_query_replicas(s, k, nodes);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t state = observed_state(a, k, nodes[i]);
        c->assigned |= state == DSDN_REPLICA_ASSIGNED;
        c->is_denied |= state != replica_state(s, k, nodes[i]);
        live += state == DSDN_REPLICA_LIVE;
        if (state != DSDN_REPLICA_LIVE || is_unreachable(a, nodes[i])) continue;
        reachable++;
        uint32_t zone = dsdn_node_at(s, nodes[i])->zone, at = 0;
        while (at < zones->cnt && zones->rows[at] != zone) at++;
        if (at == zones->cnt) zones->rows[zones->cnt++] = zone;
        add_operator(zones, dsdn_node_at(s, nodes[i])->operator);
    }
    c->missing += live < copies_wanted(s, k);
    c->unreachable |= reachable < live;
    return reachable;
}

static bool stripe_starts(const struct dsdn_state *s, uint32_t k, struct dsdn_stripe *stripe)
{
    return k != DSDN_NO_ROW && !dsdn_chunk_at(s, k)->ec_row && dsdn_stripe_of(s, k, stripe);
}

/* The number of copies that would survive as many lost nodes as a stripe with so many pieces. */
static uint32_t as_copies(const struct dsdn_stripe *stripe, uint32_t pieces)
{
    return pieces < stripe->k ? 0 : pieces - stripe->k + 1;
}

/* Counts one chunk, or the stripe that starts with it, and returns the number of slots. */
static uint32_t count_chunk(const struct asking *a, uint32_t k, struct copies *c)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    struct dsdn_stripe stripe;
    struct zones zones = {.cnt = 0};
    uint32_t copies, wanted = copies_wanted(s, k), slots = 1;
    if (stripe_starts(s, k, &stripe)) {
        uint32_t pieces = 0;
        const uint8_t *operators[DSDN_STRIPE_MAX] = {NULL};
        for (uint32_t row = 0; row < stripe.n; row++)
            if (count_replicas(a, stripe.piece[row], c, &zones)) operators[pieces++] = zones.last_operator;
        c->durability = durability_weakest(c->durability, durability_of(operators, pieces, stripe.k));
        wanted = as_copies(&stripe, stripe.n);
        copies = as_copies(&stripe, pieces);
        slots = stripe.n;
        if (!copies && !dsdn_chunk_at(s, k)->open_ms) c->unreadable += stripe.n - pieces;
        c->data = stripe.k;
        c->parity = (uint32_t)stripe.n - stripe.k;
    } else {
        copies = count_replicas(a, k, c, &zones);
        c->durability = durability_weakest(c->durability, durability_of(NULL, zones.operator_cnt, 1));
        c->unreadable += !copies && k != DSDN_NO_ROW && dsdn_chunk_at(s, k)->live_cnt;
    }
    if (copies < c->least) {
        c->least = copies;
        c->wanted = wanted;
    }
    /* The manifest of a larger file has fewer pieces than its stripes, and would hide how widely those are spread. */
    if (slots > 1 && !dsdn_chunk_at(s, k)->index && stripe.k == 1 && !a->list && slots < chunk_cnt(a)) return slots;
    if (zones.cnt < c->zones) c->zones = zones.cnt;
    if (zones.operator_cnt < c->operators) c->operators = zones.operator_cnt;
    return slots;
}

static struct copies count_copies(const struct asking *a)
{
    struct copies c = {.least = UINT32_MAX, .zones = UINT32_MAX, .operators = UINT32_MAX, .durability.may_vanish = INT32_MAX};
    for (uint32_t i = 0; i < chunk_cnt(a);) i += count_chunk(a, chunk_row(a, i), &c);
    return c;
}

static void report_chunk(const struct asking *a, uint32_t k, uint32_t number)
{
    static const enum dsdn_copy_state states[] = {
        [DSDN_REPLICA_ASSIGNED] = DSDN_COPY_ASSIGNED, [DSDN_REPLICA_LIVE] = DSDN_COPY_LIVE, [DSDN_REPLICA_SUSPECT] = DSDN_COPY_SUSPECT};
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, k, rows);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, rows[i]);
        char zone[REPORT_NAME_LEN];
        struct dsdn_copy copy = {.chunk = number,
                                 .state = is_unreachable(a, rows[i]) ? DSDN_COPY_UNREACHABLE : states[observed_state(a, k, rows[i])],
                                 .zone = report_name(dsdn_zone_at(s, n->zone)->name, 32, zone)};
        memcpy(copy.node, n->id, 32);
        a->options.each(a->options.self, &copy);
    }
}

/* `o` is the file's row.  For a list it has only the number of chunks. */
static int count_file(struct asking *a, const struct dsdn_row_object *o, struct dsdn_file_status *status, struct dsdn_error *error)
{
    int rc = o->deleted ? DSDN_OK : probe_holders(a, error);
    if (rc) return rc;
    struct copies c = chunk_cnt(a) ? count_copies(a) : (struct copies){.missing = o->chunk_count - o->declared_cnt};
    a->durability = c.durability;
    a->status.deleted = o->deleted;
    a->status.locked_ms = o->locked_ms;
    a->status.wanted = a->list ? c.wanted : o->rf + c.parity;
    a->status.erasure_data = c.data;
    a->status.erasure_parity = c.parity;
    a->status.copies = c.least;
    a->status.zones = c.zones;
    a->status.operators = c.operators;
    a->status.unreachable = c.unreachable;
    a->status.repairing = c.assigned;
    client_copy_out(status, &a->status, sizeof a->status);
    for (uint32_t i = 0; a->options.each && i < chunk_cnt(a); i++) {
        uint32_t k = chunk_row(a, i);
        if (k != DSDN_NO_ROW) report_chunk(a, k, i);
    }
    if (o->deleted || a->options.verify) return DSDN_OK;
    if (c.unreadable)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the file cannot be read now: no node responds for %u of %s",
                         c.unreadable, COUNTED(o->chunk_count, "chunk", "chunks"));
    if (c.missing && c.data)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "no live replica for %u of %s", c.missing, COUNTED(o->chunk_count, "piece", "pieces"));
    return c.missing ? dsdn_fail(error, DSDN_E_INCOMPLETE, "fewer copies than requested for %u of %s", c.missing, COUNTED(o->chunk_count, "chunk", "chunks"))
                     : DSDN_OK;
}

/* ---- verify ---- */

static void on_answer(void *self, const struct dsdn_client_out *out)
{
    struct asking *a = self;
    char text[1024];
    if (out->what != DSDN_CLIENT_DONE) return;
    a->pending--;
    a->status.passed += !out->code;
    if (!out->code) a->passed[(uintptr_t)out->user]++;
    if (!out->code) return;
    dsdn_error_format(out->error, text, sizeof text);
    agent_warn(a->agent, "chunk %u: %s", (uint32_t)(uintptr_t)out->user, text);
}

static int ask_holders(struct asking *a, uint32_t k, uint32_t number, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s, k);
    int rc = DSDN_OK;
    for (uint8_t i = 0; i < chunk->holders_cnt && !rc; i++) {
        uint8_t random[32];
        dsdn_transfer_id id;
        if (replica_state(s, k, chunk->holders[i]) != DSDN_REPLICA_LIVE) continue;
        if (is_unreachable(a, chunk->holders[i])) {
            a->status.challenged++;
            continue;
        }
        struct dsdn_fetch ask = {.chunk = chunk->chunk,
                                 .leaf_root = chunk->leaf_root,
                                 .size = chunk->size,
                                 .nodes = dsdn_node_at(s, chunk->holders[i])->id,
                                 .node_cnt = 1,
                                 .user = (void *)(uintptr_t)number};
        if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
            return dsdn_fail_errno(error, errno, "reading random bytes");
        rc = dsdn_client_challenge(a->agent->transfers.client, &ask, random, clock_ticks(), &id, error);
        a->status.challenged++;
        a->pending += !rc;
    }
    return rc;
}

static int report_verified(struct asking *a, uint32_t chunks, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->agent->follower);
    uint32_t least = chunks ? UINT32_MAX : 0;
    for (uint32_t i = 0; i < chunks;) {
        struct dsdn_stripe stripe;
        uint32_t copies = a->passed[i], slots = 1, pieces = 0;
        if (stripe_starts(s, chunk_row(a, i), &stripe)) {
            for (slots = 0; slots < stripe.n && i + slots < chunks; slots++) pieces += a->passed[i + slots] != 0;
            copies = as_copies(&stripe, pieces);
        }
        if (copies < least) least = copies;
        i += slots;
    }
    a->status.verified = least;
    if (a->status.passed < a->status.challenged)
        return dsdn_fail(error, DSDN_E_PROOF,
                         "%u of %u replicas failed the check of a sample; the coordinator replaces replicas that keep failing its "
                         "own checks, if a good copy and a spare node exist",
                         a->status.challenged - a->status.passed, a->status.challenged);
    return least ? DSDN_OK : dsdn_fail(error, DSDN_E_INCOMPLETE, "a chunk of the file has no live replica; see `dsdn status`");
}

/* The object's row may be erased and used again while the log advances. */
static int await_answers(struct asking *a, uint32_t below, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && a->pending >= below) rc = agent_turn(a->agent, 1000, error);
    if (rc || a->list) return rc;
    a->row = dsdn_query_object(follower_state(&a->agent->follower), agent_owner(a->agent, a->options.owner),
                               a->status.object);
    return a->row == DSDN_NO_ROW ? dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted") : DSDN_OK;
}

static int verify(struct asking *a, struct dsdn_error *error)
{
    uint32_t chunks = chunk_cnt(a);
    if (a->status.deleted) return dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted");
    a->passed = calloc(chunks + (size_t)1, sizeof *a->passed);
    if (!a->passed) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u chunks", chunks);
    a->agent->out = on_answer;
    a->agent->self = a;
    int rc = agent_open_transfers(a->agent, error);
    for (uint32_t i = 0; i < chunks && !rc; i++) {
        uint32_t k = chunk_row(a, i);
        if (k != DSDN_NO_ROW) rc = ask_holders(a, k, i, error);
        if (!rc) rc = await_answers(a, CHALLENGES_AT_ONCE, error);
    }
    if (!rc) rc = await_answers(a, 1, error);
    agent_close_transfers(a->agent);
    return rc ? rc : report_verified(a, chunks, error);
}

static int ask(struct asking *a, const struct dsdn_row_object *o, struct dsdn_file_status *status, struct dsdn_error *error)
{
    int rc = count_file(a, o, status, error);
    if (!rc && a->options.verify) rc = verify(a, error);
    free(a->holders);
    free(a->passed);
    return rc;
}

int client_chunks_status(struct dsdn *client, const struct chunk_list *list, const struct dsdn_status_options *options,
                         struct dsdn_file_status *status, struct durability *durability, struct dsdn_error *error)
{
    struct asking a = {.agent = client, .options = *options, .list = list};
    int rc = agent_begin_light(client, AGENT_READS, error);
    if (rc) return rc;
    rc = ask(&a, &(struct dsdn_row_object){.chunk_count = list->cnt}, status, error);
    client_copy_out(status, &a.status, sizeof a.status);
    *durability = a.durability;
    return agent_end_light(client, rc, error);
}

int client_chunks_health(struct dsdn *client, const struct chunk_list *list, struct chunk_health **health, struct dsdn_error *error)
{
    struct asking a = {.agent = client, .list = list};
    *health = calloc(list->cnt + (size_t)1, sizeof **health);
    if (!*health) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u chunks", list->cnt);
    int rc = probe_holders(&a, error);
    for (uint32_t i = 0; !rc && i < list->cnt;) {
        struct copies c = {.least = UINT32_MAX};
        for (uint32_t slots = count_chunk(&a, chunk_row(&a, i), &c); slots && i < list->cnt; slots--)
            (*health)[i++] = (struct chunk_health){c.least, c.wanted, c.is_denied};
    }
    free(a.holders);
    return rc ? rc : light_check(&client->follower, error);
}

int dsdn_get_status(struct dsdn *client, const struct dsdn_status_options *options, struct dsdn_file_status *status, struct dsdn_error *error)
{
    struct asking a = {.agent = client};
    uint8_t account[32];
    int rc = client_check_out(status, error);
    if (rc) return rc;
    client_copy_out(status, &a.status, sizeof a.status);
    rc = client_copy_in(&a.options, sizeof a.options, options, error);
    if (rc || (rc = agent_begin_light(client, AGENT_READS, error))) return rc;
    rc = client_names_find(client, a.options.owner, a.options.file, a.status.object, &a.row, error);
    if (rc == DSDN_E_NOT_FOUND && !(rc = client_work_find_file(client, a.options.owner, a.options.file, a.status.object, error))) {
        (void)client_work_account(client, account); /* it has the file */
        a.options.owner = account;
        a.row = dsdn_query_object(follower_state(&client->follower), account, a.status.object);
    }
    if (!rc && bucket_is_object(dsdn_object_at(follower_state(&client->follower), a.row)->root))
        rc = dsdn_fail(error, DSDN_E_USAGE, "this object is a part of a bucket, not a file; see `dsdn bucket status`");
    if (!rc) rc = client_rent_check_object(client, a.row, error);
    if (!rc) rc = ask(&a, dsdn_object_at(follower_state(&client->follower), a.row), status, error);
    client_copy_out(status, &a.status, sizeof a.status);
    return agent_end_light(client, rc, error);
}
