/* stop_check.c: the check before every planned end of a guest, for data that would be lost with it. */
#include "client/deploy/service/keep.h"

struct loss {
    struct written_summary files;
    bool has_data; /* and not only logs and empty files, which get a warning */
};

static bool is_log(const char *path)
{
    const char *ending = strstr(strrchr(path, '/'), ".log");
    return ending && (!ending[strlen(".log")] || ending[strlen(".log")] == '.');
}

static int find_loss(struct owned *s, struct loss *loss, struct dsdn_error *error)
{
    struct written w = {.cnt = 0};
    int rc = owned_list_written(s, &w, error);
    loss->has_data = false;
    for (size_t i = 0; !rc && i < w.cnt; i++) {
        struct written_file *f = &w.files[i];
        f->is_selected = f->fate == WRITTEN_LOST && !(s->taken_over && keep_includes(s->taken_over, f));
        loss->has_data |= f->is_selected && f->size && !is_log(f->path);
    }
    loss->files = written_summarize(&w);
    written_free(&w);
    return rc;
}

static bool keeps_none(const struct owned *s)
{
    return keep_of(&s->version) && !keep_is_on(&s->version);
}

static int check(struct owned *s, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    const bool is_accepted = s->options.force || keeps_none(s);
    struct loss loss;
    const int rc = s->listed.place_cnt ? find_loss(s, &loss, &why) : DSDN_E_NOT_FOUND;
    const bool can_never_list = rc == DSDN_E_FORMAT;
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc && !is_accepted && !can_never_list)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%s keeps running, because it is unknown which files a restart would discard: %.200s; try again, or add --force",
            s->name, why.message);
    if (loss.has_data && !is_accepted)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%s keeps running, because a restart would discard %s; deploy it with `keep: auto` in dsdn.yaml to keep its files, or give them up with --force",
            s->name, loss.files.names);
    if (rc)
        agent_warn(a, TR(a, "warning: the files that %s has written outside /data cannot be listed: %s"),
                   s->name, why.message);
    else if (loss.files.cnt)
        agent_warn(a, TR(a, "warning: these files are not kept, and are discarded: %s"), loss.files.names);
    return DSDN_OK;
}

int owned_check_stop(struct owned *s, struct dsdn_error *error)
{
    const int rc = check(s, error);
    s->was_refused = rc == DSDN_E_USAGE;
    return rc;
}

void owned_warn_of_lost_files(struct owned *s)
{
    const struct dsdn *a = s->client;
    struct loss loss;
    if (keeps_none(s) || find_loss(s, &loss, &(struct dsdn_error){0}) || !loss.has_data) return;
    agent_warn(
        a,
        TR(a,
           "warning: these files are lost when the service restarts or moves: %s; `keep: auto` in dsdn.yaml keeps them"),
        loss.files.names);
}
