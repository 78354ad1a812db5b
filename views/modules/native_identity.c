#include "views/modules/native_identity.h"

#include "log/hash.h"

#include <elf.h>

static void add_without(struct dsdn_sha256 *sum, struct dsdn_view part, struct dsdn_view stamp)
{
    const uint8_t *found = memmem(part.bytes, part.len, stamp.bytes, stamp.len);
    size_t before = found ? (size_t)(found - part.bytes) : part.len;
    dsdn_sha256_update(sum, part.bytes, before);
    if (found) dsdn_sha256_update(sum, found + stamp.len, part.len - before - stamp.len);
}

void native_identity(struct dsdn_view file, struct dsdn_view stamp, uint8_t identity[32])
{
    struct dsdn_sha256 sum;
    Elf64_Ehdr header;
    Elf64_Shdr section;
    bool has_code = false;
    dsdn_sha256_init(&sum);
    memcpy(&header, file.bytes, sizeof header);
    for (size_t i = 0; header.e_shentsize == sizeof section && i < header.e_shnum; i++) {
        memcpy(&section, file.bytes + header.e_shoff + i * sizeof section, sizeof section);
        if (!(section.sh_flags & SHF_ALLOC) || section.sh_type == SHT_NOTE || section.sh_type == SHT_NOBITS)
            continue;
        if (section.sh_offset > file.len || section.sh_size > file.len - section.sh_offset) continue;
        add_without(&sum, (struct dsdn_view){file.bytes + section.sh_offset, section.sh_size}, stamp);
        has_code |= (section.sh_flags & SHF_EXECINSTR) != 0;
    }
    if (!has_code) add_without(&sum, file, stamp);
    dsdn_sha256_final(&sum, identity);
}
