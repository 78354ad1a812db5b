#include "audit/check/marks.h"

#include <assert.h>

int marks_count_batch(struct marks *marks, struct run *run, const struct dsdn_prepared *batch,
                      struct dsdn_error *error)
{
    struct mark *m = &marks->ring[run->done.next % MARKS_MAX];
    *m = (struct mark){
        .done = audited_mark(&run->done), .minted = run->invariants.minted, .held_len = run->held.len};
    memcpy(m->fingerprint, run->fingerprint, 32);
    if (marks->cnt < MARKS_MAX) marks->cnt++;
    return run_count_batch(run, batch, error);
}

bool marks_go_back(struct marks *marks, struct run *run, uint64_t next)
{
    const struct mark *m = &marks->ring[next % MARKS_MAX];
    if (next == run->done.next) return true;
    if (next > run->done.next || run->done.next - next > marks->cnt) return false;
    assert(m->done.next == next);
    marks->cnt -= run->done.next - next;
    audited_rewind(&run->done, &m->done);
    run->invariants.minted = m->minted;
    run->events_seen = run->done.events;
    run->held.len = m->held_len;
    memcpy(run->fingerprint, m->fingerprint, 32);
    return true;
}
