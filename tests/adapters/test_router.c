/* link: --wrap=clock_ticks --wrap=dsdn_fallback_activate */
/* The router's decisions, with layers whose health and results the test sets. */
#include "tests/support/scratch.h"

#include "adapters/router.h"

enum { STILL_MS = 30000, TURN_MS = 3000, GIVE_UP_MS = 60000, FAILED_MS = 300000 };

struct fake {
    struct dsdn_da da;
    struct dsdn_da_post post;
    struct dsdn_da_health health;
    uint64_t head;
    uint8_t prepared, sending; /* the first byte of a batch; 0: none */
    bool included, active;
};

static struct fake fakes[DSDN_DA_KIND_CNT];
static struct dsdn_router router;
static uint64_t now_ms;

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return now_ms;
}

__typeof__(dsdn_fallback_activate) __wrap_dsdn_fallback_activate;
void __wrap_dsdn_fallback_activate(struct dsdn_da *da, bool active, bool share)
{
    (void)share;
    fakes[da->kind].active = active;
}

static struct dsdn_da_health health(const struct dsdn_da *da)
{
    return fakes[da->kind].health;
}

static struct dsdn_da_head head(const struct dsdn_da *da)
{
    return (struct dsdn_da_head){.height = fakes[da->kind].head};
}

static int seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    (void)da, (void)height, (void)trusted, (void)error;
    return DSDN_OK;
}

static int next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                struct dsdn_error *error)
{
    (void)da, (void)wait_ms, (void)height, (void)error;
    *answer = DSDN_DA_FUTURE;
    return DSDN_E_AGAIN;
}

static struct fake *owner(const struct dsdn_da_post *post)
{
    return &fakes[post == &fakes[DSDN_DA_QUORUM].post ? DSDN_DA_QUORUM : DSDN_DA_EMERGENCY];
}

static int prepare(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32],
                   struct dsdn_error *error)
{
    (void)cnt, (void)ids, (void)error;
    owner(post)->prepared = blobs->bytes[0];
    return DSDN_OK;
}

static int send_prepared(struct dsdn_da_post *post, struct dsdn_error *error)
{
    (void)error;
    owner(post)->sending = owner(post)->prepared;
    return DSDN_OK;
}

static bool take_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    if (!owner(post)->included || !owner(post)->sending) return false;
    owner(post)->sending = 0;
    *result = (struct dsdn_da_result){.meaning.outcome = DSDN_OUTCOME_INCLUDED};
    return true;
}

static void cancel(struct dsdn_da_post *post)
{
    owner(post)->sending = 0;
}

static void start(bool quorum, bool emergency)
{
    static const struct dsdn_da_ops ops = {.health = health, .head = head, .seek = seek, .next = next};
    static const struct dsdn_da_post_ops post_ops = {
        .prepare = prepare, .send = send_prepared, .result = take_result, .cancel = cancel};
    const bool configured[] = {true, quorum, emergency};
    now_ms = 1000000;
    router = (struct dsdn_router){.layers = {NULL}};
    for (enum dsdn_da_kind kind = DSDN_DA_PRIMARY; kind < DSDN_DA_KIND_CNT; kind++) {
        fakes[kind] = (struct fake){.da = {.ops = &ops, .kind = kind}, .post.ops = &post_ops};
        if (configured[kind]) router.layers[kind] = &fakes[kind].da;
        if (configured[kind] && kind != DSDN_DA_PRIMARY) router.lanes[kind].post = &fakes[kind].post;
    }
}

static struct dsdn_view batch(uint8_t name)
{
    static uint8_t bytes[DSDN_HEADER_LEN];
    bytes[0] = name;
    return (struct dsdn_view){bytes, sizeof bytes};
}

static void offer_for(uint8_t name, uint64_t ms)
{
    for (uint64_t end = now_ms + ms; now_ms < end; now_ms += 1000) {
        assert_int_equal(dsdn_router_offer(&router, DSDN_DA_QUORUM, batch(name), NULL), DSDN_OK);
        assert_int_equal(dsdn_router_read(&router, DSDN_DA_QUORUM, 0, NULL, NULL, NULL), DSDN_OK);
    }
}

static void priority(void **state)
{
    static const struct {
        bool quorum, emergency, quorum_down, emergency_down;
        enum dsdn_da_kind route;
    } rows[] = {{false, false, false, false, DSDN_DA_PRIMARY},  {true, false, false, false, DSDN_DA_QUORUM},
                {true, false, true, false, DSDN_DA_QUORUM},     {false, true, false, true, DSDN_DA_EMERGENCY},
                {true, true, false, false, DSDN_DA_QUORUM},     {true, true, false, true, DSDN_DA_QUORUM},
                {true, true, true, false, DSDN_DA_EMERGENCY},   {true, true, true, true, DSDN_DA_EMERGENCY}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        start(rows[i].quorum, rows[i].emergency);
        fakes[DSDN_DA_QUORUM].health.cannot_post = rows[i].quorum_down;
        fakes[DSDN_DA_EMERGENCY].health.cannot_post = rows[i].emergency_down;
        assert_int_equal(dsdn_router_route(&router, true), DSDN_DA_PRIMARY);
        assert_int_equal(dsdn_router_route(&router, false), rows[i].route);
        dsdn_router_activate(&router, true, false);
        assert_true(fakes[DSDN_DA_QUORUM].active == rows[i].quorum && fakes[DSDN_DA_EMERGENCY].active == rows[i].emergency);
    }
}

static void celestia_needs_new_blocks(void **state)
{
    (void)state;
    start(true, true);
    dsdn_router_watch_head(&router);
    now_ms += STILL_MS;
    dsdn_router_watch_head(&router);
    assert_true(dsdn_router_works(&router, DSDN_DA_PRIMARY));
    now_ms++;
    assert_false(dsdn_router_works(&router, DSDN_DA_PRIMARY));
    fakes[DSDN_DA_PRIMARY].head++;
    dsdn_router_watch_head(&router);
    assert_true(dsdn_router_works(&router, DSDN_DA_PRIMARY));
    fakes[DSDN_DA_PRIMARY].health.cannot_read = true;
    assert_false(dsdn_router_works(&router, DSDN_DA_PRIMARY));
}

static void silence_counts_only_while_waiting(void **state)
{
    (void)state;
    start(false, false);
    assert_false(dsdn_router_watch_responses(&router, true));
    now_ms += 500;
    assert_false(dsdn_router_watch_responses(&router, true));
    assert_int_equal(dsdn_router_silence_ms(&router), 500);
    assert_false(dsdn_router_watch_responses(&router, false));
    assert_int_equal(dsdn_router_silence_ms(&router), 0);
    now_ms += 500;
    fakes[DSDN_DA_PRIMARY].health.responses++;
    assert_true(dsdn_router_watch_responses(&router, true));
    assert_int_equal(dsdn_router_silence_ms(&router), 0);
}

static void current_needs_a_readable_layer(void **state)
{
    (void)state;
    start(true, true);
    fakes[DSDN_DA_EMERGENCY].head = 7;
    fakes[DSDN_DA_QUORUM].health.cannot_read = true;
    assert_false(dsdn_router_is_current(&router, 6));
    assert_true(dsdn_router_is_current(&router, 7));
    fakes[DSDN_DA_EMERGENCY].health.cannot_read = true;
    assert_false(dsdn_router_is_current(&router, 7));
}

static void a_quorum_that_certifies_nothing_is_passed_over(void **state)
{
    (void)state;
    for (int recovers = 0; recovers < 2; recovers++) {
        start(true, true);
        offer_for(1, GIVE_UP_MS);
        assert_int_equal(dsdn_router_route(&router, false), DSDN_DA_QUORUM);
        offer_for(1, 1);
        assert_int_equal(dsdn_router_route(&router, false), DSDN_DA_EMERGENCY);
        assert_int_equal(fakes[DSDN_DA_QUORUM].sending, 0);
        fakes[DSDN_DA_QUORUM].included = recovers;
        if (recovers)
            offer_for(1, 1);
        else
            now_ms += FAILED_MS;
        assert_int_equal(dsdn_router_route(&router, false), DSDN_DA_QUORUM);
    }
}

static void offers_and_repairs_take_turns(void **state)
{
    const struct fake *quorum = &fakes[DSDN_DA_QUORUM];
    (void)state;
    start(true, false);
    assert_false(dsdn_router_may_repair(&router, DSDN_DA_EMERGENCY));
    offer_for(1, TURN_MS - 1000);
    assert_false(dsdn_router_may_repair(&router, DSDN_DA_QUORUM));
    offer_for(1, 1000);
    assert_true(dsdn_router_may_repair(&router, DSDN_DA_QUORUM));
    assert_int_equal(dsdn_router_repair(&router, DSDN_DA_QUORUM, batch(9), NULL), DSDN_OK);
    dsdn_router_withdraw_others(&router, batch(1));
    offer_for(1, TURN_MS);
    assert_int_equal(quorum->sending, 9);
    offer_for(1, 1);
    dsdn_router_withdraw_others(&router, batch(1));
    assert_int_equal(quorum->sending, 1);
    dsdn_router_withdraw_others(&router, batch(2));
    assert_int_equal(quorum->sending, 0);
    assert_false(dsdn_router_is_busy(&router, DSDN_DA_QUORUM));
}

static void missing_layers_and_empty_batches_are_skipped(void **state)
{
    (void)state;
    start(true, false);
    assert_false(dsdn_router_read(&router, DSDN_DA_EMERGENCY, 0, NULL, NULL, NULL) ||
                 dsdn_router_offer(&router, DSDN_DA_EMERGENCY, batch(1), NULL) ||
                 dsdn_router_repair(&router, DSDN_DA_EMERGENCY, batch(1), NULL) ||
                 dsdn_router_offer(&router, DSDN_DA_QUORUM, (struct dsdn_view){NULL, 0}, NULL));
    assert_false(fakes[DSDN_DA_QUORUM].sending || fakes[DSDN_DA_EMERGENCY].sending ||
                 dsdn_router_silence_ms(&router));
    router.lanes[DSDN_DA_QUORUM].failed_ms = now_ms - FAILED_MS + 1;
    for (int over = 0; over < 2; over++, now_ms++)
        assert_int_equal(dsdn_router_works(&router, DSDN_DA_QUORUM), over);
}

/* Both start again when the layer is opened anew. */
static void a_lower_head_or_count_of_responses_is_a_change_too(void **state)
{
    (void)state;
    start(false, false);
    for (uint64_t value = 2; value; value--, now_ms += STILL_MS + 1) {
        fakes[DSDN_DA_PRIMARY].head = fakes[DSDN_DA_PRIMARY].health.responses = value;
        dsdn_router_watch_head(&router);
        assert_true(dsdn_router_works(&router, DSDN_DA_PRIMARY) &&
                    dsdn_router_watch_responses(&router, true));
    }
    assert_string_equal(dsdn_da_kind_name(DSDN_DA_PRIMARY), "primary");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(priority),
                                       cmocka_unit_test(celestia_needs_new_blocks),
                                       cmocka_unit_test(silence_counts_only_while_waiting),
                                       cmocka_unit_test(current_needs_a_readable_layer),
                                       cmocka_unit_test(a_quorum_that_certifies_nothing_is_passed_over),
                                       cmocka_unit_test(offers_and_repairs_take_turns),
                                       cmocka_unit_test(missing_layers_and_empty_batches_are_skipped),
                                       cmocka_unit_test(a_lower_head_or_count_of_responses_is_a_change_too)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
