#include "views/reports/proposals.h"

#include "log/typed.h"
#include "statemachine/clock.h"
#include "views/address.h"
#include "views/market/market.h"
#include "views/amounts.h"
#include "views/words/operators.h"

#include <inttypes.h>

#define NAME_OF(names, number) ((number) < sizeof(names) / sizeof *(names) ? (names)[number] : "unknown")

const char *governance_mode_name(unsigned mode)
{
    static const char *const names[] = {"unknown", "bootstrap", "transition", "full"};
    return NAME_OF(names, mode);
}

const char *vote_name(uint8_t vote)
{
    static const char *const names[] = {"none", "yes", "no", "abstain", "veto"};
    return NAME_OF(names, vote);
}

const char *proposal_status_name(const struct dsdn_row_proposal *p)
{
    static const char *const names[] = {"voting", "passed", "executed", "rejected", "no_quorum", "vetoed", "lapsed"};
    return p->status == DSDN_PROPOSAL_PASSED && !p->unlocked ? "locked" : NAME_OF(names, p->status);
}

/* Exact, in the largest unit that divides it. */
static void put_duration(struct dsdn_text *t, dsdn_u128 ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "min"}, {1000, "s"}, {1, "ms"}};
    char number[AMOUNT_TEXT_LEN];
    size_t i = 0;
    while (ms % units[i].ms) i++;
    dsdn_text_format(t, "%s %s", decimal_text(ms / units[i].ms, 0, 0, number), units[i].name);
}

static void put_value(struct dsdn_text *t, const struct dsdn_ev_param_changed *e)
{
    const struct dsdn_parameter_desc *p = dsdn_parameter_find(e->key.bytes, e->key.len);
    char from[AMOUNT_TEXT_LEN], to[AMOUNT_TEXT_LEN];
    bool positive = e->old_value >= 0 && e->new_value >= 0;
    dsdn_text_format(t, "change %.*s from ", (int)e->key.len, e->key.bytes);
    if (p && positive && strncmp(p->unit, "base units", 10) == 0) {
        dsdn_text_format(t, "%s to %s NUSA%s", decimal_text((uint64_t)e->old_value, 8, 0, from),
                         decimal_text((uint64_t)e->new_value, 8, 0, to), p->unit + 10);
    } else if (p && positive && strcmp(p->unit, "ms") == 0) {
        put_duration(t, (uint64_t)e->old_value);
        dsdn_text_format(t, " to ");
        put_duration(t, (uint64_t)e->new_value);
    } else {
        bool has_unit = p && (p->unit[0] < '0' || p->unit[0] > '9'); /* and not a range, such as "0 to 2" */
        dsdn_text_format(t, "%" PRId64 " to %" PRId64 "%s%s", e->old_value, e->new_value, has_unit ? " " : "", has_unit ? p->unit : "");
    }
}

static void put_parameter(struct dsdn_text *t, const struct dsdn_ev_param_changed *e)
{
    uint8_t key[32];
    char address[ADDRESS_TEXT_LEN], hex[65];
    if (operator_of_parameter(e->key.bytes, e->key.len, key) && (e->new_value == 0 || e->new_value == 1)) {
        dsdn_hex_encode(key, 32, hex);
        dsdn_text_format(t, "%s the operator %s (%s)", e->new_value ? "admit" : "remove", address_text(key, address), hex);
    } else {
        put_value(t, e);
    }
    if (e->effective) dsdn_text_format(t, ", not before height %" PRIu64, e->effective);
}

static void put_grant(struct dsdn_text *t, const struct dsdn_ev_treasury_spent *e)
{
    char amount[AMOUNT_TEXT_LEN], address[ADDRESS_TEXT_LEN];
    dsdn_text_format(t, "pay %s NUSA from the treasury to %s", decimal_text(e->amount.units, 8, 0, amount), address_text(e->to, address));
    if (!e->vest_len_s) return;
    dsdn_text_format(t, ", vesting over ");
    put_duration(t, (dsdn_u128)e->vest_len_s * 1000);
    if (!e->vest_cliff_s) return;
    dsdn_text_format(t, " with a cliff of ");
    put_duration(t, (dsdn_u128)e->vest_cliff_s * 1000);
}

static void put_pause(struct dsdn_text *t, const struct dsdn_ev_emergency_action_taken *e)
{
    dsdn_text_format(t, "%s %s", e->length_ms ? "pause" : "resume", e->pause == DSDN_PAUSE_ISSUANCE ? "issuance" : "the tariff");
    if (!e->length_ms) return;
    dsdn_text_format(t, " for ");
    put_duration(t, e->length_ms);
}

static void put_gpu_list(struct dsdn_text *t, const struct dsdn_ev_whitelist_updated *e)
{
    const uint8_t *at = e->devices.items;
    char text[65];
    dsdn_text_format(t, "%s for attestation:", e->listed ? "list" : "unlist");
    for (uint32_t i = 0; i < e->devices.count; i++) {
        struct dsdn_rec_device_entry device = {0, 0};
        at = dsdn_get_device_entry(at, e->devices.items + e->devices.len, &device);
        dsdn_text_format(t, " %s", market_pci_text(device.pci, text));
        if (device.bench_ms && e->listed) dsdn_text_format(t, "=%" PRIu32 "ms", device.bench_ms);
    }
    for (size_t i = 0; i < e->drivers.count; i++) {
        dsdn_hex_encode(e->drivers.items + 32 * i, 32, text);
        dsdn_text_format(t, " %s", text);
    }
}

static void put_founder(struct dsdn_text *t, const struct dsdn_ev_founder_changed *e)
{
    char old_key[65], new_key[65];
    dsdn_hex_encode(e->old_key, 32, old_key);
    dsdn_hex_encode(e->new_key, 32, new_key);
    if (!dsdn_zero32(e->old_key)) dsdn_text_format(t, "remove the founder %s, ", old_key);
    if (!dsdn_zero32(e->new_key)) dsdn_text_format(t, "add the founder %s, ", new_key);
    dsdn_text_format(t, "let any %u of the founders decide", e->threshold);
}

static void put_action(struct dsdn_text *t, struct dsdn_proposed action)
{
    union {
        struct dsdn_ev_param_changed parameter;
        struct dsdn_ev_upgrade_scheduled upgrade;
        struct dsdn_ev_upgrade_cancelled cancel;
        struct dsdn_ev_treasury_spent grant;
        struct dsdn_ev_subsidy_extended subsidy;
        struct dsdn_ev_governance_mode_changed mode;
        struct dsdn_ev_emergency_action_taken pause;
        struct dsdn_ev_whitelist_updated gpus;
        struct dsdn_ev_founder_changed founder;
        uint8_t any[DSDN_EVENT_STRUCT_MAX];
    } e;
    int event = action.type ? dsdn_event_find(&dsdn_event_table, action.type) : -1;
    const struct dsdn_event_desc *desc = event < 0 ? NULL : &dsdn_event_table.events[event];
    if (!desc || dsdn_event_decode(desc, action.version, action.payload.bytes, (uint32_t)action.payload.len, &e, NULL)) {
        dsdn_text_format(t, "%s", action.type ? "an event that cannot be decoded" : "nothing (a text proposal)");
        return;
    }
    switch (event) {
    case dsdn_EVENT_param_changed: put_parameter(t, &e.parameter); break;
    case dsdn_EVENT_founder_changed: put_founder(t, &e.founder); break;
    case dsdn_EVENT_treasury_spent: put_grant(t, &e.grant); break;
    case dsdn_EVENT_emergency_action_taken: put_pause(t, &e.pause); break;
    case dsdn_EVENT_whitelist_updated: put_gpu_list(t, &e.gpus); break;
    case dsdn_EVENT_governance_mode_changed: dsdn_text_format(t, "move governance to %s mode", governance_mode_name(e.mode.mode)); break;
    case dsdn_EVENT_upgrade_scheduled:
        dsdn_text_format(t, "upgrade to protocol %u.%u.%u", e.upgrade.major, e.upgrade.minor, e.upgrade.patch);
        if (e.upgrade.height) dsdn_text_format(t, ", not before height %" PRIu64, e.upgrade.height);
        break;
    case dsdn_EVENT_upgrade_cancelled:
        dsdn_text_format(t, "cancel the upgrade to protocol %u.%u.%u at height %" PRIu64, e.cancel.major, e.cancel.minor, e.cancel.patch,
                         e.cancel.height);
        break;
    case dsdn_EVENT_subsidy_extended:
        dsdn_text_format(t, "pay a subsidy of %u %% until month %" PRIu32, e.subsidy.percent, e.subsidy.last_month);
        break;
    default:
        dsdn_text_format(t, "%s ", desc->name);
        (void)dsdn_json_write_payload(t, desc, action.version, action.payload.bytes, (uint32_t)action.payload.len, NULL);
    }
}

const char *action_text(struct dsdn_proposed action, char out[ACTION_TEXT_LEN])
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 16, 0);
    put_action(&t, action);
    (void)snprintf(out, ACTION_TEXT_LEN, "%s", t.bytes ? t.bytes : "");
    dsdn_text_free(&t);
    out[dsdn_shown(out, strlen(out))] = 0;
    return out;
}

void action_write(struct dsdn_text *t, struct dsdn_proposed action)
{
    _Alignas(16) uint8_t fields[DSDN_EVENT_STRUCT_MAX];
    uint32_t len = (uint32_t)action.payload.len;
    int event = action.type ? dsdn_event_find(&dsdn_event_table, action.type) : -1;
    if (event < 0 || dsdn_event_decode(&dsdn_event_table.events[event], action.version, action.payload.bytes, len, fields, NULL))
        dsdn_text_null(t);
    else
        (void)dsdn_json_write_event(t, &dsdn_event_table.events[event], action.version, action.payload.bytes, len, NULL);
}

static void write_time(struct dsdn_text *t, const char *key, uint64_t time_ms)
{
    dsdn_text_key(t, key);
    if (time_ms) dsdn_text_decimal(t, time_ms, false);
    else dsdn_text_null(t);
}

static void write_votes(struct dsdn_text *t, const struct dsdn_row_proposal *p)
{
    dsdn_text_key(t, "votes");
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "total", p->total);
    dsdn_text_member_decimal(t, "yes", p->yes);
    dsdn_text_member_decimal(t, "no", p->no);
    dsdn_text_member_decimal(t, "abstain", p->abstain);
    dsdn_text_member_decimal(t, "veto", p->veto);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "community");
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "yes", p->community_yes);
    dsdn_text_member_decimal(t, "no", p->community_no);
    dsdn_text_member_decimal(t, "abstain", p->community_abstain);
    dsdn_text_close(t, '}');
}

void proposal_write(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    char summary[ACTION_TEXT_LEN];
    dsdn_text_member_u64(t, "number", dsdn_load64_be(p->number));
    dsdn_text_member_string(t, "status", proposal_status_name(p));
    dsdn_text_key(t, "title");
    dsdn_text_bytes(t, p->title, p->title_len);
    dsdn_text_member_hex(t, "proposer", p->proposer, 32);
    dsdn_text_member_string(t, "mode", governance_mode_name(p->mode));
    dsdn_text_key(t, "urgent");
    dsdn_text_bool(t, p->urgent);
    dsdn_text_member_string(t, "summary", action_text(dsdn_proposal_action(p), summary));
    dsdn_text_key(t, "action");
    action_write(t, dsdn_proposal_action(p));
    dsdn_text_member_decimal(t, "deposit", p->deposit);
    write_time(t, "created_ms", p->created_ms);
    write_time(t, "vote_end_ms", dsdn_clock_wall(s, p->vote_end));
    write_time(t, "lock_end_ms", dsdn_clock_wall(s, p->lock_end));
    write_time(t, "closed_ms", p->closed_ms);
    write_votes(t, p);
}
