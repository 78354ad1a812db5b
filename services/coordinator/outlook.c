#include "services/coordinator/outlook.h"

#include "adapters/avail.h"
#include "adapters/fallback/layer.h"
#include "services/coordinator/committee_private.h"
#include "services/coordinator/node_health.h"
#include "services/coordinator/timetable.h"
#include "views/network.h"

enum { CONTACTS_MAX = 1200, VALIDATORS_LISTED = 100 }; /* together they fit into VITALS_MAX */

static bool posts_to_celestia(const struct coordinator *c)
{
    char chain[64] = "";
    const struct dsdn_view id = c->genesis.event.da_chain_id;
    if (id.len) memcpy(chain, id.bytes, id.len < sizeof chain ? id.len : sizeof chain - 1);
    return c->host.follower.options.url && !dsdn_avail_chain(chain);
}

void outlook_turn(struct coordinator *c)
{
    const struct follower_options *o = &c->host.follower.options;
    const struct dsdn_primary_options node = {.url = o->url, .token_file = o->token_file, .without_token = o->without_token};
    if (posts_to_celestia(c)) dsdn_celestia_account_turn(&c->account, &node, clock_ticks());
}

/* ---- margins ---- */

/* Members do not answer a coordinator that takes no part. */
static enum dsdn_presence coordinator_presence(const void *self, const uint8_t key[32])
{
    const struct coordinator *c = self;
    const struct committee *m = coordinator_members(c);
    if (committee_forwards(m)) return committee_is_present(m, key) ? DSDN_PRESENT : DSDN_ABSENT;
    return dsdn_equal32(key, (m ? committee_member_key(m) : &c->key)->public_key) ? DSDN_PRESENT : DSDN_UNCHECKED;
}

/* With --fallback, a coordinator is in touch with the quorum set. */
static enum dsdn_presence validator_presence(const void *self, const uint8_t key[32])
{
    const struct coordinator *c = self;
    const struct dsdn_da *quorum = c->host.follower.router.layers[DSDN_DA_QUORUM];
    struct dsdn_signer_set set;
    uint32_t id;
    if (!quorum || !dsdn_follow_signers(c->follow, DSDN_SET_QUORUM, &id, &set)) return DSDN_UNCHECKED;
    if (dsdn_fallback_is_up(quorum, key)) return DSDN_PRESENT;
    for (size_t i = 0; i < set.count; i++)
        if (dsdn_equal32(set.members + 32 * i, key)) return DSDN_ABSENT;
    return DSDN_UNCHECKED;
}

static struct dsdn_margins margins_of(const struct coordinator *c)
{
    const struct dsdn_observer observer = {coordinator_presence, validator_presence, c, c->genesis.event.chain_profile == DSDN_PROFILE_DEVNET};
    return dsdn_margins(host_state(&c->host), &observer);
}

void outlook_margins(void *self, struct dsdn_text *t)
{
    const struct coordinator *c = self;
    if (c->host.has_state) {
        const struct dsdn_margins margins = margins_of(c);
        margins_write(t, &margins);
    } else {
        dsdn_text_null(t);
    }
}

/* ---- metrics ---- */

static void put_capacity(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_state *s = host_state(&c->host);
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
    const struct dsdn_spending *spending = &c->account.spending;
    if (c->host.has_state && !c->ledger) {
        const struct dsdn_margins margins = margins_of(c);
        put_capacity(c, t);
        margins_metrics(t, &margins);
        timetable_metrics(&c->host, t);
    }
    if (!dsdn_spending_known(spending, clock_ticks())) return;
    metrics_gauge(t, "celestia_balance_utia", "balance of the Celestia node's account", spending->balance_utia);
    metrics_gauge(t, "celestia_runway_seconds", "time for which that balance lasts at the recent rate of spending", dsdn_spending_runway_s(spending));
}

/* ---- vitals ---- */

static void write_account(const struct dsdn_spending *spending, struct dsdn_text *t)
{
    dsdn_text_key(t, "account");
    dsdn_text_open(t, '{');
    if (dsdn_spending_known(spending, clock_ticks())) {
        dsdn_text_member_u64(t, "balance_utia", spending->balance_utia);
        dsdn_text_member_u64(t, "daily_utia", dsdn_spending_daily(spending));
        dsdn_text_member_u64(t, "runway_s", dsdn_spending_runway_s(spending));
    }
    dsdn_text_close(t, '}');
}

static void write_validators(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_da *quorum = c->host.follower.router.layers[DSDN_DA_QUORUM];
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
    dsdn_text_member_hex(t, "key", (c->committee ? committee_member_key(c->committee) : &c->key)->public_key, 32);
    if (posts_to_celestia(c)) write_account(&c->account.spending, t);
    if (c->validating.validator) dsdn_text_member_string(t, "companion", "validator");
    write_validators(c, t);
    timetable_write(&c->host, t);
    dsdn_text_key(t, "contacts_s");
    dsdn_text_open(t, '{');
    write_contacts(&c->prober.liveness, true, &room, t);
    write_contacts(&c->prober.liveness, false, &room, t);
    dsdn_text_close(t, '}');
}
