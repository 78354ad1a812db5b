/* The gateway's cache of manifests: what it admits, and how much it keeps. */
#include "log/hash.h"
#include "products/storage/gateway/private.h"
#include "tests/support/scratch.h"

enum { SIZE = 1000, MANIFEST_LEN = 16 + 48 + 1 + SIZE, ROOM = 3 };

static struct dsdn_gateway gateway = {.o.memory_max = 8 * ROOM * MANIFEST_LEN};

static uint8_t *manifest(uint32_t number, uint8_t content[32])
{
    static uint8_t head[DSDN_FILE_HEAD_MAX], inside[SIZE];
    struct dsdn_file file = {.size = SIZE, .name = "a"};
    uint8_t *bytes = malloc(MANIFEST_LEN);
    dsdn_store32(inside, number);
    dsdn_sha256(inside, SIZE, file.hash);
    uint32_t head_len = dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head);
    assert_int_equal(dsdn_file_manifest(&file, head, head_len, inside, NULL, bytes), MANIFEST_LEN);
    dsdn_sha256(bytes, MANIFEST_LEN, content);
    return bytes;
}

static void only_the_public_manifest_of_the_log_is_kept(void **unused)
{
    uint8_t content[32], *bytes = manifest(0, content);
    struct head *head;
    (void)unused;
    content[31] ^= 1;
    assert_int_equal(head_keep(&gateway, content, bytes, MANIFEST_LEN, 1, &head, NULL), DSDN_E_PROOF);
    bytes = manifest(0, content);
    assert_int_equal(head_keep(&gateway, content, bytes, MANIFEST_LEN, 2, &head, NULL), DSDN_E_MALFORMED);
    bytes = manifest(0, content);
    bytes[9] = DSDN_FILE_AES;
    bytes[10] = 1; /* reader */
    dsdn_sha256(bytes, MANIFEST_LEN, content);
    assert_int_equal(head_keep(&gateway, content, bytes, MANIFEST_LEN, 1, &head, NULL), DSDN_E_FORMAT);
    assert_true(!head && !gateway.heads_len);
}

static void a_head_in_use_outlives_its_place(void **unused)
{
    struct head *first = NULL, *head;
    uint8_t content[32];
    (void)unused;
    for (uint32_t i = 0; i < 200; i++) {
        uint8_t *bytes = manifest(i / 2, content); /* two requests fetched it at once */
        assert_int_equal(head_keep(&gateway, content, bytes, MANIFEST_LEN, 1, &head, NULL), DSDN_OK);
        assert_ptr_equal(head_find(&gateway, content), head);
        assert_int_equal(head->refs, 3);
        head_drop(head);
        if (first) head_drop(head);
        if (!first) first = head;
        content[31] ^= 1; /* the same place */
        assert_null(head_find(&gateway, content));
        uint64_t kept = 0;
        for (uint32_t k = 0; k < HEADS; k++) kept += gateway.heads[k] != NULL;
        assert_in_range(kept, i < 2 * ROOM ? i / 2 + 1 : ROOM - 1, ROOM);
        assert_int_equal(gateway.heads_len, kept * MANIFEST_LEN);
    }
    heads_free(&gateway);
    assert_true(!gateway.heads_len && first->refs == 1 && first->inside.len == SIZE && dsdn_load32(first->inside.bytes) == 0);
    head_drop(first);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_public_manifest_of_the_log_is_kept), cmocka_unit_test(a_head_in_use_outlives_its_place)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
