/* give_up.h: the part of the node that gets rid of denied replicas (denial.h).  Everything follows from the
 * state, so a restart resumes it. */
#ifndef DSDN_SINKS_NODE_GIVE_UP_H
#define DSDN_SINKS_NODE_GIVE_UP_H

#include "sinks/node/denial.h"

enum { GIVE_UP_EVENTS = 64, GIVE_UP_FIRST = 16 };

enum give_up_by { GIVE_UP_NOT, GIVE_UP_REMOVE, GIVE_UP_RELEASE, GIVE_UP_REPORT };

struct give_up {
    const struct dsdn_denial *denial; /* NULL: nothing is denied */
    struct dsdn_denied_replicas found;
    struct {
        uint8_t chunk[32];
        enum give_up_by by;
    } events[GIVE_UP_EVENTS]; /* for the next bundle */
    uint32_t event_cnt;
    uint64_t reports_left;
    uint64_t digest, sent_digest; /* of those events, and of the last ones that were sent */
    uint32_t repeats;
    uint64_t repeat_ms; /* the same events are not sent again before */
    uint8_t refused[GIVE_UP_FIRST][32];
    uint32_t refused_cnt; /* ever */
};

struct dsdn_duty;
struct dsdn_node_view;
struct saying;

enum give_up_duty {
    DUTY_ALLOWED,
    DUTY_UNFETCHED, /* it is done if the file is there */
    DUTY_IGNORED
};

/* A look calls _begin, then _duty for each of its duties, then _end. */
void node_give_up_begin(struct dsdn_node *n, const struct dsdn_node_view *v, uint32_t me);
enum give_up_duty node_give_up_duty(struct dsdn_node *n, const struct dsdn_node_view *v,
                                    const struct dsdn_duty *d);
void node_give_up_end(struct dsdn_node *n, const struct dsdn_node_view *v);
uint32_t node_give_up_put(struct dsdn_node *n, struct saying *s);

#endif
