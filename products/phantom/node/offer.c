#include "products/phantom/node/offer.h"

#include "products/phantom/node/node.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

_Static_assert((PHANTOM_SHARDS_MAX - 1) * PHANTOM_CHECKPOINTS_KEPT <= CHECKPOINT_LIST_MAX, "one list has the checkpoints of all shards");

static void list_shard(struct phantom_replica *r, struct checkpoint_list *out)
{
    struct dsdn_index *index = dsdn_store_index(r->log.store);
    struct dsdn_checkpoint_row row = {.sequence = r->log.durable};
    char path[PATH_MAX];
    struct stat file;
    for (int i = 0; index && i < PHANTOM_CHECKPOINTS_KEPT && row.sequence; i++) {
        if (dsdn_index_checkpoint_at_or_below(index, row.sequence - 1, &row, NULL)) return;
        if (stat(phantom_log_checkpoint_path(r->log.dir, row.sequence + 1, path), &file) != 0 || !file.st_size) continue;
        struct listed_checkpoint *item = &out->items[out->cnt++];
        *item = (struct listed_checkpoint){.sequence = phantom_offer_name(r->shard, row.sequence + 1), .bytes = (uint64_t)file.st_size};
        memcpy(item->root, row.root, 32);
    }
}

bool phantom_offer_list(void *self, struct checkpoint_list *out)
{
    const struct phantom_node *n = self;
    for (uint32_t shard = PHANTOM_SHARDS_MAX - 1; shard != PHANTOM_HUB; shard--)
        if (n->replicas[shard]) list_shard(n->replicas[shard], out);
    return true;
}

uint64_t phantom_offer_read(void *self, uint64_t name, bool declarations, uint64_t offset, uint8_t *out, size_t len)
{
    const struct phantom_node *n = self;
    uint64_t shard = name >> PHANTOM_OFFER_SHIFT, size = 0;
    char path[PATH_MAX];
    if (declarations || shard == PHANTOM_HUB || shard >= PHANTOM_SHARDS_MAX || !n->replicas[shard]) return 0;
    int fd = open(phantom_log_checkpoint_path(n->replicas[shard]->log.dir, phantom_offer_batches(name), path), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    if (dsdn_io_size(&dsdn_io_system, fd, &size, path, NULL) || (len && dsdn_io_read_at(&dsdn_io_system, fd, out, len, offset, path, NULL))) size = 0;
    (void)close(fd);
    return size;
}
