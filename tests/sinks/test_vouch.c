/* A validator signs one batch of a sequence, and what was certified stays certified: whichever file operation fails, is the last
 * one, or is undone by a power loss. */
#include "tests/support/follow_util.h"
#include "tests/support/io_fault.h"

#include "sinks/fallback/shelf.h"
#include "sinks/publish/signer.h"

#define SIGNED       "signed"
#define CERTIFICATES "certificates"

static struct net net;
static struct dsdn_batch one, other; /* of one sequence */
static const uint8_t certificate[70] = {1, 2, 3};

static struct dsdn_signer_facts facts = {.complete = 1000, .origin_lag_max = LAG};

static int open_signer(struct fault *f, const char *dir, struct dsdn_signer_file **out)
{
    char path[8192];
    struct dsdn_signer_report report;
    snprintf(path, sizeof path, "%s/" SIGNED, dir);
    struct dsdn_signer_options o = {
        .io = f ? &f->io : &dsdn_io_system, .path = path, .genesis = net.genesis.hash, .key = &net.member[0], .witness = true};
    return dsdn_signer_open(&o, out, &report, &error);
}

static int open_shelf(struct fault *f, const char *dir, struct dsdn_shelf **out)
{
    char path[8192];
    snprintf(path, sizeof path, "%s/" CERTIFICATES, dir);
    return dsdn_shelf_open(f ? &f->io : &dsdn_io_system, path, net.genesis.hash, out, &error);
}

/* Signs one batch and keeps a certificate, for as long as the disk does its part.  Each is told only when it was promised. */
static void promise(struct fault *f, const char *dir, bool *vouched, bool *kept)
{
    struct dsdn_signer_file *signer = NULL;
    struct dsdn_shelf *shelf = NULL;
    enum dsdn_signer_answer answer = DSDN_SIGN_REFUSE;
    uint8_t signature[64];
    *vouched = !open_signer(f, dir, &signer) && !dsdn_signer_vouch(signer, &one, 0, &facts, &answer, signature, &error) &&
               answer == DSDN_SIGN_LOCK;
    *kept = !open_shelf(f, dir, &shelf) &&
            !dsdn_shelf_put(shelf, 7, one.hash, (struct dsdn_view){certificate, sizeof certificate}, &error);
    dsdn_signer_close(signer);
    dsdn_shelf_close(shelf);
}

static void check(const char *dir, bool vouched, bool kept)
{
    struct dsdn_signer_file *signer;
    struct dsdn_shelf *shelf;
    enum dsdn_signer_answer answer;
    uint8_t signature[64];
    need(open_signer(NULL, dir, &signer));
    need(dsdn_signer_vouch(signer, &other, 0, &facts, &answer, signature, &error));
    if (vouched) {
        assert_int_equal(answer, DSDN_SIGN_REFUSE);
        need(dsdn_signer_vouch(signer, &one, 0, &facts, &answer, signature, &error));
        assert_int_equal(answer, DSDN_SIGN_RESEND);
    }
    dsdn_signer_close(signer);
    need(open_shelf(NULL, dir, &shelf));
    if (kept) assert_int_equal(dsdn_shelf_find(shelf, 7, one.hash).len, sizeof certificate);
    dsdn_shelf_close(shelf);
}

static void every_operation(void **state)
{
    (void)state;
    uint32_t vouches = 0, keeps = 0;
    bool reached = true;
    for (uint64_t at = 1; reached; at++) {
        assert_true(at < 200);
        for (int kind = FAULT_NONE; kind <= FAULT_CRASH; kind++)
            for (int loss = 0; loss < FAULT_LOSSES; loss++) {
                struct path dir = scratch_make();
                struct fault *f = fault_new();
                uint64_t seed = at * 100 + (uint64_t)loss;
                bool vouched, kept;
                f->fail_at = at;
                f->kind = (enum fault_kind)kind;
                f->error = ENOSPC;
                promise(f, dir.text, &vouched, &kept);
                reached = f->calls >= at;
                fault_power_loss(f, (enum fault_loss)loss, &seed);
                fault_free(f);
                check(dir.text, vouched, kept);
                vouches += vouched;
                keeps += kept;
                scratch_remove(&dir);
            }
    }
    assert_true(vouches > 20 && keeps > 20);
}

/* What is settled is forgotten, and nothing else. */
static void settled(void **state)
{
    struct path dir = scratch_make();
    struct dsdn_shelf *shelf;
    (void)state;
    need(open_shelf(NULL, dir.text, &shelf));
    for (uint64_t i = 0; i < 10; i++)
        need(dsdn_shelf_put(shelf, i, one.hash, (struct dsdn_view){certificate, sizeof certificate}, &error));
    need(dsdn_shelf_settled(shelf, 4, &error));
    for (int again = 0; again < 2; again++) {
        for (uint64_t i = 0; i < 10; i++) assert_int_equal(dsdn_shelf_any(shelf, i), i >= 4);
        assert_int_equal(dsdn_shelf_find(shelf, 4, other.hash).len, 0);
        dsdn_shelf_close(shelf);
        need(open_shelf(NULL, dir.text, &shelf));
    }
    dsdn_shelf_close(shelf);
    scratch_remove(&dir);
}

int main(void)
{
    net_open(&net, true, NULL);
    int a = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    int b = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 2});
    need(dsdn_batch_decode(net.nodes[a].bytes, net.nodes[a].len, &one, &error));
    need(dsdn_batch_decode(net.nodes[b].bytes, net.nodes[b].len, &other, &error));
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_operation), cmocka_unit_test(settled)};
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    net_close(&net);
    return rc;
}
