/* discovery.c: the protocol's callbacks, and which roles lack a link. */
#include "adapters/p2p/discovery_private.h"

#include <stdlib.h>

enum { STEP_MS = 1000, REQUIRED_MS = 2000, OFFER_MAX = OFFER_HEAD_LEN + PEER_RECORD_MAX };

/* ---- roles ---- */

enum peer_role discovery_role_of(const struct discovery *d, const struct book_entry *e, uint32_t *roles)
{
    struct standing standing;
    bool current = swarm_standing(d->swarm, e->key, &standing);
    bool claimed = standing.role == ROLE_NONE && (!current || e->role == ROLE_BOOTSTRAP);
    enum peer_role role = claimed || standing.roles >> e->role & 1 ? (enum peer_role)e->role : standing.role;
    if (roles) *roles = standing.roles | 1u << role;
    return role;
}

uint32_t discovery_roles_of_link(const struct swarm_peer *peer)
{
    return peer->standing.roles | 1u << peer->role;
}

enum peer_need discovery_need(const struct discovery *d, enum peer_role role)
{
    enum peer_need need = peer_need(d->role, role);
    return need == NEED_REQUIRED && !(d->required >> role & 1) ? NEED_OPTIONAL : need;
}

static uint32_t linked_roles(const struct discovery *d)
{
    uint32_t roles = 0;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) roles |= discovery_roles_of_link(p);
    return roles;
}

static void refresh_required(struct discovery *d)
{
    uint32_t needed = 0;
    for (enum peer_role role = ROLE_NONE; role < ROLE_CNT; role++) needed |= (uint32_t)(peer_need(d->role, role) == NEED_REQUIRED) << role;
    uint32_t required = needed && d->options.holders ? needed & d->options.holders(d->options.self) : 0;
    if (required != d->required) d->draw_ms = 0;
    d->required = required;
    d->required_ms = swarm_now(d->swarm) + REQUIRED_MS;
}

uint32_t discovery_required(const struct discovery *d)
{
    return d->required;
}

uint32_t discovery_insisted(const struct discovery *d)
{
    uint32_t roles = 0;
    for (enum peer_role role = ROLE_NONE; role < ROLE_CNT; role++) roles |= (uint32_t)(swarm_now(d->swarm) < d->insisted_ms[role]) << role;
    return roles;
}

uint32_t discovery_missing(const struct discovery *d)
{
    uint32_t missing = d->required;
    for (enum peer_role role = ROLE_NONE; role < ROLE_CNT; role++)
        if (swarm_now(d->swarm) < d->satisfied_ms[role]) missing &= ~(1u << role);
    missing |= discovery_insisted(d);
    return missing ? missing & ~linked_roles(d) : 0;
}

void discovery_satisfy(struct discovery *d, enum peer_role role, uint32_t for_ms)
{
    d->satisfied_ms[role] = swarm_now(d->swarm) + for_ms;
}

void discovery_insist(struct discovery *d, enum peer_role role, uint32_t for_ms)
{
    d->insisted_ms[role] = swarm_now(d->swarm) + for_ms;
}

int64_t discovery_score(const struct discovery *d, const struct book_entry *e)
{
    return peer_score(e, discovery_need(d, discovery_role_of(d, e, NULL)), d->role == ROLE_COORDINATOR, discovery_seconds(d));
}

/* ---- time ---- */

void discovery_wake(struct discovery *d)
{
    d->step_ms = d->draw_ms = 0;
}

void discovery_step(struct discovery *d)
{
    uint64_t now_ms = swarm_now(d->swarm);
    if (d->stepping) return;
    d->stepping = true;
    d->step_ms = now_ms + STEP_MS;
    if (now_ms >= d->required_ms) refresh_required(d);
    if (!d->counters.first_required_ms && d->required & linked_roles(d))
        d->counters.first_required_ms = now_ms > d->started_ms ? now_ms - d->started_ms : 1;
    for (struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) {
        own_record_send(d, p);
        offers_announce(d, p);
    }
    sources_step(d);
    dialer_step(d);
    search_step(d);
    d->stepping = false;
}

/* ---- callbacks ---- */

static void on_tick(void *self)
{
    struct discovery *d = self;
    if (swarm_now(d->swarm) >= d->step_ms) discovery_step(d);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    struct discovery *d = self;
    dials_up(d, peer);
    contact_of(peer)->record_due = true;
    own_record_observe(d, peer);
    own_record_send(d, peer);
    if (peer->outbound) (void)exchange_ask(d, peer);
    d->step_ms = 0;
}

static void on_down(void *self, struct swarm_peer *peer)
{
    struct discovery *d = self;
    dials_down(d, peer);
    if (d->closing) return;
    sources_down(d, peer);
    d->step_ms = 0;
    if (!peer->outbound) return;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (p->outbound) own_record_observe(d, p);
    discovery_wake(d);
}

static void on_ended(void *self, const struct swarm_end *end)
{
    if (end->outbound && !end->was_up) dials_ended(self, end);
    if (end->outbound && end->by_peer && end->reason == BYE_TOO_MANY_PEERS) sources_full(self, end);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    if (m->kind == KIND_GET_PEERS)
        offers_serve(self, peer, m);
    else if (m->request)
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){NULL, 0});
    else if (m->kind == KIND_RECORD)
        exchange_take_record(self, peer, m->body);
    else
        exchange_take_peer(self, peer, m->body);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    exchange_take_response(self, peer, r);
}

static const struct swarm_kind kinds[] = {{KIND_RECORD, LANE_CONTROL, PEER_RECORD_MAX, 0, false},
                                          {KIND_GET_PEERS, LANE_BULK, 16, EXCHANGE_MAX * OFFER_MAX, true},
                                          {KIND_PEER, LANE_CONTROL, OFFER_MAX, 0, false},
                                          {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol discovery_protocol = {.kinds = kinds,
                                                  .peer_size = sizeof(struct contact),
                                                  .up = on_up,
                                                  .down = on_down,
                                                  .message = on_message,
                                                  .response = on_response,
                                                  .ended = on_ended,
                                                  .tick = on_tick};

/* ---- start and end ---- */

static int name_own_address(struct discovery *d, const char *text, struct dsdn_error *error)
{
    int rc = source_new(text, &d->own_name, error);
    if (rc) return rc;
    struct peer_name *name = &d->own_name->name;
    struct ip_port given;
    uint16_t own_port = swarm_options(d->swarm)->port;
    bool has_port = ip_parse(text, 0, &given) ? given.port != 0 : strchr(text, ':') != NULL;
    if (!has_port && own_port) name->address.port = own_port;
    d->own_name->lookup = UINT32_MAX;
    return DSDN_OK;
}

int discovery_open(struct swarm *s, const struct discovery_options *options, struct discovery **discovery, struct dsdn_error *error)
{
    const struct swarm_options *ours = swarm_options(s);
    struct discovery *d = calloc(1, sizeof *d);
    *discovery = NULL;
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for peer discovery");
    *d = (struct discovery){.swarm = s, .options = *options, .book = options->book, .role = ours->role, .started_ms = swarm_now(s)};
    if (!options->outbound_max) d->options.outbound_max = DISCOVERY_OUTBOUND * (ours->class_ == CLASS_DATACENTER ? 2 : 1);
    d->seed_ms = d->exchange_ms = d->visit_ms = d->upkeep_ms = d->started_ms;
    int rc = options->address ? name_own_address(d, options->address, error) : DSDN_OK;
    if (!rc) own_record_update(d);
    if (!rc) rc = swarm_add(s, &discovery_protocol, d, error);
    if (!rc) {
        *discovery = d;
        return DSDN_OK;
    }
    source_free(d->own_name);
    free(d);
    return rc;
}

void discovery_close(struct discovery *d)
{
    if (!d) return;
    d->closing = true;
    swarm_remove(d->swarm, &discovery_protocol);
    for (struct dial *dial; (dial = d->dials); free(dial)) d->dials = dial->next;
    for (uint32_t i = 0; i < d->source_cnt; i++) source_free(d->sources[i]);
    source_free(d->own_name);
    free(d->sources);
    free(d->offers);
    free(d->recent);
    free(d);
}

void discovery_reset(struct discovery *d)
{
    book_clear(d->book);
    d->offers_ms = 0;
    d->recent_cnt = 0;
    for (size_t i = 0; i < sizeof d->book->secret; i += 8) dsdn_store64(d->book->secret + i, swarm_random(d->swarm, UINT64_MAX));
    d->retried_ms = 0;
    discovery_retry(d);
}

const struct book *discovery_book(const struct discovery *d)
{
    return d->book;
}

const struct peer_record *discovery_record(const struct discovery *d)
{
    return &d->own;
}

const struct discovery_counters *discovery_counters(const struct discovery *d)
{
    return &d->counters;
}
