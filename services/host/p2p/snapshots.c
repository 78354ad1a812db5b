#include "services/host/p2p/snapshots.h"

#include "services/host/follower.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

_Static_assert((int)CHECKPOINT_LIST_MAX == (int)OFFER_CHECKPOINTS_MAX, "lists are copied between the two");

void snapshots_list(const struct checkpoints *k, struct checkpoint_list *out)
{
    out->cnt = 0;
    for (uint32_t i = k->cnt; i-- > 0;) {
        const struct offered_checkpoint *c = &k->kept[i].offered;
        if (!k->kept[i].complete || k->kept[i].skipped) continue;
        out->items[out->cnt] =
            (struct listed_checkpoint){.sequence = c->declared.sequence, .bytes = c->bytes, .height = c->height, .time_ms = c->time_ms};
        memcpy(out->items[out->cnt++].root, c->declared.root, 32);
    }
    out->has_batch = k->has_batch;
    memcpy(out->batch, k->batch, sizeof out->batch);
}

uint64_t snapshots_read(struct checkpoints *k, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len)
{
    char path[CHECKPOINTS_PATH_CAP];
    uint64_t size = 0;
    int fd;
    checkpoints_path(k, sequence, declarations ? "declarations" : "checkpoint", path);
    if (!checkpoints_find(k, sequence) || dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, NULL)) return 0;
    int rc = dsdn_io_size(&dsdn_io_system, fd, &size, path, NULL);
    if (!rc && len && offset < size) rc = dsdn_io_read_at(&dsdn_io_system, fd, out, size - offset < len ? (size_t)(size - offset) : len, offset, path, NULL);
    close(fd);
    return rc ? 0 : size;
}

static struct checkpoints *store_of(const struct p2p *p)
{
    struct checkpoints *k = p->follower ? p->follower->options.kept : NULL;
    return k && k->data ? k : NULL;
}

/* An empty list sends a newcomer to the genesis, so it is given only by a peer that has read the log from there. */
static bool list(void *self, struct checkpoint_list *out)
{
    const struct p2p *p = self;
    struct dsdn_follow_status log;
    if (!store_of(p)) return false;
    snapshots_list(store_of(p), out);
    dsdn_follow_status(p->follower->follow, &log);
    return out->cnt || (!log.first && !follower_behind(p->follower));
}

static uint64_t read_file(void *self, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len)
{
    return store_of(self) ? snapshots_read(store_of(self), sequence, declarations, offset, out, len) : 0;
}

static int open_snapshots(struct p2p *p, struct dsdn_error *error)
{
    p->checkpoints = malloc(sizeof *p->checkpoints);
    if (!p->checkpoints) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to serve checkpoints");
    *p->checkpoints = (struct checkpoint_exchange){.swarm = p->swarm, .list = list, .read = read_file, .self = p};
    return swarm_add(p->swarm, &checkpoint_protocol, p->checkpoints, error);
}

static void close_snapshots(struct p2p *p)
{
    if (!p->checkpoints) return;
    swarm_remove(p->swarm, &checkpoint_protocol);
    checkpoint_exchange_free(p->checkpoints);
    free(p->checkpoints);
}

const struct p2p_part snapshots_part = {open_snapshots, close_snapshots};
