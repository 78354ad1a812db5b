#include "client/outgoing/check.h"

#include "products/compute/client/deploy/intent.h"
#include "products/compute/client/images/context.h"
#include "products/storage/files/secrets.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { FINDINGS_NAMED = 50, NAME_SHOWN = 150, REASON_CAP = 300, LINE_LEN = 1000 };

#define LEAVE_OUT    "list it in " EXCLUSIONS_FILE
#define ALLOW_UPLOAD "--allow-secrets (in a program: allow_secrets)"
#define ALLOW        "under `" CONTEXT_SETTING "` in " INTENT_FILE

/* ---- findings ---- */

static void list_refused(struct outgoing *o, const char *name)
{
    static const char more[] = ", ...";
    const size_t len = strlen(o->refused);
    if (strstr(o->refused, more)) return;
    if (len + strlen(", ") + strlen(name) + sizeof more <= sizeof o->refused)
        (void)snprintf(o->refused + len, sizeof o->refused - len, "%s%s", len ? ", " : "", name);
    else if (len)
        memcpy(o->refused + len, more, sizeof more);
}

/* The error of an upload with several refusals has room only for some names, so each gets a line. */
static void name_refused(const struct outgoing *o, const char *name, const char *reason)
{
    if (o->refusal_cnt == 2)
        surroundings_warn(&o->around, TR(&o->around, "refused: %.*s%s"), (int)o->finding_len,
                          o->refusal.message, "");
    surroundings_warn(&o->around, TR(&o->around, "refused: %.*s%s"), PATH_MAX, name, reason);
}

/* The first refusal becomes the error.  The others are named too, so that one attempt shows them all. */
static void report(struct outgoing *o, bool refuses, const char *name, const char *reason, const char *remedy)
{
    o->finding_cnt++;
    if (refuses) list_refused(o, name);
    if (refuses && !o->refusal_cnt++) {
        dsdn_fail(&o->refusal, DSDN_E_USAGE, "%.*s%s; %s", NAME_SHOWN, name, reason, remedy);
        o->finding_len = strnlen(name, NAME_SHOWN) + strlen(reason);
    } else if (refuses && o->is_upload) {
        name_refused(o, name, reason);
    } else if (o->is_upload || o->warning_cnt++ < FINDINGS_NAMED) {
        surroundings_warn(&o->around, TR(&o->around, "warning: %s%s; %s"), name, reason, remedy);
    }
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
    const struct surroundings *a = &o->around;
    *files = NULL;
    if (!o->earlier.open || o->lacks_earlier) return DSDN_OK;
    const int rc = o->earlier.open(o->earlier.self, o->layer, files, &why);
    if (rc == DSDN_E_INTERRUPTED) return dsdn_fail(error, rc, "%s", why.message);
    if (rc)
        surroundings_warn(a, TR(a, "warning: cannot read the files of the deployed version: %s"),
                          why.message);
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
    const bool is_whole_file = !c->bytes && !c->read && !c->at && !c->tail_len;
    *holds = false;
    if (!dsdn_secret_fits(c->size)) return DSDN_OK;
    const int rc = file_content_read(c, 0, text, (size_t)c->size, error);
    *holds = !rc && (is_whole_file ? dsdn_secret_in_file(c->fd, f->other_name ? f->other_name : f->name)
                                   : dsdn_secret_in_text((struct dsdn_view){text, (size_t)c->size}));
    explicit_bzero(text, sizeof text);
    return rc;
}

static bool has_project(const struct outgoing *o)
{
    return !o->is_run && !o->is_base && !o->is_upload;
}

static const char *remedy_without_project(const struct outgoing *o)
{
    if (o->force) return "it becomes public, so change that secret";
    if (o->has_folder)
        return "leave it out with --exclude or " EXCLUSIONS_FILE ", or publish it anyway with " ALLOW_UPLOAD;
    if (o->is_upload) return "it is not published, unless you give " ALLOW_UPLOAD;
    if (o->is_base) return "a base is public, so take it out, or publish it anyway with --force";
    if (o->is_of_library)
        return "all of a run is public, so take it out, or publish it anyway with allow_secrets";
    return "all of a run is public, so use --local or --on, or publish it anyway with --force";
}

void outgoing_report_public(struct outgoing *o, const char *name, const char *reason)
{
    report(o, !o->force, name, reason, remedy_without_project(o));
}

static void report_public_credential(struct outgoing *o, const char *name, enum credential kind,
                                     const char *reason)
{
    if (!has_project(o))
        outgoing_report_public(o, name, reason);
    else if (kind == CREDENTIAL_PRIVATE_KEY)
        report(o, true, name, reason, "move it out of the project, or " LEAVE_OUT);
    else
        report(o, !o->force, name, reason,
               o->force ? LEAVE_OUT : LEAVE_OUT ", or publish anyway with --force");
}

/* Such as example.env.  A site has no use for one, and the values of .env are sought in it anyway. */
static bool is_settings_template(const struct outgoing *o, const struct outgoing_file *f)
{
    const char *name = basename(f->name);
    return !o->is_site && strstr(name, "env") && secrets_is_template(name);
}

/* `COPY . .` takes these along. */
static void check_foreign_name(struct outgoing *o, const struct outgoing_file *f)
{
    const bool is_login =
        strstr(f->name, "/.ssh/id_") && !secrets_has_extension((const char *[]){".pub", NULL}, f->name);
    if (o->audience == OUTGOING_PUBLIC && f->content.size &&
        (is_login || secrets_is_dotenv(basename(f->name))))
        outgoing_report_public(o, f->name, OUTGOING_CREDENTIALS);
}

static int examine(const struct outgoing *o, const struct outgoing_file *f, enum credential *kind,
                   struct dsdn_error *error)
{
    const char *const names[] = {f->name, f->other_name ? f->other_name : f->name, f->stored_name, NULL};
    const int rc = secrets_examine(names, &f->content, kind, error);
    if (!rc && *kind == CREDENTIAL_LIKELY && is_settings_template(o, f)) *kind = CREDENTIAL_NONE;
    return rc || *kind || !o->is_upload ? rc : secrets_examine_hidden(names, &f->content, kind, error);
}

static int check_credential(struct outgoing *o, const struct outgoing_file *f, bool *found,
                            struct dsdn_error *error)
{
    enum credential kind;
    bool is_own_key, is_running = false;
    int rc = holds_own_key(f, &is_own_key, error);
    if (!rc && is_own_key && o->audience == OUTGOING_PUBLIC) {
        *found = o->has_own_key = true;
        report(o, true, f->name, DSDN_SECRET_REASON, DSDN_KEY_GUARD_OVERRIDE);
        return DSDN_OK;
    }
    if (!rc) rc = examine(o, f, &kind, error);
    if (rc || !(*found = kind || is_own_key)) return rc;
    const char *reason = kind == CREDENTIAL_PRIVATE_KEY ? " has a private key" : OUTGOING_CREDENTIALS;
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
    else if (!has_project(o))
        outgoing_report_public(o, name, reason);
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

/* Without a build, a script that Git ignores is likelier to hold settings. */
static bool is_compiled_asset(const struct outgoing *o, const char *name)
{
    static const char *const assets[] = {".css", ".map", ".wasm", NULL}, *const scripts[] = {".js", ".mjs",
                                                                                             NULL};
    return secrets_has_extension(assets, name) || (o->is_built && secrets_has_extension(scripts, name));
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
        if (is_public_site && list == IGNORE_GIT && len && secrets_is_working_file(name))
            report(o, !o->force, name, OUTGOING_IGNORED,
                   o->force ? LEAVE_OUT : LEAVE_OUT ", or publish anyway with --force");
        else if (is_public_site && list == IGNORE_GIT && (len || secrets_is_working_file(name)))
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
static void name_all(const struct surroundings *a, const char *list, struct word_list *names)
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
            surroundings_warn(
                a,
                TR(a,
                   "warning: these are sent although %s lists them, since only .dsdnignore leaves files out: %s (%zu in all)"),
                list, line, distinct.cnt);
        else
            surroundings_warn(
                a, TR(a, "warning: these files become public, but may be private: %s (%zu in all)"), line,
                distinct.cnt);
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
    if (!rc && !allowed && !(found && o->is_upload)) rc = check_values(o, f, &found, error);
    if (!rc && !found && f->is_foreign) check_foreign_name(o, f);
    if (!rc && !found && !f->is_foreign && !f->is_named) check_lists(o, f);
    return rc;
}

int outgoing_rest(struct outgoing *o, const char *name, struct dsdn_view bytes, struct dsdn_error *error)
{
    bool found;
    return check_values(o,
                        &(struct outgoing_file){name, .content = {name, bytes.bytes, -1, .size = bytes.len}},
                        &found, error);
}

static void report_unread_dotenvs(struct outgoing *o)
{
    const bool refuses = o->audience == OUTGOING_PUBLIC && !o->force;
    const char *remedy = o->is_upload || o->is_of_library ? "mend it, or publish anyway with " ALLOW_UPLOAD
                                                          : "mend it, or publish anyway with --force";
    struct word_list *unread = &o->around.unread;
    for (size_t i = 0; i + 1 < unread->cnt; i += 2) {
        char reason[REASON_CAP];
        (void)snprintf(reason, sizeof reason, ": its secrets cannot be searched for: %.135s",
                       unread->items[i + 1]);
        report(o, refuses, unread->items[i], reason, refuses ? remedy : "mend it");
    }
    word_list_free(unread);
}

int outgoing_verdict(struct outgoing *o, struct dsdn_error *error)
{
    report_unread_dotenvs(o);
    const size_t cnt = o->refusal_cnt;
    if (cnt > 1 && o->is_upload)
        dsdn_fail(
            error, DSDN_E_USAGE,
            "nothing is published, because of %zu secrets: %s; leave them out%s, or publish them anyway with " ALLOW_UPLOAD
            "%s",
            cnt, o->refused, o->has_folder ? " with --exclude or " EXCLUSIONS_FILE : "",
            o->has_own_key ? ", and keys of DSDN with DSDN_KEY_GUARD=off" : "");
    else if (cnt)
        dsdn_fail(error, DSDN_E_USAGE, "%s", o->refusal.message);
    o->refusal_cnt = 0;
    o->has_own_key = false;
    *o->refused = 0;
    return cnt ? DSDN_E_USAGE : DSDN_OK;
}

int outgoing_end(struct outgoing *o, int rc, struct dsdn_error *error)
{
    const struct surroundings *a = &o->around;
    if (o->warning_cnt > FINDINGS_NAMED)
        surroundings_warn(a, TR(a, "warning: %zu further files may hold secrets"),
                          o->warning_cnt - FINDINGS_NAMED);
    for (enum ignore_file list = 0; list <= IGNORE_FILES; list++) {
        struct word_list *names = list < IGNORE_FILES ? &o->listed[list] : &o->doubtful;
        if (!rc) name_all(a, list < IGNORE_FILES ? ignore_file_names[list] : NULL, names);
        if (!rc && names->failed) rc = dsdn_fail_errno(error, ENOMEM, "listing ignored files");
        word_list_free(names);
    }
    if (!rc) rc = outgoing_verdict(o, error);
    free(o->earlier_values);
    exclusions_close(o->around.allowed);
    surroundings_free(&o->around);
    return rc;
}
