/* link: --wrap=clock_ticks --wrap=clock_time --wrap=host_find_network --wrap=host_open_log
   --wrap=host_open_jobs --wrap=host_listen --wrap=host_figures --wrap=node_transfer_open --wrap=swarm_add
   --wrap=dsdn_chunks_open --wrap=dsdn_chunks_usage --wrap=dsdn_server_new --wrap=dsdn_server_port
   --wrap=post_ask --wrap=dsdn_node_trouble --wrap=host_join --wrap=host_run --wrap=host_save_network
   --wrap=host_announce --wrap=node_transfer_close --wrap=swarm_remove --wrap=dsdn_server_free
   --wrap=dsdn_node_retry --wrap=dsdn_node_collect --wrap=upkeep_all --wrap=dsdn_answer_text
   --wrap=host_peer_port */
/* How a node or a bootstrap node starts, and how its commands reach it.  Nothing here opens a socket. */
#include "tests/services/stubs.h"

#include "log/key_file.h"
#include "products/network/node/private.h"

static struct dsdn_error error;
static struct p2p p2p;
static struct {
    struct path dir;
    struct node_options options;
    struct dsdn_sign_key key;
    const struct dsdn_route *routes;
    const char *route; /* requested while the node runs */
    uint64_t stored_cnt;
    bool joined;
    char announced[256];
} t;

STUB(int, host_find_network, (struct host * h, enum peering_program program, ERROR),
     called(program == PEERING_NODE ? "node" : "bootstrap"),
     h->peering.config = (struct config){.network_id = t.dir.text, .genesis = {h->options->genesis != NULL}},
     call_fails("find", why))
STUB(int, host_open_log, (struct host * h, struct dsdn_shelf *shelf, ERROR),
     called("%s %s", h->options->da, strrchr(h->options->genesis, '/')), DSDN_OK)
STUB(int, host_open_jobs, (struct host * h, uint32_t threads, ERROR), DSDN_OK)
STUB(int, host_listen,
     (struct host * h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
      ERROR),
     assert_false(proxy), called("http %s", address), t.routes = routes, call_fails("listen", why))
STEP(host_save_network, struct host *h)
STUB(uint16_t, host_peer_port, (const struct host *h), 7)
STUB(uint32_t, host_figures, (const struct host *h, struct figure out[HOST_FIGURES]), 0)
STUB(int, node_transfer_open, (struct node_service * p, ERROR), called("chunks %s", p->options->listen),
     p->port = 6, p->host.follower.genesis.hash[0] = 0xab, call_fails("transfer", why))
STUB_VOID(node_transfer_close, (struct node_service * p), (void)p)
STUB(int, swarm_add, (struct swarm * s, const struct swarm_protocol *protocol, void *self, ERROR), DSDN_OK)
STEP_VOID(swarm_remove, struct swarm *s, const struct swarm_protocol *protocol)
STUB(int, dsdn_chunks_open,
     (const char *dir, const struct dsdn_chunks_options *o, struct dsdn_chunks **store,
      struct dsdn_chunks_report *report, ERROR),
     *report = (struct dsdn_chunks_report){.index_rebuilt = true}, call_fails("store", why))
STUB(int, dsdn_chunks_usage, (struct dsdn_chunks * store, struct dsdn_chunks_usage *usage, ERROR),
     usage->stored_cnt = t.stored_cnt, DSDN_OK)
STUB(int, dsdn_server_new, (const struct dsdn_server_options *o, struct dsdn_server **server, ERROR),
     called("local %s", o->host), *server = (void *)&t, DSDN_OK)
STUB(uint16_t, dsdn_server_port, (const struct dsdn_server *server), server ? 81 : 80)
STUB_VOID(dsdn_server_free, (struct dsdn_server * server), (void)server)
STUB(int, post_ask, (const char *url, char **text, ERROR), called("%s", url), DSDN_OK)
STEP_VOID(dsdn_node_retry, struct dsdn_node *n)
STEP_VOID(dsdn_node_collect, struct dsdn_node *n)
STEP_VOID(upkeep_all, struct node_service *p)
STUB(bool, dsdn_node_trouble, (const struct dsdn_node *n, uint32_t *at, struct dsdn_node_trouble *out),
     *out = (struct dsdn_node_trouble){t.key.public_key, NULL, 3, *at ? ticks_ms + 4 : 1, DSDN_E_IO,
                                       "reading /srv/chunk"},
     ++*at <= 2)
STUB_VOID(dsdn_answer_text,
          (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text),
          called("%u %s", status, text->bytes), dsdn_text_free(text))

INSTEAD(void, host_announce, (struct host * h, const char *members, ...))
{
    va_list args;
    va_start(args, members);
    (void)vsnprintf(t.announced, sizeof t.announced, members, args);
    va_end(args);
    called(h->has_state ? "ready" : "announced");
}

INSTEAD(int, host_join, (struct host * h, const struct dsdn_sign_key *key, ERROR))
{
    h->p2p = t.joined || !key ? &p2p : NULL;
    strcpy(h->shared_listen, "*:7");
    strcpy(h->shared_http, "127.0.0.1:7");
    if (h->options->peering.listen) called("peers %s", h->options->peering.listen);
    return call_fails("join", why);
}

INSTEAD(int, host_run, (const struct service *service, struct host *h, const struct host_options *o, ERROR))
{
    h->options = o, h->lines = *noted_lines();
    int rc = service->open(h, why);
    for (const struct dsdn_route *r = t.routes; t.route && r->method; r++) {
        if (strcmp(r->path, t.route) != 0) continue;
        called(r->admin ? "admin" : "public");
        r->answer(h, NULL);
    }
    if (service->close) service->close(h);
    return rc;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.dir = scratch_make();
    t.options = (struct node_options){.host = {.data = t.dir.text, .da = "avail:url?namespace=1"}};
    p2p.options.key = &t.key, p2p.swarm = (void *)&t;
    return dsdn_key_file_make(sub(&t.dir, "key").text, &t.key, NULL);
}

static int tear_down(void **unused)
{
    scratch_remove(&t.dir);
    return 0;
}

static int start(void)
{
    *calls = 0;
    forget_lines();
    return node_run(&t.options, &error);
}

static void a_joined_node_shares_the_peer_port(void **unused)
{
    t.options.mode = "storage-compute", t.options.host.genesis = "http://c.test/genesis";
    assert_int_equal(start(), 0);
    assert_calls("node url /genesis.json chunks 127.0.0.1:45840 http 127.0.0.1:45841 announced");
    assert_lacks(said, "index was rebuilt");
    t.joined = true, t.stored_cnt = 1;
    assert_int_equal(start(), 0);
    assert_calls("node url /genesis.json chunks *:7 http 127.0.0.1:7 announced swarm_remove");
    assert_has(said, "index was rebuilt");
}

static void a_missing_store_or_key_comes_with_advice(void **unused)
{
    static char url[601];
    fail_named("store", DSDN_E_NOT_FOUND);
    assert_int_equal(start(), DSDN_E_NOT_FOUND);
    assert_has(error.message, "which keeps the key");
    assert_true(!unlink(sub(&t.dir, "key").text) && start() == DSDN_E_NOT_FOUND);
    assert_has(error.message, "there is no node in");
    t.options.host.da = memset(url, 'a', 600);
    assert_int_equal(start(), DSDN_E_USAGE);
}

static void commands_find_the_http_server(void **unused)
{
    static const struct {
        const char *address, *certificate, *url;
    } cases[] = {{"localhost:0", NULL, "http://localhost:80/a"},
                 {"node.test:0", "cert.pem", "http://127.0.0.1:81/a"},
                 {"[::1]:0", NULL, "http://[::1]:80/a"},
                 {"::1:0", NULL, "http://[::1]:80/a"},
                 {"*:0", NULL, "http://127.0.0.1:80/a"}};
    char *response;
    assert_int_equal(node_request(&t.options, "/a", &response, &error), DSDN_E_NOT_FOUND);
    assert_has(error.message, "no node has run");
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.options.http = cases[i].address, t.options.host.tls_cert = cases[i].certificate;
        assert_int_equal(start(), 0);
        assert_int_equal(count_in(calls, "local 127.0.0.1"), cases[i].certificate != NULL);
        *calls = 0;
        assert_int_equal(node_request(&t.options, "/a", &response, NULL), 0);
        assert_calls(cases[i].url);
    }
}

static void routes_with_an_effect_are_administrative(void **unused)
{
    static const char *const cases[][2] = {{"/scrub", "admin upkeep_all 200 {'node'"},
                                           {"/collect", "admin dsdn_node_collect 200 {'node'"},
                                           {"/errors/retry", "admin dsdn_node_retry 200 [{"},
                                           {"/errors", "public 200 [{"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.route = cases[i][0];
        assert_int_equal(start(), 0);
        assert_has(calls, "%s", cases[i][1]);
    }
    assert_has(
        calls,
        "'next_try_ms':0},{'chunk':'%s','code':'IO','message':'reading chunk','tries':3,'next_try_ms':4}]",
        hex_of(t.key.public_key));
}

static void a_bootstrap_node_needs_one_source_for_its_network(void **unused)
{
    const char **sources[] = {&t.options.host.genesis, &t.options.host.peering.join,
                              &t.options.host.peering.network};
    t.options.mode = "bootstrap", t.options.host.peering.listen = "*:7";
    for (size_t i = 0; i < COUNT(sources); i++) {
        *sources[i] = "given";
        assert_int_equal(start(), 0);
        assert_calls("bootstrap peers *:7 http 127.0.0.1:7 host_save_network ready");
        assert_int_equal(count_in(said, "peers of any network"), i != 0);
        assert_has(t.announced, "'bootstrap':'%s','port':7,'http':80", hex_of(t.key.public_key));
        *sources[i] = NULL;
    }
    spew_private(sub(&t.dir, "dsdn.toml").text, "bootstrap.role = 'bootstrap'\n");
    t.options.mode = NULL, t.options.http = "own:1";
    for (unsigned call = 1; call <= 4; call++) {
        fail_call(call, DSDN_E_IO);
        assert_int_equal(start(), DSDN_E_IO);
    }
    assert_calls("bootstrap peers *:7 http own:1 host_save_network");
}

static void a_node_announces_itself_only_after_every_step_has_succeeded(void **unused)
{
    t.options.host.tls_cert = "cert.pem";
    for (unsigned call = 1; call <= 5; call++) {
        fail_call(call, DSDN_E_IO);
        assert_true(start() == DSDN_E_IO && !*t.announced);
        assert_lacks(error.message, "dsdn-node init");
    }
    t.route = "/status";
    assert_int_equal(start(), 0);
    assert_has(t.announced, "'node':'%s','port':6,'http':80", hex_of(t.key.public_key));
    assert_has(calls, "public 200 {'node':'%s','genesis':'ab00", hex_of(t.key.public_key));
    assert_has(calls, "'ready':");
    assert_has(calls, "'not_bidding':null}\n");
}

static void a_path_is_never_truncated(void **unused)
{
    static char data[4094];
    char path[4096];
    t.options.host.data = memset(data, 'a', sizeof data - 1);
    assert_int_equal(node_path(&t.options, "b", path, NULL), 0);
    assert_int_equal(node_path(&t.options, "bc", path, NULL), DSDN_E_USAGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_joined_node_shares_the_peer_port),
        TEST(a_missing_store_or_key_comes_with_advice),
        TEST(commands_find_the_http_server),
        TEST(routes_with_an_effect_are_administrative),
        TEST(a_bootstrap_node_needs_one_source_for_its_network),
        TEST(a_node_announces_itself_only_after_every_step_has_succeeded),
        TEST(a_path_is_never_truncated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
