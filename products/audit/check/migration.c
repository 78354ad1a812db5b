#include "products/audit/check/migration.h"

#include "log/typed.h"
#include "statemachine/engine/migrated.h"
#include "views/movements.h"

enum { HOLDER_WORDS_MAX = 1024 };

/* A reader that knows later rules also follows the balances that only those declare. */
static bool is_declared(const struct dsdn_bookkeeping *books, const struct dsdn_holder *holder)
{
    for (const struct dsdn_balance *b = books->balances; b->table; b++)
        if (strcmp(b->kind.name, holder->kind->name) == 0) return true;
    return !holder->kind->pot;
}

static int describe(const struct dsdn_engine *engine, const struct dsdn_movement *m, char out[NOTE_TEXT_CAP],
                    struct dsdn_error *error)
{
    const struct denomination denomination = denomination_of(engine);
    struct dsdn_text t;
    dsdn_text_init(&t, 3 * HOLDER_WORDS_MAX, 0);
    dsdn_text_format(&t, "%s %s from ",
                     movement_sum(denomination.decimals, m->amount, (char[MOVEMENT_SUM_LEN]){0}),
                     denomination.unit);
    holder_words(&t, dsdn_engine_rules(engine), &m->from);
    dsdn_text_format(&t, " to ");
    holder_words(&t, dsdn_engine_rules(engine), &m->to);
    const int rc = dsdn_text_status(&t, error);
    if (!rc) (void)snprintf(out, NOTE_TEXT_CAP, "%s", t.bytes);
    out[dsdn_shown(out, strlen(out))] = 0;
    dsdn_text_free(&t);
    return rc;
}

static int sum_movements(const struct dsdn_engine *engine, struct ledger_note *note, struct dsdn_error *error)
{
    const struct dsdn_bookkeeping *books = dsdn_engine_rules(engine)->bookkeeping;
    const struct dsdn_movement *all, *largest = NULL;
    dsdn_u128 sum = 0;
    size_t cnt;
    if (!books) return DSDN_OK;
    const int rc = dsdn_engine_movements(engine, &all, &cnt, error);
    if (rc) return rc;
    for (size_t i = 0; i < cnt; i++) {
        const struct dsdn_movement *m = &all[i];
        if (m->cause != DSDN_CAUSE_MIGRATION || !is_declared(books, &m->from) || !is_declared(books, &m->to))
            continue;
        note->count++;
        sum += m->amount;
        if (!largest || m->amount > largest->amount) largest = m;
    }
    (void)snprintf(note->name, sizeof note->name, "%s %s",
                   movement_sum(books->decimals, sum, (char[MOVEMENT_SUM_LEN]){0}), books->unit);
    return largest ? describe(engine, largest, note->text, error) : DSDN_OK;
}

int migration_note(struct ledger_checks *checks, const struct dsdn_engine *engine, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const uint64_t *rows = dsdn_migrated_rows(s);
    struct ledger_note note = ledger_note_of(NOTE_MIGRATION, engine);
    if (!rows) return DSDN_OK;
    int rc = sum_movements(engine, &note, error);
    if (!rc) rc = ledger_checks_add(checks, &note, error);
    for (uint32_t t = 0; !rc && t < s->table_cnt; t++) {
        if (!rows[t]) continue;
        note = ledger_note_of(NOTE_MIGRATED_ROWS, engine);
        note.count = rows[t];
        (void)snprintf(note.name, sizeof note.name, "%s", s->tables[t].desc->name);
        rc = ledger_checks_add(checks, &note, error);
    }
    return rc;
}
