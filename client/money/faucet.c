#include "client/money/faucet.h"

#include "client/coordinator_peers.h"
#include "client/light.h"
#include "log/json_value.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "services/host/faucet_work.h"

enum {
    RESPONSE_MAX = 4096,
    REQUEST_MS = 30000,
    RETRY_MS = 500,
    TURN_MS = 20,
    SEARCH_MS = 30000,
    WORK_PER_TURN = 1 << 18
};

struct asking {
    struct dsdn *a;
    struct faucet_request request;
    uint64_t deadline_ms, search_end_ms;
    const char *url; /* of the coordinator that is being asked; NULL: it is the peer of `round` */
    struct coordinator_round round;
    struct dsdn_json_document response; /* of the last request, if it succeeded */
    struct faucet_payment *payment;
    bool decided; /* the log has the payment, with this outcome */
    dsdn_outcome outcome;
};

static const json_t *member(const struct asking *q, const char *name)
{
    return json_object_get(q->response.root, name);
}

static int fail_no_faucet(struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "no coordinator of this home has a faucet; if another one has, pass its URL as --coordinator");
}

static int fail_no_response(const struct asking *q, const char *who, const char *why,
                            struct dsdn_error *error)
{
    bool may_pay = q->request.has_proof;
    return dsdn_fail(error, may_pay ? DSDN_E_IO : DSDN_E_NOT_FOUND, "%s: %s%s", who, why,
                     may_pay ? "; the faucet may still pay, so check `dsdn balance`" : "");
}

/* NOT_FOUND: another coordinator may have a faucet.  AGAIN: this one may pay later. */
static int refusal(const struct asking *q, long status, struct dsdn_error *error)
{
    const char *code = json_string_value(member(q, "code")),
               *message = json_string_value(member(q, "message"));
    char text[256];
    if (status == 404 || !code || !message) return fail_no_faucet(error);
    (void)snprintf(text, sizeof text, "%.32s: %.200s", code, message);
    text[dsdn_shown(text, strlen(text))] = 0;
    bool later = status == 503 || strcmp(code, "PROOF_EXPIRED") == 0;
    return dsdn_fail(error,
                     later           ? DSDN_E_AGAIN
                     : status == 400 ? DSDN_E_USAGE
                                     : DSDN_E_INCOMPLETE,
                     "%s", text);
}

static int read_response(struct asking *q, long status, struct dsdn_view body, struct dsdn_error *error)
{
    if (q->response.root) dsdn_json_unload(&q->response);
    if (!body.len || dsdn_json_load(&q->response, body.bytes, body.len, NULL)) q->response.root = NULL;
    return status == (q->request.has_proof ? 202 : 200) ? DSDN_OK : refusal(q, status, error);
}

/* ---- over HTTP ---- */

static void write_url(const struct asking *q, char *url, size_t cap)
{
    const struct faucet_request *r = &q->request;
    char hex[65], amount[32] = "", proof[64] = "";
    dsdn_hex_encode(r->address, 32, hex);
    if (r->units) (void)snprintf(amount, sizeof amount, "amount=%llu&", (unsigned long long)r->units);
    if (r->has_proof)
        (void)snprintf(proof, sizeof proof, "time=%llu&work=%llu", (unsigned long long)r->time_ms,
                       (unsigned long long)r->work);
    (void)snprintf(url, cap, "%s/faucet/%s?%s%s", q->url, hex, amount, proof);
}

static int ask_url(struct asking *q, struct dsdn_error *error)
{
    struct dsdn_http *http = q->a->coordinators.http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    char url[COORDINATOR_URL_CAP + 200], shown[128];
    write_url(q, url, sizeof url);
    dsdn_http_shown(q->url, shown, sizeof shown);
    const struct dsdn_http_request r = {.url = url,
                                        .body = {(const uint8_t *)"", 0},
                                        .answer_max = RESPONSE_MAX,
                                        .timeout_ms = REQUEST_MS,
                                        .once = q->request.has_proof,
                                        .get = !q->request.has_proof};
    int rc = dsdn_http_start(http, &r, &call, error);
    if (rc) return rc;
    while (!rc && !dsdn_http_done(call, &answer)) rc = agent_turn(q->a, TURN_MS, error);
    if (!rc && answer.end != DSDN_HTTP_ANSWERED)
        rc = fail_no_response(q, shown, dsdn_http_end_text(answer.end), error);
    if (!rc) rc = read_response(q, answer.status, answer.body, error);
    dsdn_http_end_call(http, call);
    return rc;
}

/* ---- over peer links ---- */

static int ask_peer(struct asking *q, struct dsdn_error *error)
{
    const struct coordinator_call *call = &q->round.call;
    const struct coordinator_request request = faucet_request_encode(&q->request);
    int rc = client_round_ask(q->a, &q->round, &request, error);
    if (rc) return rc;
    if (call->status == SWARM_UNSUPPORTED) return fail_no_faucet(error);
    if (call->status != SWARM_OK) return fail_no_response(q, "the coordinator", "no response", error);
    return read_response(q, call->response.status,
                         (struct dsdn_view){call->response.json, call->response.len}, error);
}

static int find_among_peers(struct asking *q, struct dsdn_error *error)
{
    int rc = DSDN_E_NOT_FOUND;
    q->url = NULL;
    q->round = (struct coordinator_round){.unsupported_cnt = 0};
    while (rc == DSDN_E_NOT_FOUND && client_round_next(q->a, &q->round)) rc = ask_peer(q, error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    if (!client_round_may_repeat(q->a, &q->round)) return fail_no_faucet(error);
    return dsdn_fail(
        error, clock_ticks() < q->search_end_ms ? DSDN_E_AGAIN : DSDN_E_NOT_FOUND,
        "no coordinator with a faucet can be reached; try again later, or pass its URL as --coordinator");
}

/* ---- the payment ---- */

static int solve(struct asking *q, struct dsdn_error *error)
{
    uint8_t genesis[32], challenge[32];
    uint64_t time_ms, work = 0;
    int rc = DSDN_OK;
    if (!dsdn_json_hex(member(q, "genesis"), genesis, 32) ||
        !dsdn_json_hex(member(q, "faucet"), q->payment->faucet, 32) ||
        !dsdn_json_hex(member(q, "challenge"), challenge, 32) ||
        !dsdn_json_decimal(member(q, "time"), false, &time_ms))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the faucet's response is not a challenge");
    if (!dsdn_equal32(genesis, q->a->follower.genesis.hash))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the faucet belongs to another network");
    while (!rc && !faucet_work_solves(challenge, work))
        if (++work % WORK_PER_TURN == 0) rc = agent_turn(q->a, 0, error);
    q->request.has_proof = true;
    q->request.time_ms = time_ms;
    q->request.work = work;
    return rc;
}

/* The amount and the transaction are taken from the log, not from the faucet's response. */
static void on_applied(void *self, const struct dsdn_prepared *batch)
{
    struct asking *q = self;
    struct dsdn_ev_faucet_dispensed e;
    for (const struct dsdn_prepared_bundle *b = batch->bundles; b && b < batch->bundles + batch->bundle_cnt;
         b++)
        for (uint32_t i = b->first_op; i < b->first_op + b->op_cnt; i++) {
            const struct dsdn_op *op = &batch->ops[i];
            if (op->event != dsdn_EVENT_faucet_dispensed || !dsdn_equal32(op->author, q->payment->faucet) ||
                !dsdn_decode_faucet_dispensed(op->payload, op->payload + op->len, op->version, &e) ||
                !dsdn_equal32(e.to, q->request.address))
                continue;
            q->decided = true;
            q->outcome = batch->outcomes[i];
            q->payment->units = e.amount.units;
            dsdn_bundle_message(q->a->follower.genesis.hash, &b->bundle, q->payment->id);
        }
}

static int ask_once(struct asking *q, struct dsdn_error *error)
{
    const struct coordinators *all = &q->a->coordinators;
    int rc = fail_no_faucet(error);
    q->request.has_proof = false;
    for (uint32_t i = 0; rc == DSDN_E_NOT_FOUND && i < all->cnt; i++) {
        q->url = all->urls[i];
        rc = ask_url(q, error);
    }
    if (rc == DSDN_E_NOT_FOUND && q->a->peers.p2p) rc = find_among_peers(q, error);
    if (!rc) rc = solve(q, error);
    if (!rc) rc = light_watch(&q->a->follower, q->payment->faucet, q->deadline_ms + q->a->timeout_ms, error);
    q->decided = false; /* that was an earlier payment */
    return rc ? rc : q->url ? ask_url(q, error) : ask_peer(q, error);
}

static int ask(struct asking *q, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    while ((rc = ask_once(q, &why)) == DSDN_E_AGAIN && clock_ticks() < q->deadline_ms) {
        for (uint64_t until = clock_ticks() + RETRY_MS; clock_ticks() < until;)
            if ((rc = agent_turn(q->a, RETRY_MS, error))) return rc;
    }
    return rc ? client_fail(error, &why) : DSDN_OK;
}

int client_faucet(struct dsdn *a, const uint8_t address[32], uint64_t units, struct faucet_payment *payment,
                  struct dsdn_error *error)
{
    struct asking q = {
        .a = a, .request.units = units, .deadline_ms = clock_ticks() + a->timeout_ms, .payment = payment};
    *payment = (struct faucet_payment){.units = 0};
    memcpy(q.request.address, address, 32);
    q.search_end_ms = clock_ticks() + SEARCH_MS;
    a->applied = on_applied;
    a->self = &q;
    int rc = ask(&q, error);
    for (q.deadline_ms = clock_ticks() + a->timeout_ms; !rc && !(rc = agent_need_votes(a, error)) && !q.decided;)
        rc = clock_ticks() < q.deadline_ms ? agent_turn(a, 1000, error)
                                           : dsdn_fail(error, DSDN_E_AGAIN,
                                                       "the faucet accepted the request, but the payment is "
                                                       "not in the log yet; check `dsdn balance` later");
    a->applied = NULL;
    a->self = NULL;
    if (q.response.root) dsdn_json_unload(&q.response);
    if (rc || !q.outcome) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log rejected the faucet's payment: %s",
                     DSDN_OUTCOME_CODE(q.outcome)
                         ? dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(q.outcome))
                         : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(q.outcome)));
}
