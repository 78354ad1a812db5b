/* ledger_standby.h: the sequencer's end of the link to its standby (ledger_link.h), which --standby-address turns on.
 *
 * The sequencer dials the key that the log names, and accepts no other.  A *round* sends whatever the standby lacks of the
 * publisher's batches, in their order, and then a mark.  The first round of a link therefore catches the standby up, and each
 * later one has a group of transactions or a closed batch.  An idle sequencer sends empty rounds, which show that it is alive.
 *
 * A mark stays valid when the link is made again.  Once it is acknowledged, every batch that was closed or open at its round is
 * on the standby's disk or on Celestia, unless the publisher has given it up meanwhile. */
#ifndef DSDN_SERVICES_COORDINATOR_LEDGER_STANDBY_H
#define DSDN_SERVICES_COORDINATOR_LEDGER_STANDBY_H

#include "net/lines.h"
#include "services/coordinator/ledger_link.h"
#include "sinks/publish/standby_journal.h"

struct coordinator;

/* What the present link has carried. */
struct ledger_standby_sent {
    bool is_welcome;                          /* the standby has spoken */
    uint64_t first_mark;                      /* 0: there was no round yet */
    uint8_t closed[DSDN_STANDBY_BATCHES][32]; /* hashes, by sequence in a ring */
    uint64_t opening;                         /* of the open batch; 0: none */
    size_t body_len;                          /* of that batch */
};

struct ledger_standby {
    struct identity *identity; /* NULL: there is no --standby-address */
    struct dialer *dialer;
    struct ledger_link link;
    uint8_t key[32]; /* that was dialled last */
    struct ledger_standby_sent sent;
    uint64_t mark, acknowledged;  /* the newest of each */
    uint64_t awaited, awaited_ms; /* an unacknowledged mark, and since when; all times are by clock_ticks */
    uint64_t round_ms, dial_ms, backoff_ms;
    struct dsdn_trouble trouble;
};

int ledger_standby_open(struct coordinator *c, struct dsdn_error *error);
void ledger_standby_close(struct ledger_standby *s);
/* At every tick, after the publisher's step. */
void ledger_standby_turn(struct coordinator *c);

/* Whether the standby that the log names has caught up, and answers promptly. */
bool ledger_standby_is_ready(const struct coordinator *c);
/* Sends a round at once, without waiting, and returns its mark.  Call it before syncing the same group here, so that the two
 * syncs overlap. */
uint64_t ledger_standby_send(struct coordinator *c);
/* Acknowledgements arrive whenever the loop turns. */
bool ledger_standby_holds(const struct coordinator *c, uint64_t mark);

#endif
