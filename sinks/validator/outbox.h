/* outbox.h: turns a validator's duties into signed transactions, and repeats each until the log has it.  No I/O and no clock.
 *
 *     dsdn_outbox_turn(o, &view);
 *     if (the state does not show the effect yet)                          for each duty, the most important first
 *         dsdn_outbox_put(o, &(struct dsdn_duty){event, subject}, &fields);
 *     while (dsdn_outbox_next(o, &out)) submit(out.bundle);
 *
 * A duty is derived from the state and offered in every turn for as long as it is due.  So nothing is stored, and restarts,
 * rollbacks, expiry and nonces that another program has used need no code in the duty.
 *
 * One urgent and one routine transaction can be pending.  Each place goes to the first duty of the turn that can use it, and a
 * transaction whose duty is no longer offered is no longer repeated.  It may still reach the log, so a duty's events must do no harm
 * when they come twice.  A routine duty that is still due after its nonce was used waits, twice as long each time, up to an hour.
 * Routine duties leave enough of the free allowances, for gas and for forced inclusion, that urgent ones cost nothing.
 *
 * A sequencer that holds the log's time back could include a report too early, and so use up its nonce without effect.  An urgent
 * duty is therefore forced as a copy that the sequencer cannot touch: it has a nonce of its own, and offers no gas, which is valid
 * only in forced inclusion (docs/rules/gas.md). */
#ifndef DSDN_SINKS_VALIDATOR_OUTBOX_H
#define DSDN_SINKS_VALIDATOR_OUTBOX_H

#include "log/batch.h"
#include "roles/dsdn.h"

#define DSDN_DUTY_NEVER_FORCED UINT64_MAX
#define DSDN_DUTY_FORCE_MS     300000u /* the usual patience with the sequencer */

struct dsdn_duty {
    uint32_t event;          /* dsdn_EVENT_...; with `subject` it identifies the duty from turn to turn */
    uint64_t subject;        /* a window, a proposal, the first record ... */
    uint64_t force_after_ms; /* time after the first signing at which it is also posted for forced inclusion */
    bool urgent;             /* stake depends on it */
    bool once;               /* routine, and the state will not show its effect, so it is done when its nonce is used */
};

struct dsdn_outbox_view {
    const struct dsdn_state *state;
    uint64_t time_ms, now_ms; /* Unix time; monotonic time */
    bool cut_off;             /* no coordinator can be reached, so forced inclusion does not wait */
};

enum dsdn_outbox_place { DSDN_OUTBOX_ROUTINE, DSDN_OUTBOX_URGENT, DSDN_OUTBOX_COPY, DSDN_OUTBOX_PLACES };

struct dsdn_outgoing {
    struct dsdn_view bundle; /* valid until the next turn */
    enum dsdn_outbox_place place;
    bool forced; /* it goes to Celestia; unless it is the copy, to a coordinator as well */
};

struct dsdn_outbox;

/* The key must outlive the outbox.  NULL: no memory. */
struct dsdn_outbox *dsdn_outbox_new(const struct dsdn_sign_key *key);
void dsdn_outbox_free(struct dsdn_outbox *o);

/* For other transactions of the key, between turns.  dsdn_outbox_reserve returns a nonce that the outbox has not used and will not
 * use.  After dsdn_outbox_skip it does not take the next nonce of this state. */
uint64_t dsdn_outbox_reserve(struct dsdn_outbox *o, const struct dsdn_state *s);
void dsdn_outbox_skip(struct dsdn_outbox *o, const struct dsdn_state *s);

/* dsdn_outbox_turn begins a turn.  The state is the newest one, and must not change before the last dsdn_outbox_next. */
void dsdn_outbox_turn(struct dsdn_outbox *o, const struct dsdn_outbox_view *view);

/* dsdn_outbox_resume: this process has not run for a while, so the urgent transaction may be in a block that it has yet to read.  Its
 * copy waits a few seconds, once for each duty. */
void dsdn_outbox_resume(struct dsdn_outbox *o, uint64_t now_ms);

/* dsdn_outbox_put offers a duty that is one event of type duty->event.  True: a new transaction was signed. */
bool dsdn_outbox_put(struct dsdn_outbox *o, const struct dsdn_duty *duty, const void *fields);

/* The same in steps, for several events or an encoded payload.  dsdn_outbox_begin offers the duty.  If it returns true, add the
 * events and call dsdn_outbox_end.  Adding returns false, and adds nothing, if the event is invalid or the transaction would
 * exceed 16 KiB. */
bool dsdn_outbox_begin(struct dsdn_outbox *o, const struct dsdn_duty *duty);
bool dsdn_outbox_add(struct dsdn_outbox *o, uint32_t event, const void *fields);
bool dsdn_outbox_add_payload(struct dsdn_outbox *o, uint32_t event, uint8_t version, struct dsdn_view payload);
bool dsdn_outbox_end(struct dsdn_outbox *o);

/* dsdn_outbox_next returns a transaction to submit now.  False: the turn is over. */
bool dsdn_outbox_next(struct dsdn_outbox *o, struct dsdn_outgoing *out);

#endif
