/* loop.c: the event file read by a bare loop, as the limit for any engine.
 *
 * One small buffer stays in the cache, and causes no page faults. */
#include "bench/race/ahead.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { BUFFER_CAP = 512 << 10 };

static bool is_whole(const uint8_t *record, const uint8_t *end)
{
    return end - record >= LENGTH_LEN && end - record - LENGTH_LEN >= event_len(record);
}

/* Returns the first record that is not whole. */
static const uint8_t *apply_records(struct fold *fold, const uint8_t *record, const uint8_t *end)
{
    struct ahead ahead = {.fold = fold};
    for (; is_whole(record, end); record = next_record(record))
        ahead_add_record(&ahead, record + LENGTH_LEN, event_len(record));
    ahead_finish(&ahead);
    return record;
}

void loop_replay(const char *path, struct fold *fold)
{
    uint8_t *buffer = malloc(BUFFER_CAP);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    require(buffer && fd >= 0 && lseek(fd, sizeof(struct file_header), SEEK_SET) > 0,
            "cannot open the event file");
    size_t left = 0;
    ssize_t got;
    while ((got = read(fd, buffer + left, BUFFER_CAP - left)) > 0) {
        const uint8_t *end = buffer + left + got, *rest = apply_records(fold, buffer, end);
        left = (size_t)(end - rest);
        memmove(buffer, rest, left);
    }
    require(got == 0 && left == 0, "cannot read the event file to the end of a record");
    free(buffer);
}
