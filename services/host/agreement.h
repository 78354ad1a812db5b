/* agreement.h: has the quorum agree to an event: as many members as have to sign it
 * (sinks/fallback/petition.h).  Each attempt asks others of those that answer, because one may refuse or be
 * late. */
#ifndef DSDN_SERVICES_HOST_AGREEMENT_H
#define DSDN_SERVICES_HOST_AGREEMENT_H

#include "services/host/fallback.h"
#include "sinks/fallback/petition.h"

/* Zeroed: nobody is asked. */
struct agreement {
    struct dsdn_petition petition;
    bool asking;
    uint64_t begun_ms;
    uint32_t attempts;
    const uint8_t *own; /* a key for which the caller signs; NULL: none */
};

enum agreement_state {
    AGREEMENT_OPEN,   /* members are asked; call fallback_turn, and look again */
    AGREEMENT_SIGNED, /* petition.bundle is what the pool takes */
    AGREEMENT_FAILED  /* *why says who did not sign */
};

/* agreement_ask begins an attempt.  event, fields: as dsdn_petition_begin.  AUTHORITY: too few members
 * answer, or there are none. */
int agreement_ask(struct agreement *a, struct fallback *f, uint32_t event, void *fields,
                  struct dsdn_error *error);
/* agreement_sound_out asks whether one validator, which need not be a member, would sign the event.  It has once the petition
 * neither wants its key nor is refused.  The transaction has no author, so that signature is good for nothing else. */
int agreement_sound_out(struct agreement *a, struct fallback *f, uint32_t event, void *fields, const uint8_t key[32],
                        struct dsdn_error *error);
enum agreement_state agreement_look(const struct agreement *a, struct dsdn_error *why);
void agreement_end(struct agreement *a, struct fallback *f);

/* agreement_nonce is the author's next one. */
uint64_t agreement_nonce(const struct dsdn_state *s, const uint8_t author[32]);

#endif
