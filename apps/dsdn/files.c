/* files.c: `upload`, `put`, `get`, `list` and `delete`. */
#include "apps/dsdn/places.h"
#include "apps/dsdn/versions.h"

#include "apps/dsdn/excludes.h"
#include "apps/dsdn/lock.h"
#include "products/storage/client/buckets/bucket_pins.h"
#include "products/storage/client/buckets/outdated.h"
#include "products/storage/client/files/files.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/files/names.h"
#include "client/key_backup.h"
#include "client/local.h"
#include "client/money/rent.h"
#include "client/money/work_account.h"
#include "log/typed.h"
#include "roles/storage/queries.h"
#include "sinks/output/output.h"
#include "products/storage/patterns/exclusions.h"
#include "views/address.h"
#include "views/output.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { OFFLINE_S = 15 }; /* if the network does not respond for this long, the cached names are listed */

/* ---- upload and put ---- */

int options_for_put(const struct options *o, const char *path, uint8_t readers[32 * CLI_LIST_MAX], struct dsdn_put_options *put,
                    struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *put = (struct dsdn_put_options){.struct_size = sizeof *put,
                                     .path = path,
                                     .name = o->name,
                                     .type = o->type,
                                     .is_public = o->is_public,
                                     .readers = readers,
                                     .reader_cnt = o->is_public ? 0 : o->readers.cnt,
                                     .copies = (uint32_t)o->copies,
                                     .days = (uint32_t)o->days,
                                     .cipher = o->cipher,
                                     .tier = o->tier,
                                     .allow_secrets = o->allow_secrets};
    if (o->erasure) rc = client_erasure_parse(o->erasure, put, error);
    if (!rc) rc = client_quote_tier(put, error);
    if (!rc && o->lock) rc = client_lock_parse(o->lock, &put->lock_s, error);
    for (uint32_t i = 0; i < put->reader_cnt && !rc; i++)
        rc = address_parse("--reader", o->readers.items[i], readers + 32 * (size_t)i, error);
    return rc;
}

/* Nodes name their files by these hashes. */
static int print_hashes(const struct session *s, const uint8_t object[32], struct dsdn_error *error)
{
    const struct dsdn_state *state = session_state(s);
    uint32_t row = dsdn_query_object(state, s->owner, object);
    for (uint32_t i = 0; row != DSDN_NO_ROW && i < dsdn_object_at(state, row)->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(state, row, i);
        char hex[65];
        if (chunk == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_INCOMPLETE, "chunk %u was deleted in the meantime", i);
        dsdn_hex_encode(dsdn_chunk_content(dsdn_chunk_at(state, chunk)), 32, hex);
        puts(hex);
        dsdn_text_member_string(answer_item("chunks"), "sha256", hex);
    }
    return DSDN_OK;
}

static void print_dry_run(const char *action, const char *name)
{
    printf("%s ", action);
    print_safe(stdout, name);
    putchar('\n');
}

/* `action` is one of those of buckets.  Returns the open object. */
static struct dsdn_text *note_action(const char *action)
{
    struct dsdn_text *t = answer_item("actions");
    dsdn_text_member_string(t, "action", action);
    return t;
}

/* object is NULL in a dry run. */
static void note_upload(const uint8_t *object, const struct dsdn_put_options *put, uint64_t locked_ms)
{
    struct dsdn_text *t = note_action("upload");
    client_describe_id(t, "id", object);
    client_describe_name(t, "name", put->name);
    dsdn_text_member_u64(t, "size", put->size);
    client_describe_bool(t, "public", put->is_public);
    if (locked_ms) client_describe_time(t, "locked_ms", locked_ms);
}

static int rehearse(const struct options *o, const struct dsdn_put_options *put, struct dsdn_error *error)
{
    struct session s;
    int rc = session_begin_light(&s, o, AGENT_PLANS, error);
    if (!rc) print_dry_run("upload", put->name);
    if (!rc && o->lock) print_dry_run("lock", put->name);
    if (!rc) note_upload(NULL, put, o->lock ? clock_time() + put->lock_s * 1000 : 0);
    return session_close(&s, rc);
}

static int store(const struct options *o, const struct dsdn_put_options *put, bool hashes, struct dsdn_error *error)
{
    struct dsdn_put_options prepared = *put;
    struct session s;
    uint8_t object[32];
    char hex[65];
    int rc = client_quote_prepare(&prepared, error);
    if (rc || o->dry_run) return rc ? rc : rehearse(o, &prepared, error);
    rc = session_open(&s, o, error);
    if (!rc && o->lock) rc = lock_asks(&s, error);
    if (!rc) rc = dsdn_put_file(s.client, put, object, error);
    if (!rc && hashes) rc = print_hashes(&s, object, error);
    if (!rc) note_upload(object, &prepared, o->lock ? client_lock_end(s.client, object) : 0);
    if (!rc) session_note_file(&s, object);
    if (!rc && !hashes) {
        dsdn_hex_encode(object, 32, hex);
        printf("%s %s\n", hex, prepared.name);
    }
    if (!rc) client_key_backup_remind(s.client);
    if (!rc) print_deletion_date(&s, s.owner);
    return session_close(&s, rc);
}

static int upload(const struct options *o, const char *path, bool hashes, struct dsdn_error *error)
{
    struct dsdn_put_options put;
    uint8_t readers[32 * CLI_LIST_MAX];
    struct client_source source = {.fd = -1};
    struct dsdn_options client;
    struct session s;
    bool is_stdin = strcmp(path, "-") == 0;
    int rc = options_for_put(o, is_stdin ? "/dev/stdin" : path, readers, &put, error);
    if (!rc && is_stdin && !o->name) rc = dsdn_fail(error, DSDN_E_USAGE, "standard input needs --name");
    if (!rc) rc = session_options(&s, o, &client, error);
    if (!rc) rc = client_source_open(&source, &client, &put, o->dry_run, error);
    if (!rc) rc = store(o, &put, hashes, error);
    client_source_close(&source);
    return rc;
}

bool is_folder(const char *path)
{
    return strcmp(path, "-") != 0 && is_directory(path);
}

static const char *file_name(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* Mistakes are found before the first upload. */
static int check_sources(const struct options *o, const char *const *paths, uint32_t cnt, bool to_bucket, struct dsdn_error *error)
{
    bool has_folder = to_bucket;
    if (!cnt) return dsdn_fail(error, DSDN_E_USAGE, "name a file or a folder in front of the address");
    if (cnt > 1 && o->name) return dsdn_fail(error, DSDN_E_USAGE, "--name is for one file or folder; to put several into a bucket, add dsdn://BUCKET");
    for (uint32_t i = 0; i < cnt; i++) {
        bool is_stdin = strcmp(paths[i], "-") == 0, folder = is_folder(paths[i]);
        if (is_stdin && cnt > 1) return dsdn_fail(error, DSDN_E_USAGE, "standard input cannot be uploaded together with files");
        if (!is_stdin && access(paths[i], F_OK) != 0) return dsdn_fail_errno(error, errno, "opening %s", paths[i]);
        for (uint32_t j = 0; j < i && !to_bucket && !folder; j++)
            if (strcmp(file_name(paths[i]), file_name(paths[j])) == 0)
                return dsdn_fail(error, DSDN_E_USAGE, "%.100s and %.100s would get the same name; upload their folder to keep the paths", paths[j], paths[i]);
        has_folder |= folder;
    }
    if (has_folder && lock_refuse_bucket(o, error)) return DSDN_E_USAGE;
    if (!has_folder && refuse_unused("--space", "folders and buckets", error)) return DSDN_E_USAGE;
    return has_folder || !excludes_given(o) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "--exclude is for folders and buckets");
}

/* Each upload checks its own files, but a secret in the last argument must stop the first too. */
static int check_secrets(const struct options *o, const char *const *paths, uint32_t cnt, struct dsdn_error *error)
{
    const struct folder_options how = {
        .no_ignore = o->no_ignore, .exclude_from = o->exclude_from, .excludes = o->excludes.items, .exclude_cnt = o->excludes.cnt};
    struct dsdn_options client;
    struct session s;
    if (!o->is_public || o->allow_secrets || (cnt < 2 && (!o->dry_run || is_folder(*paths)))) return DSDN_OK;
    const int rc = session_options(&s, o, &client, error);
    return rc ? rc : folder_check_secrets(&client, &how, paths, cnt, error);
}

static int command_upload(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    enum { FEW_FILES = 4 };
    const struct options *o = options;
    const char *const *paths = arguments->items, *last = paths[arguments->cnt - 1];
    bool to_bucket = folder_is_address(last);
    uint32_t cnt = arguments->cnt - to_bucket;
    int rc = check_sources(o, paths, cnt, to_bucket, error);
    /* Each argument reads the patterns again, also from a pipe. */
    if (!rc) rc = dsdn_typed_keep(&((struct options *)options)->exclude_from, EXCLUSIONS_FILE_MAX, error);
    if (!rc) rc = excludes_check_expansion(o, paths, cnt, error);
    if (rc || to_bucket) return rc ? rc : upload_to_bucket(o, paths, cnt, last, error);
    if (cnt > FEW_FILES && !o->quiet)
        fprintf(stderr, "%s\n", spoken("these are stored one by one; with dsdn://BUCKET as the last argument, all go at once and cost less"));
    static const char *kept[CLI_ARGUMENTS_MAX];
    uint32_t kept_cnt = 0;
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        bool excluded = false;
        if (cnt > 1) rc = excludes_match_argument(o, paths[i], &excluded, error);
        if (!excluded) kept[kept_cnt++] = paths[i];
    }
    if (!rc && kept_cnt) rc = check_secrets(o, kept, kept_cnt, error);
    for (uint32_t i = 0; i < kept_cnt && !rc; i++)
        rc = is_folder(kept[i]) ? upload_to_bucket(o, kept + i, 1, NULL, error) : upload(o, kept[i], false, error);
    return rc;
}

static int command_put(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return upload(options, arguments->items[0], true, error);
}

/* ---- get ---- */

/* Only -o can select standard output, a device or a pipe. */
int choose_output(const struct options *o, const char *name, char buffer[PATH_MAX], const char **path, struct dsdn_error *error)
{
    struct stat st;
    *path = o->output ? o->output : strcmp(name, "-") == 0 ? "./-" : name;
    if (!o->output && dsdn_io_special(*path))
        return dsdn_fail(error, DSDN_E_IO, "%.280s is a device, pipe or socket, and is not replaced; -o writes to it", *path);
    if (!o->output) return DSDN_OK;
    if (!*o->output) return dsdn_fail(error, DSDN_E_USAGE, "-o is empty; - is standard output");
    if (dsdn_output_is_stdout(o->output)) *path = "-";
    if (answer_needs_file(*path, error)) return DSDN_E_USAGE;
    if (strcmp(*path, "-") == 0 || stat(o->output, &st) != 0 || S_ISREG(st.st_mode)) return DSDN_OK;
    if (S_ISDIR(st.st_mode)) {
        *path = buffer;
        return snprintf(buffer, PATH_MAX, "%s/", o->output) < PATH_MAX ? DSDN_OK
                                                                       : dsdn_fail(error, DSDN_E_USAGE, "the path of -o is too long");
    }
    return o->json ? dsdn_fail(error, DSDN_E_USAGE, "with --json, -o must be a regular file or a folder") : DSDN_OK;
}

static int write_stdout(void *self, const void *bytes, size_t len)
{
    return fwrite(bytes, 1, len, stdout) == len ? DSDN_OK : dsdn_fail_errno(self, errno, "writing standard output");
}

static int get(struct session *s, const char *file, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct dsdn_error output = DSDN_ERROR_INIT;
    struct dsdn_file_info info = {.struct_size = sizeof info};
    char buffer[PATH_MAX], hex[65];
    const char *path = "-";
    uint8_t object[32];
    int rc = client_names_resolve(s->client, s->owner, file, object, error);
    if (rc == DSDN_E_NOT_FOUND) rc = client_work_find_file(s->client, s->owner, file, object, error);
    if (rc) return rc;
    dsdn_hex_encode(object, 32, hex);
    const bool by_object = client_names_is_id(file, object);
    if (by_object && o->owner && !o->output) /* another user does not choose file names on this disk */
        return dsdn_fail(error, DSDN_E_USAGE, "another owner's object needs -o FILE; - is standard output");
    if ((rc = choose_output(o, by_object ? "./" : file, buffer, &path, error))) return rc;
    bool to_stdout = strcmp(path, "-") == 0;
    const struct dsdn_get_options get = {.struct_size = sizeof get,
                                         .file = hex,
                                         .owner = s->owner,
                                         .path = to_stdout ? NULL : path,
                                         .replace = o->force,
                                         .write = to_stdout ? write_stdout : NULL,
                                         .self = &output,
                                         .offset = o->offset,
                                         .len = o->len};
    rc = o->dry_run ? dsdn_stat_file(s->client, hex, s->owner, &info, error) : dsdn_get_file(s->client, &get, &info, error);
    if (!rc && to_stdout) rc = dsdn_output_flush_stdout(error);
    if (!rc && o->dry_run) print_dry_run("download", info.name);
    if (!rc) client_describe_file(note_action("download"), &info);
    session_note_file(s, object);
    if (!rc && path[strlen(path) - 1] == '/') agent_info(s->client, "%s", info.name);
    if (!rc && !by_object && !o->dry_run) rc = client_outdated_check(s->client, s->owner, error);
    return output.code ? client_fail(error, &output) : rc;
}

static int get_file(const struct options *o, const char *file, struct dsdn_error *error)
{
    struct session s;
    if (o->versions.id) return dsdn_fail(error, DSDN_E_USAGE, "--version-id needs an address, such as dsdn://photos/a.jpg");
    if (excludes_given(o)) return dsdn_fail(error, DSDN_E_USAGE, "--exclude is for folders in buckets");
    if (o->at) return dsdn_fail(error, DSDN_E_USAGE, "--at is for buckets");
    int rc = session_begin_light(&s, o, AGENT_READS, error);
    return session_close(&s, rc ? rc : get(&s, file, error));
}

/* The link of a single file is dsdn://OWNER/OBJECT. */
static int get_address(const struct options *o, const char *text, struct dsdn_error *error)
{
    struct options linked = *o;
    struct folder_address a;
    char owner[65], object[65];
    int rc = folder_address_parse(text, &a, error);
    if (rc || *a.name || *a.key || bucket_is_head(a.id.head) || o->owner) return rc ? rc : get_from_bucket(o, text, error);
    dsdn_hex_encode(a.id.owner, 32, owner);
    dsdn_hex_encode(a.id.head, 32, object);
    linked.owner = owner;
    return get_file(&linked, object, error);
}

static int command_get(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *what = arguments->items[0];
    int rc = folder_is_address(what) ? get_address(options, what, error) : get_file(options, what, error);
    if (rc == DSDN_E_EXISTS) {
        const struct dsdn_error why = *error;
        dsdn_fail(error, rc, "%s; use --force to replace it, or -o to choose another path", why.message);
    }
    return rc;
}

int share_file(const struct options *o, const char *file, struct dsdn_error *error)
{
    struct dsdn_file_info info = {.struct_size = sizeof info};
    struct session s;
    struct bucket_id id;
    char link[BUCKET_ADDRESS_CAP];
    int rc = session_open(&s, o, error);
    if (rc || (rc = dsdn_stat_file(s.client, file, NULL, &info, error))) return session_close(&s, rc);
    client_work_owner_of(s.client, s.owner, info.object, id.owner);
    memcpy(id.head, info.object, 32);
    if (!info.is_public) agent_warn(s.client, "%s", spoken("the file is private: only the keys that were given to `upload --reader` can use this link"));
    puts(client_bucket_address(&id, link));
    dsdn_text_member_string(answer_details(), "link", link);
    client_describe_bool(answer_details(), "public", info.is_public);
    session_note_file(&s, info.object);
    return session_close(&s, DSDN_OK);
}

/* ---- list: OBJECT SIZE NAME, or with --long: OBJECT SIZE DATE STATE NAME ---- */

static void print_entry(FILE *out, const struct dsdn_entry *e, bool long_form, bool unfinished)
{
    char object[65], buffer[32], shown[512], end[REPORT_DATE_LEN];
    const char *date = e->declared_ms ? format_date((time_t)(e->declared_ms / 1000), buffer) : "-";
    dsdn_hex_encode(e->object, 32, object);
    snprintf(shown, sizeof shown, "%s", e->name ? e->name : FILES_NOT_A_FILE);
    fprintf(out, "%s %llu ", object, (unsigned long long)e->size);
    if (long_form) fprintf(out, "%s %s ", date, client_describe_entry_state(e->state));
    fprintf(out, "%.*s%s", (int)dsdn_shown(shown, strlen(shown)), shown,
            e->name && unfinished ? spoken("  (not stored yet: upload it again to resume)") : "");
    if (e->locked_ms) fprintf(out, spoken("  (locked until %s)"), report_date(spoken, e->locked_ms, end));
    fputc('\n', out);
}

struct listing {
    const struct options *options;
    bool expired; /* they are shown too */
    size_t cnt, hidden;
};

static void print_listed(void *self, const struct dsdn_entry *e)
{
    struct listing *l = self;
    bool shown =
        (e->name || e->locked_ms || l->options->all) && (e->state != DSDN_ENTRY_EXPIRED || l->expired);
    l->cnt++;
    l->hidden += !shown;
    if (shown) client_describe_entry(answer_item("entries"), e);
    if (shown) print_entry(stdout, e, l->options->long_form, e->state == DSDN_ENTRY_UNFINISHED);
}

static void note_space(void *self, uint32_t number, const uint8_t key[32])
{
    (void)number, (void)key;
    *(bool *)self = true;
}

static bool has_spaces(const struct session *s)
{
    bool found = false;
    client_spaces_each(s->client, note_space, &found);
    return found;
}

static int list_from_log(struct session *s, bool with_buckets, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct listing l = {.options = o, .expired = o->long_form && (o->all || client_rent_loss_pending(s->client, dsdn_public_key(s->client)))};
    dsdn_set_timeout(s->client, (uint32_t)o->timeout_s);
    size_t buckets = 0;
    int rc = dsdn_list_files(s->client, NULL, print_listed, &l, error);
    if (!rc && with_buckets) rc = list_buckets(s, &buckets, error);
    if (!rc && !l.cnt && !buckets) agent_warn(s->client, "%s", spoken("this key has no files"));
    if (!rc && !with_buckets && has_spaces(s)) agent_info(s->client, "%s", spoken("`dsdn ls` also shows buckets"));
    if (!rc && l.hidden) agent_info(s->client, "%s", spoken("`dsdn ls --all --long` also shows expired files and objects without a name"));
    return rc;
}

static bool print_cached(void *self, const struct file_entry *cached)
{
    const struct options *o = self;
    struct dsdn_entry e = {.name = cached->name, .size = cached->size, .state = DSDN_ENTRY_UNKNOWN};
    memcpy(e.object, cached->object, 32);
    if (strcmp(e.name, FILES_NOT_A_FILE) == 0) return true;
    print_entry(stdout, &e, o->long_form, !cached->stored);
    if (!cached->stored) e.state = DSDN_ENTRY_UNFINISHED;
    client_describe_entry(answer_item("entries"), &e);
    return true;
}

static int list(void *options, const struct cli_arguments *arguments, bool with_buckets, struct dsdn_error *error)
{
    const struct options *o = options;
    struct session s;
    answer_list("entries");
    if (arguments->cnt) return list_address(o, arguments->items[0], error);
    if (o->versions.all || o->versions.deleted)
        return dsdn_fail(error, DSDN_E_USAGE, "--versions and --deleted need an address, such as dsdn://photos; `dsdn bucket list --deleted` shows deleted buckets");
    if (o->recursive || o->at) return dsdn_fail(error, DSDN_E_USAGE, "%s needs an address, such as dsdn://photos", o->at ? "--at" : "-r");
    int rc = session_open(&s, o, error);
    if (!rc && !o->all && o->timeout_s > OFFLINE_S) dsdn_set_timeout(s.client, OFFLINE_S);
    if (!rc) rc = agent_begin_light(s.client, AGENT_READS, error);
    if (!rc) {
        rc = list_from_log(&s, with_buckets, error);
    } else if (!o->all && (dsdn_error_exit(rc) <= 2 || rc == DSDN_E_INCOMPLETE)) {
        const struct dsdn_error why = *error;
        client_describe_bool(answer_details(), "cached", true);
        rc = client_files_each(s.home, print_cached, options, error);
        if (!rc)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                           "these are cached names only, because the log cannot be read: %s", why.message);
    }
    return session_close(&s, rc);
}

static int command_list(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return list(options, arguments, false, error);
}

static int command_ls(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return list(options, arguments, true, error);
}

/* ---- delete ---- */

static void print_ambiguous(void *self, const struct dsdn_entry *e)
{
    (void)self;
    client_describe_entry(answer_item("versions"), e);
    print_entry(stderr, e, true, e->state == DSDN_ENTRY_UNFINISHED);
}

static void print_deleted(void *self, const uint8_t object[32])
{
    const struct session *s = self;
    struct dsdn_text *t = note_action("delete");
    char hex[65];
    dsdn_hex_encode(object, 32, hex);
    client_describe_id(t, "id", object);
    client_describe_name(t, "name", s->options->input);
    session_note_file(s, object);
    if (s->options->dry_run)
        print_dry_run("delete", hex);
    else
        puts(spoken("deleted; the nodes will remove its data"));
}

static int command_delete(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct options *o = options;
    struct session s;
    const struct dsdn_delete_options what = {sizeof what, arguments->items[0], o->all, print_ambiguous, print_deleted, &s};
    if (o->versions.id || o->versions.all) return remove_versions(o, what.file, error);
    if (o->versions.bypass) return dsdn_fail(error, DSDN_E_USAGE, "--bypass-governance needs --version-id or --versions");
    if (folder_is_address(what.file)) return delete_from_bucket(o, what.file, error);
    if (o->recursive || excludes_given(o)) return dsdn_fail(error, DSDN_E_USAGE, "-r and --exclude need an address, such as dsdn://photos/2024/");
    o->input = what.file;
    int rc = session_open(&s, o, error);
    if (!rc) rc = client_delete_file(s.client, &what, o->dry_run, error);
    if (!rc && !o->dry_run) client_pins_release(s.client); /* it may have been the file of a run */
    return session_close(&s, rc);
}

/* ---- the command line ---- */

static const struct cli_option get_options[] = {
    {"from", 0, CLI_NUMBER, "BYTE", AT(offset), 0, UINT64_MAX - 1, .doc = "start at this offset (0)"},
    {"bytes", 0, CLI_NUMBER, "N", AT(len), 1, UINT64_MAX - 1, .doc = "download only this many bytes"},
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "overwrite existing files"},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "output file (default: the file's own name)\n"
            "The name - means standard output. In a directory, a download gets its stored name."},
    {.name = NULL}};

static const struct cli_option delete_options[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "delete even if an --exclude seems to have missed its files"},
    {"all", 0, CLI_FLAG, NULL, AT(all), .doc = "delete every version of the name"},
    {.name = NULL}};

static const struct cli_option allow_empty_option[] = {
    {"allow-empty", 0, CLI_FLAG, NULL, AT(allow_empty), .variable = "DSDN_ALLOW_EMPTY",
     .doc = "let an empty stream replace a key that has content"},
    {.name = NULL}};

static const struct cli_option encrypt_option[] = {
    {"encrypt", 0, CLI_FLAG, NULL, AT(encrypt),
     .doc = "encrypt the data, which is the default\n"
            "It cannot be combined with --public."},
    {.name = NULL}};

static const struct cli_option listing_options[] = {
    {"long", 'l', CLI_FLAG, NULL, AT(long_form), .doc = "also show dates, and states or modes"},
    {"all", 0, CLI_FLAG, NULL, AT(all), .doc = "also list objects without a name, and with --long expired files"},
    {.name = NULL}};

static const struct cli_option recursive_option[] = {
    {"recursive", 'r', CLI_FLAG, NULL, AT(recursive), .doc = "include all files of a folder and its subfolders"},
    {.name = NULL}};

static const struct cli_scope upload_scopes[] = {{.options = "--reader", .not_with = "--public"},
                                                 {.options = "--copies", .not_with = "--erasure"},
                                                 {.options = "--yes", .only_with = "--lock"},
                                                 {.options = "--allow-secrets", .only_with = "--public"},
                                                 {.options = NULL}};

static const struct cli_scope get_scopes[] = {
    {.options = "--space", .only_with = "dsdn://"},
    {.options = NULL}};

const struct cli_command upload_command = {
    .name = "upload",
    .least = 1,
    .most = CLI_ARGUMENTS_MAX,
    .usage = "upload FILE... [--tier TIER] [--copies N | --erasure K+M] [--public]\n"
             "upload FOLDER [--name BUCKET] [--public]\n"
             "upload - --name NAME\n"
             "upload FILE|FOLDER|-... dsdn://BUCKET[/KEY]",
    .doc = "Encrypts a file and stores it on nodes of different operators and zones.  Keep the original "
           "until this exits with status 0,\n"
           "which means that the log records every copy, and longer if it warns.  To resume an interrupted "
           "upload, run the command again.\n"
           "A folder goes into a bucket of the same name.  With an address, everything goes there in one "
           "commit.  - is standard input.",
    .options = {encrypt_option, overwrite_option, single_file_options, public_option, allow_secrets_option, no_ignore_option,
                cipher_option, exclude_options, copies_option, tier_option, days_option, dry_run_option, space_option,
                gateway_option, yes_option, allow_empty_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = upload_scopes,
    .run = command_upload,
};

const struct cli_command put_command = {
    .name = "put",
    .least = 1,
    .most = 1,
    .usage = "put FILE [--copies N | --erasure K+M] [--public]",
    .doc = "Like `upload`, but prints the SHA-256 of each stored chunk.",
    .options = {encrypt_option, single_file_options, public_option, allow_secrets_option, cipher_option, copies_option, tier_option, days_option,
                yes_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = upload_scopes,
    .run = command_put,
};

const struct cli_command get_command = {
    .name = "get",
    .least = 1,
    .most = 1,
    .usage = "get OBJECT [-o FILE]\n"
             "get dsdn://BUCKET[/KEY] [-o FILE|FOLDER]",
    .doc = "Downloads a file and verifies every byte.  OBJECT is the ID that `upload` printed, or a file name, which selects the newest\n"
           "complete version, whichever machine uploaded it.  Seven digits of an ID are enough.  An address gives a file or a folder of a bucket.",
    .options = {get_options, node_option, version_option, no_ignore_option, at_option, exclude_options, owner_option, dry_run_option,
                space_option, NETWORK_OPTIONS},
    .scopes = get_scopes,
    .run = command_get,
};

const struct cli_command ls_command = {
    .name = "ls",
    .most = 1,
    .usage = "ls [--long] [--all]\n"
             "ls dsdn://BUCKET[/PREFIX] [--long] [--recursive | --versions | --deleted]",
    .doc = "Lists your files as `list` does, and then your buckets.  With an address it lists the size and name of each file there, and\n"
           "with --long its mode, size, time and name.",
    .options = {listing_options, version_listing_options, recursive_option, at_option, space_option, NETWORK_OPTIONS},
    .run = command_ls,
};

const struct cli_command list_command = {
    .name = "list",
    .most = 1,
    .usage = "list [--long] [--all]",
    .doc = "Lists every version of your files without your buckets, oldest first: object ID, size and name.  --long adds the date and state before the name.\n"
           "The state is current, old, unfinished, expired, other (not a file) or unknown.",
    .options = {listing_options, recursive_option, at_option, space_option, NETWORK_OPTIONS},
    .run = command_list,
};

const struct cli_command delete_command = {
    .name = "delete",
    .least = 1,
    .most = 1,
    .usage = "delete OBJECT [--all]\n"
             "delete dsdn://BUCKET/KEY [--recursive] [--version-id ID | --versions]",
    .doc = "Deletes a file from all nodes.  A name that has several versions needs --all.  With an address it removes a file from a bucket,\n"
           "or with --recursive a folder; the bytes stay in the bucket's history or versions.",
    .options = {delete_options, version_option, version_removal_options, recursive_option, exclude_options, dry_run_option, space_option,
                PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = get_scopes,
    .run = command_delete,
};
