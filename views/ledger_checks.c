#include "views/ledger_checks.h"

#include "log/array.h"
#include "log/hash.h"
#include "log/typed.h"
#include "statemachine/engine/books.h"
#include "statemachine/rules.h"
#include "statemachine/undo.h"
#include "views/invariants.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- notes ---- */

void ledger_checks_free(struct ledger_checks *checks)
{
    free(checks->notes);
    *checks = (struct ledger_checks){0};
}

int ledger_checks_add(struct ledger_checks *checks, const struct ledger_note *note, struct dsdn_error *error)
{
    if (!ARRAY_ADD(checks->notes, checks->at.cnt, checks->cap, *note))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu breaches and failures",
                         checks->cap + 1);
    return DSDN_OK;
}

void ledger_checks_trim(struct ledger_checks *checks)
{
    struct ledger_position *at = &checks->at;
    for (uint64_t i = 0; i < at->broken_cnt; i++) {
        checks->notes[i] = checks->notes[at->broken_first + i];
        checks->notes[i].kind = NOTE_STILL_BROKEN;
    }
    at->cnt = at->broken_cnt;
    at->broken_first = at->inherited_cnt = 0;
}

static void copy_shown(char *out, size_t cap, const char *text)
{
    (void)snprintf(out, cap, "%s", text);
    out[dsdn_shown(out, strlen(out))] = 0;
}

struct ledger_note ledger_note_of(enum ledger_note_kind kind, const struct dsdn_engine *engine)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    assert(head->sequence > 0);
    return (struct ledger_note){.kind = kind,
                                .first = head->sequence - 1,
                                .last = head->sequence - 1,
                                .time_ms = head->time_ms,
                                .rules = DSDN_RULES_NUMBER(head->version)};
}

static void set_id(struct ledger_note *note, const struct dsdn_engine *engine, const uint8_t subject[32])
{
    uint8_t parts[72];
    memcpy(parts, dsdn_head(dsdn_engine_state(engine))->genesis, 32);
    dsdn_store64(parts + 32, note->first);
    memcpy(parts + 40, subject, 32);
    dsdn_tagged("dsdn/breach/1", parts, sizeof parts, note->id);
}

const char *ledger_note_message(const struct ledger_note *note, char *out, size_t cap)
{
    char where[72], more[56] = "", whole[NOTE_MESSAGE_CAP];
    assert(note->kind < NOTE_RULES);
    if (note->first == note->last)
        (void)snprintf(where, sizeof where, "batch %" PRIu64, note->first);
    else
        (void)snprintf(where, sizeof where, "one of the batches %" PRIu64 " to %" PRIu64, note->first,
                       note->last);
    if (note->count > 1)
        (void)snprintf(more, sizeof more, " (and %" PRIu64 " more in this batch)", note->count - 1);
    if (note->kind == NOTE_FAILED)
        (void)snprintf(whole, sizeof whole, "%s: %s failed, and was undone: %s%s", where, note->name,
                       note->text, more);
    else
        (void)snprintf(whole, sizeof whole, "%s breaks the invariant \"%s\": %s%s", where, note->name,
                       note->text, more);
    copy_shown(out, cap, whole);
    return out;
}

/* ---- invariants ---- */

bool ledger_invariant_is_broken(const struct dsdn_invariant *invariant, const struct dsdn_engine *engine,
                                const struct dsdn_genesis *genesis, uint64_t first, struct ledger_note *note)
{
    static const char no_fuel[] = " ran out of fuel";
    char detail[INVARIANT_DETAIL_CAP];
    struct dsdn_sha256 hash;
    if (invariant_holds(invariant, engine, genesis, detail)) return false;
    *note = ledger_note_of(NOTE_BROKEN, engine);
    note->first = first;
    note->out_of_fuel = strncmp(detail, "function ", strlen("function ")) == 0 && strstr(detail, no_fuel);
    copy_shown(note->name, sizeof note->name, invariant->name);
    copy_shown(note->text, sizeof note->text, *detail ? detail : invariant->doc);

    const char *said =
        note->out_of_fuel ? no_fuel : detail; /* in which function the fuel ends is an accident */
    dsdn_tag_init(&hash, "dsdn/invariant/1");
    dsdn_sha256_update(&hash, (const uint8_t *)invariant->name, strlen(invariant->name) + 1);
    dsdn_sha256_update(&hash, (const uint8_t *)said, strlen(said));
    dsdn_sha256_final(&hash, note->report);
    set_id(note, engine, note->report);
    return true;
}

static void compare_with_last_check(const struct ledger_checks *checks, struct ledger_note *note)
{
    for (uint64_t i = 0; i < checks->at.broken_cnt; i++) {
        const struct ledger_note *earlier = &checks->notes[checks->at.broken_first + i];
        if (strcmp(earlier->name, note->name) == 0) memcpy(note->previous, earlier->report, 32);
        if (dsdn_equal32(earlier->report, note->report)) note->kind = NOTE_STILL_BROKEN;
    }
}

int ledger_checks_state(struct ledger_checks *checks, const struct dsdn_engine *engine,
                        const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct ledger_position *at = &checks->at;
    const uint64_t next = dsdn_head(dsdn_engine_state(engine))->sequence, first_note = at->cnt;
    bool has_breach = false;
    assert(at->checked_next <= next);
    if (!genesis || at->checked_next == next) return DSDN_OK;
    for (const struct dsdn_invariant *i = dsdn_engine_rules(engine)->invariants; i && i->name; i++) {
        struct ledger_note note;
        if (!ledger_invariant_is_broken(i, engine, genesis, at->checked_next, &note)) continue;
        compare_with_last_check(checks, &note);
        has_breach |= note.kind == NOTE_BROKEN;
        const int rc = ledger_checks_add(checks, &note, error);
        if (rc) return rc;
    }
    at->checked_next = next;
    if (has_breach || at->cnt - first_note != at->broken_cnt) {
        at->broken_first = first_note;
        at->broken_cnt = at->cnt - first_note;
    } else {
        at->cnt = first_note; /* nothing has changed */
    }
    return DSDN_OK;
}

/* ---- their schedule ---- */

/* Costs are in rows that are read.  What the batches earn is a few per cent of the cost of verifying them. */
enum { COST_OF_CALL = 16, FREE_AT_START = 1 << 17, EARNED_PER_BATCH = 2, EVENTS_PER_ROW = 4 };

static uint64_t cost_of_check(const struct dsdn_catalogue *rules, const struct dsdn_state *s)
{
    uint64_t rows = COST_OF_CALL, invariants = 0;
    for (uint32_t t = dsdn_is_ledger(rules) ? DSDN_LEDGER_TABLES : DSDN_SYSTEM_TABLES; t < s->table_cnt; t++)
        rows += s->tables[t].live_cnt;
    /* The invariants of native rules are fast, and depend on the reader's module. */
    struct dsdn_rules_record record;
    if (!dsdn_rules_find(s, DSDN_RULES_NUMBER(dsdn_head(s)->version), &record) || !record.size) return rows;
    while (rules->invariants && rules->invariants[invariants].name) invariants++;
    return invariants * rows;
}

static uint64_t earned_by(uint64_t batches, uint64_t events)
{
    return EARNED_PER_BATCH * batches + events / EVENTS_PER_ROW;
}

static bool is_affordable(const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    const uint64_t cost = cost_of_check(dsdn_engine_rules(engine), dsdn_engine_state(engine));
    uint64_t stride = 1;
    if (cost <= FREE_AT_START / head->sequence) return true;
    while (stride < cost) stride *= 2;
    return earned_by(head->sequence, head->event_count) / stride !=
           earned_by(head->sequence - 1, head->event_count - batch->op_cnt) / stride;
}

static bool is_due(const struct ledger_checks *checks, const struct dsdn_engine *engine,
                   const struct dsdn_prepared *batch)
{
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const bool rules_end = s->tables[dsdn_sys_TABLE_upgrade].live_cnt && dsdn_is_ledger(batch->catalogue);
    if (rules_end || invariants_due(s)) return true;
    for (uint64_t i = 0; i < checks->at.broken_cnt; i++)
        if (checks->notes[checks->at.broken_first + i].out_of_fuel)
            return false; /* each check would burn it all */
    return is_affordable(engine, batch);
}

/* ---- batches ---- */

static int note_rules(struct ledger_checks *checks, const struct dsdn_engine *engine,
                      struct dsdn_error *error)
{
    const struct ledger_note note = ledger_note_of(NOTE_RULES, engine);
    return ledger_checks_add(checks, &note, error);
}

/* A failed event has its outcome, but nothing in the log tells of these. */
static int note_failures(struct ledger_checks *checks, const struct dsdn_engine *engine,
                         const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    char name[DSDN_RULE_NAME_TEXT], text[DSDN_RULE_FAULT_TEXT];
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(dsdn_engine_state(engine), &cnt);
    struct ledger_note note = ledger_note_of(NOTE_FAILED, engine);
    for (uint32_t i = 0; i < cnt; i++) {
        if (faults[i].step == DSDN_STEP_EVENT || ++note.count > 1) continue;
        copy_shown(note.name, sizeof note.name,
                   dsdn_rule_name(batch, faults[i].step, faults[i].number, name));
        copy_shown(note.text, sizeof note.text, dsdn_rule_fault_text(&faults[i], text));
    }
    return note.count ? ledger_checks_add(checks, &note, error) : DSDN_OK;
}

static int check_books(struct ledger_checks *checks, const struct dsdn_engine *engine,
                       const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    const struct dsdn_movement *all;
    char text[NOTE_TEXT_CAP];
    size_t cnt;
    if (!dsdn_engine_books(engine)->bookkeeping) return DSDN_OK;
    const int rc = dsdn_engine_movements(engine, &all, &cnt, error);
    const struct dsdn_movement *m =
        rc ? NULL : dsdn_ledger_books_breach(engine, batch, NULL, text, sizeof text);
    if (!m) return rc;
    struct ledger_note note = ledger_note_of(NOTE_UNBALANCED, engine);
    copy_shown(note.name, sizeof note.name, "movements");
    copy_shown(note.text, sizeof note.text, text);
    for (; m; m = dsdn_ledger_books_breach(engine, batch, m, text, sizeof text)) note.count++;
    set_id(&note, engine, dsdn_head(dsdn_engine_state(engine))->batch_hash);
    return ledger_checks_add(checks, &note, error);
}

int ledger_checks_begin(struct ledger_checks *checks, const struct dsdn_engine *engine,
                        const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    checks->at = (struct ledger_position){.version = dsdn_head(dsdn_engine_state(engine))->version};
    const int rc = ledger_checks_state(checks, engine, genesis, error);
    checks->at.inherited_cnt = checks->at.cnt;
    return rc;
}

int ledger_checks_batch(struct ledger_checks *checks, const struct dsdn_engine *engine,
                        const struct dsdn_genesis *genesis, const struct dsdn_prepared *batch,
                        struct dsdn_error *error)
{
    const uint64_t version = dsdn_head(dsdn_engine_state(engine))->version;
    const bool rules_begin = checks->at.version && checks->at.version != version;
    checks->at.version = version;
    int rc = rules_begin ? note_rules(checks, engine, error) : DSDN_OK;
    if (!rc) rc = note_failures(checks, engine, batch, error);
    if (!rc) rc = check_books(checks, engine, batch, error);
    if (rc || !genesis) return rc;
    return rules_begin || is_due(checks, engine, batch) ? ledger_checks_state(checks, engine, genesis, error)
                                                        : DSDN_OK;
}

/* ---- ranges ---- */

bool ledger_checks_meet(const struct ledger_checks *checks, const struct ledger_checks *range, uint64_t first)
{
    const struct ledger_position *at = &checks->at;
    if (!at->version) return true;
    if (!range->at.version || at->broken_cnt != range->at.inherited_cnt) return false;
    for (uint64_t i = 0; i < at->broken_cnt; i++)
        if (!dsdn_equal32(checks->notes[at->broken_first + i].report, range->notes[i].report)) return false;
    for (uint64_t i = range->at.inherited_cnt; at->checked_next != first && i < range->at.cnt; i++)
        if (range->notes[i].kind == NOTE_BROKEN && range->notes[i].first == first) return false;
    return true;
}

int ledger_checks_join(struct ledger_checks *checks, const struct ledger_checks *range, uint64_t first,
                       struct dsdn_error *error)
{
    struct ledger_position *at = &checks->at;
    const bool is_first = !at->version;
    const uint64_t skipped = is_first ? 0 : range->at.inherited_cnt, base = at->cnt;
    assert(ledger_checks_meet(checks, range, first) && !(is_first && base));
    for (uint64_t i = skipped; i < range->at.cnt; i++) {
        const int rc = ledger_checks_add(checks, &range->notes[i], error);
        if (rc) return rc;
    }
    if (is_first) *at = range->at;
    if (range->at.broken_first >= skipped) {
        at->broken_first = base + range->at.broken_first - skipped;
        at->broken_cnt = range->at.broken_cnt;
    }
    if (range->at.checked_next > first) at->checked_next = range->at.checked_next;
    at->version = range->at.version;
    return DSDN_OK;
}
