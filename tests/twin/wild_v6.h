/* wild_v6.h: wild logs of networks that start at protocol 6.0.0 or upgrade to it.
 *
 * In a third of them owners store, lock, sponsor and erase files while thieves use their keys.  The others have
 * earlier themes. */
#ifndef DSDN_TESTS_TWIN_WILD_V6_H
#define DSDN_TESTS_TWIN_WILD_V6_H

#include "tests/twin/wild_v5.h"

/* ---- the course of a log (wild_v6.c) ---- */

bool at_6(struct wild *w);
/* In half of the logs, workers and quotes have images, and most Linux programs become images. */
bool with_images(struct wild *w);
void maybe_image(struct wild *w, struct dsdn_ev_workload_submitted *e);
void wild_plan_v6(struct wild *w);
/* wild_genesis_v6 adapts and extends the parameters of a genesis, and returns their new number. */
uint32_t wild_genesis_v6(struct wild *w, struct wild_setting *settings, uint32_t cnt);
/* wild_keep adds to the batch what owners, payers, thieves and storage nodes do. */
void wild_keep(struct wild *w);
/* Most validators stay away for a while. */
bool is_on_strike(struct wild *w, uint32_t validator);

/* ---- events (wild_events_v6.c) ---- */

maker make_payer_set, make_funds_drawn, make_object_locked, make_row_erased, make_file, make_decline,
    make_payer_broke, make_gift, make_theft;
/* scene_fill declares the next chunk of object i. */
scene scene_fill, scene_refill, scene_prove;

#endif
