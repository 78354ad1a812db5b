/* room.c: the limits of /data.  A file counts once for each name, and with its holes, as it does in a save.
 */
#include "products/compute/guest/disk/private.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

enum {
    PAGE = 4096,
    FILE_MAX_MB = 10000,   /* that a save can hold */
    MEMORY_PER_FILE = 2048 /* the guest describes every file in memory, several times */
};

static struct disk_room room;
static enum disk_shortage shortage;
static uint64_t reserve;

static uint64_t cost_of(uint64_t size)
{
    return PAGE + (size + PAGE - 1) / PAGE * PAGE;
}

static bool count(void *self, const char *path, const struct stat *st)
{
    (void)self, (void)path;
    room.bytes += cost_of(S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0);
    room.files++;
    return true;
}

bool room_open(int data, const struct dsdn_guest_job *job)
{
    char path[DISK_PATH_CAP] = "";
    room = (struct disk_room){.bytes_max = (uint64_t)job->data_mb << 20,
                              .files_max = job->memory_bytes / MEMORY_PER_FILE};
    return walk(data, path, count, NULL);
}

static bool refuse(enum disk_shortage why)
{
    shortage = why;
    errno = ENOSPC;
    return false;
}

void room_use_reserve(bool may)
{
    reserve = may ? DISK_RESERVE : 0;
}

bool room_claim(uint64_t size)
{
    if (room.files >= room.files_max + reserve / PAGE) return refuse(DISK_NO_FILES);
    if (room.bytes + cost_of(size) > room.bytes_max + reserve) return refuse(DISK_NO_BYTES);
    room.bytes += cost_of(size);
    room.files++;
    return true;
}

void room_return(uint64_t size)
{
    assert(room.files && room.bytes >= cost_of(size));
    room.bytes -= cost_of(size);
    room.files--;
}

bool room_resize(struct node *node, uint64_t size)
{
    uint64_t names = node->links ? node->links : 1; /* an open file takes room without a name */
    if (size > node->size && size > room.bytes_max) return refuse(DISK_NO_BYTES);
    if (size > (uint64_t)FILE_MAX_MB << 20) return errno = EFBIG, false;
    uint64_t bytes = room.bytes - names * cost_of(node->size) + names * cost_of(size);
    if (bytes > room.bytes && bytes > room.bytes_max + reserve) return refuse(DISK_NO_BYTES);
    room.bytes = bytes;
    node->size = size;
    return true;
}

void room_note(int errno_value)
{
    if ((errno_value == ENOSPC || errno_value == EDQUOT) && !shortage) shortage = DISK_HOST_FULL;
}

struct disk_room disk_room(void)
{
    return room;
}

uint64_t disk_reserve_used(void)
{
    uint64_t bytes = room.bytes - MIN(room.bytes, room.bytes_max);
    uint64_t files = room.files - MIN(room.files, room.files_max);
    return MAX(bytes, files * PAGE);
}

enum disk_shortage disk_take_shortage(void)
{
    enum disk_shortage why = shortage;
    shortage = DISK_HAS_ROOM;
    return why;
}
