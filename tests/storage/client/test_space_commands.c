/* link: --wrap=remote_status
 * dsdn_deploy --wrap=client_space_open --wrap=client_space_close --wrap=client_space_wait
   --wrap=client_space_turn --wrap=client_space_progress --wrap=client_space_flush --wrap=client_space_fund
   --wrap=remote_calls --wrap=agent_now --wrap=client_quote_placement --wrap=space_requests_ask
   --wrap=clock_ticks
 --wrap=space_list --wrap=space_upkeep --wrap=clock_time */
/* Deployments, CAR files and upkeep on a network in memory, beside a scripted gateway. */
#include "products/storage/client/files/car.h"
#include "tests/support/client_space_rig.h"
#include "products/compute/client/deploy/store.h"

/* ---- deployments ---- */

static int deploy(const char *page)
{
    struct deploy_run run;
    put("site/index.html", page);
    return deploy_project(&w.client, "site", &w.options, &w.d, &run, &rig.error);
}

static void a_deployment_sends_only_what_differs(void **state)
{
    (void)state;
    put("site/gone", "g");
    put("site/same", "ss");
    RIG_OK(deploy("one"));
    assert_true(w.d.files == 3 && w.d.bytes == 6 && w.d.sent_files == 3 && w.d.time_ms == 5000 && !*w.d.url);
    assert_true(w.paid.bytes == 6 + DEPLOY_RECORD_MAX && w.paid.files == 4 && w.paid.copies == 3);
    assert_true(bucket_settings(published())->enc && bucket_settings(published())->keep_ms == 2592000000);
    RIG_OK(deploy("one"));
    assert_true(w.payments == 1 && w.d.time_ms == 5000 && !w.d.sent_files);
    RIG_OK(deploy("two"));
    assert_true(w.d.sent_files == 1 && w.d.sent_bytes == 3 && w.d.time_ms == 5001);
    assert_int_equal(unlink("site/gone"), 0);
    RIG_OK(deploy("two"));
    rig_expect(published(), "index.html", "two");
    rig_expect(published(), "same", "ss");
    rig_expect(published(), "gone", NULL);
}

static void more_copies_send_everything_again(void **state)
{
    static const struct {
        const char *intent;
        uint32_t nodes, copies, sent, warnings;
    } steps[] = {{"priority: normal", 2, 2, 1, 1},
                 {"priority: normal", 3, 3, 1, 0},
                 {"priority: high", 4, 4, 1, 0},
                 {"priority: low", 0, 4, 0, 0}};
    (void)state;
    for (size_t i = 0; i < COUNT(steps); i++) {
        put("site/dsdn.yaml", steps[i].intent);
        w.nodes = steps[i].nodes;
        w.notices[DSDN_NOTICE_WARNING] = 0;
        RIG_OK(deploy("page"));
        rig_expect(published(), "index.html", "page");
        assert_int_equal(bucket_settings(published())->copies, steps[i].copies);
        assert_int_equal(w.d.sent_files, steps[i].sent);
        assert_int_equal(w.notices[DSDN_NOTICE_WARNING], steps[i].warnings);
    }
}

static bool agree(void *self, const char *name)
{
    (void)self;
    assert_string_equal(name, "open");
    return true;
}

static void a_deployment_keeps_its_visibility_and_spares_other_buckets(void **state)
{
    static const struct {
        struct deploy_options options;
        int rc;
    } refused[] = {{{.name = "test", .is_public = true}, DSDN_E_USAGE},
                   {{.name = "open"}, DSDN_E_USAGE},
                   {{.name = "files"}, DSDN_E_EXISTS},
                   {{.name = "No"}, DSDN_E_USAGE},
                   {{.name = "new", .gateway = "ftp://a.test"}, DSDN_E_USAGE}};
    struct deployment *all;
    size_t cnt;
    (void)state;
    RIG_OK(deploy("page"));
    RIG_OK(up("site", "dsdn://files"));
    w.options.may_publish = agree;
    RIG_OK(deploy("page"));
    w.options.name = "open";
    RIG_OK(deploy("page"));
    for (size_t i = 0; i < COUNT(refused); i++) {
        w.options = refused[i].options;
        assert_int_equal(deploy("other"), refused[i].rc);
    }
    put("site/dsdn.yaml", "visibility: private");
    w.options = (struct deploy_options){.name = "new", .is_public = true};
    assert_int_equal(deploy("other"), DSDN_E_USAGE);
    assert_int_equal(w.payments, 2);
    RIG_OK(deploy_list(&w.client, &w.options, &all, &cnt, &rig.error));
    assert_true(cnt == 2 && !strcmp(all[0].name, "open") && *all[0].url && all[1].spec.encrypted);
    assert_int_equal(w.notices[DSDN_NOTICE_WARNING], 0);
    free(all);

    RIG_OK(down("dsdn://open", "copy"));
    RIG_OK(up("copy", "dsdn://new"));
    assert_int_equal(deploy_find(&w.client, &w.options, &w.d, &rig.error), DSDN_E_MALFORMED);
}

static void each_rollback_goes_further_back(void **state)
{
    (void)state;
    put("site/first", "f");
    RIG_OK(deploy("one"));
    assert_int_equal(rename("site/first", "site/later"), 0);
    RIG_OK(deploy("two"));
    RIG_OK(deploy("end"));
    RIG_OK(bucket_snapshot_create(published(), "last", NULL, &rig.error));
    side_flush(&rig.sides[1]);
    for (int i = 0; i < 2; i++) {
        RIG_OK(deploy_rollback(&w.client, &w.options, NULL, &w.d, &rig.error));
        rig_expect(published(), "index.html", i ? "one" : "two");
        rig_expect(published(), "first", i ? "f" : NULL);
        rig_expect(published(), "later", i ? NULL : "f");
        assert_int_equal(w.paid.files, i ? 4 : 2);
    }
    assert_int_equal(deploy_rollback(&w.client, &w.options, NULL, &w.d, &rig.error), DSDN_E_NOT_FOUND);
    assert_int_equal(deploy_rollback(&w.client, &w.options, "none", &w.d, &rig.error), DSDN_E_NOT_FOUND);
    RIG_OK(deploy_rollback(&w.client, &w.options, "last", &w.d, &rig.error));
    rig_expect(published(), "index.html", "end");
}

static void write_record_elsewhere(void)
{
    rig_put(published(), DEPLOY_RECORD, rig_get(published(), DEPLOY_RECORD));
    (void)space_reached(rig.sides[1].space, NULL, space_serial(rig.sides[1].space), BUCKET_LOG, NULL);
    rig_turns(w.head_start);
}

static void an_overtaken_deployment_changes_nothing(void **state)
{
    (void)state;
    RIG_OK(deploy("one"));
    t.on_fund = write_record_elsewhere;
    for (w.head_start = 2; w.head_start <= 3;
         w.head_start++) { /* the other commit arrives after our write, or before it */
        assert_int_equal(deploy("two"), DSDN_E_EXISTS);
        assert_non_null(strstr(rig.error.message, "another machine"));
        rig_expect(published(), "index.html", "one");
        assert_null(strstr(list("dsdn://test", true), "conflicts"));
    }
}

/* ---- CAR files, with blocks of one byte that their CIDs contain ---- */

#define CAR_HEADER       "1aa265726f6f747381d82a460001550001616776657273696f6e01"
#define BLOCK(cid, byte) "0601550001" #cid #byte
#define CID_A            "bafkqaalb"

static void on_root(const char *cid)
{
    assert_string_equal(cid, CID_A);
    rig_expect(published(), "p/" CID_A, "a");
}

static int import(const char *hex, bool replace)
{
    uint8_t bytes[128];
    assert_true(dsdn_hex_decode(hex, strlen(hex) / 2, bytes));
    spew("in.car", bytes, strlen(hex) / 2);
    return client_car_import(&w.space, &(struct car_job){"dsdn://test/p", "in.car", replace, on_root, false},
                             &t.bucket.settings, &rig.error);
}

static int export_to(const char *path, bool replace)
{
    return client_car_export(&w.space, &(struct car_job){"dsdn://test/p/", path, replace, NULL, false}, &rig.error);
}

static void a_car_file_is_checked_in_both_directions(void **state)
{
    static const char car[] = CAR_HEADER BLOCK(62, 62) BLOCK(61, 61) BLOCK(62, 62);
    char hex[sizeof car];
    size_t len;
    (void)state;
    w.turn_rc = DSDN_E_INTERRUPTED;
    assert_int_equal(import(car, false), DSDN_E_INTERRUPTED);
    w.turn_rc = 0;
    assert_int_not_equal(import("00", false), DSDN_OK);
    assert_int_equal(w.payments, 0);
    assert_int_equal(import(CAR_HEADER BLOCK(62, 62) BLOCK(61, 63), false), DSDN_E_CHECKSUM);
    assert_int_equal(rig.error.offset, 27 + 7);
    assert_int_equal(export_to("out.car", false), DSDN_E_NOT_FOUND);
    uint64_t serial = space_serial(w.space.space);
    RIG_OK(import(car, false));
    assert_int_equal(space_serial(w.space.space), serial + 2); /* one block and the outline */
    assert_int_equal(import(car, false), DSDN_E_EXISTS);
    assert_true(w.payments == 2 && w.paid.copies == 3);

    rig_put(published(), "p/" CID_A, "x");
    side_flush(&rig.sides[1]);
    assert_int_equal(export_to("out.car", false), DSDN_E_CHECKSUM);
    RIG_OK(import(car, true));
    RIG_OK(export_to("out.car", false));
    assert_int_equal(status_of("out.car").st_mode & 0777, 0600);
    assert_int_equal(export_to("out.car", false), DSDN_E_EXISTS);
    rig_delete(published(), "p/" CID_A);
    side_flush(&rig.sides[1]);
    assert_int_equal(export_to("out.car", true), DSDN_E_NOT_FOUND);
    uint8_t *bytes = slurp("out.car", &len);
    assert_int_equal(len, sizeof car / 2);
    dsdn_hex_encode(bytes, len, hex);
    assert_string_equal(hex, car);
    free(bytes);
}

/* ---- the gateway; each pause takes a second and a batch ---- */

static void a_command_waits_for_what_the_gateway_has_acknowledged(void **state)
{
    const struct scripted busy = {"flush", .rc = DSDN_E_AGAIN};
    (void)state;
    RIG_OK(client_space_flush_gateway(&w.space, &rig.error));
    PLAY(busy, {"flush", .reply = {.serial = 7, .unstored_bytes = 90, .lacks_funds = true}},
         {"flush 7", .reply = {.serial = 7, .unstored_bytes = 50}}, {"flush 7", .rc = DSDN_E_AGAIN},
         {"flush 7", .reply = {.flushed = true, .sequence = 20}});
    assert_int_equal(client_space_flush_gateway(&w.space, &rig.error), DSDN_OK);
    assert_true(w.payments == 1 && w.paid.bytes == 90 && w.progress == 2);
    assert_int_equal(rig.net->state.sequence, 20);
    PLAY({"flush", .foreign = true}, {"flush", .reply.failed = true}, {"flush", .rc = DSDN_E_MALFORMED}, busy,
         busy, busy, busy);
    static const int results[] = {DSDN_OK, DSDN_E_IO, DSDN_E_MALFORMED, DSDN_E_AGAIN};
    for (size_t i = 0; i < COUNT(results); i++)
        assert_int_equal(client_space_flush_gateway(&w.space, &rig.error), results[i]);
}

static void a_gateway_that_lags_is_awaited_and_one_that_fails_is_a_warning(void **state)
{
    (void)state;
    rig_turns(3);
    const uint64_t now = rig.net->state.sequence;
    PLAY({"space", .reply.sequence = now - 1}, {"space", .reply.sequence = now},
         {"space", .rc = DSDN_E_NOT_FOUND}, {"space", .rc = DSDN_E_IO}, {"space", .rc = DSDN_E_INTERRUPTED});
    for (int i = 0; i < 4; i++) {
        assert_int_equal(client_space_await_gateway(&w.space, &rig.error),
                         i < 3 ? DSDN_OK : DSDN_E_INTERRUPTED);
        assert_int_equal(w.notices[DSDN_NOTICE_WARNING], i >= 2);
    }
}

INSTEAD(void, remote_status, (const struct remote *r, struct remote_status *status))
{
    (void)r;
    *status = (struct remote_status){.balance = (uint64_t)w.payments};
}

static void the_gateway_does_the_upkeep_of_its_buckets(void **state)
{
    const struct scripted started = {"compact test start",
                                     .reply = {.upkeep_code = DSDN_E_AGAIN, .upkeep_work = 1}};
    struct upkeep_report report;
    (void)state;
    rig.sides[1].options.claims = true;
    side_flush(side_start(1));
    PLAY({"compact test start", .rc = DSDN_E_AGAIN}, started,
         {"compact test", .reply.upkeep.deleted_packs = 4});
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_OK);
    assert_true(report.deleted_packs == 4 && w.progress == 1);
    PLAY(started, {"compact test", .rc = DSDN_E_NOT_FOUND});
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_E_IO);

    const struct scripted incomplete = {"compact test start", .reply.upkeep_code = DSDN_E_INCOMPLETE};
    PLAY(incomplete, {"compact test start", .reply = {.upkeep_code = DSDN_E_INCOMPLETE, .upkeep.planned_bytes = 700}},
         {.request = "compact test start"});
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error),
                     DSDN_E_INCOMPLETE);
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_OK);
    assert_true(w.payments == 1 && w.paid.bytes == 700 && w.paid.copies == 3);
}

static void a_purge_ends_when_neither_side_deletes_more(void **state)
{
    const struct scripted runs = {"space", .reply.sequence = UINT64_MAX};
    struct upkeep_report report;
    (void)state;
    RIG_OK(deploy("page"));
    PLAY(runs, runs, {"sweep test start", .reply.upkeep = {.deleted_packs = 100, .deleted_bytes = 1 << 30}},
         {"flush", .reply.flushed = true}, runs);
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_PURGE, &report, &rig.error), DSDN_OK);
    assert_int_equal(report.deleted_packs, 100 + rig.net->count.deletes);
    assert_true(report.deleted_bytes >= 1 << 30 && !report.spared_packs && !report.spared_bytes);
}

static void upkeep_spares_the_spool_of_a_stopped_gateway(void **state)
{
    const struct scripted stopped = {"space", .rc = DSDN_E_NOT_FOUND};
    struct side *gateway = &rig.sides[1];
    struct upkeep_report report;
    (void)state;
    RIG_OK(deploy("page"));
    assert_int_equal(mkdir("gateway", 0700), 0);
    memcpy(w.client.follower.genesis.hash, gateway->options.genesis, 32);
    gateway->options.dir = "gateway/buckets";
    rig_put(published(), "key", "value");
    side_stop(gateway);
    PLAY(stopped, stopped);
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error),
                     DSDN_E_LOCKED);
    rig.net->settle_lag = 3; /* the journal keeps the write */
    side_flush(side_start(1));
    side_stop(gateway);
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_OK);
}

static void a_writing_command_compacts_once_a_day(void **state)
{
    static const struct {
        time_t hours_ago;
        bool writes, compacts;
    } cases[] = {
        {23, true, false}, {25, true, true}, {25, false, false}, {-23, true, false}, {-25, true, true}};
    (void)state;
    client_space_tidy(&w.space);
    for (size_t i = 0; i < COUNT(cases); i++) {
        set_time("upkeep", time(NULL) - cases[i].hours_ago * 3600, 0);
        w.space.options.writes = cases[i].writes;
        client_space_tidy(&w.space);
        client_space_tidy(&w.space);
        assert_int_equal(w.notices[DSDN_NOTICE_INFO], cases[i].compacts);
        w.notices[DSDN_NOTICE_INFO] = 0;
    }
}

static void a_gateway_that_purged_takes_turns_with_the_command(void **state)
{
    struct upkeep_report report;
    bool ran;
    uint64_t changes;
    (void)state;
    rig.sides[1].options.writer = t.side->options.writer;
    rig.sides[1].options.claims = true;
    side_flush(side_start(1));
    PLAY({.request = "purge test start"}, {"flush", .reply.flushed = true}, {.request = "space"},
         {"compact test start", .rc = DSDN_E_MALFORMED}, {"compact test start", .rc = DSDN_E_NOT_FOUND},
         {"space", .rc = DSDN_E_NOT_FOUND});
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_PURGE, &report, &rig.error), DSDN_OK);
    assert_int_equal(client_bucket_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &rig.error),
                     DSDN_E_MALFORMED);
    assert_true(!client_space_gateway_upkeep(&w.space, "test", UPKEEP_COMPACT, &report, &ran, &rig.error) &&
                !ran);
    assert_true(!client_space_gateway_backlog(&w.space, &changes, &rig.error) && !changes);
}

static void names_ports_and_links_are_checked(void **state)
{
    const uint8_t *id = rig.key.public_key;
    char url[DEPLOY_URL_CAP], hex[65];
    (void)state;
    assert_int_equal(store_site_url("http://a.test:123456", id, url, NULL), DSDN_E_USAGE);
    assert_int_equal(store_site_url("http://a.test:8x", id, url, NULL), DSDN_E_USAGE);
    assert_int_equal(store_site_url("http://127.0.0.10", id, url, NULL), DSDN_E_USAGE);
    w.options.name = "?";
    assert_int_equal(deploy_find(&w.client, &w.options, &w.d, &rig.error), DSDN_E_NOT_FOUND);

    RIG_OK(import(CAR_HEADER BLOCK(61, 61), false));
    rig.net->too_poor = true;
    RIG_OK(import(CAR_HEADER BLOCK(61, 61), true));
    dsdn_hex_encode(id, 32, hex);
    (void)snprintf(url, sizeof url, "dsdn://%s/%s", hex, hex);
    assert_int_equal(client_car_import(&w.space, &(struct car_job){url, "in.car", false, NULL, false},
                                       &t.bucket.settings, &rig.error),
                     DSDN_E_NOT_FOUND);
    assert_int_equal(up(".", url), DSDN_E_NOT_FOUND);
    url[20] = 'x';
    assert_int_equal(up(".", url), DSDN_E_USAGE);
    assert_int_equal(up(".", "http://test"), DSDN_E_USAGE);
    assert_int_equal(w.payments, 2);
}

static bool decline(void *asked, const char *name)
{
    (void)name;
    ++*(int *)asked;
    return false;
}

static void a_list_skips_damaged_records_and_a_rollback_other_contents(void **state)
{
    struct deployment *all;
    size_t cnt;
    int asked = 0;
    (void)state;
    w.options = (struct deploy_options){.is_public = true, .self = &asked, .may_publish = decline};
    RIG_OK(deploy("page"));
    w.options.is_public = false;
    assert_int_equal(deploy("page"), DSDN_E_USAGE);
    assert_true(asked == 1 && !w.notices[DSDN_NOTICE_INFO]);
    w.options.gateway = "ftp://a.test";
    assert_int_equal(deploy_list(&w.client, &w.options, &all, &cnt, &rig.error), DSDN_E_USAGE);

    w.options = (struct deploy_options){.name = "test"};
    side_flush(side_start(1));
    RIG_OK(bucket_snapshot_create(published(), "empty", NULL, &rig.error));
    side_flush(&rig.sides[1]);
    put("site/z", "last");
    RIG_OK(deploy("page"));
    assert_int_equal(deploy_rollback(&w.client, &w.options, "empty", &w.d, &rig.error), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(rig.error.message, "was not deployed then"));
    assert_int_equal(unlink("site/z"), 0);
    RIG_OK(deploy("page"));
    rig_expect(published(), "z", NULL);

    rig_put(published(), DEPLOY_RECORD, "junk");
    side_flush(&rig.sides[1]);
    RIG_OK(deploy_list(&w.client, &w.options, &all, &cnt, &rig.error));
    assert_true(cnt == 1 && w.notices[DSDN_NOTICE_WARNING] == 1);
    free(all);
}

static void nothing_is_paid_for_the_bucket_of_another_writer(void **state)
{
    (void)state;
    rig.sides[1].options.claims = true;
    side_flush(side_start(1));
    assert_int_equal(deploy("page"), DSDN_E_LOCKED);
    assert_int_equal(import(CAR_HEADER, false), DSDN_E_LOCKED);
    assert_int_equal(w.payments, 0);
}

FAILS(space_list, (struct space * s, void (*each)(void *, struct bucket *), void *self, ERROR),
      (s, each, self, why))

/* If set, each upkeep takes the next of these reports, and appends its mode to `modes`. */
static const struct upkeep_report *reports;
static char modes[64];

INSTEAD(int, space_upkeep,
        (struct space * s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, ERROR))
{
    int rc = call_fails("space_upkeep", why);
    if (rc || !reports) return rc ? rc : __real_space_upkeep(s, name, mode, report, why);
    (void)snprintf(strchr(modes, 0), 16, "%s %s;", space_requests_modes[mode], name ? name : "*");
    *report = *reports++;
    return DSDN_OK;
}

static uint64_t fixed_time_ms;

INSTEAD(uint64_t, clock_time, (void))
{
    return fixed_time_ms ? fixed_time_ms : __real_clock_time();
}

static void a_purge_adds_up_the_sweeps_of_both_sides(void **unused)
{
    (void)unused;
    static const struct upkeep_report own[] = {
        {.deleted_packs = 1, .deleted_bytes = 10, .spared_packs = 9, .spared_bytes = 90},
        {.deleted_packs = 4, .deleted_bytes = 40}};
    const struct scripted runs = {"space", .reply.sequence = UINT64_MAX};
    struct upkeep_report r;
    reports = own;
    *modes = 0;
    PLAY(runs, runs, {"sweep test start", .reply.upkeep = {.deleted_packs = 2, .deleted_bytes = 20}},
         {"flush", .reply.flushed = true}, runs, runs, {.request = "sweep test start"});
    RIG_OK(client_bucket_upkeep(&w.space, "test", UPKEEP_PURGE, &r, &rig.error));
    assert_true(r.deleted_packs == 7 && r.deleted_bytes == 70 && r.spared_packs == 3 && r.spared_bytes == 30);
    assert_string_equal(modes, "purge test;sweep test;");
    reports = NULL;
}

static void the_daily_compaction_warns_of_failures_but_not_of_interruptions(void **unused)
{
    (void)unused;
    static const struct {
        time_t age;
        int rc;
        unsigned warnings;
        const char *modes;
    } cases[] = {{86399, 0, 0, ""},
                 {86400, 0, 0, "compact *;"},
                 {-86399, 0, 0, ""},
                 {-86400, 0, 0, "compact *;"},
                 {86400, DSDN_E_INTERRUPTED, 0, ""},
                 {86400, DSDN_E_IO, 1, ""}};
    static const struct upkeep_report nothing;
    client_space_tidy(&w.space);
    fixed_time_ms = 1000000000;
    for (size_t i = 0; i < COUNT(cases); i++) {
        set_time("upkeep", 1000000 - cases[i].age, 0);
        reports = &nothing;
        *modes = 0;
        if (cases[i].rc) fail_named("space_upkeep", cases[i].rc);
        client_space_tidy(&w.space);
        assert_string_equal(modes, cases[i].modes);
        assert_int_equal(w.notices[DSDN_NOTICE_WARNING], cases[i].warnings);
    }
    fixed_time_ms = 0;
    reports = NULL;
}

static void a_list_of_buckets_is_awaited_and_may_be_incomplete(void **unused)
{
    (void)unused;
    static const int codes[] = {DSDN_E_AGAIN, DSDN_E_INCOMPLETE, DSDN_E_IO};
    struct deployment *all;
    uint64_t changes;
    size_t cnt;
    RIG_OK(deploy("page"));
    assert_false(mkdir("gateway", 0700) || mkdir("gateway/buckets", 0700));
    for (size_t i = 0; i < COUNT(codes); i++) {
        const int rc = codes[i] == DSDN_E_IO ? DSDN_E_IO : DSDN_OK;
        fail_named("space_list", codes[i]);
        assert_int_equal(deploy_list(&w.client, &w.options, &all, &cnt, &rig.error), rc);
        assert_true(cnt == !i && w.notices[DSDN_NOTICE_WARNING] == (i > 0));
        free(all);
        PLAY({"space", .rc = DSDN_E_NOT_FOUND});
        fail_named("space_list", codes[i]);
        assert_int_equal(client_space_gateway_backlog(&w.space, &changes, &rig.error), rc);
    }
}

static void a_rollback_skips_commits_without_a_record(void **unused)
{
    (void)unused;
    RIG_OK(deploy("1"));
    rig_delete(published(), DEPLOY_RECORD);
    rig_delete(published(), "index.html");
    side_flush(&rig.sides[1]);
    RIG_OK(deploy("22"));
    assert_int_equal(deploy_rollback(&w.client, &w.options, NULL, &w.d, &rig.error), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(rig.error.message, "no earlier deployment"));
}

static void a_private_record_in_a_public_bucket_is_refused(void **unused)
{
    (void)unused;
    RIG_OK(deploy("page"));
    RIG_OK(down("dsdn://test", "copy"));
    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    RIG_OK(up("copy", "dsdn://open"));
    w.options.name = "open";
    assert_int_equal(deploy_find(&w.client, &w.options, &w.d, &rig.error), DSDN_E_MALFORMED);
}

static void keep_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self, (void)level;
    (void)snprintf(strchr(t.listing, 0), 256, "%s\n", text);
}

static void an_import_counts_its_blocks_and_mentions_a_wrapper(void **unused)
{
    (void)unused;
    w.client.options.notice = keep_notice;
    RIG_OK(import(CAR_HEADER BLOCK(62, 62) BLOCK(61, 61) BLOCK(62, 62), false));
    assert_string_equal(t.listing, "blocks: 3, of which new: 2\n");
    RIG_OK(import("0aa16776657273696f6e02"
                  "00000000000000000000000000000000"
                  "330000000000000022000000000000000000000000000000" CAR_HEADER BLOCK(61, 61),
                  true));
    assert_non_null(strstr(t.listing, "without the index\nblocks: 1, of which new: 0\n"));
}

static void a_long_export_can_be_interrupted(void **unused)
{
    (void)unused;
    uint8_t car[27 + 64 * 7];
    assert_true(dsdn_hex_decode(CAR_HEADER BLOCK(61, 61), 34, car));
    for (size_t at = 34; at < sizeof car; at++) car[at] = car[at - 7];
    spew("in.car", car, sizeof car);
    RIG_OK(client_car_import(&w.space, &(struct car_job){"dsdn://test/p", "in.car", false, on_root, false},
                             &t.bucket.settings, &rig.error));
    w.turn_rc = DSDN_E_INTERRUPTED;
    assert_int_equal(export_to("out.car", false), DSDN_E_INTERRUPTED);
    w.turn_rc = 0;
    put("target", "");
    assert_int_equal(symlink("target", "out.car"), 0);
    RIG_OK(export_to("out.car", true));
    assert_int_equal(status_of("target").st_size, sizeof car);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(a_deployment_sends_only_what_differs),
        TEST(more_copies_send_everything_again),
        TEST(a_deployment_keeps_its_visibility_and_spares_other_buckets),
        TEST(each_rollback_goes_further_back),
        TEST(an_overtaken_deployment_changes_nothing),
        TEST(a_car_file_is_checked_in_both_directions),
        TEST(a_command_waits_for_what_the_gateway_has_acknowledged),
        TEST(a_gateway_that_lags_is_awaited_and_one_that_fails_is_a_warning),
        TEST(the_gateway_does_the_upkeep_of_its_buckets),
        TEST(a_purge_ends_when_neither_side_deletes_more),
        TEST(upkeep_spares_the_spool_of_a_stopped_gateway),
        TEST(a_writing_command_compacts_once_a_day),
        TEST(a_gateway_that_purged_takes_turns_with_the_command),
        TEST(names_ports_and_links_are_checked),
        TEST(a_list_skips_damaged_records_and_a_rollback_other_contents),
        TEST(nothing_is_paid_for_the_bucket_of_another_writer),
        TEST(a_purge_adds_up_the_sweeps_of_both_sides),
        TEST(the_daily_compaction_warns_of_failures_but_not_of_interruptions),
        TEST(a_list_of_buckets_is_awaited_and_may_be_incomplete),
        TEST(a_rollback_skips_commits_without_a_record),
        TEST(a_private_record_in_a_public_bucket_is_refused),
        TEST(an_import_counts_its_blocks_and_mentions_a_wrapper),
        TEST(a_long_export_can_be_interrupted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
