/* history.c: `bucket history`, `snapshot`, `compact` and `purge`. */
#include "apps/dsdn/backup_keys.h"
#include "apps/dsdn/places.h"

#include "apps/dsdn/lock.h"
#include "products/storage/client/buckets/bucket_census.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/files/lock.h"
#include "views/events.h"

#include <inttypes.h>
#include <stdlib.h>

struct call {
    struct visit visit;
    const char *snapshot;
    uint64_t lock_s;
    char name[BUCKET_NAME_MAX + 1];
};

/* sequence UINT64_MAX: not known.  name NULL: it is not a snapshot. */
static struct dsdn_text *print_commit(const struct bucket_past *commit, uint64_t sequence, const char *name, const char *remark)
{
    char time[40], batch[32] = "-", root[65];
    struct dsdn_text *t = answer_item(name ? "snapshots" : "commits");
    dsdn_hex_encode(commit->root, 32, root);
    event_time(commit->time_ms, time, sizeof time); /* as --at takes it */
    if (sequence != UINT64_MAX) (void)snprintf(batch, sizeof batch, "seq:%" PRIu64, sequence);
    printf("%6" PRIu64 "  %s  %-14s  %s%s%s\n", commit->generation, time, name ? name : batch, root, *remark ? "  " : "", remark);
    if (name) dsdn_text_member_string(t, "name", name);
    dsdn_text_member_u64(t, "generation", commit->generation);
    dsdn_text_member_u64(t, "time_ms", commit->time_ms);
    if (sequence != UINT64_MAX) dsdn_text_member_u64(t, "sequence", sequence);
    dsdn_text_member_hex(t, "root", commit->root, 32);
    return t;
}

static int history(struct call *c, struct dsdn_error *error)
{
    struct bucket_history h = {0};
    int rc = client_bucket_history(c->visit.space, c->visit.place.bucket, &h, error);
    answer_list("commits");
    for (size_t i = 0; !rc && i < h.commit_cnt; i++) {
        uint64_t sequence = UINT64_MAX;
        (void)client_commit_batch(c->visit.space, &h.commits[i], &sequence, &(struct dsdn_error)DSDN_ERROR_INIT);
        print_commit(&h.commits[i], sequence, NULL, "");
    }
    bucket_history_free(&h);
    return rc;
}

/* ---- snapshots ---- */

static void print_snapshot(struct bucket *b, const struct bucket_snapshot *snapshot)
{
    char remark[128] = "", date[LOCK_DATE_CAP];
    bool sealed = snapshot->locked_ms && seal_holds_snapshot(b, snapshot);
    if (snapshot->locked_ms && snapshot->locked_ms > lock_now(b))
        (void)snprintf(remark, sizeof remark, sealed ? spoken("locked until %s") : spoken("not sealed yet; to be locked until %s"),
                       lock_date(snapshot->locked_ms, date));
    struct dsdn_text *t = print_commit(&snapshot->commit, UINT64_MAX, snapshot->name, remark);
    if (!snapshot->locked_ms) return;
    client_describe_time(t, "locked_until_ms", snapshot->locked_ms);
    client_describe_bool(t, "sealed", sealed);
}

static int list_snapshots(struct call *c, struct dsdn_error *error)
{
    struct bucket_history h = {0};
    int rc = client_bucket_history(c->visit.space, c->visit.place.bucket, &h, error);
    answer_list("snapshots");
    for (size_t i = 0; !rc && i < h.snapshot_cnt; i++) print_snapshot(c->visit.place.bucket, &h.snapshots[i]);
    bucket_history_free(&h);
    return rc;
}

static int change_snapshot(struct call *c, int (*change)(struct bucket *, const char *, uint64_t *, struct dsdn_error *), struct dsdn_error *error)
{
    struct client_space *s = c->visit.space;
    struct bucket *b = c->visit.place.bucket;
    uint64_t serial = 0;
    int rc = client_space_fund(s, &(struct space_need){.copies = bucket_settings(b)->copies}, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, change(b, c->snapshot, &serial, error));
    if (!rc) rc = client_space_flush(s, error);
    return rc ? rc : space_reached(s->space, b, serial, BUCKET_LOG, error);
}

static int create_snapshot(struct call *c, struct dsdn_error *error)
{
    const struct writers_query query = {.bucket = c->name, .flushes = true, .lenient = true, .variable = getenv};
    int rc = client_space_ask_writers(c->visit.space, &query, NULL, error);
    if (rc) return rc;
    warn_of_minutes("--lock", c->visit.session.options->lock);
    return c->lock_s ? lock_snapshot(&c->visit, c->snapshot, c->lock_s, error) : change_snapshot(c, bucket_snapshot_create, error);
}

static int delete_snapshot(struct call *c, struct dsdn_error *error)
{
    return change_snapshot(c, bucket_snapshot_delete, error);
}

/* ---- compact and purge ---- */

static void print_merging(const struct upkeep_report *r)
{
    struct dsdn_text *t = answer_details();
    if (r->merged_volumes)
        say_line(spoken("merged:      %llu bytes of %s into %s"), (unsigned long long)r->merged_bytes, SPOKEN_COUNTED(r->merged_packs, "pack", "packs"),
                 SPOKEN_COUNTED(r->merged_volumes, "volume", "volumes"));
    if (r->replaced_bytes)
        say_line(spoken("replaced:    %llu bytes, which a later run deletes once the log has settled"), (unsigned long long)r->replaced_bytes);
    dsdn_text_member_u64(t, "deleted_volumes", r->deleted_volumes);
    dsdn_text_member_u64(t, "merged_packs", r->merged_packs);
    dsdn_text_member_u64(t, "merged_bytes", r->merged_bytes);
    dsdn_text_member_u64(t, "new_volumes", r->merged_volumes);
    dsdn_text_member_u64(t, "replaced_bytes", r->replaced_bytes);
    dsdn_text_member_u64(t, "locked_bytes", r->locked_bytes);
}

static void print_report(const struct upkeep_report *r)
{
    struct dsdn_text *t = answer_details();
    if (r->deleted_volumes)
        say_line(spoken("deleted:     %llu bytes in %s and %s"), (unsigned long long)r->deleted_bytes, SPOKEN_COUNTED(r->deleted_packs, "pack", "packs"),
                 SPOKEN_COUNTED(r->deleted_volumes, "volume", "volumes"));
    else
        say_line(spoken("deleted:     %llu bytes in %s"), (unsigned long long)r->deleted_bytes, SPOKEN_COUNTED(r->deleted_packs, "pack", "packs"));
    say_line(spoken("moved:       %llu bytes out of %s"), (unsigned long long)r->moved_bytes, SPOKEN_COUNTED(r->rewritten_packs, "pack", "packs"));
    if (r->expired_uploads) say_line(spoken("expired:     %s"), SPOKEN_COUNTED(r->expired_uploads, "unfinished upload", "unfinished uploads"));
    if (r->expired_objects) say_line(spoken("expired:     %s"), SPOKEN_COUNTED(r->expired_objects, "object", "objects"));
    if (r->spared_packs)
        say_line(spoken("left:        %llu bytes in %s that a writer may still need"), (unsigned long long)r->spared_bytes,
                 SPOKEN_COUNTED(r->spared_packs, "pack", "packs"));
    dsdn_text_member_u64(t, "deleted_packs", r->deleted_packs);
    dsdn_text_member_u64(t, "deleted_bytes", r->deleted_bytes);
    dsdn_text_member_u64(t, "rewritten_packs", r->rewritten_packs);
    dsdn_text_member_u64(t, "moved_bytes", r->moved_bytes);
    dsdn_text_member_u64(t, "expired_uploads", r->expired_uploads);
    dsdn_text_member_u64(t, "left_packs", r->spared_packs);
    dsdn_text_member_u64(t, "left_bytes", r->spared_bytes);
    dsdn_text_member_u64(t, "snapshot_bytes", r->snapshot_bytes);
    dsdn_text_member_u64(t, "expired_objects", r->expired_objects);
    print_merging(r);
}

static int compact(struct call *c, struct dsdn_error *error)
{
    struct upkeep_report report;
    int rc = client_bucket_upkeep(c->visit.space, c->name, UPKEEP_COMPACT, &report, error);
    if (!rc) print_report(&report);
    return rc;
}

/* A history that cannot be read does not stop a purge. */
static int announce_purge(struct call *c, struct bucket_usage *usage, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!c->visit.place.bucket) return DSDN_OK;
    int rc = client_space_flush(c->visit.space, error);
    if (rc) return rc;
    if ((rc = client_bucket_survey(c->visit.space, c->visit.place.bucket, usage, &why))) {
        if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
        agent_warn(c->visit.session.client, spoken("warning: it is not known how much the purge will rewrite: %s"), why.message);
        return DSDN_OK;
    }
    say_line(spoken("to rewrite:  about %llu bytes; it is safe to interrupt this"), (unsigned long long)usage->purge_bytes);
    (void)fflush(stdout);
    dsdn_text_member_u64(answer_details(), "estimated_bytes", usage->purge_bytes);
    dsdn_text_member_u64(answer_details(), "old_version_bytes", usage->version_bytes);
    return DSDN_OK;
}

static int report_locks(struct call *c, struct dsdn_error *error)
{
    struct locked_day *days;
    size_t cnt;
    char date[40] = "now";
    int rc = client_bucket_locked_days(c->visit.space, c->name, &days, &cnt, error);
    answer_list("locked");
    for (size_t i = 0; i < cnt; i++) {
        struct dsdn_text *t = answer_item("locked");
        event_time(days[i].until_ms, date, sizeof date);
        say_line(spoken("locked:      %llu bytes in %s until %s"), (unsigned long long)days[i].bytes, SPOKEN_COUNTED(days[i].volumes, "volume", "volumes"), date);
        dsdn_text_member_u64(t, "until_ms", days[i].until_ms);
        dsdn_text_member_u64(t, "volumes", days[i].volumes);
        dsdn_text_member_u64(t, "bytes", days[i].bytes);
    }
    free(days);
    return rc ? rc : dsdn_fail(error, DSDN_E_INCOMPLETE, "locked volumes keep all their bytes until %s; purge again then", date);
}

static int purge(struct call *c, struct dsdn_error *error)
{
    struct upkeep_report report;
    struct bucket_usage usage = {.versions = 0};
    int rc = announce_purge(c, &usage, error);
    if (rc || (rc = client_bucket_upkeep(c->visit.space, c->name, UPKEEP_PURGE, &report, error))) return rc;
    print_report(&report);
    if (usage.versions)
        agent_warn(c->visit.session.client, spoken("warning: %llu bytes remain in %s; `dsdn ls --versions` lists them: remove them and purge again"),
                   (unsigned long long)usage.version_bytes, SPOKEN_COUNTED(usage.versions, "old version", "old versions"));
    if (report.snapshot_bytes && c->visit.place.bucket) {
        say_line(spoken("these snapshots still hold %llu old bytes:"), (unsigned long long)report.snapshot_bytes);
        rc = list_snapshots(c, error);
    }
    if (!rc && report.locked_bytes) rc = report_locks(c, error);
    if (rc) return rc;
    if (report.spared_packs)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "some old packs are in use, or were written elsewhere within a day; purge again later");
    if (!usage.versions && !(report.snapshot_bytes && c->visit.place.bucket)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the nodes still have old data, as reported above; remove those %s, and purge again",
                     !usage.versions ? "snapshots" : report.snapshot_bytes ? "versions and snapshots" : "versions");
}

/* ---- the command ---- */

static const struct action {
    const char *name, *verb; /* verb NULL: none */
    enum { READS, NAMES_SNAPSHOT, MAY_BE_DELETED } kind;
    int (*run)(struct call *c, struct dsdn_error *error);
} actions[] = {{"history", NULL, READS, history},
               {"compact", NULL, MAY_BE_DELETED, compact},
               {"purge", NULL, MAY_BE_DELETED, purge},
               {"snapshot", "list", READS, list_snapshots},
               {"snapshot", "create", NAMES_SNAPSHOT, create_snapshot},
               {"snapshot", "delete", NAMES_SNAPSHOT, delete_snapshot},
               {.name = NULL}};

bool is_history_action(const char *name)
{
    const struct action *a = actions;
    while (a->name && strcmp(a->name, name) != 0) a++;
    return a->name != NULL;
}

static bool matches(const struct action *a, const struct cli_arguments *arguments)
{
    if (strcmp(a->name, arguments->items[0]) != 0 ||
        arguments->cnt != 2u + (a->verb != NULL) + (a->kind == NAMES_SNAPSHOT))
        return false;
    return !a->verb || strcmp(a->verb, arguments->items[1]) == 0;
}

/* Actions apply --at themselves. */
static int open_head(struct call *c, const struct action *a, const struct options *o, const char *address,
                     struct dsdn_error *error)
{
    const struct client_space_options how = {.writes = a->kind != READS, .with_deleted = a->run == history};
    int rc = visit_open_as(&c->visit, o, how, error);
    c->visit.folders.host.rewind = NULL;
    if (!rc && a->kind == READS) return visit_resolve_to_read(&c->visit, address, 0, error);
    return rc ? rc
              : folder_resolve(&c->visit.folders, address, a->kind == MAY_BE_DELETED ? FOLDER_NEW : 0,
                               &c->visit.place, error);
}

int command_bucket_history(const struct options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct call c = {.snapshot = NULL};
    struct folder_address parsed;
    char address[BUCKET_ADDRESS_CAP + FOLDER_KEY_CAP];
    const struct action *a = actions;
    while (a->name && !matches(a, arguments)) a++;
    if (!a->name && strcmp(arguments->items[0], "snapshot") != 0) return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn bucket %s NAME", arguments->items[0]);
    if (!a->name || (a->kind == READS && o->days))
        return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn bucket snapshot create|delete NAME SNAPSHOT, or snapshot list NAME");
    const char *bucket = arguments->items[a->verb ? 2 : 1];
    (void)snprintf(address, sizeof address, "%s%s", folder_is_address(bucket) ? "" : FOLDER_SCHEME, bucket);
    int rc = folder_address_parse(address, &parsed, error);
    if (rc) return rc;
    if (*parsed.key || (a->kind != READS && !*parsed.name))
        return dsdn_fail(error, DSDN_E_USAGE, "`bucket %s` needs the name of a whole bucket", a->name);
    if (a->kind == NAMES_SNAPSHOT && (rc = bucket_snapshot_name_check(c.snapshot = arguments->items[3], error))) return rc;
    if (o->lock && a->run != create_snapshot) return dsdn_fail(error, DSDN_E_USAGE, "--lock is for `snapshot create`");
    if (o->lock && (rc = client_lock_parse(o->lock, &c.lock_s, error))) return rc;
    memcpy(c.name, parsed.name, sizeof c.name);
    rc = open_head(&c, a, o, address, error);
    if (!rc) client_describe_name(answer_details(), "name", c.visit.place.name);
    if (!rc && c.snapshot) client_describe_name(answer_details(), "snapshot", c.snapshot);
    return visit_close(&c.visit, rc ? rc : a->run(&c, error));
}
