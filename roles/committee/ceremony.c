/* ceremony.c: the course of a key ceremony (roles/committee/rotation.h): how it begins, goes on, fails and
 * ends.  What its members say is in words.c. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/chain/effects.h"
#include "roles/committee/committee.h"
#include "roles/committee/early.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"
#include "statemachine/clock.h"

enum { NEAR = 8 }; /* heights: among so many headers who makes a batch may choose the one that draws */

/* ---- looking ---- */

/* The dealer at a place, or DSDN_NO_ROW: there are no more. */
static uint32_t dealer_row(const struct dsdn_state *s, uint32_t place)
{
    const uint8_t key[2] = {0, (uint8_t)place};
    return place < DSDN_DEALERS_MOST ? dsdn_dealer_find(s, key) : DSDN_NO_ROW;
}

const struct dsdn_row_ceremony *dsdn_committee_ceremony(const struct dsdn_state *s)
{
    uint32_t row = dsdn_ceremony_find(s, "\0");
    return row == DSDN_NO_ROW ? NULL : dsdn_ceremony_at(s, row);
}

void dsdn_committee_dealers(const struct dsdn_state *s, struct dsdn_dealers *out)
{
    out->cnt = 0;
    for (uint32_t place = 0, row; out->cnt < DSDN_SEATS_MOST && (row = dealer_row(s, place)) != DSDN_NO_ROW;
         place++) {
        uint8_t state = dsdn_dealer_at(s, row)->state;
        if (state < DSDN_DEALER_MEMBER || state > DSDN_DEALER_SHARES) continue;
        out->row[out->cnt] = row;
        out->id[out->cnt++] = (uint16_t)(place + 1);
    }
    out->threshold = (uint16_t)dsdn_committee_threshold(out->cnt);
}

uint32_t dsdn_committee_dealer(const struct dsdn_state *s, const struct dsdn_dealers *m,
                               const uint8_t coordinator[32])
{
    uint32_t i = 0;
    while (i < m->cnt && !dsdn_equal32(dsdn_dealer_at(s, m->row[i])->coordinator_id, coordinator)) i++;
    return i;
}

bool dsdn_committee_drawn(const struct dsdn_state *s, const uint8_t coordinator[32])
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_dealer];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_equal32(dsdn_dealer_at(s, row)->coordinator_id, coordinator))
            return true;
    return false;
}

struct dsdn_dkg_package dsdn_committee_package(const struct dsdn_state *s, const struct dsdn_dealers *m,
                                               uint32_t i, uint8_t commitments[DSDN_COEFFICIENTS_MOST][32])
{
    const struct dsdn_row_dealer *d = dsdn_dealer_at(s, m->row[i]);
    for (uint8_t k = 0; k < m->threshold; k++) {
        const uint8_t key[4] = {d->place[0], d->place[1], 0, k};
        uint32_t row = dsdn_commitment_find(s, key);
        if (row == DSDN_NO_ROW) /* in a state that nobody verified, or before the package came */
            memset(commitments[k], 0, 32);
        else
            memcpy(commitments[k], dsdn_commitment_at(s, row)->point, 32);
    }
    return (struct dsdn_dkg_package){dsdn_committee_ceremony(s)->session,
                                     m->id[i],
                                     m->threshold,
                                     commitments[0],
                                     d->one_time_key,
                                     d->proof};
}

const uint8_t *dsdn_committee_sealed(const struct dsdn_state *s, uint16_t from, uint16_t to)
{
    const uint8_t key[4] = {(uint8_t)((from - 1) >> 8), (uint8_t)(from - 1), (uint8_t)((to - 1) >> 8),
                            (uint8_t)(to - 1)};
    uint32_t row = dsdn_sealed_share_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_sealed_share_at(s, row)->sealed;
}

uint64_t dsdn_committee_epoch_end(const struct dsdn_state *s)
{
    uint32_t row = dsdn_committee_find(s, dsdn_head(s)->authority_epoch);
    if (row != DSDN_NO_ROW && dsdn_sys_committee_at(s, row)->ends_ms) return dsdn_sys_committee_at(s, row)->ends_ms;
    return row == DSDN_NO_ROW ? 0
                              : dsdn_time_after(dsdn_sys_committee_at(s, row)->handoff_start,
                                                DSDN_SETTING(s, committee_epoch_ms));
}

dsdn_outcome dsdn_committee_made(const struct dsdn_state *s, const struct dsdn_ev_committee_formed *e)
{
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    const uint8_t *p = e->members.items, *end = p + e->members.len;
    struct dsdn_dealers m;
    if (!ceremony || ceremony->epoch != e->epoch || ceremony->state != DSDN_CEREMONY_DONE)
        return DSDN_UNMET(CEREMONY_STATE);
    dsdn_committee_dealers(s, &m);
    if (e->members.count != m.cnt || !dsdn_equal32(e->group_public, ceremony->group_public) ||
        !dsdn_equal32(e->seed, ceremony->seed))
        return DSDN_UNMET(CEREMONY_RESULT);
    for (uint32_t i = 0; i < m.cnt; i++) {
        const struct dsdn_row_dealer *d = dsdn_dealer_at(s, m.row[i]);
        struct dsdn_rec_member said = {0};
        p = dsdn_get_member(p, end, &said);
        if (!dsdn_equal32(said.coordinator_id, d->coordinator_id) ||
            !dsdn_equal32(said.validator_id, d->validator_id) ||
            !dsdn_equal32(said.share_public, d->share_public) || said.share_index != m.id[i])
            return DSDN_UNMET(CEREMONY_RESULT);
    }
    return DSDN_RESULT(OK);
}

/* ---- its course ---- */

static void clear(struct dsdn_state *s, uint32_t table)
{
    struct dsdn_table *t = &s->tables[table];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) dsdn_table_erase(t, row);
}

static void clear_words(struct dsdn_state *s)
{
    clear(s, dsdn_TABLE_commitment);
    clear(s, dsdn_TABLE_sealed_share);
}

static void clear_all(struct dsdn_state *s)
{
    clear_words(s);
    clear(s, dsdn_TABLE_dealer);
}

static struct dsdn_row_ceremony *edit(struct dsdn_state *s)
{
    return dsdn_ceremony_edit(s, dsdn_ceremony_find(s, "\0"));
}

/* All deadlines wait for what members posted directly (clock 0): who makes batches cannot silence them. */
static void deadline_clear(struct dsdn_context *c, uint64_t due)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, due, DSDN_DEADLINE_ceremony_end, "", 0);
}

void dsdn_committee_until(struct dsdn_context *c, enum dsdn_ceremony_state state, int64_t ms)
{
    struct dsdn_row_ceremony *ceremony = edit(c->state);
    deadline_clear(c, ceremony->due_ms);
    bool is_round = state > DSDN_CEREMONY_CALLED && state < DSDN_CEREMONY_DONE;
    if (ceremony->early && is_round && ms > DSDN_EARLY_ROUND_MS) ms = DSDN_EARLY_ROUND_MS;
    ceremony->state = (uint8_t)state;
    ceremony->due_ms = dsdn_time_after(dsdn_clock(c), ms);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, ceremony->due_ms, DSDN_DEADLINE_ceremony_end, "", 0);
}

static void fail(struct dsdn_context *c)
{
    clear_all(c->state);
    dsdn_committee_until(c, DSDN_CEREMONY_FAILED, DSDN_SETTING(c->state, ceremony_ms));
}

static bool is_out(const struct dsdn_state *s, const uint8_t validator[32])
{
    for (uint32_t place = 0, row; (row = dealer_row(s, place)) != DSDN_NO_ROW; place++)
        if (dsdn_equal32(dsdn_dealer_at(s, row)->validator_id, validator))
            return dsdn_dealer_at(s, row)->state == DSDN_DEALER_OUT;
    return false;
}

/* Early rounds are short.  Whoever delays the members' blobs for one must gain neither the committee nor a veto. */
static bool weakens_committee(const struct dsdn_state *s, uint64_t members)
{
    struct dsdn_walk w;
    uint32_t seats = 0, kept = 0;
    if (members < DSDN_TOLERANT_SEATS && members < dsdn_early_seats(s)) return true;
    dsdn_current_seats(&w, s);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; seats++)
        kept += !is_out(s, dsdn_sys_committee_member_at(s, row)->validator_id);
    return kept < dsdn_committee_threshold(seats);
}

/* Whoever is not out begins anew, under another session: the first ones are members. */
static void attempt(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    uint64_t seats = dsdn_whole(DSDN_SETTING(s, committee_seats)), members = 0;
    struct dsdn_sha256 sum;
    uint8_t now[8];
    if (dsdn_committee_ceremony(s)->early) seats = dsdn_early_seats(s);
    dsdn_store64(now, c->time_ms);
    dsdn_tag_init(&sum, "dsdn/dkg/session/1");
    dsdn_sha256_update(&sum, dsdn_committee_ceremony(s)->session, 32);
    dsdn_sha256_update(&sum, now, sizeof now);
    clear_words(s);
    for (uint32_t place = 0, row; (row = dealer_row(s, place)) != DSDN_NO_ROW; place++) {
        if (dsdn_dealer_at(s, row)->state == DSDN_DEALER_OUT) continue;
        struct dsdn_row_dealer *d = dsdn_dealer_edit(s, row);
        d->state = members < seats ? DSDN_DEALER_MEMBER : DSDN_DEALER_WAITS;
        memset(d->one_time_key, 0, sizeof d->one_time_key);
        memset(d->proof, 0, sizeof d->proof);
        d->proof_len = 0;
        if (d->state == DSDN_DEALER_WAITS) continue;
        dsdn_sha256_update(&sum, d->coordinator_id, 32);
        members++;
    }
    if (members < DSDN_SEATS_LEAST || (dsdn_committee_ceremony(s)->early && weakens_committee(s, members))) {
        fail(c);
        return;
    }
    dsdn_sha256_final(&sum, edit(s)->session);
    dsdn_committee_until(c, DSDN_CEREMONY_PACKAGES, DSDN_SETTING(s, ceremony_ms));
}

void dsdn_committee_lied(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_dealer *d = dsdn_dealer_edit(c->state, row);
    d->state = DSDN_DEALER_OUT;
    dsdn_validator_slash(c, d->validator_id, dsdn_whole(DSDN_SETTING(c->state, slash_ceremony_bps)), 0);
    attempt(c);
}

/* Who did not say what the round asked for is out.  It may be that nobody let him speak, so he pays nothing.
 */
static void silence(struct dsdn_context *c, uint8_t round)
{
    struct dsdn_dealers m;
    dsdn_committee_dealers(c->state, &m);
    for (uint32_t i = 0; i < m.cnt; i++)
        if (dsdn_dealer_at(c->state, m.row[i])->state < round)
            dsdn_dealer_edit(c->state, m.row[i])->state = DSDN_DEALER_OUT;
    attempt(c);
}

/* Nobody complained in time: the key is made. */
static void finish(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    struct dsdn_dealers m;
    struct dsdn_dkg_package packages[DSDN_SEATS_MOST];
    uint8_t commitments[DSDN_SEATS_MOST][DSDN_COEFFICIENTS_MOST][32], shares[DSDN_SEATS_MOST][32], key[32];
    dsdn_committee_dealers(s, &m);
    for (uint32_t i = 0; i < m.cnt; i++) packages[i] = dsdn_committee_package(s, &m, i, commitments[i]);
    if (!dsdn_dkg_group(packages, m.cnt, m.id, m.cnt, key, shares[0])) {
        fail(c);
        return;
    }
    for (uint32_t i = 0; i < m.cnt; i++) memcpy(dsdn_dealer_edit(s, m.row[i])->share_public, shares[i], 32);
    memcpy(edit(s)->group_public, key, 32);
    dsdn_committee_until(c, DSDN_CEREMONY_DONE, DSDN_SETTING(s, ceremony_ms));
}

void dsdn_fire_ceremony_end(struct dsdn_context *c, const uint8_t subject[72])
{
    (void)subject;
    struct dsdn_state *s = c->state;
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    if (!ceremony) return;
    uint8_t state = ceremony->epoch == dsdn_head(s)->authority_epoch + 1 ? ceremony->state : 0;
    switch (state) {
    case DSDN_CEREMONY_PACKAGES:
    case DSDN_CEREMONY_SHARES: silence(c, state); break;
    case DSDN_CEREMONY_OBJECTIONS: finish(c); break;
    default: clear_all(s); clear(s, dsdn_TABLE_ceremony);
    }
}

/* ---- its beginning ---- */

static void draw(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_ceremony *ceremony = edit(s);
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    uint8_t from[32 + 8 + 32 + 32];
    memcpy(from, c->genesis, 32);
    dsdn_store64(from + 32, ceremony->epoch);
    memcpy(from + 40, c->origin.hash, 32);
    memcpy(from + 72, dsdn_head(s)->authority, 32);
    dsdn_tagged("dsdn/seed/1", from, sizeof from, ceremony->seed);
    memcpy(ceremony->session, ceremony->seed, 32);
    uint64_t before_ms = c->has_primary ? c->origin.time_ms : c->time_ms;
    uint32_t cnt = ceremony->early ? dsdn_early_draw(s, ceremony->seed, before_ms, drawn)
                                   : dsdn_committee_draw(s, ceremony->seed, before_ms, drawn);
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t key[2] = {0, (uint8_t)i};
        struct dsdn_row_dealer *d = dsdn_dealer_edit(s, dsdn_dealer_insert(s, key));
        memcpy(d->coordinator_id, drawn[i].coordinator, 32);
        memcpy(d->validator_id, drawn[i].validator, 32);
    }
    attempt(c);
}

static void begin(struct dsdn_context *c, bool early)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_ceremony *known = dsdn_committee_ceremony(s);
    if (known) deadline_clear(c, known->due_ms);
    clear_all(s);
    clear(s, dsdn_TABLE_ceremony);
    struct dsdn_row_ceremony *ceremony = dsdn_ceremony_edit(s, dsdn_ceremony_insert(s, "\0"));
    ceremony->epoch = dsdn_head(s)->authority_epoch + 1;
    ceremony->height = c->origin.height;
    ceremony->early = early;
}

void dsdn_early_call(struct dsdn_context *c)
{
    begin(c, true);
    dsdn_committee_until(c, DSDN_CEREMONY_CALLED, DSDN_SETTING(c->state, ceremony_ms));
}

dsdn_outcome dsdn_reduce_dkg_started(struct dsdn_context *c, const struct dsdn_ev_dkg_started *e)
{
    struct dsdn_state *s = c->state;
    if (!DSDN_SETTING(s, rotation)) return DSDN_UNMET(ROTATION_OFF);
    if (e->epoch != dsdn_head(s)->authority_epoch + 1) return DSDN_UNMET(COMMITTEE_EPOCH);
    const struct dsdn_row_ceremony *known = dsdn_committee_ceremony(s);
    bool called = known && known->epoch == e->epoch, early = called && known->early;
    if (!early && c->time_ms < dsdn_committee_epoch_end(s)) return DSDN_UNMET(EPOCH_LASTS);
    if (called && (known->state != DSDN_CEREMONY_CALLED || (c->has_primary && known->height == c->origin.height)))
        return DSDN_UNMET(CEREMONY_OPEN);
    bool near = called && c->origin.height <= dsdn_capped_add(known->height, NEAR);

    begin(c, early);
    if (c->has_primary && !near)
        dsdn_committee_until(c, DSDN_CEREMONY_CALLED, DSDN_SETTING(s, ceremony_ms));
    else
        draw(c);
    return DSDN_RESULT(OK);
}
