/* Reading keys: what a key opens and what it does not, and that strangers' blobs change nothing. */
#include "log/reading_key.h"

#include "log/fork_choice.h"
#include "log/hash.h"
#include "tests/support/scratch.h"

#include <sodium.h>

enum { FIRST = 20'000, CLEAR_LEN = 40, NONCE_LEN = 24 }; /* the first day is 2024-10-04 */

static const uint8_t zeros[64];
static const uint8_t master_secret[32] = {7};
static const char profile[] = "catalogue:MARKER-name\0MARKER-module";
static struct dsdn_error error;

static uint64_t start_of(uint32_t day)
{
    return day * DSDN_DAY_MS;
}

static const struct dsdn_reading_key *key_until(uint32_t day)
{
    const struct dsdn_reading_key *key;
    const struct dsdn_reading_days days = {FIRST, FIRST + DSDN_READING_DAYS - 1};
    assert_int_equal(dsdn_reading_key_make(days, master_secret, &key, &error), DSDN_OK);
    assert_int_equal(dsdn_reading_key_until(key, day, &key, &error), DSDN_OK);
    return key;
}

static struct dsdn_ev_genesis_declared plain_genesis(void)
{
    static const uint8_t sequencer[32] = {1};
    return (struct dsdn_ev_genesis_declared){.network_id = {(const uint8_t *)"test", 4},
                                             .da_chain_id = {(const uint8_t *)"private", 7},
                                             .da_namespace = zeros,
                                             .da_start_hash = zeros,
                                             .version_major = 5,
                                             .version_minor = 1,
                                             .version_patch = 1,
                                             .chain_profile = DSDN_PROFILE_DEVNET,
                                             .genesis_time = start_of(FIRST) + 5,
                                             .coordinator = sequencer,
                                             .tss_transcript = zeros,
                                             .profile = {(const uint8_t *)profile, sizeof profile}};
}

/* The ledger's genesis, as a program with this key decodes it. */
static struct dsdn_genesis genesis_with(const struct dsdn_reading_key *key)
{
    const struct dsdn_ev_genesis_declared plain = plain_genesis();
    struct dsdn_genesis sealed;
    struct dsdn_genesis genesis;
    assert_int_equal(dsdn_genesis_seal(&sealed, &plain, key_until(FIRST), &error), DSDN_OK);
    dsdn_reading_key_use(key);
    assert_int_equal(dsdn_genesis_decode(&genesis, sealed.bytes, sealed.len, &error), DSDN_OK);
    assert_memory_equal(genesis.hash, sealed.hash, 32);
    dsdn_genesis_free(&sealed);
    return genesis;
}

struct batch {
    uint8_t bytes[DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_LEN + 10];
};

static struct batch batch_at(uint64_t time_ms)
{
    struct batch b = {};
    const uint32_t body_len = sizeof b.bytes - DSDN_BATCH_FIXED_LEN;
    struct dsdn_header header = {.time_ms = time_ms, .bundle_count = 1, .body_len = body_len};
    memcpy(b.bytes + DSDN_BATCH_FIXED_LEN, "MARKER", sizeof "MARKER");
    dsdn_body_hash(b.bytes + DSDN_BATCH_FIXED_LEN, body_len, header.body_hash);
    dsdn_header_encode(&header, b.bytes);
    return b;
}

struct blob {
    uint8_t bytes[sizeof(struct batch) + DSDN_SEALED_OVERHEAD];
};

static struct blob sealed_at(uint64_t time_ms)
{
    struct dsdn_genesis genesis = genesis_with(key_until(FIRST + 1000));
    const struct batch b = batch_at(time_ms);
    struct dsdn_buffer out = {};
    struct blob blob;
    assert_int_equal(dsdn_batch_seal(&genesis, (struct dsdn_view){b.bytes, sizeof b}, &out, &error), DSDN_OK);
    assert_int_equal(out.len, sizeof blob);
    memcpy(blob.bytes, out.bytes, sizeof blob);
    dsdn_buffer_free(&out);
    dsdn_genesis_free(&genesis);
    return blob;
}

static void hash_two(const char *tag, const uint8_t a[32], const void *b, size_t len, uint8_t out[32])
{
    struct dsdn_sha256 hash;
    dsdn_tag_init(&hash, tag);
    dsdn_sha256_update(&hash, a, 32);
    dsdn_sha256_update(&hash, b, len);
    dsdn_sha256_final(&hash, out);
}

/* Seals by the format's page, but under any day, and with the nonce's first byte changed by `flip`. */
static struct blob sealed_by_hand(uint64_t time_ms, uint32_t day, uint8_t flip)
{
    struct dsdn_genesis genesis = genesis_with(nullptr);
    const struct batch b = batch_at(time_ms);
    struct blob blob = {{'D', 'S', 'D', 'E'}};
    uint8_t secret[32];
    uint8_t cipher[32];
    uint8_t nonce[32];
    memcpy(secret, master_secret, 32);
    for (uint32_t d = FIRST + DSDN_READING_DAYS - 1; d > day; d--)
        dsdn_tagged("dsdn/reading-key/1", secret, 32, secret);
    hash_two("dsdn/reading-cipher/1", genesis.hash, secret, 32, cipher);
    hash_two("dsdn/reading-nonce-key/1", genesis.hash, secret, 32, nonce);
    hash_two("dsdn/reading-nonce/1", nonce, b.bytes, DSDN_BATCH_FIXED_LEN, nonce);
    nonce[0] ^= flip;
    memcpy(blob.bytes + 4, genesis.hash, 32);
    dsdn_store32(blob.bytes + 36, day);
    memcpy(blob.bytes + CLEAR_LEN, nonce, NONCE_LEN);
    crypto_aead_xchacha20poly1305_ietf_encrypt(blob.bytes + CLEAR_LEN + NONCE_LEN, nullptr, b.bytes, sizeof b,
                                               blob.bytes, CLEAR_LEN, nullptr, nonce, cipher);
    dsdn_genesis_free(&genesis);
    return blob;
}

/* Whether a reader with this key finds a batch in a block that has these bytes. */
static bool counts(uint32_t key_day, uint64_t block_ms, const void *bytes, size_t len)
{
    struct dsdn_genesis genesis = genesis_with(key_until(key_day));
    const struct dsdn_da_blob blob = {.bytes = bytes, .len = len};
    struct dsdn_da_height height = {.time_ms = block_ms, .blobs = &blob, .blob_cnt = 1};
    struct dsdn_buffer room = {};
    assert_int_equal(dsdn_height_open(&genesis, &height, &room, &height, &error), DSDN_OK);
    const bool is_batch = dsdn_blob_is_batch((struct dsdn_view){height.blobs->bytes, height.blobs->len});
    dsdn_buffer_free(&room);
    dsdn_genesis_free(&genesis);
    return is_batch;
}

static void the_genesis_hides_its_rules_and_opens_with_each_of_its_keys(void **)
{
    struct dsdn_genesis closed = genesis_with(nullptr);
    assert_true(closed.is_private);
    assert_null(closed.reading_key);
    assert_null(memmem(closed.bytes, closed.len, "MARKER", 6));
    assert_int_equal(closed.event.version_patch, 1 | DSDN_GENESIS_PRIVATE);
    assert_int_equal(dsdn_reading_key_check(&closed, &error), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "pass its key with --reading-key"));

    for (uint32_t day = FIRST; day < FIRST + DSDN_READING_DAYS; day += DSDN_READING_DAYS / 2) {
        struct dsdn_genesis opened = genesis_with(key_until(day));
        struct dsdn_text text;
        dsdn_text_init(&text, DSDN_GENESIS_MAX, 2);
        assert_int_equal(dsdn_reading_key_check(&opened, &error), DSDN_OK);
        assert_int_equal(opened.event.profile.len, sizeof profile);
        assert_memory_equal(opened.event.profile.bytes, profile, sizeof profile);
        assert_int_equal(opened.event.version_patch, 1);
        assert_int_equal(dsdn_genesis_write(&opened, &text, &error), DSDN_OK);
        assert_null(memmem(text.bytes, text.len, "4d41524b4552", 12));
        dsdn_text_free(&text);
        dsdn_genesis_free(&opened);
    }
    dsdn_genesis_free(&closed);
}

static void a_key_must_fit_the_log(void **)
{
    const struct dsdn_reading_key *other;
    assert_int_equal(dsdn_reading_key_draw(start_of(FIRST), &other, &error), DSDN_OK);
    struct dsdn_genesis genesis = genesis_with(other);
    assert_int_equal(dsdn_reading_key_check(&genesis, &error), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "another ledger"));
    dsdn_genesis_free(&genesis);

    struct dsdn_ev_genesis_declared plain = plain_genesis();
    assert_int_equal(dsdn_genesis_encode(&genesis, &plain, &error), DSDN_OK);
    assert_int_equal(dsdn_reading_key_check(&genesis, &error), DSDN_E_USAGE);
    dsdn_genesis_free(&genesis);

    plain.emergency_members = (struct dsdn_list){plain.coordinator, 1, 32};
    assert_int_equal(dsdn_genesis_seal(&genesis, &plain, other, &error), DSDN_E_MALFORMED);
}

static void a_damaged_genesis_does_not_open(void **)
{
    struct dsdn_genesis genesis = genesis_with(key_until(FIRST));
    struct dsdn_genesis damaged;
    genesis.bytes[genesis.len - 1] ^= 1;
    assert_int_equal(dsdn_genesis_decode(&damaged, genesis.bytes, genesis.len, &error), DSDN_E_MALFORMED);
    dsdn_genesis_free(&genesis);
}

static void a_blob_is_what_the_format_says(void **)
{
    const uint64_t time_ms = start_of(FIRST + 4) - 1;
    const struct blob blob = sealed_at(time_ms);
    const struct blob expected = sealed_by_hand(time_ms, FIRST + 3, 0);
    assert_memory_equal(blob.bytes, expected.bytes, sizeof blob);
    assert_null(memmem(blob.bytes, sizeof blob, "MARKER", 6));
}

/* The nonce does not take the body, so another body under the same header would use it twice. */
static void a_batch_with_another_body_is_not_sealed(void **)
{
    struct dsdn_genesis genesis = genesis_with(key_until(FIRST));
    struct batch b = batch_at(start_of(FIRST));
    struct dsdn_buffer out = {};
    b.bytes[sizeof b - 1] ^= 1;
    assert_int_equal(dsdn_batch_seal(&genesis, (struct dsdn_view){b.bytes, sizeof b}, &out, &error),
                     DSDN_E_BODY_HASH);
    assert_int_equal(dsdn_batch_seal(&genesis, (struct dsdn_view){b.bytes, sizeof b - 1}, &out, &error),
                     DSDN_E_TRUNCATED);
    assert_int_equal(out.len, 0);
    dsdn_genesis_free(&genesis);
}

static void a_height_keeps_its_order_and_its_forced_transactions(void **)
{
    const uint64_t now = start_of(FIRST + 2);
    const struct blob sealed[] = {sealed_at(now - 1), sealed_at(now)};
    const struct batch plain[] = {batch_at(now - 1), batch_at(now)};
    const struct dsdn_da_blob blobs[] = {
        {3, sealed[0].bytes, sizeof *sealed, {1}}, {4, plain[0].bytes, sizeof *plain, {2}},
        {5, (const uint8_t *)"DSDD...", 7, {3}},   {6, nullptr, 0, {}},
        {7, (const uint8_t *)"DSDC...", 7, {4}},   {8, sealed[1].bytes, sizeof *sealed, {5}}};
    struct dsdn_genesis genesis = genesis_with(key_until(FIRST + 2));
    struct dsdn_da_height h = {.time_ms = now, .blobs = blobs, .blob_cnt = 6};
    struct dsdn_buffer room = {};
    for (int again = 0; again < 2; again++) {
        assert_int_equal(dsdn_height_open(&genesis, &h, &room, &h, &error), DSDN_OK);
        assert_int_equal(h.blob_cnt, 6);
        for (uint32_t i = 0; i < h.blob_cnt; i++) {
            assert_int_equal(h.blobs[i].index, blobs[i].index);
            assert_memory_equal(h.blobs[i].commitment, blobs[i].commitment, 32);
        }
        assert_int_equal(h.blobs[0].len, sizeof *plain);
        assert_memory_equal(h.blobs[0].bytes, plain[0].bytes, sizeof *plain);
        assert_null(h.blobs[1].bytes);
        assert_ptr_equal(h.blobs[2].bytes, blobs[2].bytes);
        assert_null(h.blobs[4].bytes);
        assert_memory_equal(h.blobs[5].bytes, plain[1].bytes, sizeof *plain);
    }
    dsdn_buffer_free(&room);
    dsdn_genesis_free(&genesis);
}

static void a_batch_counts_only_under_its_own_day_and_nonce(void **)
{
    const uint64_t time_ms = start_of(FIRST + 5);
    const uint64_t block_ms = start_of(FIRST + 7);
    const struct blob own = sealed_by_hand(time_ms, FIRST + 5, 0);
    const struct blob others[] = {sealed_by_hand(time_ms, FIRST + 4, 0),
                                  sealed_by_hand(time_ms, FIRST + 6, 0),
                                  sealed_by_hand(time_ms, FIRST + 5, 1)};
    assert_true(counts(FIRST + 7, block_ms, &own, sizeof own));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_false(counts(FIRST + 7, block_ms, &others[i], sizeof *others));
}

static void no_change_of_a_blob_counts_or_stops_a_reader(void **)
{
    const uint64_t now = start_of(FIRST + 1);
    struct blob blob = sealed_at(now);
    for (size_t at = 0; at < sizeof blob; at += at < CLEAR_LEN + NONCE_LEN ? 1 : 37) {
        blob.bytes[at] ^= 0x81;
        assert_false(counts(FIRST + 1, now, &blob, sizeof blob));
        blob.bytes[at] ^= 0x81;
        assert_false(counts(FIRST + 1, now, &blob, at));
    }
    const uint32_t days[] = {0, FIRST - 1, FIRST + 2, UINT32_MAX};
    for (size_t i = 0; i < sizeof days / sizeof *days; i++) {
        dsdn_store32(blob.bytes + 36, days[i]);
        assert_false(counts(FIRST + 1, now, &blob, sizeof blob));
    }
}

static void short_and_long_keys_agree_up_to_the_horizon(void **)
{
    const uint64_t horizon_ms = start_of(FIRST + 2) - DSDN_CLOCK_SLACK_MS;
    const struct blob early = sealed_at(start_of(FIRST + 2));
    assert_int_equal(dsdn_reading_key_horizon_ms(key_until(FIRST + 1)), horizon_ms);
    assert_false(counts(FIRST + 1, horizon_ms - 1, &early, sizeof early));
    assert_false(counts(FIRST + 9, horizon_ms - 1, &early, sizeof early));
    assert_true(counts(FIRST + 9, horizon_ms, &early, sizeof early));

    struct dsdn_genesis genesis = genesis_with(key_until(FIRST + 1));
    struct dsdn_da_height empty = {.time_ms = horizon_ms};
    struct dsdn_buffer room = {};
    const struct batch late = batch_at(start_of(FIRST + 2));
    assert_int_equal(dsdn_height_open(&genesis, &empty, &room, &empty, &error), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "ends on 2024-10-05"));
    assert_int_equal(dsdn_batch_seal(&genesis, (struct dsdn_view){late.bytes, sizeof late}, &room, &error),
                     DSDN_E_INCOMPLETE);
    dsdn_genesis_free(&genesis);

    genesis = genesis_with(nullptr);
    empty.time_ms = start_of(FIRST);
    assert_int_equal(dsdn_height_open(&genesis, &empty, &room, &empty, &error), DSDN_E_INCOMPLETE);
    dsdn_genesis_free(&genesis);
}

static void a_key_gives_no_later_one(void **)
{
    const struct dsdn_reading_key *key = key_until(FIRST + 10);
    assert_int_equal(dsdn_reading_key_until(key, FIRST + 11, &key, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "ends on 2024-10-14"));
    assert_int_equal(dsdn_reading_key_until(key, FIRST - 1, &key, &error), DSDN_E_USAGE);
}

static int parse(const char *text, const struct dsdn_reading_key **key)
{
    return dsdn_reading_key_parse(text, strlen(text), key, &error);
}

static void a_key_survives_mail_and_refuses_edits(void **)
{
    const struct dsdn_reading_key *key = key_until(FIRST + 10);
    const struct dsdn_reading_key *read;
    char text[DSDN_READING_KEY_TEXT];
    dsdn_reading_key_format(key, text);
    assert_memory_equal(text, "dsdn-reading-key-1 2024-10-04 2024-10-14 ", 41);
    text[40] = '\n';
    assert_int_equal(parse(text, &read), DSDN_OK);
    assert_ptr_equal(read, key);

    text[39] = '5';
    assert_int_equal(parse(text, &read), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "edited"));
    text[30] = '9';
    assert_int_equal(parse(text, &read), DSDN_E_USAGE);
    text[60] = 0;
    assert_int_equal(parse(text, &read), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "damaged"));
    assert_int_equal(parse(text + 41, &read), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "not a reading key"));
}

static void a_key_file_is_private_and_never_replaced(void **)
{
    const struct path dir = scratch_make();
    const struct path path = sub(&dir, "reading.key");
    const struct dsdn_reading_key *read;
    struct stat status;
    assert_int_equal(dsdn_reading_key_write(path.text, key_until(FIRST + 3), &error), DSDN_OK);
    assert_int_equal(stat(path.text, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    assert_int_equal(dsdn_reading_key_write(path.text, key_until(FIRST), &error), DSDN_E_EXISTS);
    assert_int_equal(dsdn_reading_key_load(path.text, &read, &error), DSDN_OK);
    assert_ptr_equal(read, key_until(FIRST + 3));
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_genesis_hides_its_rules_and_opens_with_each_of_its_keys),
        cmocka_unit_test(a_key_must_fit_the_log),
        cmocka_unit_test(a_damaged_genesis_does_not_open),
        cmocka_unit_test(a_blob_is_what_the_format_says),
        cmocka_unit_test(a_batch_with_another_body_is_not_sealed),
        cmocka_unit_test(a_height_keeps_its_order_and_its_forced_transactions),
        cmocka_unit_test(a_batch_counts_only_under_its_own_day_and_nonce),
        cmocka_unit_test(no_change_of_a_blob_counts_or_stops_a_reader),
        cmocka_unit_test(short_and_long_keys_agree_up_to_the_horizon),
        cmocka_unit_test(a_key_gives_no_later_one),
        cmocka_unit_test(a_key_survives_mail_and_refuses_edits),
        cmocka_unit_test(a_key_file_is_private_and_never_replaced),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
