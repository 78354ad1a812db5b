/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_service_tell --wrap=posix_fallocate */
/* When a daemon is ready and what it reports (health.h, pages.h), and the small decisions of its start (keep_log.h, service.h). */
#include "tests/support/host_says.h"

#include "net/service.h"
#include "services/host/faucet_work.h"
#include "services/host/keep_log.h"
#include "services/host/p2p/census.h"
#include "services/host/pages.h"
#include "services/host/schema.h"
#include "services/host/service.h"

#include <errno.h>

#define DAY_MS UINT64_C(86400000)

enum { HEAD = 1000, START_MS = 500000 };

static struct dsdn_da_head node_head;
static struct dsdn_da_health node_health;
static struct dsdn_da node;
static struct dsdn_trouble reading;
static struct health_view view;
static struct health health;
static struct path dir;
static char status_line[600];
static int allocation_errno;
static off_t allocated;

INSTEAD(void, dsdn_service_tell, (const char *format, ...))
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(status_line, sizeof status_line, format, args);
    va_end(args);
}

INSTEAD(int, posix_fallocate, (int fd, off_t offset, off_t len))
{
    (void)fd;
    allocated = offset + len;
    return allocation_errno;
}

static struct dsdn_da_head read_head(const struct dsdn_da *da)
{
    (void)da;
    return node_head;
}

static struct dsdn_da_health read_health(const struct dsdn_da *da)
{
    (void)da;
    return node_health;
}

static int set_up(void **unused)
{
    static const struct dsdn_da_ops ops = {.head = read_head, .health = read_health};
    (void)unused;
    node = (struct dsdn_da){.ops = &ops, .name = "http://node"};
    node_head = (struct dsdn_da_head){HEAD, 1};
    node_health = (struct dsdn_da_health){.responses = 0};
    reading = (struct dsdn_trouble){.on = false};
    health = (struct health){.code = NULL};
    view = (struct health_view){noted_lines(), "gateway", &node, &reading, .poll_ms = 1000, .read = HEAD, .caught_up = true, .now_ms = START_MS, .time_ms = 1};
    dir = scratch_make();
    forget_lines();
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    dsdn_text_free(fresh_text());
    return 0;
}

/* One check, so much later than the last.  Returns the reason, or "ready". */
static const char *silence_for(uint64_t ms)
{
    view.now_ms += ms;
    health_begin(&health, &view);
    bool reads = health_reads(&health, &view);
    health_end(&health, &view);
    assert_int_equal(reads, !health.code);
    return reads ? "ready" : health.code;
}

static const char *response_after(uint64_t ms)
{
    node_health.responses++;
    return silence_for(ms);
}

static void blocks_after(uint64_t cnt, uint64_t ms)
{
    view.read = node_head.height += cnt;
    assert_string_equal(response_after(ms), "ready");
}

/* ---- reading ---- */

static void the_time_left_is_in_the_reason_and_logged_every_ten_seconds(void **unused)
{
    static const char text[] = "the log is being read: height 100 of 1000, about 5 minutes left";
    (void)unused;
    view.read = 100;
    view.seconds_left = 300;
    for (int i = 0; i < 30; i++) assert_string_equal(response_after(1000), "CATCHING_UP");
    assert_string_equal(health.message, text);
    assert_int_equal(count_in(said, text), 2);
    view.seconds_left = 0;
    for (int i = 0; i < 30; i++) (void)response_after(1000);
    assert_string_equal(health.message, "the log is being read: height 100 of 1000");
    assert_int_equal(count_in(said, "is being read"), 2);
}

static void a_node_is_silent_after_ten_seconds_and_five_polls(void **unused)
{
    (void)unused;
    assert_string_equal(silence_for(0), "ready");
    assert_string_equal(silence_for(10000), "ready");
    assert_string_equal(silence_for(1), "NODE_SILENT");
    assert_string_equal(health.message, "the Celestia node has not responded for 10 s");
    assert_has(health.advice, "is running and reachable");
    assert_string_equal(response_after(1), "ready");
    view.poll_ms = 4000;
    assert_string_equal(silence_for(20000), "ready");
    reading = (struct dsdn_trouble){.on = true, .message = "no connection"};
    assert_string_equal(silence_for(1), "NODE_SILENT");
    assert_has(health.message, "for 20 s: no connection");
}

static void failing_reads_count_after_ten_seconds(void **unused)
{
    (void)unused;
    reading = (struct dsdn_trouble){.on = true, .since_ms = START_MS, .message = "a false proof"};
    assert_string_equal(response_after(10000), "ready");
    assert_string_equal(response_after(1), "READING");
    assert_string_equal(health.message, "a false proof");
    assert_has(health.advice, "dsdn-replay doctor");
    node_health.too_old = true;
    assert_string_equal(silence_for(20000), "READING");
    assert_has(health.advice, "archival");
    reading.advice = "its own";
    assert_string_equal(silence_for(1), "READING");
    assert_string_equal(health.advice, "its own");
    reading.on = false;
    assert_string_equal(response_after(1), "ready");
}

static void the_distance_to_the_head_decides(void **unused)
{
    static const struct {
        uint64_t read;
        bool caught_up;
        const char *code, *message;
    } cases[] = {{HEAD, true, "ready", ""},
                 {HEAD, false, "CATCHING_UP", "the log is being read: height 1000 of 1000"},
                 {HEAD - 16, true, "ready", ""},
                 {HEAD - 17, true, "CATCHING_UP", "the log is being read: height 983 of 1000"},
                 {HEAD + 1, true, "NODE_BEHIND", "the newest block of the Celestia node is 1000, but this log has been read up to 1001"}};
    (void)unused;
    node_head.height = 0;
    assert_string_equal(response_after(100000), "ready"); /* an unknown head is neither behind nor old */
    node_head.height = HEAD;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        view.read = cases[i].read;
        view.caught_up = cases[i].caught_up;
        assert_string_equal(response_after(1), cases[i].code);
        assert_string_equal(health.message, cases[i].message);
    }
    view.read = HEAD - 17;
    assert_string_equal(response_after(100000), "CATCHING_UP"); /* nobody asks for a newer head meanwhile */
}

static void a_chain_stands_still_after_ten_usual_intervals(void **unused)
{
    static const struct {
        bool from_peers;
        uint64_t interval_ms, limit_ms;
    } cases[] = {{false, 0, 90000}, {false, 1000, 15000}, {false, 2000, 20000}, {true, 2000, 30000}, {true, 6000, 60000}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        health = (struct health){.code = NULL};
        node.from_peers = cases[i].from_peers;
        blocks_after(1, 0);
        if (cases[i].interval_ms) blocks_after(3, 3 * cases[i].interval_ms);
        assert_string_equal(response_after(cases[i].limit_ms), "ready");
        assert_string_equal(response_after(1), "NO_NEW_BLOCKS");
        assert_has(health.message, "%s had no block above %d for %d s", node.from_peers ? "peers have" : "but has", (int)node_head.height,
                   (int)cases[i].limit_ms / 1000);
    }
}

static void the_usual_interval_moves_by_an_eighth(void **unused)
{
    (void)unused;
    blocks_after(1, 0);
    blocks_after(1, 8000);
    blocks_after(1, 16000);
    assert_int_equal(health.interval_ms, 9000);
}

static void only_peers_can_withdraw_a_head(void **unused)
{
    (void)unused;
    (void)response_after(0);
    node_head.height = HEAD - 1;
    (void)response_after(1);
    assert_int_equal(health.head, HEAD);
    node.from_peers = true;
    (void)response_after(1);
    assert_true(health.head == HEAD - 1 && health.head_ms == view.now_ms);
    node_head = (struct dsdn_da_head){HEAD + 1, 0}; /* a claim is not a block, and says nothing about the interval */
    (void)response_after(5000);
    assert_true(health.head == HEAD + 1 && !health.interval_ms);
}

static const char *figures_text(void)
{
    struct dsdn_text *t = fresh_text();
    health_figures(&health, "it serves", t);
    return t->bytes;
}

static bool clock_differs_at_next_block(int64_t ahead_s)
{
    node_head.time_ms = 1000000;
    view.time_ms = (uint64_t)(1000000 + 1000 * ahead_s);
    blocks_after(1, 6000);
    (void)response_after(1); /* the same block counts once */
    return strstr(figures_text(), "\ndsdn_clock_differs 1\n") != NULL;
}

static void a_wrong_clock_takes_two_blocks_and_a_minute(void **unused)
{
    (void)unused;
    assert_false(clock_differs_at_next_block(500)); /* the first block may be of any age */
    assert_false(clock_differs_at_next_block(61));
    assert_true(clock_differs_at_next_block(61));
    assert_has(said, "the local clock is 61 s ahead of");
    assert_false(clock_differs_at_next_block(60));
    assert_false(clock_differs_at_next_block(-60));
    assert_false(clock_differs_at_next_block(-61));
    assert_true(clock_differs_at_next_block(-62));
    assert_has(said, "the local clock is 62 s behind");
}

/* Three blocks arrive from peers, ten seconds apart. */
static bool unfit_after_blocks(int64_t ahead_s, uint64_t block_ms, bool connected)
{
    struct dsdn_da peers = *view.da;
    struct health_view v = view;
    peers.from_peers = true;
    v.da = &peers;
    v.peers_tip = (struct dsdn_da_head){1, UINT64_C(1800000000000)};
    v.time_ms = v.peers_tip.time_ms + (uint64_t)(1000 * ahead_s);
    health = (struct health){.code = NULL};
    for (; v.peers_tip.height <= 3; v.peers_tip.height++) {
        v.peers_tip.time_ms += block_ms;
        v.now_ms += 10000;
        v.time_ms += 10000;
        health_begin(&health, &v);
        health_judge_clock(&health, &v, connected);
    }
    return health.code && strcmp(health.code, "CLOCK") == 0 && health.clock.on;
}

static void a_clock_that_stops_the_work_is_the_reason(void **unused)
{
    (void)unused;
    assert_true(unfit_after_blocks(301, 10000, true) && !unfit_after_blocks(300, 10000, true));
    assert_true(unfit_after_blocks(61, 10000, false) && !unfit_after_blocks(60, 10000, false));
    assert_true(unfit_after_blocks(-11, 10000, true) && !unfit_after_blocks(-10, 10000, true));
    assert_false(unfit_after_blocks(7200, 600000, false)); /* the peers are catching up */
}

/* ---- reporting ---- */

static void unready_for(const char *code, uint64_t ms)
{
    view.now_ms += ms;
    health_begin(&health, &view);
    health_because(&health, code, "mend it", "it is %s", "broken");
    health_end(&health, &view);
}

static void a_reason_is_logged_once_after_three_seconds(void **unused)
{
    static const char code[] = "NO_STAKE";
    (void)unused;
    (void)response_after(0);
    assert_string_equal(status_line, "STATUS=ready");
    assert_has(said, "'component':'gateway','message':'ready at height 1000'");
    forget_lines();
    unready_for(code, 1);
    assert_string_equal(status_line, "STATUS=it is broken");
    unready_for(code, 2999);
    assert_string_equal(said, "");
    unready_for(code, 1);
    assert_has(said, "'message':'it is broken','advice':'mend it'");
    unready_for(code, 1);
    assert_int_equal(health.trouble.times, 1);
    unready_for("CATCHING_UP", 1);
    assert_lacks(said, "resolved");
    (void)response_after(1);
    assert_has(said, "resolved");
    assert_lacks(said, "ready at height");
    unready_for(code, 1);
    unready_for(code, 3000);
    assert_true(health.trouble.on);
}

static void reasons_that_others_log_are_not_logged_again(void **unused)
{
    static const char *const codes[] = {"CATCHING_UP", "READING", "POSTING", "DISK", "DATABASE", "KEY_IN_USE"};
    (void)unused;
    for (size_t i = 0; i < 2 * sizeof codes / sizeof *codes; i++) unready_for(codes[i / 2], 5000);
    assert_string_equal(said, "");
}

static void an_exposed_token_is_reported_once(void **unused)
{
    (void)unused;
    health_warn_of_clear_text(view.lines, &node);
    assert_string_equal(said, "");
    node.token_exposed = true;
    (void)response_after(0);
    (void)response_after(1);
    assert_int_equal(count_in(said, "clear text to http://node"), 1);
}

static void the_reason_is_in_the_status_and_the_metrics(void **unused)
{
    (void)unused;
    (void)response_after(0);
    assert_has(figures_text(), "# HELP dsdn_ready it serves\ndsdn_ready 1\n");
    assert_lacks(figures_text(), "dsdn_unready{");
    struct dsdn_text *t = fresh_text();
    health_write(&health, view.now_ms, t);
    assert_has(t->bytes, "'ready':true,'reason':null");
    unready_for("DISK", 7);
    assert_has(figures_text(), "\ndsdn_ready 0\n");
    assert_has(figures_text(), "\ndsdn_unready{reason='DISK'} 1\n");
    health_write(&health, view.now_ms + 250, t = fresh_text());
    assert_has(t->bytes, "'ready':false,'reason':{'code':'DISK','message':'it is broken','advice':'mend it','for_ms':250}");
    health_because(&health, "DISK", NULL, "writing /srv/dsdn/log: no space");
    health_write(&health, view.now_ms, t = fresh_text());
    assert_has(t->bytes, "'message':'writing log: no space','advice':''");
}

static void figures_are_grouped_and_counters_end_in_total(void **unused)
{
    static const struct figure figures[] = {{"log", "next", "a", false, 1}, {"log", "reads", "b", true, 2}, {"pool", "size", "c", false, 3}};
    struct dsdn_text *t = fresh_text();
    (void)unused;
    dsdn_text_open(t, '{');
    page_figures(figures, 0, t);
    page_figures(figures, 3, t);
    dsdn_text_close(t, '}');
    assert_string_equal(t->bytes, "{\"log\":{\"next\":1,\"reads\":2},\"pool\":{\"size\":3}}");
    page_write_metrics(&health, "", figures, 3, t = fresh_text());
    assert_has(t->bytes, "# TYPE dsdn_log_next gauge\n# HELP dsdn_log_next a\ndsdn_log_next 1\n"
                         "# TYPE dsdn_log_reads counter\n# HELP dsdn_log_reads b\ndsdn_log_reads_total 2\n"
                         "# TYPE dsdn_pool_size gauge\n# HELP dsdn_pool_size c\ndsdn_pool_size 3\n");
}

static void peers_are_counted_by_role_and_class(void **unused)
{
    struct book_entry entries[] = {{.role = ROLE_STORAGE, .class_ = CLASS_DATACENTER},
                                   {.role = ROLE_STORAGE, .class_ = CLASS_REGULAR},
                                   {.role = ROLE_STORAGE, .class_ = CLASS_REGULAR},
                                   {.role = ROLE_VALIDATOR, .class_ = CLASS_NONE},
                                   {.role = ROLE_CNT, .class_ = 3}};
    struct book_entry *pointers[] = {entries, entries + 1, entries + 2, entries + 3, entries + 4};
    const struct peer_census census = census_of_book(&(struct book){.entries = pointers, .cnt = 5});
    struct dsdn_text *t = fresh_text();
    (void)unused;
    census_write("known", &census, t);
    census_write_roles("missing", 1 << ROLE_STORAGE | 1 << ROLE_BOOTSTRAP, t);
    assert_has(t->bytes, "'known':{'total':5,'by_role':{'none':1,'storage-compute':3,'validator':1,'coordinator':0,'bootstrap':0},"
                         "'by_class':{'reguler':2,'datacenter':1,'none':2}},'missing':['storage-compute','bootstrap']");
}

static void the_short_notation_becomes_a_schema(void **unused)
{
    static const char *const good[][2] = {
        {"hex", "{'type':'string','pattern':'^[0-9a-fA-F]{64}$'}"},
        {"decimal|null", "{'type':'string','pattern':'^-?[0-9]+$','nullable':true}"},
        {"[any]", "{'type':'array','items':{}}"},
        {"{a:integer? b:boolean}", "{'type':'object','properties':{'a':{'type':'integer'},'b':{'type':'boolean'}},'required':['b']}"},
        {"{a:number?}", "{'type':'object','properties':{'a':{'type':'number'}}}"},
        {"{*:integer}", "{'type':'object','properties':{},'additionalProperties':{'type':'integer'}}"},
        {"{a:any *:any}", "{'type':'object','properties':{'a':{}},'additionalProperties':{},'required':['a']}"},
        {"Head", "{'$ref':'#/components/schemas/Head'}"},
        {"Head&object", "{'allOf':[{'$ref':'#/components/schemas/Head'},{'type':'object'}]}"}};
    static const char *const bad[] = {"", "text", "[string", "{a}", "{a:string", "string]", "Head&", "{a:text}", "{*:any a:any}"};
    struct dsdn_text *t;
    (void)unused;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        schema_write(t = fresh_text(), good[i][0]);
        assert_int_equal(t->failed, 0);
        assert_has(t->bytes, "%s", good[i][1]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        schema_write(t = fresh_text(), bad[i]);
        assert_int_equal(t->failed, DSDN_E_MALFORMED);
    }
}

/* ---- starting ---- */

static void an_address_needs_a_host_and_a_port(void **unused)
{
    static const char *const addresses[] = {"127.0.0.1", ":80", "127.0.0.1:", "127.0.0.1:+1", "127.0.0.1:80x", "127.0.0.1:65536"};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_server *server;
    (void)unused;
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        assert_int_equal(page_server("--http", addresses[i], &(struct dsdn_server_options){.loop = NULL}, &server, &error), DSDN_E_USAGE);
        assert_has(error.message, "--http must be HOST:PORT, not %s", addresses[i]);
    }
}

static uint64_t period_of(const struct path *data, uint64_t days)
{
    uint64_t period_ms = 1;
    assert_int_equal(keep_log_choose(data->text, days, &period_ms, NULL), 0);
    return period_ms;
}

static void only_a_new_directory_prunes_by_default(void **unused)
{
    static const char *const traces[] = {"log", "primary", "follow", "follow-2"};
    const struct path fresh = sub(&dir, "fresh");
    (void)unused;
    assert_int_equal(period_of(&fresh, KEEP_LOG_UNSET), 30 * DAY_MS);
    assert_int_equal(mkdir(sub(&fresh, "log").text, 0700), 0);
    assert_int_equal(period_of(&fresh, KEEP_LOG_UNSET), 30 * DAY_MS);
    for (size_t i = 0; i < sizeof traces / sizeof *traces; i++) {
        assert_int_equal(mkdir(sub(&dir, traces[i]).text, 0700), 0);
        assert_int_equal(period_of(&dir, KEEP_LOG_UNSET), 0);
        assert_int_equal(rmdir(sub(&dir, traces[i]).text), 0);
    }
}

static void an_explicit_period_ends_the_default(void **unused)
{
    (void)unused;
    assert_int_equal(period_of(&dir, KEEP_LOG_UNSET), 30 * DAY_MS);
    assert_int_equal(mkdir(sub(&dir, "log").text, 0700), 0);
    assert_int_equal(period_of(&dir, 400), 400 * DAY_MS);
    assert_int_equal(period_of(&dir, KEEP_LOG_UNSET), 0);
    assert_int_equal(period_of(&dir, 0), 0);

    uint64_t period_ms;
    assert_int_equal(mkdir(sub(&dir, "prune-log").text, 0700), 0);
    assert_int_not_equal(keep_log_choose(dir.text, 0, &period_ms, NULL), 0); /* the default would come back unnoticed */
}

static void quiet_overrules_verbose(void **unused)
{
    struct dsdn_lines lines;
    (void)unused;
    assert_true(!service_lines(&lines, "text", false, false, NULL) && !lines.json && lines.most == DSDN_INFO);
    assert_true(!service_lines(&lines, "json", false, true, NULL) && lines.json && lines.most == DSDN_DEBUG);
    assert_true(!service_lines(&lines, "text", true, true, NULL) && lines.most == DSDN_ERROR_LINE);
    assert_int_equal(service_lines(&lines, "xml", false, false, NULL), DSDN_E_USAGE);
}

static void a_start_needs_eight_mebibytes(void **unused)
{
    (void)unused;
    assert_int_equal(service_room(dir.text, NULL), 0);
    assert_int_equal(allocated, 8 << 20);
    assert_int_equal(service_room(sub(&dir, "absent").text, NULL), DSDN_E_NOT_FOUND);
    allocation_errno = ENOSPC;
    assert_int_equal(service_room(dir.text, NULL), DSDN_E_NO_SPACE);
    assert_int_equal(scratch_count(dir.text), 0);
}

/* With a challenge of zeros, these numbers give hashes that begin with exactly 19 and 20 zero bits. */
static void faucet_work_needs_twenty_zero_bits(void **unused)
{
    static const uint8_t challenge[32], other[32] = {[31] = 1};
    (void)unused;
    assert_false(faucet_work_solves(challenge, 197494));
    assert_true(faucet_work_solves(challenge, 1562382));
    assert_false(faucet_work_solves(other, 1562382));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_node_is_silent_after_ten_seconds_and_five_polls),
        TEST(failing_reads_count_after_ten_seconds),
        TEST(the_distance_to_the_head_decides),
        TEST(the_time_left_is_in_the_reason_and_logged_every_ten_seconds),
        TEST(a_chain_stands_still_after_ten_usual_intervals),
        TEST(the_usual_interval_moves_by_an_eighth),
        TEST(only_peers_can_withdraw_a_head),
        TEST(a_clock_that_stops_the_work_is_the_reason),
        TEST(a_wrong_clock_takes_two_blocks_and_a_minute),
        TEST(a_reason_is_logged_once_after_three_seconds),
        TEST(reasons_that_others_log_are_not_logged_again),
        TEST(an_exposed_token_is_reported_once),
        TEST(the_reason_is_in_the_status_and_the_metrics),
        TEST(figures_are_grouped_and_counters_end_in_total),
        TEST(peers_are_counted_by_role_and_class),
        TEST(the_short_notation_becomes_a_schema),
        TEST(an_address_needs_a_host_and_a_port),
        TEST(only_a_new_directory_prunes_by_default),
        TEST(an_explicit_period_ends_the_default),
        TEST(quiet_overrules_verbose),
        TEST(a_start_needs_eight_mebibytes),
        TEST(faucet_work_needs_twenty_zero_bits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
