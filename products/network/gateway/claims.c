/* claims.c: POST /claims: who was promised money claims it here.  What the log would refuse is refused at
 * once, with the cause; the rest goes to the coordinator, whose answer is passed on (docs/reference/http.md, "Rewards").
 */
#include "views/words/reasons.h"
#include "products/network/gateway/private.h"

#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"

#include <stdio.h>
#include <stdlib.h>

/* In place of an outcome: there is nothing that the log could judge. */
#define NOT_THESE UINT32_MAX

enum { LOOK_MS = 20 };

/* A claim that waits for the coordinator; in r->state. */
struct handing {
    struct gateway *program;
    struct submission submission;
    struct dsdn_text accepted; /* what is said when he took it */
};

static void on_gone(struct dsdn_request *r)
{
    struct handing *h = r->state;
    submission_end(&h->submission);
    dsdn_text_free(&h->accepted);
    free(h);
}

/* ---- what the log would say ---- */

static unsigned status_of(dsdn_outcome outcome)
{
    if (outcome == DSDN_UNMET(RECEIPT_UNKNOWN)) return 404;
    if (outcome == DSDN_RESULT(NOT_AUTHORISED) || outcome == DSDN_RESULT(BAD_SIGNATURE)) return 403;
    return outcome == DSDN_UNMET(PROOF_PATH) ? 400 : 409;
}

static void refuse(struct dsdn_request *r, dsdn_outcome outcome)
{
    if (outcome == NOT_THESE) {
        dsdn_answer_error(r, 400, "MALFORMED", "the body must be one signed transaction that contains only events of this route");
        return;
    }
    struct reason why = reason_of(outcome);
    const struct {
        const char *name, *text;
    } members[] = {{"code", why.code},
                   {"message_id", why.meaning_id},
                   {"message_en", why.meaning},
                   {"advice_id", why.advice_id},
                   {"advice_en", why.advice}};
    struct dsdn_text t;
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_open(&t, '{');
    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        if (members[i].text) dsdn_text_member_string(&t, members[i].name, members[i].text);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, status_of(outcome), "application/json", &t);
}

static dsdn_outcome judge(const struct dsdn_state *s, const uint8_t author[32],
                          const struct dsdn_ev_claim_submitted *e, uint64_t time_ms)
{
    uint32_t row = dsdn_receipt_find(s, e->receipt);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(RECEIPT_UNKNOWN);
    const uint8_t *node = dsdn_receipt_at(s, row)->node;
    uint32_t known = dsdn_node_find(s, node);
    if (!dsdn_equal32(author, node) &&
        (known == DSDN_NO_ROW || !dsdn_equal32(author, dsdn_node_at(s, known)->operator)))
        return DSDN_RESULT(NOT_AUTHORISED);
    dsdn_outcome refusal = dsdn_claim_refusal(s, row, time_ms);
    if (refusal) return refusal;
    struct dsdn_claim_due due = dsdn_claim_due(s, row);
    bool shown = due.chunk ? dsdn_block_shown(&e->block, &e->proof_path, due.block, due.blocks,
                                              dsdn_receipt_at(s, row)->leaf_root)
                           : !e->proof_path.count && !e->block.len;
    return shown ? DSDN_RESULT(OK) : DSDN_UNMET(PROOF_PATH);
}

/* One event of a request: to the log it goes, unless it is a claim that would be refused. */
static dsdn_outcome read_event(const struct gateway *p, const struct dsdn_request *r,
                               const struct dsdn_bundle *bundle, const struct dsdn_frame *frame)
{
    int event = dsdn_event_find(&dsdn_event_table, frame->type);
    struct dsdn_ev_claim_submitted e;
    if (event < 0) return NOT_THESE;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    bool is_dispute = strcmp(desc->family, "game") == 0 || event == dsdn_EVENT_task_challenged;
    if (strcmp(r->route->path, "/claims") != 0) return is_dispute ? DSDN_RESULT(OK) : NOT_THESE;
    if (event != dsdn_EVENT_claim_submitted ||
        dsdn_event_decode(desc, frame->version, frame->payload, frame->len, &e, NULL))
        return NOT_THESE;
    return judge(host_state(&p->host), bundle->author, &e, money_now(p));
}

/* The body is one signed bundle.  *accepted gets an id for each event; those begin with what they are about.
 */
static dsdn_outcome read_bundle(const struct gateway *p, const struct dsdn_request *r,
                                struct dsdn_text *accepted)
{
    if (!r->body_len) return NOT_THESE;
    const char *list = r->route->path + 1; /* "claims" */
    const uint8_t *at = r->body, *end = at + r->body_len;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    uint8_t message[32], id[32];
    if (dsdn_bundle_next(r->body, &at, end, &bundle, NULL) || at != end || bundle.kind != DSDN_BUNDLE_POOL) return NOT_THESE;
    dsdn_bundle_message(p->host.follower.genesis.hash, &bundle, message);
    if (!dsdn_verify(NULL, bundle.author, message, bundle.signature)) return DSDN_RESULT(BAD_SIGNATURE);
    dsdn_text_open(accepted, '{');
    dsdn_text_key(accepted, list);
    dsdn_text_open(accepted, '[');
    at = bundle.events;
    for (uint32_t i = 0; i < bundle.event_count; i++) {
        if (dsdn_frame_next(r->body, &at, end, &frame, NULL)) return NOT_THESE;
        bool is_offer = frame.type == dsdn_event_table.events[dsdn_EVENT_fee_offered].type;
        if (is_offer && i == 0 && bundle.event_count > 1) continue;
        if (frame.len < 32) return NOT_THESE;
        dsdn_outcome refusal = read_event(p, r, &bundle, &frame);
        if (refusal) return refusal;
        dsdn_event_id(message, i, id);
        dsdn_text_open(accepted, '{');
        dsdn_text_member_hex(accepted, "event", id, 32);
        dsdn_text_member_hex(accepted, strcmp(list, "claims") == 0 ? "receipt" : "subject", frame.payload,
                             32);
        dsdn_text_member_string(accepted, "state", "pending");
        dsdn_text_close(accepted, '}');
    }
    dsdn_text_close(accepted, ']');
    dsdn_text_close(accepted, '}');
    dsdn_text_line(accepted);
    return DSDN_RESULT(OK);
}

/* ---- handing it on ---- */

static void look(struct dsdn_request *r)
{
    struct handing *h = r->state;
    const struct submission *s = &h->submission;
    (void)coordinators_turn(&h->program->host.post.coordinators, 0, clock_ticks(), NULL);
    enum submission_result result = submission_poll(&h->submission);
    if (result == SUBMISSION_ACCEPTED) dsdn_trouble_off(&h->program->host.lines, &h->program->submitting, "coordinator");
    if (result == SUBMISSION_PENDING) {
        dsdn_request_after(r, LOOK_MS, look);
    } else if (result == SUBMISSION_ACCEPTED) {
        dsdn_answer_text(r, 202, "application/json", &h->accepted);
    } else if (result == SUBMISSION_UNAVAILABLE || result == SUBMISSION_FOREIGN) {
        char text[64]; /* the coordinators' addresses are for the operator, not for the public */
        snprintf(text, sizeof text, "no coordinator accepted the transaction: HTTP %ld", s->answer.status);
        dsdn_trouble_on(&h->program->host.lines, &h->program->submitting, "coordinator", s->error.message, NULL);
        dsdn_answer_header(r, "Retry-After", "5");
        dsdn_answer_error(r, s->answer.status == 503 ? 503 : 502, "COORDINATOR",
                          s->answer.end == DSDN_HTTP_ANSWERED ? text : dsdn_http_end_text(s->answer.end));
    } else
        dsdn_answer(r, (unsigned)s->answer.status, "application/json", s->answer.body.bytes, s->answer.body.len);
}

void claims_answer(void *self, struct dsdn_request *r)
{
    struct gateway *p = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (!gateway_admit(p, r)) return;
    if (!coordinators_have_route(&p->host.post.coordinators)) {
        dsdn_answer_error(r, 501, "NO_COORDINATOR",
                          "this gateway does not accept transactions: it was started without --coordinator or --join");
        return;
    }
    if (host_is_partitioned(&p->host)) {
        dsdn_answer_header(r, "Retry-After", "60");
        dsdn_answer_error(r, 503, "PARTITIONED", "this gateway is cut off from the network; try another one, or try again later");
        return;
    }
    struct handing *h = calloc(1, sizeof *h);
    if (!h) {
        dsdn_answer_error(r, 503, "BUSY", "no memory for another claim");
        return;
    }
    h->program = p;
    dsdn_text_init(&h->accepted, 1 << 20, 0);
    r->state = h;
    r->gone = on_gone;
    dsdn_outcome refusal = read_bundle(p, r, &h->accepted);
    if (refusal) {
        refuse(r, refusal);
        return;
    }
    if (submission_start(&h->submission, &p->host.post.coordinators, (struct dsdn_view){r->body, r->body_len}, &error))
        dsdn_answer_error(r, 503, "BUSY", error.message);
    else
        look(r);
}
