/* publisher_private.h: the inside of the publisher, shared by its files only: publisher.c, and group.c, where
 * somebody else signs. */
#ifndef DSDN_SINKS_PUBLISH_PUBLISHER_PRIVATE_H
#define DSDN_SINKS_PUBLISH_PUBLISHER_PRIVATE_H

#include "log/source.h"
#include "sinks/publish/ledger_hooks.h"

/* A batch that was made and that the follower has not applied. */
struct flight {
    uint64_t sequence, origin_height;
    uint64_t made_ms; /* Unix time */
    size_t len;
    uint8_t hash[32];
};

struct dsdn_publisher {
    struct dsdn_publisher_options options;
    const struct dsdn_ledger_hooks *ledger; /* NULL: the catalogue is not a user's */
    struct open_batch *open;                /* open_batch.h; NULL: there is no journal */
    struct dsdn_engine *ahead; /* the follower's state at base and the batches in flight; NULL: to be made */
    uint64_t base_next;        /* the follower's head as last seen ... */
    uint8_t base_hash[32];
    struct flight flight[DSDN_PUBLISHER_FLIGHT];
    uint32_t flight_cnt;
    size_t flight_bytes;
    bool has_more_signed; /* the signer may have batches for which the flight had no room */
    struct dsdn_batch_builder *builder;
    struct dsdn_batch_builder *spare; /* ledger_batch.c swaps the two; may be NULL */
    struct dsdn_prepared prepared;
    struct dsdn_direct_selection selection;
    uint64_t made_ms, waiting_ms;
    uint64_t not_before; /* height: FRESH_LOCK */
    bool fresh_lock, posting, late;
    bool has_closed_for_post; /* an open batch was closed to go along with the next submission */
    bool hurries;             /* the ledger wants the next batch, or the open one, at once */
    uint32_t posted_cnt;
    uint64_t posted_height; /* the follower reads up to there before anything is posted */
    enum dsdn_publisher_state state;
    uint64_t made, resumed, included, copies, abandoned;
    /* With `group`. */
    struct dsdn_buffer proposal, signed_batch; /* made, and to be signed; signed, and in flight */
    uint8_t proposed_by[32];                   /* the group whose proposal it is */
    uint64_t rollbacks;
    bool has_new_base; /* since publisher_group_set_aside */
};

static inline uint64_t publisher_lag(const struct dsdn_engine *e)
{
    return (uint64_t)DSDN_SETTING(dsdn_engine_state(e), origin_lag_max);
}

/* No bare inclusion above this height is countable. */
static inline uint64_t publisher_last_countable(uint64_t origin_height, uint64_t lag)
{
    return origin_height > UINT64_MAX - lag ? UINT64_MAX : origin_height + lag;
}

static inline bool publisher_has_room(const struct dsdn_publisher *p)
{
    return p->flight_cnt < DSDN_PUBLISHER_FLIGHT && p->flight_bytes < DSDN_PUBLISHER_FLIGHT_BYTES;
}

/* Half of the flight is left to transactions, which need its room when posting is slow. */
static inline bool publisher_hurries(const struct dsdn_publisher *p)
{
    return p->hurries && p->flight_cnt < DSDN_PUBLISHER_FLIGHT / 2;
}

/* ---- publisher.c ---- */

void publisher_flight_add(struct dsdn_publisher *p, const struct dsdn_header *header, const uint8_t hash[32],
                          size_t len);
/* Can the first batch in flight count only with a certificate? */
bool publisher_late(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view);
/* Is it beyond hope? */
bool publisher_dead(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view);
/* Prepares a batch and judges it after the state of p->ahead. */
int publisher_judge(struct dsdn_publisher *p, const uint8_t *bytes, size_t len, struct dsdn_error *error);
/* Gives up p->ahead.  The next step makes it again, with whatever can still count. */
void publisher_forget_ahead(struct dsdn_publisher *p);
/* May this key sign a batch of this time after p->ahead, and in which epoch? */
bool publisher_may_publish(const struct dsdn_publisher *p, uint64_t time_ms, uint64_t *epoch);
/* Sets the header of the next batch, but for its counts and hash, and p->selection.  Without *may_begin, p->state says why. */
int publisher_begin(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_header *header,
                    bool *may_begin, struct dsdn_error *error);
/* Is every bundle of p->selection at hand? */
bool publisher_has_selection(const struct dsdn_publisher *p);
/* p->prepared has been signed and applied.  `len` is that of the signer's bytes. */
void publisher_note_made(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, size_t len, enum dsdn_batch_reason reason);
/* Makes a batch on the state of p->ahead if one is due. */
int publisher_make(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *made,
                   struct dsdn_error *error);

/* ---- ledger_batch.c ---- */

/* Applies a part of the judged batch to p->ahead.  The builder, the header and the bundles of p->prepared then have only that part. */
int publisher_apply_chosen(struct dsdn_publisher *p, struct dsdn_header *header, struct dsdn_error *error);

/* ---- group.c ---- */

/* What the log says of the batch in flight. */
void publisher_group_look(struct dsdn_publisher *p, const struct dsdn_publisher_view *view);
/* Has the pool set aside what others have published.  It needs a current state: by an old one, the pool would drop good bundles. */
int publisher_group_set_aside(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_error *error);
/* Then, where nothing keeps it from that, a batch to propose. */
int publisher_group_step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                         struct dsdn_error *error);
/* The batch in the builder, with this header, is what the group is to sign. */
int publisher_propose(struct dsdn_publisher *p, struct dsdn_header *header, struct dsdn_error *error);

#endif
