#include "products/audit/decide/modules.h"

#include "products/audit/decide/words.h"
#include "views/ledger_rules.h"

#include <inttypes.h>
#include <stdio.h>

static bool has_modules(const struct dsdn_engine *engine)
{
    return engine && dsdn_engine_catalogue(engine)->loaded;
}

static bool is_vouched_for(const struct dsdn_catalogue *given)
{
    return given && given->rules && !dsdn_zero32(given->rules->stands_for);
}

void modules_review(const struct dsdn_engine *engine, struct dsdn_source *rest, struct verdict *verdict)
{
    struct ledger_rules found = {.given = catalogue_given()};
    const struct dsdn_error before = verdict->log;
    bool depends_on_rules = before.code == DSDN_E_ROOT || before.code == DSDN_E_INVARIANT;
    if (!has_modules(engine) || (before.code && !depends_on_rules)) return;
    if (!ledger_rules_check_past(engine, found.given, &found.unconfirmed) && found.given) {
        ledger_rules_of_state(&found, dsdn_engine_state(engine));
        if (found.unconfirmed.code && rest) ledger_rules_of_source(&found, rest, 0);
    }
    if (found.unconfirmed.code)
        verdict->log = found.unconfirmed;
    else if (depends_on_rules && is_vouched_for(found.given))
        dsdn_fail(&verdict->log, DSDN_E_CATALOGUE,
                  "--catalogue probably has other rules than it was said to have: %.300s", before.message);
    else
        return;
    const int status = verdict->status.code;
    if (status == before.code || status == DSDN_E_MISCONDUCT || status == DSDN_E_INVARIANT ||
        verdict->is_only_unkept || verdict->is_only_changed)
        verdict->status = verdict->log;
    verdict->is_only_unkept = verdict->is_only_changed = false;
    verdict->assurance = ASSURANCE_NONE;
    verdict->new_fault = false;
}

/* The first batch of some rules.  Those of the genesis have its time. */
struct start {
    uint64_t sequence, time_ms;
};

/* False: the run did not see them begin.  *cursor starts at 0, and serves rising numbers. */
static bool find_start(const struct dsdn_genesis *genesis, const struct ledger_checks *checks,
                       uint16_t number, uint64_t *cursor, struct start *start)
{
    *start = (struct start){.time_ms = genesis->event.genesis_time};
    if (DSDN_RULES_NUMBER(dsdn_genesis_version(&genesis->event)) == number) return true;
    for (; *cursor < checks->at.cnt && checks->notes[*cursor].rules <= number; ++*cursor) {
        const struct ledger_note *note = &checks->notes[*cursor];
        *start = (struct start){note->first, note->time_ms};
        if (note->kind == NOTE_RULES && note->rules == number) return true;
    }
    return false;
}

void modules_clause(const struct dsdn_engine *engine, char *verdict, size_t cap)
{
    struct dsdn_rules_record record;
    const struct dsdn_catalogue *given = catalogue_given();
    size_t len = strlen(verdict);
    if (!has_modules(engine)) return;
    const struct dsdn_state *s = dsdn_engine_state(engine);
    if (dsdn_rules_find(s, DSDN_RULES_NUMBER(dsdn_head(s)->version), &record))
        (void)snprintf(verdict + len, cap - len, "; rules %u, module %.16s%s", record.number,
                       HEX(record.identity),
                       is_vouched_for(given) ? ", on your word that --catalogue has the recorded rules" : "");
    else if (given)
        (void)snprintf(verdict + len, cap - len, "; with the module %.16s, which the log does not record",
                       HEX(catalogue_module(given)->hash));
}

void modules_lines(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                   const struct ledger_checks *checks, struct dsdn_text *t)
{
    struct start start;
    uint64_t cursor = 0;
    const char *label = "rules:";
    if (!has_modules(engine)) return;
    for (struct dsdn_rules_record r = {0}; dsdn_rules_next(dsdn_engine_state(engine), &r); label = "") {
        dsdn_text_format(t, "%-13s %u: %s %s", label, r.number, r.size ? "WebAssembly" : "native",
                         HEX(r.identity));
        if (find_start(genesis, checks, r.number, &cursor, &start))
            dsdn_text_format(t, ", since %s (batch %" PRIu64 ")",
                             verdict_date(start.time_ms, (char[VERDICT_DATE_CAP]){0}), start.sequence);
        dsdn_text_format(t, "\n");
    }
    if (catalogue_given())
        dsdn_text_format(t, "%-13s %s (SHA-256 of --catalogue)\n",
                         "module:", HEX(catalogue_module(catalogue_given())->hash));
}

void modules_members(const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                     const struct ledger_checks *checks, struct dsdn_text *t)
{
    struct start start;
    uint64_t cursor = 0;
    if (!has_modules(engine)) return;
    dsdn_text_key(t, "rules");
    dsdn_text_open(t, '[');
    for (struct dsdn_rules_record r = {0}; dsdn_rules_next(dsdn_engine_state(engine), &r);) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "number", r.number);
        dsdn_text_member_string(t, "kind", r.size ? "webassembly" : "native");
        dsdn_text_member_hex(t, "identity", r.identity, 32);
        if (find_start(genesis, checks, r.number, &cursor, &start)) {
            dsdn_text_member_u64(t, "first_seq", start.sequence);
            dsdn_text_member_u64(t, "time", start.time_ms);
        }
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    if (catalogue_given()) dsdn_text_member_hex(t, "module", catalogue_module(catalogue_given())->hash, 32);
}
