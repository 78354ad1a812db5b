/* link: --wrap=dsdn_follow_engine --wrap=dsdn_engine_state --wrap=dsdn_follow_status --wrap=dsdn_follow_store
 * --wrap=dsdn_answer_text
 * --wrap=dsdn_follow_sequencer --wrap=dsdn_sequencer_finality --wrap=dsdn_store_position
 * --wrap=dsdn_store_read --wrap=outage_pending */
/* The coordinator's routes that anybody may read: what they find, and how much of the log they read for it.
 */
#include "tests/support/placement_world.h"

#include "products/network/coordinator/api.h"
#include "tests/support/fail_call.h"

static struct dsdn_state world;
static const struct coordinator_options options = {.api = &(struct coordinator_api){.fallback = false}};
static struct api api;
static struct coordinator c = {.seq.options = &options, .api = &api};
static unsigned status, reads;
static uint8_t branch; /* changes every batch, as a rollback can */
static char answer[1 << 16];

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, NULL;
}

INSTEAD(const struct dsdn_state *, dsdn_engine_state, (const struct dsdn_engine *e))
{
    return (void)e, &world;
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    return (void)f, NULL;
}

INSTEAD(const struct dsdn_sequencer *, dsdn_follow_sequencer, (const struct dsdn_follow *f))
{
    return (void)f, NULL;
}

INSTEAD(enum dsdn_finality, dsdn_sequencer_finality, (const struct dsdn_sequencer *s, uint64_t sequence))
{
    return (void)s, (void)sequence, DSDN_FINALITY_QUORUM;
}

INSTEAD(uint64_t, outage_pending, (const struct sequencer *self))
{
    return (void)self, 300;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    (void)f;
    *out = (struct dsdn_follow_status){.included = 100, .next = 400};
}

static const uint8_t *batch_at(uint64_t sequence)
{
    static uint8_t batch[DSDN_BATCH_FIXED_LEN];
    dsdn_store64(batch, sequence);
    batch[8] = branch;
    return batch;
}

INSTEAD(int, dsdn_store_position,
        (struct dsdn_store * store, uint64_t sequence, struct dsdn_position *position, ERROR))
{
    (void)store, (void)why;
    *position = (struct dsdn_position){.len = 0};
    dsdn_batch_hash(batch_at(sequence), position->hash);
    return DSDN_OK;
}

INSTEAD(int, dsdn_store_read,
        (struct dsdn_store * store, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record,
         ERROR))
{
    (void)store, (void)buffer, (void)why;
    *record = (struct dsdn_record){.batch = batch_at(sequence), .len = sequence + (size_t)1000 * branch};
    reads++;
    return DSDN_OK;
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned code, const char *type, struct dsdn_text *text))
{
    (void)r, (void)type;
    status = code;
    (void)snprintf(answer, sizeof answer, "%s", text->bytes);
    dsdn_text_free(text);
}

static void a_pending_batch_is_read_once(void **state)
{
    (void)state;
    for (branch = 0; branch < 2; branch++) {
        reads = 0;
        for (int i = 0; i < 2; i++) {
            api_fallback_pending(&c, &(struct dsdn_request){.body = NULL});
            assert_non_null(strstr(answer, branch ? "\"bytes\":1355," : "\"bytes\":355,"));
            assert_null(strstr(answer, "\"original_sequence\":356"));
            assert_int_equal(reads, 256);
        }
    }
}

static void an_object_is_found_by_key_or_by_a_unique_hash(void **state)
{
    static const uint8_t endings[] = {1, 2, 3, 2}; /* of the hashes of the objects with the keys 1 to 4 */
    static const struct {
        uint8_t name[32], key;
        unsigned status;
    } rows[] = {{{2}, 2, 0},
                {{9, [31] = 1}, 1, 0},
                {{9, [31] = 3}, 3, 0},
                {{9, [31] = 2}, 0, 409},
                {{9, [31] = 4}, 0, 404},
                {{8}, 0, 404}};
    (void)state;
    world_begin(&world, 5);
    for (size_t i = 0; i < sizeof endings; i++) {
        const uint8_t key[32] = {(uint8_t)(i + 1)}, root[32] = {9, [31] = endings[i]};
        world_chunk(&world, key, key, 3);
        memcpy(dsdn_object_edit(&world, dsdn_object_find(&world, key))->root, root, 32);
    }
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char name[65];
        uint32_t row;
        status = 0;
        dsdn_hex_encode(rows[i].name, 32, name);
        bool found = api_object(&api, &(struct dsdn_request){.body = NULL}, name, &row);
        assert_int_equal(found ? dsdn_object_at(&world, row)->object[0] : 0, rows[i].key);
        assert_int_equal(status, rows[i].status);
    }
    dsdn_state_free(&world);
}

static void a_missing_proof_shows_no_local_path(void **state)
{
    (void)state;
    c.recovery = (struct recovery){.dir = "/dev/null/secret"};
    dsdn_fail(&c.recovery.trouble, DSDN_E_IO, "writing %s", c.recovery.dir);
    for (; c.recovery.made.end < 2; c.recovery.made.end++) {
        api_fallback_proof(&c, &(struct dsdn_request){.body = NULL});
        assert_int_equal(status, c.recovery.made.end ? 503 : 404);
        assert_null(strstr(answer, "secret"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_pending_batch_is_read_once),
                                       cmocka_unit_test(a_missing_proof_shows_no_local_path),
                                       cmocka_unit_test(an_object_is_found_by_key_or_by_a_unique_hash)};
    api.c = &c;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
