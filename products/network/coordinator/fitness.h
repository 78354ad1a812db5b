/* fitness.h: what the other hosts say they can do (views/network/abilities.h).
 *
 * Hosts ping each other (peers.h), and the response carries the record.  It is not signed, and decides
 * nothing that safety depends on: only the margins, who posts a batch, and when fallback begins. */
#ifndef DSDN_NETWORK_COORDINATOR_FITNESS_H
#define DSDN_NETWORK_COORDINATOR_FITNESS_H

#include "views/network/abilities.h"

struct coordinator;

/* Zeroed at first. */
struct fitness {
    struct other_host {
        uint8_t key[32];
        uint64_t heard_ms; /* 0: never */
        struct abilities able;
    } others[DSDN_HOSTS_MAX];
    uint32_t other_cnt;
    uint64_t ping_ms;   /* when the next ping is due */
    uint64_t unable_ms; /* when this host last could not post */
    bool others_post;   /* another member can */
    bool skips_turn;    /* it cannot post, and another member can */
};

/* Follows each look of the sequencer at this host (services/sequencer/condition.h). */
void fitness_turn(struct coordinator *c, uint64_t now_ms);

/* Members take turns to post the batches of an outage, and the next in line stands in for one that cannot.
 * True: it is for this one. */
bool fitness_posts_backlog(const struct coordinator *c);

/* Takes the response to a ping, whatever its bytes are. */
void fitness_heard(struct fitness *f, const uint8_t key[32], struct dsdn_view response);

/* NULL: that host has given no record lately. */
const struct abilities *fitness_of(const struct coordinator *c, const uint8_t key[32]);
struct dsdn_observer fitness_observer(const struct coordinator *c);

#endif
