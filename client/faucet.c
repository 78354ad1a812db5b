#include "client/faucet.h"

#include "log/json_value.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "services/host/faucet_work.h"

enum { RESPONSE_MAX = 4096, REQUEST_MS = 30000, RETRY_MS = 500, WORK_PER_TURN = 1 << 18 };

struct asking {
    struct dsdn *a;
    const uint8_t *address;
    uint64_t units, deadline_ms;
    const char *url;                    /* of the coordinator that is being asked */
    struct dsdn_json_document response; /* of the last request, if it succeeded */
    struct faucet_payment *payment;
    bool decided; /* the log has the payment, with this outcome */
    dsdn_outcome outcome;
};

static const json_t *member(const struct asking *q, const char *name)
{
    return json_object_get(q->response.root, name);
}

/* NOT_FOUND: another coordinator may have a faucet.  AGAIN: this one may pay later. */
static int refusal(const struct asking *q, long status, struct dsdn_error *error)
{
    const char *code = json_string_value(member(q, "code")), *message = json_string_value(member(q, "message"));
    char text[256];
    if (status == 404 || !code || !message)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "no coordinator of this home has a faucet; if another one has, pass its URL as --coordinator");
    (void)snprintf(text, sizeof text, "%.32s: %.200s", code, message);
    text[dsdn_shown(text, strlen(text))] = 0;
    bool later = status == 503 || strcmp(code, "PROOF_EXPIRED") == 0;
    return dsdn_fail(error, later ? DSDN_E_AGAIN : status == 400 ? DSDN_E_USAGE : DSDN_E_INCOMPLETE, "%s", text);
}

static int read_response(struct asking *q, const struct dsdn_http_answer *answer, bool post, struct dsdn_error *error)
{
    char shown[128];
    dsdn_http_shown(q->url, shown, sizeof shown);
    if (answer->end != DSDN_HTTP_ANSWERED)
        return dsdn_fail(error, post ? DSDN_E_IO : DSDN_E_NOT_FOUND, "%s: %s%s", shown, dsdn_http_end_text(answer->end),
                         post ? "; the faucet may still pay, so check `dsdn balance`" : "");
    if (q->response.root) dsdn_json_unload(&q->response);
    if (!answer->body.len || dsdn_json_load(&q->response, answer->body.bytes, answer->body.len, NULL)) q->response.root = NULL;
    return answer->status == (post ? 202 : 200) ? DSDN_OK : refusal(q, answer->status, error);
}

/* `proof` is the query of a POST, or NULL for a GET. */
static int request(struct asking *q, const char *proof, struct dsdn_error *error)
{
    struct dsdn_http *http = q->a->coordinators.http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    char url[COORDINATOR_URL_CAP + 200], hex[65], amount[32] = "";
    dsdn_hex_encode(q->address, 32, hex);
    if (q->units) (void)snprintf(amount, sizeof amount, "amount=%llu&", (unsigned long long)q->units);
    (void)snprintf(url, sizeof url, "%s/faucet/%s?%s%s", q->url, hex, amount, proof ? proof : "");
    const struct dsdn_http_request r = {.url = url,
                                        .body = {(const uint8_t *)"", 0},
                                        .answer_max = RESPONSE_MAX,
                                        .timeout_ms = REQUEST_MS,
                                        .once = proof != NULL,
                                        .get = !proof};
    int rc = dsdn_http_start(http, &r, &call, error);
    if (rc) return rc;
    while (!rc && !dsdn_http_done(call, &answer)) rc = agent_turn(q->a, 20, error);
    if (!rc) rc = read_response(q, &answer, proof != NULL, error);
    dsdn_http_end_call(http, call);
    return rc;
}

static int solve(struct asking *q, char *proof, size_t cap, struct dsdn_error *error)
{
    uint8_t genesis[32], challenge[32];
    uint64_t time_ms, work = 0;
    int rc = DSDN_OK;
    if (!dsdn_json_hex(member(q, "genesis"), genesis, 32) || !dsdn_json_hex(member(q, "faucet"), q->payment->faucet, 32) ||
        !dsdn_json_hex(member(q, "challenge"), challenge, 32) || !dsdn_json_decimal(member(q, "time"), false, &time_ms))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the faucet's response is not a challenge");
    if (!dsdn_equal32(genesis, q->a->follower.genesis.hash)) return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the faucet belongs to another network");
    while (!rc && !faucet_work_solves(challenge, work))
        if (++work % WORK_PER_TURN == 0) rc = agent_turn(q->a, 0, error);
    (void)snprintf(proof, cap, "time=%llu&work=%llu", (unsigned long long)time_ms, (unsigned long long)work);
    return rc;
}

/* The amount and the transaction are taken from the log, not from the faucet's response. */
static void on_applied(void *self, const struct dsdn_prepared *batch)
{
    struct asking *q = self;
    struct dsdn_ev_faucet_dispensed e;
    for (const struct dsdn_prepared_bundle *b = batch->bundles; b && b < batch->bundles + batch->bundle_cnt; b++)
        for (uint32_t i = b->first_op; i < b->first_op + b->op_cnt; i++) {
            const struct dsdn_op *op = &batch->ops[i];
            if (op->event != dsdn_EVENT_faucet_dispensed || !dsdn_equal32(op->author, q->payment->faucet) ||
                !dsdn_decode_faucet_dispensed(op->payload, op->payload + op->len, op->version, &e) || !dsdn_equal32(e.to, q->address))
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
    char proof[64];
    int rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "a faucet is reached over HTTP; pass the URL of its coordinator as --coordinator");
    for (uint32_t i = 0; rc == DSDN_E_NOT_FOUND && i < all->cnt; i++) {
        q->url = all->urls[i];
        rc = request(q, NULL, error);
    }
    if (!rc) rc = solve(q, proof, sizeof proof, error);
    q->decided = false; /* that was an earlier payment */
    return rc ? rc : request(q, proof, error);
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

int client_faucet(struct dsdn *a, const uint8_t address[32], uint64_t units, struct faucet_payment *payment, struct dsdn_error *error)
{
    struct asking q = {.a = a, .address = address, .units = units, .deadline_ms = clock_ticks() + a->timeout_ms, .payment = payment};
    *payment = (struct faucet_payment){.units = 0};
    a->applied = on_applied;
    a->self = &q;
    int rc = ask(&q, error);
    for (q.deadline_ms = clock_ticks() + a->timeout_ms; !rc && !q.decided;)
        rc = clock_ticks() < q.deadline_ms
                 ? agent_turn(a, 1000, error)
                 : dsdn_fail(error, DSDN_E_AGAIN, "the faucet accepted the request, but the payment is not in the log yet; check `dsdn balance` later");
    a->applied = NULL;
    a->self = NULL;
    if (q.response.root) dsdn_json_unload(&q.response);
    if (rc || !q.outcome) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log rejected the faucet's payment: %s",
                     DSDN_OUTCOME_CODE(q.outcome) ? dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(q.outcome))
                                                  : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(q.outcome)));
}
