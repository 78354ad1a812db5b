/* transactions.c: what beacons and the routing of transactions need from the state. */
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/routing.h"
#include "roles/chain/queries.h"
#include "roles/system/author.h"
#include "roles/tables.h"
#include "services/host/light.h"
#include "services/host/p2p/p2p.h"
#include "statemachine/nonces.h"
#include "statemachine/system.h"

static const struct dsdn_state *state_of(const struct p2p *p)
{
    return p->light && light_is_used(p->light) ? light_state(p->light) : p2p_state(p);
}

/* ---- beacons ---- */

static bool head(void *self, struct beacon_head *out)
{
    const struct dsdn_state *s = state_of(self);
    if (!s) return false;
    out->sequence = dsdn_head(s)->sequence;
    memcpy(out->hash, dsdn_head(s)->batch_hash, 32);
    memcpy(out->genesis, dsdn_head(s)->genesis, 32);
    return true;
}

static uint32_t add_signer(struct beacon_signer *list, uint32_t cnt, const uint8_t key[32], enum peer_role role)
{
    if (cnt == BEACON_SIGNERS_MAX) return cnt;
    for (uint32_t i = 0; role == ROLE_COORDINATOR && i < cnt; i++)
        if (dsdn_equal32(list[i].key, key)) return cnt;
    memcpy(list[cnt].key, key, 32);
    list[cnt].role = role;
    return cnt + 1;
}

/* The members of that epoch's committee, or else its single key. */
static uint32_t add_sequencer(const struct dsdn_state *s, uint64_t epoch, const uint8_t key[32], struct beacon_signer *list, uint32_t cnt)
{
    struct dsdn_walk walk;
    uint8_t prefix[8];
    bool seated = false;
    dsdn_store64(prefix, __builtin_bswap64(epoch));
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_committee_member], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW; seated = true)
        cnt = add_signer(list, cnt, dsdn_sys_committee_member_at(s, row)->coordinator_id, ROLE_COORDINATOR);
    return seated ? cnt : add_signer(list, cnt, key, ROLE_COORDINATOR);
}

static uint32_t signers(void *self, struct beacon_signer *out)
{
    const struct dsdn_state *s = state_of(self);
    const struct dsdn_sys_row_head *h = dsdn_head(s);
    struct dsdn_walk walk;
    uint8_t set[4];
    uint32_t cnt = add_sequencer(s, h->authority_epoch, h->authority, out, 0);
    if (!dsdn_zero32(h->next_authority)) cnt = add_sequencer(s, h->next_epoch, h->next_authority, out, cnt);
    dsdn_store32_be(set, h->quorum_set);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        cnt = add_signer(out, cnt, dsdn_sys_quorum_member_at(s, row)->member, ROLE_VALIDATOR);
    return cnt;
}

static const struct dsdn_sign_key *own_key(void *self, enum peer_role role)
{
    const struct p2p *p = self;
    if (role == ROLE_COORDINATOR) return routing_pool_key(p->routing);
    return p->options.role == ROLE_VALIDATOR && p->follower ? p->options.key : NULL;
}

/* The coordinator has no place for a link from every peer, so only those whom the relays fail ask for one. */
static void heard(void *self, uint32_t for_ms)
{
    const struct p2p *p = self;
    if (!p->discovery) return;
    discovery_satisfy(p->discovery, ROLE_COORDINATOR, for_ms);
    if (routing_is_obstructed(p->routing)) discovery_insist(p->discovery, ROLE_COORDINATOR, for_ms);
}

/* ---- gates ---- */

/* An account counts whatever its balance, which its owner may have staked.  On a network without tokens nothing tells users from
 * strangers, so work is needed only until an author's first transaction is in the log. */
static bool is_established(const struct dsdn_state *s, const uint8_t author[32])
{
    return dsdn_account_find(s, author) != DSDN_NO_ROW || (!dsdn_stake_judged(s) && dsdn_sys_nonce_find(s, author) != DSDN_NO_ROW) ||
           dsdn_system_registered(s, author);
}

static bool facts(void *self, const struct dsdn_bundle *bundle, struct gate_facts *out)
{
    const struct dsdn_state *s = state_of(self);
    struct p2p *p = self;
    const bool was_turning = p->turning;
    if (!s) return false;
    p->turning = true; /* a light follower must not fetch rows now; it has those of its own authors */
    *out = (struct gate_facts){.size_max = (uint32_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN,
                               .established = is_established(s, bundle->author),
                               .nonce_used = dsdn_nonce_is_spent(dsdn_nonces_of(s, bundle->author), bundle->nonce),
                               .expired = bundle->valid_until && bundle->valid_until < dsdn_head(s)->time_ms};
    p->turning = was_turning;
    memcpy(out->genesis, dsdn_head(s)->genesis, 32);
    return true;
}

/* ---- the part ---- */

static int open_part(struct p2p *p, struct dsdn_error *error)
{
    const struct beacon_log log = {.head = head, .signers = signers, .key = own_key, .heard = heard, .self = p};
    const struct gate_options gates = {.facts = facts, .self = p, .strangers_kib = p->options.strangers_kib};
    int rc = beacons_new(p->swarm, &log, &p->beacons, error);
    return rc ? rc : routing_new(p->swarm, p->beacons, &gates, &p->routing, error);
}

static void close_part(struct p2p *p)
{
    routing_free(p->routing);
    beacons_free(p->beacons);
    p->routing = NULL;
    p->beacons = NULL;
}

const struct p2p_part transactions_part = {open_part, close_part};
