/* draw.c: who is drawn for the next committee (docs/rules/committee.md, "Who is next").
 *
 * Each candidate runs a race of its own: a delay drawn for it, divided by its stake, and whoever arrives
 * first is first.  With exponentially distributed delays, -log of a uniform number, each place falls to those
 * who are left in proportion to stake (Efraimidis, Spirakis, "Weighted random sampling with a reservoir",
 * 2006).  Unlike numbers drawn from a common sum, nobody's place depends on who else takes part. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/committee/early.h"

enum { FRACTION = 32 }; /* bits of a logarithm behind the point */

/* The binary logarithm of a number above 0, by squaring: each square doubles it, and what passes 2 is the
 * next bit. */
static uint64_t logarithm(uint64_t x)
{
    uint64_t log = 63 - (uint64_t)__builtin_clzll(x), m = x << (63 - log);
    for (int bit = 0; bit < FRACTION; bit++) {
        dsdn_u128 square = (dsdn_u128)m * m;
        unsigned passed = (unsigned)(square >> 127);
        m = (uint64_t)(square >> (63 + passed));
        log = log << 1 | passed;
    }
    return log;
}

static uint64_t delay_of(const uint8_t seed[32], const uint8_t validator[32])
{
    uint8_t bytes[64], hash[32];
    memcpy(bytes, seed, 32);
    memcpy(bytes + 32, validator, 32);
    dsdn_tagged("dsdn/seat/1", bytes, sizeof bytes, hash);
    return ((uint64_t)64 << FRACTION) - logarithm(dsdn_load64(hash) | 1);
}

static bool earlier(const struct dsdn_drawn *a, const struct dsdn_drawn *b)
{
    dsdn_u128 x = (dsdn_u128)a->delay * b->stake, y = (dsdn_u128)b->delay * a->stake;
    return x != y ? x < y : memcmp(a->validator, b->validator, 32) < 0;
}

/* Puts a candidate into its place among the first ones; of a validator's coordinators the lowest counts. */
static uint32_t enter(struct dsdn_drawn *first, uint32_t cnt, const struct dsdn_drawn *new)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (first[i].validator == new->validator) {
            if (memcmp(new->coordinator, first[i].coordinator, 32) < 0)
                first[i].coordinator = new->coordinator;
            return cnt;
        }
    if (cnt == DSDN_DEALERS_MOST && !earlier(new, &first[cnt - 1])) return cnt;
    if (cnt < DSDN_DEALERS_MOST) cnt++;
    uint32_t at = cnt - 1;
    for (; at && earlier(new, &first[at - 1]); at--) first[at] = first[at - 1];
    first[at] = *new;
    return cnt;
}

static bool has_seat(const struct dsdn_state *s, const uint8_t validator[32])
{
    struct dsdn_walk w;
    dsdn_current_seats(&w, s);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_committee_member_at(s, row)->validator_id, validator)) return true;
    return false;
}

/* More power first, then the lower validator, then its lower coordinator. */
static void keep_stronger(struct dsdn_drawn *best, struct dsdn_drawn other)
{
    int order = !best->validator || other.stake > best->stake ? -1 : other.stake < best->stake;
    if (!order) order = memcmp(other.validator, best->validator, 32);
    if (!order) order = memcmp(other.coordinator, best->coordinator, 32);
    if (order < 0) *best = other;
}

uint32_t dsdn_early_seats(const struct dsdn_state *s)
{
    int64_t seats = DSDN_SETTING(s, committee_seats), places = DSDN_SETTING(s, max_validators);
    return (uint32_t)(places < seats ? places : seats);
}

static uint32_t draw(const struct dsdn_state *s, const uint8_t seed[32], uint64_t before_ms, bool early,
                     struct dsdn_drawn out[DSDN_DEALERS_MOST])
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    struct dsdn_drawn standby = {.validator = NULL};
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < nodes->row_end; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, i);
        if (!dsdn_table_live(nodes, i) || n->role != DSDN_NODE_ROLE_COORDINATOR ||
            n->status == DSDN_NODE_CLOSED)
            continue;
        uint32_t row = dsdn_sys_validator_find(s, n->operator);
        if (row == DSDN_NO_ROW) continue;
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, row);
        bool is_candidate = v->status == DSDN_VALIDATOR_ACTIVE && v->since_ms < before_ms;
        if (early && !is_candidate && v->status != DSDN_VALIDATOR_JAILED)
            keep_stronger(&standby, (struct dsdn_drawn){v->id, n->id, 0, v->stake});
        if (!is_candidate) continue;
        struct dsdn_drawn new = {v->id, n->id, delay_of(seed, v->id), v->stake ? v->stake : 1};
        if (early && has_seat(s, v->id)) new.delay = 0;
        cnt = enter(out, cnt, &new);
    }
    uint32_t seats = dsdn_early_seats(s);
    if (standby.validator && seats >= DSDN_TOLERANT_SEATS && cnt + 1 >= seats && cnt < DSDN_DEALERS_MOST) out[cnt++] = standby;
    return cnt;
}

uint32_t dsdn_committee_draw(const struct dsdn_state *s, const uint8_t seed[32], uint64_t before_ms,
                             struct dsdn_drawn out[DSDN_DEALERS_MOST])
{
    return draw(s, seed, before_ms, false, out);
}

uint32_t dsdn_early_draw(const struct dsdn_state *s, const uint8_t seed[32], uint64_t before_ms,
                         struct dsdn_drawn out[DSDN_DEALERS_MOST])
{
    return draw(s, seed, before_ms, true, out);
}
