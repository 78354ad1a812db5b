/* link: --wrap=access --wrap=popen --wrap=pclose
   --wrap=fopen */
/* The description of a GPU.  All inputs are hand-written: none was recorded from a real device. */
#include "log/hash.h"
#include "sinks/node/gpu.h"
#include "tests/support/fail_call.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

static const char line[] = "NVIDIA GeForce RTX 4090, 24564, 8.9, 0x268410DE, 00000000:0A:00.0, 550.54.14\n";

static void a_line_of_nvidia_smi_is_read(void **unused)
{
    (void)unused;
    struct dsdn_gpu gpu;
    assert_int_equal(dsdn_gpu_parse(line, &gpu, NULL), DSDN_OK);
    assert_string_equal(gpu.name, "NVIDIA GeForce RTX 4090");
    assert_string_equal(gpu.bus_address, "0000:0a:00.0");
    assert_string_equal(gpu.driver_version, "550.54.14");
    assert_true(gpu.memory_mb == 24564 && gpu.capability == 89 && gpu.pci_by_driver == 0x10DE2684);
}

static void a_gpu_without_a_figure_for_its_memory_is_kept(void **unused)
{
    (void)unused;
    static const char *const lines[] = {"NVIDIA GB10, [N/A], 12.1, 0x2E1210DE, 0000000F:01:00.0, 580.95.05\n",
                                        "NVIDIA A100, [Insufficient Permissions], 8.0, 0x20B010DE, 00000000:07:00.0, 550.54.14\n"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        struct dsdn_gpu gpu;
        assert_int_equal(dsdn_gpu_parse(lines[i], &gpu, NULL), DSDN_OK);
        assert_true(gpu.name[0] && !gpu.memory_mb && gpu.capability >= 80);
    }
}

static void other_lines_are_refused(void **unused)
{
    (void)unused;
    static const char *const lines[] = {"", "No devices were found\n", "A, [N/A, 8.9, 0x268410DE, 0:0A:00.0, 550",
                                        "A\033[2J, 1, 8.9, 0x268410DE, 0:0A:00.0, 550", "A, 1, 8.9, 0x268410DE, 0:../x, 550",
                                        "A, 99999999999, 8.9, 0x268410DE, 0:0A:00.0, 550"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        struct dsdn_gpu gpu;
        assert_int_equal(dsdn_gpu_parse(lines[i], &gpu, NULL), DSDN_E_MALFORMED);
        assert_string_equal(gpu.name, "");
    }
}

/* The same line is believed on a machine without the device, but neither the bus nor a driver confirms it. */
static void the_bus_and_the_driver_are_read_separately(void **unused)
{
    (void)unused;
    static const char library[] = "Hand-written for test_gpu.c; not a driver.\n";
    struct dsdn_gpu gpu;
    uint8_t hash[32];
    assert_int_equal(dsdn_gpu_parse(line, &gpu, NULL), DSDN_OK);
    dsdn_gpu_inspect(DSDN_SOURCE_DIR "/tests/sinks", &gpu);
    assert_true(gpu.pci_by_bus == 0 && dsdn_zero32(gpu.driver));
    strcpy(gpu.bus_address, "slot"); /* colons in file names do not survive every checkout */
    dsdn_gpu_inspect(DSDN_SOURCE_DIR "/tests/sinks/gpu_machine", &gpu);
    dsdn_sha256(library, sizeof library - 1, hash);
    assert_int_equal(gpu.pci_by_bus, 0x10DE2684);
    assert_memory_equal(gpu.driver, hash, 32);
}

static bool has_module;
static const char *printed; /* by nvidia-smi; NULL: it does not start */

INSTEAD(int, access, (const char *path, int mode))
{
    if (strcmp(path, "/sys/module/nvidia/version") != 0) return __real_access(path, mode);
    return has_module ? 0 : -1;
}

INSTEAD(FILE *, popen, (const char *command, const char *mode))
{
    assert_non_null(
        strstr(command, "=name,memory.total,compute_cap,pci.device_id,pci.bus_id,driver_version "));
    errno = EIO;
    return printed ? fmemopen((void *)printed, strlen(printed), mode) : NULL;
}

INSTEAD(FILE *, fopen, (const char *path, const char *mode))
{
    static char id[] = "0x10de\n";
    if (strstr(path, "/sys/bus/pci/devices/0000:0a:00.0/") != path) return __real_fopen(path, mode);
    return fmemopen(id, strstr(path, "vendor") ? strlen(id) : 0, "r");
}

INSTEAD(int, pclose, (FILE * file))
{
    return fclose(file);
}

static void nvidia_smi_is_asked_only_if_the_driver_is_loaded(void **state)
{
    (void)state;
    static const struct {
        const char *printed;
        bool has_module;
        int code;
        uint32_t memory_mb;
    } cases[] = {{line, false, DSDN_OK, 0},
                 {line, true, DSDN_OK, 24564},
                 {"", true, DSDN_E_MALFORMED, 0},
                 {NULL, true, DSDN_E_IO, 0},
                 {"A~, 1, 8.9, 0x1, 0:0A:00.0, 5", true, DSDN_OK, 1},
                 {"A\177, 1, 8.9, 0x1, 0:0A:00.0, 5", true, DSDN_E_MALFORMED, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_gpu gpu = {.memory_mb = 7};
        has_module = cases[i].has_module;
        printed = cases[i].printed;
        assert_int_equal(dsdn_gpu_find(&gpu, NULL), cases[i].code);
        assert_int_equal(gpu.memory_mb, cases[i].memory_mb);
        assert_int_equal(gpu.pci_by_bus, gpu.memory_mb ? 0x10de0000 : 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_line_of_nvidia_smi_is_read),
                                       cmocka_unit_test(a_gpu_without_a_figure_for_its_memory_is_kept),
                                       cmocka_unit_test(other_lines_are_refused),
                                       cmocka_unit_test(the_bus_and_the_driver_are_read_separately),
                                       cmocka_unit_test(nvidia_smi_is_asked_only_if_the_driver_is_loaded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
