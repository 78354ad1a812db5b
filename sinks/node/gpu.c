#include "sinks/node/gpu.h"

#include "log/hash.h"
#include "log/io.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define QUERY \
    "timeout 10 nvidia-smi --query-gpu=name,memory.total,compute_cap,pci.device_id,pci.bus_id,driver_version --format=csv,noheader,nounits"

enum { LIBRARY_MAX = 64 << 20 };

/* A number, or a remark such as [N/A]: a GB10 shares the host's memory, and under MIG the figure needs privileges. */
static bool is_memory(const char *text)
{
    size_t len = strlen(text);
    return (len <= 9 && strspn(text, "0123456789") == len) || (text[0] == '[' && text[len - 1] == ']');
}

int dsdn_gpu_parse(const char *line, struct dsdn_gpu *gpu, struct dsdn_error *error)
{
    char memory[32], major[4], minor[2], ids[9], domain[9], place[8];
    *gpu = (struct dsdn_gpu){.memory_mb = 0};
    bool valid = sscanf(line, "%64[^,], %31[^,], %3[0-9].%1[0-9], 0x%8[0-9A-Fa-f], %8[0-9A-Fa-f]:%7[0-9A-Fa-f:.], %31[0-9.]", gpu->name,
                        memory, major, minor, ids, domain, place, gpu->driver_version) == 8 &&
                 is_memory(memory);
    for (const char *c = gpu->name; *c; c++) valid = valid && *c >= ' ' && *c <= '~';
    if (!valid) {
        *gpu = (struct dsdn_gpu){.memory_mb = 0};
        return dsdn_fail(error, DSDN_E_MALFORMED, "nvidia-smi did not describe a GPU in the expected format");
    }
    uint32_t device_and_vendor = (uint32_t)strtoul(ids, NULL, 16);
    gpu->memory_mb = (uint32_t)strtoul(memory, NULL, 10);
    gpu->capability = (uint16_t)(10 * strtoul(major, NULL, 10) + strtoul(minor, NULL, 10));
    gpu->pci_by_driver = device_and_vendor << 16 | device_and_vendor >> 16;
    for (char *c = place; *c; c++) *c = (char)tolower((unsigned char)*c);
    snprintf(gpu->bus_address, sizeof gpu->bus_address, "%04x:%s", (unsigned)strtoul(domain, NULL, 16), place);
    return DSDN_OK;
}

/* These are the files that lspci reads. */
static uint32_t read_pci_id(const char *root, const struct dsdn_gpu *gpu, const char *name)
{
    char path[4096], text[16] = "";
    snprintf(path, sizeof path, "%s/sys/bus/pci/devices/%s/%s", root, gpu->bus_address, name);
    FILE *file = fopen(path, "re");
    if (!file) return 0;
    bool has_text = fgets(text, sizeof text, file) != NULL;
    fclose(file);
    return has_text ? (uint16_t)strtoul(text, NULL, 16) : 0;
}

void dsdn_gpu_inspect(const char *root, struct dsdn_gpu *gpu)
{
    static const char *const folders[] = {"lib/x86_64-linux-gnu", "lib/x86_64-linux-gnu/nvidia/current", "lib/aarch64-linux-gnu", "lib64", "lib"};
    gpu->pci_by_bus = read_pci_id(root, gpu, "vendor") << 16 | read_pci_id(root, gpu, "device");
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        char path[4096];
        uint8_t *bytes;
        size_t len;
        snprintf(path, sizeof path, "%s/usr/%s/libnvidia-ml.so.%s", root, folders[i], gpu->driver_version);
        if (dsdn_io_read_file(&dsdn_io_system, path, LIBRARY_MAX, &bytes, &len, NULL)) continue;
        dsdn_sha256(bytes, len, gpu->driver);
        free(bytes);
        return;
    }
}

int dsdn_gpu_find(struct dsdn_gpu *gpu, struct dsdn_error *error)
{
    char line[256];
    *gpu = (struct dsdn_gpu){.memory_mb = 0};
    if (access("/sys/module/nvidia/version", F_OK) != 0) return DSDN_OK;
    FILE *output = popen(QUERY, "re"); /* NOLINT(cert-env33-c): the command is a constant */
    if (!output) return dsdn_fail_errno(error, errno, "starting nvidia-smi");
    if (!fgets(line, sizeof line, output)) line[0] = 0;
    (void)pclose(output);
    int rc = dsdn_gpu_parse(line, gpu, error);
    if (!rc) dsdn_gpu_inspect("", gpu);
    return rc;
}
