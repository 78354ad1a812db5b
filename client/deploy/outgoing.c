#include "client/deploy/outgoing.h"

#include "client/deploy/intent.h"
#include "client/deploy/layout.h"
#include "client/images/context.h"
#include "sinks/files/secrets.h"
#include "views/report.h"

#include <errno.h>
#include <stdlib.h>

enum { FINDINGS_NAMED = 50, REASON_CAP = 300, LINE_LEN = 1000 };

#define LEAVE_OUT "list it in " EXCLUSIONS_FILE
#define ALLOW     "under `" CONTEXT_SETTING "` in " INTENT_FILE

/* ---- findings ---- */

/* The first refusal becomes the error.  The others are named too, so that one attempt shows them all. */
static void report(struct outgoing *o, bool refuses, const char *name, const char *reason, const char *remedy)
{
    const struct dsdn *a = o->around.client;
    if (refuses && !o->refusal.code)
        dsdn_fail(&o->refusal, DSDN_E_USAGE, "%.150s%s; %s", name, reason, remedy);
    else if (o->finding_cnt++ < FINDINGS_NAMED)
        agent_warn(a, TR(a, "warning: %s%s; %s"), name, reason, remedy);
}

static bool is_allowed(const struct outgoing *o, const char *name)
{
    return o->around.allowed && exclusions_match(o->around.allowed, name + (*name == '/'));
}

/* ---- what the running version has ---- */

void outgoing_set_layer(struct outgoing *o, size_t layer)
{
    free(o->earlier_values);
    o->earlier_values = NULL;
    o->lacks_earlier = false;
    o->layer = layer;
}

/* A version that cannot be read excuses nothing. */
static int open_earlier(struct outgoing *o, const struct layer_files **files, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = o->around.client;
    *files = NULL;
    if (!o->earlier.open || o->lacks_earlier) return DSDN_OK;
    const int rc = o->earlier.open(o->earlier.self, o->layer, files, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) agent_warn(a, TR(a, "warning: cannot read the files of the deployed version: %s"), why.message);
    if (rc) *files = NULL;
    o->lacks_earlier = !*files;
    return DSDN_OK;
}

static int earlier_has_file(struct outgoing *o, const struct file_content *content, bool *has,
                            struct dsdn_error *error)
{
    const struct layer_files *files;
    int rc = open_earlier(o, &files, error);
    *has = false;
    for (size_t i = 0; !rc && files && i < files->cnt && !*has; i++)
        rc = file_content_equals(content, &files->files[i].content, has, error);
    return rc;
}

/* The file that had a value may have been edited or renamed, so all are searched. */
static int search_earlier(struct outgoing *o, struct dsdn_error *error)
{
    const struct word_list *texts = &o->around.values.texts;
    const struct layer_files *files;
    if (o->earlier_values) return DSDN_OK;
    if (!(o->earlier_values = calloc(texts->cnt, sizeof *o->earlier_values)))
        return dsdn_fail_errno(error, ENOMEM, "searching for secrets");
    int rc = open_earlier(o, &files, error);
    for (size_t i = 0; !rc && files && i < files->cnt; i++)
        rc = file_content_search(&files->files[i].content, (const char *const *)texts->items, texts->cnt,
                                 o->earlier_values, error);
    return rc;
}

/* ---- files of credentials ---- */

static int holds_own_key(const struct outgoing_file *f, bool *holds, struct dsdn_error *error)
{
    uint8_t text[DSDN_SECRET_FILE_MAX];
    const struct file_content *c = &f->content;
    const bool is_whole_file = !c->bytes && !c->at && !c->tail_len;
    *holds = false;
    if (!dsdn_secret_fits(c->size)) return DSDN_OK;
    const int rc = file_content_read(c, 0, text, (size_t)c->size, error);
    *holds = !rc && (is_whole_file ? dsdn_secret_in_file(c->fd, f->other_name ? f->other_name : f->name)
                                   : dsdn_secret_in_text((struct dsdn_view){text, (size_t)c->size}));
    explicit_bzero(text, sizeof text);
    return rc;
}

/* These have no dsdn.yaml, so only --force overrides. */
static void report_without_project(struct outgoing *o, const char *name, const char *reason)
{
    if (o->force)
        report(o, false, name, reason, "it becomes public, so change that secret");
    else if (o->is_base)
        report(o, true, name, reason, "a base is public, so take it out, or publish it anyway with --force");
    else
        report(o, true, name, reason,
               "all of a run is public, so use --local or --on, or publish it anyway with --force");
}

static void report_public_credential(struct outgoing *o, const char *name, enum credential kind,
                                     const char *reason)
{
    if (o->is_run || o->is_base)
        report_without_project(o, name, reason);
    else if (kind == CREDENTIAL_PRIVATE_KEY)
        report(o, true, name, reason, "move it out of the project, or " LEAVE_OUT);
    else
        report(o, !o->force, name, reason,
               o->force ? LEAVE_OUT : LEAVE_OUT ", or publish anyway with --force");
}

/* Such as example.env.  A site has no use for one, and the values of .env are sought in it anyway. */
static bool is_settings_template(const struct outgoing *o, const struct outgoing_file *f)
{
    const char *name = layout_last_part(f->name);
    return !o->is_site && strstr(name, "env") && secrets_is_template(name);
}

/* `COPY . .` takes these along.  Other authors' images have harmless ones, so this only warns. */
static void check_foreign_name(struct outgoing *o, const struct outgoing_file *f)
{
    const char *name = layout_last_part(f->name);
    const bool is_login = strstr(f->name, "/.ssh/id_") && strcmp(layout_extension(name), ".pub") != 0;
    if (o->audience == OUTGOING_PUBLIC && f->content.size && (is_login || secrets_is_dotenv(name)))
        report(o, false, f->name, ": it seems to hold keys or passwords",
               "it becomes public, so change any that are yours");
}

static int check_credential(struct outgoing *o, const struct outgoing_file *f, bool *found,
                            struct dsdn_error *error)
{
    enum credential kind;
    bool is_own_key, is_running = false;
    int rc = holds_own_key(f, &is_own_key, error);
    if (!rc && is_own_key && o->audience == OUTGOING_PUBLIC) return dsdn_secret_refuse(f->name, error);
    if (!rc) rc = secrets_examine((const char *[]){f->name, f->other_name, NULL}, &f->content, &kind, error);
    if (!rc && kind == CREDENTIAL_LIKELY && is_settings_template(o, f)) kind = CREDENTIAL_NONE;
    if (rc || !(*found = kind || is_own_key)) return rc;
    const char *reason =
        kind == CREDENTIAL_PRIVATE_KEY ? " has a private key" : ": it seems to hold keys or passwords";
    if (o->audience == OUTGOING_PUBLIC)
        report_public_credential(o, f->name, kind, reason);
    else if (o->audience == OUTGOING_CHOSEN)
        report(o, false, f->name, reason, "it is sent, encrypted");
    else if (!(rc = earlier_has_file(o, &f->content, &is_running, error)))
        report(o, !is_running, f->name, reason,
               is_running ? "nodes have it already, so change that secret and " LEAVE_OUT
                            ", or list it " ALLOW
                          : LEAVE_OUT ", or " ALLOW " if nodes may read it");
    return rc;
}

/* ---- the values of .env ---- */

/* Manuals quote the usual lines of a .env, and other authors' files have all kinds of words. */
static bool counts_in(const struct outgoing *o, const struct outgoing_file *f, size_t value)
{
    const struct secret_values *values = &o->around.values;
    if (secrets_is_whole_file(values, value))
        return (o->is_site && o->is_built) ||
               (f->content.size == strlen(values->texts.items[value]) && !is_settings_template(o, f));
    return !f->is_foreign || !secrets_is_word(values, value);
}

static void report_value(struct outgoing *o, const char *name, size_t value)
{
    char reason[REASON_CAP];
    (void)snprintf(reason, sizeof reason, " has %.120s", o->around.values.labels.items[value]);
    if (o->audience == OUTGOING_CHOSEN && !o->is_built)
        report(o, false, name, reason, "it is sent, encrypted");
    else if (o->is_run || o->is_base)
        report_without_project(o, name, reason);
    else if (o->earlier_values[value])
        report(
            o, false, name, reason,
            "nodes have it already, so change that secret and take it out of the file, or list the file " ALLOW);
    else
        report(o, true, name, reason, "take it out, or if others may read it, list the file " ALLOW);
}

/* It reports one value, and prefers one that the running version lacks. */
static int check_values(struct outgoing *o, const struct outgoing_file *f, bool *found,
                        struct dsdn_error *error)
{
    const struct word_list *texts = &o->around.values.texts;
    size_t worst = texts->cnt;
    if (!texts->cnt) return DSDN_OK;
    bool *has = calloc(texts->cnt, sizeof *has);
    if (!has) return dsdn_fail_errno(error, ENOMEM, "searching for secrets");
    for (size_t i = 0; i < texts->cnt; i++) has[i] = !counts_in(o, f, i); /* which is then not sought */
    int rc = file_content_search(&f->content, (const char *const *)texts->items, texts->cnt, has, error);
    for (size_t i = 0; !rc && i < texts->cnt; i++) {
        if (!has[i] || !counts_in(o, f, i) || (rc = search_earlier(o, error))) continue;
        if (worst == texts->cnt || (o->earlier_values[worst] && !o->earlier_values[i])) worst = i;
    }
    free(has);
    if (rc || worst == texts->cnt) return rc;
    *found = true;
    report_value(o, f->name, worst);
    return DSDN_OK;
}

/* ---- ignored files, and working files ---- */

static bool is_working_file(const char *name)
{
    static const char *const extensions[] = {".bak", ".conf", ".db",     ".dump",    ".ini",
                                             ".log", ".old",  ".orig",   ".php",     ".sql",
                                             ".swp", ".save", ".sqlite", ".sqlite3", NULL};
    return layout_is_one_of(layout_extension(name), extensions) || name[strlen(name) - 1] == '~' ||
           strstr(name, ".sql.gz");
}

/* Without a build, a script that Git ignores is likelier to hold settings. */
static bool is_compiled_asset(const struct outgoing *o, const char *name)
{
    static const char *const assets[] = {".css", ".map", ".wasm", NULL}, *const scripts[] = {".js", ".mjs",
                                                                                             NULL};
    return layout_is_one_of(layout_extension(name), assets) ||
           (o->is_built && layout_is_one_of(layout_extension(name), scripts));
}

static void note(struct word_list *names, const char *name, size_t len)
{
    const char *last = names->cnt ? names->items[names->cnt - 1] : "";
    if (strlen(last) != len || strncmp(last, name, len) != 0) word_list_add(names, "%.*s", (int)len, name);
}

/* A site may offer a dump or a log on purpose, and Git also ignores generated files.  So a public file is
 * refused only if both signs agree. */
static void check_lists(struct outgoing *o, const struct outgoing_file *f)
{
    const bool is_public_site = o->is_site && o->audience == OUTGOING_PUBLIC;
    if (o->is_site && is_compiled_asset(o, f->name)) return;
    for (enum ignore_file list = 0; list < IGNORE_FILES; list++) {
        const char *name = f->name;
        size_t len = surroundings_listed(&o->around, list, name);
        const bool is_link = !len && !o->is_site && f->other_name && *f->other_name != '/';
        if (is_link && surroundings_listed(&o->around, list, f->other_name)) len = strlen(name);
        if (is_public_site && list == IGNORE_GIT && len && is_working_file(name))
            report(o, !o->force, name, ": Git ignores it, and it looks private",
                   o->force ? LEAVE_OUT : LEAVE_OUT ", or publish anyway with --force");
        else if (is_public_site && list == IGNORE_GIT && (len || is_working_file(name)))
            note(&o->doubtful, name, strlen(name));
        else if (len)
            note(&o->listed[list], name, len);
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Every name is shown, on as many lines as it takes.  `list` is NULL for the doubtful files of a site. */
static void name_all(const struct dsdn *a, const char *list, struct word_list *names)
{
    struct word_list distinct = {0};
    char line[LINE_LEN + PATH_MAX] = "";
    if (names->cnt) qsort((void *)names->items, names->cnt, sizeof *names->items, by_name);
    for (size_t i = 0; i < names->cnt; i++) note(&distinct, names->items[i], strlen(names->items[i]));
    for (size_t i = 0; i < distinct.cnt; i++) {
        const size_t len = strlen(line);
        (void)snprintf(line + len, sizeof line - len, "%s%s", len ? ", " : "", distinct.items[i]);
        if (strlen(line) < LINE_LEN && i + 1 < distinct.cnt) continue;
        if (list)
            agent_warn(
                a,
                TR(a,
                   "warning: these are sent although %s lists them, since only .dsdnignore leaves files out: %s (%zu in all)"),
                list, line, distinct.cnt);
        else
            agent_warn(a, TR(a, "warning: these files become public, but may be private: %s (%zu in all)"),
                       line, distinct.cnt);
        *line = 0;
    }
    names->failed |= distinct.failed;
    word_list_free(&distinct);
}

/* ---- the check ---- */

/* What dsdn.yaml lists may go to nodes, but that does not make a file of credentials public. */
int outgoing_file(struct outgoing *o, const struct outgoing_file *f, struct dsdn_error *error)
{
    const bool is_public = o->audience == OUTGOING_PUBLIC;
    const bool allowed = is_allowed(o, f->name) || (!is_public && strcmp(f->name, INTENT_FILE) == 0);
    bool found = false;
    int rc = DSDN_OK;
    if (allowed && !is_public) return DSDN_OK;
    if (!f->is_foreign) rc = check_credential(o, f, &found, error);
    if (!rc && !allowed) rc = check_values(o, f, &found, error);
    if (!rc && !found && f->is_foreign) check_foreign_name(o, f);
    if (!rc && !found && !f->is_foreign && !f->is_named) check_lists(o, f);
    return rc;
}

int outgoing_end(struct outgoing *o, int rc, struct dsdn_error *error)
{
    const struct dsdn *a = o->around.client;
    if (o->finding_cnt > FINDINGS_NAMED)
        agent_warn(a, TR(a, "warning: %zu further files may hold secrets"), o->finding_cnt - FINDINGS_NAMED);
    for (enum ignore_file list = 0; list <= IGNORE_FILES; list++) {
        struct word_list *names = list < IGNORE_FILES ? &o->listed[list] : &o->doubtful;
        if (!rc) name_all(a, list < IGNORE_FILES ? ignore_file_names[list] : NULL, names);
        if (!rc && names->failed) rc = dsdn_fail_errno(error, ENOMEM, "listing ignored files");
        word_list_free(names);
    }
    free(o->earlier_values);
    exclusions_close(o->around.allowed);
    surroundings_free(&o->around);
    return rc || !o->refusal.code ? rc : client_fail(error, &o->refusal);
}
