#include "services/host/p2p/discovery.h"

#include "net/link/dns.h"
#include "roles/committee/queries.h"
#include "roles/tables.h"
#include "services/host/p2p/peers_file.h"

#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { FIRST_SAVE_MS = 2000, SAVE_MS = 300000, ISOLATION_MS = 3000 };

struct lookup {
    struct lookup *next;
    struct p2p *p2p;
    struct dns_lookup *dns;
    uint32_t number;
    char name[DISCOVERY_HOST_CAP];
};

struct discovery_part {
    uv_timer_t timer;
    struct book book;
    uint64_t saved_changes, save_ms;
    struct lookup *lookups;
    struct dsdn_trouble isolated, unresolved, unsaved;
    char path[PATH_MAX]; /* empty: there is no file */
};

/* ---- the log ---- */

static bool has_log(void *self)
{
    return p2p_state(self) != NULL;
}

static bool is_other(const struct p2p *p, const uint8_t key[32])
{
    return !dsdn_zero32(key) && !dsdn_equal32(key, p->options.key->public_key);
}

static bool is_active_node(const struct dsdn_state *s, uint32_t row)
{
    return dsdn_table_live(&s->tables[dsdn_TABLE_node], row) && dsdn_node_at(s, row)->status == DSDN_NODE_ACTIVE &&
           dsdn_node_at(s, row)->role == ROLE_STORAGE;
}

static bool has_other_node(const struct p2p *p, const struct dsdn_state *s)
{
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++)
        if (is_active_node(s, row) && is_other(p, dsdn_node_at(s, row)->id)) return true;
    return false;
}

static bool has_other_validator(const struct p2p *p, const struct dsdn_state *s)
{
    const struct dsdn_table *validators = &s->tables[dsdn_sys_TABLE_validator];
    struct dsdn_walk walk;
    uint8_t set[4];
    dsdn_store32_be(set, dsdn_head(s)->quorum_set);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        if (is_other(p, dsdn_sys_quorum_member_at(s, row)->member)) return true;
    for (uint32_t row = 0; row < validators->row_end; row++) {
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, row);
        if (dsdn_table_live(validators, row) && v->status == DSDN_VALIDATOR_ACTIVE && is_other(p, v->id)) return true;
    }
    return false;
}

/* A committee's authority is the group's key, which no process has. */
static bool has_other_coordinator(const struct p2p *p, const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    uint8_t epoch[8];
    bool has_committee = false;
    dsdn_store64_be(epoch, dsdn_head(s)->authority_epoch);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_committee_member], 0, epoch, sizeof epoch);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW; has_committee = true)
        if (is_other(p, dsdn_sys_committee_member_at(s, row)->coordinator_id)) return true;
    return !has_committee && is_other(p, dsdn_head(s)->authority);
}

static uint32_t holders(void *self)
{
    const struct dsdn_state *s = p2p_state(self);
    if (!s) return 0;
    return (uint32_t)has_other_node(self, s) << ROLE_STORAGE | (uint32_t)has_other_validator(self, s) << ROLE_VALIDATOR |
           (uint32_t)has_other_coordinator(self, s) << ROLE_COORDINATOR;
}

static bool hint(void *self, uint64_t random, uint8_t key[32], struct ip_port *address)
{
    const struct dsdn_state *s = p2p_state(self);
    uint32_t rows = s ? s->tables[dsdn_TABLE_node].row_end : 0;
    if (!rows || !is_active_node(s, (uint32_t)(random % rows))) return false;
    const struct dsdn_row_node *node = dsdn_node_at(s, (uint32_t)(random % rows));
    char text[sizeof node->address + 1] = "";
    memcpy(text, node->address, node->address_len);
    memcpy(key, node->id, 32);
    return ip_parse(text, P2P_PORT, address);
}

static void isolated(void *self, const char *why)
{
    struct p2p *p = self;
    if (why)
        dsdn_trouble_on(p->lines, &p->discovery_part->isolated, "peers", why,
                        "check the network connection and the addresses; every source is tried again within 30 seconds");
    else
        dsdn_trouble_off(p->lines, &p->discovery_part->isolated, "peers");
}

/* ---- names ---- */

static void report_lookup(struct p2p *p, const char *name, const char *failure)
{
    char message[384];
    if (!failure) {
        dsdn_trouble_off(p->lines, &p->discovery_part->unresolved, "peers");
        return;
    }
    (void)snprintf(message, sizeof message, "%.253s cannot be resolved: %.100s", name, failure);
    dsdn_trouble_on(p->lines, &p->discovery_part->unresolved, "peers", message, "check the name and /etc/resolv.conf");
}

static void resolved(void *self, const struct ip_port *addresses, uint32_t cnt, const char *failure)
{
    struct lookup *l = self, **at = &l->p2p->discovery_part->lookups;
    while (*at != l) at = &(*at)->next;
    *at = l->next;
    report_lookup(l->p2p, l->name, failure);
    discovery_resolved(l->p2p->discovery, l->number, addresses, cnt, failure);
    free(l);
}

static void resolve(void *self, const char *name, uint32_t number)
{
    struct p2p *p = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct lookup *l = calloc(1, sizeof *l);
    const struct dns_options options = {.loop = &p->loop, .name = name, .timeout_ms = p->options.dns_ms, .done = resolved, .self = l};
    if (!l || dns_start(&options, &l->dns, &error)) {
        report_lookup(p, name, l ? error.message : "out of memory");
        discovery_resolved(p->discovery, number, NULL, 0, l ? error.message : "out of memory");
        free(l);
        return;
    }
    l->p2p = p;
    l->number = number;
    (void)snprintf(l->name, sizeof l->name, "%s", name);
    l->next = p->discovery_part->lookups;
    p->discovery_part->lookups = l;
}

/* ---- the file ---- */

static void save(struct p2p *p)
{
    struct discovery_part *part = p->discovery_part;
    struct dsdn_error error = DSDN_ERROR_INIT;
    char message[384];
    if (!part->path[0] || part->saved_changes == part->book.changes) return;
    int rc = peers_file_save(part->path, &part->book, &error);
    if (!rc) part->saved_changes = part->book.changes;
    (void)snprintf(message, sizeof message, "%.200s cannot be saved: %.160s", part->path, error.message);
    if (rc && rc != DSDN_E_LOCKED) /* several commands may share a directory */
        dsdn_trouble_on(p->lines, &part->unsaved, "peers", message,
                        "make the address book writable, or the next start will not know these peers");
    else
        dsdn_trouble_off(p->lines, &part->unsaved, "peers");
}

/* Most is learned soon after the start, so the pauses begin short. */
static void on_save(uv_timer_t *timer)
{
    struct p2p *p = timer->data;
    struct discovery_part *part = p->discovery_part;
    save(p);
    part->save_ms = part->save_ms < SAVE_MS / 2 ? 2 * part->save_ms : SAVE_MS;
    (void)uv_timer_start(timer, on_save, part->save_ms, 0);
}

/* The book is only a cache: whatever is wrong with it, the program starts. */
static void load(struct p2p *p)
{
    struct discovery_part *part = p->discovery_part;
    struct book *b = &part->book;
    struct dsdn_error error = DSDN_ERROR_INIT;
    const uint8_t *genesis = p->options.genesis;
    char aside[PATH_MAX + 8];
    int rc = part->path[0] ? peers_file_load(part->path, b, &error) : DSDN_E_NOT_FOUND;
    if (!rc && !dsdn_zero32(genesis) && !dsdn_zero32(b->genesis) && !dsdn_equal32(genesis, b->genesis)) {
        book_clear(b);
        rc = dsdn_fail(&error, DSDN_E_WRONG_GENESIS, "it belongs to another network");
    }
    if (rc && rc != DSDN_E_NOT_FOUND) {
        (void)snprintf(aside, sizeof aside, "%s.bad", part->path);
        bool moved = rc != DSDN_E_IO && rc != DSDN_E_NO_MEMORY && rename(part->path, aside) == 0;
        dsdn_line(p->lines, DSDN_WARN, "peers", "%s cannot be used: %s; starting with an empty address book%s%s", part->path, error.message,
                  moved ? ", and the file was renamed to " : "", moved ? aside : "");
    }
    if (rc) randombytes_buf(b->secret, sizeof b->secret);
    if (!dsdn_zero32(genesis)) memcpy(b->genesis, genesis, 32);
    part->saved_changes = b->changes;
}

/* ---- start and end ---- */

static int add_all(struct p2p *p, const char *const *texts, bool seeds, struct dsdn_error *error)
{
    for (; texts && *texts; texts++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = (seeds ? discovery_add_seed : discovery_add_static)(p->discovery, *texts, &why);
        if (rc && rc != DSDN_E_USAGE) return dsdn_fail(error, rc, "%s", why.message);
        if (rc) dsdn_line(p->lines, DSDN_WARN, "peers", "skipped the %s %s", seeds ? "DNS seed" : "static peer", why.message);
    }
    return DSDN_OK;
}

static int name_file(struct discovery_part *part, const struct p2p_options *o, struct dsdn_error *error)
{
    const char *file = o->peers_file ? o->peers_file : PEERS_FILE;
    bool absolute = *file == '/';
    if ((absolute || o->dir) &&
        snprintf(part->path, sizeof part->path, "%s%s%s", absolute ? "" : o->dir, absolute ? "" : "/", file) >= (int)sizeof part->path)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the address book is longer than %d bytes", PATH_MAX);
    return DSDN_OK;
}

static int open_discovery(struct p2p *p, struct dsdn_error *error)
{
    struct discovery_part *part = p->discovery_part = calloc(1, sizeof *part);
    if (!part) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for peer discovery");
    (void)uv_timer_init(&p->loop, &part->timer);
    part->timer.data = p;
    part->isolated.passing_ms = ISOLATION_MS;
    part->save_ms = FIRST_SAVE_MS;
    int rc = name_file(part, &p->options, error);
    if (rc) return rc;
    load(p);
    struct discovery_options options = {.book = &part->book,
                                        .key = p->options.key,
                                        .address = p->options.address,
                                        .outbound_max = p->options.outbound_max,
                                        .resolve = resolve,
                                        .has_log = has_log,
                                        .holders = holders,
                                        .hint = hint,
                                        .isolated = isolated,
                                        .self = p};
    if (p->listener) options.bound = listener_address(p->listener);
    rc = discovery_open(p->swarm, &options, &p->discovery, error);
    if (!rc) rc = add_all(p, p->options.static_peers, false, error);
    if (!rc) rc = add_all(p, p->options.dns_seeds, true, error);
    if (!rc) (void)uv_timer_start(&part->timer, on_save, part->save_ms, 0);
    return rc;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer);
}

static void close_discovery(struct p2p *p)
{
    struct discovery_part *part = p->discovery_part;
    if (!part) return;
    for (struct lookup *l; (l = part->lookups); free(l)) {
        part->lookups = l->next;
        dns_cancel(l->dns);
    }
    discovery_close(p->discovery);
    if (p->discovery) save(p);
    book_clear(&part->book);
    uv_close((uv_handle_t *)&part->timer, on_closed);
    p->discovery = NULL;
    p->discovery_part = NULL;
}

const struct p2p_part discovery_part = {open_discovery, close_discovery};
