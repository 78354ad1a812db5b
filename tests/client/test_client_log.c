/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=follower_state
 --wrap=follower_behind --wrap=follower_away --wrap=follower_open_layers --wrap=fallback_current
 --wrap=dsdn_follow_status --wrap=dsdn_da_head --wrap=height_cache_top --wrap=fsync --wrap=futimens
 --wrap=sendfile
 --wrap=dsdn_shelf_settled --wrap=linkat */
/* Where a command gets its log from: during an outage (client/outage.h), and beside other commands
 * (client/log_copy.h). */
#include "tests/support/chain_util.h"

#include "client/agent.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"
#include "tests/support/scratch.h"

#include <fcntl.h>
#include <errno.h>
#include <sys/sendfile.h>

#define COUNT(a)  (sizeof(a) / sizeof *(a))
#define YEAR_2200 7258118400

enum { NOW_MS = 100000000, TICKS = 50000 };

static struct chain chain;
static struct dsdn client;
static struct path home;
static struct log_copy own, other;
static uint64_t ticks, advances_until, tops[LOG_COPIES];
static unsigned opened_cnt;
static char notice[256];

static struct situation {
    int why, block_age_ms, batch_age_ms;
    bool uncopied, behind, away, fallback_current, from_peers;
} now;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return ticks;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return NOW_MS;
}

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    ticks += ms;
    tops[1] += ticks < advances_until;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(bool, follower_behind, (const struct follower *f))
{
    (void)f;
    return now.behind;
}

INSTEAD(bool, follower_away, (const struct follower *f))
{
    (void)f;
    return now.away;
}

INSTEAD(void, follower_open_layers, (struct follower * f))
{
    opened_cnt += !f->hold_fallback;
}

INSTEAD(bool, fallback_current, (const struct fallback *f))
{
    (void)f;
    return now.fallback_current;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    (void)f;
    *status =
        (struct dsdn_follow_status){.newest.time_ms = (uint64_t)(NOW_MS - now.block_age_ms), .settled = 7, .next = now.uncopied};
}

INSTEAD(struct dsdn_da_head, dsdn_da_head, (const struct dsdn_da *da))
{
    (void)da;
    return (struct dsdn_da_head){.height = 1, .time_ms = (uint64_t)(NOW_MS - now.block_age_ms)};
}

INSTEAD(uint64_t, height_cache_top, (const char *dir, const uint8_t genesis[32]))
{
    const char last = dir[strlen(dir) - 1];
    (void)genesis;
    return tops[last == 'w' ? 0 : last - '1'];
}

/* ---- outages ---- */

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self;
    assert_int_equal(level, now.fallback_current ? DSDN_NOTICE_INFO : DSDN_NOTICE_WARNING);
    (void)snprintf(notice, sizeof notice, "%s", text);
}

static struct dsdn_sys_row_head *head(void)
{
    return (struct dsdn_sys_row_head *)dsdn_head(chain_state(&chain));
}

static void begin(struct situation situation)
{
    static struct dsdn_da da;
    now = situation;
    da.from_peers = now.from_peers;
    client = (struct dsdn){.options.notice = on_notice,
                           .timeout_ms = 60000,
                           .follower = {.da = &da, .why.code = now.why, .hold_fallback = true}};
    head()->time_ms = (uint64_t)(NOW_MS - now.batch_age_ms);
    head()->sequence = 1;
    opened_cnt = 0;
    *notice = 0;
}

static void fallback_layers_are_opened_once_and_only_when_needed(void **unused)
{
    static const struct {
        struct situation now;
        bool needed;
    } cases[] = {
        {{.block_age_ms = 30000, .batch_age_ms = 150000}, false},
        {{.block_age_ms = -1, .batch_age_ms = -1}, false},
        {{.block_age_ms = 30001}, true},
        {{.batch_age_ms = 150001}, true},
        {{.away = true}, true},
        {{.uncopied = true}, true},
        {{.behind = true, .batch_age_ms = 150001}, false},
        {{.behind = true, .why = DSDN_E_AGAIN}, true},
        {{.behind = true, .why = DSDN_E_MALFORMED}, true},
        {{.behind = true, .away = true, .why = DSDN_E_PROOF}, false},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin(cases[i].now);
        client_outage_turn(&client);
        assert_true(!opened_cnt && !client_outage_pending(&client));
        assert_int_equal(client.follower.prefer_fallback, !now.behind);
        client.coordinators.discovery.call = (struct dsdn_http_call *)&client;
        assert_int_equal(client_outage_pending(&client), cases[i].needed);
        client.follower.options.fallback = "layers";
        client_outage_turn(&client);
        client_outage_turn(&client);
        assert_int_equal(opened_cnt, cases[i].needed);
        assert_int_equal(client.outage.fallback_ms, cases[i].needed ? TICKS : 0);
    }
}

static void an_overdue_transaction_opens_the_fallback_layers(void **unused)
{
    (void)unused;
    begin((struct situation){.behind = false});
    client.follower.options.fallback = "layers";
    client.tracker.pending = (void *)&client;
    for (uint64_t waited_ms = 0; waited_ms <= 30000; waited_ms += 10000) {
        ticks = TICKS + waited_ms;
        client_outage_turn(&client);
        assert_int_equal(opened_cnt, waited_ms > 20000);
    }
    ticks = TICKS;
}

static void the_bound_of_a_home_only_rises(void **unused)
{
    static const uint8_t network[32] = {1}, another[32] = {2};
    static const struct {
        struct dsdn_sys_row_head head;
        bool is_older;
    } states[] = {{{.time_ms = 50, .sequence = 5}, false}, {{.time_ms = 40, .sequence = 4}, true}, {{.time_ms = 50, .sequence = 4}, true},
                  {{.time_ms = 49, .sequence = 5}, false}, /* these two follow a rollback */
                  {{.time_ms = 60, .sequence = 3}, false}, {{.time_ms = 55, .sequence = 2}, true}};
    struct path dir = scratch_make();
    (void)unused;
    for (size_t i = 0; i < COUNT(states); i++) {
        const struct seen before = seen_load(dir.text, network);
        assert_int_equal(seen_is_newer(before, &states[i].head), states[i].is_older);
        seen_raise(dir.text, network, &states[i].head);
        assert_int_equal(seen_load(dir.text, network).time_ms, states[i].is_older ? before.time_ms : states[i].head.time_ms);
    }
    assert_int_equal(seen_load(dir.text, another).batch_cnt, 0);
    assert_int_equal(seen_check(dir.text, NULL), DSDN_OK);
    assert_int_equal(truncate(sub(&dir, SEEN_FILE).text, 10), 0);
    assert_int_equal(seen_check(dir.text, NULL), DSDN_E_CHECKSUM);
    seen_raise(dir.text, network, &states[0].head);
    assert_int_equal(seen_check(dir.text, NULL), DSDN_OK);
    scratch_remove(&dir);

    begin((struct situation){.behind = false}); /* the primary works, but may lack what the quorum has certified */
    client.follower.options.fallback = "layers";
    client.outage.seen = (struct seen){NOW_MS, 2};
    client_outage_turn(&client);
    assert_int_equal(opened_cnt, 1);
}

static void fallback_layers_have_three_seconds_to_respond(void **unused)
{
    static const struct {
        struct fallback layers;
        uint64_t waited_ms;
        bool current, pending;
    } cases[] = {
        {{.cnt = 1}, 2999, false, true},
        {{.cnt = 1}, 3000, false, false},
        {{.cnt = 1}, 0, true, false},
        {{.cnt = 1, .peers_current = true}, 0, false, false},
        {{.peers_current = true, .resuming = true}, 3000, true, true},
        {{.peers_current = true, .peers_ahead = true}, 3000, true, true},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin((struct situation){.fallback_current = cases[i].current});
        client.follower.fallback = cases[i].layers;
        client.outage.fallback_ms = TICKS - cases[i].waited_ms;
        assert_int_equal(client_outage_pending(&client), cases[i].pending);
    }
}

static void a_reader_with_a_log_goes_on_after_five_seconds(void **unused)
{
    (void)unused;
    begin((struct situation){.why = DSDN_E_PROOF});
    assert_false(client_outage_may_read(&client, 5000));
    begin((struct situation){.why = DSDN_E_AGAIN});
    assert_true(client_outage_may_read(&client, 5000) && !client_outage_may_read(&client, 4999));
    client.timeout_ms = 1000;
    assert_true(client_outage_may_read(&client, 1000) && !client_outage_may_read(&client, 999));
    head()->sequence = 0;
    assert_false(client_outage_may_read(&client, 5000));
}

static void each_outage_is_reported_once(void **unused)
{
    static const struct {
        struct situation now;
        const char *text;
    } cases[] = {
        {{.block_age_ms = 300000, .batch_age_ms = 600000}, "no recent block; the log is 5 min"},
        {{.why = DSDN_E_AGAIN, .block_age_ms = 600000, .batch_age_ms = 420000},
         "unavailable; using the local log, which is 7 min"},
        {{.why = DSDN_E_AGAIN, .from_peers = true}, "no peer has"},
        {{.why = DSDN_E_AGAIN, .from_peers = true, .fallback_current = true}, "following its fallback"},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin(cases[i].now);
        client_outage_report(&client);
        assert_non_null(strstr(notice, cases[i].text));
        *notice = 0;
        client_outage_report(&client);
        assert_true(client.outage.reported);
        client.follower.why.code = 0;
        now.block_age_ms = 299999;
        client_outage_report(&client);
        client_outage_report(&client);
        assert_true(!client.outage.reported && !*notice);
    }
}

/* ---- copies of the log ---- */

static bool is_cancelled(void *self)
{
    return self != NULL;
}

/* Returns how long it waited. */
static uint64_t refresh(struct log_copy *c, bool cancelled)
{
    const uint64_t begun = ticks;
    client_log_copy_refresh(c, chain.log.genesis.hash, is_cancelled, cancelled ? c : NULL);
    return ticks - begun;
}

static bool exists(const char *name)
{
    return access(sub(&home, name).text, F_OK) == 0;
}

static struct stat stat_of(const char *name)
{
    struct stat st;
    assert_int_equal(stat(sub(&home, name).text, &st), 0);
    return st;
}

static void write_source(const char *text, struct timespec time)
{
    const struct path path = sub(&home, "follow-2/log/a");
    spew_private(path.text, text);
    assert_int_equal(utimensat(AT_FDCWD, path.text, (struct timespec[]){time, time}, 0), 0);
}

static void a_copy_is_replaced_if_it_is_missing_or_more_than_16_heights_behind(void **unused)
{
    static const uint64_t cases[][4] = {{0, 0, 0, false},
                                        {5, 21, 0, false},
                                        {5, 22, 21, true},
                                        {0, 1, 0, true},
                                        {5, 22, 23, false /* the last copy has vanished */}};
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        tops[0] = cases[i][0];
        tops[1] = cases[i][1];
        tops[LOG_COPIES - 1] = cases[i][2];
        spew_private(sub(&home, "follow/mine").text, "");
        assert_int_equal(refresh(&own, false), 0);
        assert_int_equal(!exists("follow/mine"), cases[i][3]);
        assert_true(!exists("follow.old") && (i < 2 || !exists("follow.new")));
        assert_true(client_log_copy_enter(&other, false));
        client_log_copy_leave(&other);
    }
}

static void only_files_that_cannot_have_changed_are_linked(void **unused)
{
    static const struct {
        const char *text;
        struct timespec time;
        bool linked;
    } steps[] = {{"a", {1, 0}, true},           {"b", {2, 0}, false},         {"c", {2, 500000000}, false},
                 {"dd", {2, 500000000}, false}, {"e", {YEAR_2200, 0}, false}, {"f", {INT32_MAX, 0}, false}};
    (void)unused;
    tops[1] = 1;
    refresh(&own, false);
    for (size_t i = 0; i < COUNT(steps); i++) {
        const ino_t before = stat_of("follow/log/a").st_ino;
        write_source(steps[i].text, steps[i].time);
        refresh(&own, false);
        assert_int_equal(stat_of("follow/log/a").st_ino == before, steps[i].linked);
        assert_int_equal(stat_of("follow/log/a").st_size, strlen(steps[i].text));
    }
}

static void a_copy_that_is_in_use_is_neither_read_nor_replaced(void **unused)
{
    (void)unused;
    tops[1] = 1;
    assert_true(client_log_copy_enter(&other, false));
    assert_int_equal(refresh(&own, true), 0);
    assert_in_range(refresh(&own, false), 10000, 10100);
    client_log_copy_leave(&other);
    int fd = open(sub(&home, "follow/log/lock").text, O_RDWR | O_CREAT, 0600);
    assert_int_equal(dsdn_io_lock(&dsdn_io_system, fd, "lock", NULL), DSDN_OK);
    refresh(&own, false);
    close(fd);
    assert_int_equal(symlink("log/a", sub(&home, "follow-2/link").text), 0);
    refresh(&own, false);
    assert_false(exists("follow/log/a"));
    assert_int_equal(unlink(sub(&home, "follow-2/link").text), 0);
    refresh(&own, false);
    assert_true(exists("follow/log/a"));
}

static void a_command_that_catches_up_is_awaited_while_it_advances(void **unused)
{
    (void)unused;
    refresh(&other, false);
    assert_int_equal(refresh(&own, true), 0);
    assert_int_equal(refresh(&own, false), 3000);
    tops[0] = 1000;
    advances_until = ticks + 4000;
    assert_int_equal(refresh(&own, false), 9000);
    client_log_copy_caught_up(&other);
    assert_int_equal(refresh(&own, false), 0);
}

static int start(void **unused)
{
    static const char *const dirs[] = {"follow", "follow/log", "follow.new", "follow-2", "follow-2/log"};
    (void)unused;
    ticks = TICKS;
    advances_until = 0;
    memset(tops, 0, sizeof tops);
    chain_open(&chain, &(struct chain_options){.version = NEWEST_MAJOR});
    home = scratch_make();
    for (size_t i = 0; i < COUNT(dirs); i++) assert_int_equal(mkdir(sub(&home, dirs[i]).text, 0700), 0);
    write_source("a", (struct timespec){.tv_sec = 1});
    assert_int_equal(client_log_copy_claim(&other, home.text, 1, NULL), DSDN_OK);
    client_log_copy_leave(&other);
    return client_log_copy_claim(&own, home.text, 0, NULL);
}

static int stop(void **unused)
{
    (void)unused;
    client_log_copy_release(&own);
    client_log_copy_release(&other);
    scratch_remove(&home);
    chain_close(&chain);
    return 0;
}

static int fail_with_errno(void)
{
    errno = EIO;
    return -1;
}

INSTEAD(int, fsync, (int fd))
{
    return call_fails("fsync", NULL) ? fail_with_errno() : __real_fsync(fd);
}

INSTEAD(int, futimens, (int fd, const struct timespec times[2]))
{
    return call_fails("futimens", NULL) ? fail_with_errno() : __real_futimens(fd, times);
}

INSTEAD(ssize_t, sendfile, (int to, int from, off_t *offset, size_t len))
{
    return call_fails("sendfile", NULL) ? fail_with_errno() : __real_sendfile(to, from, offset, len);
}

static void only_a_complete_and_synced_copy_is_used(void **unused)
{
    static const char *const calls[] = {"sendfile", "sendfile", "futimens", "fsync", "fsync", "fsync"};
    (void)unused;
    tops[1] = 1;
    for (unsigned i = 0; i < COUNT(calls); i++) {
        fail_call(1 + i, DSDN_E_IO);
        refresh(&own, false);
        assert_true(call_failed() && !strcmp(failed_name, calls[i]) && !exists("follow/log/a"));
    }
    for (time_t s = 2; s; s--) { /* an older time is a change too */
        write_source("a", (struct timespec){.tv_sec = s});
        refresh(&own, false);
        assert_int_equal(stat_of("follow/log/a").st_mtime, s);
    }
    struct log_copy same = other;
    same.number = own.number;
    assert_false(client_log_copy_enter(&same, false));
}

static uint64_t settled;

INSTEAD(int, dsdn_shelf_settled, (struct dsdn_shelf * shelf, uint64_t next, ERROR))
{
    return __real_dsdn_shelf_settled(shelf, settled = next, why);
}

static void an_unusable_file_of_certificates_is_replaced(void **unused)
{
    (void)unused;
    assert_int_equal(mkdir(sub(&home, "follow/certificates").text, 0700), 0);
    for (int usable = 0; usable < 2; usable++) {
        begin((struct situation){.why = 0});
        client.copy = own;
        client.follower.hold_fallback = false;
        client_outage_open(&client);
        assert_true(client.follower.hold_fallback && !opened_cnt);
        assert_int_equal(client.follower.fallback.shelf != NULL, usable);
        client_outage_close(&client);
        assert_true(!client.outage.certificates && settled == (usable ? 7 : 0));
    }
}

INSTEAD(int, linkat, (int from, const char *a, int to, const char *b, int flags))
{
    return call_fails("linkat", NULL) ? fail_with_errno() : __real_linkat(from, a, to, b, flags);
}

static void a_duplicate_is_private_and_needs_no_links(void **unused)
{
    (void)unused;
    tops[1] = 1;
    assert_int_equal(rename(sub(&home, "follow").text, sub(&home, "follow.old").text), 0);
    refresh(&own, false);
    fail_named("linkat", DSDN_E_IO);
    refresh(&own, false);
    assert_true(call_failed());
    assert_int_equal(stat_of("follow/log/a").st_mode, S_IFREG | 0600);
    assert_int_equal(stat_of("follow/log").st_mode & 0777, 0700);
    for (long ms = 2; ms; ms--) {
        write_source("a", (struct timespec){1, ms * 1000000});
        refresh(&own, false);
        assert_int_equal(stat_of("follow/log/a").st_mtim.tv_nsec, ms * 1000000);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(fallback_layers_are_opened_once_and_only_when_needed),
        TEST(fallback_layers_have_three_seconds_to_respond),
        TEST(the_bound_of_a_home_only_rises),
        TEST(an_overdue_transaction_opens_the_fallback_layers),
        TEST(a_reader_with_a_log_goes_on_after_five_seconds),
        TEST(each_outage_is_reported_once),
        TEST(a_copy_is_replaced_if_it_is_missing_or_more_than_16_heights_behind),
        TEST(only_files_that_cannot_have_changed_are_linked),
        TEST(a_copy_that_is_in_use_is_neither_read_nor_replaced),
        TEST(a_command_that_catches_up_is_awaited_while_it_advances),
        TEST(only_a_complete_and_synced_copy_is_used),
        TEST(an_unusable_file_of_certificates_is_replaced),
        TEST(a_duplicate_is_private_and_needs_no_links),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
