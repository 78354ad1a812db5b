#include "products/network/node/private.h"

#include "adapters/p2p/discovery.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "services/host/p2p/reach.h"
#include "services/host/tracker.h"
#include "views/network/network_node.h"
#include "views/words/operators.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { STEP_MS = 250, AGAIN_MS = 5000, SIGNED_MS = 600000, CAPACITY_MAX_GB = 1 << 24, QUEUED_MAX = 1 << 16 };

static const char predecessor_advice[] = "stop this node, delete what it has created, and mount the disk or restore the key of the one that is registered at its address. "
                                         "Adopt this one only if it is meant to be a new node";

/* ---- the first start ---- */

static bool exists(const struct node_service *p, const char *name)
{
    char path[4096];
    return !node_path(p->options, name, path, NULL) && access(path, F_OK) == 0;
}

/* Where a node has run, a missing key or store is a lost file or disk, which must not be replaced silently.  A dsdn.toml alone may
 * have been written by hand, but only a running node writes the file "http". */
static int make_key_and_store(struct node_service *p, struct dsdn_error *error)
{
    char path[4096];
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (exists(p, "log") || (!p->host.peering.is_first && exists(p, "http"))) return DSDN_OK;
    int rc = node_path(p->options, "key", path, error);
    if (!rc) rc = exists(p, "key") ? dsdn_key_file_load(path, &p->key, error) : dsdn_key_file_make(path, &p->key, error);
    if (!rc) rc = node_path(p->options, "chunks", path, error);
    if (rc) return rc;
    rc = dsdn_chunks_create(path, &(struct dsdn_chunks_options){.node = p->key.public_key, .genesis = p->host.peering.config.genesis}, &why);
    if (rc == DSDN_E_EXISTS) return DSDN_OK;
    if (rc && error) *error = why;
    return rc;
}

/* The store may have a disk of its own. */
static int half_of_the_disk(const struct node_service *p, uint32_t *capacity_gb, struct dsdn_error *error)
{
    struct statvfs disk;
    char store[4096];
    const char *dir = exists(p, "chunks") && !node_path(p->options, "chunks", store, NULL) ? store : p->options->host.data;
    if (statvfs(dir, &disk) != 0) return dsdn_fail_errno(error, errno, "reading the free space of %s", dir);
    uint64_t half_gb = (uint64_t)disk.f_bavail * disk.f_frsize >> 31;
    *capacity_gb = half_gb < 1 ? 1 : half_gb > CAPACITY_MAX_GB ? CAPACITY_MAX_GB : (uint32_t)half_gb;
    return DSDN_OK;
}

int enrol_prepare(struct node_service *p, struct dsdn_error *error)
{
    const struct node_options *o = p->options;
    struct config *c = &p->host.peering.config;
    int refused = p->host.peering.joined ? DSDN_OK : host_refuse_unused(&o->host, "--zone --label --capacity --datacenter", "without --join", error);
    if (!refused && o->invitation) refused = adoption_accept(p, error);
    if (refused) return refused;
    if (!p->host.peering.joined) return DSDN_OK;
    if (!config_set(&c->zone, o->zone) || !config_set(&c->label, o->label)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (o->capacity_gb) c->capacity_gb = (uint32_t)o->capacity_gb;
    int rc = c->capacity_gb ? DSDN_OK : half_of_the_disk(p, &c->capacity_gb, error);
    p->enrol.capacity_gb = o->quota_gb && o->quota_gb < c->capacity_gb ? o->quota_gb : c->capacity_gb;
    return rc ? rc : make_key_and_store(p, error);
}

/* ---- the address and the zone ---- */

static void name_zone(const struct ip_port *a, char *out, size_t cap)
{
    if (ip_is_v4(a))
        (void)snprintf(out, cap, "net-%u-%u", a->ip[12], a->ip[13]);
    else
        (void)snprintf(out, cap, "net-%x-%x", (unsigned)(a->ip[0] << 8 | a->ip[1]), (unsigned)(a->ip[2] << 8 | a->ip[3]));
}

/* The record has the addresses of the peer port, which is also that of the chunks unless --listen names another.  A host name is
 * registered as it is, so that it can be pointed elsewhere. */
static void find_address(struct node_service *p)
{
    const struct config *c = &p->host.peering.config;
    const struct peer_record *own = discovery_record(p->host.p2p->discovery);
    struct enrol *e = &p->enrol;
    struct peer_name name;
    struct ip_port ip = own->addresses[0];
    char text[IP_TEXT_CAP];
    if (!own->address_cnt) return;
    bool is_given = c->address && !peer_name_parse(c->address, &name, NULL);
    for (uint32_t i = 0; is_given && name.numeric && i < own->address_cnt; i++)
        if (memcmp(own->addresses[i].ip, name.address.ip, 16) == 0) ip = own->addresses[i];
    if (p->port != host_peer_port(&p->host)) ip.port = p->port;
    if (is_given && !name.numeric)
        (void)snprintf(e->address, sizeof e->address, "%s:%u", name.host, ip.port);
    else
        (void)snprintf(e->address, sizeof e->address, "%s", ip_format(&ip, text));
    if (c->zone)
        (void)snprintf(e->zone, sizeof e->zone, "%s", c->zone);
    else
        name_zone(&ip, e->zone, sizeof e->zone);
}

bool enrol_registration(const struct node_service *p, struct dsdn_registration *out)
{
    const struct enrol *e = &p->enrol;
    *out = (struct dsdn_registration){.node = &p->key,
                                      .zone = e->zone,
                                      .address = e->address,
                                      .label = p->host.peering.config.label,
                                      .capacity_gb = e->capacity_gb,
                                      .datacenter = p->host.p2p->options.class_ == CLASS_DATACENTER};
    return *e->address;
}

/* ---- registering on a development network ---- */

/* A new node has no stake.  A registration that `dsdn-node init` wrote is on its way, and may name another operator. */
static bool is_own_operator(const struct node_service *p)
{
    return p->host.follower.genesis.event.chain_profile == DSDN_PROFILE_DEVNET && !dsdn_stake_judged(host_state(&p->host)) &&
           !exists(p, "registration") && !p->enrol.queued;
}

static int sign_registration(struct node_service *p, const struct dsdn_registration *r, uint64_t nonce, struct dsdn_error *error)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = nonce};
    struct dsdn_view bundle;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a transaction");
    memcpy(draft.genesis, p->host.follower.genesis.hash, 32);
    memcpy(draft.author, p->key.public_key, 32);
    p->enrol.bundle.len = 0;
    int rc = dsdn_registration_write(r, dsdn_head(host_state(&p->host))->version, clock_time(), &draft, error);
    if (!rc) rc = dsdn_draft_seal(&draft, &p->key, builder, &bundle, error);
    if (!rc) rc = dsdn_buffer_add(&p->enrol.bundle, bundle.bytes, bundle.len, error);
    dsdn_batch_builder_free(builder);
    dsdn_draft_free(&draft);
    return rc;
}

/* A rejected registration uses up its nonce.  The next one waits, so that a network that refuses this node is not flooded. */
static void register_itself(struct node_service *p, uint64_t now)
{
    struct enrol *e = &p->enrol;
    struct dsdn_registration r;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_sys_nonce_find(s, p->key.public_key);
    uint64_t nonce = row == DSDN_NO_ROW ? 1 : dsdn_sys_nonce_at(s, row)->highest + 1;
    if (!enrol_registration(p, &r)) return;
    e->due_ms = now + AGAIN_MS;
    if (e->bundle.len && nonce != e->nonce && now - e->signed_ms < SIGNED_MS) {
        dsdn_trouble_on(&p->host.lines, &e->trouble, "node", "the network rejected this node's registration; it is repeated every ten minutes",
                        "`dsdn-replay why --require authorised` on the log in --data shows the reason");
        return;
    }
    if (!e->bundle.len || nonce != e->nonce) {
        e->nonce = nonce;
        e->signed_ms = now;
        if (sign_registration(p, &r, nonce, &why)) dsdn_trouble_on(&p->host.lines, &e->trouble, "node", why.message, "correct it in dsdn.toml");
    }
    if (e->bundle.len) post_say(&p->host.post, (struct dsdn_view){e->bundle.bytes, e->bundle.len}, false, now);
}

/* ---- a registration from `dsdn-node init --post` ---- */

/* It is repeated until the log has registered the node or used its nonce.  Then its file is removed. */
static void submit_queued(struct node_service *p, const struct dsdn_row_node *row, uint64_t now)
{
    struct enrol *e = &p->enrol;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_bundle bundle;
    char path[4096];
    uint8_t *bytes = NULL;
    size_t len = 0;
    bool was_queued = e->queued;
    e->queued = false;
    if (node_path(p->options, ENROL_QUEUED, path, NULL) || access(path, F_OK) != 0) return;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, QUEUED_MAX, &bytes, &len, &why);
    const uint8_t *at = bytes;
    if (!rc) rc = len ? dsdn_bundle_next(bytes, &at, bytes + len, &bundle, &why) : dsdn_fail(&why, DSDN_E_MALFORMED, "it is empty");
    const char *problem = NULL;
    if (rc) {
        problem = why.message;
    } else if (row) {
        if (!was_queued) problem = "this node is in the registry already (see `dsdn node update`)";
    } else if (tracker_nonce_spent(host_state(&p->host), &bundle)) {
        problem = "the log rejected it, or its nonce was used before. Check the node's stake, and repeat `dsdn-node init` with the "
                  "--nonce that `dsdn nonce` prints";
    } else if (operator_check_listed(host_state(&p->host), bundle.author, &why)) {
        e->queued = true; /* to send it now would only use up its nonce */
        if (!was_queued) dsdn_line(&p->host.lines, DSDN_WARN, "node", "%s waits: %s", ENROL_QUEUED, why.message);
    } else {
        e->queued = true;
        if (!was_queued || now >= e->resubmit_ms) {
            e->resubmit_ms = now + AGAIN_MS;
            post_say(&p->host.post, (struct dsdn_view){bytes, len}, false, now);
        }
    }
    if (problem) dsdn_line(&p->host.lines, DSDN_WARN, "node", "%s is dropped: %s", ENROL_QUEUED, problem);
    if (!e->queued) (void)unlink(path);
    free(bytes);
}

const char *enrol_advice(const struct node_service *p)
{
    if (!p->host.p2p || (exists(p, "registration") && !p->enrol.queued && !p->adoption.adoptee.open))
        return "run `dsdn node register`, or sign and submit the draft from `dsdn-node init`";
    if (p->enrol.queued) return "wait: it is submitting the registration from `dsdn-node init --post`";
    if (p->enrol.has_predecessor) return predecessor_advice;
    if (p->adoption.adoptee.open) return "run `dsdn node adopt` with the code in the node's file adoption.code";
    if (!*p->enrol.address) return "wait until a peer reports this node's address, or restart it with --address";
    return is_own_operator(p) ? "wait: it registers itself, because this is a development network"
                              : "correct the problem that keeps it from making an adoption code";
}

/* ---- the three lines ---- */

static void report_line(const struct node_service *p, const char *subject, char *text)
{
    const struct dsdn_lines *lines = &p->host.lines;
    text[dsdn_shown(text, strlen(text))] = 0;
    if (lines->json || lines->journal)
        dsdn_line(lines, DSDN_INFO, subject, "%s", text);
    else if (lines->most >= DSDN_INFO)
        (void)dprintf(lines->fd, "%-9s %s\n", subject, text);
}

static void report_network(const struct node_service *p)
{
    char text[512], genesis[9];
    uint32_t peers = swarm_count(p->host.p2p->swarm);
    dsdn_hex_encode(p->host.follower.genesis.hash, 4, genesis);
    (void)snprintf(text, sizeof text, "%s (genesis %s), %u peer%s, address %s", p->host.peering.config.network_id, genesis, peers,
                   peers == 1 ? "" : "s", *p->enrol.address ? p->enrol.address : "not known yet");
    report_line(p, "network", text);
}

static void report_state(const struct node_service *p)
{
    struct dsdn_follow_status log;
    char text[256];
    dsdn_follow_status(p->host.follower.follow, &log);
    unsigned long long verified = log.next - log.first;
    if (log.first)
        (void)snprintf(text, sizeof text, "checkpoint of batch %llu; %llu batch%s after it verified", (unsigned long long)log.first - 1,
                       verified, verified == 1 ? "" : "es");
    else
        (void)snprintf(text, sizeof text, "%llu batch%s verified from the genesis", verified, verified == 1 ? "" : "es");
    report_line(p, "state", text);
}

static void report_node(const struct node_service *p, const struct dsdn_row_node *row)
{
    const struct enrol *e = &p->enrol;
    char text[512 + WORD_TEXT_CAP], id[9];
    bool is_invited = p->options->invitation && clock_time() < p->adoption.invitation.expires_ms;
    bool has_code = p->adoption.adoptee.open && !is_invited;
    dsdn_hex_encode(p->key.public_key, 4, id);
    if (row)
        (void)snprintf(text, sizeof text, "%s, %llu GiB; registered at %.*s", id, (unsigned long long)row->capacity_gb, (int)row->address_len,
                       (const char *)row->address);
    else
        (void)snprintf(text, sizeof text, "%s, zone %s, %llu GiB; %s%s", id, *e->zone ? e->zone : "not known yet", (unsigned long long)e->capacity_gb,
                       is_own_operator(p) ? "registering itself, because this is a development network"
                       : is_invited       ? "waiting for the wallet that invited it"
                       : has_code         ? "not registered yet. Where your wallet is, run: dsdn node adopt "
                       : *e->address      ? "not registered yet"
                                          : "not registered yet. If its address stays unknown, restart it with --address",
                       has_code ? p->adoption.code : "");
    report_line(p, "node", text);
}

static void warn_of_changes(const struct node_service *p, const struct dsdn_row_node *row)
{
    const struct node_options *o = p->options;
    const struct dsdn_row_zone *zone = dsdn_zone_at(host_state(&p->host), row->zone);
    bool zone_differs = o->zone && strncmp(o->zone, (const char *)zone->name, sizeof zone->name) != 0;
    if (zone_differs || (o->capacity_gb && p->enrol.capacity_gb != row->capacity_gb))
        dsdn_line(&p->host.lines, DSDN_WARN, "node", "--%s differs from this node's registration, which stays as it is (see `dsdn node update`)",
                  zone_differs ? "zone" : "capacity");
}

/* ---- waiting for an operator, and afterwards ---- */

/* A data directory whose disk is not mounted looks like a first start.  This is an error line, so that --quiet shows it. */
static void warn_of_predecessor(struct node_service *p, bool is_registered)
{
    const struct dsdn_row_node *other = is_registered ? NULL : network_node_at(host_state(&p->host), p->enrol.address);
    char id[9];
    if (other && !p->enrol.has_predecessor) {
        dsdn_hex_encode(other->id, 4, id);
        dsdn_line(&p->host.lines, DSDN_ERROR_LINE, "node", "%s has a new key, but node %s is registered at its address, %s. To do: %s",
                  p->options->host.data, id, p->enrol.address, predecessor_advice);
    }
    p->enrol.has_predecessor = other != NULL;
}

/* True: there is a new code, because it is the first or the address has changed. */
static bool offer_code(struct node_service *p, uint64_t now)
{
    struct enrol *e = &p->enrol;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char address[sizeof e->address + 8];
    const char *colon = strrchr(e->address, ':');
    if (!colon || (p->adoption.adoptee.open && strcmp(e->offered, e->address) == 0)) return false;
    (void)snprintf(address, sizeof address, "%.*s:%u", (int)(colon - e->address), e->address, host_peer_port(&p->host));
    e->due_ms = now + AGAIN_MS;
    if (adoption_offer(p, p->port == host_peer_port(&p->host) ? e->address : address, &why)) {
        dsdn_trouble_on(&p->host.lines, &e->trouble, "node", why.message, "the node cannot be adopted until this is corrected");
        return false;
    }
    dsdn_trouble_off(&p->host.lines, &e->trouble, "node");
    memcpy(e->offered, e->address, sizeof e->offered);
    e->due_ms = now + STEP_MS;
    return true;
}

/* Our address that corresponds to a registered one: the same if we have it, else the first of its family and scope. */
static struct ip_port corresponding_address(const struct peer_record *own, const struct ip_port *registered)
{
    struct ip_port found = *registered;
    for (uint32_t i = own->address_cnt; i-- > 0;) {
        const struct ip_port *a = &own->addresses[i];
        if (memcmp(a->ip, registered->ip, 16) == 0) return *registered;
        if (ip_is_v4(a) == ip_is_v4(registered) && ip_scope(a) == ip_scope(registered)) memcpy(found.ip, a->ip, 16);
    }
    return found;
}

/* Only the operator can change the registration.  A node with --address or a host name is left alone, and so is one that is reached
 * through relays, because its registered address leads nowhere in any case. */
static void warn_of_move(struct node_service *p, const struct dsdn_row_node *row)
{
    struct ip_port registered;
    char old[sizeof row->address + 1] = "", now[IP_TEXT_CAP], id[9], message[320];
    memcpy(old, row->address, row->address_len);
    bool is_relayed = p->host.p2p->reach && reach_status(p->host.p2p->reach)->relay_cnt;
    bool is_literal = !p->host.peering.config.address && !is_relayed && ip_parse(old, 0, &registered);
    struct ip_port seen = is_literal ? corresponding_address(discovery_record(p->host.p2p->discovery), &registered) : (struct ip_port){.port = 0};
    if (!is_literal || ip_equal(&seen, &registered)) {
        dsdn_trouble_off(&p->host.lines, &p->enrol.moved, "node");
        return;
    }
    dsdn_hex_encode(row->id, 4, id);
    (void)ip_format(&seen, now);
    (void)snprintf(message, sizeof message, "this node is registered at %s, but its peers see it at %s (dsdn node update %s --addr %s)", old, now, id, now);
    dsdn_trouble_on(&p->host.lines, &p->enrol.moved, "node", message,
                    "if it has moved, run that command where your wallet is; if not, start the node with --address");
}

void enrol_step(struct node_service *p)
{
    struct enrol *e = &p->enrol;
    uint64_t now = clock_ticks();
    if (!p->host.p2p || now < e->due_ms) return;
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t at = dsdn_node_find(s, p->key.public_key);
    const struct dsdn_row_node *row = at == DSDN_NO_ROW ? NULL : dsdn_node_at(s, at);
    e->due_ms = now + STEP_MS;
    if (!row || !e->reported) find_address(p);
    bool was_unregistered = e->bundle.len || e->queued || p->adoption.adoptee.open;
    submit_queued(p, row, now);
    if (row) adoption_withdraw(p);
    if (!row && !is_own_operator(p) && offer_code(p, now) && e->reported) report_node(p, NULL);
    if (!e->reported && (*e->address || swarm_count(p->host.p2p->swarm))) {
        e->reported = true;
        report_network(p);
        report_state(p);
        report_node(p, row);
        if (row) warn_of_changes(p, row);
    }
    warn_of_predecessor(p, row != NULL);
    if (!row && is_own_operator(p)) register_itself(p, now);
    if (row && row->status != DSDN_NODE_CLOSED) warn_of_move(p, row);
    if (!row || !was_unregistered) return;
    dsdn_trouble_off(&p->host.lines, &e->trouble, "node");
    dsdn_buffer_free(&e->bundle);
    report_node(p, row);
}

void enrol_close(struct enrol *e)
{
    dsdn_buffer_free(&e->bundle);
}
