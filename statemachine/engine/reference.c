#include "statemachine/engine/reference.h"

#include "log/hash.h"
#include "statemachine/rejections.h"

#include <assert.h>

enum { TYPE_FEE_OFFERED = 0x080F };

static const uint8_t adoption_key[32];

/* A ledger's versions are all 5.N.0. */
static bool is_network(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_REFERENCES_SINCE;
}

bool dsdn_references_remembered(const struct dsdn_state *s)
{
    return is_network(s) || dsdn_sys_dsdn_reference_find(s, adoption_key) != DSDN_NO_ROW;
}

void dsdn_references_adopt(struct dsdn_state *s)
{
    assert(!dsdn_references_remembered(s));
    const uint32_t row = dsdn_sys_dsdn_reference_insert(s, adoption_key);
    dsdn_sys_dsdn_reference_edit(s, row)->sequence = dsdn_head(s)->sequence;
}

/* ---- asking ---- */

void dsdn_reference_key(const uint8_t author[32], const uint8_t hash[32], uint8_t key[32])
{
    struct dsdn_sha256 sha;
    dsdn_tag_init(&sha, "dsdn/refrow/1");
    dsdn_sha256_update(&sha, author, 32);
    dsdn_sha256_update(&sha, hash, DSDN_REFERENCE_LEN);
    dsdn_sha256_final(&sha, key);
}

/* On a ledger, the type of FeeOffered may be that of an ordinary event. */
static struct dsdn_view frames_of(const struct dsdn_state *s, const struct dsdn_bundle *bundle)
{
    return dsdn_reference_frames(bundle, is_network(s) ? TYPE_FEE_OFFERED : 0);
}

void dsdn_reference_digest_in(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                              uint8_t digest[DSDN_REFERENCE_DIGEST_LEN])
{
    dsdn_reference_digest(frames_of(s, bundle), digest);
}

static bool find_use(const struct dsdn_state *s, const uint8_t key[32], struct dsdn_reference_use *use)
{
    const uint32_t row = dsdn_sys_dsdn_reference_find(s, key);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_sys_row_dsdn_reference *r = dsdn_sys_dsdn_reference_at(s, row);
    *use = (struct dsdn_reference_use){.sequence = r->sequence,
                                       .bundle = r->bundle,
                                       .rejected_cnt = r->rejected,
                                       .first_rejected = r->event,
                                       .outcome = DSDN_OUTCOME(r->outcome, r->code)};
    memcpy(use->digest, r->digest, sizeof use->digest);
    return true;
}

bool dsdn_reference_use_of(const struct dsdn_state *s, const uint8_t author[32], const uint8_t hash[32],
                           struct dsdn_reference_use *use)
{
    uint8_t key[32];
    dsdn_reference_key(author, hash, key);
    return find_use(s, key, use);
}

enum dsdn_reference_verdict dsdn_reference_form(const struct dsdn_bundle *bundle, uint8_t key[32])
{
    const uint8_t *p = bundle->events, *end = p + bundle->events_len;
    struct dsdn_frame frame;
    while (p < end && !dsdn_frame_next(bundle->events, &p, end, &frame, NULL)) {
        if (frame.type != DSDN_TYPE_REFERENCE) continue;
        if (p != end || frame.version != DSDN_REFERENCE_VERSION || frame.len != DSDN_REFERENCE_LEN)
            return DSDN_REFERENCE_MISPLACED;
        dsdn_reference_key(bundle->author, frame.payload, key);
        return DSDN_REFERENCE_UNUSED;
    }
    return DSDN_REFERENCE_NONE;
}

static enum dsdn_reference_verdict judge(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                                         uint8_t key[32], struct dsdn_reference_use *use)
{
    uint8_t digest[DSDN_REFERENCE_DIGEST_LEN];
    const enum dsdn_reference_verdict form = dsdn_reference_form(bundle, key);
    if (form == DSDN_REFERENCE_NONE) return form;
    if (!dsdn_references_remembered(s)) return DSDN_REFERENCE_DISABLED;
    if (form == DSDN_REFERENCE_MISPLACED || !find_use(s, key, use)) return form;
    dsdn_reference_digest_in(s, bundle, digest);
    return memcmp(digest, use->digest, sizeof digest) == 0 ? DSDN_REFERENCE_REPEATED : DSDN_REFERENCE_USED;
}

enum dsdn_reference_verdict dsdn_reference_judge(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                                                 struct dsdn_reference_use *use)
{
    uint8_t key[32];
    struct dsdn_reference_use unwanted;
    return judge(s, bundle, key, use ? use : &unwanted);
}

/* ---- applying ---- */

dsdn_outcome dsdn_reference_admit(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                                  struct dsdn_reference_run *run)
{
    struct dsdn_reference_use use;
    run->verdict = judge(s, bundle, run->key, &use);
    if (run->verdict == DSDN_REFERENCE_REPEATED) return DSDN_PRECONDITION(DSDN_CODE_OF_REPETITION);
    return run->verdict == DSDN_REFERENCE_USED ? DSDN_PRECONDITION(DSDN_CODE_OF_OTHER_EVENTS)
                                               : DSDN_OUTCOME_OK;
}

dsdn_outcome dsdn_reference_accept(struct dsdn_state *s, const struct dsdn_bundle *bundle, uint32_t place,
                                   struct dsdn_reference_run *run)
{
    if (run->verdict == DSDN_REFERENCE_DISABLED) return DSDN_OUTCOME_DISABLED;
    if (run->verdict == DSDN_REFERENCE_MISPLACED) return DSDN_PRECONDITION(DSDN_CODE_OF_MISPLACEMENT);
    assert(run->verdict == DSDN_REFERENCE_UNUSED);
    run->row = dsdn_sys_dsdn_reference_insert(s, run->key);
    struct dsdn_sys_row_dsdn_reference *r = dsdn_sys_dsdn_reference_edit(s, run->row);
    r->sequence = dsdn_head(s)->sequence;
    r->bundle = place;
    r->digest_len = DSDN_REFERENCE_DIGEST_LEN;
    dsdn_reference_digest_in(s, bundle, r->digest);
    return DSDN_OUTCOME_OK;
}

static uint32_t network_rejections(const dsdn_outcome *outcomes, uint32_t cnt, uint32_t *first)
{
    uint32_t rejected_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++)
        if (outcomes[i] != DSDN_OUTCOME_OK && !rejected_cnt++) *first = i;
    return rejected_cnt;
}

void dsdn_reference_conclude(struct dsdn_state *s, const struct dsdn_bundle *bundle,
                             const dsdn_outcome *outcomes, uint32_t row)
{
    const uint32_t offers = frames_of(s, bundle).bytes != bundle->events;
    const uint32_t cnt = bundle->event_count - offers;
    uint32_t first = 0;
    outcomes += offers;
    const uint32_t rejected_cnt = is_network(s) ? network_rejections(outcomes, cnt, &first)
                                                : dsdn_ledger_rejections(outcomes, cnt, &first);
    if (!rejected_cnt) return;
    struct dsdn_sys_row_dsdn_reference *r = dsdn_sys_dsdn_reference_edit(s, row);
    r->rejected = (uint16_t)rejected_cnt;
    r->event = (uint16_t)first;
    r->outcome = DSDN_OUTCOME_NUMBER(outcomes[first]);
    r->code = DSDN_OUTCOME_CODE(outcomes[first]);
}
