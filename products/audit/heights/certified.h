/* certified.h: which batches of the canonical log reached the primary with a fallback layer's certificate.
 *
 * That is the only proof of an outage.  The log's FallbackActivated and FallbackDeactivated may be missing,
 * and need not enclose all of these batches.  A log stores no certificate of an outage, so they are noted
 * while a follower reads the heights.  Anybody can post a blob that looks certified, and therefore only the
 * follower's fork choice is believed.  A failover's batch has a certificate too, and is left out. */
#ifndef DSDN_AUDIT_HEIGHTS_CERTIFIED_H
#define DSDN_AUDIT_HEIGHTS_CERTIFIED_H

#include <stdbool.h>
#include <stdint.h>

#define CERTIFIED_STRETCHES_MAX 256u

struct dsdn_da_blob;
struct dsdn_da_height;
struct dsdn_follow;
struct dsdn_follow_event;

/* Consecutive batches. */
struct certified_stretch {
    uint64_t first, last;
    uint64_t from_ms, to_ms; /* the times of these two */
    uint64_t height;         /* at which the first reached the primary */
    bool emergency;          /* the emergency store certified one of them, and not the quorum */
};

/* All zero: nothing is known. */
struct certified {
    struct certified_stretch stretches[CERTIFIED_STRETCHES_MAX]; /* ascending; no two touch */
    uint32_t cnt;
    bool watching;       /* a follower has been watched, */
    uint64_t known_from; /* and the list is complete from this batch on */
    bool overflowed;     /* known_from has risen, because the oldest stretch had to make room */
    bool any_blob;       /* until one looks certified, applied batches are not looked up */
};

/* These are called before the first height, for each of the follower's events, and after each height. */
void certified_begin(struct certified *c, const struct dsdn_follow *follow, uint64_t da_start);
void certified_event(struct certified *c, struct dsdn_follow *follow, const struct dsdn_follow_event *e);
void certified_height(struct certified *c, struct dsdn_follow *follow, const struct dsdn_da_height *h);

/* Adds one batch, whose `first` and `last` are equal.  It may come in any order, and more than once. */
void certified_add(struct certified *c, const struct certified_stretch *batch);

/* What a blob has after its certificate, if it has one.  Empty if that is malformed. */
struct dsdn_view certified_unwrap(const struct dsdn_da_blob *blob);

#endif
