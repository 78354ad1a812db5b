/* chain_metrics.c: the ledger and the validators as metrics (docs/reference/metrics.md).  Amounts are base units. */
#include "services/host/host.h"

#include "log/typed.h"
#include "roles/amount.h"
#include "roles/committee/queries.h"
#include "roles/delegation/queries.h"
#include "roles/duties/hosts.h"
#include "roles/duty/queries.h"
#include "roles/economy/queries.h"
#include "services/host/light.h"
#include "sinks/validator/report.h"
#include "statemachine/clock.h"

enum { LISTED_MAX = 2048 /* active and jailed validators */, LABEL_MAX = 64, UNIT = 1000000 /* fractions have six decimals */ };

static void put_family(struct dsdn_text *t, const char *name, const char *help)
{
    dsdn_text_format(t, "# TYPE dsdn_%s gauge\n# HELP dsdn_%s %s\n", name, name, help);
}

static void put_value(struct dsdn_text *t, uint64_t value, bool fraction)
{
    if (fraction)
        dsdn_text_format(t, " %llu.%06llu\n", (unsigned long long)(value / UNIT), (unsigned long long)(value % UNIT));
    else
        dsdn_text_format(t, " %llu\n", (unsigned long long)value);
}

/* Somebody else's text, as the value of a label. */
static void put_label(struct dsdn_text *t, const char *label, struct dsdn_view value)
{
    char text[LABEL_MAX];
    size_t len = value.len < sizeof text ? value.len : sizeof text;
    if (len) memcpy(text, value.bytes, len);
    len = dsdn_shown(text, len);
    dsdn_text_format(t, "%s=\"", label);
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '"' || text[i] == '\\') dsdn_text_put(t, "\\", 1);
        dsdn_text_put(t, text[i] == '\n' ? " " : text + i, 1);
    }
    dsdn_text_put(t, "\"", 1);
}

/* ---- each validator ---- */

enum { POWER, UPTIME, PERFORMANCE, MISSED, JAILINGS, JAILED, SILENCE, JAIL_IN, ROOT_DIFFERS, INFO, SERIES };
static const struct {
    const char *name, *help;
    bool fraction;
} series[SERIES] = {{"validator_power", "voting power", false},
                    {"validator_uptime", "part of the last 64 windows that it did not miss", true},
                    {"validator_performance", "part of all its windows in which it reported", true},
                    {"missed_blocks", "reporting windows that it has missed", false},
                    {"jail_count", "times that it was jailed", false},
                    {"validator_jailed", "1 while it is in jail", false},
                    {"validator_silence_seconds", "time since the end of the window of its latest report, or since it became active", false},
                    {"validator_jail_in_seconds", "time until it is jailed; only while it misses reports", false},
                    {"validator_root_differs", "1 if it reported another state root than this program computed", false},
                    {"validator_info", "its name", false}};

static uint64_t silence_ms(const struct dsdn_state *s, const struct dsdn_sys_row_validator *v, const struct dsdn_row_standing *standing)
{
    if (!DSDN_SETTING(s, duty_ms) || v->status != DSDN_VALIDATOR_ACTIVE) return 0;
    uint64_t active_ms = dsdn_capped_sub(dsdn_head(s)->time_ms, v->since_ms), silent_ms = dsdn_capped_sub(dsdn_clock_latest(s), standing->window_end);
    return active_ms < silent_ms ? active_ms : silent_ms;
}

static uint64_t value_of(const struct dsdn_state *s, const struct dsdn_sys_row_validator *v, int which, const struct dsdn_declared *own)
{
    static const struct dsdn_row_standing none;
    const struct dsdn_row_standing *found = dsdn_standing_of(s, v->id), *standing = found ? found : &none;
    switch (which) {
    case POWER: return v->status == DSDN_VALIDATOR_ACTIVE ? v->stake : 0;
    case UPTIME: return (uint64_t)(64 - __builtin_popcountll(standing->misses)) * UNIT / 64;
    case PERFORMANCE: return standing->missed ? dsdn_mul_div(standing->reported, UNIT, standing->reported + standing->missed) : UNIT;
    case MISSED: return standing->missed;
    case JAILINGS: return standing->jailings;
    case JAILED: return v->status != DSDN_VALIDATOR_ACTIVE;
    case SILENCE: return silence_ms(s, v, standing) / 1000;
    case JAIL_IN: return dsdn_time_to_jail_ms(s, v->id) / 1000;
    case ROOT_DIFFERS: return dsdn_report_contradicts(s, v->id, own);
    default: return 1;
    }
}

static void put_validators(const struct dsdn_state *s, int which, const struct dsdn_declared *own, struct dsdn_text *t)
{
    const struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_validator];
    char id[65];
    put_family(t, series[which].name, series[which].help);
    for (uint32_t row = 0, listed = 0; row < table->row_end && listed < LISTED_MAX; row++) {
        const struct dsdn_sys_row_validator *v = dsdn_table_live(table, row) ? dsdn_sys_validator_at(s, row) : NULL;
        if (!v || v->status == DSDN_VALIDATOR_CANDIDATE) continue;
        listed++;
        if (which == JAIL_IN && (!dsdn_misses_reports(s, v->id) || dsdn_time_to_jail_ms(s, v->id) == DSDN_NEVER_JAILED)) continue;
        dsdn_hex_encode(v->id, 32, id);
        dsdn_text_format(t, "dsdn_%s{validator=\"%s\"", series[which].name, id);
        if (which == INFO) put_label(t, ",name", dsdn_validator_name(s, v->id));
        dsdn_text_put(t, "}", 1);
        put_value(t, value_of(s, v, which, own), series[which].fraction);
    }
}

/* ---- the network ---- */

static uint64_t active_cnt(const struct dsdn_state *s)
{
    const struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_validator];
    uint64_t cnt = 0;
    for (uint32_t row = 0; row < table->row_end; row++)
        cnt += dsdn_table_live(table, row) && dsdn_sys_validator_at(s, row)->status == DSDN_VALIDATOR_ACTIVE;
    return cnt;
}

static uint64_t quorum_cnt(const struct dsdn_state *s, bool only_inactive)
{
    struct dsdn_walk walk;
    uint8_t set[4];
    uint64_t cnt = 0;
    dsdn_store32_be(set, dsdn_head(s)->quorum_set);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        cnt += !only_inactive || !dsdn_validator_active(s, dsdn_sys_quorum_member_at(s, row)->member);
    return cnt;
}

static void put_totals(const struct dsdn_state *s, const struct batch_pace *pace, struct dsdn_text *t)
{
    uint32_t row = dsdn_supply_find(s, "\0");
    const struct dsdn_row_supply supply = row == DSDN_NO_ROW ? (struct dsdn_row_supply){.issued = 0} : *dsdn_supply_at(s, row);
    uint64_t epoch_ms = dsdn_whole(DSDN_SETTING(s, validator_epoch_ms)), price;
    enum dsdn_price_source source = dsdn_token_price(s, &price);
    const struct {
        const char *name, *help;
        uint64_t value;
        bool fraction;
    } totals[] = {
        {"block_height", "batches in the log", dsdn_head(s)->sequence, false},
        {"block_time_seconds", "time between the two latest batches", pace->interval_ms * (UNIT / 1000), true},
        {"tx_count", "events in the log", dsdn_head(s)->event_count, false},
        {"tps", "events of the latest batch for each second of that time",
         pace->interval_ms ? (uint64_t)pace->events * 1000 * UNIT / pace->interval_ms : 0, true},
        {"epoch", "number of the validator epoch", epoch_ms ? dsdn_head(s)->time_ms / epoch_ms : 0, false},
        {"epoch_seconds", "length of a validator epoch", epoch_ms / 1000, false},
        {"validator_count", "active validators", active_cnt(s), false},
        {"quorum_set_members", "members of the quorum set; at 0, nobody can replace a lost sequencer", quorum_cnt(s, false), false},
        {"quorum_set_inactive", "members of the quorum set that are not active validators", quorum_cnt(s, true), false},
        {"total_supply", "base units in existence", supply.issued, false},
        {"total_minted", "base units minted since the genesis", supply.minted, false},
        {"total_burned", "base units burnt", supply.burned, false},
        {"staked", "base units staked on nodes and validators", supply.staked, false},
        {"delegated", "base units delegated to validators", supply.delegated, false},
        {"treasury", "base units in the treasury", supply.treasury, false},
        {"token_price_nano_usd", "the network's token price; 0 if it has none", price, false},
        {"token_price_reported", "1 if validators have ever agreed on a price", dsdn_tariff_of(s)->price != 0, false},
        {"token_price_stale", "1 if the tariff is on and validators have not agreed on a recent price",
         DSDN_SETTING(s, tariff_mode) && source != DSDN_PRICE_FRESH, false}};
    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++) {
        put_family(t, totals[i].name, totals[i].help);
        dsdn_text_format(t, "dsdn_%s", totals[i].name);
        put_value(t, totals[i].value, totals[i].fraction);
    }
}

void host_write_chain_metrics(const struct host *h, struct dsdn_text *t)
{
    struct dsdn_declared own = {.sequence = 0};
    char genesis[65];
    if (!h->has_state || (!h->follower.light && dsdn_engine_catalogue(dsdn_follow_engine(h->follower.follow)) != &dsdn_catalogue)) return;
    const struct dsdn_state *s = host_state(h);
    dsdn_hex_encode(dsdn_head(s)->genesis, 32, genesis);
    put_family(t, "network_id", "the network's name and genesis hash");
    put_label(t, "dsdn_network_id{network", h->follower.genesis.event.network_id);
    dsdn_text_format(t, ",genesis=\"%s\"} 1\n", genesis);
    put_totals(s, &h->pace, t);
    if (light_try_table(&h->follower, dsdn_sys_TABLE_attestation, NULL) || light_try_table(&h->follower, dsdn_TABLE_standing, NULL)) return;
    if (!h->follower.light) (void)dsdn_follow_attestable(h->follower.follow, &own.sequence, own.root);
    for (int which = 0; which < SERIES; which++) put_validators(s, which, &own, t);
}
