/* log.c: serves the follower's log and the checkpoints in DATA/days to auditors (adapters/p2p/log_exchange.h). */
#include "adapters/days/checkpoints.h"
#include "adapters/p2p/log_exchange.h"
#include "services/host/follower.h"
#include "services/host/p2p/p2p.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PATH_CAP = 4200 };

static bool read_batch(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record)
{
    const struct p2p *p = self;
    return p->follower && follower_read(p->follower, sequence, buffer, record);
}

static bool read_published(void *self, uint64_t next, uint64_t offset, uint8_t *out, size_t *len)
{
    const struct p2p *p = self;
    char name[DAYS_CHECKPOINT_NAME_CAP] = DAYS_CHECKPOINTS, path[PATH_CAP];
    if (!p->options.dir || offset > INT64_MAX) return false;
    if (next) (void)days_checkpoint_name(&(struct days_checkpoint){.next = next}, name);
    (void)snprintf(path, sizeof path, "%s/days/%s", p->options.dir, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const ssize_t got = TEMP_FAILURE_RETRY(pread(fd, out, PUBLISHED_PIECE, (off_t)offset));
    (void)close(fd);
    *len = (size_t)got;
    return got >= 0;
}

static int open_log(struct p2p *p, struct dsdn_error *error)
{
    p->log = malloc(sizeof *p->log);
    if (!p->log) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to serve the log");
    *p->log = (struct log_exchange){.swarm = p->swarm, .read = read_batch, .read_published = read_published, .self = p};
    return swarm_add(p->swarm, &log_protocol, p->log, error);
}

static void close_log(struct p2p *p)
{
    if (!p->log) return;
    swarm_remove(p->swarm, &log_protocol);
    log_download_end(p->log);
    free(p->log);
}

const struct p2p_part log_part = {open_log, close_log};
