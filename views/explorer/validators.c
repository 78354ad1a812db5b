/* validators.c: the leaderboard, and one validator. */
#include "views/explorer/private.h"

#include "views/reports/account.h"

enum { WINDOWS_KEPT = 64 };

/* The last windows in which the validator was judged, the oldest first: "1" if it reported and "0" if it missed.  Jailing clears
 * the record, so a validator that was ever jailed has only the windows since it last became active. */
static void put_windows(const struct reply *r, const struct account_validator *v)
{
    const struct dsdn_row_standing *standing = v->standing;
    char marks[WINDOWS_KEPT + 1] = {0};
    uint64_t judged = standing->reported + standing->missed, cnt = judged < WINDOWS_KEPT ? judged : WINDOWS_KEPT;
    if (standing->jailings) {
        uint64_t window_ms = (uint64_t)DSDN_SETTING(r->s, duty_ms), since = 0;
        if (v->status == VALIDATOR_ACTIVE && window_ms)
            since = (dsdn_head(r->s)->time_ms - dsdn_sys_validator_at(r->s, dsdn_sys_validator_find(r->s, v->key))->since_ms) / window_ms;
        if (since < cnt) cnt = since;
    }
    for (uint64_t i = 0; i < cnt; i++) marks[i] = standing->misses >> (cnt - 1 - i) & 1 ? '0' : '1';
    dsdn_text_member_string(r->t, "windows", marks);
}

static void put_validator(const struct reply *r, const uint8_t key[32])
{
    const struct account_validator v = account_validator(r->s, key);
    account_write_validator(r->t, r->s, key);
    dsdn_text_member_decimal(r->t, "earned", v.standing->earned);
    put_windows(r, &v);
}

/* Active validators come first.  No power reaches the top bit. */
static uint64_t standing_score(const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, row);
    return (uint64_t)(v->status == DSDN_VALIDATOR_ACTIVE) << 63 | v->stake;
}

void put_validator_totals(const struct reply *r)
{
    const struct dsdn_table *validators = &r->s->tables[dsdn_sys_TABLE_validator];
    uint64_t power = 0, active = 0, jailed = 0;
    for (uint32_t row = 0; row < validators->row_end; row++) {
        if (!dsdn_table_live(validators, row)) continue;
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(r->s, row);
        power += v->status == DSDN_VALIDATOR_ACTIVE ? v->stake : 0;
        active += v->status == DSDN_VALIDATOR_ACTIVE;
        jailed += v->status == DSDN_VALIDATOR_JAILED;
    }
    open_member(r->t, "validators", '{');
    dsdn_text_member_u64(r->t, "count", validators->live_cnt);
    dsdn_text_member_u64(r->t, "active", active);
    dsdn_text_member_u64(r->t, "jailed", jailed);
    dsdn_text_member_decimal(r->t, "power", power);
    dsdn_text_member_u64(r->t, "window_ms", dsdn_state_v4(r->s) ? (uint64_t)DSDN_SETTING(r->s, duty_ms) : 0);
    dsdn_text_close(r->t, '}');
}

int route_validators(struct reply *r)
{
    struct ranking page;
    int rc = rank_rows(r, dsdn_sys_TABLE_validator, standing_score, &page);
    if (rc) return rc;
    put_validator_totals(r);
    open_member(r->t, "list", '[');
    for (uint32_t i = 0; i < page.cnt; i++) {
        dsdn_text_open(r->t, '{');
        dsdn_text_member_u64(r->t, "rank", page.first + i + 1);
        put_validator(r, dsdn_sys_validator_at(r->s, page.rows[i])->id);
        dsdn_text_close(r->t, '}');
    }
    close_page(r->t, page.more, page.first + page.cnt);
    return DSDN_OK;
}

int route_validator(struct reply *r)
{
    if (dsdn_sys_validator_find(r->s, r->id) == DSDN_NO_ROW && dsdn_standing_find(r->s, r->id) == DSDN_NO_ROW &&
        !dsdn_delegation_pool_of(r->s, r->id))
        return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "this key is not a validator");
    put_validator_totals(r);
    put_validator(r, r->id);
    return DSDN_OK;
}
