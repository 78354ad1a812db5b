/* The devices of a virtual machine: persistent memory for the layers, and a virtio port for the channel. */
#include "products/compute/guest/machine.h"

#include "products/compute/guest/private.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/blkpg.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define MEMORY_BUS "/sys/bus/nd"

enum { PATH_CAP = 64, COMPRESSED_MODULE = 4, CHANNEL_TRIES = 6000, CHANNEL_PAUSE_MS = 10 };

static bool load_module(int fd)
{
    char magic[4];
    if (pread(fd, magic, sizeof magic, 0) != sizeof magic) return false;
    bool plain = memcmp(magic, "\177ELF", sizeof magic) == 0;
    return syscall(SYS_finit_module, fd, "", plain ? 0 : COMPRESSED_MODULE) == 0;
}

/* Keeps the block driver from attaching all regions.  The kernel probes them in the background, and one that
 * it has not reached by then would never get its namespace.  Reading wait_probe waits for that. */
static bool stop_probing(void)
{
    char done[8];
    if (access(MEMORY_BUS "/devices/ndbus0", F_OK) != 0) return true; /* it comes with a later module */
    return read_text(MEMORY_BUS "/devices/ndbus0/wait_probe", done, sizeof done) &&
           write_text(MEMORY_BUS "/drivers_autoprobe", "0");
}

bool guest_load_drivers(void)
{
    for (unsigned i = 0;; i++) {
        char path[PATH_CAP];
        snprintf(path, sizeof path, "/" DSDN_GUEST_MODULES "/%u", i);
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0) return errno == ENOENT;
        bool loaded = load_module(fd);
        if (close(fd) || !loaded || unlink(path) || !stop_probing()) return false;
    }
}

static bool find_region(uint64_t address, unsigned *region)
{
    for (*region = 0;; ++*region) {
        char path[PATH_CAP], text[32] = "";
        snprintf(path, sizeof path, MEMORY_BUS "/devices/region%u/resource", *region);
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0) return false;
        ssize_t len = read(fd, text, sizeof text - 1);
        if (close(fd) || len < 0) return false;
        if (strtoull(text, NULL, 0) == address) return true;
    }
}

/* Each layer is a partition.  With DAX, programs use the host's pages, and the guest keeps no copy. */
static bool mount_layer(const struct dsdn_guest_job *job, uint32_t layer, unsigned region, int disk)
{
    struct blkpg_partition partition = {.start = (long long)dsdn_guest_layer_offset(job, layer),
                                        .length = (long long)dsdn_guest_layer_bytes(job, layer),
                                        .pno = (int)layer + 1};
    struct blkpg_ioctl_arg add = {.op = BLKPG_ADD_PARTITION, .datalen = sizeof partition, .data = &partition};
    char device[PATH_CAP], folder[PATH_CAP];
    snprintf(device, sizeof device, "/dev/pmem%up%d", region, partition.pno);
    snprintf(folder, sizeof folder, DSDN_GUEST_LAYERS "/%u", layer);
    return ioctl(disk, BLKPG, &add) == 0 && mkdir(folder, 0755) == 0 &&
           mount(device, folder, "erofs", MS_RDONLY | MS_NOSUID | MS_NODEV, "dax=always") == 0;
}

bool guest_mount_layers(const struct dsdn_guest_job *job, uint64_t base)
{
    char name[PATH_CAP];
    unsigned region;
    if (mkdir(DSDN_GUEST_LAYERS, 0755)) return false;
    if (!job->layer_cnt) return true;
    if (!find_region(dsdn_guest_region_address(base, dsdn_guest_region_bytes(job)), &region)) return false;
    snprintf(name, sizeof name, "namespace%u.0", region);
    if (!write_text(MEMORY_BUS "/drivers/nd_pmem/bind", name)) return false;

    snprintf(name, sizeof name, "/dev/pmem%u", region);
    int disk = open(name, O_RDONLY | O_CLOEXEC);
    if (disk < 0) return false;
    uint32_t mounted = 0;
    while (mounted < job->layer_cnt && mount_layer(job, mounted, region, disk)) mounted++;
    return close(disk) == 0 && mounted == job->layer_cnt;
}

/* The port appears some time after its driver, and reads as closed until the host's side is announced. */
bool guest_open_channel(int *channel)
{
    struct pollfd port = {.fd = -1, .events = POLLOUT};
    for (int i = 0; i < CHANNEL_TRIES; i++) {
        if (port.fd < 0) port.fd = open("/dev/vport0p1", O_RDWR | O_CLOEXEC);
        *channel = port.fd;
        if (poll(&port, 1, 0) == 1 && port.revents == POLLOUT) return true;
        usleep(CHANNEL_PAUSE_MS * 1000);
    }
    errno = ETIMEDOUT;
    return false;
}
