/* lead.h: what a member does when others are to sign with it: it asks, gathers, and makes one signature of
 * what it got (log/frost.h).  Several sessions at once; no socket, no clock:
 *
 *     dsdn_lead_begin(l, &members, &work, now, &error);
 *     while (dsdn_lead_next(l, now, &out)) send(out.member, out.tag, out.head, out.body);
 *     an answer came:  dsdn_lead_hear(l, tag, message, now)      none came:  dsdn_lead_lost(l, tag, why, now)
 *     while (dsdn_lead_ended(l, now, &end)) ...
 *
 *     LOOK ── who can sign what? ──▶ COMMIT ── the first `threshold` who do ──▶ SIGN ──▶ a signature
 *       ▲                              │ ▲                                       │
 *       └────── too few of them ───────┘ └── without who is silent or refuses ───┘
 *
 * Its own seat is a member like the others: the caller hands it its questions without a socket.  Whoever
 * sends a wrong partial signature is named, with the two messages that prove it.  Who failed signs only where
 * others are too few, for a while.
 */
#ifndef DSDN_SINKS_COMMITTEE_LEAD_H
#define DSDN_SINKS_COMMITTEE_LEAD_H

#include "log/source.h"
#include "sinks/committee/record.h"

#define DSDN_LEAD_SESSIONS 16u /* at once */

struct dsdn_lead_options {
    const uint8_t *genesis;          /* hash; outlives it, as key and record do */
    const struct dsdn_sign_key *key; /* this member's own, which finds it among the members */
    struct dsdn_member_record *record; /* takes what members sign; NULL: nobody will have to show it */
    /* Member `id` sent a wrong partial signature: SIGN and PARTIAL, for dsdn_partial_lies.  NULL: nobody
     * asks. */
    void (*lied)(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial);
    void *self;
};

struct dsdn_lead;

struct dsdn_lead *dsdn_lead_new(const struct dsdn_lead_options *options); /* NULL: no memory */
void dsdn_lead_free(struct dsdn_lead *l);

/* What is to be signed. */
struct dsdn_lead_work {
    enum dsdn_subject subject;
    uint64_t sequence;
    uint32_t view;
    uint8_t digest[32];
    struct dsdn_view body; /* what the seats judge; copied */
    bool look;             /* BATCH: another batch may have to come first (stand.h) */
    uint64_t height;       /* ... of its da_origin, which signers must have read */
    bool few;              /* the members are those of dsdn_lead_few: it is over when one of them fails */
    uint64_t until_ms;     /* it is given up then */
    uint64_t lag_max;      /* BATCH: a batch whose da_origin is further below `height` has expired */
};

/* dsdn_lead_few chooses as many members as a signature takes, for what names its signers before they sign: this one, and of
 * the others those who signed last time before those who did not. */
void dsdn_lead_few(const struct dsdn_lead *l, const struct dsdn_members *members, uint64_t now_ms, struct dsdn_members *few);
/* dsdn_lead_shuns: of late this member did not answer, or failed otherwise. */
bool dsdn_lead_shuns(const struct dsdn_lead *l, const uint8_t key[32], uint64_t now_ms);

/* dsdn_lead_begin takes it up; the members are copied, and this one is among them.  *id names the session.  AGAIN: there are
 * DSDN_LEAD_SESSIONS. */
int dsdn_lead_begin(struct dsdn_lead *l, const struct dsdn_members *members,
                    const struct dsdn_lead_work *work, uint64_t now_ms, uint32_t *id,
                    struct dsdn_error *error);
void dsdn_lead_stop(struct dsdn_lead *l, uint32_t id); /* and nothing is heard of it any more */

struct dsdn_lead_out {
    uint32_t member;    /* place in the list */
    const uint8_t *key; /* the member's own */
    uint64_t tag;
    struct dsdn_view head, body; /* until the next call */
};
bool dsdn_lead_next(struct dsdn_lead *l, uint64_t now_ms, struct dsdn_lead_out *out);
void dsdn_lead_hear(struct dsdn_lead *l, uint64_t tag, struct dsdn_view message, uint64_t now_ms);
void dsdn_lead_lost(struct dsdn_lead *l, uint64_t tag, uint64_t now_ms);

struct dsdn_lead_end {
    uint32_t id;
    bool good;
    struct dsdn_lead_work work; /* with `look` perhaps another batch than was begun */
    uint8_t signature[64];
    uint32_t attempts;
    uint64_t ms;           /* that it took */
    struct dsdn_error why; /* when it is not good */
};
/* dsdn_lead_ended hands out a session that is over; its work is good until the next call. */
bool dsdn_lead_ended(struct dsdn_lead *l, uint64_t now_ms, struct dsdn_lead_end *end);

#endif
