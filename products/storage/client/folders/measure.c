#include "products/storage/client/folders/measure.h"

#include "products/storage/client/folders/holes.h"

int folder_measure(struct folders *f, const char *path, uint64_t *bytes, uint64_t *entries, struct dsdn_error *error)
{
    struct folder_items list = {.items = NULL};
    struct folder_tree tree;
    folder_tree_init(&tree, f, path);
    int rc = folder_scan(f, &tree, "", NULL, &list, error);
    *bytes = *entries = 0;
    for (size_t i = 0; i < list.cnt; i++) {
        *bytes += folder_upload_size(&list.items[i]);
        *entries += !list.items[i].implied;
    }
    folder_items_free(&list);
    folder_tree_close(&tree);
    return rc;
}
