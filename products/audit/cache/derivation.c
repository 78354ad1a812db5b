#include "products/audit/cache/derivation.h"

#include "log/reading_key.h"

#include <stdlib.h>

/* Followed by the hashes. */
struct derived {
    struct da_facts da;
    struct proofs_start start;
    uint64_t first_hashed;
};

bool derivation_recall(struct answer *a, struct input *in, const struct anchor *anchor,
                       struct proofs_start *start)
{
    const struct audit_options *o = in->options;
    char key[192], header[65];
    if (in->plan.errand.kind != ERRAND_QUESTION || o->follow || in->plan.source == SOURCE_PIPE) return false;
    const struct cache_files files = cache_files_of(in);
    const uint32_t last_day =
        in->genesis.reading_key ? dsdn_reading_key_days(in->genesis.reading_key).last : 0;
    dsdn_hex_encode(anchor->header.hash, 32, header);
    (void)snprintf(key, sizeof key, "%llu %llu %d %llu %s %u", (unsigned long long)files.bytes,
                   (unsigned long long)files.changes, (int)anchor->kind,
                   (unsigned long long)anchor->header.height, header, last_day);
    const char *from = in->plan.from.kind & (PLACE_CHECKPOINT | PLACE_HEIGHT) ? o->from : NULL;
    const char *const parts[] = {key, in->name, o->to, o->require, from};
    if (!answer_find(a, in, UINT64_MAX, "proofs", parts, sizeof parts / sizeof *parts)) return false;
    const struct derived *found = (const void *)a->text.bytes;
    struct da_facts *da = a->text.len < sizeof *found ? NULL : malloc(sizeof *da);
    if (!da || dsdn_buffer_add(&in->verified.hashes, (const uint8_t *)(found + 1),
                               a->text.len - sizeof *found, NULL))
        return free(da), false;
    in->da = memcpy(da, &found->da, sizeof *da);
    in->verified.first = found->first_hashed;
    *start = found->start;
    return true;
}

void derivation_keep(struct answer *a, const struct input *in, const struct proofs_start *start)
{
    a->wanted &= !start->first || in->plan.from.kind != PLACE_CHECKPOINT; /* that file is not watched */
    answer_add(a, &(struct derived){*in->da, *start, in->verified.first}, sizeof(struct derived));
    answer_add(a, in->verified.hashes.bytes, in->verified.hashes.len);
    answer_save(a);
}
