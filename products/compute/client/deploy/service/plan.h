/* plan.h: chooses the nodes of a service, and the contracts to buy.  Pure functions.  Prices are base units
 * for a slot and an hour. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_PLAN_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_PLAN_H

#include "products/compute/service/description.h"

enum { SLOT_HOURS_MIN = 24 };

struct slot_offer {
    uint64_t price;
    uint32_t hours; /* 0: there is none */
    uint8_t tier;
};

enum slot_health { SLOT_UNASKED, SLOT_ANSWERS, SLOT_FAULTY, SLOT_SILENT };

/* Whether a node allows calls to the hosts of `outbound`.  A node that has yet to be asked may. */
enum slot_calls { SLOT_CALLS_UNASKED, SLOT_CALLS_ALLOWED, SLOT_CALLS_UNCHECKED /* it does not say */, SLOT_CALLS_REFUSED };

/* A node that is large enough, and that the user accepts. */
struct slot_candidate {
    uint8_t node[32], operator[32];
    enum slot_health health;
    enum slot_calls calls;
    bool listed;                /* the service has it now */
    bool is_pinned;             /* leaving it would discard files */
    bool renews;                /* the log buys its next contract */
    uint32_t hours, hours_left; /* of the service's longest contract with it; 0: there is none */
    uint64_t price;             /* of that contract */
    struct slot_offer offer;
    uint32_t sold; /* slots */
};

struct slot_wish {
    uint32_t nodes, hours;
    bool extends; /* a contract with fewer hours left is replaced */
    uint64_t max_price;
    uint64_t budget; /* contracts are shortened to fit it, down to SLOT_HOURS_MIN */
    bool (*related)(const void *self, const uint8_t a[32], const uint8_t b[32]); /* operators */
    const void *self;
};

struct slot_plan {
    struct slot_choice {
        struct slot_candidate candidate;
        uint32_t hours; /* to buy; 0: its contract stays */
    } choices[SERVICE_NODES_MAX];
    uint32_t cnt; /* may be fewer than wished; 0 unless one of them may answer */
    uint64_t cost;
};

/* It renews, or more than half of its contract is left, or more than a week. */
bool slot_lasts(const struct slot_candidate *c);
bool slot_offer_is_better(const struct slot_offer *a, const struct slot_offer *b,
                          const struct slot_wish *wish);
struct slot_plan slot_plan_make(const struct slot_candidate *candidates, size_t cnt,
                                const struct slot_wish *wish);

#endif
