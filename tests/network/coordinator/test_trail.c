/* link: --wrap=dsdn_follow_engine --wrap=dsdn_follow_status --wrap=dsdn_follow_store --wrap=dsdn_store_info --wrap=dsdn_store_read */
/* Which events stand behind a row, and what became of a write (products/network/coordinator/trail.h).  The log is kept in memory. */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/trail.h"
#include "tests/support/fail_call.h"

enum { BATCHES = 1100 };

static struct chain chain;
static struct trail *trail;
static struct dsdn_follow_status status;
static struct dsdn_buffer batches[BATCHES];
static uint64_t durable, first_sequence, first_event;
static char told[16]; /* the first letter of each state that was reported */

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return chain.log.engine;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    (void)f;
    *out = status;
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    (void)f;
    return NULL;
}

INSTEAD(void, dsdn_store_info, (const struct dsdn_store *store, struct dsdn_store_info *info))
{
    (void)store;
    *info = (struct dsdn_store_info){
        .durable_next = durable, .first_sequence = first_sequence, .first_event = first_event};
}

INSTEAD(int, dsdn_store_read, (struct dsdn_store * store, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record, ERROR))
{
    (void)store, (void)buffer, (void)why;
    assert_true(sequence < durable);
    *record = (struct dsdn_record){.sequence = sequence, .batch = batches[sequence].bytes, .len = batches[sequence].len};
    return DSDN_OK;
}

static void note_state(void *self, const struct trail_write *w)
{
    (void)self;
    (void)snprintf(told + strlen(told), sizeof told - strlen(told), "%c", "PAF"[w->state]);
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    chain.unchecked = true;
    status = (struct dsdn_follow_status){.next = 0};
    durable = first_sequence = first_event = 0;
    *told = 0;
    trail = trail_open(NULL);
    trail->told = note_state;
    return 0;
}

static int end(void **state)
{
    (void)state;
    trail_close(trail);
    for (size_t i = 0; i < BATCHES; i++) dsdn_buffer_free(&batches[i]);
    chain_close(&chain);
    return 0;
}

static void apply(void)
{
    chain_apply(&chain);
    batches[durable].len = 0;
    assert_int_equal(dsdn_buffer_add(&batches[durable++], chain.log.batch, chain.log.batch_len, NULL), 0);
}

static void turn(void)
{
    assert_int_equal(trail_turn(trail, NULL), 0);
}

/* Takes back all batches. */
static void roll_back(void)
{
    chain_close(&chain);
    chain_open(&chain, NULL);
    chain.unchecked = true;
    durable = 0;
    status.rollbacks++;
    turn();
}

/* Adds a transaction of ALICE with one transfer for each amount up to a 0. */
static void add_transfers(uint64_t nonce, const uint64_t *units)
{
    log_bundle(&chain.log, DSDN_BUNDLE_POOL, &chain.keys[ALICE], nonce, 0);
    for (; *units; units++)
        log_event(&chain.log, dsdn_EVENT_transfer, 1, &(struct dsdn_ev_transfer){.to = key_bytes(&chain, BOB), .amount = {0, *units}});
    log_end(&chain.log);
}

/* The pool accepts such a transaction.  No other may have been added to the next batch. */
static const struct trail_write *accept_transfers(uint64_t nonce, const uint64_t *units)
{
    struct dsdn_view batch;
    struct dsdn_bundle b;
    uint8_t message[32];
    add_transfers(nonce, units);
    assert_int_equal(dsdn_batch_builder_finish(chain.log.builder, &(struct dsdn_header){.sequence = 0}, NULL, &batch, NULL), 0);
    const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN;
    assert_int_equal(dsdn_bundle_next(batch.bytes, &at, batch.bytes + batch.len, &b, NULL), 0);
    dsdn_bundle_message(chain.log.genesis.hash, &b, message);
    dsdn_batch_builder_reset(chain.log.builder);
    return trail_wrote(trail, key_bytes(&chain, ALICE), nonce, message);
}

static const uint64_t one[] = {1, 0}, two[] = {2, 0}, too_much_in_the_middle[] = {1, 5000 * TOKEN, 1, 0};

static void a_write_is_pending_then_applied_then_final(void **state)
{
    const struct trail_write *w = accept_transfers(2, one);
    (void)state;
    add_transfers(1, too_much_in_the_middle);
    apply();
    turn();
    assert_int_equal(w->state, TRAIL_PENDING);
    add_transfers(3, two);
    add_transfers(2, one);
    apply();
    status.settled = 1;
    turn();
    assert_true(w->state == TRAIL_APPLIED && w->sequence == 1 && w->ordinal == 4 && w->judged && w->outcome == OK);
    status.settled = 2;
    turn();
    turn();
    assert_string_equal(told, "PAF");
    assert_int_equal(trail->pending, 0);
    assert_true(trail_write_find(trail, w->id) == w && trail_write_find(trail, w->message) == w && !trail_write_find(trail, w->author));
}

static void the_first_rejected_event_decides(void **state)
{
    const struct trail_write *w = accept_transfers(1, too_much_in_the_middle);
    (void)state;
    add_transfers(1, too_much_in_the_middle);
    apply();
    turn();
    assert_true(w->judged && w->outcome == NO(BALANCE_TOO_LOW));
}

static void a_replaced_write_is_a_duplicate(void **state)
{
    const struct trail_write *replaced = accept_transfers(1, one), *newer = accept_transfers(1, two);
    (void)state;
    add_transfers(1, two);
    apply();
    turn();
    assert_true(newer->judged && newer->outcome == OK && !trail->pending);
    assert_true(replaced->judged && replaced->outcome == DSDN_RESULT(DUPLICATE));

    roll_back(); /* anybody can still publish the older one */
    add_transfers(1, one);
    apply();
    turn();
    assert_true(replaced->outcome == OK && newer->outcome == DSDN_RESULT(DUPLICATE));
}

static void forced_inclusion_decides_a_write_too(void **state)
{
    const struct trail_write *w = accept_transfers(1, one);
    (void)state;
    add_transfers(1, one);
    apply();
    batches[0].bytes[DSDN_BATCH_FIXED_LEN] = DSDN_BUNDLE_DIRECT;
    turn();
    assert_true(w->state == TRAIL_APPLIED && w->judged && w->outcome == OK && !trail->pending);
}

static void an_outcome_that_nobody_watched_is_unknown(void **state)
{
    (void)state;
    add_transfers(1, one);
    apply();
    const struct trail_write *w = accept_transfers(1, one);
    turn();
    assert_true(w->state == TRAIL_APPLIED && !w->judged);
}

static void a_rollback_makes_a_write_pending_again(void **state)
{
    const struct trail_write *w = accept_transfers(2, too_much_in_the_middle);
    uint64_t sequence;
    (void)state;
    add_transfers(2, too_much_in_the_middle);
    apply();
    turn();
    roll_back();
    assert_true(w->state == TRAIL_PENDING && !trail_sequence(trail, 0, &sequence));
    chain_add(&chain, BOB, dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = key_bytes(&chain, ALICE), .amount = {0, 1}});
    apply();
    add_transfers(2, too_much_in_the_middle);
    apply();
    turn();
    assert_true(w->state == TRAIL_APPLIED && w->sequence == 1 && w->ordinal == 1 && !trail->pending);
}

static void the_newest_4096_writes_are_known(void **state)
{
    uint8_t message[32];
    (void)state;
    const struct trail_write *oldest = accept_transfers(1, one), *second = accept_transfers(2, one);
    memcpy(message, oldest->message, 32);
    for (uint8_t other[32] = {0}; trail->write_cnt < 4096; other[0]++) trail_wrote(trail, key_bytes(&chain, ALICE), trail->write_cnt + 4095, other);
    assert_ptr_equal(trail_write_find(trail, message), oldest);
    const struct trail_write *newest = accept_transfers(3, one);
    assert_null(trail_write_find(trail, message));
    assert_int_equal(trail->pending, 4096);
    for (uint64_t nonce = 1; nonce <= 3; nonce++) add_transfers(nonce, one);
    apply();
    turn();
    assert_true(second->state == TRAIL_APPLIED && second->ordinal == 1 && newest->state == TRAIL_APPLIED && newest->ordinal == 2);
    assert_int_equal(trail->pending, 4094);
}

static void add_update(uint32_t number)
{
    uint8_t id[32];
    made_key(number, id);
    log_event(&chain.log, dsdn_EVENT_node_updated, 1, &(struct dsdn_ev_node_updated){id, {(const uint8_t *)"z", 1}, {(const uint8_t *)"a:1", 3}, 1});
}

static const struct trail_key *behind(uint32_t number)
{
    uint8_t id[32];
    made_key(number, id);
    return trail_find(trail, id);
}

static void a_row_has_its_first_and_newest_event(void **state)
{
    enum { NODES = 1100 }; /* more than the first table has places */
    uint8_t id[32];
    (void)state;
    assert_null(behind(0));
    log_bundle(&chain.log, DSDN_BUNDLE_POOL, &chain.keys[ALICE], 1, 0);
    for (uint32_t i = 0; i < NODES + 2; i++) add_update(i < NODES ? i : 0);
    made_key(0, id);
    log_event(&chain.log, dsdn_EVENT_node_heartbeat, 1, &(struct dsdn_ev_node_heartbeat){id, 0, id});
    log_end(&chain.log);
    apply();
    turn();
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_equal(behind(i)->first.ordinal, i);
        assert_int_equal(behind(i)->newest.ordinal, i ? i : NODES + 1);
    }
    assert_null(behind(NODES));
    roll_back();
    assert_null(behind(0));
}

/* Every third batch has an event.  A turn reads 64 batches, and only what it has read can be final. */
static void an_event_is_found_in_its_batch(void **state)
{
    const struct trail_write *w = accept_transfers(23, one);
    uint64_t sequence;
    (void)state;
    for (uint64_t i = 0; i < 69; i++) {
        if (i % 3 == 1) add_transfers(1 + i / 3, one);
        apply();
    }
    status.settled = 69;
    turn();
    assert_true(trail_sequence(trail, 20, &sequence) && !trail_sequence(trail, 21, &sequence) && w->state == TRAIL_PENDING);
    turn();
    for (uint64_t ordinal = 0; ordinal < 23; ordinal++) assert_true(trail_sequence(trail, ordinal, &sequence) && sequence == 3 * ordinal + 1);
    assert_true(!trail_sequence(trail, 23, &sequence) && w->state == TRAIL_FINAL);
}

static void writes_that_share_a_bucket_are_told_apart(void **state)
{
    uint8_t other[32];
    (void)state;
    trail->told = NULL;
    memcpy(other, key_bytes(&chain, ALICE), 32);
    other[31] ^= 1;
    const struct trail_write *applied = accept_transfers(1 + TRAIL_WRITES, one),
                             *earlier = accept_transfers(1, one);
    const struct trail_write *foreign = trail_wrote(trail, other, 1 + TRAIL_WRITES, other);
    add_transfers(1, one);
    apply();
    dsdn_store64(batches[0].bytes + DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_AT_NONCE, 1 + TRAIL_WRITES);
    turn();
    assert_true(applied->state == TRAIL_APPLIED && earlier->state == TRAIL_PENDING &&
                foreign->state == TRAIL_PENDING);
    while (trail->write_cnt <= TRAIL_WRITES) trail_wrote(trail, other, trail->write_cnt, other);
    assert_int_equal(trail->pending, TRAIL_WRITES); /* the forgotten write was not pending */
}

static void a_long_log_may_start_at_a_checkpoint(void **state)
{
    uint64_t sequence;
    (void)state;
    add_transfers(1, one);
    apply();
    while (durable < BATCHES)
        assert_int_equal(dsdn_buffer_add(&batches[durable++], batches[0].bytes, batches[0].len, NULL), 0);
    first_sequence = 5, first_event = 105;
    trail_close(trail);
    trail = trail_open(NULL);
    for (; status.rollbacks < 2; status.rollbacks++) {
        for (int i = 0; i <= BATCHES / 64; i++) turn();
        assert_false(trail_sequence(trail, 104, &sequence));
        for (uint64_t i = 5; i < BATCHES; i++)
            assert_true(trail_sequence(trail, 100 + i, &sequence) && sequence == i);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(a_write_is_pending_then_applied_then_final),
                                       TEST(the_first_rejected_event_decides),
                                       TEST(a_replaced_write_is_a_duplicate),
                                       TEST(forced_inclusion_decides_a_write_too),
                                       TEST(an_outcome_that_nobody_watched_is_unknown),
                                       TEST(a_rollback_makes_a_write_pending_again),
                                       TEST(the_newest_4096_writes_are_known),
                                       TEST(a_row_has_its_first_and_newest_event),
                                       TEST(an_event_is_found_in_its_batch),
                                       TEST(writes_that_share_a_bucket_are_told_apart),
                                       TEST(a_long_log_may_start_at_a_checkpoint)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
