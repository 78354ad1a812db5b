/* servers.c: the peers that serve rows, and questions to them. */
#include "services/host/light/private.h"

#include "adapters/p2p/discovery.h"

enum {
    TIMEOUT_MS = 3000,
    TIMEOUT_MAX_MS = 48000,
    REST_MS = 20000,
    TURN_MS = 50,
    BUSY_MAX_MS = 2000,
    LOOK_MS = 5000,
    ASKED_MAX = 16
};

struct server *server_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &light_protocol);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct light *l = self;
    struct server *s = server_of(peer);
    if (m->request) swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
    /* Anybody can dial a gateway, and would then make it wait for answers. */
    if (m->kind != KIND_ROWS_OFFER || m->body.len != sizeof s->offer || !peer->outbound) return;
    const bool is_first = !s->offer.applied;
    memcpy(&s->offer, m->body.bytes, sizeof s->offer);
    if (is_first && s->offer.applied > l->goal) l->goal = s->offer.applied;
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct light *l = self;
    (void)peer;
    l->call.open = false;
    l->call.status = r->status;
    l->call.retry_ms = r->retry_ms;
    rows_free(&l->call.body);
    rows_put(&l->call.body, r->body.bytes, r->body.len);
}

static const struct swarm_kind kinds[] = {
    {KIND_ROWS, LANE_BULK, ROWS_QUESTION_MAX, 4 + ROWS_PAGE_BYTES, false},
    {KIND_ROWS_OFFER, LANE_GOSSIP, sizeof(struct rows_offer), 0, false},
    {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol light_protocol = {.kinds = kinds,
                                              .peer_size = sizeof(struct server),
                                              .capabilities = ROWS_CLIENT_CAPABILITY,
                                              .message = on_message,
                                              .response = on_response};

bool light_is_served(const struct light *l)
{
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(l->p2p->swarm, peer));)
        if (server_of(peer)->offer.vote_cnt) return true;
    return false;
}

static void insert_descending(uint64_t *numbers, uint32_t cnt, uint64_t number)
{
    for (; cnt && numbers[cnt - 1] < number; cnt--) numbers[cnt] = numbers[cnt - 1];
    numbers[cnt] = number;
}

struct progress servers_progress(const struct light *l)
{
    uint64_t applied[ASKED_MAX], signed_cnts[ASKED_MAX];
    uint32_t cnt = 0;
    for (const struct swarm_peer *peer = NULL; cnt < ASKED_MAX && (peer = swarm_next(l->p2p->swarm, peer));) {
        const struct rows_offer *offer = &server_of(peer)->offer;
        if (offer->readiness != ROWS_READY) continue;
        insert_descending(applied, cnt, offer->applied);
        insert_descending(signed_cnts, cnt++, offer->sequence);
    }
    return cnt ? (struct progress){applied[(cnt - 1) / 2], signed_cnts[(cnt - 1) / 2]} : (struct progress){0, 0};
}

void servers_pause(const struct light *l, uint64_t ms)
{
    for (uint64_t until_ms = clock_ticks() + ms; clock_ticks() <= until_ms;) (void)p2p_turn(l->p2p, TURN_MS);
}

void servers_rest(const struct light *l, uint64_t id)
{
    const struct swarm_peer *peer = swarm_find_id(l->p2p->swarm, id);
    if (peer) server_of(peer)->rests_ms = clock_ticks() + REST_MS;
}

void servers_look_further(struct light *l)
{
    if (clock_ticks() - l->looked_ms < LOOK_MS) return;
    l->looked_ms = clock_ticks();
    if (swarm_count(l->p2p->swarm) > 1) discovery_look_further(l->p2p->discovery);
    discovery_retry(l->p2p->discovery);
}

/* ---- one server ---- */

static enum swarm_status call(struct light *l, uint64_t id, struct dsdn_view request)
{
    (void)p2p_turn(l->p2p,
                   0); /* the timeout counts from the swarm's time, which is old if the owner was busy */
    struct swarm_peer *peer = swarm_find_id(l->p2p->swarm, id);
    if (l->timeout_ms < TIMEOUT_MS) l->timeout_ms = TIMEOUT_MS;
    l->call.status = SWARM_CLOSED;
    l->call.open = peer && swarm_request(peer, KIND_ROWS, request, l->timeout_ms, 0);
    const uint64_t asked_ms = clock_ticks();
    for (bool more = false; l->call.open;) more = p2p_turn(l->p2p, more ? 0 : TURN_MS);
    const uint64_t trip_ms = clock_ticks() - asked_ms + 1;
    if (l->call.status == SWARM_OK && (!l->trip_ms || trip_ms < l->trip_ms)) l->trip_ms = trip_ms;
    return l->call.status;
}

static enum swarm_status call_when_free(struct light *l, uint64_t id, struct dsdn_view request)
{
    const uint64_t end_ms = clock_ticks() + BUSY_MAX_MS;
    while (call(l, id, request) == SWARM_BUSY && clock_ticks() + l->call.retry_ms < end_ms)
        servers_pause(l, l->call.retry_ms);
    return l->call.status;
}

static int fail_status(enum swarm_status status, struct dsdn_error *error)
{
    if (status == SWARM_REFUSED)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "there are too many rows to read by proof; use --full");
    return dsdn_fail(error, DSDN_E_AGAIN, "%s",
                     status == SWARM_NOT_FOUND ? "the peers do not have the signed root"
                     : status == SWARM_BUSY    ? "the peers that serve rows are busy"
                                               : "the peers that serve rows do not respond");
}

static int add_page(struct light *l, struct rows_out *answer, uint64_t *total, struct dsdn_error *error)
{
    struct bytes_in in = rows_in(rows_written(&l->call.body));
    if (l->call.body.failed) return rows_status(&l->call.body, error);
    *total = bytes_get_number(&in, 4);
    const size_t len = (size_t)(in.end - in.at);
    if (in.failed || *total > ROWS_ANSWER_MAX ||
        (len < ROWS_PAGE_BYTES && answer->buffer.len + len != *total))
        return dsdn_fail(error, DSDN_E_PROOF, "its answer about rows is truncated");
    rows_put(answer, in.at, len);
    return rows_status(answer, error);
}

static int download(struct light *l, uint64_t id, struct dsdn_view question, struct rows_out *answer,
                    struct dsdn_error *error)
{
    struct rows_out request = {.failed = false};
    rows_put_number(&request, 0, 4);
    rows_put(&request, question.bytes, question.len);
    int rc = rows_status(&request, error);
    for (uint64_t total = 1; !rc && answer->buffer.len < total;) {
        dsdn_store32(request.buffer.bytes, (uint32_t)answer->buffer.len);
        enum swarm_status status = call_when_free(l, id, rows_written(&request));
        if (status == SWARM_TIMEOUT || status == SWARM_BUSY) servers_rest(l, id);
        rc = status == SWARM_OK ? add_page(l, answer, &total, error) : fail_status(status, error);
    }
    rows_free(&request);
    return rc;
}

int servers_ask_one(struct light *l, uint64_t id, struct dsdn_view question, rows_check *check, void *user,
                    struct dsdn_error *error)
{
    struct rows_out answer = {.failed = false};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = download(l, id, question, &answer, &why);
    if (!rc) rc = check(user, rows_written(&answer), &why);
    rows_free(&answer);
    struct swarm_peer *peer = swarm_find_id(l->p2p->swarm, id);
    if (peer && rc == DSDN_E_PROOF) swarm_ban(peer, why.message);
    if (!rc) l->preferred = id;
    if (rc && error) *error = why;
    return rc;
}

/* ---- any server ---- */

enum rank { RANK_PREFERRED, RANK_USUAL, RANK_RESTING };

static uint32_t list_servers(const struct light *l, enum rank rank, uint64_t ids[ASKED_MAX], uint32_t cnt)
{
    for (const struct swarm_peer *peer = NULL; cnt < ASKED_MAX && (peer = swarm_next(l->p2p->swarm, peer));) {
        const struct server *s = server_of(peer);
        enum rank its = clock_ticks() < s->rests_ms ? RANK_RESTING
                        : peer->id == l->preferred  ? RANK_PREFERRED
                                                    : RANK_USUAL;
        if (its == rank && s->offer.readiness == ROWS_READY) ids[cnt++] = peer->id;
    }
    return cnt;
}

int servers_ask(void *light, struct dsdn_view question, rows_check *check, void *user,
                struct dsdn_error *error)
{
    struct light *l = light;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t ids[ASKED_MAX];
    const uint32_t healthy_cnt = list_servers(l, RANK_USUAL, ids, list_servers(l, RANK_PREFERRED, ids, 0));
    const uint32_t cnt = list_servers(l, RANK_RESTING, ids, healthy_cnt);
    const uint32_t round = l->rounds++;
    uint32_t refused_cnt = 0;
    bool incomplete = false, timed_out = false;
    dsdn_fail(&why, DSDN_E_AGAIN, "no peer that serves rows is connected");
    for (uint32_t i = 0; i < (incomplete ? healthy_cnt : cnt) && !(timed_out && i > healthy_cnt); i++) {
        /* Only one of the resting servers may time out in a round, so they take turns. */
        const uint64_t id = ids[i < healthy_cnt ? i : healthy_cnt + (i + round) % (cnt - healthy_cnt)];
        int rc = servers_ask_one(l, id, question, check, user, &why);
        if (!rc) return DSDN_OK;
        incomplete |= rc == DSDN_E_INCOMPLETE;
        refused_cnt += rc == DSDN_E_TOO_LARGE;
        timed_out |= l->call.status == SWARM_TIMEOUT;
    }
    if (incomplete) return dsdn_fail(error, DSDN_E_INCOMPLETE, "no peer has a complete answer");
    if (2 * refused_cnt > cnt) return fail_status(SWARM_REFUSED, error);
    if (timed_out && l->timeout_ms < TIMEOUT_MAX_MS)
        l->timeout_ms *= 2; /* it may be our own link that is slow */
    return dsdn_fail(error, DSDN_E_AGAIN, "%s", why.message);
}
