/* link: --wrap=catalogue_given --wrap=ledger_rules_of_state --wrap=ledger_rules_of_source */
/* What a catalogue adds to the verdict: its invariants, and whether a ledger has recorded the given module.
 * test_ledger_identity.sh has real modules. */
#include "tests/support/engine_util.h"

#include "products/audit/decide/invariants.h"
#include "products/audit/decide/modules.h"
#include "roles/dsdn.h"
#include "tests/support/fail_call.h"
#include "views/ledger_rules.h"

/* ---- modules ---- */

static enum module { BUILT_IN, NOT_GIVEN, RECORDED, RECORDED_LATER, UNRECORDED, VOUCHED_FOR } module;

INSTEAD(const struct dsdn_catalogue *, catalogue_given, (void))
{
    static struct dsdn_rules rules;
    static const struct dsdn_catalogue given = {.rules = &rules};
    rules.stands_for[0] = module == VOUCHED_FOR;
    return module == NOT_GIVEN ? NULL : &given;
}

INSTEAD(void, ledger_rules_of_state, (struct ledger_rules * found, const struct dsdn_state *s))
{
    (void)s;
    if (module != RECORDED && module != VOUCHED_FOR) found->unconfirmed.code = DSDN_E_CATALOGUE;
}

INSTEAD(void, ledger_rules_of_source, (struct ledger_rules * found, struct dsdn_source *rest, uint64_t from))
{
    assert_true(rest && !from && found->unconfirmed.code);
    if (module == RECORDED_LATER) found->unconfirmed.code = DSDN_OK;
}

static void a_doubtful_module_makes_a_log_neither_valid_nor_false(void **state)
{
    enum { DOUBT = DSDN_E_CATALOGUE };
    static const struct {
        enum module module;
        int log, status, new_log, new_status;
    } rows[] = {
        {BUILT_IN, 0, 0, 0, 0},
        {NOT_GIVEN, 0, 0, 0, 0},
        {RECORDED, DSDN_E_ROOT, DSDN_E_ROOT, DSDN_E_ROOT, DSDN_E_ROOT},
        {RECORDED_LATER, 0, 0, 0, 0},
        {UNRECORDED, 0, 0, DOUBT, DOUBT},
        {UNRECORDED, 0, DSDN_E_MISCONDUCT, DOUBT, DOUBT},
        {UNRECORDED, 0, DSDN_E_INVARIANT, DOUBT, DOUBT},
        {UNRECORDED, 0, DSDN_E_EQUIVOCATION, DOUBT, DSDN_E_EQUIVOCATION},
        {UNRECORDED, DSDN_E_INVARIANT, DSDN_E_INVARIANT, DOUBT, DOUBT},
        {UNRECORDED, DSDN_E_CHAIN, DSDN_E_CHAIN, DSDN_E_CHAIN, DSDN_E_CHAIN},
        {VOUCHED_FOR, 0, 0, 0, 0},
        {VOUCHED_FOR, DSDN_E_ROOT, DSDN_E_ROOT, DOUBT, DOUBT},
    };
    struct dsdn_catalogue catalogue = dsdn_catalogue;
    struct dsdn_source rest = {0};
    struct log l;
    (void)state;
    log_open(&l, &(struct log_options){.catalogue = &catalogue});
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct verdict v = {
            .log.code = rows[i].log, .status.code = rows[i].status, .assurance = ASSURANCE_CANONICAL};
        module = rows[i].module;
        catalogue.loaded = module != BUILT_IN;
        modules_review(NULL, NULL, &v);
        modules_review(l.engine, module == UNRECORDED ? NULL : &rest, &v);
        assert_int_equal(v.log.code, rows[i].new_log);
        assert_int_equal(v.status.code, rows[i].new_status);
        assert_int_equal(v.assurance, v.log.code == DOUBT ? ASSURANCE_NONE : ASSURANCE_CANONICAL);
    }
    log_close(&l);
}

/* ---- invariants ---- */

static bool has_few_batches(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                            char *detail, size_t cap)
{
    (void)genesis;
    if (dsdn_head(s)->sequence > 5) (void)snprintf(detail, cap, "far too many");
    return dsdn_head(s)->sequence < 5;
}

static void is_broken(struct log *l, uint64_t suspect, const char *message)
{
    assert_int_equal(invariants_check(l->engine, &l->genesis, suspect, &l->error), DSDN_E_INVARIANT);
    assert_string_equal(l->error.message, message);
}

static void a_broken_invariant_names_the_batches_in_question(void **state)
{
    const struct dsdn_invariant invariants[] = {
        dsdn_catalogue.invariants[0], {"few", "at most four", has_few_batches}, {0}};
    struct dsdn_catalogue catalogue = dsdn_catalogue;
    struct log l;
    (void)state;
    catalogue.invariants = invariants;
    log_open(&l, &(struct log_options){.catalogue = &catalogue, .parameters = {{"attest_every", 2}}});
    for (unsigned batch = 0; batch < 5; batch++) {
        assert_int_equal(invariants_check(l.engine, &l.genesis, 0, &l.error), DSDN_OK);
        log_apply(&l);
        assert_int_equal(invariants_due(dsdn_engine_state(l.engine)), batch % 2 == 0);
    }
    is_broken(&l, 5, "the state before batch 5 breaks the invariant \"few\": at most four");
    is_broken(&l, 4, "batch 4 breaks the invariant \"few\": at most four");
    log_apply(&l);
    is_broken(&l, 3, "one of the batches 3 to 5 breaks the invariant \"few\": far too many");
    catalogue.invariants = NULL;
    assert_int_equal(invariants_check(l.engine, &l.genesis, 0, &l.error), DSDN_OK);
    log_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_doubtful_module_makes_a_log_neither_valid_nor_false),
        cmocka_unit_test(a_broken_invariant_names_the_batches_in_question),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
