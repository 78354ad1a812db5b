/* explorer.h: the JSON routes of the explorer (docs/reference/dashboard.md), and the index behind them.
 *
 * Whoever replays a log of the default catalogue passes each batch through explorer_apply instead of dsdn_engine_apply.  After a
 * rollback it frees the explorer along with the engine, and starts again.  One thread at a time may use an explorer. */
#ifndef DSDN_VIEWS_EXPLORER_EXPLORER_H
#define DSDN_VIEWS_EXPLORER_EXPLORER_H

#include "log/json.h"
#include "statemachine/engine.h"

struct explorer;

struct explorer_options {
    const char *directory; /* for the index */
    /* Reads an applied batch again, with its outcomes.  The batch is valid until the next call. */
    int (*read)(void *self, uint64_t sequence, const struct dsdn_prepared **batch, struct dsdn_error *error);
    void *self;
};

/* The engine stands before the first batch.  It tracks changed rows, and its owner calls dsdn_engine_seen after each batch. */
int explorer_new(const struct explorer_options *options, struct dsdn_engine *engine, struct explorer **explorer, struct dsdn_error *error);
void explorer_free(struct explorer *e);

/* explorer_apply applies a valid batch to the engine and indexes it.  A failure of the index is reported by explorer_answer. */
int explorer_apply(struct explorer *e, struct dsdn_prepared *batch, struct dsdn_error *error);

/* ---- requests ---- */

/* What a route needs, which decides where it may run. */
enum explorer_cost {
    EXPLORER_STATE, /* a bounded part of the state: an event loop can answer it without an explorer */
    EXPLORER_INDEX, /* the index, and a bounded part of the log */
    EXPLORER_SCAN,  /* a pass over a table that anybody can enlarge: not for the public */
};

enum { EXPLORER_TEXT_MAX = 256, EXPLORER_TABLES_END = 0xffff };

struct explorer_query {
    const struct explorer_route *route;
    char text[EXPLORER_TEXT_MAX]; /* the parameter `id` or `q`; empty if it is absent */
    uint8_t id[32];               /* the same, if the route takes a key */
    bool has_cursor;
    uint64_t cursor; /* the member `next` of the previous page */
};

/* explorer_parse checks a request; text and cursor may be NULL.  NOT_FOUND: there is no such route.  USAGE. */
int explorer_parse(struct explorer_query *query, const char *route, const char *text, const char *cursor, struct dsdn_error *error);
enum explorer_cost explorer_cost(const struct explorer_query *query);
/* explorer_tables lists, up to EXPLORER_TABLES_END, the tables that a route of cost EXPLORER_STATE passes over or looks up many rows of.
 * On a partial state (statemachine/partial.h), the caller first makes them whole.  Those that such a state always has are left out. */
const uint32_t *explorer_tables(const struct explorer_query *query);
/* explorer_is_market: a public server refuses it while `market_listed` is 1. */
bool explorer_is_market(const struct explorer_query *query);

/* These write one JSON object, or fail with USAGE, NOT_FOUND or an error of the index or the log.  explorer_answer_state is for
 * routes of cost EXPLORER_STATE. */
int explorer_answer(struct explorer *e, const struct explorer_query *query, struct dsdn_text *t, struct dsdn_error *error);
int explorer_answer_state(const struct dsdn_state *s, const struct explorer_query *query, struct dsdn_text *t, struct dsdn_error *error);

#endif
