/* link: --wrap=natsConnection_RequestString --wrap=natsConnection_PublishMsg --wrap=natsSubscription_NextMsg
   --wrap=natsConnection_Connect
   --wrap=natsConnection_SubscribeSync --wrap=natsConnection_GetLastError --wrap=natsConnection_GetMaxPayload
   --wrap=natsConnection_Close
   --wrap=natsConnection_Destroy --wrap=natsOptions_SetSecure --wrap=natsOptions_SetUserInfo
   --wrap=natsOptions_SetToken
   --wrap=host_call --wrap=clock_ticks */
/* Streams that others have changed, and logs that are archives or fail. */
#include "tests/services/mirror/publisher_rig.h"

static void a_stream_that_was_deleted_or_changed_is_noticed(void **state)
{
    (void)state;
    need(reopen());
    need(send_one(1, true));
    need(send_one(1, true));
    js.answer = "{\"seq\":1}";
    assert_int_equal(nats_stream_drain(stream, &error), DSDN_E_LOCKED);
    need(send_one(1, false));
    *js.config[0] = *js.config[1] = 0;
    assert_int_equal(nats_stream_verify(stream, &error), DSDN_E_LOCKED);
    assert_int_equal(nats_bookmark_write(stream, "text", &error), DSDN_E_LOCKED);
    strcpy(js.config[0], "{\"subjects\":[1]}");
    assert_refused(reopen(), DSDN_E_AGAIN, "its only subject", "change its subjects");
}

static void a_wrong_position_is_not_continued(void **state)
{
    (void)state;
    append(1, 1);
    need(step());
    js_store("dsdn.batch", "other", "", 0);
    append(1, 1);
    assert_refused(step(), DSDN_E_LOCKED, "", "");
    assert_refused(step(), DSDN_E_FORMAT, "was not published by", "--stream");
    js_store("dsdn.batch", id_of('b', 0, 9, js.last, hash_before(1)), "", 0);
    assert_refused(step(), DSDN_E_FORMAT, "was not published by", "--stream");
    js.removed = js.last;
    strcpy(js.bookmark, "settled other");
    assert_refused(step(), DSDN_E_INCOMPLETE, "no bookmark accounts", "--stream");
}

static void a_fork_is_searched_at_most_1000_batches_back(void **state)
{
    (void)state;
    options.unsettled = true;
    start_mirror();
    append(1, 1);
    need(step());
    js_store("dsdn.batch", id_of('b', 0, 0, js.last, net.genesis.hash), "", 0);
    const unsigned forked = js.last;
    for (unsigned ahead = 1001; ahead >= 1000; ahead--) {
        publisher_disconnect(publisher);
        js_truncate(forked);
        js_store("dsdn.batch", id_of('b', ahead, 0, forked, net.genesis.hash), "", 0);
        assert_int_equal(step(), ahead > 1000 ? DSDN_E_AGAIN : DSDN_OK);
    }
    assert_int_equal(nth("dsdn.rollback", 0), forked + 2);
}

static void the_rows_of_an_archive_are_published_once_and_erased_ones_as_null(void **state)
{
    (void)state;
    unsigned erased = 0;
    publisher->path = DSDN_SOURCE_DIR "/tests/released/log.dsdn";
    publisher->store = NULL;
    need(step());
    for (unsigned i = 2; i <= js.last; i++) {
        erased += strstr(js.at[i].body, "\"row\":null") != NULL;
        assert_string_not_equal(js.at[i].body, js.at[i - 1].body);
    }
    assert_true(erased);
}

static int tick(void)
{
    now_ms += 250;
    publisher->verified_ms = now_ms;
    return mirror_nats_tick(&mirror, &error);
}

static void failures_of_the_log_are_told_apart(void **state)
{
    (void)state;
    need(step());
    dsdn_fail(&step_failure, DSDN_E_INTERRUPTED, "stopped");
    need(tick());
    dsdn_fail(&step_failure, DSDN_E_CHAIN, "another cause");
    assert_int_equal(tick(), DSDN_E_CHAIN);
    dsdn_fail(&step_failure, DSDN_E_NO_SPACE, "full");
    need(tick());
    assert_true(mirror.nats.trouble.on && logged("free some space"));
    dsdn_fail(&step_failure, DSDN_E_ROLLED_BACK, "another branch");
    for (int i = 0; i < 4; i++) need(tick());
    assert_int_equal(tick(), DSDN_E_ROLLED_BACK);
    step_failure.code = 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stream_that_was_deleted_or_changed_is_noticed),
        TEST(a_wrong_position_is_not_continued),
        TEST(a_fork_is_searched_at_most_1000_batches_back),
        TEST(the_rows_of_an_archive_are_published_once_and_erased_ones_as_null),
        TEST(failures_of_the_log_are_told_apart),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)nats_CloseAndWait(0); /* libnats frees messages in a thread of its own */
    return failed;
}
