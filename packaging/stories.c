/* stories.c: plays stories about one catalogue; dsdn_add_stories builds it (dsdn-stories.cmake). */
#include "log/sign.h"
#include "roles/fixture/fixture.h"

#include <stdio.h>
#include <string.h>

extern const struct dsdn_catalogue DSDN_STORIES_OF;

static int play(const char *how, const char *folder, struct dsdn_error *error)
{
    struct dsdn_fixture_result result;
    struct dsdn_text report;
    if (strcmp(how, "check") != 0)
        return dsdn_fixture_record(&DSDN_STORIES_OF, folder, strcmp(how, "bless") == 0, error);
    dsdn_text_init(&report, DSDN_FIXTURE_MAX, 0);
    int rc = dsdn_fixture_check(&DSDN_STORIES_OF, folder, &report, &result, error);
    if (report.len) fputs(report.bytes, stdout);
    dsdn_text_free(&report);
    return rc;
}

/* Prints a failure, and keeps the exit status of the first one. */
static void note(int rc, const char *folder, const struct dsdn_error *error, int *status)
{
    char text[1024];
    if (!rc) return;
    dsdn_error_format(error, text, sizeof text);
    fprintf(stderr, "%s: %s\n", folder, text);
    if (!*status) *status = dsdn_error_exit(rc);
}

int main(int argc, char **argv)
{
    const char *how = argc > 2 ? argv[1] : "";
    int status = 0;
    if (strcmp(how, "check") != 0 && strcmp(how, "record") != 0 && strcmp(how, "bless") != 0) {
        fprintf(stderr, "usage: %s check|record|bless FOLDER...\n", argv[0]);
        return 1;
    }
    for (int i = 2; i < argc; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_text folders;
        dsdn_text_init(&folders, (size_t)64 << 20, 0);
        int rc = dsdn_sign_self_test(&error);
        if (!rc) rc = strcmp(how, "record") == 0 ? play(how, argv[i], &error) : dsdn_fixture_find(argv[i], &folders, &error);
        note(rc, argv[i], &error, &status);
        for (size_t at = 0; !rc && at < folders.len; at += strlen(folders.bytes + at) + 1)
            note(play(how, folders.bytes + at, &error), folders.bytes + at, &error, &status);
        dsdn_text_free(&folders);
    }
    return status;
}
