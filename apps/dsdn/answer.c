#include "apps/dsdn/answer.h"

#include "apps/dsdn/language.h"
#include "client/explain.h"
#include "client/trail.h"
#include "log/typed.h"
#include "net/clock.h"
#include "sinks/output/output.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

enum { LISTS_MAX = 8, WARNINGS_MAX = 1000, JSON_LEVEL = 2 };

struct list {
    const char *name;
    struct dsdn_text items; /* an open array, whose last object is open too */
};

static struct {
    const char *command; /* NULL: the command line was not understood */
    uint32_t level;      /* ANSWER_NO_LEVEL only without --json */
    FILE *json;          /* the real standard output; NULL: no --json */
    bool is_sent;
    int status; /* of a command that succeeds */
    uint64_t begun_ms;
    struct dsdn_text details, warnings;
    struct list lists[LISTS_MAX];
    uint32_t list_cnt, warning_cnt;
    struct trail trail;
} answer = {.level = ANSWER_NO_LEVEL, .details.failed = DSDN_E_TOO_LARGE};

/* Without --json a text has no room, so that writing to it does nothing. */
static void open_text(struct dsdn_text *t, char bracket)
{
    dsdn_text_init(t, answer.json ? SIZE_MAX : 0, 0);
    dsdn_text_open(t, bracket);
}

/* ---- for commands ---- */

bool answer_is_json(void)
{
    return answer.json != NULL;
}

void answer_exit_with(int status)
{
    answer.status = status;
}

static int exit_status(const struct dsdn_error *failure)
{
    return failure->code ? dsdn_error_exit(failure->code) : answer.status;
}

struct dsdn_text *answer_details(void)
{
    return &answer.details;
}

static struct dsdn_text *find_list(const char *name)
{
    for (uint32_t i = 0; i < answer.list_cnt; i++)
        if (strcmp(answer.lists[i].name, name) == 0) return &answer.lists[i].items;
    assert(answer.list_cnt < LISTS_MAX);
    struct list *list = &answer.lists[answer.list_cnt++];
    list->name = name;
    open_text(&list->items, '[');
    return &list->items;
}

void answer_list(const char *list)
{
    (void)find_list(list);
}

struct dsdn_text *answer_item(const char *list)
{
    struct dsdn_text *items = find_list(list);
    if (items->depth > 1) dsdn_text_close(items, '}');
    dsdn_text_open(items, '{');
    return items;
}

void answer_subject(const char *table, const uint8_t key[32])
{
    client_trail_add_subject(&answer.trail, table, key);
}

void answer_warn(const char *format, ...)
{
    char text[PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    text[dsdn_shown(text, strlen(text))] = 0;
    answer_warning(text);
    (void)fprintf(stderr, "%s\n", text);
}

int answer_output(const char *key, const char *path, const void *bytes, size_t len, struct dsdn_error *error)
{
    char file_key[64];
    if (answer.json && dsdn_output_is_stdout(path)) {
        client_describe_bytes(&answer.details, key, bytes, len);
        return DSDN_OK;
    }
    unsigned warnings = 0;
    int rc = dsdn_output_save(path, (struct dsdn_view){bytes, len}, &warnings, error);
    while (warnings) answer_warn("warning: %s: %s", path, dsdn_output_next_warning(&warnings));
    (void)snprintf(file_key, sizeof file_key, "%s_file", key);
    if (!rc) client_describe_name(&answer.details, file_key, path);
    return rc;
}

int answer_needs_file(const char *path, struct dsdn_error *error)
{
    if (!answer.json || !dsdn_output_is_stdout(path)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--json and the file cannot both go to standard output; name a file");
}

FILE *answer_stream(void)
{
    answer.is_sent = answer.json != NULL;
    return answer.json ? answer.json : stdout;
}

/* ---- for sessions ---- */

struct trail *answer_trail(void)
{
    return answer.level != ANSWER_NO_LEVEL && answer.level >= TRAIL_REFERENCES ? &answer.trail : NULL;
}

void answer_note_log(struct dsdn *client)
{
    if (answer_trail()) client_trail_finish(&answer.trail, client, answer.level >= TRAIL_PROOFS);
}

void answer_warning(const char *text)
{
    if (answer.json && answer.warning_cnt++ < WARNINGS_MAX) dsdn_text_string(&answer.warnings, text);
}

/* ---- JSON ---- */

static void write_summary(struct dsdn_text *t, const struct dsdn_error *failure)
{
    client_describe_name(t, "command", answer.command);
    client_describe_bool(t, "ok", !failure->code);
    dsdn_text_member_u64(t, "exit_status", (uint64_t)exit_status(failure));
    if (answer.level >= 1) dsdn_text_member_u64(t, "elapsed_ms", clock_ticks() - answer.begun_ms);
    dsdn_text_key(t, "error");
    if (failure->code) {
        dsdn_text_open(t, '{');
        client_explain_error(t, failure, answer.level >= 1);
        dsdn_text_close(t, '}');
    } else {
        dsdn_text_null(t);
    }
    dsdn_text_format(t, ",\"warnings\":%s]", answer.warnings.failed ? "[" : answer.warnings.bytes);
}

static int check_details(struct dsdn_error *error)
{
    int rc = dsdn_text_status(&answer.details, error);
    for (uint32_t i = 0; i < answer.list_cnt && !rc; i++) rc = dsdn_text_status(&answer.lists[i].items, error);
    return rc;
}

/* The lists may be long, so they are not copied into one text. */
static void put_details(void)
{
    bool comma = answer.details.comma;
    (void)fputs(answer.details.bytes, answer.json);
    for (const struct list *l = answer.lists; l < answer.lists + answer.list_cnt; l++, comma = true) {
        (void)fprintf(answer.json, "%s\"%s\":", comma ? "," : "", l->name);
        (void)fputs(l->items.bytes, answer.json);
        (void)fputs(l->items.depth > 1 ? "}]" : "]", answer.json);
    }
}

/* A failure to build or write the answer goes into *failure, unless that has one already. */
static void print_json(struct dsdn_error *failure)
{
    struct dsdn_text summary, audit;
    bool has_details = !check_details(failure->code ? NULL : failure);
    open_text(&summary, '{');
    open_text(&audit, '{');
    write_summary(&summary, failure);
    client_trail_describe(&answer.trail, answer.level, &audit);
    (void)fprintf(answer.json, "{\"summary\":%s},\"details\":", summary.failed ? "{" : summary.bytes);
    if (has_details)
        put_details();
    else
        (void)fputc('{', answer.json);
    (void)fprintf(answer.json, "},\"audit\":%s}}\n", audit.failed ? "{" : audit.bytes);
    if ((fflush(answer.json) != 0 || ferror(answer.json)) && !failure->code) (void)dsdn_fail_errno(failure, errno, "cannot write to standard output");
    dsdn_text_free(&summary);
    dsdn_text_free(&audit);
    answer.is_sent = true;
}

void answer_send(void)
{
    if (answer.json) print_json(&(struct dsdn_error)DSDN_ERROR_INIT);
    (void)fflush(stdout);
}

/* ---- text, on standard error ---- */

static void print_failure(const char *program, const struct dsdn_error *failure)
{
    enum explain_language language = language_is_indonesian() ? EXPLAIN_INDONESIAN : EXPLAIN_ENGLISH;
    const struct explanation *e = client_explain_code(failure->code);
    char cause[1024], link[EXPLAIN_LINK_CAP];
    bool has_level = answer.level != ANSWER_NO_LEVEL && !answer.json;
    dsdn_error_format(failure, cause, sizeof cause);
    if (!has_level) {
        (void)fprintf(stderr, "%s: error %s\n", program, cause);
        if (language != EXPLAIN_ENGLISH) (void)fprintf(stderr, "%s %s\n", e->message[language], e->suggestion[language]);
        return;
    }
    (void)fprintf(stderr, "%s: %s\n%s\n", program, e->message[language], e->suggestion[language]);
    if (answer.level == 0) (void)fprintf(stderr, "%s\n", spoken("`--level 1` shows the cause."));
    (void)fprintf(stderr, "%s: %s\n", spoken("manual"), client_explain_link(failure->code, link));
    if (answer.level >= 1) (void)fprintf(stderr, "%s: %s\n", spoken("cause"), cause);
}

static void print_levels(const struct dsdn_error *failure)
{
    uint64_t ms = clock_ticks() - answer.begun_ms;
    if (answer.level >= 1)
        (void)fprintf(stderr, "status: %s, %llu.%03u s\n", failure->code ? spoken("failed") : spoken("succeeded"), (unsigned long long)(ms / 1000),
                      (unsigned)(ms % 1000));
    client_trail_print(&answer.trail, answer.level, stderr, spoken);
}

/* ---- for main ---- */

/* Text goes to /dev/zero, not to /dev/null, so that `-o /dev/null` is not taken for standard output. */
static int divert_stdout(struct dsdn_error *error)
{
    int real = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3), sink = open("/dev/zero", O_WRONLY | O_CLOEXEC);
    FILE *json = real < 0 ? NULL : fdopen(real, "w");
    int rc = json && sink >= 0 && dup2(sink, STDOUT_FILENO) >= 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "preparing standard output for --json");
    if (sink >= 0) (void)close(sink);
    answer.json = json;
    return rc;
}

int answer_begin(const char *command, bool json, uint32_t level, struct dsdn_error *error)
{
    int rc = json ? divert_stdout(error) : DSDN_OK;
    answer.command = command;
    answer.level = answer.json && level == ANSWER_NO_LEVEL ? JSON_LEVEL : level;
    answer.begun_ms = clock_ticks();
    open_text(&answer.details, '{');
    open_text(&answer.warnings, '[');
    return rc;
}

int answer_end(const char *program, int rc, const struct dsdn_error *error)
{
    struct dsdn_error failure = rc && error->code ? *error : (struct dsdn_error)DSDN_ERROR_INIT;
    if (rc && !error->code) (void)dsdn_fail(&failure, rc, "%s", dsdn_error_text(rc));
    failure.code = rc;
    int unwritten = fflush(stdout) != 0 ? errno : ferror(stdout) ? EIO : 0;
    if (unwritten && !rc) (void)dsdn_fail_errno(&failure, unwritten, "cannot write to standard output");
    if (answer.json && (failure.code || !answer.is_sent)) print_json(&failure);
    if (failure.code && (!rc || error->code)) print_failure(program, &failure);
    if (!answer.json && answer.level != ANSWER_NO_LEVEL) print_levels(&failure);
    return exit_status(&failure);
}
