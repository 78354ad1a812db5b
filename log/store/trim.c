#include "log/trim.h"

#include "log/store/index/index_rows.h"
#include "log/store/store_private.h"

#include <dirent.h>
#include <stdlib.h>

/* Of each table; it limits the pause, and is far more than a follower adds between two calls once it has caught up. */
enum { ROWS_AT_ONCE = 512 };

void dsdn_store_skip_hashes(struct dsdn_store *s)
{
    s->tail.unhashed = true;
}

bool dsdn_store_starts_segment(const struct dsdn_store *s, uint64_t sequence)
{
    return s->segments.list[dsdn_segments_find(&s->segments, sequence)].header.first_sequence == sequence;
}

void dsdn_store_remove_below(const struct dsdn_io *io, const char *dir, const char *suffix, uint64_t limit)
{
    DIR *listing = opendir(dir);
    if (!listing) return;
    for (const struct dirent *e = readdir(listing); e; e = readdir(listing)) {
        size_t digits = strspn(e->d_name, "0123456789");
        if (!digits || strcmp(e->d_name + digits, suffix) != 0 || strtoull(e->d_name, NULL, 10) >= limit) continue;
        char *path = dsdn_join(dir, e->d_name);
        if (path) (void)io->unlink(io->self, path);
        free(path);
    }
    closedir(listing);
}

static void forget_segments(struct dsdn_store *s, size_t cnt)
{
    struct dsdn_segments *all = &s->segments;
    for (size_t i = 0; i < cnt; i++) free(all->list[i].path);
    all->cnt -= cnt;
    memmove(all->list, all->list + cnt, all->cnt * sizeof *all->list);
    if (s->read_fd >= 0) io_of(s)->close(io_of(s)->self, s->read_fd); /* it would keep a deleted file on disk */
    s->read_fd = -1;
}

int dsdn_store_trim(struct dsdn_store *s, uint64_t first, struct dsdn_error *error)
{
    struct dsdn_segments *all = &s->segments;
    int rc = dsdn_store_sync(s, error);
    if (rc) return rc;
    if (first > all->durable.sealed_next || !dsdn_store_starts_segment(s, first))
        return dsdn_fail(error, DSDN_E_USAGE, "the log cannot start at batch %llu: no sealed segment ends there",
                         (unsigned long long)first);
    struct dsdn_durable durable = all->durable;
    durable.first_sequence = first;
    /* Both slots: if one is damaged later, the other must not name a deleted segment. */
    for (int slot = 0; slot < 2 && !rc; slot++)
        rc = dsdn_durable_write(io_of(s), all->durable_fd, all->durable_path, &durable, error);
    if (rc) {
        s->poison = *error;
        return rc;
    }
    all->durable = durable;
    forget_segments(s, dsdn_segments_find(all, first));
    dsdn_store_remove_below(io_of(s), s->segments_dir, ".seg", first);
    return DSDN_OK;
}

void dsdn_store_trim_index(struct dsdn_store *s)
{
    uint64_t first = s->segments.durable.first_sequence;
    if (!s->index || !first || s->tail.next.sequence != s->segments.durable.next_sequence) return;
    if (dsdn_index_trim(s->index, first, ROWS_AT_ONCE, NULL) || dsdn_index_commit(s->index, NULL)) dsdn_store_index_lose(s);
}
