#include "products/storage/buckets/listing_erofs.h"

#include <sys/stat.h>

#define EROFS_MAGIC 0xE0F5E1E2u
#define WHAT        "the input"

enum {
    BLOCK = LISTING_BLOCK,
    BLOCK_BITS = 12,
    SUPERBLOCK_AT = 1024,
    SLOT = 32, /* a node ID is the offset of an inode in these units */
    INODE = 64,
    INODE_IS_EXTENDED = 1,
    ENTRY = 12,
    ENTRY_FILE = 1,
    ENTRY_FOLDER = 2,
    USER = 1000, /* who owns every file of a layer */
};

struct entry {
    struct dsdn_view name;
    uint32_t node;
};

struct image {
    const struct listing *listing;
    int fd;
    uint32_t next_block; /* of the folders */
    uint32_t next_child; /* the first node whose folder has not been written */
    /* The block of a folder that is being filled. */
    struct entry entries[BLOCK / ENTRY];
    uint32_t entry_cnt, used;
};

static uint64_t id_of(uint32_t node)
{
    return (BLOCK + (uint64_t)node * INODE) / SLOT;
}

static uint32_t first_data_block(const struct listing *l)
{
    return 1 + (l->node_cnt * INODE + BLOCK - 1) / BLOCK;
}

uint64_t listing_erofs_offset(const struct listing *l, uint32_t node)
{
    return ((uint64_t)first_data_block(l) + l->nodes[node].block) * BLOCK;
}

static int write_at(const struct image *m, const uint8_t *bytes, size_t len, uint64_t offset,
                    struct dsdn_error *error)
{
    return dsdn_io_write_at(&dsdn_io_system, m->fd, bytes, len, offset, WHAT, error);
}

static int write_inode(const struct image *m, uint32_t node, uint64_t size, uint32_t block, uint32_t links,
                       struct dsdn_error *error)
{
    const struct listing_node *n = &m->listing->nodes[node];
    uint8_t p[INODE] = {INODE_IS_EXTENDED};
    dsdn_store16(p + 4, (uint16_t)(listing_mode(n) | (listing_is_folder(n) ? S_IFDIR : S_IFREG)));
    dsdn_store64(p + 8, size);
    dsdn_store32(p + 16, block);
    dsdn_store32(p + 20, node + 1);
    dsdn_store32(p + 24, USER);
    dsdn_store32(p + 28, USER);
    dsdn_store64(p + 32, LISTING_TIME_S);
    dsdn_store32(p + 44, links);
    return write_at(m, p, sizeof p, id_of(node) * SLOT, error);
}

/* ---- folders ---- */

/* A block has its entries, and then their names. */
static int write_block(struct image *m, struct dsdn_error *error)
{
    uint8_t block[BLOCK] = {0};
    size_t name_at = (size_t)m->entry_cnt * ENTRY;
    for (size_t i = 0; i < m->entry_cnt; i++) {
        const struct entry *e = &m->entries[i];
        dsdn_store64(block + i * ENTRY, id_of(e->node));
        dsdn_store16(block + i * ENTRY + 8, (uint16_t)name_at);
        block[i * ENTRY + 10] = listing_is_folder(&m->listing->nodes[e->node]) ? ENTRY_FOLDER : ENTRY_FILE;
        memcpy(block + name_at, e->name.bytes, e->name.len);
        name_at += e->name.len;
    }
    m->entry_cnt = m->used = 0;
    return write_at(m, block, BLOCK, (uint64_t)m->next_block++ * BLOCK, error);
}

static int add_entry(struct image *m, struct entry e, struct dsdn_error *error)
{
    int rc = m->used + ENTRY + e.name.len > BLOCK ? write_block(m, error) : DSDN_OK;
    m->entries[m->entry_cnt++] = e;
    m->used += ENTRY + (uint32_t)e.name.len;
    return rc;
}

/* The kernel searches the names by bisection, so "." and ".." are sorted among them. */
static int write_folder(struct image *m, uint32_t folder, struct dsdn_error *error)
{
    const struct listing *l = m->listing;
    const struct entry dots[] = {{bucket_key_of("."), folder},
                                 {bucket_key_of(".."), l->nodes[folder].parent}};
    const uint32_t first_block = m->next_block;
    uint32_t links = 2;
    size_t dot = 0;
    int rc = DSDN_OK;
    for (; !rc && m->next_child < l->node_cnt && l->nodes[m->next_child].parent == folder; m->next_child++) {
        const struct listing_node *n = &l->nodes[m->next_child];
        const struct entry child = {{n->name, n->name_len}, m->next_child};
        while (!rc && dot < 2 && bucket_key_compare(dots[dot].name, child.name) < 0)
            rc = add_entry(m, dots[dot++], error);
        if (!rc) rc = add_entry(m, child, error);
        links += listing_is_folder(n);
    }
    while (!rc && dot < 2) rc = add_entry(m, dots[dot++], error);
    const uint64_t size = (uint64_t)(m->next_block - first_block) * BLOCK + m->used;
    if (!rc) rc = write_block(m, error);
    return rc ? rc : write_inode(m, folder, size, first_block, links, error);
}

/* ---- the whole ---- */

static int write_superblock(const struct image *m, struct dsdn_error *error)
{
    uint8_t p[128] = {0};
    dsdn_store32(p, EROFS_MAGIC);
    p[12] = BLOCK_BITS;
    dsdn_store16(p + 14, (uint16_t)id_of(0));
    dsdn_store64(p + 16, m->listing->node_cnt);
    dsdn_store64(p + 24, LISTING_TIME_S);
    dsdn_store32(p + 36, m->next_block);
    return write_at(m, p, sizeof p, SUPERBLOCK_AT, error);
}

int listing_erofs_write(const struct listing *l, int fd, struct dsdn_error *error)
{
    struct image m = {
        .listing = l, .fd = fd, .next_block = first_data_block(l) + l->block_cnt, .next_child = 1};
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < l->node_cnt; i++) {
        const struct listing_node *n = &l->nodes[i];
        rc = listing_is_folder(n) ? write_folder(&m, i, error)
                                  : write_inode(&m, i, n->size, first_data_block(l) + n->block, 1, error);
    }
    return rc ? rc : write_superblock(&m, error);
}
