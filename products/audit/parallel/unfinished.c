/* unfinished.c: the ranges of an audit that has not finished.  They contain no state: a later run goes on
 * from the checkpoints. */
#include "products/audit/parallel/schedule.h"
#include "products/audit/saved/files/file.h"
#include "log/hash.h"

#include <limits.h>
#include <stdlib.h>

/* All that a range's result depends on.  Days are identified by their headers, so any mirror will do. */
static void identify(const struct division *d, uint8_t out[32])
{
    const struct catalogue_module *module = catalogue_module(d->input.catalogue);
    char path[PATH_MAX];
    struct dsdn_sha256 hash;
    dsdn_tag_init(&hash, "dsdn/ranges/1");
    dsdn_sha256_update(&hash, &(uint8_t){(uint8_t)d->kind}, 1);
    dsdn_sha256_update(&hash, d->input.genesis.hash, 32);
    dsdn_sha256_update(&hash, &d->pin.height, sizeof d->pin.height);
    dsdn_sha256_update(&hash, d->pin.hash, 32);
    if (module) dsdn_sha256_update(&hash, module->hash, 32);
    if (d->kind != DIVISION_DAYS && realpath(d->input.name, path))
        dsdn_sha256_update(&hash, path, strlen(path));
    dsdn_sha256_final(&hash, out);
}

bool schedule_save(const struct schedule *s, const char *path)
{
    struct dsdn_text text, *t = &text;
    uint8_t hash[32];
    identify(s->division, hash);
    saved_begin(t);
    dsdn_text_member_hex(t, "audit", hash, 32);
    dsdn_text_key(t, "ranges");
    dsdn_text_open(t, '[');
    for (size_t point = s->first; point < s->last; point++) {
        if (!s->slots[point].entered) continue;
        dsdn_text_open(t, '{');
        range_write(t, &s->slots[point].range);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    return !saved_write(&dsdn_io_system, t, path, NULL);
}

bool schedule_load(struct schedule *s, const char *path)
{
    struct dsdn_json_document document;
    uint8_t ours[32], its[32];
    if (!is_regular(path)) return false;
    if (saved_read(path, &document, NULL)) {
        (void)fprintf(s->options->err,
                      "dsdn-replay: warning: %s is damaged or from another release; starting again\n", path);
        return true;
    }
    identify(s->division, ours);
    const bool fits = member_hash(document.root, "audit", its) && dsdn_equal32(ours, its);
    const json_t *list = json_object_get(document.root, "ranges");
    for (size_t i = 0; fits && i < json_array_size(list); i++) {
        struct range range = {0};
        if (range_read(&range, json_array_get(list, i))) schedule_add_range(s, &range);
        range_free(&range);
    }
    dsdn_json_unload(&document);
    if (fits && !s->options->quiet)
        (void)fprintf(s->options->err, "dsdn-replay: continuing an earlier run\n");
    return fits;
}
