/* Keeps books from the movements alone, and compares them with the state: every holder, every account and
 * every pot. */
#include "roles/chain/books.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "roles/generator/generator.h"
#include "roles/tables.h"
#include "tests/support/scale.h"

#include <glob.h>
#include <libgen.h>
#include <search.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct balance {
    struct dsdn_holder holder;
    uint64_t units, in_state;
    struct balance *next;
};

struct books {
    const char *name;
    struct dsdn_engine *engine;
    struct dsdn_prepared batch;
    void *tree;
    struct balance *balances;
    uint64_t created, destroyed, movements, check_every;
};

#define X(name) #name,
static const char *const reasons[] = {DSDN_MOVE_LIST(X)};
#undef X
static bool seen[DSDN_MOVE_CNT];

static int by_holder(const void *a, const void *b)
{
    const struct dsdn_holder *x = a, *y = b;
    int order = memcmp(x->owner, y->owner, 32);
    if (!order) order = memcmp(x->subject, y->subject, 32);
    return order ? order : strcmp(x->kind->name, y->kind->name);
}

static struct balance *balance_of(struct books *b, const struct dsdn_holder *holder)
{
    struct balance **found = tfind(holder, &b->tree, by_holder);
    if (found) return *found;
    struct balance *e = malloc(sizeof *e);
    assert_non_null(e);
    *e = (struct balance){.holder = *holder, .next = b->balances};
    assert_non_null(tsearch(e, &b->tree, by_holder));
    return b->balances = e;
}

static int post(void *self, const struct dsdn_movement *m, struct dsdn_error *error)
{
    struct books *b = self;
    (void)error;
    assert_true(m->amount > 0);
    if (m->from.kind->pot) {
        struct balance *from = balance_of(b, &m->from);
        if (from->units < m->amount) fail_msg("%s: %s overdraws %s", b->name, m->reason, m->from.kind->name);
        from->units -= m->amount;
    } else {
        b->created += m->amount;
    }
    *(m->to.kind->pot ? &balance_of(b, &m->to)->units : &b->destroyed) += m->amount;
    return DSDN_OK;
}

static int note_balance(void *self, const struct dsdn_movement *m, struct dsdn_error *error)
{
    (void)error;
    balance_of(self, &m->to)->in_state += m->amount;
    return DSDN_OK;
}

static uint64_t in_pot(const struct books *b, const char *pot)
{
    uint64_t sum = 0;
    for (const struct balance *e = b->balances; e; e = e->next)
        if (strcmp(e->holder.kind->pot, pot) == 0) sum += e->units;
    return sum;
}

static void reconcile(struct books *b)
{
    const struct dsdn_state *s = dsdn_engine_state(b->engine);
    assert_int_equal(dsdn_books_open(s, note_balance, b, NULL), 0);
    for (struct balance *e = b->balances; e; e = e->next) {
        if (e->units != e->in_state)
            fail_msg("%s: %s differs before batch %llu", b->name, e->holder.kind->name,
                     (unsigned long long)dsdn_head(s)->sequence);
        e->in_state = 0;
    }
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_account].row_end; row++) {
        struct dsdn_holder account = {.kind = &dsdn_books_account};
        memcpy(account.owner, dsdn_account_at(s, row)->account, 32);
        assert_int_equal(balance_of(b, &account)->units, dsdn_account_at(s, row)->balance);
    }
    const uint32_t row = dsdn_supply_find(s, "\0");
    const struct dsdn_row_supply supply =
        row == DSDN_NO_ROW ? (struct dsdn_row_supply){.issued = 0} : *dsdn_supply_at(s, row);
    assert_int_equal(in_pot(b, "balances"), supply.balances);
    assert_int_equal(in_pot(b, "staked"), supply.staked);
    assert_int_equal(in_pot(b, "unbonding"), supply.unbonding);
    assert_int_equal(in_pot(b, "delegated"), supply.delegated);
    assert_int_equal(in_pot(b, "held"), supply.held);
    assert_int_equal(in_pot(b, "treasury"), supply.treasury);
    assert_int_equal(b->destroyed, supply.burned);
    assert_int_equal(b->created - b->destroyed, supply.issued);
}

static void begin(struct books *b, const uint8_t *genesis, size_t len)
{
    assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &b->engine, NULL), 0);
    assert_int_equal(dsdn_engine_genesis(b->engine, genesis, len, NULL), 0);
    assert_int_equal(dsdn_books_open(dsdn_engine_state(b->engine), post, b, NULL), 0);
    dsdn_engine_record_movements(b->engine);
}

static void apply(struct books *b, const uint8_t *bytes, size_t len)
{
    const struct dsdn_movement *list;
    size_t cnt;
    assert_int_equal(dsdn_prepare(&b->batch, &dsdn_catalogue, dsdn_engine_seed(b->engine), bytes, len, NULL),
                     0);
    assert_int_equal(dsdn_engine_apply(b->engine, &b->batch, NULL), 0);
    assert_int_equal(dsdn_engine_movements(b->engine, &list, &cnt, NULL), 0);
    for (size_t i = 0; i < cnt; i++) {
        const struct dsdn_movement *m = &list[i];
        post(b, m, NULL);
        assert_int_not_equal(m->cause, DSDN_CAUSE_START);
        if (m->cause == DSDN_CAUSE_EVENT) assert_int_equal(b->batch.outcomes[m->number], DSDN_OUTCOME_OK);
        if (m->cause == DSDN_CAUSE_TRANSACTION && m->from.kind == &dsdn_books_account)
            assert_memory_equal(m->from.owner, b->batch.bundles[m->number].bundle.author, 32);
        for (int r = 0; r < DSDN_MOVE_CNT; r++) seen[r] = seen[r] || strcmp(reasons[r], m->reason) == 0;
    }
    b->movements += cnt;
    if (b->batch.batch.header.sequence % b->check_every == 0) reconcile(b);
}

static void end(struct books *b)
{
    reconcile(b);
    tdestroy(b->tree, free);
    dsdn_prepared_free(&b->batch);
    dsdn_engine_free(b->engine);
}

static void play_fixture(const char *folder)
{
    struct books b = {.name = folder, .check_every = 1};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_buffer buffer = {0};
    struct dsdn_source *source;
    struct dsdn_record record;
    if (dsdn_fixture_source_open(&dsdn_catalogue, folder, &source, &error))
        fail_msg("%s: %s", folder, error.message);
    begin(&b, source->genesis.bytes, source->genesis.len);
    int rc;
    while (!(rc = dsdn_source_next(source, &buffer, &record, NULL))) apply(&b, record.batch, record.len);
    assert_int_equal(rc, DSDN_E_AGAIN);
    end(&b);
    dsdn_buffer_free(&buffer);
    dsdn_source_close(source);
}

static void the_books_of_every_fixture_balance(void **unused)
{
    glob_t stories;
    (void)unused;
    assert_int_equal(glob(DSDN_SOURCE_DIR "/replay-fixtures/*/" DSDN_FIXTURE_STORY, 0, NULL, &stories), 0);
    for (size_t i = 0; i < stories.gl_pathc; i += test_stride()) {
        const char *folder = dirname(stories.gl_pathv[i]);
        char catalogue[DSDN_FIXTURE_NAME_MAX];
        dsdn_fixture_catalogue(folder, catalogue);
        if (!*catalogue || strcmp(catalogue, dsdn_catalogue.name) == 0) play_fixture(folder);
    }
    globfree(&stories);
    for (int r = 0; test_stride() == 1 && r < DSDN_MOVE_CNT; r++) {
        const bool has_story = r != DSDN_MOVE_royalty && r != DSDN_MOVE_mining_reward;
        if (has_story && !seen[r]) fail_msg("no fixture moves tokens for the reason %s", reasons[r]);
    }
}

static int emit(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    (void)error;
    apply(self, batch->bytes, batch->len);
    return DSDN_OK;
}

static void play_generated(uint64_t protocol, uint64_t events)
{
    struct books b = {.name = "a generated log", .check_every = 50};
    struct dsdn_genesis genesis;
    const struct dsdn_generator_options options = {
        .seed = 1,
        .events = events,
        .signed_percent = 2,
        .protocol = protocol,
        .emit = emit,
        .self = &b,
        .families = DSDN_GENERATE_ALL | (protocol >= DSDN_PROTOCOL(2, 0, 0) ? DSDN_GENERATE_PAID : 0)};
    assert_int_equal(dsdn_generator_genesis_of(&options, &genesis, NULL), 0);
    begin(&b, genesis.bytes, genesis.len);
    assert_int_equal(dsdn_generate(&options, NULL), 0);
    print_message("%llu events, %llu movements\n", (unsigned long long)events,
                  (unsigned long long)b.movements);
    assert_true(b.movements > events / 200);
    end(&b);
    dsdn_genesis_free(&genesis);
}

static void the_books_balance_under_every_protocol(void **unused)
{
    (void)unused;
    for (const uint64_t *version = dsdn_catalogue.versions; *version; version++)
        play_generated(*version, 3000);
}

static void the_books_of_a_long_log_balance(void **unused)
{
    (void)unused;
    play_generated(dsdn_catalogue.version, test_stride() == 1 ? 1000000 : 10000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_books_of_every_fixture_balance),
                                       cmocka_unit_test(the_books_balance_under_every_protocol),
                                       cmocka_unit_test(the_books_of_a_long_log_balance)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
