/* link: --wrap=dsdn_prepare --wrap=dsdn_engine_judge --wrap=dsdn_engine_apply --wrap=dsdn_direct_select
 * --wrap=dsdn_checkpoint_write --wrap=dsdn_checkpoint_restore --wrap=dsdn_authority_look
 * --wrap=dsdn_authority_say --wrap=dsdn_authority_burden --wrap=dsdn_rotation_draws --wrap=dsdn_pool_fill
 * --wrap=dsdn_pool_settled --wrap=dsdn_pool_refused --wrap=dsdn_signer_settled --wrap=dsdn_signer_begins
 * --wrap=dsdn_signer_sign --wrap=dsdn_batch_builder_finish --wrap=dsdn_batch_builder_bundle
 * --wrap=dsdn_authority_bytes --wrap=dsdn_pool_stats --wrap=dsdn_buffer_add --wrap=dsdn_pool_charge */
/* One turn of the publisher, alone and as a member of a committee: when a batch is made, on which origin, at
 * which time, what is posted; and whatever fails on the way is said, and costs neither a bundle nor a lock.
 */
#include "tests/support/fail_call.h"
#include "tests/support/publishing_util.h"

#include "statemachine/checkpoint.h"

FAILS(dsdn_prepare,
      (struct dsdn_prepared * a, const struct dsdn_catalogue *b, uint64_t c, const uint8_t *d, size_t e,
       ERROR),
      (a, b, c, d, e, why))
FAILS(dsdn_engine_judge,
      (const struct dsdn_engine *a, const struct dsdn_prepared *b, const struct dsdn_certificate *c, ERROR),
      (a, b, c, why))
FAILS(dsdn_engine_apply, (struct dsdn_engine * a, struct dsdn_prepared *b, ERROR), (a, b, why))
FAILS(dsdn_direct_select,
      (const struct dsdn_engine *a, const struct dsdn_direct_queue *b, const struct dsdn_origin *c,
       uint64_t d, struct dsdn_direct_selection *e, ERROR),
      (a, b, c, d, e, why))
FAILS(dsdn_checkpoint_write,
      (struct dsdn_engine * a, struct dsdn_view b, unsigned c, const struct dsdn_io *d, const char *e,
       struct dsdn_checkpoint_info *f, ERROR),
      (a, b, c, d, e, f, why))
FAILS(dsdn_checkpoint_restore,
      (const struct dsdn_catalogue *a, const struct dsdn_checkpoint_options *b, const struct dsdn_io *c,
       const char *d, struct dsdn_engine **e, struct dsdn_checkpoint_info *f, ERROR),
      (a, b, c, d, e, f, why))
FAILS(dsdn_authority_say, (const struct dsdn_authority *a, struct dsdn_batch_builder *b, ERROR), (a, b, why))
FAILS(dsdn_pool_fill,
      (struct dsdn_pool * a, const struct dsdn_engine *b, uint64_t c, size_t d, uint32_t e,
       struct dsdn_batch_builder *f, struct dsdn_pool_filled *g, ERROR),
      (a, b, c, d, e, f, g, why))
FAILS(dsdn_pool_settled, (struct dsdn_pool * a, uint64_t b, ERROR), (a, b, why))
FAILS(dsdn_signer_settled, (struct dsdn_signer_file * a, uint64_t b, ERROR), (a, b, why))
FAILS(dsdn_signer_begins, (struct dsdn_signer_file * a, ERROR), (a, why))
FAILS(dsdn_buffer_add, (struct dsdn_buffer * a, const uint8_t *b, size_t c, ERROR), (a, b, c, why))
FAILS(dsdn_batch_builder_finish,
      (struct dsdn_batch_builder * a, struct dsdn_header *b, const struct dsdn_sign_key *c,
       struct dsdn_view *d, ERROR),
      (a, b, c, d, why))
FAILS(dsdn_batch_builder_bundle, (struct dsdn_batch_builder * a, const uint8_t *b, size_t c, ERROR),
      (a, b, c, why))
FAILS(dsdn_authority_look,
      (struct dsdn_authority * a, const struct dsdn_state *b, uint64_t c, uint32_t *d, ERROR),
      (a, b, c, d, why))

static struct publishing p;
static struct dsdn_publisher_view view;
static struct dsdn_view blobs[64];
static bool draws, says; /* a committee is about to be drawn; the authority has something to say */
static uint32_t burden;  /* of each event */
static size_t refused[USERS];

/* Sizes that would take long to make; 0: the real ones. */
static size_t batch_bytes, authority_bytes, waiting_bytes;
static bool signer_refuses;

INSTEAD(int, dsdn_signer_sign,
        (struct dsdn_signer_file * f, struct dsdn_batch_builder *builder, struct dsdn_header *header,
         uint64_t complete, uint64_t lag, enum dsdn_signer_answer *answer, struct dsdn_view *batch, ERROR))
{
    int rc = call_fails("dsdn_signer_sign", why);
    *answer = DSDN_SIGN_REFUSE;
    if (!rc && !signer_refuses)
        rc = __real_dsdn_signer_sign(f, builder, header, complete, lag, answer, batch, why);
    if (batch_bytes) batch->len = batch_bytes;
    return rc;
}

INSTEAD(size_t, dsdn_authority_bytes, (const struct dsdn_authority *a))
{
    return authority_bytes ? authority_bytes : __real_dsdn_authority_bytes(a);
}

INSTEAD(void, dsdn_pool_stats, (const struct dsdn_pool *pool, struct dsdn_pool_stats *stats))
{
    __real_dsdn_pool_stats(pool, stats);
    if (waiting_bytes && stats->waiting) stats->waiting_bytes = waiting_bytes;
}

INSTEAD(bool, dsdn_rotation_draws, (const struct dsdn_state *s, uint64_t time_ms))
{
    return (void)s, (void)time_ms, draws;
}

INSTEAD(uint32_t, dsdn_authority_burden, (const struct dsdn_state *s, uint16_t event))
{
    return (void)s, (void)event, burden;
}

INSTEAD(void, dsdn_pool_refused,
        (struct dsdn_pool * pool, const struct dsdn_engine *e, const uint8_t author[32], size_t bytes,
         uint64_t ms))
{
    (void)pool, (void)e, (void)ms;
    for (uint32_t user = 0; user < USERS; user++)
        if (dsdn_equal32(author, user_key(user).public_key)) refused[user] += bytes;
}

static size_t charged[USERS];

INSTEAD(void, dsdn_pool_charge, (struct dsdn_pool * pool, const uint8_t author[32], size_t bytes, uint64_t ms))
{
    (void)pool, (void)ms;
    for (uint32_t user = 0; user < USERS; user++)
        if (dsdn_equal32(author, user_key(user).public_key)) charged[user] += bytes;
}

static bool also(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields)
{
    static const uint8_t id[32] = {1};
    static const struct dsdn_ev_reconciliation_started started = {.activation_id = id};
    (void)self;
    *event = dsdn_EVENT_reconciliation_started;
    *fields = &started;
    return says && !dsdn_head(s)->sequence;
}

static int begin(void **state)
{
    (void)state;
    publishing_open(&p);
    p.limits = (struct dsdn_batcher_limits){.events_max = 4, .delay_ms = 100, .idle_ms = 1000000};
    p.authority = dsdn_authority_new(&(struct dsdn_authority_options){.also = also});
    draws = says = signer_refuses = false;
    batch_bytes = authority_bytes = waiting_bytes = 0;
    burden = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    dsdn_authority_free(p.authority);
    publishing_close(&p);
    return 0;
}

/* The follower reads the primary; the view stays until the next look, and a test may change it. */
static void look(void)
{
    model_read(&p.follower, p.signer);
    p.now_ms = primary_header(p.primary->head).time_ms + 1000;
    view = model_view(&p.follower, p.now_ms);
    view.leads = p.group;
}

static enum dsdn_publisher_state turn(uint64_t later_ms)
{
    view.now_ms += later_ms;
    must(dsdn_publisher_step(p.publisher, &view, test_error()));
    return status_of(&p).state;
}

static uint64_t made_after(uint64_t later_ms)
{
    turn(later_ms);
    return status_of(&p).made;
}

static void start(void)
{
    process_stop(&p);
    must_start(&p);
    look();
}

static struct dsdn_sys_row_head *head_row(void)
{
    return dsdn_sys_head_edit(dsdn_engine_state_for_restore(p.follower.engine), 0);
}

static void head_changed(void)
{
    dsdn_state_settle(dsdn_engine_state_for_restore(p.follower.engine));
}

static void post_direct(uint64_t nonce)
{
    uint8_t blob[4096] = "DSDD";
    memcpy(blob + 4, p.network.genesis.hash, 32);
    size_t len =
        36 + make_bundle(&p.network, DSDN_BUNDLE_DIRECT, 3, nonce, 0, 1, blob + 36, sizeof blob - 36);
    primary_put(p.primary, p.primary->head, blob, len);
}

static void land(void)
{
    uint32_t cnt = post(&p, blobs);
    assert_true(cnt > 0);
    dsdn_publisher_posted(p.publisher, include(&p, blobs, cnt));
    look();
}

static struct dsdn_pool_stats pool_of(void)
{
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(p.pool, &stats);
    return stats;
}

/* ---- when ---- */

static void by_itself(void **state)
{
    struct dsdn_pool_stats pool = {.waiting = 1, .waiting_events = 9999};
    struct dsdn_batcher_limits none = {0};
    struct dsdn_batcher_facts f = {.pool = &pool, .bytes_limit = 1000, .now_ms = 999};
    (void)state;
    assert_int_equal(dsdn_batcher_due(&none, &f), DSDN_BATCH_NOT_DUE);
    f.now_ms++;
    assert_int_equal(dsdn_batcher_due(&none, &f), DSDN_BATCH_DELAY);
    pool.waiting_events++;
    assert_int_equal(dsdn_batcher_due(&none, &f), DSDN_BATCH_FULL);
    pool = (struct dsdn_pool_stats){.waiting = 0};
    f.now_ms = 59999;
    assert_int_equal(dsdn_batcher_due(&none, &f), DSDN_BATCH_NOT_DUE);
    f.now_ms++;
    assert_int_equal(dsdn_batcher_due(&none, &f), DSDN_BATCH_IDLE);
}

/* Each of them alone is worth a batch after the delay, which begins when it comes. */
static void reasons(void **state)
{
    static const enum dsdn_batch_reason why[] = {DSDN_BATCH_AUTHORITY, DSDN_BATCH_DIRECT, DSDN_BATCH_DELAY};
    says = true;
    (void)state;
    start();
    for (uint64_t i = 0; i < 3; i++) {
        blocks(&p, 1);
        if (why[i] == DSDN_BATCH_DIRECT) post_direct(1), post_direct(2);
        if (why[i] == DSDN_BATCH_DELAY) assert_int_equal(offer(&p, 0, 1, 3), DSDN_POOL_ACCEPTED);
        look();
        assert_int_equal(made_after(0), i);
        assert_int_equal(made_after(99), i);
        for (uint32_t lacks = 0; why[i] == DSDN_BATCH_DIRECT && lacks < 2; lacks++) {
            uint8_t *bundle = p.follower.queue.entries[lacks].bundle;
            p.follower.queue.entries[lacks].bundle = NULL;
            assert_int_equal(turn(1 - lacks), DSDN_PUBLISHER_NEEDS_DIRECT);
            p.follower.queue.entries[lacks].bundle = bundle;
        }
        assert_int_equal(made_after(1), i + 1);
        const struct dsdn_signed *lock = dsdn_signer_find(p.signer, i);
        assert_int_equal(p.newest.reason, why[i]);
        assert_int_equal(p.newest.events, i + 1);
        assert_int_equal(p.newest.time_ms, view.now_ms);
        assert_memory_equal(p.newest.hash, lock->lock.hash, 32);
        assert_int_equal(status_of(&p).next, i + 1);
        assert_ptr_equal(dsdn_publisher_first(p.publisher).bytes, lock->bytes);
        land();
        assert_int_equal(made_after(0), i + 1);
        assert_int_equal(dsdn_publisher_first(p.publisher).len, 0);
    }
    assert_int_equal(access(sub(&p.dir, "copy").text, F_OK), -1);
    /* What a full batch leaves behind waits anew, and a clock that is set back does not put off the empty
     * one. */
    assert_int_equal(offer(&p, 0, 2, 3), DSDN_POOL_ACCEPTED);
    assert_int_equal(made_after(0), 3);
    assert_int_equal(offer(&p, 0, 3, 3), DSDN_POOL_ACCEPTED);
    assert_int_equal(made_after(99), 4);
    assert_int_equal(made_after(99), 4);
    assert_int_equal(made_after(1), 5);
    view.now_ms -= 5000;
    assert_int_equal(made_after(0), 5);
    assert_int_equal(made_after(999999), 5);
    assert_int_equal(made_after(1), 6);
}

/* A body is what batch_max leaves; 32 MiB are in flight at most. */
static void sizes(void **state)
{
    enum { BODY = 1572864 - DSDN_BATCH_FIXED_LEN };
    (void)state;
    start();
    assert_int_equal(offer(&p, 0, 1, 1), DSDN_POOL_ACCEPTED);
    waiting_bytes = BODY - 1;
    assert_int_equal(made_after(0), 0);
    waiting_bytes++;
    batch_bytes = (32 << 20) - 1;
    assert_int_equal(made_after(0), 1);
    fill(&p, 2, 3);
    batch_bytes = 1;
    assert_int_equal(turn(0), DSDN_PUBLISHER_FULL);
    assert_int_equal(status_of(&p).made, 2);
}

/* The authority speaks where there is room behind the direct bundles. */
static void room_to_speak(void **state)
{
    for (uint32_t more = 0; more < 2; more++) {
        begin(state);
        says = true;
        post_direct(1);
        start();
        authority_bytes = 1572864 - DSDN_BATCH_FIXED_LEN - (p.follower.queue.entries[0].len - 36) + more;
        assert_true(made_after(0) == 0 && made_after(100) == 1);
        assert_int_equal(p.newest.events, 2 - more);
        end(state);
    }
}

/* The delay begins anew when what had waited turned out to be of no use, or has gone. */
static void waiting_anew(void **state)
{
    uint8_t bundle[1024], id[32];
    size_t used;
    (void)state;
    start();
    size_t len = make_bundle(&p.network, DSDN_BUNDLE_POOL, 0, 1, view.now_ms + 50, 1, bundle, sizeof bundle);
    assert_int_equal(dsdn_pool_offer(p.pool, view.engine, view.now_ms, bundle, len, &used, id, NULL), 0);
    assert_true(made_after(0) == 0 && made_after(100) == 0 && pool_of().expired == 1);
    says = true;
    assert_true(made_after(1000) == 0 && made_after(99) == 0);
    says = false;
    assert_int_equal(made_after(1000), 0);
    assert_int_equal(offer(&p, 0, 1, 1), DSDN_POOL_ACCEPTED);
    assert_true(made_after(0) == 0 && made_after(99) == 0 && made_after(1) == 1);
}

/* What is settled leaves lock and pool, and nothing before. */
static void settling(void **state)
{
    (void)state;
    start();
    fill(&p, 1, 3);
    turn(0);
    land();
    for (view.settled = 0; view.settled <= 3; view.settled++) {
        turn(0);
        assert_int_equal(dsdn_signer_floor(p.signer), view.settled);
        assert_int_equal(pool_of().taken, 3 - view.settled);
    }
}

/* ---- on which origin, at which time ---- */

static void origins(void **state)
{
    static const struct {
        uint64_t blocks;
        bool posted, certified, draws, company;
    } rows[] = {{15, false, false, false, true}, {16, false, false, false, false},
                {1, true, false, false, false},  {1, false, true, false, false},
                {1, false, false, true, false},  {1, false, false, false, true}};
    (void)state;
    start();
    for (uint64_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        fill(&p, 2 * i + 1, 2 * i + 1);
        turn(0);
        uint64_t origin = p.newest.origin_height;
        assert_int_equal(origin, p.primary->head);
        assert_int_equal(post(&p, blobs), 1);
        assert_true(status_of(&p).posting && status_of(&p).posted == 1);
        if (!rows[i].posted) dsdn_publisher_posted(p.publisher, 0);
        blocks(&p, rows[i].blocks);
        fill(&p, 2 * i + 2, 2 * i + 2);
        look();
        view.certified = rows[i].certified;
        draws = rows[i].draws;
        turn(0);
        assert_int_equal(p.newest.origin_height, rows[i].company ? origin : p.primary->head);
        dsdn_publisher_posted(p.publisher, 0);
        while (status_of(&p).flight) land(), turn(0);
    }
}

/* While batches are certified nobody waits for the primary, and they have the time of the clock. */
static void times(void **state)
{
    (void)state;
    start();
    fill(&p, 1, 1);
    view.newest.height = view.head_height = 0;
    view.certified = true;
    assert_int_equal(turn(0), DSDN_PUBLISHER_CATCHING_UP);
    look();
    view.once = true; /* its time was chosen before its origin's block was known */
    view.read = view.newest.height;
    view.time_ms = view.newest.time_ms - 1;
    assert_int_equal(made_after(0), 1);
    assert_int_equal(p.newest.time_ms, view.newest.time_ms);
    look();
    fill(&p, 2, 2);
    assert_int_equal(made_after(500000), 2);
    assert_int_equal(p.newest.time_ms, view.newest.time_ms + 60000);
    fill(&p, 3, 3);
    view.head_height += 3;
    assert_int_equal(turn(0), DSDN_PUBLISHER_CATCHING_UP);
    view.certified = true;
    assert_int_equal(made_after(0), 3);
    assert_int_equal(p.newest.time_ms, view.now_ms);
}

static void next_authority(void **state)
{
    struct dsdn_sign_key next = key_of(77);
    (void)state;
    p.key = &next;
    start();
    memcpy(head_row()->next_authority, next.public_key, 32);
    head_row()->next_epoch = 4;
    head_row()->next_from = view.now_ms + 1;
    head_changed();
    fill(&p, 1, 1);
    assert_int_equal(turn(0), DSDN_PUBLISHER_NO_AUTHORITY);
    assert_int_equal(made_after(1), 1);
    assert_int_equal(dsdn_signer_find(p.signer, 0)->header.committee_epoch, 4);
}

/* ---- what is posted ---- */

static void posting(void **state)
{
    (void)state;
    start();
    fill(&p, 1, 3);
    turn(0);
    size_t two = 2 * p.newest.len;
    dsdn_publisher_posting(p.publisher); /* of an earlier process */
    assert_int_equal(post(&p, blobs), 0);
    dsdn_publisher_posted(p.publisher, 0);
    assert_int_equal(dsdn_publisher_post(p.publisher, &view, blobs, 64, two), 2);
    dsdn_publisher_posted(p.publisher, 0);
    assert_int_equal(dsdn_publisher_post(p.publisher, &view, blobs, 64, 1), 0);
    assert_false(status_of(&p).posting);
    dsdn_signer_certified(p.signer, 1); /* its bytes are not kept, and nothing overtakes it */
    assert_int_equal(post(&p, blobs), 1);
}

/* It is late once the last height at which it could count was read without it. */
static void late(void **state)
{
    (void)state;
    start();
    fill(&p, 1, 1);
    turn(0);
    for (uint64_t after = 60; after <= 61; after++) {
        p.primary->head = p.newest.origin_height + after;
        look();
        view.saves = true;
        turn(0);
        assert_int_equal(status_of(&p).late, after == 61);
        assert_true(status_of(&p).copies == 1 && !status_of(&p).abandoned);
    }
    const struct dsdn_signed *lock = dsdn_signer_find(p.signer, 0);
    dsdn_signer_saw(p.signer, NULL, lock->bytes, lock->len, p.primary->head - 1, view.now_ms, 60);
    view.saves = false; /* it is there, though the follower has not chosen it yet */
    turn(0);
    assert_true(!status_of(&p).late && status_of(&p).flight == 1 && status_of(&p).copies == 1);
}

/* The follower goes back behind what it had applied: what was signed is taken up again, no more than may be
 * in flight, and nothing is signed in its place. */
static void rolled_back(void **state)
{
    struct model before;
    (void)state;
    start();
    fill(&p, 1, 33);
    turn(0);
    dsdn_publisher_posted(p.publisher, include(&p, blobs, post(&p, blobs)));
    model_read(&p.follower, NULL);
    look();
    assert_int_equal(made_after(0), 33);
    model_open(&before, &p.network, p.primary);
    view.engine = before.engine;
    assert_int_equal(turn(0), DSDN_PUBLISHER_FULL);
    struct dsdn_publisher_status status = status_of(&p);
    assert_true(status.flight == 32 && status.resumed == 32 && status.made == 33 && !status.abandoned);
    assert_true(p.newest.resumed && p.newest.sequence == 31);
    model_close(&before);
}

/* One that was given up counts after all, by a certificate: it is no batch in flight any more. */
static void back_from_the_dead(void **state)
{
    (void)state;
    start();
    fill(&p, 1, 1);
    turn(0);
    blocks(&p, 61);
    look();
    signer_refuses = true;
    turn(0);
    assert_true(!status_of(&p).flight && status_of(&p).abandoned == 1);
    const struct dsdn_signed *lock = dsdn_signer_find(p.signer, 0);
    struct dsdn_prepared *prepared = &p.follower.prepared;
    must(dsdn_prepare(prepared, &dsdn_catalogue, dsdn_engine_seed(view.engine), lock->bytes, lock->len,
                      test_error()));
    must(dsdn_engine_apply(view.engine, prepared, test_error()));
    turn(0);
    assert_true(!status_of(&p).flight && status_of(&p).next == 1 && status_of(&p).copies == 3);
}

static void burdens(void **state)
{
    (void)state;
    p.limits.events_max = 7;
    start();
    memset(refused, 0, sizeof refused);
    memset(charged, 0, sizeof charged);
    burden = 1000;
    bundle_rf = 0;
    assert_int_equal(offer(&p, 0, 1, 3), DSDN_POOL_ACCEPTED);
    bundle_rf = 1;
    assert_int_equal(offer(&p, 1, 1, 4), DSDN_POOL_ACCEPTED);
    assert_int_equal(made_after(0), 1);
    size_t event = (p.newest.len - DSDN_BATCH_FIXED_LEN - 2 * DSDN_BUNDLE_LEN) / 7;
    assert_in_range(refused[0], 3 * (event - 4), 3 * event);
    assert_int_equal(refused[1], 4000);
    assert_int_equal(charged[0], DSDN_BUNDLE_LEN + 3 * event);
    assert_int_equal(charged[1], (DSDN_BUNDLE_LEN + 4 * event) / 16);
}

/* ---- failures ---- */

/* A turn that takes up one batch and makes two, of the authority's, direct and pool bundles. */
static void every_failure(void **state)
{
    for (unsigned at = 1, reached = 1; reached; at++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        begin(state);
        says = true;
        post_direct(1);
        start();
        fill(&p, 1, 3);
        if (at % 2) {
            view.once = true;
            view.read = view.newest.height;
            assert_int_equal(made_after(0), 1);
            start();
        }
        fail_call((at + 1) / 2, DSDN_E_NO_MEMORY);
        int rc = dsdn_publisher_step(p.publisher, &view, &error);
        bool failed = call_failed();
        reached = failed || at % 2;
        assert_int_equal(rc, failed ? DSDN_E_NO_MEMORY : DSDN_OK);
        assert_int_equal(error.code, rc);
        assert_int_equal(turn(0), DSDN_PUBLISHER_PUBLISHING);
        assert_int_equal(status_of(&p).flight, 3);
        land();
        assert_int_equal(dsdn_head(dsdn_engine_state(p.follower.engine))->event_count, 1 + 1 + 3 * 4);
        assert_int_equal(p.follower.not_ok, 1); /* the authority speaks of an outage that there never was */
        end(state);
    }
}

/* What the own engine refuses is not signed; what was signed and is refused now keeps its place locked. */
static void not_valid(void **state)
{
    (void)state;
    start();
    fill(&p, 1, 1);
    fail_named("dsdn_engine_judge", DSDN_E_UPGRADE_REQUIRED);
    assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), DSDN_E_UPGRADE_REQUIRED);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_HALTED);
    assert_null(dsdn_signer_find(p.signer, 0));
    signer_refuses = true;
    assert_int_equal(turn(0), DSDN_PUBLISHER_LOCKED);
    assert_true(!status_of(&p).flight && pool_of().waiting == 1);
    signer_refuses = false;
    assert_int_equal(made_after(0), 1);
    p.limits.events_max = 5; /* nothing is due */
    start();
    fail_named("dsdn_engine_judge", DSDN_E_DIRECT);
    assert_int_equal(turn(0), DSDN_PUBLISHER_LOCKED);
    assert_true(call_failed() && !status_of(&p).flight);
}

/* ---- a member of a committee ---- */

static struct dsdn_batch batch; /* the newest one that the committee signed */

static bool proposes(uint64_t later_ms)
{
    turn(later_ms);
    return dsdn_publisher_proposal(p.publisher).len != 0;
}

static void committee_signs(void)
{
    static uint8_t bytes[4096];
    struct dsdn_view proposal = dsdn_publisher_proposal(p.publisher);
    uint8_t digest[32];
    enum dsdn_signer_answer answer;
    assert_in_range(proposal.len, DSDN_BATCH_FIXED_LEN, sizeof bytes);
    memcpy(bytes, proposal.bytes, proposal.len);
    must(dsdn_batch_decode(bytes, proposal.len, &batch, test_error()));
    must(dsdn_signer_hold(p.signer, &batch, view.newest.height, 60, &answer, test_error()));
    assert_int_not_equal(answer, DSDN_SIGN_REFUSE);
    dsdn_batch_message(bytes, digest);
    dsdn_sign(p.key ? p.key : &p.network.authority, digest, bytes + DSDN_HEADER_LEN);
}

static uint32_t handed_in(struct dsdn_batch signed_one)
{
    must(dsdn_publisher_signed(p.publisher, &signed_one, test_error()));
    return status_of(&p).flight;
}

static void member(void **state)
{
    (void)state;
    p.group = true;
    start();
    for (uint64_t i = 0; i < 3; i++) {
        assert_false(proposes(0));
        assert_int_equal(offer(&p, 0, i + 1, 1), DSDN_POOL_ACCEPTED);
        view.leads = false; /* the bundle waits, whoever's turn it is */
        assert_false(proposes(1000) || proposes(50));
        view.leads = true;
        assert_false(proposes(49));
        assert_true(proposes(1));
        size_t len = dsdn_publisher_proposal(p.publisher).len;
        fail_named("dsdn_batch_builder_finish", DSDN_E_IO); /* it is not made a second time */
        assert_true(proposes(1) && !call_failed() && dsdn_publisher_proposal(p.publisher).len == len);
        view.leads = false;
        assert_false(proposes(0));
        view.leads = true;
        assert_true(proposes(0));
        committee_signs();
        assert_int_equal(batch.header.bundle_count, 1);
        for (int wrong = 0; wrong < 3; wrong++) { /* for another place */
            struct dsdn_batch other = batch;
            other.header.sequence += wrong == 0 ? 1 : wrong == 1 ? UINT64_MAX : 0;
            other.header.prev[31] ^= wrong == 2;
            assert_int_equal(handed_in(other), 0);
        }
        fail_named("dsdn_buffer_add", DSDN_E_NO_MEMORY);
        assert_true(dsdn_publisher_signed(p.publisher, &batch, NULL) == DSDN_E_NO_MEMORY &&
                    !status_of(&p).flight);
        assert_true(handed_in(batch) == 1 && handed_in(batch) == 1 && status_of(&p).made == i + 1);
        assert_false(proposes(0));
        assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_FULL);
        land();
        assert_int_equal(blobs[0].len, len);
        assert_false(proposes(0));
        struct dsdn_publisher_status status = status_of(&p);
        assert_true(status.included == i + 1 && status.next == i + 1);
        assert_true(!status.flight && !status.flight_bytes && !status.abandoned && !status.copies);
        assert_true(!pool_of().waiting && pool_of().taken == i + 1);
    }
    assert_false(proposes(999999));
    assert_true(proposes(1));
    /* All of it is rolled back. */
    model_close(&p.follower);
    model_open(&p.follower, &p.network, p.primary);
    view.engine = p.follower.engine;
    view.rollbacks = 1;
    assert_false(proposes(0));
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_LOCKED);
    assert_int_equal(pool_of().waiting, 3);
}

/* A member with a new lock waits like anybody, unless it has signed since; what others published does not
 * make its own bundles due. */
static void member_joins(void **state)
{
    enum dsdn_signer_answer answer;
    (void)state;
    start();
    fill(&p, 1, 1);
    turn(0);
    land();
    process_stop(&p);
    assert_int_equal(unlink(sub(&p.dir, "signer").text), 0);
    p.group = true;
    start();
    assert_int_equal(turn(0), DSDN_PUBLISHER_FRESH_LOCK);
    const struct primary_blob *blob = p.primary->heights[p.primary->head - PRIMARY_START];
    must(dsdn_batch_decode(blob->bytes, blob->len, &batch, test_error()));
    must(dsdn_signer_hold(p.signer, &batch, view.newest.height, 60, &answer, test_error()));
    assert_int_equal(turn(0), DSDN_PUBLISHER_PUBLISHING);
    assert_int_equal(offer(&p, 0, 2, 1), DSDN_POOL_ACCEPTED);
    assert_false(proposes(0) || proposes(99));
    head_row()->batch_hash[0] ^= 1;
    head_changed();
    assert_false(proposes(0) || proposes(99));
    assert_true(proposes(1));
    head_row()->batch_hash[0] ^= 1;
    head_changed();
    fail_named("dsdn_pool_fill", DSDN_E_NO_MEMORY);
    assert_int_equal(dsdn_publisher_step(p.publisher, &view, NULL), DSDN_E_NO_MEMORY);
}

/* What it signed it proposes again, also after a restart, and nothing else until that cannot count any more.
 */
static void member_is_bound(void **state)
{
    uint8_t first[32];
    (void)state;
    p.group = true;
    start();
    fill(&p, 1, 1);
    assert_true(proposes(0));
    committee_signs();
    memcpy(first, batch.hash, 32);
    blocks(&p, 60);
    start();
    assert_true(proposes(0));
    committee_signs();
    assert_memory_equal(batch.hash, first, 32);
    assert_int_equal(handed_in(batch), 1);
    assert_int_equal(turn(0), DSDN_PUBLISHER_FULL);
    blocks(&p, 1);
    look();
    assert_true(proposes(0) && status_of(&p).abandoned == 1);
    committee_signs();
    assert_int_equal(batch.header.origin.height, p.primary->head);
    /* Not on another committee, and not behind another batch. */
    struct dsdn_sign_key next = key_of(77);
    memcpy(head_row()->next_authority, next.public_key, 32);
    head_changed();
    struct dsdn_sign_key own = p.network.authority;
    p.network.authority = next;
    assert_false(proposes(0));
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_LOCKED);
    p.network.authority = own;
    assert_true(proposes(0));
    assert_int_equal(handed_in(batch), 1);
    head_row()->batch_hash[31] ^= 1;
    head_changed();
    assert_false(proposes(0));
    assert_true(status_of(&p).abandoned == 2 && !status_of(&p).included);
    assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_LOCKED);
}

/* With its first batch a committee takes over: that alone is worth one. */
static void member_of_the_next(void **state)
{
    struct dsdn_sign_key key = {.public_key = {0}};
    (void)state;
    p.group = true;
    p.key = &key;
    start();
    assert_int_equal(turn(0), DSDN_PUBLISHER_NO_AUTHORITY);
    key = key_of(77);
    view.leads = false;
    assert_int_equal(turn(0), DSDN_PUBLISHER_NO_AUTHORITY);
    memcpy(head_row()->next_authority, key.public_key, 32);
    head_row()->next_epoch = 1;
    head_changed();
    view.leads = true;
    assert_false(proposes(99));
    for (unsigned at = 1;; at++) {
        fail_call(at, DSDN_E_UPGRADE_REQUIRED);
        view.now_ms += at == 1;
        int rc = dsdn_publisher_step(p.publisher, &view, NULL);
        if (!call_failed()) break;
        assert_true(rc == DSDN_E_UPGRADE_REQUIRED && !dsdn_publisher_proposal(p.publisher).len);
        if (strcmp(failed_name, "dsdn_engine_judge") == 0)
            assert_int_equal(status_of(&p).state, DSDN_PUBLISHER_HALTED);
    }
    assert_string_equal(failed_name, "dsdn_buffer_add");
    committee_signs();
    assert_true(batch.header.committee_epoch == 1 && !batch.header.bundle_count);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {cmocka_unit_test(by_itself),
                                       CASE(reasons),
                                       CASE(sizes),
                                       cmocka_unit_test(room_to_speak),
                                       CASE(waiting_anew),
                                       CASE(settling),
                                       CASE(origins),
                                       CASE(times),
                                       CASE(next_authority),
                                       CASE(posting),
                                       CASE(late),
                                       CASE(rolled_back),
                                       CASE(back_from_the_dead),
                                       CASE(burdens),
                                       cmocka_unit_test(every_failure),
                                       CASE(not_valid),
                                       CASE(member),
                                       CASE(member_joins),
                                       CASE(member_is_bound),
                                       CASE(member_of_the_next)};
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
