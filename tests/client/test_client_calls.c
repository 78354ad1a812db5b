/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* What every call of the client shares: options, the home, locks, nonces, and the outcomes of transactions (client/dsdn.h). */
#include "tests/support/client_rig.h"

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/files/files.h"
#include "products/storage/client/files/manifest.h"
#include "client/operator/operator.h"
#include "products/storage/files/format/format.h"

static int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    rig_become(BOB);
    return 0;
}

static void write_home(const char *name, const char *text)
{
    spew_private(sub(&rig.home, name).text, text);
}

static int reopen(void)
{
    dsdn_close(rig.client);
    return dsdn_open(&rig.options, &rig.client, no_error());
}

static int pay_carol(void)
{
    return dsdn_transfer_tokens(rig.client, rig_key(CAROL), 1, NULL, no_error());
}

/* ---- options ---- */

static void structs_of_other_versions_are_adapted(void **unused)
{
    struct old { size_t struct_size, first; } old = {sizeof old, 1};
    struct ours { size_t struct_size, first, second; } ours = {0, 9, 9};
    struct newer { size_t struct_size, first, second; uint8_t third[8]; } newer = {sizeof newer, 2, 3, {0}};
    (void)unused;
    succeeds(client_copy_in(&ours, sizeof ours, &old, no_error()));
    assert_true(ours.struct_size == sizeof ours && ours.first == 1 && ours.second == 0);
    succeeds(client_copy_in(&ours, sizeof ours, &newer, no_error()));
    assert_true(ours.struct_size == sizeof ours && ours.first == 2 && ours.second == 3);
    for (size_t i = 0; i < sizeof newer.third; i++) {
        memset(newer.third, 0, sizeof newer.third);
        newer.third[i] = 1;
        fails(USAGE, "does not have", client_copy_in(&ours, sizeof ours, &newer, no_error()));
    }
    fails(USAGE, "NULL", client_copy_in(&ours, sizeof ours, NULL, no_error()));

    ours = (struct ours){sizeof ours, 4, 5};
    client_copy_out(&newer, &ours, sizeof ours);
    assert_true(newer.struct_size == sizeof newer && newer.first == 4 && newer.second == 5 && !newer.third[7]);
    newer = (struct newer){.struct_size = sizeof old, .second = 77};
    client_copy_out(&newer, &ours, sizeof ours);
    assert_true(newer.struct_size == sizeof old && newer.first == 4 && newer.second == 77);

    succeeds(client_check_out(NULL, no_error()));
    succeeds(client_check_out(&(size_t){4096}, no_error()));
    fails(USAGE, "struct_size", client_check_out(&(size_t){4097}, no_error()));
    fails(USAGE, "struct_size", client_check_out(&(size_t){sizeof(size_t)}, no_error()));
}

static void the_home_names_the_network_unless_a_coordinator_is_given(void **unused)
{
    (void)unused;
    write_home("network", "DSDN_DA_OTHER=wrong\nDSDN_DA=\"http://saved.invalid\"\r\nDSDN_TOKEN_FILE=token\r\nDSDN_FALLBACK=\"\"\n"
                          "DSDN_PUBLIC_DA=http://public.invalid\nDSDN_TRUSTED_HEADER=7:ab\nDSDN_COORDINATOR_URL=http://first.invalid");
    succeeds(reopen());
    assert_null(rig.client->options.token_file);

    rig.options.coordinator = NULL;
    succeeds(reopen());
    assert_string_equal(rig.client->options.da, "http://da.invalid");
    assert_null(rig.client->options.token_file); /* the saved one is for the saved node */
    rig.options.da = NULL;
    succeeds(reopen());
    const struct dsdn_options *o = &rig.client->options;
    assert_string_equal(o->coordinator, "http://first.invalid");
    assert_string_equal(o->da, "http://saved.invalid");
    assert_string_equal(o->token_file, "token");
    assert_string_equal(o->public_da, "http://public.invalid");
    assert_string_equal(o->trusted_header, "7:ab");
    assert_null(o->fallback);
    fails(USAGE, "HEIGHT:HASH", dsdn_poll(rig.client, 0, no_error()));

    write_home("network", "DSDN_COORDINATOR_URL=http://first.invalid\n");
    fails(USAGE, "no network is configured", reopen());
    assert_null(rig.client);
    write_home("network", "DSDN_DA=http://saved.invalid\n");
    fails(USAGE, "no network is configured", reopen());
    rig.options.home = NULL;
    fails(USAGE, "home directory", reopen());
}

static void only_the_users_own_da_node_gets_the_token(void **unused)
{
    static const struct {
        const char *da, *token_file;
        bool use_environment, gets_token;
    } cases[] = {{"own", "token", false, true}, {"own", NULL, true, true}, {"own", NULL, false, false},
                 {NULL, "token", false, false}, {NULL, NULL, true, false}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct follower_options f = {.url = NULL};
        const struct dsdn_options o = {
            .home = rig.home.text, .da = cases[i].da, .public_da = "public", .token_file = cases[i].token_file, .use_environment = cases[i].use_environment};
        succeeds(client_follower_options(&o, &f, no_error()));
        assert_string_equal(f.url, o.da ? "own" : "public");
        assert_int_equal(f.without_token, !cases[i].gets_token);
        assert_ptr_equal(f.token_file, o.da ? o.token_file : NULL);
        assert_int_equal(f.without_tuning, !o.use_environment);
    }
}

static void a_new_key_is_unused_until_a_command_writes(void **unused)
{
    const struct path key = sub(&rig.home, "key"), mark = sub(&rig.home, "key.new");
    char made[65], found[65];
    (void)unused;
    rig.options.key_file = NULL;
    fails(NOT_FOUND, "dsdn init", reopen());
    succeeds(client_make_key(rig.home.text, made, no_error()));
    assert_true(client_key_is_unused(rig.home.text, key.text, found));
    assert_string_equal(found, made);
    assert_false(client_key_is_unused(rig.home.text, key_file_of(CAROL), found));
    write_home("writer", "");
    assert_false(client_key_is_unused(rig.home.text, key.text, found));
    assert_int_equal(unlink(sub(&rig.home, "writer").text), 0);

    succeeds(reopen());
    assert_string_equal(hex_of(dsdn_public_key(rig.client), 64), made);
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    assert_true(client_key_is_unused(rig.home.text, key.text, found));
    fails(INCOMPLETE, "at most 0", pay_carol());
    assert_false(client_key_is_unused(rig.home.text, key.text, found));

    assert_int_equal(unlink(mark.text), 0);
    succeeds(client_make_key(rig.home.text, found, no_error()));
    assert_string_equal(found, made);
    assert_int_not_equal(access(mark.text, F_OK), 0);
}

/* ---- calls ---- */

static void an_idle_client_opens_the_log_again(void **unused)
{
    (void)unused;
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    rig.ticks += 2000;
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    assert_int_equal(rig.opened_cnt, 1);
    for (int i = 0; i < 10; i++) {
        rig.ticks += 500;
        agent_idle(rig.client);
    }
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    assert_int_equal(rig.opened_cnt, 1);
    rig.ticks += 2001;
    uint64_t begun = rig.ticks;
    succeeds(dsdn_poll(rig.client, 750, no_error()));
    assert_int_equal(rig.opened_cnt, 2);
    assert_int_equal(rig.ticks - begun, 750);
}

static void a_client_opens_the_log_again_after_another_has_written(void **unused)
{
    struct dsdn *other;
    (void)unused;
    succeeds(pay_carol());
    succeeds(pay_carol());
    assert_int_equal(rig.opened_cnt, 1);
    succeeds(dsdn_open(&rig.options, &other, no_error()));
    succeeds(dsdn_poll(other, 0, no_error()));
    succeeds(pay_carol());
    assert_int_equal(rig.opened_cnt, 2);
    assert_string_not_equal(other->copy.dir, rig.client->copy.dir);
    succeeds(dsdn_poll(other, 0, no_error()));
    assert_int_equal(rig.opened_cnt, 3);
    succeeds(agent_begin(other, AGENT_WRITES, no_error()));
    dsdn_close(other);
    succeeds(pay_carol());
    assert_int_equal(rig.opened_cnt, 4);
}

static void writers_wait_for_each_other_and_readers_do_not(void **unused)
{
    struct dsdn *other;
    (void)unused;
    succeeds(dsdn_open(&rig.options, &other, no_error()));
    succeeds(agent_begin(other, AGENT_WRITES, no_error()));
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    rig.cancels_at = rig.ticks + MINUTE_MS;
    fails(INTERRUPTED, "before anything was done", pay_carol());
    assert_has(rig.notices, "waiting for another dsdn command");
    assert_int_equal(rig.submitted_cnt, 0);
    rig.cancels_at = 0;
    succeeds(agent_end(other, DSDN_OK));
    succeeds(pay_carol());
    dsdn_close(other);
}

static void a_call_that_writes_cannot_be_nested_in_one_that_reads(void **unused)
{
    (void)unused;
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    fails(USAGE, "only reads", pay_carol());
    succeeds(agent_end(rig.client, DSDN_OK));
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    assert_true(rig.client->lock >= 0);
    succeeds(pay_carol());
    succeeds(agent_end(rig.client, DSDN_OK));
    assert_int_equal(rig.client->lock, -1);
}

static void a_failed_follower_is_not_used_again(void **unused)
{
    (void)unused;
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    rig.follower_code = DSDN_E_AGAIN;
    succeeds(agent_turn(rig.client, 10, no_error()));
    rig.follower_code = DSDN_E_PROOF;
    fails(PROOF, "follower", agent_end(rig.client, agent_turn(rig.client, 10, no_error())));
    assert_null(rig.follower);
    fails(PROOF, "follower", pay_carol());
    assert_true(!rig.follower && !rig.client->depth && rig.client->lock < 0);
    rig.follower_code = DSDN_OK;
    succeeds(pay_carol());

    rig.ticks += 500;
    rig.follower->why.code = DSDN_E_AGAIN;
    agent_idle(rig.client);
    assert_null(rig.follower);
}

static void an_absent_server_is_reported_once_after_a_second(void **unused)
{
    struct agent_wait wait = {.whom = "the server"};
    (void)unused;
    for (int i = 0; i < 2; i++) {
        agent_waits(rig.client, &wait, "it is down");
        rig.ticks += 999;
        agent_waits(rig.client, &wait, "it is down");
        if (!i) agent_waits(rig.client, &wait, NULL);
    }
    assert_string_equal(rig.notices, "");
    rig.ticks++;
    agent_waits(rig.client, &wait, "it is \033[2Jdown");
    agent_waits(rig.client, &wait, "again");
    agent_waits(rig.client, &wait, NULL);
    agent_waits(rig.client, &wait, NULL);
    assert_has(rig.notices, "waiting for the server: it is ");
    assert_lacks(rig.notices, "\033");
    assert_string_equal(strchr(rig.notices, '\n'), "\nthe server is available again\n");
}

/* ---- transactions ---- */

static struct dsdn_submitted submitted;

/* One transaction with two transfers.  The log rejects one to BOB himself. */
static int submit_transfers(int first_to, int second_to)
{
    static const char event[] = "{\"type\":\"Transfer\",\"payload\":{\"to\":\"%s\",\"amount\":{\"asset\":0,\"units\":\"5\"},\"memo_hash\":null,"
                                "\"max_fee\":{\"asset\":0,\"units\":\"99999\"}}}";
    char events[2][300], json[700];
    (void)snprintf(events[0], sizeof events[0], event, hex_of(rig_key(first_to), 64));
    (void)snprintf(events[1], sizeof events[1], event, hex_of(rig_key(second_to), 64));
    (void)snprintf(json, sizeof json, "[%s,%s]", events[0], events[1]);
    submitted = (struct dsdn_submitted){sizeof submitted, DSDN_SUBMITTED_APPLIED, 99, 99, 99};
    return dsdn_submit_events(rig.client, json, strlen(json), &submitted, no_error());
}

static void assert_submitted(enum dsdn_outcome_kind outcome, uint64_t nonce, uint32_t rejected_cnt)
{
    assert_int_equal(submitted.outcome, outcome);
    assert_int_equal(submitted.nonce, nonce);
    assert_int_equal(submitted.event_cnt, nonce ? 2 : 0);
    assert_int_equal(submitted.rejected_cnt, rejected_cnt);
}

static void bob_uses_his_nonce_elsewhere(void)
{
    rig_transfer(BOB, rig_key(DAVE), 1);
}

static void each_outcome_is_reported(void **unused)
{
    (void)unused;
    chain.unchecked = true; /* a rejected event costs gas */
    chain_set(&chain, "gas_price_min", 2);
    succeeds(submit_transfers(CAROL, DAVE));
    assert_submitted(DSDN_SUBMITTED_APPLIED, 1, 0);
    assert_int_equal(chain.log.prepared.ops[0].event, dsdn_EVENT_fee_offered);
    assert_true(agent_decided(rig.client));

    fails(AUTHORITY, "rejected 1 of 2 events", submit_transfers(CAROL, BOB));
    assert_submitted(DSDN_SUBMITTED_REJECTED, 2, 1);
    assert_true(agent_decided(rig.client));
    assert_int_equal(rig.client->refused.code, 0);

    rig.meanwhile = bob_uses_his_nonce_elsewhere;
    fails(INCOMPLETE, "used nonce 3 first", submit_transfers(CAROL, DAVE));
    assert_int_equal(submitted.outcome, DSDN_SUBMITTED_OVERTAKEN);
    assert_true(agent_decided(rig.client));

    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "the coordinator says no", submit_transfers(CAROL, DAVE));
    assert_submitted(DSDN_SUBMITTED_REJECTED, 4, 2);
    assert_false(agent_decided(rig.client));
    assert_int_equal(rig.client->refused.code, DSDN_E_AUTHORITY);

    rig.response = SUBMISSION_UNAVAILABLE;
    uint64_t begun = rig.ticks;
    fails(INCOMPLETE, "no coordinator has confirmed", submit_transfers(CAROL, DAVE));
    assert_submitted(DSDN_SUBMITTED_TIMED_OUT, 4, 0);
    assert_in_range(rig.ticks - begun, 10000, 10200);
    assert_has(rig.notices, "waiting for the coordinator: the coordinator says no");
    assert_int_equal(rig.client->refused.code, 0);

    rig.cancels_at = rig.ticks + 300;
    fails(INTERRUPTED, "stopped", submit_transfers(CAROL, DAVE));
    assert_submitted(DSDN_SUBMITTED_UNKNOWN, 4, 0);
    assert_null(rig.client->tracker.pending);

    rig.follower_code = DSDN_E_IO;
    fails(IO, "follower", submit_transfers(CAROL, DAVE));
    assert_submitted(DSDN_SUBMITTED_UNKNOWN, 0, 0);
}

static void a_signed_transaction_is_sent_as_it_is(void **unused)
{
    struct dsdn_buffer bundle = {.len = 0};
    (void)unused;
    rig.stalled = true;
    fails(INCOMPLETE, "may still happen", pay_carol());
    succeeds(dsdn_buffer_add(&bundle, rig.held[0].bytes, rig.held[0].len, no_error()));
    rig_drop();
    rig.stalled = false;
    chain_set(&chain, "gas_price_min", 2);
    rig_become(DAVE);
    succeeds(dsdn_submit_signed(rig.client, bundle.bytes, bundle.len, NULL, no_error()));
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN + 1);
    dsdn_buffer_free(&bundle);
}

static void the_default_timeout_is_ten_minutes(void **unused)
{
    uint64_t begun = rig.ticks;
    (void)unused;
    dsdn_set_timeout(rig.client, 0);
    rig.stalled = true;
    fails(INCOMPLETE, "may still happen", pay_carol());
    assert_in_range(rig.ticks - begun, 10 * MINUTE_MS, 10 * MINUTE_MS + 200);
}

static void a_transaction_that_waits_for_half_a_minute_is_reported_once(void **unused)
{
    uint8_t id[32];
    char expected[128];
    (void)unused;
    rig.stalled = true;
    dsdn_set_timeout(rig.client, 29);
    fails(INCOMPLETE, "may still happen", pay_carol());
    assert_string_equal(rig.notices, "");
    dsdn_set_timeout(rig.client, 100);
    fails(INCOMPLETE, "may still happen", pay_carol());
    const struct dsdn_bundle bundle = held_bundle(0);
    dsdn_bundle_message(chain.log.genesis.hash, &bundle, id);
    (void)snprintf(expected, sizeof expected, "signed transaction %s; waiting for the log\n", hex_of(id, 64));
    assert_string_equal(rig.notices, expected);

    rig.notices[0] = 0;
    rig.response = SUBMISSION_UNAVAILABLE;
    fails(INCOMPLETE, "may still happen", pay_carol());
    assert_string_equal(rig.notices, "waiting for the coordinator: the coordinator says no\n");
}

/* The next nonce of a client that has joined a peer network. */
static uint64_t nonce_among_peers(enum agent_use use)
{
    succeeds(agent_begin(rig.client, use, no_error()));
    rig.client->peers.p2p = &(struct p2p){.soft = NULL};
    uint64_t nonce = agent_nonce(rig.client);
    rig.client->peers.p2p = NULL;
    succeeds(agent_end(rig.client, DSDN_OK));
    return nonce;
}

static void a_promised_nonce_is_recorded_until_the_log_has_it(void **unused)
{
    uint8_t both[64], hash[32];
    char name[32];
    (void)unused;
    memcpy(both, chain.log.genesis.hash, 32);
    memcpy(both + 32, rig_key(BOB), 32);
    dsdn_sha256(both, sizeof both, hash);
    (void)snprintf(name, sizeof name, "nonce.%.16s", hex_of(hash, 16));
    const struct path record = sub(&rig.home, name);
    spew(record.text, (const uint8_t[8]){1}, 8);
    assert_int_equal(nonce_among_peers(AGENT_WRITES), 2);
    rig_transfer(BOB, rig_key(ALICE), 1);
    assert_int_equal(nonce_among_peers(AGENT_READS), 2);
    assert_int_equal(access(record.text, F_OK), 0);
    assert_int_equal(nonce_among_peers(AGENT_WRITES), 2);
    assert_int_not_equal(access(record.text, F_OK), 0);
}

static void a_nodes_key_leaves_nonces_for_its_duties(void **unused)
{
    (void)unused;
    succeeds(pay_carol());
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    assert_int_equal(agent_nonce(rig.client), 2);
    assert_int_equal(agent_nonce(rig.client), 3);
    assert_int_equal(agent_next(rig.client, rig_key(BOB)), 2);
    succeeds(agent_end(rig.client, DSDN_OK));
    succeeds(pay_carol());
    assert_int_equal(nonce_of(BOB), 2);

    rig_transfer(BOB, rig_key(NODE_0), TOKEN);
    rig_become(NODE_0);
    succeeds(pay_carol());
    assert_int_equal(nonce_of(NODE_0), 17);
}

/* ---- tables ---- */

struct rows {
    uint32_t cnt, most;
    char last[512];
};

static bool take_row(void *self, const char *json, size_t len)
{
    struct rows *r = self;
    char row[sizeof r->last];
    (void)snprintf(row, sizeof row, "%.*s", (int)len, json);
    assert_true(strcmp(r->last, row) < 0);
    assert_null(strstr(row, "}{"));
    memcpy(r->last, row, sizeof row);
    return ++r->cnt != r->most;
}

static void tables_are_read_in_key_order_or_by_key(void **unused)
{
    struct rows all = {0}, some = {.most = 2}, one = {0};
    uint64_t balance;
    (void)unused;
    succeeds(dsdn_query_table(rig.client, "account", NULL, take_row, &all, no_error()));
    succeeds(dsdn_query_table(rig.client, "account", NULL, take_row, &some, no_error()));
    succeeds(dsdn_query_table(rig.client, "node", hex_of(rig_key(NODE_0), 64), take_row, &one, no_error()));
    assert_true(all.cnt == 4 && some.cnt == 2 && one.cnt == 1);
    assert_has(one.last, hex_of(rig_key(NODE_0), 64));
    fails(NOT_FOUND, "no row", dsdn_query_table(rig.client, "node", hex_of(rig_key(BOB), 64), take_row, &one, no_error()));
    fails(USAGE, "no table", dsdn_query_table(rig.client, "nodes!", NULL, take_row, &one, no_error()));

    rig_transfer(ALICE, rig_key(CAROL), 7);
    succeeds(dsdn_get_balance(rig.client, rig_key(CAROL), &balance, no_error()));
    assert_int_equal(balance, 1000 * TOKEN + 7);
    succeeds(dsdn_get_balance(rig.client, NULL, &balance, no_error()));
    assert_int_equal(balance, 1000 * TOKEN);
}

/* ---- the cache of names ---- */

static bool note_entry(void *self, const struct file_entry *e)
{
    char *text = self;
    text += strlen(text);
    (void)sprintf(text, "%u %llu %s %d %s|", e->object[0], (unsigned long long)e->size, e->stored ? "stored" : "begun", e->has_print ? e->print[0] : -1, e->name);
    return e->size != 99;
}

static void assert_cache(const char *expected)
{
    char text[512] = "";
    succeeds(client_files_each(rig.home.text, note_entry, text, no_error()));
    assert_string_equal(text, expected);
}

static void append_to_cache(const char *object, const char *rest)
{
    FILE *f = fopen(sub(&rig.home, "files").text, "a");
    assert_true(f && fprintf(f, "%s%s", object, rest) > 0 && fclose(f) == 0);
}

/* A link to a directory can be opened and replaced, but not read. */
static void an_unreadable_cache_is_reported_and_kept(void **unused)
{
    const struct file_entry entry = {.object = {1}, .stored = true, .name = "a"};
    const struct path path = sub(&rig.home, "files");
    char text[512] = "";
    (void)unused;
    assert_int_equal(symlink(".", path.text), 0);
    fails(IO, "reading", client_files_put(rig.home.text, entry.object, &entry, no_error()));
    fails(IO, "reading", client_files_add(rig.home.text, &entry, no_error()));
    fails(IO, "reading", client_files_each(rig.home.text, note_entry, text, no_error()));
    assert_int_equal(readlink(path.text, text, sizeof text), 1);
}

static void the_cache_of_names_survives_damage(void **unused)
{
    const struct file_entry begun = {{1}, 10, false, true, {7}, "a b"}, done = {{1}, 10, true, true, {8}, "a b"};
    const struct file_entry read = {{2}, 0, true, false, {0}, "c"}, last = {{3}, 99, true, false, {0}, "d"};
    const char *home = rig.home.text, *object = hex_of((const uint8_t[32]){9}, 64);
    (void)unused;
    assert_cache("");
    succeeds(client_files_add(home, &begun, no_error()));
    succeeds(client_files_add(home, &read, no_error()));
    assert_cache("1 10 begun 7 a b|2 0 stored -1 c|");
    succeeds(client_files_put(home, done.object, &done, no_error()));
    append_to_cache(object, " 55 \n");
    append_to_cache(object, "-5 no space\n");
    append_to_cache(object, " 5:ab short print\n");
    append_to_cache(object, " 5x name\n");
    append_to_cache(object, " 5 cut sho");
    assert_cache("2 0 stored -1 c|1 10 stored 8 a b|");
    succeeds(client_files_add(home, &last, no_error()));
    succeeds(client_files_put(home, read.object, &read, no_error()));
    assert_cache("1 10 stored 8 a b|3 99 stored -1 d|");
    succeeds(client_files_put(home, last.object, NULL, no_error()));
    assert_cache("1 10 stored 8 a b|2 0 stored -1 c|");
}

/* ---- spaces ---- */

static void note_space(void *numbers, uint32_t number, const uint8_t key[32])
{
    (void)key;
    *(uint64_t *)numbers |= UINT64_C(1) << number;
}

static void fund_space(uint32_t number)
{
    struct dsdn_sign_key key;
    bucket_space_key(&chain.keys[BOB], number, &key);
    rig_transfer(ALICE, key.public_key, 1);
}

static void twenty_unknown_spaces_end_the_search(void **unused)
{
    uint64_t found = 0;
    (void)unused;
    succeeds(client_spaces_check_number(rig.client, 19, no_error()));
    fails(USAGE, "below 20", client_spaces_check_number(rig.client, 20, no_error()));
    fund_space(19);
    fund_space(39);
    fund_space(60);
    client_spaces_each(rig.client, note_space, &found);
    assert_int_equal(found, UINT64_C(1) << 19 | UINT64_C(1) << 39);
    succeeds(client_spaces_check_number(rig.client, 59, no_error()));
    fails(USAGE, "below 60", client_spaces_check_number(rig.client, 60, no_error()));
}

static void a_new_bucket_is_private_with_three_copies_and_the_default_history(void **unused)
{
    struct bucket_settings s;
    (void)unused;
    succeeds(client_bucket_settings("photos", false, NULL, 0, &s, no_error()));
    assert_true(s.enc == DSDN_FILE_XCHACHA && s.copies == 3 && s.keep_ms == BUCKET_KEEP_DEFAULT && !strcmp(s.name, "photos"));
    succeeds(client_bucket_settings("photos", true, NULL, 5, &s, no_error()));
    assert_true(s.enc == DSDN_FILE_PLAIN && s.copies == 5);
    fails(USAGE, "--cipher", client_bucket_settings("photos", true, "aes", 0, &s, no_error()));
    fails(USAGE, "", client_bucket_settings("No Name", false, NULL, 0, &s, no_error()));
}

/* ---- manifests ---- */

static struct client_manifest manifest;

#define PARSE(...) parse((const char *[]){__VA_ARGS__}, sizeof((const char *[]){__VA_ARGS__}) / sizeof(const char *))
static int parse(const char *const *words, uint32_t cnt)
{
    return client_manifest_parse(words, cnt, &manifest, no_error());
}

static void a_manifest_has_sorted_hashes_and_at_most_one_host(void **unused)
{
    const char *low = hex_of((const uint8_t[32]){1}, 64), *high = hex_of((const uint8_t[32]){2}, 64);
    const char *words[DSDN_MANIFEST_HASHES_MAX + 3] = {"many"};
    char texts[DSDN_MANIFEST_HASHES_MAX + 2][65];
    (void)unused;
    succeeds(PARSE("app", high, "WWW.Example.org", low, high));
    assert_true(manifest.event.hashes.count == 2 && manifest.hashes[0][0] == 1 && manifest.hashes[1][0] == 2);
    assert_string_equal(manifest.endpoint, "www.example.org");
    succeeds(PARSE("app", low));
    assert_int_equal(manifest.event.endpoint.len, 0);
    fails(USAGE, "name of a manifest", PARSE("App", low));
    fails(USAGE, "needs 1 to", PARSE("app", "example.org"));
    fails(USAGE, "at most one host", PARSE("app", low, "example.org", "example.net"));
    fails(USAGE, "is not a hash", PARSE("app", low + 1));
    fails(USAGE, "is not a hash", PARSE("app", low, "example.org:80"));
    for (uint32_t i = 0; i < DSDN_MANIFEST_HASHES_MAX + 2; i++) {
        (void)snprintf(texts[i], sizeof texts[i], "%064x", i + 1);
        words[i + 1] = texts[i];
    }
    succeeds(parse(words, 1 + DSDN_MANIFEST_HASHES_MAX));
    fails(USAGE, "needs 1 to", parse(words, 2 + DSDN_MANIFEST_HASHES_MAX));
    fails(USAGE, "needs 1 to", parse(words, 3 + DSDN_MANIFEST_HASHES_MAX));
}

static void a_manifest_is_submitted_only_if_it_has_changed(void **unused)
{
    const struct dsdn_row_manifest *row;
    (void)unused;
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    for (uint32_t i = 0; i < 4; i++) {
        succeeds(PARSE("app", hex_of(rig_key(1 + (int)i / 2), 64)));
        succeeds(client_manifest_declare(rig.client, &manifest, &row, no_error()));
        assert_non_null(row);
        assert_int_equal(rig.submitted_cnt, 1 + i / 2);
    }
}

/* ---- nodes ---- */

static void register_for_alice(void)
{
    chain_node(&chain, rig_key(9), DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
}

static void a_registration_fails_if_another_operator_comes_first(void **unused)
{
    const struct dsdn_registration r = {
        .node = &chain.keys[9], .zone = "east", .address = "node.invalid:1", .capacity_gb = 10};
    bool active = true;
    (void)unused;
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(client_stake(rig.client, rig_key(9), TOKEN, false, no_error()));
    rig.meanwhile = register_for_alice;
    fails(AUTHORITY, "CONFLICT", client_node_register(rig.client, &r, &active, no_error()));
    assert_false(active);
}

static void a_node_is_registered_once_and_behind_its_stake(void **unused)
{
    const struct dsdn_registration r = {.node = &chain.keys[9], .zone = "east", .address = "node.invalid:1", .capacity_gb = 10};
    bool active = true;
    (void)unused;
    chain_set(&chain, "stake_min_reguler", 500 * TOKEN);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(client_stake(rig.client, rig_key(9), 500 * TOKEN - 1, false, no_error()));
    fails(USAGE, "needs a stake of 500.00000000 tokens", client_node_register(rig.client, &r, &active, no_error()));
    assert_false(active);
    succeeds(client_stake(rig.client, rig_key(9), 11, false, no_error()));
    succeeds(client_node_register(rig.client, &r, &active, no_error()));
    assert_int_equal(active, chain_node_at(&chain, rig_key(9))->status == DSDN_NODE_ACTIVE);
    assert_memory_equal(chain_node_at(&chain, rig_key(9))->operator, rig_key(BOB), 32);
    fails(EXISTS, "already registered", client_node_register(rig.client, &r, &active, no_error()));
    succeeds(client_stake(rig.client, rig_key(9), 4, true, no_error()));
    assert_int_equal(dsdn_stake_of(rig_state(), rig_key(9), rig_key(BOB), DSDN_NODE_ROLE_STORAGE), 500 * TOKEN + 6);
}

/* ---- other clients of the home ---- */

static void a_client_waits_while_all_copies_of_the_log_are_in_use(void **unused)
{
    struct log_copy copies[LOG_COPIES];
    (void)unused;
    for (int i = 0; i < LOG_COPIES; i++)
        succeeds(client_log_copy_claim(&copies[i], rig.home.text, i, no_error()));
    rig.cancels_at = rig.ticks + 300;
    fails(INTERRUPTED, "before anything was done", pay_carol());
    assert_string_equal(strstr(rig.notices, "other"), "other dsdn commands to exit\n");
    rig.cancels_at = 0;
    rig.da.token_exposed = true;
    client_log_copy_release(&copies[LOG_COPIES - 1]);
    succeeds(pay_carol());
    assert_has(rig.notices, "[warning] dsdn: warning: ");
    for (int i = 0; i < LOG_COPIES; i++) client_log_copy_release(&copies[i]);
}

static void a_reader_follows_the_log_while_it_waits_for_the_lock(void **unused)
{
    int lock;
    (void)unused;
    succeeds(agent_lock_file(rig.client, "lock", false, &lock, no_error()));
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    rig.follower_code = DSDN_E_PROOF;
    rig.cancels_at = rig.ticks + SECOND_MS;
    fails(PROOF, "follower", agent_end(rig.client, agent_lock_home(rig.client, true, no_error())));
    close(lock);
    rig.follower_code = DSDN_OK;
    succeeds(pay_carol());
    rig.follower_code = DSDN_E_PROOF;
    for (int i = 0; i < 2; i++) {
        rig.ticks += 100;
        agent_idle(rig.client);
        assert_null(rig.follower);
    }
}

static void the_log_is_opened_again_after_a_writer_was_killed_or_the_counter_lost(void **unused)
{
    const struct path lock = sub(&rig.home, "lock");
    (void)unused;
    spew(lock.text, (const uint8_t[8]){3}, 8);
    succeeds(dsdn_poll(rig.client, 0, no_error()));
    succeeds(pay_carol());
    assert_int_equal(rig.opened_cnt, 2);
    for (uint32_t reads = 0; reads < 2; reads++) {
        assert_int_equal(unlink(lock.text), 0);
        succeeds(reads ? dsdn_poll(rig.client, 0, no_error()) : pay_carol());
        assert_int_equal(rig.opened_cnt, 3 + reads);
    }
}

static void a_validator_leaves_nonces_only_if_it_has_duties(void **unused)
{
    (void)unused;
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_sys_TABLE_validator], 1, no_error()));
    dsdn_sys_validator_insert(rig_state(), rig_key(BOB));
    dsdn_state_settle(rig_state());
    chain_set(&chain, "duty_ms", 0);
    assert_int_equal(agent_nonce(rig.client), 1);
    chain_set(&chain, "duty_ms", HOUR_MS);
    assert_int_equal(agent_nonce(rig.client), 17);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(structs_of_other_versions_are_adapted),
        TEST(the_home_names_the_network_unless_a_coordinator_is_given),
        TEST(only_the_users_own_da_node_gets_the_token),
        TEST(a_new_key_is_unused_until_a_command_writes),
        TEST(an_idle_client_opens_the_log_again),
        TEST(a_client_opens_the_log_again_after_another_has_written),
        TEST(writers_wait_for_each_other_and_readers_do_not),
        TEST(a_call_that_writes_cannot_be_nested_in_one_that_reads),
        TEST(a_failed_follower_is_not_used_again),
        TEST(an_absent_server_is_reported_once_after_a_second),
        TEST(each_outcome_is_reported),
        TEST(a_signed_transaction_is_sent_as_it_is),
        TEST(the_default_timeout_is_ten_minutes),
        TEST(a_transaction_that_waits_for_half_a_minute_is_reported_once),
        TEST(a_promised_nonce_is_recorded_until_the_log_has_it),
        TEST(a_nodes_key_leaves_nonces_for_its_duties),
        TEST(tables_are_read_in_key_order_or_by_key),
        TEST(an_unreadable_cache_is_reported_and_kept),
        TEST(the_cache_of_names_survives_damage),
        TEST(twenty_unknown_spaces_end_the_search),
        TEST(a_new_bucket_is_private_with_three_copies_and_the_default_history),
        TEST(a_manifest_has_sorted_hashes_and_at_most_one_host),
        TEST(a_manifest_is_submitted_only_if_it_has_changed),
        TEST(a_registration_fails_if_another_operator_comes_first),
        TEST(a_node_is_registered_once_and_behind_its_stake),
        TEST(a_client_waits_while_all_copies_of_the_log_are_in_use),
        TEST(a_reader_follows_the_log_while_it_waits_for_the_lock),
        TEST(the_log_is_opened_again_after_a_writer_was_killed_or_the_counter_lost),
        TEST(a_validator_leaves_nonces_only_if_it_has_duties),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
