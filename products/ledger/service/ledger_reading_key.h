/* ledger_reading_key.h: how long a host of a private ledger may work with its key
 * (docs/guide/private-ledger.md).
 *
 * A host faces the network, so its key may reach only a little into the future.  As its end nears:
 *
 *     60 days before   the host warns, once a day
 *     1 hour before    it gives no preconfirmation, and begins no takeover
 *     10 minutes       it signs nothing, and accepts no transaction
 *     2 minutes        it cannot open a block any more (log/reading_key.h)
 *
 * So what was promised has time to be signed, and what was signed to be posted and read back.  The process
 * keeps running, and says why it is not ready.  On a public ledger, these functions find nothing wrong. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_READING_KEY_H
#define DSDN_LEDGER_SERVICE_LEDGER_READING_KEY_H

#include "log/error.h"
#include "log/json.h"

struct health;
struct ledger;

#define LEDGER_READING_KEY_ADVICE                                                                            \
    "derive a later key from the master key with `dsdn reading-key`, and restart with it"

struct ledger_reading_key {
    uint64_t warned_day;
};

/* Refuses a key that a host must not hold.  The log is open. */
int ledger_reading_key_open(const struct ledger *l, struct dsdn_error *error);
void ledger_reading_key_turn(struct ledger *l);

/* INCOMPLETE: the key ends too soon for a promise or a takeover. */
int ledger_reading_key_check(const struct ledger *l, struct dsdn_error *error);
bool ledger_reading_key_signs(const struct ledger *l);
/* Whether a batch of this time can be posted. */
bool ledger_reading_key_seals(const struct ledger *l, uint64_t time_ms);

void ledger_reading_key_health(const struct ledger *l, struct health *health);
void ledger_reading_key_status(const struct ledger *l, struct dsdn_text *t);
void ledger_reading_key_metrics(const struct ledger *l, struct dsdn_text *t);

#endif
