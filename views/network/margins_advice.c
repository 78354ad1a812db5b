/* margins_advice.c: the commands that restore a network's margins, in the order in which to run them. */
#include "views/network/margins.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/delegation/queries.h"
#include "roles/duty/queries.h"
#include "roles/governance/queries.h"
#include "roles/protocol.h"
#include "statemachine/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <sys/param.h>

enum {
    TOKEN = 100000000,
    PLACES_LEAST = 4,
    FOUNDERS_LEAST = 3,
    POWER_BPS = 250 /* of the supply, for each validator */
};

struct advisor {
    const struct report *r;
    const char *verb;   /* of dsdn-validator, for a governed event */
    const char *reason; /* of the last command */
};

__attribute__((format(printf, 3, 4))) static void advise(struct advisor *a, const char *reason,
                                                         const char *format, ...)
{
    char command[256];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(command, sizeof command, format, args);
    va_end(args);
    if (reason != a->reason) fprintf(a->r->out, "\n%s:\n", reason);
    a->reason = reason;
    fprintf(a->r->out, "    %s\n", command);
    dsdn_text_open(a->r->json, '{');
    dsdn_text_member_string(a->r->json, "reason", reason);
    dsdn_text_member_string(a->r->json, "command", command);
    dsdn_text_close(a->r->json, '}');
}

/* Whole tokens that bring a validator towards this power, as far as the log accepts them now. */
static uint64_t tokens_wanted(const struct dsdn_state *s, const uint8_t key[32], uint64_t power)
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, key);
    uint64_t has =
        dsdn_stake_of(s, key, key, DSDN_NODE_ROLE_VALIDATOR) + (pool ? pool->bonded + pool->pending : 0);
    uint64_t lacks = dsdn_capped_sub(power, has), room = dsdn_power_room(s, key),
             tokens = MIN(lacks, room) / TOKEN;
    return tokens * TOKEN < dsdn_whole(DSDN_SETTING(s, delegation_min)) ? 0 : tokens;
}

static void advise_stake(struct advisor *a, const struct dsdn_observer *o, uint64_t supply)
{
    const struct dsdn_state *s = a->r->state;
    const struct dsdn_sys_row_validator *active[DSDN_ACTIVE_MAX];
    uint32_t cnt = dsdn_chain_validators(s, active, DSDN_ACTIVE_MAX), working = 0;
    uint64_t power = dsdn_bps_of(supply, POWER_BPS),
             minimum = dsdn_whole(DSDN_SETTING(s, stake_min_validator));
    char hex[65];
    if (!s->tables[dsdn_sys_TABLE_validator].live_cnt && dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP) {
        advise(
            a,
            "The first key to stake would sign all roots alone. Unless validators are about to join, close staking",
            "dsdn-validator decide parameter stake_min_validator %" PRId64, INT64_MAX);
        return;
    }
    if (cnt == 1) power *= 2; /* half of it stops roots */
    bool can_delegate = cnt && active[0]->stake && dsdn_state_v4(s);
    if (!can_delegate)
        advise(a, "A stake under 2% of the supply could stop the network. Stake with each validator's key",
               "dsdn validator stake %" PRIu64 " --key validator.key",
               dsdn_mul_div_up(MAX(power, minimum), 1, TOKEN));
    for (uint32_t i = 0, listed = 0; i < cnt; i++) {
        if (dsdn_validator_presence(s, o, active[i]->id, DSDN_ANSWERS) == DSDN_ABSENT) continue;
        working++;
        uint64_t tokens =
            can_delegate && listed < DSDN_DELEGATIONS_MAX ? tokens_wanted(s, active[i]->id, power) : 0;
        if (!tokens) continue;
        listed++;
        dsdn_hex_encode(active[i]->id, 32, hex);
        advise(
            a,
            "A stake under 2% of the supply could stop the network. Delegate to those of these validators that you trust",
            "dsdn delegate %s %" PRIu64, hex, tokens);
    }
    if (DSDN_SETTING(s, max_validators) > MAX(working, PLACES_LEAST))
        advise(a, "A free place for a validator costs only the minimum stake. Leave none",
               "dsdn-validator %s parameter max_validators %u", a->verb, MAX(working, PLACES_LEAST));
}

static void advise_founders(struct advisor *a)
{
    const struct dsdn_state *s = a->r->state;
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_founder];
    char hex[65];
    uint32_t number = 0;
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row) || !dsdn_key_is_online(s, dsdn_sys_founder_at(s, row)->key)) continue;
        dsdn_hex_encode(dsdn_sys_founder_at(s, row)->key, 32, hex);
        advise(
            a,
            "These founders' keys are lost or stolen with their hosts. Under protocol 7.0.0, replace each with an offline key from `dsdn key FILE`",
            "dsdn-validator decide founder %s founder%u.key", hex, ++number);
    }
    for (uint32_t cnt = t->live_cnt; cnt && cnt < FOUNDERS_LEAST; cnt++)
        advise(
            a,
            "Fewer than three founders cannot spare a key. Under protocol 7.0.0, add offline keys from `dsdn key FILE`",
            "dsdn-validator decide founder none founder%u.key", ++number);
}

/* Anybody can register any text as an address, and these commands are pasted into a shell. */
static const char *address_of(const struct dsdn_state *s, const uint8_t key[32], char out[REPORT_NAME_LEN])
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-[]";
    uint32_t row = dsdn_node_find(s, key);
    if (row == DSDN_NO_ROW) return "HOST";
    (void)report_name(dsdn_node_at(s, row)->address, dsdn_node_at(s, row)->address_len, out);
    return *out && *out != '-' && !out[strspn(out, plain)] ? out : "HOST";
}

static bool works(const struct dsdn_observer *o, const uint8_t key[32])
{
    return o->can(o->self, key, DSDN_SIGNS_ROOTS) == DSDN_PRESENT;
}

/* `dsdn-host replace` moves a delegation, so it is no remedy for a host without one. */
static void advise_replacement(struct advisor *a, const uint8_t key[32])
{
    const struct dsdn_state *s = a->r->state;
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, key);
    char address[REPORT_NAME_LEN];
    if (!pool || !pool->bonded) return;
    advise(
        a,
        "Start the silent host. If it is lost, and its replacement has not begun, run this with the wallet; append the new host's name if it differs",
        "dsdn-host replace %s%s", dsdn_host_is_spare(s, key) ? "--spare " : "", address_of(s, key, address));
}

/* Each spare is offered for one lost host. */
static void advise_hosts(struct advisor *a, const struct dsdn_observer *o)
{
    const struct dsdn_state *s = a->r->state;
    const uint8_t *hosts[DSDN_HOSTS_MAX], *spares[DSDN_HOSTS_MAX];
    uint32_t cnt = dsdn_hosts(s, hosts), spare_cnt = 0, offered = 0;
    char address[2][REPORT_NAME_LEN];
    for (uint32_t i = 0; i < cnt; i++)
        if (works(o, hosts[i]) && dsdn_host_is_spare(s, hosts[i])) spares[spare_cnt++] = hosts[i];
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t *key = hosts[i];
        bool is_silent = o->can(o->self, key, DSDN_ANSWERS) == DSDN_ABSENT;
        if (is_silent && dsdn_host_has_duty(s, key, DSDN_SIGNS_ROOTS) && offered < spare_cnt)
            advise(
                a,
                "A spare takes over roots and fallback only once the silent host is jailed. If that host is lost, and the spare is yours, promote it now",
                "dsdn-host replace %s %s", address_of(s, key, address[0]),
                address_of(s, spares[offered++], address[1]));
        else if (is_silent)
            advise_replacement(a, key);
        else if (works(o, key) && dsdn_validator_jailed(s, key) && !dsdn_validator_closed(s, key))
            advise(a, "A host is in jail, but works again. To release it now, run this with the wallet",
                   "dsdn-host unjail %s", address_of(s, key, address[0]));
    }
}

static void advise_history(struct advisor *a, const struct dsdn_margins *m)
{
    const struct dsdn_margin *history = &m->of[DSDN_HISTORY];
    if (m->is_redundant && history->absent == history->members)
        advise(
            a,
            "No host that answers has the whole history. Erase none. If this lasts, restart one with a recording, or with the folder or URL of a mirror",
            "dsdn-host run --da URL --token-file FILE --history-from SOURCE");
}

void margins_advise(const struct report *r, const struct dsdn_margins *m, const struct dsdn_observer *o)
{
    enum dsdn_governance_mode mode = dsdn_governance_mode(r->state);
    struct advisor a = {.r = r, .verb = mode == DSDN_MODE_BOOTSTRAP ? "decide" : "propose"};
    report_open_list(r, "advice");
    advise_hosts(&a, o);
    advise_history(&a, m);
    const char *of_hosts = a.reason;
    if (m->prices.is_cheap) advise_stake(&a, o, m->prices.supply);
    if (m->is_redundant && !o->is_devnet) {
        if (dsdn_head(r->state)->version < DSDN_PROTOCOL(7, 0, 0) &&
            !r->state->tables[dsdn_sys_TABLE_upgrade].live_cnt)
            advise(
                &a,
                "This protocol replaces a lost member only after hours, and a founder never. Once all programs are up to date, upgrade",
                "dsdn-validator %s upgrade %u.0.0 --delay 7d", a.verb,
                (unsigned)(DSDN_PROTOCOL_NEWEST >> 32));
        if (mode != DSDN_MODE_FULL) advise_founders(&a);
    }
    dsdn_text_close(r->json, ']');
    if (a.reason != of_hosts && mode == DSDN_MODE_BOOTSTRAP)
        fprintf(r->out, "\n`decide` needs %s: give --key FILE, and --with FILE for each further one.\n",
                COUNTED(dsdn_head(r->state)->founder_m, "founder's key", "founders' keys"));
}
