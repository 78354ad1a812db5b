/* A static program for test_microvm.sh and test_kvm.sh.  Its argument says how it behaves. */
#define _GNU_SOURCE
#include <cpuid.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <time.h>
#include <unistd.h>

static char block[1 << 20];

static void fill(int fd)
{
    while (write(fd, block, sizeof block) > 0) continue;
}

static void take_memory(long mib)
{
    volatile char *memory =
        mmap(NULL, (size_t)mib << 20, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    for (long at = 0; at < mib << 20; at += 4096) memory[at] = 1;
}

static int print_files(char **paths)
{
    for (; *paths; paths++) {
        ssize_t len = read(open(*paths, O_RDONLY), block, sizeof block);
        if (len < 0 || write(STDOUT_FILENO, block, (size_t)len) != len) return 1;
    }
    return 0;
}

static int print_system(void)
{
    unsigned long random;
    struct sysinfo system;
    if (getrandom(&random, sizeof random, 0) < 0 || sysinfo(&system)) return 1;
    printf("processors %d\nGiB %lu\nrandom %lx\ntime %ld\n", get_nprocs(), system.totalram >> 30, random,
           time(NULL));
    return 0;
}

static void print_processor(unsigned first)
{
    for (unsigned leaf = first, a, b, c, d; leaf <= __get_cpuid_max(first, NULL); leaf++) {
        for (unsigned part = 0; part < 4; part++) {
            __cpuid_count(leaf, part, a, b, c, d);
            printf("%x.%u %x %x %x %x\n", leaf, part, a, b, c, d);
        }
    }
}

/* The first call is for a compressed module. */
static int load_module(const char *path)
{
    int fd = open(path, O_RDONLY);
    if (syscall(SYS_finit_module, fd, "", 4) == 0 || syscall(SYS_finit_module, fd, "", 0) == 0) return 0;
    perror(path);
    return 1;
}

/* Adds a synced line to /data/log, and then says how many MiB still fit. */
static int use_data(const char *line)
{
    int log = open("/data/log", O_WRONLY | O_CREAT | O_APPEND, 0600), folder = open("/data", O_RDONLY);
    if (dprintf(log, "%s;", line) < 0 || fsync(log) || fsync(folder)) return 1;
    long mib = 0;
    for (int fd = creat("/data/full", 0600); !fallocate(fd, 0, mib << 20, 1 << 20);) mib++;
    printf("%ld MiB;", mib);
    fflush(stdout);
    return unlink("/data/full") || fsync(folder) || print_files((char *[]){"/data/log", NULL});
}

int main(int argc, char **argv)
{
    const char *how = argc > 1 ? argv[1] : "";
    if (!strcmp(how, "cat")) return print_files(argv + 2);
    if (!strcmp(how, "system")) return print_system();
    if (!strcmp(how, "module")) return load_module(argv[2]);
    if (!strcmp(how, "data")) return use_data(argv[2]);
    if (!strcmp(how, "cpuid")) print_processor(0), print_processor(0x80000000);
    if (!strcmp(how, "crash")) abort();
    if (!strcmp(how, "sleep")) pause();
    if (!strcmp(how, "memory")) take_memory(strtol(argv[2], NULL, 10));
    if (!strcmp(how, "disk")) fill(creat("/tmp/full", 0600));
    if (!strcmp(how, "output")) fill(STDOUT_FILENO);
    if (!strcmp(how, "fork"))
        for (;;) fork();
    if (!strcmp(how, "loop"))
        for (;;) continue;
    return 0;
}
