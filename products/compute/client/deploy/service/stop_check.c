/* stop_check.c: the check before every planned end of a guest, for data that would be lost with it.
 *
 * The program goes on writing after the check, and may write when it is told to stop.  Only the guest sees
 * that, and it is gone afterwards.  It therefore names those files in the log, after a random word of ours.
 */
#include "products/compute/client/deploy/service/keep.h"

#include <sodium.h>

enum { MISSED_CAP = 600 };

struct loss {
    struct written_summary files;
    bool has_data; /* and not only logs and empty files, which get a warning */
};

static bool is_log(const char *path)
{
    const char *ending = strstr(strrchr(path, '/'), ".log");
    return ending && (!ending[strlen(".log")] || ending[strlen(".log")] == '.');
}

static bool is_taken_over(const struct owned *s, const struct written_file *f)
{
    return s->taken_over && keep_includes(s->taken_over, f);
}

static struct loss find_loss(const struct owned *s, struct written *w)
{
    bool has_data = false;
    for (struct written_file *f = w->files; f < w->files + w->cnt; f++) {
        f->is_selected = f->fate == WRITTEN_LOST && !is_taken_over(s, f);
        has_data |= f->is_selected && f->size && !is_log(f->path);
    }
    return (struct loss){written_summarize(w), has_data};
}

static bool keeps_none(const struct owned *s)
{
    return keep_of(&s->version) && !keep_is_on(&s->version);
}

/* ---- files that are left out on purpose ---- */

/* Returns a hash of the selected paths, or 0 if there are none. */
static uint64_t select_doubtful(const struct owned *s, struct written *w)
{
    uint64_t sum = 0;
    uint8_t hash[32];
    for (struct written_file *f = w->files; f < w->files + w->cnt; f++) {
        if (!(f->is_selected = written_may_matter(f) && !is_taken_over(s, f))) continue;
        dsdn_sha256((const uint8_t *)f->path, strlen(f->path), hash);
        sum = (sum + dsdn_load64(hash)) | UINT64_C(1) << 63;
    }
    return sum;
}

/* If the guest cannot tell which were written while the program served, all are named.  A command may check
 * several times, and names the same files only once. */
static void name_doubtful(struct owned *s, struct written *all)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    struct written late = {.cnt = 0};
    if (keeps_none(s) || !select_doubtful(s, all)) return;
    struct written *w = owned_list_late(s, &late, &why) ? all : &late;
    const uint64_t hash = select_doubtful(s, w);
    if (hash && hash != s->named_hash) {
        agent_warn(
            a,
            TR(a,
               "warning: a restart of %s discards these files, which look like code, caches or temporary files; if one is data, add its folder to `keep` in dsdn.yaml, as in `keep: [auto, FOLDER]`:"),
            s->name);
        owned_print_outline(s, w);
        s->named_hash = hash;
    }
    written_free(&late);
}

/* ---- files that are written after the check ---- */

/* A guest of release 0.4.0 refuses, and then reports nothing. */
static void ask_for_report(struct owned *s)
{
    const char *const words[] = {DSDN_KEPT_COMMAND, "checked", s->check_word, NULL};
    (void)snprintf(s->check_word, sizeof s->check_word, "check-%08x", randombytes_random());
    if (owned_ask_guest(s, words, (struct dsdn_view){NULL, 0}, NULL, &(struct dsdn_error){0}))
        *s->check_word = 0;
    memcpy(s->checked_on, s->ran_on, 32);
}

void owned_name_missed_files(struct owned *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    char mark[sizeof s->check_word + sizeof DSDN_KEPT_MISSED], names[MISSED_CAP] = "";
    struct contact contact;
    if (!*s->check_word) return;
    (void)snprintf(mark, sizeof mark, "%s" DSDN_KEPT_MISSED, s->check_word);
    *s->check_word = 0;
    int rc = contact_open(&contact, s, &why);
    if (!rc) rc = contact_search_log(&contact, s->checked_on, mark, names, sizeof names, &why);
    rc = contact_close(&contact, rc);
    if (*names)
        agent_warn(
            a,
            TR(a,
               "warning: %s wrote these files just before it stopped, and they are discarded: %s; if one is data, add its folder to `keep` in dsdn.yaml"),
            s->name, names);
    else if (rc && rc != DSDN_E_INTERRUPTED)
        agent_info(a, TR(a, "it is unknown whether %s wrote files just before it stopped: %s"), s->name,
                   why.message);
}

/* ---- the check ---- */

static int check(struct owned *s, struct written *w, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    const bool is_accepted = s->options.force || keeps_none(s);
    const int rc = s->listed.place_cnt ? owned_list_written(s, w, &why) : DSDN_E_NOT_FOUND;
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc && !is_accepted)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%s keeps running, because it is unknown which files a restart would discard: %.200s; try again, or add --force",
            s->name, why.message);
    if (rc) {
        agent_warn(a, TR(a, "warning: the files that %s has written outside /data cannot be listed: %s"),
                   s->name, why.message);
        return DSDN_OK;
    }
    const struct loss loss = find_loss(s, w);
    if (loss.has_data && !is_accepted)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%s keeps running, because a restart would discard %s; deploy it with `keep: auto` in dsdn.yaml to keep its files, or give them up with --force",
            s->name, loss.files.names);
    if (loss.files.cnt)
        agent_warn(a, TR(a, "warning: these files are not kept, and are discarded: %s"), loss.files.names);
    if (!keeps_none(s)) ask_for_report(s);
    name_doubtful(s, w);
    return DSDN_OK;
}

int owned_check_stop(struct owned *s, struct dsdn_error *error)
{
    struct written w = {.cnt = 0};
    const int rc = check(s, &w, error);
    written_free(&w);
    s->was_refused = rc == DSDN_E_USAGE;
    return rc;
}

void owned_warn_of_lost_files(struct owned *s)
{
    const struct dsdn *a = s->client;
    struct written w = {.cnt = 0};
    const bool is_listed = !keeps_none(s) && !owned_list_written(s, &w, &(struct dsdn_error){0});
    const struct loss loss = is_listed ? find_loss(s, &w) : (struct loss){.has_data = false};
    written_free(&w);
    if (!loss.has_data) return;
    agent_warn(
        a,
        TR(a,
           "warning: these files are lost when the service restarts or moves: %s; `keep: auto` in dsdn.yaml keeps them"),
        loss.files.names);
}
