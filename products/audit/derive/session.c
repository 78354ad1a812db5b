#include "products/audit/derive/session.h"

#include "products/audit/decide/proven.h"
#include "products/audit/fixture/input.h"
#include "log/typed.h"
#include "net/clock.h"
#include "views/modules/saved_state.h"

#include <assert.h>
#include <sys/random.h>

struct conditions conditions_make(const struct audit_options *options)
{
    struct conditions c = {.jobs = options_jobs(options), .fingerprint = options->fingerprint};
    /* Against chosen keys; without random bytes the clock is better than a constant. */
    if (getrandom(&c.hash_seed, sizeof c.hash_seed, GRND_NONBLOCK) != sizeof c.hash_seed)
        c.hash_seed = clock_ticks();
    return c;
}

uint64_t session_next(const struct session *s)
{
    return dsdn_head(dsdn_engine_state(s->engine))->sequence;
}

/* ---- where it starts ------------------------------------------------------------------------- */

int session_check_network(const struct input *input, const uint8_t genesis[32], const char *path, struct dsdn_error *error)
{
    if (dsdn_equal32(genesis, input->genesis.hash)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET, "the checkpoint belongs to another network");
}

int checkpoint_place(const struct input *input, struct place *place, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    if (place->kind != PLACE_CHECKPOINT) return DSDN_OK;
    int rc = dsdn_checkpoint_info(&dsdn_io_system, place->path, &info, error);
    if (!rc) rc = session_check_network(input, info.genesis, place->path, error);
    if (rc) return rc;
    *place = (struct place){PLACE_SEQUENCE, info.sequence, NULL};
    return DSDN_OK;
}

static int begin_checkpoint(struct session *s, const struct dsdn_checkpoint_options *restore, const char *path, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    const char *file = path;
    int rc = dsdn_typed_keep(&file, UINT64_MAX - 1, error);
    if (!rc)
        rc = dsdn_checkpoint_restore(s->input->catalogue, restore, &dsdn_io_system, file, &s->engine, &info,
                                     error);
    if (!rc) rc = session_check_network(s->input, info.genesis, path, error);
    if (rc) return rc;
    snprintf(s->checkpoint, sizeof s->checkpoint, "%s", path);
    memcpy(s->root, info.roots.state, 32);
    s->unverified = true;
    const char *given = plan_checkpoint(&s->input->plan);
    if (given && strcmp(given, path) == 0 && info.sequence) saved_state_accept(s->input->catalogue, s->engine, path);
    return DSDN_OK;
}

static int begin_nearest(struct session *s, const struct dsdn_checkpoint_options *restore, uint64_t latest)
{
    struct dsdn_checkpoint_info info;
    int rc = saved_state_nearest(s->input->catalogue, restore, s->input->store, s->input->dir, latest,
                                     &s->engine, &info, s->checkpoint);
    if (rc)
        s->checkpoint[0] = 0;
    else
        memcpy(s->root, info.roots.state, 32);
    return rc;
}

static int begin_genesis(struct session *s, const struct dsdn_engine_options *options,
                         struct dsdn_error *error)
{
    int rc = dsdn_engine_new(s->input->catalogue, options, &s->engine, error);
    return rc ? rc : dsdn_engine_genesis(s->engine, s->input->genesis.bytes, s->input->genesis.len, error);
}

/* Callers report a checkpoint as unverified for the batches before it.  One before batch 0 has none, so it is checked here. */
static int check_genesis_state(struct session *s, const struct dsdn_engine_options *options, struct dsdn_error *error)
{
    struct dsdn_roots roots;
    session_end(s);
    int rc = begin_genesis(s, options, error);
    if (!rc) rc = dsdn_engine_root(s->engine, 1, &roots, error);
    if (rc || dsdn_equal32(roots.state, s->root)) return rc;
    return dsdn_fail_at(error, DSDN_E_ROOT, s->checkpoint, DSDN_NO_OFFSET,
                        "the checkpoint is before batch 0, but it is not the state that the genesis defines");
}

/* The source continues with the batch that the state waits for. */
static int seek(struct session *s, struct dsdn_error *error)
{
    struct dsdn_source *source = s->input->source;
    const uint64_t next = session_next(s);
    if (source->first > next)
        return dsdn_fail_at(
            error, DSDN_E_INCOMPLETE, input_shown(s->input), DSDN_NO_OFFSET,
            "the source starts at batch %llu; pass a checkpoint of the preceding state with --from checkpoint:FILE",
            (unsigned long long)source->first);
    bool behind = source->count != UINT64_MAX && next >= source->first + source->count;
    if (behind || (next == source->first && s->input->kind == INPUT_STREAM)) {
        s->exhausted = behind;
        return DSDN_OK;
    }
    int rc = dsdn_source_seek(source, next, error);
    s->exhausted = rc == DSDN_E_NOT_FOUND;
    return s->exhausted ? DSDN_OK : rc;
}

struct dsdn_engine_options conditions_engine(const struct conditions *conditions)
{
    return (struct dsdn_engine_options){.hash_seed = conditions->hash_seed,
                                        .initial_rows = conditions->initial_rows,
                                        .fingerprint = conditions->fingerprint,
                                        .changes = conditions->changes};
}

int session_begin(struct session *s, struct input *input, const struct conditions *conditions,
                  const struct place *from, uint64_t latest, struct dsdn_error *error)
{
    struct dsdn_engine_options options = conditions_engine(conditions);
    const struct dsdn_checkpoint_options restore = {.engine = &options, .threads = conditions->jobs > 16 ? 16 : conditions->jobs};
    if (!from) from = &input->plan.from;
    const char *checkpoint = from->kind == PLACE_CHECKPOINT ? from->path : NULL;
    *s = (struct session){.input = input};
    int rc;
    assert(!latest || !input->options->verify); /* start.c */
    /* No audit can have compared a checkpoint beyond the last batch. */
    if (input->store && latest > input->source->first + input->source->count) latest = input->source->first + input->source->count;
    if (latest < input->source->first) latest = input->source->first; /* genesis does not lead there */
    if (checkpoint)
        rc = begin_checkpoint(s, &restore, checkpoint, error);
    else if (input_has_state(input))
        rc = begin_checkpoint(s, &restore, DSDN_FILE_IN(input->name, DSDN_EXTRACTED_STATE), error);
    else if ((rc = begin_nearest(s, &restore, latest)) == DSDN_E_NO_SPACE)
        dsdn_fail(error, rc, "no room for a checkpoint's state in the state directory");
    else if (rc)
        rc = begin_genesis(s, &options, error);
    if (!rc && s->checkpoint[0] && !session_next(s)) rc = check_genesis_state(s, &options, error);
    if (!rc) {
        s->begin = session_next(s);
        rc = seek(s, error);
    }
    if (rc) session_end(s);
    return rc;
}

int session_begin_cached(struct session *s, struct input *input, const struct conditions *conditions, const char *path,
                         const uint8_t batch_hash[32], struct dsdn_error *error)
{
    struct dsdn_engine_options options = conditions_engine(conditions);
    struct dsdn_checkpoint_options restore = {.engine = &options, .threads = conditions->jobs > 16 ? 16 : conditions->jobs, .skip_verify = true};
    struct dsdn_checkpoint_info info;
    *s = (struct session){.input = input};
    int rc = dsdn_checkpoint_restore(input->catalogue, &restore, &dsdn_io_system, path, &s->engine, &info, error);
    if (rc) return rc;
    s->begin = info.sequence;
    rc = dsdn_equal32(info.batch_hash, batch_hash)
             ? seek(s, error)
             : dsdn_fail_at(error, DSDN_E_CHAIN, path, DSDN_NO_OFFSET, "the checkpoint does not belong to this log");
    if (rc) session_end(s);
    return rc;
}

int session_adopt(struct session *s, struct input *input, struct dsdn_engine **state, struct dsdn_error *error)
{
    s->input = input;
    if (*state) {
        session_end(s);
        s->engine = *state;
        *state = NULL;
    }
    return seek(s, error);
}

void session_end(struct session *s)
{
    dsdn_engine_free(s->engine);
    s->engine = NULL;
}

/* ---- forward --------------------------------------------------------------------------------- */

struct forward {
    struct progress *progress;
    uint64_t begin, events;
};

static int forward_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                           const struct dsdn_record *record, struct dsdn_error *error)
{
    struct forward *f = self;
    (void)e, (void)error;
    f->events += p->op_cnt;
    progress_at(f->progress, record->sequence + 1 - f->begin, f->events);
    return DSDN_OK;
}

int session_reaches(const struct session *s, uint64_t end, struct dsdn_error *error)
{
    if (s->begin <= end) return DSDN_OK;
    if (s->unverified)
        return dsdn_fail_at(error, DSDN_E_NOT_FOUND, s->checkpoint, DSDN_NO_OFFSET,
                            "batch %llu is before the checkpoint, which has the state after batch %llu", (unsigned long long)(end - 1),
                            (unsigned long long)(s->begin - 1));
    return dsdn_fail_at(error, DSDN_E_NOT_FOUND, input_shown(s->input), DSDN_NO_OFFSET,
                        "batch %llu is not in the source, which starts at batch %llu",
                        (unsigned long long)(end - 1), (unsigned long long)s->begin);
}

int session_arrived(const struct session *s, uint64_t end, struct dsdn_error *error)
{
    if (end == UINT64_MAX || session_next(s) >= end) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_NOT_FOUND, input_shown(s->input), DSDN_NO_OFFSET,
                        "batch %llu is not in the source, which ends before batch %llu",
                        (unsigned long long)(end - 1), (unsigned long long)session_next(s));
}

int session_forward(struct session *s, unsigned jobs, uint32_t checks, uint64_t end,
                    struct progress *progress, struct dsdn_error *error)
{
    struct dsdn_replay_result result;
    struct forward f = {.progress = progress, .begin = s->begin};
    struct dsdn_replay_options options = {.jobs = jobs,
                                          .skip = ~checks,
                                          .has_end = true, .end = end,
                                          .interrupted = s->input->options->stop,
                                          .applied = forward_applied,
                                          .self = &f};
    if (session_next(s) >= end) return session_reaches(s, end, error);
    int rc = s->exhausted ? DSDN_OK : dsdn_replay(s->engine, s->input->source, &options, &result, error);
    return rc ? rc : session_arrived(s, end, error);
}

int session_begin_checked(struct session *s, struct input *input, const struct place *from, uint64_t latest, struct dsdn_error *error)
{
    const struct conditions conditions = conditions_make(input->options);
    return session_begin(s, input, &conditions, from, input->kind == INPUT_DA ? latest : 0, error);
}

static int take_uncertified(void *self, uint64_t sequence, struct dsdn_error *error)
{
    (void)self, (void)sequence, (void)error;
    return DSDN_OK;
}

struct dsdn_replay_options session_checked(const struct input *input, uint64_t end)
{
    const struct audit_options *o = input->options;
    const bool asks_less = input->plan.required == ASSURANCE_CONSISTENT && !input->catalogue->certified;
    return (struct dsdn_replay_options){.jobs = options_jobs(o),
                                        .skip = proven_whole(input->da) ? DSDN_CHECK_SIGNATURES : 0,
                                        .has_end = true,
                                        .end = end,
                                        .interrupted = o->stop,
                                        .uncertified = asks_less || input->derived ? take_uncertified : NULL};
}
