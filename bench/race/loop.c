/* loop.c: the event file read by a bare loop, as the limit for any engine.
 *
 * One small buffer stays in the cache, and causes no page faults.  Events go in groups through three stages,
 * so that their cache misses overlap: prefetch the slots, prefetch the rows, apply. */
#include "bench/race/fold.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum { GROUP = 32, BUFFER_CAP = 512 << 10 };
enum share { EVEN_CHUNKS, ODD_CHUNKS, ALL_CHUNKS };

struct reader {
    const char *path;
    struct fold *fold;
    enum share share;
};

struct pending {
    const uint8_t *event;
    const struct map *map;
    uint32_t len, hash;
    uint32_t holder_hash; /* 0: it names no holder */
};

static bool is_ours(enum share share, const uint8_t *event)
{
    return share == ALL_CHUNKS || is_about_node(event[0]) || (event[EVENT_HEADER_LEN] & 1u) == share;
}

static struct pending prefetch_slots(const struct fold *fold, const uint8_t *event, uint32_t len)
{
    struct pending p = {event, is_about_node(event[0]) ? &fold->nodes : &fold->chunks, len,
                        event_hash(event, len), 0};
    __builtin_prefetch(&p.map->slots[p.hash & p.map->mask]);
    if ((event[0] == REPLICA_ADDED || event[0] == REPLICA_REMOVED) && len >= EVENT_HEADER_LEN + 2 * ID_LEN) {
        p.holder_hash = id_hash(event + EVENT_HEADER_LEN + ID_LEN);
        __builtin_prefetch(&fold->nodes.slots[p.holder_hash & fold->nodes.mask]);
    }
    return p;
}

/* gcc would drop the call of a function that only prefetches. */
static inline __attribute__((always_inline)) void prefetch_rows(const struct fold *fold,
                                                                const struct pending *p)
{
    uint32_t row = (uint32_t)p->map->slots[p->hash & p->map->mask];
    if (row) {
        __builtin_prefetch(map_row(p->map, row - 1), 1);
        __builtin_prefetch(map_row(p->map, row - 1) + 64, 1);
    }
    row = p->holder_hash ? (uint32_t)fold->nodes.slots[p->holder_hash & fold->nodes.mask] : 0;
    if (row) __builtin_prefetch(map_row(&fold->nodes, row - 1));
}

static bool is_whole(const uint8_t *record, const uint8_t *end)
{
    return end - record > LENGTH_LEN + EVENT_HEADER_LEN && end - record - LENGTH_LEN >= event_len(record);
}

/* Returns the first record that is not whole. */
static const uint8_t *apply_records(const struct reader *r, const uint8_t *record, const uint8_t *end)
{
    while (is_whole(record, end)) {
        struct pending group[GROUP];
        uint32_t cnt = 0;
        for (; cnt < GROUP && is_whole(record, end); record = next_record(record))
            if (is_ours(r->share, record + LENGTH_LEN))
                group[cnt++] = prefetch_slots(r->fold, record + LENGTH_LEN, event_len(record));
        for (uint32_t i = 0; i < cnt; i++) prefetch_rows(r->fold, &group[i]);
        for (uint32_t i = 0; i < cnt; i++) fold_apply(r->fold, group[i].event, group[i].len, group[i].hash);
    }
    return record;
}

static void *read_file(void *self)
{
    const struct reader *r = self;
    uint8_t *buffer = malloc(BUFFER_CAP);
    int fd = open(r->path, O_RDONLY | O_CLOEXEC);
    require(buffer && fd >= 0 && lseek(fd, sizeof(struct file_header), SEEK_SET) > 0,
            "cannot open the event file");
    size_t left = 0;
    ssize_t got;
    while ((got = read(fd, buffer + left, BUFFER_CAP - left)) > 0) {
        const uint8_t *end = buffer + left + got, *rest = apply_records(r, buffer, end);
        left = (size_t)(end - rest);
        memmove(buffer, rest, left);
    }
    require(got == 0 && left == 0, "cannot read the event file to the end of a record");
    free(buffer);
    return NULL;
}

void loop_replay(const char *path, struct fold *fold)
{
    read_file(&(struct reader){path, fold, ALL_CHUNKS});
}

void loop_replay_halves(const char *path, struct fold *halves)
{
    struct reader even = {path, &halves[0], EVEN_CHUNKS}, odd = {path, &halves[1], ODD_CHUNKS};
    pthread_t thread;
    require(pthread_create(&thread, NULL, read_file, &odd) == 0, "cannot start a thread");
    read_file(&even);
    pthread_join(thread, NULL);
}
