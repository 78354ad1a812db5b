#include "sinks/validator/succession.h"

#include "log/batch.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

#include <stdlib.h>

enum { TOLERANT_MEMBERS = 4 };
enum reason { STAYS, INACTIVE, SILENT, SMALL, GONE }; /* the member with the highest leaves first */

struct planner {
    const struct dsdn_state *s;
    dsdn_answers_fn *answers;
    void *self;
    struct dsdn_succession set;
};

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static bool read_set(struct planner *p)
{
    const struct dsdn_state *s = p->s;
    uint8_t prefix[4];
    struct dsdn_walk w;
    dsdn_store32(prefix, __builtin_bswap32(dsdn_head(s)->quorum_set));
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_quorum_member], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const uint8_t *key = dsdn_sys_quorum_member_at(s, row)->member;
        bool has_staked = dsdn_sys_validator_find(s, key) != DSDN_NO_ROW || dsdn_standing_of(s, key);
        if (!has_staked || p->set.cnt == DSDN_SUCCESSION_MEMBERS_MAX) return false;
        memcpy(p->set.members[p->set.cnt++], key, 32);
    }
    return p->set.cnt && dsdn_head(s)->quorum_pct == DSDN_SUCCESSION_PERCENT;
}

/* In this window or the one before. */
static bool has_reported(const struct dsdn_state *s, const uint8_t validator[32])
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    return standing && standing->window_end &&
           standing->window_end + (uint64_t)DSDN_SETTING(s, duty_ms) >= dsdn_clock_latest(s);
}

static bool is_large(const struct dsdn_state *s, const uint8_t validator[32])
{
    uint32_t row = dsdn_sys_validator_find(s, validator);
    return row != DSDN_NO_ROW && dsdn_sys_validator_at(s, row)->stake >= dsdn_succession_least_power(s);
}

static uint32_t count_large(const struct planner *p)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < p->set.cnt; i++) cnt += is_large(p->s, p->set.members[i]);
    return cnt;
}

/* Otherwise one delegation could move from key to key, and leave a member behind each time. */
static bool can_grow(const struct planner *p)
{
    return count_large(p) == p->set.cnt && p->set.cnt < DSDN_SUCCESSION_MEMBERS_MAX;
}

static const uint8_t *strongest_entrant(const struct planner *p)
{
    const struct dsdn_sys_row_validator *ranked[DSDN_SUPPLY_PARTS];
    uint32_t cnt = dsdn_chain_validators(p->s, ranked, DSDN_SUPPLY_PARTS);
    for (uint32_t i = 0; i < cnt && is_large(p->s, ranked[i]->id); i++) {
        const uint8_t *key = ranked[i]->id;
        if (!bsearch(key, p->set.members, p->set.cnt, 32, compare) && has_reported(p->s, key) &&
            p->answers(p->self, key))
            return key;
    }
    return NULL;
}

/* A small member leaves before a silent one, or a delegation that moves on would gain a place with every
 * outage.  It stays if the large ones are no quorum, or that delegation could displace all the small ones. */
static enum reason reason_to_leave(const struct planner *p, uint32_t place, bool has_entrant)
{
    const uint8_t *key = p->set.members[place];
    bool is_active = dsdn_validator_active(p->s, key), answers = p->answers(p->self, key);
    bool yields = has_entrant && !is_large(p->s, key) &&
                  count_large(p) >= dsdn_quorum_needed(p->set.cnt, DSDN_SUCCESSION_PERCENT);
    if (!answers && (!is_active || yields)) return GONE;
    if (yields) return SMALL;
    if (!is_active) return INACTIVE;
    return has_entrant && !answers ? SILENT : STAYS;
}

/* How many more members can be lost. */
static int margin(const struct planner *p)
{
    int answering = 0;
    for (uint32_t i = 0; i < p->set.cnt; i++) answering += p->answers(p->self, p->set.members[i]);
    return answering - (int)dsdn_quorum_needed(p->set.cnt, DSDN_SUCCESSION_PERCENT);
}

static void remove_worst(struct planner *p, bool has_entrant)
{
    uint32_t worst = 0;
    for (uint32_t i = 1; i < p->set.cnt; i++)
        if (reason_to_leave(p, i, has_entrant) > reason_to_leave(p, worst, has_entrant)) worst = i;
    if (reason_to_leave(p, worst, has_entrant) == STAYS) return;
    memcpy(p->set.leaver, p->set.members[worst], 32);
    memmove(p->set.members[worst], p->set.members[--p->set.cnt], 32);
}

bool dsdn_succession_plan(const struct dsdn_state *s, dsdn_answers_fn *answers, void *self,
                          struct dsdn_succession *next)
{
    struct planner p = {s, answers, self, {.set_id = dsdn_head(s)->quorum_set + 1}};
    memset(next, 0, sizeof *next);
    if (!read_set(&p)) return false;
    const uint8_t *entrant = strongest_entrant(&p);
    int margin_before = margin(&p);
    if (entrant || p.set.cnt > TOLERANT_MEMBERS) remove_worst(&p, entrant != NULL);
    if (entrant && (!dsdn_zero32(p.set.leaver) || can_grow(&p))) {
        memcpy(p.set.entrant, entrant, 32);
        memcpy(p.set.members[p.set.cnt++], entrant, 32);
    } else if (dsdn_zero32(p.set.leaver) || (margin(&p) < 1 && margin(&p) < margin_before)) {
        return false;
    }
    qsort(p.set.members, p.set.cnt, 32, compare);
    *next = p.set;
    return true;
}
