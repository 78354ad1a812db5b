#include "products/compute/client/deploy/service/contact.h"

#include "client/light.h"
#include "services/host/p2p/p2p.h"
#include "products/storage/files/outlook.h"

#include <stdlib.h>

enum { BEAT_MS = 50, ADDRESS_CAP = 300, MOVE_TIMEOUTS = 2 };

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a connection to a node");
}

/* ---- the loop ---- */

static void on_beat(uv_timer_t *timer)
{
    ((struct contact *)timer->data)->beat_due = true;
}

int contact_open(struct contact *c, struct owned *s, struct dsdn_error *error)
{
    *c = (struct contact){.service = s};
    int rc = agent_begin_light(s->client, AGENT_READS, error);
    if (rc) return rc;
    c->begun = true;
    int failure = uv_loop_init(&c->loop);
    if (failure) return dsdn_fail_errno(error, -failure, "making an event loop");
    c->has_loop = true;
    (void)uv_timer_init(&c->loop, &c->beat);
    c->beat.data = c;
    (void)uv_timer_start(&c->beat, on_beat, BEAT_MS, BEAT_MS);
    return identity_new(&s->client->key, IDENTITY_NO_EXPIRY, &c->identity, error);
}

int contact_close(struct contact *c, int rc)
{
    for (uint32_t i = 0; i < c->link_cnt; i++) mux_link_close(c->links[i].link);
    if (c->has_loop) {
        uv_close((uv_handle_t *)&c->beat, NULL);
        (void)uv_run(&c->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&c->loop);
    }
    identity_free(c->identity);
    return c->begun ? agent_end(c->service->client, rc) : rc;
}

static int turn(struct contact *c, uv_run_mode mode, struct dsdn_error *error)
{
    (void)uv_run(&c->loop, mode);
    if (!c->beat_due) return DSDN_OK;
    c->beat_due = false;
    return agent_turn(c->service->client, 0, error);
}

int contact_turn(struct contact *c, struct dsdn_error *error)
{
    return turn(c, UV_RUN_ONCE, error);
}

int contact_step(struct contact *c, struct dsdn_error *error)
{
    return turn(c, UV_RUN_NOWAIT, error);
}

int contact_pause(struct contact *c, uint32_t ms, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t end = clock_ticks() + ms; !rc && clock_ticks() < end;) rc = contact_turn(c, error);
    return rc;
}

/* ---- links ---- */

static struct mux_link *link_to(struct contact *c, const uint8_t node[32])
{
    struct dsdn *a = c->service->client;
    char address[ADDRESS_CAP];
    struct mux_target target = {
        .address = address, .identity = c->identity, .dialer = p2p_dialer(a->peers.p2p)};
    uint32_t i = 0;
    while (i < c->link_cnt && !dsdn_equal32(c->links[i].node, node)) i++;
    if (i == OWNED_NODES_MAX) return NULL;
    c->link_cnt += i == c->link_cnt;
    if (!follower_address(&a->follower, node, address, sizeof address)) *address = 0;
    uv_update_time(&c->loop); /* fetching rows blocks */
    if (c->links[i].link && !mux_link_failure(c->links[i].link)) return c->links[i].link;
    mux_link_close(c->links[i].link);
    memcpy(c->links[i].node, node, 32);
    memcpy(target.key, node, 32);
    return c->links[i].link = mux_link_dial(&(struct mux_link_options){.loop = &c->loop}, &target);
}

int contact_stream(struct contact *c, const uint8_t node[32], enum service_request kind, bool flag,
                   struct mux_stream **stream, struct dsdn_error *error)
{
    struct mux_link *link = link_to(c, node);
    uint8_t head[33] = {[32] = 1};
    memcpy(head, c->service->id, 32);
    *stream = link ? mux_link_open(link, (uint8_t)kind, head, flag ? sizeof head : 32) : NULL;
    return *stream ? DSDN_OK
                   : dsdn_fail(error, DSDN_E_IO, "no connection to node %s could be made", OWNED_NODE(node));
}

/* ---- requests ---- */

static void take_response(struct contact_answer *answer, const struct mux_response *r, bool decoded)
{
    bool malformed = r->code == MUX_OK && !decoded;
    answer->call = NULL;
    answer->code = malformed ? MUX_FAILED : r->code;
    (void)snprintf(answer->reason, sizeof answer->reason, "%s",
                   malformed ? "its response is malformed" : r->reason);
    if (answer->code) answer->status = (struct service_status){.running = 0};
    if (r->code == MUX_OK) free(r->bytes);
}

static void on_probe(void *self, const struct mux_response *r)
{
    struct contact_answer *answer = self;
    take_response(answer, r,
                  !r->code &&
                      service_probe_decode((struct dsdn_view){r->bytes, r->len}, &answer->status.probe));
}

static void on_status(void *self, const struct mux_response *r)
{
    struct contact_answer *answer = self;
    take_response(answer, r,
                  !r->code && service_status_decode((struct dsdn_view){r->bytes, r->len}, &answer->status));
}

int contact_ask(struct contact *c, enum service_request kind, struct dsdn_view body,
                struct contact_answer *answers, uint32_t cnt, struct dsdn_error *error)
{
    struct owned *s = c->service;
    const struct mux_request request = {
        (uint8_t)kind, {s->id, 32}, body, SERVICE_STATUS_MAX, CONTACT_ANSWER_MS};
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < cnt; i++) {
        struct mux_link *link = link_to(c, answers[i].node);
        answers[i].status = (struct service_status){.running = 0};
        answers[i].call =
            link ? mux_call_start(link, &request, kind >= SERVICE_STATUS ? on_status : on_probe, &answers[i])
                 : NULL;
        if (!answers[i].call) rc = no_memory(error);
    }
    for (uint32_t i = 0; i < cnt; i++) {
        while (!rc && answers[i].call) rc = contact_turn(c, error);
        mux_call_cancel(answers[i].call);
        /* Generations are times, so a node cannot use them up. */
        uint64_t generation = answers[i].status.probe.generation;
        if (generation > s->generation && generation < agent_now(s->client) + DSDN_DAY_MS)
            s->generation = generation;
        if (!rc && contact_reached(&answers[i]) && answers[i].status.probe.role != SERVICE_ENDED)
            owned_note_running(s, answers[i].node);
    }
    return rc;
}

static void on_calls(void *self, const struct mux_response *r)
{
    struct contact_calls *calls = self;
    *calls = (struct contact_calls){.verdict = SLOT_CALLS_UNCHECKED};
    if (r->code) return;
    if (r->len == 1 && *r->bytes == 1) calls->verdict = SLOT_CALLS_ALLOWED;
    if (r->len > 1 && *r->bytes == 0) {
        calls->verdict = SLOT_CALLS_REFUSED;
        (void)snprintf(calls->missing, sizeof calls->missing, "%.*s", (int)r->len - 1, (const char *)r->bytes + 1);
    }
    free(r->bytes);
}

int contact_ask_calls(struct contact *c, const uint8_t node[32], struct contact_calls *calls,
                      struct dsdn_error *error)
{
    const struct owned *s = c->service;
    uint8_t head[32 + VERSION_TEXT_CAP];
    _Static_assert(sizeof head <= MUX_HEAD_MAX, "the hosts fit into a head");
    const size_t len = strlen(s->version.outbound);
    memcpy(head, s->id, 32);
    memcpy(head + 32, s->version.outbound, len);
    const struct mux_request request = {SERVICE_CALLS, {head, 32 + len}, {NULL, 0}, SERVICE_STATUS_MAX, CONTACT_ANSWER_MS};
    struct mux_link *link = link_to(c, node);
    *calls = (struct contact_calls){.verdict = SLOT_CALLS_UNCHECKED};
    calls->call = link ? mux_call_start(link, &request, on_calls, calls) : NULL;
    int rc = calls->call ? DSDN_OK : no_memory(error);
    while (!rc && calls->call) rc = contact_turn(c, error);
    mux_call_cancel(calls->call);
    return rc;
}

int contact_check_node(struct contact *c, const uint8_t node[32], enum slot_calls *verdict,
                       struct dsdn_error *error)
{
    const struct owned *s = c->service;
    const struct dsdn *a = s->client;
    struct contact_calls calls;
    *verdict = SLOT_CALLS_UNASKED;
    if (!*s->version.outbound) return DSDN_OK;
    int rc = contact_ask_calls(c, node, &calls, error);
    if (rc) return rc;
    *verdict = calls.verdict;
    if (*verdict == SLOT_CALLS_REFUSED)
        agent_warn(a, TR(a, "warning: node %s does not allow calls to %s (`outbound`), so they fail while it runs %s; its operator can allow them with --service-outbound, and `dsdn service renew %s` looks for another node"),
                   OWNED_NODE(node), calls.missing, s->name, s->name);
    if (*verdict == SLOT_CALLS_UNCHECKED)
        agent_warn(a, TR(a, "warning: `outbound` is not checked for node %s, which does not say whether it allows those calls"),
                   OWNED_NODE(node));
    return DSDN_OK;
}

int contact_survey(struct contact *c, struct contact_answer answers[SERVICE_NODES_MAX], int *active,
                   struct dsdn_error *error)
{
    const struct service_listing *listed = &c->service->listed;
    struct service_probe probes[SERVICE_NODES_MAX] = {{.term = 0}};
    for (uint32_t i = 0; i < listed->place_cnt; i++) memcpy(answers[i].node, listed->places[i].node, 32);
    int rc = contact_ask(c, SERVICE_STATUS, (struct dsdn_view){NULL, 0}, answers, listed->place_cnt, error);
    for (uint32_t i = 0; i < listed->place_cnt; i++) probes[i] = answers[i].status.probe;
    *active = service_choose(probes, listed->place_cnt);
    return rc;
}

int contact_find_active(struct contact *c, struct contact_answer *found, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct contact_answer answers[SERVICE_NODES_MAX];
    uint64_t end = clock_ticks() + MOVE_TIMEOUTS * (1000 * s->version.probe_s + CONTACT_ANSWER_MS);
    int active, rc;
    while (!(rc = contact_survey(c, answers, &active, error)) && active < 0) {
        bool may_take_over = false;
        for (uint32_t i = 0; i < s->listed.place_cnt; i++)
            may_take_over |= answers[i].status.probe.role != SERVICE_ENDED;
        if ((rc = contact_settle_outdated(c, answers, s->listed.place_cnt, error))) break;
        if (!may_take_over || clock_ticks() > end)
            return dsdn_fail(
                error, DSDN_E_IO,
                "no node that runs %s can be reached; `dsdn service status %s` says more, and `dsdn service renew` replaces nodes",
                s->name, s->name);
        if ((rc = contact_pause(c, CONTACT_POLL_MS, error))) break;
    }
    if (!rc) *found = answers[active];
    return rc;
}
