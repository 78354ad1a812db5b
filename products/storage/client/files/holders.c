#include "products/storage/client/files/holders.h"

#include "log/chunk_sections.h"
#include "roles/storage/queries.h"

#include <sodium.h>

enum {
    QUESTIONS_MAX = 64,
    AUDITS_AT_ONCE = 16,
    ATTEMPTS = 3, /* few, because each gives a node with holes another chance to pass */
    PAUSE_MS = 3000
};

/* A large chunk of one of our objects, and its holders in one state. */
struct holding {
    struct dsdn_row_chunk chunk;
    uint8_t nodes[DSDN_HOLDER_MAX][32];
    uint32_t node_cnt;
};

static struct dsdn_row_object own_object(const struct dsdn *a, const uint8_t object[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_query_object(s, a->key.public_key, object);
    return row == DSDN_NO_ROW ? (struct dsdn_row_object){.chunk_count = 0} : *dsdn_object_at(s, row);
}

/* False: the object has no large chunk at that index. */
static bool find_holding(const struct dsdn *a, const uint8_t object[32], uint32_t index, uint8_t state,
                         struct holding *h)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_query_object(s, a->key.public_key, object),
             chunk = row == DSDN_NO_ROW ? row : dsdn_query_chunk(s, row, index);
    if (chunk == DSDN_NO_ROW || !dsdn_size_is_large(dsdn_chunk_at(s, chunk)->size)) return false;
    *h = (struct holding){.chunk = *dsdn_chunk_at(s, chunk)};
    for (uint32_t i = 0; i < h->chunk.holders_cnt; i++) {
        uint32_t replica = dsdn_query_replica(s, chunk, h->chunk.holders[i]);
        if (replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == state)
            memcpy(h->nodes[h->node_cnt++], dsdn_replica_at(s, replica)->node, 32);
    }
    return true;
}

static struct dsdn_fetch question(const struct holding *h, uint32_t holder, void *user)
{
    return (struct dsdn_fetch){.chunk = h->chunk.chunk,
                               .leaf_root = h->chunk.leaf_root,
                               .size = h->chunk.size,
                               .nodes = h->nodes[holder],
                               .node_cnt = 1,
                               .user = user};
}

/* ---- progress ---- */

void client_copies_ask(struct dsdn *a, const uint8_t object[32], struct copy_watch *watch)
{
    struct holding h;
    if (watch->pending) return;
    watch->leaves = 0;
    for (uint32_t index = 0, cnt = own_object(a, object).chunk_count; index < cnt; index++) {
        if (!find_holding(a, object, index, DSDN_REPLICA_ASSIGNED, &h)) continue;
        watch->leaves += (uint64_t)h.chunk.live_cnt * dsdn_leaves(h.chunk.size);
        for (uint32_t i = 0; i < h.node_cnt && watch->pending < QUESTIONS_MAX; i++) {
            const struct dsdn_fetch ask = question(&h, i, watch);
            dsdn_transfer_id id;
            watch->pending += !dsdn_client_have(a->transfers.client, &ask, clock_ticks(), &id, NULL);
        }
    }
}

bool client_copies_take(struct copy_watch *watch, const struct dsdn_client_out *out)
{
    if (out->what != DSDN_CLIENT_DONE) return false;
    watch->pending--;
    if (!out->code) watch->leaves += out->have->there_cnt;
    if (watch->leaves <= watch->most) return false;
    watch->most = watch->leaves;
    return true;
}

/* ---- audits ---- */

/* The copies of one chunk. */
struct audit {
    bool needed;
    uint8_t passed[DSDN_HOLDER_MAX][32];
    uint32_t passed_cnt;
    struct dsdn_error failure; /* the last one */
};

/* Consecutive chunks that are audited together. */
struct auditing {
    struct dsdn *agent;
    const uint8_t *object;
    uint32_t copies, first, cnt, pending;
    bool told;
    struct audit audits[AUDITS_AT_ONCE];
};

static void on_audited(void *self, const struct dsdn_client_out *out)
{
    struct auditing *g = self;
    for (struct audit *audit = g->audits; out->what == DSDN_CLIENT_DONE && audit < g->audits + g->cnt;
         audit++) {
        if (out->user != audit) continue;
        g->pending--;
        if (out->code)
            audit->failure = *out->error;
        else if (audit->passed_cnt < DSDN_HOLDER_MAX)
            memcpy(audit->passed[audit->passed_cnt++], out->node, 32);
    }
}

static bool has_passed(const struct audit *audit, const uint8_t node[32])
{
    for (uint32_t i = 0; i < audit->passed_cnt; i++)
        if (dsdn_equal32(audit->passed[i], node)) return true;
    return false;
}

static int start_audits(struct auditing *g, uint32_t at, struct dsdn_error *error)
{
    struct audit *audit = &g->audits[at];
    struct holding h;
    int rc = DSDN_OK;
    if (!find_holding(g->agent, g->object, g->first + at, DSDN_REPLICA_LIVE, &h)) return DSDN_OK;
    if (!g->told) agent_info(g->agent, "%s", TR(g->agent, "checking a sample of each node's copy"));
    g->told = audit->needed = true;
    for (uint32_t i = 0; i < h.node_cnt && !rc; i++) {
        const struct dsdn_fetch ask = question(&h, i, audit);
        uint8_t random[32];
        dsdn_transfer_id id;
        if (has_passed(audit, h.nodes[i])) continue;
        randombytes_buf(random, sizeof random);
        rc = dsdn_client_audit(g->agent->transfers.client, &ask, random, clock_ticks(), &id, error);
        g->pending += !rc;
    }
    return rc;
}

static int judge(const struct auditing *g, struct dsdn_error *error)
{
    for (uint32_t at = 0; at < g->cnt; at++) {
        const struct audit *audit = &g->audits[at];
        if (audit->needed && audit->passed_cnt < g->copies)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "only %u of %u copies of chunk %u passed the check (%.200s).  Keep the "
                             "original, and run the command again later",
                             audit->passed_cnt, g->copies, g->first + at,
                             audit->failure.code ? audit->failure.message : "the others are not live");
    }
    return DSDN_OK;
}

/* A node that finds a damaged leaf fetches it again, so a failure may be brief. */
static int audit_group(struct auditing *g, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    memset(g->audits, 0, sizeof g->audits);
    for (uint32_t attempt = 0; !rc && attempt < ATTEMPTS && (!attempt || judge(g, NULL)); attempt++) {
        for (uint64_t until = clock_ticks() + (uint64_t)attempt * PAUSE_MS; !rc && clock_ticks() < until;)
            rc = agent_turn(g->agent, 1000, error);
        for (uint32_t at = 0; !rc && at < g->cnt; at++) rc = start_audits(g, at, error);
        while (!rc && g->pending) rc = agent_turn(g->agent, 1000, error);
    }
    return rc ? rc : judge(g, error);
}

int client_audit_holders(struct dsdn *a, const uint8_t object[32], struct dsdn_error *error)
{
    const struct dsdn_row_object o = own_object(a, object);
    int rc = DSDN_OK;
    if (!dsdn_size_is_large(o.size)) return DSDN_OK;
    struct auditing g = {.agent = a,
                         .object = object,
                         .copies = o.rf,
                         .cnt = o.rf && o.rf < AUDITS_AT_ONCE ? AUDITS_AT_ONCE / o.rf : 1};
    a->out = on_audited;
    a->self = &g;
    for (; !rc && g.first < o.chunk_count; g.first += g.cnt) rc = audit_group(&g, error);
    a->out = NULL;
    a->self = NULL;
    return rc;
}
