/* tree.c: nodes and directories.
 *
 * One hash table finds the entries of all directories.  A directory also lists its entries in slots.  An entry keeps its slot, so a
 * listing can go on while entries come and go.  A free slot holds an odd number: 1 + twice the next value of free_slot. */
#include "products/compute/wasi/adapter/system.h"

enum { BUCKETS = 1 << 14 };

static struct entry *buckets[BUCKETS];
static uint32_t last_number;

/* ---- nodes ---- */

struct node *node_new(uint8_t type, uint8_t volume)
{
    struct node *node = heap_alloc(sizeof *node);
    uint64_t now = clock_peek();
    if (node) *node = (struct node){.type = type, .volume = volume, .number = ++last_number, .accessed_ns = now, .modified_ns = now};
    return node;
}

void node_release(struct node *node)
{
    if (node->links || node->opens) return;
    if (node->type != TYPE_DIRECTORY) content_resize(node, 0);
    list_free(&node->list);
    heap_free(node, sizeof *node);
}

void node_stat(const struct node *node, uint32_t address)
{
    GUEST(struct wasi_filestat, address) = (struct wasi_filestat){.device = 1 + node->volume,
                                                                  .inode = node->number,
                                                                  .type = node->type,
                                                                  .links = node->links,
                                                                  .size = node->type == TYPE_DIRECTORY ? 0 : node->size,
                                                                  .accessed_ns = node->accessed_ns,
                                                                  .modified_ns = node->modified_ns,
                                                                  .changed_ns = node->modified_ns};
}

enum wasi_errno node_set_times(struct node *node, uint64_t accessed_ns, uint64_t modified_ns, uint32_t flags)
{
    const uint32_t accessed = SET_ACCESSED | SET_ACCESSED_NOW, modified = SET_MODIFIED | SET_MODIFIED_NOW;
    if ((flags & accessed) == accessed || (flags & modified) == modified) return EINVAL;
    if (node->volume == VOLUME_READ_ONLY) return EROFS;
    if (flags & accessed) node->accessed_ns = flags & SET_ACCESSED ? accessed_ns : clock_peek();
    if (flags & modified) node->modified_ns = flags & SET_MODIFIED ? modified_ns : clock_peek();
    return OK;
}

/* ---- directories ---- */

int name_compare(struct name a, struct name b)
{
    for (uint32_t i = 0; i < a.len && i < b.len; i++)
        if (a.text[i] != b.text[i]) return (uint8_t)a.text[i] - (uint8_t)b.text[i];
    return (int)a.len - (int)b.len;
}

static struct entry **bucket_of(const struct node *directory, struct name name)
{
    uint32_t hash = directory->number * 0x9e3779b1u;
    for (uint32_t i = 0; i < name.len; i++) hash = (hash ^ (uint8_t)name.text[i]) * 16777619u;
    return &buckets[(hash ^ hash >> 15) % BUCKETS];
}

static uint32_t entry_size(uint32_t name_len)
{
    return offsetof(struct entry, name) + name_len;
}

struct entry *directory_find(const struct node *directory, struct name name)
{
    struct entry *e = *bucket_of(directory, name);
    while (e && (e->directory != directory || name_compare((struct name){e->name, e->name_len}, name))) e = e->next;
    return e;
}

struct entry *directory_at(const struct node *directory, uint32_t slot)
{
    uint32_t item = directory->list.items[slot];
    return item & 1 ? NULL : (struct entry *)(uintptr_t)item;
}

static bool take_slot(struct node *directory, struct entry *e)
{
    if (!directory->free_slot) {
        e->slot = directory->list.cnt;
        return list_push(&directory->list, (uintptr_t)e);
    }
    e->slot = directory->free_slot - 1;
    directory->free_slot = directory->list.items[e->slot] / 2;
    directory->list.items[e->slot] = (uintptr_t)e;
    return true;
}

enum wasi_errno directory_link(struct node *directory, struct name name, struct node *node)
{
    bool is_data = directory->volume == VOLUME_DATA;
    if (!directory->links) return ENOENT;
    if (is_data && !data_alloc_entry(name.len)) return content_full(VOLUME_DATA);
    struct entry *e = heap_alloc(entry_size(name.len));
    if (!e || !take_slot(directory, e)) {
        if (e) heap_free(e, entry_size(name.len));
        if (is_data) data_free_entry(name.len);
        return content_full(VOLUME_TEMPORARY);
    }
    struct entry **bucket = bucket_of(directory, name);
    e->next = *bucket;
    e->directory = directory;
    e->node = node;
    e->name_len = (uint8_t)name.len;
    memmove(e->name, name.text, name.len);
    *bucket = e;
    directory->size++;
    directory->modified_ns = clock_peek();
    node->links++;
    node->parent = directory;
    return OK;
}

enum wasi_errno directory_create(struct node *directory, struct name name, uint8_t type, struct node **node)
{
    *node = node_new(type, directory->volume);
    if (!*node) return content_full(VOLUME_TEMPORARY);
    enum wasi_errno error = directory_link(directory, name, *node);
    if (error) node_release(*node);
    return error;
}

void directory_unlink(struct entry *e)
{
    struct node *directory = e->directory, *node = e->node;
    struct entry **link = bucket_of(directory, (struct name){e->name, e->name_len});
    while (*link != e) link = &(*link)->next;
    *link = e->next;
    directory->list.items[e->slot] = 2 * directory->free_slot + 1;
    directory->free_slot = e->slot + 1;
    directory->modified_ns = clock_peek();
    if (!--directory->size) {
        list_free(&directory->list);
        directory->free_slot = 0;
    }
    if (directory->volume == VOLUME_DATA) data_free_entry(e->name_len);
    heap_free(e, entry_size(e->name_len));
    if (!--node->links) node->parent = NULL;
    node_release(node);
}
