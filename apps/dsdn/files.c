/* files.c: `upload`, `put`, `get`, `list` and `delete`. */
#include "apps/dsdn/session.h"

#include "client/files.h"
#include "client/names.h"
#include "client/rent.h"
#include "log/typed.h"
#include "roles/storage/queries.h"
#include "sinks/files/output.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

enum { OFFLINE_S = 15 }; /* if the network does not respond for this long, the cached names are listed */

/* ---- upload and put ---- */

static int parse_erasure(const char *text, struct dsdn_put_options *put, struct dsdn_error *error)
{
    size_t data = strspn(text, "0123456789"), parity = text[data] == '+' ? strspn(text + data + 1, "0123456789") : 0;
    if (!data || !parity || text[data + 1 + parity])
        return dsdn_fail(error, DSDN_E_USAGE, "--erasure takes the numbers of data and parity pieces, such as 8+4");
    put->erasure_data = strtoul(text, NULL, 10);
    put->erasure_parity = strtoul(text + data + 1, NULL, 10);
    put->copies = 0;
    return dsdn_file_erasure_check(put->erasure_data, put->erasure_parity, error);
}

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
                                     .days = (uint32_t)o->days};
    if (o->erasure) rc = parse_erasure(o->erasure, put, error);
    for (uint32_t i = 0; i < put->reader_cnt && !rc; i++)
        rc = dsdn_typed_hex("--reader, a public key,", o->readers.items[i], strlen(o->readers.items[i]), readers + 32 * (size_t)i, 32, error);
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
    }
    return DSDN_OK;
}

static int upload(const struct options *o, const char *path, bool hashes, struct dsdn_error *error)
{
    struct dsdn_put_options put, prepared;
    struct session s;
    uint8_t readers[32 * CLI_LIST_MAX], object[32];
    char hex[65];
    int rc = options_for_put(o, path, readers, &put, error);
    prepared = put;
    if (rc || (rc = client_quote_prepare(&prepared, error))) return rc;
    rc = session_open(&s, o, error);
    if (!rc) rc = dsdn_put_file(s.client, &put, object, error);
    if (!rc && hashes) rc = print_hashes(&s, object, error);
    if (!rc && !hashes) {
        dsdn_hex_encode(object, 32, hex);
        printf("%s %s\n", hex, prepared.name);
    }
    if (!rc) print_deletion_date(&s);
    return session_close(&s, rc);
}

int command_upload(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return upload(options, arguments->items[0], false, error);
}

int command_put(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return upload(options, arguments->items[0], true, error);
}

/* ---- get ---- */

/* Sets *path to a file, to a folder with a trailing slash, or to "-".  Only -o can select standard output, a device or a pipe. */
static int choose_output(const struct options *o, const char *argument, const uint8_t object[32], char buffer[PATH_MAX],
                         const char **path, struct dsdn_error *error)
{
    uint8_t typed[32];
    struct stat st;
    if (!o->output) {
        bool by_object = strlen(argument) == 64 && dsdn_hex_decode(argument, 32, typed) && dsdn_equal32(typed, object);
        if (by_object && o->owner) /* another user does not choose file names on this disk */
            return dsdn_fail(error, DSDN_E_USAGE, "another owner's object needs -o FILE; - is standard output");
        *path = by_object ? "./" : strcmp(argument, "-") == 0 ? "./-" : argument;
        return DSDN_OK;
    }
    *path = o->output;
    if (!*o->output) return dsdn_fail(error, DSDN_E_USAGE, "-o is empty; - is standard output");
    if (dsdn_output_is_stdout(o->output)) *path = "-";
    if (strcmp(*path, "-") == 0 || stat(o->output, &st) != 0 || S_ISREG(st.st_mode)) return DSDN_OK;
    if (S_ISDIR(st.st_mode)) {
        *path = buffer;
        return snprintf(buffer, PATH_MAX, "%s/", o->output) < PATH_MAX ? DSDN_OK
                                                                       : dsdn_fail(error, DSDN_E_USAGE, "the path of -o is too long");
    }
    if (S_ISBLK(st.st_mode) && !o->force)
        return dsdn_fail(error, DSDN_E_EXISTS, "%.280s is a disk", o->output);
    *path = "-";
    return freopen(o->output, "wb", stdout) ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot write to %s", o->output);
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
    if (!rc) rc = choose_output(o, file, object, buffer, &path, error);
    if (rc) return rc;
    dsdn_hex_encode(object, 32, hex);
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
    rc = dsdn_get_file(s->client, &get, &info, error);
    if (!rc && path[strlen(path) - 1] == '/') agent_info(s->client, "%s", info.name);
    return output.code ? client_fail(error, &output) : rc;
}

int command_get(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    int rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc) rc = get(&s, arguments->items[0], error);
    if (rc == DSDN_E_EXISTS) {
        const struct dsdn_error why = *error;
        dsdn_fail(error, rc, "%s; use --force to replace it, or -o to choose another path", why.message);
    }
    return session_close(&s, rc);
}

/* ---- list: OBJECT SIZE NAME, or with --long: OBJECT SIZE DATE STATE NAME ---- */

static void print_entry(FILE *out, const struct dsdn_entry *e, bool long_form, bool unfinished)
{
    static const char *const states[] = {"current", "old", "unfinished", "expired", "other", "unknown"}; /* scripts read these */
    char object[65], date[32] = "-", shown[512];
    time_t seconds = (time_t)(e->declared_ms / 1000);
    struct tm tm;
    if (e->declared_ms && gmtime_r(&seconds, &tm)) strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &tm);
    dsdn_hex_encode(e->object, 32, object);
    snprintf(shown, sizeof shown, "%s", e->name ? e->name : FILES_NOT_A_FILE);
    fprintf(out, "%s %llu ", object, (unsigned long long)e->size);
    if (long_form) fprintf(out, "%s %s ", date, states[e->state]);
    fprintf(out, "%.*s%s\n", (int)dsdn_shown(shown, strlen(shown)), shown,
            e->name && unfinished ? spoken("  (not stored yet: upload it again to resume)") : "");
}

struct listing {
    const struct options *options;
    bool expired; /* they are shown too */
    size_t cnt, hidden;
};

static void print_listed(void *self, const struct dsdn_entry *e)
{
    struct listing *l = self;
    bool shown = (e->name || l->options->all) && (e->state != DSDN_ENTRY_EXPIRED || l->expired);
    l->cnt++;
    l->hidden += !shown;
    if (shown) print_entry(stdout, e, l->options->long_form, e->state == DSDN_ENTRY_UNFINISHED);
}

static int list_from_log(const struct session *s, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct listing l = {.options = o, .expired = o->long_form && (o->all || client_rent_loss_pending(s->client, dsdn_public_key(s->client)))};
    dsdn_set_timeout(s->client, (uint32_t)o->timeout_s);
    int rc = dsdn_list_files(s->client, NULL, print_listed, &l, error);
    if (!rc && !l.cnt) agent_warn(s->client, "%s", spoken("this key has no files"));
    if (!rc && l.hidden) agent_info(s->client, "%s", spoken("`dsdn list --all --long` also shows expired files and objects without a name"));
    return rc;
}

static bool print_cached(void *self, const struct file_entry *cached)
{
    const struct options *o = self;
    struct dsdn_entry e = {.name = cached->name, .size = cached->size, .state = DSDN_ENTRY_UNKNOWN};
    memcpy(e.object, cached->object, 32);
    if (strcmp(e.name, FILES_NOT_A_FILE) != 0) print_entry(stdout, &e, o->long_form, !cached->stored);
    return true;
}

int command_list(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct session s;
    (void)arguments;
    int rc = session_open(&s, o, error);
    if (!rc && !o->all && o->timeout_s > OFFLINE_S) dsdn_set_timeout(s.client, OFFLINE_S);
    if (!rc) rc = agent_begin(s.client, AGENT_READS, error);
    if (!rc) {
        rc = list_from_log(&s, error);
    } else if (!o->all && (dsdn_error_exit(rc) <= 2 || rc == DSDN_E_INCOMPLETE)) {
        fprintf(stderr, spoken("warning: listing cached names only, because the log cannot be read: %.*s"),
                (int)dsdn_shown(error->message, strlen(error->message)), error->message);
        fputc('\n', stderr);
        rc = client_files_each(s.home, print_cached, options, error);
    }
    return session_close(&s, rc);
}

/* ---- delete ---- */

static void print_ambiguous(void *self, const struct dsdn_entry *e)
{
    (void)self;
    print_entry(stderr, e, true, e->state == DSDN_ENTRY_UNFINISHED);
}

static void print_deleted(void *self, const uint8_t object[32])
{
    (void)self, (void)object;
    puts(spoken("deleted; the nodes will remove its data"));
}

int command_delete(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const struct dsdn_delete_options what = {sizeof what, arguments->items[0], o->all, print_ambiguous, print_deleted, NULL};
    struct session s;
    int rc = session_open(&s, o, error);
    return session_close(&s, rc ? rc : dsdn_delete_file(s.client, &what, error));
}
