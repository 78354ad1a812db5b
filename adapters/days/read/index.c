#include "adapters/days/read/index.h"

#include "adapters/days/lines.h"
#include "log/array.h"
#include "log/text/number.h"

#include <inttypes.h>
#include <stdlib.h>

#define FIRST_WORDS "dsdn-days 1 "

bool day_is_date(const char *text)
{
    for (size_t i = 0; i < DAY_DATE_LEN; i++)
        if (i == 4 || i == 7 ? text[i] != '-' : text[i] < '0' || text[i] > '9') return false;
    return true;
}

static bool precedes(const struct day *a, const struct day *b)
{
    return a->last < b->first && strcmp(a->date, b->date) < 0;
}

static int insert(struct days_index *index, size_t at, const struct day *day, struct dsdn_error *error)
{
    const bool fits = (!at || precedes(&index->days[at - 1], day)) && (at == index->cnt || precedes(day, &index->days[at]));
    if (!fits || !day->first || day->last < day->first || day->last > INT64_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "day %s with heights %" PRIu64 " to %" PRIu64 " is out of order", day->date, day->first,
                         day->last);
    if (!ARRAY_INSERT(index->days, index->cnt, index->cap, at, *day))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an index of days");
    return DSDN_OK;
}

int days_index_add(struct days_index *index, const struct day *day, struct dsdn_error *error)
{
    return insert(index, index->cnt, day, error);
}

int days_index_put(struct days_index *index, const struct day *day, struct dsdn_error *error)
{
    days_index_remove(index, day->date);
    const struct day *next = days_index_find(index, day->first);
    return insert(index, next ? (size_t)(next - index->days) : index->cnt, day, error);
}

void days_index_remove(struct days_index *index, const char *date)
{
    size_t at = 0;
    while (at < index->cnt && strcmp(index->days[at].date, date) != 0) at++;
    if (at < index->cnt) memmove(index->days + at, index->days + at + 1, (--index->cnt - at) * sizeof *index->days);
}

bool days_index_lists(const struct days_index *index, const struct day *day)
{
    const struct day *found = days_index_find(index, day->first);
    return found && found->first == day->first && found->last == day->last && found->bytes == day->bytes;
}

void days_index_free(struct days_index *index)
{
    free(index->days);
    *index = (struct days_index){0};
}

const struct day *days_index_find(const struct days_index *index, uint64_t height)
{
    size_t low = 0, high = index->cnt;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (index->days[middle].last < height)
            low = middle + 1;
        else
            high = middle;
    }
    return low < index->cnt ? &index->days[low] : NULL;
}

/* ---- reading ---- */

static bool read_day(char *line, struct day *day)
{
    uint64_t *const numbers[] = {&day->first, &day->last, &day->bytes};
    if (!day_is_date(line) || line[DAY_DATE_LEN] != ' ') return false;
    memcpy(day->date, strsep(&line, " "), sizeof day->date);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (!line || !text_number(strsep(&line, " "), numbers[i])) return false;
    return !line;
}

int days_index_parse(struct dsdn_view text, struct days_index *index, struct dsdn_error *error)
{
    char line[LINE_CAP];
    if (text.len > DAYS_INDEX_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the index has more than %u bytes", DAYS_INDEX_MAX);
    if (!take_heading(&text, FIRST_WORDS, index->genesis))
        return dsdn_fail(error, DSDN_E_FORMAT, "not an index of days: it does not begin with \"" FIRST_WORDS "\" and a genesis hash");
    int rc = DSDN_OK;
    while (!rc && text.len) {
        struct day day;
        if (!memchr(text.bytes, '\n', text.len))
            return dsdn_fail(error, DSDN_E_MALFORMED, "line %zu of the index has no line end, so the index may be cut off", index->cnt + 2);
        if (!take_line(&text, line) || !read_day(line, &day))
            return dsdn_fail(error, DSDN_E_MALFORMED, "line %zu of the index is not DATE FIRST LAST BYTES", index->cnt + 2);
        rc = days_index_add(index, &day, error);
    }
    return rc;
}

int days_index_load(const struct dsdn_io *io, const char *path, struct days_index *index, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(io, path, DAYS_INDEX_MAX, &bytes, &len, error);
    if (!rc) rc = days_index_parse((struct dsdn_view){bytes, len}, index, error);
    free(bytes);
    return rc;
}

/* ---- writing ---- */

int days_index_write(const struct days_index *index, struct dsdn_buffer *out, struct dsdn_error *error)
{
    char hex[65];
    dsdn_hex_encode(index->genesis, 32, hex);
    int rc = put_line(out, error, FIRST_WORDS "%s\n", hex);
    for (size_t i = 0; !rc && i < index->cnt; i++) {
        const struct day *d = &index->days[i];
        rc = put_line(out, error, "%s %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", d->date, d->first, d->last, d->bytes);
    }
    return rc;
}
