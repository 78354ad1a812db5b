/* A node's index of chunks by content agrees with a scan of the table. */
#include "tests/support/view_files.h"

#include "roles/duties/former.h"
#include "sinks/node/content_index.h"

enum { CHUNKS = 250, CONTENTS = 100, CHANGES = 1500 };

static bool scan_finds(const uint8_t content[32])
{
    for (uint32_t row = 0; row < rig.s->tables[dsdn_TABLE_chunk].row_end; row++) {
        const uint8_t *former = dsdn_former_content(rig.s, row);
        if (former && dsdn_equal32(former, content)) return true;
    }
    return false;
}

static void the_index_follows_inserted_deleted_and_reused_rows(void **unused)
{
    struct content_index index = {.links = NULL};
    uint32_t object = rig_file('F', 1, CHANGES), found = 0, asked = 0;
    unsigned seed = 1;
    (void)unused;
    for (uint32_t change = 0; change < CHANGES; change++) {
        uint8_t id = (uint8_t)(1 + rand_r(&seed) % CHUNKS);
        if (dsdn_chunk_find(rig.s, KEY_OF(id)) == DSDN_NO_ROW)
            PUT(chunk, .chunk = ID(id), .object = object, .index = change, .size = 1,
                .content = {1, (uint8_t)(rand_r(&seed) % CONTENTS)});
        else if (rand_r(&seed) % 3)
            ERASE(chunk, id);
        else
            EDIT(chunk, id)->deleted = 1;
        if (rand_r(&seed) % 8) continue;
        assert_true(content_index_update(&index, rig.s));
        for (uint8_t content[32] = {1}; content[1] < CONTENTS; content[1]++, asked++) {
            bool has = content_index_has_former(&index, rig.s, content);
            assert_int_equal(has, scan_finds(content));
            found += has;
        }
    }
    assert_in_range(found, asked / 4, asked * 3 / 4);
    content_index_free(&index);
}

int main(void)
{
    const struct CMUnitTest tests[] = {VIEW_TEST(the_index_follows_inserted_deleted_and_reused_rows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
