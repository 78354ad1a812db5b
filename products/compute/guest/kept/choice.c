/* choice.c: applies the service's settings, and gives the rule of products/compute/service/kept.h its facts.
 */
#include "products/compute/guest/kept/private.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LINKS_MAX = 40 };

/* ---- places ---- */

struct path path_join(const char *first, const char *second)
{
    struct path path;
    char *end = mempcpy(path.text, first, strnlen(first, sizeof path.text - 1));
    *(char *)mempcpy(end, second, strnlen(second, sizeof path.text - 1 - (size_t)(end - path.text))) = 0;
    return path;
}

struct place written_place(const struct kept *k)
{
    return k->g->keeps ? (struct place){k->g->data, DSDN_KEPT_FILES} : (struct place){k->g->disk, "upper"};
}

struct place record_place(const struct kept *k)
{
    return (struct place){k->g->data, DSDN_KEPT_SHIPPED};
}

struct place image_place(const struct kept *k)
{
    return (struct place){k->g->image, "."};
}

mode_t place_mode(struct place place, const char *path)
{
    struct stat st;
    return stat_below(place.fd, path_join(place.prefix, path).text, &st) ? st.st_mode : 0;
}

int place_open(struct place place, const char *path)
{
    return open_below(place.fd, path_join(place.prefix, path).text, O_RDONLY | O_NONBLOCK);
}

struct visitor {
    walk_fn *visit;
    void *self;
    size_t prefix_len;
};

static bool visit_without_prefix(void *self, const char *path, const struct stat *st)
{
    const struct visitor *v = self;
    return v->visit(v->self, path + v->prefix_len, st);
}

bool place_walk(struct place place, const char *path, walk_fn *visit, void *self)
{
    struct path at = path_join(place.prefix, path);
    struct visitor visitor = {visit, self, strlen(place.prefix)};
    return !S_ISDIR(place_mode(place, path)) || walk(place.fd, at.text, visit_without_prefix, &visitor);
}

/* ---- settings ---- */

/* Follows the links of the image, also to a path that does not exist yet.  The root is "". */
static struct path resolve(const struct kept *k, const char *path)
{
    struct path done = {""}, rest = path_join(path, ""), target;
    char *at = rest.text;
    for (int links = 0; at && links < LINKS_MAX;) {
        const char *name = strsep(&at, "/");
        char *last = strrchr(done.text, '/');
        if (strcmp(name, "..") == 0 && last) *last = 0;
        if (!*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0) continue;
        const struct path next = path_join(done.text, path_join("/", name).text);
        if (!read_link_below(k->g->image, next.text, target.text, sizeof target.text)) {
            done = next;
            continue;
        }
        if (*target.text == '/') *done.text = 0;
        rest = path_join(target.text, path_join("/", at ? at : "").text);
        at = rest.text;
        links++;
    }
    return done;
}

void kept_name(struct kept *k, const char *word)
{
    const struct path path = resolve(k, word);
    if (strcmp(word, DSDN_KEEP_AUTO) == 0) k->is_automatic = true;
    if (*word == '/') words_add(&k->named, path.text, strlen(path.text));
}

bool kept_is_asked(const struct kept *k)
{
    return k->is_automatic || k->named.cnt;
}

struct kept *kept_new(struct service *s)
{
    struct kept *k = must(calloc(1, sizeof *k));
    struct words words = words_split(words_get(&s->g->environment, DSDN_KEEP), ':');
    k->s = s;
    k->g = s->g;
    k->directory = resolve(k, k->g->directory);
    if (!*k->directory.text) k->directory = path_join("/", "");
    for (size_t i = 0; i < words.cnt; i++) kept_name(k, words.items[i]);
    words_free(&words);
    k->g->keeps = kept_is_asked(k);
    return k;
}

void kept_open(struct kept *k)
{
    struct guest *g = k->g;
    if (g->keeps || g->in_root) return;
    g->keeps = S_ISDIR(place_mode((struct place){g->data, DSDN_KEPT_FILES}, ""));
    k->is_automatic = g->keeps && !words_get(&g->environment, DSDN_KEEP);
}

bool any_covers(const struct words *named, const char *path)
{
    for (size_t i = 0; i < named->cnt; i++)
        if (kept_covers(named->items[i], path)) return true;
    return false;
}

/* ---- facts ---- */

static bool ships_code(struct kept *k, const char *path)
{
    if (strcmp(k->listed.text, path) == 0) return k->listed_has_code;
    k->listed = path_join(path, "");
    k->listed_has_code = false;
    int fd = open_below(k->g->image, path, O_RDONLY | O_DIRECTORY);
    if (fd < 0) return false;
    DIR *folder = must(fdopendir(fd));
    for (const char *name; !k->listed_has_code && (name = next_name(folder));)
        k->listed_has_code = kept_is_code_name(name);
    closedir(folder);
    return k->listed_has_code;
}

/* `bits` are permissions of which it needs one, if any. */
static bool begins_with(const struct kept *k, const char *path, const char *magic, mode_t bits)
{
    char head[16];
    mode_t mode = place_mode(written_place(k), path);
    int fd = S_ISREG(mode) && (!bits || mode & bits) ? place_open(written_place(k), path) : -1;
    bool found = fd >= 0 && read(fd, head, sizeof head) == sizeof head && !memcmp(head, magic, strlen(magic));
    close_fd(&fd);
    return found;
}

static bool leads_to_data(const struct kept *k, const char *path)
{
    char target[sizeof "/data/"];
    const struct place place = written_place(k);
    return read_link_below(place.fd, path_join(place.prefix, path).text, target, sizeof target) &&
           kept_covers("/data", target);
}

static bool answer(void *self, enum kept_question question, const char *path)
{
    struct kept *k = self;
    switch (question) {
    case KEPT_IS_SHIPPED: return place_mode(image_place(k), path);
    case KEPT_SHIPS_CODE: return ships_code(k, path);
    case KEPT_IS_WRITTEN: return S_ISREG(place_mode(written_place(k), path));
    case KEPT_IS_SQLITE: return begins_with(k, path, "SQLite format 3", 0);
    case KEPT_LEADS_TO_DATA: return leads_to_data(k, path);
    case KEPT_IS_PROGRAM: return begins_with(k, path, ELFMAG, S_IXUSR);
    }
    return false;
}

/* ---- the choice ---- */

enum kept_kind kind_of(struct kept *k, const char *path, const struct stat *st)
{
    bool is_folder = S_ISDIR(st->st_mode);
    uint64_t size = is_folder ? 0 : (uint64_t)st->st_size;
    const struct kept_file file = {path, k->directory.text, size, is_folder, answer, k, is_late(k, st)};
    return kept_kind_of(&file);
}

bool is_wanted(struct kept *k, const char *path, const struct stat *st)
{
    if (any_covers(&k->named, path)) return !kept_is_bytecode(path);
    return k->is_automatic && kind_of(k, path, st) == KEPT_DATA;
}

static const struct item *known_item(const struct kept *k, const char *path_in_data)
{
    const struct tree_entry *entry = tree_find(k->s->tree, path_in_data);
    if (!entry) return NULL;
    return entry->now || k->s->tree->is_read ? entry->now : entry->saved;
}

/* A database is never kept without its journal. */
static bool was_kept(const struct kept *k, const char *path)
{
    struct path stored = path_join(DSDN_KEPT_FILES, path);
    if (known_item(k, stored.text)) return true;
    stored.text[strlen(stored.text) - kept_journal_ending(path)] = 0;
    return known_item(k, stored.text);
}

/* The image or the guest provides such a folder at every start. */
static bool is_provided(const struct kept *k, const char *path)
{
    const char *const made[] = {"/etc", "/var", k->directory.text, words_get(&k->g->environment, "HOME")};
    for (size_t i = 0; i < COUNT(made); i++)
        if (kept_covers(path, made[i])) return true;
    return S_ISDIR(place_mode(image_place(k), path));
}

/* What has been kept stays kept, so neither a new image nor a shorter list can delete it. */
bool is_kept(struct kept *k, const char *path, const struct stat *st)
{
    if (!is_savable(st)) return false;
    if (was_kept(k, path)) return true;
    return !(S_ISDIR(st->st_mode) && is_provided(k, path)) && is_wanted(k, path, st);
}

bool kept_admits(struct kept *k, const char *path, const struct stat *st)
{
    if (!k->g->keeps) return true;
    if (kept_covers(path, DSDN_KEPT_FILES)) return known_item(k, path); /* a folder above them */
    if (!kept_covers(DSDN_KEPT_FILES, path)) return !kept_covers(DISK_WORK, path);
    path += strlen(DSDN_KEPT_FILES);
    bool kept = *path == '/' && is_kept(k, path, st);
    if (k->g->in_root) record_if_needed(k, path, st, kept);
    return kept;
}
