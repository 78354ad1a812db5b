/* link: dsdn_wallet */
/* The service levels on an invoice, for stories with outages on both sides of each threshold.  Times count
 * from 1 January, and repair waits a day, as on a public network. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "client/wallet/history.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "tests/support/newest.h"
#include "tests/support/scratch.h"
#include "views/explorer/explorer.h"

#include <jansson.h>

#define HOUR    UINT64_C(3600000)
#define DAY     (24 * HOUR)
#define JANUARY UINT64_C(1767225600000)
#define TAG     "0102030405060708090a0b0c0d0e0f10"
#define HEAD    "4453444e48454144" TAG "0000000000000000"
#define PACKS   "4453444e5041434b0100000000000000" TAG

enum { COPY_RENT = 3000 }; /* of one chunk for a day */

static struct {
    struct path dir;
    FILE *story;
    unsigned nonce;
    uint64_t pruned_before_ms; /* the meter lacks the batches before this time */
    struct statement invoice;
    char text[16384];
} t;

/* ---- writing a story ---- */

/* ' stands for a double quote. */
static void __attribute__((format(printf, 1, 2))) say(const char *format, ...)
{
    char line[1024];
    va_list list;
    va_start(list, format);
    vsnprintf(line, sizeof line, format, list);
    va_end(list);
    for (char *at = line; (at = strchr(at, '\''));) *at = '"';
    fprintf(t.story, "%s\n", line);
}

static void at(uint64_t ms)
{
    say("batch time=%lums", ms);
}

static void by(const char *author)
{
    say("bundle author=%s nonce=%u", author, ++t.nonce);
}

static void begin_with(uint64_t clock_step_ms, uint64_t rent)
{
    t.dir = scratch_make();
    t.story = fopen(sub(&t.dir, "story.txt").text, "w");
    t.nonce = 0;
    t.pruned_before_ms = 0;
    say("title tiers\nwhy tiers\nprotocol %d.0.0\nlevel 2\nkeys olga oscar n1 n2 n3 n4 n5\nhashes tls film\ntree part size=2000",
        NEWEST_MAJOR);
    say("parameter ring_wait_ms 0\nparameter stake_min_reguler 0\nparameter row_fee 0\nparameter leave_ms %lu",
        DAY);
    say("parameter clock_step_ms %lu\nparameter storage_price %u", clock_step_ms, COPY_RENT * 30 * 4096);
    say("parameter rent_grace_ms %lu\nparameter bring_ms %lu\naccount olga 10\naccount oscar 10", 10 * DAY,
        3 * DAY);
    say("defaults NodeRegistered {'operator': '$olga', 'role': 1, 'node_class': 0, 'zone': 'eu', 'address': 'node.example:1', 'capacity_gb': 100,"
        "'tls_fingerprint': '%%tls', 'tls_not_after': '@900d', 'binding_expiry': '@900d'}");
    say("defaults ObjectDeclared {'object': '%%film', 'owner': '$oscar'}");
    say("defaults ChunkDeclared {'object': '%%film', 'chunk': '%%part', 'size': 2000, 'leaf_size': 262144, 'leaf_root': '%%part.root'}");
    say("defaults ReplicaAssigned {'zone': 'eu', 'deadline': '@+1h'}");
    at(1000);
    by("olga");
    for (int n = 1; n <= 5; n++)
        say("event NodeRegistered {'node_id': '$n%d', 'node_sig': 'sign:n%d'}", n, n);
    by("oscar");
    say("event RentPaid {'owner': '$oscar', 'amount': '%luu'}", rent);
}

static void begin(void)
{
    begin_with(3650 * DAY, 100000000);
}

static void declare_file(unsigned tier, unsigned chunks, unsigned copies)
{
    say("event ObjectDeclared {'size': 2000, 'chunk_count': %u, 'rf': %u, 'manifest': '4453444e54494552%048x'}",
        chunks, copies, tier);
}

static void prove(unsigned chunk, unsigned holder)
{
    say("bundle author=h%u nonce=%u\nevent ReplicaAdded proves=part {'chunk': '%%c%u'}", holder, ++t.nonce,
        chunk);
}

/* The next node of the plan stores the chunk, and is called hHOLDER. */
static void add_copy(uint64_t ms, unsigned chunk, unsigned holder)
{
    say("plan %%c%u h%u", chunk, holder);
    at(ms);
    say("authority\nevent ReplicaAssigned {'chunk': '%%c%u', 'node': '$h%u'}", chunk, holder);
    at(ms);
    prove(chunk, holder);
}

/* From the second day on, which leaves 30. */
static void store_chunk(const char *object, unsigned copies)
{
    say("event ChunkDeclared {'object': '%s'}\nchunk c0 oscar %s 0", object, object);
    for (unsigned i = 0; i < copies; i++) add_copy(DAY, 0, i);
}

static void store_file(unsigned tier)
{
    declare_file(tier, 1, tier + 1);
    store_chunk("%film", tier + 1);
}

static void set_status(uint64_t ms, unsigned holders, const char *status)
{
    at(ms);
    say("authority");
    for (unsigned i = 0; i < holders; i++)
        say("event NodeStatusSet {'node_id': '$h%u', 'status': '%s', 'reason': 65281}", i, status);
}

static void outage(uint64_t from_ms, uint64_t ms, unsigned holders)
{
    set_status(from_ms, holders, "Quarantined");
    set_status(from_ms + ms, holders, "Active");
}

/* A node fails for good, and its copy is rebuilt elsewhere. */
static void repair(uint64_t from_ms, uint64_t ms)
{
    set_status(from_ms, 1, "Quarantined");
    at(from_ms + DAY + HOUR);
    add_copy(from_ms + ms, 0, 9);
}

/* ---- reading it ---- */

static struct dsdn_store *store;
static struct dsdn_engine *engine;
static struct dsdn_error error;

#define MUST(call)                                                                                           \
    do {                                                                                                     \
        if (call) fail_msg("%s", error.message);                                                             \
    } while (0)

/* Plays the story into the store and an explorer. */
static struct explorer *play(struct wallet_log *log)
{
    const struct dsdn_store_options writes = {.write = true};
    const struct path dir = sub(&t.dir, "log");
    struct dsdn_source *source;
    struct explorer *explorer;
    struct dsdn_prepared p = {0};
    struct dsdn_buffer bytes = {0};
    struct dsdn_record record;
    MUST(dsdn_fixture_source_open(&dsdn_catalogue, t.dir.text, &source, &error));
    MUST(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, &error));
    MUST(dsdn_engine_genesis(engine, source->genesis.bytes, source->genesis.len, &error));
    MUST(dsdn_engine_track(engine, &error));
    MUST(explorer_new(&(struct explorer_options){.directory = t.dir.text}, engine, &explorer, &error));
    MUST(dsdn_store_create(dir.text, &writes, (struct dsdn_view){source->genesis.bytes, source->genesis.len},
                           dsdn_head(dsdn_engine_state(engine))->genesis, NULL, &error));
    MUST(dsdn_store_open(dir.text, &writes, &store, NULL, &error));
    *log = (struct wallet_log){.store = store, .dir = t.dir.text};
    for (; dsdn_source_next(source, &bytes, &record, NULL) == DSDN_OK; log->end++) {
        MUST(dsdn_prepare(&p, &dsdn_catalogue, dsdn_engine_seed(engine), record.batch, record.len, &error));
        MUST(explorer_apply(explorer, &p, &error));
        dsdn_engine_seen(engine);
        MUST(dsdn_store_append(store, p.batch.bytes, p.batch.len, log->end, p.batch.hash, p.op_cnt, 0,
                               &error));
    }
    MUST(dsdn_store_sync(store, &error));
    dsdn_prepared_free(&p);
    dsdn_buffer_free(&bytes);
    dsdn_source_close(source);
    return explorer;
}

static json_t *parsed(struct dsdn_text *text)
{
    json_t *json = json_loadb(text->bytes, text->len, 0, NULL);
    assert_non_null(json);
    dsdn_text_free(text);
    return json;
}

static json_t *print_invoice(void)
{
    struct dsdn_text json;
    FILE *out = fmemopen(t.text, sizeof t.text, "w");
    dsdn_text_init(&json, 1 << 20, 0);
    dsdn_text_open(&json, '{');
    report_statement(&(struct report){.out = out, .json = &json}, &t.invoice);
    dsdn_text_close(&json, '}');
    fclose(out);
    return parsed(&json);
}

/* The explorer has followed all owners from the genesis, and the invoice only one, for some days more than
 * its month. */
static void compare_with(struct explorer *explorer, const json_t *tiers)
{
    struct explorer_query query;
    struct dsdn_text text;
    char owner[65];
    dsdn_hex_encode(t.invoice.owner, 32, owner);
    dsdn_text_init(&text, 1 << 20, 0);
    MUST(explorer_parse(&query, "account", owner, "0", &error));
    MUST(explorer_answer(explorer, &query, &text, &error));
    json_t *account = parsed(&text);
    json_t *month =
        json_array_get(json_object_get(account, "service_levels"), t.invoice.until_ms == t.invoice.end_ms);
    if (tiers) assert_string_equal(json_string_value(json_object_get(month, "month")), t.invoice.month);
    assert_true(tiers ? json_equal(tiers, json_object_get(month, "tiers"))
                      : !json_object_get(month, "tiers"));
    json_decref(account);
}

static bool advance(void *meter, const struct dsdn_state *s, const struct dsdn_header *next)
{
    if (next) tier_meter_advance(meter, s, next->time_ms);
    return next && next->time_ms < t.invoice.end_ms;
}

static void skip_step(void *meter, const struct wallet_step *step)
{
    (void)meter, (void)step;
}

static void measure(void *meter, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    assert_true(tier_meter_batch(meter, s, batch));
}

static void measure_pruned(const struct wallet_log *log)
{
    struct tier_meter *meter = tier_meter_new(t.invoice.owner, t.invoice.start_ms, t.invoice.end_ms);
    uint64_t first;
    MUST(wallet_log_find_time(log, JANUARY + t.pruned_before_ms, &first, &error));
    MUST(wallet_replay(
        log, first, &(struct wallet_watcher){t.invoice.owner, advance, skip_step, meter, measure, false}, &error));
    tier_meter_read(meter, t.invoice.owner, false, t.invoice.levels);
    tier_meter_free(meter);
}

/* Ends the story.  Without `to`, `from` is a month. */
static const struct tier_level *invoice(uint64_t end_ms, const char *from, const char *to)
{
    struct wallet_log log;
    at(end_ms);
    fclose(t.story);
    struct explorer *explorer = play(&log);
    t.invoice = (struct statement){.type = STATEMENT_INVOICE};
    memcpy(t.invoice.owner, dsdn_lease_at(dsdn_engine_state(engine), 0)->owner, 32);
    MUST(to ? statement_period(&t.invoice, from, to, 0, &error)
            : statement_month(&t.invoice, from, 0, &error));
    MUST(wallet_statement(&log, &t.invoice, &error));
    json_t *json = print_invoice();
    if (!to) compare_with(explorer, json_object_get(json, "tiers"));
    if (t.pruned_before_ms) measure_pruned(&log);
    json_decref(json);
    statement_free(&t.invoice);
    explorer_free(explorer);
    dsdn_engine_free(engine);
    dsdn_store_close(store);
    scratch_remove(&t.dir);
    return t.invoice.levels;
}

static const struct tier_level *january(unsigned tier)
{
    return invoice(32 * DAY, "2026-01", NULL) + tier;
}

static void shows(const char *text)
{
    if (!strstr(t.text, text)) fail_msg("\"%s\" is not in:\n%s", text, t.text);
}

/* ---- tests ---- */

static void availability_is_judged_to_the_millisecond(void **unused)
{
    static const uint64_t allowed_ms[] = {0, 25920000, 12960000, 2592000}, percent[] = {0, 5, 10, 25};
    (void)unused;
    for (unsigned tier = TIER_BRONZE; tier < TIER_END; tier++)
        for (uint64_t over = 0; over < 2; over++) {
            begin();
            store_file(tier);
            outage(3 * DAY, 1000, tier + 1);
            outage(5 * DAY, 20 * HOUR, tier);
            outage(9 * DAY, allowed_ms[tier] - 1000 + over, tier + 1);
            const struct tier_level *l = january(tier);
            assert_int_equal(l->verdict, over ? LEVEL_BREACHED : LEVEL_MET);
            assert_int_equal(l->covered_ms, 30 * DAY);
            assert_int_equal(l->unreadable_ms, allowed_ms[tier] + over);
            assert_int_equal(l->recovery_ms, 20 * HOUR);
            assert_int_equal(l->incident_cnt, 3);
            assert_int_equal(l->incidents[1].event_cnt, 2 * tier);
            assert_int_equal(l->rent, 30 * COPY_RENT * (tier + 1));
            assert_int_equal(l->credit, over * l->rent * percent[tier] / 100);
        }
    shows("gold (99.9 % available, RPO 0, RTO 2 days): breached");
    shows("99.8999 % of 30 days");
    shows("2026-01-06 00:00:00 UTC to 2026-01-06 20:00:00 UTC; unreadable for 0 seconds");
    shows("NodeStatusSet, event 16 in batch 9");
    shows("The network pays none");
}

static void a_repair_is_timed_across_the_start_of_the_month(void **unused)
{
    static const uint64_t rto_ms[] = {0, 5 * DAY, 3 * DAY, 2 * DAY};
    (void)unused;
    for (unsigned tier = TIER_BRONZE; tier < TIER_END; tier++)
        for (uint64_t over = 0; over < 2; over++) {
            begin();
            store_file(tier);
            outage(27 * DAY, 10 * HOUR, tier + 1);
            repair(30 * DAY, rto_ms[tier] + over);
            const struct tier_level *l = invoice(60 * DAY, "2026-02", NULL) + tier;
            assert_int_equal(l->verdict, over ? LEVEL_BREACHED : LEVEL_MET);
            assert_int_equal(l->recovery_ms, rto_ms[tier] + over);
            assert_true(l->incident_cnt == 1 && !l->unreadable_ms &&
                        l->incidents->start_ms == JANUARY + 31 * DAY);
            shows("ReplicaAdded");
        }
}

static void a_copy_that_never_comes_is_a_breach(void **unused)
{
    (void)unused;
    begin();
    declare_file(TIER_GOLD, 1, 4);
    store_chunk("%film", 3);
    at(2 * DAY);
    const struct tier_level *l = invoice(40 * DAY, "2026-02", NULL) + TIER_GOLD;
    assert_true(l->verdict == LEVEL_BREACHED && l->recovery_ms == 14 * DAY);
    shows("to the end of this report");
}

static void what_the_log_does_not_cover_is_not_met(void **unused)
{
    (void)unused;
    begin();
    store_file(TIER_GOLD);
    outage(DAY + HOUR, HOUR / 2, 4);
    assert_int_equal(invoice(2 * DAY, "2026-01", NULL)[TIER_GOLD].verdict, LEVEL_OPEN);
    for (uint64_t over = 0; over < 2; over++) {
        begin_with(30 * DAY - 2592000 - over, 100000000);
        store_file(TIER_GOLD);
        assert_int_equal(january(TIER_GOLD)->verdict, over ? LEVEL_UNKNOWN : LEVEL_MET);
    }
    shows("the log stood still for too long");
    for (uint64_t day = 31; day < 40; day += 8) {
        begin();
        store_file(TIER_GOLD);
        repair(30 * DAY, 2 * DAY);
        t.pruned_before_ms = day * DAY;
        assert_int_equal(invoice(60 * DAY, "2026-02", NULL)[TIER_GOLD].verdict, LEVEL_UNKNOWN);
    }
}

static void a_period_cuts_outages_and_rent(void **unused)
{
    (void)unused;
    begin();
    store_file(TIER_BRONZE);
    outage(9 * DAY - HOUR, 3 * HOUR, 2);
    outage(9 * DAY + 11 * HOUR, 5 * HOUR, 2);
    const struct tier_level *l = invoice(20 * DAY, "2026-01-10", "2026-01-10T12:00:00") + TIER_BRONZE;
    assert_true(l->covered_ms == 12 * HOUR && l->unreadable_ms == 3 * HOUR && l->rent == COPY_RENT);
    shows("total           0.00003 NUSA");
}

static void the_owner_causes_no_breach(void **unused)
{
    (void)unused;
    begin();
    store_file(TIER_GOLD);
    at(4 * DAY);
    by("oscar");
    say("event DeleteRequested {'target': '%%film'}");
    set_status(5 * DAY, 4, "Quarantined");
    const struct tier_level *l = january(TIER_GOLD);
    assert_true(l->verdict == LEVEL_MET && l->covered_ms == 3 * DAY && !l->incident_cnt);

    begin(); /* the second chunk is never sent */
    declare_file(TIER_GOLD, 2, 4);
    say("event ChunkDeclared {'index': 1}");
    store_chunk("%film", 4);
    set_status(2 * DAY, 4, "Quarantined");
    assert_int_equal(january(TIER_GOLD)->covered_ms, 0);
    assert_null(strstr(t.text, "gold"));

    begin_with(3650 * DAY, 15 * 4 * COPY_RENT);
    store_file(TIER_GOLD);
    say("run 12d every=1d");
    set_status(14 * DAY, 4, "Quarantined");
    l = january(TIER_GOLD);
    assert_true(l->verdict == LEVEL_MET && !l->incident_cnt);
    assert_in_range(l->covered_ms, 4 * DAY, 12 * DAY);
}

static void a_stripe_is_readable_with_its_data_pieces(void **unused)
{
    (void)unused;
    begin();
    declare_file(TIER_SILVER, 4, 1);
    for (unsigned i = 0; i < 4; i++)
        say("event ChunkDeclared {'index': %u, 'ec': [{'k': 2, 'n': 4, 'row': %u}]}", i, i);
    for (unsigned i = 0; i < 4; i++) {
        say("chunk c%u oscar %%film %u", i, i);
        add_copy(DAY - (3 - i) * HOUR, i, i);
    }
    outage(3 * DAY, 5 * HOUR, 2);
    outage(4 * DAY, HOUR, 3);
    const struct tier_level *l = january(TIER_SILVER);
    assert_true(l->unreadable_ms == HOUR && l->recovery_ms == 5 * HOUR && l->rent == 30 * 4 * COPY_RENT);
}

static void a_bucket_has_the_tier_of_its_head(void **unused)
{
    static const unsigned tiers[] = {TIER_SILVER, TIER_SILVER, TIER_BRONZE, TIER_NONE, TIER_GOLD};
    (void)unused;
    begin();
    say("event ObjectDeclared {'object': '" HEAD "', 'rf': 1}");
    say("event ObjectDeclared {'object': '" PACKS "', 'size': 1, 'chunk_count': 1, 'rf': 3}");
    store_chunk(PACKS, 3);
    for (unsigned i = 0; i < sizeof tiers / sizeof *tiers; i++) {
        at((2 + i) * DAY);
        by("oscar");
        say("event DeleteRequested {'target': '" HEAD "'}\nevent ObjectDeclared {'object': '" HEAD
            "', 'rf': %u}",
            1 + tiers[i]);
        outage((2 + i) * DAY + HOUR, HOUR, 1);
    }
    const struct tier_level *l = january(TIER_NONE);
    assert_true(l[TIER_SILVER].covered_ms == 2 * DAY && l[TIER_SILVER].incident_cnt == 2);
    assert_true(l[TIER_BRONZE].covered_ms == DAY && !l[TIER_BRONZE].incident_cnt);
    assert_true(l[TIER_GOLD].verdict == LEVEL_UNKNOWN && l[TIER_GOLD].uncovered_bytes == 3 << 18);
}

static void the_worst_incidents_are_listed(void **unused)
{
    (void)unused;
    begin();
    store_file(TIER_BRONZE);
    for (uint64_t i = 1; i <= INCIDENTS_LISTED + 2; i++) outage(DAY + i * HOUR, i, i == 1 ? 2 : 1);
    const struct tier_level *l = january(TIER_BRONZE);
    assert_true(l->incident_cnt == INCIDENTS_LISTED + 2 && l->incidents[0].unreadable_ms == 1 &&
                l->incidents[1].recovery_ms == 4);
    shows("the worst of 52 incidents");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(availability_is_judged_to_the_millisecond),
        cmocka_unit_test(a_repair_is_timed_across_the_start_of_the_month),
        cmocka_unit_test(a_copy_that_never_comes_is_a_breach),
        cmocka_unit_test(what_the_log_does_not_cover_is_not_met),
        cmocka_unit_test(a_period_cuts_outages_and_rent),
        cmocka_unit_test(the_owner_causes_no_breach),
        cmocka_unit_test(a_stripe_is_readable_with_its_data_pieces),
        cmocka_unit_test(a_bucket_has_the_tier_of_its_head),
        cmocka_unit_test(the_worst_incidents_are_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
