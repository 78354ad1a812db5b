/* disk.h: a simulated key-value store.  It lives outside the heap, so that the heap shows what the seats use. */
#ifndef TESTS_PHANTOM_SIM_DISK_H
#define TESTS_PHANTOM_SIM_DISK_H

#include "products/phantom/seat/seat.h"

/* Entries are appended to a ring.  Offsets only grow; an entry is gone once the ring has turned over it. */
struct sim_disk {
    uint8_t *ring;
    uint64_t size, end, synced;
    uint64_t *buckets, bucket_cnt; /* the offset of the newest entry */
};

void sim_disk_open(struct sim_disk *disk, size_t size);
void sim_disk_close(struct sim_disk *disk);
/* Returns the stored copy. */
uint8_t *sim_disk_put(struct sim_disk *disk, const uint8_t key[PHANTOM_STORE_KEY_LEN], const uint8_t *value, size_t len);
/* Returns NULL if the key is absent. */
uint8_t *sim_disk_get(const struct sim_disk *disk, const uint8_t key[PHANTOM_STORE_KEY_LEN], size_t *len);
/* Drops the entries that start at or after this offset. */
void sim_disk_cut(struct sim_disk *disk, uint64_t offset);

#endif
