#include "services/host/control/peer_requests.h"

#include "adapters/p2p/discovery.h"
#include "services/host/control/dht_requests.h"
#include "services/host/p2p/peers_file.h"
#include "services/host/p2p/reach.h"
#include "services/host/p2p/pipes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* What a request is about. */
struct subject {
    struct host *host; /* NULL, as are the next two: no daemon runs */
    struct swarm *swarm;
    struct discovery *discovery;
    const char *dir;
    const struct book *book;
    struct p2p_options options;
    char book_path[CONFIG_PATH_CAP]; /* without a daemon */
    struct dsdn_text *t;
};

static void put_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

static void open_member(struct dsdn_text *t, const char *key, char open)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, open);
}

/* ---- list ---- */

/* A peer that is connected, in the book, or both. */
struct known {
    const struct book_entry *entry;
    const struct swarm_peer *peer;
};

static enum peer_role role_of(struct known k)
{
    return k.peer ? k.peer->role : (enum peer_role)k.entry->role;
}

static enum peer_class class_of(struct known k)
{
    return k.peer ? k.peer->class_ : (enum peer_class)k.entry->class_;
}

static int64_t score_of(const struct subject *s, const struct book_entry *e)
{
    if (s->discovery) return discovery_score(s->discovery, e);
    return peer_score(e, peer_need(s->options.role, (enum peer_role)e->role), false, (uint32_t)(clock_time() / 1000));
}

static void write_address(const struct ip_port *address, struct dsdn_text *t)
{
    char text[IP_TEXT_CAP];
    (void)ip_format(address, text);
    bool brackets = *text == '[';
    *(strrchr(text, ':') - brackets) = 0;
    dsdn_text_member_string(t, "ip", text + brackets);
    dsdn_text_member_u64(t, "port", address->port);
}

static void write_known(const struct subject *s, struct known k)
{
    struct dsdn_text *t = s->t;
    dsdn_text_open(t, '{');
    write_address(k.entry && !(k.peer && k.peer->outbound) ? &k.entry->address : &k.peer->address, t);
    dsdn_text_member_string(t, "role", peer_role_name(role_of(k)));
    dsdn_text_member_string(t, "class", peer_class_name(class_of(k)));
    dsdn_text_member_hex(t, "node_id", k.peer ? k.peer->key : k.entry->key, 32);
    put_bool(t, "connected", k.peer);
    if (k.entry) {
        dsdn_text_key(t, "score");
        dsdn_text_i64(t, score_of(s, k.entry));
        dsdn_text_member_string(t, "source", book_source_name((enum book_source)k.entry->source));
        dsdn_text_member_u64(t, "successes", k.entry->successes);
        dsdn_text_member_u64(t, "failures", k.entry->failures);
        dsdn_text_member_u64(t, "last_connected_ms", 1000 * (uint64_t)k.entry->connected_s);
    }
    if (k.peer) {
        char multiaddr[CONNECTION_MULTIADDR_CAP];
        const struct connection_remote *remote = pipes_remote(s->host->p2p->pipes, k.peer);
        if (remote) dsdn_text_member_string(t, "multiaddr", connection_multiaddr(remote, multiaddr));
        put_bool(t, "outbound", k.peer->outbound);
        dsdn_text_member_u64(t, "connected_for_ms", swarm_now(s->swarm) - k.peer->since_ms);
        dsdn_text_member_u64(t, "rtt_ms", k.peer->rtt_ms);
        dsdn_text_member_u64(t, "received_bytes", k.peer->received);
        dsdn_text_member_u64(t, "sent_bytes", k.peer->sent);
    }
    dsdn_text_close(t, '}');
}

struct filter {
    const char *role, *class_; /* "any", or a name */
    const char *key;           /* a prefix in hex */
};

static bool is_or_any(const char *wanted, const char *name)
{
    return strcmp(wanted, "any") == 0 || strcmp(wanted, name) == 0;
}

static bool key_matches(const uint8_t key[32], const char *prefix)
{
    char hex[65];
    dsdn_hex_encode(key, 32, hex);
    return strncasecmp(hex, prefix, strlen(prefix)) == 0;
}

static void write_if_wanted(const struct subject *s, const struct filter *f, struct known k)
{
    if (is_or_any(f->role, peer_role_name(role_of(k))) && is_or_any(f->class_, peer_class_name(class_of(k))) &&
        key_matches(k.peer ? k.peer->key : k.entry->key, f->key))
        write_known(s, k);
}

static void write_peers(const struct subject *s, const struct filter *f)
{
    open_member(s->t, "peers", '[');
    for (const struct swarm_peer *peer = NULL; s->swarm && (peer = swarm_next(s->swarm, peer));)
        write_if_wanted(s, f, (struct known){book_find(s->book, peer->key), peer});
    for (uint32_t i = 0; i < s->book->cnt; i++) {
        const struct book_entry *e = s->book->entries[i];
        if (!s->swarm || !swarm_find(s->swarm, e->key)) write_if_wanted(s, f, (struct known){e, NULL});
    }
    dsdn_text_close(s->t, ']');
}

static int answer_list(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    struct filter f = {r->cnt > 0 ? r->arguments[0] : "any", r->cnt > 1 ? r->arguments[1] : "any", ""};
    bool is_role = false;
    if (strcmp(f.class_, "regular") == 0) f.class_ = peer_class_name(CLASS_REGULAR);
    for (unsigned role = 0; role < ROLE_CNT; role++) is_role |= is_or_any(f.role, peer_role_name((enum peer_role)role));
    if (!is_role)
        return dsdn_fail(error, DSDN_E_USAGE, "the role must be storage-compute, validator, coordinator, bootstrap or none, not \"%.40s\"", f.role);
    if (!is_or_any(f.class_, peer_class_name(CLASS_REGULAR)) && !is_or_any(f.class_, peer_class_name(CLASS_DATACENTER)))
        return dsdn_fail(error, DSDN_E_USAGE, "the class must be reguler or datacenter, not \"%.40s\"", f.class_);
    write_peers(s, &f);
    return DSDN_OK;
}

/* ---- why ---- */

static void write_end(const struct swarm_end *end, struct dsdn_text *t)
{
    char address[IP_TEXT_CAP];
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "time_ms", end->time_ms);
    dsdn_text_member_hex(t, "node_id", end->key, dsdn_zero32(end->key) ? 0 : 32);
    dsdn_text_member_string(t, "address", ip_format(&end->address, address));
    put_bool(t, "outbound", end->outbound);
    put_bool(t, "was_connected", end->was_up);
    put_bool(t, "by_peer", end->by_peer);
    dsdn_text_member_string(t, "reason", bye_reason_name(end->reason));
    dsdn_text_member_string(t, "text", end->text);
    dsdn_text_close(t, '}');
}

/* An attempt that failed may have no key, so an address can be asked for too. */
static int answer_why(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    const char *wanted = r->arguments[0];
    struct ip_port address;
    bool by_address = r->cnt && ip_parse(wanted, 1, &address);
    if (!by_address && (strlen(wanted) > 64 || wanted[strspn(wanted, "0123456789abcdefABCDEF")]))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.70s\" is neither the start of a key nor an IP address", wanted);
    if (r->cnt && !by_address) write_peers(s, &(struct filter){"any", "any", wanted});
    open_member(s->t, "attempts", '[');
    const struct swarm_end *end;
    for (uint32_t i = 0; s->swarm && (end = swarm_ended(s->swarm, i)); i++)
        if (by_address ? memcmp(end->address.ip, address.ip, 16) == 0 : !r->cnt || (!dsdn_zero32(end->key) && key_matches(end->key, wanted)))
            write_end(end, s->t);
    dsdn_text_close(s->t, ']');
    return DSDN_OK;
}

/* ---- stats, roles, sources ---- */

static void write_age(struct dsdn_text *t, const char *key, uint64_t then_ms)
{
    dsdn_text_key(t, key);
    if (then_ms)
        dsdn_text_u64(t, clock_ticks() - then_ms);
    else
        dsdn_text_null(t);
}

static int answer_stats(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    struct peer_census known = census_of_book(s->book);
    (void)r, (void)error;
    if (!s->host) {
        census_write("known", &known, s->t);
        return DSDN_OK;
    }
    host_write_peer_members(s->host, s->t);
    write_age(s->t, "dns_age_ms", s->host->connectivity.dns_ms);
    write_age(s->t, "pex_age_ms", s->host->connectivity.pex_ms);
    dsdn_text_member_u64(s->t, "batches", s->host->log.next);
    dsdn_text_member_u64(s->t, "height", s->host->log.complete);
    return DSDN_OK;
}

static int answer_roles(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    (void)r, (void)error;
    dsdn_text_member_string(s->t, "role", peer_role_name(s->options.role));
    dsdn_text_member_string(s->t, "class", peer_class_name(s->options.class_));
    open_member(s->t, "needs", '{');
    for (unsigned role = ROLE_NONE + 1; role < ROLE_CNT; role++)
        dsdn_text_member_string(s->t, peer_role_name((enum peer_role)role), peer_need_name(peer_need(s->options.role, (enum peer_role)role)));
    dsdn_text_close(s->t, '}');
    if (s->host) census_write_roles("missing_roles", s->host->connectivity.partition.missing, s->t);
    return DSDN_OK;
}

static void write_source(const char *name, bool is_seed, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", name);
    put_bool(t, "seed", is_seed);
    dsdn_text_close(t, '}');
}

/* The addresses of the widest scope in the daemon's record, and why its peers cannot use even those. */
static void write_published(const struct subject *s)
{
    const struct peer_record *own = discovery_record(s->discovery);
    char text[IP_TEXT_CAP];
    open_member(s->t, "published", '[');
    for (uint32_t i = 0; own && i < own->address_cnt && ip_scope(&own->addresses[i]) == ip_scope(own->addresses); i++)
        dsdn_text_string(s->t, ip_format(&own->addresses[i], text));
    dsdn_text_close(s->t, ']');
    if (s->host->connectivity.hidden) dsdn_text_member_string(s->t, "hidden", s->host->connectivity.hidden);
}

static int answer_sources(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    const struct p2p_options *o = &s->options;
    const struct discovery_source *source;
    char address[TICKET_ADDRESS_CAP];
    (void)r, (void)error;
    dsdn_text_member_hex(s->t, "genesis", o->genesis, 32);
    if (s->host) dsdn_text_member_hex(s->t, "node_id", o->key->public_key, 32);
    if (s->host && peers_own_address(s->host, address)) dsdn_text_member_string(s->t, "address", address);
    if (s->host) write_published(s);
    if (s->host) p2p_write_reach(s->host->p2p, s->t);
    open_member(s->t, "sources", '[');
    for (uint32_t i = 0; s->host && (source = discovery_source(s->discovery, i)); i++) write_source(source->text, source->is_seed, s->t);
    for (size_t i = 0; !s->host && o->dns_seeds && o->dns_seeds[i]; i++) write_source(o->dns_seeds[i], true, s->t);
    for (size_t i = 0; !s->host && o->static_peers && o->static_peers[i]; i++) write_source(o->static_peers[i], false, s->t);
    dsdn_text_close(s->t, ']');
    return DSDN_OK;
}

/* ---- the rest ---- */

static int answer_add(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    bool is_seed = strcmp(r->name, "add-seed") == 0;
    const char *entry = r->arguments[0];
    struct peer_name name;
    int rc = peer_name_parse(entry, &name, error);
    if (!rc) rc = config_add(s->dir, is_seed, entry, error);
    if (!rc && s->host) rc = (is_seed ? discovery_add_seed : discovery_add_static)(s->discovery, entry, error);
    dsdn_text_member_string(s->t, "added", entry);
    return rc;
}

/* A book that can be read keeps its counter, so that peers still prefer our next record. */
static int reset_file(const struct subject *s, struct dsdn_error *error)
{
    struct book book;
    if (peers_file_load(s->book_path, &book, NULL)) {
        dsdn_text_member_u64(s->t, "removed", 0);
        return unlink(s->book_path) == 0 || errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "removing %s", s->book_path);
    }
    dsdn_text_member_u64(s->t, "removed", book.cnt);
    book_clear(&book);
    return peers_file_save(s->book_path, &book, error);
}

static int answer_reset(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    (void)r;
    if (!s->host) return reset_file(s, error);
    dsdn_text_member_u64(s->t, "removed", s->book->cnt);
    discovery_reset(s->discovery);
    swarm_clear_bans(s->swarm);
    return DSDN_OK;
}

static int answer_dump(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    char *json = book_to_json(s->book);
    (void)r;
    if (!json) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the address book");
    dsdn_text_key(s->t, "book");
    dsdn_text_format(s->t, "%s", json);
    free(json);
    return DSDN_OK;
}

static int answer_invite(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    (void)r;
    if (!s->host)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "a ticket needs a running daemon, and none answers in %.200s; wait until it has started, "
                                                  "or name its directory with --data", s->dir);
    return peers_write_invitation(s->host, s->t, error);
}

static int answer_lookup(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    return s->host ? dht_requests_look_up(s->host->p2p, r, s->t, error) : dht_requests_join(s->options, r, s->t, error);
}

static int answer_holders(const struct subject *s, const struct request *r, struct dsdn_error *error)
{
    return dht_requests_holders(s->host ? p2p_state(s->host->p2p) : NULL, r, s->t, error);
}

static const struct command {
    const char *name, *arguments;
    uint32_t least, most;
    bool reads_book;
    int (*answer)(const struct subject *s, const struct request *r, struct dsdn_error *error);
} commands[] = {{"list", " [ROLE [CLASS]]", 0, 2, true, answer_list},
                {"why", " [KEY|IP]", 0, 1, true, answer_why},
                {"stats", "", 0, 0, true, answer_stats},
                {"roles", "", 0, 0, false, answer_roles},
                {"sources", "", 0, 0, false, answer_sources},
                {"add", " [KEY@]HOST[:PORT]", 1, 1, false, answer_add},
                {"add-seed", " NAME[:PORT]", 1, 1, false, answer_add},
                {"reset", "", 0, 0, false, answer_reset},
                {"dump", "", 0, 0, true, answer_dump},
                {"find", " KEY", 1, 1, false, answer_lookup},
                {"services", " [NAME]", 0, 1, false, answer_lookup},
                {"holders", " HASH", 1, 1, false, answer_holders},
                {"invite", "", 0, 0, false, answer_invite}};

static const struct command *find_command(const struct request *r, struct dsdn_error *error)
{
    for (const struct command *c = commands; c < commands + sizeof commands / sizeof *commands; c++) {
        if (strcmp(c->name, r->name) != 0) continue;
        if (r->cnt >= c->least && r->cnt <= c->most) return c;
        dsdn_fail(error, DSDN_E_USAGE, "usage: %s%s", c->name, c->arguments);
        return NULL;
    }
    dsdn_fail(error, DSDN_E_USAGE, "there is no request \"%.40s\"", r->name);
    return NULL;
}

int peers_answer(struct host *h, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    const struct command *command = find_command(r, error);
    if (!command) return DSDN_E_USAGE;
    if (!h->p2p) return dsdn_fail(error, DSDN_E_USAGE, "this %s has no peers: it was started without --join or --peers", h->service->name);
    struct p2p *p = h->p2p;
    struct subject s = {h, p->swarm, p->discovery, p->options.dir, discovery_book(p->discovery), p->options, "", t};
    put_bool(t, "running", true);
    return command->answer(&s, r, error);
}

static int read_settings(const char *dir, struct peering *g, struct dsdn_error *error)
{
    static const enum peering_program programs[ROLE_CNT] = {PEERING_FOLLOWER, PEERING_NODE, PEERING_VALIDATOR, PEERING_COORDINATOR, PEERING_BOOTSTRAP};
    static const struct peering_options none;
    enum peering_program program = PEERING_FOLLOWER; /* which also accepts the settings of a home */
    struct config config = {.role = NULL};
    char path[CONFIG_PATH_CAP];
    if (!peering_has_settings(dir))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s has not joined a peer network: it has no dsdn.toml. Pass a daemon's directory with "
                                                  "--data, or run `dsdn init --join TICKET`", dir);
    int rc = config_path(dir, "dsdn.toml", path, error);
    if (!rc) rc = config_load(path, CONFIG_SETTINGS, &config, error);
    for (unsigned role = 0; config.role && role < ROLE_CNT; role++)
        if (strcmp(config.role, peer_role_name((enum peer_role)role)) == 0) program = programs[role];
    config_free(&config);
    return rc ? rc : peering_resolve(g, &none, program, dir, error);
}

static int find_book(struct subject *s, struct dsdn_error *error)
{
    const char *name = s->options.peers_file ? s->options.peers_file : PEERS_FILE;
    return *name == '/' ? config_path("", name + 1, s->book_path, error) : config_path(s->dir, name, s->book_path, error);
}

int peers_answer_from_files(const char *dir, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    const struct command *command = find_command(r, error);
    struct peering peering = {.joined = false};
    struct book book = {.cnt = 0};
    struct subject s = {.dir = dir, .book = &book, .t = t};
    int rc = command ? read_settings(dir, &peering, error) : DSDN_E_USAGE;
    if (!rc) s.options = peering_p2p_options(&peering, NULL);
    if (!rc) rc = find_book(&s, error);
    if (!rc && command->reads_book && access(s.book_path, F_OK) == 0) rc = peers_file_load(s.book_path, &book, error);
    put_bool(t, "running", false);
    if (!rc) rc = command->answer(&s, r, error);
    book_clear(&book);
    peering_free(&peering);
    return rc;
}
