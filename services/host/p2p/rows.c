#include "services/host/p2p/rows.h"

#include "services/host/checkpoints.h"
#include "services/host/follower.h"
#include "services/host/light.h"
#include "sinks/rows/evidence.h"
#include "sinks/rows/server.h"

#include <stdlib.h>

enum {
    VOTES_MS = 3000,
    SLOW_MS = 200, /* a request for votes that takes longer holds up no others */
    START_MS = 1000,
    VOTES_REQUEST_MAX = 2048,
    BYTES_PER_MBIT = 125000,
    REQUEST_COST = 1024, /* work, counted as bytes that were served */
    UNDONE_COST = 8,
    UNSENT_PER_BYTE = 8
};

struct p2p_rows {
    struct rows_server server;
    struct rows_offer offer; /* as last sent */
    enum rows_readiness readiness;
    uint64_t start_ms; /* of the next attempt to start the server */
    uint64_t asked_ms;
    uint32_t asked_cnt;
    struct rate served;
};

struct neighbour {
    uint64_t news[ROWS_ROOTS_KEPT]; /* sequences + 1 for which it has announced votes since it was asked */
    bool asked;
    uint8_t asked_root[32];
    struct rate served;
};

static const struct swarm_protocol protocol;

/* ---- votes ---- */

static void send_all(const struct p2p *p, uint64_t capability, uint8_t kind, const void *body, size_t len)
{
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(p->swarm, peer));)
        if (peer->hello.capabilities & capability)
            (void)swarm_send(peer, kind, (struct dsdn_view){body, len});
}

static void sign_root(struct p2p *p, struct rows_tally *tally)
{
    struct dsdn_follow_status log;
    if (!rows_tally_lacks(tally, p->options.key->public_key)) return;
    follower_status(p->follower, &log);
    const uint64_t end = tally->statement.sequence;
    const struct rows_finality finality = {log.included < end ? log.included : end,
                                           log.settled < end ? log.settled : end,
                                           log.settled <= end ? follower_settled_ms(p->follower) : 0};
    const struct rows_vote vote = rows_vote_make(&tally->statement, finality, p->options.key);
    (void)rows_tally_add(tally, (struct dsdn_view){(const uint8_t *)&vote, sizeof vote});
}

static void ask_for_votes(struct p2p *p, struct swarm_peer *peer, const struct rows_tally *tally)
{
    struct p2p_rows *r = p->rows;
    struct neighbour *n = swarm_state(peer, &protocol);
    struct rows_out body = {.failed = false};
    uint64_t *news = &n->news[tally->statement.sequence % ROWS_ROOTS_KEPT];
    if (n->asked || *news != tally->statement.sequence + 1) return;
    rows_put(&body, tally->statement.root, 32);
    rows_tally_put_known(tally, &body);
    n->asked = !body.failed && swarm_request(peer, KIND_VOTES, rows_written(&body), VOTES_MS, 0);
    rows_free(&body);
    if (!n->asked) return;
    *news = 0;
    memcpy(n->asked_root, tally->statement.root, 32);
    if (!r->asked_cnt++) r->asked_ms = swarm_now(p->swarm);
}

/* One neighbour is asked at a time, so each vote arrives once. */
static void collect_votes(struct p2p *p)
{
    const struct p2p_rows *r = p->rows;
    for (uint32_t i = r->server.root_cnt; i--;) {
        const struct rows_tally *tally = &r->server.roots[i].tally;
        for (struct swarm_peer *peer = NULL;
             tally->cnt < tally->signers.cnt && (peer = swarm_next(p->swarm, peer));)
            if (!r->asked_cnt || swarm_now(p->swarm) - r->asked_ms >= SLOW_MS) ask_for_votes(p, peer, tally);
        if (rows_tally_suffices(tally)) return;
    }
}

static void serve_votes(struct p2p_rows *r, struct swarm_peer *peer, const struct swarm_message *m,
                        struct rows_out *out)
{
    const struct rows_root *root = m->body.len >= 32 ? rows_server_find(&r->server, m->body.bytes) : NULL;
    if (root) rows_tally_put(&root->tally, (struct dsdn_view){m->body.bytes + 32, m->body.len - 32}, out);
    swarm_respond(peer, m->kind, m->request, root ? SWARM_OK : SWARM_NOT_FOUND, rows_written(out));
}

/* ---- following the log ---- */

static bool has_state(const struct p2p *p)
{
    return p->follower && p->follower->follow && !p->follower->lent;
}

void p2p_rows_applied(struct p2p *p, const struct dsdn_prepared *batch)
{
    if (!p || !p->rows || !has_state(p)) return;
    p->rows->start_ms = 0;
    if (p->rows->server.root_cnt && p2p_state(p)->tables[0].recorded && rows_offered(p2p_state(p)))
        (void)rows_server_advance(&p->rows->server, dsdn_follow_engine(p->follower->follow), batch,
                                  NULL); /* `start` reports it */
}

static void start(struct p2p *p)
{
    struct p2p_rows *r = p->rows;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (r->server.root_cnt) rows_server_clear(&r->server);
    if (r->readiness == ROWS_READY) r->readiness = ROWS_CATCHING_UP;
    if (swarm_now(p->swarm) < r->start_ms || !p2p_is_current(p)) return;
    r->start_ms = swarm_now(p->swarm) + START_MS;
    if (!rows_offered(p2p_state(p)))
        r->readiness = ROWS_NOT_OFFERED;
    else if (rows_server_advance(&r->server, dsdn_follow_engine(p->follower->follow), NULL, &why))
        dsdn_line(p->lines, DSDN_DEBUG, "peers", "cannot serve rows: %s", why.message);
    else
        r->readiness = ROWS_READY;
}

static void update_offer(struct p2p *p)
{
    struct p2p_rows *r = p->rows;
    const struct rows_root *root = rows_server_newest_signed(&r->server);
    struct rows_offer offer = {.readiness = r->readiness};
    if (r->server.root_cnt) offer.applied = r->server.roots[r->server.root_cnt - 1].tally.statement.sequence;
    if (root)
        offer = (struct rows_offer){offer.applied, root->tally.statement.sequence, root->time_ms,
                                    root->tally.cnt, r->readiness};
    if (memcmp(&offer, &r->offer, sizeof offer) != 0)
        send_all(p, ROWS_CLIENT_CAPABILITY, KIND_ROWS_OFFER, &offer, sizeof offer);
    r->offer = offer;
}

void p2p_rows_step(struct p2p *p)
{
    if (!p || !p->rows || !has_state(p)) return;
    struct rows_server *server = &p->rows->server;
    if (!rows_server_follows(server, p2p_state(p))) start(p);
    for (struct rows_root *root = server->roots; root < server->roots + server->root_cnt; root++) {
        sign_root(p, &root->tally);
        if (root->announced_cnt != root->tally.cnt)
            send_all(p, ROWS_SERVER_CAPABILITY, KIND_NEW_VOTES, &root->tally.statement.sequence, 8);
        root->announced_cnt = root->tally.cnt;
    }
    collect_votes(p);
    update_offer(p);
}

/* ---- serving ---- */

static int put_checkpoint(const struct checkpoints *k, uint64_t sequence, struct rows_out *out)
{
    char path[CHECKPOINTS_PATH_CAP];
    uint8_t *declarations = NULL;
    size_t len = 0;
    checkpoints_path(k, sequence, "declarations", path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_DECLARATIONS_MAX, &declarations, &len, NULL);
    checkpoints_path(k, sequence, "checkpoint", path);
    if (!rc)
        rc = rows_checkpoint_put(&dsdn_io_system, path, (struct dsdn_view){declarations, len}, out, NULL);
    free(declarations);
    if (rc) rows_free(out);
    return rc;
}

static int answer(struct p2p *p, struct dsdn_view question, struct rows_out *out)
{
    if (!has_state(p)) return DSDN_E_NOT_FOUND;
    if (question.len != 1 + 8 || *question.bytes != ROWS_CHECKPOINT)
        return rows_server_answer(&p->rows->server, p2p_state(p), question, out, NULL);
    const struct checkpoints *k = p->follower->options.kept;
    for (uint32_t i = 0; k && i < k->cnt; i++) {
        uint64_t sequence = k->kept[i].offered.declared.sequence;
        if (k->kept[i].complete && sequence >= dsdn_load64(question.bytes + 1) &&
            !put_checkpoint(k, sequence, out))
            return DSDN_OK;
    }
    return DSDN_E_NOT_FOUND;
}

/* An answer depends only on its question, so it is made again for each page.  Returns the cost. */
static uint64_t serve_page(struct p2p *p, struct swarm_peer *peer, const struct swarm_message *m,
                           struct rows_out *whole)
{
    struct rows_out page = {.failed = false};
    struct bytes_in in = rows_in(m->body);
    const uint64_t undone_before = p->rows->server.undone_cnt;
    const size_t offset = (size_t)bytes_get_number(&in, 4);
    int rc =
        in.failed ? DSDN_E_MALFORMED : answer(p, (struct dsdn_view){in.at, (size_t)(in.end - in.at)}, whole);
    size_t len = rc || offset > whole->buffer.len ? 0 : whole->buffer.len - offset;
    if (len > ROWS_PAGE_BYTES) len = ROWS_PAGE_BYTES;
    rows_put_number(&page, whole->buffer.len, 4);
    if (len) rows_put(&page, whole->buffer.bytes + offset, len);
    swarm_respond(peer, m->kind, m->request,
                  rc == DSDN_E_TOO_LARGE ? SWARM_REFUSED
                  : rc || page.failed    ? SWARM_NOT_FOUND
                                         : SWARM_OK,
                  rows_written(&page));
    rows_free(&page);
    return REQUEST_COST + len + (whole->buffer.len - len) / UNSENT_PER_BYTE +
           (p->rows->server.undone_cnt - undone_before) * UNDONE_COST;
}

/* Rows have a budget of --serve-mbit, of which one peer gets half. */
static void serve(struct p2p *p, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct neighbour *n = swarm_state(peer, &protocol);
    struct rows_out out = {.failed = false};
    const uint64_t bytes = (uint64_t)swarm_options(p->swarm)->serve_mbit * BYTES_PER_MBIT,
                   now = swarm_now(p->swarm);
    const struct rate_limit all = {bytes, 1000, 2 * bytes}, one = {bytes / 2, 1000, bytes};
    uint64_t wait_ms = rate_wait_ms(&n->served, one, 0, now);
    if (!wait_ms && m->kind != KIND_VOTES) wait_ms = rate_wait_ms(&p->rows->served, all, 0, now);
    if (wait_ms) {
        swarm_respond_busy(peer, m->kind, m->request, (uint32_t)wait_ms);
    } else if (m->kind == KIND_VOTES) {
        serve_votes(p->rows, peer, m, &out);
        rate_charge(&n->served, one, out.buffer.len, now);
    } else {
        uint64_t cost = serve_page(p, peer, m, &out);
        rate_charge(&n->served, one, cost, now);
        rate_charge(&p->rows->served, all, cost, now);
    }
    rows_free(&out);
}

/* ---- the protocol ---- */

static void on_up(void *self, struct swarm_peer *peer)
{
    const struct p2p_rows *r = ((struct p2p *)self)->rows;
    if (peer->hello.capabilities & ROWS_CLIENT_CAPABILITY)
        (void)swarm_send(peer, KIND_ROWS_OFFER,
                         (struct dsdn_view){(const uint8_t *)&r->offer, sizeof r->offer});
    for (uint32_t i = 0; peer->hello.capabilities & ROWS_SERVER_CAPABILITY && i < r->server.root_cnt; i++) {
        const struct rows_tally *tally = &r->server.roots[i].tally;
        if (tally->cnt && tally->statement.sequence >= r->offer.sequence)
            (void)swarm_send(peer, KIND_NEW_VOTES,
                             (struct dsdn_view){(const uint8_t *)&tally->statement.sequence, 8});
    }
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct neighbour *n = swarm_state(peer, &protocol);
    if (m->kind != KIND_NEW_VOTES) {
        if (m->request) serve(self, peer, m);
    } else if (m->request) {
        swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
    } else if (m->body.len == 8) {
        uint64_t sequence = dsdn_load64(m->body.bytes);
        n->news[sequence % ROWS_ROOTS_KEPT] = sequence + 1;
        collect_votes(self);
    }
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *response)
{
    struct p2p *p = self;
    struct neighbour *n = swarm_state(peer, &protocol);
    struct rows_root *root = rows_server_find(&p->rows->server, n->asked_root);
    n->asked = false;
    p->rows->asked_cnt--;
    if (!root || response->status != SWARM_OK) return;
    if (!rows_tally_add(&root->tally, response->body)) swarm_ban(peer, "it sent a forged vote for a root");
    collect_votes(p);
    update_offer(p);
}

static void on_tick(void *self)
{
    p2p_rows_step(self);
}

static const struct swarm_kind kinds[] = {
    {KIND_NEW_VOTES, LANE_GOSSIP, 8, 0, false},
    {KIND_VOTES, LANE_BULK, VOTES_REQUEST_MAX, ROWS_PAGE_BYTES, false},
    {KIND_ROWS, LANE_BULK, ROWS_QUESTION_MAX, 4 + ROWS_PAGE_BYTES, false},
    {KIND_ROWS_OFFER, LANE_GOSSIP, sizeof(struct rows_offer), 0, false},
    {0, LANE_CONTROL, 0, 0, false}};

static const struct swarm_protocol protocol = {.kinds = kinds,
                                               .peer_size = sizeof(struct neighbour),
                                               .capabilities = ROWS_SERVER_CAPABILITY,
                                               .up = on_up,
                                               .message = on_message,
                                               .response = on_response,
                                               .tick = on_tick};

static bool read_batch(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record)
{
    return follower_read(((struct p2p *)self)->follower, sequence, buffer, record);
}

static int open_part(struct p2p *p, struct dsdn_error *error)
{
    if (p->options.role == ROLE_NONE || p->options.role == ROLE_BOOTSTRAP) return DSDN_OK;
    p->rows = calloc(1, sizeof *p->rows);
    if (!p->rows) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to serve rows");
    p->rows->server.read_batch = read_batch;
    p->rows->server.self = p;
    return swarm_add(p->swarm, &protocol, p, error);
}

static void close_part(struct p2p *p)
{
    light_free(p->light);
    p->light = NULL;
    if (!p->rows) return;
    swarm_remove(p->swarm, &protocol);
    rows_server_clear(&p->rows->server);
    free(p->rows);
    p->rows = NULL;
}

const struct p2p_part rows_part = {open_part, close_part};
