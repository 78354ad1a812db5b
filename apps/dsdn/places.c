#include "apps/dsdn/places.h"

#include "products/compute/client/deploy/store.h"
#include "client/key_backup.h"
#include "products/storage/client/folders/meter.h"
#include "products/storage/client/buckets/space_rent.h"
#include "log/typed.h"
#include "roles/storage/chunk.h"
#include "products/storage/gateway/label.h"

#include <inttypes.h>
#include <sys/param.h>

enum { LINE_MAX_LEN = 1 << 16, SITE_PORT = 45850 };

/* ---- output ---- */

void note_bucket(const struct bucket *bucket)
{
    uint8_t id[32];
    dsdn_object_key(bucket_id(bucket)->owner, bucket_id(bucket)->head, id);
    answer_subject("object", id);
}

void print_safe(FILE *out, const char *text)
{
    char shown[PATH_MAX];
    (void)snprintf(shown, sizeof shown, "%s", text);
    (void)fwrite(shown, 1, dsdn_shown(shown, strlen(shown)), out);
}

const char *format_date(time_t seconds, char out[32])
{
    struct tm tm;
    return gmtime_r(&seconds, &tm) && strftime(out, 32, "%Y-%m-%dT%H:%M:%SZ", &tm) ? out : "-";
}

/* ---- the host ---- */

static int on_wait(void *self, struct dsdn_error *error)
{
    return client_space_wait(((struct visit *)self)->space, error);
}

static int on_turn(void *self, struct dsdn_error *error)
{
    return client_space_turn(((struct visit *)self)->space, error);
}

static int on_fund(void *self, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error)
{
    return client_space_fund(((struct visit *)self)->space, &(struct space_need){bytes, files, bucket_copies(settings), settings}, error);
}

static int on_flush(void *self, struct dsdn_error *error)
{
    struct visit *v = self;
    int rc = client_space_flush(v->space, error);
    if (rc || v->folders.options.backup /* it repairs what is lost */ || !v->folders.totals.unchanged || !v->place.bucket) return rc;
    return client_bucket_check_copies(v->space, v->place.bucket, error);
}

static void on_event(void *self, const struct folder_event *e)
{
    struct visit *v = self;
    const struct options *o = v->session.options;
    if (e->action == FOLDER_FAILED) agent_warn(v->session.client, spoken("failed: %s: %s"), e->name, e->detail);
    if (e->action == FOLDER_WARNING) agent_warn(v->session.client, spoken("warning: %s: %s"), e->name, e->detail);
    v->copied_folders += v->folders.options.backup && e->action == FOLDER_UPLOAD && *e->name && e->name[strlen(e->name) - 1] == '/';
    client_describe_folder_event(answer_item("actions"), e);
    if (o->dry_run && e->action < FOLDER_FAILED) {
        printf("%s ", client_describe_folder_action(e));
        print_safe(stdout, e->name);
        if (e->detail) (void)fputs(" -> ", stdout);
        print_safe(stdout, e->detail ? e->detail : "");
        putchar('\n');
    }
}

static void on_progress(void *self, uint64_t done, uint64_t total)
{
    const struct visit *v = self;
    char text[128], sizes[2][METER_SIZE_CAP];
    if (!total)
        (void)meter_size(done, text);
    else if (done < total || !v->folders.sending)
        (void)snprintf(text, sizeof text, spoken("%s of %s"), meter_size(done, sizes[0]), meter_size(total, sizes[1]));
    else
        (void)snprintf(text, sizeof text, spoken("sent %s; waiting for the log"), meter_size(total, sizes[0]));
    agent_progress(v->session.client, &(struct dsdn_progress){.done = done, .total = total, .text = text});
}

void warn_of_future(const char *typed, const struct client_moment *moment)
{
    enum { CLOCK_SKEW_MS = 60000 };
    if (moment->kind == MOMENT_TIME && moment->number > clock_time() + CLOCK_SKEW_MS)
        answer_warn(spoken("warning: %s is in the future, so it means now; a time without Z or an offset is local"), typed);
}

int visit_rewind(void *self, struct bucket **bucket, struct dsdn_error *error)
{
    struct visit *v = self;
    return client_bucket_rewind(v->space, &v->moment, bucket, error);
}

int visit_open(struct visit *v, const struct options *o, bool writes, struct dsdn_error *error)
{
    return visit_open_as(v, o, (struct client_space_options){.writes = writes && !o->dry_run, .plans = writes}, error);
}

int visit_open_as(struct visit *v, const struct options *o, struct client_space_options how, struct dsdn_error *error)
{
    how.number = o->space;
    how.days = (uint32_t)o->days;
    how.with_deleted |= o->at != NULL;
    *v = (struct visit){.space = NULL};
    int rc = session_open(&v->session, o, error);
    if (!rc && o->at) rc = client_moment_at(v->session.client, o->at, &v->moment, error);
    if (!rc) rc = client_space_open(v->session.client, &how, &v->space, error);
    if (rc) return rc;
    v->folders = (struct folders){
        .space = v->space->space,
        .key = &v->space->key,
        .home = v->session.home,
        .client = &v->session.client->options,
        .host = {v, on_wait, on_turn, on_fund, on_flush, on_event, on_progress, o->at ? visit_rewind : NULL},
        .options = {.dry_run = o->dry_run,
                    .deletes = o->deletes,
                    .keep_others = o->keep_others,
                    .checksum = o->checksum,
                    .no_ignore = o->no_ignore,
                    .exclude_from = o->exclude_from,
                    .replaces = o->force,
                    .force = o->force,
                    .allow_empty = o->allow_empty,
                    .allow_secrets = o->allow_secrets,
                    .type = o->type,
                    .excludes = o->excludes.items,
                    .exclude_cnt = o->excludes.cnt}};
    return DSDN_OK;
}

int visit_close(struct visit *v, int rc)
{
    if (v->place.bucket) note_bucket(v->place.bucket);
    folder_release(&v->place);
    client_space_close(v->space);
    return session_close(&v->session, rc);
}

/* ---- the summary ---- */

static void print_summary(const struct visit *v)
{
    const struct folder_totals *t = &v->folders.totals;
    const struct {
        uint64_t cnt;
        const char *what;
    } parts[] = {{t->updated, spoken("with a new time or mode")}, {t->moved, spoken("moved")}, {t->deleted, spoken("deleted")},
                 {t->unchanged, spoken("unchanged")}};
    char size[METER_SIZE_CAP];
    struct dsdn_text line;
    dsdn_text_init(&line, LINE_MAX_LEN, 0);
    const uint64_t files = t->copied - MIN(v->copied_folders, t->copied);
    if (files) dsdn_text_format(&line, spoken("%s copied (%s)"), SPOKEN_COUNTED(files, "file", "files"), meter_size(t->bytes, size));
    if (v->copied_folders) dsdn_text_format(&line, "%s%s", line.len ? ", " : "", SPOKEN_COUNTED(v->copied_folders, "folder", "folders"));
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (parts[i].cnt) dsdn_text_format(&line, "%s%" PRIu64 " %s", line.len ? ", " : "", parts[i].cnt, parts[i].what);
    agent_info(v->session.client, "%s%s", line.len ? line.bytes : spoken("no files"), v->folders.options.dry_run ? spoken(" (dry run: nothing was changed)") : "");
    dsdn_text_free(&line);
}

/* Standard output has the address at the default gateway, which scripts rely on. */
static void tell_site_at_gateway(const struct visit *v, const uint8_t id[32], const char *default_url)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char url[DEPLOY_URL_CAP];
    if (store_site_url(v->session.options->ingress, id, url, &why))
        agent_warn(v->session.client, "warning: %s", why.message);
    else if (strcmp(url, default_url) != 0)
        agent_info(v->session.client, spoken("on your gateway, the site is at %s"), url);
}

static void print_result(const struct visit *v, bool names)
{
    char label[SITE_LABEL_LEN + 1], hex[65], url[SITE_LABEL_LEN + 32];
    uint8_t id[32];
    struct dsdn_text *t = answer_item("buckets");
    bool is_site = v->place.bucket && folder_is_public(&v->place);
    dsdn_object_key(v->place.id.owner, v->place.id.head, id);
    site_label(id, label);
    dsdn_hex_encode(id, 32, hex);
    (void)snprintf(url, sizeof url, "http://%s.localhost:%d/", label, SITE_PORT);
    if (names && !v->folders.options.dry_run) printf("%s %s%s\n", hex, is_site ? "" : FOLDER_SCHEME, is_site ? url : v->place.name);
    if (names && is_site && !v->folders.options.dry_run) tell_site_at_gateway(v, id, url);
    answer_list("actions");
    client_describe_name(t, "name", v->place.name);
    client_describe_id(t, "id", v->place.bucket ? id : NULL);
    client_describe_name(t, "url", is_site ? url : NULL);
    client_describe_folder_totals(t, &v->folders.totals);
}

int visit_finish(struct visit *v, bool names, struct dsdn_error *error)
{
    const struct folder_totals *t = &v->folders.totals;
    int rc = v->space->options.writes ? folder_finish(&v->folders, error) : DSDN_OK;
    if (rc) return rc;
    if (t->conflicts && t->moved)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "another writer changed some of the keys first, and those were not moved; run the command again");
    const bool keeps_conflicts = t->conflicts && !v->folders.options.backup; /* a backup starts again instead */
    if (keeps_conflicts && v->place.bucket && bucket_settings(v->place.bucket)->features.versioning)
        agent_warn(v->session.client, spoken("warning: another writer changed %s first, and that change stays; `dsdn ls --versions` shows your uploads"),
                   SPOKEN_COUNTED(t->conflicts, "file", "files"));
    else if (keeps_conflicts)
        agent_warn(v->session.client, spoken("warning: another writer changed %s first, and that change stays; your uploads are in dsdn://%s/%s"),
                   SPOKEN_COUNTED(t->conflicts, "file", "files"), v->place.name, BUCKET_CONFLICTS);
    session_clear_line(&v->session);
    (void)fflush(stdout); /* the actions come before their summary */
    print_summary(v);
    print_result(v, names);
    (void)fflush(stdout);
    if (v->space->options.writes && t->copied) client_key_backup_remind(v->session.client);
    if (v->folders.sending && (rc = client_space_keep_alive(v->space, error))) return rc;
    client_space_tidy(v->space);
    return folder_check_complete(&v->folders, error);
}
