/* backup.c: the command `backup` (docs/how-to/manage-backups.md). */
#include "apps/dsdn/bucket_settings.h"

#include "apps/dsdn/lock.h"
#include "apps/dsdn/places.h"
#include "client/backup/costs.h"
#include "client/backup/schedule.h"
#include "client/backup/snapshots.h"
#include "client/bucket_lock.h"
#include "client/folders/backup.h"
#include "client/funds.h"
#include "client/lock.h"
#include "client/tier.h"
#include "roles/amount.h"
#include "sinks/buckets/lock.h"
#include "sinks/buckets/seal.h"
#include "views/tokens.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEEP_DEFAULT_MS (30 * LOCK_DAY_MS)
#define OVERDUE_MS      (3 * LOCK_DAY_MS / 2)

enum { NIGHTS_WARNED = 30 /* a balance that pays for fewer draws a warning */ };

/* Options that only this file reads. */
static struct {
    bool nightly, check, stop;
} own;

struct backup {
    struct visit visit;
    const struct cli_arguments *arguments;
    struct folder_bucket bucket;
    char address[BUCKET_ADDRESS_CAP];
    const char *paths[CLI_ARGUMENTS_MAX + 1]; /* absolute, for free(); NULL ends them */
    uint32_t path_cnt;
    uint64_t lock_s, keep_ms;
    struct schedule schedule;
};

/* ---- the command line ---- */

static int name_bucket(struct backup *b, const struct options *o, const char *address,
                       struct dsdn_error *error)
{
    char host[HOST_NAME_MAX + 1] = "", wanted[2 * HOST_NAME_MAX], name[BUCKET_NAME_MAX + 1];
    (void)gethostname(host, HOST_NAME_MAX);
    (void)snprintf(wanted, sizeof wanted, "backup-%s", host);
    int rc = address ? DSDN_OK : folder_bucket_name(wanted, name, error);
    if (!rc) rc = options_for_bucket(o, address ? address : name, &b->bucket.settings, error);
    b->bucket.which = options_bucket_changes(o);
    (void)snprintf(b->address, sizeof b->address, FOLDER_SCHEME "%s", b->bucket.settings.name);
    return rc;
}

/* A link such as `current` may lead elsewhere tomorrow. */
static void warn_of_link(const char *typed, const char *target)
{
    char path[PATH_MAX];
    struct stat st;
    size_t len = strlen(typed);
    while (len > 1 && typed[len - 1] == '/') len--;
    (void)snprintf(path, sizeof path, "%.*s", (int)len, typed);
    if (lstat(path, &st) == 0 && S_ISLNK(st.st_mode))
        answer_warn(spoken("warning: %s is a link; the nightly backup takes %s, even if the link changes"),
                    path, target);
}

/* One missing path must not stop the nightly backup of the others. */
static int add_path(struct backup *b, const char *typed, struct dsdn_error *error)
{
    char *path = realpath(typed, NULL);
    if (!path && *typed == '/' && !own.nightly) path = strdup(typed);
    if (!path) return dsdn_fail_errno(error, errno, "opening %s", typed);
    b->paths[b->path_cnt++] = path;
    if (own.nightly) warn_of_link(typed, path);
    for (uint32_t i = 0; i + 1 < b->path_cnt; i++)
        if (schedule_path_within(path, b->paths[i]) || schedule_path_within(b->paths[i], path))
            return dsdn_fail(error, DSDN_E_USAGE, "%.100s and %.100s overlap; name only the outer one",
                             b->paths[i], path);
    return DSDN_OK;
}

static int read_times(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    int rc = o->lock ? client_lock_parse(o->lock, &b->lock_s, error) : DSDN_OK;
    if (rc) return rc;
    b->keep_ms = b->lock_s * 1000 > KEEP_DEFAULT_MS ? b->lock_s * 1000 : KEEP_DEFAULT_MS;
    if (o->keep) b->keep_ms = b->bucket.settings.keep_ms;
    if (b->keep_ms < b->lock_s * 1000) return dsdn_fail(error, DSDN_E_USAGE, "--keep is shorter than --lock");
    if (own.nightly && b->lock_s && b->lock_s * 1000 < LOCK_DAY_MS)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a lock of %s would end before the next night; m means minutes, and d days",
                         o->lock);
    if (own.nightly && b->keep_ms && b->keep_ms < LOCK_DAY_MS)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "with --keep %s, each night would delete the backup before it; m means minutes, and "
                         "d days.  --keep 0 keeps only the newest",
                         o->keep);
    warn_of_minutes("--lock", o->lock);
    warn_of_minutes("--keep", o->keep);
    return DSDN_OK;
}

static int read_arguments(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    const char *address = NULL;
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < b->arguments->cnt && !rc; i++) {
        const char *argument = b->arguments->items[i];
        bool is_bare_name = (own.check || own.stop) && b->arguments->cnt == 1 && !strchr(argument, '/');
        if (!folder_is_address(argument) && !is_bare_name)
            rc = add_path(b, argument, error);
        else if (address)
            rc = dsdn_fail(error, DSDN_E_USAGE, "a backup goes into one bucket");
        else
            address = argument;
    }
    if (rc) return rc;
    if ((b->path_cnt > 0) + own.check + own.stop != 1)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give either the paths to back up, --check or --stop; see `dsdn help backup`");
    rc = name_bucket(b, o, address, error);
    return rc ? rc : read_times(b, o, error);
}

/* ---- the schedule ---- */

static bool is_repeated(const struct backup *b, const char *word)
{
    for (uint32_t i = 0; i < b->arguments->cnt; i++)
        if (b->arguments->items[i] == word) return false;
    return strcmp(word, "--nightly") != 0 && strcmp(word, "--force") != 0 && strcmp(word, "--json") != 0 &&
           strcmp(word, "--") != 0;
}

/* The bucket is named, because the host's name may change. */
static int repeat_nightly(struct backup *b, struct dsdn_error *error)
{
    const struct options *o = b->visit.session.options;
    const char *const added[] = {"--quiet", b->address, NULL};
    const char **words = (const char **)malloc((size_t)o->argc * sizeof *words + sizeof added);
    size_t cnt = 0;
    if (!words) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a command line");
    for (int i = 1; i < o->argc; i++)
        if (is_repeated(b, o->argv[i])) words[cnt++] = o->argv[i];
    memcpy((void *)(words + cnt), (const void *)added, sizeof added);
    int rc = schedule_add(&b->schedule, words, b->paths, error);
    free((void *)words);
    if (rc) return rc;
    say_line(spoken("%s repeats this every night at %02u:%02u, as %s"), b->schedule.scheduler,
             b->schedule.hour, b->schedule.minute, b->schedule.name);
    dsdn_text_member_string(answer_details(), "scheduler", b->schedule.scheduler);
    client_describe_name(answer_details(), "script", b->schedule.script);
    return DSDN_OK;
}

static int stop(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    int rc = session_open(&b->visit.session, o, error);
    if (!rc) rc = schedule_open(b->visit.session.client, b->bucket.settings.name, &b->schedule, error);
    if (!rc && o->dry_run) rc = dsdn_fail(error, DSDN_E_USAGE, "--stop has no dry run");
    if (!rc) rc = schedule_remove(&b->schedule, error);
    if (!rc)
        say_line(spoken("stopped; the backups in %s stay, and cost rent until you delete the bucket"),
                 b->address);
    return session_close(&b->visit.session, rc);
}

/* ---- money ---- */

/* The first upload can take days, so the price of its lock is checked and agreed before it. */
static int agree_to_first(struct backup *b, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    const struct dsdn *a = v->session.client;
    char cost[CLI_TOKENS_LEN], tokens[CLI_TOKENS_LEN], term[REPORT_DURATION_LEN];
    struct dsdn_price price = {.balance = backup_balance(v->space),
                               .lock_ms = agent_now(a) + b->lock_s * 1000};
    int rc = backup_quote_first(v->space, &v->folders, b->paths, &b->bucket.settings, b->lock_s,
                                &price.amount, error);
    if (rc) return rc;
    /* The upload and the lock each set aside more fees than they use. */
    uint64_t most = dsdn_capped_add(price.amount, dsdn_capped_mul(backup_lock_fees(v->space), 2));
    if (most > price.balance)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "nothing was uploaded: the first backup and its lock need up to %s tokens, and the "
                         "balance is %s; add tokens, or choose a shorter lock",
                         cli_tokens_text(most, cost), cli_tokens_text(price.balance, tokens));
    agent_info(a,
               spoken("the first backup and its lock of %s cost about %s tokens; the lock cannot be undone"),
               report_duration(spoken, b->lock_s * 1000, term), cli_tokens_text(price.amount, cost));
    rc = v->session.options->dry_run ? DSDN_OK : agent_confirm(a, &price, error);
    if (!rc) lock_agreed(most);
    return rc;
}

/* The fees of a schedule can be far higher than the rent. */
static void tell_night_cost(const struct backup *b)
{
    const struct visit *v = &b->visit;
    char tokens[CLI_TOKENS_LEN];
    uint64_t cost = backup_night_cost(v->space, v->place.bucket, b->lock_s != 0);
    client_fees_note_backup(v->session.client, b->bucket.settings.name,
                            backup_night_fees(v->space, b->lock_s != 0));
    if (!cost) return;
    uint64_t nights = backup_balance(v->space) / cost;
    cli_tokens_text(cost, tokens);
    if (nights < NIGHTS_WARNED)
        agent_warn(
            v->session.client,
            spoken(
                "warning: your tokens pay for only about %s of backups, at %s each; send more to the account that `dsdn address` shows"),
            SPOKEN_COUNTED(nights, "day", "days"), tokens);
    else if (own.nightly)
        agent_info(v->session.client, spoken("each night costs about %s tokens, and more for new data"),
                   tokens);
}

/* ---- snapshots ---- */

static void tell_snapshot(const struct backup *b, const char *name, uint64_t locked_ms)
{
    char date[REPORT_DATE_LEN];
    dsdn_text_member_string(answer_details(), "snapshot", name);
    if (locked_ms) client_describe_time(answer_details(), "locked_ms", locked_ms);
    if (b->visit.session.options->quiet) return; /* cron mails any output */
    if (locked_ms)
        say_line(spoken("%s has the snapshot %s, locked in the log until %s"), b->address, name,
                 report_date(spoken, locked_ms, date));
    else
        say_line(spoken("%s has the snapshot %s, which is not locked"), b->address, name);
}

/* Two backups in one second get different names. */
static int name_snapshot(const struct backup *b, char name[BUCKET_SNAPSHOT_NAME_MAX + 1],
                         struct dsdn_error *error)
{
    const struct backup_label label = {b->keep_ms, !folder_check_complete(&b->visit.folders, NULL)};
    const struct bucket_past *same;
    struct bucket_history h = {0};
    uint64_t time_ms = agent_now(b->visit.session.client);
    int rc = client_bucket_history(b->visit.space, b->visit.place.bucket, &h, error);
    do {
        backup_name_write(time_ms, label, name);
        time_ms += 1000;
    } while (!rc && !bucket_history_named(&h, name, &same, NULL));
    bucket_history_free(&h);
    return rc;
}

static int fail_snapshot(const struct backup *b, int rc, struct dsdn_error *error)
{
    const struct dsdn_error why = *error;
    return dsdn_fail(error, rc, "the files are stored, but %s%s: %s",
                     b->lock_s ? "not locked" : "have no snapshot",
                     own.nightly ? ", and the schedule was not set" : "", why.message);
}

static int take_snapshot(struct backup *b, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    struct locked_snapshot locked = {0};
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    uint64_t expired;
    int rc = name_snapshot(b, name, error);
    if (!rc && b->lock_s) {
        rc = client_snapshot_lock(v->space, v->place.bucket, name, b->lock_s, getenv, &locked, error);
    } else if (!rc) {
        CLIENT_SPACE_AWAIT(rc, v->space, error, bucket_snapshot_create(v->place.bucket, name, NULL, error));
        if (!rc) rc = client_space_flush(v->space, error);
    }
    if (rc) return fail_snapshot(b, rc, error);
    session_clear_line(&v->session);
    tell_snapshot(b, name, locked.until_ms);
    rc = backup_delete_expired(v->space, v->place.bucket, &expired, error);
    dsdn_text_member_u64(answer_details(), "expired_snapshots", expired);
    return rc;
}

/* ---- backing up ---- */

/* Nothing is uploaded to a bucket that could not take the snapshot. */
static int check_bucket(struct backup *b, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    struct bucket_settings wanted = b->bucket.settings;
    wanted.features.lock.enabled = b->lock_s != 0;
    int rc = folder_resolve(&v->folders, b->address, FOLDER_NEW, &v->place, error);
    if (!rc) rc = client_tier_offer_bucket(v->space, v->place.bucket, b->bucket.which, &wanted, error);
    if (rc || !v->place.bucket) return rc ? rc : space_check_features(v->space->space, &wanted, error);
    if (folder_is_public(&v->place))
        return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is public; a backup needs a private one",
                         v->place.name);
    unsigned which = b->bucket.which & ~(unsigned)BUCKET_SET_TIER; /* an outage must not stop a backup that has its tier */
    return bucket_check_features(v->place.bucket, which | (b->lock_s ? BUCKET_SET_LOCK : 0),
                                 &wanted.features, error);
}

static int back_up(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    int rc = visit_open(v, o, true, error);
    if (!rc && own.nightly)
        rc = schedule_open(v->session.client, b->bucket.settings.name, &b->schedule, error);
    if (!rc && own.nightly) rc = schedule_check_paths(&b->schedule, b->paths, error);
    if (!rc) rc = check_bucket(b, error);
    if (!rc) lock_asks(&v->session);
    if (!rc && b->lock_s && !v->place.bucket) rc = agree_to_first(b, error);
    for (uint32_t i = 0; i < b->path_cnt && !rc; i++)
        rc = folder_back_up(&v->folders, b->paths[i], &b->bucket, error);
    if (!rc && !v->place.bucket) rc = folder_resolve(&v->folders, b->address, FOLDER_NEW, &v->place, error);
    bool is_stored = v->place.bucket && !o->dry_run;
    if (!rc && is_stored) rc = take_snapshot(b, error);
    if (rc) return visit_close(v, rc);
    rc = visit_finish(v, false, error);
    int scheduled = is_stored && own.nightly && rc != DSDN_E_INTERRUPTED ? repeat_nightly(b, error) : DSDN_OK;
    if (is_stored) tell_night_cost(b);
    return visit_close(v, scheduled ? scheduled : rc);
}

/* ---- checking ---- */

static int check_snapshot(struct backup *b, const struct bucket_snapshot *newest, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    char date[REPORT_DATE_LEN];
    uint64_t now_ms = agent_now(v->session.client), locked_ms = 0;
    if (!newest) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s has no complete backup", b->address);
    if (seal_holds_snapshot(v->place.bucket, newest)) locked_ms = newest->locked_ms;
    tell_snapshot(b, newest->name, locked_ms);
    if (newest->commit.time_ms + OVERDUE_MS < now_ms)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup in %s is from %s", b->address,
                         report_date(NULL, newest->commit.time_ms, date));
    if (newest->locked_ms && !locked_ms)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log holds no lock for the newest complete backup");
    return client_bucket_check_copies(v->space, v->place.bucket, error);
}

static int check(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    struct bucket_history h = {0};
    int rc = visit_open_as(v, o, (struct client_space_options){.nodes_only = true}, error);
    if (!rc && (rc = folder_resolve(&v->folders, b->address, 0, &v->place, error)) == DSDN_E_NOT_FOUND) {
        const struct dsdn_error why = *error;
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", why.message);
    }
    if (!rc) rc = client_bucket_history(v->space, v->place.bucket, &h, error);
    if (!rc) rc = check_snapshot(b, backup_newest_complete(&h), error);
    bucket_history_free(&h);
    return visit_close(v, rc);
}

static int command_backup(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct backup b = {.arguments = arguments};
    int rc = read_arguments(&b, options, error);
    if (!rc) rc = (own.check ? check : own.stop ? stop : back_up)(&b, options, error);
    for (uint32_t i = 0; i < b.path_cnt; i++) free((void *)b.paths[i]);
    return rc;
}

static const struct cli_option backup_options[] = {
    {"lock", 0, CLI_TEXT, "DURATION", AT(lock),
     .doc = "nobody can delete the snapshot for this long, even with your key; such as 30d"},
    {"keep", 0, CLI_TEXT, "TIME", AT(keep),
     .doc = "a later backup deletes the snapshot after this time (30d, or the lock's)"},
    {"nightly", 0, CLI_FLAG, NULL, CLI_OWN(own, nightly),
     .doc = "repeat this command every night, through systemd or cron"},
    {"check", 0, CLI_FLAG, NULL, CLI_OWN(own, check),
     .doc = "exit with status 6 unless there is a complete backup from the last 36 hours"},
    {"stop", 0, CLI_FLAG, NULL, CLI_OWN(own, stop), .doc = "end the nightly backup"},
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "accept, this once, a folder that has become empty or is no longer mounted"},
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650,
     .doc = "keep the rent of the space paid for this long (30)"},
    {.name = NULL}};

static const struct cli_scope backup_scopes[] = {
    {.options =
         "--lock --keep --nightly --force --days --copies --erasure --tier --exclude --exclude-from --yes --gas-price",
     .not_with = "--check --stop"},
    {.options = "--dry-run", .not_with = "--check"},
    {.options = NULL}};

const struct cli_command backup_command = {
    .name = "backup",
    .most = CLI_ARGUMENTS_MAX,
    .usage = "backup PATH... [dsdn://BUCKET] [--lock DURATION] [--nightly]\n"
             "backup --check|--stop [dsdn://BUCKET]",
    .doc = "Copies what has changed in these folders and files to a private bucket, by default\n"
           "backup-HOSTNAME, and takes a snapshot.  It keeps their full paths, owners and extended\n"
           "attributes.  `dsdn sync dsdn://BUCKET FOLDER [--at SNAPSHOT]` restores them, and\n"
           "`dsdn bucket recover` does so after your key was stolen.",
    .options = {backup_options, exclude_options, copies_option, erasure_option, tier_option, yes_option, dry_run_option,
                space_option, gas_price_option, NETWORK_OPTIONS},
    .scopes = backup_scopes,
    .own = &own,
    .run = command_backup,
};
