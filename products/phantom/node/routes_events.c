/* routes_events.c: submitting events, and waiting for their outcomes. */
#include "net/address.h"
#include "net/clock.h"
#include "products/phantom/node/routes.h"
#include "products/phantom/rules/seats/hooks.h"

#include <stdlib.h>

enum { WAIT_MAX_S = 60 };

/* Microseconds of work on the invalid events of one client. */
static const struct rate_limit waste_rate = {20000, 1000, 2000000};

struct phantom_waiter {
    struct phantom_waiter *next, **link;
    struct dsdn_request *request; /* NULL once it is answered */
    struct phantom_replica *replica;
    uint8_t id[32];
};

/* ---- outcomes ---- */

static void begin_status(struct dsdn_text *t, const uint8_t id[32], const char *status)
{
    phantom_route_begin(t);
    dsdn_text_member_hex(t, "id", id, 32);
    dsdn_text_member_string(t, "status", status);
}

static void begin_outcome(struct dsdn_text *t, const uint8_t id[32], dsdn_outcome outcome)
{
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    begin_status(t, id, outcome == DSDN_OUTCOME_OK ? "applied" : "rejected");
    dsdn_text_member_string(t, "outcome", code ? dsdn_code_name(&phantom_catalogue, code) : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
    if (outcome != DSDN_OUTCOME_OK) dsdn_text_member_string(t, "message", phantom_outcome_text(outcome));
}

static void answer_outcome(struct dsdn_request *r, struct phantom_replica *replica, const uint8_t id[32])
{
    const struct phantom_outcome *o = phantom_outcomes_find(replica->outcomes, id);
    struct dsdn_text t;
    if (!o) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "this node does not know the event, or no longer remembers it");
    } else if (!phantom_replica_is_final(replica, o)) {
        begin_status(&t, id, "pending");
        phantom_route_finish(r, 202, &t);
    } else {
        begin_outcome(&t, id, o->outcome);
        dsdn_text_member_decimal(&t, "sequence", o->sequence);
        dsdn_text_member_decimal(&t, "index", o->index);
        phantom_route_finish(r, 200, &t);
    }
}

static bool is_final(struct phantom_replica *replica, const uint8_t id[32])
{
    const struct phantom_outcome *o = phantom_outcomes_find(replica->outcomes, id);
    return o && phantom_replica_is_final(replica, o);
}

static void end_wait(struct dsdn_request *r)
{
    struct phantom_waiter *w = r->state;
    if (!w->request) return;
    w->request = NULL;
    answer_outcome(r, w->replica, w->id);
}

static void on_gone(struct dsdn_request *r)
{
    struct phantom_waiter *w = r->state;
    *w->link = w->next;
    if (w->next) w->next->link = w->link;
    free(w);
}

static void await_outcome(struct dsdn_request *r, struct phantom_replica *replica, const uint8_t id[32], uint64_t seconds)
{
    struct phantom_node *n = replica->node;
    struct phantom_waiter *w = seconds && !is_final(replica, id) ? malloc(sizeof *w) : NULL;
    if (!w) {
        answer_outcome(r, replica, id);
        return;
    }
    *w = (struct phantom_waiter){.next = n->waiters, .link = &n->waiters, .request = r, .replica = replica};
    memcpy(w->id, id, 32);
    if (w->next) w->next->link = &w->next;
    n->waiters = w;
    r->state = w;
    r->gone = on_gone;
    dsdn_request_after(r, 1000 * (seconds < WAIT_MAX_S ? seconds : WAIT_MAX_S), end_wait);
}

void phantom_routes_wake(struct phantom_node *n)
{
    for (struct phantom_waiter *w = n->waiters, *next; w; w = next) {
        next = w->next;
        if (w->request && is_final(w->replica, w->id)) end_wait(w->request);
    }
}

void phantom_route_outcome(void *self, struct dsdn_request *r)
{
    struct phantom_replica *replica = phantom_route_replica(self, r);
    if (replica) await_outcome(r, replica, r->values[1].id, r->values[2].number);
}

/* ---- submissions ---- */

static int check_form(const struct dsdn_frame *event, struct dsdn_error *error)
{
    _Alignas(max_align_t) uint8_t decoded[DSDN_EVENT_STRUCT_MAX];
    int index = dsdn_event_find(phantom_catalogue.events, event->type);
    if (index < 0 || phantom_event_derived(event->type)) return dsdn_fail(error, DSDN_E_MALFORMED, "events of this type cannot be submitted");
    if (!event->len) return dsdn_fail(error, DSDN_E_MALFORMED, "the payload is empty");
    return dsdn_event_decode(&phantom_catalogue.events->events[index], event->version, event->payload, event->len, decoded, error);
}

/* A clock of the work on an event.  An aggregate's signature is verified against the state, outside the
 * stateless check, so all the time for a costly event counts. */
static uint64_t work_ns(const struct dsdn_frame *event)
{
    return phantom_seats_costly(event->type) ? phantom_clock_ns() : phantom_replica_check_ns();
}

/* The errors are those of phantom_replica_submit.  AGAIN also stands for a client that has wasted too much time. */
static int submit(struct dsdn_request *r, struct phantom_replica *replica, const struct dsdn_frame *event, uint8_t id[32],
                  dsdn_outcome *refusal, struct dsdn_error *error)
{
    uint8_t address[16];
    dsdn_request_address(r, address);
    uint64_t mixed = dsdn_address_network(address) * UINT64_C(0x9e3779b97f4a7c15), before_ns = work_ns(event);
    struct rate *waste = &replica->node->waste[__builtin_bswap64(mixed) % PHANTOM_CLIENT_GROUPS];
    if (rate_wait_ms(waste, waste_rate, 0, clock_ticks())) return dsdn_fail(error, DSDN_E_AGAIN, "too many invalid events came from this address");
    int rc = check_form(event, error);
    if (!rc) rc = phantom_replica_submit(replica, event, id, refusal, error);
    if (rc || *refusal != DSDN_OUTCOME_OK)
        rate_charge(waste, waste_rate, (work_ns(event) - before_ns) / 1000, clock_ticks());
    return rc;
}

static bool is_busy(int rc)
{
    return rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY;
}

static void answer_failure(struct dsdn_request *r, const struct dsdn_error *error)
{
    if (is_busy(error->code))
        dsdn_answer_error(r, 503, "BUSY", error->message);
    else
        dsdn_answer_error(r, 400, error->code == DSDN_E_SIGNATURE ? "INVALID" : "MALFORMED", error->message);
}

static void submit_and_answer(struct dsdn_request *r, struct phantom_replica *replica, const struct dsdn_frame *event, uint64_t seconds)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text t;
    dsdn_outcome refusal = DSDN_OUTCOME_OK;
    uint8_t id[32];
    if (submit(r, replica, event, id, &refusal, &error)) {
        answer_failure(r, &error);
    } else if (refusal == DSDN_OUTCOME_OK) {
        await_outcome(r, replica, id, seconds);
    } else {
        begin_outcome(&t, id, refusal);
        dsdn_text_member_decimal(&t, "index", phantom_ledger(phantom_replica_state(replica))->index);
        phantom_route_finish(r, 200, &t);
    }
}

static const char *body_text(const struct dsdn_request *r)
{
    return r->body ? (const char *)r->body : "";
}

void phantom_route_submit(void *self, struct dsdn_request *r)
{
    const struct dsdn_event_table *events = phantom_catalogue.events;
    struct phantom_replica *replica = phantom_route_replica(self, r);
    struct dsdn_frame event = {.version = 1, .payload = r->body, .len = (uint32_t)r->body_len};
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t payload[PHANTOM_VERTEX_PAYLOAD_MAX];
    uint32_t index = 0;
    int rc = DSDN_OK;
    if (!replica) return;
    if (r->values[2].given) {
        int named = dsdn_event_named(events, r->values[2].text);
        if (named < 0) rc = dsdn_fail(&error, DSDN_E_MALFORMED, "there is no event of this type");
        index = (uint32_t)named;
    } else {
        event.payload = payload;
        rc = dsdn_json_read_event(events, body_text(r), r->body_len, &index, &event.version, payload, sizeof payload, &event.len, &error);
    }
    if (rc) {
        answer_failure(r, &error);
        return;
    }
    event.type = events->events[index].type;
    submit_and_answer(r, replica, &event, r->values[1].number);
}

void phantom_route_submit_mint(void *self, struct dsdn_request *r)
{
    const struct dsdn_event_table *events = phantom_catalogue.events;
    struct phantom_node *n = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t payload[256];
    struct dsdn_frame event = {.type = PHANTOM_TYPE_mint_submitted, .version = 1, .payload = payload};
    const struct dsdn_event_desc *desc = &events->events[dsdn_event_find(events, event.type)];
    if (dsdn_json_read_payload(desc, 1, body_text(r), r->body_len, payload, sizeof payload, &event.len, &error))
        answer_failure(r, &error);
    else
        submit_and_answer(r, n->replicas[PHANTOM_HUB], &event, WAIT_MAX_S);
}

void phantom_route_submit_frames(void *self, struct dsdn_request *r)
{
    struct phantom_replica *replica = phantom_route_replica(self, r);
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct phantom_payload frames;
    struct dsdn_text t;
    if (!replica) return;
    if (phantom_payload_decode((const uint8_t *)body_text(r), r->body_len, &frames, &error)) {
        answer_failure(r, &error);
        return;
    }
    phantom_route_begin(&t);
    dsdn_text_key(&t, "statuses");
    dsdn_text_open(&t, '[');
    for (uint32_t i = 0; i < frames.cnt; i++) {
        const uint8_t *p = frames.frames[i].bytes;
        dsdn_outcome refusal = DSDN_OUTCOME_OK;
        struct dsdn_frame event;
        uint8_t id[32];
        int rc = dsdn_frame_next(p, &p, p + frames.frames[i].len, &event, NULL);
        if (!rc) rc = submit(r, replica, &event, id, &refusal, NULL);
        dsdn_text_string(&t, is_busy(rc) ? "busy" : rc ? "invalid" : refusal != DSDN_OUTCOME_OK ? "rejected" : "accepted");
    }
    dsdn_text_close(&t, ']');
    phantom_route_finish(r, 202, &t);
}
