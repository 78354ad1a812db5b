/* built_in.h: typed access to the events and tables of every ledger, for the files of this folder. */
#ifndef DSDN_STATEMACHINE_RULES_BUILT_IN_H
#define DSDN_STATEMACHINE_RULES_BUILT_IN_H

#include "statemachine/rules.h"

#define DSDN_EVENTS_DEF    "statemachine/ledger_events.def"
#define DSDN_EVENTS_PREFIX dsdn_built_in
#include "log/declare_events.h"

#define DSDN_TABLES_DEF    "statemachine/ledger_tables.def"
#define DSDN_TABLES_PREFIX dsdn_built_in
#define DSDN_TABLES_BASE   DSDN_SYSTEM_TABLES
#include "statemachine/declare_tables.h"

#endif
