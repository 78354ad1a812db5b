/* rows.h: validators sign recent roots, and every node, validator and coordinator collects the votes and
 * serves rows against those roots (docs/formats/rows.md).  The other end is services/host/light.h. */
#ifndef DSDN_SERVICES_HOST_P2P_ROWS_H
#define DSDN_SERVICES_HOST_P2P_ROWS_H

#include "services/host/p2p/p2p.h"

enum { KIND_NEW_VOTES = 0x90, KIND_VOTES = 0x91, KIND_ROWS_OFFER = 0x92, KIND_ROWS = 0x93 };
enum { ROWS_SERVER_CAPABILITY = 1 << 6, ROWS_CLIENT_CAPABILITY = 1 << 7 };
enum { ROWS_PAGE_BYTES = 768 << 10 };

enum rows_readiness { ROWS_CATCHING_UP, ROWS_NOT_OFFERED, ROWS_READY };

/* What a server tells its clients whenever it changes. */
struct rows_offer {
    uint64_t applied;           /* batches */
    uint64_t sequence, time_ms; /* of its newest signed root */
    uint32_t vote_cnt;          /* 0: it has none */
    uint32_t readiness;
};

_Static_assert(sizeof(struct rows_offer) == 32, "it travels as it is");

struct dsdn_prepared;

extern const struct p2p_part rows_part;

/* p2p_rows_applied is due after every batch.  p2p_rows_step signs and announces at once, not at the next
 * tick. */
void p2p_rows_applied(struct p2p *p, const struct dsdn_prepared *batch);
void p2p_rows_step(struct p2p *p);

#endif
