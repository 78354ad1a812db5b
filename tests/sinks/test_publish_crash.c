/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* The promise that counts: whatever call or allocation fails and whatever a crash leaves, no second header
 * for a sequence, no accepted bundle lost, none applied twice.  DSDN_TEST_SCALE=2 crashes at every call in
 * every way. */
#include "tests/support/publishing_util.h"
#include "tests/support/fail_nth.h"

#define BUNDLES 14u

/* What the world saw: headers by sequence, and what users were promised. */
struct witness {
    struct dsdn_header headers[256];
    uint32_t header_cnt;
    bool accepted[BUNDLES + 1];
};

static void witness_posted(struct witness *w, const struct dsdn_view *blob)
{
    struct dsdn_header header;
    assert_int_equal(dsdn_header_decode(blob->bytes, blob->len, &header, NULL), 0);
    for (uint32_t i = 0; i < w->header_cnt; i++)
        if (dsdn_equivocation(&w->headers[i], &header, 60))
            fail_msg("two headers were posted for sequence %llu", (unsigned long long)header.sequence);
    assert_true(w->header_cnt < 256);
    w->headers[w->header_cnt++] = header;
}

/* Runs until everything accepted is applied.  False: an I/O call failed, and the process has to start again.
 */
static bool run_process(struct publishing *p, struct witness *w, uint64_t *seed)
{
    struct dsdn_view blobs[64];
    static uint8_t bytes[1 << 16];
    uint8_t id[32];
    size_t used;
    uint64_t all_at = 0;
    if (process_start(p, NULL)) return false;
    for (uint32_t round = 0; round < 400; round++) {
        model_read(&p->follower, p->signer);
        uint64_t nonce = 1 + test_random(seed) % BUNDLES;
        if (!w->accepted[nonce]) {
            size_t len = make_bundle(&p->network, DSDN_BUNDLE_POOL, 0, nonce, 0, 2, bytes, sizeof bytes);
            enum dsdn_pool_answer answer =
                dsdn_pool_offer(p->pool, p->follower.engine, p->now_ms, bytes, len, &used, id, NULL);
            if (answer == DSDN_POOL_UNAVAILABLE) return false;
            /* kept by a process that crashed before it could say so, perhaps published by it */
            assert_true(answer <= DSDN_POOL_KNOWN || answer == DSDN_POOL_NONCE_USED);
            if (dsdn_pool_sync(p->pool, NULL)) return false;
            w->accepted[nonce] = true;
        }
        p->now_ms = primary_header(p->primary->head).time_ms + 1000;
        struct dsdn_publisher_view view = model_view(&p->follower, p->now_ms);
        if (dsdn_publisher_step(p->publisher, &view, NULL)) return false;
        uint32_t cnt = dsdn_publisher_post(p->publisher, &view, blobs, 64, 7u << 20);
        for (uint32_t i = 0; i < cnt; i++) witness_posted(w, &blobs[i]);
        uint64_t luck = test_random(seed) % 4, height = 0;
        if (cnt && luck == 0) { /* lands later than anybody waits, and again at once */
            for (uint32_t i = 0; i < cnt; i++)
                primary_put(p->primary, p->primary->head + 5, blobs[i].bytes, blobs[i].len);
        }
        if (cnt && luck)
            height = include(p, blobs, cnt);
        else if (cnt || luck)
            p->primary->head++;
        if (cnt) dsdn_publisher_posted(p->publisher, height);
        bool all = true;
        for (uint32_t i = 1; i <= BUNDLES; i++)
            all = all && w->accepted[i] && object_there(p->follower.engine, 0, i, 1);
        if (all && !all_at) all_at = follower_next(p);
        if (all_at && p->follower.settled >= all_at) return true;
    }
    fail_msg("it does not come to an end");
    return false;
}

static void check_end(struct publishing *p, uint8_t root[32])
{
    struct dsdn_roots roots;
    struct model late;
    model_read(&p->follower, NULL);
    assert_int_equal(p->follower.not_ok, 0); /* a second application of a bundle would be DUPLICATE */
    assert_int_equal(dsdn_head(dsdn_engine_state(p->follower.engine))->event_count, 2 * BUNDLES);
    assert_int_equal(dsdn_engine_root(p->follower.engine, 1, &roots, NULL), 0);
    memcpy(root, roots.state, 32);
    model_open(&late, &p->network, p->primary); /* who only reads the primary comes to the same */
    model_read(&late, NULL);
    assert_int_equal(dsdn_engine_root(late.engine, 1, &roots, NULL), 0);
    assert_memory_equal(root, roots.state, 32);
    model_close(&late);
}

/* A crash (or failing call) at call `at`; restarts until done.  Returns whether the call was reached. */
static bool crash_at(uint64_t at, enum fault_kind kind, enum fault_loss loss, uint64_t seed)
{
    struct publishing p;
    struct witness w = {.header_cnt = 0};
    uint8_t root[32];
    bool hit = false;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1, .idle_ms = 10 * BLOCK_MS};
    struct fault *f = fault_new();
    p.io = &f->io;
    f->fail_at = at;
    f->kind = kind;
    f->error = ENOSPC;
    for (int life = 0;; life++) {
        assert_true(life < 20);
        bool done = run_process(&p, &w, &seed);
        hit = hit || f->hit;
        process_stop(&p);
        if (done) break;
        /* the follower forgets what it knew, too */
        model_close(&p.follower);
        model_open(&p.follower, &p.network, p.primary);
        if (f->crashed) {
            fault_power_loss(f, loss, &seed);
            fault_free(f);
            f = fault_new();
            p.io = &f->io;
        } else
            fault_restart(f);
    }
    fault_free(f);
    p.io = &dsdn_io_system;
    check_end(&p, root);
    publishing_close(&p);
    return hit;
}

static void matrix(enum fault_kind kind, uint64_t stride)
{
    uint64_t at = 1;
    for (enum fault_loss loss = LOSE_ALL; loss < FAULT_LOSSES; loss++)
        for (at = 1 + (uint64_t)loss % stride; crash_at(at, kind, loss, 77 + at); at += stride) {
        }
    assert_true(at > 40); /* the scenario has calls worth the name */
}

static void test_crash(void **state)
{
    (void)state;
    matrix(FAULT_CRASH,
           test_scale() > 1 ? 1 : FAULT_LOSSES * test_stride()); /* every call, each in one way */
}

static void test_failing_call(void **state)
{
    (void)state;
    uint64_t at = 1;
    while (crash_at(at, FAULT_ERRNO, LOSE_NOTHING, 5 + at)) at += test_stride();
    assert_true(at > 40);
    for (at = 1; crash_at(at, FAULT_SHORT, LOSE_NOTHING, 5 + at);) at += test_stride();
}

/* Memory fails at the n-th allocation of a step that copies the state and signs; then there is enough again.
 */
static void test_memory(void **state)
{
    (void)state;
    bool done = false;
    unsigned n = 1;
    for (; !done; n += n < 40 || test_scale() > 1 ? (unsigned)test_stride() : 5) {
        struct publishing p;
        struct dsdn_view blobs[64];
        publishing_open(&p);
        p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 1};
        must_start(&p);
        fill(&p, 1, 2);
        model_read(&p.follower, p.signer);
        struct dsdn_publisher_view view = model_view(&p.follower, p.now_ms);
        fail_nth(n);
        int rc = dsdn_publisher_step(p.publisher, &view, NULL);
        done = fail_nth(0);
        assert_int_equal(rc, done ? 0 : DSDN_E_NO_MEMORY);
        step(&p);
        uint32_t cnt = post(&p, blobs);
        assert_int_equal(cnt, 2);
        dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
        step(&p);
        assert_true(object_there(p.follower.engine, 0, 1, 3) && object_there(p.follower.engine, 0, 2, 3));
        assert_int_equal(p.follower.not_ok, 0);
        publishing_close(&p);
    }
    assert_true(n > 20);
}

int main(void)
{
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_crash),
        cmocka_unit_test(test_failing_call),
        cmocka_unit_test(test_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
