/* preconfirmed.h: what became of a ledger's preconfirmations
 * (docs/guide/investigate.md#check-a-preconfirmation).
 *
 * While the audit runs, each is compared with its batch.  That only records facts, which a later branch
 * overwrites.  The fates are decided at the end, from those facts and the verdict on the log.  Each begins as
 * NOT_CHECKED, and every other fate needs a valid log and a signer that was its sequencer.
 *
 * A broken one needs no more, because two signatures of one key contradict each other.  The other fates
 * depend on what is on Celestia, and so need its proofs.
 *
 * An audit does not record the height that included a batch, which a saved log has forgotten.  It knows that
 * this is above the batch's origin, and at most origin_lag_max above it.  That decides unless the batch was
 * signed again with a slightly newer origin. */
#ifndef DSDN_AUDIT_VERDICT_PRECONFIRMED_H
#define DSDN_AUDIT_VERDICT_PRECONFIRMED_H

#include "products/audit/decide/verdict.h"
#include "log/preconfirmation.h"

/* From the one that most needs attention. */
enum preconfirmed_fate {
    PRECONFIRMED_BROKEN,
    PRECONFIRMED_LAPSED,
    PRECONFIRMED_NOT_CHECKED,
    PRECONFIRMED_REJECTED, /* it was kept, but what it promised is a rejection */
    PRECONFIRMED_PENDING,
    PRECONFIRMED_KEPT,
    PRECONFIRMED_FATES
};
const char *preconfirmed_name(enum preconfirmed_fate fate);  /* as in JSON */
const char *preconfirmed_words(enum preconfirmed_fate fate); /* as in a sentence */

/* What the batch with the promised number has shown. */
struct comparison_with_batch {
    bool is_made;
    bool may_be_certified; /* the ledger has a quorum or an emergency store */
    bool rests_on_module;  /* the outcomes differ under rules that the log does not record */
    uint64_t lag_max;
    char difference[128]; /* "": the transaction has its place and outcomes */
    char rejection[64];   /* the first cause among the promised outcomes; "": there is none */
    uint8_t header[DSDN_BATCH_FIXED_LEN];
};

struct preconfirmed_item {
    struct dsdn_preconfirmation promise; /* the item owns its outcomes */
    bool is_signed;
    struct comparison_with_batch batch;
    enum preconfirmed_fate fate;
    char reason[200];
    uint8_t misconduct_id[32]; /* if it is broken */
};

/* A key was the sequencer in the state with so many batches. */
struct sequencer_term {
    uint8_t key[32];
    uint64_t epoch, since;
};

/* Zero it first.  Add all items before the first batch. */
struct preconfirmed {
    struct preconfirmed_item *items; /* in the order of adding */
    size_t cnt, cap;
    struct promised {
        uint64_t sequence;
        struct preconfirmed_item *item;
    } *by_sequence;
    struct sequencer_term *terms;
    size_t term_cnt, term_cap;
};

/* Copies it, and checks its signature. */
int preconfirmed_add(struct preconfirmed *set, const struct dsdn_preconfirmation *promise,
                     struct dsdn_key_cache *cache, struct dsdn_error *error);
void preconfirmed_free(struct preconfirmed *set); /* leaves it zeroed */

/* Forgets what batches have shown. */
void preconfirmed_forget(struct preconfirmed *set);
/* `engine` has just applied the batch.  One that was shown before replaces that and all later ones. */
int preconfirmed_batch(struct preconfirmed *set, const struct dsdn_engine *engine,
                       const struct dsdn_prepared *batch, struct dsdn_error *error);

/* What the audit has ended with. */
struct audit_end {
    const struct verdict *verdict;
    const struct proven *source;
    const struct audited *audited;
    const uint8_t *genesis; /* its hash */
    bool has_period_end;    /* --to */
    bool allows_rejected;   /* a promised rejection counts as kept */
};

/* Sets the fate and the reason of every item. */
void preconfirmed_decide(struct preconfirmed *set, const struct audit_end *end);

/* The case of an item that is broken.  It points to the item. */
void preconfirmed_case(const struct preconfirmed_item *item, struct misconduct *m);

/* The first item with the fate that most needs attention. */
const struct preconfirmed_item *preconfirmed_worst(const struct preconfirmed *set);
size_t preconfirmed_count(const struct preconfirmed *set, enum preconfirmed_fate fate);

/* How a command ends that has nothing else to report: 0 if all are kept, AGAIN if the others are pending, and
 * otherwise INCOMPLETE.  So acknowledging a broken one does not make it kept. */
struct dsdn_error preconfirmed_status(const struct preconfirmed *set);

#endif
