/* index.h: the index of a folder of days (docs/formats/days.md).  It names dates, never paths. */
#ifndef DSDN_ADAPTERS_DAYS_READ_INDEX_H
#define DSDN_ADAPTERS_DAYS_READ_INDEX_H

#include "log/io.h"
#include "log/source.h"

#define DAYS_INDEX   "index.txt"
#define DAYS_GENESIS "genesis.json"
#define DAYS_SUFFIX  ".dsdn"

enum { DAYS_INDEX_MAX = 4 << 20, DAY_DATE_LEN = 10 };

struct day {
    char date[DAY_DATE_LEN + 1]; /* YYYY-MM-DD */
    uint64_t first, last;        /* heights */
    uint64_t bytes;              /* of its file */
};

/* Dates and heights rise. */
struct days_index {
    uint8_t genesis[32];
    struct day *days;
    size_t cnt, cap;
};

/* Whether the text begins with the form YYYY-MM-DD. */
bool day_is_date(const char *text);

/* days_index_parse fills a zeroed index, which must be freed after a failure too.  FORMAT, MALFORMED, TOO_LARGE. */
int days_index_parse(struct dsdn_view text, struct days_index *index, struct dsdn_error *error);
/* The same for a file. */
int days_index_load(const struct dsdn_io *io, const char *path, struct days_index *index, struct dsdn_error *error);
/* MALFORMED: the day does not come after the last one. */
int days_index_add(struct days_index *index, const struct day *day, struct dsdn_error *error);
/* Puts a day in its place, instead of one with the same date.  MALFORMED: it does not fit between its neighbours. */
int days_index_put(struct days_index *index, const struct day *day, struct dsdn_error *error);
void days_index_remove(struct days_index *index, const char *date);
/* Whether it has a day with these heights and this length. */
bool days_index_lists(const struct days_index *index, const struct day *day);
/* Appends the index. */
int days_index_write(const struct days_index *index, struct dsdn_buffer *out, struct dsdn_error *error);
void days_index_free(struct days_index *index);

/* The first day that ends at or above a height; NULL: none. */
const struct day *days_index_find(const struct days_index *index, uint64_t height);

static inline uint64_t days_index_last(const struct days_index *index)
{
    return index->cnt ? index->days[index->cnt - 1].last : 0;
}

#endif
