/* image.c: builds the tree of an image.  The contents of its files stay where they are. */
#include "products/compute/wasi/adapter/system.h"

struct source {
    bool in_store;
    uint32_t offset, len;
};

static void check(bool condition)
{
    if (!condition) fail(DSDN_WASI_ABORT_IMAGE);
}

static void read_image(const struct source *image, void *to, uint32_t offset, uint32_t len)
{
    check(offset <= image->len && len <= image->len - offset);
    if (image->in_store)
        (void)store_read(to, offset, len);
    else
        input_read(to, image->offset + offset, len);
}

static bool is_valid_name(struct name name)
{
    uint32_t dots = 0;
    for (uint32_t i = 0; i < name.len; i++) {
        if (!name.text[i] || name.text[i] == '/') return false;
        dots += name.text[i] == '.';
    }
    return dots < name.len || dots > 2;
}

static struct node *add_entry(struct node *directory, struct name name, bool is_directory)
{
    struct node *node;
    check(is_valid_name(name) && !directory_find(directory, name));
    if (directory_create(directory, name, is_directory ? TYPE_DIRECTORY : TYPE_FILE, &node)) fail(DSDN_WASI_ABORT_RESERVE);
    if (!directory->parent) node->volume = name_compare(name, (struct name){"in", 2}) ? VOLUME_TEMPORARY : VOLUME_READ_ONLY;
    return node;
}

/* Blocks are handed out in ascending order at first, which is the order of the image. */
static void claim_blocks(struct node *file)
{
    for (uint32_t cnt = blocks_of(file->size); cnt; cnt--) {
        uint32_t block = data_alloc_block();
        check(block);
        if (!list_push(&file->list, block)) fail(DSDN_WASI_ABORT_RESERVE);
    }
}

void image_load(struct node *top, uint32_t offset, uint32_t len)
{
    if (!len) return;
    const struct source image = {top->volume == VOLUME_DATA, offset, len};
    struct dsdn_wasi_image_header header = {.entry_cnt = 0};
    read_image(&image, &header, 0, min(len, sizeof header));
    struct name magic = {header.magic, sizeof header.magic};
    if (!name_compare(magic, (struct name){(const char *)zero_block, magic.len})) return; /* all files were deleted */
    check(!name_compare(magic, (struct name){DSDN_WASI_IMAGE_MAGIC, magic.len}));
    check(header.alignment == (image.in_store ? BLOCK : 1) && header.index_offset <= len);

    struct node *directories[DSDN_WASI_DEPTH_MAX + 1];
    uint32_t depth = 0, index = header.index_offset, content = image.in_store ? BLOCK : sizeof header;
    directories[0] = top;
    for (uint32_t i = 0; i < header.entry_cnt; i++) {
        struct dsdn_wasi_image_entry e;
        char name[DSDN_WASI_NAME_MAX];
        read_image(&image, &e, index, sizeof e);
        read_image(&image, name, index + sizeof e, e.name_len);
        index += sizeof e + e.name_len;
        check(e.depth <= depth && e.depth < DSDN_WASI_DEPTH_MAX && (uint64_t)content + e.size <= header.index_offset);
        struct node *node = add_entry(directories[e.depth], (struct name){name, e.name_len}, e.is_directory);
        depth = e.depth;
        if (e.is_directory) {
            directories[++depth] = node;
            continue;
        }
        node->size = e.size;
        if (image.in_store)
            claim_blocks(node);
        else
            node->input_offset = offset + content;
        content += image.in_store ? blocks_of(e.size) * BLOCK : e.size;
    }
    check(content == header.index_offset && index - header.index_offset == header.index_len);
    data_changed(false);
}
