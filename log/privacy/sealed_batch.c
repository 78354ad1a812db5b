/* sealed_batch.c: the blob of a private ledger's batch:
 *
 *     0 magic "DSDE"    4 genesis[32]    36 day u32    40 nonce[24]    64 the signed batch, encrypted tag[16]
 *
 * The nonce takes the header and the signature, and through the header's hash the body.  A reader checks that
 * hash anyway, and a second pass would nearly double what privacy costs an audit.
 *
 * Anybody can post a blob with any day.  One whose day is too late for its block could hold no batch that
 * counts (fork_choice.h).  So every reader passes it by, whether or not its key has that day. */
#include "log/privacy/chain.h"
#include "log/privacy/seal.h"

#include "log/fork_choice.h"

enum { MAGIC_LEN = 4, AT_GENESIS = 4, AT_DAY = 36, CLEAR_LEN = 40 };
static_assert(CLEAR_LEN + SEAL_OVERHEAD == DSDN_SEALED_OVERHEAD);

static bool has_magic(struct dsdn_view blob, const char *magic)
{
    return blob.bytes && blob.len >= MAGIC_LEN && memcmp(blob.bytes, magic, MAGIC_LEN) == 0;
}

bool dsdn_blob_is_batch(struct dsdn_view blob)
{
    return has_magic(blob, "DSDB") || has_magic(blob, "DSDC");
}

static struct seal_keys keys_of(const struct dsdn_genesis *genesis, uint32_t day)
{
    const struct dsdn_reading_key *key = genesis->reading_key;
    return dsdn_seal_keys(genesis->hash, key->secrets[day - key->days.first], DSDN_BATCH_FIXED_LEN);
}

/* Two bodies under one header would share a nonce. */
static int decode_whole(struct dsdn_view bytes, struct dsdn_header *header, struct dsdn_error *error)
{
    struct dsdn_batch batch;
    uint8_t hash[32];
    const int rc = dsdn_batch_decode(bytes.bytes, bytes.len, &batch, error);
    if (rc) return rc;
    *header = batch.header;
    dsdn_body_hash(batch.body, header->body_len, hash);
    if (dsdn_equal32(hash, header->body_hash)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_BODY_HASH,
                     "a batch whose body does not match its header cannot be sealed");
}

int dsdn_batch_seal(const struct dsdn_genesis *genesis, struct dsdn_view batch, struct dsdn_buffer *out,
                    struct dsdn_error *error)
{
    const struct dsdn_reading_key *key = genesis->reading_key;
    struct dsdn_header header;
    char first[DSDN_READING_DATE];
    char last[DSDN_READING_DATE];
    if (!key)
        return dsdn_fail(error, DSDN_E_USAGE, "sealing a batch needs the reading key of a private ledger");
    int rc = decode_whole(batch, &header, error);
    if (rc) return rc;
    const uint64_t day = header.time_ms / DSDN_DAY_MS;
    if (day < key->days.first || day > key->days.last)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the reading key covers %s to %s, and not the day of this batch",
                         dsdn_reading_date(key->days.first, first), dsdn_reading_date(key->days.last, last));
    if ((rc = dsdn_buffer_reserve(out, out->len + DSDN_SEALED_OVERHEAD + batch.len, error))) return rc;
    uint8_t *blob = out->bytes + out->len;
    memcpy(blob, "DSDE", MAGIC_LEN);
    memcpy(blob + AT_GENESIS, genesis->hash, 32);
    dsdn_store32(blob + AT_DAY, (uint32_t)day);
    dsdn_seal(keys_of(genesis, (uint32_t)day), batch, blob, CLEAR_LEN);
    out->len += DSDN_SEALED_OVERHEAD + batch.len;
    return DSDN_OK;
}

/* Judges by the clear bytes alone. */
static bool may_open(const struct dsdn_genesis *genesis, struct dsdn_view blob, uint64_t block_ms)
{
    if (!has_magic(blob, "DSDE") || blob.len < DSDN_SEALED_OVERHEAD + DSDN_BATCH_FIXED_LEN ||
        blob.len > DSDN_SEALED_OVERHEAD + DSDN_BATCH_LIMIT)
        return false;
    const uint32_t day = dsdn_load32(blob.bytes + AT_DAY);
    return dsdn_equal32(blob.bytes + AT_GENESIS, genesis->hash) && day >= genesis->reading_key->days.first &&
           day <= (block_ms + DSDN_CLOCK_SLACK_MS) / DSDN_DAY_MS;
}

/* Under an earlier day's secret, a batch would be readable with a key that has ended. */
static bool opens(const struct dsdn_genesis *genesis, struct dsdn_view blob, uint8_t *batch)
{
    const uint32_t day = dsdn_load32(blob.bytes + AT_DAY);
    struct dsdn_header header;
    return dsdn_unseal(keys_of(genesis, day), blob, CLEAR_LEN, batch) &&
           !dsdn_header_decode(batch, blob.len - DSDN_SEALED_OVERHEAD, &header, nullptr) &&
           header.time_ms / DSDN_DAY_MS == day;
}

static int check_horizon(const struct dsdn_genesis *genesis, const struct dsdn_da_height *height,
                         struct dsdn_error *error)
{
    const struct dsdn_reading_key *key = genesis->reading_key;
    char last[DSDN_READING_DATE];
    if (!key) return dsdn_reading_key_check(genesis, error);
    if (height->time_ms < dsdn_reading_key_horizon_ms(key)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the reading key ends on %s, so it cannot open DA height %llu; pass a later --reading-key",
        dsdn_reading_date(key->days.last, last), (unsigned long long)height->height);
}

static struct dsdn_view view_of(const struct dsdn_da_blob *blob)
{
    return (struct dsdn_view){blob->bytes, blob->len};
}

int dsdn_height_open(const struct dsdn_genesis *genesis, const struct dsdn_da_height *height,
                     struct dsdn_buffer *room, struct dsdn_da_height *plain, struct dsdn_error *error)
{
    const struct dsdn_da_height h = *height;
    *plain = h;
    if (!genesis->is_private || h.is_opened) return DSDN_OK;
    int rc = check_horizon(genesis, &h, error);
    if (rc) return rc;
    size_t len = h.blob_cnt * sizeof *h.blobs;
    for (uint32_t i = 0; i < h.blob_cnt; i++)
        if (may_open(genesis, view_of(&h.blobs[i]), h.time_ms)) len += h.blobs[i].len;
    if ((rc = dsdn_buffer_reserve(room, len, error))) return rc;

    struct dsdn_da_blob *blobs = (void *)room->bytes;
    room->len = h.blob_cnt * sizeof *blobs;
    for (uint32_t i = 0; i < h.blob_cnt; i++) {
        const struct dsdn_view blob = view_of(&h.blobs[i]);
        uint8_t *batch = room->bytes + room->len;
        blobs[i] = h.blobs[i];
        if (dsdn_blob_is_batch(blob)) {
            blobs[i].bytes = nullptr;
            blobs[i].len = 0;
        } else if (may_open(genesis, blob, h.time_ms) && opens(genesis, blob, batch)) {
            blobs[i].bytes = batch;
            blobs[i].len = blob.len - DSDN_SEALED_OVERHEAD;
            room->len += blobs[i].len;
        }
    }
    plain->blobs = blobs;
    plain->is_opened = true;
    return DSDN_OK;
}
