#include "client/operator/certify.h"

#include "products/storage/client/files/probe.h"
#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "sinks/transfer/pin.h"
#include "views/words/reasons.h"
#include "views/tokens.h"

#include <errno.h>
#include <stdarg.h>
#include <sys/random.h>

enum { STAKE, READY, COMPUTE, REACHABLE, TLS, STORAGE };
enum { CHALLENGES = 16 };

__attribute__((format(printf, 3, 4))) static void conclude(struct certify_check *c, enum certify_result result, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->text, sizeof c->text, format, arguments);
    va_end(arguments);
    c->text[dsdn_shown(c->text, strlen(c->text))] = 0;
    c->result = result;
}

/* ---- from the log ---- */

static void check_stake(const struct dsdn_state *s, const struct dsdn_row_node *n, struct certify_check *c)
{
    char has[CLI_TOKENS_LEN], needs[CLI_TOKENS_LEN];
    if (!dsdn_stake_judged(s)) {
        conclude(c, CERTIFY_NOT_APPLICABLE, "this network has no tokens");
        return;
    }
    uint64_t stake = dsdn_stake_of(s, n->id, dsdn_node_owner(n), n->role), minimum = dsdn_stake_minimum(s, n->role, n->node_class);
    conclude(c, stake >= minimum ? CERTIFY_PASSED : CERTIFY_FAILED, "%s tokens; the minimum is %s", cli_tokens_text(stake, has),
             cli_tokens_text(minimum, needs));
}

static void check_ready(const struct dsdn_state *s, const struct dsdn_row_node *n, struct certify_check *c)
{
    dsdn_outcome refusal = dsdn_gate_eligible(s, dsdn_head(s)->time_ms, n->id);
    if (refusal)
        conclude(c, CERTIFY_FAILED, "%s; it gets no new chunks: %s", report_node_status(n), reason_of(refusal).code);
    else
        conclude(c, CERTIFY_PASSED, "active, and eligible for new chunks");
}

/* A submitter cannot choose the node of a workload, so the evidence is the workloads that the log still has. */
static void check_compute(const struct dsdn_state *s, const struct dsdn_row_node *n, struct certify_check *c)
{
    uint32_t worker = dsdn_worker_find(s, n->id), done = 0, lost = 0;
    if (worker == DSDN_NO_ROW || !dsdn_worker_at(s, worker)->slots) {
        conclude(c, CERTIFY_NOT_APPLICABLE, "it offers no compute now");
        return;
    }
    struct dsdn_walk walk;
    dsdn_work_of_node(&walk, s, n->id);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        uint32_t execution = dsdn_execution_find(s, w->workload);
        if (execution == DSDN_NO_ROW) continue;
        done += w->state == DSDN_WORK_DONE;
        lost += dsdn_execution_at(s, execution)->lost & 1u;
    }
    if (lost)
        conclude(c, CERTIFY_FAILED, "it lost %s", COUNTED(lost, "dispute", "disputes"));
    else if (dsdn_worker_at(s, worker)->behind_ms > dsdn_head(s)->time_ms)
        conclude(c, CERTIFY_FAILED, "it recently missed a workload");
    else if (done)
        conclude(c, CERTIFY_PASSED, "the log has %s of it, and no lost dispute", COUNTED(done, "result", "results"));
    else
        conclude(c, CERTIFY_UNTESTED, "the log has no recent result of it");
}

/* ---- from the node ---- */

/* A client refuses plain TCP and other certificates from a pinned node, so reaching it proves both. */
static void check_tls(struct pin pin, bool reached, struct certify_check *c)
{
    if (!pin.set)
        conclude(c, CERTIFY_FAILED, "its certificate is not pinned in the log");
    else if (pin.expired)
        conclude(c, CERTIFY_FAILED, "its pinned certificate has expired");
    else if (reached)
        conclude(c, CERTIFY_PASSED, "it presents the certificate that is pinned in the log");
    else
        conclude(c, CERTIFY_UNTESTED, "it is unreachable");
}

static int fill_random(void *bytes, size_t len, struct dsdn_error *error)
{
    return getrandom(bytes, len, 0) == (ssize_t)len ? DSDN_OK : dsdn_fail_errno(error, errno, "reading random bytes");
}

/* Draws up to CHALLENGES of the chunks that the node must keep, each with the same chance, and counts all of them. */
static int draw_chunks(const struct dsdn_state *s, uint32_t node, uint32_t drawn[CHALLENGES], uint32_t *held, struct dsdn_error *error)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    *held = 0;
    for (uint32_t k = 0; k < chunks->row_end; k++) {
        uint32_t replica = dsdn_table_live(chunks, k) ? dsdn_query_replica(s, k, node) : DSDN_NO_ROW;
        if (replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE || dsdn_query_gone_since(s, k) != UINT64_MAX)
            continue;
        uint64_t place = (*held)++;
        int rc = place < CHALLENGES ? DSDN_OK : fill_random(&place, sizeof place, error);
        if (rc) return rc;
        if (place % *held < CHALLENGES) drawn[place % *held] = k;
    }
    return DSDN_OK;
}

struct answers {
    struct dsdn *agent;
    uint32_t pending, passed;
};

static void on_answer(void *self, const struct dsdn_client_out *out)
{
    struct answers *answers = self;
    if (out->what != DSDN_CLIENT_DONE) return;
    answers->pending--;
    answers->passed += !out->code;
    if (out->code) agent_warn(answers->agent, "%s", out->error->message);
}

static int challenge(struct dsdn *a, const uint8_t node[32], const struct dsdn_row_chunk *chunk, struct dsdn_error *error)
{
    struct dsdn_fetch ask = {.chunk = chunk->chunk, .leaf_root = chunk->leaf_root, .size = chunk->size, .nodes = node, .node_cnt = 1};
    uint8_t random[32];
    dsdn_transfer_id id;
    int rc = fill_random(random, sizeof random, error);
    return rc ? rc : dsdn_client_challenge(a->transfers.client, &ask, random, clock_ticks(), &id, error);
}

static int check_storage(struct dsdn *a, const uint8_t node[32], struct certify_check *c, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct answers answers = {.agent = a};
    uint32_t drawn[CHALLENGES], held;
    int rc = draw_chunks(s, dsdn_node_find(s, node), drawn, &held, error);
    if (rc) return rc;
    if (!held) {
        conclude(c, CERTIFY_UNTESTED, "it stores no chunk yet");
        return DSDN_OK;
    }
    uint32_t asked = held < CHALLENGES ? held : CHALLENGES;
    a->out = on_answer;
    a->self = &answers;
    rc = agent_open_transfers(a, error);
    for (; !rc && answers.pending < asked; answers.pending++) rc = challenge(a, node, dsdn_chunk_at(s, drawn[answers.pending]), error);
    while (!rc && answers.pending) rc = agent_turn(a, 1000, error);
    agent_close_transfers(a);
    conclude(c, answers.passed == asked ? CERTIFY_PASSED : CERTIFY_FAILED, "%u of %u challenges passed; it has %s", answers.passed, asked,
             COUNTED(held, "live replica", "live replicas"));
    return rc;
}

int client_certify(struct dsdn *a, const uint8_t node[32], struct certify_check checks[CERTIFY_CHECKS], struct dsdn_error *error)
{
    static const char *const names[CERTIFY_CHECKS] = {
        [STAKE] = "stake", [READY] = "ready", [COMPUTE] = "compute", [REACHABLE] = "reachable", [TLS] = "tls", [STORAGE] = "storage"};
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "this node is not registered");
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    for (size_t i = 0; i < CERTIFY_CHECKS; i++) checks[i] = (struct certify_check){.name = names[i], .result = CERTIFY_UNTESTED};
    check_stake(s, n, &checks[STAKE]);
    check_ready(s, n, &checks[READY]);
    check_compute(s, n, &checks[COMPUTE]);

    struct probe probe = {.result = PROBE_UNKNOWN};
    char address[REPORT_NAME_LEN];
    memcpy(probe.node, node, 32);
    report_name(n->address, n->address_len, address);
    int rc = client_probe_nodes(a, &probe, 1, 0, error);
    if (rc) return rc;
    bool reached = probe.result == PROBE_REACHABLE;
    check_tls(pin_of(s, node), reached, &checks[TLS]);
    if (!reached) {
        conclude(&checks[REACHABLE], CERTIFY_FAILED, "%s", probe.why);
        conclude(&checks[STORAGE], CERTIFY_UNTESTED, "it is unreachable");
        return DSDN_OK;
    }
    conclude(&checks[REACHABLE], CERTIFY_PASSED, "it proved its key at %s", address);
    return check_storage(a, node, &checks[STORAGE], error);
}
