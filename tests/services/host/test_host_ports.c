/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_service_credential --wrap=peering_genesis
   --wrap=host_open_p2p --wrap=listener_address --wrap=listener_covers --wrap=listener_reached_at
   --wrap=page_server --wrap=dsdn_server_port --wrap=dht_announce --wrap=identity_key
   --wrap=dsdn_carry_new --wrap=dsdn_carry_fd --wrap=peering_resolve --wrap=listener_handle_http
   --wrap=dsdn_server_adopt --wrap=loop_watch --wrap=dsdn_carry_listen --wrap=dsdn_carry_serve */
/* How a daemon joins the peer network, and what shares its port.  Nothing here opens a socket. */
#include "tests/services/stubs.h"

#include "adapters/p2p/dht.h"
#include "log/key_file.h"
#include "net/link/covers.h"
#include "net/service.h"
#include "services/host/host.h"

static struct host h;
static struct p2p p2p;
static struct dsdn_error error;
static struct {
    struct path dir;
    struct host_options options;
    struct dsdn_sign_key key;
    struct ip_port bound;
    struct dsdn_server_options server;
    struct dsdn_carry_options carrier;
    void (*take)(void *self, int fd, const struct ip_port *from);
    const char *genesis;
    bool credential, elsewhere;
} t;

STUB(bool, dsdn_service_credential, (const char *path), t.credential)
STEP(peering_resolve, struct peering *g, const struct peering_options *o, enum peering_program program,
     const char *dir)
STUB(int, peering_genesis, (struct peering * g, const char *file, const struct peering_fetch *fetch, ERROR),
     t.genesis = file, call_fails("genesis", why))
STUB(int, host_open_p2p, (struct host * host, const struct p2p_options *o, ERROR), t.key = *o->key,
     call_fails("p2p", why))
STUB(struct ip_port, listener_address, (const struct listener *l), t.bound)
STUB(bool, listener_covers, (const struct listener *l, const char *address, struct ip_port *at), at->port = 7,
     !strcmp(address, "shared"))
STUB(bool, listener_reached_at, (int fd, const struct ip_port *at), at->port == 7 && !t.elsewhere)
STUB_VOID(listener_handle_http,
          (struct listener * l, const struct ip_port *at, void (*take)(void *, int, const struct ip_port *),
           void *self),
          t.take = take)
STUB(int, page_server,
     (const char *option, const char *address, struct dsdn_server_options *o, struct dsdn_server **server,
      ERROR),
     t.server = *o, call_fails("server", why))
STEP_VOID(dsdn_server_adopt, struct dsdn_server *server, int fd, const struct sockaddr *from, socklen_t len)
STUB(uint16_t, dsdn_server_port, (const struct dsdn_server *server), 80)
STUB(bool, dht_announce, (struct dht * d, const char *name, const struct ip_port *at),
     called("%s .%d:%d", name, at->ip[15], at->port), true)
STUB(const struct dsdn_sign_key *, identity_key, (const struct identity *identity), &t.key)
STUB(int, dsdn_carry_new, (const struct dsdn_carry_options *o, struct dsdn_carry **carrier, ERROR),
     t.carrier = *o, DSDN_OK)
STUB(int, dsdn_carry_fd, (const struct dsdn_carry *carrier), -1)
STEP(loop_watch, struct loop *loop, int fd)
STEP(dsdn_carry_listen, struct dsdn_carry *carrier, const char *address, uint16_t *port)
STEP(dsdn_carry_serve, struct dsdn_carry *carrier, struct listener *listener)

static int set_up(void **unused)
{
    static const struct service service = {.name = "daemon", .bulk = true};
    reset_stubs();
    memset(&t, 0, sizeof t);
    memset(&h, 0, sizeof h);
    t.dir = scratch_make();
    t.options.data = t.dir.text;
    h.options = &t.options, h.service = &service, h.lines = *noted_lines(), h.p2p = &p2p;
    p2p = (struct p2p){.listener = (void *)&t, .identity = (void *)&t, .dialer = (void *)&h};
    return 0;
}

static int tear_down(void **unused)
{
    scratch_remove(&t.dir);
    return 0;
}

/* A command line that has only this option. */
static const char *typed;

static const char *first_typed(const char *options)
{
    return typed && strstr(options, typed) ? typed + strlen("--") : NULL;
}

static void peer_options_without_peers_are_refused(void **unused)
{
    static const char *const names[] = {"--address", "--history", "--serve-mbit", "--strangers", "--relay-mbit", "--mdns", "--port-mapping"};
    struct dsdn_error why = DSDN_ERROR_INIT;
    t.options.first_typed = first_typed;
    t.options.peering.mdns = "on"; /* as a variable sets it */
    assert_int_equal(host_find_network(&h, PEERING_VALIDATOR, NULL), 0);
    for (size_t i = 0; i < COUNT(names); i++) {
        typed = names[i];
        assert_int_equal(host_find_network(&h, PEERING_VALIDATOR, &why), DSDN_E_USAGE);
        assert_has(why.message, "%s has no effect", typed);
    }
    forget_lines();
    h.peering.joined = true;
    assert_false(host_find_network(&h, PEERING_NODE, NULL) || *said);
}

static void the_credential_none_is_no_genesis(void **unused)
{
    static const char *const texts[] = {"non", "none\n", "nond", "nonf", "a genesis", "none"};
    static struct path file;
    file = sub(&t.dir, "genesis");
    t.options.genesis = file.text;
    for (size_t i = 0; i < 2 * COUNT(texts); i++) {
        bool missing = i == 2 * COUNT(texts) - 1;
        spew(file.text, (const uint8_t *)texts[i / 2], strlen(texts[i / 2]));
        t.credential = i % 2;
        h.peering.joined = false;
        assert_int_equal(host_find_network(&h, PEERING_NODE, NULL), missing ? DSDN_E_USAGE : 0);
        h.peering.joined = true;
        assert_int_equal(host_find_network(&h, PEERING_NODE, NULL), 0);
        assert_ptr_equal(t.genesis, missing ? NULL : file.text);
    }
    h.peering.genesis_file = "fetched";
    assert_string_equal(host_genesis(&h), "fetched");
}

static void those_who_sign_batches_need_a_celestia_node(void **unused)
{
    h.peering.joined = true;
    for (enum peering_program p = PEERING_CLIENT; p <= PEERING_BOOTSTRAP; p++)
        assert_int_equal(host_find_network(&h, p, NULL),
                         p == PEERING_VALIDATOR || p == PEERING_COORDINATOR ? DSDN_E_USAGE : 0);
    t.options.da = "url";
    h.peering.is_unverified = true;
    h.peering.config = (struct config){.network_id = t.dir.text, .genesis = {3}};
    fail_named("genesis", DSDN_E_IO);
    assert_true(host_find_network(&h, PEERING_VALIDATOR, NULL) == DSDN_E_IO && !*said);
    assert_int_equal(host_find_network(&h, PEERING_VALIDATOR, NULL), 0);
    assert_has(said, "published one: 0300");
}

static void the_peer_key_is_made_once(void **unused)
{
    struct dsdn_sign_key saved = {.public_key = {1}};
    struct path file = sub(&t.dir, "peer.key");
    h.peering.joined = true;
    p2p.listener = NULL;
    assert_true(!host_join(&h, &saved, NULL) && t.key.public_key[0] == 1 && access(file.text, F_OK));
    assert_false(host_join(&h, NULL, NULL) || dsdn_key_file_load(file.text, &saved, NULL) ||
                 host_join(&h, NULL, NULL));
    assert_memory_equal(t.key.public_key, saved.public_key, 32);
    assert_false(*h.shared_listen || host_peer_port(&h));
    assert_true(!chmod(file.text, 0644) && host_join(&h, NULL, NULL));
}

static void http_is_on_loopback_by_default(void **unused)
{
    static char cases[][3][16] = {{"0.0.0.0", "*:7", "127.0.0.1:7"},
                                  {"127.0.0.2", "127.0.0.2:7", "127.0.0.2:7"},
                                  {"10.0.0.1", "10.0.0.1:7", "127.0.0.1:7"}};
    const struct dsdn_sign_key key = t.key;
    h.peering.joined = true;
    for (size_t i = 0; i < COUNT(cases); i++) {
        h.peering.config.host = i ? cases[i][0] : NULL;
        assert_true(ip_parse(cases[i][0], 7, &t.bound) && !host_join(&h, &key, NULL));
        assert_string_equal(h.shared_listen, cases[i][1]);
        assert_string_equal(h.shared_http, cases[i][2]);
    }
}

static void a_shared_port_passes_on_only_connections_to_the_http_address(void **unused)
{
    assert_false(host_listen(&h, "--http", "own", NULL, false, NULL) || t.server.adopts_at || t.take);
    assert_int_equal(host_listen(&h, "--http", "shared", NULL, true, NULL), 0);
    assert_true(t.server.adopts_at == h.http_at.ip && t.server.proxy && t.server.bulk);
    for (int i = 0; i < 3; i++) {
        int fd = open("/dev/null", O_RDONLY);
        h.server = i ? (void *)&t : NULL;
        t.elsewhere = i == 1;
        t.take(&h, fd, &t.bound);
        assert_calls(i == 2 ? "dsdn_server_adopt" : "");
        assert_int_equal(close(fd), i == 2 ? 0 : -1);
    }
    assert_true(!host_listen_again(&h, "--http", "shared", NULL, true, NULL) && t.server.proxy &&
                !t.server.adopts_at);
}

static void https_needs_both_files_and_its_own_port(void **unused)
{
    t.options.tls_cert = "cert.pem", t.options.admin_from = "10.0.0.0/8";
    assert_int_equal(host_listen(&h, "--http", "own", NULL, false, NULL), DSDN_E_USAGE);
    t.options.tls_key = "key.pem";
    assert_int_equal(host_listen(&h, "--http", "shared", NULL, false, &error), DSDN_E_USAGE);
    p2p.listener = NULL;
    assert_int_equal(host_listen(&h, "--http", "shared", NULL, false, NULL), 0);
    assert_true(t.server.tls_cert == t.options.tls_cert && t.server.tls_key == t.options.tls_key &&
                t.server.admin_from == t.options.admin_from);
    t.server.renewed(&h, NULL);
    assert_has(said, "new certificate from cert.pem");
    t.server.renewed(&h, &error);
    assert_has(said, "use --http to choose another port; the previous certificate stays");
}

static void a_server_with_a_host_name_is_not_announced(void **unused)
{
    host_offer(&h, "early", "*:0");
    p2p.dht = (void *)&t;
    host_offer(&h, "any", "*:0");
    host_offer(&h, "named", "localhost:0");
    host_offer(&h, "one", "10.0.0.5:0");
    assert_calls("any .0:80 one .5:80");
}

static void rpc_has_the_identity_of_the_peer_port(void **unused)
{
    const struct dsdn_carry_options none = {.identity = NULL};
    const struct dsdn_sign_key other = {.public_key = {1}};
    struct dsdn_carry *carrier = NULL;
    uint16_t port = 0;
    assert_int_equal(host_listen_rpc(&h, &other, "own", none, &carrier, &port, NULL), DSDN_E_USAGE);
    assert_false(host_listen_rpc(&h, &t.key, "shared", none, &carrier, &port, NULL));
    assert_calls("loop_watch dsdn_carry_serve");
    assert_true(port == 7 && t.carrier.identity == p2p.identity && t.carrier.dialer == p2p.dialer);
    assert_false(host_listen_rpc(&h, &t.key, "shared", none, &carrier, NULL, NULL));
    h.p2p = NULL, h.identity = (void *)&h, *calls = 0;
    assert_false(host_listen_rpc(&h, &t.key, "shared", none, &carrier, NULL, NULL));
    assert_calls("loop_watch dsdn_carry_listen");
    assert_ptr_equal(t.carrier.identity, &h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(peer_options_without_peers_are_refused),
        TEST(the_credential_none_is_no_genesis),
        TEST(those_who_sign_batches_need_a_celestia_node),
        TEST(the_peer_key_is_made_once),
        TEST(http_is_on_loopback_by_default),
        TEST(a_shared_port_passes_on_only_connections_to_the_http_address),
        TEST(https_needs_both_files_and_its_own_port),
        TEST(a_server_with_a_host_name_is_not_announced),
        TEST(rpc_has_the_identity_of_the_peer_port),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
