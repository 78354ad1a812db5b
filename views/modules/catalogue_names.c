#include "views/modules/catalogue_names.h"

#include <stdio.h>

enum { BUILT_IN_TABLES = DSDN_LEDGER_TABLES - DSDN_SYSTEM_TABLES };
enum { FIRST_LATER_EVENT = 2 }; /* those before it are as old as ledgers */

static void rename_events(struct dsdn_catalogue *c, struct catalogue_names *names)
{
    names->event_table = *c->events;
    names->event_table.events =
        memcpy(names->events, c->events->events, c->events->event_cnt * sizeof *names->events);
    for (uint32_t i = FIRST_LATER_EVENT; i < DSDN_LEDGER_EVENTS && i < c->events->event_cnt; i++) {
        if (dsdn_event_named(c->events, names->events[i].name) == (int)i) continue;
        (void)snprintf(names->event_names[i], sizeof *names->event_names, "Dsdn%s", names->events[i].name);
        names->events[i].name = names->event_names[i];
        c->events = &names->event_table;
    }
}

static void rename_tables(struct dsdn_catalogue *c, struct catalogue_names *names)
{
    memcpy(names->tables, c->tables, c->table_cnt * sizeof *names->tables);
    for (uint32_t i = 0; i < BUILT_IN_TABLES; i++)
        for (uint32_t own = BUILT_IN_TABLES; own < c->table_cnt; own++) {
            if (strcmp(c->tables[i].name, c->tables[own].name) != 0) continue;
            (void)snprintf(names->table_names[i], sizeof *names->table_names, "%s_built_in",
                           c->tables[own].name);
            names->tables[i].name = names->table_names[i];
            c->tables = names->tables;
        }
}

void catalogue_prefer_own_names(struct dsdn_catalogue *c, struct catalogue_names *names)
{
    if (!c->events || !c->tables || !dsdn_is_ledger(c)) return;
    if (c->events->event_cnt <= DSDN_EVENTS_MAX) rename_events(c, names);
    if (c->table_cnt <= DSDN_STATE_TABLES_MAX) rename_tables(c, names);
}
