#include "products/compute/client/deploy/build_watch.h"

#include "products/compute/client/images/context.h"
#include "products/storage/patterns/private_files.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <unistd.h>

enum { WATCHED_MAX = 8000 /* each gives two events, and the kernel's queue holds 16,384 */ };

struct watched_file {
    int id;
    bool was_read;
    struct timespec changed;
};

static int list_private(const struct project *p, struct word_list *names, struct dsdn_error *error)
{
    return context_list_private((struct build_context){p->dir, &p->settings.words[SETTING_BUILD_FILES]},
                                names, error);
}

/* Zero: there is no such file. */
static struct timespec time_of_change(const struct project *p, const char *name)
{
    char path[AGENT_PATH_LEN];
    struct stat st;
    return !client_path(p->dir, name, path, NULL) && stat(path, &st) == 0 ? st.st_ctim : (struct timespec){0};
}

/* A file that the user cannot read needs no watch. */
static bool watch(struct build_watch *w, size_t i)
{
    char path[AGENT_PATH_LEN];
    if (i >= WATCHED_MAX || client_path(w->project->dir, w->names.items[i], path, NULL)) return false;
    w->files[i].changed = time_of_change(w->project, w->names.items[i]);
    w->files[i].id = inotify_add_watch(w->fd, path, IN_OPEN | IN_ONESHOT);
    return w->files[i].id >= 0 || errno == EACCES || errno == ENOENT;
}

int build_watch_begin(struct build_watch *w, struct project *p, struct dsdn_error *error)
{
    *w = (struct build_watch){.project = p, .fd = -1};
    const int rc = list_private(p, &w->names, error);
    if (rc || !w->names.cnt) return rc;
    if (!(w->files = calloc(w->names.cnt, sizeof *w->files))) return folder_no_memory(error);
    w->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    size_t cnt = 0;
    while (cnt < w->names.cnt && watch(w, cnt)) cnt++;
    if (cnt < w->names.cnt)
        agent_warn(
            p->client,
            TR(p->client, "warning: cannot check whether the build reads %s, or %zu other private files"),
            w->names.items[cnt], w->names.cnt - cnt - 1);
    return DSDN_OK;
}

/* The events of files have no names. */
static void collect_events(struct build_watch *w)
{
    for (struct inotify_event event; read(w->fd, &event, sizeof event) == sizeof event;)
        for (size_t i = 0; event.mask & IN_OPEN && i < w->names.cnt && i < WATCHED_MAX; i++)
            w->files[i].was_read |= w->files[i].id == event.wd;
}

int build_watch_end(struct build_watch *w, int rc, struct dsdn_error *error)
{
    if (w->fd >= 0) {
        collect_events(w);
        close(w->fd);
    }
    for (size_t i = 0; !rc && i < w->names.cnt; i++)
        if (w->files[i].was_read) rc = context_refuse(w->names.items[i], error);
    word_list_free(&w->names);
    free(w->files);
    return rc;
}

/* ---- what a build script may read ---- */

static bool was_changed(const struct build_watch *w, const char *name)
{
    const struct timespec now = time_of_change(w->project, name);
    for (size_t i = 0; i < w->names.cnt && i < WATCHED_MAX; i++)
        if (strcmp(w->names.items[i], name) == 0) return memcmp(&now, &w->files[i].changed, sizeof now) != 0;
    return true;
}

/* `after` has the private files after the build. */
static bool is_output_or_copied(const struct build_watch *w, const char *name, const struct word_list *after)
{
    for (size_t i = 0; i < after->cnt; i++)
        if (strcmp(basename(after->items[i]), basename(name)) == 0 && strcmp(after->items[i], name) != 0 &&
            was_changed(w, after->items[i]))
            return true;
    return was_changed(w, name);
}

int build_watch_end_script(struct build_watch *w, int rc, struct dsdn_error *error)
{
    struct word_list after = {0};
    if (rc || w->fd < 0) return build_watch_end(w, rc, error);
    collect_events(w);
    rc = list_private(w->project, &after, error);
    for (size_t i = 0; !rc && i < w->names.cnt; i++) {
        const char *name = w->names.items[i];
        const bool is_dotenv = context_matches((const char *[]){PRIVATE_DOTENV, NULL}, basename(name));
        if (!w->files[i].was_read) continue;
        w->files[i].was_read = !is_dotenv && !is_output_or_copied(w, name, &after);
    }
    word_list_free(&after);
    return build_watch_end(w, rc, error);
}
