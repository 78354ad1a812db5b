/* builder_rig.h: an image builder that works in an empty folder, with a cache of 1 MiB. */
#ifndef DSDN_TESTS_BUILDER_RIG_H
#define DSDN_TESTS_BUILDER_RIG_H

#include "products/compute/client/images/build.h"
#include "log/store/system/remove_tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SHELL(command) assert_int_equal(system("set -e; " command), 0) /* NOLINT(cert-env33-c) */
#define FILE_AT(name)                                                                                        \
    {                                                                                                        \
        name, name                                                                                           \
    }
#define PROJECT(base_name, list)                                                                             \
    (&(struct local_project){                                                                                \
        .base = (base_name), .folder = "p", .files = (list), .file_cnt = sizeof(list) / sizeof *(list)})

static const struct dsdn_options options;
static struct image_builder builder;
static struct dsdn_error why;
static char folder[64];

static inline int begin(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, "/tmp/dsdn-builder-XXXXXX");
    builder = (struct image_builder){.options = &options};
    (void)umask(022);
    return !mkdtemp(folder) || chdir(folder) || setenv("XDG_CACHE_HOME", folder, 1) ||
           setenv("DSDN_IMAGE_CACHE_MIB", "1", 1);
}

static inline int end(void **state)
{
    (void)state;
    image_builder_close(&builder);
    return chdir("/") || dsdn_remove_tree(folder, NULL);
}

static inline void append(const char *path, const char *text)
{
    FILE *file = fopen(path, "a");
    assert_true(file && fputs(text, file) >= 0 && !fclose(file));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
