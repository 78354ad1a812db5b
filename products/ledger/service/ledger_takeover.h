/* ledger_takeover.h: the standby's end of the link (ledger_link.h), and the decision to take over.
 *
 *     NEW --(the sequencer connects)--> SERVING --(--take-over, or --take-over-after)--> REFUSING
 *                                         ^ v
 *                                        BEHIND
 *
 * This *stance* belongs to one key as the standby for one epoch.  REFUSING is for good.  It is durable in
 * DATA/stance before it has any effect.  A preconfirmation needs the standby's acknowledgement, and the
 * standby signs only once it refuses those for good.  So its journal has every preconfirmation of the old key
 * by then, and its publisher goes on from that journal as after a crash.  It is therefore safe to take over
 * from a sequencer that is alive.  Whichever key wins the race for a batch keeps the promises.
 *
 * By itself, a standby takes over only with proof that it can post (ledger_rescue.h), and for two reasons.
 * Either it has posted a batch that the sequencer could not, or the sequencer has been silent on the link.
 * A sequencer sends empty rounds while it is idle, unless it cannot read Celestia.  Its silence counts only:
 *
 * - while SERVING, since a sequencer without --standby-address is always silent;
 * - while this process runs and reads Celestia, since it could not have heard the sequencer or posted
 *   otherwise;
 * - since the last batch that the link had not carried, since that shows a sequencer that works behind a
 *   partition.
 *
 * A data directory may come from a backup, whose journal lacks preconfirmations that it had acknowledged. The
 * sign of that is a new batch in the log that the journal does not have, before the link has come up.  The
 * stance is then BEHIND until the sequencer has sent its journal again.  A standby that was only off looks
 * the same, so silence still ends in a takeover, but not before all those preconfirmations would have lapsed.
 */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_TAKEOVER_H
#define DSDN_LEDGER_SERVICE_LEDGER_TAKEOVER_H

#include "net/lines.h"
#include "products/ledger/service/ledger_link.h"

struct dsdn_sys_row_head;
struct ledger;

enum ledger_stance { LEDGER_STANCE_NEW, LEDGER_STANCE_SERVING, LEDGER_STANCE_REFUSING, LEDGER_STANCE_BEHIND };

struct ledger_takeover {
    struct {
        uint64_t epoch;
        uint8_t key[32];
        enum ledger_stance value;
    } stance;       /* as in the file */
    uint64_t epoch; /* that this process is taking over, or has; 0: none */

    struct identity *identity;
    struct listener *listener; /* NULL: there is no --standby-listen */
    struct ledger_link link;
    uint64_t silence_ms, turn_ms; /* the second is by clock_ticks */
    bool has_told_silence;
    bool has_linked;              /* this process has had the sequencer's whole journal */
    uint64_t first_new;           /* the first batch that the data directory did not have at the start */
    uint64_t silence_height;      /* where the silence reached its limit */
    bool is_recall, has_answered; /* of the link (ledger_recall.h) ... */
    uint64_t recalled;            /* ... which has carried the records up to this number */
    struct dsdn_trouble refusing, unfit, behind;
};

int ledger_takeover_open(struct ledger *l, struct dsdn_error *error);
void ledger_takeover_close(struct ledger_takeover *t);
/* Call it for each batch of the log, before the journal forgets it. */
void ledger_takeover_applied(struct ledger *l, const struct dsdn_sys_row_head *head, uint64_t sequence);
/* Call it after the role is known, and before the publisher's step. */
int ledger_takeover_turn(struct ledger *l, struct dsdn_error *error);

/* The stance of this key as the standby that would begin that epoch. */
enum ledger_stance ledger_takeover_stance(const struct ledger *l, uint64_t epoch);

#endif
