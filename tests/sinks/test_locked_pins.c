/* Locked data that a node has lost: when the node pins it, how long its store keeps it, and where readers
 * look for it. */
#include "tests/support/rent_util.h"

#include "sinks/node/lock_watch.h"
#include "sinks/transfer/search.h"

#define log_open store_log_open /* both helpers have a function of this name */
#include "tests/support/chunks_util.h"
#undef log_open

#include <errno.h>

static struct chain chain;
static struct world disk;
static struct chunk kept;

/* ---- the store ---- */

static void trash(void)
{
    must(dsdn_chunks_drop(disk.s, kept.id, DSDN_DROP_TRASH, NOW, test_error()));
}

static int open_store(void **unused)
{
    (void)unused;
    world_make(&disk);
    kept = chunk_make(1, SMALL);
    return store(disk.s, &kept, NOW, NULL);
}

static int close_store(void **unused)
{
    (void)unused;
    free(kept.bytes);
    world_free(&disk);
    return 0;
}

static int pin(uint64_t days, uint64_t since_ms)
{
    struct locked_file file = {.size = kept.size, .until_ms = NOW + days * DAY};
    memcpy(file.content, kept.id, 32);
    return dsdn_chunks_pin_locked(disk.s, &file, since_ms, test_error());
}

static enum dsdn_pin_use as_spare(void *unused, const uint8_t chunk[32])
{
    (void)unused, (void)chunk;
    return DSDN_PIN_SPARE;
}

static bool outlasts_full_disk(uint64_t days)
{
    static uint8_t leaf[DSDN_LEAF_BYTES];
    size_t len;
    world_reopen(&disk);
    must(dsdn_chunks_tidy_pins(disk.s, NOW + days * DAY, as_spare, NULL, test_error()));
    dsdn_chunks_set_quota(disk.s, 1);
    must(dsdn_chunks_expire(disk.s, NOW + days * DAY, NULL, test_error()));
    return !dsdn_chunks_trash_read(disk.s, kept.id, 0, leaf, &len, NULL) && !memcmp(leaf, kept.bytes, len);
}

static void a_stored_file_gets_the_latest_date(void **unused)
{
    (void)unused;
    must(pin(30, NOW) || pin(60, NOW) || pin(1, NOW));
    assert_int_equal(count_files(&disk, "pins").cnt, 1);
    trash();
    assert_true(outlasts_full_disk(59));
    assert_false(outlasts_full_disk(60));
    assert_int_equal(count_files(&disk, "pins").cnt, 0);
    check_usage(&disk);
}

static void a_file_in_the_trash_keeps_its_first_date(void **unused)
{
    (void)unused;
    trash();
    must(pin(30, NOW) || pin(60, NOW));
    assert_true(outlasts_full_disk(29));
    assert_false(outlasts_full_disk(30));
}

static void older_trash_is_not_pinned(void **unused)
{
    (void)unused;
    trash();
    must(pin(30, NOW + 1));
    assert_false(outlasts_full_disk(0));
}

static void a_released_file_is_not_pinned_again(void **unused)
{
    (void)unused;
    trash();
    must(pin(30, NOW) || dsdn_chunks_release_locked(disk.s, test_error()) || pin(30, NOW));
    assert_int_equal(count_files(&disk, "trash").cnt, 1);
    assert_false(outlasts_full_disk(0));
}

static void spare_copies_keep_their_share_and_their_pins(void **unused)
{
    (void)unused;
    trash();
    must(pin(30, NOW));
    dsdn_chunks_set_share(disk.s, DSDN_PIN_MIN_BYTES, 0);
    must(dsdn_chunks_pin(disk.s, kept.id, kept.size, test_error()));
    must(dsdn_chunks_release_locked(disk.s, test_error()));
    assert_true(outlasts_full_disk(31));
}

static int renames_left;

static int rename_or_fail(void *self, const char *from, const char *to)
{
    errno = EIO;
    return renames_left-- ? dsdn_io_system.rename(self, from, to) : -1;
}

static void an_interrupted_pin_loses_nothing(void **unused)
{
    static struct dsdn_io io;
    struct dsdn_chunks_scrubbed scrubbed;
    (void)unused;
    trash();
    io = dsdn_io_system;
    io.rename = rename_or_fail;
    disk.options.io = &io;
    renames_left = -1;
    world_reopen(&disk);
    for (int done = 0; done < 2; done++) {
        renames_left = done;
        assert_int_equal(pin(30, NOW), DSDN_E_IO);
    }
    for (int i = 0; i < 256; i++) must(dsdn_chunks_scrub(disk.s, NOW, 1 << 20, &scrubbed, test_error()));
    assert_true(outlasts_full_disk(29));
}

/* ---- the log ---- */

static struct file file;

static int open_log(void **unused)
{
    (void)unused;
    rent_open(&chain,
              (struct chain_options){.version = 3, .parameters = {{"row_fee", 0}, {"storage_price", 0}}});
    file_make(&file, BOB, 1);
    gives(OK, file_declare(&chain, &file, 1));
    return file_place(&chain, &file) != 1;
}

static int close_log(void **unused)
{
    (void)unused;
    search_forget_names();
    chain_close(&chain);
    return 0;
}

static void lock_file(void)
{
    dsdn_object_edit(chain_state(&chain), dsdn_chunk_at(chain_state(&chain), file.row)->object)->locked_ms =
        77;
}

static struct dsdn_row_node *a_node(bool holder)
{
    uint32_t row = dsdn_chunk_at(chain_state(&chain), file.row)->holders[0];
    return dsdn_node_edit(chain_state(&chain), holder ? row : !row);
}

static bool becomes_due(struct lock_watch *w)
{
    w->due = false;
    lock_watch_look(w, chain_state(&chain), a_node(true)->id);
    return w->due;
}

static void only_losses_out_of_service_count(void **unused)
{
    struct lock_watch w = {0};
    struct dsdn_row_node *n = a_node(true);
    const struct dsdn_row_node before = *n;
    (void)unused;
    assert_true(becomes_due(&w)); /* it may have been away */
    n->replica_cnt = 9;
    assert_false(becomes_due(&w));
    n->retiring = 1;
    assert_false(becomes_due(&w));
    n->replica_cnt--;
    n->retiring = 0;
    assert_true(becomes_due(&w));
    n->status_ms = 5; /* it missed a whole quarantine */
    assert_true(becomes_due(&w));
    n->status = DSDN_NODE_QUARANTINED;
    n->replica_cnt--;
    assert_true(becomes_due(&w) && w.since_ms == dsdn_head(chain_state(&chain))->time_ms);
    w = (struct lock_watch){0};
    assert_true(becomes_due(&w) && w.since_ms == 5);
    *n = before;
}

static uint64_t pinned_until(bool holder)
{
    uint32_t cnt;
    struct locked_file *files = lock_watch_candidates(chain_state(&chain), a_node(holder)->id, &cnt);
    uint64_t until_ms = cnt ? files->until_ms : UINT64_MAX;
    free(files);
    return until_ms;
}

static void only_locked_chunks_without_a_replica_are_pinned(void **unused)
{
    (void)unused;
    assert_int_equal(pinned_until(false), UINT64_MAX);
    lock_file();
    assert_true(pinned_until(false) == 77 && pinned_until(true) == UINT64_MAX);
}

static bool name_node(const uint8_t id[32], const char *rest)
{
    char text[100];
    dsdn_hex_encode(id, 32, text);
    (void)snprintf(text + 64, sizeof text - 64, "%s", rest);
    return search_name_node(text);
}

static void a_search_has_named_nodes_first_and_closed_ones_for_locks(void **unused)
{
    const struct dsdn_state *s = chain_state(&chain);
    uint8_t nodes[SEARCH_NODES_MAX][32], one[1][32];
    uint32_t all = search_page(s, file.row, 0, SEARCH_NODES_MAX, nodes);
    (void)unused;
    a_node(false)->status = DSDN_NODE_CLOSED;
    assert_int_equal(search_page(s, file.row, 0, SEARCH_NODES_MAX, nodes), all - 1);
    lock_file();
    assert_int_equal(search_page(s, file.row, 0, SEARCH_NODES_MAX, nodes), all);
    assert_true(name_node(a_node(true)->id, "@a:1") && name_node(a_node(false)->id, "@b:1"));
    assert_int_equal(search_page(s, file.row, 0, SEARCH_NODES_MAX, nodes), all);
    assert_memory_equal(nodes[0], a_node(false)->id, 32);
    for (uint32_t page = 0; page < all; page++)
        assert_true(search_page(s, file.row, page, 1, one) && dsdn_equal32(*one, nodes[page]));
    assert_int_equal(search_page(s, file.row, all, 1, one), 0);
    a_node(false)->status = DSDN_NODE_ACTIVE;
}

static void names_have_a_form_and_a_limit(void **unused)
{
    const uint8_t id[32] = {0};
    char address[4];
    (void)unused;
    assert_false(search_name_node("ab@a:1") || name_node(id, "") || name_node(id, "=a:1") ||
                 name_node(id, "@a"));
    for (int i = 0; i <= SEARCH_NAMED_MAX; i++)
        assert_int_equal(name_node((uint8_t[32]){(uint8_t)i}, "@a:1"), i < SEARCH_NAMED_MAX);
    assert_true(name_node(id, "@b:2") && search_copy_address(id, address, sizeof address));
    assert_string_equal(address, "b:2");
}

#define STORE_TEST(name) cmocka_unit_test_setup_teardown(name, open_store, close_store)
#define LOG_TEST(name)   cmocka_unit_test_setup_teardown(name, open_log, close_log)

int main(void)
{
    const struct CMUnitTest tests[] = {STORE_TEST(a_stored_file_gets_the_latest_date),
                                       STORE_TEST(a_file_in_the_trash_keeps_its_first_date),
                                       STORE_TEST(older_trash_is_not_pinned),
                                       STORE_TEST(a_released_file_is_not_pinned_again),
                                       STORE_TEST(spare_copies_keep_their_share_and_their_pins),
                                       STORE_TEST(an_interrupted_pin_loses_nothing),
                                       LOG_TEST(only_losses_out_of_service_count),
                                       LOG_TEST(only_locked_chunks_without_a_replica_are_pinned),
                                       LOG_TEST(a_search_has_named_nodes_first_and_closed_ones_for_locks),
                                       LOG_TEST(names_have_a_form_and_a_limit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
