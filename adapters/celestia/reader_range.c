/* reader_range.c: headers of many heights in one answer.
 *
 * header.GetRangeByHeight wants the header below the range and gives up to 64 behind it (celestia-node
 * nodebuilder/header/service.go).  So a range is two round trips: its first header alone, then the others, and
 * several ranges are under way at once.  It is a short cut and nothing more: each header is judged as one that
 * came alone, and what does not come this way, or is false, is asked for by itself, where errors are told. */
#include "adapters/celestia/reader_private.h"

enum { RANGE_MOST = 64, RANGE_PATIENCE = 2 /* times the reader's silence_ms */ };

/* Leaves the heights of a range to themselves. */
static void release_range(struct dsdn_reader *r, struct range *range)
{
    dsdn_rpc_end_call(r->rpc, range->call);
    for (uint64_t h = range->first + 1; range->first && h <= range->last; h++) {
        struct slot *s = reader_slot(r, h);
        if (s) s->ranged = false;
    }
    *range = (struct range){.call = NULL};
}

void ranges_clear(struct dsdn_reader *r)
{
    for (uint32_t i = 0; i < RANGES_MAX; i++) release_range(r, &r->ranges[i]);
}

/* Makes a range of [first, last]; false when they are asked for one by one. */
static bool begin_range(struct dsdn_reader *r, uint64_t first, uint64_t last)
{
    uint32_t i = 0;
    while (i < RANGES_MAX && r->ranges[i].first) i++;
    if (r->no_ranges || i == RANGES_MAX || last - first + 1 < RANGE_LEAST) return false;
    for (uint64_t h = first; h <= last; h++)
        if (!reader_fresh(r, h)) return false;
    r->ranges[i] = (struct range){.first = first, .last = last};
    for (uint64_t h = first + 1; h <= last; h++) reader_assign(r, h)->ranged = true;
    return true;
}

uint64_t ranges_plan(struct dsdn_reader *r, uint64_t from, uint64_t to, bool all)
{
    uint32_t unit = r->ahead / 4 < RANGE_MOST ? r->ahead / 4 : RANGE_MOST;
    bool down = from > to;
    if (unit < RANGE_LEAST) return down ? to - 1 : to + 1;
    while (down ? from >= to : from <= to) {
        uint64_t cnt = (down ? from - to : to - from) + 1;
        if (cnt < unit && !all) break; /* a whole range is worth waiting for */
        if (cnt > unit) cnt = unit;
        (void)begin_range(r, down ? from - cnt + 1 : from, down ? from : from + cnt - 1);
        from = down ? from - cnt : from + cnt;
    }
    return from;
}

/* The call behind the first header, which the node wants to see again. */
static int ask(struct dsdn_reader *r, struct range *range, const struct slot *first, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 4u << 20, 0);
    dsdn_text_open(&t, '[');
    dsdn_json_write_block(&t, &first->block.block);
    dsdn_text_u64(&t, range->last + 1);
    dsdn_text_close(&t, ']');
    int rc = dsdn_text_status(&t, error);
    range->endpoint = first->header.endpoint;
    if (!rc)
        rc = dsdn_rpc_start(r->rpc, &r->endpoints[range->endpoint], DSDN_CELESTIA_HEADER_RANGE,
                            (struct dsdn_view){(const uint8_t *)t.bytes, t.len}, 0, 0, &range->call, error);
    dsdn_text_free(&t);
    return rc;
}

static void take(struct dsdn_reader *r, struct range *range, const struct dsdn_rpc_end *end)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, header;
    uint64_t height = range->first;
    /* an older node, or another limit; what may pass is no reason to do without */
    if (end->meaning.answer == DSDN_DA_MALFORMED) r->no_ranges = true;
    if (end->meaning.answer != DSDN_DA_PRESENT || dsdn_span_kind(end->result) != '[') return;
    dsdn_span_walk_start(&walk, end->result);
    while (height < range->last && dsdn_span_walk_next(&walk, &name, &header)) {
        struct slot *s = reader_slot(r, ++height);
        if (s && s->ranged) slot_give_header(r, s, header, range->endpoint);
    }
    r->moved = true;
}

int ranges_run(struct dsdn_reader *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < RANGES_MAX; i++) {
        struct range *range = &r->ranges[i];
        if (!range->first) continue;
        const struct slot *first = reader_slot(r, range->first);
        const struct dsdn_rpc_end *end = range->call ? dsdn_rpc_done(range->call) : NULL;
        if (end) take(r, range, end);
        bool silent = range->call && dsdn_rpc_silent_ms(range->call) > (uint64_t)RANGE_PATIENCE * r->silence_ms;
        if (end || silent || (!range->call && (!first || first->header.failed)))
            release_range(r, range);
        else if (!range->call && first->block.memory)
            rc = ask(r, range, first, error);
    }
    return rc;
}
