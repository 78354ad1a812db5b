/* link: --wrap=dsdn_archive_append_blob */
/* Copying heights into an archive, with a scripted reader and clock in place of the real ones. */
#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/reader.h"
#include "adapters/primary_proof.h"
#include "net/clock.h"
#include "tests/support/scratch.h"

static struct dsdn_reader {
    uint64_t wanted, gap_ms, due_ms;
    int failure;
    bool open;
} script;
static uint64_t now_ms = 1000000;
static uint8_t proof[DSDN_ARCHIVE_CONTENT_MAX + 1];
static unsigned section_cnt, section_max;

uint64_t clock_ticks(void)
{
    return now_ms;
}

int dsdn_reader_new(const struct dsdn_reader_options *o, struct dsdn_reader **reader,
                    struct dsdn_error *error)
{
    (void)error;
    assert_true(o->endpoint_cnt == 1 && o->endpoints->timeout_ms == 9 && o->proofs);
    assert_string_equal(o->endpoints->url, "url");
    assert_string_equal(o->endpoints->token_file, "token");
    assert_string_equal(o->chain_id, "chain");
    assert_true(o->to == 7 && o->pin_height == 7 && o->pin_hash[31] == 2 && o->ns[28] == 3);
    script.wanted = o->from;
    script.due_ms = now_ms + script.gap_ms;
    script.open = true;
    *reader = &script;
    return DSDN_OK;
}

void dsdn_reader_free(struct dsdn_reader *reader)
{
    reader->open = false;
}

uint64_t dsdn_reader_wanted(const struct dsdn_reader *reader)
{
    return reader->wanted;
}

int dsdn_reader_next(struct dsdn_reader *reader, uint32_t timeout_ms, struct dsdn_da_height *height,
                     enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    (void)answer, (void)error;
    now_ms += timeout_ms;
    if (now_ms < reader->due_ms) return reader->failure;
    reader->due_ms = now_ms + reader->gap_ms;
    *height = (struct dsdn_da_height){.height = reader->wanted++, .proof = {proof, sizeof proof}};
    return DSDN_OK;
}

/* Each proof takes two sections. */
__typeof__(dsdn_archive_append_blob) __wrap_dsdn_archive_append_blob;
int __wrap_dsdn_archive_append_blob(struct dsdn_archive_writer *w, enum dsdn_archive_kind kind, uint64_t key,
                                    const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    (void)w, (void)error;
    assert_true(kind == DSDN_ARCHIVE_PROOF && key == 5 + section_cnt / 2);
    assert_ptr_equal(bytes, section_cnt % 2 ? proof + DSDN_ARCHIVE_CONTENT_MAX : proof);
    assert_int_equal(len, section_cnt % 2 ? 1 : DSDN_ARCHIVE_CONTENT_MAX);
    return section_cnt++ == section_max ? DSDN_E_NO_SPACE : DSDN_OK;
}

static void heights_are_copied_until_an_error_or_two_silent_minutes(void **state)
{
    static const struct {
        uint64_t gap_ms;
        int failure;
        bool stop;
        unsigned section_max, section_cnt;
        int rc;
    } cases[] = {{120000, DSDN_E_AGAIN, false, 9, 6, DSDN_OK},
                 {120001, DSDN_E_AGAIN, false, 9, 0, DSDN_E_AGAIN},
                 {1000, DSDN_E_IO, false, 9, 0, DSDN_E_IO},
                 {0, 0, true, 9, 0, DSDN_E_INTERRUPTED},
                 {0, 0, false, 2, 3, DSDN_E_NO_SPACE}};
    static const uint8_t hash[32] = {[31] = 2}, ns[DSDN_NAMESPACE_LEN] = {[28] = 3};
    const struct dsdn_genesis genesis = {
        .event = {.da_chain_id = {(const uint8_t *)"chains", 5}, .da_namespace = ns}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        atomic_bool stop = cases[i].stop;
        const struct dsdn_primary_span span = {.url = "url",
                                               .token_file = "token",
                                               .timeout_ms = 9,
                                               .genesis = &genesis,
                                               .from = 5,
                                               .to = 7,
                                               .to_hash = hash,
                                               .stop = &stop};
        script = (struct dsdn_reader){.gap_ms = cases[i].gap_ms, .failure = cases[i].failure};
        section_cnt = 0;
        section_max = cases[i].section_max;
        assert_int_equal(dsdn_primary_prove(&span, NULL, NULL, NULL), cases[i].rc);
        assert_int_equal(section_cnt, cases[i].section_cnt);
        assert_false(script.open);
    }
    assert_int_equal(dsdn_height_keep(NULL, hash, &(struct dsdn_da_height){.height = 5}, NULL, NULL),
                     DSDN_E_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heights_are_copied_until_an_error_or_two_silent_minutes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
