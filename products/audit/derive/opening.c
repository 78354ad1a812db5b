#include "products/audit/derive/opening.h"

#include "products/audit/decide/words.h"
#include "log/archive.h"

#include <assert.h>
#include <inttypes.h>

static bool keeps_proofs(const struct input *in)
{
    const uint32_t kinds = 1u << DSDN_ARCHIVE_PROOF | 1u << DSDN_ARCHIVE_KEPT_PROOF;
    struct dsdn_buffer buffer = {0};
    struct dsdn_archive_blob first;
    char dir[INPUT_DIR_MAX];
    uint64_t cursor = 0;
    if (!in->genesis.event.da_chain_id.len) return false;
    if (in->kind != INPUT_ARCHIVE) return input_proofs_dir(in, dir);
    const int rc = dsdn_archive_blob_next(input_stored(in), &cursor, kinds, &buffer, &first, NULL);
    dsdn_buffer_free(&buffer);
    return !rc;
}

bool opening_is_pin(const struct input *in)
{
    if (in->source->first && in->kind != INPUT_DA) return false;
    return in->da ? in->da->complete != DSDN_HEIGHT_NONE : keeps_proofs(in);
}

int opening_compare(const struct session *s, const uint8_t root[32], struct dsdn_error *error)
{
    struct input *in = s->input;
    struct dsdn_roots roots;
    struct dsdn_error how = DSDN_ERROR_INIT;
    assert(!s->unverified);
    const int rc = dsdn_engine_root(s->engine, options_jobs(in->options), &roots, error);
    if (rc) return rc;
    pins_agree(&in->pins, PIN_CHECKPOINT);
    if (dsdn_equal32(roots.state, root)) return DSDN_OK;
    (void)dsdn_fail_at(&how, DSDN_E_ROOT, plan_checkpoint(&in->plan), DSDN_NO_OFFSET,
                       "the checkpoint of --from is false: the log's state before batch %" PRIu64
                       " has the root %s",
                       session_next(s), HEX(roots.state));
    pins_differ(&in->pins, PIN_CHECKPOINT, &how);
    return DSDN_OK;
}

static int replay_and_compare(struct input *in, const struct dsdn_checkpoint_info *given,
                              struct dsdn_error *error)
{
    struct progress progress;
    const struct place own_start = {PLACE_NONE, 0, NULL};
    struct session own;
    int rc = session_begin_checked(&own, in, &own_start, given->sequence, error);
    progress_start(&progress, in->options, "checking the checkpoint", given->sequence);
    if (!rc)
        rc = session_forward(&own, options_jobs(in->options), DSDN_CHECK_BODY, given->sequence, &progress,
                             error);
    progress_hide(&progress);
    if (!rc) rc = opening_compare(&own, given->roots.state, error);
    session_end(&own);
    return rc;
}

/* Only the file's header is read here.  Whoever restores its rows checks them against the root in it. */
int opening_check(struct input *in, struct dsdn_error *error)
{
    const char *path = plan_checkpoint(&in->plan);
    struct dsdn_source *source = in->source;
    struct dsdn_checkpoint_info given;
    if (!path || !opening_is_pin(in)) return DSDN_OK;
    int rc = dsdn_checkpoint_info(&dsdn_io_system, path, &given, error);
    if (!rc) rc = session_check_network(in, given.genesis, path, error);
    if (rc || given.sequence < source->first || given.sequence > source->first + source->count) return rc;
    rc = replay_and_compare(in, &given, error);
    return rc || !source->count ? rc : dsdn_source_seek(source, source->first, error);
}

int opening_require(struct input *in, struct dsdn_error *error)
{
    if (!plan_checkpoint(&in->plan)) return DSDN_OK;
    const int rc = opening_check(in, error);
    if (!rc && in->pins.results[PIN_CHECKPOINT] == PIN_NOT_COMPARED)
        input_warn(in, "the checkpoint of --from is taken on trust, because the source lacks the batches "
                       "before it or their Celestia proofs");
    return rc ? rc : pins_check_differences(&in->pins, PIN_SET(PIN_CHECKPOINT), NULL, error);
}
