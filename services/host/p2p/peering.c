#include "services/host/p2p/peering.h"

#include "log/private_dir.h"
#include "log/text/number.h"
#include "log/remedy.h"
#include "net/clock.h"
#include "services/host/p2p/genesis.h"
#include "services/host/p2p/lan_search.h"
#include "services/host/p2p/networks.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { HISTORY_DAYS = 30, FETCH_STEP_MS = 200, FETCH_QUIET_MS = 3000, HEADER_FRESH_MS = (7 * 24 - 1) * 3600000 };

static const struct {
    enum peer_role role;
    uint32_t history_days;
} programs[] = {[PEERING_CLIENT] = {ROLE_NONE, P2P_HISTORY_NONE},         [PEERING_FOLLOWER] = {ROLE_NONE, HISTORY_DAYS},
                [PEERING_NODE] = {ROLE_STORAGE, HISTORY_DAYS},            [PEERING_VALIDATOR] = {ROLE_VALIDATOR, P2P_HISTORY_ALL},
                [PEERING_COORDINATOR] = {ROLE_COORDINATOR, P2P_HISTORY_ALL}, [PEERING_BOOTSTRAP] = {ROLE_BOOTSTRAP, P2P_HISTORY_NONE}};

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the settings");
}

/* ---- settings ---- */

bool peering_has_settings(const char *dir)
{
    char path[CONFIG_PATH_CAP];
    return dir && !config_path(dir, "dsdn.toml", path, NULL) && access(path, F_OK) == 0;
}

static int load_if_there(const char *dir, const char *name, enum config_file file, struct config *c, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = config_path(dir, name, path, error);
    return rc || access(path, F_OK) != 0 ? rc : config_load(path, file, c, error);
}

bool peering_is_bootstrap(const char *dir)
{
    struct config c = {.role = NULL};
    bool is_bootstrap = !load_if_there(dir, "dsdn.toml", CONFIG_SETTINGS, &c, NULL) && c.role && strcmp(c.role, peer_role_name(ROLE_BOOTSTRAP)) == 0;
    config_free(&c);
    return is_bootstrap;
}

static bool add_all(struct config_list *to, const struct config_list *from)
{
    for (uint32_t i = 0; i < from->cnt; i++)
        if (!config_list_add(to, from->items[i])) return false;
    return true;
}

static bool add_peers(struct config *to, const struct config *from)
{
    return add_all(&to->static_peers, &from->static_peers) && add_all(&to->dns_seeds, &from->dns_seeds);
}

static int refuse_network(const struct peering *g, const char *source, const uint8_t theirs[32], struct dsdn_error *error)
{
    char ours[9], other[9];
    dsdn_hex_encode(g->config.genesis, 4, ours);
    dsdn_hex_encode(theirs, 4, other);
    if (g->is_first)
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "%.150s is of another network (genesis %s) than the one to join (genesis %s)", source, other, ours);
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "%.120s is of another network (genesis %s) than %.120s (genesis %s); use a new directory for it%s",
                     source, other, g->dir, ours, strcmp(source, g->own_genesis) == 0 ? ", or remove the file if it is damaged" : "");
}

/* Of two trusted headers, checkpoints or sets of signers, the newer one is used. */
static int add_network(struct peering *g, const char *source, struct config *network, struct dsdn_error *error)
{
    struct config *c = &g->config;
    if (!dsdn_zero32(network->genesis)) {
        if (!dsdn_zero32(c->genesis) && !dsdn_equal32(c->genesis, network->genesis)) return refuse_network(g, source, network->genesis, error);
        memcpy(c->genesis, network->genesis, 32);
    }
    if (network->header.height >= c->header.height) c->header = network->header;
    if (!dsdn_zero32(network->checkpoint.root) && network->checkpoint.sequence >= c->checkpoint.sequence) c->checkpoint = network->checkpoint;
    if (network->signers.cnt ? network->signers.time_ms >= c->signers.time_ms : network->validators.cnt && network->header.time_ms > c->signers.time_ms)
        c->signers = network->signers;
    if (network->validators.cnt) {
        struct config_list former = c->validators;
        c->validators = network->validators;
        network->validators = former;
    }
    if (!c->network_id && !config_set(&c->network_id, network->network_id)) return no_memory(error);
    return add_peers(c, network) ? DSDN_OK : no_memory(error);
}

static int take_join(struct peering *g, const char *join, struct dsdn_error *error)
{
    struct config network = {.role = NULL};
    /* A service that keeps the option must be able to restart while its neighbours are down. */
    if (strcmp(join, "lan") == 0) return !g->is_first && g->config.static_peers.cnt ? DSDN_OK : lan_search(&g->config, error);
    int rc = networks_read_join(join, &network, error);
    if (!rc) rc = add_network(g, "--join", &network, error);
    config_free(&network);
    return rc;
}

/* A newer release brings newer seeds and a newer header.  Anybody can reuse a name, so a file for another genesis is ignored. */
static int take_network_file(struct peering *g, struct dsdn_error *error)
{
    struct config network = {.role = NULL};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = networks_find(g->config.network_id, &network, &why);
    if (!rc && (dsdn_zero32(g->config.genesis) || dsdn_equal32(g->config.genesis, network.genesis))) rc = add_network(g, "", &network, &why);
    config_free(&network);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc && error) *error = why;
    return rc;
}

static int take_listen(struct peering *g, const char *listen, struct dsdn_error *error)
{
    struct config *c = &g->config;
    const char *colon = listen ? strrchr(listen, ':') : NULL;
    uint64_t port = c->port ? c->port : P2P_PORT;
    if (listen) {
        if (!colon || colon == listen || colon - listen >= TICKET_ADDRESS_CAP || !text_number(colon + 1, &port) || port > UINT16_MAX)
            return dsdn_fail(error, DSDN_E_USAGE, "the peer port must be given as HOST:PORT, not \"%.100s\"", listen);
        free(c->host);
        if (!(c->host = strndup(listen, (size_t)(colon - listen)))) return no_memory(error);
    }
    c->port = (uint32_t)port;
    (void)snprintf(g->listen, sizeof g->listen, "%s:%u", c->host ? c->host : "*", c->port);
    return DSDN_OK;
}

/* The first key of dsdn.toml that would have no effect in this program; NULL: none. */
static const char *foreign_key(const struct peering *g)
{
    const struct config *c = &g->config;
    bool is_node = g->program == PEERING_NODE, listens = g->program != PEERING_CLIENT;
    bool follows = listens && g->program != PEERING_BOOTSTRAP;
    const struct {
        const char *name;
        bool is_set, is_used;
    } keys[] = {{"zone", c->zone, is_node},
                {"label", c->label, is_node},               {"capacity_gib", c->capacity_gb, is_node},
                {"port", c->port, listens},                 {"host", c->host, listens},
                {"address", c->address, listens},           {"max_inbound_connections", c->inbound_max, listens},
                {"mdns", c->mdns, listens},                 {"port_mapping", c->port_mapping, listens},
                {"history", c->history_days, follows},      {"strangers", c->strangers_kib, follows}};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (keys[i].is_set && !keys[i].is_used) return keys[i].name;
    return NULL;
}

static int take_role(struct peering *g, struct dsdn_error *error)
{
    struct config *c = &g->config;
    const char *role = peer_role_name(programs[g->program].role), *key = foreign_key(g);
    if (c->role && strcmp(c->role, role) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s/dsdn.toml has role = \"%s\", but this program's role is \"%s\"", g->dir, c->role, role);
    if (key) return dsdn_fail(error, DSDN_E_USAGE, "%.200s/dsdn.toml sets %s, which does not apply to this program (role \"%s\")", g->dir, key, role);
    /* The default class is accepted everywhere, so that one template serves all roles. */
    if (g->program != PEERING_NODE && c->node_class && strcmp(c->node_class, peer_class_name(CLASS_DATACENTER)) == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s/dsdn.toml has node_class = \"datacenter\", but role \"%s\" has no class; remove that line", g->dir, role);
    return config_set(&c->role, role) ? DSDN_OK : no_memory(error);
}

static enum p2p_switch switch_of(const char *word)
{
    return !word || strcmp(word, "auto") == 0 ? P2P_AUTO : strcmp(word, "on") == 0 ? P2P_ON : P2P_OFF;
}

static int take_switch(char **field, const char *option, const char *word, struct dsdn_error *error)
{
    if (switch_of(word) == P2P_OFF && strcmp(word, "off") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "--%s expects auto, on or off, not \"%.40s\"", option, word);
    return config_set(field, word) ? DSDN_OK : no_memory(error);
}

static int take_options(struct peering *g, const struct peering_options *o, struct dsdn_error *error)
{
    struct config *c = &g->config;
    if (o->network && c->network_id && strcmp(o->network, c->network_id) != 0)
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "--network is \"%.64s\", but %.200s is for \"%s\"", o->network, g->dir, c->network_id);
    if (!config_set(&c->address, o->address) || !config_set(&c->network_id, o->network) ||
        !config_set(&c->node_class, o->datacenter ? peer_class_name(CLASS_DATACENTER) : NULL))
        return no_memory(error);
    if (c->address && !ticket_address_valid(c->address))
        return dsdn_fail(error, DSDN_E_USAGE, "the public address must be HOST[:PORT], as others can connect to it, not \"%.100s\"", c->address);
    if (o->history_days) c->history_days = o->history_days;
    if (o->serve_mbit) c->serve_mbit = o->serve_mbit;
    if (o->relay_mbit) c->relay_mbit = o->relay_mbit;
    if (o->strangers_kib) c->strangers_kib = o->strangers_kib;
    return g->program == PEERING_CLIENT ? DSDN_OK : take_listen(g, o->listen, error);
}

static int decode_validators(struct peering *g, struct dsdn_error *error)
{
    const struct config_list *list = &g->config.validators;
    if (list->cnt && !(g->validators = calloc(list->cnt, sizeof *g->validators))) return no_memory(error);
    for (uint32_t i = 0; i < list->cnt; i++) (void)dsdn_hex_decode(list->items[i], 32, g->validators[i]);
    return DSDN_OK;
}

int peering_resolve(struct peering *g, const struct peering_options *o, enum peering_program program, const char *dir,
                    struct dsdn_error *error)
{
    g->program = program;
    g->dir = dir;
    g->is_first = !peering_has_settings(dir);
    g->joined = !g->is_first || o->join || o->listen || program == PEERING_BOOTSTRAP;
    if (!g->joined) return DSDN_OK;
    int rc = load_if_there(dir, "dsdn.toml", CONFIG_SETTINGS, &g->config, error);
    if (!rc) rc = take_role(g, error);
    if (!rc) rc = take_options(g, o, error);
    if (!rc) rc = take_switch(&g->config.mdns, "mdns", o->mdns, error);
    if (!rc) rc = take_switch(&g->config.port_mapping, "port-mapping", o->port_mapping, error);
    if (!rc && o->join) rc = take_join(g, o->join, error);
    if (!rc && g->config.network_id) rc = take_network_file(g, error);
    if (!rc) rc = decode_validators(g, error);
    if (!rc) rc = load_if_there(dir, "peers.toml", CONFIG_ADDED, &g->dialed, error);
    if (!rc && !add_peers(&g->dialed, &g->config)) rc = no_memory(error);
    return rc ? rc : config_path(dir, "genesis.json", g->own_genesis, error);
}

void peering_free(struct peering *g)
{
    if (g->wrote_genesis && g->is_first) (void)unlink(g->own_genesis);
    config_free(&g->config);
    config_free(&g->dialed);
    free(g->validators);
    memset(g, 0, sizeof *g);
}

static unsigned ways_of(const struct config_list *names)
{
    unsigned ways = 0;
    for (uint32_t i = 0; i < names->cnt; i++)
        for (unsigned way = 0; way < WAY_CNT; way++) ways |= strcmp(names->items[i], connection_way_name(way)) == 0 ? 1u << way : 0;
    return ways;
}

struct p2p_options peering_p2p_options(const struct peering *g, const struct dsdn_sign_key *key)
{
    const struct config *c = &g->config;
    bool datacenter = c->node_class && strcmp(c->node_class, peer_class_name(CLASS_DATACENTER)) == 0;
    struct p2p_options o = {.dir = g->dir,
                            .listen = *g->listen ? g->listen : NULL,
                            .address = c->address,
                            .name = c->network_id,
                            .key = key,
                            .role = programs[g->program].role,
                            .class_ = g->program != PEERING_NODE ? CLASS_NONE : datacenter ? CLASS_DATACENTER : CLASS_REGULAR,
                            .static_peers = (const char *const *)g->dialed.static_peers.items,
                            .dns_seeds = (const char *const *)g->dialed.dns_seeds.items,
                            .peers_file = c->peers_file,
                            .mdns = switch_of(c->mdns),
                            .port_mapping = switch_of(c->port_mapping),
                            .outbound_max = c->outbound_max,
                            .inbound_max = c->inbound_max,
                            .dns_ms = 1000 * c->dns_s,
                            .connect_ms = 1000 * c->connect_s,
                            .ways = ways_of(&c->transports),
                            .serve_mbit = c->serve_mbit,
                            .relay_mbit = c->relay_mbit,
                            .history_days = c->history_days ? c->history_days : programs[g->program].history_days,
                            .strangers_kib = c->strangers_kib};
    memcpy(o.genesis, c->genesis, 32);
    return o;
}

/* ---- the genesis ---- */

static int wait_for_genesis(struct p2p *p, const struct peering_fetch *fetch, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct dsdn_trouble waiting = {.passing_ms = FETCH_QUIET_MS};
    struct dsdn_error why = DSDN_ERROR_INIT;
    char text[sizeof why.message + 64];
    uint64_t begun_ms = clock_ticks();
    while (p2p_fetch_genesis(p, FETCH_STEP_MS, NULL, genesis, &why)) {
        uint64_t waited_ms = clock_ticks() - begun_ms;
        (void)snprintf(text, sizeof text, "no peer sent the genesis within %llu s%s", (unsigned long long)waited_ms / 1000,
                       why.message + strcspn(why.message, ";"));
        if (fetch->cancelled && fetch->cancelled(fetch->self)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped while the genesis was being fetched");
        if (fetch->timeout_ms && waited_ms >= fetch->timeout_ms) return dsdn_fail(error, why.code, "%s", text);
        if (!fetch->timeout_ms) dsdn_trouble_on(fetch->lines, &waiting, "peers", text, "check the argument of --join; this process keeps trying");
    }
    return DSDN_OK;
}

/* As a client with a random key, because our own is not introduced to a network before we know which one it is. */
static int fetch_genesis(struct peering *g, const struct peering_fetch *fetch, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct p2p_options options = peering_p2p_options(g, NULL);
    struct p2p *p;
    if (!g->dialed.static_peers.cnt && !g->dialed.dns_seeds.cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "there is no genesis and no peer to fetch it from: pass --join or --genesis");
    options.listen = options.address = NULL;
    options.role = ROLE_NONE;
    options.class_ = CLASS_NONE;
    options.history_days = P2P_HISTORY_NONE;
    g->is_unverified = dsdn_zero32(options.genesis);
    int rc = p2p_open(&options, fetch->lines, &p, error);
    if (!rc) rc = wait_for_genesis(p, fetch, genesis, error);
    p2p_close(p);
    return rc;
}

static int write_genesis(struct peering *g, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 0);
    int rc = dsdn_genesis_write(genesis, &text, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, g->own_genesis, text.bytes, text.len, error);
    g->wrote_genesis = !rc;
    dsdn_text_free(&text);
    return rc;
}

/* A host runs one storage node for each disk, and the log has their ports. */
static int check_port(const struct peering *g, bool is_mainnet, struct dsdn_error *error)
{
    const struct config *c = &g->config;
    is_mainnet |= c->network_id && strcmp(c->network_id, "mainnet") == 0;
    if (!is_mainnet || !*g->listen || c->port == P2P_PORT || g->program == PEERING_NODE) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "on mainnet the peer port must be %d, not %u", P2P_PORT, c->port);
}

static int pin_genesis(struct peering *g, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct config *c = &g->config;
    const struct dsdn_view id = {genesis->event.network_id.bytes, genesis->event.network_id.len};
    char name[NETWORK_NAME_CAP] = "";
    for (size_t i = 0; i < id.len && i < sizeof name - 1; i++) name[i] = (char)(id.bytes[i] >= ' ' && id.bytes[i] <= '~' ? id.bytes[i] : '?');
    if (!dsdn_zero32(c->genesis) && !dsdn_equal32(c->genesis, genesis->hash)) return refuse_network(g, g->genesis_file, genesis->hash, error);
    if (c->network_id && strcmp(c->network_id, name) != 0)
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the network is called \"%s\" in its genesis, not \"%s\"", name, c->network_id);
    memcpy(c->genesis, genesis->hash, 32);
    if (!config_set(&c->network_id, name)) return no_memory(error);
    return check_port(g, genesis->event.chain_profile == DSDN_PROFILE_MAINNET, error);
}

/* Peers have the genesis too, and the settings have its hash. */
static bool can_replace_genesis(const struct peering *g, int load_error)
{
    return error_is_damage(load_error) && strcmp(g->genesis_file, g->own_genesis) == 0 && !g->is_first &&
           !dsdn_zero32(g->config.genesis) && (g->dialed.static_peers.cnt || g->dialed.dns_seeds.cnt);
}

int peering_genesis(struct peering *g, const char *file, const struct peering_fetch *fetch, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    int rc = dsdn_private_dir_make(g->dir, error);
    if (rc) return rc;
    bool has_own = access(g->own_genesis, F_OK) == 0;
    bool on_disk = has_own || (file && strcmp(file, g->own_genesis) != 0);
    bool is_unknown = dsdn_zero32(g->config.genesis);
    /* A bootstrap node needs only the hash, and must be up before the peers that have the genesis. */
    if (!on_disk && g->program == PEERING_BOOTSTRAP && (!is_unknown || !g->dialed.static_peers.cnt)) return check_port(g, false, error);
    g->genesis_file = file ? file : g->own_genesis;
    rc = on_disk ? dsdn_genesis_load(&genesis, &dsdn_io_system, g->genesis_file, error) : fetch_genesis(g, fetch, &genesis, error);
    if (on_disk && can_replace_genesis(g, rc)) {
        dsdn_line(fetch->lines, DSDN_WARN, "peers", "%s is damaged, and is fetched again", g->own_genesis);
        has_own = false;
        rc = fetch_genesis(g, fetch, &genesis, error);
    }
    if (rc) return rc;
    rc = pin_genesis(g, &genesis, error);
    if (!rc && !has_own) rc = write_genesis(g, &genesis, error);
    dsdn_genesis_free(&genesis);
    return rc;
}

/* ---- the follower ---- */

/* A Celestia node refuses a header that is too old, so it is then left to the other sources of trust. */
void peering_trust(const struct peering *g, struct follower_options *follower)
{
    const struct config *c = &g->config;
    if (!g->joined) return;
    follower->genesis = g->genesis_file;
    follower->start = (struct join_start){.pinned.sequence = c->checkpoint.sequence,
                                          .validators = (const uint8_t(*)[32])g->validators,
                                          .validator_cnt = c->validators.cnt,
                                          .signers = c->signers.cnt ? &c->signers : NULL,
                                          .whole_history = peering_p2p_options(g, NULL).history_days == P2P_HISTORY_ALL};
    memcpy(follower->start.pinned.root, c->checkpoint.root, 32);
    if (follower->pin_height || (follower->url && c->header.time_ms + HEADER_FRESH_MS < clock_time())) return;
    follower->pin_height = c->header.height;
    memcpy(follower->pin_hash, c->header.hash, 32);
}

int peering_save(struct peering *g, uint16_t port, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    if (!g->joined || !g->is_first) return DSDN_OK;
    g->config.port = port;
    int rc = config_path(g->dir, "dsdn.toml", path, error);
    if (!rc) rc = config_save(path, CONFIG_SETTINGS, &g->config, error);
    if (!rc) g->is_first = false;
    return rc;
}
