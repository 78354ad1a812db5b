/* accounts.c: accounts and delegators.  The figures are those of views/reports/account.h, which the wallet prints too. */
#include "views/explorer/private.h"

#include "roles/chain/queries.h"
#include "views/reports/account.h"
#include "views/address.h"

enum { STAKES_LISTED = 100 };

static uint64_t balance_of(const struct dsdn_state *s, uint32_t row)
{
    return dsdn_account_at(s, row)->balance;
}

int route_accounts(struct reply *r)
{
    struct ranking page;
    char address[ADDRESS_TEXT_LEN];
    int rc = rank_rows(r, dsdn_TABLE_account, balance_of, &page);
    if (rc) return rc;
    dsdn_text_member_u64(r->t, "count", r->s->tables[dsdn_TABLE_account].live_cnt);
    dsdn_text_member_decimal(r->t, "issued", r->e->last.issued);
    open_member(r->t, "list", '[');
    for (uint32_t i = 0; i < page.cnt; i++) {
        const struct dsdn_row_account *a = dsdn_account_at(r->s, page.rows[i]);
        uint64_t spendable = dsdn_chain_spendable(r->s, a->account, dsdn_head(r->s)->time_ms);
        dsdn_text_open(r->t, '{');
        dsdn_text_member_u64(r->t, "rank", page.first + i + 1);
        put_named(r, "account", a->account);
        dsdn_text_member_string(r->t, "address", address_text(a->account, address));
        dsdn_text_member_decimal(r->t, "balance", spendable);
        dsdn_text_member_decimal(r->t, "vesting", a->balance - spendable);
        dsdn_text_close(r->t, '}');
    }
    close_page(r->t, page.more, page.first + page.cnt);
    return DSDN_OK;
}

static void put_stakes(const struct reply *r)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &r->s->tables[dsdn_TABLE_stake], 0, r->id, 32);
    open_member(r->t, "stakes", '[');
    for (uint32_t cnt = 0, row; cnt < STAKES_LISTED && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; cnt++) {
        const struct dsdn_row_stake *stake = dsdn_stake_at(r->s, row);
        dsdn_text_open(r->t, '{');
        put_named(r, "on", stake->beneficiary);
        dsdn_text_member_string(r->t, "role", stake->role == DSDN_NODE_ROLE_VALIDATOR ? "validator" : "node");
        dsdn_text_member_decimal(r->t, "amount", stake->amount);
        dsdn_text_member_decimal(r->t, "unbonding", stake->unbonding);
        dsdn_text_close(r->t, '}');
    }
    dsdn_text_close(r->t, ']');
}

int route_account(struct reply *r)
{
    put_named(r, "account", r->id);
    account_write(r->t, r->s, r->id, dsdn_head(r->s)->time_ms);
    put_row(r, "row", dsdn_TABLE_account, dsdn_account_find(r->s, r->id));
    put_flag(r->t, "is_node", dsdn_node_find(r->s, r->id) != DSDN_NO_ROW);
    put_flag(r->t, "is_validator", account_validator(r->s, r->id).status != VALIDATOR_NONE);
    put_stakes(r);
    account_write_delegations(r->t, r->s, r->id);
    account_write_unbonding(r->t, r->s, r->id);
    put_tier_levels(r);
    return put_history(r, r->id);
}

int route_delegations(struct reply *r)
{
    account_write_delegations(r->t, r->s, r->id);
    return DSDN_OK;
}

int route_rewards(struct reply *r)
{
    account_write_rewards(r->t, r->s, r->id);
    return DSDN_OK;
}

int route_unbonding(struct reply *r)
{
    account_write_unbonding(r->t, r->s, r->id);
    return DSDN_OK;
}
