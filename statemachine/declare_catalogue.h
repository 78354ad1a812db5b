/* declare_catalogue.h: declares a catalogue's events, tables and reducers (docs/reference/catalogues.md).  In one .c file:
 *
 *     #define DSDN_CATALOGUE tickets
 *     #include "statemachine/declare_catalogue.h"
 *
 *     static dsdn_outcome tickets_reduce_ID(struct dsdn_context *c, const struct tickets_ev_ID *e) { ... }
 *
 *     DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .codes = codes);
 *
 * The last line defines `tickets_catalogue`, with any further members of struct dsdn_catalogue, and exports it as a module.
 * The lists are events.def and tables.def on the include path, unless DSDN_CATALOGUE_EVENTS and DSDN_CATALOGUE_TABLES name others. */
#ifndef DSDN_CATALOGUE
#error "define DSDN_CATALOGUE as the catalogue's name before including this header"
#endif
#ifndef DSDN_CATALOGUE_EVENTS
#define DSDN_CATALOGUE_EVENTS "events.def"
#endif
#ifndef DSDN_CATALOGUE_TABLES
#define DSDN_CATALOGUE_TABLES "tables.def"
#endif

#include "log/choice.h"
#include "statemachine/bookkeeping.h"
#include "statemachine/ledger.h"
#include "statemachine/module.h"
#include "statemachine/ordered.h"

#define DSDN_OWN(kind, name) DSDN_PASTE(DSDN_CATALOGUE, kind, name)

#define DSDN_EVENTS_DEFINE
#define DSDN_EVENTS_DEF    "statemachine/ledger_events.def"
#define DSDN_EVENTS_PREFIX DSDN_CATALOGUE
#include "log/declare_events.h"

/* The system's tables get numbers under the catalogue's prefix too, for TOUCH and INSERTS. */
#define DSDN_TABLES_DEF                     "statemachine/system.def"
#define TABLE(id, name, role, role_id, doc) DSDN_OWN(_TABLE_, name) = dsdn_sys_TABLE_##name,
enum {
#include "statemachine/each_table.h"
};
#undef DSDN_TABLES_DEF

#define DSDN_TABLES_DEFINE
#define DSDN_TABLES_DEF    "statemachine/ledger_tables.def"
#define DSDN_TABLES_PREFIX DSDN_CATALOGUE
#define DSDN_TABLES_BASE   DSDN_SYSTEM_TABLES
#include "statemachine/declare_tables.h"

#define EVENT(type, version, id, title, family, author, author_doc, since, doc)                              \
    static dsdn_outcome DSDN_OWN(_reduce_, id)(struct dsdn_context *, const struct DSDN_OWN(_ev_, id) *);
#include "log/each_event.h"

#define DSDN_BUILT_IN(id)                                                                                    \
    static dsdn_outcome DSDN_OWN(_reduce_, id)(struct dsdn_context * c, const struct DSDN_OWN(_ev_, id) * e) \
    {                                                                                                        \
        (void)e;                                                                                             \
        return dsdn_ledger_reduce(c);                                                                        \
    }
DSDN_BUILT_IN(checkpoint_declared)
DSDN_BUILT_IN(rules_adopted)
DSDN_BUILT_IN(dsdn_rules_published)
DSDN_BUILT_IN(dsdn_sequencer_changed)
DSDN_BUILT_IN(dsdn_atomic)
DSDN_BUILT_IN(dsdn_strict_announced)
DSDN_BUILT_IN(dsdn_reference_given)
DSDN_BUILT_IN(dsdn_references_adopted)
DSDN_BUILT_IN(dsdn_rules_approved)
DSDN_BUILT_IN(dsdn_approvers_proposed)
DSDN_BUILT_IN(dsdn_approval_withdrawn)
DSDN_BUILT_IN(dsdn_approvers_adopted)

#define DSDN_TABLE_NUMBER(name) DSDN_OWN(_TABLE_, name)
#include "statemachine/declare_reducers.h"

#define DSDN_DEFINE_CATALOGUE(...)                                                                           \
    const struct dsdn_catalogue DSDN_OWN(_, catalogue) = {.name = DSDN_STRING(DSDN_CATALOGUE),               \
                                                          .events = &DSDN_OWN(_, event_table),               \
                                                          .reducers = DSDN_OWN(_, reducers),                 \
                                                          .tables = DSDN_OWN(_, tables),                     \
                                                          .table_cnt = DSDN_OWN(_TABLE_, END) - DSDN_SYSTEM_TABLES, \
                                                          __VA_ARGS__};                                      \
    DSDN_MODULE(DSDN_OWN(_, catalogue))
