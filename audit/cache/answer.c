#include "audit/cache/answer.h"

#include "log/archive.h"
#include "log/hash.h"

enum { SLOTS = 32, ANSWER_MAX = 64 << 20 };

static void hash_question(const struct input *input, bool people, uint8_t out[32])
{
    const struct audit_options *o = input->options;
    /* The command line covers every option.  A caller of the library may have none. */
    const char *const parts[] = {o->command_line, o->arguments.items[0],    o->table, o->key,
                                 o->event,        people ? "story" : "json"};
    struct dsdn_sha256 hash;
    dsdn_sha256_init(&hash);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        const char *part = parts[i] ? parts[i] : "";
        dsdn_sha256_update(&hash, part, strlen(part) + 1);
    }
    /* The replay that found the answer did not compare bodies with their hashes. */
    if (input->kind == INPUT_ARCHIVE) dsdn_sha256_update(&hash, dsdn_archive_info(input_stored(input))->hash, 32);
    dsdn_sha256_final(&hash, out);
}

static void path_of(const struct answer *a, char path[CACHE_PATH_MAX])
{
    cache_directory_file(&a->directory, a->label.prev[0] % SLOTS, "answer", path);
}

/* The label has the hash of the question in place of `prev`. */
bool answer_find(struct answer *a, struct input *input, uint64_t end, bool people)
{
    char path[CACHE_PATH_MAX];
    struct blocks_label found;
    *a = (struct answer){.label.end = end == UINT64_MAX ? input->source->first + input->source->count : end};
    if (!cache_directory_make(&a->directory, input) ||
        input_batch_hash(input, a->label.end - 1, a->label.hash, NULL))
        return false;
    hash_question(input, people, a->label.prev);
    path_of(a, path);
    a->wanted = blocks_read_label(path, &found, NULL) || memcmp(&found, &a->label, sizeof found) != 0 ||
                blocks_read(path, &a->label, 0, &a->text, NULL);
    return !a->wanted;
}

void answer_add(struct answer *a, const char *text, size_t len)
{
    a->wanted = a->wanted && a->text.len + len <= ANSWER_MAX &&
                !dsdn_buffer_add(&a->text, (const uint8_t *)text, len, NULL);
}

void answer_save(struct answer *a)
{
    char path[CACHE_PATH_MAX];
    if (!a->wanted) return;
    path_of(a, path);
    if (!blocks_write(path, &a->label, &a->text, 1, NULL)) cache_directory_evict_others(&a->directory);
}

void answer_free(struct answer *a)
{
    dsdn_buffer_free(&a->text);
}
