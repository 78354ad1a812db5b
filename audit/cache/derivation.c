#include "audit/cache/derivation.h"

#include "log/archive.h"

#include <stdlib.h>
#include <sys/stat.h>

bool derivation_recall(struct answer *a, struct input *in, const struct anchor *anchor)
{
    struct stat st;
    char key[320], header[65], archive[65];
    if (in->plan.errand.kind != ERRAND_QUESTION || in->plan.source != SOURCE_ARCHIVE || stat(in->name, &st) != 0) return false;
    dsdn_hex_encode(anchor->header.hash, 32, header);
    dsdn_hex_encode(dsdn_archive_info(in->source)->hash, 32, archive);
    (void)snprintf(key, sizeof key, "%s %llu %lld.%ld %d %llu %s", archive, (unsigned long long)st.st_ino, (long long)st.st_ctim.tv_sec,
                   st.st_ctim.tv_nsec, (int)anchor->kind, (unsigned long long)anchor->header.height, header);
    if (!answer_find(a, in, UINT64_MAX, "proofs", (const char *[]){key, in->options->to}, 2) || a->text.len < sizeof *in->da) return false;
    struct da_facts *da = malloc(sizeof *da);
    if (!da || dsdn_buffer_add(&in->verified.hashes, a->text.bytes + sizeof *da, a->text.len - sizeof *da, NULL)) return free(da), false;
    in->da = memcpy(da, a->text.bytes, sizeof *da);
    return true;
}

void derivation_keep(struct answer *a, const struct input *in)
{
    a->wanted &= !in->verified.first;
    answer_add(a, in->da, sizeof *in->da);
    answer_add(a, in->verified.hashes.bytes, in->verified.hashes.len);
    answer_save(a);
}
