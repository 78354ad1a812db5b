/* dismiss.c: `dismiss`: has the quorum sign SequencerDismissed, and posts it for forced inclusion, which the sequencer cannot
 * censor (roles/committee/dismissal.c). */
#include "products/network/validator/private.h"

#include "log/typed.h"
#include "roles/committee/queries.h"
#include "roles/events.h"
#include "services/host/agreement.h"
#include "services/host/direct.h"

enum { PATIENCE_MS = 120000, WAIT_MS = 100 };

static int await_inclusion(struct validator *p, const uint8_t heir[32], uint64_t height, struct dsdn_error *error)
{
    for (uint64_t begun = clock_ticks();;) {
        const struct dsdn_sys_row_head *head = dsdn_head(host_state(p->host));
        if (dsdn_equal32(head->authority, heir)) return DSDN_OK;
        if (head->cursor_height > height)
            return dsdn_fail(error, DSDN_E_AUTHORITY, "the dismissal at height %llu had no effect; the sequencer is now in epoch %llu",
                             (unsigned long long)height, (unsigned long long)head->authority_epoch);
        if (clock_ticks() - begun > PATIENCE_MS)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "the dismissal is at height %llu, but not in the log yet. The sequencer must include it within "
                             "origin_lag_max heights; if it falls silent instead, use takeover",
                             (unsigned long long)height);
        int rc = follower_turn(&p->host->follower, WAIT_MS, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
    }
}

static int dismiss(struct validator *p, const uint8_t heir[32], uint64_t *height, struct dsdn_error *error)
{
    const struct dsdn_state *s = host_state(p->host);
    struct dsdn_ev_sequencer_dismissed e = {.epoch = dsdn_head(s)->authority_epoch, .publisher = heir};
    struct agreement a = {.asking = false};
    if (dsdn_equal32(dsdn_head(s)->authority, heir)) return DSDN_OK;
    if (!dsdn_sequencer_overdue(s, dsdn_head(s)->time_ms))
        return dsdn_fail(error, DSDN_E_AUTHORITY,
                         "the sequencer cannot be dismissed: that needs an overdue epoch or a resigned seat. "
                         "An epoch ends only while the parameter rotation is 1; see docs/reference/key-replacement.md");
    int rc = validator_gather(p, &a, dsdn_EVENT_sequencer_dismissed, &e, error);
    if (!rc) rc = direct_post_bundle(&p->host->follower, (struct dsdn_view){a.petition.bundle.bytes, a.petition.bundle.len}, height, error);
    agreement_end(&a, &p->host->follower.fallback);
    return rc ? rc : await_inclusion(p, heir, *height, error);
}

int validator_dismiss(const struct validator_options *o, uint64_t *epoch, uint64_t *height, struct dsdn_error *error)
{
    struct validator p = {.options = o};
    uint8_t heir[32];
    if (!o->authority || !can_find_quorum(o))
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing", o->authority ? "--coordinator or --others" : "--authority");
    int rc = dsdn_typed_hex("--authority", o->authority, strlen(o->authority), heir, 32, error);
    if (!rc) rc = validator_begin(&p, o, error);
    if (!rc) rc = dismiss(&p, heir, height, error);
    if (!rc) *epoch = dsdn_head(host_state(&p.own))->authority_epoch;
    host_end(&p.own);
    return rc;
}
