#include "audit/tell/summary.h"

#include "audit/tell/conclusion.h"
#include "audit/check/run.h"

enum { SUMMARY_MAX = 4096 };

static void say(struct dsdn_text *t, const char *sentence)
{
    if (sentence) dsdn_text_format(t, "%s%s", t->len ? " " : "", sentence);
}

static void say_subject(struct dsdn_text *t, const struct subject *subject)
{
    char period[PERIOD_CAP];
    if (!*subject->network) return;
    dsdn_text_format(t, "This is a check of the records of the network \"%s\"", subject->network);
    if (subject_period(subject, period)) dsdn_text_format(t, " %s", period);
    dsdn_text_format(t, ".");
}

static const char *failure(const struct run *run)
{
    switch (run->input.untouched ? 2 : dsdn_error_exit(run->verdict.log.code)) {
    case 3:
        return "The check failed: these records are false, or are not the ones that were expected. "
               "Do not rely on them.";
    case 4: return "The check failed, because this copy of the records is damaged. Ask for another copy.";
    case 6:
        return "The records are not confirmed: no fault was found, but a part of the check could not be done.";
    default: return "The check could not be finished, so it says nothing about the records.";
    }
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
    return "The records are the ones that the network published: none was changed, reordered or left out.";
}

/* It comes before the result for the log, because it decides the exit status. */
static const char *misconduct(const struct run *run)
{
    const int status = run->verdict.status.code;
    if (status == run->verdict.log.code || run->verdict.is_only_unkept)
        return !run->verdict.log.code && run->conduct.cnt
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
        [PRECONFIRMED_PENDING] = "A preconfirmation is not decided yet. Check again later.",
        [PRECONFIRMED_KEPT] = "Every preconfirmation that was given to this check has been kept."};
    return set->cnt ? means[preconfirmed_worst(set)->fate] : NULL;
}

static void say_limits(struct dsdn_text *t, const struct run *run)
{
    uint8_t root[32];
    if (conclusion_holds_from(run, root))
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

void summary_member(const struct run *run, struct dsdn_text *t)
{
    struct dsdn_text text;
    const bool is_valid = !run->verdict.log.code;
    dsdn_text_init(&text, SUMMARY_MAX, 0);
    say_subject(&text, &run->subject);
    say(&text, preconfirmations(&run->preconfirmed));
    say(&text, misconduct(run));
    say(&text, is_valid ? success(run) : failure(run));
    say_chain(&text, &run->subject);
    if (is_valid) say_limits(&text, run);
    if (text.failed)
        t->failed = text.failed;
    else
        dsdn_text_member_string(t, "summary", text.bytes);
    dsdn_text_free(&text);
}
