/* declare_reducers.h: the dispatch table of a catalogue.  Include it in one .c file, after the event list,
 * the table lists and, for every event, `dsdn_outcome PREFIX_reduce_ID(struct dsdn_context *, const struct
 * PREFIX_ev_ID *)` are declared, with DSDN_EVENTS_DEF and DSDN_EVENTS_PREFIX defined as for declare_events.h,
 * and DSDN_TABLE_NUMBER(name) giving the number of a table.  Makes `static const struct dsdn_reducer
 * PREFIX_reducers[]`.  An event without a reducer does not link. */

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* Lets the compiler drop the check of a text where `prepare` has made it. */
__attribute__((pure)) bool dsdn_text_valid(const uint8_t *bytes, size_t len); /* NOLINT(readability-redundant-declaration) */

#define DSDN_EV(kind, name) DSDN_PASTE(DSDN_EVENTS_PREFIX, kind, name)

/* The system's table `deadline` is known whatever DSDN_TABLE_NUMBER makes of names: only for it does the first argument below
 * expand to two. */
#define DSDN_SYSTEM_TABLE_deadline        0, dsdn_sys_TABLE_deadline
#define DSDN_SECOND_(first, second, ...)  second
#define DSDN_SECOND(...)                  DSDN_SECOND_(__VA_ARGS__)
#define DSDN_INSERTED_TABLE(table)        DSDN_SECOND(DSDN_SYSTEM_TABLE_##table, DSDN_TABLE_NUMBER(table), 0)

/* Strict decoding, key hashes and rows to reserve; then decoding and reducing.  The compiler drops what is
 * not used of the first. */
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    static bool DSDN_PASTE(prepare_, id, _op)(struct dsdn_op *op, const struct dsdn_hash_key *key,           \
                                              uint32_t *reserve)                                             \
    {                                                                                                        \
        struct DSDN_EV(_ev_, id) e;                                                                          \
        if (!DSDN_EV(_decode_, id)(op->payload, op->payload + op->len, op->version, &e)) return false;       \
        uint32_t n = 0;                                                                                      \
        (void)key;                                                                                           \
        (void)reserve;
#define TOUCH(table_name, field)                                                                             \
        op->table[n] = (uint8_t)DSDN_TABLE_NUMBER(table_name);                                               \
        op->hash[n++] = dsdn_key_hash(key, e.field, 32);
#define TOUCH2(table_name, field, other)                                                                     \
        op->table[n] = (uint8_t)DSDN_TABLE_NUMBER(table_name);                                               \
        op->hash[n++] = dsdn_key_hash_pair(key, e.field, e.other);
#define EACH(list)           e.list.count
#define INSERTS(table, rows) reserve[DSDN_INSERTED_TABLE(table)] += (rows);
#define END_EVENT(id)                                                                                        \
        op->touches = (uint8_t)n;                                                                            \
        return true;                                                                                         \
    }                                                                                                        \
    static dsdn_outcome DSDN_PASTE(apply_, id, _op)(struct dsdn_context * c, const uint8_t *payload,         \
                                                    uint32_t len, uint8_t version)                           \
    {                                                                                                        \
        struct DSDN_EV(_ev_, id) e;                                                                          \
        /* prepare checked these bytes; saying so leaves only the places of the fields to be computed */     \
        if (!DSDN_EV(_decode_, id)(payload, payload + len, version, &e)) __builtin_unreachable();            \
        return DSDN_EV(_reduce_, id)(c, &e);                                                                 \
    }
#include "log/each_event.h"

/* How many keys an event touches. */
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    enum { DSDN_PASTE(touches_of_, id, _) = 0
#define TOUCH(table, field)         +1
#define TOUCH2(table, field, other) +1
#define END_EVENT(id) };
#include "log/each_event.h"

#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    _Static_assert(DSDN_PASTE(touches_of_, id, _) <= DSDN_EVENT_KEYS_MAX, "too many TOUCH lines");
#include "log/each_event.h"

/* The GAS and DUTY lines. */
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    enum { DSDN_PASTE(gas_of_, id, _) = DSDN_GAS_EVENT
#define GAS(units)    *0 + (units)
#define END_EVENT(id) };
#include "log/each_event.h"

#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    enum { DSDN_PASTE(duty_of_, id, _) = DSDN_GAS_DUTY_NONE
#define DUTY(kind)    +DSDN_GAS_DUTY_##kind
#define END_EVENT(id) };
#include "log/each_event.h"

/* Where the signature of a SIGNED_BY line stands.  One line an event. */
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    enum { DSDN_PASTE(signed_of_, id, _) = 0
#define SIGNED_BY(field, signer) +1
#define END_EVENT(id) };
#include "log/each_event.h"

#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    static inline bool DSDN_PASTE(embedded_, id, _op)(const uint8_t *payload, uint32_t len, uint8_t version, \
                                                      struct dsdn_embedded *out)                             \
    {                                                                                                        \
        struct DSDN_EV(_ev_, id) e;                                                                          \
        if (!DSDN_PASTE(signed_of_, id, _) ||                                                                \
            !DSDN_EV(_decode_, id)(payload, payload + len, version, &e))                                     \
            return false;
#define SIGNED_BY(field_name, signer)                                                                        \
        if (!e.field_name) return false;                                                                     \
        *out = (struct dsdn_embedded){#field_name, e.signer, e.field_name};
#define END_EVENT(id)                                                                                        \
        (void)out;                                                                                           \
        return true;                                                                                         \
    }                                                                                                        \
    _Static_assert(DSDN_PASTE(signed_of_, id, _) <= 1, "one SIGNED_BY line at most");
#include "log/each_event.h"

#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    {DSDN_PASTE(prepare_, id, _op), DSDN_PASTE(apply_, id, _op),                                             \
     DSDN_PASTE(signed_of_, id, _) ? DSDN_PASTE(embedded_, id, _op) : NULL,                                  \
     DSDN_PASTE(gas_of_, id, _), DSDN_PASTE(duty_of_, id, _), NULL},
static const struct dsdn_reducer DSDN_PASTE(DSDN_EVENTS_PREFIX, _, reducers)[] = {
#include "log/each_event.h"
};
#undef DSDN_EV
