/* restore.c: `undelete`, `bucket undelete` and `bucket restore`. */
#include "apps/dsdn/versions.h"

#include "products/storage/client/buckets/bucket_restore.h"
#include "log/typed.h"

#include <stdlib.h>

struct call {
    struct visit visit;
    struct restoration done;
};

/* Only a dry run lists the keys, which may be millions. */
static void print_step(void *self, const struct restore_step *step)
{
    const struct visit *v = self;
    const char *key = (const char *)step->entry->key.bytes,
               *action = step->action == RESTORE_DELETE ? "delete" : "restore";
    if (step->action == RESTORE_REMOVED) {
        agent_warn(v->session.client, spoken("failed: %s: %s"), key,
                   spoken("its version of that time has been removed"));
    } else if (v->session.options->dry_run) {
        struct dsdn_text *t = answer_item("actions");
        dsdn_text_member_string(t, "action", action);
        client_describe_name(t, "name", key);
        dsdn_text_member_u64(t, "size", step->entry->size);
        printf("%s ", action);
        print_safe(stdout, key);
        putchar('\n');
    }
}

/* visit_close is due after a failure too. */
static int open_call(struct call *c, const struct options *o, const char *address, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    int rc = visit_open_as(v, o, (struct client_space_options){.writes = !o->dry_run, .plans = true, .with_deleted = true},
                           error);
    v->folders.host.rewind = NULL;
    if (!rc && o->at) warn_of_future(o->at, &v->moment);
    if (!rc) rc = folder_resolve(&v->folders, address, FOLDER_PATH, &v->place, error);
    if (!rc) client_describe_name(answer_details(), "name", v->place.name);
    c->done = (struct restoration){.space = v->space,
                                   .bucket = v->place.bucket,
                                   .path = v->place.key,
                                   .variable = getenv,
                                   .each = print_step,
                                   .self = v};
    return rc;
}

static void print_totals(const struct call *c)
{
    const struct restoration *r = &c->done;
    if (r->generation)
        say_line(spoken("restored:    %s from commit %llu"), SPOKEN_COUNTED(r->restored, "file", "files"),
                 (unsigned long long)r->generation);
    else
        say_line(spoken("restored:    %s"), SPOKEN_COUNTED(r->restored, "file", "files"));
    if (r->deleted) say_line(spoken("deleted:     %s"), SPOKEN_COUNTED(r->deleted, "file", "files"));
    if (r->unchanged)
        say_line(spoken("left:        %s that the bucket has already"),
                 SPOKEN_COUNTED(r->unchanged, "file", "files"));
    if (c->visit.session.options->dry_run) say_line("%s", spoken("dry run:     nothing was changed"));
    client_describe_restoration(answer_details(), r);
}

/* ---- bucket restore and bucket undelete ---- */

static void print_undo(const struct call *c)
{
    const struct options *o = c->visit.session.options;
    const char *path = c->done.path;
    char quoted[4 * FOLDER_KEY_CAP], space[32] = "", *at = quoted;
    if (!*c->done.undo || o->dry_run) return;
    for (; *path; path++) at = *path == '\'' ? stpcpy(at, "'\\''") : mempcpy(at, path, 1);
    quoted[dsdn_shown(quoted, (size_t)(at - quoted))] = 0;
    if (o->space) (void)snprintf(space, sizeof space, " --space %u", o->space);
    printf("%s dsdn bucket restore %s", spoken("to undo:    "), c->visit.place.name);
    if (*quoted) printf("/'%s'", quoted);
    printf(" --at %s --delete%s\n", c->done.undo, space);
}

static int restore(struct call *c, struct dsdn_error *error)
{
    int rc = client_bucket_restore(&c->done, &c->visit.moment,
                                   c->visit.session.options->deletes ? RESTORE_EXACT : RESTORE_FILES, error);
    if (rc) return rc;
    print_totals(c);
    if (c->done.newer)
        say_line(spoken("newer:       %s, which --delete would remove"),
                 SPOKEN_COUNTED(c->done.newer, "file", "files"));
    print_undo(c);
    return client_bucket_check_restored(&c->done, error);
}

static int undelete_bucket(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    bool has_moment = v->session.options->at != NULL;
    int rc = client_bucket_restore(&c->done, has_moment ? &v->moment : NULL, RESTORE_MISSING, error);
    if (rc) return rc;
    print_totals(c);
    if (!has_moment)
        agent_warn(
            v->session.client,
            spoken("files that were deleted before that commit need --at; see `dsdn bucket history %s`"),
            v->place.name);
    return client_bucket_check_restored(&c->done, error);
}

bool is_restore_action(const char *name)
{
    return strcmp(name, "restore") == 0 || strcmp(name, "undelete") == 0;
}

int command_bucket_restore(const struct options *o, const struct cli_arguments *arguments,
                           struct dsdn_error *error)
{
    bool restores = strcmp(arguments->items[0], "restore") == 0;
    char address[BUCKET_ADDRESS_CAP + FOLDER_KEY_CAP];
    struct folder_address parsed;
    struct call c;
    if (restores ? arguments->cnt < 2 || arguments->cnt > 3 || !o->at : arguments->cnt != 2)
        return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn bucket %s",
                         restores ? "restore NAME [PREFIX] --at WHEN [--delete]" : "undelete NAME");
    const char *bucket = arguments->items[1], *prefix = arguments->cnt == 3 ? arguments->items[2] : "";
    bool needs_slash = *prefix && (!*bucket || bucket[strlen(bucket) - 1] != '/');
    (void)snprintf(address, sizeof address, "%s%s%s%s", folder_is_address(bucket) ? "" : FOLDER_SCHEME,
                   bucket, needs_slash ? "/" : "", prefix);
    int rc = folder_address_parse(address, &parsed, error);
    if (rc) return rc;
    if (!restores && (*parsed.key || !*parsed.name))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "`bucket undelete` needs the name of a whole bucket; `dsdn undelete` brings back files");
    client_describe_bool(answer_details(), "dry_run", o->dry_run);
    rc = open_call(&c, o, address, error);
    return visit_close(&c.visit, rc ? rc : (restores ? restore : undelete_bucket)(&c, error));
}

/* ---- undelete ---- */

static int command_undelete(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct call c;
    if (!folder_is_address(arguments->items[0]))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "undelete needs an address, such as dsdn://photos/a.jpg; a file outside buckets has no history");
    if (o->versions.id && o->recursive)
        return dsdn_fail(error, DSDN_E_USAGE, "--version-id is for one file; leave out -r");
    int rc = open_call(&c, o, arguments->items[0], error);
    if (!rc)
        rc = o->versions.id ? client_bucket_revert(&c.done, o->versions.id, error)
                            : client_bucket_undelete(&c.done, o->recursive, error);
    if (!rc) print_totals(&c);
    return visit_close(&c.visit, rc);
}

static const struct cli_option undelete_options[] = {
    {"recursive", 'r', CLI_FLAG, NULL, AT(recursive),
     .doc = "bring back all deleted files of a folder, even if its slash is left out"},
    {.name = NULL}};

const struct cli_command undelete_command = {
    .name = "undelete",
    .least = 1,
    .most = 1,
    .usage = "undelete dsdn://BUCKET/KEY [--version-id ID]\n"
             "undelete dsdn://BUCKET[/FOLDER/]",
    .doc =
        "Brings back the files that `ls --deleted` shows, from their versions or the bucket's history.  With --version-id, it makes a\n"
        "copy of that version the current one.  To undo all changes since a moment, use `bucket restore`.",
    .options = {undelete_options, version_option, dry_run_option, space_option, PAYMENT_OPTIONS,
                NETWORK_OPTIONS},
    .run = command_undelete,
};
