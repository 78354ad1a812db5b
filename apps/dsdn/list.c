/* list.c: `dsdn list`: one line per version, oldest first:  OBJECT SIZE NAME, or with --long:  OBJECT SIZE DATE STATE NAME */
#include "client/names.h"

#include "client/files.h"
#include "apps/dsdn/language.h"
#include "client/rent.h"

#include "log/typed.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { OFFLINE_S = 15 }; /* without an answer from the network for so long, the cached names are listed */

/* state NULL: the short form. */
static void print_line(FILE *out, const struct dsdn_version *v, const char *state, const char *name)
{
    char object[65], date[32] = "-", shown[512];
    time_t seconds = (time_t)(v->declared_ms / 1000);
    struct tm tm;
    if (v->declared_ms && gmtime_r(&seconds, &tm)) strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &tm);
    dsdn_hex_encode(v->object, 32, object);
    snprintf(shown, sizeof shown, "%s", name ? name : FILES_NOT_A_FILE);
    fprintf(out, "%s %llu ", object, (unsigned long long)v->size);
    if (state) fprintf(out, "%s %s ", date, state);
    fprintf(out, "%.*s%s\n", (int)dsdn_shown(shown, strlen(shown)), shown,
            name && v->state == DSDN_VERSION_UNFINISHED ? spoken("  (not stored yet: upload it again, and it goes on)") : "");
}

/* Scripts read these words, so they are not translated.  `certain`: its place among the versions is known. */
static const char *state_word(const struct dsdn_version *v, bool current, bool certain)
{
    if (v->state != DSDN_VERSION_COMPLETE) return v->state == DSDN_VERSION_EXPIRED ? "expired" : "unfinished";
    if (v->known && !v->name) return "other";
    return current ? "current" : certain ? "old" : "unknown";
}

struct filter {
    const uint8_t *name_key; /* NULL: any name */
    bool nameless, expired;
    bool brief; /* without date and state */
};

static bool passes(const struct filter *f, const struct dsdn_version *v)
{
    if (f->name_key) return dsdn_version_has_name(v, f->name_key);
    return (v->name || f->nameless) && (v->state != DSDN_VERSION_EXPIRED || f->expired);
}

static int print_versions(const struct dsdn_versions *versions, const struct filter *filter, FILE *out, size_t *printed,
                          struct dsdn_error *error)
{
    bool *current = calloc(versions->cnt + 1, sizeof *current);
    size_t first_unknown = 0;
    if (!current) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of files");
    int rc = dsdn_versions_mark_current(versions, current, error);
    while (first_unknown < versions->cnt &&
           (versions->items[first_unknown].known || versions->items[first_unknown].state != DSDN_VERSION_COMPLETE))
        first_unknown++;
    for (size_t i = versions->cnt; i-- && !rc;) {
        const struct dsdn_version *v = &versions->items[i];
        if (!passes(filter, v)) continue;
        bool tied = (i && v[-1].declared_ms == v->declared_ms) || (i + 1 < versions->cnt && v[1].declared_ms == v->declared_ms);
        print_line(out, v, filter->brief ? NULL : state_word(v, current[i], i < first_unknown && !tied), v->name);
        ++*printed;
    }
    free(current);
    return rc;
}

int list_versions(const struct dsdn_versions *versions, const uint8_t name_key[32], FILE *out, struct dsdn_error *error)
{
    size_t printed = 0;
    return print_versions(versions, &(struct filter){.name_key = name_key}, out, &printed, error);
}

static int list_from_log(struct agent *a, struct dsdn_error *error)
{
    const struct filter filter = {.nameless = a->options->all,
                                  .expired = a->options->long_form && (a->options->all || rent_loss_pending(a)),
                                  .brief = !a->options->long_form};
    struct names n;
    size_t printed = 0;
    int rc = names_open(&n, a, a->key.public_key, error);
    if (!rc) rc = names_read_all(&n, error);
    if (!rc || rc == DSDN_E_INCOMPLETE) {
        int failed = print_versions(&n.versions, &filter, stdout, &printed, error);
        if (failed) rc = failed;
    }
    if (!rc && !n.versions.cnt) fprintf(stderr, "%s\n", spoken("the log has no file of this key"));
    if (!rc && printed < n.versions.cnt && !a->options->quiet)
        fprintf(stderr, "%s\n", spoken("`dsdn list --all --long` also shows expired files and objects without a name"));
    names_close(&n);
    return rc;
}

static bool print_cached(void *self, const struct file_entry *e)
{
    struct dsdn_version v = {.size = e->size, .state = e->stored ? DSDN_VERSION_COMPLETE : DSDN_VERSION_UNFINISHED};
    const struct options *o = self;
    memcpy(v.object, e->object, 32);
    if (strcmp(e->name, FILES_NOT_A_FILE) != 0) print_line(stdout, &v, o->long_form ? "unknown" : NULL, e->name);
    return true;
}

int command_list(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    struct options o = *(const struct options *)options;
    (void)arguments;
    if (!o.all && o.patience > OFFLINE_S) o.patience = OFFLINE_S;
    int rc = agent_open(&a, &o, AGENT_READS, error);
    o.patience = ((const struct options *)options)->patience;
    if (!rc) {
        rc = list_from_log(&a, error);
    } else if (!o.all && (dsdn_error_exit(rc) <= 2 || rc == DSDN_E_INCOMPLETE)) {
        fprintf(stderr, spoken("warning: listing cached names only, because the log cannot be read: %.*s"),
                (int)dsdn_shown(error->message, strlen(error->message)), error->message);
        fputc('\n', stderr);
        rc = files_each(&o, print_cached, &o, error);
    }
    agent_close(&a);
    return rc;
}
