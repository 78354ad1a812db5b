#include "views/network/abilities.h"

#include "log/json_value.h"

#include <inttypes.h>

const char *const ability_names[DSDN_ABILITIES] = {"answer",     "sign_batches", "post",
                                                   "sign_roots", "certify",      "serve_history"};
const char *const ability_words[DSDN_ABILITIES] = {
    "be reached", "sign batches", "post batches", "sign roots", "certify batches", "serve the whole history"};

struct abilities abilities_unknown(void)
{
    struct abilities a = {.has_account = false};
    a.heights_held = a.heights = a.disk_free_bytes = a.disk_runway_s = ABILITY_UNKNOWN;
    a.balance_utia = a.daily_utia = a.runway_s = ABILITY_UNKNOWN;
    return a;
}

struct abilities abilities_of_roles(bool is_coordinator, bool is_validator)
{
    struct abilities a = abilities_unknown();
    a.can[DSDN_ANSWERS] = DSDN_PRESENT;
    if (is_coordinator) a.can[DSDN_SIGNS_BATCHES] = a.can[DSDN_POSTS] = DSDN_PRESENT;
    if (is_validator) a.can[DSDN_SIGNS_ROOTS] = a.can[DSDN_CERTIFIES] = DSDN_PRESENT;
    return a;
}

/* ---- reason codes ---- */

enum {
    BATCHES = 1 << DSDN_SIGNS_BATCHES,
    POSTS = 1 << DSDN_POSTS,
    VALIDATION = 1 << DSDN_SIGNS_ROOTS | 1 << DSDN_CERTIFIES,
    HISTORY = 1 << DSDN_SERVES_HISTORY,
    WORK = BATCHES | POSTS | VALIDATION
};

/* A code that is not listed prevents all work. */
static unsigned prevented_by(const char *code, bool in_fallback)
{
    const unsigned without_celestia = in_fallback ? POSTS : WORK;
    const struct {
        const char *code;
        unsigned prevents;
    } codes[] = {{"MEMBERS_AWAY", 0}, /* these two are faults of others */
                 {"LOG_STALLED", 0},
                 {"JAILED", 0}, /* the log shows these two */
                 {"NO_MEMBER", 0},
                 {"NOT_REGISTERED", 0}, /* a member keeps its duties until the next committee */
                 {"NO_ADDRESS", 0},     /* it works over the links that it dials */
                 {"NO_SEAT", BATCHES},
                 {"NO_AUTHORITY", BATCHES},
                 {"LOCKED", BATCHES},
                 {"FRESH_LOCK", BATCHES},
                 {"POSTING", POSTS},
                 {"OLD_DATA", VALIDATION},
                 {"LOG_DAMAGED", HISTORY},
                 {"DISK_FULL", WORK | HISTORY},
                 {"NODE_SILENT", without_celestia},
                 {"NO_NEW_BLOCKS", without_celestia},
                 {"READING", without_celestia}};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (strcmp(code, codes[i].code) == 0) return codes[i].prevents;
    return WORK;
}

void abilities_limit(struct abilities *a, const char *code, bool in_fallback)
{
    unsigned prevented = code ? prevented_by(code, in_fallback) : 0;
    for (enum dsdn_ability i = 0; i < DSDN_ABILITIES; i++)
        if (a->can[i] == DSDN_PRESENT && (prevented >> i & 1)) a->can[i] = DSDN_ABSENT;
}

/* ---- JSON ---- */

static void open_object(struct dsdn_text *t, const char *key)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '{');
}

static void put_known(struct dsdn_text *t, const char *key, uint64_t value)
{
    if (value != ABILITY_UNKNOWN) dsdn_text_member_u64(t, key, value);
}

void abilities_write_status(const struct abilities *a, struct dsdn_text *t)
{
    open_object(t, "can");
    for (enum dsdn_ability i = DSDN_SIGNS_BATCHES; i < DSDN_ABILITIES; i++) {
        if (a->can[i] == DSDN_UNCHECKED) continue;
        dsdn_text_key(t, ability_names[i]);
        dsdn_text_bool(t, a->can[i] == DSDN_PRESENT);
    }
    dsdn_text_close(t, '}');
    open_object(t, "history");
    put_known(t, "held", a->heights_held);
    put_known(t, "total", a->heights);
    dsdn_text_close(t, '}');
    open_object(t, "disk");
    put_known(t, "free_bytes", a->disk_free_bytes);
    put_known(t, "runway_s", a->disk_runway_s);
    dsdn_text_close(t, '}');
}

void abilities_write(const struct abilities *a, struct dsdn_text *t)
{
    abilities_write_status(a, t);
    if (!a->has_account) return;
    open_object(t, "account");
    put_known(t, "balance_utia", a->balance_utia);
    put_known(t, "daily_utia", a->daily_utia);
    put_known(t, "runway_s", a->runway_s);
    dsdn_text_close(t, '}');
}

uint64_t abilities_figure(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return json_is_integer(value) && json_integer_value(value) >= 0 ? (uint64_t)json_integer_value(value)
                                                                    : ABILITY_UNKNOWN;
}

void abilities_read(struct abilities *a, const json_t *object)
{
    const json_t *history = json_object_get(object, "history"), *disk = json_object_get(object, "disk"),
                 *account = json_object_get(object, "account");
    for (enum dsdn_ability i = DSDN_SIGNS_BATCHES; i < DSDN_ABILITIES; i++) {
        const json_t *can = json_object_get(json_object_get(object, "can"), ability_names[i]);
        if (can) a->can[i] = json_is_true(can) ? DSDN_PRESENT : DSDN_ABSENT;
    }
    a->heights_held = abilities_figure(history, "held");
    a->heights = abilities_figure(history, "total");
    a->disk_free_bytes = abilities_figure(disk, "free_bytes");
    a->disk_runway_s = abilities_figure(disk, "runway_s");
    a->has_account = account != NULL;
    a->balance_utia = abilities_figure(account, "balance_utia");
    a->daily_utia = abilities_figure(account, "daily_utia");
    a->runway_s = abilities_figure(account, "runway_s");
}

/* ---- metrics ---- */

static void put_gauge(struct dsdn_text *t, const char *name, const char *help, uint64_t value)
{
    if (value == ABILITY_UNKNOWN) return;
    dsdn_text_format(t, "# TYPE dsdn_%s gauge\n# HELP dsdn_%s %s\ndsdn_%s %" PRIu64 "\n", name, name, help,
                     name, value);
}

void abilities_metrics(const struct abilities *a, struct dsdn_text *t)
{
    dsdn_text_format(
        t, "# TYPE dsdn_host_can gauge\n# HELP dsdn_host_can 1 if this host has the ability at present\n");
    for (enum dsdn_ability i = DSDN_SIGNS_BATCHES; i < DSDN_ABILITIES; i++)
        if (a->can[i] != DSDN_UNCHECKED)
            dsdn_text_format(t, "dsdn_host_can{ability=\"%s\"} %d\n", ability_names[i],
                             a->can[i] == DSDN_PRESENT);
    put_gauge(t, "history_heights", "heights since the genesis", a->heights);
    put_gauge(t, "history_heights_held", "heights that this host can serve", a->heights_held);
    put_gauge(t, "disk_free_bytes", "free bytes on the file system", a->disk_free_bytes);
    put_gauge(t, "disk_runway_seconds", "time for which that space lasts at the recent rate of growth",
              a->disk_runway_s);
    put_gauge(t, "celestia_balance_utia", "balance of the Celestia node's account", a->balance_utia);
    put_gauge(t, "celestia_runway_seconds",
              "time for which that balance lasts at the recent rate of spending", a->runway_s);
}
