/* backup.c: the command `backup` (docs/reference/backups.md). */
#include "apps/dsdn/bucket_settings.h"

#include "apps/dsdn/backup_check.h"
#include "apps/dsdn/backup_keys.h"
#include "apps/dsdn/backup_server.h"
#include "apps/dsdn/excludes.h"
#include "apps/dsdn/lock.h"
#include "products/storage/client/backup/costs.h"
#include "products/storage/client/backup/run.h"
#include "products/storage/client/backup/schedule.h"
#include "products/storage/client/backup/spares.h"
#include "products/storage/client/buckets/bucket_health.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/files/tier.h"
#include "products/storage/client/folders/backup.h"
#include "client/money/funds.h"
#include "client/servers.h"
#include "roles/amount.h"
#include "views/tokens.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    bool nightly, daily, plan, check, accept, stop, no_lock, no_exclude;
    const char *with;
    struct cli_list drops;
    struct backup_key_flags keys;
} own;

struct backup {
    struct visit visit;
    const struct cli_arguments *arguments;
    struct folder_bucket bucket;
    char address[BUCKET_ADDRESS_CAP];
    char home_dir[AGENT_PATH_LEN];
    struct backup_home home;
    struct backup_request request;
    struct backup_job job;
    struct backup_server server;
    uint64_t locked_ms;
    struct schedule schedule;
};

/* ---- the command line ---- */

static int name_bucket(struct backup *b, const struct options *o, const char *address,
                       struct dsdn_error *error)
{
    char host[HOST_NAME_MAX + 1] = "", wanted[2 * HOST_NAME_MAX], name[BUCKET_NAME_MAX + 1];
    (void)gethostname(host, HOST_NAME_MAX);
    (void)snprintf(wanted, sizeof wanted, "backup-%s", host);
    char server[SERVER_NAME_MAX + 1];
    bool is_server = !o->key && client_server_of_home(b->home_dir, NULL, server);
    if (is_server && !address) address = server;
    int rc = address ? DSDN_OK : folder_bucket_name(wanted, name, error);
    if (!rc) rc = options_for_bucket(o, address ? address : name, &b->bucket.settings, error);
    if (!rc && is_server && strcmp(server, b->bucket.settings.name) != 0)
        rc = dsdn_fail(error, DSDN_E_USAGE, "this home has the limited key of " FOLDER_SCHEME "%s, and of no other backup", server);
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

/* One missing path must not stop the backup of the others. */
static int add_path(struct word_list *paths, const char *typed, struct dsdn_error *error)
{
    char *path = realpath(typed, NULL);
    if (!path && *typed == '/' && !own.nightly) path = backup_path_as_typed(typed);
    if (!path) return dsdn_fail_errno(error, errno, "opening %s", typed);
    int rc = DSDN_OK;
    if (own.nightly) warn_of_link(typed, path);
    for (size_t i = 0; i < paths->cnt && !rc; i++)
        if (folder_path_within(path, paths->items[i]) || folder_path_within(paths->items[i], path))
            rc = dsdn_fail(error, DSDN_E_USAGE, "%.100s and %.100s overlap; name only the outer one", paths->items[i], path);
    word_list_add(paths, "%s", path);
    free(path);
    return rc;
}

static int check_options(const struct options *o, struct dsdn_error *error)
{
    bool changes = o->lock || o->keep || excludes_given(o) || own.with || own.no_lock || own.nightly;
    if (own.with && strcmp(own.with, "restic") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--with takes only restic");
    if (o->lock && own.no_lock) return dsdn_fail(error, DSDN_E_USAGE, "--lock and --no-lock contradict each other; give only one");
    if (own.plan && changes) return dsdn_fail(error, DSDN_E_USAGE, "--plan runs the plan as it is; to change it, use --nightly instead");
    if ((own.drops.cnt || own.no_exclude) && !own.nightly)
        return dsdn_fail(error, DSDN_E_USAGE, "--drop and --no-exclude change the plan, so they need --nightly");
    return DSDN_OK;
}

static int read_lists(struct backup_request *r, const struct options *o, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < o->excludes.cnt; i++) word_list_add(&r->named.excludes, "%s", o->excludes.items[i]);
    for (uint32_t i = 0; i < own.drops.cnt; i++) {
        char *path = backup_path_as_typed(own.drops.items[i]);
        if (!path) return dsdn_fail_errno(error, errno, "finding %s", own.drops.items[i]);
        word_list_add(&r->drops, "%s", path);
        free(path);
    }
    if (r->named.paths.failed || r->named.excludes.failed || r->drops.failed) return backup_no_memory(error);
    int rc = o->exclude_from ? backup_plan_name_list(&r->named, o->exclude_from, error) : DSDN_OK;
    bool fails_again = r->named.list_file && !dsdn_io_special(o->exclude_from); /* each path then reports it */
    return fails_again && !own.nightly ? DSDN_OK : rc;
}

static int read_request(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    struct backup_request *r = &b->request;
    r->has_keep = o->keep != NULL;
    r->no_lock = own.no_lock;
    r->no_exclude = own.no_exclude;
    r->named.keep_ms = o->keep ? b->bucket.settings.keep_ms : 0;
    r->named.days = o->days;
    r->named.space = o->space;
    r->named.restic = own.with != NULL;
    int rc = check_options(o, error);
    if (!rc && o->lock) rc = client_lock_parse(o->lock, &r->named.lock_s, error);
    if (!rc && own.nightly) rc = backup_plan_check_nightly(&r->named, error);
    if (rc) return rc;
    warn_of_minutes("--lock", o->lock);
    warn_of_minutes("--keep", o->keep);
    return own.check || own.stop ? DSDN_OK : read_lists(r, o, error);
}

static int read_arguments(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    const char *address = NULL;
    if (b->arguments->cnt && strcmp(b->arguments->items[0], "enrol") == 0 && access("enrol", F_OK) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn backup enrol NAME --limit TOKENS");
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < b->arguments->cnt && !rc; i++) {
        const char *argument = b->arguments->items[i];
        bool is_bare_name = (own.check || own.stop || own.plan) && b->arguments->cnt == 1 && !strchr(argument, '/');
        if (!folder_is_address(argument) && !is_bare_name)
            rc = add_path(&b->request.named.paths, argument, error);
        else if (address)
            rc = dsdn_fail(error, DSDN_E_USAGE, "a backup goes into one bucket");
        else
            address = argument;
    }
    if (rc) return rc;
    int forms = (b->request.named.paths.cnt > 0) + own.plan + (own.check || own.stop);
    if (forms > 1 || (!forms && !own.nightly))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give either the paths to back up, --plan, --check or --stop; see `dsdn help backup`");
    if (!options_home(o, "", b->home_dir, sizeof b->home_dir)) return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    rc = name_bucket(b, o, address, error);
    return rc ? rc : read_request(b, o, error);
}

/* ---- the schedule ---- */

/* How many words of the command line the timer omits from here on.  It keeps only how to reach the network: the
 * plan and the bucket have the rest. */
static int count_omitted(const struct backup *b, const char *word)
{
    static const char *const flags[] = {"--nightly", "--force", "--json", "--no-lock", "--no-exclude", "--check", "--daily", "--accept", "--yes", "-y", "--"};
    static const char *const valued[] = {"--lock", "--keep", "--exclude", "--exclude-from", "--days", "--drop", "--with",
                                         "--copies", "--erasure", "--tier", "--home"}; /* the script names that in full */
    size_t len = strcspn(word, "=");
    if (own.check && len == strlen("--lock") && strncmp(word, "--lock", len) == 0) return 0; /* a demand, which no plan has */
    for (uint32_t i = 0; i < b->arguments->cnt; i++)
        if (b->arguments->items[i] == word) return 1;
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (strcmp(word, flags[i]) == 0) return 1;
    for (size_t i = 0; i < sizeof valued / sizeof *valued; i++)
        if (strlen(valued[i]) == len && strncmp(word, valued[i], len) == 0) return word[len] ? 1 : 2;
    return 0;
}

/* The bucket is named, because the host's name may change. */
static int repeat(struct backup *b, struct dsdn_error *error)
{
    const struct options *o = b->visit.session.options;
    struct word_list words = {0};
    for (int i = 1; i < o->argc;) {
        int omitted = count_omitted(b, o->argv[i]);
        if (!omitted) word_list_add(&words, "%s", o->argv[i++]);
        i += omitted;
    }
    word_list_extend(&words, (const char *[]){"--quiet", own.check ? "--check" : "--plan", b->address, NULL});
    int rc = words.failed ? backup_no_memory(error) : schedule_add(&b->schedule, (const char *const *)words.items, error);
    word_list_free(&words);
    if (rc) return rc;
    say_line(own.check ? spoken("%s repeats this check every day at %02u:%02u, as %s") : spoken("%s repeats this every night at %02u:%02u, as %s"),
             b->schedule.scheduler, b->schedule.hour, b->schedule.minute, b->schedule.name);
    dsdn_text_member_string(answer_details(), "scheduler", b->schedule.scheduler);
    client_describe_name(answer_details(), "script", b->schedule.script);
    return DSDN_OK;
}

static int stop(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    int rc = session_open(&b->visit.session, o, error);
    if (!rc) rc = schedule_open(b->visit.session.client, b->bucket.settings.name, &b->schedule, error);
    if (!rc && o->dry_run) rc = dsdn_fail(error, DSDN_E_USAGE, "--stop has no dry run");
    if (!rc) rc = backup_home_stop(&b->home, error);
    if (!rc) rc = schedule_remove(&b->schedule, error);
    if (!rc)
        say_line(spoken("stopped; the backups in %s stay, and cost rent until you delete the bucket"),
                 b->address);
    return session_close(&b->visit.session, rc);
}

/* A check that has failed is the one that most needs repeating.  `rc` is its result, which counts first. */
static int repeat_check(struct backup *b, int rc, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (rc == DSDN_E_INTERRUPTED) return rc;
    int failed = schedule_open_check(b->visit.session.client, b->bucket.settings.name, &b->schedule, &why);
    if (!failed) failed = repeat(b, &why);
    if (failed && rc) agent_warn(b->visit.session.client, "warning: %s", why.message);
    return rc || !failed ? rc : client_fail(error, &why);
}

static int stop_check(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    int rc = session_open(&b->visit.session, o, error);
    if (!rc) rc = schedule_open_check(b->visit.session.client, b->bucket.settings.name, &b->schedule, error);
    if (!rc) rc = schedule_remove(&b->schedule, error);
    if (!rc) say_line(spoken("%s is no longer checked every day"), b->address);
    return session_close(&b->visit.session, rc);
}

/* ---- money ---- */

static int refuse_first(const struct backup *b, uint64_t least, uint64_t most, struct dsdn_error *error)
{
    const struct client_space *s = b->visit.space;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char cost[CLI_TOKENS_LEN], low[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    if (client_space_is_server(s) && client_server_afford(s, most, &why))
        return dsdn_fail(error, why.code, "nothing was uploaded: %s", why.message);
    if (least < most)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "nothing was uploaded: the first backup and its lock need %s tokens if restic shrinks the data to a quarter, "
                         "or %s if not at all, and the balance is %s; add tokens, or choose a shorter lock",
                         cli_tokens_text(least, low), cli_tokens_text(most, cost), cli_tokens_text(client_space_spendable(s), balance));
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "nothing was uploaded: the first backup and its lock need up to %s tokens, and the "
                     "balance is %s; add tokens, or choose a shorter lock",
                     cli_tokens_text(most, cost), cli_tokens_text(client_space_spendable(s), balance));
}

/* The first upload can take days, so the price of its lock is checked and agreed before it. */
static int agree_to_first(struct backup *b, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    const struct dsdn *a = v->session.client;
    char cost[CLI_TOKENS_LEN], tokens[CLI_TOKENS_LEN], term[REPORT_DURATION_LEN];
    struct backup_quote quote;
    struct dsdn_price price = {.balance = client_space_spendable(v->space),
                               .lock_ms = agent_now(a) + b->job.run.lock_s * 1000};
    int rc = backup_quote_first(v->space, &v->folders, (const char *const *)b->job.run.paths.items, &b->bucket.settings, b->job.run.lock_s,
                                &quote, error);
    if (rc) return rc;
    /* The upload and the lock each set aside more fees than they use. */
    uint64_t margin = dsdn_capped_mul(backup_lock_fees(v->space, bucket_copies(&b->bucket.settings)), 2), most = dsdn_capped_add(quote.cost, margin);
    uint64_t least = b->job.run.restic ? dsdn_capped_add(quote.compressed, margin) : most;
    price.amount = quote.cost;
    if (least > price.balance) return refuse_first(b, least, most, error);
    if (most > price.balance)
        agent_warn(a, spoken("warning: the %s tokens at hand suffice only if restic compresses the data; otherwise the backup stops before its lock"),
                   cli_tokens_text(price.balance, tokens));
    agent_info(a,
               spoken("the first backup and its lock of %s cost about %s tokens; the lock cannot be undone"),
               report_duration(spoken, b->job.run.lock_s * 1000, term), cli_tokens_text(price.amount, cost));
    rc = v->session.options->dry_run ? DSDN_OK : agent_confirm(a, &price, error);
    if (!rc) lock_agreed(most);
    return rc;
}

/* A bucket that has lost data has no price until a real run repairs it, which is no reason to fail. */
static int tell_next_price(struct backup *b, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    const struct dsdn *a = v->session.client;
    char tokens[CLI_TOKENS_LEN], term[REPORT_DURATION_LEN];
    uint64_t cost;
    int rc = backup_quote_next(v->space, v->place.bucket, &v->folders.totals, b->job.run.lock_s, &cost, error);
    if (rc == DSDN_E_INTERRUPTED) return rc;
    if (rc)
        agent_warn(a, spoken("warning: the price of the lock is unknown: %s"), error->message);
    else
        agent_info(a, spoken("this backup and its lock of %s cost about %s tokens; the lock cannot be undone"),
                   report_duration(spoken, b->job.run.lock_s * 1000, term), cli_tokens_text(cost, tokens));
    return DSDN_OK;
}

/* ---- snapshots ---- */

static void tell_snapshot(const struct backup *b, const char *name, uint64_t locked_ms)
{
    char date[REPORT_DATE_LEN], address[BUCKET_ADDRESS_CAP];
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s", b->visit.place.name);
    dsdn_text_member_string(answer_details(), "snapshot", name);
    if (locked_ms) client_describe_time(answer_details(), "locked_ms", locked_ms);
    if (b->visit.session.options->quiet) return; /* cron mails any output */
    if (locked_ms)
        say_line(spoken("%s has the snapshot %s, locked in the log until %s"), address, name,
                 report_date(spoken, locked_ms, date));
    else
        say_line(spoken("%s has the snapshot %s, which is not locked"), address, name);
}

static void tell_plan(const struct backup *b, const struct backup_plan *plan)
{
    const struct dsdn *a = b->visit.session.client;
    char lock[REPORT_DURATION_LEN], keep[REPORT_DURATION_LEN];
    if (!plan->paths.cnt) return;
    for (size_t i = 0; i < plan->paths.cnt; i++) {
        agent_info(a, spoken("plan: back up %s"), plan->paths.items[i]);
        client_describe_name(answer_item("planned"), "path", plan->paths.items[i]);
    }
    for (size_t i = 0; i < plan->excludes.cnt; i++) agent_info(a, spoken("plan: leave out %s"), plan->excludes.items[i]);
    if (plan->list_file || plan->list_text)
        agent_info(a, spoken("plan: leave out the patterns of %s"), plan->list_file ? plan->list_file : "--exclude-from");
    report_duration(spoken, plan->keep_ms, keep);
    if (plan->lock_s)
        agent_info(a, spoken("plan: keep each snapshot for %s, and lock it for %s"), keep, report_duration(spoken, plan->lock_s * 1000, lock));
    else
        agent_info(a, spoken("plan: keep each snapshot for %s, without a lock"), keep);
    dsdn_text_member_u64(answer_details(), "plan_lock_ms", plan->lock_s * 1000);
    dsdn_text_member_u64(answer_details(), "plan_keep_ms", plan->keep_ms);
}

static void tell_job(struct backup *b)
{
    session_clear_line(&b->visit.session);
    tell_snapshot(b, b->job.snapshot, b->locked_ms);
    dsdn_text_member_u64(answer_details(), "expired_snapshots", b->job.expired);
    if (b->job.lacking && !b->visit.folders.totals.failed)
        agent_info(b->visit.session.client, spoken("it counts as incomplete because of %s: %s"), b->job.lacking,
                   backup_record_fault(&b->job.record, b->job.lacking));
}

static uint64_t on_now(void *self)
{
    return agent_now(((struct backup *)self)->visit.session.client);
}

static int on_lock(void *self, const char *snapshot, uint64_t seconds, struct dsdn_error *error)
{
    struct backup *b = self;
    struct locked_snapshot locked = {0};
    int rc = client_snapshot_lock(b->visit.space, b->visit.place.bucket, snapshot, seconds, getenv, &locked, error);
    b->locked_ms = locked.until_ms;
    return rc;
}

/* ---- backing up ---- */

/* Nothing is uploaded to a bucket that could not take the snapshot. */
static int check_bucket(struct backup *b, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    struct bucket_settings wanted = b->bucket.settings;
    wanted.features.lock.enabled = b->job.run.lock_s != 0;
    backup_choose_layout(v->space, !v->place.bucket, b->job.run.lock_s != 0, &b->bucket);
    int rc = client_tier_offer_bucket(v->space, v->place.bucket, b->bucket.which, &wanted, error);
    if (rc || !v->place.bucket) return rc ? rc : space_check_features(v->space->space, &wanted, error);
    if (folder_is_public(&v->place))
        return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is public; a backup needs a private one",
                         v->place.name);
    unsigned which = b->bucket.which & ~(unsigned)BUCKET_SET_TIER; /* an outage must not stop a backup that has its tier */
    return bucket_check_features(v->place.bucket, which | (b->job.run.lock_s ? BUCKET_SET_LOCK : 0),
                                 &wanted.features, error);
}

/* A revoked server stops at once, and its owner never takes its name. */
static int check_key(const struct backup *b, struct dsdn_error *error)
{
    const struct client_space *s = b->visit.space;
    struct enrolled_server server;
    if (client_space_is_server(s)) return client_server_afford(s, 0, error);
    if (s->options.number) return client_server_refuse(s->client, s->options.number, error);
    if (!client_server_find(s->client, &s->client->key, b->bucket.settings.name, UINT64_MAX, &server)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s belongs to an enrolled server; back up there, or choose another name", b->address);
}

static int prepare(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    int rc = visit_open(v, o, true, error);
    if (!rc) rc = check_key(b, error);
    if (!rc && own.plan) { /* it may have been changed while this command waited for another */
        backup_home_free(&b->home);
        rc = backup_home_load(&b->home, error);
    }
    if (!rc && own.nightly) rc = schedule_open(v->session.client, b->bucket.settings.name, &b->schedule, error);
    if (!rc) rc = backup_find_target(&v->folders, &b->bucket, &v->place, error);
    if (rc) return rc;
    b->job = (struct backup_job){.kind = own.nightly ? BACKUP_EDIT : own.plan ? BACKUP_PLANNED : BACKUP_ONCE,
                                 .request = &b->request,
                                 .home = &b->home,
                                 .f = &v->folders,
                                 .top = &v->place,
                                 .bucket = &b->bucket,
                                 .restic = backup_server_init(&b->server, v),
                                 .self = b,
                                 .now_ms = on_now,
                                 .lock = on_lock};
    v->folders.options.quiet = o->quiet;
    return backup_prepare(&b->job, error);
}

static bool is_in_plan(const struct backup_plan *plan, const char *path)
{
    for (size_t i = 0; i < plan->paths.cnt; i++)
        if (strcmp(plan->paths.items[i], path) == 0) return true;
    return false;
}

/* Whoever made the plan has agreed to the locks of its paths, so its timer needs no --yes. */
static bool is_agreed(const struct backup *b)
{
    const struct backup_plan *run = &b->job.run, *plan = &b->home.plan;
    if (own.plan) return true;
    if (own.nightly || run->lock_s > plan->lock_s) return false;
    for (size_t i = 0; i < run->paths.cnt; i++)
        if (!is_in_plan(plan, run->paths.items[i])) return false;
    return true;
}

static int back_up(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    int rc = prepare(b, o, error);
    if (!rc && b->job.kind != BACKUP_ONCE) tell_plan(b, &b->job.run);
    if (!rc) rc = check_bucket(b, error);
    if (!rc && b->job.run.lock_s && !is_agreed(b)) rc = lock_asks(&v->session, error);
    if (!rc && b->job.run.lock_s) backup_prepay_briefly(v->space);
    if (!rc && b->job.run.lock_s && !v->place.bucket) rc = agree_to_first(b, error);
    if (!rc) rc = backup_run(&b->job, error);
    if (!rc && o->dry_run && b->job.run.lock_s && v->place.bucket) rc = tell_next_price(b, error);
    bool is_stored = *b->job.snapshot;
    if (is_stored) tell_job(b);
    if (rc) return visit_close(v, rc);
    rc = visit_finish(v, false, error);
    if (!rc) rc = backup_check_writer(&b->job, error);
    int scheduled = is_stored && own.nightly && rc != DSDN_E_INTERRUPTED ? repeat(b, error) : DSDN_OK;
    if (is_stored) backup_tell_costs(v->space, v->place.bucket, b->bucket.settings.name, b->job.run.lock_s != 0, own.nightly);
    return visit_close(v, scheduled ? scheduled : rc);
}

/* ---- checking ---- */

static int check(struct backup *b, const struct options *o, struct dsdn_error *error)
{
    struct visit *v = &b->visit;
    int rc = visit_open_backup(v, o, b->bucket.settings.name, error);
    if (!rc && own.accept && client_space_is_server(v->space))
        rc = dsdn_fail(error, DSDN_E_USAGE, "this home has the limited key of a server; only its owner's key can accept a change");
    if (rc) return visit_close(v, rc);
    rc = backup_find_source(&v->folders, b->bucket.settings.name, NULL, UINT64_MAX, &v->place, error);
    if (rc == DSDN_E_NOT_FOUND || (rc == DSDN_E_IO && !v->folders.stopped)) {
        const struct dsdn_error why = *error;
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", why.message);
    }
    if (rc) return visit_close(v, rc);
    struct visit_check c;
    const struct backup_night *night = &c.check.choice.night;
    visit_check_init(&c, v, &b->home);
    c.check.choice.lock_s = b->request.named.lock_s;
    c.check.accepts = own.accept;
    rc = backup_check(&c.check, error);
    tell_plan(b, &c.check.choice.plan);
    if (night->name) tell_snapshot(b, night->name, night->locked_ms);
    visit_check_tell(&c);
    if (!rc) rc = client_health_of_state(v->space, night->state.bucket, answer_details(), error);
    backup_check_free(&c.check);
    return visit_close(v, own.daily ? repeat_check(b, rc, error) : rc);
}

static int load_home(struct backup *b, struct options *o, struct dsdn_error *error)
{
    b->home = (struct backup_home){.dir = b->home_dir, .bucket = b->bucket.settings.name, .space = o->space};
    int rc = own.stop ? DSDN_OK : backup_home_load(&b->home, error);
    if (!o->days && (own.plan || own.nightly)) o->days = b->home.plan.days;
    return rc;
}

static int command_backup(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    int key_forms = backup_keys_count_forms(&own.keys);
    if (key_forms && key_forms + own.plan + own.check + own.stop + own.nightly > 1)
        return dsdn_fail(error, DSDN_E_USAGE, "these options belong to different forms of the command; see `dsdn help backup`");
    if (own.accept && !own.check) return dsdn_fail(error, DSDN_E_USAGE, "--accept goes with --check, which shows what you accept");
    if (key_forms) return command_backup_keys(options, &own.keys, arguments, error);
    struct backup b = {.arguments = arguments};
    int rc = read_arguments(&b, options, error);
    if (!rc) rc = load_home(&b, options, error);
    if (!rc) rc = (own.check ? own.stop ? stop_check : check : own.stop ? stop : back_up)(&b, options, error);
    backup_job_free(&b.job);
    backup_home_free(&b.home);
    backup_request_free(&b.request);
    return rc;
}

static const struct cli_option backup_options[] = {
    {"lock", 0, CLI_TEXT, "DURATION", AT(lock),
     .doc = "nobody can delete the snapshot for this long, even with your key; such as 30d"},
    {"keep", 0, CLI_TEXT, "TIME", AT(keep),
     .doc = "a later backup deletes the snapshot after this time (30d, or the lock's)"},
    {"nightly", 0, CLI_FLAG, NULL, CLI_OWN(own, nightly),
     .doc = "make or change the plan, and have systemd or cron run it every night"},
    {"with", 0, CLI_TEXT, "restic", CLI_OWN(own, with), .words = "restic", .doc = "let restic make the backup, which stores only the changed parts of files"},
    {"plan", 0, CLI_FLAG, NULL, CLI_OWN(own, plan), .doc = "run the plan now, as the timer does"},
    {"drop", 0, CLI_LIST, "PATH", CLI_OWN(own, drops), .doc = "take this path out of the plan; repeatable"},
    {"no-lock", 0, CLI_FLAG, NULL, CLI_OWN(own, no_lock), .doc = "stop locking backups that were locked so far"},
    {"no-exclude", 0, CLI_FLAG, NULL, CLI_OWN(own, no_exclude), .doc = "take all patterns out of the plan"},
    {"check", 0, CLI_FLAG, NULL, CLI_OWN(own, check),
     .doc = "exit with status 6 unless a backup from the last 36 hours fulfils the plan, your standard and --lock"},
    {"daily", 0, CLI_FLAG, NULL, CLI_OWN(own, daily), .doc = "with --check: have systemd or cron repeat it every day"},
    {"accept", 0, CLI_FLAG, NULL, CLI_OWN(own, accept), .doc = "with --check: make the present plan and sizes your standard, even if they are less"},
    {"stop", 0, CLI_FLAG, NULL, CLI_OWN(own, stop), .doc = "end the nightly backup, or with --check the daily check"},
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "accept, this once, a folder that has become empty or is no longer mounted, or that another machine backs up"},
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650,
     .doc = "keep the rent of the space paid for this long (30)"},
    {"limit", 0, CLI_TEXT, "TOKENS", CLI_OWN(own, keys.limit), .doc = "with enrol: what the server may draw from your account in 30 days"},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE", .doc = "with enrol: write the server's key to this file"},
    {"install-key", 0, CLI_TEXT, "FILE", CLI_OWN(own, keys.ticket), .words = "FILE", .doc = "on a server: make the limited key from enrol that of this home"},
    {"servers", 0, CLI_FLAG, NULL, CLI_OWN(own, keys.servers), .doc = "list your servers, with their limits and newest locks"},
    {"revoke", 0, CLI_TEXT, "NAME", CLI_OWN(own, keys.revoke), .doc = "pay nothing more for this server's key"},
    {"monitor", 0, CLI_TEXT, "ADDRESS", CLI_OWN(own, keys.monitor),
     .doc = "exit with status 6 unless the log has a recent lock as long as --lock; needs no secret"},
    {"max-age", 0, CLI_TEXT, "TIME", CLI_OWN(own, keys.max_age), .doc = "with --monitor: how old that lock may be (36h)"},
    {.name = NULL}};

static const struct cli_scope backup_scopes[] = {
    {.options =
         "--keep --nightly --force --days --copies --erasure --tier --exclude --exclude-from --yes --gas-price",
     .not_with = "--check --stop"},
    {.options = "--with --drop --no-lock --no-exclude", .not_with = "--check --stop"},
    {.options = "--keep --force --days --copies --erasure --tier --exclude --exclude-from --with --drop --no-lock --no-exclude --space --yes",
     .not_with = "--limit --install-key --servers --revoke --monitor"},
    {.options = "--lock", .not_with = "--stop --limit --install-key --servers --revoke"},
    {.options = "--output", .only_with = "--limit"},
    {.options = "--daily", .only_with = "--check"},
    {.options = "--daily --accept", .not_with = "--stop"},
    {.options = "--max-age", .only_with = "--monitor"},
    {.options = "--dry-run", .not_with = "--check"},
    {.options = NULL}};

const struct cli_command backup_command = {
    .name = "backup",
    .most = CLI_ARGUMENTS_MAX,
    .usage = "backup PATH... [dsdn://BUCKET] [--lock DURATION] [--nightly] [--with restic]\n"
             "backup --plan|--stop [dsdn://BUCKET]\n"
             "backup --check [dsdn://BUCKET] [--lock DURATION] [--accept] [--daily|--stop]\n"
             "backup enrol NAME --limit TOKENS [-o FILE]\n"
             "backup --install-key FILE|--servers|--revoke NAME\n"
             "backup --monitor dsdn://OWNER/HEAD --lock DURATION",
    .doc = "Copies what has changed in these folders and files to a private bucket, by default\n"
           "backup-HOSTNAME, and takes a snapshot.  It keeps their full paths, owners and extended\n"
           "attributes.  `dsdn restore` brings them back, also after your key was stolen.  With --nightly,\n"
           "whatever you do not name stays as the plan has it.\n"
           "enrol gives a server a key that opens only its own backup, or changes its limit.",
    .options = {backup_options, exclude_options, copies_option, erasure_option, tier_option, yes_option, dry_run_option,
                space_option, gas_price_option, NETWORK_OPTIONS},
    .scopes = backup_scopes,
    .own = &own,
    .run = command_backup,
};
