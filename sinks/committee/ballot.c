#include "sinks/committee/ballot.h"

#include "log/fork_choice.h"
#include "sinks/committee/stand.h"

#include <stdlib.h>

/* So many turns the leader of a signed batch has to bring it to the primary, before another one does. */
enum { PATIENCE = 6, BAD_MOST = 8 /* batches that are judged in vain in one turn: each costs time */ };

struct dsdn_ballot {
    struct dsdn_ballot_options options;
    /* of one sequence */
    uint64_t sequence;
    uint8_t prev[32]; /* the log ends in this batch */
    uint32_t view;    /* the highest in which it answered */
    uint32_t bad;     /* batches in this view that were none */
    bool committed;   /* in this view, to ... */
    uint8_t digest[32];
    struct dsdn_buffer batch; /* ... this batch, which is good */
    struct dsdn_signing signed_in;
    struct dsdn_buffer signers; /* of the session in which it signed */
    uint64_t signed_ms;
};

struct dsdn_ballot *dsdn_ballot_new(const struct dsdn_ballot_options *options)
{
    struct dsdn_ballot *b = calloc(1, sizeof *b);
    if (b) b->options = *options;
    return b;
}

void dsdn_ballot_free(struct dsdn_ballot *b)
{
    if (!b) return;
    dsdn_buffer_free(&b->batch);
    dsdn_buffer_free(&b->signers);
    free(b);
}

static const struct dsdn_state *state_of(const struct dsdn_ballot *b)
{
    return dsdn_engine_state(dsdn_follow_engine(b->options.follow));
}

static uint64_t lag_of(const struct dsdn_ballot *b)
{
    return (uint64_t)DSDN_SETTING(state_of(b), origin_lag_max);
}

struct dsdn_turn dsdn_ballot_turn(const struct dsdn_ballot *b, uint64_t time_ms)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(b));
    return dsdn_members_turn(b->options.members, head->sequence, head->time_ms, time_ms, b->options.slot_ms);
}

/* ---- may he ask? ---- */

static enum dsdn_seat_word say(enum dsdn_seat_word word, struct dsdn_error *why, const char *text)
{
    dsdn_fail(why, word == DSDN_SEAT_WAITS ? DSDN_E_AGAIN : DSDN_E_CHAIN, "%s", text);
    return word;
}

/* On a log that has batches it may have signed others, which a new lock does not know: it signs none before
 * they cannot count any more.  The publisher ends that wait: it knows the primary's head, and the follower
 * may be far behind it. */
static bool too_fresh(const struct dsdn_ballot *b)
{
    return dsdn_signer_fresh(b->options.signer) && dsdn_head(state_of(b))->sequence;
}

bool dsdn_ballot_is_open(const struct dsdn_ballot *b)
{
    return !too_fresh(b);
}

/* Is it this leader's turn?  Clocks may differ by one. */
static bool may_lead(const struct dsdn_ballot *b, const struct dsdn_signing *about, uint64_t time_ms)
{
    const struct dsdn_members *m = b->options.members;
    uint32_t leader = (uint32_t)((about->sequence + about->view) % m->cnt), slot = b->options.slot_ms;
    return m->list[leader].id == about->leader &&
           about->view >= dsdn_ballot_turn(b, time_ms > slot ? time_ms - slot : 0).view &&
           about->view <= dsdn_ballot_turn(b, time_ms + slot).view;
}

static void enter_view(struct dsdn_ballot *b, uint32_t view)
{
    b->view = view;
    b->committed = false;
    b->bad = 0;
}

/* A view or a time that lies ahead of the clock was noted while the clock was wrong.  ballot.h says why it may be forgotten. */
static void forget_the_future(struct dsdn_ballot *b, uint64_t time_ms)
{
    if (b->view > dsdn_ballot_turn(b, time_ms + b->options.slot_ms).view) enter_view(b, 0);
    if (b->signed_ms > time_ms) b->signed_ms = time_ms;
}

static enum dsdn_seat_word hear_leader(struct dsdn_ballot *b, const struct dsdn_signing *about,
                                       uint64_t time_ms, struct dsdn_error *why)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(b));
    if (about->sequence > head->sequence)
        return say(DSDN_SEAT_WAITS, why, "this member does not have the previous batch yet");
    if (about->sequence < head->sequence)
        return say(DSDN_SEAT_NO, why, "this member has a different batch with this sequence number");
    if (too_fresh(b))
        return say(DSDN_SEAT_WAITS, why,
                   "this member's signer lock is new; it waits until anything it signed earlier has expired");
    if (!may_lead(b, about, time_ms))
        return say(DSDN_SEAT_NO, why, "it is not this member's turn to lead; check both clocks");
    if (b->sequence != head->sequence || !dsdn_equal32(b->prev, head->batch_hash)) {
        b->sequence = head->sequence;
        memcpy(b->prev, head->batch_hash, 32);
        enter_view(b, 0);
        b->batch.len = b->signers.len = 0;
        b->signed_ms = 0;
    }
    forget_the_future(b, time_ms);
    if (about->view < b->view) return say(DSDN_SEAT_NO, why, "the next leader's turn has started");
    if (about->view > b->view) enter_view(b, about->view);
    return DSDN_SEAT_YES;
}

/* ---- where it stands ---- */

/* What it signed for the next sequence and may not replace. */
static const struct dsdn_signed *held(const struct dsdn_ballot *b, struct dsdn_stand *stand)
{
    struct dsdn_follow_status log;
    uint8_t header[DSDN_HEADER_LEN];
    const struct dsdn_signed *lock = dsdn_signer_find(b->options.signer, b->sequence);
    dsdn_follow_status(b->options.follow, &log);
    *stand = (struct dsdn_stand){.height = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete};
    if (!lock ||
        dsdn_signer_allows(b->options.signer, b->sequence, log.newest.height, stand->height, lag_of(b)))
        return NULL;
    dsdn_header_encode(&lock->header, header);
    dsdn_batch_message(header, stand->digest);
    stand->state = DSDN_STAND_HOLDS;
    return lock;
}

static bool under_way(const struct dsdn_ballot *b, const struct dsdn_signed *lock, uint16_t leader,
                      uint64_t time_ms)
{
    return !lock->bytes || /* the primary has it */
           !dsdn_equal32(lock->header.publisher, b->options.members->group_key) || /* another committee's, which ends it */
           (b->signed_ms && b->signed_in.leader != leader &&
            time_ms < b->signed_ms + (uint64_t)PATIENCE * b->options.slot_ms);
}

/* The wait only saves a second fee: the lock still allows no other batch. */
void dsdn_ballot_stop_waiting(struct dsdn_ballot *b, uint16_t leader)
{
    if (b->signed_in.leader == leader) b->signed_ms = 0;
}

static int look(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body,
                enum dsdn_seat_word *word, struct dsdn_error *why)
{
    struct dsdn_ballot *b = self;
    struct dsdn_stand stand;
    *word = hear_leader(b, &ask->about, time_ms, why);
    if (*word != DSDN_SEAT_YES) return DSDN_OK;
    int rc = b->sequence ? DSDN_OK : dsdn_signer_begins(b->options.signer, why);
    if (rc) return rc;
    const struct dsdn_signed *lock = held(b, &stand);
    if (lock && under_way(b, lock, ask->from, time_ms)) {
        stand.state = DSDN_STAND_UNDER_WAY;
    } else if (lock) {
        if (!dsdn_equal32(stand.digest, ask->about.digest))
            stand.batch = (struct dsdn_view){lock->bytes, lock->len};
        if (b->signers.len && dsdn_equal32(b->signed_in.digest, stand.digest)) {
            stand.signed_in = b->signed_in;
            stand.signers = (struct dsdn_view){b->signers.bytes, b->signers.len};
        }
    }
    return dsdn_stand_write(&stand, body, why);
}

/* ---- signing ---- */

static int judge(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                 enum dsdn_seat_word *word, struct dsdn_error *why)
{
    struct dsdn_ballot *b = self;
    const struct dsdn_members *m = b->options.members;
    struct dsdn_stand stand;
    struct dsdn_batch batch;
    uint8_t digest[32];
    *word = hear_leader(b, &ask->about, time_ms, why);
    if (*word != DSDN_SEAT_YES) return DSDN_OK;
    if (b->committed) { /* found good before, in this very view and on this very log */
        if (!dsdn_equal32(b->digest, ask->about.digest))
            *word = say(DSDN_SEAT_NO, why, "the leader already proposed a different batch in this turn");
        return DSDN_OK;
    }
    const struct dsdn_signed *lock = held(b, &stand);
    *word = DSDN_SEAT_NO;
    if (lock && !dsdn_equal32(stand.digest, ask->about.digest))
        return say(DSDN_SEAT_NO, why, "this member already signed a different batch with this sequence number"), DSDN_OK;
    if (lock && under_way(b, lock, ask->from, time_ms))
        return *word = say(DSDN_SEAT_WAITS, why, "the batch was just signed and is being published"), DSDN_OK;
    if (dsdn_batch_decode(ask->body.bytes, ask->body.len, &batch, why)) return DSDN_OK;
    dsdn_batch_message(batch.bytes, digest);
    if (!dsdn_equal32(digest, ask->about.digest) || batch.header.sequence != ask->about.sequence ||
        batch.header.committee_epoch != m->epoch || !dsdn_equal32(batch.header.publisher, m->group_key))
        return say(DSDN_SEAT_NO, why, "the batch does not match the signing request"), DSDN_OK;
    if (batch.header.time_ms > time_ms + DSDN_CLOCK_SLACK_MS)
        return say(DSDN_SEAT_NO, why, "the batch's time is more than two minutes ahead of this member's clock"), DSDN_OK;
    if (b->bad >= BAD_MOST)
        return say(DSDN_SEAT_NO, why, "the leader proposed too many invalid batches in this turn"), DSDN_OK;
    int rc = dsdn_follow_judge(b->options.follow, &batch, why);
    if (rc == DSDN_E_NO_MEMORY) return rc;
    if (rc == DSDN_E_AGAIN) *word = DSDN_SEAT_WAITS;
    b->bad += *word == DSDN_SEAT_NO && rc;
    if (rc) return DSDN_OK;
    b->batch.len = 0;
    rc = dsdn_buffer_add(&b->batch, batch.bytes, batch.len, why);
    if (rc) return rc;
    memcpy(b->digest, digest, 32);
    b->committed = true;
    *word = DSDN_SEAT_YES;
    return DSDN_OK;
}

/* The lock of protocol.md, section 9: (sequence, header hash, da_origin), with the batch itself, so that
 * whoever leads next can finish what this leader began. */
static int promise(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                   enum dsdn_seat_word *word, struct dsdn_error *why)
{
    struct dsdn_ballot *b = self;
    struct dsdn_follow_status log;
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    *word = hear_leader(b, &ask->about, time_ms, why);
    if (*word != DSDN_SEAT_YES) return DSDN_OK;
    if (!b->committed || !dsdn_equal32(b->digest, ask->about.digest))
        return *word = say(DSDN_SEAT_NO, why, "this member did not commit to it in this turn"), DSDN_OK;
    int rc = dsdn_batch_decode(b->batch.bytes, b->batch.len, &batch, why);
    if (rc) return rc;
    dsdn_follow_status(b->options.follow, &log);
    rc = dsdn_signer_hold(b->options.signer, &batch, log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete,
                          lag_of(b), &answer, why);
    if (rc) return rc;
    if (answer == DSDN_SIGN_REFUSE)
        return *word = say(DSDN_SEAT_NO, why, "this member already signed a different batch with this sequence number"), DSDN_OK;
    b->signed_in = ask->about;
    b->signed_ms = time_ms;
    b->signers.len = 0;
    return dsdn_buffer_add(&b->signers, ask->body.bytes, ask->body.len, why);
}

struct dsdn_seat_subject dsdn_ballot_subject(struct dsdn_ballot *b)
{
    return (struct dsdn_seat_subject){.look = look, .judge = judge, .promise = promise, .self = b};
}
