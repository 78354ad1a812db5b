/* restore_backup.c: the command `restore` (docs/reference/backups.md#restoring). */
#include "apps/dsdn/backup_check.h"
#include "apps/dsdn/backup_keys.h"
#include "apps/dsdn/backup_server.h"
#include "apps/dsdn/lock.h"
#include "apps/dsdn/recover.h"
#include "products/storage/client/backup/restore.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/spares.h"
#include "products/storage/client/buckets/outdated.h"
#include "products/storage/remote/read_advice.h"

#include <stdlib.h>

/* Options that only this file reads. */
static struct recover_flags own;

int restore_state(struct visit *v, struct folder_place *state, const char *snapshot, const char *folder,
                  const char *target, struct dsdn_error *error)
{
    struct backup_server server;
    const struct backup_source source = {
        &v->folders, state, snapshot, folder, backup_server_init(&server, v), v->space->options.number};
    int rc = backup_restore(&source, target, error);
    if (rc) return rc;
    session_clear_line(&v->session);
    answer_list("actions");
    dsdn_text_member_u64(answer_details(), "gaps", v->folders.totals.failed);
    if (v->folders.totals.failed)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the restore of %s has %s, as reported above; the rest is done", snapshot,
                         COUNTED(v->folders.totals.failed, "gap", "gaps"));
    if (!v->folders.options.dry_run) say_line(spoken("restored the snapshot %s"), snapshot);
    return DSDN_OK;
}

static int choose_by_time(const struct client_moment *moment, struct backup_choice *choice,
                          struct dsdn_error *error)
{
    int rc = backup_choose_at(choice, NULL, moment->number, error);
    if (rc != DSDN_E_NOT_FOUND || !moment->day_last_ms ||
        backup_snapshot_at(&choice->history, NULL, moment->number))
        return rc;
    rc = backup_choose_at(choice, NULL, moment->day_last_ms, error);
    if (!rc) answer_warn("%s", spoken("warning: no backup is that old, so this is the last one of that day"));
    return rc;
}

static int choose(const struct visit *v, struct backup_choice *choice, struct dsdn_error *error)
{
    const char *at = v->session.options->at;
    if (!at) return backup_choose(choice, error);
    warn_of_future(at, &v->moment);
    if (v->moment.kind == MOMENT_SNAPSHOT) return backup_choose_at(choice, at, 0, error);
    if (v->moment.kind == MOMENT_TIME) return choose_by_time(&v->moment, choice, error);
    return dsdn_fail(error, DSDN_E_USAGE, "here --at takes a time or the name of a snapshot");
}

static int restore(struct visit *v, const struct folder_address *source, const char *target,
                   struct dsdn_error *error)
{
    struct backup_home home = {
        .dir = v->session.home, .bucket = source->name, .space = v->session.options->space};
    struct visit_check c;
    struct backup_night *night = &c.check.choice.night;
    char wanted[FOLDER_KEY_CAP + 1];
    size_t len = strlen(source->key);
    (void)snprintf(wanted, sizeof wanted, "/%.*s", (int)len - (len && source->key[len - 1] == '/'),
                   source->key);
    visit_check_init(&c, v, &home);
    c.check.choice.wanted = wanted;
    const char *at = v->session.options->at;
    const char *snapshot = at && v->moment.kind == MOMENT_SNAPSHOT ? at : NULL;
    uint64_t time_ms = at && v->moment.kind == MOMENT_TIME ? v->moment.number : UINT64_MAX;
    v->folders.host.rewind = NULL;
    if (backup_home_load(&home, error)) agent_warn(v->session.client, "warning: %s", error->message);
    int rc = backup_find_source(&v->folders, source->name, snapshot, time_ms, &v->place, error);
    if (!rc) rc = choose(v, &c.check.choice, error);
    if (!rc) {
        client_describe_name(answer_details(), "name", source->name);
        client_describe_name(answer_details(), "snapshot", night->name);
        if (!own.serves) rc = restore_state(v, &night->state, night->name, source->key, target, error);
        /* This reads earlier snapshots, whose nodes must not hold up the restore. */
        if (!at && !v->folders.stopped && (!rc || rc == DSDN_E_INCOMPLETE))
            backup_warn_of_weakening(&c.check);
        if (own.serves)
            rc = backup_serve(v, &night->state, error);
        else if (!rc && c.check.choice.altered.code)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "%s; --at or --before restores an earlier state",
                           c.check.choice.altered.message);
        else if (!rc && !at && !v->folders.options.dry_run)
            rc = client_outdated_check_bucket(v->space, v->place.bucket, v->place.id.owner, "download",
                                              getenv, error);
    }
    backup_check_free(&c.check);
    backup_home_free(&home);
    return rc;
}

static int command_restore(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const char *address = arguments->items[0], *target = arguments->cnt > 1 ? arguments->items[1] : o->output;
    struct folder_address source;
    struct visit v;
    if (!folder_is_address(address) || folder_address_parse(address, &source, error) || !*source.name ||
        arguments->cnt + (o->output != NULL) + own.serves != 2 ||
        (target ? folder_is_address(target) : *source.key))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "usage: dsdn restore dsdn://BUCKET[/PATH] FOLDER, or restore dsdn://BUCKET --serve");
    own.restores = true;
    if (own.before || own.from_key) {
        const struct cli_arguments same = {.items = {"recover", address, target}, .cnt = arguments->cnt + 1};
        return command_bucket_recover(o, &own, &same, error);
    }
    int rc = visit_open_backup(&v, o, source.name, error);
    if (!rc)
        read_payer_advise(v.session.client->reads,
                          "this account has too few, and another can pay with --from-key and --before");
    return visit_close(&v, rc ? rc : restore(&v, &source, target, error));
}

static const struct cli_option restore_options[] = {
    {"at", 0, CLI_TEXT, "WHEN", AT(at), .doc = "take this snapshot, or the last one until this time"},
    {"before", 0, CLI_TEXT, "TIME", CLI_OWN(own, before),
     .doc = "after a break-in: take the last snapshot that was locked before this time"},
    {"from-key", 0, CLI_TEXT, "FILE", CLI_OWN(own, from_key), .words = "FILE",
     .doc = "with --before: read a backup of this key; your own account pays"},
    {"output", 'o', CLI_TEXT, "FOLDER", AT(output), .words = "DIR", .doc = "the same as the second argument"},
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "restore into a folder that has files, and replace those that differ"},
    {"delete", 0, CLI_FLAG, NULL, AT(deletes),
     .doc = "also remove what the snapshot lacks, including files that the backup has excluded"},
    {"serve", 0, CLI_FLAG, NULL, CLI_OWN(own, serves),
     .doc = "serve the snapshot read-only over S3, on this machine"},
    {.name = NULL}};

static const struct cli_scope restore_scopes[] = {
    {.options = "--force --delete --dry-run --exclude --exclude-from", .not_with = "--serve"},
    {.options = NULL}};

const struct cli_command restore_command = {
    .name = "restore",
    .least = 1,
    .most = 2,
    .usage = "restore dsdn://BUCKET[/PATH] FOLDER [--at WHEN] [--before TIME]\n"
             "restore dsdn://BUCKET --serve [--at WHEN] [--before TIME]",
    .doc = "Restores the snapshot that `dsdn backup --check` vouches for, with owners, times and links.\n"
           "If anything is missing or differs from its source, it names that and exits with status 6.",
    .options = {restore_options, node_option, exclude_options, dry_run_option, space_option, NETWORK_OPTIONS},
    .scopes = restore_scopes,
    .own = &own,
    .run = command_restore,
};
