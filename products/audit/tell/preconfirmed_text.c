#include "products/audit/tell/preconfirmed_text.h"

#include "log/typed.h"

#include <inttypes.h>
#include <stdlib.h>

enum { FILE_BYTES_MAX = 128 << 20, ITEMS_MAX = 100000, LINES_MAX = 10, SIGNERS_CACHED = 4 };

/* ---- the file ---- */

/* The objects are parsed one by one, because a tree of the whole file would take many times its size. */
struct reader {
    const uint8_t *at, *end;
    struct dsdn_buffer outcomes;
    struct dsdn_key_cache *cache;
};

static bool is_at_end(struct reader *r)
{
    while (r->at < r->end && *r->at && strchr(" \t\r\n", *r->at)) r->at++;
    return r->at == r->end;
}

static bool take(struct reader *r, uint8_t mark)
{
    const bool is_next = !is_at_end(r) && *r->at == mark;
    r->at += is_next;
    return is_next;
}

/* No string of a valid one has a brace. */
static int read_object(struct reader *r, struct preconfirmed *set, struct dsdn_error *error)
{
    struct dsdn_preconfirmation promise;
    if (set->cnt == ITEMS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a file may have at most %d", ITEMS_MAX);
    if (!take(r, '{')) return dsdn_fail(error, DSDN_E_MALFORMED, "expected a JSON object");
    const uint8_t *start = r->at - 1;
    for (int depth = 1; depth && r->at < r->end; r->at++) depth += (*r->at == '{') - (*r->at == '}');
    const int rc = dsdn_preconfirmation_read(start, (size_t)(r->at - start), &promise, &r->outcomes, error);
    return rc ? rc : preconfirmed_add(set, &promise, r->cache, error);
}

static int read_objects(struct reader *r, struct preconfirmed *set, struct dsdn_error *error)
{
    const bool is_array = take(r, '[');
    do {
        const int rc = read_object(r, set, error);
        if (rc) return rc;
    } while (is_array ? take(r, ',') : !is_at_end(r));
    if (is_array && !(take(r, ']') && is_at_end(r)))
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "expected a comma, or the end of the array and of the file");
    return DSDN_OK;
}

/* What is wrong with this file is no fault of the log, so it does not get the status of damaged data. */
int preconfirmed_load(struct preconfirmed *set, const char *path, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (dsdn_typed_read(&dsdn_io_system, path, FILE_BYTES_MAX, &text, &len, &why))
        return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
                            "cannot read --preconfirmation: %.300s", why.message);
    struct reader reader = {.at = text, .end = text + len, .cache = dsdn_key_cache_new(SIGNERS_CACHED)};
    const int rc = read_objects(&reader, set, &why);
    const size_t number = set->cnt + 1;
    dsdn_key_cache_free(reader.cache);
    dsdn_buffer_free(&reader.outcomes);
    free(text);
    if (!rc) return DSDN_OK;
    preconfirmed_free(set);
    return dsdn_fail_at(error, rc == DSDN_E_NO_MEMORY ? rc : DSDN_E_USAGE, path, DSDN_NO_OFFSET,
                        "cannot read preconfirmation %zu: %.300s", number, why.message);
}

/* ---- reports ---- */

static void write_item(struct dsdn_text *t, const struct preconfirmed_item *item)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "transaction", item->promise.entry.transaction, 32);
    dsdn_text_member_u64(t, "seq", item->promise.terms.sequence);
    dsdn_text_member_u64(t, "bundle", item->promise.entry.bundle);
    dsdn_text_member_u64(t, "by_height", item->promise.terms.by_height);
    dsdn_text_member_string(t, "result", preconfirmed_name(item->fate));
    dsdn_text_member_string(t, "reason", item->reason);
    const bool has_run = item->fate == PRECONFIRMED_KEPT || item->fate == PRECONFIRMED_REJECTED;
    if (has_run && *item->batch.rejection) dsdn_text_member_string(t, "rejection", item->batch.rejection);
    if (item->fate == PRECONFIRMED_BROKEN) dsdn_text_member_hex(t, "misconduct", item->misconduct_id, 32);
    dsdn_text_close(t, '}');
}

void preconfirmed_member(struct dsdn_text *t, const struct preconfirmed *set)
{
    dsdn_text_key(t, "preconfirmations");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "result", preconfirmed_name(preconfirmed_worst(set)->fate));
    dsdn_text_member_u64(t, "total", set->cnt);
    for (enum preconfirmed_fate fate = 0; fate < PRECONFIRMED_FATES; fate++)
        dsdn_text_member_u64(t, preconfirmed_name(fate), preconfirmed_count(set, fate));
    dsdn_text_key(t, "items");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < set->cnt; i++) write_item(t, &set->items[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static void write_counts(struct dsdn_text *t, const struct preconfirmed *set)
{
    const char *before = "preconfirmed: ";
    for (enum preconfirmed_fate fate = 0; fate < PRECONFIRMED_FATES; fate++) {
        const size_t cnt = preconfirmed_count(set, fate);
        if (!cnt) continue;
        dsdn_text_format(t, "%s%zu %s", before, cnt, preconfirmed_words(fate));
        before = ", ";
    }
    dsdn_text_format(t, "\n");
}

static void write_line(struct dsdn_text *t, const struct preconfirmed_item *item)
{
    char id[65];
    dsdn_hex_encode(item->promise.entry.transaction, 32, id);
    dsdn_text_format(t, "%14s%s: transaction %s in batch %" PRIu64 ": %s\n", "",
                     preconfirmed_words(item->fate), id, item->promise.terms.sequence, item->reason);
}

void preconfirmed_lines(struct dsdn_text *t, const struct preconfirmed *set, bool verbose)
{
    size_t room = verbose ? set->cnt : LINES_MAX;
    write_counts(t, set);
    for (enum preconfirmed_fate fate = 0; fate < PRECONFIRMED_FATES; fate++)
        for (size_t i = 0; room && i < set->cnt; i++) {
            if (set->items[i].fate != fate) continue;
            write_line(t, &set->items[i]);
            room--;
        }
    if (!verbose && set->cnt > LINES_MAX)
        dsdn_text_format(t, "%14sand %zu more; -v lists them\n", "", set->cnt - LINES_MAX);
}
