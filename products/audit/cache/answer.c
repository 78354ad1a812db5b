#include "products/audit/cache/answer.h"

#include "log/hash.h"

enum { SLOTS = 32, ANSWER_MAX = 256 << 20 };

bool answer_find(struct answer *a, struct input *input, uint64_t end, const char *kind, const char *const *parts, size_t cnt)
{
    const uint64_t source_end = input->source->first + input->source->count;
    struct dsdn_sha256 hash;
    *a = (struct answer){.label.end = end == UINT64_MAX ? source_end : end};
    if (a->label.end > source_end || !cache_directory_make(&a->directory, input) ||
        input_batch_hash(input, a->label.end - 1, a->label.hash, NULL))
        return false;
    dsdn_sha256_init(&hash);
    for (size_t i = 0; i < cnt; i++) dsdn_sha256_update(&hash, parts[i] ? parts[i] : "", parts[i] ? strlen(parts[i]) + 1 : 1);
    dsdn_sha256_final(&hash, a->label.prev);
    cache_directory_file(&a->directory, a->label.prev[0] % SLOTS, kind, a->path);
    struct blocks_label found;
    a->wanted = blocks_read_label(a->path, &found, NULL) || memcmp(&found, &a->label, sizeof found) != 0 ||
                blocks_read(a->path, &a->label, 0, &a->text, NULL);
    return !a->wanted;
}

void answer_add(struct answer *a, const void *text, size_t len)
{
    a->wanted = a->wanted && a->text.len + len <= ANSWER_MAX && !dsdn_buffer_add(&a->text, text, len, NULL);
}

void answer_save(struct answer *a)
{
    if (a->wanted && !blocks_write(a->path, &a->label, &a->text, 1, NULL)) cache_directory_evict_others(&a->directory);
}
