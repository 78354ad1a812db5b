/* pool_rig.h: a pool under protocol 3.0.0, with the states of a publisher and of its follower.  A test must
 * wrap dsdn_verify, dsdn_sign and dsdn_journal_append. */
#ifndef DSDN_TESTS_POOL_RIG_H
#define DSDN_TESTS_POOL_RIG_H

#include "tests/support/publish_util.h"

#include "log/reference.h"
#include "roles/chain/queries.h"
#include "roles/gas/queries.h"
#include "roles/reducers.h"
#include "sinks/publish/journal.h"
#include "tests/support/fail_call.h"

FAILS(dsdn_journal_append, (struct dsdn_journal * j, const struct dsdn_view *records, uint32_t cnt, ERROR),
      (j, records, cnt, why))

__typeof__(dsdn_verify) __wrap_dsdn_verify;
bool __wrap_dsdn_verify(struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t message[32],
                        const uint8_t signature[64])
{
    return (void)cache, (void)key, (void)message, (void)signature, true;
}

__typeof__(dsdn_sign) __wrap_dsdn_sign;
void __wrap_dsdn_sign(const struct dsdn_sign_key *key, const uint8_t message[32], uint8_t signature[64])
{
    (void)key, (void)message;
    memset(signature, 0, 64);
}

/* Authors below FOUNDERS are founders without an account; POOR can pay for three transfers. */
enum {
    FOUNDERS = 2,
    POOR = 2,
    ADA = 3,
    BERT = 4,
    CORA = 5,
    AUTHORS = 200,
    PRICE = 8,
    GAS = 29120,
    FLIGHT = 4,
    SLOTS = 1 << 19
};
#define RICH UINT64_C(1000000000000)

struct item {
    uint32_t author;
    uint64_t nonce, price, until; /* price 0: no offer */
    uint64_t amount, limit;       /* 0: one unit, and enough gas */
    bool duty, governs;           /* a heartbeat or a ParamChanged instead of a transfer */
    uint8_t reference;      /* the first byte of its hash; 0: it has none */
};

static struct fate {
    uint8_t id[32];
    bool used, accepted, included, ok;
    uint32_t ends;
    struct dsdn_pool_end end;
} * fates, *last;

static struct log ahead, follower; /* the publisher's state, and the one that lags by the batches in flight */
static struct dsdn_buffer flight[FLIGHT];
static uint32_t flight_cnt;
static struct dsdn_pool *pool;
static struct dsdn_pool_options options;
static struct path dir, file;
static uint64_t now_ms;
static bool has_primary;
static uint8_t protocol = 3;
static char order[256]; /* of the latest batch: "author.nonce ..." */

static inline const uint8_t *key(uint32_t author)
{
    static uint8_t keys[AUTHORS][32];
    dsdn_store32(keys[author], author + 1);
    return keys[author];
}

static inline struct fate *fate_of(const uint8_t id[32])
{
    uint32_t i = dsdn_load32(id) % SLOTS;
    while (fates[i].used && !dsdn_equal32(fates[i].id, id)) i = (i + 1) % SLOTS;
    fates[i].used = true;
    memcpy(fates[i].id, id, 32);
    return &fates[i];
}

static inline void on_ended(void *self, const struct dsdn_pool_end *end)
{
    struct fate *f = fate_of(end->id);
    (void)self;
    assert_true(f->accepted);
    assert_int_equal(f->ends++, 0);
    f->end = *end;
}

static inline void restart(void)
{
    struct dsdn_pool_report report;
    dsdn_pool_close(pool);
    must(dsdn_pool_open(&options, &pool, &report, test_error()));
}

static inline struct dsdn_state *room_for(struct log *l, uint32_t table, uint32_t rows)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(l->engine);
    must(dsdn_table_reserve(&s->tables[table], rows, test_error()));
    return s;
}

static inline void open_log(struct log *l)
{
    log_open(l, &(struct log_options){.catalogue = &dsdn_catalogue,
                                      .primary = has_primary,
                                      .version = protocol,
                                      .parameters = {{"gas_price_min", PRICE}, {"row_fee", 0}}});
    room_for(l, dsdn_TABLE_supply, 1);
    room_for(l, dsdn_TABLE_account, AUTHORS);
    struct dsdn_state *s = room_for(l, dsdn_sys_TABLE_founder, FOUNDERS);
    struct dsdn_row_supply *supply = dsdn_supply_edit(s, dsdn_supply_insert(s, "\0"));
    dsdn_sys_head_edit(s, 0)->feature_level = 1;
    for (uint32_t i = 0; i < FOUNDERS; i++) dsdn_sys_founder_insert(s, key(i));
    for (uint32_t i = FOUNDERS; i < AUTHORS; i++)
        supply->issued = supply->balances += dsdn_account_edit(s, dsdn_account_insert(s, key(i)))->balance =
            i == POOR ? 3 * (GAS * PRICE + 1) : RICH;
    dsdn_state_settle(s);
}

static inline int begin(void **state)
{
    (void)state;
    open_log(&ahead);
    open_log(&follower);
    fates = calloc(SLOTS, sizeof *fates);
    dir = scratch_make();
    file = sub(&dir, "pool");
    options = (struct dsdn_pool_options){.io = &dsdn_io_system,
                                         .path = file.text,
                                         .catalogue = &dsdn_catalogue,
                                         .genesis = ahead.genesis.hash,
                                         .ended = on_ended};
    now_ms = 2000;
    flight_cnt = 0;
    restart();
    return 0;
}

static inline int end(void **state)
{
    (void)state;
    dsdn_pool_close(pool);
    pool = NULL;
    for (int i = 0; i < FLIGHT; i++) dsdn_buffer_free(&flight[i]);
    log_close(&ahead);
    log_close(&follower);
    free(fates);
    scratch_remove(&dir);
    return 0;
}

/* Adds the bundle to the batch that l is building. */
static inline void put_item(struct log *l, struct item item)
{
    static const uint8_t zero[32];
    struct dsdn_sign_key author = {0};
    memcpy(author.public_key, key(item.author), 32);
    log_bundle(l, DSDN_BUNDLE_POOL, &author, item.nonce, item.until);
    if (item.price)
        log_event(l, dsdn_EVENT_fee_offered, 1,
                  &(struct dsdn_ev_fee_offered){item.limit ? item.limit : 40000, item.price});
    if (item.governs)
        log_event(l, dsdn_EVENT_param_changed, 1,
                  &(struct dsdn_ev_param_changed){.key = {(const uint8_t *)"x", 1}});
    else if (item.duty)
        log_event(l, dsdn_EVENT_node_heartbeat, 1,
                  &(struct dsdn_ev_node_heartbeat){key(item.author), 0, zero});
    else
        log_event(
            l, dsdn_EVENT_transfer, 1,
            &(struct dsdn_ev_transfer){.to = key(AUTHORS - 1), .amount = {0, item.amount ? item.amount : 1}});
    if (item.reference) must(dsdn_reference_append(l->builder, (uint8_t[32]){item.reference}, test_error()));
    log_end(l);
}

static inline enum dsdn_pool_answer offer_item(struct item item)
{
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    uint8_t id[32];
    size_t used;
    log_begin(&follower);
    put_item(&follower, item);
    must(dsdn_batch_builder_finish(follower.builder, &header, NULL, &batch, test_error()));
    enum dsdn_pool_answer answer =
        dsdn_pool_offer(pool, follower.engine, now_ms, batch.bytes + DSDN_BATCH_FIXED_LEN,
                        batch.len - DSDN_BATCH_FIXED_LEN, &used, id, NULL);
    if (answer != DSDN_POOL_ACCEPTED) return answer;
    last = fate_of(id);
    assert_true(!last->accepted || last->ends);
    last->accepted = true;
    last->ends = 0;
    return answer;
}
#define OFFER(answer, ...)                                                                                   \
    assert_int_equal(offer_item((struct item){.author = __VA_ARGS__}), DSDN_POOL_##answer)

/* Applies what `ahead` is building, and puts it in flight. */
static inline void sign_batch(void)
{
    ahead.next.time_ms = now_ms;
    log_apply(&ahead);
    const struct dsdn_prepared *p = &ahead.prepared;
    order[0] = 0;
    for (const struct dsdn_prepared_bundle *b = p->bundles; b && b < p->bundles + p->bundle_cnt; b++) {
        uint8_t id[32];
        dsdn_outcome outcome = p->outcomes[b->first_op + b->op_cnt - 1];
        assert_true(outcome != DSDN_UNMET(FEE_TOO_LOW) && outcome != DSDN_UNMET(OUT_OF_GAS));
        assert_true(outcome != DSDN_RESULT(DUPLICATE) && outcome != DSDN_RESULT(EXPIRED) &&
                    outcome != DSDN_RESULT(STALE));
        dsdn_bundle_message(ahead.genesis.hash, &b->bundle, id);
        fate_of(id)->included = true;
        fate_of(id)->ok = !outcome;
        size_t len = strlen(order);
        (void)snprintf(order + len, sizeof order - len, "%s%u.%u", len ? " " : "",
                       dsdn_load32(b->bundle.author) - 1, (unsigned)b->bundle.nonce);
    }
    flight[flight_cnt].len = 0;
    must(dsdn_buffer_add(&flight[flight_cnt++], ahead.batch, ahead.batch_len, test_error()));
}

static inline void follow(void)
{
    for (uint32_t i = 0; i < flight_cnt; i++) {
        must(dsdn_prepare(&follower.prepared, &dsdn_catalogue, dsdn_engine_seed(follower.engine),
                          flight[i].bytes, flight[i].len, test_error()));
        must(dsdn_engine_apply(follower.engine, &follower.prepared, test_error()));
        dsdn_pool_applied(pool, follower.engine, &follower.prepared);
    }
    flight_cnt = 0;
}

static inline void settle(void)
{
    follow();
    must(dsdn_pool_settled(pool, dsdn_head(log_state(&follower))->sequence, test_error()));
}

static inline const char *publish_batch(struct dsdn_pool_batch batch)
{
    struct dsdn_pool_filled filled;
    if (flight_cnt == FLIGHT) settle();
    batch.time_ms = now_ms;
    batch.height = dsdn_head(log_state(&ahead))->sequence;
    log_begin(&ahead);
    must(dsdn_pool_fill_batch(pool, ahead.engine, &batch, ahead.builder, &filled, test_error()));
    sign_batch();
    dsdn_pool_took(pool, dsdn_head(log_state(&ahead))->sequence);
    return order;
}

static inline const char *publish(uint32_t events_max)
{
    return publish_batch((struct dsdn_pool_batch){.bytes_max = SIZE_MAX, .events_max = events_max});
}

static inline void set_parameter(uint32_t index, int64_t value)
{
    dsdn_engine_state_for_restore(ahead.engine)->parameters[index] = value;
    dsdn_engine_state_for_restore(follower.engine)->parameters[index] = value;
}

static inline void assert_ended(const struct fate *f, enum dsdn_pool_end_kind kind, const char *reason)
{
    assert_int_equal(f->ends, 1);
    assert_int_equal(f->end.kind, kind);
    assert_string_equal(f->end.reason ? f->end.reason : "", reason);
}

#endif
