/* sequencer.c: who signs the batches, and which layers stand in for Celestia, as the log records them. */
#include "views/explorer/private.h"

#include "statemachine/row_json.h"

static void put_committee(const struct reply *r, uint32_t row)
{
    const struct dsdn_table *members = &r->s->tables[dsdn_sys_TABLE_committee_member];
    const uint8_t *epoch = dsdn_sys_committee_at(r->s, row)->epoch;
    dsdn_text_open(r->t, '{');
    put_row(r, "committee", dsdn_sys_TABLE_committee, row);
    open_member(r->t, "members", '[');
    for (uint32_t i = 0; i < members->row_end; i++) {
        const struct dsdn_sys_row_committee_member *m = dsdn_sys_committee_member_at(r->s, i);
        if (!dsdn_table_live(members, i) || memcmp(m->epoch, epoch, sizeof m->epoch) != 0) continue;
        dsdn_text_open(r->t, '{');
        dsdn_text_member_hex(r->t, "id", m->coordinator_id, 32);
        dsdn_text_member_u64(r->t, "share_index", m->share_index);
        put_named(r, "validator", m->validator_id);
        dsdn_text_close(r->t, '}');
    }
    dsdn_text_close(r->t, ']');
    dsdn_text_close(r->t, '}');
}

static uint64_t epoch_of(const struct dsdn_state *s, uint32_t row)
{
    return dsdn_load64_be(dsdn_sys_committee_at(s, row)->epoch);
}

int route_committee(struct reply *r)
{
    const struct dsdn_sys_row_head *head = dsdn_head(r->s);
    struct ranking page;
    int rc = rank_rows(r, dsdn_sys_TABLE_committee, epoch_of, &page);
    if (rc) return rc;
    dsdn_text_member_hex(r->t, "sequencer", head->authority, 32);
    dsdn_text_member_u64(r->t, "epoch", head->authority_epoch);
    put_row(r, "ceremony", dsdn_TABLE_ceremony, dsdn_ceremony_find(r->s, (const uint8_t[]){0}));
    open_member(r->t, "list", '[');
    for (uint32_t i = 0; i < page.cnt; i++) put_committee(r, page.rows[i]);
    close_page(r->t, page.more, page.first + page.cnt);
    return DSDN_OK;
}

static void put_set(const struct reply *r, const char *key, uint32_t set)
{
    uint8_t place[6];
    dsdn_store32_be(place, set);
    open_member(r->t, key, '[');
    for (uint32_t position = 0, row; position <= UINT16_MAX; position++) {
        place[4] = (uint8_t)(position >> 8);
        place[5] = (uint8_t)position;
        if ((row = dsdn_sys_quorum_member_find(r->s, place)) == DSDN_NO_ROW) break;
        dsdn_text_open(r->t, '{');
        put_named(r, "validator", dsdn_sys_quorum_member_at(r->s, row)->member);
        dsdn_text_close(r->t, '}');
    }
    dsdn_text_close(r->t, ']');
}

static uint64_t activation_time(const struct dsdn_state *s, uint32_t row)
{
    return dsdn_fallback_at(s, row)->activated_ms;
}

int route_fallback(struct reply *r)
{
    const struct dsdn_sys_row_head *head = dsdn_head(r->s);
    struct ranking page;
    int rc = rank_rows(r, dsdn_TABLE_fallback, activation_time, &page);
    if (rc) return rc;
    put_optional(r->t, "origin_height", head->has_primary, head->origin_height);
    dsdn_text_member_u64(r->t, "outage_ms", head->outage_ms);
    dsdn_text_member_u64(r->t, "quorum_pct", head->quorum_pct);
    put_set(r, "quorum", head->quorum_set);
    put_set(r, "emergency", DSDN_EMERGENCY_SET);
    open_member(r->t, "list", '[');
    for (uint32_t i = 0; i < page.cnt; i++) dsdn_row_json(r->t, r->s, dsdn_TABLE_fallback, page.rows[i]);
    close_page(r->t, page.more, page.first + page.cnt);
    return DSDN_OK;
}
