#include "products/storage/buckets/customer_key.h"

#include "products/storage/files/format/format.h"

bool bucket_entry_needs_key(const struct bucket_entry *entry)
{
    const char *value = bucket_entry_attribute(entry, BUCKET_CUSTOMER_KEY);
    return value && *value;
}

void bucket_entry_mark_unwrapped(struct bucket_entry *entry)
{
    char *value = (char *)bucket_entry_attribute(entry, BUCKET_CUSTOMER_KEY);
    if (value) *value = 0;
}

void bucket_entry_as_stored(struct bucket_entry *entry)
{
    entry->size = 0;
    for (uint32_t i = 0; i < entry->extent_cnt; i++) {
        struct bucket_extent *extent = (struct bucket_extent *)&entry->extents[i];
        extent->enc = DSDN_FILE_PLAIN;
        extent->size = 0;
        for (uint32_t k = 0; k < extent->span_cnt; k++) extent->size += extent->spans[k].len;
        entry->size += extent->size;
    }
    bucket_entry_mark_unwrapped(entry);
}
