#include "roles/committee/epoch.h"

#include "roles/amount.h"
#include "roles/committee/committee.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"

static bool is_forming(const struct dsdn_state *s, uint64_t epoch)
{
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    return dsdn_committee_find(s, epoch) != DSDN_NO_ROW || (ceremony && ceremony->epoch == epoch && ceremony->state != DSDN_CEREMONY_FAILED);
}

struct dsdn_epoch_status dsdn_epoch_status(const struct dsdn_state *s, uint64_t time_ms)
{
    struct dsdn_committee_key key;
    uint64_t epoch = dsdn_head(s)->authority_epoch, end_ms = DSDN_SETTING(s, rotation) ? dsdn_committee_epoch_end(s) : 0;
    struct dsdn_epoch_status status = {DSDN_EPOCH_RUNNING, epoch, epoch, end_ms, dsdn_capped_sub(end_ms, time_ms)};
    if (dsdn_committee_signs(s, epoch + 1, time_ms, &key))
        status.other_epoch = epoch + 1;
    else if (epoch && dsdn_committee_signs(s, epoch - 1, time_ms, &key))
        status.other_epoch = epoch - 1;

    if (status.other_epoch != epoch)
        status.phase = DSDN_EPOCH_HANDOFF;
    else if (is_forming(s, epoch + 1))
        status.phase = DSDN_EPOCH_FORMING;
    else if (end_ms && !status.remaining_ms)
        status.phase = DSDN_EPOCH_ENDED;
    return status;
}
