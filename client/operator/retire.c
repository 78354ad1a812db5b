/* retire.c: `dsdn node retire` marks a node as retiring, reports while the node and the sequencer move its replicas, and
 * deregisters it (roles/duties/retire.h).  The command keeps no state, so running it again resumes.  It takes the lock of
 * commands that write only to submit its two events: the wait between them can take hours. */
#include "client/operator/operator.h"

#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/retire.h"
#include "views/tokens.h"

#include <stdio.h>
#include <string.h>

enum { LOOK_MS = 500, REPORT_MS = 2000 };

struct retirement {
    struct dsdn *agent;
    const struct retire_request *request;
    uint8_t node[32];
    char id[65], reported[256];
    bool left;   /* it is deregistered */
    bool liable; /* it has left with replicas that are not rebuilt yet */
    uint64_t staked; /* by the user */
};

static const struct dsdn_state *state_of(const struct retirement *r)
{
    return follower_state(&r->agent->follower);
}

static int look(const struct retirement *r, struct dsdn_retire_progress *p, struct dsdn_error *error)
{
    uint32_t row = dsdn_node_find(state_of(r), r->node);
    if (row == DSDN_NO_ROW || !dsdn_retiring(state_of(r), row))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "node %.16s is no longer retiring: another command has updated or deregistered it", r->id);
    *p = dsdn_retire_progress(state_of(r), row);
    return DSDN_OK;
}

static bool finished(const struct retirement *r, const struct dsdn_retire_progress *p)
{
    if (r->request->force) return !p->last_copies && !p->workloads;
    return !p->chunks && !p->placeable && !p->workloads && !p->rewards;
}

static void describe(const struct dsdn *a, const struct dsdn_retire_progress *p, bool force, char *text, size_t cap)
{
    if (p->placeable)
        snprintf(text, cap, "%s", TR(a, "waiting for the node to stop accepting new chunks"));
    else if (p->collecting)
        snprintf(text, cap, "%s", TR(a, "waiting for the node to collect its rent"));
    else if (force ? p->last_copies : p->chunks)
        snprintf(text, cap, TR(a, "%s (%s) left to move; %u without a replica on a remaining node"),
                 TR_COUNTED(a, p->chunks, "chunk", "chunks"), TR_COUNTED(a, p->bytes, "byte", "bytes"), p->last_copies);
    else if (p->workloads)
        snprintf(text, cap, TR(a, "waiting for %s, running or still open to challenge"),
                 TR_COUNTED(a, p->workloads, "workload", "workloads"));
    else
        snprintf(text, cap, TR(a, "waiting for %s to be claimed"), TR_COUNTED(a, p->rewards, "reward", "rewards"));
}

static void report(struct retirement *r, const struct dsdn_retire_progress *p)
{
    char text[sizeof r->reported];
    describe(r->agent, p, r->request->force, text, sizeof text);
    if (strcmp(text, r->reported) != 0) agent_info(r->agent, "%s", text);
    memcpy(r->reported, text, sizeof text);
}

static int fail_stuck(const struct dsdn_retire_progress *p, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "no other node can take %s, so the node must keep running. Add a node or capacity and run this command "
                     "again%s",
                     COUNTED(p->chunks, "chunk", "chunks"), p->last_copies ? "" : ", or use --force to leave them with fewer replicas");
}

static int fail_timeout(const struct retirement *r, const struct dsdn_retire_progress *p, struct dsdn_error *error)
{
    unsigned long long seconds = r->agent->timeout_ms / 1000;
    if (p->placeable || p->chunks)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "no progress for %llu s, with %s left to move. Check that the node runs this version and that its "
                         "/ready reports no error, then run this command again",
                         seconds, COUNTED(p->chunks, "chunk", "chunks"));
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "all chunks have moved, but %s not claimed within %llu s (see `dsdn rewards %.16s`). Claim them and run "
                     "this command again, or use --force to forfeit them",
                     COUNTED(p->rewards, "reward was", "rewards were"), seconds, r->id);
}

static int await_drained(struct retirement *r, struct dsdn_error *error)
{
    struct dsdn_retire_progress p = {.chunks = 0};
    uint64_t moved_ms = clock_ticks(), report_ms = 0, before = UINT64_MAX;
    int rc = DSDN_OK;
    while (!rc && !(rc = look(r, &p, error)) && !finished(r, &p)) {
        uint64_t now = clock_ticks(), left = (uint64_t)p.chunks + p.last_copies + p.rewards + p.placeable;
        bool chunks = r->request->force ? p.last_copies : p.chunks;
        if (now >= report_ms) {
            report(r, &p);
            report_ms = now + REPORT_MS;
        }
        if (left != before || (chunks ? p.collecting : p.workloads != 0)) moved_ms = now; /* these end at a deadline of the log */
        before = left;
        if (chunks && p.stuck == p.chunks) return fail_stuck(&p, error);
        if (now - moved_ms > r->agent->timeout_ms) return fail_timeout(r, &p, error);
        /* A look reads every replica of the node. */
        for (uint64_t until = clock_ticks() + LOOK_MS + 4 * (clock_ticks() - now); !rc && clock_ticks() < until;)
            rc = agent_turn(r->agent, LOOK_MS, error);
    }
    return rc;
}

/* A node that was deregistered without retiring may hold last copies; the log no longer records which. */
static int check_departed(const struct retirement *r, uint32_t node, struct dsdn_error *error)
{
    const struct dsdn_state *s = state_of(r);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_chunk];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        cnt += dsdn_table_live(t, row) && !dsdn_chunk_at(s, row)->live_cnt && dsdn_chunk_short(s, row);
    if (!dsdn_departed(s, node) || !cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "node %.16s is already deregistered, but it may hold chunks that have no live replica (%u in the "
                     "network). Keep it running so that other nodes can fetch them, and run this command again",
                     r->id, cnt);
}

/* A deregistered node keeps its replicas until they are rebuilt. */
static int check_rebuilt(struct retirement *r, uint32_t node, struct dsdn_error *error)
{
    struct dsdn_retire_progress p = dsdn_retire_progress(state_of(r), node);
    r->liable = p.chunks != 0;
    if (!(r->request->force ? p.last_copies : p.chunks)) return DSDN_OK;
    if (!p.last_copies)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "node %.16s is already deregistered, but %s not been rebuilt yet. It has no last copy and may be switched "
                         "off, but keep its data: its reserve stays locked, and is at risk if the other copies are lost",
                         r->id, COUNTED(p.chunks, "chunk has", "chunks have"));
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "node %.16s is already deregistered, but %s not been rebuilt yet (%u without another replica). Keep it "
                     "running and run this command again; losing a last replica costs stake",
                     r->id, COUNTED(p.chunks, "chunk has", "chunks have"), p.last_copies);
}

static int mark(struct retirement *r, struct dsdn_error *error)
{
    uint32_t row;
    int rc = client_node_find(r->agent, r->request->prefix, &row, error);
    if (rc) return rc;
    const struct dsdn_row_node *n = dsdn_node_at(state_of(r), row);
    memcpy(r->node, n->id, 32);
    dsdn_hex_encode(r->node, 32, r->id);
    r->staked = dsdn_stake_of(state_of(r), r->node, r->agent->key.public_key, DSDN_NODE_ROLE_STORAGE);
    r->left = n->status == DSDN_NODE_CLOSED;
    if (r->left) return n->replica_cnt ? check_rebuilt(r, row, error) : check_departed(r, row, error);
    if (dsdn_retiring(state_of(r), row)) return DSDN_OK;
    return agent_do(r->agent, dsdn_EVENT_node_retiring, &(struct dsdn_ev_node_retiring){r->node, 1}, error);
}

static int deregister(struct retirement *r, struct dsdn_error *error)
{
    struct dsdn_retire_progress p = {.chunks = 0};
    int rc = look(r, &p, error);
    if (rc || !finished(r, &p)) return rc; /* the state has changed since the wait ended */
    rc = agent_do(r->agent, dsdn_EVENT_node_deregistered, &(struct dsdn_ev_node_deregistered){r->node}, error);
    r->left = !rc;
    r->liable = p.chunks != 0;
    return rc;
}

/* The income from downloads would be lost with the node's disk. */
static void warn_of_balance(const struct retirement *r)
{
    const struct dsdn *a = r->agent;
    char tokens[CLI_TOKENS_LEN];
    uint64_t balance = dsdn_chain_spendable(state_of(r), r->node, dsdn_head(state_of(r))->time_ms);
    if (balance && !dsdn_equal32(r->node, a->key.public_key))
        agent_warn(a,
                   TR(a, "warning: the node's own account has %s tokens; move them before you delete its key: `dsdn pay ADDRESS all --key DATA/key`"),
                   cli_tokens_text(balance, tokens));
}

static int in_call(struct retirement *r, enum agent_use use, int (*step)(struct retirement *, struct dsdn_error *), struct dsdn_error *error)
{
    int rc = agent_begin(r->agent, use, error);
    return rc ? rc : agent_end(r->agent, step(r, error));
}

int client_node_retire(struct dsdn *a, const struct retire_request *request, struct retire_result *result, struct dsdn_error *error)
{
    struct retirement r = {.agent = a, .request = request};
    int rc = in_call(&r, AGENT_WRITES, mark, error);
    while (!rc && !r.left && !request->no_wait) {
        rc = in_call(&r, AGENT_READS, await_drained, error);
        if (!rc) rc = in_call(&r, AGENT_WRITES, deregister, error);
    }
    if (!rc && r.left) warn_of_balance(&r);
    *result = (struct retire_result){.left = r.left, .staked = r.staked, .liable = r.liable};
    memcpy(result->node, r.node, 32);
    return rc;
}
