/* governance.c: proposals, read-only.  In Bootstrap mode votes are only advice, so they are not shown. */
#include "views/explorer/private.h"

#include "views/reports/proposals.h"

bool governance_shown(const struct dsdn_state *s)
{
    return dsdn_state_v4(s) && dsdn_governance_mode(s) != DSDN_MODE_BOOTSTRAP;
}

static int put_rules(const struct reply *r)
{
    if (!governance_shown(r->s)) return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "proposals are shown once governance has left Bootstrap mode");
    open_member(r->t, "rules", '{');
    dsdn_text_member_string(r->t, "mode", governance_mode_name((uint8_t)dsdn_governance_mode(r->s)));
    dsdn_text_member_u64(r->t, "quorum_bps", (uint64_t)DSDN_SETTING(r->s, vote_quorum_bps));
    dsdn_text_member_u64(r->t, "approval_bps", (uint64_t)DSDN_SETTING(r->s, vote_approval_bps));
    dsdn_text_member_u64(r->t, "vote_ms", (uint64_t)DSDN_SETTING(r->s, vote_ms));
    dsdn_text_member_u64(r->t, "lock_ms", (uint64_t)DSDN_SETTING(r->s, lock_ms));
    dsdn_text_close(r->t, '}');
    return DSDN_OK;
}

static void put_proposal(const struct reply *r, const struct dsdn_row_proposal *p)
{
    proposal_write(r->t, r->s, p);
    put_named(r, "validator", p->proposer);
}

static uint64_t number_of(const struct dsdn_state *s, uint32_t row)
{
    return dsdn_load64_be(dsdn_proposal_at(s, row)->number);
}

int route_proposals(struct reply *r)
{
    struct ranking page;
    int rc = put_rules(r);
    if (!rc) rc = rank_rows(r, dsdn_TABLE_proposal, number_of, &page);
    if (rc) return rc;
    open_member(r->t, "list", '[');
    for (uint32_t i = 0; i < page.cnt; i++) {
        dsdn_text_open(r->t, '{');
        put_proposal(r, dsdn_proposal_at(r->s, page.rows[i]));
        dsdn_text_close(r->t, '}');
    }
    close_page(r->t, page.more, page.first + page.cnt);
    return DSDN_OK;
}

/* The description is only in the event that submitted the proposal, and so are the votes once the ballots have been removed. */
int route_proposal(struct reply *r)
{
    uint8_t subject[32];
    uint64_t number, sequence;
    struct batch_record batch;
    int rc = put_rules(r);
    if (rc) return rc;
    if (!parse_decimal(r->query->text, &number)) return dsdn_fail(r->error, DSDN_E_USAGE, "id must be the number of a proposal");
    const struct dsdn_row_proposal *p = dsdn_proposal_of(r->s, number);
    if (!p) return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "no proposal has this number, or it is no longer kept");
    put_proposal(r, p);
    dsdn_text_key(r->t, "submission");
    if (batch_of_event(r->e, p->ordinal, &sequence, &batch))
        rc = put_event(r, p->ordinal);
    else
        dsdn_text_null(r->t);
    proposal_subject(number, subject);
    return rc ? rc : put_history(r, subject);
}
