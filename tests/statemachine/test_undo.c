/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* Events, atomic transactions, deadlines and migrations make random writes, and many then fail.  The model
 * undoes them by keeping a copy of the world.  A second engine, whose rules write only what will last, must
 * get the same roots, fingerprints and changes. */
#include "tests/support/engine_util.h"

#define DSDN_CATALOGUE        toy
#define DSDN_CATALOGUE_EVENTS "tests/statemachine/undo_events.def"
#define DSDN_CATALOGUE_TABLES "tests/statemachine/undo_tables.def"
#include "statemachine/declare_catalogue.h"

#include "statemachine/engine/books.h"
#include "statemachine/engine/changed_rows.h"
#include "statemachine/group.h"
#include "statemachine/history.h"
#include "statemachine/ring.h"
#include "statemachine/rules.h"
#include "statemachine/undo.h"
#include "tests/support/fail_nth.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

enum { ITEMS = 8, RANKS = 4, WRITES_MAX = 12, BATCHES = 30, OPS_MAX = 40, START_MS = 1000, TIMER = 0x1E01 };
enum { ITEM }; /* the balance */

/* ---- what a seed means ---- */

struct write {
    enum { CREATE, ERASE, PAY, GIVE_SILENTLY, RANK, TOGGLE_PART, TOGGLE_TIMER, KINDS } kind;
    uint8_t item, other, value;
};

static unsigned below(uint64_t *seed, unsigned limit)
{
    return (unsigned)(test_random(seed) >> 33) % limit;
}

static struct write next_write(uint64_t *seed)
{
    struct write w = {.kind = below(seed, KINDS)};
    w.item = (uint8_t)below(seed, ITEMS);
    w.other = (uint8_t)below(seed, ITEMS);
    w.value = (uint8_t)below(seed, RANKS);
    return w;
}

static dsdn_outcome ending_of(uint64_t seed)
{
    static const dsdn_outcome endings[11] = {DSDN_OUTCOME_NO_EFFECT, DSDN_PRECONDITION(DSDN_RULE_TRAPPED),
                                             DSDN_PRECONDITION(DSDN_RULE_OUT_OF_FUEL)};
    return endings[seed % 11];
}

static uint64_t log_seed;

/* The migration is number ITEMS. */
static uint64_t timer_seed(uint64_t batch, unsigned number)
{
    uint64_t seed = log_seed << 16 | batch << 8 | number;
    return test_random(&seed);
}

/* ---- the model ---- */

struct world {
    struct item {
        bool exists, has_part;
        uint8_t rank;
        uint64_t units;
    } items[ITEMS];
    bool timers[BATCHES + RANKS][ITEMS];
    uint64_t given; /* without a movement */
};

static void model_write(struct world *world, uint64_t batch, struct write w)
{
    struct item *item = &world->items[w.item], *other = &world->items[w.other];
    if (w.kind == TOGGLE_TIMER) world->timers[batch + 1 + w.value][w.item] ^= true;
    if (w.kind == CREATE && !item->exists) *item = (struct item){true, false, w.value, 100};
    if (!item->exists) return;
    if (w.kind == ERASE && !item->has_part) *item = (struct item){0};
    if (w.kind == RANK) item->rank = w.value;
    if (w.kind == TOGGLE_PART) item->has_part ^= true;
    if (w.kind == GIVE_SILENTLY && !w.value) item->units++, world->given++;
    if (w.kind == PAY && other->exists && item->units >= w.value)
        item->units -= w.value, other->units += w.value;
}

static void model_play(struct world *world, uint64_t batch, uint64_t seed)
{
    for (unsigned n = below(&seed, WRITES_MAX); n; n--) model_write(world, batch, next_write(&seed));
}

/* What the model expects of the batch that is being made. */
static struct {
    struct world before, now;
    struct {
        dsdn_outcome outcome;
        bool lasts;
        struct world after;
    } ops[OPS_MAX];
    struct world after_timers;
    uint32_t op_cnt, fault_cnt, observed;
    bool undoes, is_recorded[ITEMS];
} model;

/* ---- the rules ---- */

static const struct dsdn_state *careful; /* its rules write only what will last */
static bool abandons;

static void write_item(struct dsdn_context *c, uint32_t row, struct write w)
{
    struct dsdn_state *s = c->state;
    const uint32_t part = toy_part_find(s, &w.item), other = toy_item_find(s, &w.other);
    const uint64_t units = toy_item_at(s, row)->units;
    if (w.kind == RANK) toy_item_edit_indexed(s, row)->rank = w.value;
    if (w.kind == GIVE_SILENTLY && !w.value) toy_item_edit(s, row)->units++;
    if (w.kind == TOGGLE_PART && part != DSDN_NO_ROW) toy_part_erase(s, part);
    if (w.kind == TOGGLE_PART && part == DSDN_NO_ROW)
        toy_part_edit(s, toy_part_insert(s, &w.item))->whole = row;
    if (w.kind == ERASE && part == DSDN_NO_ROW) {
        toy_item_erase(s, row);
        dsdn_moved(c, ITEM, &w.item, DSDN_OUTSIDE, NULL, units);
    }
    if (w.kind == PAY && other != DSDN_NO_ROW && units >= w.value) {
        toy_item_edit(s, row)->units -= w.value;
        toy_item_edit(s, other)->units += w.value;
        dsdn_moved(c, ITEM, &w.item, ITEM, &w.other, w.value);
        dsdn_moved(c, ITEM + 1, NULL, ITEM, &w.other, 1); /* there is no such balance */
        dsdn_moved(c, ITEM, &w.item, ITEM + 1, NULL, 1);
    }
}

static void rule_write(struct dsdn_context *c, struct write w)
{
    const uint32_t row = toy_item_find(c->state, &w.item);
    const uint64_t due = c->time_ms + 1 + w.value;
    if (w.kind == TOGGLE_TIMER && !dsdn_deadline_clear(c, DSDN_CLOCK_TIME, due, TIMER, &w.item, 1))
        dsdn_deadline_set(c, DSDN_CLOCK_TIME, due, TIMER, &w.item, 1);
    if (row != DSDN_NO_ROW) write_item(c, row, w);
    if (row != DSDN_NO_ROW || w.kind != CREATE) return;
    struct toy_row_item *item = toy_item_edit(c->state, toy_item_insert(c->state, &w.item));
    item->rank = w.value;
    item->units = 100;
    dsdn_moved(c, DSDN_OUTSIDE, NULL, ITEM, &w.item, 100);
}

static dsdn_outcome play(struct dsdn_context *c, uint64_t seed, bool lasts)
{
    const dsdn_outcome ending = ending_of(seed);
    if (abandons) dsdn_rule_abandon(c);
    if (lasts || c->state != careful)
        for (unsigned n = below(&seed, WRITES_MAX); n; n--) rule_write(c, next_write(&seed));
    return DSDN_OUTCOME_CODE(ending) ? dsdn_rule_fail(c, DSDN_OUTCOME_CODE(ending), "pl\033ay", "as told")
                                     : ending;
}

/* Each event uses one unit, however often the engine runs its transaction. */
static void use_fuel(const struct dsdn_context *c)
{
    uint64_t earlier = 0, *owed = dsdn_rule_fuel_owed(c);
    for (const struct dsdn_op *op = c->op - (c->ordinal - c->bundle_ordinal); op < c->op; op++)
        earlier += op->event == toy_EVENT_played;
    assert_int_equal(*owed, earlier);
    ++*owed;
}

enum { SEED_FIRST_ITEM = 1, SEED_OTHER_ITEM = 2 };

/* Part 1 then refers to that item, which takes the row of the one before it. */
static dsdn_outcome give_part_to(struct dsdn_state *s, uint8_t item)
{
    const uint8_t first = 1;
    if (item != first) {
        toy_part_erase(s, toy_part_find(s, &first));
        toy_item_erase(s, toy_item_find(s, &first));
    }
    const uint32_t row = toy_item_insert(s, &item);
    toy_part_edit(s, toy_part_insert(s, &first))->whole = row;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome toy_reduce_played(struct dsdn_context *c, const struct toy_ev_played *e)
{
    if (e->seed == SEED_FIRST_ITEM || e->seed == SEED_OTHER_ITEM)
        return give_part_to(c->state, (uint8_t)e->seed);
    use_fuel(c);
    return play(c, e->seed, model.ops[c->ordinal - dsdn_head(c->state)->event_count].lasts);
}

static bool timer_lasts(uint64_t seed)
{
    return !DSDN_OUTCOME_CODE(ending_of(seed)) || !model.undoes;
}

static void fire(struct dsdn_context *c, const uint8_t subject[72])
{
    const uint64_t seed = timer_seed(c->time_ms - START_MS, subject[0]);
    play(c, seed, timer_lasts(seed));
}

static void migrate(struct dsdn_context *c)
{
    fire(c, (const uint8_t[72]){ITEMS});
}

static const struct dsdn_deadline_kind deadlines[] = {{.kind = TIMER, .name = "timer", .fire = fire}, {0}};
static const struct dsdn_migration migrations[] = {{.to = DSDN_RULES(2), .run = migrate}, {0}};
static const struct dsdn_balance balances[] = {DSDN_BALANCE(item, units), {0}};
static struct dsdn_bookkeeping books = {.unit = "units", .balances = balances};
static const struct dsdn_rules rules = {.role = DSDN_RULES_GIVEN, .identity = {1}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(2), .deadlines = deadlines, .migrations = migrations,
                      .bookkeeping = &books, .rules = &rules);

/* ---- making batches ---- */

enum {
    UPGRADE = 5
}; /* the first batch under recorded rules; before it, only atomic transactions are undone */

static void expect_op(dsdn_outcome outcome, bool lasts)
{
    model.ops[model.op_cnt].outcome = outcome;
    model.ops[model.op_cnt].lasts = lasts;
    model.ops[model.op_cnt++].after = model.now;
}

static void expect_timer(uint64_t batch, unsigned number)
{
    const uint64_t seed = timer_seed(batch, number);
    if (timer_lasts(seed)) model_play(&model.now, batch, seed);
    model.fault_cnt += DSDN_OUTCOME_CODE(ending_of(seed)) != 0;
}

static void add_played(struct log *l, uint64_t seed)
{
    const bool lasts = !ending_of(seed) || !model.undoes;
    log_event(l, toy_EVENT_played, 1, &(struct toy_ev_played){.seed = seed});
    if (lasts) model_play(&model.now, l->next.sequence, seed);
    expect_op(ending_of(seed), lasts);
}

static void expect_all_or_nothing(uint32_t first, const struct world *before)
{
    uint32_t rejected = first;
    while (rejected < model.op_cnt && !model.ops[rejected].outcome) rejected++;
    for (uint32_t op = first; rejected < model.op_cnt && op < model.op_cnt; op++) {
        if (op != rejected) model.ops[op].outcome = DSDN_PRECONDITION(DSDN_RULE_UNDONE);
        model.ops[op].lasts = false;
        model.ops[op].after = model.now = *before;
    }
}

static void add_transaction(struct log *l, uint64_t nonce, uint64_t *seed)
{
    const struct world before = model.now;
    const uint32_t first = model.op_cnt, cnt = 1 + below(seed, 5), marker = below(seed, 2 * cnt);
    log_bundle(l, DSDN_BUNDLE_POOL, &l->authority, nonce, 0);
    for (uint32_t i = 0; i < cnt; i++) {
        if (i != marker) add_played(l, test_random(seed));
        if (i == marker) log_event_raw(l, DSDN_TYPE_ATOMIC, 1, "", 1);
        if (i == marker) expect_op(DSDN_OUTCOME_OK, true);
    }
    log_end(l);
    if (marker < cnt) expect_all_or_nothing(first, &before);
    for (uint32_t op = first; op < model.op_cnt; op++) {
        const uint16_t code = DSDN_OUTCOME_CODE(model.ops[op].outcome);
        model.fault_cnt += code && code != DSDN_RULE_UNDONE;
    }
}

static void add_upgrade(struct log *l)
{
    struct dsdn_buffer payload = {0};
    log_must(l, dsdn_rules_encode(&toy_catalogue, &payload, &l->error));
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event_raw(l, DSDN_TYPE_RULES_PUBLISHED, 1, payload.bytes, (uint32_t)payload.len);
    log_end(l);
    expect_op(DSDN_OUTCOME_OK, true);
    dsdn_buffer_free(&payload);
}

static void make_batch(struct log *l, uint64_t *seed)
{
    const uint64_t batch = l->next.sequence;
    l->next.time_ms = START_MS + batch;
    model.before = model.now;
    model.op_cnt = model.fault_cnt = model.observed = 0;
    model.undoes = batch >= UPGRADE;
    memset(model.is_recorded, 0, sizeof model.is_recorded);
    if (batch == UPGRADE) expect_timer(batch, ITEMS);
    for (unsigned i = 0; i < ITEMS; i++) {
        if (model.now.timers[batch][i]) expect_timer(batch, i);
        model.now.timers[batch][i] = false;
    }
    model.after_timers = model.now;
    if (batch + 1 == UPGRADE) add_upgrade(l);
    for (unsigned i = 1; i <= 4; i++) add_transaction(l, 4 * batch + i, seed);
}

static void open_ledger(struct log *l)
{
    struct dsdn_genesis genesis;
    *l = (struct log){.authority = key_of(200)};
    log_genesis(l, &(struct log_options){.version = 5});
    l->genesis.event.version_minor = 1;
    log_must(l, dsdn_genesis_encode(&genesis, &l->genesis.event, &l->error));
    dsdn_genesis_free(&l->genesis);
    log_open(l, &(struct log_options){.catalogue = &toy_catalogue,
                                      .genesis = &genesis,
                                      .engine = {.initial_rows = 64, .fingerprint = true, .changes = true}});
    dsdn_genesis_free(&genesis);
    memset(&model, 0, sizeof model);
}

/* ---- comparing ---- */

static void compare_item(const struct dsdn_state *s, uint8_t number, const struct item *item)
{
    const uint32_t row = toy_item_find(s, &number), part = toy_part_find(s, &number);
    uint32_t members[2];
    assert_int_equal(row != DSDN_NO_ROW, item->exists);
    assert_int_equal(part != DSDN_NO_ROW, item->has_part);
    if (!item->exists) return;
    assert_int_equal(toy_item_at(s, row)->units, item->units);
    assert_int_equal(toy_item_at(s, row)->rank, item->rank);
    assert_int_equal(dsdn_table_group((struct dsdn_table *)&s->tables[toy_TABLE_part], row, NULL, members, 2),
                     item->has_part);
    if (item->has_part) assert_int_equal(toy_part_at(s, members[0])->whole, row);
}

static void compare_world(const struct dsdn_state *s, const struct world *world)
{
    struct dsdn_walk walk;
    uint32_t on_ring = 0, timers = 0;
    dsdn_walk_begin(&walk, &s->tables[toy_TABLE_item], 0, NULL, 0);
    for (unsigned rank = 0; rank < RANKS; rank++)
        for (uint8_t i = 0; i < ITEMS; i++)
            if (world->items[i].exists && world->items[i].rank == rank)
                assert_int_equal(dsdn_walk_next(&walk), toy_item_find(s, &i));
    assert_int_equal(dsdn_walk_next(&walk), DSDN_NO_ROW);
    for (uint8_t i = 0; i < ITEMS; i++) {
        compare_item(s, i, &world->items[i]);
        on_ring += world->items[i].rank != 0;
        for (unsigned batch = 0; batch < BATCHES + RANKS; batch++) timers += world->timers[batch][i];
    }
    assert_int_equal(dsdn_ring_places(&s->tables[toy_TABLE_item]), 4 * on_ring);
    assert_int_equal(s->tables[toy_TABLE_deadline].live_cnt, timers);
}

static void observe(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    (void)self;
    if (step->kind != DSDN_STEP_EVENT) return;
    assert_int_equal(step->number, model.observed++);
    assert_int_equal(step->outcome, model.ops[step->number].outcome);
    compare_world(s, &model.ops[step->number].after);
}

/* A key's first record is what it was at the last root. */
static void record(void *self, const struct dsdn_table *t, uint32_t row, bool existed)
{
    const struct toy_row_item *item = toy_item_at(t->state, row);
    (void)self;
    if (model.is_recorded[item->number[0]]) return;
    model.is_recorded[item->number[0]] = true;
    assert_int_equal(existed, model.before.items[item->number[0]].exists);
    assert_int_equal(item->units, model.before.items[item->number[0]].units);
}

static void compare_outcomes(const struct log *l)
{
    char text[DSDN_RULE_FAULT_TEXT];
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(log_state(l), &cnt);
    for (uint32_t op = 0; op < model.op_cnt; op++)
        assert_int_equal(l->prepared.outcomes[op], model.ops[op].outcome);
    assert_int_equal(cnt, model.fault_cnt);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_rule_fault *f = &faults[i];
        const struct dsdn_sys_row_deadline *due = (const void *)f->deadline;
        const uint64_t seed =
            timer_seed(l->next.sequence - 1, f->step == DSDN_STEP_DEADLINE ? due->subject[0] : ITEMS);
        assert_int_equal(DSDN_PRECONDITION(f->code),
                         f->step == DSDN_STEP_EVENT ? model.ops[f->number].outcome : ending_of(seed));
        assert_string_equal(dsdn_rule_fault_text(f, text), f->code == DSDN_RULE_TRAPPED
                                                               ? "function pl?ay trapped: as told"
                                                               : "function pl?ay ran out of fuel: as told");
    }
}

/* Each event is counted once, and each that is not OK is in the transcript once. */
static void compare_head(const struct log *l, const struct dsdn_sys_row_head *before, uint64_t applied)
{
    struct evp hash = evp_tagged("dsdn/outcomes/1");
    uint8_t transcript[32];
    evp_put(&hash, before->transcript, 32);
    evp_put(&hash, l->prepared.batch.hash, 32);
    for (uint32_t op = 0; op < model.op_cnt; op++) {
        applied += !model.ops[op].outcome;
        if (!model.ops[op].outcome) continue;
        evp_number(&hash, before->event_count + op, 8);
        evp_number(&hash, model.ops[op].outcome, 3);
    }
    evp_end(&hash, transcript);
    assert_memory_equal(dsdn_head(log_state(l))->transcript, transcript, 32);
    assert_int_equal(dsdn_head(log_state(l))->event_count, before->event_count + model.op_cnt);
    assert_int_equal(dsdn_engine_applied(l->engine), applied);
}

static void compare_movements(const struct log *l)
{
    struct world sum = model.before;
    const struct dsdn_movement *list;
    char text[200];
    size_t cnt;
    assert_int_equal(dsdn_engine_movements(l->engine, &list, &cnt, NULL), 0);
    for (size_t i = 0; i < cnt; i++) {
        const struct dsdn_movement *m = &list[i];
        if (m->from.kind->pot) sum.items[m->from.owner[0]].units -= m->amount;
        if (m->to.kind->pot) sum.items[m->to.owner[0]].units += m->amount;
        if (strcmp(m->reason, "unexplained") == 0) sum.given += m->amount;
        assert_int_not_equal(m->cause, DSDN_CAUSE_TRANSACTION);
        if (m->cause == DSDN_CAUSE_EVENT) assert_true(model.ops[m->number].lasts);
    }
    for (unsigned i = 0; i < ITEMS; i++) assert_int_equal(sum.items[i].units, model.now.items[i].units);
    assert_int_equal(sum.given, model.now.given);
    assert_int_equal(dsdn_ledger_books_breach(l->engine, &l->prepared, NULL, text, sizeof text) != NULL,
                     model.now.given != model.before.given && (model.undoes || !books.since));
}

/* An item and its part have the same key, and are still two rows. */
static void compare_changed_rows(const struct log *l, const struct dsdn_prepared_bundle *b)
{
    const struct world *before = b->first_op ? &model.ops[b->first_op - 1].after : &model.after_timers;
    const struct world *after = &model.ops[b->first_op + b->op_cnt - 1].after;
    const struct dsdn_view changes = dsdn_engine_changed_rows(l->engine, b);
    unsigned items[ITEMS] = {}, parts[ITEMS] = {};
    struct dsdn_changed_row row;
    for (size_t at = 0; dsdn_changed_row_next(l->engine, changes, &at, &row);)
        (row.table == toy_TABLE_item ? items : parts)[row.key[0]]++;
    for (unsigned i = 0; i < ITEMS; i++) {
        const struct item *was = &before->items[i], *is = &after->items[i];
        const bool is_edited = is->exists && (was->units != is->units || was->rank != is->rank);
        assert_int_equal(items[i], was->exists != is->exists || is_edited);
        /* A part that stays is listed too if the transaction has written it, and has erased some row. */
        if (!was->has_part || !is->has_part) assert_int_equal(parts[i], was->has_part != is->has_part);
    }
}

static void assert_changes_within(const struct log *part, const struct log *whole)
{
    const struct dsdn_old_value *some, *all;
    uint32_t some_cnt, all_cnt;
    assert_int_equal(dsdn_engine_changes(part->engine, &some, &some_cnt, NULL), 0);
    assert_int_equal(dsdn_engine_changes(whole->engine, &all, &all_cnt, NULL), 0);
    for (uint32_t i = 0; i < some_cnt; i++) {
        bool found = false;
        for (uint32_t k = 0; k < all_cnt && !found; k++)
            found = all[k].table == some[i].table && memcmp(all[k].key, some[i].key, DSDN_KEY_MAX) == 0;
        assert_true(found);
    }
}

static void compare_with_twin(struct log *l, struct log *twin, const struct dsdn_catalogue *catalogue)
{
    struct dsdn_roots roots[2];
    uint8_t fingerprints[2][32];
    log_must(twin, dsdn_prepare(&twin->prepared, catalogue, 0, l->batch, l->batch_len, &twin->error));
    log_must(twin, dsdn_engine_apply(twin->engine, &twin->prepared, &twin->error));
    for (int i = 0; i < 2; i++) {
        log_must(l, dsdn_engine_root((i ? l : twin)->engine, 1, &roots[i], &l->error));
        log_must(l, dsdn_engine_fingerprint((i ? l : twin)->engine, fingerprints[i], &l->error));
    }
    assert_memory_equal(roots[0].state, roots[1].state, 32);
    assert_memory_equal(fingerprints[0], fingerprints[1], 32);
    assert_changes_within(l, twin);
    assert_changes_within(twin, l);
}

/* ---- tests ---- */

/* The twin keeps no books.  It has no observer, so it runs an atomic transaction only once. */
static void play_log(uint64_t seed)
{
    static const struct dsdn_recorder recorder = {.changing = record};
    static struct dsdn_catalogue bookless;
    struct log l, twin;
    bookless = toy_catalogue;
    bookless.bookkeeping = NULL;
    books.since = seed % 3 ? 0 : DSDN_RULES(2);
    open_ledger(&l);
    log_open(&twin,
             &(struct log_options){.catalogue = &bookless,
                                   .genesis = &l.genesis,
                                   .engine = {.initial_rows = 64, .fingerprint = true, .changes = true}});
    careful = log_state(&twin);
    if (log_seed % 2) dsdn_engine_observe(l.engine, observe, NULL);
    while (l.next.sequence < BATCHES) {
        const struct dsdn_sys_row_head head = *dsdn_head(log_state(&l));
        const uint64_t applied = dsdn_engine_applied(l.engine);
        make_batch(&l, &seed);
        log_apply(&l);
        assert_int_equal(model.observed, log_seed % 2 ? model.op_cnt : 0);
        compare_outcomes(&l);
        compare_head(&l, &head, applied);
        compare_world(log_state(&l), &model.now);
        compare_movements(&l);
        for (uint32_t i = 0; i < l.prepared.bundle_cnt; i++) compare_changed_rows(&l, &l.prepared.bundles[i]);
        compare_with_twin(&l, &twin, &bookless);
        dsdn_table_record(&dsdn_engine_state_for_restore(l.engine)->tables[toy_TABLE_item], &recorder);
    }
    careful = NULL;
    log_close(&twin);
    log_close(&l);
}

static void what_fails_leaves_no_trace(void **unused)
{
    const uint64_t first = test_environment("DSDN_SEED"), end = first + 40 * test_scale();
    (void)unused;
    print_message("seeds from %llu on\n", (unsigned long long)first);
    for (log_seed = first; log_seed < end; log_seed += test_stride()) play_log(log_seed);
}

/* Applies batch 0 while its n-th allocation fails.  Returns whether it had that many. */
static bool apply_without_memory(unsigned n, unsigned *abandoned)
{
    struct log l;
    struct dsdn_roots roots;
    uint64_t seed = log_seed = 7;
    open_ledger(&l);
    make_batch(&l, &seed);
    log_prepare(&l);
    fail_only(n);
    int rc = dsdn_engine_apply(l.engine, &l.prepared, NULL);
    const bool had_failure = !fail_nth(0);
    if (rc) rc = dsdn_engine_apply(l.engine, &l.prepared, NULL);
    assert_int_equal(dsdn_engine_root(l.engine, 1, &roots, NULL), rc);
    if (rc) {
        assert_int_equal(rc, DSDN_E_NO_MEMORY);
        assert_int_equal(dsdn_head(log_state(&l))->sequence, 0);
        ++*abandoned;
    } else {
        compare_outcomes(&l);
        compare_world(log_state(&l), &model.now);
    }
    log_close(&l);
    return had_failure;
}

static void a_lack_of_memory_is_never_an_outcome(void **unused)
{
    unsigned abandoned = 0, by_the_rule = 0;
    (void)unused;
    for (unsigned n = 1; apply_without_memory(n, &abandoned);) n++;
    assert_true(abandoned >= 3);
    abandons = true;
    apply_without_memory(0, &by_the_rule);
    abandons = false;
    assert_int_equal(by_the_rule, 1);
}

static void wrong_bookkeeping_is_refused(void **unused)
{
    static const struct {
        const char *unit;
        uint8_t decimals;
        struct dsdn_balance balances[3];
        const char *message;
    } cases[] = {
        {"12345678901234567890123456789012", 18, {DSDN_BALANCE(item, units)}, NULL},
        {"123456789012345678901234567890123", 0, {DSDN_BALANCE(item, units)}, "1 to 32 bytes"},
        {"a\033b", 0, {DSDN_BALANCE(item, units)}, "printable"},
        {"", 0, {DSDN_BALANCE(item, units)}, "unit"},
        {NULL, 0, {DSDN_BALANCE(item, units)}, "unit"},
        {"u", 19, {DSDN_BALANCE(item, units)}, "18 decimals"},
        {"u", 0, {{0}}, "needs a balance"},
        {"u", 0, {DSDN_BALANCE(item, rank)}, "item.rank must be a u64"},
        {"u", 0, {DSDN_BALANCE(item, none)}, "item.none"},
        {"u", 0, {DSDN_BALANCE(none, units)}, "none.units"},
        {"u", 0, {DSDN_BALANCE(wide, units)}, "64 bytes"},
        {"u", 0, {DSDN_BALANCE(item, units), DSDN_BALANCE(item, units)}, "twice"},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_catalogue catalogue = toy_catalogue;
        catalogue.bookkeeping =
            &(struct dsdn_bookkeeping){cases[i].unit, cases[i].decimals, cases[i].balances, 0};
        assert_int_equal(dsdn_bookkeeping_validate(&catalogue, &error),
                         cases[i].message ? DSDN_E_CATALOGUE : 0);
        if (cases[i].message) assert_non_null(strstr(error.message, cases[i].message));
    }
}

static void a_reference_to_a_reused_row_is_a_change(void **)
{
    struct log l;
    struct dsdn_changed_row row;
    unsigned part_cnt = 0;
    open_ledger(&l);
    for (uint64_t seed = SEED_FIRST_ITEM; seed <= SEED_OTHER_ITEM; seed++) {
        l.next.time_ms = START_MS + seed;
        log_bundle(&l, DSDN_BUNDLE_POOL, &l.authority, seed, 0);
        log_event(&l, toy_EVENT_played, 1, &(struct toy_ev_played){.seed = seed});
        log_end(&l);
        log_apply(&l);
    }
    const struct dsdn_view changes = dsdn_engine_changed_rows(l.engine, &l.prepared.bundles[0]);
    for (size_t at = 0; dsdn_changed_row_next(l.engine, changes, &at, &row);)
        part_cnt += row.table == toy_TABLE_part;
    assert_int_equal(part_cnt, 1);
    log_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_fails_leaves_no_trace),
                                       cmocka_unit_test(a_lack_of_memory_is_never_an_outcome),
                                       cmocka_unit_test(wrong_bookkeeping_is_refused),
                                       cmocka_unit_test(a_reference_to_a_reused_row_is_a_change)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
