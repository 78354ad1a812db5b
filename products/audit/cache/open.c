/* open.c: decides how much of an index is true of the source. */
#include "products/audit/cache/private.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

int cache_add_segment(struct cache *c, const struct blocks_label *segment, struct dsdn_error *error)
{
    c->labels.len = c->segment_cnt * sizeof *segment;
    const int rc = dsdn_buffer_add(&c->labels, (const uint8_t *)segment, sizeof *segment, error);
    c->segments = (void *)c->labels.bytes;
    c->segment_cnt += !rc;
    return rc;
}

/* Lists the segments as far as they are needed, connected and intact.  Returns where they end. */
static uint64_t list_segments(struct cache *c)
{
    char path[CACHE_PATH_MAX];
    struct blocks_label segment;
    uint64_t next = c->directory.begin;
    c->segment_cnt = 0;
    c->batch_end = 0;
    for (; next < c->need.end; next = segment.end) {
        cache_directory_file(&c->directory, next, "segment", path);
        if (blocks_read_label(path, &segment, NULL) || segment.first != next || segment.end <= next) break;
        if (c->segment_cnt && !dsdn_equal32(segment.prev, c->segments[c->segment_cnt - 1].hash)) break;
        if (!cache_segment_is_intact(c, &segment) || cache_add_segment(c, &segment, NULL)) break;
    }
    return next;
}

/* A batch hash covers all earlier batches. */
static bool source_has(const struct cache *c, uint64_t sequence, const uint8_t hash[32])
{
    uint8_t found[32];
    return !input_batch_hash(c->input, sequence, found, NULL) && dsdn_equal32(found, hash);
}

size_t cache_restore(struct cache *c, const struct conditions *conditions, struct session *session)
{
    char path[CACHE_PATH_MAX];
    for (size_t cnt = c->segment_cnt; cnt > 0; cnt--) {
        const struct blocks_label *last = &c->segments[cnt - 1];
        cache_directory_file(&c->directory, last->end, "checkpoint", path);
        if (last->end <= c->need.end && is_regular(path) && source_has(c, last->end - 1, last->hash) &&
            !session_begin_cached(session, c->input, conditions, path, last->hash, NULL))
            return cnt;
    }
    return 0;
}

static bool is_ready(struct cache *c)
{
    const struct dsdn_source *source = c->input->source;
    struct stored_batch last;
    const uint64_t first = c->need.first, end = c->need.end;
    if (list_segments(c) < end || cache_find_batch(c, end - 1, &last, NULL) ||
        !source_has(c, end - 1, last.hash))
        return false;
    /* The time of the batch before the first shows where the range begins. */
    if (c->need.batches && first > c->directory.begin && first < end &&
        (cache_find_batch(c, first - 1, &last, NULL) || !source_has(c, first - 1, last.hash)))
        return false;
    if (!c->need.session) return true;
    struct conditions conditions = conditions_make(c->input->options);
    /* A checkpoint for the past is not worth giving up the segments after it. */
    return cache_restore(c, &conditions, c->need.session) || end < source->first + source->count;
}

static bool make_ready(struct cache *c)
{
    const struct audit_options *o = c->input->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (flock(c->lock, LOCK_SH | LOCK_NB) != 0) return false;
    if (is_ready(c)) return true;
    if ((c->need.streams && !c->segment_cnt && !o->state) || flock(c->lock, LOCK_EX | LOCK_NB) != 0)
        return false;
    (void)list_segments(c); /* changing a lock is not atomic */
    int rc = cache_update(c, &why);
    cache_directory_evict_others(&c->directory);
    if (rc && !o->quiet && (rc == DSDN_E_IO || rc == DSDN_E_NO_SPACE || rc == DSDN_E_NO_MEMORY))
        (void)fprintf(o->err, "dsdn-replay: replaying without the index in %s: %s\n", c->directory.path,
                      why.message);
    return !rc && flock(c->lock, LOCK_SH | LOCK_NB) == 0 && is_ready(c);
}

struct cache *cache_open(struct input *input, struct cache_need *need)
{
    if (need->successor) {
        struct cache *longer = cache_open(input, &(struct cache_need){.end = need->end + 1, .streams = need->streams});
        if (!longer) return NULL;
        cache_close(longer);
    }
    struct cache *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    uint64_t source_end = input->source->first + input->source->count;
    *c = (struct cache){.input = input, .need = *need, .lock = -1};
    c->table_cnt = dsdn_catalogue_tables(input->catalogue, c->tables);
    if (need->end == UINT64_MAX) c->need.end = source_end;
    if (cache_directory_make(&c->directory, input) && c->directory.begin < c->need.end &&
        c->need.end <= source_end)
        c->lock = open(c->directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (c->lock >= 0 && make_ready(c)) {
        if (c->need.first < c->directory.begin) c->need.first = c->directory.begin;
        *need = c->need;
        return c;
    }
    cache_close(c);
    if (!need->streams) cache_directory_suggest(input);
    return NULL;
}

void cache_close(struct cache *c)
{
    if (!c) return;
    if (c->lock >= 0) (void)close(c->lock);
    dsdn_buffer_free(&c->rows);
    dsdn_buffer_free(&c->batches);
    dsdn_buffer_free(&c->record);
    dsdn_prepared_free(&c->prepared);
    dsdn_buffer_free(&c->labels);
    free(c);
}
