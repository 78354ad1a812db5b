/* The cases of da_conformance.h against the three real DA layers: Celestia's client with a devnet, the quorum with witnesses
 * over TCP, and the emergency store with a witness over HTTP. */
#include "tests/support/da_conformance.h"

#include "adapters/fallback.h"
#include "adapters/primary.h"
#include "net/clock.h"
#include "net/link/identity.h"
#include "net/rpc/carrier.h"
#include "net/server/server.h"
#include "tests/support/devnet_util.h"
#include "tests/support/witness_util.h"

enum { CASE_TIMEOUT_MS = 120000, BLOBS_KEPT = 8 };

static uint64_t started_ms;

static bool pause_briefly(void)
{
    nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    return clock_ticks() - started_ms < CASE_TIMEOUT_MS;
}

static void run_case(void **state, const struct da_fixture *fixture)
{
    started_ms = clock_ticks();
    const char *failure = da_case_run(*state, fixture);
    if (failure) fail_msg("%s", failure);
}

/* ---- Celestia ---- */

static struct devnet devnet;

static struct dsdn_da *celestia_open(void *self)
{
    struct dsdn_primary_options options = {
        .url = devnet.url, .without_token = true, .ns = {[19] = 't', 'e', 's', 't'}, .from = 1, .poll_ms = 10, .without_retries = true};
    struct dsdn_da *da;
    (void)self;
    need(dsdn_primary_open(&options, &da, &error));
    return da;
}

static struct dsdn_view celestia_blob(void *self)
{
    static uint8_t bytes[1000];
    (void)self;
    memset(bytes, bytes[0] + 1, sizeof bytes);
    return (struct dsdn_view){bytes, sizeof bytes};
}

static bool celestia_step(void *self)
{
    (void)self;
    return pause_briefly();
}

static void celestia_set_down(void *self, bool down)
{
    (void)self;
    if (down)
        assert_true(devnet_fault(&devnet, "{\"kind\":\"drop\"}") > 0);
    else
        devnet_clear(&devnet);
}

static void celestia(void **state)
{
    assert_int_equal(devnet_start(&devnet, &(struct devnet_options){.first_blocks = 3, .skip_auth = true}), 0);
    run_case(state, &(struct da_fixture){
                        .first = 1, .open = celestia_open, .make_blob = celestia_blob, .step = celestia_step, .set_down = celestia_set_down});
    devnet_stop(&devnet);
}

/* ---- the fallback layers ---- */

static struct net net;

static struct witnesses {
    struct member members[MEMBERS];
    uint32_t cnt;
    struct dsdn_carry *carriers[MEMBERS]; /* of the quorum */
    uv_loop_t loop;                       /* of the store */
    struct dsdn_server *server;
    char name[200];
    bool down;
    struct fol own;                       /* the log of the client that posts */
    struct dsdn_buffer blobs[BLOBS_KEPT]; /* that it has read, by sequence */
    struct dsdn_buffer response;
    int tip;
    uint32_t client_cnt;
} witnesses;

static bool signers_of(void *self, enum dsdn_da_kind kind, uint64_t sequence, uint32_t *id, struct dsdn_signer_set *set)
{
    struct witnesses *w = self;
    enum dsdn_signer_set_kind of = kind == DSDN_DA_QUORUM ? DSDN_SET_QUORUM : DSDN_SET_EMERGENCY;
    return dsdn_follow_signers_of(w->own.f, sequence == DSDN_FALLBACK_NEXT ? w->own.next : sequence, of, id, set);
}

static bool earlier_blob(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    const struct witnesses *w = self;
    out->len = 0;
    return sequence < BLOBS_KEPT && w->blobs[sequence].len &&
           !dsdn_buffer_add(out, w->blobs[sequence].bytes, w->blobs[sequence].len, NULL);
}

/* Honest members send only batches of the log. */
static int other_batch(void *self, enum dsdn_da_kind kind, const struct dsdn_da_height *height, struct dsdn_error *why)
{
    (void)self, (void)kind, (void)why;
    assert_int_equal(net.nodes[net_find(&net, height->hash)].header.sequence, height->height - 1);
    return DSDN_OK;
}

static struct dsdn_da *witnesses_open(void *self)
{
    struct witnesses *w = self;
    struct dsdn_fallback_log log = {
        .genesis = net.genesis.hash, .signers = signers_of, .earlier = earlier_blob, .other = other_batch, .self = w};
    struct dsdn_da *da;
    need(dsdn_fallback_open(w->name, &log, &da, &error));
    assert_int_equal(da->kind, w->server ? DSDN_DA_EMERGENCY : DSDN_DA_QUORUM);
    need(dsdn_da_seek(da, 2, NULL, &error));
    dsdn_fallback_activate(da, true, w->client_cnt++ == 0);
    return da;
}

static struct dsdn_view witnesses_blob(void *self)
{
    struct witnesses *w = self;
    w->tip = net_make(&net, &(struct net_batch){.parent = w->tip, .origin = START + 3, .pool = 1, .time_ms = (START + 3) * BLOCK_MS});
    return (struct dsdn_view){net.nodes[w->tip].bytes, net.nodes[w->tip].len};
}

/* A real follower must accept the certificate. */
static void witnesses_on_height(void *self, const struct dsdn_da_height *height)
{
    struct witnesses *w = self;
    struct dsdn_place place = {.source = w->server ? DSDN_FOLLOW_EMERGENCY : DSDN_FOLLOW_QUORUM, .height = height->height - 1};
    enum dsdn_verdict verdict;
    assert_true(place.height < BLOBS_KEPT);
    need(dsdn_follow_blob(w->own.f, &place, height->blobs->bytes, height->blobs->len, &verdict, &error));
    assert_int_equal(verdict, DSDN_BLOB_ACCEPTED);
    fol_listen(&w->own);
    need(dsdn_buffer_add(&w->blobs[place.height], height->blobs->bytes, height->blobs->len, &error));
}

static struct dsdn_view respond(struct witnesses *w, struct member *m, struct dsdn_view request)
{
    need(dsdn_witness_answer(m->witness, 1, request.bytes, request.len, (START + 3) * BLOCK_MS, &w->response, &error));
    fol_listen(&m->fol);
    return (struct dsdn_view){w->response.bytes, w->response.len};
}

static void on_http_request(void *self, struct dsdn_request *r)
{
    struct witnesses *w = self;
    if (w->down) {
        dsdn_request_cut(r);
        return;
    }
    struct dsdn_view response = respond(w, &w->members[0], (struct dsdn_view){r->body, r->body_len});
    dsdn_answer(r, 200, "application/octet-stream", response.bytes, response.len);
}

static bool witnesses_step(void *self)
{
    struct witnesses *w = self;
    struct dsdn_carry_in in;
    if (w->server) uv_run(&w->loop, UV_RUN_NOWAIT);
    for (uint32_t i = 0; !w->server && i < w->cnt; i++)
        while (dsdn_carry_next(w->carriers[i], &in)) {
            if (in.what == DSDN_CARRY_REQUEST && w->down)
                dsdn_carry_reply(w->carriers[i], in.slot, 0);
            else if (in.what == DSDN_CARRY_REQUEST)
                dsdn_carry_answer(w->carriers[i], in.slot, respond(w, &w->members[i], in.bytes));
            dsdn_carry_release(w->carriers[i], &in);
        }
    return pause_briefly();
}

static void witnesses_set_down(void *self, bool down)
{
    ((struct witnesses *)self)->down = down;
}

/* Batch 0 is on Celestia, and everyone has read it. */
static struct witnesses *witnesses_start(const struct dsdn_sign_key *keys, uint32_t cnt)
{
    struct witnesses *w = &witnesses;
    net_open(&net, true, NULL);
    *w = (struct witnesses){.cnt = cnt};
    w->tip = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    net_block(&net, START + 1);
    net_post(&net, w->tip, false);
    net_block(&net, START + 3);
    fol_open(&w->own, &net);
    fol_read(&w->own, START + 3);
    for (uint32_t i = 0; i < cnt; i++) {
        w->members[i].key = &keys[i];
        fol_open(&w->members[i].fol, &net);
        member_start(&w->members[i]);
        fol_read(&w->members[i].fol, START + 3);
    }
    return w;
}

static void witnesses_run(void **state, struct witnesses *w)
{
    run_case(state, &(struct da_fixture){.self = w,
                                         .first = 2,
                                         .open = witnesses_open,
                                         .make_blob = witnesses_blob,
                                         .on_height = witnesses_on_height,
                                         .step = witnesses_step,
                                         .set_down = witnesses_set_down});
    for (uint32_t i = 0; i < w->cnt; i++) {
        member_stop(&w->members[i]);
        fol_close(&w->members[i].fol);
    }
    for (uint32_t i = 0; i < BLOBS_KEPT; i++) dsdn_buffer_free(&w->blobs[i]);
    dsdn_buffer_free(&w->response);
    fol_close(&w->own);
    net_close(&net);
}

static void quorum(void **state)
{
    struct witnesses *w = witnesses_start(net.member, MEMBERS);
    struct identity *identities[MEMBERS];
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct dsdn_carry_options options = {.message_max = DSDN_WITNESS_FRAME_MAX, .requests = 4};
        size_t len = strlen(w->name);
        uint16_t port;
        need(identity_new(&net.member[i], IDENTITY_NO_EXPIRY, &identities[i], &error));
        options.identity = identities[i];
        need(dsdn_carry_new(&options, &w->carriers[i], &error));
        need(dsdn_carry_listen(w->carriers[i], "127.0.0.1:0", &port, &error));
        snprintf(w->name + len, sizeof w->name - len, "%s127.0.0.1:%u", i ? "," : "quorum:", port);
    }
    witnesses_run(state, w);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        dsdn_carry_free(w->carriers[i]);
        identity_free(identities[i]);
    }
}

static void emergency(void **state)
{
    static const struct dsdn_route routes[] = {
        {.method = "POST", .path = "/witness", .answer = on_http_request, .body_max = DSDN_WITNESS_FRAME_MAX}, {.method = NULL}};
    struct witnesses *w = witnesses_start(&net.store, 1);
    assert_int_equal(uv_loop_init(&w->loop), 0);
    need(dsdn_server_new(&(struct dsdn_server_options){.loop = &w->loop, .host = "127.0.0.1", .routes = routes, .self = w},
                         &w->server, &error));
    snprintf(w->name, sizeof w->name, "emergency:http://127.0.0.1:%u/witness", dsdn_server_port(w->server));
    witnesses_run(state, w);
    dsdn_server_free(w->server);
    assert_int_equal(uv_loop_close(&w->loop), 0);
}

int main(void)
{
    static const struct {
        const char *name;
        CMUnitTestFunction run;
    } layers[] = {{"celestia", celestia}, {"quorum", quorum}, {"emergency", emergency}};
    enum { TEST_CNT = DA_CASE_CNT * (sizeof layers / sizeof *layers) };
    static char names[TEST_CNT][80];
    struct da_case cases[TEST_CNT];
    struct CMUnitTest tests[TEST_CNT];
    for (size_t i = 0; i < TEST_CNT; i++) {
        cases[i] = da_cases[i % DA_CASE_CNT];
        snprintf(names[i], sizeof names[i], "%s: %s", layers[i / DA_CASE_CNT].name, cases[i].name);
        tests[i] = (struct CMUnitTest){.name = names[i], .test_func = layers[i / DA_CASE_CNT].run, .initial_state = &cases[i]};
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
