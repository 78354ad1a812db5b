/* heights.c: connects the exchange of heights to the disk and the log. */
#include "adapters/p2p/heights.h"
#include "adapters/p2p/beacons.h"
#include "services/host/follower.h"
#include "services/host/p2p/p2p.h"
#include "services/host/p2p/proof_files.h"

#include <stdio.h>

enum {
    DEFAULT_DAYS = 30,
    DAY_MS = 86400000,
    RESERVE = 64 << 20, /* of the disk, for the log */
    MEMORY_HEIGHTS = 1024,
    MEMORY_BYTES = 12 << 20,
    BEACON_AGE_MS = 30000,
};

static bool is_log_complete(void *self)
{
    const struct p2p *p = self;
    struct beacon_status beacon;
    if (!p->beacons || !p->follower) return false;
    beacons_status(p->beacons, &beacon);
    return beacon.coordinator_age_ms <= BEACON_AGE_MS && dsdn_head(p2p_state(p))->sequence >= beacon.sequence;
}

static uint32_t history_days(const struct p2p_options *o)
{
    if (!o->dir) return P2P_HISTORY_NONE;
    if (o->history_days) return o->history_days;
    if (o->role == ROLE_COORDINATOR || o->role == ROLE_VALIDATOR) return P2P_HISTORY_ALL;
    return o->listen || o->role == ROLE_STORAGE ? DEFAULT_DAYS : P2P_HISTORY_NONE;
}

static int open_files(struct p2p *p, struct dsdn_error *error)
{
    char dir[4200];
    uint32_t days = history_days(&p->options);
    if (days == P2P_HISTORY_NONE) return DSDN_OK;
    (void)snprintf(dir, sizeof dir, "%s/proofs", p->options.dir);
    const struct proof_files_options options = {
        .dir = dir, .keep_ms = days == P2P_HISTORY_ALL ? 0 : (uint64_t)days * DAY_MS, .reserve = RESERVE, .lines = p->lines};
    return proof_files_open(&options, &p->proofs, error);
}

static int open_heights(struct p2p *p, struct dsdn_error *error)
{
    int rc = open_files(p, error);
    if (rc) return rc;
    p->recent_proofs = proof_memory_new(MEMORY_HEIGHTS, MEMORY_BYTES);
    if (!p->recent_proofs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the store of proofs");
    const struct heights_options options = {.store = p->proofs, .spare = p->recent_proofs, .is_log_complete = is_log_complete, .self = p};
    return heights_new(p->swarm, &options, &p->heights, error);
}

static void close_heights(struct p2p *p)
{
    heights_free(p->heights);
    proof_store_close(p->proofs);
    proof_store_close(p->recent_proofs);
    p->heights = NULL;
    p->proofs = p->recent_proofs = NULL;
}

const struct p2p_part heights_part = {open_heights, close_heights};
