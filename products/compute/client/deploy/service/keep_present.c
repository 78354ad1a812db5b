/* keep_present.c: when `keep` begins to include files that the program has written already, takes them over.
 *
 * That is a roll-out of its own: the deployed version, with the new setting.  If the new code then fails, the
 * service goes back to a version that has the files. */
#include "products/compute/client/deploy/service/keep.h"

#include "products/compute/client/deploy/private.h"

static const struct dsdn_view NO_INPUT = {NULL, 0};

static int select_files(struct owned *s, const char *keep, struct written *w, struct dsdn_error *error)
{
    int rc = owned_list_written(s, w, error);
    for (size_t i = 0; !rc && i < w->cnt; i++) w->files[i].is_selected = keep_includes(keep, &w->files[i]);
    return rc;
}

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

static int restart_keeping(struct owned *s, const char *keep, struct dsdn_error *error)
{
    int rc = keep_turn_on(&s->version, keep, error);
    s->taken_over = keep;
    if (!rc) rc = owned_restart(s, OWNED_VERSION, error);
    s->taken_over = NULL;
    return rc ? rc : owned_load(s, error);
}

static int take_over(struct owned *s, const char *keep, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct written w = {.cnt = 0};
    int rc = select_files(s, keep, &w, &why);
    const struct written_summary files = written_summarize(&w);
    written_free(&w);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : client_fail(error, &why);
    rc = tell_guest(s, keep, error);
    if (rc || !files.cnt) return rc;
    agent_warn(s->client, TR(s->client, "the deployed version restarts first, to keep its present files: %s"),
               files.names);
    return restart_keeping(s, keep, error);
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
