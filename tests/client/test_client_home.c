/* link: --wrap=peering_resolve --wrap=peering_genesis --wrap=p2p_open --wrap=p2p_turn --wrap=p2p_close
 --wrap=dsdn_follow_want --wrap=dsdn_follow_engine --wrap=dsdn_index_references --wrap=clock_ticks
 --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
 --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
 --wrap=submission_end
 --wrap=dsdn_carry_new --wrap=dsdn_carry_wait --wrap=dsdn_client_new --wrap=dsdn_client_due
 --wrap=peering_trust --wrap=peering_save */
/* What a client takes from its home and records about a call: peers, settings, the trail and the blocklist.
 */
#include "tests/support/client_rig.h"

#include "products/storage/client/files/files.h"
#include "products/storage/client/files/manifest.h"
#include "client/trail.h"

static int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    rig_become(BOB);
    return 0;
}

static int reopen(void)
{
    dsdn_close(rig.client);
    return dsdn_open(&rig.options, &rig.client, no_error());
}

/* ---- the peer network ---- */

static struct p2p peers;
static struct peering_fetch genesis_fetch;
static unsigned peer_turns;
static bool peers_are_busy;
static uint64_t wanted_height;

INSTEAD(int, peering_resolve,
        (struct peering * g, const struct peering_options *o, enum peering_program role, const char *dir,
         ERROR))
{
    (void)dir, (void)why;
    assert_int_equal(role, PEERING_CLIENT);
    g->joined = o->join != NULL;
    return DSDN_OK;
}

INSTEAD(int, peering_genesis,
        (struct peering * g, const char *file, const struct peering_fetch *fetch, ERROR))
{
    (void)g, (void)file, (void)why;
    genesis_fetch = *fetch;
    return DSDN_OK;
}

INSTEAD(int, p2p_open, (const struct p2p_options *o, const struct dsdn_lines *lines, struct p2p **p, ERROR))
{
    static const char *const logged[] = {"junk", "{\"level\":\"warn\"}",
                                         "{\"level\":\"info\",\"message\":\"a\"}",
                                         "{\"level\":\"warn\",\"message\":\"b\"}"};
    (void)why;
    assert_true(!o->key && lines->fd < 0);
    for (size_t i = 0; i < sizeof logged / sizeof *logged; i++)
        lines->also(lines->self, logged[i], strlen(logged[i]));
    peers.routing = (struct routing *)&peers;
    *p = &peers;
    return DSDN_OK;
}

INSTEAD(bool, p2p_turn, (struct p2p * p, uint32_t wait_ms))
{
    peer_turns += p == &peers;
    rig.ticks += wait_ms;
    return peers_are_busy;
}

INSTEAD(void, p2p_close, (struct p2p * p))
{
    (void)p;
}

INSTEAD(uint64_t, dsdn_follow_want, (const struct dsdn_follow *f))
{
    (void)f;
    return wanted_height;
}

static void a_client_that_has_joined_needs_no_servers(void **unused)
{
    static const uint32_t timeouts[][2] = {{19, 19000}, {21, 20000}, {0, 20000}};
    (void)unused;
    rig.options.da = NULL;
    rig.options.public_da = "http://public.invalid";
    succeeds(reopen());
    assert_string_equal(rig.client->da.whom, "the DA node");
    rig.options.coordinator = rig.options.public_da = NULL;
    rig.options.join = "network";
    rig.options.full = true;
    for (size_t i = 0; i < sizeof timeouts / sizeof *timeouts; i++) {
        rig.options.timeout_s = timeouts[i][0];
        *rig.notices = 0;
        succeeds(reopen());
        succeeds(dsdn_poll(rig.client, 0, no_error()));
        assert_true(genesis_fetch.timeout_ms == timeouts[i][1] && genesis_fetch.cancelled &&
                    peer_turns == 1 + i);
    }
    assert_string_equal(rig.notices, "peers: b\n");
    assert_string_equal(rig.client->da.whom, "the peer network");
    assert_true(rig.follower->options.p2p == &peers && rig.client->coordinators.peers == peers.routing);

    rig_pass(1);
    rig.follower->why.code = DSDN_E_AGAIN;
    for (unsigned i = 0; i < 3; i++) { /* only a reader stops waiting, five seconds after the last progress */
        rig.ticks += 5000;
        rig.client->use = i == 2 ? AGENT_WRITES : AGENT_READS;
        assert_int_equal(rig.follower->options.catching_up(rig.client), i == 1);
        assert_int_equal(peer_turns, 4 + i);
    }
    rig.client->use = AGENT_READS;
    for (unsigned i = 0; i < 4; i++) { /* each of these is progress */
        rig.ticks += 5000;
        if (i < 2) wanted_height = !i;
        if (i == 2) rig_pass(1);
        if (i == 3) rig.follower->options.switching(rig.client, "switched");
        assert_false(rig.follower->options.catching_up(rig.client));
    }
    assert_has(rig.notices, "switched");
    rig.cancels_at = rig.ticks;
    assert_true(!rig.follower->options.catching_up(rig.client) && *rig.follower->options.stopped);
}

/* ---- files of the home ---- */

static bool refuse_entry(void *self, const struct file_entry *e)
{
    (void)self;
    fail_msg("%s is no entry", e->name);
    return false;
}

static void unreadable_or_damaged_files_are_not_believed(void **unused)
{
    char home[AGENT_PATH_LEN] = "", path[AGENT_PATH_LEN], text[256], *value;
    (void)unused;
    memset(home, 'a', AGENT_PATH_LEN - 3);
    succeeds(client_path(home, "b", path, no_error()));
    fails(USAGE, "too long", client_path(home, "bc", path, no_error()));
    fails(IO, "", client_setting(key_file_of(BOB), "A", &value, no_error()));
    fails(IO, "opening", client_files_each(key_file_of(BOB), refuse_entry, NULL, no_error()));
    (void)snprintf(text, sizeof text, "short\n%063dx 5 a\n%064d 5:%063dx b\n", 0, 0, 0);
    spew_private(sub(&rig.home, "files").text, text);
    succeeds(client_files_each(rig.home.text, refuse_entry, NULL, no_error()));
    spew_private(sub(&rig.home, "network").text, "B=1");
    assert_true(!client_setting(rig.home.text, "A", &value, NULL) && !value);
    spew_private(sub(&rig.home, "key.new").text, "");
    assert_false(client_key_is_unused(rig.home.text, key_file_of(BOB), text));
    assert_int_equal(mkdir(sub(&rig.home, "lock").text, 0700), 0);
    fails(IO, "opening", agent_begin(rig.client, AGENT_WRITES, no_error()));
}

/* ---- the trail ---- */

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return chain.log.engine;
}

INSTEAD(int, dsdn_index_references,
        (struct dsdn_index * index, uint64_t sequence, struct dsdn_da_reference *places, size_t cap,
         size_t *cnt, ERROR))
{
    (void)index, (void)cap, (void)why;
    places->height = 77;
    *cnt = sequence == 0;
    return DSDN_OK;
}

static void the_trail_has_the_calls_own_transactions_and_the_root(void **unused)
{
    static struct trail trail;
    struct dsdn_roots roots;
    (void)unused;
    rig.client->trail = &trail;
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    client_trail_finish(&trail, NULL, true);
    client_trail_finish(&trail, rig.client, true);
    assert_false(trail.has_log);
    succeeds(dsdn_transfer_tokens(rig.client, rig_key(CAROL), 1, NULL, no_error()));
    client_trail_add_batch(&trail, &chain.log.prepared, rig_key(CAROL));
    rig_transfer(BOB, rig_key(CAROL), 1);
    rig.unsettled = 1;
    client_trail_finish(&trail, rig.client, true);
    const struct trail_batch *b = &trail.transactions[0].batch;
    assert_true(trail.transaction_cnt == 1 && b->finality == TRAIL_SETTLED && b->is_placed &&
                b->place.height == 77);
    assert_true(trail.head.sequence == 1 && trail.head.finality == TRAIL_PROVISIONAL &&
                !trail.head.is_placed);
    succeeds(dsdn_engine_root(chain.log.engine, 1, &roots, no_error()));
    assert_true(trail.has_root && dsdn_equal32(trail.root, roots.state));
    assert_memory_equal(trail.head.hash, chain.log.prepared.batch.hash, 32);
    assert_memory_equal(trail.genesis, chain.log.genesis.hash, 32);
    assert_int_equal(trail.head.time_ms, chain.time_ms);
    assert_string_equal(strrchr(trail.dir, '/'), "/follow");
    dsdn_sys_head_edit(rig_state(), 0)->origin_height = 66;
    rig.unsettled = 2;
    client_trail_finish(&trail, rig.client, false);
    assert_true(b->finality == TRAIL_PROVISIONAL && !trail.has_root);
    assert_int_equal(trail.head.origin_height, 66);
}

/* ---- the blocklist ---- */

static void a_manifest_that_was_blocked_is_no_repeat(void **unused)
{
    static struct client_manifest m;
    static struct printed p;
    const struct dsdn_row_manifest *row;
    struct client_target target;
    (void)unused;
    fails(USAGE, "", client_target_parse("a b.org", &target, no_error()));
    fails(USAGE, "", client_target_parse("a..org", &target, no_error()));
    succeeds(client_target_parse("example.org", &target, no_error()));
    succeeds(client_manifest_parse((const char *[]){"app", hex_of(rig_key(DAVE), 64), "example.org"}, 3, &m,
                                   no_error()));
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(client_manifest_declare(rig.client, &m, &row, no_error()));
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_TABLE_block], 1, no_error()));
    struct dsdn_row_block *block = dsdn_block_edit(rig_state(), dsdn_block_insert(rig_state(), target.entry));
    block->until_ms = DAY_MS;
    dsdn_state_settle(rig_state());
    for (uint32_t in_force = 0; in_force < 2; in_force++) {
        block->simulated = !in_force;
        const char *status = client_block_report(rig_state(), "", &target, printed_open(&p)->json);
        assert_string_equal(status, in_force ? "blocked" : "simulated");
        assert_has(p.json.bytes, "\"until_ms\":\"86400000\"");
        assert_int_equal(printed_close(&p, client_manifest_declare(rig.client, &m, &row, no_error())),
                         in_force ? DSDN_E_AUTHORITY : DSDN_OK);
        assert_int_equal(rig.submitted_cnt, 1 + in_force);
    }
    printed_free(&p);
}

static void a_manifest_and_its_report_keep_the_target(void **unused)
{
    (void)unused;
    static struct client_manifest m;
    static struct printed p;
    struct client_target target;
    uint8_t entry[32];
    char host[DSDN_MANIFEST_ENDPOINT_MAX + 2] = "";
    const char *hash = hex_of(rig_key(DAVE), 64);
    for (size_t i = 0; i + 1 < sizeof host; i++) host[i] = i % 30 == 15 ? '.' : 'a';
    succeeds(client_manifest_parse((const char *[]){"app", hash, host + 1}, 3, &m, no_error()));
    fails(USAGE, "host name", client_manifest_parse((const char *[]){"app", hash, host}, 3, &m, no_error()));
    succeeds(client_target_parse(hash, &target, no_error()));
    dsdn_block_entry_of_hash(rig_key(DAVE), entry);
    assert_string_equal(client_block_report(rig_state(), "x", &target, printed_open(&p)->json), "allowed");
    printed_close(&p, 0);
    assert_has(p.json.bytes, "{\"target\":\"x\",\"entry\":");
    assert_has(p.json.bytes, hex_of(entry, 64));
    assert_string_equal(strrchr(p.json.bytes, ','), ",\"status\":\"allowed\"");
    printed_free(&p);
}

/* ---- options and transfers ---- */

static struct {
    struct dsdn_carry_options carrier;
    uint8_t seed[32];
    uint64_t due_ms;
    uint32_t waited_ms;
    bool trusts_peering;
} passed;

FAILS(peering_save, (struct peering * g, uint16_t port, ERROR), (g, port, why))

INSTEAD(void, peering_trust, (const struct peering *g, struct follower_options *follower))
{
    passed.trusts_peering = g->joined && follower->p2p;
}

INSTEAD(int, dsdn_carry_new, (const struct dsdn_carry_options *o, struct dsdn_carry **carrier, ERROR))
{
    passed.carrier = *o;
    return __real_dsdn_carry_new(o, carrier, why);
}

INSTEAD(struct dsdn_client *, dsdn_client_new, (const struct dsdn_client_options *o))
{
    assert_true(o->key == &rig.client->key && dsdn_equal32(o->genesis, chain.log.genesis.hash));
    assert_memory_not_equal(o->seed + 16, passed.seed + 16, 16);
    memcpy(passed.seed, o->seed, 32);
    return __real_dsdn_client_new(o);
}

INSTEAD(uint64_t, dsdn_client_due, (const struct dsdn_client *c))
{
    (void)c;
    return passed.due_ms;
}

INSTEAD(void, dsdn_carry_wait, (struct dsdn_carry * carrier, uint32_t wait_ms))
{
    (void)carrier;
    passed.waited_ms = wait_ms;
}

static void the_follower_gets_copies_of_the_options(void **unused)
{
    (void)unused;
    char texts[][80] = {"state", "layers", "network", "7:"};
    const struct path genesis = sub(&rig.home, "other.json");
    assert_int_equal(rename(sub(&rig.home, "genesis.json").text, genesis.text), 0);
    dsdn_hex_encode(rig_key(DAVE), 32, texts[3] + 2);
    rig.options.trusted_state = texts[0];
    rig.options.fallback = texts[1];
    rig.options.join = texts[2];
    rig.options.trusted_header = texts[3];
    rig.options.genesis_file = genesis.text;
    rig.options.self = &passed;
    succeeds(reopen());
    memset(texts, 0, sizeof texts);
    fail_named("peering_save", DSDN_E_IO);
    fails(IO, "peering_save", dsdn_poll(rig.client, 0, no_error()));
    passed.trusts_peering = false;
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    const struct follower_options *o = &rig.follower->options;
    assert_string_equal(o->trusted, "state");
    assert_string_equal(o->fallback, "layers");
    assert_string_equal(o->genesis, genesis.text);
    assert_true(o->pin_height == 7 && dsdn_equal32(o->pin_hash, rig_key(DAVE)));
    assert_true(passed.trusts_peering && genesis_fetch.self == &passed &&
                o->coordinators == &rig.client->coordinators);

    for (int reported = 1; reported >= 0; reported--) {
        rig.client->outage.reported = reported;
        *rig.notices = 0;
        for (int i = 0; i < 2; i++, rig.ticks += 1000)
            o->waits(o->self, &(struct dsdn_error){.message = "down"});
        assert_string_equal(rig.notices, reported ? "" : "waiting for the DA node: down\n");
    }
    rig.client->outage.reported = true;
    o->waits(o->self, NULL);
    assert_has(rig.notices, "available again");
}

static void only_a_writer_gives_up_on_refusals_and_transfers_shorten_a_turn(void **unused)
{
    (void)unused;
    static const struct {
        int due_in_ms;
        uint32_t asked_ms, waited_ms;
        bool busy;
    } turns[] = {{500, 1000, 100, false},
                 {500, 40, 40, false},
                 {30, 40, 30, false},
                 {-1, 40, 0, false},
                 {500, 40, 0, true}};
    for (int writes = 0; writes < 2; writes++) {
        succeeds(agent_begin(rig.client, writes ? AGENT_WRITES : AGENT_READS, no_error()));
        succeeds(agent_open_transfers(rig.client, no_error()));
        assert_true(passed.carrier.refusals == writes && rig.client->transfers.pin);
        rig.client->peers.p2p = &peers;
        for (size_t i = 0; i < sizeof turns / sizeof *turns; i++) {
            passed.due_ms = rig.ticks + (uint64_t)turns[i].due_in_ms;
            peers_are_busy = turns[i].busy;
            succeeds(agent_turn(rig.client, turns[i].asked_ms, no_error()));
            assert_int_equal(passed.waited_ms, turns[i].waited_ms);
        }
        peers_are_busy = false;
        succeeds(agent_end(rig.client, DSDN_OK));
        assert_null(rig.client->transfers.client);
    }
}

static void the_log_stands_still_while_another_command_duplicates_it(void **unused)
{
    (void)unused;
    struct log_copy other;
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    succeeds(client_log_copy_claim(&other, rig.home.text, 1, no_error()));
    other.number = 0;
    succeeds(agent_turn(rig.client, 1, no_error()));
    assert_true(client_log_copy_enter(&other, false));
    rig.follower_code = DSDN_E_PROOF;
    succeeds(agent_turn(rig.client, 1, no_error()));
    client_log_copy_release(&other);
    fails(PROOF, "follower", agent_turn(rig.client, 1, no_error()));
}

static void no_call_goes_on_without_the_log(void **unused)
{
    (void)unused;
    const struct dsdn_status_options status = {.struct_size = sizeof status, .file = "a"};
    const struct dsdn_delete_options removal = {.struct_size = sizeof removal, .file = "a"};
    uint64_t balance;
    rig.follower_code = DSDN_E_PROOF;
    fails(PROOF, "follower", dsdn_stat_file(rig.client, "a", NULL, NULL, no_error()));
    fails(PROOF, "follower", dsdn_get_status(rig.client, &status, NULL, no_error()));
    fails(PROOF, "follower", dsdn_delete_file(rig.client, &removal, no_error()));
    fails(PROOF, "follower", dsdn_list_files(rig.client, NULL, NULL, NULL, no_error()));
    fails(PROOF, "follower", dsdn_get_balance(rig.client, NULL, &balance, no_error()));
    fails(PROOF, "follower", dsdn_query_table(rig.client, "", NULL, NULL, NULL, no_error()));
    assert_int_equal(rig.client->depth, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_client_that_has_joined_needs_no_servers),
        TEST(unreadable_or_damaged_files_are_not_believed),
        TEST(the_trail_has_the_calls_own_transactions_and_the_root),
        TEST(a_manifest_that_was_blocked_is_no_repeat),
        TEST(a_manifest_and_its_report_keep_the_target),
        TEST(the_follower_gets_copies_of_the_options),
        TEST(only_a_writer_gives_up_on_refusals_and_transfers_shorten_a_turn),
        TEST(the_log_stands_still_while_another_command_duplicates_it),
        TEST(no_call_goes_on_without_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
