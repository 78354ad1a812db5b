/* Each condition of verdict_decide on its own.  A line changes a few facts of a flawless audit, which has
 * read the batches 0 to 9 from Celestia, and names the status, the assurance and a part of the sentence. */
#include "audit/decide/verdict.h"
#include "audit/decide/words.h"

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
                           .known = &known};
    da = (struct da_facts){.da_start = 1, .start = 1, .complete = HEIGHT, .root = {1}};
    da.trust = (struct trust){.anchor.kind = ANCHOR_BASE, .network = NAMED_BY_USER, .exact_from = 1};
    pins = (struct pins){0};
    da.next = da.included = da.equal_end = NEXT;
    source = (struct proven){.kind = PROVEN_NETWORK, .da = &da, .base.kind = BASE_GENESIS};
    audited = (struct audited){.next = NEXT};
    conduct = (struct conduct){.list = cases};
    known = (struct known){0};
    found = (struct found){.audited = &audited, .conduct = &conduct, .root = root, .pins = &pins};
}

/* The sentence ends with a full stop here, so that `part` can name its end. */
static void expect(int code, enum assurance assurance, const char *part, int line)
{
    char sentence[VERDICT_MAX + 1] = "";
    if (asked.expected_root) asked.pins |= PIN_SET(PIN_ROOT);
    if (asked.validators) asked.pins |= PIN_SET(PIN_VALIDATORS);
    verdict_decide(&asked, &source, &found, &verdict);
    verdict_sentence(sentence, &verdict.log, "valid", &conduct, &known);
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
    source = (struct proven){.kind = PROVEN_ARCHIVE, .base = source.base};
}

static void proofs_end_before(uint64_t next)
{
    da.next = da.included = da.equal_end = next;
    memcpy(da.gap, "pruned", sizeof "pruned");
}

static void of_a_daemon(void)
{
    source.kind = PROVEN_DIRECTORY;
    source.kept_proofs = true;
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
    PASSES(CANONICAL, asked.required = ASSURANCE_CANONICAL);
    PASSES(INCLUDED, da.start = 2, source.first = 4);
    PASSES(INCLUDED, da.start = 2, asked.required = (enum assurance)assurance_find("included"));
    assert_int_equal(assurance_find("none"), -1);
    FAILS(INCOMPLETE, INCLUDED, "starts from a trusted state", da.start = 2);
    FAILS(INCOMPLETE, INCLUDED, "required canonical", da.start = 2, source.first = 4,
          source.kind = PROVEN_ARCHIVE);
    FAILS(INCOMPLETE, AUTHORISED, "not on Celestia", da.included--);
    FAILS(INCOMPLETE, AUTHORISED, "--state has batches", da.included--, source.saved = true);
    FAILS(INCOMPLETE, AUTHORISED, "not on Celestia", da.included--, source.saved = true,
          source.kind = PROVEN_ARCHIVE);
    FAILS(INCOMPLETE, AUTHORISED, "from the node itself", da.trust.anchor.kind = ANCHOR_SOURCE,
          source.saved = true);
    FAILS(INCOMPLETE, AUTHORISED, "--genesis", da.trust.network = NAMED_BY_NOBODY,
          source.kind = PROVEN_ARCHIVE);
    FAILS(INCOMPLETE, AUTHORISED, "--trusted-header", da.trust.anchor.kind = ANCHOR_SOURCE,
          source.kind = PROVEN_ARCHIVE);
    FAILS(INCOMPLETE, AUTHORISED, "no header is trusted", da.trust.anchor.kind = ANCHOR_SOURCE,
          source.kind = PROVEN_DIRECTORY);
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.complete = DSDN_HEIGHT_NONE);
    FAILS(INCOMPLETE, AUTHORISED, "required canonical;", proofs_end_before(NEXT), da.equal_end = 0);
    FAILS(INCOMPLETE, NONE, "required canonical.", proofs_end_before(NEXT), asked.checks = 0);

    PASSES(AUTHORISED, without_proofs());
    PASSES(CANONICAL, without_proofs(), source.derived = true);
    PASSES(NONE, without_proofs(), asked.checks = 0, asked.verify = false);
    FAILS(INCOMPLETE, CONSISTENT, "required authorised.", without_proofs(), asked.checks = DSDN_CHECK_BODY);
    FAILS(INCOMPLETE, AUTHORISED, "required included.", without_proofs(),
          asked.required = ASSURANCE_INCLUDED);
}

static void the_proofs_of_a_daemon_need_not_cover_its_log(void **state)
{
#define IS_UNPROVEN(part, ...)                                                                               \
    FAILS(INCOMPLETE, AUTHORISED, part, of_a_daemon(), asked.required = ASSURANCE_CANONICAL,                 \
          proofs_end_before(7), __VA_ARGS__)
    (void)state;
    PASSES(CANONICAL, of_a_daemon(), proofs_end_before(NEXT));
    PASSES(AUTHORISED, of_a_daemon(), proofs_end_before(NEXT - 1));
    PASSES(AUTHORISED, of_a_daemon(), source.da = NULL);
    IS_UNPROVEN("from 7 on are not proven: pruned", da.included = NEXT);
    IS_UNPROVEN("from 5 on", da.included = 5);
    IS_UNPROVEN("from 0 on", da.trust.anchor.kind = ANCHOR_SOURCE);
    IS_UNPROVEN("from 0 on", source.first = 7);
    IS_UNPROVEN("not on Celestia", da.gap[0] = 0);
}

static void a_gap_leaves_no_assurance(void **state)
{
    (void)state;
    FAILS(INCOMPLETE, NONE, "9 to 9 are unverified: pruned", proofs_end_before(NEXT - 1));
    FAILS(INCOMPLETE, NONE, "5 to 9 are unverified", proofs_end_before(3), audited.first = 5);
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
    PASSES(AUTHORISED, from_a_checkpoint(), without_proofs(), asked.expected_root = root);
    PASSES(AUTHORISED, from_a_checkpoint(), without_proofs(), cosigners_say(DSDN_OK));
    PASSES(INCLUDED, from_a_checkpoint(), da.next++, asked.expected_root = root);
    PASSES(AUTHORISED, from_a_checkpoint(), without_proofs(), source.base.kind = BASE_TRUSTED_STATE);
    FAILS(INCOMPLETE, NONE, "root (--expect-root)", from_a_checkpoint(), without_proofs());
    FAILS(INCOMPLETE, NONE, "root (--expect-root)", from_a_checkpoint(), proofs_end_before(NEXT));
    FAILS(INCOMPLETE, NONE, "root (--expect-root)", from_a_checkpoint(), da.closed_end = NEXT,
          da.root[0] = 0);
    FAILS(INCOMPLETE, NONE, "root (--expect-root)", from_a_checkpoint(), da.next++);
    FAILS(UNVERIFIED, NONE, "INCOMPLETE", from_a_checkpoint(), cosigners_say(DSDN_E_UNVERIFIED));
    FAILS(IO, NONE, "NOT CHECKED", from_a_checkpoint(), asked.pins = PIN_SET(PIN_COSIGNERS),
          found.failure.code = DSDN_E_IO);
    FAILS(INCOMPLETE, NONE, "before --to", from_a_checkpoint(), da.next = asked.end = 12,
          asked.expected_root = other);
    FAILS(INCOMPLETE, INCLUDED, "before --to", from_a_checkpoint(), da.next = asked.end = 12,
          asked.expected_root = root);
}

static void each_missing_piece_of_evidence_lowers_the_assurance(void **state)
{
    (void)state;
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.trust = (struct trust){0});
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.trust.anchor.kind = ANCHOR_NONE);
    FAILS(INCOMPLETE, AUTHORISED, "required canonical", da.trust.network = NAMED_BY_NOBODY);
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
        expect(DSDN_E_INCOMPLETE, PIN_SET(pin) & PINS_OF_CHAIN ? ASSURANCE_AUTHORISED : ASSURANCE_CANONICAL,
               pin_option(pin), __LINE__);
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
    FAILS(CHAIN, NONE, "FAILED: false", da.differs.code = DSDN_E_CHAIN, da.equal_end--);
    PASSES(CANONICAL, da.differs.code = DSDN_E_CHAIN);
    FAILS(ROOT, NONE, "while following Celestia (batch 9).", da.root[0] = 0, da.equal_end = 0);
    PASSES(CANONICAL, da.root[0] = 0, da.next++);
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
    PASSES(CANONICAL, asked.end = NEXT, da.to_height = HEIGHT);
    FAILS(INCOMPLETE, NONE, "nothing was checked", audited.first = NEXT, da.root[0] = 0);
    FAILS(INCOMPLETE, CANONICAL, "before --to", asked.end = NEXT + 1, asked.expected_root = other);
    FAILS(INCOMPLETE, CANONICAL, "below --to height:51", da.to_height = HEIGHT + 1);
    FAILS(INCOMPLETE, CANONICAL, "INCOMPLETE", found.uncovered.code = DSDN_E_INCOMPLETE,
          found.ends_early = true, asked.expected_root = other);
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
    FAILS(INCOMPLETE, CANONICAL, "before --to.", misconduct(DSDN_E_MISCONDUCT), asked.end = 12);
    FAILS(EQUIVOCATION, CANONICAL, "apart from that, valid", misconduct(DSDN_E_MISCONDUCT),
          misconduct(DSDN_E_EQUIVOCATION));
    FAILS(EQUIVOCATION, CANONICAL, "before --to", misconduct(DSDN_E_EQUIVOCATION), asked.end = 12);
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
    FAILS(INCOMPLETE, CANONICAL, "before --to", found.reexecuted.code = DSDN_E_INCOMPLETE, asked.end = 12);
    FAILS(PROOF, CANONICAL, "FAILED: false", found.reexecuted.code = DSDN_E_PROOF, asked.end = 12);
    FAILS(CHAIN, NONE, "FAILED: false", found.reexecuted.code = DSDN_E_PROOF, fault(DSDN_E_CHAIN));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_assurance_is_what_was_shown),
        cmocka_unit_test(the_proofs_of_a_daemon_need_not_cover_its_log),
        cmocka_unit_test(a_gap_leaves_no_assurance),
        cmocka_unit_test(a_checkpoint_must_be_confirmed),
        cmocka_unit_test(each_missing_piece_of_evidence_lowers_the_assurance),
        cmocka_unit_test(every_pin_must_agree),
        cmocka_unit_test(a_contradiction_makes_the_log_false),
        cmocka_unit_test(less_than_was_asked_is_incomplete),
        cmocka_unit_test(an_open_claim_is_never_passed_over),
        cmocka_unit_test(the_gravest_finding_gives_the_status),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
