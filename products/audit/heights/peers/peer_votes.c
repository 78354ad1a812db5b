/* peer_votes.c: asks each peer for its newest signed root, as a light client does (docs/formats/rows.md). */
#include "products/audit/heights/peers/peers.h"
#include "products/audit/derive/votes.h"
#include "net/clock.h"
#include "services/host/p2p/rows.h"
#include "sinks/rows/facts.h"

#include <stdlib.h>

enum { PEERS_MAX = 32, VOTES_MAX = 1024 /* from each */, ANSWER_MS = 3000, TURN_MS = 20 };

struct poll {
    struct peers *peers;
    uint32_t waiting;
};

/* The head needs no proof here: the signatures cover what is used of it.  They are checked for this network.
 */
static bool read_statement(struct bytes_in *in, const uint8_t genesis[32], struct rows_statement *statement)
{
    struct dsdn_roots roots;
    struct dsdn_sys_row_head head;
    struct rows_entry entry;
    (void)bytes_get_number(in, 4); /* the length; one page holds all votes */
    if (rows_get_roots(in, &roots, NULL) || !rows_get_entry(in, dsdn_sys_TABLE_head, &entry) ||
        !entry.value.bytes || !rows_decode(dsdn_sys_TABLE_head, entry, NULL, NULL, &head))
        return false;
    *statement = rows_statement_of(&head, roots.state);
    memcpy(statement->genesis, genesis, 32);
    return statement->sequence > 0;
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *response)
{
    struct poll *poll = self;
    struct peers *p = poll->peers;
    struct bytes_in in = rows_in(response->body);
    struct peer_vote v = {.result = VOTE_OPEN};
    (void)peer;
    poll->waiting--;
    if (response->status != SWARM_OK || !read_statement(&in, p->genesis.hash, &v.statement)) return;
    for (size_t i = 0; i < VOTES_MAX && (size_t)(in.end - in.at) >= sizeof v.vote;
         i++, in.at += sizeof v.vote) {
        memcpy(&v.vote, in.at, sizeof v.vote);
        if (rows_vote_is_signed(&v.statement, &v.vote) && !votes_add(&p->votes, &v)) return;
    }
    p->votes->answered++;
}

void peers_ask_votes(struct peers *p)
{
    static const struct swarm_kind kinds[] = {
        {KIND_ROWS, LANE_BULK, ROWS_QUESTION_MAX, 4 + ROWS_PAGE_BYTES, false},
        {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .response = on_response};
    static const uint8_t question[] = {0, 0, 0, 0, ROWS_ROOT};
    struct swarm *swarm = p->p2p->swarm;
    struct poll poll = {.peers = p};
    p->votes = calloc(1, sizeof *p->votes);
    if (!p->votes || swarm_add(swarm, &protocol, &poll, NULL)) return;
    for (struct swarm_peer *peer = NULL; poll.waiting < PEERS_MAX && (peer = swarm_next(swarm, peer));)
        poll.waiting +=
            swarm_request(peer, KIND_ROWS, (struct dsdn_view){question, sizeof question}, ANSWER_MS, 0);
    p->votes->asked = poll.waiting;
    for (const uint64_t end_ms = clock_ticks() + ANSWER_MS;
         poll.waiting && clock_ticks() < end_ms && !options_stopped(p->options);)
        (void)p2p_turn(p->p2p, TURN_MS);
    swarm_remove(swarm, &protocol);
}
