/* standard_codec.c: the bytes of a standard (docs/formats/backup.md#the-standard). */
#include "products/storage/client/backup/standard.h"

#include "products/storage/buckets/bytes.h"

#include <stdlib.h>

enum { VERSION = 1, IS_PATH = 1, HAS_SURVEY = 2, HAS_PEAK = 4, IS_FORCED = 8, MORE = 0x80 };

/* LEB128, because each 32 bytes take a deposit. */
static void put_number(struct dsdn_text *t, uint64_t number)
{
    for (; number >= MORE; number >>= 7) dsdn_text_put(t, &(uint8_t){(uint8_t)(number | MORE)}, 1);
    dsdn_text_put(t, &(uint8_t){(uint8_t)number}, 1);
}

static void put_marks(struct dsdn_text *t, const struct standard_marks *marks)
{
    put_number(t, marks->cnt);
    if (marks->cnt) dsdn_text_put(t, marks->items, marks->cnt * sizeof *marks->items);
}

static void put_folder(struct dsdn_text *t, const struct standard_folder *folder)
{
    put_number(t, strlen(folder->path));
    dsdn_text_put(t, folder->path, strlen(folder->path));
    put_number(t, (folder->is_path ? IS_PATH : 0U) | (folder->has_survey ? HAS_SURVEY : 0U) |
                      (folder->has_peak ? HAS_PEAK : 0U) | (folder->is_forced ? IS_FORCED : 0U));
    put_number(t, folder->forced_ms);
    put_number(t, folder->peak.files);
    put_number(t, folder->peak.bytes);
}

void standard_encode(const struct backup_standard *s, struct dsdn_text *t)
{
    put_number(t, VERSION);
    dsdn_text_put(t, s->key, sizeof s->key);
    put_number(t, s->has_plan);
    put_number(t, s->seen_ms);
    for (size_t i = 0; i < TERM_CNT; i++) put_number(t, s->terms[i]);
    put_number(t, s->stored_copies);
    put_marks(t, &s->patterns);
    put_marks(t, &s->omissions);
    put_number(t, s->folder_cnt);
    for (size_t i = 0; i < s->folder_cnt; i++) put_folder(t, &s->folders[i]);
}

static uint64_t get_number(struct bytes_in *in)
{
    uint64_t number = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
        uint64_t byte = bytes_get_number(in, 1);
        number |= (byte % MORE) << shift;
        if (byte < MORE) return number;
    }
    in->failed = true;
    return 0;
}

/* Reads a count, and returns zeroed room for one item more.  After a failure the count is 0. */
static void *get_room(struct bytes_in *in, size_t size, size_t *cnt)
{
    uint64_t wanted = get_number(in);
    void *room = wanted <= (uint64_t)(in->end - in->at) ? calloc(wanted + 1, size) : NULL;
    in->failed |= !room;
    *cnt = room ? wanted : 0;
    return room;
}

static void get_marks(struct bytes_in *in, struct standard_marks *marks)
{
    marks->items = get_room(in, sizeof *marks->items, &marks->cnt);
    if (marks->items) bytes_get(in, marks->items, marks->cnt * sizeof *marks->items);
}

static void get_folder(struct bytes_in *in, struct standard_folder *folder)
{
    size_t len;
    folder->path = get_room(in, 1, &len);
    if (folder->path) bytes_get(in, folder->path, len);
    uint64_t flags = get_number(in);
    folder->is_path = flags & IS_PATH;
    folder->has_survey = flags & HAS_SURVEY;
    folder->has_peak = flags & HAS_PEAK;
    folder->is_forced = flags & IS_FORCED;
    folder->forced_ms = get_number(in);
    folder->peak.files = get_number(in);
    folder->peak.bytes = get_number(in);
}

int standard_decode(struct dsdn_view bytes, struct backup_standard *s, struct dsdn_error *error)
{
    if (!bytes.len) return DSDN_OK;
    struct bytes_in in = {bytes.bytes, bytes.bytes + bytes.len, false};
    if (get_number(&in) != VERSION) in.failed = true;
    bytes_get(&in, s->key, sizeof s->key);
    s->has_plan = get_number(&in);
    s->seen_ms = get_number(&in);
    for (size_t i = 0; i < TERM_CNT; i++) s->terms[i] = get_number(&in);
    s->stored_copies = get_number(&in);
    get_marks(&in, &s->patterns);
    get_marks(&in, &s->omissions);
    s->folders = get_room(&in, sizeof *s->folders, &s->folder_cnt);
    for (size_t i = 0; i < s->folder_cnt; i++) get_folder(&in, &s->folders[i]);
    s->is_set = true;
    if (!in.failed) return DSDN_OK;
    standard_free(s);
    return dsdn_fail(
        error, DSDN_E_MALFORMED,
        "the standard of this backup is damaged, or of a later release; --check --accept replaces it");
}
