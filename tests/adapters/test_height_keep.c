/* link: --wrap=dsdn_archive_append_blob */
/* The sections that a height adds to an archive (adapters/celestia/verify/keep.h). */
#include "tests/support/scratch.h"

#include "adapters/celestia/verify/keep.h"
#include "log/batch.h"
#include "tests/support/fail_call.h"

static const uint8_t genesis[32] = {1};
static struct section {
    enum dsdn_archive_kind kind;
    uint64_t key;
    struct dsdn_view bytes;
} last;
static uint32_t section_cnt;

INSTEAD(int, dsdn_archive_append_blob,
        (struct dsdn_archive_writer * w, enum dsdn_archive_kind kind, uint64_t key, const uint8_t *bytes,
         size_t len, struct dsdn_error *error))
{
    (void)w, (void)error;
    last = (struct section){kind, key, {bytes, len}};
    section_cnt++;
    return DSDN_OK;
}

static void a_proof_that_fills_a_section_needs_no_second(void **state)
{
    (void)state;
    static uint8_t proof[DSDN_ARCHIVE_CONTENT_MAX + 1];
    for (uint32_t more = 0; more < 2; more++) {
        section_cnt = 0;
        assert_int_equal(dsdn_height_keep(NULL, genesis,
                                          &(struct dsdn_da_height){
                                              .height = 9, .proof = {proof, DSDN_ARCHIVE_CONTENT_MAX + more}},
                                          NULL, NULL),
                         0);
        assert_true(section_cnt == 1 + more && last.kind == DSDN_ARCHIVE_PROOF && last.key == 9);
        assert_ptr_equal(last.bytes.bytes + last.bytes.len, proof + DSDN_ARCHIVE_CONTENT_MAX + more);
    }
}

static void certificates_of_the_network_are_kept_and_raise_the_set(void **state)
{
    (void)state;
    static const struct {
        const char *magic;
        uint32_t set_id, len, highest;
        uint8_t network;
        bool kept;
    } cases[] = {{"DSDC", 6, 600, 6, 1, true},          {"DSDC", 4, 600, 5, 1, true},
                 {"DSDC", UINT32_MAX, 600, 5, 1, true}, {"DSDC", 6, 600, 5, 2, false},
                 {"DSDB", 6, 600, 5, 1, false},         {"DSDC", 6, 3, 5, 1, false},
                 {"DSDC", 6, 4, 5, 1, false},           {"DSDC", 6, 200, 5, 1, false}};
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.genesis = {1}, .sequence = 7};
    struct dsdn_sign_key key;
    struct dsdn_view batch;
    uint8_t bytes[600] = {0};
    const uint8_t signature[64] = {0}, *signatures[] = {signature};
    dsdn_sign_key_from_seed(&key, genesis);
    memcpy(header.publisher, key.public_key, 32);
    assert_int_equal(dsdn_batch_builder_finish(builder, &header, &key, &batch, NULL), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_da_blob blobs[] = {
            {.len = 9}, {.bytes = memcpy(bytes, cases[i].magic, 4), .len = cases[i].len}};
        const struct dsdn_da_height height = {.proof = {bytes, 1}, .blobs = blobs, .blob_cnt = 2};
        const size_t len = dsdn_certificate_encode(cases[i].set_id, signatures, 1, bytes + 4, 200);
        const uint8_t network[32] = {cases[i].network};
        uint32_t highest = 5;
        memcpy(bytes + 4 + len, batch.bytes, batch.len);
        assert_false(dsdn_height_keep(NULL, network, &height, &highest, NULL) ||
                     dsdn_height_keep(NULL, network, &height, NULL, NULL));
        assert_int_equal(highest, cases[i].highest);
        assert_int_equal(last.kind, cases[i].kept ? DSDN_ARCHIVE_CERTIFICATE : DSDN_ARCHIVE_PROOF);
        if (cases[i].kept)
            assert_true(last.key == 7 && last.bytes.bytes == bytes + 4 && last.bytes.len == len);
    }
    dsdn_batch_builder_free(builder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_proof_that_fills_a_section_needs_no_second),
        cmocka_unit_test(certificates_of_the_network_are_kept_and_raise_the_set),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
