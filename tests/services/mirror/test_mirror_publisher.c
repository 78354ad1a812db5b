/* link: --wrap=natsConnection_RequestString --wrap=natsConnection_PublishMsg --wrap=natsSubscription_NextMsg
   --wrap=natsConnection_Connect
   --wrap=natsConnection_SubscribeSync --wrap=natsConnection_GetLastError --wrap=natsConnection_GetMaxPayload
   --wrap=natsConnection_Close
   --wrap=natsConnection_Destroy --wrap=natsOptions_SetSecure --wrap=natsOptions_SetUserInfo
   --wrap=natsOptions_SetToken
   --wrap=host_call --wrap=clock_ticks
   --wrap=dsdn_follow_store
 * --wrap=natsOptions_SetUserCredentialsFromFiles --wrap=natsOptions_LoadCertificatesChain */
/* Publishing a log to NATS (docs/formats/nats-messages.md): real logs, and a JetStream server in memory. */
#include "tests/services/mirror/publisher_rig.h"

/* ---- ids and options ---- */

static void only_possible_positions_are_read(void **state)
{
    static const struct {
        const char *begin;
        bool valid;
        uint64_t next, sequence;
    } cases[] = {{"s1.7.4.0", true, 7, 5},  {"t1.7.9.0", true, 7, 10},  {"c1.7.2.10", true, 8, 13}, {"b1.7.3.10", true, 8, 14},
                 {"r1.7.4.10", true, 7, 15}, {"s1.7.4.1", false, 0, 0}, {"t1.7.4.1", false, 0, 0},  {"c1.7.2.0", false, 0, 0},
                 {"r1.7.2.0", false, 0, 0}, {"x1.7.2.1", false, 0, 0},  {"b2.7.2.1", false, 0, 0},  {"b1.07.2.1", false, 0, 0},
                 {"b1.7.2", false, 0, 0},   {"b1.+7.2.1", false, 0, 0}, {"r1.4611686018427387903.0.1", true, (1ull << 62) - 1, 2},
                 {"r1.4611686018427387904.0.1", false, 0, 0}};
    struct nats_position at;
    char id[NATS_ID_CAP];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(id, sizeof id, "%s.000102030405060708090a0b0c0d0e0f.1011121314151617", cases[i].begin);
        if (nats_position_read(id, &at) != cases[i].valid) fail_msg("%s", id);
        if (!cases[i].valid) continue;
        assert_int_equal(at.next, cases[i].next);
        assert_int_equal(nats_position_sequence(&at), cases[i].sequence);
        assert_true(at.hash[15] == 0x0f && at.genesis[7] == 0x17);
    }
    assert_false(nats_position_read("", &at));
    assert_false(nats_position_read("s1.7.4.0.00.10", &at));
}

static int check(const char *urls, const char *name)
{
    return nats_stream_check(&(struct nats_stream_options){.urls = urls, .name = name}, &error);
}

static void urls_and_names_are_checked(void **state)
{
    static const char *const bad_urls[] = {"", "host", "nats://", "nats://:1", "nats://a/b", "nats://a?b", "nats://a b", "nats://a,",
                                           "nats://a,tls://b", "tls://a,nats://b", "nats://user:secret@a"};
    char urls[256] = "tls://a:1", name[66] = "";
    (void)state;
    for (size_t i = 0; i < sizeof bad_urls / sizeof *bad_urls; i++) assert_int_equal(check(bad_urls[i], "dsdn"), DSDN_E_USAGE);
    assert_null(strstr(error.message, "secret"));
    for (int i = 1; i < 16; i++) strcat(urls, ",tls://b");
    need(check(urls, "Az_-09"));
    assert_int_equal(check(strcat(urls, ",tls://c"), "dsdn"), DSDN_E_USAGE);
    assert_int_equal(check("nats://a", ""), DSDN_E_USAGE);
    assert_int_equal(check("nats://a", "a.b"), DSDN_E_USAGE);
    need(check("nats://a", memset(name, 'n', 64)));
    assert_int_equal(check("nats://a", memset(name, 'n', 65)), DSDN_E_USAGE);
}

/* ---- the connection ---- */

static void credentials_are_read_for_each_connection(void **state)
{
    static const char *const cases[][2] = {{"ann:a:b\r\n", "user ann, password a:b"},
                                           {"abc\n", "token abc"},
                                           {"-----BEGIN NATS USER JWT-----\na", "JWT"},
                                           {"-----BEGIN CERTIFICATE-----\na", "certificate"},
                                           {"", ""},
                                           {"\n", ""},
                                           {"ann:a\"b", NULL},
                                           {"a\\b", NULL},
                                           {"ann:a\nbob:b\n", NULL}};
    struct path file = sub(&dir, "credentials");
    (void)state;
    stream->options.credentials = file.text;
    assert_refused(reopen(), DSDN_E_AGAIN, "cannot read the credentials", "--nats-credentials");
    assert_int_equal(js.connections, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        *js.login = 0;
        spew_private(file.text, cases[i][0]);
        assert_int_equal(reopen(), cases[i][1] ? DSDN_OK : DSDN_E_AGAIN);
        assert_string_equal(js.login, cases[i][1] ? cases[i][1] : "");
    }
}

static void a_tls_url_demands_tls(void **state)
{
    (void)state;
    need(reopen());
    assert_false(js.secure);
    stream->options.urls = "tls://server";
    need(reopen());
    assert_true(js.secure);
}

static void each_failure_to_connect_has_its_advice(void **state)
{
    static const struct {
        natsStatus status;
        const char *advice;
    } cases[] = {{NATS_CONNECTION_AUTH_FAILED, "--nats-credentials"}, {NATS_NOT_PERMITTED, "permissions"}, {NATS_SSL_ERROR, "--ca-file"},
                 {NATS_SECURE_CONNECTION_WANTED, "enable TLS"}, {NATS_NO_RESPONDERS, "JetStream is enabled"}, {NATS_NO_SERVER, "is running"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        js.refusal = cases[i].status;
        assert_refused(reopen(), DSDN_E_AGAIN, "cannot connect", cases[i].advice);
    }
    nats_stream_close(stream);
    js.refusal = NATS_OK;
    js.last_error = NATS_NOT_PERMITTED;
    js.loses = 1;
    assert_refused(step(), DSDN_E_AGAIN, "acknowledgement", "permissions");
}

static void missing_streams_are_created_and_existing_ones_checked(void **state)
{
    (void)state;
    need(reopen());
    assert_has(js.config[0], "\"name\":\"dsdn\",\"subjects\":[\"dsdn.>\"],\"storage\":\"file\"");
    assert_has(js.config[1], "\"name\":\"dsdn-bookmark\",\"subjects\":[\"dsdn-bookmark\"],\"storage\":\"file\"");
    assert_int_equal(stream->body_max, (1 << 20) - 512);

    *js.config[1] = 0;
    strcpy(js.config[0], "{\"subjects\":[\"dsdn.>\"],\"num_replicas\":3,\"max_msg_size\":1000}");
    need(reopen());
    assert_has(js.config[1], "\"num_replicas\":3");
    assert_int_equal(stream->body_max, 1000 - 512);
    js.max_payload = 500;
    need(reopen());
    assert_int_equal(stream->body_max, 0);

    strcpy(js.config[0], "{\"subjects\":[\"dsdn.>\",\"other\"]}");
    assert_refused(reopen(), DSDN_E_AGAIN, "must have dsdn.> as its only subject", "--stream");
    strcpy(js.config[0], "{\"subjects\":[\"dsdn.*\"]}");
    assert_refused(reopen(), DSDN_E_AGAIN, "only subject", "--stream");
}

static void messages_are_sent_in_groups_and_few_groups_wait(void **state)
{
    (void)state;
    need(reopen());
    need(send_one(1, false));
    assert_int_equal(js.answered, 1);
    for (int i = 0; i < 255; i++) need(send_one(1, false));
    assert_int_equal(js.last, 1);
    need(send_one(1, false));
    assert_int_equal(js.last, 257);
    need(send_one(128 << 10, false));
    assert_int_equal(js.last, 257);
    need(send_one(128 << 10, false));
    assert_int_equal(js.last, 259);
    for (int i = 0; i < 100; i++) need(send_one(1, true));
    assert_int_equal(js.most_waiting, 32);
    need(nats_stream_drain(stream, &error));
    assert_int_equal(js.answered, js.asked);
}

static void only_the_expected_acknowledgement_counts(void **state)
{
    static const struct {
        const char *answer;
        int code;
        const char *message;
    } cases[] = {{"{\"seq\":2}", DSDN_E_LOCKED, "does not end where expected"},
                 {"{\"seq\":1,\"duplicate\":true}", DSDN_E_LOCKED, "does not end"},
                 {"{\"error\":{\"err_code\":10059}}", DSDN_E_LOCKED, "does not end"},
                 {"{\"error\":{\"err_code\":10070}}", DSDN_E_LOCKED, "does not end"},
                 {"{\"error\":{\"err_code\":10071}}", DSDN_E_LOCKED, "does not end"},
                 {"{\"error\":{\"err_code\":10077,\"description\":\"disk full\"}}", DSDN_E_AGAIN, "disk full"},
                 {"{", DSDN_E_AGAIN, "cannot parse"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        js_reset();
        js.answer = cases[i].answer;
        need(reopen());
        assert_refused(send_one(1, false), cases[i].code, cases[i].message, "check");
    }
}

/* ---- the messages ---- */

static void the_state_comes_first_and_then_each_batch(void **state)
{
    char text[200], hex[65];
    (void)state;
    append(2, 1);
    need(step());
    unsigned link = nth("dsdn.start", 0);
    assert_true(link > 1);
    for (unsigned i = 1; i < link; i++) {
        assert_string_equal(js.at[i].id, id_of('s', 0, i - 1, 0, net.genesis.hash));
        assert_has(js.at[i].subject, "dsdn.row.");
        assert_has(js.at[i].body, "{\"seq\":null,\"table\":\"");
    }
    assert_string_equal(js.at[link].id, id_of('t', 0, link - 1, 0, net.genesis.hash));
    assert_has(js.at[link].body, "{\"next\":\"0\",");
    for (unsigned batch = 0; batch < 2; batch++) {
        const struct net_node *n = &net.nodes[chain[batch]];
        unsigned end = nth("dsdn.batch", batch);
        assert_true(end > link + 2);
        for (unsigned i = link + 1; i <= end; i++) {
            assert_string_equal(js.at[i].id, id_of(i < end ? 'c' : 'b', batch, i - link - 1, link, n->hash));
            assert_has(js.at[i].subject, i == link + 1 ? "dsdn.event." : i < end ? "dsdn.row." : "dsdn.batch");
            assert_has(js.at[i].body, batch ? "\"seq\":\"1\"" : "\"seq\":\"0\"");
            assert_string_not_equal(js.at[i].body, js.at[i - 1].body);
        }
        (void)snprintf(text, sizeof text, "\"hash\":\"%s\",\"time_ms\":\"%llu\",\"event_count\":\"%u\"", sodium_bin2hex(hex, sizeof hex, n->hash, 32),
                       (unsigned long long)n->header.time_ms, batch + 1);
        assert_has(js.at[end].body, text);
        assert_has(js.at[end].body, sodium_bin2hex(hex, sizeof hex, net.genesis.hash, 32));
        link = end;
    }
    assert_int_equal(js.last, link);
    assert_int_equal(publisher->counts.messages, link);
    assert_int_equal(publisher->counts.next, 2);
    assert_int_equal(publisher->counts.time_ms, net.nodes[chain[1]].header.time_ms);
    assert_has(js.bookmark, "idle ");
    assert_string_equal(js.bookmark + 5, id_of('t', 2, link - 1, 0, hash_before(2)));
}

static void a_body_that_is_too_large_is_omitted(void **state)
{
    (void)state;
    append(1, 1);
    need(step());
    const unsigned all = js.last, samples[] = {1, nth("dsdn.start", 0) + 1};
    const size_t lengths[] = {strlen(js.at[samples[0]].body), strlen(js.at[samples[1]].body)};
    for (size_t i = 0; i < 4; i++) {
        bool fits = i % 2;
        js_reset();
        js.max_payload = (int64_t)lengths[i / 2] + 511 + fits;
        start_mirror();
        need(step());
        assert_int_equal(js.last, all);
        assert_int_equal(!strstr(js.at[samples[i / 2]].body, "\"omitted\":true}"), fits);
        assert_true(fits || publisher->counts.omitted);
    }
}

/* ---- continuing ---- */

static void a_stream_is_the_same_wherever_the_connection_broke(void **state)
{
    (void)state;
    append(3, 1);
    need(step());
    const unsigned all = js.last, start = nth("dsdn.start", 0);
    const uint64_t whole = digest_of_stream();
    for (unsigned at = 1; at <= all; at = at == 3 ? start - 1 : at + 1)
        for (int expired = 0; expired < 2; expired++) {
            js_reset();
            start_mirror();
            js.breaks_at = at;
            assert_refused(step(), DSDN_E_AGAIN, "cannot publish", "is running");
            assert_has(js.bookmark, "settled ");
            js.removed = expired ? js.last : 0;
            if (at % 2) start_mirror();
            need(step());
            assert_int_equal(digest_of_stream(), whole);
        }
}

static void nothing_is_stored_after_a_lost_message(void **state)
{
    (void)state;
    need(step());
    const unsigned before = js.last;
    append(2, 1);
    js.loses = before + 2;
    assert_refused(step(), DSDN_E_LOCKED, "does not end where expected", "only one mirror");
    assert_int_equal(js.last, before + 1);
    assert_int_equal(publisher->counts.next, 0);
    need(step());
    assert_int_equal(nth("dsdn.batch", 1), js.last);
}

static void the_messages_of_others_stop_it(void **state)
{
    (void)state;
    append(1, 1);
    need(step());
    js_store("dsdn.other", js.at[js.last].id, "", 0);
    now_ms += 999;
    need(step());
    now_ms += 1;
    assert_refused(step(), DSDN_E_LOCKED, "does not end where expected", "only one mirror");
    assert_refused(step(), DSDN_E_FORMAT, "was not published by this version", "new stream");
    js.removed = js.last;
    assert_refused(step(), DSDN_E_INCOMPLETE, "no bookmark accounts for it", "new stream");
    js_truncate(js.last - 2);
    assert_refused(step(), DSDN_E_INCOMPLETE, "no bookmark accounts for it", "new stream");
    *js.bookmark = 0;
    assert_refused(step(), DSDN_E_INCOMPLETE, "no bookmark accounts for it", "new stream");
}

static void the_stream_of_another_network_is_left_alone(void **state)
{
    (void)state;
    js_store("dsdn.start", "t1.0.0.0.000102030405060708090a0b0c0d0e0f.1011121314151617", "", 0);
    assert_refused(step(), DSDN_E_WRONG_GENESIS, "another network", NULL);
    assert_int_equal(js.last, 1);
}

static void a_step_ends_after_a_second(void **state)
{
    (void)state;
    append(3, 1);
    ms_per_reading = 500;
    need(step());
    assert_int_equal(publisher->counts.next, 2);
    assert_false(publisher->caught_up);
    need(step());
    assert_int_equal(publisher->counts.next, 3);
    assert_true(publisher->caught_up);
}

static void only_settled_batches_are_published_by_default(void **state)
{
    (void)state;
    append(3, 1);
    for (publisher->settled = 0; publisher->settled < 3; publisher->settled++) {
        need(step());
        assert_int_equal(publisher->counts.next, publisher->settled);
        assert_int_equal(nth("dsdn.batch", (unsigned)publisher->settled), 0);
    }
    publisher->settled = 0;
    publisher->unsettled = true;
    need(step());
    assert_int_equal(publisher->counts.next, 3);
}

/* ---- forks ---- */

static void assert_rolled_back(unsigned at, unsigned next, unsigned link)
{
    assert_int_equal(nth("dsdn.rollback", 0), at);
    assert_string_equal(js.at[at].id, id_of('r', next, at - link - 1, link, hash_before(next)));
    assert_string_equal(js.at[at + 1].id, id_of('c', next, 0, at, hash_before(next + 1)));
    assert_int_equal(publisher->counts.rollbacks, 1);
    assert_int_equal(publisher->counts.next, batches);
}

static void a_fork_is_a_rollback_only_with_unsettled(void **state)
{
    (void)state;
    append(3, 1);
    need(step());
    const unsigned before = js.last;
    cut(1);
    append(3, 2);
    assert_refused(step(), DSDN_E_CHAIN, "not known to be in the log", "--unsettled");
    assert_int_equal(js.last, before);
    publisher->unsettled = true;
    js.removed = nth("dsdn.batch", 0);
    assert_refused(step(), DSDN_E_CHAIN, "no longer holds the batch before the fork", "new stream");
    js.removed--;
    need(step());
    assert_rolled_back(before + 1, 1, nth("dsdn.batch", 0));
    assert_has(js.at[before + 1].body, "{\"next\":\"1\",");
    start_mirror();
    need(step());
    assert_int_equal(publisher->counts.messages, 0);
}

static void a_log_that_is_behind_is_awaited_unless_it_has_forked(void **state)
{
    (void)state;
    append(4, 1);
    need(step());
    const unsigned before = js.last;
    cut(3);
    assert_refused(step(), DSDN_E_AGAIN, "at batch 4, ahead of the log at batch 3", "wait");
    publisher->unsettled = true;
    assert_refused(step(), DSDN_E_AGAIN, "at batch 4, ahead of the log at batch 3", "wait");
    cut(0);
    append(1, 2);
    need(step());
    assert_rolled_back(before + 1, 0, nth("dsdn.start", 0));
}

static void expired_unsettled_messages_are_rolled_back_to_the_bookmark(void **state)
{
    (void)state;
    publisher->unsettled = true;
    append(1, 1);
    need(step());
    const unsigned marked = js.last;
    append(1, 1);
    js.breaks_at = marked + 3;
    assert_int_equal(step(), DSDN_E_AGAIN);
    assert_has(js.bookmark, "unsettled t1.1.");
    js.removed = js.last;
    need(step());
    assert_rolled_back(marked + 3, 1, marked);
}

/* ---- the service around it ---- */

static void tick_after(uint64_t ms)
{
    now_ms += ms;
    need(mirror_nats_tick(&mirror, &error));
}

static bool unhealthy_for(const char *code)
{
    struct health health = {0};
    mirror_nats_health(&mirror, &health);
    return health.code && (!code || strcmp(health.code, code) == 0);
}

static void the_pause_after_failures_doubles_up_to_30_seconds(void **state)
{
    (void)state;
    assert_true(unhealthy_for("CATCHING_UP"));
    js.refusal = NATS_NO_SERVER;
    tick_after(0);
    assert_true(unhealthy_for("NATS"));
    for (uint64_t pause = 250, i = 1; i < 10; i++, pause = pause * 2 > 30000 ? 30000 : pause * 2) {
        tick_after(pause - 1);
        assert_int_equal(js.connections, i);
        tick_after(1);
        assert_int_equal(js.connections, i + 1);
    }
    js.refusal = NATS_OK;
    tick_after(30000);
    assert_false(unhealthy_for(NULL));
    assert_true(mirror_nats_done(&mirror));
    assert_true(logged("is up to date"));

    append(1, 1);
    js.breaks_at = js.last + 1;
    js.refusal = NATS_NO_SERVER;
    tick_after(99);
    assert_false(logged("reconnecting"));
    tick_after(1);
    assert_true(logged("reconnecting"));
    assert_false(mirror_nats_done(&mirror));
    tick_after(0);
    js.refusal = NATS_OK;
    tick_after(250);
    assert_int_equal(mirror.host.log.next, 1);
    assert_false(logged("is up to date"));
}

static void a_step_that_takes_over_ten_seconds_is_reported(void **state)
{
    (void)state;
    tick_after(0);
    now_ms += 10000;
    mirror.nats.calling = true;
    assert_false(unhealthy_for(NULL));
    now_ms++;
    assert_true(unhealthy_for("CATCHING_UP"));
    mirror.nats.calling = false;
    assert_false(unhealthy_for(NULL));
}

static void a_rollback_of_the_log_makes_it_find_its_place_again(void **state)
{
    (void)state;
    tick_after(0);
    mirror.host.generation++;
    tick_after(0);
    assert_int_equal(js.connections, 2);
    tick_after(100);
    assert_int_equal(js.connections, 2);
}

static void a_single_run_gives_up_except_on_a_race(void **state)
{
    (void)state;
    options.once = true;
    js.refusal = NATS_NO_SERVER;
    assert_int_equal(mirror_nats_tick(&mirror, &error), DSDN_E_AGAIN);
    assert_has(error.message, "To do: check that the NATS server is running");
    js.refusal = NATS_OK;
    js.answer = "{\"seq\":9}";
    tick_after(0);
    assert_true(unhealthy_for("NATS"));
    tick_after(250);
    assert_true(mirror_nats_done(&mirror));
}

static void lost_messages_and_rollbacks_are_reported(void **state)
{
    struct figure figures[8];
    (void)state;
    publisher->unsettled = true;
    append(2, 1);
    tick_after(0);
    const unsigned all = js.last;
    js_truncate(all - 2);
    tick_after(1000);
    tick_after(0);
    assert_true(logged("has lost 2 stored messages"));
    assert_int_equal(js.last, all);
    cut(1);
    append(2, 2);
    tick_after(0);
    assert_false(logged_has("has lost"));
    assert_true(logged("sent a rollback"));
    const uint64_t expected[] = {3, net.nodes[chain[2]].header.time_ms, js.last + 2, 0, 1, 3};
    assert_int_equal(mirror_nats_figures(&mirror, figures), 6);
    for (size_t i = 0; i < 6; i++) assert_int_equal(figures[i].value, expected[i]);
}

static void a_directory_without_a_settled_batch_is_reported_once(void **state)
{
    (void)state;
    append(1, 1);
    dsdn_store_close(store);
    store = publisher->store = NULL;
    tick_after(0);
    assert_true(logged("records no settled batch"));
    tick_after(100);
    assert_false(logged("records no settled batch"));
    assert_int_equal(nth("dsdn.start", 0), js.last);
}

static void a_log_that_begins_too_late_publishes_nothing(void **state)
{
    const struct dsdn_store_options writing = {.write = true};
    struct dsdn_store_start from = {.sequence = 2, .event = 2};
    const struct path shorter = sub(&dir, "shorter");
    (void)state;
    append(2, 1);
    need(step());
    publisher_disconnect(publisher);
    dsdn_store_close(store);
    memcpy(from.prev, hash_before(2), 32);
    need(dsdn_store_create(shorter.text, &writing, (struct dsdn_view){net.genesis.bytes, net.genesis.len},
                           net.genesis.hash, &from, &error));
    need(dsdn_store_open(shorter.text, &writing, &store, NULL, &error));
    publisher->store = store;
    assert_refused(step(), DSDN_E_AGAIN, "no batches yet", "wait");
    append(1, 1);
    need(step());
    assert_int_equal(nth("dsdn.batch", 2), js.last);
    publisher_disconnect(publisher);
    js_truncate(nth("dsdn.batch", 1) - 1);
    assert_refused(step(), DSDN_E_INCOMPLETE, "needs batch 1, but the log begins at batch 2", "longer log");
}

static void an_expired_initial_state_is_continued_even_with_unsettled(void **state)
{
    (void)state;
    publisher->unsettled = true;
    js.breaks_at = 3;
    assert_int_equal(step(), DSDN_E_AGAIN);
    js.removed = js.last;
    publisher->unsettled = false;
    need(step());
    assert_int_equal(nth("dsdn.start", 0), js.last);
}

static void a_failure_without_advice_ends_the_service(void **state)
{
    (void)state;
    js_store("dsdn.start", "t1.0.0.0.000102030405060708090a0b0c0d0e0f.1011121314151617", "", 0);
    assert_int_equal(mirror_nats_tick(&mirror, &error), DSDN_E_WRONG_GENESIS);
    assert_has(error.message, "another network");
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    return (void)f, store;
}

static void a_followers_batches_are_published_once_settled_and_durable(void **state)
{
    (void)state;
    options.log = NULL;
    append(3, 1);
    tick_after(0);
    assert_int_equal(js.connections, 0);
    mirror.host.has_state = true;
    mirror.host.log = (struct dsdn_follow_status){.next = 3, .settled = 1, .durable = 1};
    tick_after(0);
    assert_true(mirror_nats_done(&mirror) && publisher->counts.next == 1);
    mirror.host.log.settled = 2;
    tick_after(0);
    assert_false(mirror_nats_done(&mirror));
    mirror.host.log.durable = 3;
    tick_after(0);
    assert_true(mirror_nats_done(&mirror) && publisher->counts.next == 2 && mirror.host.log.next == 3);
    publisher->unsettled = true;
    tick_after(0);
    assert_int_equal(publisher->counts.next, 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define TEST_WITH_DA(name) cmocka_unit_test_setup_teardown(name, set_up_with_da, tear_down)

INSTEAD(natsStatus, natsOptions_SetUserCredentialsFromFiles,
        (natsOptions * o, const char *file, const char *seed))
{
    assert_true(o && file == stream->options.credentials && !seed);
    return strcpy(js.login, "JWT"), NATS_OK;
}

INSTEAD(natsStatus, natsOptions_LoadCertificatesChain, (natsOptions * o, const char *file, const char *key))
{
    assert_true(o && file == stream->options.credentials && key == file);
    return strcpy(js.login, "certificate"), NATS_OK;
}

static void the_index_is_shared_only_with_tables_that_read_the_same_directory(void **unused)
{
    (void)unused;
    for (int i = 0; i < 4; i++) {
        options.log = i & 1 ? dir.text : NULL, options.unsettled = mirror.has_database = i & 2;
        need(mirror_nats_open(&mirror, &error));
        assert_true(publisher->path == (i & 1 ? dir.text : mirror.dir) &&
                    publisher->other == (i == 3 ? &mirror.feed : NULL));
        assert_true(publisher->unsettled == options.unsettled && publisher->stopped == &mirror.stopped);
    }
    append(1, 1);
    tick_after(0);
    assert_true(mirror.nats.begun && mirror.nats.shown.next == 1 && mirror.host.log.next == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_possible_positions_are_read),
        cmocka_unit_test(urls_and_names_are_checked),
        TEST(credentials_are_read_for_each_connection),
        TEST(a_tls_url_demands_tls),
        TEST(each_failure_to_connect_has_its_advice),
        TEST(missing_streams_are_created_and_existing_ones_checked),
        TEST(messages_are_sent_in_groups_and_few_groups_wait),
        TEST(only_the_expected_acknowledgement_counts),
        TEST(the_state_comes_first_and_then_each_batch),
        TEST(a_body_that_is_too_large_is_omitted),
        TEST(a_stream_is_the_same_wherever_the_connection_broke),
        TEST(nothing_is_stored_after_a_lost_message),
        TEST(the_messages_of_others_stop_it),
        TEST(the_stream_of_another_network_is_left_alone),
        TEST(a_step_ends_after_a_second),
        TEST_WITH_DA(only_settled_batches_are_published_by_default),
        TEST(a_fork_is_a_rollback_only_with_unsettled),
        TEST(a_log_that_is_behind_is_awaited_unless_it_has_forked),
        TEST(expired_unsettled_messages_are_rolled_back_to_the_bookmark),
        TEST(the_pause_after_failures_doubles_up_to_30_seconds),
        TEST(a_step_that_takes_over_ten_seconds_is_reported),
        TEST(a_single_run_gives_up_except_on_a_race),
        TEST(a_rollback_of_the_log_makes_it_find_its_place_again),
        TEST(lost_messages_and_rollbacks_are_reported),
        TEST_WITH_DA(a_directory_without_a_settled_batch_is_reported_once),
        TEST(a_log_that_begins_too_late_publishes_nothing),
        TEST(an_expired_initial_state_is_continued_even_with_unsettled),
        TEST(a_failure_without_advice_ends_the_service),
        TEST_WITH_DA(a_followers_batches_are_published_once_settled_and_durable),
        TEST(the_index_is_shared_only_with_tables_that_read_the_same_directory),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)nats_CloseAndWait(0); /* libnats frees messages in a thread of its own */
    return failed;
}
