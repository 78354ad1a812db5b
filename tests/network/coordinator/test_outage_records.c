/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_certified_decode --wrap=dsdn_genuine_batch
   --wrap=dsdn_genuine_certificate --wrap=dsdn_follow_store --wrap=dsdn_store_read --wrap=recovery_file
   --wrap=dashboard_open --wrap=host_listen --wrap=soft_at --wrap=dsdn_follow_status --wrap=dsdn_drill_saw
   --wrap=dsdn_answer_header --wrap=dsdn_answer_stream */
/* What a coordinator records and shows of drills and outages. */
#include "tests/services/stubs.h"

#include "adapters/p2p/soft.h"
#include "products/network/coordinator/api.h"
#include "sinks/publish/genuine.h"

static const uint8_t logged[] = "DSDC";
static struct coordinator c;
static struct {
    struct path dir;
    struct coordinator_options options;
    struct api api;
    struct dsdn_batch batch;
    struct dashboard_options dashboard;
    struct dsdn_follow_status log;
    struct soft_batch soft[2];
    dsdn_stream_read *read;
} t;

STUB(int, dsdn_certified_decode,
     (const uint8_t *bytes, size_t len, struct dsdn_certificate *certificate, struct dsdn_batch *b, ERROR),
     *b = t.batch, call_fails("decode", why))
STUB(int, dsdn_genuine_batch, (const struct dsdn_batch *b, ERROR), call_fails("signature", why))
STUB(bool, dsdn_genuine_certificate,
     (struct dsdn_follow * f, const struct dsdn_certificate *certificate, const struct dsdn_batch *b),
     !call_fails("certificate", NULL))
STUB(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f), NULL)
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out), *out = t.log)
STUB(int, dsdn_store_read,
     (struct dsdn_store * s, uint64_t sequence, struct dsdn_buffer *b, struct dsdn_record *r, ERROR),
     *r = (struct dsdn_record){.batch = logged, .len = 4}, call_fails("read", why))
STUB_VOID(dsdn_drill_saw, (struct dsdn_drill * d, bool same), called(same ? "same" : "other"))
STUB(bool, recovery_file, (const struct recovery *r, char *path, size_t cap),
     snprintf(path, cap, "%s/5-6.dsdn", t.dir.text))
STUB_VOID(dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value),
          called("%s", value))
STUB_VOID(dsdn_answer_stream,
          (struct dsdn_request * r, unsigned status, const char *type, uint64_t len,
           dsdn_stream_read *reader),
          called("%u %d", status, (int)len), t.read = reader)
STUB(int, dashboard_open, (const struct dashboard_options *o, struct dashboard **d, ERROR), t.dashboard = *o,
     DSDN_OK)
STUB(int, host_listen,
     (struct host * h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy,
      ERROR),
     called("%s %d", option, proxy), dsdn_fail(why, DSDN_E_IO, "in use"))
STUB(const struct soft_batch *, soft_at, (const struct soft *s, uint32_t i), i < 2 ? &t.soft[i] : NULL)

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    t.dir = scratch_make();
    c.seq.options = &t.options, t.api.c = &c;
    return 0;
}

static int tear_down(void **unused)
{
    scratch_remove(&t.dir);
    return 0;
}

static void only_the_certified_batch_of_a_drill_is_compared(void **unused)
{
    static const struct dsdn_da_blob blobs[] = {{.len = 4},
                                                {.bytes = logged, .len = 3},
                                                {.bytes = (const uint8_t *)"DSDB", .len = 4},
                                                {.bytes = (const uint8_t *)"DSDD", .len = 4},
                                                {.bytes = logged, .len = 4}};
    static const struct {
        uint8_t sequence, publisher, failing_call;
        const char *bytes, *calls;
    } cases[] = {{5, 0, 0, "DSDC", "same"},  {5, 0, 0, "DSD", "other"}, {5, 0, 0, "DSDA", "other"},
                 {5, 0, 0, "DSDX", "other"}, {4, 0, 0, "", ""},         {6, 0, 0, "", ""},
                 {5, 1, 0, "", ""},          {5, 0, 1, "", ""},         {5, 0, 2, "", ""},
                 {5, 0, 3, "", ""},          {5, 0, 4, "", ""}};
    c.drills.rules.phase = DSDN_DRILL_BRINGS, c.drills.rules.sequence = 5;
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.batch =
            (struct dsdn_batch){.header = {.sequence = cases[i].sequence, .publisher = {cases[i].publisher}},
                                .bytes = (const uint8_t *)cases[i].bytes,
                                .len = strlen(cases[i].bytes)};
        fail_call(cases[i].failing_call, DSDN_E_IO);
        drills_saw(&c, &(struct dsdn_da_height){.blobs = blobs, .blob_cnt = COUNT(blobs)});
        assert_calls(cases[i].calls);
    }
}

static void the_batches_of_drills_are_known_after_a_restart(void **unused)
{
    static const uint8_t file[8 * DRILLS_KEPT] = {5, [8 * DRILLS_KEPT - 8] = 3};
    strcpy(c.recovery.dir, t.dir.text);
    spew(sub(&t.dir, "drills").text, file, sizeof file);
    drills_open(&c);
    for (uint64_t i = 0; i < 7; i++) assert_int_equal(drills_had(&c, i), i == 3 || i == 5);
    c.drills.rules.phase = DSDN_DRILL_CERTIFIES;
    assert_false(outage_is_manual(&c.seq));
}

static void the_proof_is_served_from_an_open_file(void **unused)
{
    struct dsdn_request r = {.state = NULL};
    char piece[4];
    c.api = &t.api;
    spew_private(sub(&t.dir, "5-6.dsdn").text, "proof");
    api_fallback_proof(&c, &r);
    assert_calls("attachment; filename=\"5-6.dsdn\" 200 5");
    assert_true(t.read(&r, 4, piece, 4) == 1 && *piece == 'f');
    assert_true(t.read(&r, 5, piece, 4) == DSDN_STREAM_END &&
                t.read(&r, UINT64_MAX, piece, 4) == DSDN_STREAM_BREAK);
    int fd = *(int *)r.state;
    r.gone(&r);
    assert_int_equal(fcntl(fd, F_GETFD), -1);
}

static void the_dashboard_gets_what_is_known(void **unused)
{
    static const struct coordinator_api api = {.has_port = true};
    static struct p2p p2p;
    struct dsdn_error error;
    struct dashboard_live l = {99, 99, 99, 99, NULL, 99, 99};
    assert_int_equal(coordinator_listen(&c, &error), DSDN_E_IO);
    c.api = &t.api, t.options.api = &api, t.options.proxy = true;
    assert_true(coordinator_listen(&c, &error) == DSDN_E_USAGE && error.code == DSDN_E_USAGE);
    assert_calls("--listen 0 --port 1");
    t.log = (struct dsdn_follow_status){.settled = 1, .complete = DSDN_HEIGHT_NONE};
    t.dashboard.live(t.dashboard.self, &l);
    assert_true(l.settled == 1 && l.height == 99 && l.head == 99 && !l.trouble && l.soft == 99);
    t.log.complete = 2, t.soft[0].transactions = 5, t.soft[1].transactions = 6;
    c.seq.host.p2p = &p2p, c.seq.host.health = (struct health){.code = "DISK", .head = 3, .head_ms = ticks_ms - 4};
    t.dashboard.live(t.dashboard.self, &l);
    assert_true(l.height == 2 && l.head == 3 && l.head_age_ms == 4 && l.trouble == c.seq.host.health.message);
    assert_true(l.soft == 2 && l.soft_transactions == 11);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_certified_batch_of_a_drill_is_compared),
        TEST(the_batches_of_drills_are_known_after_a_restart),
        TEST(the_proof_is_served_from_an_open_file),
        TEST(the_dashboard_gets_what_is_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
