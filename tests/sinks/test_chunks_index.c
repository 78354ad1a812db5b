/* The index of the chunk store grows as needed, also while it is read, and takes little address space. */
#include "sinks/chunks/kept.h"
#include "tests/support/chunks_util.h"

#include <pthread.h>
#include <stdatomic.h>

enum { ROWS = 2000, AT_ONCE = 100 }; /* of 8 KiB each: the map has to double several times */

static struct kept *index_of_store;
static atomic_bool written;
static atomic_uint failed_reads;

static void *read_until_written(void *unused)
{
    static const uint8_t first[32];
    static struct kept_row row;
    while (!written) failed_reads += dsdn_kept_get(index_of_store, KEPT_STORED, first, &row, NULL) != 0;
    return unused;
}

static void add_rows(uint32_t from)
{
    static const struct kept_row row = {.size = DSDN_CHUNK_MAX, .leaf_cnt = DSDN_LEAVES_MAX};
    uint8_t chunks[AT_ONCE][32] = {{0}};
    struct kept_change changes[AT_ONCE];
    for (uint32_t i = 0; i < AT_ONCE; i++) {
        dsdn_store32(chunks[i], from + i);
        changes[i] = (struct kept_change){.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = chunks[i], .row = &row};
    }
    must(dsdn_kept_change(index_of_store, changes, AT_ONCE, test_error()));
}

static uint64_t mapped_bytes(void)
{
    char line[1024];
    uint64_t sum = 0;
    FILE *maps = fopen("/proc/self/maps", "r");
    assert_non_null(maps);
    while (fgets(line, sizeof line, maps)) {
        char *rest;
        uint64_t from = strtoull(line, &rest, 16);
        if (strstr(line, "data.mdb")) sum += strtoull(rest + 1, NULL, 16) - from;
    }
    assert_int_equal(fclose(maps), 0);
    return sum;
}

static void the_map_grows(void **unused)
{
    (void)unused;
    struct path dir = scratch_make();
    struct kept_total totals[KEPT_KINDS];
    pthread_t reader;
    bool fresh;
    must(dsdn_kept_open(dir.text, node_id, false, &index_of_store, &fresh, test_error()));
    assert_in_range(mapped_bytes(), 1, 4 << 20);
    add_rows(0);
    assert_int_equal(pthread_create(&reader, NULL, read_until_written, NULL), 0);
    for (uint32_t i = AT_ONCE; i < ROWS; i += AT_ONCE) add_rows(i);
    written = true;
    assert_int_equal(pthread_join(reader, NULL), 0);
    assert_int_equal(failed_reads, 0);
    dsdn_kept_close(index_of_store);

    must(dsdn_kept_open(dir.text, node_id, true, &index_of_store, &fresh, test_error()));
    add_rows(ROWS);
    dsdn_kept_totals(index_of_store, totals);
    assert_int_equal(totals[KEPT_STORED].cnt, ROWS + AT_ONCE);
    assert_in_range(mapped_bytes(), 16 << 20, 256 << 20);
    dsdn_kept_close(index_of_store);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_map_grows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
