/* conduct.h: what participants did wrong, with the evidence.
 *
 * Misconduct stops no run, and only a decisive wrong root (claims.h) makes the log false: fork choice settles
 * double signatures and passes over invalid batches.  An ID depends only on what was signed, so a deed has
 * the same ID in every run and from every source, and it can be added to a list any number of times.
 *
 * A breach of a ledger's books or invariants is a case too: the log is valid, but its rules have a bug.
 *
 * A batch that breaks preconfirmations is one case, however many it breaks.  So all who hold one get the same
 * ID.
 *
 * A competing branch makes a case for each of its batches.  So the pairs of headers of one signer at
 * consecutive sequences form an incident.  The ID of one pair acknowledges those of its incident that were
 * published no later. */
#ifndef DSDN_AUDIT_VERDICT_CONDUCT_H
#define DSDN_AUDIT_VERDICT_CONDUCT_H

#include "products/audit/decide/claims.h"
#include "log/preconfirmation.h"
#include "statemachine/follow.h"
#include "views/known.h"
#include "views/ledger_checks.h"

/* The numbers are part of the ID. */
enum misconduct_kind {
    MISCONDUCT_WRONG_ROOT,
    MISCONDUCT_INVALID_BATCH,
    MISCONDUCT_DOUBLE_SIGNATURE,
    MISCONDUCT_DOUBLE_CERTIFICATE,
    MISCONDUCT_BREACH,
    MISCONDUCT_BROKEN_PRECONFIRMATION,
    MISCONDUCT_KINDS
};
const char *misconduct_kind_name(enum misconduct_kind kind);

struct misconduct {
    uint8_t id[32];
    enum misconduct_kind kind;
    uint64_t sequence;  /* the batch that it is about */
    uint8_t signer[32]; /* zero: the sequencer for a root, nobody for a breach, and the quorum otherwise */
    uint64_t seen_at;   /* where it was published: a height for the headers of `evidence`, or else a batch */
    bool decisive;
    int code; /* with which the audit ends unless this is acknowledged */
    char message[256];
    union {
        struct {
            uint8_t claimed[32], computed[32];
        } root;
        struct {
            char invariant[NOTE_NAME_CAP], detail[NOTE_TEXT_CAP];
            uint64_t count;
        } breach; /* in one of the batches from `sequence` to `seen_at` */
        struct {
            const struct dsdn_preconfirmation *promise; /* borrowed */
            uint8_t header[DSDN_BATCH_FIXED_LEN];
        } broken;
        uint8_t
            headers[2][DSDN_BATCH_FIXED_LEN]; /* with their signatures; an invalid batch has only the first */
    } evidence;

    /* Set by conduct_review.  Until then a case is an incident of its own. */
    uint8_t incident[32]; /* the ID of the incident's newest case */
    size_t incident_cnt;  /* its cases */
    bool covered;         /* by the acknowledgement of one of them */
};

void misconduct_of_claim(struct misconduct *m, const struct claim *wrong, const uint8_t truth[32]);
void misconduct_of_breach(struct misconduct *m, const struct ledger_note *breach);
/* `header` is that of the promised batch, with its signature.  `difference` completes "the batch ...". */
void misconduct_of_preconfirmation(struct misconduct *m, const struct dsdn_preconfirmation *promise,
                                   const uint8_t header[DSDN_BATCH_FIXED_LEN], const char *difference);
/* From a follower's event of kind EVIDENCE.  NO_MEMORY if the follower could not copy the headers. */
int misconduct_of_event(struct misconduct *m, const struct dsdn_follow_event *event, uint64_t height,
                        struct dsdn_error *error);
struct dsdn_error misconduct_error(const struct misconduct *m);
/* Whether its evidence is two headers.  Only such cases form incidents. */
bool misconduct_is_pair(const struct misconduct *m);

/* A set, ordered by sequence, kind and ID.  Zero it first. */
struct conduct {
    struct misconduct *list;
    size_t cnt, cap;
};

/* Of two entries with one ID, a decisive one stays, or else the one that was seen earlier.  `is_news` may be
 * NULL. */
int conduct_add(struct conduct *conduct, const struct misconduct *m, bool *is_news, struct dsdn_error *error);
bool conduct_has_breach(const struct conduct *conduct, const struct ledger_note *breach);
void conduct_free(struct conduct *conduct); /* leaves it zeroed */

/* The list of --known has IDs, and keys of validators, which stand for all their wrong roots. */

/* Finds the incidents, and what is acknowledged of each.  Call it after either argument has changed. */
void conduct_review(struct conduct *conduct, const struct known *known);

/* A decisive root cannot be acknowledged. */
bool misconduct_is_known(const struct misconduct *m, const struct known *known);

size_t conduct_known_cnt(const struct conduct *conduct, const struct known *known);

enum gravity { GRAVITY_KNOWN, GRAVITY_WRONG_ROOT, GRAVITY_BREACH, GRAVITY_BATCH, GRAVITY_DECISIVE };
enum gravity misconduct_gravity(const struct misconduct *m, const struct known *known);

/* The gravest entry that is not acknowledged, and the first of those; NULL if there is none. */
const struct misconduct *conduct_worst(const struct conduct *conduct, const struct known *known);

#endif
