/* health.c: whether a transaction that is submitted now will be published soon. */
#include "services/sequencer/sequencer.h"

static const char *advice_for(enum dsdn_publisher_state state)
{
    return state == DSDN_PUBLISHER_NO_AUTHORITY ? "set --key to the sequencer's key, which the genesis or the log names"
           : state == DSDN_PUBLISHER_HALTED     ? "install a newer version"
                                                : "wait";
}

bool sequencer_is_refused(const struct sequencer *seq)
{
    const struct dsdn_submitter_trouble *posting = dsdn_submitter_trouble(seq->submitter);
    return posting->cnt > DSDN_OUTAGE_REFUSALS || (posting->cnt && posting->meaning.outcome == DSDN_OUTCOME_REFUSED);
}

bool sequencer_lacks_node(const struct sequencer *seq)
{
    const struct dsdn_da_health health = dsdn_da_health(seq->da);
    return health.cannot_post && !health.cannot_read && !seq->da->from_peers;
}

static void judge_publishing(struct health *h, const struct sequencer *seq, enum dsdn_publisher_state state)
{
    const struct dsdn_submitter_trouble *posting = dsdn_submitter_trouble(seq->submitter);
    /* Without a share there is nothing to wait for: the next one is of a new key, and ends the wait (dsdn_seats_begin). */
    if (state == DSDN_PUBLISHER_FRESH_LOCK && sequencer_member_key(seq) && dsdn_zero32(seq->key.public_key)) return;
    if (state == DSDN_PUBLISHER_NO_AUTHORITY && sequencer_forwards(seq)) return; /* others publish for it */
    if (state == DSDN_PUBLISHER_NO_AUTHORITY && seq->hooks.stands_by && seq->hooks.stands_by(seq))
        health_because(h, "STANDBY", "submit to the sequencer", "this is the standby, which reads the log and signs nothing");
    else if (state != DSDN_PUBLISHER_PUBLISHING && state != DSDN_PUBLISHER_FULL && state != DSDN_PUBLISHER_NEEDS_DIRECT)
        health_because(h, dsdn_publisher_state_name(state), advice_for(state), "%s",
                       dsdn_publisher_state_text(state));
    else if (sequencer_is_refused(seq))
        health_because(h, "POSTING", posting->meaning.advice, "the Celestia node does not accept batches: %s",
                       posting->error.message);
    else if (sequencer_lacks_node(seq))
        health_because(h, "POSTING", "check that the Celestia node is running and reachable, and that it accepts the token",
                       "the Celestia node does not respond, so this host cannot post; it reads from other sources meanwhile");
}

void publish_health(const struct sequencer *seq, struct health *h)
{
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(seq->publisher, &publisher);
    judge_publishing(h, seq, publisher.state);
    if (publisher.state == DSDN_PUBLISHER_CATCHING_UP) return;
    if (seq->hooks.health) seq->hooks.health(seq, h);
    rival_health(seq, h);
}
