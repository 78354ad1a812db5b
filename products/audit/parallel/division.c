#include "products/audit/parallel/division.h"

#include "products/audit/heights/days.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/heights/shared.h"
#include "products/audit/list.h"
#include "log/reading_key.h"

#include <stdlib.h>

enum {
    LISTED_MAX = 8192, /* one a day for 22 years */
    SCANNED_MAX = 1024,
    BATCH_WORK = 3, /* a batch costs about three events, and a height one */
};

static int indivisible(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "this source can only be verified in one pass");
}

/* ---- days and peers: the workers derive the log ---- */

static int no_next(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                   struct dsdn_error *error)
{
    (void)source, (void)buffer, (void)record;
    return dsdn_fail(error, DSDN_E_AGAIN, "the batches were not kept");
}

static int no_seek(struct dsdn_source *source, uint64_t sequence, struct dsdn_error *error)
{
    (void)source, (void)sequence;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the batches were not kept");
}

static void close_source(struct dsdn_source *source)
{
    free(source);
}

/* d->input has the genesis. */
static int open_without_batches(struct division *d, const char *name, struct dsdn_error *error)
{
    static const struct dsdn_source_ops ops = {no_next, no_seek, close_source};
    struct input *in = &d->input;
    *in = (struct input){
        .options = &d->options, .kind = INPUT_DA, .name = name, .fd = -1, .genesis = in->genesis};
    int rc = input_check_key(in, &in->genesis, error);
    if (!rc) rc = catalogue_check(&in->genesis, error);
    if (rc) return rc;
    in->catalogue = catalogue_of_genesis(&in->genesis);
    d->first_height = in->genesis.event.da_start;
    in->source = malloc(sizeof *in->source);
    if (!in->source) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *in->source =
        (struct dsdn_source){.ops = &ops, .kind = "log", .genesis = {in->genesis.bytes, in->genesis.len}};
    return DSDN_OK;
}

static int open_days(struct division *d, const char *name, struct dsdn_error *error)
{
    d->kind = DIVISION_DAYS;
    int rc = days_stream_open(name, &d->options, &d->input.genesis, &d->days, error);
    if (!rc) rc = open_without_batches(d, name, error);
    if (rc) return rc;
    d->last_height = d->days->last;
    return celestia_pin(&d->options, &d->input.genesis, &d->pin.height, d->pin.hash, error);
}

static int open_peers(struct division *d, const char *name, const struct dsdn_genesis *genesis,
                      struct dsdn_error *error)
{
    d->kind = DIVISION_PEERS;
    const int rc = dsdn_genesis_decode(&d->input.genesis, genesis->bytes, genesis->len, error);
    return rc ? rc : open_without_batches(d, name, error);
}

/* ---- archives and log directories ---- */

static int open_stored(struct division *d, const char *name, struct dsdn_error *error)
{
    struct input *in = &d->input;
    struct proof_stream *stream = NULL;
    struct stored_proof first = {0};
    const enum source_kind kind = source_kind_of(name);
    if (kind != SOURCE_ARCHIVE && kind != SOURCE_DIRECTORY) return indivisible(error);
    int rc = input_open_unpinned(in, name, &d->options, error);
    if (!rc) rc = celestia_pin(&d->options, &in->genesis, &d->pin.height, d->pin.hash, error);
    if (!rc) rc = stored_proofs_open(in, in->genesis.event.da_start, d->pin.height, &stream, error);
    if (rc) return rc;
    rc = stream ? stream->ops->next(stream, &first, error) : DSDN_E_NOT_FOUND;
    d->first_height = first.height;
    d->last_height = stream ? stream->last : 0;
    proof_stream_close(stream);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    d->kind = DIVISION_STORED;
    return !rc && (first.height > in->genesis.event.da_start || in->source->first) ? indivisible(error) : rc;
}

/* ---- checkpoints ---- */

/* Two ranges meet only after the checkpoint has become final. */
static bool has_room(const struct division *d, const struct days_checkpoint *c)
{
    return c->height < d->last_height && (d->last_height - c->height) / 2 > d->fork_window;
}

static bool is_inside(const struct division *d, const struct days_checkpoint *c)
{
    const struct dsdn_source *source = d->input.source;
    const struct days_checkpoint *before = &d->points.list[d->points.cnt - 1].claimed;
    if (c->next <= before->next || (division_is_stored(d) && c->next >= source->first + source->count))
        return false;
    return d->kind == DIVISION_BATCHES || (c->height > before->height && has_room(d, c));
}

static int add_scanned(struct division *d, FILE *err, struct dsdn_error *error)
{
    struct points all = {0};
    int rc = points_scan(&all, d->options.checkpoints, d->input.genesis.hash, err, error);
    for (size_t i = 0; !rc && i < all.cnt; i += 1 + all.cnt / SCANNED_MAX)
        if (is_inside(d, &all.list[i].claimed))
            rc = points_add(&d->points, &all.list[i].claimed, all.list[i].path, error);
    points_free(&all);
    return rc;
}

static int add_listed(struct division *d, const struct dsdn_buffer *text, FILE *err, struct dsdn_error *error)
{
    struct days_checkpoints all = {0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    if (days_checkpoints_parse((struct dsdn_view){text->bytes, text->len}, d->input.genesis.hash, &all, &why))
        (void)fprintf(err, "dsdn-replay: warning: " DAYS_CHECKPOINTS ": %s; that costs only time\n",
                      why.message);
    for (size_t i = 0; !rc && i < all.cnt && i < LISTED_MAX; i++)
        if (is_inside(d, &all.list[i])) rc = points_add(&d->points, &all.list[i], NULL, error);
    days_checkpoints_free(&all);
    return rc;
}

/* The heights up to the trusted header are read in any case.  A wrong guess costs only time. */
static void end_with_period(struct division *d, struct place to)
{
    struct points *points = &d->points;
    const struct dsdn_reading_key *key = d->input.genesis.reading_key;
    if (to.kind != PLACE_TIME && to.kind != PLACE_SEQUENCE) return;
    uint64_t last = to.kind == PLACE_TIME && d->days ? days_stream_last_by(d->days, to.number) : 0;
    for (size_t i = 0; to.kind == PLACE_SEQUENCE && i < points->cnt; i++)
        if (points->list[i].claimed.next <= to.number) last = points->list[i].claimed.height;
    if (last < d->pin.height) last = d->pin.height;
    if (key && d->days) {
        const uint64_t opened = days_stream_last_by(d->days, dsdn_reading_key_horizon_ms(key) - 1);
        if (opened < last) last = opened;
    }
    if (last < d->last_height) d->last_height = last;
    while (points->cnt > 1 && !has_room(d, &points->list[points->cnt - 1].claimed))
        free(points->list[--points->cnt].path);
}

static int add_points(struct division *d, const struct dsdn_buffer *list, const struct place *to, FILE *err,
                      struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &d->input.genesis.event;
    const struct days_checkpoint start = {.next = d->input.source->first, .height = g->da_start};
    d->fork_window = (uint64_t)dsdn_genesis_parameter(g, DSDN_PARAMETER_fork_window);
    const bool lacks_pin = d->pin.height > d->last_height && !d->log_dir; /* else the pass reads on to it */
    if (d->kind != DIVISION_BATCHES &&
        (d->input.catalogue->certified || !d->pin.height || d->pin.height < g->da_start || lacks_pin))
        return indivisible(error);
    int rc = points_add(&d->points, &start, NULL, error);
    if (!rc) rc = d->options.checkpoints ? add_scanned(d, err, error) : add_listed(d, list, err, error);
    if (!rc && to) end_with_period(d, *to);
    return rc || d->points.cnt > 1
               ? rc
               : dsdn_fail(error, DSDN_E_NOT_FOUND, "no checkpoint of this network lies inside the log");
}

/* ---- the division ---- */

static int begin(struct division *d, const struct audit_options *options, struct dsdn_error *error)
{
    *d = (struct division){.options = *options, .input.fd = -1};
    d->options.err = open_memstream(&d->warnings, &d->warnings_len);
    return d->options.err ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

static int load_list(const struct division *d, const char *source, const struct audit_options *options,
                     struct dsdn_buffer *list, struct dsdn_error *error)
{
    if (options->checkpoints) return DSDN_OK;
    const bool found = d->peers ? d->peers->shared->list(d->peers, list)
                                : days_named(source) && points_load_list(source, options, list);
    return found ? DSDN_OK : dsdn_fail(error, DSDN_E_NOT_FOUND, "the source has no " DAYS_CHECKPOINTS);
}

int division_open(struct division *d, const char *source, const struct audit_options *options,
                  struct dsdn_error *error)
{
    struct dsdn_buffer list = {0};
    int rc = begin(d, options, error);
    if (!rc) rc = load_list(d, source, options, &list, error);
    if (!rc) rc = days_named(source) ? open_days(d, source, error) : open_stored(d, source, error);
    if (!rc) rc = add_points(d, &list, NULL, options->err, error);
    dsdn_buffer_free(&list);
    return rc;
}

int division_open_followed(struct division *d, const struct input *in, const struct dsdn_genesis *genesis,
                           struct height_source *source, const struct dsdn_origin *trusted,
                           struct dsdn_error *error)
{
    struct dsdn_buffer list = {0};
    int rc = begin(d, in->options, error);
    d->log_dir = in->dir;
    d->peers = source->shared ? source : NULL;
    if (!rc) rc = load_list(d, in->name, in->options, &list, error);
    if (!rc) rc = d->peers ? open_peers(d, in->name, genesis, error) : open_days(d, in->name, error);
    if (!rc && !dsdn_equal32(d->input.genesis.hash, genesis->hash)) rc = indivisible(error);
    if (!rc) (void)fseek(d->options.err, 0, SEEK_SET); /* the source has given these warnings */
    d->pin = *trusted;
    d->last_height = source->last;
    if (!rc) rc = add_points(d, &list, &in->plan.to, in->options->err, error);
    dsdn_buffer_free(&list);
    return rc;
}

void division_close(struct division *d)
{
    proof_stream_close(d->days);
    input_close(&d->input);
    points_free(&d->points);
    if (d->options.err) (void)fclose(d->options.err);
    free(d->warnings);
}

void division_tell(struct division *d, FILE *err)
{
    if (!d->options.err || fflush(d->options.err) != 0) return;
    const char *stop = d->warnings + d->warnings_len;
    for (const char *line = d->warnings, *end; (end = memchr(line, '\n', (size_t)(stop - line)));
         line = end + 1) {
        const size_t len = (size_t)(end + 1 - line);
        if (!memmem(d->warnings, (size_t)(line - d->warnings), line, len)) (void)fwrite(line, 1, len, err);
    }
}

double division_work(const struct division *d, const struct days_checkpoint *state)
{
    const double heights =
        d->kind == DIVISION_BATCHES ? 0 : (double)state->height - (double)d->points.list->claimed.height;
    return (double)state->events + BATCH_WORK * (double)state->next + heights;
}

/* Beyond the outermost checkpoints, the log is assumed to be as dense as on average. */
double division_work_before(const struct division *d, size_t point)
{
    const struct days_checkpoint *start = &d->points.list->claimed,
                                 *near =
                                     &d->points.list[point == d->points.cnt ? point - 1
                                                     : point                ? point
                                                                            : 1]
                                          .claimed;
    const double work = division_work(d, near);
    if (!point) return work * (double)start->next / (double)near->next;
    if (point < d->points.cnt) return work;
    if (d->kind == DIVISION_BATCHES)
        return work * (double)(start->next + d->input.source->count) / (double)near->next;
    return work * (double)(d->last_height - start->height) / (double)(near->height - start->height);
}

size_t division_find(const struct division *d, uint64_t next)
{
    const size_t low = LIST_PLACE(d->points.list, d->points.cnt, claimed.next, next);
    return low < d->points.cnt && d->points.list[low].claimed.next == next ? low : d->points.cnt;
}
