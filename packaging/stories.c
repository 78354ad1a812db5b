/* stories.c: plays stories about one catalogue; dsdn_add_stories builds it (dsdn-stories.cmake). */
#include "log/cpu.h"
#include "log/sign.h"
#include "log/typed.h"
#include "roles/fixture/suite.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

extern const struct dsdn_catalogue DSDN_STORIES_OF;

enum verb { CHECK, CHECK_ONE, RECORD, BLESS, LIST, VERB_CNT }; /* CHECK_ONE and LIST are for CTest */
static const char *const verbs[VERB_CNT] = {"check", "check-one", "record", "bless", "list"};

static int play(const void *self, const char *folder, struct dsdn_text *report, struct dsdn_fixture_result *result,
                struct dsdn_error *error)
{
    enum verb verb = *(const enum verb *)self;
    if (verb == RECORD || verb == BLESS) return dsdn_fixture_record(&DSDN_STORIES_OF, folder, verb == BLESS, error);
    return dsdn_fixture_check(&DSDN_STORIES_OF, folder, report, result, error);
}

static void say(const char *path, const char *label, const char *text)
{
    char line[8192];
    (void)snprintf(line, sizeof line, "%.4096s: %s%.1024s", path, label, text);
    (void)fprintf(stderr, "%.*s\n", (int)dsdn_shown(line, strlen(line)), line);
}

/* Keeps the exit status of the first failure. */
static void heard(void *self, const struct dsdn_suite_verdict *verdict)
{
    int *status = self;
    char text[1024];
    if (verdict->report.len) (void)fputs((const char *)verdict->report.bytes, stdout);
    if (verdict->left_out) say(verdict->path, "left out: ", verdict->left_out);
    if (verdict->warning.code) say(verdict->warning.file, "warning: ", verdict->warning.message);
    if (verdict->error.code) {
        dsdn_error_format(&verdict->error, text, sizeof text);
        say(verdict->path, "", text);
        if (!*status) *status = dsdn_error_exit(verdict->error.code);
    }
    (void)fputs(verdict->notes, stderr);
}

static void print_argument(const char *text)
{
    putchar('"');
    for (; *text; text++) printf("%s%c", strchr("\\\"$", *text) ? "\\" : "", *text);
    printf("\" ");
}

static void print_cmake(const struct dsdn_suite *suite, const char *top)
{
    for (uint32_t i = 0; i < suite->cnt; i++) {
        const struct dsdn_suite_entry *entry = &suite->entries[i];
        const char *name = strlen(entry->path) > strlen(top) ? entry->path + strlen(top) + 1 : ".";
        printf("dsdn_found(");
        print_argument(name);
        print_argument(entry->path);
        printf("%s)\n", entry->reason && !entry->code ? "left-out" : verbs[entry->code ? CHECK : CHECK_ONE]);
    }
}

int main(int argc, char **argv)
{
    struct dsdn_suite_verdict whole = {.path = argv[0], .error = DSDN_ERROR_INIT, .notes = ""};
    struct dsdn_suite suite = {0};
    enum verb verb = argc > 2 ? CHECK : VERB_CNT;
    const struct dsdn_suite_job job = {.run = play, .self = &verb};
    int status = 0;
    while (verb < VERB_CNT && strcmp(argv[1], verbs[verb]) != 0) verb++;
    if (verb == VERB_CNT) {
        (void)fprintf(stderr, "usage: %s check|record|bless FOLDER...\n", argv[0]);
        return 1;
    }
    int rc = dsdn_sign_self_test(&whole.error);
    for (int i = 2; !rc && i < argc; i++)
        rc = verb == RECORD || verb == CHECK_ONE ? dsdn_suite_add(&suite, argv[i], NULL, DSDN_OK, &whole.error)
                                                 : dsdn_suite_search(&suite, argv[i], &whole.error);
    if (!rc && verb == LIST)
        print_cmake(&suite, argv[2]);
    else if (!rc)
        rc = dsdn_suite_run(&suite, &job, dsdn_cpu_usable(), heard, &status, &whole.error);
    if (rc) heard(&status, &whole);
    dsdn_suite_free(&suite);
    return status;
}
