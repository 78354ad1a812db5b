/* The follower, story by story: the cases of protocol.md, section 15, that it has to survive. */
#include "statemachine/follow_owner.h"
#include "tests/support/follow_one.h"

#include <sodium.h>

/* ---- the ordinary day ---- */

static void test_an_ordinary_day(void **state)
{
    (void)state;
    begin(NULL);
    assert_int_equal(dsdn_follow_want(fol.f), START);
    int tip = GENESIS;
    for (uint64_t h = 101; h <= 130; h++) {
        net_block(&net, h);
        if (h % 3 == 0) net_direct(&net, (int)(h % USERS), h, 1 + (uint32_t)h % 3);
        if (h % 5 == 0) net_blob(&net, NULL, 0), net_blob(&net, "garbage", 7);
        if (h % 2) tip = publish(tip, h);
    }
    fol_read(&fol, 130);
    fol_is_at(&fol, tip);
    struct dsdn_follow_status s = status_now();
    assert_int_equal(s.start, START);
    assert_int_equal(s.complete, 130);
    assert_int_equal(s.newest.time_ms, 130 * BLOCK_MS);
    assert_int_equal(s.next, 15);
    assert_int_equal(s.included, 15);
    assert_int_equal(s.settled, 12); /* included at 123, closed at 129 */
    assert_int_equal(s.durable, 15);
    assert_int_equal(s.want, 131);
    assert_int_equal(fol.seen[DSDN_FOLLOW_APPLIED], 15);
    assert_int_equal(fol.seen[DSDN_FOLLOW_EVIDENCE], 0);

    /* The index knows where the settled ones are. */
    struct dsdn_index *index = dsdn_store_index(dsdn_follow_store(fol.f));
    struct dsdn_da_reference reference;
    enum dsdn_finality level;
    size_t cnt;
    need(dsdn_index_references(index, 11, &reference, 1, &cnt, &error));
    assert_int_equal(cnt, 1);
    assert_int_equal(reference.height, 123);
    need(dsdn_index_finality(index, 11, &level, &error));
    assert_int_equal(level, DSDN_FINALITY_SETTLED);
    need(dsdn_index_finality(index, 12, &level, &error));
    assert_int_equal(level, DSDN_FINALITY_NONE);

    struct dsdn_origin origin;
    assert_true(dsdn_follow_origin(fol.f, 130, &origin));
    assert_memory_equal(origin.hash, header_at(130).hash, 32);
    assert_false(dsdn_follow_origin(fol.f, 131, &origin));

    /* Nothing is read twice for nothing after a restart, and nothing appended twice. */
    fol_restart(&fol);
    assert_int_equal(fol.report.checkpoint, 12);
    assert_int_equal(fol.report.replayed, 0);
    assert_int_equal(status_now().next, 12);
    assert_int_equal(dsdn_follow_want(fol.f), 123); /* behind the origin of batch 11 */
    fol_read(&fol, 130);
    assert_int_equal(fol.known, 3);
    fol_is_at(&fol, tip);
    end();
}

static void test_wrong_calls(void **state)
{
    (void)state;
    begin(NULL);
    assert_int_equal(fol_feed(&fol, 101), DSDN_E_USAGE);
    struct dsdn_da_height h;
    struct dsdn_da_blob none[1];
    net_height(&net, START, &h, none);
    h.hash[0] ^= 1;
    assert_int_equal(dsdn_follow_height(fol.f, &h, &error), DSDN_E_CHAIN);
    says(&error, DSDN_E_CHAIN, "at height 100 does not match the genesis");
    fol_read(&fol, 102);
    net_height(&net, 101, &h, none);
    need(dsdn_follow_height(fol.f, &h, &error));
    h.time_ms++;
    assert_int_equal(dsdn_follow_height(fol.f, &h, &error), DSDN_E_CHAIN);
    says(&error, DSDN_E_CHAIN, "differs from the one read earlier");
    fol_read(&fol, 103);
    struct dsdn_follow *second = NULL;
    assert_int_equal(dsdn_follow_open(&fol.options, &second, NULL, &error), DSDN_E_LOCKED);
    struct dsdn_place place = {.source = DSDN_FOLLOW_SOURCES};
    assert_int_equal(dsdn_follow_blob(fol.f, &place, (const uint8_t *)"x", 1, NULL, &error), DSDN_E_USAGE);
    struct dsdn_direct_selection selection = {0};
    struct dsdn_origin origin = header_at(101);
    assert_int_equal(dsdn_follow_select(fol.f, &origin, 0, &selection, &error), DSDN_E_USAGE);
    fol_stop(&fol);
    fol.options.genesis.len = 0;
    fol.options.dir = "/nonexistent/log";
    assert_int_equal(dsdn_follow_open(&fol.options, &second, NULL, &error), DSDN_E_NOT_FOUND);
    fol.options.dir = fol.dir.text;
    fol_start(&fol); /* the directory knows its genesis */
    assert_int_equal(dsdn_follow_want(fol.f), START);
    end();
}

/* ---- what makes a batch invalid ---- */

/* A bad batch in the place of batch 3, refused with a reason; then the honest one. */
static void refused(struct net_batch bad, int code, const char *part)
{
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 103);
    net_direct(&net, 0, 101, 1);
    net_direct(&net, 1, 101, 1);
    net_block(&net, 104);
    bad.parent = tip;
    if (!bad.origin) bad.origin = 103;
    bad.invalid = true;
    int rival = net_make(&net, &bad);
    net_post(&net, rival, false);
    tip = publish(tip, 105);
    fol_read(&fol, 105);
    says(&fol.evidence, code, part);
    assert_int_equal(fol.evidence.sequence, 3);
    assert_int_equal(status_now().refused, 1);
    fol_is_at(&fol, tip);
    uint8_t kind;
    struct dsdn_buffer buffer = {0};
    bool kept = false;
    for (uint8_t slot = 0;
         !dsdn_index_evidence(dsdn_store_index(dsdn_follow_store(fol.f)), 3, slot, &kind, &buffer, &error);
         slot++)
        kept |= kind == DSDN_EVIDENCE_INVALID && buffer.len == net.nodes[rival].len &&
                memcmp(buffer.bytes, net.nodes[rival].bytes, buffer.len) == 0;
    assert_true(kept);
    dsdn_buffer_free(&buffer);
    end();
}

static void test_refusals(void **state)
{
    (void)state;
    refused((struct net_batch){.leave_out = 1}, DSDN_E_DIRECT, "at height 103 index 1 is left out");
    refused((struct net_batch){.leave_out = 2, .pool = 3}, DSDN_E_DIRECT,
            "at height 103 index 2 is left out");
    refused((struct net_batch){.stand_still = true, .pool = 3}, DSDN_E_DIRECT,
            "at height 103 index 1 is left out");
    refused((struct net_batch){.lie_hash = true}, DSDN_E_TIME, "names a header at height 103");
    refused((struct net_batch){.lie_ms = -1}, DSDN_E_TIME, "the header at height 103 has 618000");
    refused((struct net_batch){.lie_ms = 1, .time_ms = 618005}, DSDN_E_TIME, "the header at height 103 has 618000");
    refused((struct net_batch){.pool = 2, .bad_bundle = true}, DSDN_E_SIGNATURE, "bundle's signature");
    refused((struct net_batch){.origin = 101}, DSDN_E_TIME, "decreases");
}

static bool is_own_batch(void *node, uint64_t sequence, const uint8_t hash[32])
{
    (void)sequence;
    uint8_t own[32];
    dsdn_batch_hash(((const struct net_node *)node)->bytes, own);
    return dsdn_equal32(hash, own);
}

static void go_on(void *self, size_t bytes)
{
    (void)self, (void)bytes;
}

static void run_here(void *self, void (*step)(void *argument), void *argument)
{
    (void)self;
    step(argument);
}

/* A forged bundle shows which of two rivals is checked. */
static void test_an_owner_answers_only_for_its_own_batch(void **state)
{
    static const struct dsdn_follow_owner owner = {is_own_batch, go_on, run_here, run_here};
    (void)state;
    begin(NULL);
    const int tip = chain_of(GENESIS, 101, 103);
    const int rival = net_make(&net, &(struct net_batch){.parent = tip, .origin = 103, .pool = 1, .bad_bundle = true, .invalid = true});
    const int own = net_make(&net, &(struct net_batch){.parent = tip, .origin = 103, .pool = 2, .bad_bundle = true});
    net_block(&net, 104);
    net_post(&net, rival, false);
    net_post(&net, own, false);
    dsdn_follow_set_owner(fol.f, &owner, &net.nodes[own]);
    fol_read(&fol, 104);
    assert_int_equal(status_now().refused, 1);
    assert_true(is_own_batch(&net.nodes[own], 0, dsdn_head(dsdn_engine_state(dsdn_follow_engine(fol.f)))->batch_hash));
    end();
}

/* ---- origins ---- */

static void test_frozen_origin(void **state)
{
    (void)state;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 102);
    for (uint64_t h = 103; h <= 110; h++) { /* goes on with the origin of 101 */
        net_block(&net, h);
        if (h <= 101 + LAG) {
            tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = 101, .pool = 1});
            net_post(&net, tip, false);
        }
    }
    fol_read(&fol, 110);
    fol_is_at(&fol, tip);
    int frozen = net_make(&net, &(struct net_batch){.parent = tip, .origin = 101, .pool = 2});
    net_block(&net, 111);
    net_post(&net, frozen, false);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip); /* too late for a bare batch */
    net_block(&net, 141);
    net_post(&net, frozen, true);
    fol_read(&fol, 150);
    fol_is_at(&fol, frozen); /* its signers looked at their clocks */
    end();
}

static void test_future_origin(void **state)
{
    (void)state;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 102);
    net_block(&net, 103);
    int ahead = net_make(&net, &(struct net_batch){.parent = tip, .origin = 106});
    net_post(&net, ahead, false);
    fol_read(&fol, 103);
    fol_is_at(&fol, tip);
    net_block(&net, 107);
    net_post(&net, ahead, false); /* now its origin is behind it */
    fol_read(&fol, 107);
    fol_is_at(&fol, ahead);
    end();
}

/* ---- rivals ---- */

static void test_rollback_beyond_a_checkpoint(void **state)
{
    (void)state;
    begin(NULL);
    int root = chain_of(GENESIS, 101, 105), tip = root;
    for (uint64_t h = 106; h <= 110;
         h++) { /* two batches a height: the first certified rival undoes eleven */
        tip = publish(tip, h);
        tip = publish(tip, h);
    }
    int rival = net_make(&net, &(struct net_batch){.parent = root, .origin = 106, .pool = 6});
    fol_read(&fol, 110);
    fol_is_at(&fol, tip);
    net_block(&net, 111);
    net_post(&net, rival, true);
    fol_read(&fol, 111);
    fol_is_at(&fol, rival);
    assert_int_equal(fol.seen[DSDN_FOLLOW_ROLLED_BACK], 1);
    assert_int_equal(fol.rolled_back_to, 5);
    assert_int_equal(fol.evidence_kind, DSDN_EVIDENCE_EQUIVOCATION);
    tip = chain_of(rival, 112, 125);
    fol_read(&fol, 125);
    fol_is_at(&fol, tip);

    /* Settled long ago: neither a certificate of the loser nor a restart changes anything. */
    net_block(&net, 126);
    net_post(&net, 6, true);
    fol_read(&fol, 130);
    fol_restart(&fol);
    fol_read(&fol, 130);
    fol_is_at(&fol, tip);
    assert_int_equal(fol.seen[DSDN_FOLLOW_ROLLED_BACK], 1);
    end();
}

/* A restart finds a batch in the log that the primary never got, and there another one of the same length. */
static void test_another_in_the_log(void **state)
{
    (void)state;
    begin(NULL);
    int root = chain_of(GENESIS, 101, 102);
    fol_read(&fol, 102);
    int lost = net_make(&net, &(struct net_batch){.parent = root, .origin = 102, .pool = 1});
    int won = net_make(&net, &(struct net_batch){.parent = root, .origin = 102, .pool = 2});
    assert_int_equal(net.nodes[lost].len, net.nodes[won].len);
    fol_certified(&fol, lost);
    fol_is_at(&fol, lost);
    net_block(&net, 103);
    net_post(&net, won, false);
    fol_restart(&fol);
    fol_read(&fol, 103);
    fol_is_at(&fol, won);
    end();
}

/* Two certificates of one sequence, the second behind close(parent): evidence and an alarm, no more. */
static void test_late_second_certificate(void **state)
{
    (void)state;
    begin(NULL);
    int root = chain_of(GENESIS, 101, 102);
    int first = net_make(&net, &(struct net_batch){.parent = root, .origin = 102, .pool = 1});
    int second = net_make(&net, &(struct net_batch){.parent = root, .origin = 102, .pool = 2});
    net_block(&net, 103);
    net_post(&net, first, true);
    net_block(&net, 105);
    net_post(&net, second, true);
    fol_read(&fol, 106);
    fol_is_at(&fol, first);
    says(&fol.alarm, DSDN_E_EQUIVOCATION, "");
    assert_int_equal(fol.seen[DSDN_FOLLOW_ROLLED_BACK], 0);
    fol_read(&fol, 115);
    assert_int_equal(status_now().settled, 3);
    net_block(&net, 116);
    net_post(&net, second, true);
    fol_read(&fol, 120);
    fol_is_at(&fol, first);
    end();
}

/* Killed between signing and posting: the publisher's second header comes only when the first cannot count
 * any more. */
static void test_signed_and_not_posted(void **state)
{
    (void)state;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 103);
    int lost = net_make(&net, &(struct net_batch){.parent = tip, .origin = 103, .pool = 1});
    net_block(&net, 103 + LAG + 2);
    int other = net_make(&net, &(struct net_batch){.parent = tip, .origin = 103 + LAG + 1, .pool = 2});
    net_post(&net, other, false);
    net_post(&net, lost, false); /* it turns up after all */
    fol_read(&fol, net.now);
    fol_is_at(&fol, other);
    assert_int_equal(fol.seen[DSDN_FOLLOW_EVIDENCE], 0);
    end();
}

/* One header with two good signatures is one batch. */
static void sign_again(const uint8_t seed[32], const uint8_t public_key[32], const uint8_t digest[32],
                       uint8_t out[64])
{
    uint8_t az[64], r[32], k[64], wide[64], scalar[32], product[32];
    crypto_hash_sha512_state h;
    crypto_hash_sha512(az, seed, 32);
    az[0] &= 248, az[31] &= 63, az[31] |= 64;
    memset(wide, 0, sizeof wide);
    memcpy(wide, az, 32);
    crypto_core_ed25519_scalar_reduce(scalar, wide);
    memset(wide, 7, sizeof wide); /* any nonce but the one of RFC 8032 */
    crypto_core_ed25519_scalar_reduce(r, wide);
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(out, r), 0);
    crypto_hash_sha512_init(&h);
    crypto_hash_sha512_update(&h, out, 32);
    crypto_hash_sha512_update(&h, public_key, 32);
    crypto_hash_sha512_update(&h, digest, 32);
    crypto_hash_sha512_final(&h, k);
    crypto_core_ed25519_scalar_reduce(k, k);
    crypto_core_ed25519_scalar_mul(product, k, scalar);
    crypto_core_ed25519_scalar_add(out + 32, product, r);
}

static void test_one_header_signed_twice(void **state)
{
    (void)state;
    const uint8_t seed[32] = {1, 0xf0};
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 103), last = tip;
    struct net_node *m = &net.nodes[tip];
    uint8_t digest[32], *copy = malloc(m->len);
    memcpy(copy, m->bytes, m->len);
    dsdn_batch_message(copy, digest);
    sign_again(seed, net.authority.public_key, digest, copy + DSDN_HEADER_LEN);
    assert_true(dsdn_verify(NULL, net.authority.public_key, digest, copy + DSDN_HEADER_LEN));
    assert_memory_not_equal(copy, m->bytes, m->len);
    net_block(&net, 104);
    net_blob(&net, copy, m->len);
    tip = chain_of(tip, 105, 106);
    fol_read(&fol, 106);
    fol_is_at(&fol, tip);
    assert_int_equal(fol.seen[DSDN_FOLLOW_EVIDENCE], 0);

    /* Another follower meets the other signature; so does this one after a restart: the same log. */
    struct fol other;
    fol_open(&other, &net);
    uint8_t *kept = NULL;
    for (int i = 0; i < net.blob_cnt; i++)
        if (net.blobs[i].len == m->len && memcmp(net.blobs[i].bytes, m->bytes, m->len) == 0) {
            kept = net.blobs[i].bytes;
            net.blobs[i].bytes = copy;
        }
    assert_non_null(kept);
    fol_read(&other, 106);
    fol_is_at(&other, tip);
    fol_restart(&fol);
    fol_read(&fol, 106);
    fol_is_at(&fol, tip);
    assert_int_equal(fol.known, (uint64_t)net.nodes[tip].header.sequence + 1);
    free(kept);
    (void)last;
    fol_close(&other);
    end();
}

/* ---- other sources ---- */

static void test_provisional(void **state)
{
    (void)state;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 103);
    fol_read(&fol, 103);
    net_block(&net, 105);
    net_direct(&net, 0, 101, 1);
    int good = net_make(&net, &(struct net_batch){.parent = tip, .origin = 105});
    net_block(&net, 107);
    net_direct(&net, 1, 101, 1);
    int bad =
        net_make(&net, &(struct net_batch){.parent = good, .origin = 107, .leave_out = 1, .invalid = true});
    /* The primary stands at 103; certified batches are here already. */
    fol_certified(&fol, good);
    fol_certified(&fol, bad);
    assert_int_equal(fol.provisional, 2);
    assert_int_equal(status_now().next, 5);
    assert_int_equal(status_now().included, 3);
    fol_read(&fol, 106);
    assert_int_equal(status_now().next, 5);
    fol_read(&fol, 107);
    fol_is_at(&fol, good);
    says(&fol.evidence, DSDN_E_DIRECT, "at height 107 index 0 is left out");
    assert_int_equal(fol.rolled_back_to, 4);

    /* What the state refuses is not applied provisionally either. */
    int worse = net_make(
        &net,
        &(struct net_batch){.parent = good, .origin = 120, .pool = 1, .bad_bundle = true, .invalid = true});
    fol_certified(&fol, worse);
    fol_is_at(&fol, good);
    says(&fol.evidence, DSDN_E_SIGNATURE, "");
    end();
}

/* ---- halting, and networks without a primary ---- */

static void test_upgrade_required(void **state)
{
    (void)state;
    static struct dsdn_catalogue old;
    old = dsdn_catalogue;
    old.version = DSDN_PROTOCOL(0, 9, 9);
    old.versions = NULL;
    begin(NULL);
    chain_of(GENESIS, 101, 102);
    fol_stop(&fol);
    fol.options.catalogue = &old;
    fol_start(&fol);
    fol_read(&fol, 102);
    assert_int_equal(fol.seen[DSDN_FOLLOW_HALTED], 1);
    says(&fol.alarm, DSDN_E_UPGRADE_REQUIRED, "protocol version 1.0.0 is active; this program supports 0.9.9");
    assert_int_equal(fol.alarm.sequence, 0);
    assert_int_equal(dsdn_follow_want(fol.f), DSDN_HEIGHT_NONE);
    assert_true(status_now().halted);
    fol_stop(&fol);
    fol.options.catalogue = &dsdn_catalogue; /* upgraded */
    fol_start(&fol);
    fol_read(&fol, 102);
    assert_int_equal(status_now().next, 2);
    end();
}

static void test_without_a_primary(void **state)
{
    (void)state;
    net_open(&net, false, NULL);
    fol_open(&fol, &net);
    assert_int_equal(dsdn_follow_want(fol.f), DSDN_HEIGHT_NONE);
    int tip = GENESIS;
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 300; i++) {
            struct dsdn_place place = {.source = 0};
            tip = net_make(&net, &(struct net_batch){.parent = tip, .pool = i % 7 ? 0 : 1});
            net_state(&net, tip);
            need(dsdn_follow_blob(fol.f, &place, net.nodes[tip].bytes, net.nodes[tip].len, NULL, &error));
            fol_listen(&fol);
            if (net.node_cnt == NODES_MAX) break;
        }
        fol_is_at(&fol, tip);
        fol_restart(&fol);
        assert_int_equal(status_now().next, net.nodes[tip].header.sequence + 1);
    }
    fol_is_at(&fol, tip);
    struct dsdn_da_height h = {.height = 1};
    assert_int_equal(dsdn_follow_height(fol.f, &h, &error), DSDN_E_USAGE);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_ordinary_day),
        cmocka_unit_test(test_wrong_calls),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_an_owner_answers_only_for_its_own_batch),
        cmocka_unit_test(test_frozen_origin),
        cmocka_unit_test(test_future_origin),
        cmocka_unit_test(test_rollback_beyond_a_checkpoint),
        cmocka_unit_test(test_another_in_the_log),
        cmocka_unit_test(test_late_second_certificate),
        cmocka_unit_test(test_signed_and_not_posted),
        cmocka_unit_test(test_one_header_signed_twice),
        cmocka_unit_test(test_provisional),
        cmocka_unit_test(test_upgrade_required),
        cmocka_unit_test(test_without_a_primary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
