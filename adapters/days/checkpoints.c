#include "adapters/days/checkpoints.h"

#include "adapters/days/lines.h"
#include "log/array.h"
#include "log/text/number.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FIRST_WORDS "dsdn-checkpoints 1 "
#define NUMBER_MAX  (UINT64_C(1) << 56) /* so that readers can add and scale them */

enum { PATH_CAP = 4096 + DAYS_CHECKPOINT_NAME_CAP + 1, PIECE = 64 << 10 };

const char *days_checkpoint_name(const struct days_checkpoint *c, char out[DAYS_CHECKPOINT_NAME_CAP])
{
    (void)snprintf(out, DAYS_CHECKPOINT_NAME_CAP, "%012" PRIu64 ".checkpoint", c->next - 1);
    return out;
}

static const char *path_in(const char *dir, const char *name, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%.4096s/%.31s", dir, name);
    return out;
}

/* ---- the list ---- */

static bool comes_next(const struct days_checkpoints *all, const struct days_checkpoint *c)
{
    const struct days_checkpoint *last = all->cnt ? &all->list[all->cnt - 1] : NULL;
    return !last || (c->next > last->next && c->height >= last->height && c->events >= last->events);
}

static int add(struct days_checkpoints *all, const struct days_checkpoint *c, struct dsdn_error *error)
{
    if (!ARRAY_ADD(all->list, all->cnt, all->cap, *c))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a list of checkpoints");
    return DSDN_OK;
}

static bool read_checkpoint(char *line, struct days_checkpoint *c)
{
    uint64_t *const numbers[] = {&c->next, &c->height, &c->events, &c->bytes};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (!text_number(strsep(&line, " "), numbers[i]) || *numbers[i] >= NUMBER_MAX || !line) return false;
    c->next++;
    return strlen(line) == 64 && dsdn_hex_decode(line, 32, c->root);
}

int days_checkpoints_parse(struct dsdn_view text, const uint8_t genesis[32], struct days_checkpoints *all,
                           struct dsdn_error *error)
{
    char line[LINE_CAP];
    uint8_t named[32];
    if (!take_heading(&text, FIRST_WORDS, named))
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "not a list of checkpoints: it does not begin with \"" FIRST_WORDS
                         "\" and a genesis hash");
    if (!dsdn_equal32(named, genesis))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the list belongs to another network");
    int rc = DSDN_OK;
    while (!rc && text.len) {
        struct days_checkpoint c;
        if (!take_line(&text, line) || !read_checkpoint(line, &c) || !comes_next(all, &c))
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "line %zu is cut off, out of order, or not BATCH HEIGHT EVENTS BYTES ROOT",
                             all->cnt + 2);
        rc = add(all, &c, error);
    }
    return rc;
}

void days_checkpoints_free(struct days_checkpoints *all)
{
    free(all->list);
    *all = (struct days_checkpoints){0};
}

static int write_list(const struct days_checkpoints *all, const uint8_t genesis[32], struct dsdn_buffer *out,
                      struct dsdn_error *error)
{
    char hex[65];
    dsdn_hex_encode(genesis, 32, hex);
    int rc = put_line(out, error, FIRST_WORDS "%s\n", hex);
    for (size_t i = 0; !rc && i < all->cnt; i++) {
        const struct days_checkpoint *c = &all->list[i];
        dsdn_hex_encode(c->root, 32, hex);
        rc = put_line(out, error, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %s\n", c->next - 1,
                      c->height, c->events, c->bytes, hex);
    }
    return rc;
}

/* A list that is missing or damaged counts as far as it can be read. */
static int load_list(const struct dsdn_io *io, const char *dir, const uint8_t genesis[32],
                     struct days_checkpoints *all, struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(io, path_in(dir, DAYS_CHECKPOINTS, path), DAYS_INDEX_MAX, &bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND || rc == DSDN_E_TOO_LARGE ? DSDN_OK : rc;
    rc = days_checkpoints_parse((struct dsdn_view){bytes, len}, genesis, all, error);
    free(bytes);
    return rc == DSDN_E_NO_MEMORY ? rc : DSDN_OK;
}

int days_write_page(const struct dsdn_io *io, const char *dir, const struct days_index *index,
                    struct dsdn_buffer *out, struct dsdn_error *error)
{
    static const char link[] = "<li><a href=\"%s%s\">%s%s</a>\n";
    char name[DAYS_CHECKPOINT_NAME_CAP];
    struct days_checkpoints all = {0};
    (void)load_list(io, dir, index->genesis, &all, NULL); /* days do not wait for it */
    int rc = put_line(
        out, error,
        "<!DOCTYPE html>\n<title>DSDN history</title>\n<p>Audit this folder with <code>dsdn-replay --verify URL --genesis FILE</code>.\n"
        "Get the genesis, or its hash, from somebody whom you trust: this folder could name any network.\n<ul>\n");
    if (!rc) rc = put_line(out, error, link, DAYS_GENESIS, "", DAYS_GENESIS, "");
    for (size_t i = 0; !rc && i < index->cnt; i++)
        rc = put_line(out, error, link, index->days[i].date, DAYS_SUFFIX, index->days[i].date, DAYS_SUFFIX);
    for (size_t i = 0; !rc && i < all.cnt; i++)
        rc = put_line(out, error, link, days_checkpoint_name(&all.list[i], name), "", name, "");
    if (!rc && all.cnt) rc = put_line(out, error, link, DAYS_CHECKPOINTS, "", DAYS_CHECKPOINTS, "");
    days_checkpoints_free(&all);
    if (!rc) rc = put_line(out, error, link, DAYS_INDEX, "", DAYS_INDEX, "");
    return rc ? rc : put_line(out, error, "</ul>\n");
}

/* ---- publishing ---- */

struct contents {
    struct days_index index;
    struct days_checkpoints checkpoints;
};

static void contents_free(struct contents *has)
{
    days_index_free(&has->index);
    days_checkpoints_free(&has->checkpoints);
}

/* Each day counts for one checkpoint only, which bounds their total size. */
static bool is_due(const struct contents *has, const struct days_checkpoint *c)
{
    const struct days_checkpoints *all = &has->checkpoints;
    const uint64_t since = all->cnt ? all->list[all->cnt - 1].height : 0;
    uint64_t grown = 0;
    for (size_t i = 0; i < has->index.cnt; i++) {
        const struct day *day = &has->index.days[i];
        if (day->last > since && day->last <= c->height) grown += day->bytes;
    }
    return comes_next(all, c) && grown && grown / DAYS_GROWTH >= c->bytes;
}

static int load_if_due(const struct days_folder *f, const struct days_checkpoint *c, struct contents *has,
                       struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(f->io, path_in(f->dir, DAYS_INDEX, path), DAYS_INDEX_MAX, &bytes, &len, error);
    if (!rc) rc = days_index_parse((struct dsdn_view){bytes, len}, &has->index, error);
    free(bytes);
    if (!rc && !dsdn_equal32(has->index.genesis, f->genesis))
        rc = dsdn_fail_at(error, DSDN_E_USAGE, f->dir, DSDN_NO_OFFSET,
                          "the folder belongs to another network");
    if (!rc) rc = load_list(f->io, f->dir, f->genesis, &has->checkpoints, error);
    return rc == DSDN_E_NOT_FOUND || (!rc && !is_due(has, c)) ? DSDN_E_AGAIN : rc;
}

int days_checkpoint_due(const struct days_folder *folder, const struct days_checkpoint *c,
                        struct dsdn_error *error)
{
    struct contents has = {0};
    int rc = load_if_due(folder, c, &has, error);
    contents_free(&has);
    return rc;
}

static int copy(const struct dsdn_io *io, const char *from, const char *to, uint64_t len,
                struct dsdn_error *error)
{
    uint8_t piece[PIECE];
    int source, target;
    int rc = dsdn_io_open(io, from, O_RDONLY, 0, &source, error);
    if (rc) return rc;
    rc = dsdn_io_open(io, to, O_WRONLY | O_CREAT | O_EXCL, 0644, &target, error);
    const bool opened = !rc;
    for (uint64_t at = 0; !rc && at < len; at += PIECE) {
        const size_t part = len - at < PIECE ? (size_t)(len - at) : PIECE;
        rc = dsdn_io_read_at(io, source, piece, part, at, from, error);
        if (!rc) rc = dsdn_io_write_at(io, target, piece, part, at, to, error);
    }
    if (!rc) rc = dsdn_io_sync(io, target, to, error);
    if (opened) (void)io->close(io->self, target);
    (void)io->close(io->self, source);
    return rc;
}

/* A link needs the room too, once the log has deleted its own name for the file.  struct dsdn_io has no
 * links. */
static int place_file(const struct days_folder *f, const struct days_checkpoint *c, const char *from,
                      struct dsdn_error *error)
{
    const struct dsdn_io *io = f->io;
    char name[DAYS_CHECKPOINT_NAME_CAP], partial[PATH_CAP], path[PATH_CAP];
    struct statvfs disk;
    if (statvfs(f->dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < f->reserve + c->bytes)
        return dsdn_fail(error, DSDN_E_NO_SPACE, "no room in %.300s for a checkpoint of %" PRIu64 " bytes",
                         f->dir, c->bytes);
    (void)io->unlink(io->self, path_in(f->dir, ".checkpoint.partial", partial));
    int rc = io == &dsdn_io_system && link(from, partial) == 0 ? DSDN_OK
                                                               : copy(io, from, partial, c->bytes, error);
    if (!rc && io->rename(io->self, partial, path_in(f->dir, days_checkpoint_name(c, name), path)) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot create %.300s", path);
    (void)io->unlink(io->self, partial); /* rename leaves it if both names are links to one file */
    return rc ? rc : dsdn_io_sync_dir(io, f->dir, error);
}

int days_checkpoint_publish(const struct days_folder *f, const struct days_checkpoint *c, const char *path,
                            struct dsdn_error *error)
{
    char name[PATH_CAP];
    struct contents has = {0};
    struct dsdn_buffer list = {0}, page = {0};
    int rc = load_if_due(f, c, &has, error);
    if (!rc) rc = place_file(f, c, path, error);
    if (!rc) rc = add(&has.checkpoints, c, error);
    if (!rc) rc = write_list(&has.checkpoints, f->genesis, &list, error);
    if (!rc)
        rc = dsdn_io_write_file(f->io, path_in(f->dir, DAYS_CHECKPOINTS, name), list.bytes, list.len, error);
    if (!rc) rc = days_write_page(f->io, f->dir, &has.index, &page, error);
    if (!rc) rc = dsdn_io_write_file(f->io, path_in(f->dir, DAYS_PAGE, name), page.bytes, page.len, error);
    dsdn_buffer_free(&list);
    dsdn_buffer_free(&page);
    contents_free(&has);
    return rc;
}
