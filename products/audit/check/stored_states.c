#include "products/audit/check/stored_states.h"

#include "products/audit/check/second_pass.h"
#include "views/modules/saved_state.h"

#include <inttypes.h>

/* The newest checkpoint with at most `end` batches. */
static bool find_row(const struct run *run, uint64_t end, struct dsdn_checkpoint_row *row)
{
    struct dsdn_index *index = dsdn_store_index(run->input.store);
    return index && end && !dsdn_index_checkpoint_at_or_below(index, end - 1, row, NULL);
}

int stored_states_pass(struct run *run, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_checkpoint_row row;
    struct dsdn_roots roots;
    /* A report or a worker's result that lists its roots must not depend on the copy that was read. */
    const bool lists_roots = run->options->root_every || run->hooks.applied;
    if (lists_roots || !find_row(run, sequence + 1, &row) || row.sequence != sequence) return DSDN_OK;
    int rc = dsdn_engine_root(run->session.engine, run->conditions.jobs, &roots, error);
    return rc ? rc : audited_add_root(&run->done, sequence, roots.state, error);
}

/* Questions pass over a file that is missing, damaged, or the work of another module. */
static int compare(const struct run *run, const struct dsdn_checkpoint_row *row, const uint8_t truth[32],
                   struct dsdn_error *error)
{
    const struct input *in = &run->input;
    const struct dsdn_engine_options options = {.hash_seed = run->conditions.hash_seed};
    const struct dsdn_checkpoint_options restore = {.engine = &options, .threads = 1};
    struct dsdn_checkpoint_info info;
    struct dsdn_engine *engine = NULL;
    char path[DSDN_CHECKPOINT_PATH];
    if (dsdn_equal32(row->root, truth)) return DSDN_OK;
    int rc = saved_state_nearest(in->catalogue, &restore, in->store, in->dir, row->sequence + 1, &engine,
                                 &info, path);
    dsdn_engine_free(engine);
    if (rc == DSDN_E_NO_SPACE)
        return dsdn_fail(error, rc, "no room for a checkpoint's state in the state directory");
    if (rc || !dsdn_equal32(info.roots.state, row->root)) return DSDN_OK;
    if (run->done.begin)
        return dsdn_fail_at(error, DSDN_E_ROOT, path, DSDN_NO_OFFSET,
                            "this checkpoint does not follow from the trusted state after batch %" PRIu64
                            ", so one of the two is false",
                            run->done.begin - 1);
    return dsdn_fail_at(error, DSDN_E_ROOT, path, DSDN_NO_OFFSET,
                        "the batches are valid, but this checkpoint is not the state after batch %" PRIu64
                        "; delete it, or `query` and other commands will answer from it",
                        row->sequence);
}

static int visit(void *self, struct dsdn_engine *engine, struct dsdn_error *error)
{
    const struct run *run = self;
    const uint64_t next = dsdn_head(dsdn_engine_state(engine))->sequence;
    struct dsdn_checkpoint_row row;
    struct dsdn_roots roots;
    if (!find_row(run, next, &row) || row.sequence != next - 1) return DSDN_OK;
    int rc = dsdn_engine_root(engine, run->conditions.jobs, &roots, error);
    return rc ? rc : compare(run, &row, roots.state, error);
}

int stored_states_check(struct run *run, struct dsdn_error *error)
{
    struct dsdn_checkpoint_row row;
    uint64_t unknown_first = 0, unknown_end = 0;
    int rc = DSDN_OK;
    for (uint64_t end = run->done.next; !rc && find_row(run, end, &row); end = row.sequence) {
        const uint8_t *truth = audited_root(&run->done, row.sequence);
        if (truth) {
            rc = compare(run, &row, truth, error);
        } else if (row.sequence >= run->done.begin) {
            unknown_first = row.sequence;
            if (!unknown_end) unknown_end = row.sequence + 1;
        }
    }
    return rc || !unknown_end ? rc
                              : replay_again(run, &run->input, unknown_first, unknown_end, visit, run, error);
}
