#include "products/audit/decide/changes.h"

#include "log/array.h"
#include "statemachine/rules.h"

#include <stdlib.h>

void changes_free(struct changes *c)
{
    free(c->list);
    *c = (struct changes){0};
}

static int add(void *self, const struct rule_change *is, struct dsdn_error *error)
{
    struct changes *c = self;
    const struct change change = {.is = *is};
    if (ARRAY_ADD(c->list, c->cnt, c->cap, change)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu changes of rules", c->cnt + 1);
}

static int add_unrecorded(struct changes *c, const struct dsdn_state *s, uint16_t number)
{
    const struct rule_change change = {
        .kind = CHANGE_OF_MODULE, .number = number, .is_acknowledged = true, .is_in_force = true};
    struct dsdn_rules_record record;
    if (dsdn_rules_find(s, number, &record) || (c->cnt && c->list[c->cnt - 1].is.number == number))
        return DSDN_OK;
    return add(c, &change, &c->status);
}

/* Before its first record, a ledger can move on without one.  The state shows only the newest such rules. */
static int add_all_unrecorded(struct changes *c, const struct dsdn_state *s,
                              const struct dsdn_genesis *genesis, const struct ledger_checks *checks)
{
    const uint64_t version = dsdn_head(s)->version;
    int rc = DSDN_OK;
    for (uint64_t i = 0; !rc && i < checks->at.cnt; i++)
        if (checks->notes[i].kind == NOTE_RULES) rc = add_unrecorded(c, s, (uint16_t)checks->notes[i].rules);
    if (rc || version == dsdn_genesis_version(&genesis->event)) return rc;
    return add_unrecorded(c, s, DSDN_RULES_NUMBER(version));
}

void changes_read(struct changes *c, const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                  const struct ledger_checks *checks, const struct acknowledged *accepted)
{
    static const struct acknowledged nothing;
    *c = (struct changes){.list = c->list, .cap = c->cap, .is_judged = accepted, .status = DSDN_ERROR_INIT};
    if (!engine || !dsdn_engine_catalogue(engine)->loaded) return;
    const struct dsdn_state *s = dsdn_engine_state(engine);
    c->is_of_ledger = true;
    int rc = add_all_unrecorded(c, s, genesis, checks);
    if (!rc) rc = rule_changes_walk(s, genesis, accepted ? accepted : &nothing, add, c, &c->status);
    if (!rc && accepted) rc = rule_changes_check(s, genesis, accepted, &c->status);
    c->status.code = rc;
    changes_add_notes(c, checks);
}

/* Both lists have rising numbers of rules. */
void changes_add_notes(struct changes *c, const struct ledger_checks *checks)
{
    uint64_t n = 0;
    for (size_t i = 0; i < c->cnt; i++) {
        struct change *change = &c->list[i];
        if (change->is.kind != CHANGE_OF_MODULE) continue;
        while (n < checks->at.cnt &&
               (checks->notes[n].kind != NOTE_MIGRATION || checks->notes[n].rules < change->is.number))
            n++;
        if (n == checks->at.cnt || checks->notes[n].rules != change->is.number) continue;
        change->migration = &checks->notes[n];
        for (change->table_cnt = 0; ++n < checks->at.cnt && checks->notes[n].kind == NOTE_MIGRATED_ROWS;)
            change->table_cnt++;
    }
}

size_t changes_open_cnt(const struct changes *c)
{
    size_t cnt = 0;
    for (size_t i = 0; i < c->cnt; i++) cnt += !c->list[i].is.is_acknowledged;
    return cnt;
}

uint64_t change_time(const struct change *change)
{
    return change->migration ? change->migration->time_ms : change->is.decision.time_ms;
}
