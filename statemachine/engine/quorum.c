#include "statemachine/quorum.h"

#include "statemachine/system.h"

struct member_key {
    uint8_t bytes[dsdn_sys_KEY_LEN_quorum_member];
};

static struct member_key member_key(uint32_t set, uint32_t position)
{
    return (struct member_key){{(uint8_t)(set >> 24), (uint8_t)(set >> 16), (uint8_t)(set >> 8), (uint8_t)set,
                                (uint8_t)(position >> 8), (uint8_t)position}};
}

uint32_t dsdn_quorum_members(const struct dsdn_state *s, uint8_t *members, uint32_t cap)
{
    uint32_t cnt = 0;
    /* By key, because the ordered index lacks the rows of the current event or genesis. */
    for (; cnt < cap; cnt++) {
        struct member_key key = member_key(dsdn_head(s)->quorum_set, cnt);
        uint32_t row = dsdn_sys_quorum_member_find(s, key.bytes);
        if (row == DSDN_NO_ROW) break;
        memcpy(members + 32 * (size_t)cnt, dsdn_sys_quorum_member_at(s, row)->member, 32);
    }
    return cnt;
}

static void erase_set(struct dsdn_state *s, uint32_t set)
{
    for (uint32_t i = 0;; i++) {
        struct member_key key = member_key(set, i);
        uint32_t row = dsdn_sys_quorum_member_find(s, key.bytes);
        if (row == DSDN_NO_ROW) return;
        dsdn_sys_quorum_member_erase(s, row);
    }
}

void dsdn_quorum_replace(struct dsdn_state *s, uint64_t epoch, const uint8_t *members, uint32_t cnt)
{
    erase_set(s, dsdn_head(s)->quorum_set);
    erase_set(s, (uint32_t)epoch);
    for (uint32_t i = 0; i < cnt; i++) {
        struct member_key key = member_key((uint32_t)epoch, i);
        uint32_t row = dsdn_sys_quorum_member_insert(s, key.bytes);
        memcpy(dsdn_sys_quorum_member_edit(s, row)->member, members + 32 * (size_t)i, 32);
    }
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    head->authority_epoch = epoch;
    head->quorum_set = (uint32_t)epoch;
}
