/* The imports of a native module, in the smallest file that has one.  test_ledger_mistakes.sh has real ones.
 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "views/modules/module_imports.h"

#include <elf.h>
#include <string.h>

enum { SYMBOLS = 4 };

struct image {
    Elf64_Ehdr header;
    Elf64_Sym symbols[SYMBOLS];
    char strings[160];
    Elf64_Shdr sections[2];
};

static char warning[512];
static struct dsdn_error error;

static struct image importing(const char *name)
{
    struct image image = {
        .header = {.e_ident = ELFMAG "\2", .e_shoff = offsetof(struct image, sections), .e_shnum = 2},
        .symbols[SYMBOLS - 1].st_name = 1,
        .sections = {{.sh_offset = offsetof(struct image, strings), .sh_size = sizeof image.strings},
                     {.sh_type = SHT_DYNSYM,
                      .sh_offset = offsetof(struct image, symbols),
                      .sh_size = sizeof image.symbols}}};
    (void)snprintf(image.strings + 1, sizeof image.strings - 1, "%s", name);
    return image;
}

static int check(struct image image, size_t missing)
{
    FILE *out = fmemopen(warning, sizeof warning, "w+");
    assert_non_null(out);
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = module_imports_check("m.so", (struct dsdn_view){(const uint8_t *)&image, sizeof image - missing},
                                  out, &error);
    assert_int_equal(fclose(out), 0);
    return rc;
}

static void clocks_and_randomness_are_refused_by_name(void **unused)
{
    char names[] =
        "time __time64 clock times clock_gettime gettimeofday timespec_get getrusage uv_hrtime rand "
        "srand random drand48 getrandom getentropy arc4random_uniform randombytes_buf RAND_bytes "
        "_ZNSt6chrono3_V212system_clock3nowEv _ZNSt13random_device9_M_getvalEv uuid_generate";
    (void)unused;
    for (char *rest = names, *name; (name = strsep(&rest, " "));) {
        struct image image = importing(name);
        assert_int_equal(check(image, 0), DSDN_E_CATALOGUE);
        assert_non_null(strstr(error.message, name));
        image.symbols[SYMBOLS - 1].st_info = ELF64_ST_INFO(STB_WEAK, STT_FUNC);
        assert_int_equal(check(image, 0), DSDN_E_CATALOGUE);
        image.symbols[SYMBOLS - 1].st_shndx = 1; /* the module's own */
        assert_int_equal(check(image, 0), 0);
    }
}

static void only_unexpected_imports_get_a_warning(void **unused)
{
    char odd[] = "getenv fopen syscall localtime timegm rand_r pow getpid malloc dsdn_io_system";
    char usual[] = "memcpy __memcpy_chk strlen __snprintf_chk __stack_chk_fail dsdn_table_insert dsdn_moved";
    (void)unused;
    for (char *rest = odd, *name; (name = strsep(&rest, " "));) {
        assert_int_equal(check(importing(name), 0), 0);
        assert_non_null(strstr(warning, name));
    }
    for (char *rest = usual, *name; (name = strsep(&rest, " "));) {
        assert_int_equal(check(importing(name), 0), 0);
        assert_string_equal(warning, "");
    }
}

static void names_are_cut_and_made_printable(void **unused)
{
    struct image image = importing("");
    (void)unused;
    memset(image.strings, '\033', sizeof image.strings);
    image.symbols[1].st_name = image.symbols[2].st_name = 1;
    assert_int_equal(check(image, 0), 0);
    assert_non_null(strstr(warning, "? and more;"));
    assert_null(strchr(warning, '\033'));
}

static void a_damaged_file_is_refused(void **unused)
{
    struct image good = importing("memcpy"), bad[] = {good, good, good, good, good, good};
    (void)unused;
    bad[0].header.e_ident[EI_CLASS] = ELFCLASS32;
    bad[1].header.e_shoff = UINT64_MAX;
    bad[2].sections[1].sh_link = 2;
    bad[3].sections[1].sh_size = UINT64_MAX;
    bad[4].sections[0].sh_offset = sizeof good - 1;
    bad[5].symbols[0].st_name = sizeof good.strings;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(check(bad[i], 0), DSDN_E_CATALOGUE);
    for (size_t missing = 1; missing <= sizeof good; missing++)
        assert_int_equal(check(good, missing), DSDN_E_CATALOGUE);
    good.header.e_shnum = 0;
    assert_int_equal(check(good, 0), 0);
    assert_non_null(strstr(warning, "imports were not checked"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(clocks_and_randomness_are_refused_by_name),
                                       cmocka_unit_test(only_unexpected_imports_get_a_warning),
                                       cmocka_unit_test(names_are_cut_and_made_printable),
                                       cmocka_unit_test(a_damaged_file_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
