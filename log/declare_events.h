/* declare_events.h: turns an event list into code.  Include it after defining
 *
 *     DSDN_EVENTS_DEF     "log/events.def": the list
 *     DSDN_EVENTS_PREFIX  dsdn: what the generated names begin with
 *     DSDN_EVENTS_TABLE   what the index enum and the table begin with; DSDN_EVENTS_PREFIX unless it is given
 *     DSDN_EVENTS_DEFINE  only in the one .c file that holds the descriptor tables
 *
 * It makes, for every RECORD and EVENT of the list, `struct PREFIX_rec_NAME` / `struct PREFIX_ev_NAME`, and
 * the inline decoders PREFIX_get_NAME / PREFIX_decode_NAME; the enum PREFIX_EVENT_NAME (dense index); and
 * with DSDN_EVENTS_DEFINE `const struct dsdn_event_table PREFIX_event_table`.
 *
 * The list is written with
 *     FAMILY(number, level)                             events of this family need this feature level of the genesis
 *     RECORD(name, doc) FIELD... END_RECORD(name)
 *     EVENT(type, version, id, Name, family, author, author_doc, since, doc)
 *         FIELD(kind, name, argument, doc)
 *         FIELD_SINCE(version, kind, name, argument, doc)   appended by a later version of the event
 *         LIST(record, name, max, doc)
 *         TOUCH(table, field) TOUCH2(table, field, field)   a row this event will read or write, by its key
 *         INSERTS(table, rows)                              how many rows of a table its reducer may add: a number,
 *                                                           or EACH(list) for one row an element of that list
 *         SIGNED_BY(field, signer)                          embedded signature `field` is by key field `signer`; it
 *                                                           is checked before reducing, beside other batches
 *         VERSION_SINCE(version, protocol)                  from this version of the event on `protocol` is the first
 *                                                           protocol version that enables it, not `since`
 *         GAS(units)                                        its gas, apart from its bytes; 5,000 without this line
 *         DUTY(kind)                                        ANSWER, ROUTINE or GOVERNANCE (statemachine/gas.h)
 *     END_EVENT(id)
 *
 * No include guard: one translation unit may declare two catalogues. */

#include "log/event.h"

#ifndef DSDN_PASTE
#define DSDN_PASTE_(a, b, c) a##b##c
#define DSDN_PASTE(a, b, c)  DSDN_PASTE_(a, b, c)
#define DSDN_STRING_(a)      #a
#define DSDN_STRING(a)       DSDN_STRING_(a)
#endif
#ifndef DSDN_EVENTS_TABLE
#define DSDN_EVENTS_TABLE DSDN_EVENTS_PREFIX
#endif
#define DSDN_EV(kind, name)  DSDN_PASTE(DSDN_EVENTS_PREFIX, kind, name)
#define DSDN_EVT(kind, name) DSDN_PASTE(DSDN_EVENTS_TABLE, kind, name)

/* Pass 1: structs.  DSDN_EVENTS_TYPES tells the list that C types and decoders are made: one that takes in a list of
 * which another header has them (roles/events.def) leaves it out here. */
#define DSDN_EVENTS_TYPES
#define RECORD(name, doc)                                                        struct DSDN_EV(_rec_, name) {
#define END_RECORD(name)                                                          };
#define EVENT(type, version, id, title, family, author, author_doc, since_v, doc) struct DSDN_EV(_ev_, id) {
#define FIELD(kind, name, max, doc)                                               DSDN_C_##kind name;
#define FIELD_SINCE(since, kind, name, max, doc)                                  DSDN_C_##kind name;
#define LIST(record, name, max, doc)                                              struct dsdn_list name;
#define END_EVENT(id)                                                             };
#include "log/each_event.h"
#undef DSDN_EVENTS_TYPES

/* Pass 2: dense indexes. */
enum {
#define EVENT(type, version, id, title, family, author, author_doc, since_v, doc) DSDN_EVT(_EVENT_, id),
#include "log/each_event.h"
    DSDN_EVT(_EVENT_, CNT)
};

/* Pass 3: decoders. */
#define DSDN_EVENTS_TYPES
#define RECORD(name, doc)                                                                                    \
    static inline const uint8_t *DSDN_EV(_get_, name)(const uint8_t *p, const uint8_t *end,                  \
                                                      struct DSDN_EV(_rec_, name) * e)                       \
    {
#define END_RECORD(name)                                                                                     \
        return p;                                                                                            \
    }
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    static inline bool DSDN_EV(_decode_, id)(const uint8_t *p, const uint8_t *end, uint8_t version,          \
                                             struct DSDN_EV(_ev_, id) * e)                                   \
    {                                                                                                        \
        (void)version;
#define FIELD(kind, name, max, doc)                                                                          \
        if (!(p = dsdn_get_##kind(p, end, &e->name, (max)))) return 0;
#define FIELD_SINCE(since, kind, name, max, doc)                                                             \
        if (version < (since)) /* absent: zero, and -1 for opt_u8 */                                         \
            memset(&e->name, DSDN_K_##kind == DSDN_K_opt_u8 ? 0xff : 0, sizeof e->name);                     \
        else if (!(p = dsdn_get_##kind(p, end, &e->name, (max)))) return 0;
#define LIST(record, name, max, doc)                                                                         \
        {                                                                                                    \
            struct DSDN_EV(_rec_, record) item;                                                              \
            if (!(p = dsdn_varint_get(p, end, &e->name.count)) || e->name.count > (max)) return 0;           \
            e->name.items = p;                                                                               \
            for (uint32_t i = 0; i < e->name.count; i++)                                                     \
                if (!(p = DSDN_EV(_get_, record)(p, end, &item))) return 0;                                  \
            e->name.len = (uint32_t)(p - e->name.items);                                                     \
        }
#define END_EVENT(id)                                                                                        \
        return p == end;                                                                                     \
    }
#include "log/each_event.h"
#undef DSDN_EVENTS_TYPES

extern const struct dsdn_event_table DSDN_EVT(_event_, table);

#ifdef DSDN_EVENTS_DEFINE
/* Pass 4: decoders behind one signature, and field tables.  A table is local to a function so that `self` can
 * name the struct whose offsets it holds. */
#define DSDN_FIELDS_BEGIN(kind, name)                                                                        \
    static const struct dsdn_field *DSDN_PASTE(fields, kind, name)(void)                                     \
    {                                                                                                        \
        typedef struct DSDN_EV(kind, name) self;                                                             \
        static const struct dsdn_field list[] = {
#define DSDN_FIELDS_END                                                                                      \
            {NULL, DSDN_K_u8, 0, 0, 0, NULL, NULL}};                                                         \
        return list;                                                                                         \
    }
#define RECORD(name, doc)                                                                                    \
    static const uint8_t *DSDN_PASTE(get_, name, _any)(const uint8_t *p, const uint8_t *end, void *e)        \
    {                                                                                                        \
        return DSDN_EV(_get_, name)(p, end, e);                                                              \
    }                                                                                                        \
    static const char DSDN_PASTE(doc_, name, _rec)[] = doc;                                                  \
    DSDN_FIELDS_BEGIN(_rec_, name)
#define END_RECORD(name)                                                                                     \
    DSDN_FIELDS_END                                                                                          \
    static const struct dsdn_record_desc DSDN_PASTE(record_, name, _desc) = {                                \
        #name, DSDN_PASTE(fields, _rec_, name), sizeof(struct DSDN_EV(_rec_, name)),                         \
        DSDN_PASTE(get_, name, _any), DSDN_PASTE(doc_, name, _rec), NULL};
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    static bool DSDN_PASTE(decode_, id, _any)(const uint8_t *p, const uint8_t *end, uint8_t version,         \
                                              void *e)                                                       \
    {                                                                                                        \
        return DSDN_EV(_decode_, id)(p, end, version, e);                                                    \
    }                                                                                                        \
    _Static_assert(sizeof(struct DSDN_EV(_ev_, id)) <= DSDN_EVENT_STRUCT_MAX, "event struct too large");     \
    _Static_assert((type) >> 8 < DSDN_TYPE_SLOTS / 64 && ((type)&0xff) < 64, "type outside the slot table"); \
    DSDN_FIELDS_BEGIN(_ev_, id)
#define FIELD(kind, name, max, doc) {#name, DSDN_K_##kind, offsetof(self, name), 1, (max), NULL, DSDN_PROSE(doc)},
#define FIELD_SINCE(since, kind, name, max, doc)                                                             \
    {#name, DSDN_K_##kind, offsetof(self, name), (since), (max), NULL, DSDN_PROSE(doc)},
#define LIST(record, name, max, doc)                                                                         \
    {#name, DSDN_K_list, offsetof(self, name), 1, (max), &DSDN_PASTE(record_, record, _desc), DSDN_PROSE(doc)},
#define END_EVENT(id) DSDN_FIELDS_END
#include "log/each_event.h"

/* Pass 5: which protocol version enables which version. */
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    static const struct dsdn_event_version DSDN_PASTE(versions_of_, id, _)[] = {
#define VERSION_SINCE(version, protocol) {(version), (protocol)},
#define END_EVENT(id) {0, 0}};
#include "log/each_event.h"

/* Pass 6: the tables themselves. */
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    {(type), (ver), (author), (since_v), #title, #id, #family, DSDN_PROSE(author_doc), DSDN_PROSE(doc),      \
     DSDN_PASTE(fields, _ev_, id), sizeof(struct DSDN_EV(_ev_, id)), DSDN_PASTE(decode_, id, _any), ""
#define TOUCH(table, field)         DSDN_PROSE("uses `" #table "` at `" #field "`; ")
#define TOUCH2(table, field, other) DSDN_PROSE("uses `" #table "` at (`" #field "`, `" #other "`); ")
#define EACH(list)                  one for each of list
#define INSERTS(table, rows)        DSDN_PROSE("may add " DSDN_STRING(rows) " to `" #table "`; ")
#define SIGNED_BY(field, signer)    DSDN_PROSE("`" #field "` is verified ahead under `" #signer "`; ")
#define GAS(units)                  DSDN_PROSE("costs " #units " gas; ")
#define DUTY(kind)                  DSDN_PROSE("is a duty of kind " #kind "; ")
#define END_EVENT(id)               , DSDN_PASTE(versions_of_, id, _), NULL},
static const struct dsdn_event_desc DSDN_EVT(_event_, list)[] = {
#include "log/each_event.h"
};
#define EVENT(type, ver, id, title, family, author, author_doc, since_v, doc)                                \
    [DSDN_TYPE_SLOT(type)] = DSDN_EVT(_EVENT_, id) + 1,
static const uint16_t DSDN_EVT(_event_, slots)[DSDN_TYPE_SLOTS] = {
#include "log/each_event.h"
};
const struct dsdn_event_table DSDN_EVT(_event_, table) = {
    DSDN_STRING(DSDN_EVENTS_TABLE), DSDN_EVT(_event_, list), DSDN_EVT(_EVENT_, CNT), DSDN_EVT(_event_, slots)};
#undef DSDN_FIELDS_BEGIN
#undef DSDN_FIELDS_END
#endif

#undef DSDN_EV
#undef DSDN_EVT
#undef DSDN_EVENTS_TABLE
