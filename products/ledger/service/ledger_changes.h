/* ledger_changes.h: GET /changes, the stream of a ledger's outcomes and row changes
 * (docs/reference/ledger-api.md).
 *
 * Each batch becomes a message on the disk when it is applied, and listeners read from there.  A message that
 * cannot be stored is a gap for them, and never stops the sequencer.  A heartbeat precedes the messages of
 * each new state, so a client never has a message that is newer than the last stamp that it saw. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_CHANGES_H
#define DSDN_LEDGER_SERVICE_LEDGER_CHANGES_H

#include "net/lines.h"
#include "net/server/server.h"
#include "products/ledger/service/change_files.h"
#include "statemachine/engine.h"

struct ledger;

struct ledger_changes {
    struct change_files files;
    const struct change_cursor *writing; /* the message that follows it is not stored yet; NULL: all are */
    struct dsdn_trouble storing;
    struct change_listener *listeners;
    uint32_t listener_cnt;
    uint64_t next, final, rollbacks; /* of the log, when the listeners were last woken */
    bool stale;                      /* likewise */
};

int ledger_changes_open(struct ledger *l, struct dsdn_error *error);
void ledger_changes_add(struct ledger *l, const struct dsdn_engine *e, const struct dsdn_prepared *batch);
void ledger_changes_turn(struct ledger *l);
void ledger_serve_changes(void *self, struct dsdn_request *r);

/* Of the newest state. */
struct change_cursor ledger_cursor(const struct ledger *l);

#endif
