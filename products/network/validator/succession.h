/* succession.h: running validators move the quorum set, as sinks/validator/succession.h plans it.
 *
 * Each validator signs only the step that it has itself wanted for two minutes without a break.  The members
 * take turns in proposing it: the entrant signs first, to show that it agrees and holds its key, and then the
 * present set.  Nothing is stored; an attempt that fails is repeated in a later turn. */
#ifndef DSDN_NETWORK_VALIDATOR_SUCCESSION_H
#define DSDN_NETWORK_VALIDATOR_SUCCESSION_H

#include "services/host/agreement.h"
#include "services/host/post.h"
#include "sinks/validator/succession.h"

/* Zeroed: no step is wanted. */
struct succession {
    struct dsdn_succession next;
    uint64_t since_ms, look_ms, proposed_turn;
    struct agreement agreement;
    bool asks_entrant;
    struct post post; /* opened with the first proposal */
    struct dsdn_trouble refused;
};

struct validator;

void succession_turn(struct validator *p, uint64_t now_ms);
/* Whether this validator signs these members without being told to. */
bool succession_wants(const struct validator *p, const struct dsdn_list *members);
void succession_close(struct validator *p);

#endif
