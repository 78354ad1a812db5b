/* link: dsdn_sdk_objects --wrap=client_space_fund_ahead --wrap=client_space_tidy --wrap=client_space_renew
 --wrap=dsdn_list_files --wrap=client_space_open --wrap=client_space_close --wrap=client_space_wait
 --wrap=client_space_turn --wrap=client_space_progress --wrap=client_space_flush --wrap=client_space_fund
 --wrap=remote_calls --wrap=agent_now --wrap=clock_ticks --wrap=client_quote_placement
 --wrap=space_requests_ask
   --wrap=folder_finish --wrap=client_space_open_kept */
/* The SDK's operations on buckets, on a network in memory (docs/reference/sdk.md). */
#include "tests/support/client_space_rig.h"

#include "products/storage/client/buckets/space_as.h"
#include "tests/support/sdk_call.h"

static unsigned tidied, renewed, conflicts;
static struct folders finished;

INSTEAD(int, client_space_open_kept,
        (struct dsdn * a, const struct client_space_options *options, struct kept_journal *,
         struct client_space **space, ERROR))
{
    return __wrap_client_space_open(a, options, space, why);
}

INSTEAD(int, folder_finish, (struct folders * f, ERROR))
{
    int rc = __real_folder_finish(f, why);
    f->totals.conflicts += conflicts;
    finished = *f;
    return rc ? rc : f->host.turn(f->host.self, why);
}

INSTEAD(int, client_space_fund_ahead,
        (struct client_space * s, const struct space_need *need, uint64_t ahead, ERROR))
{
    assert_int_equal(ahead, 16 << 20);
    return __wrap_client_space_fund(s, need, why);
}

INSTEAD(void, client_space_tidy, (struct client_space * s))
{
    (void)s;
    tidied++;
}

INSTEAD(int, client_space_renew, (struct client_space * s, ERROR))
{
    (void)s, (void)why;
    renewed++;
    return DSDN_OK;
}

INSTEAD(int, dsdn_list_files, (struct dsdn * a, const uint8_t *owner, dsdn_entry_fn *each, void *self, ERROR))
{
    (void)a, (void)owner, (void)why;
    for (enum dsdn_entry_state s = DSDN_ENTRY_CURRENT; s <= DSDN_ENTRY_UNKNOWN; s++)
        each(self, &(struct dsdn_entry){.state = s});
    return DSDN_OK;
}

static int set_up(void **state)
{
    start(state);
    sdk_callbacks(&sdk, &w.client.options);
    w.client.options.home = "in/home";
    sdk.client = &w.client;
    sdk.space = 4;
    tidied = renewed = conflicts = 0;
    return 0;
}

static int tear_down(void **state)
{
    forget_call();
    held_space_close(&sdk.held);
    return stop(state);
}

static bool has_reached(enum bucket_level level)
{
    return space_reached(w.space.space, NULL, space_serial(w.space.space), level, &rig.error) == DSDN_OK;
}

static void keys_are_put_listed_read_and_removed(void **unused)
{
    (void)unused;
    put("file", "from a file");
    set_time("file", 12, 345678901);
    returns("'url':null,'copied':1,'bytes':5",
            call_with("put", "{'bucket':'test','key':'d/e/a','days':9}", "hello"));
    assert_true(w.space.options.number == 4 && w.space.options.days == 9 && w.paid.bytes == 5 &&
                w.paid.files == 1 && w.paid.copies == 3);
    assert_true(has_reached(BUCKET_LOG) && tidied == 1 && !result_has("'id':null") &&
                !result_has("warnings"));
    assert_true(progress_has("{'stage':'done','percent':100,'done':5,'total':5,'text':''}"));
    returns(
        "'bucket':'test'",
        call("put",
             "{'bucket':'dsdn://test/d/','key':'b','path':'file','flush':false,'copies':4,'cipher':'aes'}"));
    assert_true(has_reached(BUCKET_SPOOL) && !has_reached(BUCKET_LOG) && tidied == 1);
    returns("{'conflicts':0}", call("flush", "{}"));
    assert_true(has_reached(BUCKET_LOG) && renewed == 1 && w.space.options.writes);

    returns("'cipher':'aes','copies':4", call("list", "{}"));
    assert_true(result_has("'old'") && result_has("'unknown'") && !result_has("'expired'") &&
                !result_has("'other'"));
    returns("[{'type':'folder','name':'d/','key':'d/'}]", call("list", "{'bucket':'test'}"));
    returns("'name':'e/a','key':'d/e/a','size':5",
            call("list", "{'bucket':'test','prefix':'d','recursive':true}"));
    assert_true(result_has("5d41402abc4b2a76b9719d911017c592") && !w.space.options.writes);

    returns("'key':'d/b','size':11,'time_ms':12345",
            call("get", "{'bucket':'test','key':'d/b','offset':2,'length':4}"));
    assert_true(bytes_are("data", "om a") && bytes_are("log", "") && bytes_are(NULL, "") &&
                !w.space.options.writes);
    reports(EXISTS, "", call("get", "{'bucket':'test','key':'d/e/a','path':'file'}"));
    returns(
        "'type':'file'",
        call("get",
             "{'bucket':'dsdn://test','key':'d/e/a','path':'file','replace':true,'offset':1,'length':3}"));
    assert_true(strcmp(content("file"), "ell") == 0 && bytes_are("data", ""));
    reports(NOT_FOUND, "bucket test has no key", call("get", "{'bucket':'test','key':'d'}"));
    reports(NOT_FOUND, "bucket test has no key", call("get", "{'bucket':'test','key':'x'}"));

    reports(USAGE, "is a folder", call("remove", "{'bucket':'test','key':'d'}"));
    reports(NOT_FOUND, "", call("remove", "{'bucket':'test','key':'x/'}"));
    returns("'deleted':1", call("remove", "{'bucket':'test','key':'d/b'}"));
    returns("'deleted':1", call("remove", "{'bucket':'test','key':'d','recursive':true}"));
    assert_true(has_reached(BUCKET_LOG));
}

static void wrong_sources_and_options_are_refused(void **unused)
{
    static const char *const cases[][3] = {
        {"put", "{'bucket':'test','key':''}", "must not be empty"},
        {"put", "{'bucket':'test','key':'a/'}", "end with a slash"},
        {"put", "{'bucket':'test/a','key':'a'}", "name"},
        {"put", "{'bucket':'test','key':'a','path':'in'}", "not a regular file"},
        {"sync", "{'source':'in/a','destination':'dsdn://test'}", "not a folder"},
        {"sync", "{'source':'in','destination':'out'}", "between a local folder"},
        {"sync", "{'source':'dsdn://one','destination':'dsdn://two'}", "between a local folder"},
        {"sync", "{'source':'dsdn://test','destination':'out','public':true}", "are for uploads"},
        {"sync", "{'source':'dsdn://test','destination':'out','copies':1}", "are for uploads"},
        {"sync", "{'source':'dsdn://test','destination':'out','cipher':'aes'}", "are for uploads"},
        {"sync", "{'source':'dsdn://test','destination':'out','days':1}", "are for uploads"},
    };
    (void)unused;
    put("in/a", "a");
    for (size_t i = 0; i < COUNT(cases); i++) reports(USAGE, cases[i][2], call(cases[i][0], cases[i][1]));
    reports(NOT_FOUND, "opening none", call("put", "{'bucket':'test','key':'a','path':'none'}"));
}

#define UP(more) call("sync", "{'source':'in','destination':'dsdn://test/p','public':true" more "}")
#define DOWN()   call("sync", "{'source':'dsdn://test/p','destination':'out'}")

static void folders_are_synced_in_both_directions(void **unused)
{
    (void)unused;
    put("in/a", "one");
    put("in/b", "two");
    put("in/c.tmp", "three");
    put("in/home/key", "secret");
    set_time("in/a", 5, 0);
    returns("'id':null,'url':null,'copied':3", UP(",'dry_run':true"));
    assert_false(w.space.options.writes);
    sdk.gateway = (char[]){"https://gateway.invalid"};
    returns("'copied':2", UP(",'exclude':['*.tmp']"));
    assert_true(result_has(".gateway.invalid"));
    sdk.gateway = NULL;
    put("out/a", "older");
    returns("'copied':2", DOWN());
    assert_true(strcmp(content("out/a"), "one") == 0 && !w.space.options.writes);
    put("in/a", "ONE");
    set_time("in/a", 5, 0);
    assert_int_equal(unlink("in/b"), 0);
    returns("'copied':2,'bytes':8,'updated':0,'moved':0,'deleted':1", UP(",'checksum':true,'delete':true"));

    rig_put(published(), "p/", "");
    rig_put(published(), "p/../x", "x");
    rig_put(published(), "p/../y", "y");
    side_flush(&rig.sides[1]);
    rig_turns(2);
    reports(INCOMPLETE, "2 of the files failed, and the others are done; the first was ../x", DOWN());
    assert_true(result_has("'../y: "));
    returns("'name':'a'", call("list", "{'bucket':'test','prefix':'p'}"));
    assert_false(result_has("'name':''"));
}

static void conflicts_are_reported_and_a_turn_can_stop_the_call(void **state)
{
    (void)state;
    conflicts = 2;
    returns("changed 2 of the keys first, and that change stays; your uploads are in "
            "dsdn://test/" BUCKET_CONFLICTS,
            call_with("put", "{'bucket':'test','key':'a','type':'text/x'}", "a"));
    assert_string_equal(finished.options.type, "text/x");
    returns("{'conflicts':2}", call("flush", "{}"));
    w.turn_rc = DSDN_E_INTERRUPTED;
    reports(INTERRUPTED, "stopped", call("flush", "{}"));
    assert_true(renewed == 1 && progress_has("'uploading'"));
    reports(INTERRUPTED, "stopped", call_with("put", "{'bucket':'test','key':'b'}", "b"));
    assert_true(tidied == 1 && progress_has("'uploading','percent':95"));
    w.turn_rc = DSDN_OK;
    put("in/a", "one");
    reports(INCOMPLETE, "not a mirror", call("sync", "{'source':'in','destination':'dsdn://test','delete':true}"));
}

static void put_unflushed(void)
{
    returns("'copied':1", call_with("put", "{'bucket':'test','key':'a','flush':false}", "a"));
    assert_true(has_reached(BUCKET_SPOOL));
}

static bool spaces_are(unsigned opened, unsigned closed)
{
    return w.opened == opened && w.closed == closed;
}

static void unflushed_writes_share_one_opening_of_the_space(void **)
{
    put_unflushed();
    put_unflushed();
    returns("'deleted':1", call("remove", "{'bucket':'test','key':'a','flush':false}"));
    held_space_expire(&sdk.held);
    put_unflushed();
    assert_true(spaces_are(1, 0));

    returns("'key':'a'", call("get", "{'bucket':'test','key':'a'}"));
    assert_true(spaces_are(2, 2));

    put_unflushed();
    returns("'copied':1", call_with("put", "{'bucket':'test','key':'b','flush':false,'days':9}", "b"));
    assert_true(spaces_are(4, 3) && w.space.options.days == 9);
}

static void a_held_space_is_given_up_for_other_writers(void **)
{
    put_unflushed();
    rig.now_ms += 1000;
    held_space_expire(&sdk.held);
    assert_true(spaces_are(1, 1));

    put_unflushed();
    rig.now_ms += 5000;
    put_unflushed();
    assert_true(spaces_are(3, 2));

    reports(NOT_FOUND, "", call("remove", "{'bucket':'test','key':'x/','flush':false}"));
    assert_true(spaces_are(3, 3));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(keys_are_put_listed_read_and_removed),
        TEST(wrong_sources_and_options_are_refused),
        TEST(folders_are_synced_in_both_directions),
        TEST(conflicts_are_reported_and_a_turn_can_stop_the_call),
        TEST(unflushed_writes_share_one_opening_of_the_space),
        TEST(a_held_space_is_given_up_for_other_writers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
