#include "services/host/agreement.h"

#include "net/clock.h"
#include "sinks/fallback/approve.h"
#include "statemachine/system.h"
#include "roles/events.h"

#include <stdlib.h>

enum { PATIENCE_MS = 20000 }; /* for all signatures of an attempt */

uint64_t agreement_nonce(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 1 : dsdn_sys_nonce_at(s, row)->highest + 1;
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static void circulate(struct agreement *a, struct fallback *f)
{
    a->asking = true;
    a->begun_ms = clock_ticks();
    fallback_petition(f, &a->petition);
}

int agreement_sound_out(struct agreement *a, struct fallback *f, uint32_t event, void *fields, const uint8_t key[32],
                        struct dsdn_error *error)
{
    uint8_t signers[2 * 32] = {0};
    memcpy(signers + 32, key, 32);
    int rc = dsdn_petition_begin(&a->petition, f->genesis, event, fields, 1, 0, signers, 2, error);
    if (!rc) circulate(a, f);
    return rc;
}

int agreement_ask(struct agreement *a, struct fallback *f, uint32_t event, void *fields,
                  struct dsdn_error *error)
{
    uint8_t present[DSDN_PETITION_SIGNERS][32], signers[DSDN_PETITION_SIGNERS][32];
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(f->follow));
    struct dsdn_signer_set set;
    uint32_t id, cnt = fallback_members(f, present, DSDN_PETITION_SIGNERS);
    if (!dsdn_follow_signers(f->follow, DSDN_SET_QUORUM, &id, &set))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "the network has no quorum set");
    if (a->own && bsearch(a->own, set.members, set.count, 32, compare) && !bsearch(a->own, present, cnt, 32, compare))
        memcpy(present[cnt++], a->own, 32);
    uint32_t needed = dsdn_quorum_needed(set.count, set.percent);
    if (cnt < needed)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "too few quorum members responded: %u, and %u must agree",
                         cnt, needed);
    for (uint32_t i = 0; i < needed; i++) memcpy(signers[i], present[(a->attempts + i) % cnt], 32);
    qsort(signers, needed, 32, compare);
    bool dismissal = event == dsdn_EVENT_sequencer_dismissed;
    uint64_t nonce = agreement_nonce(s, signers[0]) + (dismissal ? DSDN_DISMISSAL_NONCE_LEAD : 0);
    int rc = dsdn_petition_begin(&a->petition, f->genesis, event, fields, nonce,
                                 dismissal ? 0 : clock_time() + DSDN_APPROVAL_MS / 2, signers[0], needed, error);
    if (rc) return rc;
    a->attempts++;
    circulate(a, f);
    return DSDN_OK;
}

enum agreement_state agreement_look(const struct agreement *a, struct dsdn_error *why)
{
    if (a->petition.done) return AGREEMENT_SIGNED;
    if (a->petition.refusal.code)
        *why = a->petition.refusal;
    else if (clock_ticks() - a->begun_ms > PATIENCE_MS)
        dsdn_fail(why, DSDN_E_AUTHORITY, "members of the quorum are not responding");
    else
        return AGREEMENT_OPEN;
    return AGREEMENT_FAILED;
}

void agreement_end(struct agreement *a, struct fallback *f)
{
    fallback_petition(f, NULL);
    dsdn_petition_end(&a->petition);
    a->asking = false;
}
