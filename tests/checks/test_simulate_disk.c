/* The simulator finds a sync that is missing only if its disk loses what was not synced. */
#include "tests/support/store_util.h"

#include "tests/simulate/disk.h"

#include <fcntl.h>

static struct disk *disk;
static const struct dsdn_io *io;
static uint64_t seed = 1;

static const char *path_of(const char *name)
{
    static char path[64];
    snprintf(path, sizeof path, "%s/%s", disk_root(disk), name);
    return path;
}

/* A file with a durable name and "old" in it, to which more is written. */
static int file_with_old(void)
{
    int fd;
    disk = disk_new();
    io = disk_io(disk);
    must(dsdn_io_write_file(io, path_of("file"), "old", 3, test_error()));
    must(dsdn_io_open(io, path_of("file"), O_RDWR, 0, &fd, test_error()));
    must(dsdn_io_write_at(io, fd, "new, and more", 13, 0, path_of("file"), test_error()));
    return fd;
}

static void power_loss(enum disk_loss loss)
{
    disk_stop(disk, 0);
    disk_lose(disk, loss, &seed);
    disk_start(disk);
}

static void holds(const char *name, const char *text)
{
    uint8_t *bytes;
    size_t len;
    must(dsdn_io_read_file(io, path_of(name), 100, &bytes, &len, test_error()));
    assert_int_equal(len, strlen(text));
    assert_memory_equal(bytes, text, len);
    free(bytes);
}

static void what_was_written(void **state)
{
    (void)state;
    int fd = file_with_old();
    power_loss(DISK_NOTHING);
    holds("file", "old");
    disk_free(disk);
    for (int loss = DISK_NOTHING; loss < DISK_LOSSES; loss++) {
        fd = file_with_old();
        must(dsdn_io_sync(io, fd, path_of("file"), test_error()));
        power_loss((enum disk_loss)loss);
        holds("file", "new, and more");
        disk_free(disk);
    }
}

/* A file that was synced under a name that was not. */
static void names(void **state)
{
    (void)state;
    int fd = file_with_old();
    must(dsdn_io_open(io, path_of("fresh"), O_RDWR | O_CREAT, 0600, &fd, test_error()));
    must(dsdn_io_sync(io, fd, path_of("fresh"), test_error()));
    power_loss(DISK_NOTHING);
    assert_int_equal(dsdn_io_open(io, path_of("fresh"), O_RDONLY, 0, &fd, NULL), DSDN_E_NOT_FOUND);
    holds("file", "old");
    disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_was_written), cmocka_unit_test(names)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
