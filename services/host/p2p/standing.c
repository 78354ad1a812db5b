/* standing.c: what the log says about a peer's key. */
#include "roles/committee/queries.h"
#include "roles/tables.h"
#include "services/host/follower.h"
#include "services/host/p2p/p2p.h"

const struct dsdn_state *p2p_state(const struct p2p *p)
{
    return p->follower ? follower_state(p->follower) : NULL;
}

bool p2p_is_current(const struct p2p *p)
{
    return p->follower && (follower_away(p->follower) ? fallback_current(&p->follower->fallback) : !follower_behind(p->follower));
}

static bool is_coordinator(const struct dsdn_state *s, const uint8_t key[32])
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    bool handing_off = !dsdn_zero32(head->next_authority);
    return dsdn_equal32(head->authority, key) || dsdn_committee_seated(s, head->authority_epoch, key) ||
           (handing_off && (dsdn_equal32(head->next_authority, key) || dsdn_committee_seated(s, head->next_epoch, key)));
}

static bool is_in_quorum_set(const struct dsdn_state *s, uint32_t set_id, const uint8_t key[32])
{
    struct dsdn_walk walk;
    uint8_t set[4];
    dsdn_store32_be(set, set_id);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_quorum_member_at(s, row)->member, key)) return true;
    return false;
}

static void add_role(struct standing *out, enum peer_role role)
{
    out->role = role;
    out->roles |= (uint8_t)(1u << role);
}

/* A node counts once it is admitted, because registering alone needs no stake. */
void p2p_standing(const struct dsdn_state *s, const uint8_t key[32], struct standing *out)
{
    uint32_t row = dsdn_node_find(s, key);
    const struct dsdn_row_node *node = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    *out = (struct standing){.role = ROLE_NONE, .class_ = CLASS_NONE};
    if (node && node->role == ROLE_STORAGE && node->status == DSDN_NODE_ACTIVE) {
        add_role(out, ROLE_STORAGE);
        out->class_ = node->node_class == CLASS_DATACENTER ? CLASS_DATACENTER : CLASS_REGULAR;
    }
    if (dsdn_validator_active(s, key) || is_in_quorum_set(s, dsdn_head(s)->quorum_set, key) || is_in_quorum_set(s, UINT32_MAX, key))
        add_role(out, ROLE_VALIDATOR);
    if (is_coordinator(s, key)) add_role(out, ROLE_COORDINATOR);
}
