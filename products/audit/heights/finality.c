#include "products/audit/heights/finality.h"

#include "products/audit/derive/source.h"
#include "log/hash.h"

#include <sys/stat.h>
#include <unistd.h>

enum { SETTLED_AT = 8, INCLUDED_AT = 16, NEXT_AT = 24, HEIGHT_AT = 32, TIME_AT = 40, HASH_AT = 48 };
enum { CRC_AT = 80, RECORD_LEN = 84 };

static uint64_t record_cnt(FILE *file)
{
    struct stat st;
    return fstat(fileno(file), &st) == 0 ? (uint64_t)st.st_size / RECORD_LEN : 0;
}

static bool decode(const uint8_t bytes[RECORD_LEN], struct finality *f)
{
    if (dsdn_load32(bytes + CRC_AT) != dsdn_crc32c(0, bytes, CRC_AT)) return false;
    f->first = dsdn_load64(bytes);
    f->settled = dsdn_load64(bytes + SETTLED_AT);
    f->included = dsdn_load64(bytes + INCLUDED_AT);
    f->next = dsdn_load64(bytes + NEXT_AT);
    f->header.height = dsdn_load64(bytes + HEIGHT_AT);
    f->header.time_ms = dsdn_load64(bytes + TIME_AT);
    memcpy(f->header.hash, bytes + HASH_AT, 32);
    return true;
}

static bool read_record(FILE *file, uint64_t number, struct finality *f)
{
    uint8_t bytes[RECORD_LEN];
    return pread(fileno(file), bytes, sizeof bytes, (off_t)(number * RECORD_LEN)) == RECORD_LEN &&
           decode(bytes, f);
}

FILE *finality_open(const char *dir, uint64_t settled)
{
    struct finality last;
    FILE *file = fopen(DSDN_FILE_IN(dir, "finality"), "a+e");
    if (!file) return NULL;
    uint64_t cnt = record_cnt(file);
    while (cnt && (!read_record(file, cnt - 1, &last) || last.settled > settled)) cnt--;
    if (ftruncate(fileno(file), (off_t)(cnt * RECORD_LEN)) == 0) return file;
    finality_close(file);
    return NULL;
}

void finality_add(FILE *file, const struct finality *f)
{
    uint8_t bytes[RECORD_LEN];
    if (!file || ferror(file)) return;
    dsdn_store64(bytes, f->first);
    dsdn_store64(bytes + SETTLED_AT, f->settled);
    dsdn_store64(bytes + INCLUDED_AT, f->included);
    dsdn_store64(bytes + NEXT_AT, f->next);
    dsdn_store64(bytes + HEIGHT_AT, f->header.height);
    dsdn_store64(bytes + TIME_AT, f->header.time_ms);
    memcpy(bytes + HASH_AT, f->header.hash, 32);
    dsdn_store32(bytes + CRC_AT, dsdn_crc32c(0, bytes, CRC_AT));
    (void)fwrite(bytes, sizeof bytes, 1, file);
}

bool finality_find(FILE *file, uint64_t sequence, struct finality *out)
{
    for (uint64_t low = 0, high = file ? record_cnt(file) : 0; low < high;) {
        const uint64_t middle = low + (high - low) / 2;
        uint64_t intact = middle;
        while (intact < high && !read_record(file, intact, out)) intact++;
        if (intact == high || sequence < out->first)
            high = middle;
        else if (sequence >= out->settled)
            low = intact + 1;
        else
            return out->number = intact, true;
    }
    return false;
}

struct dsdn_origin finality_header_near(FILE *file, uint64_t height, bool above)
{
    struct dsdn_origin best = {0};
    struct finality f;
    for (uint64_t low = 0, high = file ? record_cnt(file) : 0; low < high;) {
        const uint64_t middle = low + ((high - low) / 2);
        if (!read_record(file, middle, &f)) break;
        if (f.header.height == height || (f.header.height > height) == above) best = f.header;
        if (f.header.height == height) break;
        if (f.header.height < height)
            low = middle + 1;
        else
            high = middle;
    }
    return best;
}

void finality_copy(FILE *file, const char *dir, uint64_t first, uint64_t end)
{
    FILE *from = fopen(DSDN_FILE_IN(dir, "finality"), "re");
    struct finality f = {0};
    uint8_t bytes[RECORD_LEN];
    const bool found =
        finality_find(from, first, &f) && fseeko(from, (off_t)(f.number * RECORD_LEN), SEEK_SET) == 0;
    while (found && fread(bytes, sizeof bytes, 1, from) == 1 && decode(bytes, &f) && f.settled <= end)
        finality_add(file, &f);
    finality_close(from);
}

void finality_sync(FILE *file)
{
    if (file && fflush(file) == 0) (void)fdatasync(fileno(file));
}

void finality_close(FILE *file)
{
    if (file) (void)fclose(file);
}
