/* forks.c: which forks a node inserts (docs/formats/phantom-dag.md, "Forks").
 *
 * Each fork makes every later step larger, so they must be few.  But a fork that an honest seat has built on is needed for
 * progress, so none may be refused for ever. */
#include "phantom/seat/internal.h"

/* An honest seat links to one chain of each faulty seat. */
static uint32_t sponsor_allowance(const struct epoch *epoch)
{
    return (epoch->members.cnt + 2) / 3;
}

static bool charge_sponsor(struct epoch *epoch, uint64_t sponsors)
{
    int least = -1;
    for (int i = 0; i < (int)epoch->members.cnt; i++)
        if ((sponsors & ~epoch->shunned & position_bit(i)) && (least < 0 || epoch->sponsored[i] < epoch->sponsored[least])) least = i;
    if (least < 0 || epoch->sponsored[least] == sponsor_allowance(epoch)) return false;
    epoch->sponsored[least]++;
    return true;
}

/* The wait grows with each fork, and more for the peer that brought it, so that no peer can keep the others from their turn. */
static bool charge_wait(struct phantom_seat *seat, struct peer *peer)
{
    struct epoch *epoch = &seat->epoch;
    uint64_t wait_ms = (1 + (uint64_t)epoch->unsponsored + peer->unsponsored) * seat->options.retry_ms / 8;
    if (seat->now_ms - epoch->moved_ms < wait_ms) return false;
    epoch->moved_ms = seat->now_ms;
    epoch->unsponsored++;
    peer->unsponsored++;
    return true;
}

bool phantom_fork_admit(struct phantom_seat *seat, uint32_t peer, uint32_t position, uint64_t sponsors)
{
    bool is_evidence = !(phantom_dag_forkers(seat->epoch.dag) & position_bit((int)position));
    return is_evidence || charge_sponsor(&seat->epoch, sponsors & ~position_bit((int)position)) || charge_wait(seat, &seat->peers[peer]);
}
