/* A line of nvidia-smi: what is accepted is safe to print and to use in a path, and reads the same when it is written again. */
#include "tests/fuzz/fuzz.h"

#include "sinks/node/gpu.h"

static bool consists_of(const char *text, size_t cap, const char *allowed)
{
    size_t len = strnlen(text, cap);
    return len && len < cap && strspn(text, allowed) == len;
}

static bool same(const struct dsdn_gpu *a, const struct dsdn_gpu *b)
{
    return !strcmp(a->name, b->name) && !strcmp(a->driver_version, b->driver_version) && !strcmp(a->bus_address, b->bus_address) &&
           a->memory_mb == b->memory_mb && a->capability == b->capability && a->pci_by_driver == b->pci_by_driver;
}

static void check_accepted(const struct dsdn_gpu *gpu)
{
    char line[256];
    struct dsdn_gpu again;
    CHECK(gpu->name[0] && strnlen(gpu->name, sizeof gpu->name) < sizeof gpu->name);
    for (const char *c = gpu->name; *c; c++) CHECK(*c >= ' ' && *c <= '~');
    CHECK(consists_of(gpu->driver_version, sizeof gpu->driver_version, "0123456789."));
    CHECK(consists_of(gpu->bus_address, sizeof gpu->bus_address, "0123456789abcdef:.") && gpu->bus_address[0] != '.');
    snprintf(line, sizeof line, "%s, %u, %d.%d, 0x%04X%04X, %s, %s\n", gpu->name, gpu->memory_mb, gpu->capability / 10, gpu->capability % 10,
             gpu->pci_by_driver & 0xffff, gpu->pci_by_driver >> 16, gpu->bus_address, gpu->driver_version);
    CHECK(dsdn_gpu_parse(line, &again, NULL) == DSDN_OK && same(gpu, &again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct dsdn_gpu none;
    struct dsdn_gpu gpu;
    char *line = fuzz_alloc(size + 1);
    if (size) memcpy(line, data, size);
    line[size] = 0;
    int rc = dsdn_gpu_parse(line, &gpu, NULL);
    free(line);
    CHECK(!gpu.pci_by_bus && dsdn_zero32(gpu.driver));
    if (rc)
        CHECK(rc == DSDN_E_MALFORMED && same(&gpu, &none));
    else
        check_accepted(&gpu);
    return 0;
}
