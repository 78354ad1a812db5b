/* link: dsdn_compute --wrap=syncfs --wrap=renameat2 --wrap=rename --wrap=dsdn_io_sync_parent
   --wrap=dsdn_io_write_at --wrap=fts_read --wrap=fchmodat --wrap=fchownat --wrap=mkdirat --wrap=geteuid */
/* The limits of envelopes and images (docs/formats/wasi.md), and folders when the file system fails. */
#include "tests/support/scratch.h"

#include "log/hash.h"
#include "products/compute/wasi/folder.h"
#include "products/compute/workload/workload.h"
#include "tests/support/fail_call.h"

#include <errno.h>
#include <fts.h>

static struct dsdn_error error;
static struct dsdn_wasi_files files;
static struct path dir;
static uint8_t *bytes;
static size_t len;
static bool cannot_exchange, edited_during_sync;
static int exchange_errno = EINVAL;

FAILS(dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR), (io, path, why))
FAILS(dsdn_io_write_at,
      (const struct dsdn_io *io, int fd, const void *p, size_t n, uint64_t at, const char *path, ERROR),
      (io, fd, p, n, at, path, why))

INSTEAD(int, syncfs, (int fd))
{
    (void)fd;
    if (edited_during_sync) spew_private("data/edit", "x");
    errno = EIO;
    return call_fails("syncfs", NULL) ? -1 : 0;
}

INSTEAD(int, renameat2, (int a, const char *from, int b, const char *to, unsigned flags))
{
    errno = cannot_exchange ? exchange_errno : EIO;
    return cannot_exchange || call_fails("renameat2", NULL) ? -1 : __real_renameat2(a, from, b, to, flags);
}

INSTEAD(int, rename, (const char *from, const char *to))
{
    errno = EIO;
    return call_fails("rename", NULL) ? -1 : __real_rename(from, to);
}

static int begin(void **unused)
{
    (void)unused;
    files.bytes_max = 1 << 20;
    cannot_exchange = edited_during_sync = false;
    dir = scratch_make();
    assert_int_equal(chdir(dir.text), 0);
    assert_int_equal(mkdir("data", 0700), 0);
    spew_private("data/old", "x");
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_wasi_files_free(&files);
    free(bytes);
    bytes = NULL;
    scratch_remove(&dir);
    return chdir("/");
}

/* content NULL: a directory. */
static int add(const char *path, const char *content)
{
    return dsdn_wasi_files_add(
        &files,
        &(struct dsdn_wasi_file){path, !content, {(const uint8_t *)content, content ? strlen(content) : 0}},
        &error);
}

static int pack(uint32_t alignment)
{
    free(bytes);
    return dsdn_wasi_image_pack(&files, alignment, &bytes, &len, &error);
}

static int envelope(struct dsdn_wasi_call call)
{
    free(bytes);
    return dsdn_wasi_envelope(&call, &bytes, &len, &error);
}

static void an_envelope_has_the_documented_layout(void **unused)
{
    static const char tail[] = "p\0ab\0A=\0DSDNDIR1\1\0\0\0\1\0\0\0\32\0\0\0\11\0\0\0xy\0\0\1\0\2\0\0\0fin";
    uint8_t head[80] = {0, 'D',      'S',      'D',      'W',      'A',      'S',      'I',
                        1, [12] = 2, [56] = 2, [60] = 5, [64] = 1, [68] = 3, [72] = 35};
    const struct dsdn_wasi_call call = {.name = "p",
                                        .arguments = (const char *[]){"ab"},
                                        .argument_cnt = 1,
                                        .environment = (const char *[]){"A="},
                                        .environment_cnt = 1,
                                        .input = {(const uint8_t *)"in", 2},
                                        .files = &files,
                                        .writable_root = true,
                                        .seed = "seed",
                                        .start_s = 9000000000};
    (void)unused;
    dsdn_store64(head + 16, 9000000000000000000);
    dsdn_sha256("seed", 4, head + 24);
    assert_int_equal(add("f", "xy"), DSDN_OK);
    assert_int_equal(envelope(call), DSDN_OK);
    assert_int_equal(len, sizeof head + sizeof tail - 1);
    assert_memory_equal(bytes, head, sizeof head);
    assert_memory_equal(bytes + sizeof head, tail, sizeof tail - 1);
    assert_int_equal(envelope((struct dsdn_wasi_call){.with_data = true}), DSDN_OK);
    assert_true(bytes[12] == 1 && dsdn_load64(bytes + 16) == 1767225600000000000 && dsdn_zero32(bytes + 24));
    assert_string_equal((char *)bytes + 80, "program");
}

static void invalid_calls_are_refused(void **unused)
{
    static const struct {
        const char *path, *content, *variable;
        bool with_data, refused;
    } cases[] = {{"data", NULL, "B=1", true, true},   {"data/x", "", "B=1", true, true},
                 {"data/x", "", "B=1", false, false}, {"database", "", "B=1", true, false},
                 {"tmp", "", "B=1", false, true},     {"tmp", NULL, "B=1", false, false},
                 {"x", "", "=1", false, true},        {"x", "", "B", false, true}};
    static uint8_t input[(16 << 20) - 88 + 1];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, dsdn_wasi_files_free(&files)) {
        const char *variables[] = {"A=1", cases[i].variable};
        assert_int_equal(add(cases[i].path, cases[i].content), DSDN_OK);
        int rc = envelope((struct dsdn_wasi_call){.environment = variables,
                                                  .environment_cnt = 2,
                                                  .files = &files,
                                                  .with_data = cases[i].with_data});
        assert_int_equal(rc, cases[i].refused ? DSDN_E_USAGE : DSDN_OK);
    }
    assert_int_equal(envelope((struct dsdn_wasi_call){.start_s = 9000000001}), DSDN_E_USAGE);
    assert_int_equal(envelope((struct dsdn_wasi_call){.input = {input, sizeof input - 1}}), DSDN_OK);
    assert_int_equal(envelope((struct dsdn_wasi_call){.input = {input, sizeof input}}), DSDN_E_TOO_LARGE);
}

static void expect_image(const uint8_t *image, size_t image_len, const char *refusal)
{
    assert_int_equal(dsdn_wasi_image_read((struct dsdn_view){image, image_len}, NULL, NULL, &error),
                     refusal ? DSDN_E_MALFORMED : DSDN_OK);
    if (refusal && !strstr(error.message, refusal)) fail_msg("expected \"%s\": %s", refusal, error.message);
}

static void writer_and_reader_have_the_same_limits_on_paths(void **unused)
{
    static const struct {
        uint8_t depth, name_len;
        const char *refusal;
    } cases[] = {{64, 1, NULL},
                 {65, 1, "invalid depth"},
                 {4, 255, NULL} /* 1,023 bytes */,
                 {5, 204, "too long"} /* 1,024 */};
    char long_name[257] = "";
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t image[4096] =
            {'D', 'S', 'D', 'N', 'D', 'I', 'R', '1', [9] = 4, [12] = cases[i].depth, [17] = 4},
                *at = image + 1024;
        char path[1100] = "", *name = path;
        for (uint8_t depth = 0; depth < cases[i].depth; depth++) {
            at = mempcpy(at, (uint8_t[8]){1, depth, cases[i].name_len}, 8);
            at = mempcpy(at, memset(name, 'a', cases[i].name_len), cases[i].name_len);
            name += cases[i].name_len;
            *name++ = depth + 1 < cases[i].depth ? '/' : 0;
        }
        dsdn_store32(image + 20, (uint32_t)(at - image - 1024));
        expect_image(image, sizeof image, cases[i].refusal);
        assert_int_equal(add(path, NULL), cases[i].refusal ? DSDN_E_USAGE : DSDN_OK);
    }
    assert_int_equal(add(memset(long_name, 'a', 256), ""), DSDN_E_USAGE);
    assert_int_equal(add(".../.a/a.", ""), DSDN_OK);
}

static void only_a_canonical_image_is_read(void **unused)
{
    static const struct {
        size_t at;
        uint8_t byte;
        const char *refusal;
    } cases[] = {{7, '2', "does not begin"},
                 {9, 2, "header"},
                 {9, 8, "header"},
                 {12, 0, "header"},
                 {14, 1, "header"},
                 {17, 3, "header"},
                 {20, 10, "no file"},
                 {20, 11, "it is truncated"},
                 {20, 8, "padding"},
                 {24, 1, "padding"},
                 {1023, 1, "padding"},
                 {2047, 1, "padding"},
                 {2048, 1, "entry is invalid"},
                 {2050, 0, "name is invalid"},
                 {2050, 2, "index is truncated"},
                 {2051, 1, "entry is invalid"},
                 {2052, 0, "no file"},
                 {2053, 4, "into the index"},
                 {2056, 0, "name is invalid"},
                 {2056, '.', "name is invalid"},
                 {2057, 1, "padding"},
                 {2057, 0, NULL}};
    (void)unused;
    assert_int_equal(add("a", "x"), DSDN_OK);
    assert_int_equal(pack(1024), DSDN_OK);
    assert_int_equal(len, 2057);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t image[2058] = {0};
        memcpy(image, bytes, len);
        image[cases[i].at] = cases[i].byte;
        expect_image(image, sizeof image, cases[i].refusal);
    }
    expect_image(bytes, 23, "does not begin");
    expect_image(bytes, 24, "it is truncated");
}

static void bytes_and_entries_are_limited(void **unused)
{
    char name[16];
    (void)unused;
    files.bytes_max = 3;
    assert_int_equal(add("a", "xx"), DSDN_OK);
    assert_int_equal(add("b", "xx"), DSDN_E_TOO_LARGE);
    assert_int_equal(add("c/d", "x"), DSDN_OK);
    files.bytes_max = 24 + 3 + 3 * 9;
    assert_int_equal(pack(1), DSDN_OK);
    files.bytes_max--;
    assert_int_equal(pack(1), DSDN_E_TOO_LARGE);
    files.bytes_max = 1 << 20;
    for (unsigned i = 3; i < 65536; i++) {
        snprintf(name, sizeof name, "%04x", i);
        assert_int_equal(add(name, ""), DSDN_OK);
    }
    assert_int_equal(pack(1024), DSDN_OK);
    expect_image(bytes, len, NULL);
    assert_int_equal(add("y", ""), DSDN_OK); /* the directory c counts only in the image */
    assert_int_equal(pack(1024), DSDN_E_TOO_LARGE);
    assert_int_equal(add("z", ""), DSDN_E_TOO_LARGE);
}

static void a_folder_is_mounted_where_the_option_says(void **unused)
{
    static const char *const cases[][2] = {{"data", "in/old"},  {"data/::/a/b//", "a/b/old"},
                                           {"data::/", "old"},  {"link", "in/old"},
                                           {"", NULL},          {"::/a", NULL},
                                           {"data::", NULL},    {"data::ab", NULL},
                                           {"data::/..", NULL}, {"data/old", NULL},
                                           {".", NULL} /* has a link */};
    (void)unused;
    assert_int_equal(symlink("data", "link"), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, dsdn_wasi_files_free(&files)) {
        struct dsdn_wasi_call call = {.files = &files};
        assert_int_equal(dsdn_wasi_folder_mount(&call, cases[i][0], NULL, &error),
                         cases[i][1] ? DSDN_OK : DSDN_E_USAGE);
        if (cases[i][1]) assert_string_equal(files.items[files.cnt - 1].path, cases[i][1]);
        assert_int_equal(call.writable_root, i == 2);
    }
    struct dsdn_wasi_call call = {.files = &files, .writable_root = true};
    assert_int_equal(dsdn_wasi_folder_mount(&call, "missing", NULL, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_wasi_folder_mount(&call, "data", "link/old", &error), DSDN_E_USAGE);
    assert_true(call.writable_root);
}

static void count_left_out(void *cnt, const char *path)
{
    assert_string_equal(path, "data/.env");
    ++*(int *)cnt;
}

static void a_virtual_environment_is_left_out_except_from_data(void **unused)
{
    int told = 0;
    struct dsdn_wasi_call call = {.files = &files, .left_out = count_left_out, .self = &told};
    (void)unused;
    assert_false(mkdir("data/.env", 0700) || symlink("lib", "data/.env/lib64"));
    spew_private("data/.env/pyvenv.cfg", "");
    assert_int_equal(dsdn_wasi_folder_mount(&call, "data::/", "key", &error), DSDN_OK);
    assert_true(told == 1 && files.cnt == 1);
    assert_string_equal(files.items[0].path, "old");
    assert_int_equal(dsdn_wasi_folder_mount(&call, "data/.env", NULL, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_wasi_folder_may_publish("data", "key", &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_wasi_folder_pack("data", &bytes, &len, &error), DSDN_E_USAGE);
}

static void keys_and_credentials_are_not_published(void **unused)
{
    static const struct {
        const char *name;
        size_t len;
        bool secret;
    } cases[] = {{"key", 65, true},     {"a.key", 65, true},   {"a.key", 64, false}, {"a.key", 66, false},
                 {"monkey", 65, false}, {".envy", 0, false},   {".hg", 0, true},     {".svn", 0, true},
                 {".gnupg", 0, true},   {".aws", 0, true},     {".netrc", 0, true},  {".npmrc", 0, true},
                 {".dsdn", 0, true},    {".dsdn-dev", 0, true}};
    const struct path data = sub(&dir, "data");
    (void)unused;
    spew_private("data.key", "beside the folder");
    assert_true(dsdn_wasi_folder_may_publish("/", "data.key", &error) && strstr(error.message, "secret key"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct path file = sub(&data, cases[i].name);
        spew(file.text, (uint8_t[66]){0}, cases[i].len);
        assert_int_equal(dsdn_wasi_folder_may_publish("data", "data.key", &error),
                         cases[i].secret ? DSDN_E_USAGE : DSDN_OK);
        assert_int_equal(unlink(file.text), 0);
    }
}

static int replace_data(void)
{
    uint8_t before[32];
    assert_int_equal(dsdn_wasi_folder_pack("data", &bytes, &len, &error), DSDN_OK);
    dsdn_workload_hash((struct dsdn_view){bytes, len}, before);
    assert_int_equal(add("new", "y"), DSDN_OK);
    assert_int_equal(pack(1024), DSDN_OK);
    return dsdn_wasi_folder_replace("data", (struct dsdn_view){bytes, len}, before, &error);
}

static void a_failed_replacement_loses_no_file(void **unused)
{
    static const struct {
        bool cannot_exchange;
        unsigned call;
        const char *name, *kept;
    } cases[] = {{false, 1, "dsdn_io_write_at", "data/old"},
                 {false, 2, "syncfs", "data/old"},
                 {false, 3, "renameat2", "data/old"},
                 {true, 3, "rename", "data/old"},
                 {true, 4, "rename", "data/old"},
                 {true, 5, "dsdn_io_sync_parent", "data/new"}};
    int claim;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(unused), begin(unused)) {
        cannot_exchange = cases[i].cannot_exchange;
        fail_call(cases[i].call, DSDN_E_IO);
        assert_int_equal(replace_data(), DSDN_E_IO);
        assert_string_equal(failed_name, cases[i].name);
        assert_int_equal(dsdn_wasi_folder_claim("data", NULL, &claim, &error), DSDN_OK);
        close(claim);
        assert_true(access(cases[i].kept, F_OK) == 0 && scratch_count("data") == 1 &&
                    scratch_count(".") == 1);
    }
    edited_during_sync = true;
    assert_int_equal(replace_data(), DSDN_E_EXISTS);
    assert_int_equal(scratch_count("data"), 2);
}

static int held = -1;

static void release_held(const char *folder)
{
    (void)folder;
    assert_int_equal(close(held), 0);
    held = -1;
}

static void a_claim_waits_only_for_the_same_folder(void **unused)
{
    int claim;
    (void)unused;
    assert_int_equal(dsdn_wasi_folder_claim(".", NULL, &claim, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_wasi_folder_claim("data/old", NULL, &claim, &error), DSDN_E_USAGE);
    assert_int_equal(symlink("missing", "link"), 0);
    assert_int_equal(dsdn_wasi_folder_claim("link", NULL, &claim, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_wasi_folder_claim("data", NULL, &held, &error), DSDN_OK);
    for (int same = 0; same < 2; same++) {
        assert_int_equal(dsdn_wasi_folder_claim(same ? "./data/" : "other", release_held, &claim, &error),
                         DSDN_OK);
        assert_int_equal(held == -1, same);
        close(claim);
    }
}

static void only_directories_keep_special_permissions(void **unused)
{
    static const struct {
        const char *path;
        mode_t before, after;
    } cases[] = {{"data", 02770, 02770}, {"data/tmp", 01577, 01777}, {"data/old", 06755, 0755}};
    uint8_t before[32];
    struct stat old, st;
    (void)unused;
    assert_int_equal(mkdir("data/tmp", 0700), 0);
    for (size_t i = 0; i < 3; i++)
        if (chown(cases[i].path, 1, 1) != 0) assert_int_equal(chown(cases[i].path, (uid_t)-1, getegid()), 0);
    for (size_t i = 0; i < 3; i++) assert_int_equal(chmod(cases[i].path, cases[i].before), 0);
    assert_int_equal(stat("data", &old), 0);
    assert_int_equal(dsdn_wasi_folder_pack("data", &bytes, &len, &error), DSDN_OK);
    dsdn_workload_hash((struct dsdn_view){bytes, len}, before);
    free(bytes);
    assert_true(!add("old", "changed") && !add("tmp", NULL) && !add("tmp2", "new"));
    assert_int_equal(dsdn_wasi_image_pack(&files, DSDN_WASI_BLOCK, &bytes, &len, &error), DSDN_OK);
    assert_int_equal(dsdn_wasi_folder_replace("data", (struct dsdn_view){bytes, len}, before, &error),
                     DSDN_OK);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(stat(cases[i].path, &st), 0);
        assert_int_equal(st.st_mode & 07777, cases[i].after);
        assert_true(st.st_uid == old.st_uid && st.st_gid == old.st_gid);
    }
    assert_true(stat("data/tmp2", &st) == 0 && st.st_gid == old.st_gid);
}

static void two_renames_replace_an_exchange(void **state)
{
    (void)state;
    static const int codes[] = {ENOSYS, EXDEV, EINVAL};
    for (int i = 0; i < 3; i++, end(state), begin(state)) {
        cannot_exchange = true;
        exchange_errno = codes[i];
        assert_true(!replace_data() && access("data/new", F_OK) == 0);
    }
}

static void permissions_do_not_pass_between_files_and_directories(void **state)
{
    (void)state;
    struct stat st;
    mode_t mask = umask(022);
    assert_true(mkdir("data/new", 0700) == 0 && !add("old", NULL) && !replace_data());
    assert_true(stat("data/new", &st) == 0 && (st.st_mode & 0777) == 0644);
    assert_true(stat("data/old", &st) == 0 && (st.st_mode & 0777) == 0755);
    umask(mask);
}

static int try_claim(const char *folder)
{
    int claim, rc = dsdn_wasi_folder_claim(folder, NULL, &claim, &error);
    if (claim >= 0) close(claim);
    return rc;
}

static void leftovers_are_removed_unless_they_are_the_only_copy(void **state)
{
    (void)state;
    assert_true(mkdir(".dsdn-data-data", 0700) == 0 && mkdir(".dsdn-data-data/old", 0700) == 0 &&
                !try_claim("data"));
    assert_true(mkdir(".dsdn-data-other", 0700) == 0 && !try_claim("other") && scratch_count(".") == 1);
    assert_true(symlink("data", ".dsdn-data-other") == 0 && try_claim("other") && scratch_count("data") == 1);
    assert_true(mkdir(".dsdn-data-data", 0700) == 0 && rename("data", ".dsdn-data-data/old") == 0);
    fail_named("rename", DSDN_E_IO);
    assert_int_equal(try_claim("data"), DSDN_E_IO);
    assert_true(!try_claim("data") && scratch_count("data") == 1);
}

static void unusable_paths_are_refused(void **state)
{
    (void)state;
    char option[PATH_MAX + 1] = "";
    struct dsdn_wasi_call call = {.files = &files};
    assert_true(try_claim("/proc") == DSDN_E_USAGE && strstr(error.message, "is a mount point"));
    assert_int_equal(try_claim("missing/data"), DSDN_E_NOT_FOUND);
    assert_true(try_claim("data/old/x") && strstr(error.message, "opening"));
    assert_true(dsdn_wasi_folder_pack("data/old/x", &bytes, &len, &error));
    assert_int_equal(dsdn_wasi_folder_mount(&call, memset(option, 'a', PATH_MAX), NULL, &error),
                     DSDN_E_USAGE);
    memset(option + sprintf(option, "data::/"), '/', DSDN_WASI_PATH_MAX);
    option[7 + DSDN_WASI_PATH_MAX] = 0;
    assert_int_equal(dsdn_wasi_folder_mount(&call, option, NULL, &error), DSDN_E_USAGE);
    option[6 + DSDN_WASI_PATH_MAX] = 0;
    assert_int_equal(dsdn_wasi_folder_mount(&call, option, NULL, &error), DSDN_OK);
    assert_int_equal(mkfifo("data/pipe", 0600), 0);
    assert_true(dsdn_wasi_folder_pack("data", &bytes, &len, &error) && strstr(error.message, "special file"));
}

/* These fail only when they are named. */
#define SYSTEM_CALL(call, parameters, arguments)                                                             \
    INSTEAD(int, call, parameters)                                                                           \
    {                                                                                                        \
        return failing.name && call_fails(#call, NULL) ? (errno = EIO, -1) : __real_##call arguments;        \
    }

SYSTEM_CALL(fchmodat, (int fd, const char *path, mode_t mode, int flags), (fd, path, mode, flags))
SYSTEM_CALL(fchownat, (int fd, const char *path, uid_t user, gid_t group, int flags),
            (fd, path, user, group, flags))
SYSTEM_CALL(mkdirat, (int fd, const char *path, mode_t mode), (fd, path, mode))

static void a_folder_is_not_replaced_without_its_directories_and_permissions(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++, end(state), begin(state)) {
        assert_false(add("old", "y") || add("empty", NULL));
        fail_named(i ? "fchmodat" : "mkdirat", DSDN_E_IO);
        failing.left += i == 2;
        assert_int_equal(replace_data(), DSDN_E_IO);
        assert_int_equal(scratch_count("data"), 1);
    }
}

static void the_set_group_id_bit_is_not_given_to_another_group(void **state)
{
    (void)state;
    struct stat st;
    assert_int_equal(chmod("data", 02700), 0);
    fail_named("fchownat", DSDN_E_IO);
    assert_true(!replace_data() && call_failed());
    assert_true(stat("data", &st) == 0 && !(st.st_mode & S_ISGID));
}

static int unreadable; /* the kind that files appear to have; -1: the walk fails */

INSTEAD(FTSENT *, fts_read, (FTS * tree))
{
    FTSENT *e = __real_fts_read(tree);
    if (!unreadable || !e || e->fts_info != FTS_F) return e;
    if (unreadable < 0) return errno = EIO, NULL;
    e->fts_info = (unsigned short)unreadable;
    e->fts_errno = EIO;
    return e;
}

static void a_folder_that_cannot_be_read_is_not_packed_in_part(void **state)
{
    (void)state;
    static const int kinds[] = {FTS_DNR, FTS_ERR, FTS_NS, -1};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++, unreadable = 0) {
        unreadable = kinds[i];
        assert_int_equal(dsdn_wasi_folder_pack("data", &bytes, &len, &error), DSDN_E_IO);
    }
    assert_true(dsdn_wasi_folder_add(&files, "", "", &error));
}

static bool other_user;

INSTEAD(uid_t, geteuid, (void))
{
    return __real_geteuid() + other_user;
}

static void a_leftover_of_another_user_is_not_restored(void **state)
{
    (void)state;
    assert_true(mkdir(".dsdn-data-data", 0700) == 0 && rename("data", ".dsdn-data-data/old") == 0);
    other_user = true;
    int rc = try_claim("data");
    other_user = false;
    assert_true(rc && access("data", F_OK) != 0);
}

static void a_folder_that_is_too_large_is_named(void **state)
{
    (void)state;
    files.bytes_max = 1;
    spew_private("data/more", "x");
    assert_int_equal(dsdn_wasi_folder_mount(&(struct dsdn_wasi_call){.files = &files}, "data", NULL, &error),
                     DSDN_E_TOO_LARGE);
    assert_string_equal(error.file, "data");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_envelope_has_the_documented_layout),
        TEST(invalid_calls_are_refused),
        TEST(writer_and_reader_have_the_same_limits_on_paths),
        TEST(only_a_canonical_image_is_read),
        TEST(bytes_and_entries_are_limited),
        TEST(a_folder_is_mounted_where_the_option_says),
        TEST(a_virtual_environment_is_left_out_except_from_data),
        TEST(keys_and_credentials_are_not_published),
        TEST(a_failed_replacement_loses_no_file),
        TEST(only_directories_keep_special_permissions),
        TEST(a_claim_waits_only_for_the_same_folder),
        TEST(two_renames_replace_an_exchange),
        TEST(permissions_do_not_pass_between_files_and_directories),
        TEST(leftovers_are_removed_unless_they_are_the_only_copy),
        TEST(unusable_paths_are_refused),
        TEST(a_folder_is_not_replaced_without_its_directories_and_permissions),
        TEST(the_set_group_id_bit_is_not_given_to_another_group),
        TEST(a_folder_that_cannot_be_read_is_not_packed_in_part),
        TEST(a_folder_that_is_too_large_is_named),
        TEST(a_leftover_of_another_user_is_not_restored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
