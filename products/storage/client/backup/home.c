#include "products/storage/client/backup/home.h"

#include "products/storage/client/files/lock.h"
#include "log/io.h"
#include "log/private_dir.h"
#include "log/text/duration.h"
#include "log/text/number.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

static const char *path_of(const struct backup_home *h, const char *suffix, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/backups/%s.%s", h->dir, h->bucket, suffix);
    return path;
}

/* *text is for free(), and NULL if there is no such file.  A zero byte follows it. */
static int read_text(const char *path, char **text, size_t *len, struct dsdn_error *error)
{
    uint8_t *bytes;
    *text = NULL;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, BACKUP_RECORD_MAX, &bytes, len, error);
    if (rc == DSDN_E_NOT_FOUND) *error = (struct dsdn_error)DSDN_ERROR_INIT;
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    *text = calloc(1, *len + 1);
    if (*text && *len) memcpy(*text, bytes, *len);
    free(bytes);
    return *text ? DSDN_OK : backup_no_memory(error);
}

/* ---- the timer of release 0.2.0, which only convert_old_timer reads ---- */

/* Takes a word off a script, in place, and removes its quotes. */
static const char *take_word(char **script)
{
    char *word = *script, *to = word, *at = word;
    for (bool quoted = false; *at && (quoted || (*at != ' ' && *at != '\n')); at++) {
        if (*at == '\'') {
            quoted = !quoted;
            continue;
        }
        if (*at == '\\' && !quoted && at[1]) at++;
        *to++ = *at;
    }
    *script = *at ? at + 1 : at;
    *to = 0;
    return word;
}

static bool take_option(const char *word, const char *name, char **script, const char **value)
{
    size_t len = strlen(name);
    if (strncmp(word, name, len) != 0 || (word[len] && word[len] != '=')) return false;
    *value = word[len] ? word + len + 1 : take_word(script);
    return true;
}

/* A value that cannot be read is left out.  The timer then fails by itself. */
static void read_old_options(char *script, struct backup_request *r)
{
    struct backup_plan *p = &r->named;
    const char *folder = NULL, *list = NULL, *value;
    while (*script) {
        const char *word = take_word(&script);
        if (!folder && take_option(word, "cd", &script, &folder)) continue;
        if (take_option(word, "--exclude-from", &script, &list)) continue;
        if (take_option(word, "--exclude", &script, &value)) word_list_add(&p->excludes, "%s", value);
        if (take_option(word, "--lock", &script, &value) && client_lock_parse(value, &p->lock_s, NULL))
            p->lock_s = 0;
        if (take_option(word, "--keep", &script, &value))
            r->has_keep = text_duration(value, strlen(value), &p->keep_ms);
        if (take_option(word, "--days", &script, &value)) (void)text_number(value, &p->days);
        if (take_option(word, "--space", &script, &value) || take_option(word, "DSDN_SPACE", &script, &value))
            (void)text_number(value, &p->space);
    }
    if (!list || !folder || strncmp(list, "/dev/", strlen("/dev/")) == 0) return;
    if (asprintf(&p->list_file, "%s/%s", *list == '/' ? "" : folder, list + (*list == '/')) < 0)
        p->list_file = NULL;
}

static int load_old(const struct backup_home *h, struct backup_plan *plan, struct dsdn_error *error)
{
    struct backup_request request = {0};
    char path[PATH_MAX], *paths, *script = NULL;
    size_t len, script_len;
    int rc = read_text(path_of(h, "paths", path), &paths, &len, error);
    if (paths && len) rc = read_text(path_of(h, "sh", path), &script, &script_len, error);
    if (script) {
        for (size_t at = 0; at < len; at += strlen(paths + at) + 1)
            word_list_add(&request.named.paths, "%s", paths + at);
        read_old_options(script, &request);
        rc = backup_plan_edit(&(struct backup_plan){0}, &request, plan, error);
    }
    backup_request_free(&request);
    free(paths);
    free(script);
    return rc;
}

/* ---- files ---- */

static int load_record(const char *path, struct backup_record *record, struct dsdn_error *error)
{
    char *text;
    size_t len;
    int rc = read_text(path, &text, &len, error);
    if (text) rc = backup_record_decode(text, record, error);
    free(text);
    return rc;
}

static int load(const struct backup_home *h, const char *suffix, struct backup_plan *plan,
                struct dsdn_error *error)
{
    struct backup_record record = {0};
    char path[PATH_MAX];
    int rc = load_record(path_of(h, suffix, path), &record, error);
    *plan = record.plan;
    record.plan = (struct backup_plan){0};
    backup_record_free(&record);
    if (rc != DSDN_E_MALFORMED) return rc;
    return dsdn_fail(
        error, rc,
        "%.200s is damaged; remove it, and `dsdn backup --nightly dsdn://%s` takes the plan from the bucket",
        path, h->bucket);
}

static int save(const struct backup_home *h, const char *suffix, const struct backup_record *record,
                struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct dsdn_text t;
    dsdn_text_init(&t, BACKUP_RECORD_MAX, 0);
    backup_record_encode(record, &t);
    (void)snprintf(path, sizeof path, "%s/backups", h->dir);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path_of(h, suffix, path), t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

static int remove_file(const struct backup_home *h, const char *suffix, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (unlink(path_of(h, suffix, path)) == 0) return dsdn_io_sync_parent(&dsdn_io_system, path, error);
    return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "removing %s", path);
}

/* Writes the plan of an old timer, and only then removes BUCKET.paths.  After a kill in between, the plan
 * counts.  The lock keeps a slow command from overwriting a plan that a faster one has changed since. */
static int convert_old_timer(const struct backup_home *h, struct dsdn_error *error)
{
    struct backup_plan plan = {0};
    char path[PATH_MAX];
    int fd = open(path_of(h, "paths", path), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "opening %s", path);
    int rc = flock(fd, LOCK_EX) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "locking %s", path);
    if (!rc && access(path_of(h, "plan", path), F_OK) != 0) rc = load_old(h, &plan, error);
    if (!rc && plan.paths.cnt) rc = backup_home_save(h, &plan, error);
    if (!rc) rc = remove_file(h, "paths", error);
    backup_plan_free(&plan);
    close(fd);
    return rc;
}

int backup_home_load(struct backup_home *h, struct dsdn_error *error)
{
    struct backup_plan stopped = {0};
    int rc = convert_old_timer(h, error);
    if (!rc) rc = load(h, "stopped", &stopped, error);
    if (!rc) rc = load(h, "plan", &h->plan, error);
    if (h->plan.space != h->space) backup_plan_free(&h->plan);
    if (stopped.space == h->space) {
        h->ended = stopped.paths;
        stopped.paths = (struct word_list){0};
    }
    backup_plan_free(&stopped);
    return rc;
}

void backup_home_free(struct backup_home *h)
{
    backup_plan_free(&h->plan);
    word_list_free(&h->ended);
}

int backup_home_save(const struct backup_home *h, const struct backup_plan *plan, struct dsdn_error *error)
{
    return save(h, "plan", &(struct backup_record){.plan = *plan}, error);
}

int backup_home_stop(const struct backup_home *h, struct dsdn_error *error)
{
    struct backup_plan plan = {0};
    bool is_converted = !convert_old_timer(h, error);
    bool has_plan = is_converted && !load(h, "plan", &plan, error) && plan.paths.cnt;
    int rc = has_plan ? save(h, "stopped", &(struct backup_record){.plan = plan}, error) : DSDN_OK;
    backup_plan_free(&plan);
    if (!rc && !is_converted) rc = remove_file(h, "paths", error);
    return rc ? rc : remove_file(h, "plan", error);
}

void backup_home_forget_stopped(const struct backup_home *h)
{
    if (h->ended.cnt) (void)remove_file(h, "stopped", NULL); /* otherwise the next backup does */
}

enum { SUFFIX_CAP = 16 };

static const char *suffix_of_runs(const struct backup_home *h, char suffix[SUFFIX_CAP])
{
    (void)snprintf(suffix, SUFFIX_CAP, "runs-%u", h->space);
    return suffix;
}

int backup_home_load_runs(const struct backup_home *h, struct backup_record *runs, struct dsdn_error *error)
{
    char suffix[SUFFIX_CAP], path[PATH_MAX];
    return load_record(path_of(h, suffix_of_runs(h, suffix), path), runs, error);
}

int backup_home_save_runs(const struct backup_home *h, const struct backup_record *runs,
                          struct dsdn_error *error)
{
    char suffix[SUFFIX_CAP];
    return save(h, suffix_of_runs(h, suffix), runs, error);
}
