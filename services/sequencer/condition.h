/* condition.h: what this host can do (views/network/abilities.h), judged by its Celestia account, its disk,
 * its history and its health. */
#ifndef DSDN_SERVICES_SEQUENCER_CONDITION_H
#define DSDN_SERVICES_SEQUENCER_CONDITION_H

#include "services/host/disk_trend.h"
#include "views/network/abilities.h"

struct health;
struct sequencer;

/* Zeroed at first. */
struct condition {
    struct abilities own; /* valid once it has DSDN_ANSWERS */
    struct disk_trend disk;
    uint64_t look_ms; /* when the next look is due */
    bool is_disk_full;
};

void condition_turn(struct sequencer *seq);
/* Takes away the abilities that this code of /ready rules out; NULL: none. */
void condition_limit(struct sequencer *seq, const char *code);
void condition_health(const struct condition *condition, struct health *h);
void condition_metrics(const struct condition *condition, struct dsdn_text *t);

#endif
