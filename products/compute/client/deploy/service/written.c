/* written.c: reads a guest's list of written files, and names them in a line. */
#include "products/compute/client/deploy/service/written.h"

#include "log/typed.h"
#include "products/compute/service/kept.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum { DEPTH_LEAST = 2, DEPTH_MOST = 8, NAME_BYTES = 100, REST_BYTES = sizeof " (+4294967295)" };

/* ---- reading ---- */

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct written_file *)a)->path, ((const struct written_file *)b)->path);
}

static int malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the node's list of written files is malformed");
}

/* Makes room for a file for each record. */
static int prepare(struct written *w, struct dsdn_error *error)
{
    size_t most = 1;
    for (size_t i = 0; i < w->text.len; i++) most += !w->text.bytes[i];
    w->files = calloc(most, sizeof *w->files);
    return w->files ? DSDN_OK
                    : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of written files");
}

static bool read_size_and_path(const char *text, struct written_file *file)
{
    char *end;
    file->size = strtoull(text, &end, 10);
    file->path = end + 1;
    return end > text && strncmp(end, " /", 2) == 0;
}

static enum written_fate fate_of(const char *kind)
{
    static const char *const kept[] = {"kept", "changed", "discarded" /* by the next guest */};
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
        if (strcmp(kind, kept[i]) == 0) return WRITTEN_KEPT;
    if (strcmp(kind, "deleted") == 0) return WRITTEN_DELETED;
    return strcmp(kind, "lost") == 0 ? WRITTEN_LOST : WRITTEN_DISPENSABLE;
}

int written_parse(struct written *w, struct dsdn_error *error)
{
    const size_t len = w->text.len;
    int rc = len && w->text.bytes[len - 1] ? malformed(error) : prepare(w, error);
    if (rc) return rc;
    for (size_t at = 0; at < len; w->cnt++) {
        struct written_file *file = &w->files[w->cnt];
        char *record = (char *)w->text.bytes + at;
        char *space = record + strspn(record, "abcdefghijklmnopqrstuvwxyz");
        at += strlen(record) + 1;
        if (*space != ' ' || !read_size_and_path(space + 1, file)) return malformed(error);
        *space = 0;
        file->kind = record;
        file->fate = fate_of(record);
    }
    qsort(w->files, w->cnt, sizeof *w->files, compare_paths);
    return DSDN_OK;
}

void written_free(struct written *w)
{
    free(w->files);
    free(w->text.bytes);
    *w = (struct written){.cnt = 0};
}

/* ---- naming ---- */

/* Every guest writes some files of the system, which say nothing about the program. */
void written_select(struct written *w, enum written_fate fate)
{
    for (struct written_file *f = w->files; f < w->files + w->cnt; f++)
        f->is_selected = f->fate == fate && strcmp(f->kind, kept_kind_name(KEPT_SYSTEM)) != 0;
}

/* The length of the path's first `depth` folders with the last slash; 0: it is not that deep. */
static size_t folder_len(const char *path, int depth)
{
    const char *slash = path;
    while (slash && depth--) slash = strchr(slash + 1, '/');
    return slash ? (size_t)(slash - path) + 1 : 0;
}

/* A folder at this depth stands for the files below it, if there are several.  Returns how many files did
 * not fit. */
static size_t write_names(const struct written *w, int depth, char names[WRITTEN_NAMES_CAP])
{
    size_t left_out = 0, at = 0;
    for (size_t i = 0; i < w->cnt;) {
        const struct written_file *first = &w->files[i++];
        if (!first->is_selected) continue;
        size_t cnt = 1, len = folder_len(first->path, depth);
        while (len && i < w->cnt && strncmp(w->files[i].path, first->path, len) == 0)
            cnt += w->files[i++].is_selected;
        if (cnt == 1) len = strlen(first->path);
        const char *cut = len > NAME_BYTES ? "..." : "";
        if (*cut) len = NAME_BYTES;
        if (at + strlen(", ") + len + strlen(cut) + REST_BYTES > WRITTEN_NAMES_CAP)
            left_out += cnt;
        else
            at += (size_t)snprintf(names + at, WRITTEN_NAMES_CAP - at, "%s%.*s%s", at ? ", " : "", (int)len,
                                   first->path, cut);
    }
    if (left_out) (void)snprintf(names + at, WRITTEN_NAMES_CAP - at, " (+%u)", (unsigned)left_out);
    return left_out;
}

struct written_summary written_summarize(const struct written *w)
{
    struct written_summary sum = {.cnt = 0};
    for (size_t i = 0; i < w->cnt; i++) {
        sum.cnt += w->files[i].is_selected;
        sum.bytes += w->files[i].is_selected ? w->files[i].size : 0;
    }
    for (int depth = DEPTH_MOST; depth >= DEPTH_LEAST; depth--)
        if (!write_names(w, depth, sum.names)) break;
    sum.names[dsdn_shown(sum.names, strlen(sum.names))] = 0;
    return sum;
}

bool written_may_matter(const struct written_file *f)
{
    return f->fate == WRITTEN_DISPENSABLE && kept_may_matter(f->kind, f->path, f->size);
}

/* ---- an outline ---- */

/* Neighbours in the list: one file, or all below a folder.  Only selected ones count. */
struct group {
    const struct written_file *first, *end;
    size_t len; /* of the file's path, or of the folder's with its slash */
    size_t cnt;
};

/* The entry of a folder that begins at or after `from`.  Its count is 0 if there is none. */
static struct group next_entry(const struct group *folder, const struct written_file *from)
{
    while (from < folder->end && !from->is_selected) from++;
    if (from == folder->end) return (struct group){.cnt = 0};
    const char *slash = strchr(from->path + folder->len, '/');
    struct group entry = {from, from + 1, slash ? (size_t)(slash + 1 - from->path) : strlen(from->path), 1};
    for (; slash && entry.end < folder->end && !strncmp(entry.end->path, from->path, entry.len); entry.end++)
        entry.cnt += entry.end->is_selected;
    return entry;
}

#define FOR_EACH_ENTRY(e, folder)                                                                            \
    for (struct group e = next_entry(folder, (folder)->first); e.cnt; e = next_entry(folder, e.end))

/* The most lines that each entry can have, so that all fit; 0: there are too many entries. */
static size_t fair_share(const struct group *folder, size_t room)
{
    size_t counts[WRITTEN_LINES_MAX], cnt = 0;
    FOR_EACH_ENTRY(e, folder)
    {
        if (cnt == room) return 0;
        counts[cnt++] = e.cnt;
    }
    for (size_t share = room;; share--) {
        size_t needed = 0;
        for (size_t i = 0; i < cnt; i++) needed += MIN(counts[i], share);
        if (needed <= room) return share;
    }
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited
static size_t outline(const struct group *g, int depth, size_t room, struct written_line *lines)
{
    size_t cnt = 0;
    const size_t share = g->cnt > 1 && depth < 2 * DEPTH_MOST ? fair_share(g, room) : 0;
    if (!share) {
        *lines = (struct written_line){g->first->path, g->cnt > 1 ? g->len : strlen(g->first->path), g->cnt};
        return 1;
    }
    FOR_EACH_ENTRY(e, g) cnt += outline(&e, depth + 1, MIN(share, e.cnt), lines + cnt);
    assert(cnt <= room);
    return cnt;
}

size_t written_outline(const struct written *w, struct written_line lines[WRITTEN_LINES_MAX])
{
    if (!w->cnt) return 0;
    const struct group all = {w->files, w->files + w->cnt, 0, w->cnt};
    const struct group root = next_entry(&all, all.first);
    return root.cnt ? outline(&root, 0, WRITTEN_LINES_MAX, lines) : 0;
}
