#include "products/audit/heights/peers/peers.h"

#include "adapters/avail.h"
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/heights.h"
#include "products/audit/heights/patience.h"
#include "net/clock.h"
#include "net/memory.h"
#include "services/host/p2p/genesis.h"
#include "services/host/p2p/networks.h"

#include <stdlib.h>

enum {
    TURN_MS = 50,
    CONNECT_MS = 30000, /* for the first peer, unless --timeout is given */
    CLAIMS_MS = 3000,   /* for the others */
    NEW_TICKET_MS = 60000,
    REFUSED_MS = 20000, /* for another peer, when those that are connected lack a height or have sent a false one */
    TURN_EVERY = 64,    /* heights */
    RELEASE_EVERY = 4096,
};

/* ---- connecting ---- */

static int open_links(struct peers *p, struct dsdn_error *error)
{
    struct p2p_options options = {.static_peers = (const char *const *)p->ticket.static_peers.items,
                                  .dns_seeds = (const char *const *)p->ticket.dns_seeds.items,
                                  .history_days = P2P_HISTORY_NONE};
    memcpy(options.genesis, p->ticket.genesis, 32);
    dsdn_lines_init(&p->lines, false, p->options->quiet ? DSDN_ERROR_LINE : DSDN_WARN);
    int rc = p2p_open(&options, &p->lines, &p->p2p, error);
    if (!rc) heights_keep_nothing(p->p2p->heights);
    return rc;
}

static int check_layer(struct peers *p, struct dsdn_error *error)
{
    struct dsdn_view id = p->genesis.event.da_chain_id;
    if (!id.len || id.len >= sizeof p->chain_id || dsdn_avail_genesis(&p->genesis))
        return dsdn_fail(error, DSDN_E_USAGE, "the log of this network is not on Celestia, so its peers have no proofs");
    memcpy(p->chain_id, id.bytes, id.len);
    return DSDN_OK;
}

int peers_connect(struct peers *p, const char *ticket, const struct audit_options *o, struct dsdn_error *error)
{
    p->options = o;
    int rc = networks_read_join(ticket, &p->ticket, error);
    if (!rc) rc = require_genesis(o, p->ticket.genesis, "the ticket", error);
    if (!rc) rc = open_links(p, error);
    if (!rc) rc = p2p_fetch_genesis(p->p2p, o->timeout ? celestia_timeout_ms(o) : CONNECT_MS, o->stop, &p->genesis, error);
    return rc ? rc : check_layer(p, error);
}

int peers_redial(struct peers *p, const struct audit_options *options, struct dsdn_error *error)
{
    p->options = options;
    p->p2p = NULL;
    p->da = NULL;
    dsdn_memory_tune(); /* a range has the process to itself */
    const int rc = open_links(p, error);
    if (!rc) heights_skip_commitments(p->p2p->heights); /* a range's log has no index */
    return rc;
}

void peers_close(struct peers *p)
{
    peers_stop_reading(p);
    p2p_close(p->p2p);
    dsdn_genesis_free(&p->genesis);
    config_free(&p->ticket);
    free(p->votes);
}

uint64_t peers_highest_claim(const struct peers *p, uint32_t *claims)
{
    uint64_t highest = 0;
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p->p2p->swarm, peer));) {
        uint64_t claim = heights_claimed_by(peer);
        if (claims) *claims += claim != 0;
        if (claim > highest) highest = claim;
    }
    return highest;
}

static uint64_t await_claims(struct peers *p)
{
    const uint64_t end_ms = clock_ticks() + CLAIMS_MS;
    if (p->ticket.header.time_ms + NEW_TICKET_MS > clock_time()) p->news_ms = end_ms;
    for (;; (void)p2p_turn(p->p2p, TURN_MS)) {
        uint32_t claims = 0;
        uint64_t newest = peers_highest_claim(p, &claims);
        if (!p->first_claim) p->first_claim = newest;
        bool settled = claims && claims >= p->ticket.static_peers.cnt;
        if (settled || clock_ticks() >= end_ms || options_stopped(p->options)) return newest;
    }
}

uint64_t peers_await_news(struct peers *p)
{
    if (!p->news_ms) return 0;
    for (;; (void)p2p_turn(p->p2p, TURN_MS)) {
        uint64_t newest = peers_highest_claim(p, NULL);
        if (newest > p->first_claim || clock_ticks() >= p->news_ms || options_stopped(p->options)) return newest;
    }
}

uint64_t peers_newest(struct peers *p)
{
    const uint64_t before = await_claims(p);
    if (!p->defers_news) (void)peers_await_news(p);
    if (p->options->verify) peers_ask_votes(p);
    const uint64_t after = peers_highest_claim(p, NULL);
    return after > before ? after : before;
}

/* ---- reading ---- */

int peers_read_from(struct peers *p, const struct dsdn_origin *start, uint64_t height, struct dsdn_error *error)
{
    struct dsdn_primary_options options = {.chain_id = p->chain_id, .from = height, .trusted = *start};
    memcpy(options.ns, p->genesis.event.da_namespace, DSDN_NAMESPACE_LEN);
    peers_stop_reading(p);
    int rc = heights_open_peers_da(p->p2p->heights, &options, &p->da, error);
    if (!rc) heights_accept_expired(p->p2p->heights);
    return rc;
}

void peers_stop_reading(struct peers *p)
{
    dsdn_da_close(p->da);
    p->da = NULL;
}

static bool is_current(const struct peers *p)
{
    struct heights_status status;
    heights_status(p->p2p->heights, &status);
    return status.current;
}

static void advise(enum dsdn_da_answer answer, uint64_t height, uint64_t required, struct dsdn_error *why)
{
    size_t len = strlen(why->message);
    if (answer == DSDN_DA_PRUNED)
        (void)snprintf(why->message + len, sizeof why->message - len, "; ask for a ticket of a coordinator or validator, which keep all heights");
    else if (height > required)
        (void)snprintf(why->message + len, sizeof why->message - len, "; to verify the log below it, add --to height:%llu",
                       (unsigned long long)height - 1);
}

/* The reader goes on to other peers after any failure, so a failure counts only when the time is up. */
static int wait_for(struct peers *p, uint64_t height, uint64_t required, uint64_t limit_ms, struct dsdn_da_height *out,
                    struct dsdn_error *error)
{
    struct patience patience = patience_begin(p->options, limit_ms, dsdn_da_health(p->da).responses);
    for (;;) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        enum dsdn_da_answer answer;
        int rc = dsdn_da_next(p->da, PATIENCE_WAIT_MS, out, &answer, &why);
        if (!rc) return DSDN_OK;
        if (height > required && is_current(p) && dsdn_da_head(p->da).height < height)
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "height %llu is above the head", (unsigned long long)height);
        if (p->p2p->discovery) discovery_look_further(p->p2p->discovery);
        advise(answer, height, required, &why);
        patience.limit_ms = rc == DSDN_E_AGAIN || limit_ms < REFUSED_MS ? limit_ms : REFUSED_MS;
        /* A reader that is current counts each quiet moment as a response. */
        const bool is_idle = p->has_fixed_limit || is_current(p);
        rc = patience_check(&patience, height, is_idle ? patience.responses : dsdn_da_health(p->da).responses, answer, &why, error);
        if (rc) return rc;
    }
}

int peers_get(struct peers *p, uint64_t height, uint64_t required, uint64_t limit_ms, struct dsdn_da_height *out, struct dsdn_error *error)
{
    enum dsdn_da_answer answer;
    int rc = dsdn_da_wanted(p->da) == height ? DSDN_OK : dsdn_da_seek(p->da, height, NULL, error);
    if (rc) return rc;
    if (height % RELEASE_EVERY == 0) dsdn_da_release(p->da, height);
    if (++p->unturned % TURN_EVERY == 0) (void)p2p_turn(p->p2p, 0);
    return dsdn_da_next(p->da, 0, out, &answer, NULL) ? wait_for(p, height, required, limit_ms, out, error) : DSDN_OK;
}
