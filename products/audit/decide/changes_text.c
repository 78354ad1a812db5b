/* changes_text.c: a ledger's changes of rules and approvers in words, and as JSON. */
#include "products/audit/decide/changes.h"

#include "products/audit/decide/words.h"
#include "log/text/plural.h"
#include "log/typed.h"

#include <stdarg.h>

enum { TOLD_MAX = 3, NAMED_MAX = 3, LISTED_MAX = 1000 };

static __attribute__((format(printf, 3, 4))) void append(char *out, size_t cap, const char *format, ...)
{
    const size_t len = strlen(out);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(out + len, cap - len, format, args);
    va_end(args);
    out[len + dsdn_shown(out + len, strlen(out + len))] = 0; /* it may have been cut in a character */
}
#define ADD(...) append(out, CHANGE_WORDS_CAP, __VA_ARGS__)

static bool has_backed(const struct rule_change *is, uint32_t position)
{
    return is->decision.backers >> position & 1;
}

static uint32_t backer_cnt(const struct rule_change *is)
{
    return (uint32_t)__builtin_popcountll(is->decision.backers);
}

/* The newest ones; returns the position of the first. */
static size_t first_of_newest(const struct changes *c, size_t most)
{
    return c->cnt > most ? c->cnt - most : 0;
}

/* ---- parts of a sentence ---- */

static void add_date(const struct change *change, char out[CHANGE_WORDS_CAP])
{
    if (change_time(change))
        ADD(" on %s", verdict_date(change_time(change), (char[VERDICT_DATE_CAP]){0}));
    else if (!change->is.is_in_force)
        ADD(" after the last batch");
    else
        ADD(" in a batch that this run did not replay");
}

static void add_consent(const struct rule_change *is, bool names_keys, char out[CHANGE_WORDS_CAP])
{
    uint32_t named = 0;
    if (!is->deciders.cnt) {
        ADD(", on the sequencer's word alone");
        return;
    }
    ADD(", approved by %u of %s", backer_cnt(is), COUNTED(is->deciders.cnt, "approver", "approvers"));
    for (uint32_t i = 0; names_keys && i < is->deciders.cnt && named < NAMED_MAX; i++)
        if (has_backed(is, i)) ADD("%s%.8s", named++ ? ", " : " (", HEX(is->deciders.keys[i]));
    if (named) ADD("%s)", named < backer_cnt(is) ? " and others" : "");
}

static void add_tables(const struct change *change, char out[CHANGE_WORDS_CAP])
{
    const struct ledger_note *tables = change->migration + 1;
    const size_t named = change->table_cnt < NAMED_MAX ? change->table_cnt : NAMED_MAX;
    if (!named) ADD("no rows");
    for (size_t i = 0; i < named; i++)
        ADD("%s%s of %.64s",
            !i                          ? ""
            : i + 1 < change->table_cnt ? ", "
                                        : " and ",
            COUNTED(tables[i].count, "row", "rows"), tables[i].name);
    if (named < change->table_cnt)
        ADD(" and rows of %s", COUNTED(change->table_cnt - named, "more table", "more tables"));
}

/* Follows "the migration". */
static void add_migration(const struct change *change, char out[CHANGE_WORDS_CAP])
{
    const struct ledger_note *m = change->migration;
    if (!m) {
        ADD(change->is.is_in_force ? " was not replayed by this run" : " runs with the next batch");
        return;
    }
    if (m->count) ADD(" moved %s in %s, and", m->name, COUNTED(m->count, "movement", "movements"));
    if (!m->count && *m->name && change->table_cnt) ADD(" moved no balance, and");
    ADD(" changed ");
    add_tables(change, out);
}

static void add_appointed(const struct dsdn_approvers *a, char out[CHANGE_WORDS_CAP])
{
    ADD("new rules then needed %u of %s", a->threshold, COUNTED(a->cnt, "approval", "approvals"));
    if (a->notice_s && a->notice_s % 86400 == 0)
        ADD(" and a notice of %s", COUNTED(a->notice_s / 86400, "day", "days"));
    else
        ADD(" and a notice of %s", COUNTED(a->notice_s, "second", "seconds"));
}

const char *change_words(const struct change *change, char out[CHANGE_WORDS_CAP])
{
    const struct rule_change *is = &change->is;
    *out = 0;
    if (is->kind == CHANGE_OF_MODULE)
        ADD("the rules changed to %u (%.16s)", is->number,
            dsdn_zero32(is->hash) ? "not recorded" : HEX(is->hash));
    else
        ADD(is->deciders.cnt ? "the approvers changed" : "approvers were adopted");
    add_date(change, out);
    add_consent(is, true, out);
    ADD(is->kind == CHANGE_OF_MODULE ? ": the migration" : ": ");
    if (is->kind == CHANGE_OF_MODULE)
        add_migration(change, out);
    else
        add_appointed(&is->appointed, out);
    return out;
}

/* ---- the verdict and the summary ---- */

void changes_clause(const struct changes *c, char *verdict, size_t cap)
{
    for (size_t i = c->cnt; i-- > first_of_newest(c, TOLD_MAX);)
        append(verdict, cap, "; %s", change_words(&c->list[i], (char[CHANGE_WORDS_CAP]){0}));
    if (c->cnt > TOLD_MAX) append(verdict, cap, "; there are %zu changes in all", c->cnt);
}

static void say_change(const struct change *change, struct dsdn_text *t)
{
    const struct rule_change *is = &change->is;
    char out[CHANGE_WORDS_CAP] = "";
    ADD(is->kind == CHANGE_OF_MODULE ? "The ledger's rules changed"
        : is->deciders.cnt           ? "The approvers, who must agree to new rules, changed"
                                     : "Approvers, who must agree to new rules, were named");
    add_date(change, out);
    if (is->deciders.cnt)
        add_consent(is, false, out);
    else
        ADD(", by the operator's decision alone");
    if (is->kind == CHANGE_OF_MODULE) {
        ADD(". The migration to those rules");
        add_migration(change, out);
    }
    dsdn_text_format(t, "%s%s.", t->len ? " " : "", out);
}

void changes_paragraph(const struct changes *c, struct dsdn_text *t)
{
    const size_t first = first_of_newest(c, TOLD_MAX), open = changes_open_cnt(c);
    for (size_t i = first; i < c->cnt; i++) say_change(&c->list[i], t);
    if (first)
        dsdn_text_format(t, " Before these, the ledger had %s.",
                         COUNTED(first, "more change", "more changes"));
    if (!c->cnt || !c->is_judged) return;
    if (!open)
        dsdn_text_format(t, " The auditor has accepted %s.", plural(c->cnt, "this change", "these changes"));
    else if (open == c->cnt)
        dsdn_text_format(t, " The auditor has not accepted %s.",
                         plural(c->cnt, "this change", "these changes"));
    else
        dsdn_text_format(t, " The auditor has not accepted %zu of these changes.", open);
    if (open)
        dsdn_text_format(
            t, " Until that happens, do not rely on the balances: new rules can change any of them.");
}

/* ---- the report ---- */

static void line_keys(struct dsdn_text *t, const char *label, const struct dsdn_approvers *a, uint64_t mask)
{
    for (uint32_t i = 0; i < a->cnt; i++)
        if (mask >> i & 1) dsdn_text_format(t, "%-15s %s %s\n", "", label, HEX(a->keys[i]));
}

static void lines_of(const struct changes *c, const struct change *change, const char *label,
                     struct dsdn_text *t)
{
    const struct rule_change *is = &change->is;
    const struct ledger_note *m = change->migration;
    dsdn_text_format(t, "%-13s %s\n", label, change_words(change, (char[CHANGE_WORDS_CAP]){0}));
    if (m && m->count) dsdn_text_format(t, "%-15s largest movement: %s\n", "", m->text);
    for (size_t i = NAMED_MAX; m && i < change->table_cnt; i++)
        dsdn_text_format(t, "%-15s also changed: %s of %s\n", "", COUNTED(m[1 + i].count, "row", "rows"),
                         m[1 + i].name);
    line_keys(t, "approved by:", &is->deciders, is->decision.backers);
    line_keys(t, "new approver:", &is->appointed, UINT64_MAX);
    if (c->is_judged && !is->is_acknowledged)
        dsdn_text_format(t, "%-15s NOT ACKNOWLEDGED; its line for --rules FILE is %s\n", "", HEX(is->hash));
    else if (c->is_judged && !dsdn_zero32(is->hash))
        dsdn_text_format(t, "%-15s acknowledged\n", "");
}

void changes_lines(const struct changes *c, struct dsdn_text *t)
{
    const size_t first = first_of_newest(c, LISTED_MAX);
    if (first)
        dsdn_text_format(t, "%-13s %s not listed\n",
                         "changes:", COUNTED(first, "earlier one is", "earlier ones are"));
    for (size_t i = first; i < c->cnt; i++) lines_of(c, &c->list[i], i ? "" : "changes:", t);
}

static void put_keys(struct dsdn_text *t, const char *name, const struct dsdn_approvers *a, uint64_t mask)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < a->cnt; i++)
        if (mask >> i & 1) dsdn_text_hex(t, a->keys[i], 32);
    dsdn_text_close(t, ']');
}

static void put_migration(struct dsdn_text *t, const struct change *change)
{
    const struct ledger_note *m = change->migration;
    dsdn_text_key(t, "migration");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "movements", m->count);
    if (*m->name) dsdn_text_member_string(t, "moved", m->name);
    if (m->count) dsdn_text_member_string(t, "largest", m->text);
    dsdn_text_key(t, "tables");
    dsdn_text_open(t, '[');
    for (size_t i = 1; i <= change->table_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "name", m[i].name);
        dsdn_text_member_u64(t, "rows", m[i].count);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static void put_change(struct dsdn_text *t, const struct change *change)
{
    const struct rule_change *is = &change->is;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "kind", rule_change_kind_name(is->kind));
    dsdn_text_member_u64(t, "number", is->number);
    if (!dsdn_zero32(is->hash)) dsdn_text_member_hex(t, "hash", is->hash, 32);
    dsdn_text_key(t, "acknowledged");
    dsdn_text_bool(t, is->is_acknowledged);
    if (change_time(change)) {
        dsdn_text_member_u64(t, "seq", change->migration ? change->migration->first : is->decision.sequence);
        dsdn_text_member_u64(t, "time", change_time(change));
    }
    put_keys(t, "approved_by", &is->deciders, is->decision.backers);
    if (is->kind == CHANGE_OF_APPROVERS) {
        put_keys(t, "approvers", &is->appointed, UINT64_MAX);
        dsdn_text_member_u64(t, "threshold", is->appointed.threshold);
        dsdn_text_member_u64(t, "notice_seconds", is->appointed.notice_s);
    }
    if (change->migration) put_migration(t, change);
    dsdn_text_member_string(t, "message", change_words(change, (char[CHANGE_WORDS_CAP]){0}));
    dsdn_text_close(t, '}');
}

void changes_member(const struct changes *c, struct dsdn_text *t)
{
    if (!c->is_of_ledger) return;
    dsdn_text_key(t, "rule_changes");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "total", c->cnt);
    dsdn_text_member_u64(t, "unacknowledged", changes_open_cnt(c));
    dsdn_text_key(t, "changes");
    dsdn_text_open(t, '[');
    for (size_t i = first_of_newest(c, LISTED_MAX); i < c->cnt; i++) put_change(t, &c->list[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}
