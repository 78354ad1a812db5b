#include "products/phantom/node/node.h"

#include "net/clock.h"
#include "net/port_taken.h"
#include "net/service.h"
#include "products/phantom/node/offer.h"
#include "products/phantom/node/routes.h"
#include "products/phantom/rules/seats/queries.h"
#include "products/phantom/rules/shards/shard.h"
#include "services/host/pages.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { TICK_MS = 10, DUTIES_MS = 40, REVIEW_MS = 250, DUTIES_CHANNEL = 255 };

/* ---- shards and committees ---- */

/* Whether a key is in a committee of this shard that is drawn and has not ended. */
static bool serves(const struct dsdn_state *hub, uint32_t shard, const uint8_t key[32])
{
    const struct dsdn_table *committees = &hub->tables[phantom_TABLE_shard_committee];
    const uint8_t prefix = (uint8_t)shard;
    struct dsdn_walk walk;
    dsdn_walk_begin(&walk, committees, 0, &prefix, 1);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct phantom_row_shard_committee *c = phantom_shard_committee_at(hub, row);
        if (!c->ended && phantom_member_find(hub, shard, dsdn_load64_be(c->epoch), key) >= 0) return true;
    }
    return false;
}

/* A light node goes on following a shard for which it has a directory. */
static bool needs_shard(const struct phantom_node *n, uint32_t shard, const char *dir)
{
    return !n->options->light || (n->asked_shards | n->awaited_shards) >> shard & 1 || serves(phantom_node_hub(n), shard, n->keys.seat.public_key) ||
           phantom_home_has(dir, ".");
}

static int open_shards(struct phantom_node *n, struct dsdn_error *error)
{
    const struct dsdn_state *hub = phantom_node_hub(n);
    int rc = DSDN_OK;
    for (uint32_t shard = 1; !rc && shard < phantom_ledger(hub)->shards_open; shard++) {
        struct dsdn_genesis genesis;
        char dir[PATH_MAX];
        if (n->replicas[shard] || !needs_shard(n, shard, phantom_home_shard(n->options->dir, shard, dir))) continue;
        if (n->options->light && !phantom_log_exists(dir) && phantom_downloads_await(n->downloads, shard)) {
            n->awaited_shards |= UINT64_C(1) << shard;
            continue;
        }
        n->awaited_shards &= ~(UINT64_C(1) << shard);
        if ((rc = phantom_shard_genesis(hub, shard, &genesis, error))) break;
        rc = phantom_replica_open(n, shard, &genesis, &n->replicas[shard], error);
        dsdn_genesis_free(&genesis);
    }
    return rc;
}

static void want_seat(struct phantom_node *n, const uint8_t key[32])
{
    char address[PHANTOM_HOST_CAP];
    const struct phantom_row_seat *seat = phantom_seat_row(phantom_node_hub(n), key);
    if (!seat || dsdn_equal32(key, n->keys.seat.public_key)) return;
    (void)snprintf(address, sizeof address, "%.*s", (int)seat->address_len, (const char *)seat->address);
    phantom_peers_want(n->peers, address, key);
}

static void want_committees(struct phantom_node *n, uint64_t shards)
{
    const struct dsdn_state *hub = phantom_node_hub(n);
    const struct dsdn_table *members = &hub->tables[phantom_TABLE_shard_member];
    for (uint32_t row = 0; row < members->row_end; row++) {
        if (!dsdn_table_live(members, row)) continue;
        const struct phantom_row_shard_member *m = phantom_shard_member_at(hub, row);
        const struct phantom_row_shard_committee *c = phantom_committee(hub, m->shard[0], dsdn_load64_be(m->epoch));
        if (shards >> m->shard[0] & 1 && c && !c->ended) want_seat(n, m->seat);
    }
}

/* The number of links is limited, so the node's own committees come first. */
static void want_peers(struct phantom_node *n)
{
    uint64_t own = 0, followed = 0;
    char address[PHANTOM_HOST_CAP];
    for (const char *list = n->options->join; phantom_next_item(&list, address, sizeof address);) phantom_peers_want(n->peers, address, NULL);
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) {
        if (!n->replicas[shard] && !(n->awaited_shards >> shard & 1)) continue;
        followed |= UINT64_C(1) << shard;
        own |= (uint64_t)serves(phantom_node_hub(n), shard, n->keys.seat.public_key) << shard;
    }
    want_committees(n, own);
    want_committees(n, followed & ~own);
}

/* ---- callbacks of the peers ---- */

static bool is_seat(void *self, const uint8_t key[32])
{
    const struct dsdn_state *hub = phantom_node_hub(self);
    return phantom_seat_row(hub, key) || phantom_member_find(hub, PHANTOM_HUB, phantom_epoch(hub), key) >= 0;
}

static void on_peer(void *self, uint32_t peer, bool up)
{
    struct phantom_node *n = self;
    for (size_t i = 0; i < PHANTOM_SHARDS_MAX; i++)
        if (n->replicas[i]) phantom_seat_peer(n->replicas[i]->seat, peer, up);
}

static bool on_message(void *self, uint32_t peer, uint8_t shard, struct dsdn_view message)
{
    struct phantom_node *n = self;
    struct dsdn_error error;
    int rc = DSDN_OK;
    if (shard == DUTIES_CHANNEL)
        rc = phantom_duties_receive(n->duties, message.bytes, message.len, clock_ticks(), &error);
    else if (shard < PHANTOM_SHARDS_MAX && n->replicas[shard])
        rc = phantom_seat_receive(n->replicas[shard]->seat, peer, message.bytes, message.len, clock_ticks(), &error);
    if (rc) dsdn_line(&n->options->lines, DSDN_DEBUG, "peers", "refused a message of peer %u for shard %u: %s", peer, shard, error.message);
    return !rc;
}

/* ---- callbacks of the duties ---- */

static struct phantom_replica *replica_of(const struct phantom_node *n, uint32_t shard)
{
    return shard < PHANTOM_SHARDS_MAX ? n->replicas[shard] : NULL;
}

static const struct dsdn_state *duty_state(void *self, uint32_t shard)
{
    const struct phantom_replica *r = replica_of(self, shard);
    return r ? phantom_replica_state(r) : NULL;
}

static void duty_submit(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    const struct phantom_node *n = self;
    struct phantom_replica *r = replica_of(n, shard);
    struct dsdn_error error;
    if (r && phantom_seat_submit(r->seat, type, 1, payload, len, &error))
        dsdn_line(&n->options->lines, DSDN_DEBUG, "duties", "cannot submit event 0x%04x to shard %u: %s", type, shard, error.message);
}

static void duty_send(void *self, const uint8_t seat[32], const uint8_t *message, size_t len)
{
    struct phantom_node *n = self;
    int peer = phantom_peers_find(n->peers, seat);
    want_seat(n, seat);
    if (peer >= 0) phantom_peers_send(n->peers, (uint32_t)peer, DUTIES_CHANNEL, (struct dsdn_view){message, len});
}

static bool duty_batch_hash(void *self, uint32_t shard, uint64_t sequence, uint8_t hash[32])
{
    struct phantom_node *n = self;
    struct phantom_replica *r = replica_of(n, shard);
    struct dsdn_position position;
    if (shard < PHANTOM_SHARDS_MAX) n->asked_shards |= UINT64_C(1) << shard;
    if (!r || dsdn_store_position(r->log.store, sequence, &position, NULL)) return false;
    memcpy(hash, position.hash, 32);
    return true;
}

static void duty_random(void *self, uint8_t out[32])
{
    (void)self;
    randombytes_buf(out, 32);
}

static int open_duties(struct phantom_node *n, struct dsdn_error *error)
{
    const struct phantom_duties_host host = {
        .self = n, .state = duty_state, .submit = duty_submit, .send = duty_send, .batch_hash = duty_batch_hash, .random = duty_random};
    const struct phantom_seat_signer *signer = phantom_remote_signer(n->remote);
    const struct phantom_duties_options options = {.key = &n->keys.seat, .attest_secret = n->keys.attest.secret, .signer = signer};
    const struct phantom_links_host links = {.self = n, .state = duty_state, .submit = duty_submit, .signer = signer};
    int rc = phantom_duties_new(&host, &options, &n->duties, error);
    return rc ? rc : phantom_links_new(&links, &n->keys.seat, 0, &n->links, error);
}

/* ---- start and end ---- */

static int open_home(struct phantom_node *n, struct dsdn_error *error)
{
    const char *dir = n->options->dir;
    struct phantom_row_profile profile;
    char path[PATH_MAX];
    if (!phantom_home_has(dir, "genesis.json"))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s is not a node's directory; create one with `dsdn-dag-node init`", dir);
    int rc = phantom_home_load_genesis(phantom_home_path(dir, "genesis.json", path), &n->genesis, &profile, error);
    if (!rc) rc = phantom_remote_open(dir, n->options->signer, n->genesis.hash, &n->keys, &n->remote, error);
    if (n->remote && phantom_home_has(dir, "seat.key"))
        dsdn_line(&n->options->lines, DSDN_WARN, "signer", "the signer holds this seat's keys; remove seat.key and attest.key from %s", dir);
    phantom_remote_tick(n->remote, &n->options->lines);
    return rc ? rc : phantom_home_mkdir(phantom_home_path(dir, "shards", path), error);
}

/* Port 0 is chosen once and then kept, because a bond names the address. */
static const char *peer_address(const struct phantom_node *n, char out[PHANTOM_HOST_CAP])
{
    const char *listen = n->options->listen, *colon = strrchr(listen, ':');
    char last[IP_TEXT_CAP];
    struct ip_port at;
    if (!colon || strcmp(colon, ":0") != 0 || !phantom_home_read_line(n->options->dir, "peer", last, sizeof last) || !ip_parse(last, 0, &at))
        return listen;
    (void)snprintf(out, PHANTOM_HOST_CAP, "%.*s:%u", (int)(colon - listen), listen, at.port);
    return out;
}

static int open_peers(struct phantom_node *n, const char *listen, struct dsdn_error *error)
{
    const struct phantom_node_options *o = n->options;
    const struct phantom_peers_options options = {.loop = &n->loop.uv,
                                                  .lines = &o->lines,
                                                  .listen = listen,
                                                  .network = n->genesis.hash,
                                                  .key = &n->keys.seat,
                                                  .exchange = &n->exchange,
                                                  .self = n,
                                                  .is_seat = is_seat,
                                                  .changed = on_peer,
                                                  .received = on_message};
    char text[IP_TEXT_CAP];
    n->exchange = (struct checkpoint_exchange){.list = phantom_offer_list, .read = phantom_offer_read, .self = n};
    int rc = phantom_peers_open(&options, &n->peers, error);
    if (rc) return rc;
    struct ip_port at = phantom_peers_listening(n->peers);
    ip_format(&at, text);
    if (o->address || ip_scope(&at) != IP_INVALID) (void)snprintf(n->address, sizeof n->address, "%s", o->address ? o->address : text);
    rc = phantom_home_write_line(o->dir, "address", n->address, error);
    return rc ? rc : phantom_home_write_line(o->dir, "peer", text, error);
}

static int open_server(struct phantom_node *n, void (*announce)(const char *url), struct dsdn_error *error)
{
    const struct phantom_node_options *o = n->options;
    struct dsdn_server_options options = {
        .loop = &n->loop.uv, .routes = phantom_routes(&n->openapi), .self = n, .audit = phantom_route_provenance};
    char line[PHANTOM_HOST_CAP + 16], path[PATH_MAX];
    int rc = page_server("--http", o->http, &options, &n->server, error);
    if (rc && strstr(o->http, PORT_OF_BOTH_NODES))
        advise_if_port_taken(error, "the storage node, dsdn-node, has the same default port");
    (void)snprintf(line, sizeof line, "%d", (int)getpid());
    /* The URL that a killed node has left must not be read together with the new process id. */
    (void)unlink(phantom_home_path(o->dir, "url", path));
    if (!rc) rc = phantom_home_write_line(o->dir, "pid", line, error);
    if (rc) return rc;
    (void)snprintf(line, sizeof line, "http://%.*s:%u", (int)(strrchr(o->http, ':') - o->http), o->http, dsdn_server_port(n->server));
    rc = phantom_home_write_line(o->dir, "url", line, error);
    if (!rc) announce(line);
    return rc;
}

static void close_node(struct phantom_node *n)
{
    char path[PATH_MAX];
    if (n->server) {
        (void)unlink(phantom_home_path(n->options->dir, "url", path));
        (void)unlink(phantom_home_path(n->options->dir, "pid", path));
        dsdn_server_free(n->server);
    }
    checkpoint_start(&n->exchange, NULL);
    phantom_peers_close(n->peers);
    checkpoint_exchange_free(&n->exchange);
    phantom_downloads_free(n->downloads);
    for (size_t i = 0; i < PHANTOM_SHARDS_MAX; i++) phantom_replica_close(n->replicas[i]);
    if (n->duties) phantom_duties_free(n->duties);
    if (n->links) phantom_links_free(n->links);
    loop_close(&n->loop);
    phantom_remote_close(n->remote);
    dsdn_genesis_free(&n->genesis);
    sodium_memzero(&n->keys, sizeof n->keys);
}

/* ---- the loop ---- */

static bool is_due(uint64_t *due_ms, uint64_t period_ms)
{
    uint64_t now_ms = clock_ticks();
    if (now_ms < *due_ms) return false;
    *due_ms = now_ms + period_ms;
    return true;
}

/* Duties that follow from an old state would only be refused.  A peer can claim anything, so progress must confirm the claim. */
static bool is_catching_up(const struct phantom_node *n, uint64_t *applied)
{
    struct phantom_seat_status status;
    phantom_seat_status(n->replicas[PHANTOM_HUB]->seat, &status);
    bool is_behind = status.peers_certified > status.applied + 16 && status.applied > *applied + 1;
    *applied = status.applied;
    return is_behind;
}

static bool turn_peers(struct phantom_node *n)
{
    uint64_t start_ns = phantom_clock_ns();
    bool more = phantom_peers_turn(n->peers);
    phantom_node_spend(n, PHANTOM_STAGE_PEERS, start_ns);
    return more;
}

static int serve(struct phantom_node *n, struct dsdn_error *error)
{
    uint64_t tick_ms = 0, duties_ms = 0, review_ms = 0, applied = 0;
    int rc = DSDN_OK;
    for (bool more = true; !rc && !n->loop.stopped; more = turn_peers(n)) {
        loop_turn(&n->loop, !more);
        if (is_due(&review_ms, REVIEW_MS)) {
            rc = open_shards(n, error);
            want_peers(n);
        }
        if (!is_due(&tick_ms, TICK_MS)) continue;
        uint64_t since_ns = phantom_clock_ns();
        phantom_remote_tick(n->remote, &n->options->lines);
        if (is_due(&duties_ms, DUTIES_MS) && !is_catching_up(n, &applied)) {
            phantom_duties_tick(n->duties, clock_ticks());
            phantom_links_tick(n->links, clock_ticks());
        }
        since_ns = phantom_node_spend(n, PHANTOM_STAGE_DUTIES, since_ns);
        for (size_t i = 0; !rc && i < PHANTOM_SHARDS_MAX; i++)
            if (n->replicas[i]) rc = phantom_replica_tick(n->replicas[i], error);
        since_ns = phantom_node_spend(n, PHANTOM_STAGE_SHARDS, since_ns);
        if (!rc) rc = phantom_downloads_tick(n->downloads, error);
        phantom_node_spend(n, PHANTOM_STAGE_DOWNLOADS, since_ns);
        phantom_routes_wake(n);
    }
    return rc;
}

int phantom_node_run(const struct phantom_node_options *options, void (*announce)(const char *url), struct dsdn_error *error)
{
    struct phantom_node n = {.options = options};
    char listen[PHANTOM_HOST_CAP];
    int rc = loop_open(&n.loop, error);
    if (rc) return rc;
    rc = open_home(&n, error);
    if (!rc && !(n.downloads = phantom_downloads_new(&n))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the node");
    if (!rc) rc = open_duties(&n, error);
    if (!rc) rc = phantom_replica_open(&n, PHANTOM_HUB, &n.genesis, &n.replicas[PHANTOM_HUB], error);
    if (!rc) rc = open_shards(&n, error);
    if (!rc) loop_catch(&n.loop);
    if (!rc) rc = open_peers(&n, peer_address(&n, listen), error);
    if (!rc) rc = open_server(&n, announce, error);
    if (!rc) dsdn_service_tell("READY=1");
    if (!rc) rc = serve(&n, error);
    close_node(&n);
    return rc;
}
