/* start.c: fits the kept files to the image of a new guest.  Each step can be repeated after a crash. */
#include "products/compute/guest/kept/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { NAMED_LEN = 130 /* after which further conflicts are only counted */ };

static const char *const JOURNALS[] = {"-wal", "-journal", ".wal"};

struct start {
    struct kept *k;
    bool adopts; /* a kept file without a record is no conflict */
    struct words discarded, ours;
    struct words paths; /* that a walk has collected */
    struct words conflicts;
};

/* A folder that is not empty stays. */
static bool remove_path(int root, const char *prefix, const char *path)
{
    const struct path whole = path_join(prefix, path);
    const char *name;
    int parent = open_parent(root, whole.text, false, &name);
    bool done = parent >= 0 && (unlinkat(parent, name, 0) == 0 ||
                                (errno == EISDIR && unlinkat(parent, name, AT_REMOVEDIR) == 0));
    close_fd(&parent);
    return done || errno == ENOENT || errno == ENOTDIR || errno == ENOTEMPTY;
}

static bool collect(struct start *s, const char *path)
{
    words_add(&s->paths, path, strlen(path));
    return true;
}

/* Children go first. */
static bool remove_collected(struct start *s, int root, const char *prefix)
{
    bool done = true;
    for (size_t i = s->paths.cnt; done && i--;) done = remove_path(root, prefix, s->paths.items[i]);
    words_free(&s->paths);
    return done;
}

/* ---- what is not kept ---- */

bool read_discarded(const struct kept *k, struct words *paths)
{
    int fd = open_below(k->g->data, DSDN_KEPT_DISCARD, O_RDONLY | O_NONBLOCK);
    return fd < 0 ? errno == ENOENT || errno == ENOTDIR : words_read(paths, fd);
}

static bool find_unrecorded(void *self, const char *path, const struct stat *st)
{
    disk_lock();
    record_if_needed(self, path, st, is_kept(self, path, st));
    disk_unlock();
    return true;
}

static bool find_discarded(void *self, const char *path, const struct stat *st)
{
    struct start *s = self;
    (void)st;
    return !any_covers(&s->discarded, path) || collect(s, path);
}

static bool find_unkept(void *self, const char *path, const struct stat *st)
{
    struct start *s = self;
    return is_kept(s->k, path, st) ? find_discarded(s, path, st) : collect(s, path);
}

static bool clean(struct start *s)
{
    struct kept *k = s->k;
    const int data = k->g->mounted;
    s->adopts = k->has_crashed || place_mode((struct place){data, DSDN_KEPT_ADOPT}, "");
    if (!remove_path(data, DSDN_KEPT_ADOPT, "")) return false;
    if (s->adopts && !place_walk(written_place(k), "", find_unrecorded, k)) return false;
    (void)kept_record(k);
    if (!read_discarded(k, &s->discarded)) return false;
    if (!place_walk(written_place(k), "", find_unkept, s) || !remove_collected(s, data, DSDN_KEPT_FILES))
        return false;
    if (!place_walk(record_place(k), "", find_discarded, s) || !remove_collected(s, data, DSDN_KEPT_SHIPPED))
        return false;
    return remove_path(data, DSDN_KEPT_DISCARD, "");
}

/* ---- paths that the image has too ---- */

static bool find_replaced(void *self, const char *path, const struct stat *st)
{
    struct start *s = self;
    mode_t shipped = place_mode(image_place(s->k), path);
    return !shipped || (S_ISDIR(shipped) && S_ISDIR(st->st_mode)) || collect(s, path);
}

/* A record outlasts a version that does not ship its file, since a rollback may. */
static bool find_deleted(void *self, const char *path, const struct stat *record)
{
    struct start *s = self;
    bool may_be_deleted = S_ISLNK(record->st_mode) || record->st_mode == (S_IFDIR | FOLDER_DELETED);
    bool is_deleted = may_be_deleted && !place_mode(written_place(s->k), path);
    return !is_deleted || !place_mode(image_place(s->k), path) || collect(s, path);
}

/* All changes of a database may be in its journal. */
static bool has_journal(const struct kept *k, const char *path)
{
    const struct path stored = path_join(DSDN_KEPT_FILES, path);
    struct stat st;
    for (size_t i = 0; i < COUNT(JOURNALS); i++)
        if (stat_below(k->g->data, path_join(stored.text, JOURNALS[i]).text, &st) && st.st_size) return true;
    return false;
}

/* A shipped journal would corrupt the kept database, and a record hides it. */
static bool prefer_kept(const struct kept *k, const char *path)
{
    for (size_t i = 0; i < COUNT(JOURNALS); i++) {
        const struct path journal = path_join(path, JOURNALS[i]);
        if (place_mode(image_place(k), journal.text) && !record_write(k, journal.text)) return false;
    }
    return record_write(k, path);
}

static bool reconcile(struct start *s, const char *path)
{
    const struct kept *k = s->k;
    char before[DIGEST_CAP], shipped[DIGEST_CAP], kept[DIGEST_CAP];
    record_read(k, path, before);
    if (!*before && s->adopts) return true;
    if (!digest_of(image_place(k), path, shipped)) return false;
    if (strcmp(shipped, before) == 0) return true;
    if (!digest_of(written_place(k), path, kept)) return false;
    bool is_unchanged = strcmp(kept, before) == 0 && !S_ISDIR(place_mode(written_place(k), path));
    if (is_unchanged && !has_journal(k, path)) /* it was only opened for writing */
        return remove_path(k->g->mounted, DSDN_KEPT_SHIPPED, path) &&
               remove_path(k->g->mounted, DSDN_KEPT_FILES, path);
    if (strcmp(kept, shipped) == 0 || any_covers(&s->ours, path)) return prefer_kept(k, path);
    words_add(&s->conflicts, path, strlen(path));
    return true;
}

static void name_conflicts(const struct words *paths, char why[START_WHY_CAP])
{
    size_t named = 0, len = 0;
    for (; named < paths->cnt && len < NAMED_LEN; named++)
        len += (size_t)snprintf(why + len, START_WHY_CAP - len, "%s%.180s", named ? ", " : DSDN_KEPT_CONFLICT,
                                paths->items[named]);
    if (named < paths->cnt)
        (void)snprintf(why + len, START_WHY_CAP - len, " and %zu more", paths->cnt - named);
}

bool kept_prepare(struct kept *k, char why[START_WHY_CAP])
{
    if (!k->g->keeps) return true;
    struct start s = {.k = k, .ours = words_split(words_get(&k->g->environment, DSDN_KEEP_OURS), ':')};
    bool done = clean(&s) && place_walk(written_place(k), "", find_replaced, &s) &&
                place_walk(record_place(k), "", find_deleted, &s);
    const char *path = "/data/" DSDN_KEPT_FOLDER;
    for (size_t i = 0; done && i < s.paths.cnt; i++) done = reconcile(&s, path = s.paths.items[i]);
    if (done)
        name_conflicts(&s.conflicts, why);
    else
        (void)snprintf(why, START_WHY_CAP, "cannot prepare the kept files at %.200s: %.100s", path,
                       strerror(errno));
    done = done && !s.conflicts.cnt;
    save_read_ahead(k->s); /* what was removed no longer counts as kept */
    k->serving_ns = 0;     /* it was the previous guest's */
    words_free(&s.discarded);
    words_free(&s.ours);
    words_free(&s.paths);
    words_free(&s.conflicts);
    return done;
}

/* A file that cannot be deleted now, such as a mount point, keeps its record. */
void kept_delete(struct kept *k)
{
    if (!k->g->keeps) return;
    struct start s = {.k = k};
    int root = open("/", O_PATH | O_CLOEXEC);
    (void)place_walk(record_place(k), "", find_deleted, &s);
    for (size_t i = s.paths.cnt; i--;) (void)remove_path(root, ".", s.paths.items[i]);
    words_free(&s.paths);
    close_fd(&root);
}
