#include "products/compute/client/deploy/service/plan.h"

#include <sys/param.h>

enum { LAST_HOURS = 2, WEEK_HOURS = 168 };

/* From the best to the worst.  A node of a failed attempt has the layers and the secrets already. */
enum merit { PINNED, STAYS, PAID_ALREADY, TRIED, FOR_SALE, ENDING, FAULTY, SILENT, UNUSABLE };

static bool is_half_over(const struct slot_candidate *c)
{
    return !c->renews && c->hours_left <= MAX(LAST_HOURS, c->hours / 2);
}

bool slot_lasts(const struct slot_candidate *c)
{
    return !is_half_over(c) || c->hours_left > WEEK_HOURS;
}

/* A short contract depends on more renewals, so it has to be up to twice as cheap. */
static uint64_t weighted_price(const struct slot_offer *o, const struct slot_wish *wish)
{
    if (o->hours < SLOT_HOURS_MIN || o->price > wish->max_price) return UINT64_MAX;
    return o->price * (o->hours >= wish->hours ? 2 : o->hours >= WEEK_HOURS ? 3 : 4);
}

bool slot_offer_is_better(const struct slot_offer *a, const struct slot_offer *b,
                          const struct slot_wish *wish)
{
    return weighted_price(a, wish) < weighted_price(b, wish);
}

static uint32_t hours_to_buy(const struct slot_candidate *c, const struct slot_wish *wish)
{
    uint32_t hours = MIN(c->offer.hours, wish->hours);
    bool is_due = wish->extends || is_half_over(c);
    bool can_buy = c->health != SLOT_SILENT && weighted_price(&c->offer, wish) != UINT64_MAX;
    return is_due && can_buy && hours > c->hours_left + LAST_HOURS ? hours : 0;
}

static enum merit merit_of(const struct slot_candidate *c, const struct slot_wish *wish)
{
    bool lasts = slot_lasts(c), buys = hours_to_buy(c, wish) > 0;
    if (!buys && !c->hours_left) return UNUSABLE;
    if (c->is_pinned && (buys || c->hours_left > LAST_HOURS)) return PINNED;
    if (c->health >= SLOT_FAULTY) return !c->listed ? UNUSABLE : c->health == SLOT_FAULTY ? FAULTY : SILENT;
    if (!lasts && !buys) return ENDING;
    return c->listed ? STAYS : lasts ? PAID_ALREADY : c->hours_left ? TRIED : FOR_SALE;
}

/* Less is better.  A listed node is left only if it refuses, and only for one that may allow the calls. */
static int rank_of_calls(const struct slot_candidate *c)
{
    if (c->listed) return c->calls == SLOT_CALLS_REFUSED;
    return c->calls == SLOT_CALLS_REFUSED ? 2 : c->calls == SLOT_CALLS_UNCHECKED;
}

static bool is_sound(enum merit merit)
{
    return merit >= STAYS && merit <= FOR_SALE;
}

static bool is_better(const struct slot_candidate *a, const struct slot_candidate *b,
                      const struct slot_wish *wish)
{
    enum merit merit = merit_of(a, wish);
    if (is_sound(merit) && is_sound(merit_of(b, wish)) && rank_of_calls(a) != rank_of_calls(b))
        return rank_of_calls(a) < rank_of_calls(b);
    if (merit != merit_of(b, wish)) return merit < merit_of(b, wish);
    if (merit != FOR_SALE) return merit == ENDING && a->listed && !b->listed;
    return slot_offer_is_better(&a->offer, &b->offer, wish) ||
           (!slot_offer_is_better(&b->offer, &a->offer, wish) && a->sold < b->sold);
}

static const struct slot_candidate *find_best(const struct slot_candidate *candidates, size_t cnt,
                                              const struct slot_wish *wish, const struct slot_plan *plan,
                                              bool only_listed)
{
    const struct slot_candidate *best = NULL;
    for (size_t i = 0; i < cnt; i++) {
        const struct slot_candidate *c = &candidates[i];
        bool suits = merit_of(c, wish) < (plan->cnt ? UNUSABLE : SILENT) && (c->listed || !only_listed) &&
                     (!best || is_better(c, best, wish));
        for (uint32_t j = 0; j < plan->cnt && suits; j++)
            suits = !wish->related(wish->self, c->operator, plan->choices[j].candidate.operator);
        if (suits) best = c;
    }
    return best;
}

static void fit_budget(struct slot_plan *plan, uint64_t budget)
{
    uint64_t hourly = 0;
    for (uint32_t i = 0; i < plan->cnt; i++)
        hourly += plan->choices[i].hours ? plan->choices[i].candidate.offer.price : 0;
    uint64_t affordable = MAX(SLOT_HOURS_MIN, budget / MAX(hourly, 1));
    for (uint32_t i = 0; i < plan->cnt; i++) {
        struct slot_choice *c = &plan->choices[i];
        c->hours =
            affordable > c->candidate.hours_left + LAST_HOURS ? (uint32_t)MIN(c->hours, affordable) : 0;
        plan->cost += c->hours * c->candidate.offer.price;
    }
}

struct slot_plan slot_plan_make(const struct slot_candidate *candidates, size_t cnt,
                                const struct slot_wish *wish)
{
    struct slot_plan plan = {.cnt = 0};
    /* While there is time, nodes are replaced one by one, so that gateways always know one of them. */
    const struct slot_candidate *c = wish->nodes > 1 ? find_best(candidates, cnt, wish, &plan, true) : NULL;
    if (c && merit_of(c, wish) == ENDING && c->hours_left > LAST_HOURS)
        plan.choices[plan.cnt++].candidate = *c;
    while (plan.cnt < wish->nodes && (c = find_best(candidates, cnt, wish, &plan, false)))
        plan.choices[plan.cnt++] = (struct slot_choice){*c, hours_to_buy(c, wish)};
    fit_budget(&plan, wish->budget);
    return plan;
}
