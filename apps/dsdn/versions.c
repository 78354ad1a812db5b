/* versions.c: lists and removes the versions of a bucket's files. */
#include "apps/dsdn/versions.h"

#include "apps/dsdn/excludes.h"
#include "products/storage/client/buckets/bucket_versions.h"
#include "products/storage/buckets/lock.h"
#include "views/events.h"

#include <inttypes.h>
#include <stdlib.h>

struct call {
    struct visit visit;
    uint64_t cnt;
    bool has_others; /* keys in the folder were passed over */
};

static int fail_no_versions(const struct folder_place *place, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "bucket %s has no versions of a key or folder \"%.200s\"",
                     place->name, place->key);
}

/* ---- listing ---- */

static int end_line(struct call *c, const struct bucket_entry *e, uint64_t generation,
                    struct dsdn_error *error)
{
    c->cnt++;
    client_describe_version(answer_item("entries"), e, generation);
    print_safe(stdout, (const char *)e->key.bytes);
    putchar('\n');
    return ferror(stdout) ? dsdn_fail(error, DSDN_E_IO, "cannot write to standard output") : DSDN_OK;
}

static void print_lock(const struct bucket_entry *e)
{
    const struct version_lock lock = lock_of(e);
    char date[LOCK_DATE_CAP];
    printf("%-10s %-20s %-4s ", lock.mode ? lock_mode_name(lock.mode) : "-",
           lock.mode ? lock_date(lock.until_ms, date) : "-", lock.hold ? "hold" : "-");
}

/* ID TIME latest|old SIZE|marker KEY; --long adds MODE UNTIL hold before the key. */
static int print_version(void *self, const struct bucket_entry *e, uint64_t generation,
                         struct dsdn_error *error)
{
    struct call *c = self;
    char id[VERSION_TEXT_CAP], time[40], size[24] = "marker";
    version_id_text(version_id_of(e), id);
    event_time(e->time_ms, time, sizeof time);
    if (!version_is_marker(e)) (void)snprintf(size, sizeof size, "%" PRIu64, e->size);
    printf("%-32s %s %-6s %12s ", id, time, version_replaced_ms(e) ? "old" : "latest", size);
    if (c->visit.session.options->long_form) print_lock(e);
    return end_line(c, e, generation, error);
}

/* SIZE KEY, or with --long: ID|commit:N TIME SIZE KEY. */
static int print_deleted(void *self, const struct bucket_entry *e, uint64_t generation,
                         struct dsdn_error *error)
{
    struct call *c = self;
    char source[VERSION_TEXT_CAP], time[40];
    version_id_text(version_id_of(e), source);
    if (generation) (void)snprintf(source, sizeof source, "commit:%" PRIu64, generation);
    event_time(e->time_ms, time, sizeof time);
    if (c->visit.session.options->long_form)
        printf("%-32s %s %12" PRIu64 " ", source, time, e->size);
    else
        printf("%" PRIu64 " ", e->size);
    return end_line(c, e, generation, error);
}

int list_versions(const struct options *o, const char *address, struct dsdn_error *error)
{
    struct call c = {.cnt = 0};
    struct visit *v = &c.visit;
    if (o->versions.deleted && (o->versions.all || o->at))
        return dsdn_fail(error, DSDN_E_USAGE, "--deleted cannot be used with --versions or --at");
    int rc = visit_open(v, o, false, error);
    if (!rc) rc = folder_resolve(&v->folders, address, FOLDER_PATH, &v->place, error);
    if (!rc && o->versions.deleted)
        rc = client_deleted_list(v->space, v->place.bucket, v->place.key, print_deleted, &c, error);
    if (!rc && o->versions.all)
        rc = client_versions_list(v->space, v->place.bucket, v->place.key, print_version, &c, error);
    if (!rc && o->versions.all && !c.cnt && *v->place.key) rc = fail_no_versions(&v->place, error);
    return visit_close(v, rc);
}

/* ---- removing ---- */

static int remove_version(struct visit *v, const struct bucket_entry *e, struct dsdn_error *error)
{
    char id[VERSION_TEXT_CAP];
    const struct options *o = v->session.options;
    int rc = client_version_remove(v->space, v->place.bucket, e, o->versions.bypass, error);
    if (rc) return rc;
    v->folders.totals.deleted++;
    struct dsdn_text *t = answer_item("actions");
    version_id_text(version_id_of(e), id);
    client_describe_folder_event(
        t, &(struct folder_event){FOLDER_DELETE, (const char *)e->key.bytes, NULL, e->size});
    dsdn_text_member_string(t, "version_id", id);
    if (!o->dry_run) return DSDN_OK;
    printf("delete %s ", id);
    print_safe(stdout, (const char *)e->key.bytes);
    putchar('\n');
    return DSDN_OK;
}

static int remove_one(struct visit *v, struct dsdn_error *error)
{
    struct bucket_entry *e = NULL;
    int rc = client_version_get(v->space, v->place.bucket, v->place.key, v->session.options->versions.id, &e,
                                error);
    if (!rc) rc = remove_version(v, e, error);
    free(e);
    return rc;
}

static bool is_chosen(const struct visit *v, const struct bucket_entry *e)
{
    return v->session.options->recursive || (!v->place.is_folder && e->key.len == strlen(v->place.key));
}

static int check_listed(void *self, const struct bucket_entry *e, uint64_t generation,
                        struct dsdn_error *error)
{
    struct call *c = self;
    const struct version_lock lock = lock_of(e);
    struct dsdn_error why = DSDN_ERROR_INIT;
    (void)generation;
    c->has_others |= !is_chosen(&c->visit, e);
    if (!is_chosen(&c->visit, e)) return DSDN_OK;
    c->cnt++;
    int rc = lock_check_remove(&lock, lock_now(c->visit.place.bucket),
                               c->visit.session.options->versions.bypass, &why);
    return rc ? dsdn_fail(error, rc, "nothing was removed: \"%.200s\": %s", (const char *)e->key.bytes,
                          why.message)
              : DSDN_OK;
}

static int remove_listed(void *self, const struct bucket_entry *e, uint64_t generation,
                         struct dsdn_error *error)
{
    (void)generation;
    return is_chosen(self, e) ? remove_version(self, e, error) : DSDN_OK;
}

/* Locks are checked first, or an old version that is locked would become the latest. */
static int remove_all(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    int rc = client_versions_list(v->space, v->place.bucket, v->place.key, check_listed, c, error);
    if (rc) return rc;
    if (c->cnt) return client_versions_list(v->space, v->place.bucket, v->place.key, remove_listed, v, error);
    if (c->has_others)
        return dsdn_fail(error, DSDN_E_USAGE, "this is a folder; -r removes the versions of all its files");
    return *v->place.key ? fail_no_versions(&v->place, error) : DSDN_OK;
}

int remove_versions(const struct options *o, const char *address, struct dsdn_error *error)
{
    struct call c = {.cnt = 0};
    struct visit *v = &c.visit;
    if (!folder_is_address(address))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--version-id and --versions need an address, such as dsdn://photos/a.jpg");
    if (o->all || excludes_given(o) || (o->versions.id && (o->versions.all || o->recursive)))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "usage: dsdn delete ADDRESS --version-id ID, or --versions [--recursive]");
    int rc = visit_open(v, o, true, error);
    if (!rc) rc = folder_resolve(&v->folders, address, FOLDER_PATH, &v->place, error);
    if (!rc) rc = o->versions.id ? remove_one(v, error) : remove_all(&c, error);
    return visit_close(v, rc ? rc : visit_finish(v, false, error));
}

/* ---- the command line ---- */

const struct cli_option version_option[] = {
    {"version-id", 0, CLI_TEXT, "ID", AT(versions.id),
     .doc = "one version of a bucket's file, as `ls --versions` shows it\n"
            "`get` reads this version, `delete` removes it, and `undelete` makes it current."},
    {.name = NULL}};

const struct cli_option version_listing_options[] = {
    {"versions", 0, CLI_FLAG, NULL, AT(versions.all),
     .doc = "list all versions and delete markers; implies -r"},
    {"deleted", 0, CLI_FLAG, NULL, AT(versions.deleted),
     .doc = "list the files that `undelete` can bring back; implies -r"},
    {.name = NULL}};

const struct cli_option version_removal_options[] = {
    {"versions", 0, CLI_FLAG, NULL, AT(versions.all),
     .doc = "remove all versions of a bucket's file or folder"},
    {"bypass-governance", 0, CLI_FLAG, NULL, AT(versions.bypass),
     .doc = "also remove versions that are locked in GOVERNANCE mode"},
    {.name = NULL}};
