/* day_keeper.h: moves the history from the store's own files to the folder of days, and keeps it intact
 * there.
 *
 *     a day is complete   write it (adapters/days/keep/writer.h)
 *     it is listed        verify it (check.h), serve it (store.h), and delete the files that it covers
 *     it is suspect, or was verified a week ago
 *                         verify it again
 *     it is damaged       stop serving it, so that proof_gaps.h fetches its heights; then write it again
 *
 * The store deletes a file only when its day is verified and durable.  A failure is a warning.
 *
 *     if (day_keeper_take(k))    on the store's thread
 *         day_keeper_work(k);    on any thread: a slice of what waits for the disk
 *         day_keeper_done(k);    on the store's thread */
#ifndef DSDN_SERVICES_HOST_P2P_DAY_KEEPER_H
#define DSDN_SERVICES_HOST_P2P_DAY_KEEPER_H

#include "adapters/days/keep/writer.h"

struct day_keeper;
struct p2p;

/* p has a store of proofs, beside which folder->dir lies; both must outlive the keeper.  Without `writes` the
 * folder is only read, and its heights return to the store.  NULL: no memory. */
struct day_keeper *day_keeper_new(struct p2p *p, const struct days_writer_options *folder, bool writes);
void day_keeper_free(struct day_keeper *k);

bool day_keeper_take(struct day_keeper *k);
void day_keeper_work(struct day_keeper *k);
/* True: a day was written. */
bool day_keeper_done(struct day_keeper *k);

#endif
