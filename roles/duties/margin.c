/* margin.c: every function of a network is a weighted vote.  Its margin is how many of the heaviest voters
 * that are not absent can leave before the others weigh too little. */
#include "roles/duties/margin.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/committee/early.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "roles/governance/queries.h"
#include "statemachine/clock.h"

enum { BPS_ALL = 10000, REDUNDANT_MEMBERS = 4 };

/* ---- who is there ---- */

enum dsdn_presence dsdn_validator_presence(const struct dsdn_state *s, const struct dsdn_observer *o,
                                           const uint8_t key[32], enum dsdn_ability ability)
{
    enum dsdn_presence seen = o->can(o->self, key, ability);
    uint64_t window_ms = dsdn_whole(DSDN_SETTING(s, duty_ms));
    if (seen != DSDN_UNCHECKED || !window_ms) return seen;
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, key);
    if (standing && dsdn_capped_add(standing->window_end, window_ms) > dsdn_clock_latest(s))
        return DSDN_PRESENT;
    return standing || dsdn_validator_active(s, key) ? DSDN_ABSENT : DSDN_UNCHECKED;
}

bool dsdn_key_is_online(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_sys_validator_find(s, key) != DSDN_NO_ROW || dsdn_standing_of(s, key) ||
           dsdn_equal32(key, dsdn_head(s)->authority);
}

/* A founder whose validator has lost its place reports nothing, and is taken to be lost with its host. */
static enum dsdn_presence founder_presence(const struct dsdn_state *s, const struct dsdn_observer *o,
                                           const uint8_t key[32])
{
    return dsdn_equal32(key, dsdn_head(s)->authority) ? o->can(o->self, key, DSDN_ANSWERS)
                                                      : dsdn_validator_presence(s, o, key, DSDN_ANSWERS);
}

/* ---- votes ---- */

/* False: the member is absent. */
static bool count(struct dsdn_margin *m, enum dsdn_presence presence)
{
    m->members++;
    m->absent += presence == DSDN_ABSENT;
    m->unchecked += presence == DSDN_UNCHECKED;
    return presence != DSDN_ABSENT;
}

static struct dsdn_margin needing(struct dsdn_margin m, uint32_t needed)
{
    m.spare = m.members - m.absent < needed ? -1 : (int32_t)(m.members - m.absent - needed);
    return m;
}

/* A root needs over two thirds of the active power, and a proposal its quorum. */
static struct dsdn_margin validators(const struct dsdn_state *s, const struct dsdn_observer *o,
                                     enum dsdn_function f)
{
    const struct dsdn_sys_row_validator *active[DSDN_ACTIVE_MAX];
    uint64_t weights[DSDN_ACTIVE_MAX], total = 0, left = 0;
    uint32_t cnt = dsdn_chain_validators(s, active, DSDN_ACTIVE_MAX), present = 0;
    enum dsdn_ability ability = f == DSDN_ROOTS ? DSDN_SIGNS_ROOTS : DSDN_ANSWERS;
    struct dsdn_margin m = {.spare = -1};
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t weight = f == DSDN_ROOTS && !active[0]->stake ? 1 : active[i]->stake;
        total += weight;
        if (!weight || !count(&m, dsdn_validator_presence(s, o, active[i]->id, ability))) continue;
        weights[present++] = weight;
        left += weight;
    }
    uint64_t needed = f == DSDN_ROOTS
                          ? dsdn_mul_div(total, 2, 3) + 1
                          : dsdn_mul_div_up(total, dsdn_whole(DSDN_SETTING(s, vote_quorum_bps)), BPS_ALL);
    for (uint32_t i = 0; i < present && left >= needed; i++, m.spare++) left -= weights[i];
    return m;
}

/* ---- the functions ---- */

static struct dsdn_margin fallback(const struct dsdn_state *s, const struct dsdn_observer *o)
{
    struct dsdn_margin m = {.members = 0};
    struct dsdn_walk w;
    uint8_t set[4];
    dsdn_store32_be(set, dsdn_head(s)->quorum_set);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        count(&m, dsdn_validator_presence(s, o, dsdn_sys_quorum_member_at(s, row)->member, DSDN_CERTIFIES));
    return needing(m, dsdn_quorum_needed(m.members, dsdn_head(s)->quorum_pct));
}

/* True: the signer can also post what it has signed. */
static bool count_signer(struct dsdn_margin *m, const struct dsdn_observer *o, const uint8_t key[32])
{
    return count(m, o->can(o->self, key, DSDN_SIGNS_BATCHES)) &&
           o->can(o->self, key, DSDN_POSTS) != DSDN_ABSENT;
}

/* A batch needs enough signers, and one of them to post it.  Fallback is a last resort, and gives no margin.
 */
static struct dsdn_margin ordering(const struct dsdn_state *s, const struct dsdn_observer *o)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    struct dsdn_committee_key key = {.threshold = 0};
    struct dsdn_margin m = {.members = 0}, quorum = fallback(s, o);
    struct dsdn_walk w;
    int32_t publishers = 0;
    dsdn_current_seats(&w, s);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        publishers += count_signer(&m, o, dsdn_sys_committee_member_at(s, row)->coordinator_id);
    if (!m.members) publishers = count_signer(&m, o, head->authority);
    if (!publishers && quorum.members && quorum.spare >= 0) publishers = 1;
    dsdn_committee_signs(s, head->authority_epoch, head->time_ms, &key);
    m = needing(m, key.threshold ? key.threshold : 1);
    if (m.spare >= publishers) m.spare = publishers - 1;
    return m;
}

/* One whole copy is enough, but only a host that says so has one. */
static struct dsdn_margin history(const struct dsdn_state *s, const struct dsdn_observer *o)
{
    const uint8_t *keys[DSDN_HOSTS_MAX];
    struct dsdn_margin m = {.members = 0};
    for (uint32_t i = 0, cnt = dsdn_hosts(s, keys); i < cnt; i++)
        count(&m, o->can(o->self, keys[i], DSDN_SERVES_HISTORY));
    return needing(m, m.unchecked + 1);
}

/* In Transition mode a decision needs both the founders and a vote. */
static struct dsdn_margin governance(const struct dsdn_state *s, const struct dsdn_observer *o)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_founder];
    enum dsdn_governance_mode mode = dsdn_governance_mode(s);
    struct dsdn_margin founders = {.members = 0};
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row))
            count(&founders, founder_presence(s, o, dsdn_sys_founder_at(s, row)->key));
    founders = needing(founders, dsdn_head(s)->founder_m);
    if (mode == DSDN_MODE_BOOTSTRAP) return founders;
    struct dsdn_margin vote = validators(s, o, DSDN_GOVERNANCE);
    return mode == DSDN_MODE_FULL || vote.spare < founders.spare ? vote : founders;
}

struct dsdn_margins dsdn_margins(const struct dsdn_state *s, const struct dsdn_observer *o)
{
    struct dsdn_margins m = {
        .of = {ordering(s, o), validators(s, o, DSDN_ROOTS), fallback(s, o), history(s, o), governance(s, o)},
        .prices = dsdn_stake_prices(s, s->parameters)};
    uint32_t seats = m.of[DSDN_ORDERING].members, quorum = m.of[DSDN_FALLBACK].members;
    /* Without validators the quorum set signs roots, or else the sequencer (sinks/join/signers.h). */
    if (!m.of[DSDN_ROOTS].members)
        m.of[DSDN_ROOTS] = quorum ? needing(m.of[DSDN_FALLBACK], 2 * quorum / 3 + 1) : m.of[DSDN_ORDERING];
    m.is_redundant = seats >= REDUNDANT_MEMBERS || (seats > 1 && quorum >= REDUNDANT_MEMBERS);
    m.prices.is_cheap &= !o->is_devnet;
    return m;
}
