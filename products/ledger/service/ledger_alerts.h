/* ledger_alerts.h: a sequencer or standby runs the auditor's checks (views/ledger_checks.h), and tells its
 * operator.
 *
 * Every finding gets a line in the log output.  The first of its kind raises an alert, which lasts until
 * other rules take effect, or until its batch is rolled back.  A restart begins at a checkpoint, so
 * DATA/alerts keeps them. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_ALERTS_H
#define DSDN_LEDGER_SERVICE_LEDGER_ALERTS_H

#include "log/json.h"
#include "views/ledger_checks.h"

#include <limits.h>

struct ledger;

enum ledger_alert_kind { ALERT_BOOKS, ALERT_INVARIANT, ALERT_FAILURE, ALERT_KINDS };

struct ledger_alert {
    uint64_t version, next; /* of the state that raised it; zero: none has */
    uint8_t batch_hash[32];
    char message[NOTE_MESSAGE_CAP];
};

struct ledger_alerts {
    struct ledger_alert list[ALERT_KINDS];
    bool told[ALERT_KINDS]; /* by this process */
    struct ledger_checks checks;
    uint64_t next;     /* the batch that they wait for */
    uint64_t check_at; /* clock_ticks from which an extra check may run */
    char path[PATH_MAX];
};

int ledger_alerts_open(struct ledger *l, struct dsdn_error *error);
void ledger_alerts_close(struct ledger_alerts *alerts);

/* For each batch of the log. */
int ledger_alerts_batch(struct ledger *l, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                        struct dsdn_error *error);
/* Also checks the newest state when there is time, as `--verify --follow` does. */
int ledger_alerts_turn(struct ledger *l, struct dsdn_error *error);

bool ledger_alert_is_raised(const struct ledger *l, enum ledger_alert_kind kind, const struct dsdn_state *s);
void ledger_alerts_metrics(const struct ledger *l, struct dsdn_text *t);

#endif
