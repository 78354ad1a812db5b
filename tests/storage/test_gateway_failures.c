/* What a gateway answers when nodes fail or lie, or a file changes during a response. */
#include "tests/storage/gateway_rig.h"

static void nodes_are(enum kind kind)
{
    for (uint32_t i = 0; i < NODES; i++) nodes[i].kind = kind;
}

static void one_node_is_enough(void **unused)
{
    (void)unused;
    static const enum kind kinds[] = {DEAD, SILENT, WRONG_LEAVES};
    for (size_t k = 0; k < 3; k++)
        for (uint32_t good = 0; good < NODES; good++) {
            gateway_open(0, 0);
            nodes_are(kinds[k]);
            nodes[good].kind = HONEST;
            struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
            assert_int_equal(answer_of(get)->status, 200);
            assert_int_equal(body_of(get, BIG, big), BIG);
            dsdn_get_free(get);
            gateway_close();
        }
}

/* Before the first byte there is an answer that says what is wrong. */
static void nobody_gives_it(void **unused)
{
    (void)unused;
    static const struct {
        enum kind kind;
        int status;
    } cases[] = {{DEAD, 502}, {SILENT, 504}, {WRONG_LEAVES, 502}};
    for (size_t i = 0; i < 3; i++) {
        gateway_open(0, 0);
        nodes_are(cases[i].kind);
        struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
        const struct dsdn_gateway_answer *a = answer_of(get);
        assert_int_equal(a->status, cases[i].status);
        assert_string_equal(header_of(a, "Retry-After"), "10");
        assert_non_null(strstr(a->message, "zone-0, "));
        assert_non_null(strstr(a->message, "zone-2"));
        dsdn_get_free(get);
        gateway_close();
    }
}

/* Nobody has to wait until he knows that. */
static void dead_ones_are_told_soon(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    nodes_are(DEAD);
    for (int i = 0; i < 10; i++) {
        uint64_t since = now;
        struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
        assert_int_equal(answer_of(get)->status, 502);
        assert_true(now - since < 2000);
        dsdn_get_free(get);
    }
    nodes[1].kind = SILENT; /* it may only be slow */
    struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 504);
    dsdn_get_free(get);
    gateway_close();
}

/* After it the body ends early, with nothing in it that is not the file's. */
static void lost_on_the_way(void **unused)
{
    (void)unused;
    static const enum kind kinds[] = {DEAD, SILENT, WRONG_LEAVES};
    for (size_t i = 0; i < 3; i++) {
        gateway_open(0, 2 << 20); /* little is read ahead */
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.range = "bytes=300000-"});
        assert_int_equal(answer_of(get)->status, 206);
        nodes_are(kinds[i]);
        uint64_t got = body_of(get, BIG - 300000, big + 300000);
        assert_true(got > 0 && got < BIG - 300000);
        dsdn_get_free(get);
        gateway_close();
    }
}

static void back_in_time(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 200);
    nodes_are(DEAD);
    for (int i = 0; i < 1500; i++) turn();
    nodes_are(HONEST);
    assert_int_equal(body_of(get, BIG, big), BIG);
    dsdn_get_free(get);
    gateway_close();
}

/* A file that is not what its first chunk says does not end. */
static void whole_files_have_their_hash(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(LIE, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 200);
    assert_true(body_of(get, BIG - 1, big) < BIG - 1);
    dsdn_get_free(get);
    gateway_close();
}

/* What was proven once is not hashed again; other chunks in its place are. */
static void other_chunks_are_found_out(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    for (int i = 0; i < 2; i++) {
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        assert_int_equal(answer_of(get)->status, 200);
        assert_int_equal(body_of(get, BIG, big), BIG);
        dsdn_get_free(get);
    }
    /* The last chunk of the file becomes one with a byte more in front, as an owner could declare it. */
    const uint8_t object[32] = {LARGE + 2, 9};
    uint32_t row = dsdn_query_chunk(&state, dsdn_object_find(&state, object), 3);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(&state, row);
    struct stored *c = chunks;
    while (!dsdn_equal32(c->key, k->chunk)) c++;
    const struct stored before = *c;
    uint8_t *other = malloc(c->size);
    assert_non_null(other);
    memcpy(other, c->bytes, c->size);
    other[0] ^= 1;
    c->bytes = other;
    for (uint32_t i = 0; i < dsdn_leaves(c->size); i++)
        dsdn_leaf_hash(other + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size(c->size, i), c->hashes[i]);
    dsdn_leaves_root(c->hashes[0], dsdn_leaves(c->size), c->root);
    memcpy(k->leaf_root, c->root, 32);
    struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 200);
    static uint8_t room[100000];
    uint64_t at = 0;
    ssize_t got;
    while (at < BIG && (got = dsdn_get_read(get, room, sizeof room, now)) != DSDN_GET_BREAK) {
        if (got == DSDN_GET_WAIT) turn();
        at += (uint64_t)got;
    }
    assert_true(at < BIG);
    dsdn_get_free(get);
    *c = before;
    memcpy(k->leaf_root, c->root, 32);
    free(other);
    gateway_close();
}

static void chunks_that_change_during_a_response_prove_nothing(void **unused)
{
    (void)unused;
    uint8_t *root =
        dsdn_chunk_edit(&state,
                        dsdn_query_chunk(&state, dsdn_object_find(&state, (uint8_t[32]){LARGE + 2, 9}), 1))
            ->leaf_root;
    gateway_open(0, 0);
    for (int round = 0; round < 4;
         round++) { /* only the third proves the file, so only the fourth is not hashed */
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        assert_int_equal(answer_of(get)->status, 200);
        uint64_t at = body_of(get, CHUNK_BYTES, big);
        *root ^= round != 2;
        assert_int_equal(at + body_of(get, BIG - at, big + at) == BIG, round < 3);
        *root ^= round != 2;
        dsdn_get_free(get);
    }
    gateway_close();
}

static void requests_end_in_any_order(void **unused)
{
    (void)unused;
    struct dsdn_get *get[3];
    gateway_open(0, 0);
    nodes_are(SILENT);
    for (int i = 0; i < 3; i++) get[i] = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    dsdn_get_free(get[1]);
    dsdn_get_free(get[0]);
    assert_true(answer_of(get[2])->status >= 502);
    dsdn_get_free(get[2]);
    gateway_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_node_is_enough),
        cmocka_unit_test(nobody_gives_it),
        cmocka_unit_test(dead_ones_are_told_soon),
        cmocka_unit_test(lost_on_the_way),
        cmocka_unit_test(back_in_time),
        cmocka_unit_test(whole_files_have_their_hash),
        cmocka_unit_test(other_chunks_are_found_out),
        cmocka_unit_test(chunks_that_change_during_a_response_prove_nothing),
        cmocka_unit_test(requests_end_in_any_order),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
