#include "products/audit/heights/signed_headers.h"

#include "products/audit/heights/certified.h"
#include "products/audit/options.h"
#include "log/array.h"
#include "log/fork_choice/candidate_header.h"
#include "log/hash.h"
#include "log/signer_lock.h"
#include "statemachine/follow/publishers.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- the set ---- */

#define ENTRY_SIZE sizeof(struct signed_header *)

/* The place of the first header at this sequence or a later one. */
static size_t place_of(const struct signed_headers *s, uint64_t sequence)
{
    size_t low = 0, high = s->cnt;
    if (high > 1 && s->list[high - 2]->sequence < sequence) low = high - 1; /* most are the newest */
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s->list[middle]->sequence < sequence)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_at(const struct signed_headers *s, size_t place, uint64_t sequence)
{
    return place < s->cnt && s->list[place]->sequence == sequence;
}

static bool has_header(const struct signed_headers *s, uint64_t sequence, const uint8_t *bytes)
{
    for (size_t i = place_of(s, sequence); is_at(s, i, sequence); i++)
        if (memcmp(s->list[i]->bytes, bytes, DSDN_HEADER_LEN) == 0) return true;
    return false;
}

static int keep(struct signed_headers *s, uint64_t sequence, const uint8_t *bytes, const uint8_t hash[32],
                bool applied, struct dsdn_error *error)
{
    if (s->cnt == SIGNED_HEADERS_MAX)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "at height %" PRIu64
            ", sequencers have signed over %u batches that are not final, which is too many to compare",
            s->height, SIGNED_HEADERS_MAX);
    struct signed_header *kept = ARRAY_ROOM(s->list, s->cnt, s->cap) ? malloc(sizeof *kept) : NULL;
    if (!kept) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu signed headers", s->cnt);
    *kept = (struct signed_header){.sequence = sequence, .applied = applied};
    memcpy(kept->bytes, bytes, sizeof kept->bytes);
    memcpy(kept->hash, hash, 32);
    size_t at = s->cnt++;
    for (; at && s->list[at - 1]->sequence > kept->sequence; at--) s->list[at] = s->list[at - 1];
    s->list[at] = kept;
    return DSDN_OK;
}

int signed_headers_keep(struct signed_headers *s, const uint8_t bytes[DSDN_BATCH_FIXED_LEN], bool applied,
                        struct dsdn_error *error)
{
    struct dsdn_header header;
    uint8_t hash[32];
    dsdn_batch_hash(bytes, hash);
    int rc = dsdn_header_decode(bytes, DSDN_HEADER_LEN, &header, error);
    return rc ? rc : keep(s, header.sequence, bytes, hash, applied, error);
}

void signed_headers_applied(struct signed_headers *s, uint64_t sequence, const uint8_t hash[32])
{
    for (size_t i = place_of(s, sequence); is_at(s, i, sequence); i++)
        s->list[i]->applied = dsdn_equal32(s->list[i]->hash, hash);
}

void signed_headers_settle(struct signed_headers *s, uint64_t settled)
{
    if (settled <= s->settled) return;
    const size_t end = place_of(s, settled);
    size_t kept = place_of(s, s->settled);
    for (size_t i = kept; i < end; i++) {
        struct signed_header *h = s->list[i];
        const bool alone = !is_at(s, i + 1, h->sequence) && !(kept && is_at(s, kept - 1, h->sequence));
        if (alone && h->applied)
            free(h);
        else
            s->list[kept++] = h;
    }
    if (kept < end) memmove((void *)&s->list[kept], (void *)&s->list[end], (s->cnt - end) * ENTRY_SIZE);
    s->cnt -= end - kept;
    s->settled = settled;
}

void signed_headers_digest(const struct signed_headers *s, uint8_t digest[32])
{
    struct dsdn_sha256 hash;
    uint8_t lag[8];
    dsdn_store64(lag, s->least_lag);
    dsdn_tag_init(&hash, "dsdn/signed-headers/1");
    dsdn_sha256_update(&hash, lag, sizeof lag);
    for (size_t i = place_of(s, s->settled); i < s->cnt; i++) dsdn_sha256_update(&hash, s->list[i]->hash, 32);
    dsdn_sha256_final(&hash, digest);
}

void signed_headers_free(struct signed_headers *s)
{
    for (size_t i = 0; i < s->cnt; i++) free(s->list[i]);
    free((void *)s->list);
    *s = (struct signed_headers){0};
}

/* ---- what a range notes ---- */

static bool lists_key(const struct dsdn_buffer *keys, const uint8_t key[32])
{
    for (size_t at = 0; at < keys->len; at += 32)
        if (dsdn_equal32(keys->bytes + at, key)) return true;
    return false;
}

int range_headers_add_signer(struct range_headers *r, const uint8_t key[32], struct dsdn_error *error)
{
    return lists_key(&r->signers, key) ? DSDN_OK : dsdn_buffer_add(&r->signers, key, 32, error);
}

bool range_headers_has_signer(const struct range_headers *r, const uint8_t key[32])
{
    return dsdn_zero32(key) || lists_key(&r->signers, key);
}

/* ---- one header ---- */

struct published {
    const uint8_t *bytes; /* with the signature */
    struct dsdn_header header;
};

/* A takeover has no signer. */
static bool decode(const uint8_t *bytes, size_t len, struct published *p)
{
    p->bytes = bytes;
    return len >= DSDN_BATCH_FIXED_LEN && !dsdn_header_decode(bytes, DSDN_HEADER_LEN, &p->header, NULL) &&
           !dsdn_zero32(p->header.publisher);
}

static const struct dsdn_state *state_of(struct dsdn_follow *follow)
{
    return dsdn_engine_state(dsdn_follow_engine(follow));
}

/* NULL unless the follower has verified this header and signature. */
static const uint8_t *verified_hash(struct dsdn_follow *follow, const struct published *p)
{
    return dsdn_sequencer_candidate_hash(dsdn_follow_sequencer(follow), p->header.sequence, p->bytes);
}

/* A key may serve several networks. */
static bool is_signed(struct dsdn_follow *follow, const struct published *p)
{
    uint8_t digest[32];
    if (!dsdn_equal32(p->header.genesis, dsdn_head(state_of(follow))->genesis)) return false;
    if (verified_hash(follow, p)) return true;
    dsdn_batch_message(p->bytes, digest);
    return dsdn_verify(NULL, p->header.publisher, digest, p->bytes + DSDN_HEADER_LEN);
}

static const uint8_t *first_contradicted(const struct signed_headers *s, const struct dsdn_header *header)
{
    struct published earlier;
    for (size_t i = place_of(s, header->sequence); is_at(s, i, header->sequence); i++)
        if (decode(s->list[i]->bytes, DSDN_BATCH_FIXED_LEN, &earlier) &&
            dsdn_equivocation(&earlier.header, header, s->least_lag))
            return earlier.bytes;
    return NULL;
}

/* A key that has lost its right still answers for what it signed while it had it. */
static int admit(struct signed_headers *s, struct dsdn_follow *follow, const struct published *p,
                 struct conduct *cases, struct dsdn_error *error)
{
    const uint8_t *rival = first_contradicted(s, &p->header);
    if (!rival && !dsdn_follow_knows_publisher(follow, &p->header)) return DSDN_OK;
    if (!is_signed(follow, p)) return DSDN_OK;
    const uint8_t *hash = verified_hash(follow, p);
    int rc = hash ? keep(s, p->header.sequence, p->bytes, hash, false, error)
                  : signed_headers_keep(s, p->bytes, false, error);
    if (!rc && s->range) rc = range_headers_add_signer(s->range, p->header.publisher, error);
    if (rc || !rival) return rc;
    struct misconduct m;
    struct dsdn_follow_event pair = {.kind = DSDN_FOLLOW_EVIDENCE,
                                     .evidence = DSDN_EVIDENCE_EQUIVOCATION,
                                     .sequence = p->header.sequence,
                                     .bytes = {p->bytes, DSDN_BATCH_FIXED_LEN},
                                     .second = {rival, DSDN_BATCH_FIXED_LEN}};
    dsdn_fail(&pair.error, DSDN_E_EQUIVOCATION, "one key signed two headers for one sequence");
    rc = misconduct_of_event(&m, &pair, s->height, error);
    return rc ? rc : conduct_add(cases, &m, NULL, error);
}

/* ---- a header for a sequence that is final ---- */

/* `out` stays as it is if the audited log begins later. */
static int read_final(const struct signed_headers *s, struct dsdn_follow *follow, uint64_t sequence,
                      uint8_t out[DSDN_BATCH_FIXED_LEN], struct dsdn_error *error)
{
    struct dsdn_store *log = dsdn_follow_store(follow);
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (s->watcher && s->watcher->header_of && s->watcher->header_of(s->watcher, sequence, out))
        return DSDN_OK;
    int rc = dsdn_store_read(log, sequence, &buffer, &record, &why);
    if (rc == DSDN_E_NOT_FOUND && !(rc = dsdn_store_sync(log, &why))) /* only durable batches can be read */
        rc = dsdn_store_read(log, sequence, &buffer, &record, &why);
    if (!rc) memcpy(out, record.batch, DSDN_BATCH_FIXED_LEN);
    dsdn_buffer_free(&buffer);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : fail_as(rc, &why, error);
}

static int assume_no_case(struct signed_headers *s, const struct published *p, bool is_of_sequencer,
                          struct dsdn_error *error)
{
    uint8_t late[LATE_HEADER_LEN] = {0};
    dsdn_store64(late, p->header.sequence);
    dsdn_batch_hash(p->bytes, late + LATE_HASH_AT);
    if (!is_of_sequencer) memcpy(late + LATE_KEY_AT, p->header.publisher, 32);
    return dsdn_buffer_add(&s->range->late, late, sizeof late, error);
}

static int admit_late(struct signed_headers *s, struct dsdn_follow *follow, const struct published *p,
                      struct conduct *cases, struct dsdn_error *error)
{
    const uint64_t sequence = p->header.sequence;
    const bool of_past_epoch = p->header.committee_epoch < dsdn_head(state_of(follow))->authority_epoch;
    uint8_t bytes[DSDN_BATCH_FIXED_LEN] = {0};
    struct published final;
    const bool is_of_sequencer = dsdn_follow_knows_publisher(follow, &p->header);
    if (!of_past_epoch && !is_of_sequencer) return DSDN_OK;
    if (!is_signed(follow, p)) return DSDN_OK;
    int rc = read_final(s, follow, sequence, bytes, error);
    if (rc || memcmp(bytes, p->bytes, DSDN_HEADER_LEN) == 0) return rc; /* anybody can post a batch again */
    const bool lacks_batch = dsdn_zero32(bytes);
    const bool has_final = decode(bytes, sizeof bytes, &final);
    const bool reaches_back = sequence < s->known_from || !has_final;
    if (s->range && (lacks_batch || (reaches_back && !is_of_sequencer)))
        return assume_no_case(s, p, is_of_sequencer, error);
    s->reaches_back |= reaches_back;
    if (has_final && dsdn_equivocation(&final.header, &p->header, s->least_lag) &&
        !has_header(s, sequence, bytes))
        rc = signed_headers_keep(s, bytes, true, error);
    return rc ? rc : admit(s, follow, p, cases, error);
}

/* ---- one height ---- */

/* A signer may sign a sequence again after origin_lag_max heights.  A later, higher value does not make that
 * wrong. */
static void lower_lag(struct signed_headers *s, int64_t lag)
{
    if (lag > 0 && (!s->least_lag || (uint64_t)lag < s->least_lag)) s->least_lag = (uint64_t)lag;
}

/* The follower goes back to the heights with blobs of a key that has become a sequencer since.  What is found
 * then counts as published now, so the cases up to a height never change. */
int signed_headers_read(struct signed_headers *s, struct dsdn_follow *follow,
                        const struct dsdn_da_height *height, struct conduct *cases, struct dsdn_error *error)
{
    if (height->height > s->height) {
        s->height = height->height;
        s->caught_up = true;
    }
    if (!s->caught_up || !height->blob_cnt) return DSDN_OK;
    lower_lag(s, DSDN_SETTING(state_of(follow), origin_lag_max));
    lower_lag(s, dsdn_parameter_named(state_of(follow), DSDN_LEAST_LAG));
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < height->blob_cnt; i++) {
        struct published p;
        const struct dsdn_view batch = certified_unwrap(&height->blobs[i]);
        if (!decode(batch.bytes, batch.len, &p) || has_header(s, p.header.sequence, p.bytes)) continue;
        rc = p.header.sequence < s->settled ? admit_late(s, follow, &p, cases, error)
                                            : admit(s, follow, &p, cases, error);
    }
    return rc;
}
