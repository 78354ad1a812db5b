/* answer.c: what a validator tells by HTTP, and frames of those who come by HTTP: the emergency store is reached so. */
#include "log/text/paths.h"
#include "services/host/shapes.h"
#include "services/host/pages.h"
#include "products/network/validator/private.h"
#include "net/address.h"

#include <stdlib.h>

enum {
    LENT = 32 << 20, /* of long answers that clients have not taken yet */
    SHORT = 4096     /* signatures and refusals always go out */
};

struct loan {
    struct validator *p;
    struct loan *next;
    uint64_t from;
    size_t len;
};

uint32_t validator_figures(const void *self, struct figure *out)
{
    const struct validator *p = self;
    struct dsdn_witness_stats witness;
    dsdn_witness_stats(p->witness, &witness);
    const struct figure all[] = {{"witness", "signed", "signatures given", true, witness.signed_cnt},
                                 {"witness", "kept", "certified batches stored", true, witness.kept},
                                 {"witness", "waited", "batches that arrived before their predecessors", true, witness.waited},
                                 {"witness", "refused", "batches and requests refused", true, witness.refused},
                                 {"witness", "read", "responses to readers of the log", true, witness.read},
                                 {"reports", "made", "reports signed", true, p->reports.made},
                                 {"reports", "direct", "times that a report or a request to leave jail was posted to Celestia", true,
                                  p->host->post.direct},
                                 {"disputes", "right", "challenged results that this validator found right", true, p->disputes.right},
                                 {"disputes", "wrong", "challenged results that it found wrong", true, p->disputes.wrong},
                                 {"disputes", "abstained", "disputes in which it abstained", true, p->disputes.abstained},
                                 {"relay", "taken", "transactions accepted for relaying", true, p->relay.taken},
                                 {"relay", "refused", "requests to relay that were refused or deferred", true, p->relay.refused},
                                 {"relay", "posted", "relayed transactions that reached Celestia", true, p->relay.posted},
                                 {"relay", "budget_used", "units of --relay-budget spent in the last 24 hours", false,
                                  budget_used(&p->relay.budget, clock_ticks())}};
    memcpy(out, all, sizeof all);
    uint32_t cnt = sizeof all / sizeof *all;
    cnt += validator_audit_figures(p, out + cnt);
    return cnt + host_sequencer_figures(p->host, out + cnt);
}

static void write_set(const struct validator *p, struct dsdn_text *t)
{
    uint32_t set;
    dsdn_text_key(t, "set");
    if (dsdn_witness_member(p->witness, &set))
        dsdn_text_u64(t, set);
    else
        dsdn_text_null(t);
}

void validator_write_status(const void *self, struct dsdn_text *t)
{
    const struct validator *p = self;
    struct figure f[HOST_SERVICE_FIGURES];
    dsdn_text_member_hex(t, "key", p->key.public_key, 32);
    write_set(p, t);
    validator_write_warnings(p, t);
    page_figures(f, validator_figures(p, f), t);
}

static void on_status(void *self, struct dsdn_request *r)
{
    const struct validator *p = self;
    struct figure f[HOST_FIGURES];
    struct dsdn_witness_stats witness;
    struct dsdn_text t;
    dsdn_witness_stats(p->witness, &witness);
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "validator");
    dsdn_text_hex(&t, p->key.public_key, 32);
    write_set(p, &t);
    health_write(&p->host->health, clock_ticks(), &t);
    validator_write_warnings(p, &t);
    host_write_peers(p->host, &t);
    page_figures(f, host_figures(p->host, f), &t);
    dsdn_text_key(&t, "refusal");
    if (witness.refusal.code)
        dsdn_text_string(&t, WITHOUT_PATHS(witness.refusal.message));
    else
        dsdn_text_null(&t);
    dsdn_text_key(&t, "others");
    fallback_write(&p->host->follower.fallback, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_health(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "alive");
    dsdn_text_bool(&t, true);
    validator_write_warnings(self, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_taken(struct dsdn_request *r)
{
    struct loan *loan = r->state, **at = &loan->p->loans;
    while (*at != loan) at = &(*at)->next;
    *at = loan->next;
    loan->p->lent -= loan->len;
    free(loan);
}

/* Who asks for batches and does not take them keeps them in memory: no more than there is room for, and one address no more
 * than stays for all others. */
static bool lend(struct validator *p, uint64_t from, struct dsdn_request *r)
{
    size_t own = 0, lent = p->lent + p->answer.len;
    if (p->answer.len <= SHORT) return true;
    for (const struct loan *other = p->loans; other; other = other->next)
        if (other->from == from) own += other->len;
    if (lent > LENT || (own && own + p->answer.len > LENT - lent)) return false;
    struct loan *loan = malloc(sizeof *loan);
    if (!loan) return false;
    *loan = (struct loan){p, p->loans, from, p->answer.len};
    p->loans = loan;
    p->lent = lent;
    r->state = loan;
    r->gone = on_taken;
    return true;
}

/* A validator that cannot post still takes the transaction and keeps trying, but says so, so that the node warns its operator. */
static enum dsdn_witness_answer take_for_relay(struct validator *p, struct dsdn_view bundle, struct dsdn_error *why)
{
    if (p->host->phase == HOST_STALLED || !p->host->has_state) {
        dsdn_fail(why, DSDN_E_AGAIN, "this validator is not following the log at the moment");
        return DSDN_ANSWER_WAITS;
    }
    enum dsdn_witness_answer answer = relay_take(&p->relay, host_state(p->host), bundle, clock_time(), clock_ticks(), why);
    if (answer != DSDN_ANSWER_KEPT || !p->host->post.primary.on) return answer;
    dsdn_fail(why, DSDN_E_AGAIN, "this validator's last attempt to post to Celestia failed");
    return DSDN_ANSWER_WAITS;
}

int validator_answer(struct validator *p, uint64_t from, struct dsdn_view frame, struct dsdn_error *error)
{
    struct dsdn_asked asked;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t head[DSDN_WITNESS_ANSWER_LEN];
    if (dsdn_asked_decode(frame.bytes, frame.len, &asked, NULL) || asked.ask != DSDN_ASK_RELAY || !dsdn_equal32(asked.genesis, p->genesis))
        return dsdn_witness_answer(p->witness, from, frame.bytes, frame.len, clock_time(), &p->answer, error);
    struct dsdn_answered a = {.answer = take_for_relay(p, asked.body, &why), .next = p->host->log.next, .height = p->host->log.complete};
    memcpy(a.witness, p->key.public_key, 32);
    dsdn_answered_encode(&a, head);
    p->answer.len = 0;
    int rc = dsdn_buffer_add(&p->answer, head, sizeof head, error);
    return rc || a.answer == DSDN_ANSWER_KEPT ? rc : dsdn_buffer_add(&p->answer, (const uint8_t *)why.message, strlen(why.message), error);
}

static void on_witness(void *self, struct dsdn_request *r)
{
    struct validator *p = self;
    uint8_t address[16];
    dsdn_request_address(r, address);
    uint64_t from = dsdn_address_network(address);
    if (p->failed.code || validator_answer(p, from, (struct dsdn_view){r->body, r->body_len}, &p->failed)) {
        dsdn_answer_error(r, 503, "UNAVAILABLE", "this validator cannot sign at the moment");
        return;
    }
    if (lend(p, from, r))
        dsdn_answer(r, 200, "application/octet-stream", p->answer.bytes, p->answer.len);
    else
        dsdn_answer_error(r, 503, "BUSY", "too many clients are reading from this validator; try again");
}

int validator_listen(struct validator *p, struct dsdn_error *error)
{
    static const struct page pages[] = {
        {PAGE_ALWAYS("/health", on_health), PAGE_HEALTH},
        {PAGE_ALWAYS("/ready", host_route_ready), PAGE_READY},
        {PAGE_ALWAYS("/metrics", host_route_metrics), PAGE_METRICS},
        {PAGE_ALWAYS("/status", on_status), "getStatus", "Readiness and counters",
         PAGE_JSON("Ready&{validator:hex set:integer|null warnings:[string]? " SHAPE_PEERS " log:" SHAPE_FIGURES " host:" SHAPE_FIGURES
                   " witness:" SHAPE_FIGURES " reports:" SHAPE_FIGURES " disputes:" SHAPE_FIGURES " relay:" SHAPE_FIGURES
                   " audit:" SHAPE_FIGURES " sequencer:" SHAPE_FIGURES " refusal:string|null others:[object]}")},
        /* The witness decides by itself what it may sign before it has caught up. */
        {{.method = "POST", .path = "/witness", .answer = on_witness, .body_max = DSDN_WITNESS_FRAME_MAX, .any_phase = true},
         "askWitness", "Answers one binary frame of the witness protocol", PAGE_OF("application/octet-stream")},
        {.id = NULL}};
    const struct dsdn_route *routes = openapi_routes(&p->openapi, "dsdn-validator", pages, NULL);
    return host_listen(p->host, "--http", p->options->http, routes, p->options->proxy, error);
}
