/* A ledger for the tests of its sequencer and its clients. */
#ifndef RULES
#define RULES 1
#endif
#define DSDN_CATALOGUE        notes
#define DSDN_CATALOGUE_EVENTS "tests/e2e/notes/events.def"
#define DSDN_CATALOGUE_TABLES "tests/e2e/notes/tables.def"
#include "statemachine/declare_catalogue.h"

enum { NO_NOTE = 1, TOPIC_LEN = 16 };

static uint32_t find(struct dsdn_context *c, struct dsdn_view topic, uint32_t number,
                     uint8_t key[notes_KEY_LEN_note])
{
    memset(key, 0, TOPIC_LEN);
    memcpy(key, topic.bytes, topic.len);
    dsdn_store32_be(key + TOPIC_LEN, number);
    return notes_note_find(c->state, key);
}

static dsdn_outcome notes_reduce_written(struct dsdn_context *c, const struct notes_ev_written *e)
{
    uint8_t key[notes_KEY_LEN_note];
    uint32_t row = find(c, e->topic, e->number, key);
    if (row == DSDN_NO_ROW) row = notes_note_insert(c->state, key);
    notes_note_edit(c->state, row)->count += e->add;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome notes_reduce_erased(struct dsdn_context *c, const struct notes_ev_erased *e)
{
    uint8_t key[notes_KEY_LEN_note];
    uint32_t row = find(c, e->topic, e->number, key);
    if (row == DSDN_NO_ROW) return DSDN_PRECONDITION(NO_NOTE);
    notes_note_erase(c->state, row);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome notes_reduce_sampled(struct dsdn_context *c, const struct notes_ev_sampled *e)
{
    (void)c, (void)e;
    return DSDN_OUTCOME_NO_EFFECT;
}

#if RULES >= 2
static dsdn_outcome notes_reduce_visited(struct dsdn_context *c, const struct notes_ev_visited *e)
{
    if (notes_visitor_find(c->state, c->author) != DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
    notes_visitor_edit(c->state, notes_visitor_insert(c->state, c->author))->mood = e->mood;
    return DSDN_OUTCOME_OK;
}
#endif

static const struct dsdn_code_name codes[] = {{NO_NOTE, "NO_NOTE", "there is no such note"}, {0}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .codes = codes);
