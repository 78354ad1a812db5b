/* command.c: DSDN_KEPT_COMMAND, with which an owner lists, searches and discards written files.  It needs
 * nothing from the image.  It runs in a confined child, so that reading holds up no visitor. */
#include "products/compute/guest/kept/private.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum { SEARCH_BYTES = 1 << 20, USAGE = 2, MISSED_LEN = 280, MISSED_PATH_LEN = 180 };

struct listing {
    struct kept *k;
    const struct words *texts; /* NULL, or only kept files that contain one */
    const char *below;         /* NULL, or only kept files there */
    bool only_late;            /* only files that are not kept, and may have been written for visitors */
    struct words discarded;
    size_t cnt;
};

static int complain(const char *what)
{
    (void)fprintf(stderr, DSDN_KEPT_COMMAND ": %s: %s\n", what, strerror(errno));
    return 1;
}

/* ---- listing ---- */

/* Returns 1, 0, or -1 and errno.  Pieces overlap by the length of the longest text. */
static int search(int fd, const struct words *texts)
{
    size_t cap = SEARCH_BYTES;
    for (size_t i = 0; i < texts->cnt; i++) cap = MAX(cap, SEARCH_BYTES + strlen(texts->items[i]));
    char *piece = must(malloc(cap));
    bool found = false;
    ssize_t len = 0;
    for (off_t at = 0; !found && (len = pread(fd, piece, cap, at)) > 0; at += SEARCH_BYTES)
        for (size_t i = 0; !found && i < texts->cnt; i++)
            found = memmem(piece, (size_t)len, texts->items[i], strlen(texts->items[i]));
    free(piece);
    return len < 0 ? -1 : found;
}

static bool print(struct listing *l, const char *class, off_t size, const char *path)
{
    l->cnt++;
    return printf("%s %lld %s%c", class, (long long)size, path, 0) > 0;
}

/* The overlay copies a file when it is opened for writing, as SQLite does even to read it. */
static bool is_as_shipped(const struct kept *k, const char *path)
{
    char shipped[DIGEST_CAP], written[DIGEST_CAP];
    return digest_of(image_place(k), path, shipped) && *shipped &&
           digest_of(written_place(k), path, written) && strcmp(shipped, written) == 0;
}

static bool list_written(void *self, const char *path, const struct stat *st)
{
    struct listing *l = self;
    if (!is_savable(st) || (l->below && !kept_covers(l->below, path))) return true;
    bool kept = l->k->g->keeps && is_kept(l->k, path, st);
    if (S_ISDIR(st->st_mode)) return l->cnt += kept, true;
    if (l->only_late && (kept || !may_be_late(l->k, st) || is_as_shipped(l->k, path))) return true;
    if (!kept) {
        if (l->texts || l->below) return true;
        enum kept_kind kind = kind_of(l->k, path, st);
        if (kind == KEPT_DATA && is_as_shipped(l->k, path)) return true;
        return print(l, kind == KEPT_DATA ? "lost" : kept_kind_name(kind), st->st_size, path);
    }
    if (l->texts) {
        int fd = place_open(written_place(l->k), path), found = fd < 0 ? -1 : search(fd, l->texts);
        close_fd(&fd);
        if (found <= 0) return !found || errno == ENOENT || errno == ELOOP || !complain(path);
    }
    if (any_covers(&l->discarded, path)) return print(l, "discarded", st->st_size, path);
    return print(l, place_mode(image_place(l->k), path) ? "changed" : "kept", st->st_size, path);
}

static bool list_deleted(void *self, const char *path, const struct stat *record)
{
    struct listing *l = self;
    const struct stat written = {.st_mode = place_mode(written_place(l->k), path)};
    if (!S_ISLNK(record->st_mode) || is_savable(&written) || !place_mode(image_place(l->k), path))
        return true;
    return (l->below && !kept_covers(l->below, path)) || print(l, "deleted", 0, path);
}

static int list(struct listing *l)
{
    bool done = read_discarded(l->k, &l->discarded) && place_walk(written_place(l->k), "", list_written, l) &&
                (l->texts || l->only_late || place_walk(record_place(l->k), "", list_deleted, l));
    words_free(&l->discarded);
    return done && fflush(stdout) == 0 ? 0 : complain("cannot list the written files");
}

static int list_holding(struct kept *k)
{
    struct words texts = {0};
    int status = words_read(&texts, STDIN_FILENO) ? list(&(struct listing){.k = k, .texts = &texts})
                                                  : complain("cannot read the texts");
    words_free(&texts);
    return status;
}

/* The child has a copy of the counts, so it needs no lock. */
static int print_room(const struct kept *k)
{
    const struct disk_room room = disk_room();
    if (k->g->store >= 0)
        printf("%llu %llu\n", (unsigned long long)room.bytes, (unsigned long long)room.bytes_max);
    return fflush(stdout) == 0 ? 0 : complain("cannot print the use of the disk");
}

/* ---- discarding ---- */

static int check_discard(struct kept *k, char *const *paths)
{
    for (; *paths; paths++) {
        struct listing listing = {.k = k, .below = *paths};
        if (**paths == '/' && list(&listing)) return 1;
        if (listing.cnt) continue;
        (void)fprintf(stderr, DSDN_KEPT_COMMAND ": nothing is kept at %s\n", *paths);
        return 1;
    }
    return 0;
}

/* Only process 1 can use a full disk.  It appends empty words, which the child overwrites. */
static void make_room(struct kept *k, const struct words *arguments)
{
    int fd = k->g->keeps ? open_below(k->g->mounted, DSDN_KEPT_DISCARD, O_WRONLY | O_CREAT | O_NONBLOCK) : -1;
    if (fd < 0) return; /* the child reports it */
    off_t end = k->discard_at = lseek(fd, 0, SEEK_END);
    for (size_t i = 2; i < arguments->cnt; i++) end += (off_t)strlen(arguments->items[i]) + 1;
    (void)!ftruncate(fd, end);
    close(fd);
}

/* The next guest does it, because a program writes its files again when it stops. */
static int discard(struct kept *k, char *const *paths)
{
    if (check_discard(k, paths)) return 1;
    int fd = open_below(k->g->mounted, DSDN_KEPT_DISCARD, O_WRONLY | O_NONBLOCK);
    if (fd >= 0 && lseek(fd, k->discard_at, SEEK_SET) < 0) close_fd(&fd);
    while (fd >= 0 && *paths && write_all(fd, *paths, strlen(*paths) + 1)) paths++;
    bool done = fd >= 0 && !*paths && fsync(fd) == 0;
    close_fd(&fd);
    return done ? 0 : complain("cannot note what to discard");
}

/* ---- what is written between the owner's check and the stop ---- */

struct missed {
    struct kept *k;
    char names[MISSED_LEN + MISSED_PATH_LEN + sizeof ", "];
    size_t unnamed_cnt;
};

static bool find_missed(void *self, const char *path, const struct stat *st)
{
    struct missed *m = self;
    struct kept *k = m->k;
    if (!is_savable(st) || S_ISDIR(st->st_mode) || ns_of(st->st_ctim) < k->checked_ns) return true;
    if (!may_be_late(k, st) || ((k->g->keeps || kept_is_asked(k)) && is_kept(k, path, st))) return true;
    if (!kept_may_matter(kept_kind_name(kind_of(k, path, st)), path, (uint64_t)st->st_size)) return true;
    const size_t len = strlen(m->names);
    if (len >= MISSED_LEN)
        m->unnamed_cnt++;
    else if (!is_as_shipped(k, path))
        (void)snprintf(m->names + len, sizeof m->names - len, "%s%.*s", len ? ", " : "", MISSED_PATH_LEN,
                       path);
    return true;
}

bool kept_report_stop(struct kept *k, char *line, size_t cap)
{
    struct missed m = {.k = k};
    char rest[sizeof " and 18446744073709551615 more"] = "";
    if (!*k->check_word) return false;
    const bool is_whole = place_walk(written_place(k), "", find_missed, &m);
    for (char *at = m.names; *at; at++) *at = iscntrl((unsigned char)*at) ? '?' : *at;
    if (m.unnamed_cnt) (void)snprintf(rest, sizeof rest, " and %zu more", m.unnamed_cnt);
    (void)snprintf(line, cap, "%s" DSDN_KEPT_MISSED "%s%s%s", k->check_word, m.names, rest,
                   is_whole ? "" : " (the list is incomplete)");
    *k->check_word = 0;
    return *m.names || !is_whole;
}

/* ---- the command ---- */

static bool is_verb(const struct words *arguments, const char *verb, bool has_operands)
{
    return arguments->cnt >= 2 && (arguments->cnt > 2) == has_operands && !strcmp(arguments->items[1], verb);
}

static int run(void *self, const struct words *arguments)
{
    if (is_verb(arguments, "list", false)) return list(&(struct listing){.k = self});
    if (is_verb(arguments, "late", false)) return list(&(struct listing){.k = self, .only_late = true});
    if (is_verb(arguments, "room", false)) return print_room(self);
    if (is_verb(arguments, "holding", false)) return list_holding(self);
    if (is_verb(arguments, "discard", true)) return discard(self, arguments->items + 2);
    if (is_verb(arguments, "keep", true) || is_verb(arguments, "checked", true)) return 0;
    (void)fputs("usage: " DSDN_KEPT_COMMAND
                " list | late | room | holding | discard PATH... | keep PATH... | checked WORD\n",
                stderr);
    return USAGE;
}

static void note_check(struct kept *k, const struct words *arguments)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME_COARSE, &now); /* which no later file's time is before */
    if (is_verb(arguments, "list", false)) k->listed_ns = ns_of(now);
    if (!is_verb(arguments, "checked", true)) return;
    k->checked_ns = k->listed_ns;
    (void)snprintf(k->check_word, sizeof k->check_word, "%s", arguments->items[2]);
}

enum dsdn_guest_ending kept_command(struct kept *k, struct command command, pid_t *pid)
{
    note_check(k, command.arguments);
    bool names_more = is_verb(command.arguments, "keep", true);
    for (size_t i = 2; names_more && i < command.arguments->cnt; i++)
        kept_name(k, command.arguments->items[i]);
    if (k->g->keeps && k->g->store >= 0 && !k->s->data_incomplete) {
        disk_lock();
        if (names_more) disk_touch(DSDN_KEPT_FILES, true);
        disk_unlock();
        save_read_ahead(k->s);
    }
    if (is_verb(command.arguments, "discard", true)) make_room(k, command.arguments);
    command.built_in = run;
    command.self = k;
    return command_start(k->g, &command, pid);
}

/* ---- a root in memory ---- */

static bool copy_written(void *self, const char *path, const struct stat *st)
{
    struct kept *k = self;
    bool kept = is_kept(k, path, st);
    record_if_needed(k, path, st, kept);
    if (!kept) return true;
    const struct path source = path_join(written_place(k).prefix, path),
                      copy = path_join(DSDN_KEPT_FILES, path);
    const char *name;
    int from = open_parent(written_place(k).fd, source.text, false, &name);
    int to = from < 0 ? -1 : open_parent(k->g->mounted, copy.text, true, &name);
    bool done = to >= 0 && (S_ISDIR(st->st_mode) ? mkdirat(to, name, st->st_mode & ACCESSPERMS) == 0
                                                 : copy_tree(from, name, to, name));
    close_fd(&from);
    close_fd(&to);
    return done;
}

static void remove_copies(const struct kept *k)
{
    const char *name;
    int parent = open_parent(k->g->mounted, DSDN_KEPT_FILES, false, &name);
    if (parent >= 0) remove_tree(parent, name);
    close_fd(&parent);
}

int kept_copy(struct kept *k, struct dsdn_error *error)
{
    if (k->g->keeps || !kept_is_asked(k)) return DSDN_OK;
    remove_copies(k);
    if (place_walk(written_place(k), "", copy_written, k)) return DSDN_OK;
    int rc = dsdn_fail_errno(error, errno, "copying the files to keep into /data");
    words_free(&k->unrecorded);
    remove_copies(k);
    return rc;
}
