/* link: --wrap=p2p_state */
/* The peers as a route of submissions (services/host/submission.h), and what the gates take from a real state. */
#include "tests/support/follow_util.h"
#include "tests/support/routing_net.h"

#include "adapters/primary.h"
#include "services/host/p2p/p2p.h"
#include "services/host/post.h"
#include "sinks/publish/pool.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

static struct station *coordinator, *user;
static struct coordinators list;
static struct dsdn_view sample;
static int closed_port; /* it refuses connections */
static char url[64], body[512];

static int begin(void **unused)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    (void)unused;
    world_open(3);
    coordinator = world_add(ROLE_COORDINATOR);
    user = world_attach(world_attach(coordinator));
    sample = make_bundle(FUNDED, 1, 200, NULL);
    closed_port = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(closed_port, (struct sockaddr *)&at, len) || getsockname(closed_port, (struct sockaddr *)&at, &len)) return -1;
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", ntohs(at.sin_port));
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    coordinators_close(&list);
    free_bundle(sample);
    world_close();
    return close(closed_port);
}

static struct submission last;

static enum submission_result submit(struct dsdn_view bundle)
{
    assert_int_equal(submission_start(&last, &list, bundle, NULL), 0);
    while (submission_poll(&last) == SUBMISSION_PENDING)
        if (last.call)
            assert_int_equal(coordinators_turn(&list, 1, 1, NULL), 0);
        else
            run(1);
    (void)snprintf(body, sizeof body, "%.*s", (int)last.answer.body.len, last.answer.body.len ? (const char *)last.answer.body.bytes : "");
    submission_end(&last);
    return last.result;
}

static void answers_are_those_of_http(void **unused)
{
    (void)unused;
    assert_int_equal(coordinators_open(&list, NULL, NULL), 0);
    assert_int_equal(submission_start(&last, &list, sample, NULL), DSDN_E_USAGE);
    list.peers = user->routing;
    assert_int_equal(submit(sample), SUBMISSION_ACCEPTED);
    coordinator->code = DSDN_POOL_FEE_TOO_LOW;
    assert_int_equal(submit(sample), SUBMISSION_REFUSED);
    assert_true(last.answer.status == 402 && strstr(body, "\"code\":\"FEE_TOO_LOW\"") && strstr(last.error.message, "FEE_TOO_LOW: be?cause"));
    coordinator->code = DSDN_POOL_AUTHOR_FULL;
    assert_int_equal(submit(sample), SUBMISSION_BUSY);
    coordinator->code = DSDN_POOL_ANSWER_CNT;
    assert_int_equal(submit(sample), SUBMISSION_UNAVAILABLE);
    coordinator->stateless = true;
    assert_int_equal(submit(sample), SUBMISSION_UNAVAILABLE);
    assert_string_equal(last.error.message, "through the peers: a peer has not read the log");
    world.highest_nonce = 1;
    assert_int_equal(submit(sample), SUBMISSION_DUPLICATE);
    assert_int_equal(coordinator->offered, 4);
}

static void the_peers_follow_the_urls(void **unused)
{
    struct dsdn_view second = make_bundle(FUNDED, 2, 200, NULL);
    (void)unused;
    assert_int_equal(coordinators_open(&list, url, NULL), 0);
    list.peers = user->routing;
    assert_true(submit(sample) == SUBMISSION_ACCEPTED && last.tried == 1);
    assert_true(submit(second) == SUBMISSION_ACCEPTED && last.tried == 0);
    assert_true(submit(second) == SUBMISSION_ACCEPTED && last.tried == 1); /* it did not reach the log */
    coordinator->takes = false;
    assert_true(submit(sample) == SUBMISSION_UNAVAILABLE && last.tried == 1 && last.tried_peers);
    free_bundle(second);
}

static void without_a_celestia_node_nothing_is_posted(void **unused)
{
    static struct post p;
    struct dsdn_lines lines;
    struct dsdn_da *primary;
    (void)unused;
    dsdn_lines_init(&lines, false, DSDN_ERROR_LINE);
    need(dsdn_primary_open(&(struct dsdn_primary_options){.url = url, .ns[20] = 1, .from = 1}, &primary, &error));
    need(post_open(&p, &(struct post_options){.peers = user->routing, .da = primary, .read_only = true, .lines = &lines}, &error));
    post_say(&p, sample, true, 1000);
    run(3000);
    post_step(&p, 0, 4000);
    assert_true(p.posted == 1 && !p.forced_ms && !post_blocked(&p, 4000));
    post_say(&p, sample, true, 62000); /* accepted, and left out */
    post_step(&p, 0, 62000);
    assert_true(!p.direct && p.primary.on && post_stuck(&p, 93000));
    post_say(&p, (struct dsdn_view){sample.bytes, sample.len - 1}, true, 94000);
    post_step(&p, 0, 94000);
    assert_false(p.primary.on);
    post_close(&p);
    dsdn_da_close(primary);
}

/* ---- a real state ---- */

static struct dsdn_state *state;

const struct dsdn_state *__wrap_p2p_state(const struct p2p *p);
const struct dsdn_state *__wrap_p2p_state(const struct p2p *p)
{
    (void)p;
    return state;
}

static void the_state_names_signers_and_used_nonces(void **unused)
{
    static struct net net;
    struct beacon_status status;
    struct dsdn_sign_key key;
    (void)unused;
    net_open(&net, true, NULL);
    state = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(net_state(&net, GENESIS));
    struct p2p p = {.swarm = peer_net_add(world.net, "12.0.0.1", NULL)->swarm};
    need(transactions_part.open(&p, &error));
    run(500);
    beacons_status(p.beacons, &status);
    assert_true(beacons_coordinator_count(p.beacons) == 1 && beacons_is_coordinator(p.beacons, dsdn_head(state)->authority));
    assert_true(status.quorum_size > 1);

    author_key(FUNDED, &key);
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_nonce], 1, &error));
    struct dsdn_sys_row_nonce *row = dsdn_sys_nonce_edit(state, dsdn_sys_nonce_insert(state, key.public_key));
    row->highest = 100;
    row->window = 1;
    memcpy(world.head.genesis, dsdn_head(state)->genesis, 32);
    for (uint64_t nonce = 36; nonce <= 101; nonce++) {
        struct dsdn_view bundle = make_bundle(FUNDED, nonce, 200, NULL);
        struct delivery *d = delivery_start(p.routing, bundle);
        assert_int_equal(delivery_result(d)->refusal, nonce == 36 || nonce == 100 ? REFUSAL_NONCE_USED : REFUSAL_NONE);
        delivery_end(d);
        free_bundle(bundle);
    }
    transactions_part.close(&p);
    net_close(&net);
}

static void take_refusal(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)peer;
    if (r->status == SWARM_REFUSED) *(uint8_t *)self = r->body.bytes[0];
}

static enum gate_refusal refusal_without_work(struct p2p *p, struct peer_host *from, uint8_t author)
{
    static const struct swarm_kind kinds[] = {{KIND_SUBMIT, LANE_BULK, 1000, 1000, false}, {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .response = take_refusal};
    struct dsdn_view bundle = make_bundle(author, 1, 200, NULL);
    uint8_t request[SUBMIT_HEAD_LEN + 200] = {SUBMIT_HOPS, [9] = 200}, refusal = REFUSAL_NONE;
    memcpy(request + SUBMIT_HEAD_LEN, bundle.bytes, bundle.len);
    free_bundle(bundle);
    need(swarm_add(from->swarm, &protocol, &refusal, &error));
    assert_true(swarm_request(swarm_find(from->swarm, swarm_options(p->swarm)->key), KIND_SUBMIT, (struct dsdn_view){request, sizeof request}, 1000, 0));
    run(500);
    swarm_remove(from->swarm, &protocol);
    return refusal;
}

/* What passes the gates finds no route here. */
static void the_state_says_who_needs_work(void **unused)
{
    static struct net net;
    struct dsdn_sign_key key;
    struct peer_host *relay = peer_net_add(world.net, "12.0.0.1", NULL), *from = peer_net_add(world.net, "12.1.0.1", NULL);
    struct p2p p = {.swarm = relay->swarm};
    (void)unused;
    net_open(&net, true, NULL);
    state = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(net_state(&net, GENESIS));
    memcpy(world.head.genesis, dsdn_head(state)->genesis, 32);
    need(transactions_part.open(&p, &error));
    assert_non_null(peer_net_link(from, relay));
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_nonce], 1, &error));
    need(dsdn_table_reserve(&state->tables[dsdn_TABLE_account], 1, &error));
    author_key(1, &key);
    (void)dsdn_sys_nonce_insert(state, key.public_key);
    author_key(2, &key);
    (void)dsdn_account_insert(state, key.public_key);
    for (uint8_t level = 0; level < 2; level++) {
        dsdn_sys_head_edit(state, 0)->feature_level = level;
        assert_int_equal(refusal_without_work(&p, from, 1), level ? REFUSAL_WORK_NEEDED : REFUSAL_NO_ROUTE);
        assert_int_equal(refusal_without_work(&p, from, 2), REFUSAL_NO_ROUTE);
        assert_int_equal(refusal_without_work(&p, from, 3), REFUSAL_WORK_NEEDED);
    }
    transactions_part.close(&p);
    net_close(&net);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(answers_are_those_of_http), TEST(the_peers_follow_the_urls),
                                       TEST(without_a_celestia_node_nothing_is_posted), TEST(the_state_names_signers_and_used_nonces),
                                       TEST(the_state_says_who_needs_work)};
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
