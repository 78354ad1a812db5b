#include "views/known.h"

#include "log/typed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { KNOWN_BYTES_MAX = 64 << 20 };

int known_order(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

bool known_lists(const struct known *known, const uint8_t value[32])
{
    return known->cnt && bsearch(value, known->sorted, known->cnt, 32, known_order);
}

void known_free(struct known *known)
{
    free(known->sorted);
    *known = (struct known){0};
}

static bool is_among(char c, const char *set)
{
    return c && strchr(set, c);
}

static int parse(struct known *known, struct known_file file, const char *text, size_t len,
                 struct dsdn_error *error)
{
    const char *end = text + len;
    for (size_t line = 1; text < end; line++) {
        char what[96];
        uint8_t value[32];
        while (text < end && is_among(*text, " \t")) text++;
        if (end - text > 3 && memcmp(text, "ID ", 3) == 0 && !is_among(text[3], " \t\n#,;"))
            text += 3;                           /* a line that was copied from a report */
        if (text < end && *text == '\\') text++; /* sha256sum has escaped the file's name */
        const char *word = text;
        while (text < end && !is_among(*text, " \t\n#,;")) text++;
        if (text > word) {
            (void)snprintf(what, sizeof what, "%s in line %zu of %s", file.entry, line, file.option);
            int rc = dsdn_typed_hex(what, word, (size_t)(text - word), value, 32, error);
            if (rc) return rc;
            memcpy(known->sorted[known->cnt++], value, 32);
        }
        const char *line_end = memchr(text, '\n', (size_t)(end - text));
        text = line_end ? line_end + 1 : end;
    }
    qsort(known->sorted, known->cnt, 32, known_order);
    return DSDN_OK;
}

int known_load(struct known *known, struct known_file file, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!file.path) return DSDN_OK;
    if (dsdn_typed_read(&dsdn_io_system, file.path, KNOWN_BYTES_MAX, &text, &len,
                        &why)) /* no fault of the log */
        return dsdn_fail_at(error, DSDN_E_USAGE, file.path, DSDN_NO_OFFSET, "cannot read %s: %.300s",
                            file.option, why.message);
    struct known loaded = {.sorted = calloc(len / 64 + 1, 32)};
    const int rc = loaded.sorted ? parse(&loaded, file, (const char *)text, len, error)
                                 : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    free(text);
    free(rc ? loaded.sorted : known->sorted);
    if (rc) return dsdn_error_at(error, file.path, DSDN_NO_OFFSET), rc;
    known->sorted = loaded.sorted;
    known->cnt = loaded.cnt;
    return DSDN_OK;
}

int known_refresh(struct known *known, struct known_file file, struct dsdn_error *error)
{
    struct stat now = {0};
    if (!file.path || (stat(file.path, &now) == 0 && !S_ISREG(now.st_mode))) return DSDN_OK;
    const uint64_t stamp[] = {now.st_ino, (uint64_t)now.st_size, (uint64_t)now.st_ctim.tv_sec,
                              (uint64_t)now.st_ctim.tv_nsec};
    if (memcmp(stamp, known->stamp, sizeof stamp) == 0) return DSDN_OK;
    memcpy(known->stamp, stamp, sizeof stamp);
    return known_load(known, file, error);
}
