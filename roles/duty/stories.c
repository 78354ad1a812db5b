/* stories.c: validator reports.  Generated networks have no DA layer, so nobody is jailed. */
#include "roles/committee/queries.h"
#include "roles/duty/duty.h"
#include "roles/generator/model.h"

static bool put_report(struct generator *g, struct author *validator)
{
    static const uint8_t no_root[32];
    const struct dsdn_state *s = world(g);
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator->key.public_key);
    struct dsdn_ev_validator_reported e = {
        .window_end = dsdn_window_end(s, dsdn_clock_at(s, g->time_ms)), .root = no_root, .version = dsdn_head(s)->version};
    if (!dsdn_validator_active(s, validator->key.public_key) || (standing && standing->window_end >= e.window_end)) return true;
    if (below(g, 8)) {
        e.price = 45000000 + below(g, 10000000);
        e.sources = 1;
        e.electricity = (uint16_t)(9000 + below(g, 2000));
        e.storage = (uint16_t)(9000 + below(g, 2000));
        e.bandwidth = (uint16_t)(9000 + below(g, 2000));
    }
    return put(g, validator, dsdn_EVENT_validator_reported, &e);
}

/* Most of the validators report for the current window. */
void story_reports(struct generator *g)
{
    if (!DSDN_SETTING(world(g), duty_ms)) return;
    for (uint32_t i = 0; i < VALIDATOR_CNT + CANDIDATE_CNT; i++)
        if (below(g, 8) && !put_report(g, i < VALIDATOR_CNT ? &g->validators[i] : &g->candidates[i - VALIDATOR_CNT])) return;
}
