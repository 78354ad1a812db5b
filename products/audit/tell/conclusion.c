#include "products/audit/tell/conclusion.h"

#include "products/audit/tell/members.h"
#include "products/audit/tell/recheck.h"
#include "products/audit/check/run.h"
#include "products/audit/decide/modules.h"
#include "log/text/plural.h"
#include "log/typed.h"

#include <inttypes.h>
#include <stdarg.h>

/* A sentence that is too long is cut. */
static __attribute__((format(printf, 2, 3))) void add(char out[VERDICT_MAX], const char *format, ...)
{
    const size_t len = strlen(out);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(out + len, VERDICT_MAX - len, format, args);
    va_end(args);
}

static void add_unproven(const struct run *run, char out[VERDICT_MAX])
{
    const struct da_facts *da = run->input.da;
    if (da && da->unproven.cnt && !da->unproven.is_read)
        add(out, "; left out for lack of proofs: %s",
            COUNTED(da->unproven.cnt, "later batch", "later batches"));
}

const char *conclusion_not_proven(const struct run *run)
{
    static const char *const missing[] = {
        [ASSURANCE_NONE] =
            "that all batches are intact and signed by authorised keys, or that the log is complete",
        [ASSURANCE_CONSISTENT] =
            "that the batches are signed by authorised keys, or that the log is complete",
        [ASSURANCE_AUTHORISED] =
            "that the batches are on Celestia, or that no batch or transaction there was left out",
        [ASSURANCE_INCLUDED] =
            "that the state before the first batch is correct, or that nothing was left out",
        [ASSURANCE_CANONICAL] = NULL,
    };
    if (run->verdict.assurance == ASSURANCE_AUTHORISED && run->input.catalogue->certified)
        return "that the certifiers kept to the agreed order, or that the log is complete";
    return missing[run->verdict.assurance];
}

uint64_t conclusion_time(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (!run->started || !audited_batches(&run->done)) return 0;
    if (run_proved(run) && da->time_ms && run->done.next == da->next) return da->time_ms;
    return dsdn_head(dsdn_engine_state(run->session.engine))->time_ms;
}

/* The ticket comes from the party that is audited, so the sentence that is handed on says how far its header
 * was checked. */
static void add_ticket_header(const struct run *run, char out[VERDICT_MAX])
{
    const struct da_facts *da = run->input.da;
    char hex[65];
    if (!da || !trust_rests_on_ticket(&da->trust, da->complete)) return;
    const struct dsdn_origin *header = da->trust.anchor.kind == ANCHOR_TICKET
                                           ? &da->trust.anchor.header
                                           : &da->trust.vouches[VOUCHER_TICKET].header;
    dsdn_hex_encode(header->hash, 32, hex);
    add(out, "; it rests on the ticket's Celestia header %llu:%s, which %s",
        (unsigned long long)header->height, hex,
        trust_witnessed(&da->trust) >= header->height ? "a witness confirmed"
                                                      : "was not checked independently (--witness URL)");
}

const char *conclusion_warning(const struct run *run, uint32_t number)
{
    const struct input *in = &run->input;
    const uint32_t of_proofs = in->da ? in->da->warning_cnt : 0;
    if (number < of_proofs) return in->da->warnings[number];
    return number - of_proofs < in->warnings.cnt ? in->warnings.list[number - of_proofs] : NULL;
}

/* A warning states its fact before the first comma or semicolon. */
static void add_warnings(const struct run *run, char out[VERDICT_MAX])
{
    enum { NAMED_MAX = 3 };
    const char *warning;
    for (uint32_t i = 0; i < NAMED_MAX && (warning = conclusion_warning(run, i)); i++)
        add(out, "; warning: %.*s", (int)strcspn(warning, ",;"), warning);
    if (conclusion_warning(run, NAMED_MAX)) add(out, "; there are further warnings");
}

static void add_assurance(const struct run *run, char out[VERDICT_MAX])
{
    static const char *const means[] = {
        [ASSURANCE_NONE] = "replayed: the chain of %s is unbroken; signatures were not checked (--verify)",
        [ASSURANCE_CONSISTENT] =
            "consistent: the hashes and the chain of %s are correct; signatures were not checked (--verify)",
        [ASSURANCE_AUTHORISED] = "valid: %s are intact and signed by authorised keys",
        [ASSURANCE_INCLUDED] =
            "valid: %s are intact, signed by authorised keys and included in Celestia blocks",
        [ASSURANCE_CANONICAL] = "valid: %s are the network's canonical log, complete and in order",
    };
    char span[80];
    const uint64_t first = run->done.first, last = run->done.next ? run->done.next - 1 : 0;
    if (first == last)
        (void)snprintf(span, sizeof span, "the contents of batch %" PRIu64, first);
    else
        (void)snprintf(span, sizeof span, "batches %" PRIu64 " to %" PRIu64, first, last);
    add(out, means[run->verdict.assurance], span);
}

static void add_confirmations(const struct run *run, char out[VERDICT_MAX])
{
    const uint64_t from = run_base(run).next;
    if (run->results)
        add(out, "; re-execution reproduced %s",
            COUNTED(run->options->optional->results_good(run->results), "workload result",
                    "workload results"));
    if (run->preconfirmed.cnt)
        add(out, "; %zu of %s kept", preconfirmed_count(&run->preconfirmed, PRECONFIRMED_KEPT),
            COUNTED(run->preconfirmed.cnt, "preconfirmation", "preconfirmations"));
    if (run->cosigners_checked)
        add(out, "; %u of %s confirmed the state after batch %" PRIu64, run->cosigners->agree,
            COUNTED(run->cosigners->key_cnt, "cosigner", "cosigners"), run->cosigners->sequence);
    if (run->voucher_cnt)
        add(out, "; %u of %s confirmed the state after batch %" PRIu64, run->agree_cnt,
            COUNTED(run->voucher_cnt, "validator", "validators"), from - 1);
    else if (from && !run->cosigners_checked)
        add(out, "; the state after batch %" PRIu64 " is trusted, not verified", from - 1);
    if (run->plan.pins & PIN_SET(PIN_CHECKPOINT))
        add(out, "; the checkpoint of --from is the log's own state");
    if (run->plan.pins & PIN_SET(PIN_ROOT)) add(out, "; the state root is as expected");
}

bool conclusion_awaits_finality(const struct run *run)
{
    return run_proved(run) && !run->input.da->closed_end && run->done.next > run->input.da->settled;
}

static void add_period_end(const struct run *run, char out[VERDICT_MAX])
{
    const struct da_facts *da = run->input.da;
    if (!run->options->to || !run_proved(run)) return;
    add(out, "; checked up to Celestia height %" PRIu64 ", at which batch %" PRIu64 " is %s", da->complete,
        run->done.next - 1, conclusion_awaits_finality(run) ? "not final yet" : "final");
}

/* What a run without a failure has shown. */
static void describe_success(const struct run *run, char out[VERDICT_MAX])
{
    *out = 0;
    add_assurance(run, out);
    subject_add_clause(&run->subject, out, VERDICT_MAX);
    add_confirmations(run, out);
    add_period_end(run, out);
    modules_clause(run->session.engine, out, VERDICT_MAX);
    changes_clause(&run->changes, out, VERDICT_MAX);
    if (*run->ledger.broken)
        add(out,
            "; the last state breaks the invariant \"%s\", which may not show further breaches until it holds again",
            run->ledger.broken);
    add_unproven(run, out);
    add_ticket_header(run, out);
    if (run->hooks.caveat) add(out, "; %s", run->hooks.caveat);
    add_warnings(run, out);
    if (conclusion_time(run))
        add(out, "; as of %s", verdict_date(conclusion_time(run), (char[VERDICT_DATE_CAP]){0}));
}

/* The sentence must not begin with "valid" then. */
static void describe_unkept(const struct run *run, char out[VERDICT_MAX])
{
    static const char *const titles[] = {[PRECONFIRMED_BROKEN] = "BROKEN",
                                         [PRECONFIRMED_LAPSED] = "LAPSED",
                                         [PRECONFIRMED_NOT_CHECKED] = "INCOMPLETE",
                                         [PRECONFIRMED_REJECTED] = "REJECTED",
                                         [PRECONFIRMED_PENDING] = "PENDING"};
    char about_log[VERDICT_MAX];
    memcpy(about_log, out, strlen(out) + 1);
    *out = 0;
    add(out, "%s: %s; apart from that, %s", titles[preconfirmed_worst(&run->preconfirmed)->fate],
        run->verdict.status.message, about_log);
}

const char *conclusion_sentence(const struct run *run, char out[VERDICT_MAX])
{
    char good[VERDICT_MAX];
    describe_success(run, good);
    if (run->input.untouched)
        verdict_write(out, DSDN_E_IO, &run->verdict.log, good);
    else
        verdict_sentence(out, &run->verdict.log, good, &run->changes.status, &run->conduct, &run->known);
    if (run->verdict.log.code) changes_clause(&run->changes, out, VERDICT_MAX);
    if (run->verdict.log.code) subject_add_clause(&run->subject, out, VERDICT_MAX);
    if (run->verdict.is_only_unkept) describe_unkept(run, out);
    return out;
}

/* ---- for the outputs ---- */

bool conclusion_is_qualified(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    const bool has_own_anchor =
        !pins_name_network(&run->verdict.pins) || (da && trust_rests_on_ticket(&da->trust, da->complete));
    return has_own_anchor || run->conduct.cnt || conclusion_warning(run, 0);
}

void conclusion_members(const struct run *run, struct dsdn_text *t)
{
    const char *warning;
    subject_members(&run->subject, t);
    dsdn_text_member_string(t, "assurance", assurance_name(run->verdict.assurance));
    member_text(t, "not_proven", conclusion_not_proven(run));
    dsdn_text_key(t, "warnings");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; (warning = conclusion_warning(run, i)); i++) dsdn_text_string(t, warning);
    dsdn_text_close(t, ']');
}

static void put_note(struct dsdn_text *t, const char *separator, const char *label, const char *text)
{
    if (!text) return;
    dsdn_text_format(t, "%s%s: %s", separator, label, text);
    if (t->failed) return;
    const size_t begin = t->len - strlen(text);
    t->len = begin + dsdn_shown(t->bytes + begin, t->len - begin);
    t->bytes[t->len] = 0;
}

void conclusion_notes(const struct run *run, const char *separator, struct dsdn_text *t)
{
    char sentence[VERDICT_MAX], command[RECHECK_MAX];
    const char *warning;
    put_note(t, "", "verdict", conclusion_sentence(run, sentence));
    put_note(t, separator, "not proven", conclusion_not_proven(run));
    for (uint32_t i = 0; (warning = conclusion_warning(run, i)); i++)
        put_note(t, separator, "warning", warning);
    put_note(t, separator, "check again", recheck_command(run, command));
}
