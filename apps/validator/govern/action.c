/* action.c: turns the words of a command, such as `parameter row_fee 120`, into a governed event. */
#include "apps/validator/govern/private.h"

#include "products/storage/client/files/manifest.h"
#include "client/heights.h"
#include "log/text/duration.h"
#include "log/typed.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duty/queries.h"
#include "roles/system/notice.h"
#include "views/reports/account.h"
#include "views/address.h"
#include "views/words/operators.h"

#include <stdlib.h>

enum {
    EVENT_FILE_MAX = 1 << 16,
    QUORUM_PERCENT = 67,
    QUORUM_MEMBERS_MAX = 7, /* keys that fit into ACTION_MAX */
    GPU_ENTRIES_MAX = 7 /* hashes that fit into ACTION_MAX */
};

struct request {
    struct govern *g;
    const struct govern_options *o;
    const struct dsdn_state *s;
    const char *const *words; /* after the kind */
    uint32_t word_cnt;
    bool by_founders;
    struct actions *actions;
    struct action *action; /* the first of them */
};

bool govern_duration(const char *text, uint64_t *ms)
{
    enum { DIGITS_MAX = 18 };
    return strspn(text, "0123456789") <= DIGITS_MAX && text_duration(text, strlen(text), ms);
}

int govern_encode(uint32_t event, const void *fields, uint8_t *out, size_t cap, struct dsdn_proposed *encoded, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint32_t len = 0;
    int rc = dsdn_event_encode(desc, desc->version, fields, out, cap, &len, error);
    *encoded = (struct dsdn_proposed){desc->type, desc->version, {out, len}};
    return rc;
}

static int encode(const struct request *r, uint32_t event, const void *fields, struct dsdn_error *error)
{
    return govern_encode(event, fields, r->action->payload, sizeof r->action->payload, &r->action->event, error);
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)(text ? text : ""), text ? strlen(text) : 0};
}

/* ---- heights ---- */

/* `notice` is the least number of heights that the log asks for. */
static int choose_height(const struct request *r, uint64_t notice, uint64_t *height, struct dsdn_error *error)
{
    const struct govern_options *o = r->o;
    uint64_t now = agent_now(r->g->client), latest = dsdn_height_latest(r->s);
    uint64_t epoch_ms = (uint64_t)DSDN_SETTING(r->s, validator_epoch_ms);
    char date[REPORT_DATE_LEN];
    *height = o->height;
    if ((o->height != 0) + (o->epoch != 0) + (o->delay_ms != 0) > 1)
        return dsdn_fail(error, DSDN_E_USAGE, "give only one of --height, --epoch and --delay");
    if (o->epoch || o->delay_ms) {
        uint64_t time_ms = o->epoch ? dsdn_capped_mul(o->epoch, epoch_ms) : dsdn_capped_add(now, o->delay_ms);
        if (time_ms <= now)
            return dsdn_fail(error, DSDN_E_USAGE, "epoch %" PRIu64 " has begun; the current one is %" PRIu64, o->epoch, now / epoch_ms);
        if (!client_height_at(r->g->client, time_ms, height))
            return dsdn_fail(error, DSDN_E_USAGE, "this log has no DA blocks from which to estimate a height; use --height");
        govern_tell("height", "%" PRIu64 ", expected at %s if blocks keep their pace", *height, report_date(NULL, time_ms, date));
    } else if (!o->height && r->by_founders) {
        r->g->is_height_open = o->request && r->actions->is_list;
        if ((o->output || o->request) && !r->g->is_height_open)
            return dsdn_fail(error, DSDN_E_USAGE, "a draft needs --height, --epoch or --delay, late enough to collect its signatures");
        *height = dsdn_capped_add(client_height_soon(r->g->client, o->direct), notice);
    }
    if (*height && *height <= latest)
        return dsdn_fail(error, DSDN_E_USAGE, "height %" PRIu64 " has passed; the log is at %" PRIu64, *height, latest);
    if (!r->by_founders && notice) govern_tell("notice", "it takes effect at least %" PRIu64 " heights after it is executed", notice);
    return DSDN_OK;
}

/* ---- the kinds ---- */

static int read_value(const struct dsdn_parameter_desc *rule, const char *text, int64_t *value, struct dsdn_error *error)
{
    bool is_amount = strncmp(rule->unit, "base units", 10) == 0, is_time = strcmp(rule->unit, "ms") == 0;
    size_t len = strlen(text);
    uint64_t number = 0;
    struct amount amount;
    bool valid = govern_number(text, &number) || (is_time && govern_duration(text, &number));
    if (!valid && is_amount && len > 4 && strcasecmp(text + len - 4, "nusa") == 0 && !amount_parse(text, &amount, NULL)) {
        number = amount.value;
        valid = true;
    }
    *value = (int64_t)number;
    if (valid && number <= INT64_MAX && *value >= rule->least && *value <= rule->most) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the value must be a whole number from %" PRId64 " to %" PRId64 " (%s)%s, not \"%.40s\"", rule->least,
                     rule->most, rule->unit, is_amount ? ", or tokens such as 2.5nusa" : is_time ? ", or a duration such as 6h" : "", text);
}

static int make_parameter(const struct request *r, struct dsdn_error *error)
{
    char entry[DSDN_OPERATOR_NAME];
    const char *name = r->words[0];
    uint8_t key[32];
    int64_t value;
    uint64_t height;
    if (!dsdn_parameter_rule(name, strlen(name)) && strncmp(name, "op:", 3) == 0) {
        int rc = operator_parse("the key after op:", name, key, error);
        if (rc) return rc;
        dsdn_operator_parameter(key, entry);
        name = entry;
    }
    const struct dsdn_parameter_desc *rule = dsdn_parameter_rule(name, strlen(name)), *listed = dsdn_parameter_find(name, strlen(name));
    if (!rule) return dsdn_fail(error, DSDN_E_USAGE, "there is no parameter \"%.48s\"; see docs/reference/parameters.md", name);
    int rc = read_value(rule, r->words[1], &value, error);
    if (!rc) rc = choose_height(r, dsdn_state_v3(r->s) ? dsdn_parameter_wait(r->s, listed, value) : 0, &height, error);
    return rc ? rc : decision_parameter(r->s, name, value, height, r->action->payload, &r->action->event, error);
}

static int change_list(const struct request *r, bool lists, struct dsdn_error *error)
{
    uint64_t height;
    int rc = choose_height(r, 0, &height, error);
    return rc ? rc : govern_change_list(r->g, r->words, r->word_cnt, lists, height, r->actions, error);
}

static int make_admission(const struct request *r, struct dsdn_error *error)
{
    return change_list(r, true, error);
}

static int make_removal(const struct request *r, struct dsdn_error *error)
{
    return change_list(r, false, error);
}

static int make_opening(const struct request *r, struct dsdn_error *error)
{
    uint64_t height;
    int rc = choose_height(r, 0, &height, error);
    return rc ? rc : govern_open_network(r->g, r->word_cnt ? r->words[0] : NULL, height, r->actions, error);
}

static int make_ban(const struct request *r, struct dsdn_error *error)
{
    return govern_ban(r->g, r->words, r->word_cnt, true, r->actions, error);
}

static int make_unban(const struct request *r, struct dsdn_error *error)
{
    if (!r->by_founders)
        return dsdn_fail(error, DSDN_E_USAGE, "that takes two proposals: `propose event` with a NodeStatusSet to Pending, and then one to Active");
    return govern_ban(r->g, r->words, r->word_cnt, false, r->actions, error);
}

static int read_version(const char *text, uint64_t *version, struct dsdn_error *error)
{
    if (dsdn_typed_protocol(text, version)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "a protocol version looks like 4.1.0, not \"%.40s\"", text);
}

/* 0: the version is not scheduled. */
static uint64_t scheduled_height(const struct dsdn_state *s, uint64_t version)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_upgrade], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_upgrade *u = dsdn_sys_upgrade_at(s, row);
        if (dsdn_load64_be(u->version) == version) return dsdn_load64_be(u->height);
    }
    return 0;
}

static int make_upgrade(const struct request *r, struct dsdn_error *error)
{
    const char *hex = r->o->migration;
    uint8_t migration[32] = {0};
    uint64_t version = 0, height = 0;
    int rc = read_version(r->words[0], &version, error);
    if (!rc && !r->o->height && !r->o->epoch && !r->o->delay_ms)
        rc = dsdn_fail(error, DSDN_E_USAGE, "an upgrade needs --height, --epoch or --delay, so that operators know when to be ready");
    if (!rc && hex) rc = dsdn_typed_hex("--migration", hex, strlen(hex), migration, 32, error);
    if (!rc) rc = choose_height(r, 0, &height, error);
    uint64_t scheduled = rc ? 0 : scheduled_height(r->s, version);
    if (scheduled) govern_tell("scheduled", "already, for height %" PRIu64 "; to move it, use cancel-upgrade first", scheduled);
    struct dsdn_ev_upgrade_scheduled e = {.major = (uint16_t)(version >> 32), .minor = (uint16_t)(version >> 16),
                                          .patch = (uint16_t)version, .height = height, .migration = migration};
    return rc ? rc : encode(r, dsdn_EVENT_upgrade_scheduled, &e, error);
}

static int make_cancellation(const struct request *r, struct dsdn_error *error)
{
    uint64_t version;
    int rc = read_version(r->words[0], &version, error);
    if (rc) return rc;
    struct dsdn_ev_upgrade_cancelled e = {.major = (uint16_t)(version >> 32), .minor = (uint16_t)(version >> 16),
                                          .patch = (uint16_t)version, .height = scheduled_height(r->s, version)};
    if (e.height) return encode(r, dsdn_EVENT_upgrade_cancelled, &e, error);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no upgrade to %.40s is scheduled", r->words[0]);
}

static int make_grant(const struct request *r, struct dsdn_error *error)
{
    uint8_t to[32];
    struct amount amount;
    struct dsdn_ev_treasury_spent e = {
        .to = to, .purpose = view_of(r->o->title), .vest_cliff_s = r->o->cliff_ms / 1000, .vest_len_s = r->o->vest_ms / 1000};
    if (!r->o->title) return dsdn_fail(error, DSDN_E_USAGE, "a grant needs --title, which is recorded as its purpose");
    if (r->o->cliff_ms % 1000 || r->o->vest_ms % 1000) return dsdn_fail(error, DSDN_E_USAGE, "--vest and --cliff must be whole seconds");
    int rc = address_parse("the recipient", r->words[0], to, error);
    if (!rc) rc = account_check_recipient(r->s, r->g->client->key.public_key, to, error);
    if (!rc) rc = amount_parse(r->words[1], &amount, error);
    if (!rc) rc = amount_units(amount, usd_rate_of(r->s, agent_now(r->g->client)), &e.amount.units, error);
    return rc ? rc : encode(r, dsdn_EVENT_treasury_spent, &e, error);
}

static int make_subsidy(const struct request *r, struct dsdn_error *error)
{
    uint64_t percent, month;
    if (!govern_number(r->words[0], &percent) || percent > 70 || !govern_number(r->words[1], &month) || month > UINT32_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a subsidy needs a percentage from 0 to 70 and the number of its last month");
    return encode(r, dsdn_EVENT_subsidy_extended, &(struct dsdn_ev_subsidy_extended){.last_month = (uint32_t)month, .percent = (uint8_t)percent},
                  error);
}

static int make_mode(const struct request *r, struct dsdn_error *error)
{
    for (uint8_t mode = DSDN_MODE_TRANSITION; mode <= DSDN_MODE_FULL; mode++)
        if (strcasecmp(r->words[0], governance_mode_name(mode)) == 0)
            return encode(r, dsdn_EVENT_governance_mode_changed, &(struct dsdn_ev_governance_mode_changed){.mode = mode}, error);
    return dsdn_fail(error, DSDN_E_USAGE, "the mode must be transition or full, not \"%.40s\"", r->words[0]);
}

static int make_pause(const struct request *r, struct dsdn_error *error)
{
    struct dsdn_ev_emergency_action_taken e = {.reason = view_of(r->o->title)};
    e.pause = strcmp(r->words[0], "issuance") == 0 ? DSDN_PAUSE_ISSUANCE : strcmp(r->words[0], "tariff") == 0 ? DSDN_PAUSE_TARIFF : 0;
    if (!e.pause || !govern_duration(r->words[1], &e.length_ms))
        return dsdn_fail(error, DSDN_E_USAGE, "a pause needs issuance or tariff, and a duration such as 12h; 0 ends a pause");
    return encode(r, dsdn_EVENT_emergency_action_taken, &e, error);
}

/* Only the entries are signed, so that the log does not name the targets. */
static int make_blocklist_event(const struct request *r, uint32_t event, struct dsdn_error *error)
{
    uint8_t entries[DSDN_BLOCK_ENTRIES_PROPOSED][32];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < r->word_cnt; i++) {
        struct client_target target;
        int rc = client_target_parse(r->words[i], &target, error);
        if (rc) return rc;
        cnt = client_set_add(entries, cnt, target.entry);
    }
    const struct dsdn_list list = {(const uint8_t *)entries, cnt, 32 * cnt};
    const struct dsdn_ev_pointer_blocked block = {.entries = list};
    const struct dsdn_ev_pointer_unblocked unblock = {.entries = list};
    return encode(r, event, event == dsdn_EVENT_pointer_blocked ? (const void *)&block : &unblock, error);
}

static int make_block(const struct request *r, struct dsdn_error *error)
{
    return make_blocklist_event(r, dsdn_EVENT_pointer_blocked, error);
}

static int make_unblock(const struct request *r, struct dsdn_error *error)
{
    return make_blocklist_event(r, dsdn_EVENT_pointer_unblocked, error);
}

/* Reads VENDOR:DEVICE[=DURATION] into the bytes of a record device_entry. */
static bool read_device(const char *text, uint8_t entry[8])
{
    static const char hex[] = "0123456789abcdefABCDEF";
    uint64_t ms = 0;
    if (strspn(text, hex) != 4 || text[4] != ':' || strspn(text + 5, hex) != 4) return false;
    if (text[9] && (text[9] != '=' || !govern_duration(text + 10, &ms) || ms > UINT32_MAX)) return false;
    dsdn_store32(entry, (uint32_t)(strtoul(text, NULL, 16) << 16 | strtoul(text + 5, NULL, 16)));
    dsdn_store32(entry + 4, (uint32_t)ms);
    return dsdn_load32(entry) != 0;
}

static int make_gpu_event(const struct request *r, bool listed, struct dsdn_error *error)
{
    uint8_t drivers[GPU_ENTRIES_MAX][32], devices[GPU_ENTRIES_MAX][8];
    uint32_t driver_cnt = 0, device_cnt = 0;
    for (uint32_t i = 0; i < r->word_cnt; i++) {
        const char *word = r->words[i];
        uint8_t hash[32];
        if (read_device(word, devices[device_cnt]) && (listed || !word[9]))
            device_cnt++;
        else if (!dsdn_typed_hex("a driver", word, strlen(word), hash, 32, NULL) && !dsdn_zero32(hash))
            driver_cnt = client_set_add(drivers, driver_cnt, hash);
        else
            return dsdn_fail(error, DSDN_E_USAGE, "\"%.70s\" is neither a driver's hash of 64 hex digits nor PCI IDs such as 10de:2204%s", word,
                             listed ? " or 10de:2204=3s" : "");
    }
    const struct dsdn_ev_whitelist_updated e = {.listed = listed,
                                                .drivers = {(const uint8_t *)drivers, driver_cnt, 32 * driver_cnt},
                                                .devices = {(const uint8_t *)devices, device_cnt, 8 * device_cnt}};
    return encode(r, dsdn_EVENT_whitelist_updated, &e, error);
}

static int make_gpu_listing(const struct request *r, struct dsdn_error *error)
{
    return make_gpu_event(r, true, error);
}

static int make_gpu_removal(const struct request *r, struct dsdn_error *error)
{
    return make_gpu_event(r, false, error);
}

static int make_quorum(const struct request *r, struct dsdn_error *error)
{
    uint8_t members[QUORUM_MEMBERS_MAX][32], key[32];
    uint32_t cnt = 0;
    if (!r->by_founders || dsdn_head(r->s)->quorum_pct)
        return dsdn_fail(error, DSDN_E_USAGE, "only the first quorum set is decided, by the founders; its members choose the next with `agree` and `declare`");
    for (uint32_t i = 0; i < r->word_cnt; i++) {
        int rc = address_parse("a member", r->words[i], key, error);
        if (rc) return rc;
        if (dsdn_sys_validator_find(r->s, key) == DSDN_NO_ROW)
            govern_tell("warning", "%.70s is not a validator; check it, because only the members can change the set again", r->words[i]);
        cnt = client_set_add(members, cnt, key);
    }
    if (cnt < r->word_cnt) return dsdn_fail(error, DSDN_E_USAGE, "a member is named twice");
    if (dsdn_quorum_needed(cnt, QUORUM_PERCENT) == cnt) govern_tell("warning", "every member must sign, so one lost key disables this set for good");
    const struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = dsdn_head(r->s)->quorum_set + 1, .members = {(const uint8_t *)members, cnt, 32 * cnt}, .threshold_pct = QUORUM_PERCENT};
    return encode(r, dsdn_EVENT_quorum_validator_set_declared, &e, error);
}

static int make_founder(const struct request *r, struct dsdn_error *error)
{
    if (!r->by_founders) return dsdn_fail(error, DSDN_E_USAGE, "only the founders change the founders, with `decide`");
    return govern_founder_change(r->g, r->words[0], r->words[1], r->action, error);
}

static int make_decision(const struct request *r, struct dsdn_error *error)
{
    return govern_dispute(r->g, r->words, r->by_founders, r->action, error);
}

static int make_text(const struct request *r, struct dsdn_error *error)
{
    r->action->event = (struct dsdn_proposed){.payload = {r->action->payload, 0}};
    if (r->by_founders) return dsdn_fail(error, DSDN_E_USAGE, "a text can only be proposed");
    return r->o->title ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "a text proposal needs --title");
}

static int read_event(const struct request *r, struct dsdn_error *error)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue};
    uint8_t *text = NULL;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, r->words[0], EVENT_FILE_MAX, &text, &len, error);
    if (!rc) rc = dsdn_draft_read(&draft, dsdn_head(r->s)->version, text, len, error);
    if (!rc && (draft.event_cnt != 1 || draft.events->len > ACTION_MAX))
        rc = dsdn_fail(error, DSDN_E_USAGE, "%.200s must hold one event of at most %d bytes", r->words[0], ACTION_MAX);
    if (!rc) {
        const struct dsdn_draft_event *e = draft.events;
        memcpy(r->action->payload, e->payload, e->len);
        r->action->event = (struct dsdn_proposed){dsdn_event_table.events[e->event].type, e->version, {r->action->payload, e->len}};
    }
    dsdn_draft_free(&draft);
    free(text);
    return rc;
}

enum { WHEN = 1, MIGRATION = 2, VESTING = 4, TARGETS = 8, THRESHOLD = 16 }; /* what only some kinds take */
enum { SEVERAL = 32 /* it makes several events */, OPTIONAL = 64 /* it needs no argument */ };

static const struct kind {
    const char *name, *arguments;
    uint32_t cnt, takes;
    int (*make)(const struct request *r, struct dsdn_error *error);
} kinds[] = {
    {"parameter", " NAME VALUE", 2, WHEN, make_parameter},
    {"upgrade", " VERSION", 1, WHEN | MIGRATION, make_upgrade},
    {"cancel-upgrade", " VERSION", 1, 0, make_cancellation},
    {"treasury", " ADDRESS AMOUNT", 2, VESTING, make_grant},
    {"subsidy", " PERCENT LAST_MONTH", 2, 0, make_subsidy},
    {"mode", " transition|full", 1, 0, make_mode},
    {"pause", " issuance|tariff DURATION", 2, 0, make_pause},
    {"block", " TARGET...", DSDN_BLOCK_ENTRIES_PROPOSED, TARGETS, make_block},
    {"unblock", " TARGET...", DSDN_BLOCK_ENTRIES_PROPOSED, TARGETS, make_unblock},
    {"list-gpu", " DRIVER|PCI[=DURATION]...", GPU_ENTRIES_MAX, TARGETS, make_gpu_listing},
    {"unlist-gpu", " DRIVER|PCI...", GPU_ENTRIES_MAX, TARGETS, make_gpu_removal},
    {"admit", " KEY...", ACTIONS_MAX, WHEN | TARGETS | SEVERAL, make_admission},
    {"remove", " KEY...", ACTIONS_MAX, WHEN | TARGETS | SEVERAL, make_removal},
    {"open", " [operators|market]", 1, WHEN | OPTIONAL | SEVERAL, make_opening},
    {"ban", " NODE...", ACTIONS_MAX, TARGETS | SEVERAL, make_ban},
    {"unban", " NODE...", ACTIONS_MAX / 2, TARGETS | SEVERAL, make_unban},
    {"dispute", " KEY uphold|dismiss", 2, 0, make_decision},
    {"quorum", " KEY...", QUORUM_MEMBERS_MAX, TARGETS, make_quorum},
    {"founder", " OLD|none NEW|none", 2, THRESHOLD, make_founder},
    {"text", "", 0, 0, make_text},
    {"event", " FILE", 1, 0, read_event},
};

static const char *unused_option(const struct govern_options *o, const struct kind *k)
{
    if (!(k->takes & WHEN) && (o->height || o->epoch || o->delay_ms)) return "--height, --epoch or --delay";
    if (!(k->takes & THRESHOLD) && o->threshold) return "--threshold";
    if (!(k->takes & MIGRATION) && o->migration) return "--migration";
    return !(k->takes & VESTING) && (o->vest_ms || o->cliff_ms) ? "--vest or --cliff" : NULL;
}

int govern_action(struct govern *g, const char *const *words, uint32_t cnt, bool by_founders, struct actions *actions,
                  struct dsdn_error *error)
{
    const struct request r = {g, g->options, govern_state(g), words + 1, cnt - 1, by_founders, actions, actions->list};
    const char *title = g->options->title;
    if (title && (strlen(title) > TITLE_MAX || !dsdn_text_valid((const uint8_t *)title, strlen(title))))
        return dsdn_fail(error, DSDN_E_USAGE, "--title must be UTF-8 text of at most %d bytes", TITLE_MAX);
    for (const struct kind *k = kinds; k < kinds + sizeof kinds / sizeof *kinds; k++) {
        if (strcmp(k->name, words[0]) != 0) continue;
        if (k->takes & TARGETS && cnt - 1 > k->cnt) return dsdn_fail(error, DSDN_E_USAGE, "`%s` takes at most %u entries at a time", k->name, k->cnt);
        if (cnt == 1 ? k->cnt && !(k->takes & OPTIONAL) : !(k->takes & TARGETS) && cnt - 1 != k->cnt)
            return dsdn_fail(error, DSDN_E_USAGE, "the form is `%s%s`", k->name, k->arguments);
        const char *unused = unused_option(g->options, k);
        actions->is_list = k->takes & SEVERAL;
        actions->cnt = actions->is_list ? 0 : 1;
        return unused ? dsdn_fail(error, DSDN_E_USAGE, "`%s` does not take %s", k->name, unused) : k->make(&r, error);
    }
    return dsdn_fail(error, DSDN_E_USAGE,
                     "unknown kind \"%.40s\"; choose parameter, upgrade, cancel-upgrade, treasury, subsidy, mode, pause, block, unblock, "
                     "list-gpu, unlist-gpu, admit, remove, open, ban, unban, dispute, quorum, founder, text or event",
                     words[0]);
}

static void warn_of_upgrade(const struct dsdn_state *s, uint64_t version)
{
    if (dsdn_catalogue_version(&dsdn_catalogue, version, NULL))
        govern_tell("warning", "this program does not know that version; like every program that does not, it will stop when it activates");
    if (dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP) return;
    if (!DSDN_SETTING(s, duty_ms)) govern_tell("warning", "validators do not report on this network, so nothing checks that they know that version");
    else if (!dsdn_version_known(s, version)) govern_tell("warning", "it cannot be executed until two thirds of the power run a program that knows that version");
}

void govern_warn(const struct govern *g, struct dsdn_proposed event)
{
    const struct dsdn_state *s = govern_state(g);
    const uint8_t *begin = event.payload.bytes, *end = begin + event.payload.len;
    struct dsdn_ev_upgrade_scheduled upgrade;
    struct dsdn_ev_treasury_spent grant;
    char amount[AMOUNT_TEXT_LEN];
    uint64_t now = agent_now(g->client);
    int index = event.type ? dsdn_event_find(&dsdn_event_table, event.type) : -1;
    if (index == dsdn_EVENT_upgrade_scheduled && dsdn_decode_upgrade_scheduled(begin, end, event.version, &upgrade))
        warn_of_upgrade(s, DSDN_PROTOCOL(upgrade.major, upgrade.minor, upgrade.patch));
    if (index == dsdn_EVENT_treasury_spent && dsdn_decode_treasury_spent(begin, end, event.version, &grant)) {
        if (grant.amount.units > dsdn_grant_limit(s, now))
            govern_tell("warning", "the treasury can pay at most %s now", govern_amount(g, dsdn_grant_limit(s, now), amount));
        if (grant.vest_len_s && dsdn_chain_locked(s, grant.to, now))
            govern_tell("warning", "it cannot be executed while the recipient has other tokens that vest");
    }
    if (index != dsdn_EVENT_governance_mode_changed) return;
    govern_tell("warning", "the mode can never move back, and proposals of the current mode can no longer be executed");
    if (!dsdn_head(s)->quorum_pct)
        govern_tell("warning", "the network has no quorum set; the founders keep the right to declare the first one, which can replace the sequencer");
}
