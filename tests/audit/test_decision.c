/* Each condition of verdict_decide on its own.  A line changes a few facts of a flawless audit, which has
 * read the batches 0 to 9 from Celestia with --genesis.  It names the status, the assurance and a part of the
 * sentence. */
#include "products/audit/decide/verdict.h"
#include "products/audit/decide/words.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NEXT = 10, HEIGHT = 50 };

static const uint8_t root[32] = {1}, other[32] = {2};
static struct asked asked;
static struct da_facts da;
static struct proven source;
static struct audited audited;
static struct misconduct cases[2];
static struct conduct conduct;
static struct known known;
static struct pins pins;
static struct found found;
static struct verdict verdict;

static void begin(void)
{
    asked = (struct asked){.verify = true,
                           .checks = DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES,
                           .end = UINT64_MAX,
                           .pins = PIN_SET(PIN_GENESIS),
                           .known = &known};
    da = (struct da_facts){.da_start = 1, .start = 1, .complete = HEIGHT, .root = {1}};
    da.trust = (struct trust){.anchor.kind = ANCHOR_BASE, .exact_from = 1};
    da.next = da.included = NEXT;
    pins = (struct pins){.results[PIN_GENESIS] = PIN_AGREES};
    source =
        (struct proven){.kind = PROVEN_NETWORK, .da = &da, .base.kind = BASE_GENESIS, .on_celestia = true};
    audited = (struct audited){.next = NEXT};
    conduct = (struct conduct){.list = cases};
    known = (struct known){0};
    found = (struct found){.audited = &audited, .conduct = &conduct, .root = root, .pins = &pins};
    found.coverage = (struct coverage){.has_start = true, .end = CLOSURE_NEWEST};
}

/* The sentence ends with a full stop here, so that `part` can name its end. */
static void expect(int code, enum assurance assurance, const char *part, int line)
{
    char sentence[VERDICT_MAX + 1] = "";
    if (asked.expected_root) asked.pins |= PIN_SET(PIN_ROOT);
    if (asked.validators) asked.pins |= PIN_SET(PIN_VALIDATORS);
    verdict_decide(&asked, &source, &found, &verdict);
    verdict_sentence(sentence, &verdict.log, "valid", &found.unacknowledged, &conduct, &known);
    sentence[strlen(sentence)] = '.';
    if (verdict.status.code != code || verdict.assurance != assurance || !strstr(sentence, part))
        fail_msg("line %d: %s, %s: %s", line, dsdn_error_name(verdict.status.code),
                 assurance_name(verdict.assurance), sentence);
}

#define PASSES(level, ...) (begin(), __VA_ARGS__, expect(DSDN_OK, ASSURANCE_##level, "valid", __LINE__))
#define FAILS(code, level, part, ...)                                                                        \
    (begin(), __VA_ARGS__, expect(DSDN_E_##code, ASSURANCE_##level, part, __LINE__))

/* ---- circumstances ---- */

static void without_proofs(void)
{
    source.kind = PROVEN_ARCHIVE;
    source.da = NULL;
}

static void without_celestia(void)
{
    without_proofs();
    source.on_celestia = false;
}

static void without_genesis(void)
{
    asked.pins &= ~PIN_SET(PIN_GENESIS);
    pins.results[PIN_GENESIS] = PIN_NOT_COMPARED;
}

static void requiring(const char *level)
{
    asked.required = (enum assurance)assurance_find(level);
}

static void unproven_are_read_from(uint64_t first)
{
    da.next = da.included = first;
    da.unproven = (struct unproven){.from = first, .cnt = NEXT - first, .is_read = true};
    memcpy(da.gap, "pruned", sizeof "pruned");
}

static void two_are_left_out(void)
{
    da.unproven = (struct unproven){.from = NEXT, .cnt = 2};
}

static void ends_before_to(void)
{
    asked.end = NEXT + 2;
    found.coverage.end = CLOSURE_NONE;
    (void)dsdn_fail(&found.coverage.lack, DSDN_E_INCOMPLETE, "the source ends before --to");
}

static void from_a_checkpoint(void)
{
    source.base = (struct base){.kind = BASE_CHECKPOINT, .next = 4};
    audited.begin = audited.first = 4;
}

static void cosigners_say(int code)
{
    asked.pins |= PIN_SET(PIN_COSIGNERS);
    found.cosigners_checked = true;
    found.cosigned.code = code;
}

static void pinned(enum pin pin, enum pin_result result)
{
    asked.pins |= PIN_SET(pin);
    pins.results[pin] = PIN_NOT_COMPARED;
    if (result == PIN_AGREES) pins_agree(&pins, pin);
    if (result == PIN_DIFFERS) pins_differ(&pins, pin, &(struct dsdn_error){.code = DSDN_E_CHAIN});
}

static void fault(int code)
{
    found.faulty = true;
    found.failure.code = code;
}

static void misconduct(int code)
{
    cases[conduct.cnt++] = (struct misconduct){
        .kind = code == DSDN_E_EQUIVOCATION ? MISCONDUCT_DOUBLE_SIGNATURE : MISCONDUCT_WRONG_ROOT,
        .id = {1},
        .signer = {2},
        .code = code,
        .decisive = code == DSDN_E_ROOT};
}

static void acknowledged(const uint8_t value[32])
{
    static uint8_t listed[1][32];
    memcpy(listed, value, 32);
    known = (struct known){.sorted = listed, .cnt = 1};
}

/* ---- tests ---- */

static void the_assurance_is_what_was_shown(void **state)
{
    (void)state;
    PASSES(CANONICAL, requiring("canonical"));
    PASSES(INCLUDED, da.start = 2, source.first = 4);
    PASSES(INCLUDED, da.start = 2, requiring("included"));
    assert_int_equal(assurance_find("none"), -1);
    FAILS(INCOMPLETE, INCLUDED, "starts from a trusted state", da.start = 2);
    FAILS(INCOMPLETE, INCLUDED, "required canonical", da.start = 2, source.first = 4,
          source.kind = PROVEN_ARCHIVE);
    FAILS(INCOMPLETE, AUTHORISED, "not on Celestia", da.included--);
    FAILS(INCOMPLETE, AUTHORISED, "--state has batches", da.included--, source.saved = true);
    FAILS(INCOMPLETE, AUTHORISED, "not on Celestia", da.included--, source.saved = true,
          source.kind = PROVEN_ARCHIVE);
    FAILS(INCOMPLETE, AUTHORISED, "--trusted-header", da.trust.anchor.kind = ANCHOR_SOURCE,
          source.saved = true);
    FAILS(INCOMPLETE, AUTHORISED, "no Celestia proofs", da.complete = DSDN_HEIGHT_NONE);

    PASSES(AUTHORISED, without_celestia());
    PASSES(CANONICAL, without_celestia(), source.derived = true);
    PASSES(NONE, without_proofs(), asked.checks = 0, asked.verify = false);
    FAILS(INCOMPLETE, CONSISTENT, "required authorised: not all batches were checked", without_celestia(),
          asked.checks = DSDN_CHECK_BODY);
    FAILS(INCOMPLETE, AUTHORISED, "required included: the network is not on Celestia", without_celestia(),
          requiring("included"));
}

static void only_the_user_names_the_network(void **state)
{
    (void)state;
    for (int kind = PROVEN_ARCHIVE; kind <= PROVEN_NETWORK; kind++)
        FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), source.kind = kind);
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), da.trust.anchor.kind = ANCHOR_TICKET);
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), pinned(PIN_HEADER, PIN_AGREES));
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), pinned(PIN_WITNESS, PIN_AGREES));
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), requiring("included"));
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), without_celestia());
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", without_genesis(), without_celestia(), source.derived = true);
    PASSES(CANONICAL, without_genesis(), asked.expected_root = root);
    PASSES(AUTHORISED, without_genesis(), requiring("authorised"));
    PASSES(AUTHORISED, without_genesis(), requiring("consistent"));
    PASSES(AUTHORISED, without_genesis(), asked.verify = false);
}

static void the_source_cannot_lower_the_bar(void **state)
{
    (void)state;
    FAILS(INCOMPLETE, AUTHORISED, "required canonical: no Celestia proofs", without_proofs());
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", without_proofs(), source.kind = PROVEN_DIRECTORY);
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", without_proofs(), asked.expected_root = root);
    PASSES(AUTHORISED, without_proofs(), requiring("authorised"));

    FAILS(INCOMPLETE, INCLUDED, "pass --require included", da.start = 2, source.first = 4,
          source.kind = PROVEN_DIRECTORY);
    PASSES(INCLUDED, da.start = 2, source.first = 4, source.kind = PROVEN_DIRECTORY, requiring("included"));
}

static void batches_beyond_the_proofs_are_only_authorised(void **state)
{
    (void)state;
    PASSES(CANONICAL, two_are_left_out());
    PASSES(AUTHORISED, unproven_are_read_from(7), requiring("authorised"));
    FAILS(INCOMPLETE, AUTHORISED, "--require authorised (pruned)", unproven_are_read_from(7));
    FAILS(INCOMPLETE, AUTHORISED, "no Celestia proofs", unproven_are_read_from(7), da.included = NEXT);
    PASSES(CANONICAL, unproven_are_read_from(7), audited.next = asked.end = 7, requiring("authorised"));

    PASSES(CANONICAL, two_are_left_out(), asked.expected_root = root);
    FAILS(INCOMPLETE, CANONICAL, "--expect-root was not compared", two_are_left_out(),
          asked.expected_root = other);
    FAILS(ROOT, NONE, "not the expected one", two_are_left_out(), asked.expected_root = other,
          asked.end = NEXT);
}

static void a_gap_leaves_no_assurance(void **state)
{
    (void)state;
    FAILS(INCOMPLETE, NONE, "5 to 9 are unverified: cut", source.unverified = "cut", audited.first = 5);
    FAILS(INCOMPLETE, NONE, "0 to 9 are unverified: cut", source.unverified = "cut");
    FAILS(INCOMPLETE, NONE, "2 to 3 are unverified: odd", gaps_add(&audited.gaps, 2, 3, "odd"));
    FAILS(INCOMPLETE, AUTHORISED, "not on Celestia", da.next = da.included = 7);
    PASSES(NONE, source.unverified = "cut", asked.verify = false);
    FAILS(CHAIN, NONE, "FAILED: false", source.unverified = "cut", fault(DSDN_E_CHAIN));
    assert_int_equal(verdict.gaps.cnt, 0);
    FAILS(INCOMPLETE, NONE, "nothing was checked", source.unverified = "cut", audited.first = NEXT);
    assert_int_equal(verdict.gaps.cnt, 0);
}

static void a_checkpoint_must_be_confirmed(void **state)
{
    (void)state;
    PASSES(CANONICAL, from_a_checkpoint());
    PASSES(CANONICAL, from_a_checkpoint(), da.closed_end = NEXT);
    PASSES(AUTHORISED, from_a_checkpoint(), without_celestia(), asked.expected_root = root);
    PASSES(AUTHORISED, from_a_checkpoint(), without_celestia(), cosigners_say(DSDN_OK));
    PASSES(INCLUDED, from_a_checkpoint(), da.next++, asked.expected_root = root);
    FAILS(INCOMPLETE, AUTHORISED, "required included", from_a_checkpoint(), without_proofs(),
          asked.expected_root = root);
    PASSES(AUTHORISED, from_a_checkpoint(), without_celestia(), source.base.kind = BASE_TRUSTED_STATE);
    FAILS(INCOMPLETE, NONE, "as --expect-root", from_a_checkpoint(), without_celestia());
    FAILS(INCOMPLETE, NONE, "as --expect-root", from_a_checkpoint(), unproven_are_read_from(NEXT - 1));
    FAILS(INCOMPLETE, NONE, "as --expect-root", from_a_checkpoint(), da.closed_end = NEXT, da.root[0] = 0);
    FAILS(INCOMPLETE, NONE, "as --expect-root", from_a_checkpoint(), da.next++);
    FAILS(UNVERIFIED, NONE, "INCOMPLETE", from_a_checkpoint(), cosigners_say(DSDN_E_UNVERIFIED));
    FAILS(IO, NONE, "NOT CHECKED", from_a_checkpoint(), asked.pins = PIN_SET(PIN_COSIGNERS),
          found.failure.code = DSDN_E_IO);
    FAILS(INCOMPLETE, NONE, "before --to", from_a_checkpoint(), da.next++, ends_before_to(),
          asked.expected_root = other);
    FAILS(INCOMPLETE, INCLUDED, "before --to", from_a_checkpoint(), da.next++, ends_before_to(),
          asked.expected_root = root);
}

static void each_missing_piece_of_evidence_lowers_the_assurance(void **state)
{
    (void)state;
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.trust = (struct trust){0});
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.trust.anchor.kind = ANCHOR_NONE);
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.trust.exact_from = 0);
    FAILS(INCOMPLETE, NONE, "required canonical", source.base.kind = BASE_UNKNOWN);
    PASSES(CANONICAL, da.trust.exact_from = HEIGHT, da.trust.anchor.kind = ANCHOR_PRIOR);
}

static void every_pin_must_agree(void **state)
{
    (void)state;
    for (enum pin pin = 0; pin < PINS; pin++) {
        PASSES(CANONICAL, pinned(pin, PIN_AGREES));
        FAILS(CHAIN, NONE, "FAILED: false", pinned(pin, PIN_DIFFERS), pins_agree(&pins, pin));
        begin(), pinned(pin, PIN_NOT_COMPARED), asked.required = ASSURANCE_CONSISTENT;
        const bool lowers = pin == PIN_GENESIS || PIN_SET(pin) & PINS_OF_CHAIN;
        expect(DSDN_E_INCOMPLETE, lowers ? ASSURANCE_AUTHORISED : ASSURANCE_CANONICAL, pin_option(pin),
               __LINE__);
    }
    FAILS(EQUIVOCATION, NONE, "contradicted the saved log", da.trust.conflict.height = 7);
    FAILS(EQUIVOCATION, NONE, "contradicted", da.trust.conflict.height = 7, pinned(PIN_GENESIS, PIN_AGREES));
    FAILS(EQUIVOCATION, NONE, "contradicted", da.trust.conflict.height = 7, pinned(PIN_HEADER, PIN_AGREES));
    PASSES(CANONICAL, da.trust.conflict.height = 7, pinned(PIN_ROOT, PIN_AGREES));
}

static void a_contradiction_makes_the_log_false(void **state)
{
    (void)state;
    FAILS(CHAIN, NONE, "FAILED: false", da.alarm.code = DSDN_E_CHAIN);
    FAILS(ROOT, NONE, "while following Celestia (batch 9).", da.root[0] = 2);
    PASSES(CANONICAL, da.root[0] = 2, da.next++);
    FAILS(ROOT, NONE, "not the expected one; if you expect the root of an earlier",
          asked.expected_root = other);
    FAILS(ROOT, NONE, "not the expected one", asked.expected_root = other, asked.end = NEXT);
    FAILS(ROOT, NONE, "not the expected one.", asked.expected_root = other, audited.next = 0);
    FAILS(ROOT, NONE, "FAILED: false", cosigners_say(DSDN_E_ROOT));
    FAILS(FORMAT, NONE, "FAILED: damaged", fault(DSDN_E_FORMAT), asked.expected_root = other);
}

static void less_than_was_asked_is_incomplete(void **state)
{
    (void)state;
    PASSES(CANONICAL, asked.end = NEXT, found.coverage.end = CLOSURE_SEQUENCE);
    PASSES(AUTHORISED, requiring("authorised"), found.coverage.end = CLOSURE_SIGNED,
           da.unproven = (struct unproven){.from = NEXT, .cnt = 1, .is_read = true});
    FAILS(INCOMPLETE, NONE, "nothing was checked", audited.first = NEXT, da.root[0] = 0);
    FAILS(INCOMPLETE, CANONICAL, "before --to", ends_before_to(), asked.expected_root = other);
    FAILS(INCOMPLETE, CANONICAL, "nothing shows", found.coverage = (struct coverage){0});
    FAILS(INCOMPLETE, CANONICAL, "nothing shows", found.coverage.has_start = false);
    FAILS(INCOMPLETE, CANONICAL, "nothing shows", found.coverage.end = CLOSURE_NONE, requiring("consistent"));
    FAILS(UNVERIFIED, CANONICAL, "INCOMPLETE", cosigners_say(DSDN_E_UNVERIFIED));
    FAILS(INCOMPLETE, CANONICAL, "only 2 of 3", asked.validators = 3, found.agreeing = 2);
    PASSES(CANONICAL, asked.validators = 4, found.agreeing = 3);
}

static void an_open_claim_is_never_passed_over(void **state)
{
    struct claim open = {.sequence = 3, .batch = 5};
    (void)state;
    const struct claims unexpected = {&open, 1, 1};
    FAILS(INCOMPLETE, NONE, "batch 3 was not compared", audited.unexpected = unexpected);
    PASSES(CANONICAL, audited.unexpected = unexpected, asked.verify = false);
}

static void the_gravest_finding_gives_the_status(void **state)
{
    (void)state;
    FAILS(MISCONDUCT, CANONICAL, "valid; MISCONDUCT", misconduct(DSDN_E_MISCONDUCT));
    FAILS(INCOMPLETE, CANONICAL, "before --to.", misconduct(DSDN_E_MISCONDUCT), ends_before_to());
    FAILS(EQUIVOCATION, CANONICAL, "apart from that, valid", misconduct(DSDN_E_MISCONDUCT),
          misconduct(DSDN_E_EQUIVOCATION));
    FAILS(EQUIVOCATION, CANONICAL, "before --to", misconduct(DSDN_E_EQUIVOCATION), ends_before_to());
    FAILS(CHAIN, NONE, "FAILED: false", misconduct(DSDN_E_EQUIVOCATION), fault(DSDN_E_CHAIN));
    FAILS(ROOT, NONE, "FAILED: false", misconduct(DSDN_E_EQUIVOCATION), misconduct(DSDN_E_ROOT));
    FAILS(ROOT, NONE, "FAILED: false", misconduct(DSDN_E_ROOT), fault(DSDN_E_CHAIN));
    FAILS(INTERRUPTED, NONE, "INTERRUPTED", misconduct(DSDN_E_ROOT), found.failure.code = DSDN_E_INTERRUPTED);

    begin();
    expect(DSDN_OK, ASSURANCE_CANONICAL, "valid.", __LINE__);
    misconduct(DSDN_E_EQUIVOCATION), acknowledged(cases->id);
    expect(DSDN_OK, ASSURANCE_CANONICAL, "valid; 1 acknowledged case", __LINE__);
    PASSES(CANONICAL, misconduct(DSDN_E_MISCONDUCT), acknowledged(cases->signer));
    FAILS(EQUIVOCATION, CANONICAL, "FAILED: misconduct", misconduct(DSDN_E_EQUIVOCATION),
          acknowledged(cases->signer));
    FAILS(ROOT, NONE, "FAILED: false", misconduct(DSDN_E_ROOT), acknowledged(cases->id));

    FAILS(INCOMPLETE, CANONICAL, "INCOMPLETE", found.reexecuted.code = DSDN_E_INCOMPLETE);
    FAILS(INCOMPLETE, CANONICAL, "before --to", found.reexecuted.code = DSDN_E_INCOMPLETE, ends_before_to());
    FAILS(PROOF, CANONICAL, "FAILED: false", found.reexecuted.code = DSDN_E_PROOF, ends_before_to());
    FAILS(CHAIN, NONE, "FAILED: false", found.reexecuted.code = DSDN_E_PROOF, fault(DSDN_E_CHAIN));
}

static void rules_change(void)
{
    (void)dsdn_fail(&found.unacknowledged, DSDN_E_INCOMPLETE, "new rules");
}

/* `cosign` signs with the status MISCONDUCT, so that must not hide them. */
static void new_rules_come_after_faults_and_before_a_wrong_root(void **state)
{
    (void)state;
    FAILS(INCOMPLETE, CANONICAL, "RULES CHANGED: new rules; apart from that, valid.", rules_change());
    assert_true(verdict.is_only_changed && !verdict.log.code);
    FAILS(INCOMPLETE, CANONICAL, "apart from that, valid.", rules_change(), misconduct(DSDN_E_MISCONDUCT));
    FAILS(INCOMPLETE, CANONICAL, "RULES CHANGED", rules_change(), found.unkept.code = DSDN_E_AGAIN);
    assert_false(verdict.is_only_unkept);
    FAILS(INCOMPLETE, CANONICAL, "before --to; also, new rules.", rules_change(), ends_before_to());
    assert_false(verdict.is_only_changed);
    FAILS(EQUIVOCATION, CANONICAL, "apart from that, RULES CHANGED", rules_change(),
          misconduct(DSDN_E_EQUIVOCATION));
    assert_false(verdict.is_only_changed);
    FAILS(CHAIN, NONE, "FAILED: false", rules_change(), fault(DSDN_E_CHAIN));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_assurance_is_what_was_shown),
        cmocka_unit_test(only_the_user_names_the_network),
        cmocka_unit_test(the_source_cannot_lower_the_bar),
        cmocka_unit_test(batches_beyond_the_proofs_are_only_authorised),
        cmocka_unit_test(a_gap_leaves_no_assurance),
        cmocka_unit_test(a_checkpoint_must_be_confirmed),
        cmocka_unit_test(each_missing_piece_of_evidence_lowers_the_assurance),
        cmocka_unit_test(every_pin_must_agree),
        cmocka_unit_test(a_contradiction_makes_the_log_false),
        cmocka_unit_test(less_than_was_asked_is_incomplete),
        cmocka_unit_test(an_open_claim_is_never_passed_over),
        cmocka_unit_test(the_gravest_finding_gives_the_status),
        cmocka_unit_test(new_rules_come_after_faults_and_before_a_wrong_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
