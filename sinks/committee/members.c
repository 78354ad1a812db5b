#include "sinks/committee/members.h"

#include "roles/committee/queries.h"
#include "roles/tables.h"
#include "statemachine/system.h"

enum { LONGER = 3 /* times that a turn becomes twice as long */ };

bool dsdn_members_of(const struct dsdn_state *s, uint64_t epoch, struct dsdn_members *m)
{
    uint8_t key[10];
    dsdn_store64_be(key, epoch);
    uint32_t row = dsdn_sys_committee_find(s, key);
    if (row == DSDN_NO_ROW) return false;
    *m = (struct dsdn_members){.epoch = epoch, .threshold = dsdn_sys_committee_at(s, row)->threshold};
    memcpy(m->group_key, dsdn_sys_committee_at(s, row)->group_public, 32);
    for (; m->cnt < DSDN_FROST_MEMBERS_MAX; m->cnt++) {
        key[8] = 0;
        key[9] = (uint8_t)m->cnt;
        row = dsdn_sys_committee_member_find(s, key);
        if (row == DSDN_NO_ROW) break;
        const struct dsdn_sys_row_committee_member *seat = dsdn_sys_committee_member_at(s, row);
        struct dsdn_member *member = &m->list[m->cnt];
        member->id = seat->share_index;
        memcpy(member->key, seat->coordinator_id, 32);
        memcpy(member->share, seat->share_public, 32);
    }
    bool single_key = m->cnt == 1 && dsdn_equal32(m->list[0].key, m->group_key); /* a rotated sequencer key */
    return m->cnt && !single_key;
}

bool dsdn_members_read(const struct dsdn_state *s, const uint8_t group_key[32], struct dsdn_members *m)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    bool now = dsdn_equal32(head->authority, group_key);
    return (now || dsdn_equal32(head->next_authority, group_key)) &&
           dsdn_members_of(s, now ? head->authority_epoch : head->next_epoch, m) &&
           dsdn_equal32(m->group_key, group_key);
}

uint32_t dsdn_members_place(const struct dsdn_members *m, uint16_t id)
{
    for (uint32_t i = 0; i < m->cnt; i++)
        if (m->list[i].id == id) return i;
    return DSDN_NO_MEMBER;
}

uint32_t dsdn_members_by_key(const struct dsdn_members *m, const uint8_t key[32])
{
    for (uint32_t i = 0; i < m->cnt; i++)
        if (dsdn_equal32(m->list[i].key, key)) return i;
    return DSDN_NO_MEMBER;
}

bool dsdn_members_take_part(const struct dsdn_state *s, const uint8_t key[32])
{
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    uint32_t row = dsdn_node_find(s, key);
    if (row != DSDN_NO_ROW && dsdn_node_at(s, row)->role == DSDN_NODE_ROLE_COORDINATOR &&
        dsdn_node_at(s, row)->status != DSDN_NODE_CLOSED)
        return true;
    return dsdn_sys_validator_find(s, key) != DSDN_NO_ROW || dsdn_committee_seated(s, epoch, key) ||
           (epoch && dsdn_committee_seated(s, epoch - 1, key));
}

struct dsdn_turn dsdn_members_turn(const struct dsdn_members *m, uint64_t sequence, uint64_t since_ms,
                                   uint64_t now_ms, uint32_t slot_ms)
{
    uint64_t passed = now_ms > since_ms ? now_ms - since_ms : 0, slot = slot_ms, view = 0;
    for (int i = 0; i < LONGER && passed >= m->cnt * slot; i++) {
        passed -= m->cnt * slot;
        view += m->cnt;
        slot *= 2;
    }
    view += passed / slot;
    if (now_ms < since_ms) now_ms = since_ms;
    return (struct dsdn_turn){.view = view < UINT32_MAX ? (uint32_t)view : UINT32_MAX,
                              .leader = (uint32_t)((sequence + view) % m->cnt),
                              .ends_ms = now_ms + slot - passed % slot};
}
