#include "tests/phantom/sim/disk.h"

#include <stdlib.h>
#include <sys/mman.h>

enum { BUCKETS_MAX = 16384 };

struct entry {
    uint64_t older; /* in the same bucket; 0: none */
    uint32_t len;
    uint8_t key[PHANTOM_STORE_KEY_LEN];
};

void sim_disk_open(struct sim_disk *disk, size_t size)
{
    uint64_t bucket_cnt = size / 512 < BUCKETS_MAX ? size / 512 : BUCKETS_MAX;
    uint8_t *memory = mmap(NULL, size + 8 * bucket_cnt, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) abort();
    *disk = (struct sim_disk){memory, size, 8, 8, (uint64_t *)(void *)(memory + size), bucket_cnt};
}

void sim_disk_close(struct sim_disk *disk)
{
    munmap(disk->ring, disk->size + 8 * disk->bucket_cnt);
}

static uint64_t *bucket_of(const struct sim_disk *disk, const uint8_t *key)
{
    uint64_t hash = (dsdn_load64_be(key + 9) + (dsdn_load64_be(key + 1) << 24)) * UINT64_C(0x9e3779b97f4a7c15);
    return &disk->buckets[(hash >> 32) * disk->bucket_cnt >> 32];
}

static struct entry *entry_at(const struct sim_disk *disk, uint64_t offset)
{
    return offset && offset + disk->size >= disk->end ? (struct entry *)(void *)(disk->ring + offset % disk->size) : NULL;
}

uint8_t *sim_disk_put(struct sim_disk *disk, const uint8_t key[PHANTOM_STORE_KEY_LEN], const uint8_t *value, size_t len)
{
    uint64_t size = (sizeof(struct entry) + len + 7) / 8 * 8, room = disk->size - disk->end % disk->size;
    if (size > disk->size) abort();
    if (size > room) disk->end += room;
    struct entry *entry = entry_at(disk, disk->end);
    uint64_t *bucket = bucket_of(disk, key);
    entry->older = *bucket;
    entry->len = (uint32_t)len;
    memcpy(entry->key, key, sizeof entry->key);
    *bucket = disk->end;
    disk->end += size;
    return len ? memcpy(entry + 1, value, len) : (void *)(entry + 1);
}

uint8_t *sim_disk_get(const struct sim_disk *disk, const uint8_t key[PHANTOM_STORE_KEY_LEN], size_t *len)
{
    for (struct entry *entry = entry_at(disk, *bucket_of(disk, key)); entry; entry = entry_at(disk, entry->older)) {
        if (memcmp(entry->key, key, sizeof entry->key) != 0) continue;
        *len = entry->len;
        return (uint8_t *)(entry + 1);
    }
    return NULL;
}

void sim_disk_cut(struct sim_disk *disk, uint64_t offset)
{
    for (uint64_t *bucket = disk->buckets; bucket < disk->buckets + disk->bucket_cnt; bucket++)
        while (*bucket >= offset) *bucket = entry_at(disk, *bucket)->older;
    disk->synced = disk->end;
}
