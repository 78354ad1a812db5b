/* router.h: the DA layers of one program in order of priority (Celestia, quorum, emergency store), the health of each, and
 * where reads and batches go.
 *
 * Reads: Celestia is always read.  The fallback layers are on standby until the caller activates them, normally because
 * dsdn_router_works is false for Celestia; then all of them are read, since a batch may be on any.
 * Batches: dsdn_router_route names the layer.  Blobs for Celestia go through a submitter (submit.h); a fallback layer
 * certifies one batch at a time, and the router shares it between new batches and the repair of old ones.
 *
 * A zeroed router has no layers.  One thread uses it. */
#ifndef DSDN_ADAPTERS_ROUTER_H
#define DSDN_ADAPTERS_ROUTER_H

#include "adapters/fallback.h"

/* All times are those of clock_ticks; 0: never. */
struct dsdn_router_lane {
    struct dsdn_da_post *post;
    uint8_t header[DSDN_HEADER_LEN]; /* of the batch that is being certified */
    size_t len;                      /* of that batch; 0: none */
    bool offered;                    /* it is a new batch, not a repair */
    uint64_t sent_ms;
    uint64_t offered_ms; /* the last offer */
    uint64_t waiting_ms; /* since then batches are offered and none was certified */
    uint64_t failed_ms;  /* that lasted too long, and none was certified since */
};

struct dsdn_router {
    struct dsdn_da *layers[DSDN_DA_KIND_CNT]; /* NULL: not configured.  The caller sets the primary; the router closes all */
    struct dsdn_router_lane lanes[DSDN_DA_KIND_CNT];
    struct {
        uint64_t head, head_ms;           /* the newest block, and when it was first seen */
        uint64_t responses, responded_ms; /* so far, and since when one is awaited */
    } primary;
};

/* names: up to two as for layer_open, separated by spaces; NULL: none.  Close the fallback layers after a failure too. */
int dsdn_router_open_fallback(struct dsdn_router *r, const char *names, const struct dsdn_fallback_log *log,
                              struct dsdn_error *error);
void dsdn_router_close_fallback(struct dsdn_router *r);
void dsdn_router_close(struct dsdn_router *r);

/* ---- health ---- */

/* Call after each round of reading Celestia. */
void dsdn_router_watch_head(struct dsdn_router *r);
/* The same for its responses.  waiting: a height that exists has not been read.  True: there was a new response. */
bool dsdn_router_watch_responses(struct dsdn_router *r, bool waiting);
/* How long a response from Celestia has been awaited. */
uint64_t dsdn_router_silence_ms(const struct dsdn_router *r);

/* Celestia: it can be read, and had a new block within 30 seconds.  A fallback layer: enough members respond, and it has
 * not failed to certify batches for a whole minute within the last five. */
bool dsdn_router_works(const struct dsdn_router *r, enum dsdn_da_kind kind);

/* The layer for new batches: Celestia if the caller says that it is usable, or if there is no other; then the quorum,
 * unless it does not work and there is an emergency store. */
enum dsdn_da_kind dsdn_router_route(const struct dsdn_router *r, bool primary_usable);

/* A fallback layer can be read, and none has more than batch_cnt batches. */
bool dsdn_router_is_current(const struct dsdn_router *r, uint64_t batch_cnt);

/* Writes a JSON array with the health, members and request counters of the fallback layers. */
void dsdn_router_write(const struct dsdn_router *r, struct dsdn_text *t);

/* ---- fallback layers; a layer that is not configured is ignored ---- */

/* See dsdn_fallback_activate. */
void dsdn_router_activate(struct dsdn_router *r, bool active, bool share);

/* Makes progress on a layer, and passes the certified batches from `sequence` on that have arrived to `take`, in order. */
typedef int dsdn_router_take(void *self, enum dsdn_da_kind kind, const struct dsdn_da_height *height, struct dsdn_error *error);
int dsdn_router_read(struct dsdn_router *r, enum dsdn_da_kind kind, uint64_t sequence, dsdn_router_take *take, void *self,
                     struct dsdn_error *error);

/* Has a new batch certified.  Call it again and again until the batch is read back. */
int dsdn_router_offer(struct dsdn_router *r, enum dsdn_da_kind kind, struct dsdn_view batch, struct dsdn_error *error);
/* Withdraws every offered batch except this one, because a certificate for it would contradict those that follow. */
void dsdn_router_withdraw_others(struct dsdn_router *r, struct dsdn_view batch);

/* The layer is certifying a batch. */
bool dsdn_router_is_busy(const struct dsdn_router *r, enum dsdn_da_kind kind);
/* It is not, or an offered batch has waited for seconds: perhaps for members that lack an earlier one. */
bool dsdn_router_may_repair(const struct dsdn_router *r, enum dsdn_da_kind kind);
/* Has an existing batch certified, in place of the present one. */
int dsdn_router_repair(struct dsdn_router *r, enum dsdn_da_kind kind, struct dsdn_view batch, struct dsdn_error *error);

#endif
