/* link: --wrap=follower_state --wrap=p2p_state --wrap=dsdn_follow_status --wrap=clock_ticks --wrap=statvfs
 --wrap=post_say
 * --wrap=post_bundle --wrap=discovery_record --wrap=swarm_count --wrap=swarm_add --wrap=reach_status
 --wrap=host_peer_port
 * --wrap=listener_address --wrap=uv_interface_addresses --wrap=uv_free_interface_addresses
   --wrap=offer_genesis */
/* A node from its first start until the log has its registration: by itself, by `dsdn-node init`, or by
 * adoption.  Nothing here connects to the addresses. */
#include "tests/support/chain_util.h"

#include "adapters/p2p/discovery.h"
#include "log/key_file.h"
#include "services/host/p2p/reach.h"
#include "services/host/offer.h"
#include "products/network/node/private.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

#include <sys/statvfs.h>

enum { PORT = 4000, STEP_MS = 250, AGAIN_MS = 5000, SIGNED_MS = 600000 };
#define GIB ((uint64_t)1 << 30)

static struct chain chain;
static struct node_service node;
static struct p2p p2p;
static struct dsdn_error error;

static struct {
    struct path dir, data, genesis;
    struct node_options options;
    uint64_t ticks, free_bytes, first_batch;
    struct peer_record record;
    struct reach_status reach;
    uint32_t peers;
    struct ip_port bound;
    bool is_reading, is_public;
    uint8_t bundle[2048];
    size_t bundle_len;
    unsigned posts;
} t;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(const struct dsdn_state *, p2p_state, (const struct p2p *p))
{
    return (void)p, t.is_reading ? NULL : chain_state(&chain);
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    (void)f;
    *status = (struct dsdn_follow_status){.first = t.first_batch, .next = 13};
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

INSTEAD(int, statvfs, (const char *path, struct statvfs *about))
{
    *about = (struct statvfs){.f_bavail = t.free_bytes / 512, .f_frsize = 512, .f_bsize = 4096};
    return (void)path, 0;
}

static void keep_bundle(struct dsdn_view bundle)
{
    assert_in_range(t.bundle_len = bundle.len, 1, sizeof t.bundle);
    memcpy(t.bundle, bundle.bytes, bundle.len);
    t.posts++;
}

INSTEAD(void, post_say, (struct post *p, struct dsdn_view bundle, bool urgent, uint64_t now_ms))
{
    (void)p, (void)now_ms;
    assert_false(urgent);
    keep_bundle(bundle);
}

INSTEAD(int, post_bundle, (const char *coordinator, struct dsdn_view bundle, ERROR))
{
    keep_bundle(bundle);
    return strstr(coordinator, "down") ? dsdn_fail(why, DSDN_E_IO, "no connection") : DSDN_OK;
}

INSTEAD(const struct peer_record *, discovery_record, (const struct discovery *d))
{
    return (void)d, &t.record;
}

INSTEAD(uint32_t, swarm_count, (const struct swarm *s))
{
    return (void)s, t.peers;
}

INSTEAD(int, swarm_add, (struct swarm *s, const struct swarm_protocol *protocol, void *self, ERROR))
{
    return (void)s, (void)protocol, (void)self, (void)why, DSDN_OK;
}

INSTEAD(const struct reach_status *, reach_status, (const struct reach *r))
{
    return (void)r, &t.reach;
}

INSTEAD(uint16_t, host_peer_port, (const struct host *h))
{
    return (void)h, PORT;
}

INSTEAD(struct ip_port, listener_address, (const struct listener *l))
{
    return (void)l, t.bound;
}

INSTEAD(int, uv_interface_addresses, (uv_interface_address_t **list, int *cnt))
{
    static uv_interface_address_t interfaces[2];
    *list = interfaces;
    *cnt = 2;
    return uv_ip4_addr("127.0.0.1", 0, &interfaces[0].address.address4) || uv_ip4_addr("192.168.7.7", 0, &interfaces[1].address.address4);
}

INSTEAD(void, uv_free_interface_addresses, (uv_interface_address_t *list, int cnt))
{
    (void)list, (void)cnt;
}

INSTEAD(int, offer_genesis,
        (const char *source, const char *hash, struct dsdn_buffer *text, struct dsdn_genesis *genesis, ERROR))
{
    int rc = __real_offer_genesis(source, hash, text, genesis, why);
    if (t.is_public) genesis->event.chain_profile = DSDN_PROFILE_TESTNET;
    return rc;
}

/* ---- the rig ---- */

static void open_network(uint8_t level)
{
    struct dsdn_text text;
    memset(&t, 0, sizeof t);
    memset(&p2p, 0, sizeof p2p);
    chain_open(&chain, &(struct chain_options){.level = level});
    t.dir = scratch_make();
    t.data = sub(&t.dir, "data");
    t.genesis = sub(&t.dir, "genesis");
    assert_int_equal(mkdir(t.data.text, 0700), 0);
    dsdn_text_init(&text, 1 << 20, 2);
    assert_int_equal(dsdn_genesis_write(&chain.log.genesis, &text, NULL), 0);
    spew_private(t.genesis.text, text.bytes);
    dsdn_text_free(&text);
    t.ticks = 1000000;
    t.first_batch = 10;
    t.bound.port = PORT;
    t.free_bytes = 21 * GIB;
    t.options.host.data = t.data.text;
    p2p.reach = (struct reach *)(void *)&t;
}

static int without_stake(void **state)
{
    return (void)state, open_network(LEVEL_0), 0;
}

static int with_stake(void **state)
{
    return (void)state, open_network(1), 0;
}

static void stop(void)
{
    enrol_close(&node.enrol);
    config_free(&node.host.peering.config);
    memset(&node, 0, sizeof node);
}

static int tear_down(void **state)
{
    (void)state;
    stop();
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

static void start(void)
{
    stop();
    node.options = &t.options;
    node.port = PORT;
    node.host.lines = logged_lines();
    node.host.p2p = &p2p;
    node.host.peering.joined = true;
    node.host.follower.genesis = chain.log.genesis;
    memcpy(node.host.peering.config.genesis, chain.log.genesis.hash, 32);
    assert_true(config_set(&node.host.peering.config.network_id, "test"));
    assert_int_equal(enrol_prepare(&node, &error), 0);
    assert_int_equal(adoption_open(&node, &error), 0);
}

static bool has(const char *name)
{
    return access(sub(&t.data, name).text, F_OK) == 0;
}

static void seen_at(const char *first, const char *second)
{
    t.record.address_cnt = second ? 2 : 1;
    assert_true(ip_parse(first, PORT, &t.record.addresses[0]) && (!second || ip_parse(second, PORT, &t.record.addresses[1])));
}

static void step_after(uint64_t ms)
{
    t.ticks += ms;
    enrol_step(&node);
}

static const struct dsdn_row_node *apply_bundle(const uint8_t id[32])
{
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, t.bundle, t.bundle_len, &error), 0);
    chain_apply(&chain);
    gives(OK, chain.log.prepared.outcomes[0]);
    return chain_node_at(&chain, id);
}

static void expect_row(const struct dsdn_row_node *row, const char *address, const char *zone, const char *label, uint32_t capacity_gb)
{
    assert_true(row->address_len == strlen(address) && row->label_len == strlen(label));
    assert_memory_equal(row->address, address, row->address_len);
    assert_memory_equal(row->label, label, row->label_len);
    assert_string_equal((const char *)dsdn_zone_at(chain_state(&chain), row->zone)->name, zone);
    assert_int_equal(row->capacity_gb, capacity_gb);
}

/* Something else that this key signs takes its next nonce. */
static void use_nonce(const struct dsdn_sign_key *key)
{
    chain.keys[CAROL] = *key;
    (void)chain_event(&chain, CAROL, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){key->public_key, 1, 0});
}

/* ---- the first start ---- */

static void the_capacity_is_half_of_the_free_space(void **state)
{
    static const struct {
        uint64_t free_gb, option_gb, quota_gb, capacity_gb;
    } cases[] = {{21, 0, 0, 10}, {1, 0, 0, 1}, {1 << 26, 0, 0, 1 << 24}, {21, 50, 0, 50}, {21, 0, 9, 9}, {21, 0, 11, 10}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        t.free_bytes = cases[i].free_gb * GIB;
        t.options.capacity_gb = cases[i].option_gb;
        t.options.quota_gb = cases[i].quota_gb;
        start();
        assert_int_equal(node.enrol.capacity_gb, cases[i].capacity_gb);
    }
}

/* A command line that has only this option. */
static const char *typed;

static const char *first_typed(const char *options)
{
    return typed && strstr(options, typed) ? typed + strlen("--") : NULL;
}

static void a_lost_key_or_store_is_not_replaced(void **state)
{
    static const char *const signs_of_a_run[] = {"log", "http"};
    (void)state;
    start();
    const struct dsdn_sign_key first = node.key;
    assert_true(has("key") && has("chunks/store.id"));
    start();
    assert_memory_equal(node.key.public_key, first.public_key, 32);
    for (size_t i = 0; i < 2; i++) {
        scratch_remove(&t.data);
        assert_int_equal(mkdir(t.data.text, 0700), 0);
        spew_private(sub(&t.data, signs_of_a_run[i]).text, "");
        start();
        assert_false(has("key") || has("chunks"));
    }
    node.host.peering.is_first = true;
    assert_true(!enrol_prepare(&node, &error) && has("key"));
    node.host.peering.joined = false;
    t.options.label = "label"; /* as a variable sets it */
    t.options.host.first_typed = first_typed;
    assert_int_equal(enrol_prepare(&node, &error), DSDN_OK);
    static const char *const names[] = {"--label", "--datacenter", "--capacity", "--zone"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        typed = names[i];
        assert_int_equal(enrol_prepare(&node, &error), DSDN_E_USAGE);
        assert_true(strstr(error.message, typed) && strstr(error.message, "has no effect without --join"));
    }
}

static void the_address_and_the_zone_follow_from_what_peers_see(void **state)
{
    static const struct {
        const char *seen, *address_option, *zone_option;
        uint16_t port;
        const char *address, *zone;
    } cases[] = {{"198.51.100.7:9", NULL, NULL, PORT, "198.51.100.7:9", "net-198-51"},
                 {"198.51.100.7:9", NULL, "west", 5000, "198.51.100.7:5000", "west"},
                 {"198.51.100.7:9", "node.invalid:1", NULL, PORT, "node.invalid:9", "net-198-51"},
                 {"198.51.100.7:9", "198.51.100.8", NULL, PORT, "198.51.100.7:9", "net-198-51"},
                 {"2001:db8:1::2", NULL, NULL, PORT, "[2001:db8:1::2]:4000", "net-2001-db8"}};
    struct dsdn_registration r;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        t.options.zone = cases[i].zone_option;
        start();
        node.port = cases[i].port;
        assert_true(config_set(&node.host.peering.config.address, cases[i].address_option));
        assert_false(enrol_registration(&node, &r));
        seen_at(cases[i].seen, NULL);
        step_after(STEP_MS);
        assert_true(enrol_registration(&node, &r));
        assert_string_equal(r.address, cases[i].address);
        assert_string_equal(r.zone, cases[i].zone);
    }
}

/* ---- a development network ---- */

static void a_node_registers_itself_where_no_stake_is_needed(void **state)
{
    uint8_t first[sizeof t.bundle];
    (void)state;
    t.options.label = "mine";
    p2p.options.class_ = CLASS_DATACENTER;
    start();
    step_after(0);
    assert_true(!t.posts && !*logged_text && strstr(enrol_advice(&node), "wait until a peer reports"));
    seen_at("198.51.100.7", NULL);
    t.peers = 1;
    step_after(STEP_MS);
    assert_true(logged_has("1 peer, address 198.51.100.7:4000") && logged_has("checkpoint of batch 9; 3 batches after it"));
    assert_true(logged("10 GiB; registering itself") && !has("adoption.code") && strstr(enrol_advice(&node), "registers itself"));
    memcpy(first, t.bundle, sizeof first);
    step_after(AGAIN_MS - 1);
    assert_int_equal(t.posts, 1);
    step_after(1);
    assert_int_equal(t.posts, 2);
    assert_memory_equal(t.bundle, first, sizeof first);

    const struct dsdn_row_node *row = apply_bundle(node.key.public_key);
    expect_row(row, "198.51.100.7:4000", "net-198-51", "mine", 10);
    assert_true(row->node_class == 1 && dsdn_equal32(row->operator, node.key.public_key));
    step_after(AGAIN_MS);
    assert_true(logged("registered at 198.51.100.7:4000"));
    step_after(AGAIN_MS);
    assert_true(t.posts == 2 && !*logged_text);

    t.options.capacity_gb = 11;
    start();
    step_after(0);
    assert_true(logged("--capacity differs"));
    t.options = (struct node_options){.host = t.options.host, .zone = "net-198-5"};
    start();
    step_after(0);
    assert_true(logged("--zone differs"));
    t.options = (struct node_options){.host = t.options.host, .zone = "net-198-51", .capacity_gb = 10};
    start();
    step_after(0);
    assert_false(logged("differs"));
}

static void a_node_of_a_public_network_waits_for_an_operator(void **state)
{
    (void)state;
    start();
    node.host.follower.genesis.event.chain_profile = DSDN_PROFILE_TESTNET;
    seen_at("198.51.100.7", NULL);
    step_after(0);
    assert_true(!t.posts && has("adoption.code"));
}

static void a_rejected_registration_is_repeated_after_ten_minutes(void **state)
{
    (void)state;
    start();
    seen_at("198.51.100.7", NULL);
    step_after(0);
    use_nonce(&node.key);
    step_after(SIGNED_MS - AGAIN_MS);
    assert_true(t.posts == 1 && node.enrol.trouble.on);
    step_after(AGAIN_MS);
    assert_int_equal(t.posts, 2);
    (void)apply_bundle(node.key.public_key);
    step_after(AGAIN_MS);
    assert_false(node.enrol.trouble.on);
}

static void a_move_is_reported_with_the_command(void **state)
{
    (void)state;
    start();
    seen_at("198.51.100.7:9", NULL);
    step_after(0);
    (void)apply_bundle(node.key.public_key);
    seen_at("198.51.100.8", "198.51.100.7");
    step_after(AGAIN_MS);
    assert_false(node.enrol.moved.on);
    seen_at("2001:db8::1", "10.0.0.1"); /* of another family and of another scope */
    step_after(STEP_MS);
    assert_false(node.enrol.moved.on);
    seen_at("198.51.100.8", "198.51.100.9");
    step_after(STEP_MS);
    assert_true(node.enrol.moved.on && strstr(node.enrol.moved.message, "--addr 198.51.100.8:9)"));
    t.reach.relay_cnt = 1;
    step_after(STEP_MS);
    assert_false(node.enrol.moved.on);
    t.reach.relay_cnt = 0;
    assert_true(config_set(&node.host.peering.config.address, "198.51.100.7"));
    step_after(STEP_MS);
    assert_false(node.enrol.moved.on);

    struct dsdn_state *s = chain_state(&chain);
    dsdn_node_edit_indexed(s, dsdn_node_find(s, node.key.public_key))->status = DSDN_NODE_CLOSED;
    dsdn_state_settle(s);
    start();
    step_after(0);
    assert_false(node.enrol.moved.on);
}

/* ---- dsdn-node init ---- */

static struct node_options init_options(void)
{
    return (struct node_options){.host = {.data = t.data.text, .genesis = t.genesis.text}, .zone = "west", .address = "node.invalid:1",
                                 .label = "mine", .capacity_gb = 7, .nonce = 1};
}

static void refuse_init(const struct node_options *o, int code, const char *message)
{
    struct node_registration out;
    assert_int_equal(node_init(o, &out, &error), code);
    if (!strstr(error.message, message)) fail_msg("no \"%s\" in: %s", message, error.message);
    assert_false(has("registration"));
}

static void init_refuses_what_it_cannot_register(void **state)
{
    const struct path missing = sub(&t.dir, "missing");
    struct node_options o[9];
    (void)state;
    for (size_t i = 0; i < 9; i++) o[i] = init_options();
    o[0].host.genesis = o[1].zone = o[2].address = NULL;
    o[3].capacity_gb = 0;
    for (size_t i = 0; i < 4; i++) refuse_init(&o[i], DSDN_E_USAGE, "init needs");
    o[4].post = true;
    refuse_init(&o[4], DSDN_E_USAGE, "--post needs --coordinator");
    o[5].genesis_hash = o[6].operator_id = "0101010101010101010101010101010101010101010101010101010101010101";
    refuse_init(&o[5], DSDN_E_WRONG_GENESIS, "");
    assert_false(has("key"));
    o[6].post = o[7].post = true;
    o[6].host.coordinator = o[7].host.coordinator = "http://down.invalid";
    refuse_init(&o[6], DSDN_E_USAGE, "--post needs --operator-key");
    refuse_init(&o[7], DSDN_E_IO, "no connection");
    o[8].operator_key = missing.text;
    refuse_init(&o[8], DSDN_E_NOT_FOUND, "");
}

static void init_keeps_the_key_and_signs_for_the_operator(void **state)
{
    const struct path key_file = sub(&t.dir, "operator"), draft = sub(&t.dir, "draft");
    struct node_options o = init_options();
    struct node_registration first, second;
    struct dsdn_sign_key operator;
    char id[65];
    (void)state;
    assert_int_equal(dsdn_key_file_make(key_file.text, &operator, NULL), 0);
    dsdn_hex_encode(operator.public_key, 32, id);
    o.operator_id = id;
    o.output = draft.text;
    assert_int_equal(node_init(&o, &first, &error), 0);
    assert_true(!first.is_signed && !strcmp(first.path, draft.text) && !has("registration") && has("chunks/store.id") && has("genesis.json"));

    o = init_options();
    o.operator_key = key_file.text;
    o.post = o.datacenter = true;
    o.host.coordinator = "http://up.invalid";
    assert_int_equal(node_init(&o, &second, &error), 0);
    assert_true(second.is_signed && !second.is_queued && has("registration") && !has(ENROL_QUEUED));
    assert_memory_equal(second.genesis, chain.log.genesis.hash, 32);
    const struct dsdn_row_node *row = apply_bundle(first.node);
    expect_row(row, "node.invalid:1", "west", "mine", 7);
    assert_true(row->node_class == 1 && dsdn_equal32(row->operator, operator.public_key));
}

static void init_does_not_replace_the_genesis_of_a_store(void **state)
{
    static struct chain other;
    const struct node_options o = init_options();
    struct node_registration out;
    struct dsdn_genesis saved;
    struct dsdn_text text;
    (void)state;
    assert_int_equal(node_init(&o, &out, &error), 0);
    chain_open(&other, &(struct chain_options){.parameters = {{"liveness_timeout_ms", 123456789}}});
    dsdn_text_init(&text, 1 << 20, 0);
    assert_int_equal(dsdn_genesis_write(&other.log.genesis, &text, NULL), 0);
    assert_int_equal(unlink(t.genesis.text) | unlink(out.path), 0);
    spew_private(t.genesis.text, text.bytes);
    dsdn_text_free(&text);
    chain_close(&other);
    refuse_init(&o, DSDN_E_WRONG_GENESIS, "another network");
    assert_int_equal(dsdn_genesis_load(&saved, &dsdn_io_system, sub(&t.data, "genesis.json").text, NULL), 0);
    assert_memory_equal(saved.hash, out.genesis, 32);
    dsdn_genesis_free(&saved);
    assert_int_equal(unlink(sub(&t.data, "chunks/store.id").text), 0);
    assert_int_equal(node_init(&o, &out, &error), 0);
}

static void queue_registration(void)
{
    struct node_options o = init_options();
    struct node_registration out;
    spew_private(sub(&t.data, "dsdn.toml").text, "");
    o.post = true;
    assert_int_equal(node_init(&o, &out, &error), 0);
    assert_true(out.is_queued && has(ENROL_QUEUED));
}

static void a_queued_registration_is_repeated_until_it_is_applied(void **state)
{
    (void)state;
    queue_registration();
    start();
    step_after(0);
    step_after(AGAIN_MS - STEP_MS);
    assert_true(t.posts == 1 && strstr(enrol_advice(&node), "is submitting"));
    step_after(STEP_MS);
    assert_true(t.posts == 2 && has(ENROL_QUEUED));
    (void)apply_bundle(node.key.public_key);
    step_after(STEP_MS);
    assert_true(!has(ENROL_QUEUED) && !logged_has("dropped") && logged("registered at node.invalid:1"));
    queue_registration();
    step_after(STEP_MS);
    assert_true(!has(ENROL_QUEUED) && logged("in the registry already") && t.posts == 2);
}

static void a_queued_registration_that_cannot_succeed_is_dropped(void **state)
{
    (void)state;
    queue_registration();
    start();
    use_nonce(&node.key);
    step_after(0);
    assert_true(!has(ENROL_QUEUED) && logged("its nonce was used before") && strstr(enrol_advice(&node), "dsdn node register"));
    spew_private(sub(&t.data, ENROL_QUEUED).text, "");
    seen_at("198.51.100.7", NULL);
    step_after(STEP_MS);
    assert_true(!has(ENROL_QUEUED) && logged("it is empty"));
    assert_int_equal(t.posts, 0); /* the registration from init may name another operator, so it makes none of its own */
}

/* ---- adoption ---- */

static struct adoption_code saved_code(void)
{
    struct adoption_code code;
    char text[WORD_TEXT_CAP] = "";
    struct stat about;
    size_t len;
    uint8_t *bytes = slurp(sub(&t.data, "adoption.code").text, &len);
    memcpy(text, bytes, len);
    free(bytes);
    assert_int_equal(adoption_code_parse(text, &code, &error), 0);
    assert_true(stat(sub(&t.data, "adoption.code").text, &about) == 0 && !(about.st_mode & 077));
    assert_true(node.adoption.adoptee.open && dsdn_equal32(code.node, node.key.public_key));
    assert_memory_equal(code.secret, node.adoption.adoptee.secret, sizeof code.secret);
    return code;
}

static bool keeps_secret_at_a_restart(void)
{
    uint8_t secret[ADOPTION_SECRET_LEN];
    memcpy(secret, node.adoption.adoptee.secret, sizeof secret);
    start();
    step_after(0);
    return memcmp(saved_code().secret, secret, sizeof secret) == 0;
}

static void the_code_has_the_peer_port_and_follows_the_address(void **state)
{
    (void)state;
    start();
    node.port = 5000;
    seen_at("10.0.0.1", NULL);
    step_after(0);
    const struct adoption_code first = saved_code();
    assert_true(first.address_cnt == 1 && !t.posts && logged("dsdn node adopt") && strstr(enrol_advice(&node), "adoption.code"));
    assert_string_equal(first.addresses[0], "10.0.0.1:4000");
    step_after(STEP_MS);
    assert_string_equal(logged_text, "");

    seen_at("198.51.100.7", "2001:db8::1");
    step_after(STEP_MS);
    const struct adoption_code second = saved_code();
    assert_true(second.address_cnt == 3 && logged(node.adoption.code));
    assert_string_equal(second.addresses[1], "[2001:db8::1]:4000");
    assert_string_equal(second.addresses[2], "192.168.7.7:4000");
    assert_memory_equal(second.secret, first.secret, sizeof first.secret);
}

static void a_code_whose_use_is_in_doubt_is_replaced(void **state)
{
    const struct adoptee *a = &node.adoption.adoptee;
    (void)state;
    start();
    seen_at("198.51.100.7", NULL);
    step_after(0);
    assert_true(keeps_secret_at_a_restart() && dsdn_zero32(a->operator));
    assert_int_equal(a->bind(a->self, key_bytes(&chain, BOB), &error), 0);
    assert_true(keeps_secret_at_a_restart() && dsdn_equal32(a->operator, key_bytes(&chain, BOB)));
    assert_int_equal(truncate(sub(&t.data, "adoption.operator").text, 64), 0);
    assert_true(!keeps_secret_at_a_restart() && dsdn_zero32(a->operator) && !has("adoption.operator"));
    assert_int_equal(truncate(sub(&t.data, "adoption.code").text, 20), 0);
    assert_false(keeps_secret_at_a_restart());
    assert_int_equal(unlink(sub(&t.data, "key").text), 0);
    assert_false(keeps_secret_at_a_restart());
}

static void an_adopted_node_signs_the_terms_and_voids_its_code(void **state)
{
    const struct adoptee *a = &node.adoption.adoptee;
    struct adoption_request request = {.nonce = 2}; /* the deposit takes the first */
    struct adoption_body body;
    (void)state;
    t.options.label = "mine";
    start();
    assert_int_equal(a->terms(a->self, &request.terms, &error), DSDN_E_AGAIN);
    seen_at("198.51.100.7", NULL);
    step_after(0);
    assert_int_equal(a->terms(a->self, &request.terms, &error), 0);
    assert_true(request.terms.capacity_gb == 10 && !request.terms.datacenter);
    request.terms.capacity_gb = 8;
    request.terms.datacenter = true;
    memcpy(request.operator, key_bytes(&chain, BOB), 32);
    t.is_reading = true;
    assert_int_equal(a->sign(a->self, &request, &body, &error), DSDN_E_AGAIN);
    t.is_reading = false;
    assert_int_equal(a->sign(a->self, &request, &body, &error), 0);
    assert_int_equal(a->bind(a->self, request.operator, &error), 0);

    chain_set(&chain, "stake_min_datacenter", TOKEN);
    gives(OK, chain_deposit(&chain, BOB, node.key.public_key, DSDN_NODE_ROLE_STORAGE, TOKEN));
    log_bundle(&chain.log, DSDN_BUNDLE_POOL, &chain.keys[BOB], request.nonce, 0);
    log_event_raw(&chain.log, dsdn_event_table.events[dsdn_EVENT_node_registered].type, body.bytes[0], body.bytes + 1, (uint32_t)body.len - 1);
    log_end(&chain.log);
    chain_apply(&chain);
    gives(OK, chain.log.prepared.outcomes[0]);
    expect_row(chain_node_at(&chain, node.key.public_key), "198.51.100.7:4000", "net-198-51", "mine", 8);
    assert_int_equal(chain_node_at(&chain, node.key.public_key)->node_class, 1);
    step_after(STEP_MS);
    assert_true(!a->open && !has("adoption.code") && !has("adoption.operator") && logged("8 GiB; registered at"));

    memset(node.enrol.zone, 'z', 33);
    assert_int_equal(a->terms(a->self, &request.terms, &error), DSDN_E_USAGE);
}

static void a_terminal_gets_three_plain_lines_even_without_an_address(void **state)
{
    char text[1024] = "";
    int ends[2];
    (void)state;
    assert_int_equal(pipe2(ends, O_NONBLOCK), 0);
    t.peers = 2, t.first_batch = 0;
    for (int quiet = 0; quiet < 2; quiet++) {
        start();
        node.host.lines = (struct dsdn_lines){.fd = ends[1], .most = quiet ? DSDN_WARN : DSDN_INFO};
        step_after(0);
        assert_int_equal(read(ends[0], text, sizeof text - 1) < 0, quiet);
    }
    assert_non_null(strstr(
        text, "2 peers, address not known yet\nstate     13 batches verified from the genesis\nnode  "));
    assert_non_null(strstr(text, "zone not known yet, 10 GiB; not registered yet. If its address stays"));
    close(ends[0]), close(ends[1]);
    t.first_batch = 12;
    start();
    node.host.lines.json = false, node.host.lines.journal = true;
    step_after(0);
    assert_true(logged("1 batch after it"));
}

static void a_code_that_cannot_be_saved_is_not_offered(void **state)
{
    const struct path obstacle = sub(&t.data, "adoption.code.new");
    (void)state;
    start();
    node.port = PORT - 1;
    assert_int_equal(adoption_offer(&node, "", NULL), DSDN_E_USAGE);
    assert_int_equal(mkdir(obstacle.text, 0700), 0);
    seen_at("10.0.0.1", NULL);
    step_after(0);
    assert_true(node.enrol.trouble.on && !node.adoption.adoptee.open && logged("not registered yet\""));
    assert_true(strstr(enrol_advice(&node), "correct the problem") && !rmdir(obstacle.text));
    step_after(AGAIN_MS);
    assert_true(!node.enrol.trouble.on && saved_code().address_cnt == 1);
    assert_string_equal(node.enrol.address, "10.0.0.1:3999");
    spew_private(sub(&t.data, "registration").text, "");
    assert_non_null(strstr(enrol_advice(&node), "adoption.code"));
    spew_private(sub(&t.data, "adoption.operator").text,
                 "111111111111111111111111111111111111111111111111111111111111111g\n");
    assert_true(!keeps_secret_at_a_restart() && dsdn_zero32(node.adoption.adoptee.operator));
}

static void terms_have_the_class_and_at_most_64_bytes_of_label_and_address(void **state)
{
    const struct adoptee *a = &node.adoption.adoptee;
    struct adoption_terms terms;
    char label[66] = "";
    (void)state;
    p2p.options.class_ = CLASS_DATACENTER;
    start();
    for (size_t len = 65; len >= 64; len--) {
        (void)snprintf(node.enrol.address, sizeof node.enrol.address, "%0*d", (int)len, 0);
        assert_int_equal(a->terms(a->self, &terms, NULL), len > 64 ? DSDN_E_USAGE : 0);
    }
    assert_true(terms.datacenter && !*terms.label);
    for (size_t len = 64; len <= 65; len++) {
        assert_true(config_set(&node.host.peering.config.label, memset(label, 'a', len)));
        assert_int_equal(a->terms(a->self, &terms, NULL), len > 64 ? DSDN_E_USAGE : 0);
    }
}

static void init_takes_the_genesis_of_a_joined_node(void **state)
{
    struct node_options o = init_options();
    struct node_registration out;
    (void)state;
    o.host.genesis = NULL;
    spew_private(sub(&t.data, "dsdn.toml").text, "");
    refuse_init(&o, DSDN_E_USAGE, "init needs");
    assert_false(rename(t.genesis.text, sub(&t.data, "genesis.json").text) || node_init(&o, &out, &error));
}

static void a_registration_that_cannot_be_written_is_not_submitted(void **state)
{
    (void)state;
    t.options.zone = "a-zone-with-more-than-thirty-two-bytes";
    start();
    seen_at("198.51.100.7", NULL);
    step_after(0);
    assert_true(!t.posts && logged("correct it in dsdn.toml"));
}

static void a_private_ipv6_address_has_not_moved_to_other_kinds(void **state)
{
    (void)state;
    p2p.reach = NULL;
    start();
    seen_at("fd00::1", NULL);
    step_after(0);
    (void)apply_bundle(node.key.public_key);
    seen_at("10.0.0.1", "2001:db8::1");
    t.options.capacity_gb = 9;
    start();
    step_after(0);
    assert_true(!node.enrol.moved.on && logged("--capacity differs"));
}

static void the_code_has_only_private_addresses_that_the_node_listens_on(void **state)
{
    (void)state;
    start();
    seen_at("198.51.100.7", NULL);
    for (int listens = 0; listens <= 1; listens++) {
        assert_true(ip_parse(listens ? "192.168.7.7" : "192.168.7.8", PORT, &t.bound));
        assert_int_equal(adoption_offer(&node, "198.51.100.7:4000", NULL), 0);
        assert_int_equal(saved_code().address_cnt, 1 + listens);
        adoption_withdraw(&node); /* a rollback can undo the registration, so this happens again */
        assert_false(node.adoption.adoptee.open || has("adoption.code"));
    }
}

static void an_adoption_needs_no_label_and_no_datacenter(void **state)
{
    const struct adoptee *a = &node.adoption.adoptee;
    const struct adoption_request request = {
        .nonce = 1, .terms = {.zone = "west", .address = "a.test:1", .capacity_gb = 1}};
    struct adoption_body body;
    struct dsdn_ev_node_registered e;
    (void)state;
    start();
    assert_int_equal(a->sign(a->self, &request, &body, &error), 0);
    assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[dsdn_EVENT_node_registered], body.bytes[0],
                                       body.bytes + 1, (uint32_t)body.len - 1, &e, NULL),
                     0);
    assert_true(!e.node_class && e.label.len == 4); /* the zone is the default label */
}

static void init_uses_the_nonce_and_keeps_the_directory_private(void **state)
{
    struct node_options o = init_options();
    struct node_registration out = {.is_queued = true};
    struct dsdn_bundle bundle;
    struct stat about;
    size_t len;
    (void)state;
    o.nonce = 9, o.host.coordinator = "http://up.invalid";
    assert_false(rmdir(t.data.text) || node_init(&o, &out, &error) || out.is_queued || t.posts);
    assert_false(stat(t.data.text, &about) || about.st_mode & 077);
    uint8_t *bytes = slurp(out.path, &len);
    assert_int_equal(dsdn_bundle_next(bytes, &(const uint8_t *){bytes}, bytes + len, &bundle, NULL), 0);
    assert_true(bundle.nonce == 9 && dsdn_equal32(bundle.author, out.node));
    free(bytes);
}

static void init_needs_an_operator_on_a_public_network(void **state)
{
    const struct node_options o = init_options();
    (void)state;
    t.is_public = true;
    refuse_init(&o, DSDN_E_USAGE, "needs an operator");
    assert_true(has("chunks/store.id"));
}

int main(void)
{
#define TEST(name, set_up) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_capacity_is_half_of_the_free_space, without_stake),
        TEST(a_lost_key_or_store_is_not_replaced, without_stake),
        TEST(the_address_and_the_zone_follow_from_what_peers_see, without_stake),
        TEST(a_node_registers_itself_where_no_stake_is_needed, without_stake),
        TEST(a_node_of_a_public_network_waits_for_an_operator, without_stake),
        TEST(a_rejected_registration_is_repeated_after_ten_minutes, without_stake),
        TEST(a_move_is_reported_with_the_command, without_stake),
        TEST(init_refuses_what_it_cannot_register, without_stake),
        TEST(init_does_not_replace_the_genesis_of_a_store, without_stake),
        TEST(init_keeps_the_key_and_signs_for_the_operator, without_stake),
        TEST(a_queued_registration_is_repeated_until_it_is_applied, without_stake),
        TEST(a_queued_registration_that_cannot_succeed_is_dropped, without_stake),
        TEST(the_code_has_the_peer_port_and_follows_the_address, with_stake),
        TEST(a_code_whose_use_is_in_doubt_is_replaced, with_stake),
        TEST(an_adopted_node_signs_the_terms_and_voids_its_code, with_stake),
        TEST(a_terminal_gets_three_plain_lines_even_without_an_address, with_stake),
        TEST(a_code_that_cannot_be_saved_is_not_offered, with_stake),
        TEST(terms_have_the_class_and_at_most_64_bytes_of_label_and_address, with_stake),
        TEST(init_takes_the_genesis_of_a_joined_node, with_stake),
        TEST(a_registration_that_cannot_be_written_is_not_submitted, without_stake),
        TEST(a_private_ipv6_address_has_not_moved_to_other_kinds, without_stake),
        TEST(the_code_has_only_private_addresses_that_the_node_listens_on, without_stake),
        TEST(an_adoption_needs_no_label_and_no_datacenter, without_stake),
        TEST(init_uses_the_nonce_and_keeps_the_directory_private, without_stake),
        TEST(init_needs_an_operator_on_a_public_network, without_stake),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
