/* service_places.c: follows the renewals of a service's contracts, and hands the service to the nodes that
 * the log chooses.
 *
 * The places in the headers of `newest` and `next` are kept equal to the present ones
 * (products/compute/service/places.h), so no other part has to know about renewals.  A description is
 * encrypted only for the nodes that it names.  Their successors get it together with a pass, which has its
 * key. */
#include "products/compute/node/service_private.h"

#include "products/compute/service/places.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    BRIDGE_MS = 600000, /* for which a node goes on unpaid while the log looks for a successor */
    OFFER_MS = 20000,   /* for a successor to answer, and for which its last probe counts */
    PAUSE_MIN_MS = 2000,
    PAUSE_MAX_MS = 300000,
};

static const uint8_t *own_key(const struct hosted *h)
{
    return h->node->key.public_key;
}

static struct service_header present_header(const struct node_service *p, const struct service_description *d)
{
    struct service_header header = d->named;
    uint8_t order[32];
    dsdn_quote_key(header.owner, d->id, order);
    service_places_follow(host_state(&p->host), order, header.places, &header.place_cnt);
    return header;
}

bool hosting_find_place(const struct node_service *p, struct service_description *d)
{
    const struct service_header header = p->host.has_state ? present_header(p, d) : d->named;
    if (service_place_of(&header, p->key.public_key)) d->header = header;
    return service_place_of(&d->header, p->key.public_key) != NULL;
}

/* ---- the pass that this node has got ---- */

void hosted_load_pass(struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes;
    size_t len;
    hosted_path(h, "pass", path);
    if (dsdn_io_read_file(&dsdn_io_system, path, SERVICE_PASS_LEN, &bytes, &len, NULL)) return;
    memcpy(h->places.pass, bytes, len);
    free(bytes);
}

int hosted_store_pass(const struct hosted *h, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    hosted_path(h, "pass", path);
    return dsdn_io_write_file(&dsdn_io_system, path, h->places.pass, SERVICE_PASS_LEN, error);
}

/* ---- handing over ---- */

static void hang_up(struct hosted_successor *s)
{
    mux_call_cancel(s->call);
    mux_link_close(s->link);
    s->call = NULL;
    s->link = NULL;
}

void hosted_places_close(struct hosted *h)
{
    for (uint32_t i = 0; i < SERVICE_NODES_MAX; i++) hang_up(&h->places.successors[i]);
}

/* A node refuses if it has a newer description. */
static void on_offered(void *self, const struct mux_response *response)
{
    struct hosted_successor *s = self;
    s->call = NULL;
    s->has_answered = response->code == MUX_OK || response->code == MUX_REFUSED;
    free(response->bytes);
}

static void offer(struct hosted *h, struct hosted_successor *s)
{
    struct host *host = &h->node->host;
    char address[HOSTED_ADDRESS_CAP];
    uint8_t head[sizeof h->id + SERVICE_PASS_LEN];
    struct mux_target target = {.identity = host->p2p ? host->p2p->identity : host->identity,
                                .dialer = p2p_dialer(host->p2p)};
    s->pause_ms = MIN(MAX(s->pause_ms + s->pause_ms / 2, PAUSE_MIN_MS), PAUSE_MAX_MS);
    s->next_ms = clock_ticks() + s->pause_ms;
    memcpy(head, h->id, sizeof h->id);
    memcpy(target.key, s->place.node, 32);
    if (!service_pass_seal(h->newest, h->good ? h->good->description : NULL, target.key, head + sizeof h->id))
        return;
    if (follower_address(&host->follower, target.key, address, sizeof address)) target.address = address;
    const struct mux_request request = {.kind = SERVICE_START,
                                        .head = {head, sizeof head},
                                        .body = h->newest->sealed,
                                        .response_max = SERVICE_STATUS_MAX,
                                        .timeout_ms = OFFER_MS};
    s->link = mux_link_dial(&(struct mux_link_options){.loop = &host->loop.uv}, &target);
    if (s->link) s->call = mux_call_start(s->link, &request, on_offered, s);
}

static bool has_service(const struct hosted *h, const uint8_t node[32])
{
    const struct hosted_peer *peer = &h->peer;
    return dsdn_equal32(peer->node, node) && peer->answered_ms &&
           clock_ticks() - peer->answered_ms < OFFER_MS && peer->answer.role != SERVICE_ENDED &&
           peer->answer.generation >= h->newest->header.generation;
}

/* A node that stays repeats this whenever the other lacks the service.  One that has left does it once. */
static void step_successor(struct hosted *h, struct hosted_successor *s, const struct service_place *place,
                           bool is_paid)
{
    const uint64_t generation = h->newest->header.generation;
    if (memcmp(&s->place, place, sizeof *place) != 0 || s->generation != generation) {
        hang_up(s);
        *s = (struct hosted_successor){.place = *place, .generation = generation};
    }
    if (s->call) return;
    hang_up(s);
    if (dsdn_equal32(place->node, own_key(h)) ||
        !dsdn_contract_running(host_state(&h->node->host), place->contract))
        return;
    bool has_it = has_service(h, place->node);
    if (has_it) s->pause_ms = 0;
    if (!is_paid && (has_it || s->has_answered)) h->places.has_handed_over = true;
    if (!has_it && !h->places.has_handed_over && clock_ticks() >= s->next_ms) offer(h, s);
}

/* ---- a step ---- */

/* A vacant place names the contract that the owner has bought, which may have been renewed many times. */
static const struct dsdn_row_contract *last_contract(const struct dsdn_state *s, const uint8_t order[32],
                                                     const uint8_t node[32])
{
    const struct dsdn_row_contract *last = NULL;
    struct dsdn_walk walk;
    dsdn_contracts_of_node(&walk, s, node);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
        if (dsdn_equal32(k->order_key, order) && (!last || k->begun_ms > last->begun_ms)) last = k;
    }
    return last;
}

/* The log keeps no reason, so this says what the contract shows. */
static void tell_leaving(struct hosted *h, const uint8_t order[32], const uint8_t node[32])
{
    const struct dsdn_state *s = host_state(&h->node->host);
    const struct dsdn_row_contract *k = last_contract(s, order, node);
    const struct dsdn_contract_standing standing =
        k ? dsdn_contract_standing(k, dsdn_clock_latest(s)) : (struct dsdn_contract_standing){.windows = 0};
    char hex[65], why[120] = "its contract is not renewed";
    if (k && standing.windows > k->heard)
        (void)snprintf(why, sizeof why, "the log has had no heartbeat from it for at least %" PRIu64 " s",
                       (standing.windows - k->heard) * k->window_ms / 1000);
    else if (k && k->declined)
        (void)snprintf(why, sizeof why, "it has declined to renew its contract on the same terms");
    else if (standing.failed)
        (void)snprintf(why, sizeof why, "its contract is not renewed, and it has missed %u of %u heartbeats",
                       standing.failed, standing.windows);
    dsdn_hex_encode(node, 32, hex);
    hosted_log(h, DSDN_INFO, "node %.16s is replaced: %s", hex, why);
}

static void tell_change(struct hosted *h, const uint8_t order[32], const struct service_header *now)
{
    const struct service_header *before = &h->newest->header;
    char hex[65];
    for (uint32_t i = 0; i < before->place_cnt; i++)
        if (!service_place_of(now, before->places[i].node)) tell_leaving(h, order, before->places[i].node);
    for (uint32_t i = 0; i < now->place_cnt; i++) {
        if (service_place_of(before, now->places[i].node)) continue;
        dsdn_hex_encode(now->places[i].node, 32, hex);
        hosted_log(h, DSDN_INFO, "the network has rented node %.16s for the service", hex);
        h->data.snapshots.due_ms = clock_ticks(); /* the node that it replaces still has the key */
    }
}

void hosted_places_step(struct hosted *h)
{
    struct hosted_places *p = &h->places;
    const struct dsdn_state *s = host_state(&h->node->host);
    uint8_t order[32];
    dsdn_quote_key(h->newest->header.owner, h->id, order);
    p->renews = h->newest->has_body && service_renews(s, order);
    if (!p->renews) {
        hosted_places_close(h);
        return;
    }
    const struct service_header now = present_header(h->node, h->newest);
    const struct service_place *own = service_place_of(&now, own_key(h));
    bool is_paid = own && dsdn_contract_running(s, own->contract);
    if (p->paid_ms) tell_change(h, order, &now);
    h->newest->header = now;
    if (own) h->next->description->header = now;
    if (is_paid || !p->paid_ms) p->paid_ms = clock_ticks();
    if (is_paid) p->has_handed_over = false;
    if (is_paid && h->rests) hosted_wake(h);
    for (uint32_t i = 0; i < now.place_cnt && h->node->host.phase == HOST_LIVE; i++)
        step_successor(h, &p->successors[i], &now.places[i], is_paid);
}

bool hosted_bridges(const struct hosted *h)
{
    return h->places.renews && clock_ticks() - h->places.paid_ms < BRIDGE_MS;
}
