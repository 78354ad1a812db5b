#include "services/host/p2p/certified.h"

#include "adapters/p2p/beacons.h"
#include "services/host/follower.h"
#include "statemachine/system.h"

#include <stdlib.h>

enum { LOOK_MS = 250, CATCHING_UP_MS = 2000, HEAD_FRESH_MS = 20000 };

struct p2p_certified {
    struct certified protocol;
    struct fallback *fallback; /* during a turn, as is `failure` */
    struct dsdn_error failure;
    uint8_t head[32]; /* the log's, when it was last described */
    uint64_t looked_ms, asking_ms;
};

static bool blob_of(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    const struct follower *f = ((const struct p2p *)self)->follower;
    return f && !f->lent && f->fallback.shelf && !dsdn_shelf_blob(f->fallback.shelf, dsdn_follow_store(f->follow), sequence, out, NULL);
}

static bool is_known(void *self, const uint8_t hash[32])
{
    const struct follower *f = ((const struct p2p *)self)->follower;
    return !f || dsdn_sequencer_validity(dsdn_follow_sequencer(f->follow), hash) != DSDN_UNJUDGED;
}

static enum certified_verdict judge(void *self, uint64_t sequence, struct dsdn_view blob, const char **why)
{
    struct p2p_certified *c = self;
    enum certified_verdict verdict = CERTIFIED_SPARE;
    if (!c->failure.code) (void)fallback_take_relayed(c->fallback, sequence, blob, &verdict, why, &c->failure);
    return verdict;
}

/* The shelf can gain a certificate at any time, but searching it at every turn would be too much in a long outage. */
static int describe(struct p2p_certified *c, const uint8_t head[32], bool changed, struct dsdn_error *error)
{
    struct certified_log log = c->protocol.log;
    uint64_t now_ms = swarm_now(c->protocol.swarm);
    if (changed || !c->protocol.has_log || !dsdn_equal32(head, c->head) || now_ms - c->looked_ms >= LOOK_MS) {
        int rc = fallback_describe(c->fallback, &log, error);
        if (rc) return rc;
        memcpy(c->head, head, 32);
        c->looked_ms = now_ms;
    }
    certified_update(&c->protocol, &log);
    return DSDN_OK;
}

/* What peers claim proves nothing.  The sequencer's signature does: on a recent batch that Celestia lacks, or on a beacon. */
static bool is_fresh(const struct p2p *p, const struct dsdn_sys_row_head *head)
{
    const struct certified_run *run = &p->certified->protocol.log.run;
    struct beacon_status beacon = {.coordinator_age_ms = BEACON_NEVER};
    uint64_t time_ms = swarm_time(p->swarm);
    if (run->from < run->next && run->next == head->sequence && time_ms < head->time_ms + CERTIFIED_FRESH_MS &&
        head->time_ms < time_ms + CERTIFIED_FRESH_MS)
        return true;
    if (p->beacons && p->options.role != ROLE_COORDINATOR) beacons_status(p->beacons, &beacon); /* its own would always agree */
    return beacon.coordinator_age_ms < HEAD_FRESH_MS && beacon.sequence == head->sequence && dsdn_equal32(beacon.hash, head->batch_hash);
}

int p2p_certified_turn(struct p2p *p, struct fallback *f, struct dsdn_error *error)
{
    struct p2p_certified *c = p->certified;
    struct certified *protocol = &c->protocol;
    uint64_t begun_ms = swarm_now(p->swarm);
    bool asking = protocol->downloads;
    c->fallback = f;
    c->failure.code = DSDN_OK;
    certified_take(protocol, judge, c);
    uint64_t now_ms = swarm_now(p->swarm); /* a mirror runs the swarm while it applies a batch */
    if (c->failure.code && error) *error = c->failure;
    if (c->failure.code) return c->failure.code;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(f->follow)));
    int rc = describe(c, head->batch_hash, asking && protocol->taken_ms >= begun_ms, error);
    if (protocol->downloads && !c->asking_ms) c->asking_ms = now_ms;
    if (!protocol->lacking) c->asking_ms = 0;
    /* An announcement counts only while it is new or leads to batches, and cannot make a current follower stale. */
    f->peers_ahead = protocol->downloads && (now_ms - c->asking_ms < CATCHING_UP_MS || now_ms - protocol->taken_ms < CATCHING_UP_MS);
    f->peers_current = protocol->heard && is_fresh(p, head) && (f->peers_current || !f->peers_ahead);
    return rc;
}

static int open_certified(struct p2p *p, struct dsdn_error *error)
{
    p->certified = calloc(1, sizeof *p->certified);
    if (!p->certified) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for certified batches");
    p->certified->protocol = (struct certified){.swarm = p->swarm, .blob = blob_of, .known = is_known, .self = p};
    return swarm_add(p->swarm, &certified_protocol, &p->certified->protocol, error);
}

static void close_certified(struct p2p *p)
{
    swarm_remove(p->swarm, &certified_protocol);
    free(p->certified);
}

const struct p2p_part certified_part = {open_certified, close_certified};
