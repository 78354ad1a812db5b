/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_follow_engine --wrap=dsdn_pool_offer
   --wrap=dsdn_pool_sync --wrap=committee_share --wrap=dsdn_answer_text --wrap=dsdn_answer_error
   --wrap=routing_set_pool --wrap=serve_takes_bundles --wrap=beacons_is_coordinator --wrap=dsdn_feed_tell
   --wrap=committee_is_cut_off */
/* How transactions from requests, members, peers and files reach a mock pool.  The first byte of each
 * transaction is the pool's answer to it. */
#include "tests/support/host_says.h"

#include "adapters/p2p/routing.h"
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/committee_private.h"

enum { LEN = DSDN_BUNDLE_LEN };

static struct coordinator c;
static struct path dir;
static uint8_t bundles[1024][LEN];
static struct {
    unsigned offers, syncs, shares, status, offer_ms;
    bool refuses;
    char text[4096];
    struct routing_pool pool;
} mock;

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return NULL;
}

INSTEAD(enum dsdn_pool_answer, dsdn_pool_offer,
        (struct dsdn_pool * pool, const struct dsdn_engine *e, uint64_t now_ms, const uint8_t *bytes,
         size_t len, size_t *used, uint8_t id[32], ERROR))
{
    enum dsdn_pool_answer answer = len < LEN ? DSDN_POOL_MALFORMED : (enum dsdn_pool_answer)bytes[0];
    (void)pool, (void)e, (void)now_ms;
    mock.offers++;
    ticks_ms += mock.offer_ms;
    *used = answer == DSDN_POOL_MALFORMED ? 0 : LEN;
    memset(id, 0, 32);
    if (answer > DSDN_POOL_KNOWN)
        dsdn_fail(why, DSDN_E_IO, "%s",
                  answer == DSDN_POOL_UNAVAILABLE ? "writing /srv/dsdn/pool: failed" : "the reason");
    return answer;
}

INSTEAD(int, dsdn_pool_sync, (struct dsdn_pool * pool, ERROR))
{
    (void)pool;
    mock.syncs++;
    return call_fails("sync", why);
}

INSTEAD(void, committee_share, (struct committee * m, const uint8_t *bundle, size_t len))
{
    (void)m;
    assert_true(*bundle <= DSDN_POOL_KNOWN && len == LEN);
    mock.shares++;
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)code;
    mock.status = status;
    (void)snprintf(mock.text, sizeof mock.text, "%.4000s", message);
    if (r->gone) r->gone(r);
    r->gone = NULL;
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *t))
{
    dsdn_answer_error(r, status, type, t->bytes);
    dsdn_text_free(t);
}

INSTEAD(void, dsdn_feed_tell, (struct dsdn_feed * feed, const char *name, const char *text, size_t len))
{
    (void)feed;
    (void)snprintf(mock.text, sizeof mock.text, "%s %.*s", name, (int)len, text);
}

INSTEAD(void, routing_set_pool, (struct routing * r, const struct routing_pool *pool))
{
    (void)r;
    mock.pool = pool ? *pool : (struct routing_pool){.self = NULL};
}

INSTEAD(bool, serve_takes_bundles, (const struct sequencer *self))
{
    (void)self;
    return !mock.refuses;
}

static bool is_cut_off;

INSTEAD(bool, committee_is_cut_off, (const struct committee *m))
{
    return m && is_cut_off;
}

INSTEAD(bool, beacons_is_coordinator, (const struct beacons *b, const uint8_t key[32]))
{
    (void)b;
    return key[0];
}

static int begin(void **unused)
{
    (void)unused;
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    memset(&mock, 0, sizeof mock);
    memset(bundles, 0, sizeof bundles);
    static const struct service service = {.name = "coordinator"};
    c.seq.host.service = &service;
    c.seq.lines = noted_lines();
    c.seq.host.has_state = true;
    c.seq.serve.queue.sequencer = &c.seq;
    dir = scratch_make();
    forget_lines();
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    intake_close(&c.seq.file);
    scratch_remove(&dir);
    return 0;
}

static struct dsdn_view first(size_t cnt)
{
    return (struct dsdn_view){(const uint8_t *)bundles, cnt * LEN};
}

static void request(struct dsdn_request *r, size_t cnt)
{
    *r = (struct dsdn_request){.body = (uint8_t *)bundles, .body_len = cnt * LEN};
    intake_request(&c.seq.serve.queue, r);
}

static unsigned post(size_t cnt)
{
    struct dsdn_request r;
    request(&r, cnt);
    assert_false(intake_judge(&c.seq.serve.queue));
    return mock.status;
}

static void only_the_operator_sees_local_paths(void **unused)
{
    struct dsdn_request r = {.gone = NULL};
    (void)unused;
    bundles[0][0] = DSDN_POOL_UNAVAILABLE;
    assert_int_equal(post(1), 503);
    assert_has(mock.text, "'code':'UNAVAILABLE','message':'writing pool: failed'");
    assert_has(c.seq.keeping.message, "/srv/dsdn/pool");
    bundles[0][0] = DSDN_POOL_KNOWN;
    assert_true(post(1) == 202 && c.seq.keeping.on && mock.shares == 1);
    assert_true(post(2) == 202 && !c.seq.keeping.on && mock.shares == 3);
    api_refuse(&r, API_UNAVAILABLE, "creating /srv/dsdn/scheduler");
    assert_has(mock.text, "'detail':'creating scheduler'");
    api_refuse(&r, API_NODE_UNKNOWN, "/a/label");
    assert_has(mock.text, "'detail':'/a/label'");
}

static void a_failed_sync_withdraws_only_an_acceptance(void **unused)
{
    (void)unused;
    bundles[0][0] = DSDN_POOL_NONCE_USED;
    bundles[1][0] = DSDN_POOL_EXPIRED;
    fail_call(1, DSDN_E_IO);
    assert_int_equal(post(2), 409);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(post(3), 503);
}

static void requests_share_a_turn_of_256_transactions_or_10_ms(void **unused)
{
    struct dsdn_request large, small, gone;
    (void)unused;
    request(&large, 1000);
    request(&gone, 1000);
    request(&small, 9);
    gone.gone(&gone);
    assert_true(intake_judge(&c.seq.serve.queue));
    assert_true(mock.offers == 256 && mock.syncs == 1 && !small.gone);
    mock.offer_ms = 1;
    assert_true(intake_judge(&c.seq.serve.queue));
    assert_true(mock.offers == 256 + 16 && mock.syncs == 1);
    large.gone(&large);
    assert_false(intake_judge(&c.seq.serve.queue));
}

static void a_member_is_heard_up_to_a_forgery_or_64_kib(void **unused)
{
    static const struct {
        uint8_t second;
        unsigned cnt, offers;
    } cases[] = {{DSDN_POOL_EXPIRED, 3, 3},
                 {DSDN_POOL_BAD_SIGNATURE, 3, 2},
                 {DSDN_POOL_MALFORMED, 3, 2},
                 {DSDN_POOL_ACCEPTED, 1024, (65536 + LEN - 1) / LEN}};
    struct dsdn_buffer deferred = {0};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bundles[1][0] = cases[i].second;
        assert_true(intake_member(&c, first(cases[i].cnt), &deferred));
        assert_true(mock.syncs == i + 1 && !deferred.len);
        assert_int_equal(mock.offers, cases[i].offers);
        mock.offers = 0;
    }
    fail_named("sync", DSDN_E_IO);
    assert_false(intake_member(&c, first(0), &deferred));
    c.seq.host.has_state = false;
    assert_false(intake_member(&c, first(1), &deferred));
    assert_true(!mock.offers && !mock.shares);
}

static void an_own_transaction_counts_once_it_is_synced(void **unused)
{
    uint8_t id[32];
    (void)unused;
    assert_true(!intake_own(&c.seq, first(1), id, NULL) && mock.syncs == 1 && mock.shares == 1);
    bundles[0][0] = DSDN_POOL_KNOWN;
    assert_int_equal(intake_own(&c.seq, first(1), id, NULL), 0);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(intake_own(&c.seq, first(1), id, NULL), DSDN_E_AGAIN);
    bundles[0][0] = DSDN_POOL_MALFORMED;
    assert_int_equal(intake_own(&c.seq, first(1), id, NULL), DSDN_E_AGAIN);
}

static void peers_are_answered_with_a_key_that_the_log_names(void **unused)
{
    static struct p2p p2p;
    static struct committee member;
    struct pool_answer a;
    (void)unused;
    p2p.routing = (void *)&p2p;
    c.seq.host.p2p = &p2p;
    intake_from_peers(&c, true);
    assert_null(mock.pool.key(&c));
    c.seq.key.public_key[0] = member.key.public_key[0] = 1;
    assert_ptr_equal(mock.pool.key(&c), &c.seq.key);
    c.committee = &member;
    assert_ptr_equal(mock.pool.key(&c), &member.key);
    is_cut_off = true;
    assert_null(mock.pool.key(&c));
    is_cut_off = false;
    mock.refuses = true;
    assert_null(mock.pool.key(&c));
    mock.refuses = c.seq.host.has_state = false;
    assert_null(mock.pool.key(&c));

    mock.pool.offer(&c, first(1), &a);
    assert_true(a.code == DSDN_POOL_ACCEPTED && mock.shares == 1 && mock.pool.sync(&c));
    bundles[0][0] = DSDN_POOL_EXPIRED;
    mock.pool.offer(&c, first(1), &a);
    assert_true(a.code == DSDN_POOL_EXPIRED && strcmp(a.text, "the reason") == 0);
    bundles[0][0] = DSDN_POOL_UNAVAILABLE;
    mock.pool.offer(&c, first(1), &a);
    assert_lacks(a.text, "/srv");
    fail_call(1, DSDN_E_IO);
    assert_false(mock.pool.sync(&c));
    intake_from_peers(&c, false);
    assert_null(mock.pool.self);
}

static void an_end_has_the_members_that_are_known(void **unused)
{
    const uint8_t id[32] = {1}, author[32] = {2};
    (void)unused;
    intake_ended(&c, &(struct dsdn_pool_end){DSDN_POOL_CONFIRMED, id, author, 3, 5, NULL});
    assert_has(mock.text, "tx_confirmed {'id':'%s','author':'%s','nonce':3,'sequence':4}", hex_of(id),
               hex_of(author));
    intake_ended(&c, &(struct dsdn_pool_end){DSDN_POOL_DROPPED, id, author, 3, 0, "old"});
    assert_has(mock.text, "'nonce':3,'reason':'old'}");
}

/* Reads a file of `cnt` transactions, cut or padded to `len` bytes, as far as it goes. */
static int read_file(size_t cnt, size_t len, struct dsdn_error *error)
{
    static struct path file;
    bool more;
    file = sub(&dir, "bundles");
    spew(file.text, first(cnt).bytes, first(cnt).len);
    assert_int_equal(truncate(file.text, (off_t)len), 0);
    intake_close(&c.seq.file);
    int rc = intake_open(&c.seq.file, file.text, error);
    for (int turn = 0; turn < 8 && !rc; turn++) rc = intake_read(&c.seq.file, &c.seq, &more, error);
    return rc;
}

static void a_file_waits_for_room_and_stops_at_a_fault(void **unused)
{
    static const struct {
        uint8_t second;
        int rc;
        uint64_t accepted, known, refused;
    } cases[] = {{DSDN_POOL_KNOWN, 0, 2, 1, 0},
                 {DSDN_POOL_EXPIRED, 0, 2, 0, 1},
                 {DSDN_POOL_AUTHOR_FULL, 0, 1, 0, 0},
                 {DSDN_POOL_POOL_FULL, 0, 1, 0, 0},
                 {DSDN_POOL_NONCE_FAR, 0, 1, 0, 0},
                 {DSDN_POOL_UNAVAILABLE, DSDN_E_IO, 1, 0, 0},
                 {DSDN_POOL_MALFORMED, DSDN_E_MALFORMED, 1, 0, 1}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        bundles[1][0] = cases[i].second;
        assert_int_equal(read_file(3, first(3).len, &error), cases[i].rc);
        assert_int_equal(error.code, cases[i].rc);
        assert_true(c.seq.file.accepted == cases[i].accepted && c.seq.file.known == cases[i].known &&
                    c.seq.file.refused == cases[i].refused);
        assert_int_equal(c.seq.file.fd < 0, cases[i].accepted == 2);
    }
    fail_call(1, DSDN_E_NO_SPACE);
    assert_int_equal(read_file(1, LEN, NULL), DSDN_E_NO_SPACE);
}

static void ten_refusals_of_a_file_are_shown_with_their_offsets(void **unused)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)unused;
    for (size_t i = 300; i < 312; i++) bundles[i][0] = DSDN_POOL_EXPIRED;
    assert_int_equal(read_file(320, first(320).len - 1, &error), DSDN_E_MALFORMED);
    assert_int_equal(error.offset, first(319).len);
    assert_true(count_in(said, "was rejected") == 10 && count_in(said, "more are not shown") == 1);
    assert_has(said, "at offset %zu of", first(309).len);
}

static void a_large_file_of_another_format_is_refused(void **unused)
{
    (void)unused;
    memset(bundles[0], DSDN_POOL_MALFORMED, LEN); /* its length field is 32 MiB */
    assert_int_equal(read_file(1, DSDN_BATCH_LIMIT + 1, NULL), DSDN_E_MALFORMED);
}

static void a_pipe_may_deliver_a_transaction_in_pieces(void **unused)
{
    int ends[2];
    bool more;
    (void)unused;
    assert_int_equal(pipe2(ends, O_NONBLOCK), 0);
    c.seq.file = (struct intake){.fd = ends[0], .name = "a pipe"};
    assert_true(!intake_read(&c.seq.file, &c.seq, &more, NULL) && !more);
    assert_int_equal(write(ends[1], bundles, LEN - 1), LEN - 1);
    assert_true(!intake_read(&c.seq.file, &c.seq, &more, NULL) && more && !mock.offers);
    assert_int_equal(write(ends[1], bundles, 1), 1);
    assert_true(!intake_read(&c.seq.file, &c.seq, &more, NULL) && c.seq.file.accepted == 1);
    close(ends[1]);
    assert_true(!intake_read(&c.seq.file, &c.seq, &more, NULL) && !more && c.seq.file.fd < 0);
    assert_int_equal(fcntl(ends[0], F_GETFD), -1);
}

static void reading_pauses_while_the_pool_is_full(void **unused)
{
    (void)unused;
    bundles[0][0] = DSDN_POOL_POOL_FULL;
    assert_int_equal(read_file(1, 8 * (size_t)DSDN_BATCH_LIMIT, NULL), 0);
    assert_in_range(c.seq.file.len, DSDN_BATCH_LIMIT, 2 * DSDN_BATCH_LIMIT);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(only_the_operator_sees_local_paths),
        TEST(a_failed_sync_withdraws_only_an_acceptance),
        TEST(requests_share_a_turn_of_256_transactions_or_10_ms),
        TEST(a_member_is_heard_up_to_a_forgery_or_64_kib),
        TEST(an_own_transaction_counts_once_it_is_synced),
        TEST(peers_are_answered_with_a_key_that_the_log_names),
        TEST(an_end_has_the_members_that_are_known),
        TEST(a_file_waits_for_room_and_stops_at_a_fault),
        TEST(ten_refusals_of_a_file_are_shown_with_their_offsets),
        TEST(a_large_file_of_another_format_is_refused),
        TEST(a_pipe_may_deliver_a_transaction_in_pieces),
        TEST(reading_pauses_while_the_pool_is_full),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
