/* forks.c: which forks a node inserts (docs/formats/phantom-dag.md, "Forks").
 *
 * Each fork makes every later step larger, so they must be few.  But a fork that an honest seat has built on is needed for
 * progress, so none may be refused for ever.
 *
 * A seat or a peer pays for a fork with a permit, and then holds the new chain.  If others could extend that chain at no cost, they
 * could add a sibling before each vertex that the holder needs, and each of those would be another fork. */
#include "products/phantom/seat/internal.h"

enum { NOBODY = -1 };

/* An honest seat links to one chain of each faulty seat. */
static uint32_t sponsor_allowance(const struct epoch *epoch)
{
    return (epoch->members.cnt + 2) / 3;
}

static int charge_sponsor(struct epoch *epoch, uint64_t sponsors)
{
    int least = NOBODY;
    for (int i = 0; i < (int)epoch->members.cnt; i++)
        if ((sponsors & position_bit(i)) && (least == NOBODY || epoch->sponsored[i] < epoch->sponsored[least])) least = i;
    if (least == NOBODY || epoch->sponsored[least] == sponsor_allowance(epoch)) return NOBODY;
    epoch->sponsored[least]++;
    return least;
}

static int peer_payer(uint32_t peer)
{
    return (int)(PHANTOM_SEATS_MAX + peer);
}

/* The wait grows with each fork, and more for the peer that brought it, so that no peer can keep the others from their turn. */
static int charge_wait(struct phantom_seat *seat, uint32_t peer)
{
    struct epoch *epoch = &seat->epoch;
    uint64_t wait_ms = (1 + (uint64_t)epoch->unsponsored + seat->peers[peer].unsponsored) * seat->options.retry_ms / 8;
    if (seat->now_ms - epoch->moved_ms < wait_ms) return NOBODY;
    epoch->moved_ms = seat->now_ms;
    epoch->unsponsored++;
    seat->peers[peer].unsponsored++;
    return peer_payer(peer);
}

/* Returns a sponsor or the peer, which then has a permit. */
static int find_payer(struct phantom_seat *seat, uint32_t peer, uint64_t sponsors)
{
    struct epoch *epoch = &seat->epoch;
    for (int i = 0; i < (int)epoch->members.cnt; i++)
        if ((sponsors & position_bit(i)) && epoch->permits[i]) return i;
    if (epoch->permits[peer_payer(peer)]) return peer_payer(peer);
    int payer = charge_sponsor(epoch, sponsors);
    if (payer == NOBODY) payer = charge_wait(seat, peer);
    if (payer != NOBODY) epoch->permits[payer]++;
    return payer;
}

static int holder_of(const struct epoch *epoch, uint32_t lane)
{
    int holder = NOBODY;
    if (lane < epoch->holders.len / sizeof holder) memcpy(&holder, epoch->holders.bytes + lane * sizeof holder, sizeof holder);
    return holder;
}

bool phantom_fork_admit(struct phantom_seat *seat, uint32_t peer, uint64_t sponsors, const struct phantom_dag_vertex *vertex, int *payer)
{
    const struct epoch *epoch = &seat->epoch;
    *payer = NOBODY;
    if (peer == NO_PEER || !(phantom_dag_forkers(epoch->dag) & position_bit((int)vertex->seat))) return true;
    sponsors &= ~epoch->shunned;
    if (!phantom_dag_forks(epoch->dag, vertex->seat, vertex->self_parent)) {
        int holder = holder_of(epoch, vertex->self_parent ? vertex->self_parent->lane : vertex->seat);
        if (holder == NOBODY || holder == peer_payer(peer) || (holder < peer_payer(0) && (sponsors & position_bit(holder)))) return true;
    }
    *payer = find_payer(seat, peer, sponsors);
    return *payer != NOBODY;
}

void phantom_fork_pay(struct phantom_seat *seat, int payer, const struct phantom_step *step)
{
    static const int nobody = NOBODY;
    struct epoch *epoch = &seat->epoch;
    if (payer == NOBODY) return;
    epoch->permits[payer]--;
    if (!step) return;
    int former = holder_of(epoch, step->lane);
    if (former != NOBODY) epoch->permits[former]++;
    while (epoch->holders.len / sizeof payer <= step->lane)
        if (!phantom_buffer_add(seat, &epoch->holders, &nobody, sizeof nobody)) return;
    memcpy(epoch->holders.bytes + step->lane * sizeof payer, &payer, sizeof payer);
}
