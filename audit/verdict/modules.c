#include "audit/verdict/modules.h"

#include "views/ledger_rules.h"

#include <stdio.h>

#define HEX(hash) hex((hash), (char[65]){0})

static const char *hex(const uint8_t hash[32], char out[65])
{
    dsdn_hex_encode(hash, 32, out);
    return out;
}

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
    if (!has_modules(engine) || !found.given || (before.code && !depends_on_rules)) return;
    ledger_rules_of_state(&found, dsdn_engine_state(engine));
    if (found.unconfirmed.code && rest) ledger_rules_of_source(&found, rest, 0);
    if (found.unconfirmed.code)
        verdict->log = found.unconfirmed;
    else if (depends_on_rules && is_vouched_for(found.given))
        dsdn_fail(&verdict->log, DSDN_E_CATALOGUE,
                  "--catalogue probably has other rules than it was said to have: %.300s", before.message);
    else
        return;
    if (verdict->status.code == before.code || verdict->status.code == DSDN_E_MISCONDUCT)
        verdict->status = verdict->log;
    verdict->assurance = ASSURANCE_NONE;
    verdict->new_fault = false;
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

void modules_lines(const struct dsdn_engine *engine, struct dsdn_text *t)
{
    const char *label = "rules:";
    if (!has_modules(engine)) return;
    for (struct dsdn_rules_record r = {0}; dsdn_rules_next(dsdn_engine_state(engine), &r); label = "")
        dsdn_text_format(t, "%-13s %u: %s %s\n", label, r.number, r.size ? "WebAssembly" : "native",
                         HEX(r.identity));
    if (catalogue_given())
        dsdn_text_format(t, "%-13s %s (SHA-256 of --catalogue)\n",
                         "module:", HEX(catalogue_module(catalogue_given())->hash));
}

void modules_members(const struct dsdn_engine *engine, struct dsdn_text *t)
{
    if (!has_modules(engine)) return;
    dsdn_text_key(t, "rules");
    dsdn_text_open(t, '[');
    for (struct dsdn_rules_record r = {0}; dsdn_rules_next(dsdn_engine_state(engine), &r);) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "number", r.number);
        dsdn_text_member_string(t, "kind", r.size ? "webassembly" : "native");
        dsdn_text_member_hex(t, "identity", r.identity, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    if (catalogue_given()) dsdn_text_member_hex(t, "module", catalogue_module(catalogue_given())->hash, 32);
}
