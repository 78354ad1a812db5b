/* link: --wrap=crypto_pwhash */
/* A coordinator's secrets of key ceremonies (sinks/committee/keyring.h): what it was given once it is given
 * again, wherever it was killed and whatever a power loss left, and nobody reads them without the key. */
#include "tests/support/committee_util.h"
#include "tests/support/io_fault.h"

#include "sinks/committee/keyring.h"
#include "sinks/publish/journal.h"
#include "tests/support/fail_call.h"

#include <sodium.h>

enum { EPOCH = 7 };

static const uint8_t genesis[32] = {0x9e};
static struct dsdn_sign_key owner, stranger;
static struct dsdn_error error;

static int open_ring(struct path *dir, const struct dsdn_io *io, const struct dsdn_sign_key *key,
                     struct dsdn_keyring **k)
{
    static struct dsdn_share_lock lock;
    static struct path file;
    lock = (struct dsdn_share_lock){.key = key};
    file = sub(dir, "keyring");
    struct dsdn_keyring_options o = {.io = io, .path = file.text, .genesis = genesis, .lock = &lock};
    return dsdn_keyring_open(&o, k, &error);
}

static void keeps_and_forgets(void **state)
{
    struct path dir = scratch_make(), file = sub(&dir, "keyring");
    struct dsdn_frost_secret_share share = {.id = 3, .scalar = {5}, .group_key = {6}};
    const uint8_t public_share[32] = {7};
    uint8_t first[32], again[32];
    struct dsdn_keyring *k;
    (void)state;
    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    assert_int_equal(dsdn_keyring_random(k, EPOCH, true, first, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_keyring_random(k, EPOCH, false, first, &error), 0);
    assert_int_equal(dsdn_keyring_keep(k, EPOCH, &share, public_share, &error), 0);
    assert_int_equal(dsdn_keyring_keep(k, EPOCH, &share, public_share, &error), 0); /* nothing new */
    dsdn_keyring_close(k);

    size_t len;
    uint8_t *bytes = slurp(file.text, &len);
    for (size_t i = 0; i + 32 <= len; i++) assert_memory_not_equal(bytes + i, first, 32); /* it is sealed */
    free(bytes);
    assert_int_equal(open_ring(&dir, &dsdn_io_system, &stranger, &k), DSDN_E_USAGE);

    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    assert_int_equal(dsdn_keyring_random(k, EPOCH, true, again, &error), 0);
    assert_memory_equal(first, again, 32);
    assert_memory_equal(dsdn_keyring_share(k, 0), &share, sizeof share);
    assert_null(dsdn_keyring_share(k, 1));
    assert_int_equal(dsdn_keyring_random(k, EPOCH + 1, false, again, &error),
                     0); /* the next ceremony has others */
    assert_memory_not_equal(first, again, 32);
    assert_int_equal(dsdn_keyring_over(k, EPOCH + 1, &error), 0);
    dsdn_keyring_close(k);

    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    assert_null(dsdn_keyring_share(k, 0));
    assert_int_equal(dsdn_keyring_random(k, EPOCH, true, first, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_keyring_random(k, EPOCH + 1, true, first, &error), 0);
    assert_memory_equal(first, again, 32);
    dsdn_keyring_close(k);
    scratch_remove(&dir);
}

/* Whatever was handed out is there after a power loss at any later moment. */
static void survives(void **state)
{
    struct dsdn_frost_secret_share share = {.id = 3, .scalar = {5}, .group_key = {6}};
    const uint8_t public_share[32] = {7};
    (void)state;
    for (uint64_t crash_at = 1;; crash_at++) {
        struct path dir = scratch_make();
        struct fault *f = fault_new();
        struct dsdn_keyring *k = NULL;
        uint8_t random[32], again[32];
        uint64_t seed = crash_at;
        f->crash_at = crash_at;
        bool told = false, kept = false;
        if (!open_ring(&dir, &f->io, &owner, &k)) {
            told = !dsdn_keyring_random(k, EPOCH, false, random, &error);
            kept = told && !dsdn_keyring_keep(k, EPOCH, &share, public_share, &error);
            if (kept) (void)dsdn_keyring_over(k, EPOCH - 1, &error);
        }
        bool whole = !f->hit;
        dsdn_keyring_close(k);
        fault_power_loss(f, (enum fault_loss)(crash_at % FAULT_LOSSES), &seed);
        fault_free(f);
        assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
        if (told) {
            assert_int_equal(dsdn_keyring_random(k, EPOCH, true, again, &error), 0);
            assert_memory_equal(random, again, 32);
        }
        if (kept) assert_memory_equal(dsdn_keyring_share(k, 0), &share, sizeof share);
        dsdn_keyring_close(k);
        scratch_remove(&dir);
        if (whole) break;
    }
}

static bool has(const struct dsdn_keyring *k, uint8_t group)
{
    const struct dsdn_frost_secret_share *share;
    for (uint32_t i = 0; (share = dsdn_keyring_share(k, i)); i++)
        if (share->group_key[0] == group) return true;
    return false;
}

/* One next committee after the other has its key and does not take over: the present one goes on signing. */
static void the_present_share_stays(void **state)
{
    struct path dir = scratch_make();
    const uint8_t public_share[32] = {7};
    uint8_t random[32];
    struct dsdn_keyring *k;
    (void)state;
    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    for (uint8_t group = 1; group <= DSDN_KEYRING_SHARES + 2; group++) {
        const struct dsdn_frost_secret_share share = {.id = 3, .scalar = {5}, .group_key = {group}};
        const uint64_t epoch = group == 1 ? EPOCH : EPOCH + 1;
        assert_int_equal(dsdn_keyring_random(k, epoch, false, random, &error), 0);
        assert_int_equal(dsdn_keyring_keep(k, epoch, &share, public_share, &error), 0);
        assert_true(has(k, 1) && has(k, group) && (group == 1 || has(k, group - 1)));
    }
    dsdn_keyring_close(k);
    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    assert_true(has(k, 1) && has(k, DSDN_KEYRING_SHARES + 1) && has(k, DSDN_KEYRING_SHARES + 2));
    dsdn_keyring_close(k);
    scratch_remove(&dir);
}

/* A second share for an epoch may still sign, and so may the first. */
static void a_full_ring_gives_up_its_oldest_epoch(void **state)
{
    (void)state;
    struct path dir = scratch_make();
    struct dsdn_keyring *k;
    uint32_t cnt = 0;
    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    for (uint8_t id = 1; id <= 21; id++)
        assert_int_equal(dsdn_keyring_keep(k, id == 21 ? 19 : id,
                                           &(struct dsdn_frost_secret_share){.id = id, .group_key = {id}},
                                           genesis, &error),
                         0);
    for (uint32_t i = 0; dsdn_keyring_share(k, i); i++) cnt += dsdn_keyring_share(k, i)->id >= 19;
    assert_int_equal(cnt, 3);
    dsdn_keyring_close(k);
    scratch_remove(&dir);
}

static void an_unknown_record_is_refused(void **state)
{
    (void)state;
    static const uint8_t record[9 + DSDN_SHARE_FILE_LEN] = {0x7f};
    for (size_t len = 9; len <= sizeof record; len += DSDN_SHARE_FILE_LEN) {
        struct path dir = scratch_make(), file = sub(&dir, "keyring");
        const struct dsdn_journal_options o = {.io = &dsdn_io_system,
                                               .path = file.text,
                                               .kind = DSDN_JOURNAL_KEYRING,
                                               .genesis = genesis,
                                               .payload_max = sizeof record};
        struct dsdn_journal *journal;
        struct dsdn_keyring *k;
        assert_int_equal(dsdn_journal_open(&o, &journal, &(bool){false}, &(uint64_t){0}, &error), 0);
        assert_int_equal(dsdn_journal_append(journal, &(struct dsdn_view){record, len}, 1, &error), 0);
        dsdn_journal_close(journal);
        assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), DSDN_E_MALFORMED);
        scratch_remove(&dir);
    }
}

/* A quick stand-in for Argon2id, which checks its costs. */
INSTEAD(int, crypto_pwhash,
        (unsigned char *key, unsigned long long key_len, const char *phrase, unsigned long long len,
         const unsigned char *salt, unsigned long long passes, size_t memory, int algorithm))
{
    assert_true(passes == 3 && memory == 64 << 20 && algorithm == crypto_pwhash_ALG_ARGON2ID13);
    return call_fails("hash", NULL)
               ? -1
               : crypto_generichash(key, key_len, salt, 16, (const uint8_t *)phrase, len);
}

static void a_sealed_share_has_the_documented_layout_and_key(void **state)
{
    (void)state;
    const struct dsdn_frost_secret_share share = {.id = 0x102, .scalar[31] = 5, .group_key[31] = 6};
    struct dsdn_share_lock lock = {.key = &owner};
    uint8_t file[DSDN_SHARE_FILE_LEN], key[32], scalar[32];
    for (int phrase = 0; phrase < 2; phrase++) {
        if (phrase) lock.passphrase = (struct dsdn_view){stranger.secret, 32};
        memset(file, 0xff, sizeof file);
        assert_int_equal(dsdn_share_seal(&share, owner.public_key, &lock, file, NULL), 0);
        assert_memory_equal(file, phrase ? "DSDNSHR1\2\0\2\1" : "DSDNSHR1\1\0\2\1", 12);
        assert_true(dsdn_equal32(file + 12, share.group_key) && dsdn_equal32(file + 44, owner.public_key));
        assert_int_equal(dsdn_load64(file + 92), phrase ? 3 + (UINT64_C(65536) << 32) : 0);
        assert_memory_not_equal(file + 76, file + 100, 16);
        crypto_generichash(key, 32, file + 76, 16, phrase ? stranger.secret : owner.secret, 32);
        assert_int_equal(crypto_aead_xchacha20poly1305_ietf_decrypt(scalar, NULL, NULL, file + 124, 48, file,
                                                                    124, file + 100, key),
                         0);
        assert_memory_equal(scalar, share.scalar, 32);
    }
    fail_call(1, DSDN_E_NO_MEMORY);
    assert_int_equal(dsdn_share_seal(&share, genesis, &lock, file, NULL), DSDN_E_NO_MEMORY);
}

static void only_the_newest_seed_is_kept_and_a_share_is_never_one(void **state)
{
    (void)state;
    struct path dir = scratch_make();
    struct dsdn_keyring *k;
    uint8_t random[32];
    assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
    for (uint8_t epoch = 1; epoch <= 3; epoch++) {
        assert_int_equal(dsdn_keyring_random(k, epoch, false, random, &error), 0);
        assert_int_equal(dsdn_keyring_keep(k, epoch, &(struct dsdn_frost_secret_share){.group_key = {epoch}},
                                           genesis, &error),
                         0);
    }
    for (uint64_t epoch = 1; epoch <= 4; epoch++)
        assert_int_equal(dsdn_keyring_random(k, epoch, true, random, NULL),
                         epoch == 3 ? 0 : DSDN_E_NOT_FOUND);
    for (uint8_t epoch = 1; epoch <= 3; epoch++) {
        assert_int_equal(dsdn_keyring_over(k, epoch, &error), 0);
        dsdn_keyring_close(k);
        assert_int_equal(open_ring(&dir, &dsdn_io_system, &owner, &k), 0);
        for (uint8_t group = 1; group <= 3; group++) assert_int_equal(has(k, group), group >= epoch);
    }
    dsdn_keyring_close(k);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeps_and_forgets),
        cmocka_unit_test(survives),
        cmocka_unit_test(the_present_share_stays),
        cmocka_unit_test(a_full_ring_gives_up_its_oldest_epoch),
        cmocka_unit_test(an_unknown_record_is_refused),
        cmocka_unit_test(a_sealed_share_has_the_documented_layout_and_key),
        cmocka_unit_test(only_the_newest_seed_is_kept_and_a_share_is_never_one),
    };
    const uint8_t seeds[2][32] = {{1}, {2}};
    dsdn_sign_key_from_seed(&owner, seeds[0]);
    dsdn_sign_key_from_seed(&stranger, seeds[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
