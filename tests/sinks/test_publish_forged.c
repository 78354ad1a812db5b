/* A copy of a batch with the right header and anything else wrong counts neither for the signer's lock nor in
 * a committee member's report. */
#include "tests/support/follow_util.h"

#include "sinks/committee/stand.h"
#include "sinks/publish/signer.h"

enum { ORIGIN = START + 1, SEEN = START + 3, LATER = START + 100 };

static struct net net;
static struct fol fol;
static struct path dir;
static struct dsdn_signer_file *signer;
static int first;

/* The signer holds the first batch as a committee member does: without a signature. */
static int begin(void **state)
{
    uint8_t unsigned_copy[2048];
    struct dsdn_signer_report report;
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    (void)state;
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    first = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = ORIGIN, .pool = 1});
    dir = scratch_make();
    struct path file = sub(&dir, "signer");
    struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = file.text, .genesis = net.genesis.hash, .key = &net.authority};
    need(dsdn_signer_open(&options, &signer, &report, &error));
    memcpy(unsigned_copy, net.nodes[first].bytes, net.nodes[first].len);
    memset(unsigned_copy + DSDN_HEADER_LEN, 0, 64);
    need(dsdn_batch_decode(unsigned_copy, net.nodes[first].len, &batch, &error));
    need(dsdn_signer_hold(signer, &batch, ORIGIN, LAG, &answer, &error));
    return answer != DSDN_SIGN_LOCK;
}

static int end(void **state)
{
    (void)state;
    dsdn_signer_close(signer);
    scratch_remove(&dir);
    fol_close(&fol);
    net_close(&net);
    return 0;
}

/* Returns whether the signer counted the blob. */
static bool counts(const uint8_t *bytes, size_t len)
{
    dsdn_signer_saw(signer, fol.f, bytes, len, SEEN, header_at(SEEN).time_ms, LAG);
    const struct dsdn_signed *lock = dsdn_signer_find(signer, 0);
    assert_int_equal(lock->bytes == NULL, lock->included);
    assert_int_equal(dsdn_signer_allows(signer, 0, LATER, LATER, LAG), !lock->included);
    return lock->included;
}

static void only_the_intact_blob_counts(bool certified)
{
    size_t len;
    uint8_t *blob = net_carrier(&net, first, certified, &len);
    for (size_t at = 0; at < len; at++) {
        blob[at] ^= 1;
        if (counts(blob, len)) fail_msg("a copy with byte %zu of %zu changed was counted", at, len);
        blob[at] ^= 1;
    }
    assert_true(counts(blob, len));
    assert_int_equal(dsdn_signer_find(signer, 0)->certified, certified);
    free(blob);
}

static void damaged_bare_copies(void **state)
{
    (void)state;
    only_the_intact_blob_counts(false);
}

static void damaged_certified_copies(void **state)
{
    (void)state;
    only_the_intact_blob_counts(true);
}

static bool counts_with(uint32_t set, unsigned who)
{
    uint8_t blob[4096] = "DSDC";
    size_t at = 4 + net_certificate(&net, first, set, who, blob + 4);
    memcpy(blob + at, net.nodes[first].bytes, net.nodes[first].len);
    return counts(blob, at + net.nodes[first].len);
}

static void certificates_of_too_few_or_of_strangers(void **state)
{
    (void)state;
    assert_false(counts_with(0, 1)); /* one of three */
    assert_false(counts_with(1, 1)); /* a set that was never declared */
    assert_true(counts_with(DSDN_EMERGENCY_SET, 1));
}

static void a_member_reports_another_body(void **state)
{
    const struct net_node *node = &net.nodes[first];
    struct dsdn_stand sent = {.state = DSDN_STAND_HOLDS, .batch = {node->bytes, node->len}}, read;
    struct dsdn_signing about = {.sequence = 0};
    struct dsdn_buffer body = {NULL, 0, 0};
    (void)state;
    dsdn_batch_message(node->bytes, sent.digest);
    need(dsdn_stand_write(&sent, &body, &error));
    assert_true(dsdn_stand_read(&about, (struct dsdn_view){body.bytes, body.len}, &read));
    body.bytes[body.len - 1] ^= 1;
    assert_false(dsdn_stand_read(&about, (struct dsdn_view){body.bytes, body.len}, &read));
    dsdn_buffer_free(&body);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(damaged_bare_copies, begin, end),
        cmocka_unit_test_setup_teardown(damaged_certified_copies, begin, end),
        cmocka_unit_test_setup_teardown(certificates_of_too_few_or_of_strangers, begin, end),
        cmocka_unit_test_setup_teardown(a_member_reports_another_body, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
