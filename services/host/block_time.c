#include "services/host/block_time.h"

#include "log/timing/block_time.h"

static bool header_time(void *self, uint64_t height, uint64_t *time_ms)
{
    struct dsdn_origin header;
    if (!dsdn_follow_origin(self, height, &header)) return false;
    *time_ms = header.time_ms;
    return true;
}

uint64_t follower_block_time(const struct follower *f)
{
    struct dsdn_follow_status log;
    if (!f->follow || !f->da || f->lent) return 0;
    dsdn_follow_status(f->follow, &log);
    return block_time_measure(log.newest.height, header_time, f->follow);
}
