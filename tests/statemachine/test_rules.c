/* link: dsdn_ledger_module */
/* Ledgers that record their rules: upgrades, readers with other schemas, and modules that must be refused. */
#include "products/ledger/module/ledger_module.h"
#include "statemachine/checkpoint.h"
#include "statemachine/direct.h"
#include "statemachine/rules.h"
#include "tests/support/engine_util.h"
#include "tests/support/scratch.h"
#include "tests/support/wat.h"

#include <ctype.h>

enum { MARKED = 0x1E01, TAGGED, MARKS = DSDN_LEDGER_TABLES, TAGS };

/* Lines of docs/formats/ledger-module.md; a tag ends with a colon. */
static const char first[] =
    "1: 1 1 shop "
    "2: 0x1E01 1 0 marks shop d 3: 0 0 0 id d 3: 0 0 1 mark d 3: 15 9 1 note d 4: 1 1 0 0 by_mark "
    "6: 0x1E01 1 2 1 Marked marked shop d d 7: 0 0 1 0 which d 9: 0 1 0 - "
    "12: 7 late d 13: 1 NO d";
static const char second[] =
    "1: 1 2 shop "
    "2: 0x1E01 1 0 marks shop d 3: 0 0 0 id d 3: 0 0 1 mark d 3: 15 9 1 note d 3: 3 0 2 extra d "
    "4: 1 1 0 0 by_mark 4: 1 3 0 0 by_extra "
    "2: 0x1E02 1 0 tags shop d 3: 0 0 0 id d 3: 0 0 1 tag d "
    "6: 0x1E01 1 2 1 Marked marked shop d d 7: 0 0 1 0 which d 9: 0 1 0 - "
    "6: 0x1E02 1 2 2 Tagged tagged shop d d 7: 0 0 1 0 what d 9: 1 1 0 - "
    "12: 7 late d 13: 1 NO d";

static const struct dsdn_catalogue *v1, *v2;
static struct dsdn_sign_key user;

/* ---- modules ---- */

static size_t encode_schema(char *words, uint8_t *out)
{
    uint8_t *at = out;
    for (char *word = strtok(words, " "); word; word = strtok(NULL, " ")) {
        if (isdigit((unsigned char)*word)) {
            dsdn_store32(at, (uint32_t)strtoul(word, NULL, 0));
            at += strchr(word, ':') ? 1 : 4;
        } else {
            at = (uint8_t *)stpcpy((char *)at, *word == '-' ? "" : word) + 1;
        }
    }
    return (size_t)(at - out);
}

/* Event n writes a row to table n: the payload is its key, and `mark` is in its numbers.  `from` becomes `to`
 * in the schema. */
static const struct dsdn_catalogue *module_of(const char *schema, const char *from, const char *to,
                                              unsigned mark)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct dsdn_catalogue *catalogue = NULL;
    const char *found = strstr(schema, from);
    char words[1024];
    uint8_t bytes[1024];
    char escaped[3 * sizeof bytes];
    assert_non_null(found);
    (void)snprintf(words, sizeof words, "%.*s%s%s", (int)(found - schema), schema, to, found + strlen(from));
    size_t len = encode_schema(words, bytes);
    for (size_t i = 0; i < len; i++) (void)snprintf(escaped + 3 * i, 4, "\\%02x", bytes[i]);
    struct dsdn_view module = wat(
        "(import \"dsdn_ledger\" \"input\" (func $input (param i32) (result i32)))"
        "(import \"dsdn_ledger\" \"output\" (func $output (param i32 i32) (result i32)))"
        "(import \"dsdn_ledger\" \"row_put\" (func $put (param i32 i32) (result i32)))"
        "(memory 1) (data (i32.const 1) \"\\%02x\") (data (i32.const 12) \"\\%02x\") (data (i32.const 99) \"%s\")"
        "(func (export \"dsdn_call\") (param i32 i32 i32) (result i32)"
        " (if (i32.eqz (local.get 0)) (then (return (call $output (i32.const 99) (i32.const %zu)))))"
        " (drop (call $input (i32.const 0)))"
        " (drop (call $put (i32.sub (local.get 1) (i32.const 0x1E01)) (i32.const 0))) (i32.const 0))",
        mark, mark, escaped, len);
    if (dsdn_rules_open(module, &catalogue, &error)) fail_msg("%s: %s", to, error.message);
    return catalogue;
}

/* The same module with a custom section, so that it has `size` bytes. */
static int open_padded(const struct dsdn_catalogue *c, size_t size, const struct dsdn_catalogue **padded)
{
    static uint8_t bytes[DSDN_RULES_MODULE_MAX + 1];
    size_t rest = size - c->rules->module.len - 4;
    const uint8_t header[] = {0, (uint8_t)(rest | 128), (uint8_t)(rest >> 7 | 128), (uint8_t)(rest >> 14)};
    memset(bytes, 0, sizeof bytes);
    memcpy(mempcpy(bytes, c->rules->module.bytes, c->rules->module.len), header, sizeof header);
    return dsdn_rules_open((struct dsdn_view){bytes, size}, padded, NULL);
}

struct copy {
    struct dsdn_catalogue catalogue;
    struct dsdn_rules rules;
};

static const struct dsdn_catalogue *as(struct copy *copy, const struct dsdn_catalogue *c,
                                       enum dsdn_rules_role role)
{
    *copy = (struct copy){*c, *c->rules};
    copy->catalogue.rules = &copy->rules;
    copy->rules.role = role;
    return &copy->catalogue;
}

/* To the engine, code without a module is native. */
static const struct dsdn_catalogue *as_native(struct copy *copy, const struct dsdn_catalogue *c)
{
    as(copy, c, DSDN_RULES_GIVEN);
    copy->rules.module.len = 0;
    return &copy->catalogue;
}

/* ---- logs ---- */

/* founder NULL: the genesis records nothing, as in release 0.2.0. */
static void open_ledger(struct log *l, const struct dsdn_catalogue *founder,
                        const struct dsdn_catalogue *reader)
{
    struct log plain = {.authority = key_of(200)};
    struct dsdn_buffer profile = {0};
    struct dsdn_genesis genesis;
    log_genesis(&plain, &(struct log_options){.primary = true, .version = 5});
    struct dsdn_ev_genesis_declared event = plain.genesis.event;
    event.version_minor = 1;
    if (founder) assert_int_equal(dsdn_rules_found(founder, &event, &profile, NULL), 0);
    assert_int_equal(dsdn_genesis_encode(&genesis, &event, NULL), 0);
    log_open(l, &(struct log_options){.catalogue = reader, .genesis = &genesis, .engine.fingerprint = true});
    dsdn_genesis_free(&plain.genesis);
    dsdn_genesis_free(&genesis);
    dsdn_buffer_free(&profile);
}

static void add_own(struct log *l, uint16_t type, const void *payload, size_t len)
{
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event_raw(l, type, 1, payload, (uint32_t)len);
    log_end(l);
}

static void add_rules(struct log *l, const struct dsdn_catalogue *c)
{
    struct dsdn_buffer payload = {0};
    log_must(l, dsdn_rules_encode(c, &payload, &l->error));
    add_own(l, DSDN_TYPE_RULES_PUBLISHED, payload.bytes, payload.len);
    dsdn_buffer_free(&payload);
}

static void add_events(struct log *l, uint16_t type, uint8_t from, uint8_t end)
{
    log_bundle(l, DSDN_BUNDLE_POOL, &user, l->next.sequence + 1, UINT32_MAX);
    for (uint8_t id = from; id < end; id++) log_event_raw(l, type, 1, &id, 1);
    log_end(l);
}

static void assert_refused(struct log *l, int code, const char *text)
{
    log_prepare(l);
    int rc = log_judge(l);
    if (rc != code || !strstr(l->error.message, text))
        fail_msg("%d, not %d with \"%s\": %s", rc, code, text, l->error.message);
    log_begin(l);
}

static uint8_t mark_of(const struct log *l, uint32_t table, uint8_t id)
{
    const struct dsdn_table *t = &log_state(l)->tables[table];
    uint32_t row = dsdn_table_find(t, &id, 1, t->row_size, dsdn_key_hash(&t->state->hash_key, &id, 1));
    return row == DSDN_NO_ROW ? 0 : dsdn_row_at(t, row, t->row_size)[dsdn_table_columns(t->desc)[1].offset];
}

static void restart(struct log *l)
{
    struct path dir = scratch_make();
    struct path file = sub(&dir, "state");
    log_must(l, dsdn_checkpoint_write(l->engine, (struct dsdn_view){l->genesis.bytes, l->genesis.len}, 1,
                                      &dsdn_io_system, file.text, NULL, &l->error));
    dsdn_engine_free(l->engine);
    log_must(l, dsdn_checkpoint_restore(l->catalogue, &(struct dsdn_checkpoint_options){0}, &dsdn_io_system,
                                        file.text, &l->engine, NULL, &l->error));
    scratch_remove(&dir);
}

/* ---- upgrades ---- */

static void play(const struct dsdn_catalogue *reader, unsigned restarts, struct dsdn_roots *roots)
{
    struct log l;
    struct dsdn_walk walk;
    open_ledger(&l, v1, reader);
    for (unsigned batch = 0; batch < 4; batch++) {
        if (batch == 1) add_rules(&l, v2);
        add_events(&l, batch < 3 ? MARKED : TAGGED, (uint8_t)(150 - 50 * batch), (uint8_t)(210 - 50 * batch));
        log_apply(&l);
        log_must(&l, dsdn_engine_root(l.engine, 1, roots, &l.error));
        if (restarts >> batch & 1) restart(&l);
        assert_int_equal(dsdn_engine_rules(l.engine)->version, DSDN_RULES(batch < 2 ? 1 : 2));
    }
    for (uint8_t id = 50; id < 210; id++) assert_int_equal(mark_of(&l, MARKS, id), id < 110 ? 2 : 1);
    assert_int_equal(mark_of(&l, TAGS, 0), 2);
    const struct dsdn_table *marks = &log_state(&l)->tables[MARKS];
    dsdn_walk_begin(&walk, marks, 1, NULL, 0); /* old rows have 0 in the new column */
    for (unsigned i = 0; i < 160; i++)
        assert_int_equal(*dsdn_row_at(marks, dsdn_walk_next(&walk), marks->row_size), 50 + (i + 60) % 160);
    log_close(&l);
}

static void test_roots_depend_on_neither_reader_nor_restarts(void **state)
{
    static struct dsdn_roots expected;
    static struct dsdn_roots roots;
    const struct dsdn_catalogue *readers[] = {v1, v2, module_of(second, "2 shop", "3 shop", 3)};
    (void)state;
    play(v1, 0, &expected);
    for (size_t i = 0; i < 3; i++)
        for (unsigned restarts = 0; restarts < 16; restarts++) {
            play(readers[i], restarts, &roots);
            assert_memory_equal(roots.state, expected.state, 32);
        }
}

static void test_branches_with_other_rules_of_one_number(void **state)
{
    const struct dsdn_catalogue *branches[] = {v2, module_of(second, "tags", "labels", 3)};
    struct log l;
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        open_ledger(&l, v1, v1);
        add_rules(&l, branches[i]);
        log_apply(&l);
        add_events(&l, TAGGED, 0, 1);
        log_apply(&l);
        assert_int_equal(mark_of(&l, TAGS, 0), 2 + i);
        log_close(&l);
    }
}

static void test_events_before_their_rules(void **state)
{
    struct log l;
    (void)state;
    open_ledger(&l, v1, v2);
    add_rules(&l, v2);
    add_events(&l, TAGGED, 0, 1);
    assert_refused(&l, DSDN_E_TYPE_DISABLED, "0x1e02");
    add_own(&l, 0x0030, "", 1); /* a later release may have it built in */
    assert_refused(&l, DSDN_E_UPGRADE_REQUIRED, "0x0030");
    add_own(&l, DSDN_TYPE_RULES_ADOPTED, "\2", 2);
    log_apply(&l);
    assert_int_equal(l.prepared.outcomes[0], DSDN_OUTCOME_CONFLICT);
    log_close(&l);
}

static void test_an_upgrade_of_release_0_2_records_nothing(void **state)
{
    struct copy native;
    struct log l;
    (void)state;
    open_ledger(&l, NULL, as_native(&native, v2));
    add_own(&l, DSDN_TYPE_RULES_ADOPTED, "\2", 2);
    log_apply(&l);
    add_events(&l, TAGGED, 0, 1);
    log_apply(&l);
    assert_int_equal(mark_of(&l, TAGS, 0), 2);
    for (uint32_t t = DSDN_SYSTEM_TABLES; t < MARKS; t++)
        assert_int_equal(log_state(&l)->tables[t].live_cnt, 0);
    log_close(&l);
}

static void test_schemas_that_do_not_extend(void **state)
{
    static const char *const changes[][3] = {
        {"2 shop", "2 bank", "another hash, name or number"},
        {"marks", "signs", "table marks must keep its id"},
        {"2: 0x1E01", "2: 0x1E00", "table marks must keep its id"},
        {"1 0 marks shop", "2 0 marks till", "its role"},
        {"0 marks", "9 marks", "its bound"},
        {"0 0 1 mark", "1 0 1 mark", "column mark"},
        {"1 mark d", "0 mark d", "column mark"},
        {"1 note", "2 note", "column note"},
        {"15 9", "15 10", "column note"},
        {"note", "memo", "column note"},
        {"2 extra", "1 extra", "declared as added"},
        {"1 0 0 by_mark", "2 0 0 by_mark", "index by_mark"},
        {"Marked", "Signed", "event Marked must keep its type"},
        {"6: 0x1E01", "6: 0x1E00", "event Marked must keep its type"},
        {"2 1 Marked", "3 1 Marked", "its author"},
        {"1 Marked", "2 Marked", "the first rules of each"},
        {"0 0 1 0 which", "1 0 1 0 which", "field which"},
        {"which d", "which d 7: 0 0 1 0 more d", "needs a new version"},
        {"1 2 1 Marked", "2 2 1 Marked", "version 2 of the event Marked is new"},
        {"2 Tagged", "1 Tagged", "version 1 of the event Tagged is new"},
        {"7 late", "8 late", "deadline late"},
        {"1 NO", "2 NO", "code NO"}};
    struct log l;
    (void)state;
    open_ledger(&l, v1, v1);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        add_rules(&l, module_of(second, changes[i][0], changes[i][1], 2));
        assert_refused(&l, DSDN_E_TYPE_DISABLED, changes[i][2]);
    }
    add_rules(&l, module_of(second, "NO d", "NO d 17: 0 0 points 18: marks extra", 2));
    log_apply(&l);
    add_rules(&l, module_of(second, "2 shop", "3 shop", 3));
    assert_refused(&l, DSDN_E_TYPE_DISABLED, "balance marks.extra");
    add_rules(&l, module_of(first, "1 shop", "3 shop", 3));
    assert_refused(&l, DSDN_E_TYPE_DISABLED, "event Tagged");
    log_close(&l);
}

static void test_a_field_keeps_its_limit(void **state)
{
    const struct dsdn_catalogue *older = module_of(first, "0 0 1 0 which", "17 8 1 0 which", 1);
    (void)state;
    assert_int_equal(dsdn_rules_extend(older, module_of(second, "0 0 1 0 which", "17 8 1 0 which", 2), NULL),
                     DSDN_OK);
    assert_int_equal(dsdn_rules_extend(older, module_of(second, "0 0 1 0 which", "17 7 1 0 which", 2), NULL),
                     DSDN_E_CATALOGUE);
}

static void test_bad_publications(void **state)
{
    struct copy bad[4];
    struct log l;
    (void)state;
    for (size_t i = 0; i < 4; i++) as(&bad[i], v2, DSDN_RULES_FOUND);
    bad[0].rules.identity[0] ^= 1;
    bad[1].catalogue.version = DSDN_RULES(3);
    bad[2].rules.module.len /= 2;
    bad[3].rules.module.len = 0;
    open_ledger(&l, v1, v1);
    for (size_t i = 0; i < 4; i++) {
        add_rules(&l, &bad[i].catalogue);
        assert_refused(&l, DSDN_E_TYPE_DISABLED, "");
    }
    add_rules(&l, v1);
    assert_refused(&l, DSDN_E_TYPE_DISABLED, "a number above 1");
    add_rules(&l, v2);
    add_rules(&l, v2);
    assert_refused(&l, DSDN_E_TYPE_DISABLED, "only once");
    log_bundle(&l, DSDN_BUNDLE_POOL, &user, 1, UINT32_MAX);
    log_event_raw(&l, DSDN_TYPE_RULES_PUBLISHED, 1, (uint8_t[35]){2}, 35);
    log_end(&l);
    log_apply(&l);
    assert_int_equal(l.prepared.outcomes[0], DSDN_OUTCOME_NOT_AUTHORISED);
    log_close(&l);
}

static void test_first_module_larger_than_a_genesis(void **state)
{
    const struct dsdn_catalogue *large = NULL;
    const struct dsdn_catalogue *reader = &dsdn_ledger_catalogue;
    struct log l;
    (void)state;
    assert_int_equal(open_padded(v1, DSDN_RULES_MODULE_MAX + 1, &large), DSDN_E_CATALOGUE);
    assert_int_equal(open_padded(v1, DSDN_RULES_MODULE_MAX, &large), 0);
    assert_int_equal(dsdn_rules_vary(&reader, "shop", NULL, false, NULL), 0);
    open_ledger(&l, large, reader);
    add_rules(&l, v1);
    assert_refused(&l, DSDN_E_TYPE_DISABLED, "the one that the genesis names");
    restart(&l);
    add_rules(&l, large);
    log_apply(&l);
    restart(&l);
    add_events(&l, MARKED, 0, 1);
    log_apply(&l);
    restart(&l);
    assert_int_equal(mark_of(&l, MARKS, 0), 1);
    log_close(&l);
}

static void test_damaged_profiles(void **state)
{
    struct dsdn_ev_genesis_declared genesis = {0};
    struct dsdn_buffer profile = {0};
    struct dsdn_buffer plain = {0};
    struct dsdn_rules_record record;
    (void)state;
    assert_int_equal(dsdn_rules_found(v1, &genesis, &profile, NULL), 0);
    for (size_t at = sizeof "catalogue:shop"; at < profile.len; at++) {
        genesis.profile.len = at;
        assert_int_equal(dsdn_rules_of_genesis(&genesis, &record, NULL), DSDN_E_CATALOGUE);
        genesis.profile.len = profile.len;
        profile.bytes[at] ^= 0x40;
        assert_int_equal(dsdn_rules_of_genesis(&genesis, &record, NULL), DSDN_E_CATALOGUE);
        profile.bytes[at] ^= 0x40;
    }
    assert_int_equal(dsdn_buffer_add(&profile, (const uint8_t *)"\nown", 5, NULL), 0);
    assert_int_equal(dsdn_rules_plain_profile((struct dsdn_view){profile.bytes, profile.len}, &plain, NULL),
                     0);
    assert_string_equal((const char *)plain.bytes, "catalogue:shop\nown");
    genesis.profile =
        (struct dsdn_view){plain.bytes, plain.len}; /* a zero among its own bytes is no record */
    assert_int_equal(dsdn_rules_of_genesis(&genesis, &record, NULL), 0);
    assert_null(record.identity);
    dsdn_buffer_free(&profile);
    dsdn_buffer_free(&plain);
}

/* ---- the user's module ---- */

static void test_given_modules(void **state)
{
    const struct dsdn_catalogue *other = module_of(first, "", "", 9);
    struct copy founder;
    struct copy given;
    struct log l;
    (void)state;
    open_ledger(&l, as_native(&founder, v1), as_native(&given, other));
    assert_refused(&l, DSDN_E_UPGRADE_REQUIRED, "not that of the ledger's rules 1");
    memcpy(given.rules.stands_for, v1->rules->identity, 32);
    log_apply(&l);
    log_close(&l);

    open_ledger(&l, v1, as(&given, other, DSDN_RULES_GIVEN));
    memcpy(given.rules.stands_for, v1->rules->identity, 32);
    assert_refused(&l, DSDN_E_UPGRADE_REQUIRED, "Readers need no --catalogue");
    log_close(&l);

    open_ledger(&l, v1, as(&given, other, DSDN_RULES_TRIAL));
    add_events(&l, MARKED, 0, 1);
    log_apply(&l);
    assert_int_equal(mark_of(&l, MARKS, 0), 9);
    log_close(&l);

    open_ledger(&l, v1, as(&given, v1, DSDN_RULES_FOUND));
    given.rules.fixed = true;
    add_rules(&l, v2);
    log_apply(&l);
    assert_refused(&l, DSDN_E_UPGRADE_REQUIRED, "moves to rules 2");
    log_close(&l);
}

/* ---- deadlines ---- */

enum { LATE = 7, BUDGET = 20000 };

static void add_overdue(struct log *l, uint16_t kind, uint32_t cnt)
{
    struct dsdn_context c = {.state = dsdn_engine_state_for_restore(l->engine)};
    log_must(l, dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], cnt, &l->error));
    for (uint32_t n = 0; n < cnt; n++) dsdn_deadline_set(&c, DSDN_CLOCK_TIME, 0, kind, &n, sizeof n);
    dsdn_state_settle(c.state);
}

static uint32_t deadlines(const struct log *l)
{
    return log_state(l)->tables[dsdn_sys_TABLE_deadline].live_cnt;
}

static void test_an_upgrade_ends_a_backlog(void **state)
{
    struct copy native;
    struct log l;
    (void)state;
    open_ledger(&l, NULL, as_native(&native, v1));
    add_overdue(&l, LATE + 1, 2 * BUDGET + 1);
    add_events(&l, MARKED, 0, 1);
    assert_refused(&l, DSDN_E_BACKLOG, "");
    add_own(&l, DSDN_TYPE_RULES_ADOPTED, "\2", 2);
    assert_refused(&l, DSDN_E_BACKLOG, "");
    add_rules(&l, v2);
    add_events(&l, MARKED, 0, 1);
    assert_refused(&l, DSDN_E_BACKLOG, "");
    add_rules(&l, v2);
    log_apply(&l);
    add_events(&l, MARKED, 0, 1);
    log_apply(&l);
    assert_int_equal(mark_of(&l, MARKS, 0), 2);
    assert_int_equal(deadlines(&l), 1);
    log_close(&l);
}

/* The deadline of these modules traps, which uses all of its fuel. */
static void test_fuel_postpones_no_deadline_of_a_native_past(void **state)
{
    struct copy native;
    struct log l;
    (void)state;
    for (int is_native = 0; is_native < 2; is_native++) {
        open_ledger(&l, is_native ? as_native(&native, v1) : v1, v2);
        add_overdue(&l, LATE, 130);
        log_apply(&l);
        assert_int_equal(deadlines(&l), is_native ? 0 : 30);
        log_close(&l);
    }
}

static void test_deadlines_of_new_rules_have_room(void **state)
{
    struct log l;
    (void)state;
    open_ledger(&l, v1, v1);
    add_rules(&l, module_of(second, "late d", "late d 12: 0x1E02 tagging d 9: 1 1 0 -", 2));
    log_apply(&l);
    add_overdue(&l, TAGGED, 256);
    log_apply(&l);
    assert_int_equal(log_state(&l)->tables[TAGS].live_cnt, 256);
    log_close(&l);
}

/* ---- forced inclusion ---- */

static void post(struct log *l, struct dsdn_direct_queue *queue, uint16_t type)
{
    uint8_t blob[512] = "DSDD";
    log_bundle(l, DSDN_BUNDLE_DIRECT, &user, 1 + queue->cnt, UINT32_MAX);
    log_event_raw(l, type, 1, "", 1);
    log_end(l);
    log_prepare(l);
    size_t len = l->prepared.batch.header.body_len;
    memcpy(mempcpy(blob + 4, l->genesis.hash, 32), l->prepared.batch.body, len);
    log_must(l, dsdn_direct_queue_add(queue, l->catalogue, l->genesis.hash, 101, queue->cnt, blob,
                                      DSDN_DIRECT_PREFIX + len, false, NULL, &l->error));
    log_begin(l);
}

static uint32_t selected(struct log *l, const struct dsdn_direct_queue *queue)
{
    struct dsdn_direct_selection selection = {0};
    log_must(l, dsdn_direct_select(l->engine, queue, &(struct dsdn_origin){.height = 101}, 2000, &selection,
                                   &l->error));
    uint32_t cnt = selection.cnt;
    dsdn_direct_selection_free(&selection);
    return cnt;
}

/* An old ledger moves to WebAssembly while bundles wait that only the new rules can read. */
static void test_direct_bundles_are_read_with_the_rules_of_their_batch(void **state)
{
    struct dsdn_direct_queue queue = {0};
    struct copy native;
    struct log l;
    (void)state;
    open_ledger(&l, NULL, as_native(&native, v1));
    post(&l, &queue, MARKED);
    post(&l, &queue, TAGGED);
    post(&l, &queue, TAGGED + 1);
    post(&l, &queue, DSDN_TYPE_ATOMIC);
    post(&l, &queue, DSDN_TYPE_STRICT_ANNOUNCED); /* never eligible */
    assert_int_equal(selected(&l, &queue), 1);
    add_rules(&l, v2);
    log_apply(&l);
    assert_false(dsdn_rules_recorded(l.catalogue, log_state(&l)));
    dsdn_direct_queue_release(
        &queue, &(struct dsdn_cursor){101, DSDN_CURSOR_END}); /* by a branch that was rolled back */
    assert_int_equal(selected(&l, &queue), 3);
    log_apply(&l);
    assert_true(dsdn_rules_recorded(l.catalogue, log_state(&l)));
    dsdn_direct_queue_free(&queue);
    log_close(&l);
}

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    dsdn_rules_use(dsdn_ledger_module_load);
    user = key_of(1);
    v1 = module_of(first, "", "", 1);
    v2 = module_of(second, "", "", 2);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_roots_depend_on_neither_reader_nor_restarts),
        cmocka_unit_test(test_branches_with_other_rules_of_one_number),
        cmocka_unit_test(test_events_before_their_rules),
        cmocka_unit_test(test_an_upgrade_of_release_0_2_records_nothing),
        cmocka_unit_test(test_schemas_that_do_not_extend),
        cmocka_unit_test(test_a_field_keeps_its_limit),
        cmocka_unit_test(test_bad_publications),
        cmocka_unit_test(test_first_module_larger_than_a_genesis),
        cmocka_unit_test(test_damaged_profiles),
        cmocka_unit_test(test_given_modules),
        cmocka_unit_test(test_an_upgrade_ends_a_backlog),
        cmocka_unit_test(test_fuel_postpones_no_deadline_of_a_native_past),
        cmocka_unit_test(test_deadlines_of_new_rules_have_room),
        cmocka_unit_test(test_direct_bundles_are_read_with_the_rules_of_their_batch),
    };
    return cmocka_run_group_tests(tests, set_up, NULL);
}
