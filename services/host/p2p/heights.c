#include "services/host/p2p/heights.h"

#include "adapters/avail.h"
#include "adapters/days/keep/copy.h"
#include "adapters/expired.h"
#include "adapters/p2p/beacons.h"
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/heights.h"
#include "services/host/follower.h"
#include "adapters/days/proof_files.h"
#include "services/host/p2p/proof_gaps.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    DEFAULT_DAYS = 30,
    DAY_MS = 86400000,
    RESERVE = 64 << 20, /* of the disk, for the log */
    MEMORY_HEIGHTS = 1024,
    MEMORY_BYTES = 12 << 20,
    BEACON_AGE_MS = 30000,
    PATH_CAP = 4200,
};

/* ---- the part ---- */

static bool is_log_complete(void *self)
{
    const struct p2p *p = self;
    struct beacon_status beacon;
    if (!p->beacons || !p->follower) return false;
    beacons_status(p->beacons, &beacon);
    return beacon.coordinator_age_ms <= BEACON_AGE_MS && dsdn_head(p2p_state(p))->sequence >= beacon.sequence;
}

static void withholds(void *self, const struct swarm_peer *peer)
{
    static const struct rate_limit line_rate = {1, 60000, 20};
    struct p2p *p = self;
    char key[65], address[IP_TEXT_CAP];
    if (!rate_take(&p->withholding_lines, line_rate, 1, swarm_now(p->swarm))) return;
    dsdn_hex_encode(peer->key, 32, key);
    dsdn_line(p->lines, DSDN_WARN, "peers", "%s at %s does not deliver the heights that it announces; other peers are asked first", key,
              ip_format(&peer->address, address));
}

static void look_further(void *self)
{
    const struct p2p *p = self;
    if (p->discovery) discovery_look_further(p->discovery);
}

static bool expects_peer(void *self)
{
    const struct p2p *p = self;
    return p->discovery && discovery_expects_links(p->discovery);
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
    char dir[PATH_CAP];
    uint32_t days = history_days(&p->options);
    if (days == P2P_HISTORY_NONE) return DSDN_OK;
    (void)snprintf(dir, sizeof dir, "%s/proofs", p->options.dir);
    const struct proof_files_options options = {
        .dir = dir, .keep_ms = days == P2P_HISTORY_ALL ? 0 : (uint64_t)days * DAY_MS, .reserve = RESERVE, .lines = p->lines,
        .durable = p->options.role == ROLE_COORDINATOR || p->options.role == ROLE_VALIDATOR};
    return proof_files_open(&options, &p->proofs, error);
}

static int open_heights(struct p2p *p, struct dsdn_error *error)
{
    int rc = open_files(p, error);
    if (rc) return rc;
    p->recent_proofs = proof_memory_new(MEMORY_HEIGHTS, MEMORY_BYTES);
    if (!p->recent_proofs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the store of proofs");
    const struct heights_options options = {
        .store = p->proofs, .spare = p->recent_proofs, .is_log_complete = is_log_complete, .withholds = withholds,
        .look_further = look_further, .expects_peer = expects_peer, .self = p, .lines = p->lines};
    return heights_new(p->swarm, &options, &p->heights, error);
}

static void close_heights(struct p2p *p)
{
    proof_gaps_close(p);
    heights_free(p->heights);
    proof_store_close(p->proofs);
    proof_store_close(p->recent_proofs);
    p->heights = NULL;
    p->proofs = p->recent_proofs = NULL;
}

const struct p2p_part heights_part = {open_heights, close_heights};

int p2p_open_keeper(struct follower *f, const char *dir, struct p2p **keeper, struct dsdn_error *error)
{
    struct p2p *p = *keeper = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the sources of heights");
    p->options = (struct p2p_options){.dir = dir, .history_days = P2P_HISTORY_ALL};
    p->lines = f->options.lines;
    p->follower = f;
    int rc = open_heights(p, error);
    if (!rc && !dir) heights_keep_nothing(p->heights);
    return rc;
}

void p2p_close_keeper(struct p2p *keeper)
{
    if (keeper) close_heights(keeper);
    free(keeper);
}

int p2p_add_history(struct p2p *p, const struct follower *f, struct dsdn_error *error)
{
    const struct follower_options *o = &f->options;
    int rc = history_copy_check(o->history_from, f->genesis.hash, error);
    if (rc) return rc;
    heights_add_copy(p->heights, f->genesis.hash, o->history_from, o->dir);
    if (!p->swarm && !o->url) heights_follow_copy(p->heights, f->genesis.event.da_start, o->poll_ms);
    return DSDN_OK;
}

/* ---- the record of an expired header: the last height that rests on it, as u64 ---- */

static const char *record_path(const char *state_dir, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%s/expired", state_dir);
    return out;
}

static int write_record(struct p2p *p, const char *state_dir, uint64_t height, struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint8_t bytes[8];
    dsdn_store64(bytes, height);
    p->expired_open = height == UINT64_MAX;
    return dsdn_io_write_file(&dsdn_io_system, record_path(state_dir, path), bytes, sizeof bytes, error);
}

/* A record that was left open, or is damaged, covers every header that was read. */
static void read_record(struct p2p *p, const struct dsdn_primary_options *o)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (dsdn_io_read_file(&dsdn_io_system, record_path(o->state_dir, path), 8, &bytes, &len, NULL) == DSDN_E_NOT_FOUND) return;
    uint64_t height = bytes && len == 8 ? dsdn_load64(bytes) : UINT64_MAX;
    free(bytes);
    bool holds = heights_recall_expired(p->heights, height, o->pin.height);
    p->expired_open = holds && height == UINT64_MAX;
    if (holds)
        dsdn_line(p->lines, DSDN_WARN, "peers",
                  "the Celestia headers rest on an expired one, so former Celestia validators could have forged them. "
                  "To do: restart with a new ticket or --trusted-header, which " EXPIRED_HEADER_COMMAND " prints");
    else
        (void)unlink(path);
}

static bool rests_on_expired(const struct dsdn_primary_options *o)
{
    char path[PATH_CAP];
    return o->state_dir && access(record_path(o->state_dir, path), F_OK) == 0;
}

int p2p_accept_expired(struct p2p *p, const char *state_dir, struct dsdn_error *error)
{
    int rc = write_record(p, state_dir, UINT64_MAX, error);
    if (rc) return rc;
    heights_accept_expired(p->heights);
    dsdn_line(p->lines, DSDN_WARN, "peers",
              "the trusted Celestia header has expired, and nobody offers a newer one; going on from it, which former Celestia "
              "validators could mislead. To do: restart with a new ticket or --trusted-header, which " EXPIRED_HEADER_COMMAND " prints");
    return DSDN_OK;
}

void p2p_record_expired(struct p2p *p, const char *state_dir)
{
    struct heights_status status;
    if (!p->expired_open) return;
    heights_status(p->heights, &status);
    if (status.current) (void)write_record(p, state_dir, status.expired_to, NULL);
}

/* ---- the layer ---- */

bool p2p_keeps_all_history(const struct p2p *p)
{
    return history_days(&p->options) == P2P_HISTORY_ALL;
}

int p2p_open_primary(struct p2p *p, const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error)
{
    struct dsdn_primary_options with_proofs = *options;
    if (dsdn_avail_chain(options->chain_id)) return dsdn_primary_open(options, da, error); /* no proofs to pass on */
    with_proofs.proofs = true;
    int rc = options->url ? dsdn_primary_open(&with_proofs, da, error) : heights_open_peers_da(p->heights, options, da, error);
    if (rc) return rc;
    if (options->url && rests_on_expired(options)) heights_await_node(p->heights);
    if (options->url) return heights_open_node_da(p->heights, &with_proofs, *da, da, error);
    read_record(p, options);
    return DSDN_OK;
}
