/* catalogue_names.h: a native ledger may be older than a built-in event or table, and use its name.  Then the
 * built-in one gets a second name, such as DsdnAtomic.  Logs and roots have only numbers. */
#ifndef DSDN_VIEWS_MODULES_CATALOGUE_NAMES_H
#define DSDN_VIEWS_MODULES_CATALOGUE_NAMES_H

#include "statemachine/ledger.h"

struct catalogue_names {
    struct dsdn_event_table event_table;
    struct dsdn_event_desc events[DSDN_EVENTS_MAX];
    struct dsdn_table_desc tables[DSDN_STATE_TABLES_MAX];
    char event_names[DSDN_LEDGER_EVENTS][32], table_names[DSDN_LEDGER_TABLES - DSDN_SYSTEM_TABLES][32];
};

/* The catalogue need not be valid.  It may point into `names` afterwards. */
void catalogue_prefer_own_names(struct dsdn_catalogue *c, struct catalogue_names *names);

#endif
