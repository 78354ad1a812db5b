/* reference.c: docs/rules/system.md, "ReferenceGiven". */
#include "tests/twin/rules_v8.h"

#include <stdlib.h>

enum { REFERENCE_GIVEN = 0x003A, FEE_OFFERED = 0x080F, DIGEST_LEN = 16 };

struct reading {
    bool is_given, is_misplaced, has_offer;
    struct key key;
    uint8_t digest[32];
};

static struct reading read_reference(const struct dsdn_bundle *bundle)
{
    struct reading r = {};
    struct dsdn_sha256 events;
    uint8_t key[32];
    const uint8_t *at = bundle->events, *end = at + bundle->events_len;
    dsdn_tag_init(&events, "dsdn/refevents/1");
    for (uint32_t i = 0; i < bundle->event_count; i++) {
        const uint8_t *start = at;
        struct dsdn_frame frame;
        if (dsdn_frame_next(bundle->events, &at, end, &frame, NULL)) abort();
        if (i == 0 && frame.type == FEE_OFFERED) {
            r.has_offer = true;
        } else if (frame.type != REFERENCE_GIVEN) {
            dsdn_sha256_update(&events, start, (size_t)(at - start));
        } else if (i + 1 < bundle->event_count) {
            r.is_misplaced = true;
        } else {
            dsdn_tagged("dsdn/refrow/1", key_pair(bundle->author, frame.payload).bytes, 64, key);
            r.key = key_of(key, 32);
            r.is_given = !r.is_misplaced;
        }
    }
    dsdn_sha256_final(&events, r.digest);
    return r;
}

verdict reference_given(struct twin *)
{
    return OK;
}

verdict reference_is_free(struct twin *t, const struct dsdn_bundle *bundle)
{
    const struct reading r = read_reference(bundle);
    const struct fact *row = r.is_given ? facts_find(&t->facts, "dsdn_reference", &r.key) : NULL;
    if (!row) return OK;
    if (memcmp(fact_value(row, "digest")->bytes, r.digest, DIGEST_LEN) != 0) return unmet("REFERENCE_USED");
    if (get(row, "rejected")) saw(t, REJECTION_REPEATED);
    return unmet("REFERENCE_REPEATED");
}

verdict reference_is_placed(const struct dsdn_bundle *bundle)
{
    return read_reference(bundle).is_misplaced ? unmet("REFERENCE_MISPLACED") : OK;
}

void reference_used_up(struct twin *t, const struct dsdn_bundle *bundle, uint32_t place,
                       const verdict *verdicts)
{
    const struct reading r = read_reference(bundle);
    if (!r.is_given) return;
    struct fact *row = facts_make(&t->facts, "dsdn_reference", &r.key);
    set(row, "sequence", get(head(t), "sequence"));
    set(row, "bundle", place);
    put_bytes(row, "digest", r.digest, DIGEST_LEN);
    for (uint32_t i = bundle->event_count; i-- > r.has_offer;) {
        if (verdicts[i] == OK) continue;
        set(row, "rejected", get(row, "rejected") + 1);
        set(row, "event", i - r.has_offer);
        set(row, "outcome", verdicts[i] & 0xFF);
        set(row, "code", verdicts[i] >> 8);
    }
    if (r.has_offer && get(row, "rejected")) saw(t, REJECTED_AFTER_OFFER);
}
