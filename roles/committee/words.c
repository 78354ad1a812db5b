/* words.c: what members say in a key ceremony (docs/rules/committee.md).  What somebody signed and what is
 * wrong puts him out, so nobody has others check a second one. */
#include "roles/committee/rotation.h"

/* The author's part in the ceremony that an event names. */
struct speaker {
    const struct dsdn_row_ceremony *ceremony;
    struct dsdn_dealers members;
    uint32_t self; /* place in members */
    uint8_t state; /* enum dsdn_dealer_state */
};

static dsdn_outcome speaks(const struct dsdn_context *c, const uint8_t session[32], struct speaker *out)
{
    const struct dsdn_state *s = c->state;
    out->ceremony = dsdn_committee_ceremony(s);
    if (!out->ceremony || out->ceremony->epoch != dsdn_head(s)->authority_epoch + 1 ||
        !dsdn_equal32(out->ceremony->session, session))
        return DSDN_UNMET(CEREMONY_STATE);
    dsdn_committee_dealers(s, &out->members);
    out->self = dsdn_committee_dealer(s, &out->members, c->author);
    if (out->self == out->members.cnt) return DSDN_RESULT(NOT_AUTHORISED);
    out->state = dsdn_dealer_at(s, out->members.row[out->self])->state;
    return DSDN_RESULT(OK);
}

/* The author said what the round asks for.  With the last one the next round begins. */
static void said(struct dsdn_context *c, const struct speaker *by, uint8_t round, int64_t next_ms)
{
    const struct dsdn_dealers *m = &by->members;
    dsdn_dealer_edit(c->state, m->row[by->self])->state = round;
    for (uint32_t i = 0; i < m->cnt; i++)
        if (dsdn_dealer_at(c->state, m->row[i])->state < round) return;
    dsdn_committee_until(c, (enum dsdn_ceremony_state)(round + 1), next_ms);
}

dsdn_outcome dsdn_reduce_dkg_round1_published(struct dsdn_context *c,
                                              const struct dsdn_ev_dkg_round1_published *e)
{
    struct dsdn_state *s = c->state;
    struct speaker by;
    dsdn_outcome may = speaks(c, e->session, &by);
    if (may) return may;
    uint32_t row = by.members.row[by.self];
    const struct dsdn_row_dealer *known = dsdn_dealer_at(s, row);
    if (by.state != DSDN_DEALER_MEMBER)
        return dsdn_equal32(known->one_time_key, e->one_time_key) && memcmp(known->proof, e->proof, 64) == 0
                   ? DSDN_RESULT(NO_EFFECT)
                   : DSDN_RESULT(CONFLICT);
    const struct dsdn_dkg_package package = {e->session,           by.members.id[by.self],
                                             by.members.threshold, e->commitments.items,
                                             e->one_time_key,      e->proof};
    if (e->commitments.count != package.threshold || !dsdn_dkg_package_valid(&package)) {
        dsdn_committee_lied(c, row);
        return DSDN_RESULT(OK);
    }

    for (uint8_t k = 0; k < e->commitments.count; k++) {
        const uint8_t key[4] = {known->place[0], known->place[1], 0, k};
        uint32_t commitment = dsdn_commitment_find(s, key); /* there only in a state that nobody verified */
        if (commitment == DSDN_NO_ROW) commitment = dsdn_commitment_insert(s, key);
        memcpy(dsdn_commitment_edit(s, commitment)->point, e->commitments.items + 32 * k, 32);
    }
    struct dsdn_row_dealer *dealer = dsdn_dealer_edit(s, row);
    memcpy(dealer->one_time_key, e->one_time_key, 32);
    memcpy(dealer->proof, e->proof, 64);
    dealer->proof_len = 64;
    said(c, &by, DSDN_DEALER_PACKAGE, DSDN_SETTING(s, ceremony_ms));
    return DSDN_RESULT(OK);
}

/* Are these the shares that the author published before? */
static bool same_shares(const struct dsdn_state *s, const struct speaker *by, const struct dsdn_list *shares)
{
    const struct dsdn_dealers *m = &by->members;
    const uint8_t *share = shares->items;
    if (shares->count != m->cnt - 1) return false;
    for (uint32_t i = 0; i < m->cnt; i++) {
        if (i == by->self) continue;
        const uint8_t *known = dsdn_committee_sealed(s, m->id[by->self], m->id[i]);
        if (!known || !dsdn_equal32(known, share)) return false;
        share += 32;
    }
    return true;
}

dsdn_outcome dsdn_reduce_dkg_round2_published(struct dsdn_context *c,
                                              const struct dsdn_ev_dkg_round2_published *e)
{
    struct dsdn_state *s = c->state;
    struct speaker by;
    dsdn_outcome may = speaks(c, e->session, &by);
    if (may) return may;
    if (by.ceremony->state == DSDN_CEREMONY_PACKAGES) return DSDN_UNMET(CEREMONY_STATE);
    if (by.state == DSDN_DEALER_SHARES)
        return same_shares(s, &by, &e->shares) ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT);
    const struct dsdn_dealers *m = &by.members;
    if (e->shares.count != m->cnt - 1) {
        dsdn_committee_lied(c, m->row[by.self]);
        return DSDN_RESULT(OK);
    }

    const uint8_t *share = e->shares.items;
    for (uint32_t i = 0; i < m->cnt; i++) {
        if (i == by.self) continue;
        const uint8_t *from = dsdn_dealer_at(s, m->row[by.self])->place,
                      *to = dsdn_dealer_at(s, m->row[i])->place;
        const uint8_t key[4] = {from[0], from[1], to[0], to[1]};
        uint32_t sealed = dsdn_sealed_share_find(s, key);
        if (sealed == DSDN_NO_ROW) sealed = dsdn_sealed_share_insert(s, key);
        memcpy(dsdn_sealed_share_edit(s, sealed)->sealed, share, 32);
        share += 32;
    }
    said(c, &by, DSDN_DEALER_SHARES, DSDN_SETTING(s, complaint_ms));
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_dkg_complaint(struct dsdn_context *c, const struct dsdn_ev_dkg_complaint *e)
{
    const struct dsdn_state *s = c->state;
    struct speaker by;
    dsdn_outcome may = speaks(c, e->session, &by);
    if (may) return may;
    const struct dsdn_dealers *m = &by.members;
    uint32_t other = 0;
    while (other < m->cnt && m->id[other] != e->dealer) other++;
    bool open = by.ceremony->state == DSDN_CEREMONY_SHARES || by.ceremony->state == DSDN_CEREMONY_OBJECTIONS;
    const uint8_t *sealed =
        open && other < m->cnt ? dsdn_committee_sealed(s, m->id[other], m->id[by.self]) : NULL;
    if (!sealed) return DSDN_UNMET(CEREMONY_STATE);

    uint8_t commitments[DSDN_COEFFICIENTS_MOST][32], complaint[DSDN_DKG_COMPLAINT_LEN];
    struct dsdn_dkg_package package = dsdn_committee_package(s, m, other, commitments);
    memcpy(complaint, e->shared, 32);
    memcpy(complaint + 32, e->proof, 64);
    bool holds = dsdn_dkg_complaint_holds(&package, m->id[by.self], c->author, sealed, complaint);
    dsdn_committee_lied(c, m->row[holds ? other : by.self]);
    return DSDN_RESULT(OK);
}
