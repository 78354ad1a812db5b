/* disk.h: the disk of a station, in memory.  It knows what a power loss may leave of it, as tests/support/io_fault.h
 * does for real files, without a call of the system:
 *
 *     disk_stop(d, 0)          the process is dead: from now on every operation fails
 *     disk_lose(d, how, &r)    and so was the machine: of what was not synced only some is there
 *     disk_start(d)            a new process
 *
 * Files have names below disk_root(d).  Directories are listed by opendir and readdir as ever: the program is
 * linked so that both come here. */
#ifndef DSDN_TESTS_SIMULATE_DISK_H
#define DSDN_TESTS_SIMULATE_DISK_H

#include "log/io.h"

struct disk;

struct disk *disk_new(void);
void disk_free(struct disk *d);
const struct dsdn_io *disk_io(const struct disk *d);
const char *disk_root(const struct disk *d);

/* disk_stop lets so many writes, syncs, renames and removals yet happen; the next one, and all that is asked
 * after it, fails. */
void disk_stop(struct disk *d, uint64_t operations);
bool disk_stopped(const struct disk *d);
void disk_start(struct disk *d);

/* What a power loss leaves of each file: nothing that was not synced; the first operations; those and a part
 * of the next one, torn at a sector; any of them.  Names that were not synced are there or not. */
enum disk_loss { DISK_NOTHING, DISK_FIRST, DISK_TORN, DISK_ANY, DISK_LOSSES };
void disk_lose(struct disk *d, enum disk_loss loss, uint64_t *random);

/* disk_copy is a backup of what the files hold now. */
struct disk *disk_copy(const struct disk *d);

/* disk_file finds the bytes of a file, for whoever damages them; name: below the root; its end is enough.
 * NULL: none. */
uint8_t *disk_file(struct disk *d, const char *name, size_t *len);

#endif
