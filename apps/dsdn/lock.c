/* lock.c: `lock`. */
#include "apps/dsdn/lock.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/places.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/files/lock.h"
#include "sinks/transfer/search.h"
#include "views/tokens.h"

#include <stdlib.h>

static uint64_t agreed;

static bool confirm(void *self, const struct dsdn_price *price)
{
    return !price->lock_ms || price->amount <= agreed || cli_confirm(session_report(self), NULL) == DSDN_OK;
}

void lock_agreed(uint64_t units)
{
    agreed = units;
}

void warn_of_minutes(const char *option, const char *duration)
{
    if (duration && strcmp(duration + strspn(duration, "0123456789"), "m") == 0)
        answer_warn(spoken("warning: in %s %s, m means minutes; a month is 30d"), option, duration);
}

int lock_asks(struct session *s, struct dsdn_error *error)
{
    if (s->options->yes || s->options->dry_run) return DSDN_OK;
    s->client->options.confirm = confirm;
    return cli_require_terminal(error);
}

int lock_refuse_bucket(const struct options *o, struct dsdn_error *error)
{
    if (!o->lock) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--lock is for single files; after the upload, `dsdn lock dsdn://BUCKET DURATION` locks a bucket");
}

/* ---- buckets ---- */

int lock_snapshot(struct visit *v, const char *name, uint64_t seconds, struct dsdn_error *error)
{
    struct locked_snapshot locked;
    char date[LOCK_DATE_CAP];
    int rc = lock_asks(&v->session, error);
    if (!rc) rc = client_snapshot_lock(v->space, v->place.bucket, name, seconds, getenv, &locked, error);
    if (rc) return rc;
    say_line(spoken("the log holds snapshot %s until %s"), name, lock_date(locked.until_ms, date));
    client_describe_time(answer_details(), "locked_until_ms", locked.until_ms);
    dsdn_text_member_u64(answer_details(), "locked_bytes", locked.bytes);
    dsdn_text_member_decimal(answer_details(), "cost", locked.cost);
    return DSDN_OK;
}

static int quote_snapshot(struct visit *v, uint64_t seconds, struct dsdn_error *error)
{
    struct snapshot_plan *plan = NULL;
    struct seal_quote quote;
    char date[LOCK_DATE_CAP], tokens[CLI_TOKENS_LEN];
    uint64_t until_ms = lock_start(v->place.bucket) + seconds * 1000;
    int rc;
    CLIENT_SPACE_AWAIT(rc, v->space, error, seal_quote_step(v->place.bucket, until_ms, &plan, &quote, error));
    snapshot_plan_free(plan);
    if (rc) return rc;
    say_line(spoken("would be locked until %s, for up to %s tokens"), lock_date(until_ms, date), cli_tokens_text(quote.price, tokens));
    dsdn_text_member_decimal(answer_details(), "cost", quote.price);
    return DSDN_OK;
}

static int tell_coverage(struct visit *v, struct dsdn_error *error)
{
    struct bucket_usage usage;
    int rc = client_bucket_survey(v->space, v->place.bucket, &usage, error);
    if (rc) return rc;
    say_line(spoken("the lock covers all of dsdn://%s as it is now: %llu bytes in %s, and no later change"), v->place.name,
             (unsigned long long)usage.object_bytes, SPOKEN_COUNTED(usage.objects, "file", "files"));
    if (usage.versions)
        say_line(spoken("             %llu bytes in %s"), (unsigned long long)usage.version_bytes,
                 SPOKEN_COUNTED(usage.versions, "old version", "old versions"));
    say_line("%s", spoken("deleted data that is stored together with them cannot be purged until it ends"));
    (void)fflush(stdout);
    client_describe_name(answer_details(), "name", v->place.name);
    dsdn_text_member_u64(answer_details(), "files", usage.objects);
    dsdn_text_member_u64(answer_details(), "size", usage.object_bytes);
    return DSDN_OK;
}

static int check_lockable(const struct visit *v, struct dsdn_error *error)
{
    const char *name = v->place.name;
    if (v->place.foreign) return dsdn_fail(error, DSDN_E_USAGE, "bucket %s belongs to another key or space, which alone can lock it", name);
    return DSDN_OK;
}

static int lock_bucket(struct visit *v, uint64_t seconds, struct dsdn_error *error)
{
    const struct writers_query query = {.bucket = v->place.name, .flushes = true, .lenient = true, .variable = getenv};
    char name[40];
    struct tm tm;
    int rc = client_space_ask_writers(v->space, &query, NULL, error);
    if (!rc) rc = client_space_flush(v->space, error);
    if (!rc) rc = tell_coverage(v, error);
    if (rc) return rc;
    const time_t now = (time_t)(clock_time() / 1000);
    (void)strftime(name, sizeof name, "lock-%Y%m%d-%H%M%S", gmtime_r(&now, &tm));
    client_describe_name(answer_details(), "snapshot", name);
    return lock_snapshot(v, name, seconds, error);
}

static int lock_address(const struct options *o, const char *address, uint64_t seconds, struct dsdn_error *error)
{
    struct visit v;
    int rc = visit_open(&v, o, true, error);
    if (!rc) rc = folder_resolve(&v.folders, address, 0, &v.place, error);
    if (!rc) rc = folder_check_exists(&v.place, error);
    if (!rc) rc = check_lockable(&v, error);
    if (!rc) rc = lock_asks(&v.session, error);
    if (!rc && o->dry_run) rc = tell_coverage(&v, error);
    if (!rc) rc = o->dry_run ? quote_snapshot(&v, seconds, error) : lock_bucket(&v, seconds, error);
    return visit_close(&v, rc);
}

/* ---- the command ---- */

static int lock(struct session *s, const struct dsdn_lock_options *what, struct dsdn_error *error)
{
    struct dsdn_lock_info info = {.struct_size = sizeof info};
    char date[REPORT_DATE_LEN];
    int rc = lock_asks(s, error);
    if (!rc) rc = client_lock_file(s->client, what, s->options->dry_run, &info, error);
    if (rc) return rc;
    say_line(s->options->dry_run ? spoken("would be locked until %s") : spoken("locked until %s"),
             report_date(spoken, info.locked_ms, date));
    client_describe_lock(answer_details(), &info);
    session_note_file(s, info.object);
    return DSDN_OK;
}

static int command_lock(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct dsdn_lock_options what = {.struct_size = sizeof what, .file = arguments->items[0]};
    struct session s;
    int rc = client_lock_parse(arguments->items[1], &what.seconds, error);
    if (rc) return rc;
    if (folder_is_address(what.file)) {
        warn_of_minutes("lock", arguments->items[1]);
        return lock_address(options, what.file, what.seconds, error);
    }
    rc = session_open(&s, options, error);
    return session_close(&s, rc ? rc : lock(&s, &what, error));
}

static const struct cli_scope lock_scopes[] = {{.options = "--space", .only_with = "dsdn://"}, {.options = NULL}};

const struct cli_command lock_command = {
    .name = "lock",
    .least = 2,
    .most = 2,
    .usage = "lock dsdn://BUCKET DURATION\n"
             "lock OBJECT DURATION",
    .doc = "Prepays a file's rent and locks it for DURATION from now, such as 90d or 7y, or extends its "
           "lock.  Until then nobody can delete\n"
           "the file, even with your key.  This cannot be undone.  It shows the price, and asks first on a "
           "terminal.\n"
           "For an address it locks a new snapshot of the whole bucket.",
    .options = {yes_option, dry_run_option, space_option, gas_price_option, NETWORK_OPTIONS},
    .scopes = lock_scopes,
    .run = command_lock,
};

static bool read_node(void *options, const char *text)
{
    (void)options;
    return search_name_node(text);
}

const struct cli_option node_option[] = {
    {"node", 0, CLI_READS, "ID@HOST:PORT", .read = read_node,
     .doc = "also read from this node, whatever the log says about it; up to 64 times"},
    {.name = NULL}};
