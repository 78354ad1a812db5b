/* summary.c: what every page opens with: a colour, a title, and a paragraph for a reader who knows neither
 * DSDN nor Celestia.  Pages show these as they are, and have no rules of their own.
 *
 * The exit status chooses a row of `outcomes`.  A good result can then lose its green, but nothing gives it
 * to another.  The paragraph may say less than the verdict's sentence, but never more. */
#include "products/audit/tell/conclusion.h"

#include "products/audit/check/run.h"

enum { SUMMARY_MAX = 8192 };

static const struct outcome {
    const char *colour, *title, *means;
} outcomes[] = {
    [0] = {"green", "Valid", NULL},
    [2] = {"amber", "Not checked", "The check could not be finished, so it says nothing about the records."},
    [3] =
        {"red", "Failed",
         "The check failed: these records are false, or are not the ones that were expected. Do not rely on them."},
    [4] = {"red", "Failed",
           "The check failed, because this copy of the records is damaged. Ask for another copy."},
    [6] = {"amber", "Incomplete",
           "The records are not confirmed: no fault was found, but a part of the check could not be done."},
    [7] = {"amber", "Valid, with misconduct", NULL},
};

/* A file of --genesis that cannot be read says nothing about the log. */
static int row_of(const struct run *run, int code)
{
    const int status = dsdn_error_exit(code);
    return run->input.untouched || status > 7 || !outcomes[status].title ? 2 : status;
}

static struct outcome outcome_of(const struct run *run)
{
    const int row = row_of(run, run->verdict.status.code);
    if (row == 2 && run->verdict.is_only_unkept) return (struct outcome){"amber", "Pending", NULL};
    if (row == 6 && run->verdict.is_only_changed) return (struct outcome){"amber", "Rules changed", NULL};
    if (row) return outcomes[row];
    if (run->verdict.assurance < ASSURANCE_AUTHORISED) return outcomes[2];
    if (run->conduct.cnt) return outcomes[7];
    return conclusion_warning(run, 0) ? (struct outcome){"amber", "Valid, with warnings", NULL} : outcomes[0];
}

static void say(struct dsdn_text *t, const char *sentence)
{
    if (sentence) dsdn_text_format(t, "%s%s", t->len ? " " : "", sentence);
}

/* The reader's own mistake is the likelier cause of some failures, so it is named before anybody is accused.
 */
static void say_failure(struct dsdn_text *t, const struct run *run)
{
    const struct dsdn_error *log = &run->verdict.log;
    const int row = row_of(run, log->code);
    enum pin pin = 0;
    while (pin < PINS && (run->verdict.pins.results[pin] != PIN_DIFFERS || pin == PIN_WITNESS)) pin++;
    if (row == 3 && pin < PINS) {
        say(t, "The check failed, because these records do not agree with");
        dsdn_text_format(t, " %s. Check what was given for it. If that is right, do not rely on them.",
                         pin_option(pin));
    } else if (row == 4 && log->code == DSDN_E_FORMAT && !log->offset) {
        say(t,
            "The check failed, because this file is not a log. Choose the file with the network's records.");
    } else {
        say(t, outcomes[row].means);
    }
    if (row == 2 || row == 6) dsdn_text_format(t, " The reason: %s.", log->message);
}

static const char *success(const struct run *run)
{
    if (run->verdict.assurance < ASSURANCE_AUTHORISED)
        return "The records are not confirmed, because their signatures were not checked.";
    if (run->verdict.assurance == ASSURANCE_AUTHORISED)
        return "The records are undamaged and carry the right signatures. The check does not show that they "
               "are complete, or that no other version of them exists.";
    if (run->verdict.assurance == ASSURANCE_INCLUDED)
        return "The records carry the right signatures, and the network has published them. The check does not "
               "show that they are complete.";
    if (run->changes.cnt)
        return "The records are the ones that the network published, complete and in their order.";
    return "The records are the ones that the network published: none was changed, reordered or left out.";
}

/* It comes before the result for the log, because it decides the exit status. */
static const char *misconduct(const struct run *run)
{
    const int status = run->verdict.status.code;
    if (status == run->verdict.log.code || run->verdict.is_only_unkept || run->verdict.is_only_changed)
        return !run->verdict.log.code && run->conduct.cnt && !conduct_worst(&run->conduct, &run->known)
                   ? "Rules were broken, but the auditor has acknowledged each case."
                   : NULL;
    if (status == DSDN_E_MISCONDUCT)
        return "One of those who confirm the records has signed a wrong result, which did not affect them.";
    if (status == DSDN_E_INVARIANT)
        return "The check failed, because the books break their own rules. Do not rely on the balances.";
    return "The check failed, because those who keep the records have signed something that the rules forbid.";
}

static const char *preconfirmations(const struct preconfirmed *set)
{
    static const char *const means[PRECONFIRMED_FATES] = {
        [PRECONFIRMED_BROKEN] = "A preconfirmation is broken: its signer has published something else.",
        [PRECONFIRMED_LAPSED] =
            "A preconfirmation has lapsed. Nobody is accused, and its transaction may run at another place.",
        [PRECONFIRMED_NOT_CHECKED] = "A preconfirmation could not be checked.",
        [PRECONFIRMED_REJECTED] =
            "The rules rejected a transaction, as its preconfirmation says. Nobody is accused.",
        [PRECONFIRMED_PENDING] = "A preconfirmation is not decided yet. Check again later.",
        [PRECONFIRMED_KEPT] = "Every preconfirmation that was given to this check has been kept."};
    return set->cnt ? means[preconfirmed_worst(set)->fate] : NULL;
}

static void say_limits(struct dsdn_text *t, const struct run *run)
{
    if (!pins_name_network(&run->verdict.pins))
        say(t, "Nobody said which network was expected, and anybody can make valid records under any name.");
    if (run->input.da && run->input.da->unproven.cnt && !run->input.da->unproven.is_read)
        say(t, "This copy also has later records, which were not checked because nothing proves them.");
    if (run_base(run).next)
        say(t, "Earlier records were not checked, so the opening balances are taken on trust.");
    if (conclusion_awaits_finality(run))
        say(t, "The newest records are not final yet, and can still be replaced.");
    if (conclusion_is_qualified(run) || *run->ledger.broken || run->hooks.caveat)
        say(t, "The result has reservations, which the full verdict names.");
}

static void say_chain(struct dsdn_text *t, const struct subject *subject)
{
    static const char *const means[] = {
        [CHAIN_MAIN] = "Celestia's main public blockchain",
        [CHAIN_TEST] = "a Celestia blockchain that is only meant for tests",
        [CHAIN_PRIVATE] = "a private Celestia blockchain, which those who run it can rewrite"};
    if (subject->chain_kind)
        dsdn_text_format(t, " The network publishes on \"%s\", %s.", subject->chain,
                         means[subject->chain_kind]);
}

void conclusion_paragraph(const struct run *run, struct dsdn_text *text)
{
    const bool is_valid = !run->verdict.log.code;
    if (*run->subject.network)
        dsdn_text_format(text, "This is a check of the records of the network %s.",
                         subject_words(&run->subject, (char[SUBJECT_CAP]){0}));
    say(text, preconfirmations(&run->preconfirmed));
    say(text, misconduct(run));
    changes_paragraph(&run->changes, text);
    if (is_valid)
        say(text, success(run));
    else
        say_failure(text, run);
    say_chain(text, &run->subject);
    if (is_valid) say_limits(text, run);
}

void conclusion_summary(const struct run *run, struct dsdn_text *t)
{
    struct dsdn_text text;
    dsdn_text_init(&text, SUMMARY_MAX, 0);
    conclusion_paragraph(run, &text);
    dsdn_text_member_u64(t, "status", (uint64_t)dsdn_error_exit(run->verdict.status.code));
    dsdn_text_member_string(t, "colour", outcome_of(run).colour);
    dsdn_text_member_string(t, "title", outcome_of(run).title);
    dsdn_text_member_string(t, "summary", text.failed ? "" : text.bytes);
    if (text.failed) t->failed = text.failed;
    dsdn_text_free(&text);
}
