/* bucket.c: the command `bucket`. */
#include "apps/dsdn/places.h"
#include "apps/dsdn/recover.h"
#include "apps/dsdn/verify.h"
#include "apps/dsdn/versions.h"

#include "apps/dsdn/bucket_settings.h"
#include "apps/dsdn/lock.h"
#include "products/compute/client/deploy/service/service.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "client/money/quote.h"
#include "products/storage/client/files/tier.h"
#include "net/http.h"
#include "products/storage/buckets/redundancy.h"
#include "products/storage/buckets/versions.h"
#include "products/storage/files/format/format.h"
#include "views/address.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <strings.h>

/* Options that only this file reads. */
static struct {
    const char *endpoint;
    bool deleted, restarts, accepts_loss;
    struct recover_flags recover;
} own;

enum { SNAPSHOT_NAMES_CAP = 200 };

struct call {
    const struct options *options;
    struct session session;
    struct client_space *space;
    struct bucket *bucket; /* NULL: the action names none, or creates it */
    struct bucket_settings settings;
    uint64_t units;
};

/* ---- changes ---- */

static int configure(struct call *c, unsigned which, struct dsdn_error *error)
{
    uint8_t copies = bucket_copies(which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE) ? &c->settings : bucket_settings(c->bucket));
    int rc = bucket_check_features(c->bucket, which, &c->settings.features, error);
    if (rc) return rc;
    /* Nothing is paid for a bucket that cannot be written to. */
    CLIENT_SPACE_AWAIT(rc, c->space, error, bucket_writable(c->bucket, 0, error));
    if (rc && rc != DSDN_E_INCOMPLETE && !(rc == DSDN_E_LOCKED && which == BUCKET_SET_WRITER)) return rc;
    /* A deletion is funded only if it cannot go through otherwise. */
    if (which != BUCKET_SET_DELETED && (rc = client_space_fund(c->space, &(struct space_need){.copies = copies}, error))) return rc;
    CLIENT_SPACE_AWAIT(rc, c->space, error, bucket_configure(c->bucket, which, &c->settings, NULL, error));
    return rc ? rc : client_space_flush(c->space, error);
}

/* lenient: a writer that cannot be asked is only a warning. */
static int flush_writers(struct call *c, bool lenient, bool takes_over, struct dsdn_error *error)
{
    const struct writers_query query = {*c->settings.name ? c->settings.name : NULL, own.endpoint,
                                        true, lenient, .variable = getenv, .takes_over = takes_over};
    return client_space_ask_writers(c->space, &query, NULL, error);
}

/* The new bucket has inherited a longer retention than --keep. */
static int settle_keep(struct call *c, struct dsdn_error *error)
{
    char keep[REPORT_DURATION_LEN];
    if (c->options->force) return configure(c, BUCKET_SET_KEEP, error);
    agent_warn(c->session.client,
               spoken("warning: the history is kept for %s, as for the deleted bucket of this name; `dsdn bucket set %s --keep %s --force` shortens both"),
               report_duration(spoken, bucket_settings(c->bucket)->keep_ms, keep), c->settings.name,
               c->options->keep);
    return DSDN_OK;
}

static void tell_features(const struct call *c)
{
    const struct bucket_features *f = &bucket_settings(c->bucket)->features;
    if (options_have_lock_rule(c->options) && f->lock.mode == BUCKET_LOCK_COMPLIANCE)
        agent_info(c->session.client, "%s", spoken("each new version prepays the rent of its lock, and nobody can delete it before that ends"));
    if (f->versioning == BUCKET_VERSIONING_ON && (c->options->bucket.versioning || options_have_lock_rule(c->options)))
        agent_info(c->session.client, "%s", spoken("old versions cost rent until you or a lifecycle rule remove them"));
}

static int create(struct call *c, struct dsdn_error *error)
{
    struct client_space *s = c->space;
    int rc = options_for_lock_rule(c->options, &c->settings.features.lock, error);
    if (!rc) rc = space_check_features(s->space, &c->settings, error);
    if (rc) return rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, c->settings.name, &c->bucket, error));
    if (!rc) return dsdn_fail(error, DSDN_E_EXISTS, "bucket %s exists already", c->settings.name);
    if (rc != DSDN_E_NOT_FOUND || (rc = client_tier_offer_bucket(s, NULL, BUCKET_SET_TIER, &c->settings, error))) return rc;
    if ((rc = client_space_fund(s, &(struct space_need){.copies = bucket_copies(&c->settings)}, error))) return rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_create(s->space, &c->settings, NULL, NULL, error));
    if (!rc) rc = client_space_flush(s, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, c->settings.name, &c->bucket, error));
    if (!rc && bucket_settings(c->bucket)->keep_ms > c->settings.keep_ms) rc = settle_keep(c, error);
    if (!rc) tell_features(c);
    if (!rc) printf("dsdn://%s\n", c->settings.name);
    return rc;
}

/* --keep 0 asks for no history in so many words.  Any other time may be a slip, such as 6m for six months. */
static int check_shorter_keep(struct call *c, struct dsdn_error *error)
{
    struct bucket_history h = {0};
    char keep[REPORT_DURATION_LEN];
    uint64_t keep_ms = c->settings.keep_ms, expiring = 0;
    if (c->options->force || keep_ms >= bucket_settings(c->bucket)->keep_ms) return DSDN_OK;
    int rc = client_bucket_history(c->space, c->bucket, &h, error);
    for (size_t i = 1; i < h.commit_cnt; i++)
        expiring += h.commits[i].time_ms + keep_ms <= agent_now(c->session.client);
    bucket_history_free(&h);
    if (rc || !expiring) return rc;
    if (keep_ms)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a history of %s would drop %s of bucket %s for good; --force does that",
                         report_duration(NULL, keep_ms, keep),
                         COUNTED(expiring, "earlier state", "earlier states"), c->settings.name);
    agent_warn(c->session.client, spoken("warning: this drops %s from the history for good"),
               SPOKEN_COUNTED(expiring, "commit", "commits"));
    return DSDN_OK;
}

static unsigned settings_given(const struct options *o)
{
    return options_bucket_changes(o) | (options_have_lock_rule(o) ? BUCKET_SET_LOCK : 0u);
}

static int set(struct call *c, struct dsdn_error *error)
{
    const struct bucket_settings before = *bucket_settings(c->bucket);
    unsigned which = settings_given(c->options);
    if (which & BUCKET_SET_COPIES && before.features.erasure.data) which |= BUCKET_SET_ERASURE;
    c->settings.features.lock = before.features.lock;
    int rc = options_for_lock_rule(c->options, &c->settings.features.lock, error);
    if (!rc) rc = check_shorter_keep(c, error);
    if (!rc) rc = bucket_tier_complete(&before, &which, &c->settings, error);
    if (!rc) rc = client_tier_offer_bucket(c->space, c->bucket, which, &c->settings, error);
    if (!rc) rc = configure(c, which, error);
    if (rc) return rc;
    if (bucket_is_weaker(bucket_settings(c->bucket), &before))
        agent_warn(c->session.client, spoken("warning: this lowers the bucket's redundancy from %s to %s"),
                   bucket_redundancy_option(&before).text, bucket_redundancy_option(bucket_settings(c->bucket)).text);
    if (which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE))
        agent_info(c->session.client, spoken("upkeep converts what is already stored, by downloading and uploading it; `dsdn bucket compact %s` does so now"), before.name);
    else if (which & BUCKET_SET_ENC)
        agent_info(c->session.client, "%s", spoken("what is already stored keeps its cipher"));
    tell_features(c);
    return DSDN_OK;
}

static bool has_reader(const struct call *c)
{
    const struct bucket_settings *now = bucket_settings(c->bucket);
    for (uint32_t i = 0; i < now->reader_cnt; i++)
        if (dsdn_equal32(now->readers[i], c->settings.readers[0])) return true;
    return false;
}

static int add_reader(struct call *c, struct dsdn_error *error)
{
    char address[BUCKET_ADDRESS_CAP];
    int rc = has_reader(c) ? client_space_flush(c->space, error) : configure(c, BUCKET_ADD_READERS, error);
    if (!rc) puts(client_bucket_address(bucket_id(c->bucket), address));
    return rc;
}

static int remove_reader(struct call *c, struct dsdn_error *error)
{
    if (!has_reader(c)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "bucket %s is not shared with that key", c->settings.name);
    int rc = configure(c, BUCKET_REMOVE_READERS, error);
    if (!rc) agent_info(c->session.client, "%s", spoken("that key cannot read later changes; it can still read what was there before"));
    return rc;
}

static int take_over(struct call *c, struct dsdn_error *error)
{
    c->settings.writer = c->space->writer;
    int rc = flush_writers(c, true, true, error);
    return rc ? rc : configure(c, BUCKET_SET_WRITER, error);
}

static int release(struct call *c, struct dsdn_error *error)
{
    const struct bucket_writer *writer = &bucket_settings(c->bucket)->writer;
    if (!memcmp(writer->id, c->settings.writer.id, sizeof writer->id)) return client_space_flush(c->space, error);
    if (memcmp(writer->id, c->space->writer.id, sizeof writer->id) != 0 && !c->options->force)
        return dsdn_fail(error, DSDN_E_LOCKED, "the gateway on %s writes to bucket %s; release it there, or use --force", writer->name, c->settings.name);
    int rc = flush_writers(c, true, true, error);
    return rc ? rc : configure(c, BUCKET_SET_WRITER, error);
}

/* Writes "a, b, +3", or "" if there are none. */
static int name_snapshots(struct call *c, char names[SNAPSHOT_NAMES_CAP], struct dsdn_error *error)
{
    enum { ROOM_FOR_COUNT = 32 };
    struct bucket_history h = {0};
    size_t len = 0, named = 0;
    int rc = client_bucket_history(c->space, c->bucket, &h, error);
    *names = 0;
    for (; named < h.snapshot_cnt &&
           len + strlen(h.snapshots[named].name) + ROOM_FOR_COUNT < SNAPSHOT_NAMES_CAP;
         named++)
        len += (size_t)snprintf(names + len, SNAPSHOT_NAMES_CAP - len, "%s%s", named ? ", " : "",
                                h.snapshots[named].name);
    if (named < h.snapshot_cnt)
        (void)snprintf(names + len, SNAPSHOT_NAMES_CAP - len, ", +%zu", h.snapshot_cnt - named);
    bucket_history_free(&h);
    return rc;
}

static int check_empty(struct call *c, const char *snapshots, struct dsdn_error *error)
{
    bool has_files = false, has_versions = false;
    int rc = client_bucket_has_files(c->space, c->bucket, &has_files, error);
    if (!rc && !has_files && !*snapshots && bucket_settings(c->bucket)->features.versioning)
        CLIENT_SPACE_AWAIT(rc, c->space, error, versions_exist(c->bucket, &has_versions, error));
    if (has_versions)
        return dsdn_fail(error, DSDN_E_USAGE, "bucket %s still has versions of deleted files; --force deletes it with them", c->settings.name);
    if (rc || (!has_files && !*snapshots)) return rc;
    if (!*snapshots)
        return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is not empty; --force deletes it with all its files",
                         c->settings.name);
    return dsdn_fail(error, DSDN_E_USAGE,
                     "bucket %s %shas snapshots (%s); --force deletes it, and its snapshots for good",
                     c->settings.name, has_files ? "is not empty and " : "", snapshots);
}

static void tell_what_stays(const struct call *c, const char *snapshots)
{
    const struct bucket_settings *b = bucket_settings(c->bucket);
    const struct dsdn *a = c->session.client;
    char keep[REPORT_DURATION_LEN];
    if (*snapshots) agent_warn(a, spoken("warning: its snapshots were deleted too: %s"), snapshots);
    if (!b->keep_ms) {
        agent_info(a,
                   spoken("its data is stored and paid for until a compaction a day from now, or `dsdn bucket purge %s`"),
                   b->name);
        return;
    }
    agent_info(a,
               spoken("its history is kept and paid for %s; `dsdn bucket undelete %s` restores it, and `dsdn bucket purge %s` removes it"),
               report_duration(spoken, b->keep_ms, keep), b->name, b->name);
    if (b->enc == DSDN_FILE_PLAIN)
        agent_warn(
            a, "%s",
            spoken("warning: anyone can read the history of a public bucket until it expires or is purged"));
}

/* With --force, a bucket whose index cannot be read is deleted too. */
static int delete(struct call *c, struct dsdn_error *error)
{
    char snapshots[SNAPSHOT_NAMES_CAP];
    int rc = name_snapshots(c, snapshots, error);
    if (c->options->force && rc != DSDN_E_INTERRUPTED)
        rc = DSDN_OK;
    else if (!rc)
        rc = check_empty(c, snapshots, error);
    if (!rc) rc = configure(c, BUCKET_SET_DELETED, error);
    if (!rc) tell_what_stays(c, snapshots);
    return rc;
}

/* The bucket is looked up last, because until then only a gateway may have it. */
static int flush(struct call *c, struct dsdn_error *error)
{
    int rc = client_space_flush(c->space, error);
    if (!rc) rc = client_space_renew(c->space, error);
    if (!rc) rc = flush_writers(c, c->options->force, false, error);
    if (!rc) rc = client_space_seal(c->space, true, error);
    if (!rc && *c->settings.name)
        CLIENT_SPACE_AWAIT(rc, c->space, error,
                           space_find(c->space->space, c->settings.name, &c->bucket, error));
    return rc;
}

/* ---- tokens and reports ---- */

static int print_balance(const struct call *c, int rc)
{
    struct remote_status status;
    char tokens[CLI_TOKENS_LEN];
    remote_status(c->space->remote, &status);
    if (rc) return rc;
    say_line(spoken("space %u has %s tokens"), c->options->space, cli_tokens_text(status.balance, tokens));
    dsdn_text_member_decimal(answer_details(), "amount", c->units);
    dsdn_text_member_decimal(answer_details(), "balance", status.balance);
    return DSDN_OK;
}

static int fund(struct call *c, struct dsdn_error *error)
{
    return print_balance(c, client_space_deposit(c->space, c->units, error));
}

static int withdraw(struct call *c, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    int rc = client_space_withdraw(c->space, &c->units, error);
    if (!rc) say_line(spoken("moved %s tokens back to your account"), cli_tokens_text(c->units, tokens));
    return print_balance(c, rc);
}

static void list_bucket(void *self, struct bucket *bucket)
{
    (void)self;
    client_bucket_line(&(struct report){.out = stdout, .words = spoken}, bucket);
    client_describe_bucket(answer_item("buckets"), bucket);
}

static void list_if_deleted(void *self, struct bucket *bucket)
{
    const struct call *c = self;
    const struct bucket_settings *b = bucket_settings(bucket);
    struct space_status head;
    char dates[2][32];
    if (!b->deleted) return;
    space_status(c->space->space, bucket, &head);
    uint64_t deleted_ms = head.unpublished_cnt ? agent_now(c->session.client) : head.moved_ms,
             until_ms = deleted_ms + b->keep_ms;
    say_line(spoken("%-24s  deleted %s  kept until %s"), b->name,
             format_date((time_t)(deleted_ms / 1000), dates[0]),
             format_date((time_t)(until_ms / 1000), dates[1]));
    struct dsdn_text *t = answer_item("buckets");
    client_describe_bucket(t, bucket);
    client_describe_time(t, "deleted_ms", deleted_ms);
    client_describe_time(t, "kept_until_ms", until_ms);
}

static int list(struct call *c, struct dsdn_error *error)
{
    int rc;
    answer_list("buckets");
    CLIENT_SPACE_AWAIT(
        rc, c->space, error,
        space_list(c->space->space, own.deleted ? list_if_deleted : list_bucket, c, error));
    return rc;
}

static int status(struct call *c, struct dsdn_error *error)
{
    const struct writers_query query = {
        .bucket = c->bucket ? c->settings.name : NULL, .endpoint = own.endpoint, .lenient = true, .variable = getenv};
    struct writers_backlog others;
    int rc = client_space_ask_writers(c->space, &query, &others, error);
    if (rc) return rc;
    struct dsdn_text *json = answer_details();
    return c->bucket ? client_bucket_report(c->space, c->bucket, &others, stdout, json, error)
                     : client_space_report(c->space, &others, stdout, json, error);
}

/* ---- the command ---- */

static const struct action {
    const char *name, *arguments;
    enum { NOTHING, MAYBE_NAME, NAME, NAME_AND_KEY, TOKENS, TOKENS_OR_ALL } takes;
    bool writes;
    int (*run)(struct call *c, struct dsdn_error *error);
} actions[] = {{"create", " NAME", NAME, true, create},
               {"list", "", NOTHING, false, list},
               {"status", " [NAME]", MAYBE_NAME, false, status},
               {"flush", " [NAME]", MAYBE_NAME, true, flush},
               {"set", " NAME [--copies N] [--cipher NAME] [--keep TIME] ...", NAME, true, set},
               {"share", " NAME KEY", NAME_AND_KEY, true, add_reader},
               {"unshare", " NAME KEY", NAME_AND_KEY, true, remove_reader},
               {"take-over", " NAME", NAME, true, take_over},
               {"release", " NAME [--force]", NAME, true, release},
               {"delete", " NAME [--force]", NAME, true, delete},
               {"fund", " TOKENS", TOKENS, false, fund},
               {"withdraw", " TOKENS|all", TOKENS_OR_ALL, true, withdraw},
               {.name = NULL}};

static int read_arguments(struct call *c, const struct action *action, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    uint32_t cnt = arguments->cnt - 1, wanted = action->takes == NOTHING ? 0 : action->takes == NAME_AND_KEY ? 2 : 1;
    const char *first = arguments->items[1], *key = arguments->items[2];
    if ((cnt != wanted && !(action->takes == MAYBE_NAME && !cnt)) || (action->run == set && !settings_given(c->options)))
        return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn bucket %s%s", action->name, action->arguments);
    if (action->run == set && c->options->is_public)
        return dsdn_fail(error, DSDN_E_USAGE, "whether a bucket is public cannot be changed; copy its files to a new one");
    if (own.endpoint &&
        (!strstr(own.endpoint, "://") || dsdn_http_check(own.endpoint, NULL)))
        return dsdn_fail(error, DSDN_E_USAGE, "--endpoint must be http://HOST[:PORT] or https://HOST[:PORT]");
    if (!cnt) return DSDN_OK;
    if (action->takes == TOKENS || action->takes == TOKENS_OR_ALL) {
        if (cli_tokens(first, &c->units) || (action->takes == TOKENS_OR_ALL && !strcmp(first, "all"))) return DSDN_OK;
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is not a number of tokens, such as 5 or 0.25", first);
    }
    int rc = options_for_bucket(c->options, first, &c->settings, error);
    if (rc || action->takes != NAME_AND_KEY) return rc;
    c->settings.reader_cnt = 1;
    return address_parse("the reader", key, c->settings.readers[0], error);
}

/* It reopens the space.  A bucket whose record cannot be read names no node to ask, and must stay deletable. */
static int check_service_saved(struct call *c, const struct deploy_options *service, const struct client_space_options *how,
                               struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct deployment d;
    client_space_close(c->space);
    c->space = NULL;
    int rc = deploy_find(c->session.client, service, &d, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    rc = !rc && d.service.place_cnt ? services_check_saved(c->session.client, service, error) : DSDN_OK;
    return rc ? rc : client_space_open(c->session.client, how, &c->space, error);
}

static int command_bucket(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct call c = {.options = options};
    const struct action *action = actions;
    if (!strcmp(arguments->items[0], "lock"))
        return dsdn_fail(error, DSDN_E_USAGE, "`dsdn bucket snapshot create NAME SNAPSHOT --lock 30d` locks what a bucket has, and "
                                              "`dsdn bucket set NAME --lock 30d` each new version");
    if (is_restore_action(arguments->items[0])) return command_bucket_restore(options, arguments, error);
    if (!strcmp(arguments->items[0], "verify")) return command_bucket_verify(options, own.restarts, arguments, error);
    if (c.options->dry_run) return dsdn_fail(error, DSDN_E_USAGE, "--dry-run is for `bucket restore`, `bucket undelete` and `bucket verify`");
    if (!strcmp(arguments->items[0], "recover")) return command_bucket_recover(options, &own.recover, arguments, error);
    if (!strcmp(arguments->items[0], "locks")) return command_bucket_locks(options, arguments, error);
    if (is_history_action(arguments->items[0])) return command_bucket_history(options, arguments, error);
    while (action->name && strcmp(action->name, arguments->items[0]) != 0) action++;
    if (!action->name) return dsdn_fail(error, DSDN_E_USAGE, "unknown subcommand `bucket %.40s`; see `dsdn help bucket`", arguments->items[0]);
    int rc = read_arguments(&c, action, arguments, error);
    if (rc) return rc;
    const struct client_space_options how = {.number = c.options->space,
                                             .writes = action->writes,
                                             .only_flushes = action->run == flush,
                                             .accepts_loss = own.accepts_loss,
                                             .days = (uint32_t)c.options->days,
                                             .with_deleted = own.deleted};
    rc = session_open(&c.session, c.options, error);
    if (!rc) rc = client_space_open(c.session.client, &how, &c.space, error);
    bool even_if_lost = action->run == delete && c.options->force;
    const struct deploy_options service = {.name = c.settings.name, .space = c.options->space};
    if (!rc && even_if_lost && services_exists(c.session.client, &service)) rc = check_service_saved(&c, &service, &how, error);
    if (!rc && *c.settings.name && action->run != create && action->run != flush)
        CLIENT_SPACE_AWAIT(rc, c.space, error, (even_if_lost ? space_give_up : space_find)(c.space->space, c.settings.name, &c.bucket, error));
    if (rc == DSDN_E_NOT_FOUND && c.space) (void)seal_explain_missing(c.space->space, c.settings.name, error);
    if (!rc) rc = action->run(&c, error);
    if (!rc && action->run != status) dsdn_text_member_u64(answer_details(), "space", c.options->space);
    if (!rc && action->run != status && c.bucket) client_describe_bucket(answer_details(), c.bucket);
    if (c.bucket) note_bucket(c.bucket);
    if (c.bucket) bucket_release(c.bucket);
    bool had_service = !rc && action->run == delete && services_exists(c.session.client, &service);
    client_space_close(c.space);
    if (had_service) rc = services_retire(c.session.client, &service, error);
    return session_close(&c.session, rc);
}

/* ---- the command line ---- */

static const struct cli_option bucket_options[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "delete files, versions and snapshots; shorten the history; release or flush without the bucket's writer"},
    {"endpoint", 0, CLI_TEXT, "URL", CLI_OWN(own, endpoint),
     .doc = "also ask the S3 gateway at this URL, now and from now on"},
    {"accept-loss", 0, CLI_FLAG, NULL, CLI_OWN(own, accepts_loss),
     .doc = "take-over, release: give up a gateway's last writes if too few of their nodes answer"},
    {"deleted", 0, CLI_FLAG, NULL, CLI_OWN(own, deleted),
     .doc = "list: the deleted buckets that can still be restored"},
    {"delete", 0, CLI_FLAG, NULL, AT(deletes), .doc = "restore: delete the files that did not exist then"},
    {"dry-run", 'n', CLI_FLAG, NULL, AT(dry_run), .doc = "restore, undelete: print what would be restored, and change nothing; verify: only state the price"},
    {"read-data", 0, CLI_FLAG, NULL, AT(read_data), .doc = "verify: read every copy and every file from the nodes, and write a report"},
    {"restart", 0, CLI_FLAG, NULL, CLI_OWN(own, restarts), .doc = "verify: begin anew, and do not resume an unfinished check"},
    {"before", 0, CLI_TEXT, "TIME", CLI_OWN(own, recover.before), .doc = "recover: trust only the seals from before this time, or `now`"},
    {"output", 'o', CLI_TEXT, "PLACE", AT(output), .words = "FILE", .doc = "recover: write to this folder or dsdn://BUCKET; verify: the folder for the report"},
    {"from-key", 0, CLI_TEXT, "FILE", CLI_OWN(own, recover.from_key), .words = "FILE", .doc = "recover: read a bucket of this key"},
    {"versions", 0, CLI_FLAG, NULL, CLI_OWN(own, recover.versions), .doc = "recover: include every sealed version"},
    {"serve", 0, CLI_FLAG, NULL, CLI_OWN(own, recover.serves), .doc = "recover: serve it read-only over S3, on this machine"},
    {"list", 0, CLI_FLAG, NULL, CLI_OWN(own, recover.list), .doc = "recover: list the seals"},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "snapshot: lock without asking"},
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650,
     .doc = "keep the rent of the space paid for this long (30)"},
    {.name = NULL}};

static const struct cli_scope bucket_scopes[] = {
    {.options = "--copies --cipher --keep --public --erasure --tier --volume-size --versioning --object-lock --lock-mode", .only_with = "create set"},
    {.options = "--lock", .only_with = "create set snapshot"},
    {.options = "--force", .only_with = "create set flush delete release recover"},
    {.options = "--endpoint", .only_with = "flush status take-over release"},
    {.options = "--before --from-key --versions --list --serve --node", .only_with = "recover"},
    {.options = "--accept-loss", .only_with = "take-over release"},
    {.options = "--deleted", .only_with = "list"},
    {.options = "--at", .only_with = "restore undelete verify recover"},
    {.options = "--delete", .only_with = "restore"},
    {.options = "--read-data --restart --no-ignore", .only_with = "verify"},
    {.options = "--exclude --exclude-from --output", .only_with = "verify recover"},
    {.options = "--yes", .only_with = "snapshot"},
    {.options = "--days --gas-price", .not_with = "list status locks history verify"},
    {.options = "--days", .not_with = "fund"},
    {.options = NULL}};

const struct cli_command bucket_command = {
    .name = "bucket",
    .least = 1,
    .most = 4,
    .usage = "bucket create NAME [--tier TIER] [--copies N | --erasure K+M] [--public] [--keep TIME] [--versioning on] [--lock DURATION]\n"
             "bucket list [--deleted]\n"
             "bucket status [NAME]\n"
             "bucket flush [NAME] [--endpoint URL]\n"
             "bucket set NAME OPTION...\n"
             "bucket share|unshare NAME KEY\n"
             "bucket take-over|release|delete NAME [--force]\n"
             "bucket fund TOKENS\n"
             "bucket withdraw TOKENS|all\n"
             "bucket restore NAME [PREFIX] --at WHEN [--delete] [--dry-run]\n"
             "bucket undelete NAME [--at WHEN]\n"
             "bucket verify NAME[/PREFIX] [--read-data | FOLDER] [--at WHEN] [-o REPORTS] [--dry-run | --restart]\n"
             "bucket history|locks|compact|purge NAME\n"
             "bucket snapshot create|delete|list NAME [SNAPSHOT] [--lock DURATION]\n"
             "bucket recover [NAME --list | NAME --before TIME -o PLACE]",
    .doc = "Manages buckets, which hold folders and S3 objects.\n"
           "\n"
           "Settings:\n"
           "  create, set       make a bucket, or change it with the same options\n"
           "  list, status      show the buckets, or the state of one\n"
           "  share, unshare    let the owner of a public key read it at the printed address, or end that\n"
           "Writing:\n"
           "  flush             wait until all writes of this home and of the S3 gateways are in the log\n"
           "  take-over         make this machine the only writer\n"
           "  release           let any machine with the key write\n"
           "Earlier states:\n"
           "  history           list the commits that --at can read\n"
           "  snapshot          keep the current state under a name\n"
           "  restore           bring back an earlier state of a bucket, folder or file; this can be undone\n"
           "  verify            check all commits; with --read-data or a FOLDER to compare, also every copy and file\n"
           "Locks:\n"
           "  locks             show anyone what the log holds locked\n"
           "  recover           read locked data back, even after the theft of the key\n"
           "Removing:\n"
           "  delete, undelete  delete a bucket, or bring a deleted one back\n"
           "  compact           free storage where that saves money\n"
           "  purge             drop the history, and erase deleted data that no snapshot, version or lock keeps\n"
           "Paying (buckets belong to a space with its own balance, which commands top up as needed):\n"
           "  fund, withdraw    give the space more tokens, for a gateway, or take them back",
    .options = {bucket_setting_options, erasure_option, tier_option, bucket_options, node_option, no_ignore_option, cipher_option, at_option, exclude_options, copies_option,
                space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = bucket_scopes,
    .own = &own,
    .run = command_bucket,
};
