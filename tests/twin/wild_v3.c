/* wild_v3.c: the course of a wild log under protocol 3.0.0: its theme, parameters, upgrade and fee offers. */
#include "tests/twin/wild_v6.h"

#include <stdlib.h>

bool at_3(struct wild *w)
{
    return head_number(w, "version") >= DSDN_PROTOCOL(3, 0, 0);
}

uint16_t last_major(const struct wild *w)
{
    return w->reaches_8 ? 8 : w->reaches_7 ? 7 : w->reaches_6 ? 6 : w->reaches_5 ? 5 : w->reaches_4 ? 4 : w->reaches_3 ? 3 : w->course == WILD_STAYS ? 1 : 2;
}

uint64_t wild_height(struct wild *w)
{
    return head_number(w, "has_primary") ? w->batch->origin.height : head_number(w, "sequence");
}

static enum wild_theme theme_of(uint64_t number)
{
    static const enum wild_theme usual[] = {WILD_RENT,    WILD_WORK,   WILD_LEAVING, WILD_STRIPES, WILD_RENT,
                                            WILD_WORK,    WILD_SYSTEM, WILD_OUTAGES, WILD_STORAGE, WILD_RENT,
                                            WILD_WORK,    WILD_FAULTS, WILD_COMMITTEE};
    static const enum wild_theme rare[] = {WILD_MIXED, WILD_NODES,   WILD_CHAIN,     WILD_CROWD,    WILD_FALLBACK, WILD_SWEEP,
                                           WILD_CHAIN, WILD_PENDING, WILD_UNBONDING, WILD_UPGRADES, WILD_CROWD,    WILD_FULL};
    if (number % 2048 == 527) return WILD_TENANTS; /* takes seconds */
    if (number % 256 == 15) return WILD_BACKLOG;
    if (number % 256 == 13) return WILD_QUOTA;
    return number % 16 < 13 ? usual[number % 16] : rare[(number / 16 * 3 + number % 16 - 13) % 12];
}

void wild_plan_v3(struct wild *w, uint64_t number)
{
    w->theme = theme_of(number);
    w->paid = w->theme == WILD_RENT || w->theme == WILD_WORK || (w->theme >= WILD_STORAGE && one_in(w, 3));
    w->first_version = one_in(w, 2) ? 3 : one_in(w, 4) ? 1 : 2;
    w->gas = one_in(w, 2);
    if (w->theme == WILD_SWEEP && !one_in(w, 3)) w->first_version = 1; /* one of its chunks gets the key zero */
    if (w->theme == WILD_BACKLOG) w->first_version = 3, w->gas = w->paid = false;
    if (w->theme == WILD_QUOTA) w->first_version = 3, w->gas = true, w->paid = false;
    if (w->theme == WILD_OUTAGES && w->first_version == 1) w->first_version = 3;
    if (w->theme == WILD_TENANTS) w->first_version = 3, w->gas = false, w->paid = true;
    w->course = w->first_version == 1 ? WILD_MOVES : WILD_BEGINS_AT_2;
    w->by_way_of_2 = w->first_version == 1 && w->theme != WILD_SWEEP && one_in(w, 3);
    w->upgrade_at = (w->theme == WILD_SWEEP ? 60 : w->theme == WILD_WORK ? 35 : 20) +
                    (uint32_t)below(w, w->theme == WILD_OUTAGES ? 20 : 50);
}

/* ---- parameters ---- */

/* Those that 3.0.0 brought, in the order in which founders set them after an upgrade. */
static const struct {
    const char *name;
    int64_t values[4];
} choices[] = {
    {"work_min", {0, 1, 50, 300}},
    {"collect_ms", {1000, 1000, 5000, 60000}},
    {"ring_wait_ms", {0, 0, 1, 1000}},
    {"abandon_ms", {1000, 1000, 5000, 60000}},
    {"retire_ms", {1000, 5000, 60000, 1000000}},
    {"rent_review_ms", {60000, 60000, 100000, 2419200000}},
    {"publisher_reward_bps", {0, 1, 500, 1000}},
    {"clock_step_ms", {3000, 40000, 600000, 315360000000}},
    {"slash_abandon_bps", {1000, 1000, 10000, 0}},
    {"duty_gas", {5000000, 5000000, 5000000, 1000000000000}},
    {"gas_price_min", {1, 3, 8, 8}},
    {"batch_bundles", {0, 0, 1, 6}},
    {"batch_gas", {0, 0, 1, 200000}},
    {"price_notice", {1, 2, 5, 5}},
};
enum { CHOICES = sizeof choices / sizeof *choices };

static int64_t chosen_value(struct wild *w, uint32_t i)
{
    bool scripted = w->theme != WILD_SYSTEM && w->theme != WILD_FALLBACK; /* a refused batch would break a script */
    if (strncmp(choices[i].name, "batch_", 6) == 0 && scripted) return 0;
    if (strcmp(choices[i].name, "gas_price_min") == 0 && !w->gas) return 0;
    if (strcmp(choices[i].name, "clock_step_ms") == 0 && w->theme == WILD_FAULTS) return 40000; /* a sleep is an outage */
    if (strcmp(choices[i].name, "retire_ms") == 0 && w->theme == WILD_LEAVING && w->relives) return 1000000;
    if (strcmp(choices[i].name, "retire_ms") == 0 && w->theme == WILD_OUTAGES && !one_in(w, 4)) return 20000;
    return choices[i].values[below(w, 4)];
}

uint32_t wild_put(struct wild_setting *settings, uint32_t cnt, const char *name, int64_t value)
{
    uint32_t at = 0;
    while (at < cnt && strcmp(settings[at].name, name) != 0) at++;
    settings[at] = (struct wild_setting){name, value};
    return cnt + (at == cnt);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct wild_setting *)a)->name, ((const struct wild_setting *)b)->name);
}

uint32_t wild_genesis_v3(struct wild *w, struct wild_setting *settings, uint32_t cnt)
{
    for (uint32_t i = 0; i < CHOICES && w->first_version >= 3; i++) cnt = wild_put(settings, cnt, choices[i].name, chosen_value(w, i));
    if (w->theme == WILD_COMMITTEE && w->first_version > 1) {
        cnt = wild_put(settings, cnt, "rotation", one_in(w, 2));
        cnt = wild_put(settings, cnt, "committee_epoch_ms", 10000);
        cnt = wild_put(settings, cnt, "authority_timeout_ms", 1000);
    }
    if (w->theme == WILD_RENT && w->first_version > 1 && !one_in(w, 4)) cnt = wild_put(settings, cnt, "answer_ms", 10000);
    if (w->theme == WILD_WORK && w->first_version > 1 && w->relives) { /* games outlast the withdrawals of their nodes */
        cnt = wild_put(settings, cnt, "challenge_max_ms", 10000);
        cnt = wild_put(settings, cnt, "challenge_ms", 10000);
    }
    if (w->theme == WILD_LEAVING) cnt = wild_put(settings, cnt, "unbonding_ms", 1000);
    if (w->theme == WILD_OUTAGES) {
        cnt = wild_put(settings, cnt, "leave_ms", 1000);
        cnt = wild_put(settings, cnt, "unbonding_ms", w->relives ? 1000 : 100000);
    }
    if (w->theme == WILD_BACKLOG) {
        cnt = wild_put(settings, cnt, "affinity_window_ms", 1000000000);
        cnt = wild_put(settings, cnt, "deadline_budget", 1);
    }
    if (w->theme == WILD_TENANTS) {
        cnt = wild_put(settings, cnt, "row_fee", 0);
        cnt = wild_put(settings, cnt, "storage_price", 10000000000);
        cnt = wild_put(settings, cnt, "answer_ms", 5000);
        cnt = wild_put(settings, cnt, "claim_ms", 1000000);
    }
    if (w->reaches_4) cnt = wild_genesis_v4(w, settings, cnt);
    if (w->reaches_5) cnt = wild_genesis_v5(w, settings, cnt);
    if (w->reaches_6) cnt = wild_genesis_v6(w, settings, cnt);
    qsort(settings, cnt, sizeof *settings, by_name);
    return cnt;
}

void wild_give_notice(struct wild *w, struct dsdn_ev_param_changed *e, const char *name)
{
    const struct twin_guard *guard = twin_guard(name);
    int64_t old = twin_parameter(w->twin, name);
    if (guard && (guard->kind == GUARD_BOUND || guard->kind == GUARD_MODE) && !one_in(w, 4))
        e->effective = wild_height(w) + parameter(w, "price_notice") + below(w, 4) - 1;
    if (!guard || guard->kind > GUARD_PERIOD || (guard->kind == GUARD_PRICE ? e->new_value <= old : e->new_value >= old)) return;
    int64_t step = (old ? (old + 3) / 4 : (int64_t)guard->start) + one_in(w, 8);
    if (guard->kind == GUARD_PRICE && e->new_value > old + step) e->new_value = old + step;
    if (guard->kind == GUARD_PERIOD && e->new_value < old - step) e->new_value = old - step;
    e->effective = wild_height(w) + (old ? 1 : 4) * parameter(w, "price_notice") + below(w, 8) - 1;
    if (old == 0 && strcmp(name, "gas_price_min") == 0 && one_in(w, 2)) e->effective = wild_height(w) + 1;
}

/* ---- the upgrade ---- */

static bool is_scheduled(struct wild *w, uint64_t version)
{
    const struct fact_table *upgrades = facts_table(twin_facts(w->twin), "upgrade");
    for (uint32_t i = 0; i < upgrades->cnt; i++)
        if (dsdn_load64_be(upgrades->rows[i]->key.bytes + 8) == version) return true;
    return false;
}

/* Scheduled changes and a node in the zone `retiring`, for the migration to find. */
static void before_upgrade(struct wild *w)
{
    struct draft d;
    for (uint64_t n = below(w, 4); n--;) {
        wild_empty(w, &d, dsdn_EVENT_param_changed);
        make_guarded_change(w, &d);
        if (one_in(w, 2)) EVENT_OF(&d, param_changed)->effective += 10;
        wild_say(w, &d);
    }
    if (!one_in(w, 3)) return;
    wild_empty(w, &d, dsdn_EVENT_node_updated);
    make_node_updated(w, &d);
    EVENT_OF(&d, node_updated)->zone = text(w, "retiring");
    wild_say(w, &d);
}

static void schedule_upgrade(struct wild *w)
{
    struct draft d;
    bool founders = head_number(w, "founder_m") != 0;
    uint16_t major = w->by_way_of_2 && founders && !at_2(w) ? 2 : w->reaches_4 && (at_3(w) || !w->by_way_of_3) ? 4 : 3;
    if (last_major(w) >= 5) major = last_major(w);
    if (w->event_cnt < (major == 2 ? w->upgrade_at / 3 : w->upgrade_at) || is_scheduled(w, DSDN_PROTOCOL(major, 0, 0))) return;
    if (founders) {
        before_upgrade(w);
        wild_move(w, &d);
        EVENT_OF(&d, upgrade_scheduled)->major = major;
    } else {
        wild_empty(w, &d, dsdn_EVENT_upgrade_adopted);
        make_upgrade_adopted(w, &d);
    }
    wild_say(w, &d);
}

void wild_govern(struct wild *w)
{
    struct draft d;
    w->room_used = 0;
    if (head_number(w, "version") < DSDN_PROTOCOL(last_major(w), 0, 0)) schedule_upgrade(w);
    if (w->first_version == 1 && at_2(w) && wild_new_parameter(w, &d)) wild_say(w, &d);
    if (w->first_version >= 3 || !at_3(w) || !head_number(w, "founder_m")) return;
    for (uint32_t n = 0; n < 4 && w->tuned_v3 < CHOICES; n++, w->tuned_v3++) {
        w->room_used = 0;
        wild_tune(w, &d, choices[w->tuned_v3].name, chosen_value(w, w->tuned_v3));
        wild_say(w, &d);
    }
}

/* ---- fees ---- */

enum { OFFER_LEN = 16, OFFER_GAS = 16 * (4 + OFFER_LEN) };

static uint64_t gas_needed(const struct played_bundle *bundle)
{
    uint64_t gas = 22920;
    for (uint32_t i = 0; i < bundle->event_cnt; i++) {
        const struct played_event *e = &bundle->events[i];
        uint8_t varint[8];
        gas += e->type == 0x080F ? 0 : e->type == 0x0207 ? 27000 : e->type == 0x0901 ? 50000 : e->type == 0x003A ? 20000 : 5000;
        gas += 16 * (3 + (uint64_t)(dsdn_varint_put(varint, e->len) - varint) + e->len);
    }
    return gas;
}

void wild_offer_fees(struct wild *w)
{
    for (uint32_t i = 0; i < w->batch->bundle_cnt; i++) {
        struct played_bundle *bundle = &w->batch->bundles[i];
        uint64_t spendable = twin_spendable(w->twin, w->now, bundle->author);
        if (bundle->kind == DSDN_BUNDLE_AUTHORITY || !one_in(w, spendable > 1000000 ? 10 : 80)) continue;
        uint64_t limit = gas_needed(bundle) + OFFER_GAS, price = parameter(w, "gas_price_min") + below(w, 2);
        uint8_t payload[OFFER_LEN];
        if (one_in(w, 4)) limit = one_in(w, 4) ? UINT64_MAX : near(w, limit);
        if (one_in(w, 6)) price = one_in(w, 16) ? UINT64_MAX : near(w, price);
        dsdn_store64(payload, limit);
        dsdn_store64(payload + 8, price);
        struct played_event offer = *played_event_add(bundle, 0x080F, 1, payload, sizeof payload);
        memmove(bundle->events + 1, bundle->events, (bundle->event_cnt - 1) * sizeof offer);
        bundle->events[0] = offer;
    }
}
