/* breach.c: finds the batch that broke a built-in invariant.  They are checked only now and then, so the log
 * is replayed again, with a check after each batch since the last good one. */
#include "audit/run.h"
#include "audit/verdict/invariants.h"

struct search {
    const struct dsdn_genesis *genesis;
    uint64_t suspect; /* the first batch that may be it */
};

static int check_batch(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                       const struct dsdn_record *record, struct dsdn_error *error)
{
    const struct search *search = self;
    (void)batch;
    return record->sequence < search->suspect
               ? DSDN_OK
               : invariants_check(engine, search->genesis, record->sequence, error);
}

void breach_locate(struct run *run, struct dsdn_error *breach)
{
    struct search search = {&run->input.genesis, run->done.sound_next};
    const struct dsdn_replay_options options = {.jobs = run->conditions.jobs,
                                                .end = session_next(&run->session),
                                                .interrupted = run->options->stop,
                                                .applied = check_batch,
                                                .self = &search};
    const struct place from = {run->session.checkpoint[0] ? PLACE_CHECKPOINT : PLACE_NONE, 0,
                               run->session.checkpoint};
    struct dsdn_error located = DSDN_ERROR_INIT;
    struct dsdn_replay_result unused;
    struct session again;
    if (run->input.kind == INPUT_STREAM ||
        session_begin(&again, &run->input, &run->conditions, &from, 0, NULL))
        return;
    int rc = invariants_check(again.engine, search.genesis,
                              again.begin > search.suspect ? search.suspect : again.begin, &located);
    if (!rc && !again.exhausted)
        rc = dsdn_replay(again.engine, run->input.source, &options, &unused, &located);
    if (rc == DSDN_E_INVARIANT) *breach = located;
    session_end(&again);
}
