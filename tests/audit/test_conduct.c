/* Cases of misconduct: their IDs, their set, and what an acknowledgement covers. */
#include "tests/support/engine_util.h"

#include "products/audit/decide/conduct.h"
#include "roles/dsdn.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static void a_wrong_root_names_its_signer(void **state)
{
    static const struct {
        struct claim claim;
        int code;
        const char *ending;
    } rows[] = {
        {{.minor = true}, DSDN_E_ROOT, "the sequencer declared"},
        {{.signer = {[31] = 0xab}, .minor = true, .reported = true}, DSDN_E_MISCONDUCT, "00ab reported"},
        {{.signer = {1}}, DSDN_E_ROOT, "disagrees with this replay"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct misconduct m;
        misconduct_of_claim(&m, &rows[i].claim, (const uint8_t[32]){1});
        assert_int_equal(m.code, rows[i].code);
        assert_string_equal(m.message + strlen(m.message) - strlen(rows[i].ending), rows[i].ending);
    }
}

static void headers_give_one_case_in_either_order(void **state)
{
    uint8_t headers[2][DSDN_BATCH_FIXED_LEN];
    struct misconduct cases[2];
    struct dsdn_follow_event event = {.kind = DSDN_FOLLOW_EVIDENCE, .evidence = DSDN_EVIDENCE_EQUIVOCATION};
    struct log l;
    (void)state;
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue});
    for (size_t i = 0; i < 2; i++) {
        log_apply(&l);
        memcpy(headers[i], l.batch, sizeof *headers);
    }
    for (size_t i = 0; i < 2; i++) {
        event.bytes = (struct dsdn_view){headers[i], sizeof *headers};
        event.second = (struct dsdn_view){headers[!i], sizeof *headers};
        assert_int_equal(misconduct_of_event(&cases[i], &event, 9, NULL), DSDN_OK);
    }
    assert_int_equal(cases->kind, MISCONDUCT_DOUBLE_SIGNATURE);
    assert_memory_equal(cases[0].id, cases[1].id, 32);
    assert_memory_equal(cases->signer, l.authority.public_key, 32);

    event.evidence = DSDN_EVIDENCE_CERTIFICATES;
    assert_int_equal(misconduct_of_event(cases, &event, 9, NULL), DSDN_OK);
    assert_true(cases->kind == MISCONDUCT_DOUBLE_CERTIFICATE && dsdn_zero32(cases->signer));
    event.second.len--;
    assert_int_equal(misconduct_of_event(cases, &event, 9, NULL), DSDN_E_NO_MEMORY);
    event.evidence = DSDN_EVIDENCE_INVALID;
    for (size_t i = 0; i < 2; i++) {
        event.bytes.bytes = headers[i];
        event.second.bytes = NULL;
        assert_int_equal(misconduct_of_event(cases, &event, 9, NULL), DSDN_OK);
        assert_int_equal(cases->kind, MISCONDUCT_INVALID_BATCH);
    }
    log_close(&l);
}

static void a_repeated_case_keeps_its_gravest_and_earliest_form(void **state)
{
    static const struct {
        bool decisive, is_news;
        uint64_t seen_at, kept;
    } rows[] = {{false, true, 5, 5},  {false, false, 6, 5}, {false, false, 4, 4}, {true, true, 8, 8},
                {false, false, 3, 8}, {true, false, 9, 8},  {true, false, 7, 7}};
    struct conduct conduct = {0};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        const struct misconduct m = {.decisive = rows[i].decisive, .seen_at = rows[i].seen_at};
        bool is_news = !rows[i].is_news;
        assert_int_equal(conduct_add(&conduct, &m, &is_news, NULL), DSDN_OK);
        assert_true(conduct.cnt == 1 && is_news == rows[i].is_news && conduct.list->seen_at == rows[i].kept);
    }
    conduct_free(&conduct);
}

static void an_id_covers_only_its_incident_up_to_its_height(void **state)
{
    /* In the order of the set. */
    static const struct {
        enum misconduct_kind kind;
        uint8_t sequence, signer, seen_at, id, incident;
        bool is_known;
    } rows[] = {
        {MISCONDUCT_WRONG_ROOT, 1, 'a', 10, 20, 20, false},
        {MISCONDUCT_DOUBLE_SIGNATURE, 1, 'a', 10, 1, 8, true},
        {MISCONDUCT_WRONG_ROOT, 2, 'a', 10, 4, 4, true},
        {MISCONDUCT_DOUBLE_SIGNATURE, 2, 'a', 12, 2, 8, true},
        {MISCONDUCT_DOUBLE_SIGNATURE, 2, 'b', 10, 5, 5, false},
        {MISCONDUCT_DOUBLE_CERTIFICATE, 2, 'a', 10, 6, 9, false},
        {MISCONDUCT_DOUBLE_SIGNATURE, 3, 'a', 13, 7, 8, false},
        {MISCONDUCT_DOUBLE_SIGNATURE, 3, 'a', 13, 8, 8, false},
        {MISCONDUCT_DOUBLE_CERTIFICATE, 3, 'a', 11, 9, 9, false},
        {MISCONDUCT_DOUBLE_SIGNATURE, 4, 'a', 11, 3, 8, true},
        {MISCONDUCT_DOUBLE_SIGNATURE, 5, 'a', 12, 10, 8, true},
        {MISCONDUCT_DOUBLE_SIGNATURE, 7, 'a', 10, 11, 11, false},
    };
    uint8_t listed[][32] = {{1}, {2}, {3}, {4}};
    const struct known known = {.sorted = listed, .cnt = COUNT(listed)};
    struct conduct conduct = {0};
    (void)state;
    for (size_t turn = 0; turn < 2 * COUNT(rows); turn++) {
        const size_t i = 5 * turn % COUNT(rows);
        const struct misconduct m = {.kind = rows[i].kind,
                                     .sequence = rows[i].sequence,
                                     .signer = {rows[i].signer},
                                     .seen_at = rows[i].seen_at,
                                     .id = {rows[i].id},
                                     .incident = {rows[i].id},
                                     .incident_cnt = 1};
        assert_int_equal(conduct_add(&conduct, &m, NULL, NULL), DSDN_OK);
    }
    conduct_review(&conduct, &known);
    assert_int_equal(conduct.cnt, COUNT(rows));
    for (size_t i = 0; i < COUNT(rows); i++) {
        const struct misconduct *m = &conduct.list[i];
        assert_true(m->id[0] == rows[i].id && m->incident[0] == rows[i].incident && m->incident_cnt);
        assert_int_equal(misconduct_is_known(m, &known), rows[i].is_known);
    }
    conduct_free(&conduct);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wrong_root_names_its_signer),
        cmocka_unit_test(headers_give_one_case_in_either_order),
        cmocka_unit_test(a_repeated_case_keeps_its_gravest_and_earliest_form),
        cmocka_unit_test(an_id_covers_only_its_incident_up_to_its_height),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
