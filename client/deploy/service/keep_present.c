/* keep_present.c: when `keep` begins to include files that the program has written already, takes them over.
 *
 * That is a roll-out of its own: the deployed version, with the new setting.  If the new code then fails, the
 * service goes back to a version that has the files.
 *
 * A guest of release 0.3.0 cannot be told to keep anything.  Its program is paused, and the files are copied
 * to the place in /data where the next guest, on a newer node, looks for them. */
#include "client/deploy/service/keep.h"

#include "client/deploy/private.h"

#include <stdlib.h>

#define COPIES "/data/" DSDN_KEPT_FOLDER
/* Only the guest that has the originals has this file, and may delete the copies. */
#define MARK          "/dev/shm/dsdn-copied"
#define DELETE_COPIES "if [ -e " MARK " ]; then rm -rf " COPIES "; fi\n"

static const char pause_script[] = "kill -STOP -1; exit 0";
static const char copy_script[] =
    "kill -STOP -1 2>/dev/null; set -e\n" DELETE_COPIES "if [ -e " COPIES " ]; then\n"
    "    echo '" COPIES " has the files of an earlier attempt; move it away with `dsdn exec`' >&2; exit 1\n"
    "fi\n"
    ": >" MARK "; mkdir -p /data/" DSDN_KEPT_FILES "; cd /\n"
    "xargs -0r sh -c 'cp -p --parents -- \"$@\" /data/" DSDN_KEPT_FILES "' sh\n"
    ": >/data/" DSDN_KEPT_ADOPT;
static const char undo_script[] = "kill -CONT -1\n" DELETE_COPIES;

static const struct dsdn_view NO_INPUT = {NULL, 0};

static int select_files(struct owned *s, const char *keep, struct written *w, struct dsdn_error *error)
{
    int rc = owned_list_written(s, w, error);
    for (size_t i = 0; !rc && i < w->cnt; i++) w->files[i].is_selected = keep_includes(keep, &w->files[i]);
    return rc;
}

/* ---- an old guest ---- */

static int run_script(struct owned *s, const char *script, struct dsdn_view input, struct dsdn_error *error)
{
    return owned_ask_guest(s, (const char *[]){"/bin/sh", "-c", script, NULL}, input, NULL, error);
}

static int copy_files(struct owned *s, const char *keep, struct dsdn_error *error)
{
    struct dsdn_buffer names = {.bytes = NULL};
    struct written w = {.cnt = 0};
    int rc = run_script(s, pause_script, NO_INPUT, error);
    if (!rc) rc = select_files(s, keep, &w, error);
    for (size_t i = 0; !rc && i < w.cnt; i++) {
        const char *relative = w.files[i].path + 1;
        if (w.files[i].is_selected)
            rc = dsdn_buffer_add(&names, (const uint8_t *)relative, strlen(relative) + 1, error);
    }
    if (!rc) rc = run_script(s, copy_script, (struct dsdn_view){names.bytes, names.len}, error);
    free(names.bytes);
    written_free(&w);
    return rc ? rc : owned_save(s, error);
}

static int undo_copy(struct owned *s, void *unused, struct dsdn_error *error)
{
    (void)unused;
    return run_script(s, undo_script, NO_INPUT, error);
}

/* ---- any guest ---- */

static int tell_guest(struct owned *s, const char *keep, struct dsdn_error *error)
{
    struct word_list words = {.items = NULL};
    word_list_extend(&words, (const char *[]){DSDN_KEPT_COMMAND, "keep", NULL});
    for (size_t len; *keep; keep += len + (keep[len] == ':')) {
        len = strcspn(keep, ":");
        word_list_add(&words, "%.*s", (int)len, keep);
    }
    int rc = words.failed ? folder_no_memory(error)
                          : owned_ask_guest(s, (const char *const *)words.items, NO_INPUT, NULL, error);
    word_list_free(&words);
    return rc;
}

static int restart_keeping(struct owned *s, const char *keep, bool has_old_guest, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    int rc = keep_turn_on(&s->version, keep, error);
    if (!rc && has_old_guest) rc = copy_files(s, keep, error);
    s->taken_over = keep;
    if (!rc) rc = owned_restart(s, OWNED_VERSION, error);
    s->taken_over = NULL;
    if (rc && has_old_guest && owned_shielded(s, undo_copy, NULL, &why))
        agent_warn(a, TR(a, "warning: the program may still be paused; run `dsdn service restart %s`: %s"),
                   s->name, why.message);
    return rc ? rc : owned_load(s, error);
}

static int take_over(struct owned *s, const char *keep, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct written w = {.cnt = 0};
    int rc = select_files(s, keep, &w, &why);
    const struct written_summary files = written_summarize(&w);
    const bool has_old_guest = w.has_old_guest;
    written_free(&w);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : client_fail(error, &why);
    if (!has_old_guest) rc = tell_guest(s, keep, error);
    if (rc || !files.cnt) return rc;
    agent_warn(s->client, TR(s->client, "the deployed version restarts first, to keep its present files: %s"),
               files.names);
    return restart_keeping(s, keep, has_old_guest, error);
}

/* A mistyped word is a valid path too, so a new list without `auto` is read back to the owner. */
static void tell_list(const struct owned *s, const char *keep, const char *before)
{
    const struct dsdn *a = s->client;
    char paths[WRITTEN_NAMES_CAP * 2] = "";
    if (!keep_is_on(&s->version) || keep_is_automatic(&s->version)) return;
    if (before && strcmp(before, keep) == 0 && !strchr(keep, ' ')) return;
    for (size_t len, at = 0; *keep && at < sizeof paths; keep += len + (keep[len] == ':'))
        at += (size_t)snprintf(paths + at, sizeof paths - at, "%s\"%.*s\"", at ? ", " : "",
                               (int)(len = strcspn(keep, ":")), keep);
    agent_warn(a, TR(a, "besides /data, %s keeps only %s; `auto` in `keep` would add all other data"),
               s->name, paths);
}

int owned_keep_present_files(struct owned *s, const struct deployment *deployed,
                             const struct service_version *deployed_version, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct service_version version = s->version;
    struct deployment deployment = s->deployment;
    const char *keep = keep_of(&version), *before = keep_of(deployed_version);
    const bool runs = s->listed.place_cnt && deployed_version->manifest_len;
    tell_list(s, keep, before);
    if (!runs || !keep_is_on(&version) || (before && strcmp(before, keep) == 0)) return DSDN_OK;

    s->version = *deployed_version;
    s->deployment = *deployed;
    s->deployment.service = s->listed;
    int rc = take_over(s, keep, &why);
    deployment.service = s->listed;
    s->deployment = deployment;
    s->version = version;
    if (!rc || rc == DSDN_E_INTERRUPTED) return rc ? client_fail(error, &why) : DSDN_OK;
    if (s->options.force) return DSDN_OK; /* the check before the stop names what is lost */
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the present files of %s cannot be kept, and --force would give them up: %.250s",
                     s->name, why.message);
}
