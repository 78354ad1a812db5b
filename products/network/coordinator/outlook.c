#include "products/network/coordinator/outlook.h"

#include "adapters/fallback/layer.h"
#include "products/network/coordinator/committee_private.h"
#include "products/network/coordinator/node_health.h"
#include "products/network/coordinator/timetable.h"
#include "views/network/network.h"

enum { CONTACTS_MAX = 1200, VALIDATORS_LISTED = 100 }; /* together they fit into VITALS_MAX */

/* ---- margins ---- */

static struct dsdn_margins margins_of(const struct coordinator *c)
{
    const struct dsdn_observer observer = fitness_observer(c);
    return dsdn_margins(host_state(&c->seq.host), &observer);
}

static void write_hosts(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    const uint8_t *keys[DSDN_HOSTS_MAX];
    dsdn_text_open(t, '[');
    for (uint32_t i = 0, cnt = dsdn_hosts(s, keys); i < cnt; i++) {
        const struct abilities *a = fitness_of(c, keys[i]);
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "id", keys[i], 32);
        dsdn_text_key(t, "spare");
        dsdn_text_bool(t, dsdn_host_is_spare(s, keys[i]));
        dsdn_text_key(t, "duties");
        dsdn_text_open(t, '[');
        for (enum dsdn_ability duty = DSDN_SIGNS_BATCHES; duty < DSDN_ABILITIES; duty++)
            if (dsdn_host_has_duty(s, keys[i], duty)) dsdn_text_string(t, ability_names[duty]);
        dsdn_text_close(t, ']');
        if (a) abilities_write(a, t);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void outlook_margins(void *self, struct dsdn_text *t)
{
    const struct coordinator *c = self;
    if (c->seq.host.has_state) {
        const struct dsdn_margins margins = margins_of(c);
        margins_write(t, &margins);
        dsdn_text_key(t, "hosts");
        write_hosts(c, t);
    } else {
        dsdn_text_null(t);
    }
}

/* ---- metrics ---- */

static void put_capacity(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    uint64_t capacity = 0, available = 0;
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        if (!dsdn_table_live(nodes, row)) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        const struct dsdn_node_health *h = dsdn_liveness_find(&c->prober.liveness, n->id);
        capacity += network_node_capacity(n);
        if (!h || (!dsdn_node_unreachable(h) && !h->declined_ticks)) available += network_node_free(n);
    }
    metrics_gauge(t, "network_capacity_bytes", "registered capacity of the active storage nodes", capacity);
    metrics_gauge(t, "network_free_bytes", "unassigned capacity of the nodes that accept chunks", available);
}

void outlook_metrics(const struct coordinator *c, struct dsdn_text *t)
{
    if (c->seq.host.has_state) {
        const struct dsdn_margins margins = margins_of(c);
        put_capacity(c, t);
        margins_metrics(t, &margins);
        timetable_metrics(&c->seq.host, t);
    }
    condition_metrics(&c->seq.condition, t);
}

/* ---- vitals ---- */

static void write_validators(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_da *quorum = c->seq.host.follower.router.layers[DSDN_DA_QUORUM];
    uint32_t cnt = quorum ? layer_members(dsdn_fallback_members(quorum)) : 0;
    char name[NETWORK_NAME_LEN];
    dsdn_text_key(t, "validators");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < cnt && i < VALIDATORS_LISTED; i++) {
        const struct dsdn_certify_member *m = dsdn_fallback_member(quorum, i);
        if (!m->heard_ms) continue;
        dsdn_text_key(t, network_name(m->key, name));
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "address", layer_member(dsdn_fallback_members(quorum), i));
        dsdn_text_member_u64(t, "contact_s", (clock_ticks() - m->heard_ms) / 1000);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

static void write_contacts(const struct dsdn_liveness *l, bool silent, uint32_t *room, struct dsdn_text *t)
{
    char name[NETWORK_NAME_LEN];
    for (uint32_t i = 0; i < l->cnt && *room; i++) {
        const struct dsdn_node_health *h = &l->nodes[i];
        if (!h->watched || !h->contact_ticks || silent != (h->misses != 0)) continue;
        dsdn_text_member_u64(t, network_name(h->id, name), (l->now.ticks_ms - h->contact_ticks) / 1000);
        --*room;
    }
}

void outlook_vitals(const void *self, struct dsdn_text *t)
{
    const struct coordinator *c = self;
    uint32_t room = CONTACTS_MAX;
    dsdn_text_member_hex(t, "key", coordinator_own_key(c)->public_key, 32);
    abilities_write(&c->seq.condition.own, t);
    if (c->validating.validator) dsdn_text_member_string(t, "companion", "validator");
    write_validators(c, t);
    timetable_write(&c->seq.host, t);
    dsdn_text_key(t, "contacts_s");
    dsdn_text_open(t, '{');
    write_contacts(&c->prober.liveness, true, &room, t);
    write_contacts(&c->prober.liveness, false, &room, t);
    dsdn_text_close(t, '}');
}
