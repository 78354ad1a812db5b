#include "sinks/committee/notary.h"

#include "roles/authority/receipts.h"
#include "roles/committee/queries.h"
#include "roles/dsdn.h"
#include "roles/reducers.h"
#include "roles/tables.h"

#include <stdlib.h>

enum {
    WANTS = 256,       /* receipts that the authority wants to say: more than it asks for at once */
    AGAIN_MS = 250, /* ... and a pause once two lists of signers failed */
    AT_ONCE = 6,       /* sessions: a seat has as many of one leader open, and one for his batch */
    PATIENCE_MS = 500, /* for the first ones who are asked; each time twice as long ... */
    LONGER = 4,        /* ... so often */
    WANTED_MS = 5000,  /* without being asked for so long nobody wants it any more */
    SEATS_LEN = (DSDN_FROST_MEMBERS_MAX + 7) / 8,
    BODY_MAX = 32 + SEATS_LEN,
    JUDGED = 64
};

/* A receipt that the authority wants to say, and its signature once there is one. */
struct want {
    uint64_t wanted_ms; /* 0: free */
    uint8_t receipt[32];
    uint32_t session; /* 0: none */
    uint32_t tries;
    uint64_t again_ms;
    bool good;
    uint64_t epoch;
    uint8_t group[32], digest[32], signature[64], signers[SEATS_LEN];
    uint32_t signers_len;
};

/* A receipt that this member found owed, and agreed to sign. */
struct judged {
    uint8_t digest[32], body[BODY_MAX];
    size_t len;
};

struct dsdn_notary {
    struct dsdn_notary_options options;
    struct want wants[WANTS];
    uint64_t time_ms, now_ms; /* of the newest dsdn_notary_begin */
    uint32_t sessions;        /* begun: each has a number of its own */
    struct judged judged[JUDGED];
    uint32_t judged_cnt;
};

struct dsdn_notary *dsdn_notary_new(const struct dsdn_notary_options *options)
{
    struct dsdn_notary *n = calloc(1, sizeof *n);
    if (n) n->options = *options;
    return n;
}

void dsdn_notary_free(struct dsdn_notary *n)
{
    free(n);
}

static const struct dsdn_state *state_of(const struct dsdn_notary *n)
{
    return dsdn_engine_state(dsdn_follow_engine(n->options.follow));
}

/* What is signed of a receipt by these seats in this epoch, if the state owes it. */
static dsdn_outcome owed(const struct dsdn_notary *n, const uint8_t receipt[32], uint64_t epoch,
                         struct dsdn_view signers, uint64_t time_ms, struct dsdn_ev_receipt_signed *e,
                         uint8_t digest[32])
{
    const struct dsdn_state *s = state_of(n);
    uint32_t row = dsdn_receipt_find(s, receipt);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(RECEIPT_UNKNOWN);
    dsdn_outcome outcome = dsdn_receipt_look_as(s, row, epoch, time_ms, e);
    if (outcome) return outcome;
    e->signers = signers;
    return dsdn_receipt_digest(e, n->options.genesis, digest, NULL) ? DSDN_UNMET(RECEIPT_SIGNERS)
                                                                    : DSDN_RESULT(OK);
}

/* ---- the authority's side ---- */

/* A place for something new: a free one, or that of what nobody wants any more. */
static struct want *place_for(struct dsdn_notary *n)
{
    struct want *oldest = NULL;
    for (uint32_t i = 0; i < WANTS; i++) {
        struct want *w = &n->wants[i];
        if (!w->session && (!oldest || w->wanted_ms < oldest->wanted_ms)) oldest = w;
    }
    return oldest;
}

/* Is the signature one for what is owed now, by an epoch that may sign now? */
static bool serves(const struct dsdn_notary *n, const struct want *w, struct dsdn_ev_receipt_signed *e)
{
    struct dsdn_ev_receipt_signed signed_ = *e;
    struct dsdn_committee_key key;
    uint8_t digest[32];
    if (!w->good || !dsdn_committee_signs(state_of(n), w->epoch, n->time_ms, &key)) return false;
    signed_.epoch = w->epoch;
    signed_.group = w->group;
    signed_.signers = (struct dsdn_view){w->signers, w->signers_len};
    if (dsdn_receipt_digest(&signed_, n->options.genesis, digest, NULL) || !dsdn_equal32(digest, w->digest))
        return false;
    signed_.signature = w->signature;
    *e = signed_;
    return true;
}

bool dsdn_notary_sign(void *notary, struct dsdn_ev_receipt_signed *e)
{
    struct dsdn_notary *n = notary;
    struct want *w = n->wants;
    while (w < n->wants + WANTS && (!w->wanted_ms || !dsdn_equal32(w->receipt, e->receipt))) w++;
    if (w < n->wants + WANTS && serves(n, w, e)) return true;
    if (w == n->wants + WANTS) {
        w = place_for(n);
        if (!w) return false;
        *w = (struct want){.good = false};
        memcpy(w->receipt, e->receipt, 32);
    }
    w->good = false;
    w->wanted_ms = n->now_ms + 1;
    return false;
}

static int begin_one(struct dsdn_notary *n, struct want *w, const struct dsdn_members *members,
                     uint64_t time_ms, uint64_t now_ms, struct dsdn_error *error)
{
    struct dsdn_ev_receipt_signed e;
    struct dsdn_members few;
    uint8_t body[BODY_MAX] = {0};
    dsdn_lead_few(n->options.lead, members, now_ms, &few);
    memcpy(body, w->receipt, 32);
    for (uint32_t i = 0; i < few.cnt; i++) {
        uint32_t seat = dsdn_members_place(members, few.list[i].id);
        body[32 + seat / 8] |= (uint8_t)(1u << seat % 8);
    }
    struct dsdn_view signers = {body + 32, (members->cnt + 7) / 8};
    struct dsdn_lead_work work = {
        .subject = DSDN_SUBJECT_RECEIPT,
        .sequence = dsdn_head(state_of(n))->sequence,
        .view = ++n->sessions,
        .body = {body, 32 + signers.len},
        .few = true,
        .until_ms = now_ms + ((uint64_t)PATIENCE_MS << (w->tries < LONGER ? w->tries : LONGER))};
    if (owed(n, w->receipt, members->epoch, signers, time_ms, &e, work.digest)) {
        w->wanted_ms = 0; /* no more, or not by this committee */
        return DSDN_OK;
    }
    w->epoch = members->epoch;
    memcpy(w->group, members->group_key, 32);
    memcpy(w->digest, work.digest, 32);
    memcpy(w->signers, signers.bytes, signers.len);
    w->signers_len = (uint32_t)signers.len;
    w->tries++;
    return dsdn_lead_begin(n->options.lead, &few, &work, now_ms, &w->session, error);
}

int dsdn_notary_begin(struct dsdn_notary *n, const struct dsdn_members *members, uint64_t time_ms,
                      uint64_t now_ms, struct dsdn_error *error)
{
    uint32_t open = 0;
    n->time_ms = time_ms;
    n->now_ms = now_ms;
    if (!members) return DSDN_OK;
    for (uint32_t i = 0; i < WANTS; i++) open += n->wants[i].session != 0;
    for (uint32_t i = 0; i < WANTS && open < AT_ONCE; i++) {
        struct want *w = &n->wants[i];
        if (!w->wanted_ms || w->session || w->good || now_ms < w->again_ms ||
            now_ms > w->wanted_ms + WANTED_MS)
            continue;
        int rc = begin_one(n, w, members, time_ms, now_ms, error);
        if (rc) return rc;
        open += w->session != 0;
    }
    return DSDN_OK;
}

bool dsdn_notary_ended(struct dsdn_notary *n, const struct dsdn_lead_end *end, uint64_t now_ms)
{
    struct want *w = n->wants;
    while (w < n->wants + WANTS && w->session != end->id) w++;
    if (w == n->wants + WANTS) return false;
    w->session = 0;
    w->again_ms = now_ms + (w->tries < 3 ? 0 : AGAIN_MS);
    w->good = end->good;
    if (end->good) memcpy(w->signature, end->signature, 64);
    return end->good;
}

/* ---- a member's side ---- */

static enum dsdn_seat_word refuse(struct dsdn_error *why, const char *text)
{
    dsdn_fail(why, DSDN_E_AUTHORITY, "%s", text);
    return DSDN_SEAT_NO;
}

/* Says yes when the body's receipt is owed as the digest has it. */
static enum dsdn_seat_word look(const struct dsdn_notary *n, const struct dsdn_member_message *ask,
                                struct dsdn_view body, uint64_t time_ms, struct dsdn_error *why)
{
    struct dsdn_ev_receipt_signed e;
    uint8_t digest[32];
    if (body.len <= 32 || body.len > BODY_MAX) return refuse(why, "the request does not identify a receipt and its signers");
    dsdn_outcome outcome = owed(n, body.bytes, ask->about.epoch,
                                (struct dsdn_view){body.bytes + 32, body.len - 32}, time_ms, &e, digest);
    if (!outcome)
        return dsdn_equal32(digest, ask->about.digest) ? DSDN_SEAT_YES
                                                       : refuse(why, "the receipt does not match this member's state");
    if (ask->about.sequence > dsdn_head(state_of(n))->sequence) {
        dsdn_fail(why, DSDN_E_AGAIN, "this member does not have the batch that created the receipt yet");
        return DSDN_SEAT_WAITS;
    }
    dsdn_fail(why, DSDN_E_AUTHORITY, "the receipt is not due in this member's state: %s",
              dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(outcome)));
    return DSDN_SEAT_NO;
}

static int judge(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                 enum dsdn_seat_word *word, struct dsdn_error *why)
{
    struct dsdn_notary *n = self;
    *word = look(n, ask, ask->body, time_ms, why);
    if (*word != DSDN_SEAT_YES) return DSDN_OK;
    struct judged *j = &n->judged[n->judged_cnt++ % JUDGED];
    memcpy(j->digest, ask->about.digest, 32);
    memcpy(j->body, ask->body.bytes, ask->body.len);
    j->len = ask->body.len;
    return DSDN_OK;
}

/* Do the seats that the receipt will name sign it, and no others?  So nobody is named for what he did not
 * look at. */
static bool names(const struct dsdn_members *members, struct dsdn_view seats, struct dsdn_view signers)
{
    uint8_t bits[SEATS_LEN] = {0};
    for (size_t at = 0; at + DSDN_MEMBER_SIGNER_LEN <= signers.len; at += DSDN_MEMBER_SIGNER_LEN) {
        uint32_t place = dsdn_members_place(members, dsdn_load16(signers.bytes + at));
        if (place != DSDN_NO_MEMBER) bits[place / 8] |= (uint8_t)(1u << place % 8);
    }
    return seats.len == (members->cnt + 7) / 8 && memcmp(seats.bytes, bits, seats.len) == 0;
}

/* What is owed can have changed since: it is signed, given back, or the epoch is over. */
static int promise(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                   enum dsdn_seat_word *word, struct dsdn_error *why)
{
    const struct dsdn_notary *n = self;
    struct dsdn_members members;
    const struct judged *j = n->judged;
    while (j < n->judged + JUDGED && !(j->len && dsdn_equal32(j->digest, ask->about.digest))) j++;
    if (j == n->judged + JUDGED)
        *word = refuse(why, "this member did not commit to it");
    else if (!dsdn_members_of(state_of(n), ask->about.epoch, &members) ||
             !names(&members, (struct dsdn_view){j->body + 32, j->len - 32}, ask->body))
        *word = refuse(why, "the signers differ from those listed in the receipt");
    else
        *word = look(n, ask, (struct dsdn_view){j->body, j->len}, time_ms, why);
    return DSDN_OK;
}

struct dsdn_seat_subject dsdn_notary_subject(struct dsdn_notary *n)
{
    return (struct dsdn_seat_subject){.judge = judge, .promise = promise, .self = n};
}
