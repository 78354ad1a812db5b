#include "products/storage/client/backup/schedule.h"

#include "client/tool.h"
#include "log/hash.h"
#include "log/io.h"
#include "products/storage/buckets/space.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TEXT_MAX = 8 << 20, HOURS = 2 };

/* Clocks change for the summer before four.  A check comes when the night is done, and a laptop is on. */
enum { NIGHT_HOUR = 4, CHECK_HOUR = 10 };

/* A run that hangs must end before the next is due.  That one continues its work. */
enum { NIGHTLY_LIMIT_S = 22 * 3600, HOURLY_LIMIT_S = 55 * 60 };

struct schedule_job {
    const char *folder, *command, *title;
    const char *done, *noun; /* for messages */
    bool hourly;
    unsigned first_hour;
};

static const struct schedule_job BACKUP = {"backups",
                                           "backup --nightly",
                                           "Nightly DSDN backup",
                                           "this backup is stored",
                                           "nightly backup to that bucket",
                                           false,
                                           NIGHT_HOUR};
static const struct schedule_job CHECK = {"checks",
                                          "backup --check --daily",
                                          "Daily check of a DSDN backup",
                                          "this check has run",
                                          "daily check of that bucket",
                                          false,
                                          CHECK_HOUR};
static const struct schedule_job RENEWAL = {"services",
                                            "service renew --hourly",
                                            "Renewal of DSDN services",
                                            "this renewal has run",
                                            "timer that renews services",
                                            true,
                                            0};

static int open_job(const struct dsdn *client, const struct schedule_job *job, const char *name,
                    struct schedule *s, struct dsdn_error *error)
{
    *s = (struct schedule){.client = client, .job = job};
    if (!realpath(client->options.home, s->home))
        return dsdn_fail_errno(error, errno, "opening %s", client->options.home);
    if (snprintf(s->script, PATH_MAX, "%s/%s/%s.sh", s->home, job->folder, name) >= PATH_MAX ||
        strpbrk(s->home, "\n\r\\\"'%$"))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a scheduler cannot take the path of the home: it is too long, or has a quote, a backslash, %% or $");
    uint32_t hash = dsdn_crc32c(0, s->script, strlen(s->script));
    (void)snprintf(s->name, sizeof s->name, "dsdn-%s-%04x", name, hash & 0xffff);
    s->minute = hash % 60;
    s->hour = job->first_hour + hash / 60 % HOURS;
    return DSDN_OK;
}

int schedule_open(const struct dsdn *client, const char *bucket, struct schedule *s, struct dsdn_error *error)
{
    return open_job(client, &BACKUP, bucket, s, error);
}

int schedule_open_check(const struct dsdn *client, const char *bucket, struct schedule *s,
                        struct dsdn_error *error)
{
    char name[sizeof "check-" + BUCKET_NAME_MAX];
    (void)snprintf(name, sizeof name, "check-%s", bucket);
    return open_job(client, &CHECK, name, s, error);
}

int schedule_open_renewal(const struct dsdn *client, uint32_t space, struct schedule *s,
                          struct dsdn_error *error)
{
    char name[sizeof "renew-4294967295"];
    (void)snprintf(name, sizeof name, "renew-%u", space);
    return open_job(client, &RENEWAL, name, s, error);
}

/* ---- files ---- */

/* Frees the text.  New folders are private, because the script may hold tokens. */
static int save(const char *path, struct dsdn_text *text, struct dsdn_error *error)
{
    char folder[PATH_MAX];
    int rc = dsdn_text_status(text, error);
    for (const char *slash = strchr(path + 1, '/'); slash && !rc; slash = strchr(slash + 1, '/')) {
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
        if (mkdir(folder, 0700) == 0) rc = dsdn_io_sync_parent(&dsdn_io_system, folder, error);
    }
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, text->bytes, text->len, error);
    dsdn_text_free(text);
    return rc;
}

static void put_quoted(struct dsdn_text *t, const char *word)
{
    dsdn_text_format(t, "'");
    for (; *word; word++) dsdn_text_put(t, *word == '\'' ? "'\\''" : word, *word == '\'' ? 4 : 1);
    dsdn_text_format(t, "'");
}

static void put_word(struct dsdn_text *t, const char *word)
{
    dsdn_text_format(t, " ");
    put_quoted(t, word);
}

static bool is_setting(const char *variable)
{
    static const char *const starts[] = {
        "DSDN_", "DA_", "SSL_CERT_", "HOME=", "HTTP_PROXY=", "HTTPS_PROXY=", "ALL_PROXY=", "NO_PROXY="};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (strncasecmp(variable, starts[i], strlen(starts[i])) == 0) return true;
    return false;
}

/* It resolves no link, because an upgrade may point that elsewhere. */
static bool make_absolute(const char *path, size_t len, char absolute[PATH_MAX])
{
    char *here = *path == '/' ? NULL : get_current_dir_name();
    int written = snprintf(absolute, PATH_MAX, "%s%s%.*s", here ? here : "", here ? "/" : "", (int)len, path);
    free(here);
    return written < PATH_MAX && *absolute == '/';
}

/* The path by which the user has started `program`, which is this one. */
static const char *as_started(const char *program, char started[PATH_MAX])
{
    const char *name = (const char *)getauxval(AT_EXECFN); /* NOLINT(performance-no-int-to-ptr) */
    char real[PATH_MAX];
    bool is_same = name && make_absolute(name, strlen(name), started) && realpath(started, real) && strcmp(real, program) == 0;
    return is_same ? started : program;
}

/* The folder of the user's restic comes first.  The user's other folders come last, for what it or a fallback may need. */
static void put_search_path(struct dsdn_text *t)
{
    char folder[PATH_MAX], restic[PATH_MAX + sizeof "/restic"];
    bool has_restic = false;
    dsdn_text_format(t, "\nexport PATH=\"$PATH:/usr/local/bin\"");
    for (const char *at = getenv("PATH"), *end; at; at = *end ? end + 1 : NULL) {
        end = strchrnul(at, ':');
        if (!make_absolute(at, (size_t)(end - at), folder)) continue;
        (void)snprintf(restic, sizeof restic, "%s/restic", folder);
        bool comes_first = !has_restic && access(restic, X_OK) == 0;
        has_restic |= comes_first;
        if (!comes_first && *at != '/') continue;
        dsdn_text_format(t, "\nPATH=%s", comes_first ? "" : "$PATH:");
        put_quoted(t, folder);
        if (comes_first) dsdn_text_format(t, ":$PATH");
    }
}

static int save_script(const struct schedule *s, const char *const *arguments,
                       struct dsdn_error *error)
{
    char real[PATH_MAX], started[PATH_MAX], here[PATH_MAX];
    struct dsdn_text t;
    if (!realpath("/proc/self/exe", real)) return dsdn_fail_errno(error, errno, "finding this program");
    const char *program = as_started(real, started);
    if (strstr(program, "/usr/") != program && strstr(real, "/usr/") != real) /* an unpacked archive or a build tree is easily tidied away */
        agent_warn(s->client, "unless dsdn is also installed in /usr, the timer fails if this program is moved or deleted: %s", program);
    dsdn_text_init(&t, TEXT_MAX, 0);
    dsdn_text_format(&t, "#!/bin/sh\n# Written by `dsdn %s`.\ncd", s->job->command);
    put_word(&t, getcwd(here, sizeof here) ? here : "/");
    dsdn_text_format(&t, " 2>/dev/null || cd /");
    for (char **variable = environ; *variable; variable++) {
        if (!is_setting(*variable)) continue;
        dsdn_text_format(&t, "\nexport");
        put_word(&t, *variable);
    }
    put_search_path(&t);
    dsdn_text_format(&t, "\nset --");
    put_word(&t, program);
    dsdn_text_format(&t, "\n[ -x \"$1\" ] || set --");
    put_word(&t, real);
    dsdn_text_format(&t, "\n[ -x \"$1\" ] || set -- dsdn\nexec \"$1\"");
    for (; *arguments; arguments++) put_word(&t, *arguments);
    put_word(&t, "--home");
    put_word(&t, s->home);
    dsdn_text_format(&t, "\n");
    return save(s->script, &t, error);
}

/* ---- schedulers ---- */

static bool succeeds(const struct schedule *s, const char *const *arguments)
{
    const struct tool tool = {.arguments = arguments, .package = "", .silent = true};
    return tool_run(s->client, "/", &tool, NULL) == DSDN_OK;
}

static bool systemctl(const struct schedule *s, const char *verb, bool on_timer)
{
    char timer[sizeof s->name + sizeof ".timer"];
    (void)snprintf(timer, sizeof timer, "%s.timer", s->name);
    return succeeds(s, (const char *[]){"systemctl", geteuid() ? "--user" : "--system", verb,
                                        on_timer ? timer : NULL, NULL});
}

/* Without lingering, a user's timers stop at logout. */
static bool systemd_runs(const struct schedule *s)
{
    if (access("/run/systemd/system", F_OK) != 0 || !systemctl(s, "show-environment", false)) return false;
    return !geteuid() ||
           succeeds(s, (const char *[]){"loginctl", "--no-ask-password", "enable-linger", NULL});
}

static const char *unit_path(const struct schedule *s, const char *type, char path[PATH_MAX])
{
    const char *user = getenv("HOME");
    if (geteuid())
        (void)snprintf(path, PATH_MAX, "%s/.config/systemd/user/%s.%s", user ? user : "", s->name, type);
    else
        (void)snprintf(path, PATH_MAX, "/etc/systemd/system/%s.%s", s->name, type);
    return path;
}

static unsigned limit_s(const struct schedule *s)
{
    return s->job->hourly ? HOURLY_LIMIT_S : NIGHTLY_LIMIT_S;
}

/* A night that fails is tried twice more.  After status 6 that would only pay for the same gaps again. */
static int add_timer(const struct schedule *s, struct dsdn_error *error)
{
    char path[PATH_MAX], unit[128], hour[16] = "*";
    struct dsdn_text t;
    (void)snprintf(unit, sizeof unit, "[Unit]\nDescription=%s\nDocumentation=man:dsdn(1)\n", s->job->title);
    if (!s->job->hourly) (void)snprintf(hour, sizeof hour, "%02u", s->hour);
    dsdn_text_init(&t, TEXT_MAX, 0);
    dsdn_text_format(&t, "%sWants=network-online.target\nAfter=network-online.target\n", unit);
    if (!s->job->hourly) dsdn_text_format(&t, "StartLimitIntervalSec=6h\nStartLimitBurst=3\n");
    dsdn_text_format(&t, "\n[Service]\nType=oneshot\nNice=10\nExecStart=/bin/sh \"%s\"\n", s->script);
    dsdn_text_format(&t, "TimeoutStartSec=%u\n", limit_s(s));
    if (!s->job->hourly) dsdn_text_format(&t, "Restart=on-failure\nRestartSec=30min\nRestartPreventExitStatus=6\n");
    int rc = save(unit_path(s, "service", path), &t, error);
    if (rc) return rc;
    dsdn_text_init(&t, TEXT_MAX, 0);
    dsdn_text_format(&t, "%s\n[Timer]\nOnCalendar=%s:%02u\nPersistent=true\n\n", unit, hour, s->minute);
    dsdn_text_format(&t, "[Install]\nWantedBy=timers.target\n");
    rc = save(unit_path(s, "timer", path), &t, error);
    if (rc ||
        (systemctl(s, "daemon-reload", false) && systemctl(s, "enable", true) && systemctl(s, "start", true)))
        return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s, but will not be repeated: systemd did not start %s.timer",
                     s->job->done, s->name);
}

static int remove_timer(const struct schedule *s, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (access(unit_path(s, "timer", path), F_OK) != 0) return DSDN_OK;
    (void)systemctl(s, "stop", true);
    (void)systemctl(s, "disable", true);
    if (unlink(path) != 0 || unlink(unit_path(s, "service", path)) != 0)
        return dsdn_fail_errno(error, errno, "removing %s", path);
    (void)systemctl(s, "daemon-reload", false);
    return DSDN_OK;
}

static bool cron_runs(const struct schedule *s)
{
    return succeeds(s, (const char *[]){"pidof", "cron", "crond", NULL});
}

/* Replaces our line of the user's crontab, or with "" removes it.  A table that cannot be read is left alone.
 */
static bool set_cron_line(const struct schedule *s, const char *line)
{
    static const char edit[] =
        "export LC_ALL=C\n"
        "table=$(crontab -l) || crontab -l 2>&1 | grep -qiE 'no crontab|no such file' || exit\n"
        "[ -n \"$2\" ] || printf %s \"$table\" | grep -qF \"# $1\" || exit 0\n"
        "{ printf %s \"$table\" | grep -avF \"# $1\"; printf %s \"$2\"; } | crontab -";
    return succeeds(s, (const char *[]){"sh", "-c", edit, "sh", s->name, line, NULL});
}

static int add_cron_line(const struct schedule *s, struct dsdn_error *error)
{
    char line[2 * PATH_MAX], hour[16] = "*";
    if (!s->job->hourly) (void)snprintf(hour, sizeof hour, "%u", s->hour);
    (void)snprintf(line, sizeof line, "%u %s * * * timeout -k 60 %u /bin/sh '%s' # %s\n", s->minute, hour, limit_s(s), s->script, s->name);
    if (cron_runs(s) && set_cron_line(s, line)) return remove_timer(s, error);
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "%s, but neither systemd nor cron can repeat it here; start cron and try again, or have another scheduler run `sh %.150s`",
        s->job->done, s->script);
}

int schedule_add(struct schedule *s, const char *const *arguments,
                 struct dsdn_error *error)
{
    int rc = save_script(s, arguments, error);
    if (rc) return rc;
    bool has_systemd = systemd_runs(s);
    s->scheduler = has_systemd ? "systemd" : "cron";
    if (!has_systemd) return add_cron_line(s, error);
    rc = add_timer(s, error);
    if (!rc) (void)set_cron_line(s, "");
    return rc;
}

bool schedule_is_on(const struct schedule *s)
{
    char path[PATH_MAX];
    if (access(s->script, F_OK) != 0) return false;
    if (access(unit_path(s, "timer", path), F_OK) == 0) return systemctl(s, "is-active", true);
    return cron_runs(s) &&
           succeeds(s, (const char *[]){"sh", "-c", "crontab -l | grep -qF \"# $1\"", "sh", s->name, NULL});
}

int schedule_remove(const struct schedule *s, struct dsdn_error *error)
{
    if (access(s->script, F_OK) != 0)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "this home has no %s", s->job->noun);
    int rc = remove_timer(s, error);
    if (rc) return rc;
    (void)set_cron_line(s, ""); /* cron may not be installed */
    return unlink(s->script) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "removing %s", s->script);
}
