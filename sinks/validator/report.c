#include "sinks/validator/report.h"

#include "roles/amount.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

enum {
    PATIENCE_MS = 60000,     /* with the sequencer, for a report that is made late in its window */
    INCLUSION_MS = 5000,     /* that an honest sequencer may need on a devnet; an earlier copy would only be rejected as a repetition */
    BUSY_MS = 10000,         /* the same on a busy machine; it gets that if as much is left for the copy */
    TOO_LATE_MS = 2000,      /* before the end of a window: the report would be rejected */
    TOO_LATE_PARTS = 10,     /* of a shorter window, the last tenth */
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool dsdn_report_due(const struct dsdn_state *s, const uint8_t validator[32], uint64_t block_ms, struct dsdn_report_due *due)
{
    uint64_t length = dsdn_whole(DSDN_SETTING(s, duty_ms));
    if (!length || !dsdn_validator_active(s, validator)) return false;
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    uint64_t reading = dsdn_clock_at(s, block_ms > dsdn_head(s)->time_ms ? block_ms : dsdn_head(s)->time_ms);
    due->window_end = dsdn_window_end(s, reading);
    if (standing && standing->window_end >= due->window_end) return false;

    due->left_ms = due->window_end - reading;
    if (due->left_ms < least(TOO_LATE_MS, length / TOO_LATE_PARTS)) return false;
    due->passed_ms = length - due->left_ms;
    uint64_t to_third = dsdn_capped_sub(length / 3, due->passed_ms), patience = least(PATIENCE_MS, due->left_ms / 4);
    uint64_t inclusion = least(INCLUSION_MS, length * 3 / 5), busy = least(BUSY_MS, due->left_ms / 2);
    if (patience < busy) patience = busy;
    if (patience < inclusion) patience = inclusion;
    due->duty = (struct dsdn_duty){.event = dsdn_EVENT_validator_reported,
                                   .subject = due->window_end,
                                   .force_after_ms = to_third > patience ? to_third : patience,
                                   .urgent = true};
    return true;
}

bool dsdn_next_offence_closes(const struct dsdn_state *s, const uint8_t validator[32])
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    return standing && standing->earlier_offence_ms &&
           dsdn_head(s)->time_ms <= dsdn_capped_add(standing->earlier_offence_ms, dsdn_whole(DSDN_SETTING(s, fault_window_ms)));
}

bool dsdn_report_contradicts(const struct dsdn_state *s, const uint8_t validator[32], const struct dsdn_declared *own)
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    return standing && own->sequence && standing->sequence == own->sequence && !dsdn_equal32(standing->root, own->root);
}
