#include "audit/stored_states.h"

#include "views/saved_state.h"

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

static int true_root(struct run *run, struct session *again, uint64_t sequence, uint8_t root[32],
                     struct dsdn_error *error)
{
    const uint8_t *known = audited_root(&run->done, sequence);
    struct progress silent = {0};
    struct dsdn_roots roots;
    if (known) return memcpy(root, known, 32), DSDN_OK;
    int rc = again->engine ? dsdn_source_seek(run->input.source, session_next(again), error)
                           : session_begin(again, &run->input, &run->conditions, &run->from, 0, error);
    if (!rc) rc = session_forward(again, run->conditions.jobs, DSDN_CHECK_BODY, sequence + 1, &silent, error);
    if (!rc) rc = dsdn_engine_root(again->engine, run->conditions.jobs, &roots, error);
    if (!rc) memcpy(root, roots.state, 32);
    return rc;
}

/* Questions pass over a file that is missing, damaged, or the work of another module. */
static int refuse_if_used(const struct run *run, const struct dsdn_checkpoint_row *row,
                          struct dsdn_error *error)
{
    const struct input *in = &run->input;
    const struct dsdn_engine_options options = {.hash_seed = run->conditions.hash_seed};
    const struct dsdn_checkpoint_options restore = {.engine = &options, .verify = true, .threads = 1};
    struct dsdn_checkpoint_info info;
    struct dsdn_engine *engine = NULL;
    char path[DSDN_CHECKPOINT_PATH];
    int rc = saved_state_nearest(in->catalogue, &restore, in->store, in->dir, row->sequence + 1, &engine,
                                 &info, path);
    dsdn_engine_free(engine);
    if (rc == DSDN_E_NO_SPACE)
        return dsdn_fail(error, rc, "no room for a checkpoint's state in the state directory");
    if (rc || !dsdn_equal32(info.roots.state, row->root)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_ROOT, path, DSDN_NO_OFFSET,
                        "the batches are valid, but this checkpoint is not the state after batch %" PRIu64
                        "; delete it, or `query` and other commands will answer from it",
                        row->sequence);
}

int stored_states_check(struct run *run, struct dsdn_error *error)
{
    struct dsdn_buffer newest_first = {0};
    struct dsdn_checkpoint_row row;
    struct session again = {0};
    uint8_t root[32];
    int rc = DSDN_OK;
    if (run->session.unverified) return DSDN_OK; /* it may be the run's own start that is false */
    for (uint64_t end = run->done.next; !rc && find_row(run, end, &row) && row.sequence >= run->done.begin;
         end = row.sequence)
        rc = dsdn_buffer_add(&newest_first, (const uint8_t *)&row, sizeof row, error);
    for (size_t at = newest_first.len; !rc && at; at -= sizeof row) {
        memcpy(&row, newest_first.bytes + at - sizeof row, sizeof row);
        rc = true_root(run, &again, row.sequence, root, error);
        if (!rc && !dsdn_equal32(root, row.root)) rc = refuse_if_used(run, &row, error);
    }
    session_end(&again);
    dsdn_buffer_free(&newest_first);
    return rc;
}
