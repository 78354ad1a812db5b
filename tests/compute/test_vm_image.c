/* link: dsdn_compute --wrap=dsdn_vm_start --wrap=dsdn_vm_wait */
/* The image and the limits of a Linux program.  No process is started. */
#include "tests/support/scratch.h"

#include "products/compute/runtimes/program.h"
#include "products/compute/runtimes/vm/image.h"
#include "tests/support/fail_call.h"

enum {
    BLOCK = 512,
    AT_MODE = 100,
    AT_SIZE = 124,
    AT_SUM = 148,
    AT_TYPE = 156,
    AT_TARGET = 157,
    AT_MAGIC = 257,
    AT_PREFIX = 345
};

static uint8_t tar[8 * BLOCK];
static const struct dsdn_view archive = {tar, sizeof tar};
static struct dsdn_error error;

static void set_field(uint8_t *header, size_t at, const char *text)
{
    unsigned sum = 0;
    while (*text) header[at++] = (uint8_t)*text++;
    memset(header + AT_SUM, ' ', 8);
    for (size_t i = 0; i < BLOCK; i++) sum += header[i];
    snprintf((char *)header + AT_SUM, 8, "%06o", sum);
}

/* Makes an executable of one block the last entry. */
static uint8_t *put_binary(size_t number, const char *path, uint8_t machine)
{
    uint8_t *header = tar + number * 2 * BLOCK;
    memset(header, 0, sizeof tar - (size_t)(header - tar));
    memcpy(header + BLOCK, (const uint8_t[20]){0x7F, 'E', 'L', 'F', ELFCLASS64, [18] = machine}, 20);
    set_field(header, 0, path);
    set_field(header, AT_MODE, "100");
    set_field(header, AT_SIZE, "1000");
    set_field(header, AT_MAGIC, "ustar");
    return header;
}

static void programs_are_told_from_modules(void **unused)
{
    (void)unused;
    put_binary(0, "main", EM_X86_64);
    assert_true(dsdn_is_program((struct dsdn_view){tar, AT_MAGIC + 5}));
    assert_false(dsdn_is_program((struct dsdn_view){tar, AT_MAGIC + 4}));
    assert_true(dsdn_is_program((struct dsdn_view){tar + BLOCK, 4}));
    assert_false(dsdn_is_program((struct dsdn_view){tar + BLOCK, 3}));
    assert_false(dsdn_is_program((struct dsdn_view){tar + 1, BLOCK}));
    memcpy(tar, (const uint8_t[]){0, 'a', 's', 'm'}, 4); /* a module with "mustard" in its data */
    assert_false(dsdn_is_program(archive));
}

static void each_field_of_a_header_is_checked(void **unused)
{
    static const struct {
        size_t at;
        const char *text, *refusal;
    } cases[] = {{0, "./main", NULL},
                 {AT_PREFIX, ".", NULL},
                 {AT_PREFIX, "bin", "no program"},
                 {AT_PREFIX, "..", "escapes"},
                 {0, "././main", "escapes"},
                 {AT_PREFIX, "...", "no program"},
                 {AT_PREFIX, ".a", "no program"},
                 {AT_MODE, "677", "no program"},
                 {AT_MODE, "700 ", NULL},
                 {AT_MODE, "00000700", NULL},
                 {AT_MODE, "708", "damaged"},
                 {AT_SIZE, "    ", "damaged"},
                 {AT_SIZE, "0001", NULL},
                 {AT_SIZE, "6000", NULL},
                 {AT_SIZE, "7000", "within a header"},
                 {AT_SIZE, "7001", "within the file"},
                 {AT_MAGIC, "ustar ", "--format=ustar"},
                 {AT_TYPE, "0", NULL}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_field(put_binary(0, "main", EM_X86_64), cases[i].at, cases[i].text);
        int rc = dsdn_vm_check(archive, &error);
        if (cases[i].refusal ? !rc || !strstr(error.message, cases[i].refusal) : rc)
            fail_msg("case %zu: %d, %s", i, rc, error.message);
    }
}

static void names_may_fill_their_fields(void **unused)
{
    char letters[156] = "";
    struct dsdn_vm_entry entry;
    size_t at = 0;
    (void)unused;
    memset(letters, 'a', 155);
    set_field(put_binary(0, letters + 55, 0), AT_PREFIX, letters);
    set_field(tar, AT_TARGET, letters + 55);
    set_field(tar, AT_TYPE, "2");
    assert_int_equal(dsdn_vm_next(archive, &at, &entry, &error), DSDN_OK);
    assert_true(strlen(entry.path) == 256 && entry.path[155] == '/' && strlen(entry.target) == 100);
    assert_true(entry.kind == DSDN_VM_LINK && !entry.bytes.len &&
                at == BLOCK); /* the size of a link is ignored */
}

static void an_archive_has_at_most_65536_entries(void **unused)
{
    const size_t most = 65536, len = (most + 2) * BLOCK;
    uint8_t *bytes = calloc(1, len);
    (void)unused;
    set_field(put_binary(0, "main", 0), AT_SIZE, "0000");
    for (size_t i = 0; i <= most; i++) memcpy(bytes + i * BLOCK, tar, BLOCK);
    assert_int_equal(dsdn_vm_check((struct dsdn_view){bytes, len}, &error), DSDN_E_TOO_LARGE);
    assert_int_equal(dsdn_vm_check((struct dsdn_view){bytes + BLOCK, len - BLOCK}, &error), DSDN_OK);
    free(bytes);
}

static void a_loader_is_found_in_any_program_header(void **unused)
{
    static const struct {
        uint64_t offset;
        uint8_t cnt;
        int code;
    } cases[] = {{508, 1, DSDN_E_FORMAT},
                 {508 - 56, 2, DSDN_E_FORMAT},
                 {508 - 56, 1, DSDN_OK},
                 {509, 9, DSDN_OK},
                 {UINT64_MAX, 9, DSDN_OK}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t elf[BLOCK] = {
            0x7F, 'E', 'L', 'F', ELFCLASS64, [54] = 56, [56] = cases[i].cnt, [508] = PT_INTERP};
        dsdn_store64(elf + 32, cases[i].offset);
        assert_int_equal(dsdn_vm_check((struct dsdn_view){elf, sizeof elf}, &error), cases[i].code);
    }
}

static void main_decides_the_processor_and_the_runtime(void **unused)
{
    (void)unused;
    put_binary(0, "tool", EM_X86_64);
    put_binary(1, "other", EM_AARCH64);
    assert_true(dsdn_vm_is_built_for(archive, EM_X86_64));
    uint8_t *second = put_binary(1, "main", EM_AARCH64);
    assert_false(dsdn_vm_is_built_for(archive, EM_X86_64));
    memcpy(tar + BLOCK + 64, "\xff Go buildinf:\x08", 16);
    memcpy(second + BLOCK + 72, tar + BLOCK + 64, 16);
    assert_false(dsdn_vm_is_go(archive));
    memcpy(second + BLOCK + 496, tar + BLOCK + 64, 16);
    assert_true(dsdn_vm_is_go(archive));
    second[BLOCK + EI_CLASS] = ELFCLASS32;
    assert_false(dsdn_vm_is_built_for(archive, EM_AARCH64));
    set_field(put_binary(0, "data", EM_AARCH64), AT_MODE, "644");
    assert_true(dsdn_vm_is_built_for(archive, EM_X86_64));
}

static struct dsdn_vm_options started;

INSTEAD(int, dsdn_vm_start, (const struct dsdn_vm_options *options, struct dsdn_vm **out, ERROR))
{
    started = *options;
    *out = NULL;
    return call_fails("start", why);
}

INSTEAD(int, dsdn_vm_wait, (struct dsdn_vm * vm, struct dsdn_vm_result *out, ERROR))
{
    (void)vm;
    *out = (struct dsdn_vm_result){
        .status = DSDN_VM_RETURNED, .processor_ns = 77, .memory_bytes = 3000, .run_ms = 1500};
    return call_fails("wait", why);
}

static void a_workload_gets_the_limits_of_the_log(void **unused)
{
    static const uint64_t deadlines[][2] = {
        {0, INT32_MAX}, {1, 1}, {1000000, 1}, {1000001, 2}, {UINT64_MAX, INT32_MAX}};
    struct dsdn_program p = {
        .image = archive, .input = {tar, 3}, .processes = 3, .memory_mb = 8192, .cgroup = "group"};
    struct dsdn_workload_ids ids = {.program = {1}};
    struct dsdn_vm_commitment committed;
    struct dsdn_program_use use;
    struct dsdn_answer answer;
    (void)unused;
    put_binary(0, "other", EM_X86_64);
    assert_int_equal(dsdn_program_load(archive, p.input, &ids, &error), DSDN_E_FORMAT);
    assert_int_equal(dsdn_program_load((struct dsdn_view){tar, 64 << 20}, p.input, &ids, &error),
                     DSDN_E_FORMAT);
    assert_int_equal(dsdn_program_load((struct dsdn_view){tar, (64 << 20) + 1}, p.input, &ids, &error),
                     DSDN_E_TOO_LARGE);
    put_binary(0, "main", EM_X86_64);
    assert_int_equal(dsdn_program_load(archive, p.input, &ids, &error), DSDN_OK);
    for (size_t i = 0; i < sizeof deadlines / sizeof *deadlines; i++) {
        p.run_ns = deadlines[i][0];
        p.processors = i ? 4 : 2;
        assert_int_equal(dsdn_program_run(&p, &committed, &answer, &use, &error), DSDN_OK);
        assert_int_equal(started.deadline_ms, deadlines[i][1]);
        assert_int_equal(started.processors, i ? 3 : 2);
    }
    assert_true(started.memory_bytes == 8ull << 30 && started.disk_bytes == 4ull << 30 &&
                started.output_bytes_max == 16 << 20);
    assert_true(started.processes == 3 && started.cgroup == p.cgroup && !started.without);
    assert_true(use.cycles == 77 && use.memory_byte_s == 4500 && dsdn_zero32(ids.program));
    assert_memory_equal(ids.input_hash, committed.input_hash, 32);
    assert_memory_equal(ids.state_root, committed.state_root_before, 32);
    for (unsigned call = 1; call <= 2; call++) {
        fail_call(call, DSDN_E_IO);
        assert_int_equal(dsdn_program_run(&p, &committed, &answer, &use, &error), DSDN_E_IO);
    }
}

static void no_limit_may_be_zero(void **unused)
{
    struct dsdn_vm *vm;
    (void)unused;
    for (int i = 0; i <= 6; i++) {
        const struct dsdn_vm_options o = {.memory_bytes = i != 0,
                                          .disk_bytes = i != 1,
                                          .output_bytes_max = i != 2,
                                          .processes = i != 3,
                                          .processors = i != 4,
                                          .deadline_ms = i != 5};
        assert_int_equal(__real_dsdn_vm_start(&o, &vm, &error), i < 6 ? DSDN_E_USAGE : DSDN_E_FORMAT);
    }
}

static void the_checksum_must_be_exact(void **unused)
{
    static const int changes[][2] = {{AT_SIZE, -1}, {AT_SIZE, 1}, {AT_SUM + 6, 'x'}};
    (void)unused;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        put_binary(0, "main", EM_X86_64)[changes[i][0]] += (uint8_t)changes[i][1];
        assert_true(dsdn_vm_check(archive, &error) && strstr(error.message, "damaged"));
    }
}

static void a_foreign_program_is_told_where_it_cannot_run(void **unused)
{
    (void)unused;
    put_binary(0, "main", EM_RISCV);
    for (int here = 0; here < 2; here++) {
        assert_int_equal(dsdn_program_check_processor(archive, here, &error), DSDN_E_FORMAT);
        assert_non_null(strstr(error.message, here ? "this machine runs only" : "nodes run only x86-64"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(programs_are_told_from_modules),
        cmocka_unit_test(each_field_of_a_header_is_checked),
        cmocka_unit_test(names_may_fill_their_fields),
        cmocka_unit_test(an_archive_has_at_most_65536_entries),
        cmocka_unit_test(a_loader_is_found_in_any_program_header),
        cmocka_unit_test(main_decides_the_processor_and_the_runtime),
        cmocka_unit_test(a_workload_gets_the_limits_of_the_log),
        cmocka_unit_test(the_checksum_must_be_exact),
        cmocka_unit_test(a_foreign_program_is_told_where_it_cannot_run),
        cmocka_unit_test(no_limit_may_be_zero),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
