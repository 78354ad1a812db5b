/* A ledger with enumerations in records, keys and indexes, and with deadlines that finish, repeat or fail. */
#define DSDN_CATALOGUE        plants
#define DSDN_CATALOGUE_EVENTS "tests/e2e/plants/events.def"
#define DSDN_CATALOGUE_TABLES "tests/e2e/plants/tables.def"
#include "statemachine/declare_catalogue.h"

enum { WORK = 0x1E01 };
enum job { COUNT, REPEAT, FAIL };

static dsdn_outcome plants_reduce_metered(struct dsdn_context *c, const struct plants_ev_metered *e)
{
    const uint8_t *at = e->readings.items, *end = at + e->readings.len;
    for (struct plants_rec_reading r; at != end && (at = plants_get_reading(at, end, &r));) {
        uint8_t key[plants_KEY_LEN_plant] = {r.source};
        dsdn_store32_be(key + 1, r.plant);
        uint32_t row = plants_plant_find(c->state, key);
        if (row == DSDN_NO_ROW) row = plants_plant_insert(c->state, key);
        plants_plant_edit_indexed(c->state, row)->grade = r.grade;
    }
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome plants_reduce_planned(struct dsdn_context *c, const struct plants_ev_planned *e)
{
    if (plants_tally_find(c->state, &e->job) == DSDN_NO_ROW) plants_tally_insert(c->state, &e->job);
    for (uint8_t i = 0; i < e->count; i++) {
        const uint8_t subject[] = {e->job, i, (uint8_t)e->series, (uint8_t)(e->series >> 8)};
        dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, WORK, subject, sizeof subject);
    }
    return DSDN_OUTCOME_OK;
}

static void work(struct dsdn_context *c, const uint8_t subject[72])
{
    if (*subject == FAIL) __builtin_trap();
    plants_tally_edit(c->state, plants_tally_find(c->state, subject))->fired++;
    if (*subject == REPEAT) dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, WORK, subject, 72);
}

static const struct dsdn_deadline_kind deadlines[] = {{.kind = WORK,
                                                       .name = "work",
                                                       .doc = "it does its job",
                                                       .fire = work,
                                                       .insert = {{dsdn_sys_TABLE_deadline, 1}}},
                                                      {0}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .deadlines = deadlines, .strict_since = DSDN_RULES(1));
