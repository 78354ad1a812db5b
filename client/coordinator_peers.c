#include "client/coordinator_peers.h"

#include "adapters/p2p/beacons.h"
#include "adapters/p2p/discovery.h"

enum { TURN_MS = 20, SEARCH_MS = 30000 };

/* The address book changes between calls. */
bool client_round_next(struct dsdn *a, struct coordinator_round *round)
{
    const struct p2p *p = a->peers.p2p;
    const struct book *book = discovery_book(p->discovery);
    for (uint32_t i = 0; i < book->cnt; i++) {
        const struct book_entry *e = book->entries[i];
        if (memcmp(e->key, round->key, 32) <= 0 || !beacons_is_coordinator(p->beacons, e->key)) continue;
        memcpy(round->key, e->key, 32);
        round->address = e->address;
        return true;
    }
    return false;
}

int client_round_ask(struct dsdn *a, struct coordinator_round *round,
                     const struct coordinator_request *request, struct dsdn_error *error)
{
    struct swarm *swarm = a->peers.p2p->swarm;
    round->call.link = 0; /* or swarm_add would send the last request again */
    int rc = swarm_add(swarm, &coordinator_client_protocol, &round->call, error);
    if (rc) return rc;
    coordinator_call_start(&round->call, swarm, round->key, &round->address, request);
    while (!rc && !round->call.done) rc = agent_turn(a, TURN_MS, error);
    swarm_remove(swarm, &coordinator_client_protocol);
    round->unsupported_cnt += round->call.status == SWARM_UNSUPPORTED;
    return rc;
}

void client_round_seek(struct dsdn *a)
{
    discovery_insist(a->peers.p2p->discovery, ROLE_COORDINATOR, SEARCH_MS);
}

bool client_round_may_repeat(struct dsdn *a, const struct coordinator_round *round)
{
    const struct p2p *p = a->peers.p2p;
    if (round->unsupported_cnt && round->unsupported_cnt >= beacons_coordinator_count(p->beacons))
        return false;
    client_round_seek(a);
    return true;
}
