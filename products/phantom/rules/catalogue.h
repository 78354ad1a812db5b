/* catalogue.h: the events, tables and codes of Phantom as C types, and the catalogue that the engine runs. */
#ifndef PHANTOM_RULES_CATALOGUE_H
#define PHANTOM_RULES_CATALOGUE_H

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

#define PHANTOM_COIN       UINT64_C(100000000) /* units in one PC */
#define PHANTOM_CAP_MAX    (UINT64_C(1) << 56) /* so that 64 values, or a value times 100, cannot overflow */
#define PHANTOM_SPAN_MAX   (UINT64_C(1) << 40) /* largest constant that counts anchors or mints */
#define PHANTOM_HUB        0u
#define PHANTOM_SHARDS_MAX 64u
#define PHANTOM_SEATS_MAX  64u /* of a committee */

#define DSDN_EVENTS_DEF    "products/phantom/rules/events.def"
#define DSDN_EVENTS_PREFIX phantom
#include "log/declare_events.h"

/* PHANTOM_TYPE_mint_submitted is the number of that event on the wire. */
enum {
#define EVENT(type, version, id, title, family, author, author_doc, since, doc) PHANTOM_TYPE_##id = (type),
#include "log/each_event.h"
};

#define EVENT(type, version, id, title, family, author, author_doc, since, doc)                              \
    dsdn_outcome phantom_reduce_##id(struct dsdn_context *c, const struct phantom_ev_##id *e);
#include "log/each_event.h"

/* phantom_next_input(&list) and its relatives remove the first record from a decoded list that is not empty. */
#define RECORD(name, doc)                                                                                    \
    static inline struct phantom_rec_##name phantom_next_##name(struct dsdn_list *list)                      \
    {                                                                                                        \
        struct phantom_rec_##name item;                                                                      \
        const uint8_t *end = list->items + list->len, *rest = phantom_get_##name(list->items, end, &item);   \
        if (!rest) __builtin_trap();                                                                         \
        *list = (struct dsdn_list){rest, list->count - 1, (uint32_t)(end - rest)};                           \
        return item;                                                                                         \
    }
#include "log/each_event.h"
#undef DSDN_EVENTS_DEF
#undef DSDN_EVENTS_PREFIX

#define DSDN_TABLES_DEF    "products/phantom/rules/tables.def"
#define DSDN_TABLES_PREFIX phantom
#define DSDN_TABLES_BASE   DSDN_SYSTEM_TABLES
#include "statemachine/declare_tables.h"
#undef DSDN_TABLES_DEF
#undef DSDN_TABLES_PREFIX
#undef DSDN_TABLES_BASE

enum {
#define CODE(number, name, doc) PHANTOM_CODE_##name = (number),
#include "products/phantom/rules/codes.def"
#undef CODE
};
#define PHANTOM_REFUSE(name) DSDN_PRECONDITION(PHANTOM_CODE_##name)

extern const struct dsdn_catalogue phantom_catalogue;

/* The catalogue's stateless check.  MALFORMED and SIGNATURE mean that the event is invalid.  Any other error (AGAIN,
 * NO_MEMORY: see crypto/pow.h) means that this process cannot tell now. */
int phantom_check(const uint8_t genesis[32], uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                  struct dsdn_error *error);

/* True for the events that are derived from the DAG.  A vertex that contains one is invalid. */
static inline bool phantom_event_derived(uint16_t type)
{
    return type == PHANTOM_TYPE_vertex_ordered || type == PHANTOM_TYPE_anchor_finalized;
}

/* The outcome that an event would have in the next batch if it passes phantom_check.  Nothing is changed.
 * A node calls this before phantom_check, and drops what is not OK. */
dsdn_outcome phantom_preview(const struct dsdn_state *s, uint16_t type, const uint8_t *payload, uint32_t len);

/* Describes an outcome in one phrase. */
const char *phantom_outcome_text(dsdn_outcome outcome);

/* Encodes a `struct phantom_ev_...` of this type. */
int phantom_event_encode(uint16_t type, const void *event, uint8_t *out, size_t cap, uint32_t *len, struct dsdn_error *error);

static inline const struct phantom_row_ledger *phantom_ledger(const struct dsdn_state *s)
{
    return phantom_ledger_at(s, 0);
}

#endif
