/* client_rig.h: the real client, with a home of its own, on a log that the test controls.  Only the follower, the coordinator and the
 * clocks are replaced: what the client submits goes through the reducers.  Sleeping advances clock_ticks; clock_time is the chain's
 * time, which only the test moves.  The test's `link:` comment wraps each function that has an INSTEAD here.  Static functions only. */
#ifndef DSDN_TESTS_CLIENT_RIG_H
#define DSDN_TESTS_CLIENT_RIG_H

#include "tests/support/rent_util.h"

#include "client/agent.h"
#include "log/key_file.h"
#include "statemachine/clock.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"
#include "tests/support/scratch.h"

#define SECOND_MS UINT64_C(1000)
#define MINUTE_MS (60 * SECOND_MS)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)
#define NEVER_LATE (INT64_C(3650) * 86400000) /* as clock_step_ms: no gap between batches counts as an outage */

enum { RIG_HELD_MAX = 16, RIG_TEXT_CAP = 1 << 14 };

static struct chain chain;

static struct {
    struct path home;
    struct dsdn_options options;
    struct dsdn *client;
    struct dsdn_error error;
    struct dsdn_store *store;  /* has every batch */
    struct follower *follower; /* that was used last, while it is open */
    struct dsdn_da da;
    uint64_t ticks;
    struct dsdn_buffer held[RIG_HELD_MAX]; /* transactions that are not in the log yet */
    uint32_t held_cnt;

    /* Settings. */
    enum submission_result response; /* of the coordinator */
    bool stalled;                    /* no batch is made */
    void (*meanwhile)(void);         /* runs once, before the batch with the next transaction */
    void (*on_turn)(void);
    int follower_code;   /* of catching up and of each turn */
    uint64_t unsettled;  /* the newest batches that are not final */
    uint64_t cancels_at; /* ticks; 0: never */
    bool declines;

    /* Observations. */
    uint32_t opened_cnt, submitted_cnt, asked_cnt;
    struct dsdn_price price; /* of the last question */
    char notices[RIG_TEXT_CAP];
} rig;

static inline struct dsdn_state *rig_state(void)
{
    return chain_state(&chain);
}

static inline const uint8_t *rig_key(int person)
{
    return key_bytes(&chain, person);
}

/* The last eight results stay valid. */
static inline char *hex_of(const uint8_t bytes[32], size_t digits)
{
    static char texts[8][65];
    static unsigned next;
    char *text = texts[next++ % 8];
    dsdn_hex_encode(bytes, 32, text);
    text[digits] = 0;
    return text;
}

/* ---- assertions ---- */

static inline struct dsdn_error *no_error(void)
{
    rig.error = (struct dsdn_error)DSDN_ERROR_INIT;
    return &rig.error;
}

#define assert_has(text, part)   assert_part((text), (part), true, __FILE__, __LINE__)
#define assert_lacks(text, part) assert_part((text), (part), false, __FILE__, __LINE__)
static inline void assert_part(const char *text, const char *part, bool wanted, const char *file, int line)
{
    if ((strstr(text, part) != NULL) == wanted) return;
    print_error("\"%s\" is %s:\n%s\n", part, wanted ? "missing from" : "not expected in", text);
    _fail(file, line);
}

/* The call's error is no_error(). */
#define succeeds(call)             assert_result((call), DSDN_OK, "", __FILE__, __LINE__)
#define fails(code, reason, call)  assert_result((call), DSDN_E_##code, (reason), __FILE__, __LINE__)
static inline void assert_result(int rc, int wanted, const char *reason, const char *file, int line)
{
    if (rc == wanted && strstr(rig.error.message, reason)) return;
    print_error("expected %s \"%s\", but got %s \"%s\"\n", dsdn_error_name(wanted), reason, dsdn_error_name(rc), rig.error.message);
    _fail(file, line);
}

/* ---- the clocks ---- */

INSTEAD(uint64_t, clock_ticks, (void))
{
    return rig.ticks;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return chain.time_ms;
}

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    rig.ticks += ms;
}

/* ---- the log ---- */

static inline struct dsdn_store *rig_store(void)
{
    const struct dsdn_store_options options = {.write = true};
    const struct dsdn_genesis *g = &chain.log.genesis;
    const struct path dir = sub(&rig.home, "store");
    if (rig.store) return rig.store;
    assert_int_equal(dsdn_store_create(dir.text, &options, (struct dsdn_view){g->bytes, g->len}, g->hash, NULL, NULL), 0);
    assert_int_equal(dsdn_store_open(dir.text, &options, &rig.store, NULL, NULL), 0);
    return rig.store;
}

INSTEAD(int, dsdn_engine_apply, (struct dsdn_engine * engine, struct dsdn_prepared *p, ERROR))
{
    int rc = __real_dsdn_engine_apply(engine, p, why);
    if (rc || engine != chain.log.engine) return rc;
    assert_int_equal(dsdn_store_append(rig_store(), p->batch.bytes, p->batch.len, p->batch.header.sequence, p->batch.hash, p->op_cnt, 0, NULL), 0);
    if (rig.follower) rig.follower->options.applied(rig.follower->options.self, engine, p);
    return DSDN_OK;
}

/* The coordinator forgets what it has accepted. */
static inline void rig_drop(void)
{
    while (rig.held_cnt) dsdn_buffer_free(&rig.held[--rig.held_cnt]);
}

/* Puts what the coordinator has accepted into a batch. */
static inline void rig_publish(void)
{
    for (uint32_t i = 0; i < rig.held_cnt; i++)
        assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, rig.held[i].bytes, rig.held[i].len, NULL), 0);
    chain_apply(&chain);
    rig_drop();
}

static inline void rig_pass(uint64_t ms)
{
    chain_at(&chain, chain.time_ms + ms);
}

static inline uint64_t nonce_of(int person)
{
    uint32_t row = dsdn_sys_nonce_find(rig_state(), rig_key(person));
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(rig_state(), row)->highest;
}

/* An event that must succeed, with the person's next nonce, whatever the client has used. */
static inline void rig_event(int person, uint32_t event, const void *fields)
{
    if (person != AUTHORITY) chain.nonces[person] = nonce_of(person);
    gives(OK, chain_event(&chain, person, event, fields));
}

static inline void rig_transfer(int from, const uint8_t to[32], uint64_t units)
{
    rig_event(from, dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = to, .amount = {0, units}, .max_fee = {0, UINT64_MAX}});
}

/* ---- the follower ---- */

INSTEAD(int, follower_open, (struct follower * f, const struct follower_options *options, ERROR))
{
    (void)why;
    *f = (struct follower){.options = *options, .genesis = chain.log.genesis, .da = &rig.da};
    rig.follower = f;
    rig.opened_cnt++;
    return DSDN_OK;
}

INSTEAD(void, follower_close, (struct follower * f))
{
    if (rig.follower == f) rig.follower = NULL;
}

INSTEAD(int, follower_catch_up, (struct follower * f, uint32_t patience_ms, ERROR))
{
    (void)patience_ms;
    rig.follower = f;
    return rig.follower_code ? dsdn_fail(why, rig.follower_code, "the follower has failed") : DSDN_OK;
}

INSTEAD(int, follower_turn, (struct follower * f, uint32_t wait_ms, ERROR))
{
    if (rig.on_turn) rig.on_turn();
    if (rig.held_cnt && !rig.stalled) {
        void (*meanwhile)(void) = rig.meanwhile;
        rig.meanwhile = NULL;
        if (meanwhile) meanwhile();
        rig_publish();
    }
    return __wrap_follower_catch_up(f, wait_ms, why);
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return rig_state();
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    uint64_t next = dsdn_head(rig_state())->sequence;
    (void)f;
    *status = (struct dsdn_follow_status){.next = next, .settled = next > rig.unsettled ? next - rig.unsettled : 0};
}

INSTEAD(int, dsdn_follow_sync, (struct dsdn_follow * f, ERROR))
{
    (void)f;
    return dsdn_store_sync(rig_store(), why);
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    (void)f;
    return rig_store();
}

/* There are no outages of the DA layer here. */
#define IGNORED(name)                        \
    INSTEAD(void, name, (struct dsdn * a)) { \
        (void)a;                             \
    }
IGNORED(client_outage_open)
IGNORED(client_outage_turn)
IGNORED(client_outage_report)

/* ---- the coordinator ---- */

INSTEAD(void, coordinators_discover, (struct coordinators * c, const char *dir, const uint8_t genesis[32]))
{
    (void)c, (void)dir, (void)genesis;
}

INSTEAD(int, submission_start, (struct submission * s, struct coordinators *c, struct dsdn_view bundle, ERROR))
{
    (void)c;
    s->call = (struct dsdn_http_call *)s;
    rig.submitted_cnt++;
    if (rig.response != SUBMISSION_ACCEPTED) return DSDN_OK;
    for (uint32_t i = 0; i < rig.held_cnt; i++)
        if (rig.held[i].len == bundle.len && memcmp(rig.held[i].bytes, bundle.bytes, bundle.len) == 0) return DSDN_OK;
    assert_true(rig.held_cnt < RIG_HELD_MAX);
    rig.held[rig.held_cnt] = (struct dsdn_buffer){.len = 0};
    return dsdn_buffer_add(&rig.held[rig.held_cnt++], bundle.bytes, bundle.len, why);
}

INSTEAD(enum submission_result, submission_poll, (struct submission * s))
{
    s->error = (struct dsdn_error)DSDN_ERROR_INIT;
    dsdn_fail(&s->error, DSDN_E_AUTHORITY, "the coordinator says no");
    return rig.response;
}

INSTEAD(void, submission_end, (struct submission * s))
{
    s->call = NULL;
}

/* One of the transactions that the coordinator holds. */
static inline struct dsdn_bundle held_bundle(uint32_t i)
{
    struct dsdn_bundle bundle;
    assert_true(i < rig.held_cnt);
    const uint8_t *at = rig.held[i].bytes;
    assert_int_equal(dsdn_bundle_next(at, &at, at + rig.held[i].len, &bundle, NULL), 0);
    return bundle;
}

/* ---- the client ---- */

static inline void rig_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    size_t len = strlen(rig.notices);
    (void)self;
    (void)snprintf(rig.notices + len, sizeof rig.notices - len, "%s%s\n", level == DSDN_NOTICE_WARNING ? "[warning] " : "", text);
}

static inline bool rig_confirm(void *self, const struct dsdn_price *price)
{
    (void)self;
    rig.price = *price;
    rig.asked_cnt++;
    return !rig.declines;
}

static inline bool rig_cancelled(void *self)
{
    (void)self;
    return rig.cancels_at && rig.ticks >= rig.cancels_at;
}

/* The file is in the home. */
static inline const char *key_file_of(int person)
{
    static struct path paths[PEOPLE];
    char name[16];
    (void)snprintf(name, sizeof name, "key-%d", person);
    paths[person] = sub(&rig.home, name);
    if (access(paths[person].text, F_OK) != 0) succeeds(dsdn_key_file_write(paths[person].text, &chain.keys[person], no_error()));
    return paths[person].text;
}

/* Opens the client, in place of an earlier one.  The chain is open. */
static inline void rig_become(int person)
{
    const struct path genesis = sub(&rig.home, "genesis.json");
    struct dsdn_text text;
    dsdn_text_init(&text, 1 << 20, 0);
    succeeds(dsdn_genesis_write(&chain.log.genesis, &text, no_error()));
    spew(genesis.text, (const uint8_t *)text.bytes, text.len);
    dsdn_text_free(&text);
    dsdn_close(rig.client);
    rig.options.key_file = key_file_of(person);
    succeeds(dsdn_open(&rig.options, &rig.client, no_error()));
}

/* For tests that count tokens or transactions: no write of this client will set a payer. */
static inline void rig_turn_renewal_off(void)
{
    succeeds(dsdn_set_renewal(rig.client, false, no_error()));
    rig.submitted_cnt = 0;
    *rig.notices = 0;
}

/* Comes before the chain is opened. */
static inline void rig_begin(void)
{
    memset(&rig, 0, sizeof rig);
    rig.home = scratch_make();
    rig.ticks = HOUR_MS;
    rig.response = SUBMISSION_ACCEPTED;
    rig.options = (struct dsdn_options){.struct_size = sizeof rig.options,
                                        .home = rig.home.text,
                                        .coordinator = "http://coordinator.invalid",
                                        .da = "http://da.invalid",
                                        .timeout_s = 10,
                                        .notice = rig_notice,
                                        .confirm = rig_confirm,
                                        .cancelled = rig_cancelled};
}

static inline int rig_end(void **unused)
{
    (void)unused;
    dsdn_close(rig.client);
    rig.client = NULL;
    rig_drop();
    if (rig.store) dsdn_store_close(rig.store);
    chain_close(&chain);
    scratch_remove(&rig.home);
    return 0;
}

/* ---- reports ---- */

struct printed {
    char text[RIG_TEXT_CAP];
    struct dsdn_text json;
    struct report report;
};

/* The report writes to p->text and p->json, which printed_close leaves readable until the next printed_open or printed_free. */
static inline const struct report *printed_open(struct printed *p)
{
    dsdn_text_free(&p->json);
    dsdn_text_init(&p->json, 1 << 20, 0);
    dsdn_text_open(&p->json, '{');
    memset(p->text, 0, sizeof p->text);
    p->report = (struct report){.out = fmemopen(p->text, sizeof p->text - 1, "w"),
                                .state = rig_state(),
                                .now_ms = chain.time_ms,
                                .user = dsdn_public_key(rig.client),
                                .json = &p->json};
    assert_non_null(p->report.out);
    return &p->report;
}

static inline int printed_close(struct printed *p, int rc)
{
    assert_int_equal(fclose(p->report.out), 0);
    return rc;
}

static inline void printed_free(struct printed *p)
{
    dsdn_text_free(&p->json);
}

static inline void rig_set_token_price(uint64_t nano_usd)
{
    struct dsdn_state *s = rig_state();
    uint32_t row = dsdn_tariff_find(s, "\0");
    succeeds(dsdn_table_reserve(&s->tables[dsdn_TABLE_tariff], 1, no_error()));
    struct dsdn_row_tariff *t = dsdn_tariff_edit(s, row == DSDN_NO_ROW ? dsdn_tariff_insert(s, "\0") : row);
    t->price = nano_usd;
    t->price_at = chain.time_ms;
    dsdn_state_settle(s);
}

#endif
