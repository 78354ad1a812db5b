/* link: --wrap=dsdn_follow_signers_of --wrap=dsdn_follow_status --wrap=dsdn_signer_find --wrap=dsdn_signer_floor */
/* A validator that meets a signature of its key which its data directory lacks.  The test stands in for follower and signer's file. */
#include "sinks/fallback/past.h"
#include "tests/support/scratch.h"

enum { MEMBERS = 11, PLACE = 9, FLOOR = 5, SEQUENCE = 7, NEXT = 20, SET_ID = 3 };

static const uint8_t genesis[32] = {1}, hash[32] = {2};
static struct dsdn_sign_key key;
static uint8_t members[MEMBERS][32], signatures[3][64], bitmap[2];
static enum dsdn_signer_set_kind set_kind;
static struct dsdn_signed *written; /* for SEQUENCE */
static struct dsdn_past past;

bool __wrap_dsdn_follow_signers_of(void *f, uint64_t sequence, enum dsdn_signer_set_kind kind, uint32_t *id, struct dsdn_signer_set *set);
bool __wrap_dsdn_follow_signers_of(void *f, uint64_t sequence, enum dsdn_signer_set_kind kind, uint32_t *id, struct dsdn_signer_set *set)
{
    (void)f, (void)sequence;
    *id = kind == set_kind ? SET_ID : SET_ID + 1;
    *set = (struct dsdn_signer_set){.kind = kind, .members = members[0], .count = kind == set_kind ? MEMBERS : 1};
    return true;
}

void __wrap_dsdn_follow_status(const void *f, struct dsdn_follow_status *status);
void __wrap_dsdn_follow_status(const void *f, struct dsdn_follow_status *status)
{
    (void)f;
    *status = (struct dsdn_follow_status){.next = NEXT};
}

const struct dsdn_signed *__wrap_dsdn_signer_find(const void *f, uint64_t sequence);
const struct dsdn_signed *__wrap_dsdn_signer_find(const void *f, uint64_t sequence)
{
    (void)f;
    return sequence == SEQUENCE ? written : NULL;
}

uint64_t __wrap_dsdn_signer_floor(const void *f);
uint64_t __wrap_dsdn_signer_floor(const void *f)
{
    (void)f;
    return FLOOR;
}

static int begin(void **unused)
{
    (void)unused;
    past = (struct dsdn_past){.genesis = genesis, .key = &key};
    set_kind = DSDN_SET_QUORUM;
    written = NULL;
    bitmap[0] = 1 << 2;
    bitmap[1] = 1 << 0 | 1 << (PLACE - 8);
    return 0;
}

/* Shows a certificate whose third signature is this key's of batch `signed_for`.  True: the validator stops signing. */
static bool stops(uint64_t sequence, uint64_t signed_for)
{
    uint8_t digest[32];
    dsdn_certificate_message(genesis, SET_ID, signed_for, hash, digest);
    dsdn_sign(&key, digest, signatures[2]);
    const struct dsdn_certificate c = {.set_id = SET_ID, .member_count = MEMBERS, .signer_count = 3, .bitmap = bitmap, .signatures = signatures[0]};
    dsdn_past_saw(&past, sequence, hash, &c);
    return past.from == UINT64_MAX;
}

static bool allows(uint64_t sequence, bool takeover)
{
    struct dsdn_batch batch = {.header = {.sequence = sequence, .publisher = {!takeover}}};
    struct dsdn_error why = DSDN_ERROR_INIT;
    memcpy(batch.hash, hash, 32);
    bool allowed = dsdn_past_allows(&past, &batch, &why);
    assert_int_equal(why.code, allowed ? DSDN_OK : DSDN_E_INCOMPLETE);
    return allowed;
}

static void only_a_real_signature_counts(void **unused)
{
    assert_false(stops(SEQUENCE, SEQUENCE + 1));
    assert_false(stops(FLOOR - 1, FLOOR - 1));
    assert_true(stops(FLOOR, FLOOR));
    begin(unused);
    set_kind = DSDN_SET_EMERGENCY;
    assert_true(stops(SEQUENCE, SEQUENCE));
    begin(unused);
    bitmap[1] = 1 << 0 | 1 << (PLACE + 1 - 8);
    assert_false(stops(SEQUENCE, SEQUENCE));
}

static void a_recorded_signature_is_no_surprise(void **unused)
{
    struct dsdn_signed record = {.lock.takeover = true};
    (void)unused;
    written = &record;
    assert_false(stops(SEQUENCE, SEQUENCE));
    record.lock.takeover = false;
    memcpy(record.lock.hash, hash, 32);
    assert_false(stops(SEQUENCE, SEQUENCE));
    record.lock.hash[31] ^= 1;
    assert_true(stops(SEQUENCE, SEQUENCE));
    assert_false(allows(SEQUENCE, false));
    record.lock.hash[31] ^= 1;
    assert_true(allows(SEQUENCE, false));
}

static void signing_resumes_after_the_next_batch_of_a_current_log(void **unused)
{
    (void)unused;
    dsdn_past_current(&past);
    assert_true(allows(0, false));
    assert_true(stops(SEQUENCE, SEQUENCE));
    assert_false(allows(NEXT + 1, false) || allows(NEXT, true));
    dsdn_past_current(&past);
    assert_true(!allows(NEXT, false) && allows(NEXT, true) && allows(NEXT + 1, false));
    assert_false(stops(NEXT, NEXT));
    assert_true(stops(NEXT + 1, NEXT + 1));
}

static void a_certificate_counts_only_for_its_set_and_its_members(void **state)
{
    (void)state;
    assert_true(stops(SEQUENCE, SEQUENCE));
    for (uint8_t i = 0; i < 3; i++) {
        const struct dsdn_certificate c = {.set_id = SET_ID - (i == 0),
                                           .member_count = PLACE + (i != 1),
                                           .bitmap = bitmap,
                                           .signatures = signatures[0]};
        past.from = 0;
        dsdn_past_saw(&past, SEQUENCE, hash, &c);
        assert_int_equal(past.from != 0, i == 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_a_real_signature_counts, begin),
        cmocka_unit_test_setup(a_recorded_signature_is_no_surprise, begin),
        cmocka_unit_test_setup(signing_resumes_after_the_next_batch_of_a_current_log, begin),
        cmocka_unit_test_setup(a_certificate_counts_only_for_its_set_and_its_members, begin),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){3});
    memcpy(members[PLACE], key.public_key, 32);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
