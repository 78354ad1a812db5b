/* folders.c: `sync`, `mv` and `share`, and `upload`, `get` and `delete` for buckets. */
#include "apps/dsdn/backup_keys.h"
#include "apps/dsdn/places.h"

#include "apps/dsdn/bucket_settings.h"
#include "apps/dsdn/excludes.h"
#include "products/storage/client/buckets/outdated.h"
#include "products/storage/client/files/tier.h"
#include "log/typed.h"
#include "views/address.h"
#include "products/storage/buckets/seal.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The last component of a path or key; "." and ".." give the folder's own name.  The result is for free(); NULL: no memory. */
static char *base_name(const char *path, bool local)
{
    char whole[PATH_MAX];
    size_t end = strlen(path), start;
    while (end && path[end - 1] == '/') end--;
    for (start = end; start && path[start - 1] != '/';) start--;
    bool dots = end - start <= 2 && strspn(path + start, ".") >= end - start;
    return local && dots && realpath(path, whole) ? strdup(strrchr(whole, '/') + 1) : strndup(path + start, end - start);
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a name");
}

/* ---- upload and sync ---- */

static int send_sources(struct visit *v, const struct folder_source *sources, uint32_t cnt, bool exclusive, struct dsdn_error *error)
{
    const struct options *o = v->session.options;
    struct folder_bucket bucket = {.which = options_bucket_changes(o), .exclusive = exclusive};
    bool is_new = !v->place.bucket;
    int rc = options_for_bucket(o, v->place.name, &bucket.settings, error);
    if (!rc) rc = client_tier_offer_bucket(v->space, v->place.bucket, bucket.which, &bucket.settings, error);
    if (!rc) rc = folder_send(&v->folders, sources, cnt, &v->place, &bucket, error);
    if (!rc && is_new) agent_info(v->session.client, o->is_public ? spoken("new public bucket: dsdn://%s") : spoken("new private bucket: dsdn://%s"), v->place.name);
    return rc;
}

/* A folder's content goes to the address.  Several sources keep their names, as with cp. */
static int name_and_send(struct visit *v, const char *const *paths, uint32_t cnt, bool exclusive, struct dsdn_error *error)
{
    static struct folder_source sources[CLI_ARGUMENTS_MAX];
    const char *name = exclusive ? NULL : v->session.options->name;
    bool is_stream = strcmp(*paths, "-") == 0, keeps_name = cnt > 1 || (v->place.is_folder && !is_folder(*paths));
    int rc = DSDN_OK;
    if (name && (cnt > 1 || !keeps_name)) return dsdn_fail(error, DSDN_E_USAGE, "the address already gives the name; leave out --name");
    if (is_stream && keeps_name && !name) return dsdn_fail(error, DSDN_E_USAGE, "standard input needs a key in the address, or --name");
    for (uint32_t i = 0; i < cnt; i++) {
        sources[i] = (struct folder_source){is_stream ? NULL : paths[i], !keeps_name ? strdup("") : name ? strdup(name) : base_name(paths[i], true), STDIN_FILENO};
        if (!sources[i].name) rc = no_memory(error);
    }
    if (!rc) rc = send_sources(v, sources, cnt, exclusive, error);
    for (uint32_t i = 0; i < cnt; i++) free((void *)sources[i].name);
    return rc;
}

static int address_of_folder(const struct options *o, const char *path, char address[BUCKET_ADDRESS_CAP], struct dsdn_error *error)
{
    char name[BUCKET_NAME_MAX + 1], *folder = o->name ? strdup(o->name) : base_name(path, true);
    int rc = folder ? folder_bucket_name(folder, name, error) : no_memory(error);
    if (!rc && folder && strcmp(name, folder) != 0) {
        folder[dsdn_shown(folder, strlen(folder))] = 0;
        (void)fprintf(stderr, spoken("`%s` is not a valid bucket name (3 to 63 of a-z, 0-9, - and .); using %s"), folder, name);
        (void)fputc('\n', stderr);
    }
    if (!rc) (void)snprintf(address, BUCKET_ADDRESS_CAP, FOLDER_SCHEME "%s", name);
    free(folder);
    return rc;
}

static int upload(const struct options *o, const char *const *paths, uint32_t cnt, const char *address, bool names, struct dsdn_error *error)
{
    char derived[BUCKET_ADDRESS_CAP];
    struct visit v;
    if (o->readers.cnt && address && !is_folder(*paths))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--reader is for files outside buckets, so leave out the dsdn:// address; `dsdn share` adds a reader to a whole bucket");
    if (o->readers.cnt) return dsdn_fail(error, DSDN_E_USAGE, "--reader is for single files; `dsdn share` adds a reader to a bucket");
    int rc = address ? DSDN_OK : address_of_folder(o, *paths, derived, error);
    if (rc) return rc;
    rc = visit_open(&v, o, true, error);
    if (!rc) rc = folder_resolve(&v.folders, address ? address : derived, FOLDER_NEW | (cnt > 1 || is_folder(*paths) ? FOLDER_PREFIX : 0), &v.place, error);
    if (!rc) rc = name_and_send(&v, paths, cnt, !address, error);
    return visit_close(&v, rc ? rc : visit_finish(&v, names, error));
}

int upload_to_bucket(const struct options *o, const char *const *paths, uint32_t cnt, const char *address, struct dsdn_error *error)
{
    return upload(o, paths, cnt, address, true, error);
}

/* After a break-in, a restore would otherwise succeed with nothing. */
static void warn_if_emptied(const struct visit *v)
{
    const struct folder_totals *t = &v->folders.totals;
    if (t->copied || t->updated || t->unchanged || t->failed || v->place.foreign) return;
    if (seal_explain_missing(v->space->space, v->place.name, NULL))
        agent_warn(v->session.client,
                   spoken("warning: no files were found, but the log holds locked data of the bucket; see `dsdn bucket recover %s --list`"),
                   v->place.name);
}

static int check_outdated(struct visit *v, struct dsdn_error *error)
{
    const struct options *o = v->session.options;
    if (o->at || o->versions.id || o->dry_run) return DSDN_OK;
    return client_outdated_check_bucket(v->space, v->place.bucket, v->place.id.owner, "download", getenv, error);
}

static int command_sync(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const char *from = arguments->items[0], *to = arguments->items[1];
    struct visit v;
    if (folder_is_address(from) == folder_is_address(to))
        return dsdn_fail(error, DSDN_E_USAGE, "sync copies between a local folder and an address, such as `dsdn sync photos dsdn://photos`");
    if (folder_is_address(to) && o->at) return dsdn_fail(error, DSDN_E_USAGE, "--at is for downloads");
    if (folder_is_address(to) && access(from, F_OK) != 0) return dsdn_fail_errno(error, errno, "opening %s", from);
    if (folder_is_address(to) && !is_folder(from)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a folder; `dsdn upload` takes files", from);
    if (folder_is_address(to)) return upload(o, &from, 1, to, o->is_public, error);
    if (o->is_public || o->copies || o->cipher || o->days)
        return dsdn_fail(error, DSDN_E_USAGE, "--public, --copies, --cipher and --days are for uploads");
    if (o->erasure) return dsdn_fail(error, DSDN_E_USAGE, "--erasure is for uploads");
    if (o->tier) return dsdn_fail(error, DSDN_E_USAGE, "--tier is for uploads");
    int rc = visit_open(&v, o, false, error);
    v.folders.options.replaces = true;
    if (!rc) rc = folder_resolve(&v.folders, from, FOLDER_PREFIX, &v.place, error);
    if (!rc) rc = folder_receive(&v.folders, &v.place, to, error);
    if (!rc) warn_if_emptied(&v);
    if (!rc) rc = visit_finish(&v, false, error);
    return visit_close(&v, rc ? rc : check_outdated(&v, error));
}

/* ---- get ---- */

static int get_key(struct visit *v, const char *name, struct dsdn_error *error)
{
    const struct options *o = v->session.options;
    char buffer[PATH_MAX], file[2 * PATH_MAX];
    const char *path;
    if (excludes_given(o)) return dsdn_fail(error, DSDN_E_USAGE, "this is one file; --exclude is for folders");
    int rc = choose_output(o, name, buffer, &path, error);
    if (rc) return rc;
    bool to_stdout = strcmp(path, "-") == 0;
    (void)snprintf(file, sizeof file, "%s%s", path, path[strlen(path) - 1] == '/' ? name : "");
    v->folders.options.path_is_typed = o->output && strcmp(file, o->output) == 0;
    rc = folder_get(&v->folders, &v->place, o->offset, o->len, to_stdout ? NULL : file, STDOUT_FILENO, error);
    return rc || ((to_stdout || dsdn_io_special(file)) && !o->dry_run) ? rc : visit_finish(v, false, error);
}

static int get_folder(struct visit *v, const char *name, struct dsdn_error *error)
{
    const struct options *o = v->session.options;
    if (o->offset || o->len != UINT64_MAX || (o->output && strcmp(o->output, "-") == 0))
        return dsdn_fail(error, DSDN_E_USAGE, "this is a folder; --from, --bytes and -o - are for one file");
    if (!o->output && v->place.foreign && !*name) /* another user does not choose file names on this disk */
        return dsdn_fail(error, DSDN_E_USAGE, "another owner's bucket needs -o DIR");
    const char *path = o->output ? o->output : *name ? name : v->place.name;
    struct stat st;
    if (!o->output && lstat(path, &st) == 0 && S_ISLNK(st.st_mode)) /* an earlier download may have made it */
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is a link; name the folder with -o", path);
    int rc = folder_receive(&v->folders, &v->place, path, error);
    if (!rc) warn_if_emptied(v);
    return rc ? rc : visit_finish(v, false, error);
}

int get_from_bucket(const struct options *o, const char *address, struct dsdn_error *error)
{
    struct visit v;
    char *name = NULL;
    if (o->owner) return dsdn_fail(error, DSDN_E_USAGE, "--owner is for single files; another owner's bucket has a link, dsdn://OWNER/HEAD");
    int rc = visit_open(&v, o, false, error);
    if (!rc) rc = visit_resolve_to_read(&v, address, o->versions.id ? FOLDER_PATH : 0, error);
    if (!rc && o->versions.id) rc = folder_choose_version(&v.folders, &v.place, o->versions.id, error);
    if (!rc) rc = folder_check_exists(&v.place, error);
    if (!rc && !(name = base_name(v.place.key, false))) rc = no_memory(error);
    if (name && !o->output && (strcmp(name, ".") == 0 || strcmp(name, "..") == 0))
        rc = dsdn_fail(error, DSDN_E_USAGE, "\"%s\" cannot be a file's name; choose one with -o", name);
    if (name && !rc) rc = v.place.is_folder ? get_folder(&v, name, error) : get_key(&v, name, error);
    free(name);
    return visit_close(&v, rc ? rc : check_outdated(&v, error));
}

/* ---- rm, mv and share ---- */

int delete_from_bucket(const struct options *o, const char *address, struct dsdn_error *error)
{
    struct visit v;
    if (o->all) return dsdn_fail(error, DSDN_E_USAGE, "--all is for the versions of a single file; -r deletes a folder, and --versions the versions in a bucket");
    int rc = visit_open(&v, o, true, error);
    if (!rc) rc = folder_resolve(&v.folders, address, 0, &v.place, error);
    if (!rc && v.place.is_folder && v.place.exists && !o->recursive)
        rc = dsdn_fail(error, DSDN_E_USAGE, "%.200s is a folder; -r deletes all its files", address);
    if (!rc) rc = folder_remove(&v.folders, &v.place, error);
    return visit_close(&v, rc ? rc : visit_finish(&v, false, error));
}

static int command_move(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct folder_place to = {.bucket = NULL};
    struct visit v;
    if (!folder_is_address(arguments->items[0]) || !folder_is_address(arguments->items[1]))
        return dsdn_fail(error, DSDN_E_USAGE, "mv takes two addresses in one bucket, such as dsdn://photos/a.jpg; a file outside buckets keeps its name");
    int rc = visit_open(&v, options, true, error);
    if (!rc) rc = folder_resolve(&v.folders, arguments->items[0], 0, &v.place, error);
    if (!rc) rc = folder_resolve(&v.folders, arguments->items[1], FOLDER_NEW, &to, error);
    if (!rc) rc = folder_move(&v.folders, &v.place, &to, error);
    folder_release(&to);
    return visit_close(&v, rc ? rc : visit_finish(&v, false, error));
}

static int command_share(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *what = arguments->items[0], *typed = arguments->cnt > 1 ? arguments->items[1] : NULL;
    char address[BUCKET_ADDRESS_CAP], link[BUCKET_ADDRESS_CAP + FOLDER_KEY_CAP];
    uint8_t reader[32];
    struct visit v;
    if (!folder_is_address(what) && !typed) return share_file(options, what, error);
    if (!folder_is_address(what))
        return dsdn_fail(error, DSDN_E_USAGE, "a bucket is written dsdn://NAME; the readers of a single file are set by `dsdn upload --reader`");
    int rc = typed ? address_parse("the reader", typed, reader, error) : DSDN_OK;
    if (rc) return rc;
    rc = visit_open(&v, options, typed != NULL, error);
    if (!rc) rc = folder_resolve(&v.folders, what, 0, &v.place, error);
    if (!rc) rc = folder_check_exists(&v.place, error);
    if (!rc && typed) rc = folder_share(&v.folders, &v.place, reader, error);
    if (!rc && typed) rc = folder_finish(&v.folders, error);
    if (!rc && !folder_is_public(&v.place) && !bucket_settings(v.place.bucket)->reader_cnt)
        rc = dsdn_fail(error, DSDN_E_USAGE, "bucket %s is private and has no readers; add a KEY, which the reader gets from `dsdn keys`", v.place.name);
    if (rc) return visit_close(&v, rc);
    (void)snprintf(link, sizeof link, "%s%s%s", client_bucket_address(&v.place.id, address), *v.place.key ? "/" : "", v.place.key);
    print_safe(stdout, link);
    putchar('\n');
    client_describe_name(answer_details(), "link", link);
    client_describe_bool(answer_details(), "public", folder_is_public(&v.place));
    return visit_close(&v, DSDN_OK);
}

/* ---- the command line ---- */

static const struct cli_option mv_options[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "overwrite existing files"},
    {.name = NULL}};

static const struct cli_option sync_options[] = {
    {"delete", 0, CLI_FLAG, NULL, AT(deletes),
     .doc = "delete what the source does not have\n"
            "An empty source is refused, and nothing is deleted once a file has failed. The status is 6 if "
            "another writer's changes stay in the bucket."},
    {"keep-others", 0, CLI_FLAG, NULL, AT(keep_others), .variable = "DSDN_KEEP_OTHERS",
     .doc = "with --delete: succeed although another writer's changes stay in the bucket\n"
            "Each such file gets a warning. --force takes precedence."},
    {"checksum", 0, CLI_FLAG, NULL, AT(checksum), .doc = "compare files by their MD5, not by their time"},
    {.name = NULL}};

static const struct cli_scope sync_scopes[] = {
    {.options = "--allow-secrets", .only_with = "--public"},
    {.options = NULL}};

static const struct cli_scope share_scopes[] = {
    {.options = "--space", .only_with = "dsdn://"},
    {.options = NULL}};

const struct cli_command sync_command = {
    .name = "sync",
    .least = 2,
    .most = 2,
    .usage = "sync FOLDER dsdn://BUCKET[/PREFIX] [--delete] [--dry-run]\n"
             "sync dsdn://BUCKET[/PREFIX] FOLDER [--delete] [--dry-run]",
    .doc = "Copies the files that are new or differ in size or time, with their times and modes.  A missing bucket is created.  After an\n"
           "upload, status 0 means that the log records every copy.  Run it again to resume.  Both versions of a conflict are kept, and a\n"
           "warning says where.  With --delete, the status is 6 if another writer's changes stay; --keep-others accepts that, and\n"
           "--force discards them.",
    .options = {sync_options, overwrite_option, public_option, allow_secrets_option, no_ignore_option, cipher_option, at_option,
                exclude_options, copies_option, erasure_option, tier_option, days_option, dry_run_option, space_option, gateway_option,
                PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = sync_scopes,
    .run = command_sync,
};

const struct cli_command mv_command = {
    .name = "mv",
    .least = 2,
    .most = 2,
    .usage = "mv dsdn://BUCKET/FROM dsdn://BUCKET/TO [--force]",
    .doc = "Renames a file or a folder within a bucket, without transferring its bytes.",
    .options = {mv_options, dry_run_option, space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_move,
};

const struct cli_command share_command = {
    .name = "share",
    .least = 1,
    .most = 2,
    .usage = "share dsdn://BUCKET [KEY]\n"
             "share OBJECT",
    .doc = "Prints a link for `ls`, `get` and `sync`.  With KEY, it first lets the owner of that public key read the whole bucket.  A public\n"
           "bucket or file needs no KEY.",
    .options = {space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = share_scopes,
    .run = command_share,
};
