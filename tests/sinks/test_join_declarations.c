/* Which signed records count towards a checkpoint (sinks/join/signers.h). */
#include "tests/support/scratch.h"

#include "roles/dsdn.h"
#include "sinks/join/signers.h"

static const struct dsdn_declared declared = {.sequence = 5, .root = {6}};
static struct dsdn_sign_key key;
static struct dsdn_weighted_key validator = {.weight = 1};
static struct dsdn_signers signers = {.genesis = {1}, .validators = &validator, .cnt = 1};
static struct dsdn_batch_builder *builder;

/* A signed batch with one transaction, whose event has the payload of a declaration. */
static struct dsdn_view batch_with(int type_offset, uint8_t version, uint32_t surplus)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_checkpoint_declared];
    struct dsdn_header header = {.genesis = {1}};
    struct dsdn_view batch;
    uint8_t payload[64] = {0};
    uint32_t len;
    dsdn_batch_builder_reset(builder);
    memcpy(header.publisher, key.public_key, 32);
    assert_false(dsdn_event_encode(
        desc, 1, &(struct dsdn_ev_checkpoint_declared){.sequence = 5, .root = declared.root}, payload,
        sizeof payload, &len, NULL));
    assert_false(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key.public_key, 1, 0, NULL));
    assert_false(dsdn_batch_builder_event(builder, (uint16_t)(desc->type + type_offset), version, payload,
                                          len + surplus, NULL));
    assert_false(dsdn_batch_builder_end(builder, signers.genesis, &key, NULL));
    assert_false(dsdn_batch_builder_finish(builder, &header, &key, &batch, NULL));
    return batch;
}

static void only_a_real_declaration_counts_and_only_once(void **state)
{
    (void)state;
    static const struct {
        int type_offset;
        uint8_t version, surplus;
    } cases[] = {{0, 1, 0}, {-1, 1, 0}, {1, 1, 0}, {0, 2, 0}, {0, 1, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_view batch = batch_with(cases[i].type_offset, cases[i].version, cases[i].surplus);
        uint32_t len = (uint32_t)batch.len - DSDN_BATCH_FIXED_LEN, cnt;
        uint8_t records[1024] = {0}, *at = records;
        for (int twice = 0; twice < 2; twice++) {
            *at = DSDN_DECLARATION_BUNDLE;
            dsdn_store32(at + 1, len);
            at = mempcpy(at + 5, batch.bytes + DSDN_BATCH_FIXED_LEN, len);
        }
        at += 5; /* an empty record of an unknown kind */
        assert_int_equal(dsdn_signers_check(&signers, &declared,
                                            (struct dsdn_view){records, (size_t)(at - records)}, &cnt, NULL),
                         i ? DSDN_E_ROOT : DSDN_OK);
        assert_int_equal(cnt, !i);
    }
}

static void a_header_must_be_signed_by_a_sequencer(void **state)
{
    (void)state;
    const struct dsdn_view batch = batch_with(0, 1, 0);
    struct dsdn_header header;
    assert_false(dsdn_signers_signed(&signers, batch.bytes, &header));
    memcpy(signers.next_sequencer, key.public_key, 32);
    assert_true(dsdn_signers_signed(&signers, batch.bytes, &header));
    assert_false(dsdn_signers_signed(&signers, batch.bytes + 1, &header));
}

static void declarations_may_fill_their_limit(void **state)
{
    (void)state;
    struct dsdn_buffer all = {NULL, 0, 0};
    uint8_t *zeros = calloc(DSDN_DECLARATIONS_MAX, 1);
    const size_t lengths[] = {1, DSDN_DECLARATIONS_MAX - 17, 2, 1}; /* the short ones name no signer */
    for (size_t i = 0; i < 4; i++) {
        bool added;
        int rc = dsdn_declarations_add(&all, DSDN_DECLARATION_BUNDLE, (struct dsdn_view){zeros, lengths[i]},
                                       &added, NULL);
        assert_true(i == 2 ? rc == DSDN_E_TOO_LARGE : added);
    }
    dsdn_buffer_free(&all);
    free(zeros);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_real_declaration_counts_and_only_once),
        cmocka_unit_test(a_header_must_be_signed_by_a_sequencer),
        cmocka_unit_test(declarations_may_fill_their_limit),
    };
    dsdn_sign_key_from_seed(&key, declared.root);
    memcpy(validator.key, key.public_key, 32);
    builder = dsdn_batch_builder_new();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_batch_builder_free(builder);
    return failed;
}
