#include "products/audit/heights/certified.h"

#include "log/fork_choice/candidate_header.h"
#include "statemachine/follow.h"

#include <assert.h>

/* ---- the list ---- */

static void remove_stretch(struct certified *c, uint32_t at)
{
    c->cnt--;
    memmove(&c->stretches[at], &c->stretches[at + 1], (c->cnt - at) * sizeof *c->stretches);
}

/* Makes one stretch of `at` and the next, if they touch. */
static void join(struct certified *c, uint32_t at)
{
    struct certified_stretch *s = &c->stretches[at];
    if (at + 1 >= c->cnt || s->last + 1 != s[1].first) return;
    s->last = s[1].last;
    s->to_ms = s[1].to_ms;
    s->emergency |= s[1].emergency;
    remove_stretch(c, at + 1);
}

void certified_add(struct certified *c, const struct certified_stretch *batch)
{
    uint32_t at = c->cnt;
    assert(batch->first == batch->last && c->cnt < CERTIFIED_STRETCHES_MAX);
    while (at && c->stretches[at - 1].first > batch->first) at--;
    if (at && c->stretches[at - 1].last >= batch->first) return;
    memmove(&c->stretches[at + 1], &c->stretches[at], (c->cnt++ - at) * sizeof *batch);
    c->stretches[at] = *batch;
    join(c, at);
    if (at) join(c, at - 1);
    if (c->cnt < CERTIFIED_STRETCHES_MAX) return;
    if (c->known_from <= c->stretches->last) c->known_from = c->stretches->last + 1;
    c->overflowed = true;
    remove_stretch(c, 0);
}

/* ---- the follower ---- */

static bool is_before(const struct dsdn_inclusion *a, const struct dsdn_inclusion *b)
{
    return a->height != b->height ? a->height < b->height : a->index < b->index;
}

/* False unless the batch is applied, not settled, and had a certificate when it first reached the primary. */
static bool look_up(struct dsdn_follow *follow, uint64_t sequence, struct certified_stretch *out)
{
    const struct dsdn_sequencer *s = dsdn_follow_sequencer(follow);
    const uint8_t *bytes = dsdn_sequencer_applied_header(s, sequence);
    struct dsdn_applied_facts facts;
    struct dsdn_header header;
    if (!bytes || dsdn_batch_takeover(bytes) || !dsdn_sequencer_facts(s, sequence, &facts) ||
        dsdn_header_decode(bytes, DSDN_HEADER_LEN, &header, NULL))
        return false;
    const struct dsdn_inclusion *lowest = facts.inclusions.lowest;
    const bool emergency = is_before(&lowest[DSDN_CARRIER_EMERGENCY], &lowest[DSDN_CARRIER_QUORUM]);
    const struct dsdn_inclusion *at = &lowest[emergency ? DSDN_CARRIER_EMERGENCY : DSDN_CARRIER_QUORUM];
    *out =
        (struct certified_stretch){sequence, sequence, header.time_ms, header.time_ms, at->height, emergency};
    return at->height != DSDN_HEIGHT_NONE && is_before(at, &lowest[DSDN_CARRIER_BARE]);
}

static void note(struct certified *c, struct dsdn_follow *follow, uint64_t sequence)
{
    struct certified_stretch batch;
    if (look_up(follow, sequence, &batch)) certified_add(c, &batch);
}

static void roll_back(struct certified *c, struct dsdn_follow *follow, uint64_t next)
{
    struct certified_stretch batch;
    while (c->cnt && c->stretches[c->cnt - 1].first >= next) c->cnt--;
    if (!c->cnt || c->stretches[c->cnt - 1].last < next) return;
    c->stretches[c->cnt - 1].last = next - 1;
    if (look_up(follow, next - 1, &batch)) c->stretches[c->cnt - 1].to_ms = batch.to_ms;
}

void certified_begin(struct certified *c, const struct dsdn_follow *follow, uint64_t da_start)
{
    struct dsdn_follow_status status;
    if (c->watching) return;
    dsdn_follow_status(follow, &status);
    c->watching = true;
    /* A follower that starts again reads the heights of its unsettled batches again. */
    const bool reads_all = !status.first && !status.settled && status.want <= da_start + 1;
    c->known_from = reads_all ? 0 : status.next;
}

void certified_event(struct certified *c, struct dsdn_follow *follow, const struct dsdn_follow_event *e)
{
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK) roll_back(c, follow, e->sequence);
    if (e->kind == DSDN_FOLLOW_APPLIED && c->any_blob) note(c, follow, e->sequence);
}

struct dsdn_view certified_unwrap(const struct dsdn_da_blob *blob)
{
    struct dsdn_certificate certificate;
    if (!blob->bytes || blob->len < 4) return (struct dsdn_view){0};
    if (memcmp(blob->bytes, "DSDC", 4) != 0) return (struct dsdn_view){blob->bytes, blob->len};
    if (dsdn_certificate_decode(blob->bytes + 4, blob->len - 4, &certificate, NULL))
        return (struct dsdn_view){0};
    return (struct dsdn_view){blob->bytes + 4 + certificate.len, blob->len - 4 - certificate.len};
}

void certified_height(struct certified *c, struct dsdn_follow *follow, const struct dsdn_da_height *h)
{
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        const struct dsdn_view batch = certified_unwrap(&h->blobs[i]);
        struct dsdn_header header;
        if (!batch.bytes || batch.bytes == h->blobs[i].bytes) continue;
        c->any_blob = true;
        if (!dsdn_header_decode(batch.bytes, batch.len, &header, NULL)) note(c, follow, header.sequence);
    }
}
