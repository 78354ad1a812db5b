/* open.c: a coordinator opens its sequencer and its own parts, and closes them. */
#include "products/network/coordinator/coordinator.h"

#include "products/network/coordinator/genesis.h"
#include "products/network/coordinator/receipts.h"

/* Whoever makes a network on a mock primary wants his nodes to work at once.  Elsewhere people decide who
 * takes part, whatever the genesis calls itself: a node that anybody can register gets what others store. */
static bool is_mock(const struct dsdn_ev_genesis_declared *g)
{
    return g->chain_profile == DSDN_PROFILE_DEVNET && g->da_chain_id.len == strlen(GENESIS_DEVNET_CHAIN) &&
           memcmp(g->da_chain_id.bytes, GENESIS_DEVNET_CHAIN, g->da_chain_id.len) == 0;
}

/* What the sequencer of the storage network adds to its batches. */
static int open_authority(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->seq.options;
    int rc = committee_open(c, error);
    if (rc) return rc;
    struct dsdn_authority_options authority = {.admit = is_mock(&c->seq.genesis.event),
                                               .also = joining_say,
                                               .self = c,
                                               .sign = receipts_sign,
                                               .signer = c};
    authority.upgrade = o->upgrade;
    if (o->upgrade && c->seq.genesis.event.founder_m)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--upgrade is for a network without founders; this one needs their UpgradeScheduled");
    rc = prober_open(c, &authority, error);
    if (rc) return rc;
    c->authority = dsdn_authority_new(&authority);
    if (!c->authority) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    return DSDN_OK;
}

static int load(struct coordinator *c, struct dsdn_error *error)
{
    int rc = sequencer_load_key(&c->seq, error);
    if (!rc) rc = committee_load(c->seq.options, &c->seq.key, &c->committee, error);
    if (!rc) rc = handoff_open(c, error);
    if (!rc) rc = faucet_open(c, error);
    if (!rc) rc = sequencer_load_genesis(&c->seq, error);
    if (!rc && c->seq.catalogue->loaded)
        rc = dsdn_fail(error, DSDN_E_USAGE, "this genesis is not a storage network's");
    return rc;
}

int coordinator_open(struct coordinator *c, struct dsdn_error *error)
{
    c->drills.rules.every_ms = 1000 * c->seq.options->drill_s;
    int rc = load(c, error);
    if (!rc) rc = validating_attach(c, error);
    if (!rc) rc = committee_add_peers(c, error);
    if (!rc) rc = host_join(&c->seq.host, coordinator_own_key(c), error);
    if (!rc) rc = joining_open(c, error);
    if (!rc) rc = sequencer_open_log(&c->seq, &c->joining.others, error);
    if (!rc) rc = host_save_network(&c->seq.host, error);
    if (!rc) rc = sequencer_open_pool(&c->seq, error);
    if (!rc) rc = sequencer_open_signer(&c->seq, error);
    if (!rc) rc = open_authority(c, error);
    if (!rc) rc = sequencer_open_publisher(&c->seq, c->authority, error);
    if (!rc) rc = sequencer_open_posting(&c->seq, error);
    if (!rc) rc = recovery_open(c, error);
    if (!rc) drills_open(c);
    return rc;
}

void coordinator_close(struct coordinator *c)
{
    committee_close(c->committee);
    committee_close(c->courier);
    recovery_close(&c->recovery);
    markers_close(c);
    sequencer_close_publisher(&c->seq);
    dsdn_authority_free(c->authority);
    prober_close(&c->prober);
    sequencer_close_log(&c->seq);
    sequencer_unload(&c->seq);
    dsdn_sign_wipe(&c->faucet.key);
}
