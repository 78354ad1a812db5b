/* rent_keeper.h: a write keeps the date to which its lease is paid
 * (docs/reference/rent.md#how-writes-keep-the-date).
 *
 * The log shows how long a lease lasts, but not why.  Time that came from a deletion must not be kept, or
 * each rotation of a backup would double the lease.  So a writer records the date that was paid for in
 * DIR/paid-until.OWNER, together with the lease's funds: if those have grown, somebody else has paid for a
 * new date.  Without a record, the log's date counts.
 *
 * Amounts are base units.  Dates are the end of the paid time, before the grace period. */
#ifndef DSDN_STORAGE_REMOTE_RENT_KEEPER_H
#define DSDN_STORAGE_REMOTE_RENT_KEEPER_H

#include "products/storage/files/outlook.h"

struct rent_keeper {
    uint64_t before_ms; /* the lease's date before the write; 0: nothing was stored, or it renews itself */
    uint64_t until_ms;  /* the date to keep, which is no later; 0: none */
    uint64_t asked_ms;  /* the date that the user has named with --days, which is no later again */
    uint64_t unused;    /* rent in the lease before the write */
    uint64_t spent;     /* on keeping the date, by earlier transactions of this write */
    bool given_up;      /* keeping it was too expensive */
};

/* rent_keeper_begin reads the record.  The minimum that the log demands of a space does not count as a
 * payment for a date. */
struct rent_keeper rent_keeper_begin(const char *dir, const struct dsdn_rent_view *view, bool is_space);

/* rent_keeper_needed is what the lease lacks to keep its date with `bytes` more. */
uint64_t rent_keeper_needed(const struct rent_keeper *k, const struct dsdn_rent_view *view, uint64_t bytes);

/* rent_keeper_allows: `extra` may be paid unasked.  `balance` is what the payer would have left without it.
 */
bool rent_keeper_allows(const struct rent_keeper *k, const struct dsdn_rent_view *view, uint64_t extra,
                        uint64_t balance);

/* rent_keeper_ask notes that the user has asked for so many days; 0: for none. */
void rent_keeper_ask(struct rent_keeper *k, const struct dsdn_rent_view *view, uint64_t days);

/* rent_keeper_save records the date, or `days` from now if that is later.  `paying` is on its way into the
 * lease.  The record is not synced, and a failure is ignored. */
void rent_keeper_save(const struct rent_keeper *k, const char *dir, const struct dsdn_rent_view *view,
                      uint64_t days, uint64_t paying);

enum rent_move {
    RENT_KEPT,
    RENT_SURPLUS_USED, /* the date is earlier, but nobody had paid for the later one */
    RENT_SHORTENED,    /* paid time is lost, or three quarters of all the time */
};
enum rent_move rent_keeper_judge(const struct rent_keeper *k, const struct dsdn_rent_view *view,
                                 uint64_t after_ms);

#endif
