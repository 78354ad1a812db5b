/* payer.c: the keys of /data, and the owner's account as the payer of their leases.
 *
 * The keys of a service are numbered.  The present one is the last that has had a payer, so the log alone
 * says which it is, and one transaction changes it.  Its limit bounds what the nodes can draw.  The log takes
 * rent whatever the limit is, so a stopped service has the least one. */
#include "products/compute/client/deploy/service/owned.h"

#include "client/money/rent.h"
#include "roles/amount.h"
#include "roles/dsdn.h"
#include "products/storage/files/renewal.h"

#include <inttypes.h>

enum { PAYLOAD_MAX = 128, EVENTS_MAX = 3 };

/* ---- keys ---- */

void owned_use_key(struct owned *s, uint32_t number)
{
    client_service_key(s->client, s->label, number, &s->data_key);
    s->key_number = number;
}

static const struct dsdn_row_lease *lease_of(const struct owned *s)
{
    uint32_t row = dsdn_lease_find(owned_state(s), s->data_key.public_key);
    return row == DSDN_NO_ROW ? NULL : dsdn_lease_at(owned_state(s), row);
}

void owned_find_key(struct owned *s)
{
    uint32_t present = 0;
    for (s->key_cnt = 0;; s->key_cnt++) {
        owned_use_key(s, s->key_cnt);
        const struct dsdn_row_lease *lease = lease_of(s);
        if (!lease) break;
        if (lease->drawn_ms) present = s->key_cnt;
    }
    owned_use_key(s, present);
}

void owned_add_holder(struct service_listing *listing, const uint8_t node[32])
{
    for (uint32_t i = 0; i < listing->holder_cnt; i++)
        if (dsdn_equal32(listing->holders[i], node)) return;
    if (listing->holder_cnt < SERVICE_HOLDERS_MAX) memcpy(listing->holders[listing->holder_cnt++], node, 32);
}

static void add_places(struct service_listing *listing)
{
    for (uint32_t i = 0; !dsdn_zero32(listing->order) && i < listing->place_cnt; i++)
        owned_add_holder(listing, listing->places[i].node);
}

/* The record still names the nodes that renewals have replaced.  It also names an earlier key if a command
 * was cut off after it had changed that; any node of the record may then have got the present one. */
void owned_follow_holders(const struct owned *s, struct service_listing *listing)
{
    if (listing->key_number < s->key_number && !dsdn_zero32(listing->order)) {
        listing->key_number = s->key_number;
        listing->holder_cnt = 0;
        add_places(listing);
    }
    service_listing_follow(owned_state(s), listing);
    add_places(listing);
}

const uint8_t *owned_former_holder(const struct owned *s)
{
    for (uint32_t i = 0; s->listed.key_number == s->key_number && i < s->listed.holder_cnt; i++)
        if (!owned_lists(&s->listed, s->listed.holders[i])) return s->listed.holders[i];
    return NULL;
}

void owned_warn_of_key(const struct owned *s)
{
    const struct dsdn *a = s->client;
    const uint8_t *node = s->listed.place_cnt ? owned_former_holder(s) : NULL;
    if (node)
        agent_warn(
            a,
            TR(a,
               "warning: node %s no longer runs %s, but knows its secrets and still has the key of /data; `dsdn service renew %s` changes that key"),
            OWNED_NODE(node), s->name, s->name);
}

/* ---- the payer ---- */

static struct dsdn_renewal renewal_of(const struct owned *s)
{
    const struct dsdn_rent_view view = client_rent_view(s->client, s->data_key.public_key);
    return dsdn_renewal_of(&view);
}

uint64_t owned_data_limit(const struct owned *s)
{
    const struct dsdn_renewal renewal = renewal_of(s);
    return dsdn_equal32(renewal.payer, s->client->key.public_key) ? renewal.limit : 0;
}

uint64_t owned_data_drawable(const struct owned *s)
{
    const struct dsdn_rent_view view = client_rent_view(s->client, s->data_key.public_key);
    return dsdn_renewal_drawable(&view);
}

struct drafted {
    struct dsdn_draft draft;
    struct dsdn_draft_event events[EVENTS_MAX];
    uint8_t payloads[EVENTS_MAX][PAYLOAD_MAX];
};

static int add_event(struct drafted *t, uint32_t event, const void *fields, struct dsdn_error *error)
{
    struct dsdn_draft_event *e = &t->events[t->draft.event_cnt];
    *e = (struct dsdn_draft_event){.event = event, .version = 1, .payload = t->payloads[t->draft.event_cnt]};
    t->draft.event_cnt++;
    return dsdn_event_encode(&dsdn_event_table.events[event], e->version, fields, e->payload, PAYLOAD_MAX,
                             &e->len, error);
}

/* Only a lease can have a payer, and one base unit creates it. */
int owned_set_data_limit(struct owned *s, uint64_t limit, const uint8_t *replaced, struct dsdn_error *error)
{
    static const uint8_t unsigned_yet[DSDN_SIGNATURE_LEN];
    struct dsdn *a = s->client;
    const uint8_t *owner = s->data_key.public_key;
    const struct dsdn_rent_view view = client_rent_view(a, replaced ? replaced : owner);
    bool releases = replaced && dsdn_equal32(dsdn_renewal_of(&view).payer, a->key.public_key);
    if (limit == owned_data_limit(s)) return DSDN_OK;
    /* A new payer begins a new period, so a node that removes it must not get one every hour. */
    if (s->unattended && renewal_of(s).turned_off) return DSDN_OK;

    struct drafted t = {.draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a), .events = t.events}};
    const struct dsdn_ev_payer_set set = {.owner = owner, .limit = {0, limit}, .owner_sig = unsigned_yet};
    memcpy(t.draft.genesis, a->follower.genesis.hash, 32);
    memcpy(t.draft.author, a->key.public_key, 32);
    int rc = lease_of(s)
                 ? DSDN_OK
                 : add_event(&t, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, 1}}, error);
    if (!rc) rc = add_event(&t, dsdn_EVENT_payer_set, &set, error);
    if (!rc) (void)dsdn_draft_approve(&t.draft, &s->data_key);
    if (!rc && releases)
        rc = add_event(&t, dsdn_EVENT_payer_set, &(struct dsdn_ev_payer_set){.owner = replaced}, error);
    return rc ? rc : agent_send(a, &t.draft, error);
}
