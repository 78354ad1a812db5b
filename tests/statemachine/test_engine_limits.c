/* Exact limits of the engine: of direct bundles, cursors and scheduled changes, and calls that it refuses. */
#include "tests/support/view_rig.h"

#include "log/kind.h"
#include "statemachine/checkpoint.h"
#include "statemachine/direct.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/proof.h"
#include "statemachine/quorum.h"
#include "statemachine/row_json.h"

static struct log *const l = &rig.chain.log;
static struct dsdn_direct_queue queue;
static struct dsdn_direct_selection selection;

#define assert_has(text, part)    assert_non_null(strstr(text, part))
#define REFUSES(code, call, part) (assert_int_equal(call, code), assert_has(rig.error.message, part))

static int begin(void **unused)
{
    (void)unused;
    chain_open(&rig.chain, &(struct chain_options){.level = 2, .version = 2, .primary = true});
    rig.s = chain_state(&rig.chain);
    setting("direct_fee", 0);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_direct_queue_free(&queue);
    dsdn_direct_selection_free(&selection);
    chain_close(&rig.chain);
    return 0;
}

/* Bundles of 1,000 bytes by one author, five at each height from 101 on. */
static void fill_queue(uint32_t cnt)
{
    queue = (struct dsdn_direct_queue){.entries = calloc(cnt, sizeof *queue.entries), .cnt = cnt, .cap = cnt};
    assert_non_null(queue.entries);
    PUT(account, .account = ID('A'), .balance = UINT32_MAX);
    for (uint32_t i = 0; i < cnt; i++)
        queue.entries[i] = (struct dsdn_direct){
            .height = 101 + i / 5, .index = i % 5, .len = 1000, .nonce = i + 1, .author = ID('A')};
}

static void a_selection_reaches_each_of_its_limits(void **unused)
{
    static const struct {
        int64_t largest, budget;
        uint32_t cnt, cursor;
    } cases[] = {{1000, 9000, 4, DSDN_CURSOR_END},
                 {999, 9000, 0, DSDN_CURSOR_END},
                 {1000, 3000, 3, 2},
                 {1000, 2999, 2, 1}};
    const struct dsdn_origin origin = {.height = 101};
    (void)unused;
    fill_queue(10);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        setting("direct_max", cases[i].largest);
        setting("direct_budget", cases[i].budget);
        succeeds(dsdn_direct_select(l->engine, &queue, &origin, T0, &selection, NULL));
        assert_int_equal(selection.cnt, cases[i].cnt);
        assert_int_equal(selection.cursor.blob_index, cases[i].cursor);
    }
    succeeds(dsdn_direct_sift(l->engine, &queue, &origin, T0, &selection, NULL));
    assert_int_equal(queue.cnt, 3 + 5); /* up to the first that does not fit, and the later height */
}

static void a_queue_shrinks_when_a_quarter_is_left(void **unused)
{
    (void)unused;
    fill_queue(256);
    dsdn_direct_queue_drop(&queue, &(struct dsdn_cursor){139, 0});
    assert_true(queue.cnt == 65 && queue.cap == 256);
    dsdn_direct_queue_drop(&queue, &(struct dsdn_cursor){139, 1});
    assert_true(queue.cap == 128 && queue.entries[63].nonce == 256);
}

/* The cursor of the head, and its four neighbours. */
static const struct dsdn_cursor cursors[] = {{101, 5}, {100, 5}, {101, 4}, {102, 5}, {101, 6}};

static void begin_batch(struct dsdn_cursor cursor)
{
    rig_head()->cursor_height = cursors[0].height;
    rig_head()->cursor_index = cursors[0].blob_index;
    log_begin(l);
    l->next.origin.height = 102;
    l->next.cursor = cursor;
}

static void a_batch_has_exactly_the_cursor_of_its_selection(void **unused)
{
    (void)unused;
    selection.cursor = cursors[0];
    for (size_t i = 0; i < COUNT_OF(cursors); i++) {
        begin_batch(cursors[i]);
        log_prepare(l);
        assert_int_equal(dsdn_direct_judge(&queue, &l->prepared, &selection, NULL),
                         i ? DSDN_E_CURSOR : DSDN_OK);
    }
}

static void a_failover_keeps_the_cursor_and_the_epoch(void **unused)
{
    static const uint8_t zeros[128];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_authority_replaced];
    union dsdn_decoded event;
    uint32_t len = 0;
    (void)unused;
    while (len < sizeof zeros && dsdn_event_decode(desc, 1, zeros, len, &event, NULL)) len++;
    for (size_t i = 0; i < COUNT_OF(cursors); i++) {
        begin_batch(cursors[i]);
        memset(l->next.publisher, 0, 32);
        log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
        log_event_raw(l, desc->type, 1, zeros, len);
        log_end(l);
        log_prepare(l);
        assert_int_equal(log_judge(l), i ? DSDN_E_CURSOR : DSDN_E_AUTHORITY);
        assert_has(l->error.message, i ? "must not change da_cursor" : "needs a quorum certificate");
        rig_head()->authority_epoch++;
        assert_int_equal(log_judge(l), DSDN_E_AUTHORITY);
        assert_has(l->error.message, "but the current epoch");
    }
}

static void a_backlog_stops_the_cursor(void **unused)
{
    static const int codes[] = {DSDN_OK, DSDN_E_CURSOR, DSDN_E_CURSOR, DSDN_E_BACKLOG, DSDN_E_BACKLOG};
    (void)unused;
    begin_batch(cursors[0]);
    for (uint32_t cnt = 0; !dsdn_backlog(rig.s, &l->next) && cnt < 100000;)
        for (uint32_t i = 0; i < 1000; i++, cnt++)
            PUT_SYS(deadline, .clock = {DSDN_CLOCK_TIME}, .subject = BE32(cnt));
    for (size_t i = 0; i < COUNT_OF(cursors); i++) {
        begin_batch(cursors[i]);
        log_expect(l, codes[i]);
    }
}

static void the_least_origin_lag_is_remembered_and_no_upgrade_goes_back(void **unused)
{
    static const int64_t steps[][2] = {{50, 50}, {60, 50}, {40, 40}};
    (void)unused;
    PUT_SYS(upgrade, .version = BE64(DSDN_PROTOCOL(1, 0, 0)));
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        setting("origin_lag_max", steps[i][0]);
        PUT_SYS(pending_param, TEXT(name, "origin_lag_max"), .value = 70);
        log_apply(l);
        assert_int_equal(dsdn_parameter_named(rig.s, DSDN_LEAST_LAG), steps[i][1]);
    }
    assert_int_equal(rig_head()->version, DSDN_PROTOCOL(2, 0, 0));
}

static void an_engine_needs_exactly_one_genesis(void **unused)
{
    const struct dsdn_view genesis = {l->genesis.bytes, l->genesis.len};
    const struct dsdn_old_value *changes;
    struct dsdn_engine *empty;
    struct dsdn_buffer proof = {0};
    uint32_t cnt;
    (void)unused;
    REFUSES(DSDN_E_USAGE, dsdn_engine_genesis(l->engine, genesis.bytes, genesis.len, &rig.error), "already");
    succeeds(dsdn_engine_new(l->catalogue, &(struct dsdn_engine_options){0}, &empty, NULL));
    REFUSES(DSDN_E_USAGE, dsdn_checkpoint_write(empty, genesis, 1, &dsdn_io_system, "", NULL, &rig.error),
            "no genesis");
    REFUSES(DSDN_E_USAGE, dsdn_proof_make(empty, 0, KEY_OF(0), 1, &proof, &rig.error), "no genesis");
    REFUSES(DSDN_E_NO_MEMORY, dsdn_engine_changes(empty, &changes, &cnt, &rig.error), "none were asked for");
    dsdn_engine_free(empty);
}

static void only_a_table_of_the_state_has_proofs(void **unused)
{
    struct dsdn_buffer proof = {0};
    (void)unused;
    REFUSES(DSDN_E_USAGE, dsdn_proof_make(l->engine, rig.s->table_cnt, KEY_OF(0), 1, &proof, &rig.error),
            "no table");
    rig_head()->version = DSDN_PROTOCOL(1, 0, 0);
    REFUSES(DSDN_E_USAGE, dsdn_proof_make(l->engine, dsdn_TABLE_pot, KEY_OF(0), 1, &proof, &rig.error),
            "version 1 has no table pot");
}

static void unknown_numbers_and_keys_are_not_guessed(void **unused)
{
    uint8_t key[DSDN_KEY_MAX];
    char zone[67];
    (void)unused;
    assert_string_equal(dsdn_outcome_name(DSDN_OUTCOME_CNT), "?");
    assert_string_equal(dsdn_code_name(l->catalogue, UINT16_MAX), "?");
    assert_string_equal(dsdn_code_name(&(struct dsdn_catalogue){.codes = NULL}, 1), "?");
    assert_int_equal(dsdn_key_parse(rig.s->tables[dsdn_TABLE_dealer].desc, "1:", key, NULL), DSDN_E_USAGE);
    for (int len = 64; len <= 66; len += 2) {
        (void)snprintf(zone, sizeof zone, "%0*d", len, 0);
        assert_int_equal(dsdn_key_parse(rig.s->tables[dsdn_TABLE_zone].desc, zone, key, NULL),
                         len == 64 ? DSDN_OK : DSDN_E_USAGE);
        zone[0] = 'z';
        assert_int_equal(dsdn_key_parse(rig.s->tables[dsdn_TABLE_zone].desc, zone, key, NULL), DSDN_E_USAGE);
    }
}

static void the_first_of_many_bad_signatures_is_reported(void **unused)
{
    (void)unused;
    for (uint64_t nonce = 1; nonce <= 300; nonce++) {
        l->genesis.hash[0] ^= nonce > 297;
        log_bundle(l, DSDN_BUNDLE_POOL, &l->authority, nonce, 0);
        log_event(l, dsdn_EVENT_transfer, 1, &(struct dsdn_ev_transfer){.to = KEY_OF('A')});
        log_end(l);
        l->genesis.hash[0] ^= nonce > 297;
    }
    log_prepare(l);
    struct dsdn_prepared *p = &l->prepared;
    succeeds(dsdn_prepare_hashes(&p, 1, DSDN_CHECK_SIGNATURES, NULL));
    assert_int_equal(dsdn_prepare_signatures(p, true, 0, UINT32_MAX, NULL, &rig.error), DSDN_E_SIGNATURE);
    assert_int_equal(rig.error.bundle, 297);
}

static void outcomes_and_versions_are_named(void **state)
{
    const uint64_t versions[] = {DSDN_PROTOCOL(1, 2, 3), DSDN_PROTOCOL(7, 8, 9), 0};
    struct dsdn_error why;
    (void)state;
    assert_int_equal(dsdn_outcome_find("Bad_Signature"), DSDN_OUTCOME_BAD_SIGNATURE);
    assert_int_equal(dsdn_outcome_find("BAD"), -1);
    for (int i = 0; i < DSDN_OUTCOME_CNT; i++)
        assert_int_equal(dsdn_outcome_find(dsdn_outcome_name((uint8_t)i)), i);
    assert_string_equal(dsdn_outcome_doc(DSDN_OUTCOME_CNT), "?");
    assert_int_equal(
        dsdn_catalogue_version(&(struct dsdn_catalogue){.versions = versions}, DSDN_PROTOCOL(4, 5, 6), &why),
        DSDN_E_UPGRADE_REQUIRED);
    assert_string_equal(why.message, "protocol version 4.5.6 is active; this program supports 1.2.3 7.8.9");
}

static void combined_roots_have_the_first_form(void **state)
{
    const struct dsdn_table_desc table = {.role = 0x0102, .id = 0x0304}, *tables[] = {&table};
    uint8_t entry[34] = {4, 3, 9}, role[34] = {2, 1}, root[32];
    struct dsdn_roots roots = {.tables = {{9}}};
    (void)state;
    dsdn_tagged("dsdn/role/1", entry, sizeof entry, role + 2);
    dsdn_tagged("dsdn/state/1", role, sizeof role, root);
    dsdn_roots_combine(tables, 1, &roots);
    assert_memory_equal(roots.state, root, 32);
}

static void a_remembered_signature_holds_only_for_its_key_and_digest(void **state)
{
    struct dsdn_context c = {.good = calloc(1, sizeof *c.good)};
    struct dsdn_sign_key key;
    uint8_t all[128] = {0}; /* key, digest and signature */
    (void)state;
    dsdn_sign_key_from_seed(&key, all);
    memcpy(all, key.public_key, 32);
    dsdn_sign(&key, all + 32, all + 64);
    for (size_t at = 31; at < sizeof all; at += 32) {
        assert_true(dsdn_signature_valid(&c, all, all + 32, all + 64));
        all[at] ^= 1;
        for (int again = 0; again < 2; again++)
            assert_false(dsdn_signature_valid(&c, all, all + 32, all + 64));
        all[at] ^= 1;
    }
    free(c.good);
}

static void a_quorum_replaces_the_current_set_and_an_older_one_of_its_number(void **state)
{
    static const uint8_t members[96] = {1, [32] = 2, [64] = 3};
    uint8_t found[96];
    (void)state;
    struct dsdn_state *s = dsdn_engine_state_for_restore(l->engine);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_quorum_member], 8, NULL), DSDN_OK);
    for (uint32_t cnt = 3; cnt >= 2; cnt--) {
        dsdn_sys_head_edit(s, 0)->quorum_set = 0;
        dsdn_quorum_replace(s, 0x0501020304, members, cnt);
        dsdn_state_settle(s);
        assert_int_equal(dsdn_quorum_members(s, found, 3), cnt);
        assert_memory_equal(found, members, 32 * (size_t)cnt);
    }
    assert_true(dsdn_head(s)->authority_epoch == 0x0501020304 && dsdn_quorum_members(s, found, 1) == 1);
    assert_int_not_equal(dsdn_sys_quorum_member_find(s, "\1\2\3\4\0\1"), DSDN_NO_ROW);
    assert_int_equal(dsdn_sys_quorum_member_find(s, "\0\0\0\0\0\0"), DSDN_NO_ROW);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_selection_reaches_each_of_its_limits),
        TEST(a_queue_shrinks_when_a_quarter_is_left),
        TEST(a_batch_has_exactly_the_cursor_of_its_selection),
        TEST(a_failover_keeps_the_cursor_and_the_epoch),
        TEST(a_backlog_stops_the_cursor),
        TEST(the_least_origin_lag_is_remembered_and_no_upgrade_goes_back),
        TEST(an_engine_needs_exactly_one_genesis),
        TEST(only_a_table_of_the_state_has_proofs),
        TEST(unknown_numbers_and_keys_are_not_guessed),
        TEST(the_first_of_many_bad_signatures_is_reported),
        cmocka_unit_test(outcomes_and_versions_are_named),
        cmocka_unit_test(combined_roots_have_the_first_form),
        cmocka_unit_test(a_remembered_signature_holds_only_for_its_key_and_digest),
        TEST(a_quorum_replaces_the_current_set_and_an_older_one_of_its_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
