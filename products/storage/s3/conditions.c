/* conditions.c: the If-* headers of reads and writes. */
#include "products/storage/s3/call.h"

#include <stdio.h>

bool etag_listed(const char *list, const struct bucket_entry *entry, bool weak)
{
    char etag[BUCKET_ETAG_CAP];
    bucket_entry_etag(entry, etag);
    for (const char *at = list; *(at += strspn(at, " \t,"));) {
        const char *tag = at;
        size_t len = strcspn(at, " \t,");
        at += len;
        if (weak && !strncmp(tag, "W/", 2)) tag += 2, len -= 2;
        if (len >= 2 && tag[0] == '"' && tag[len - 1] == '"') tag++, len -= 2;
        if ((len == 1 && *tag == '*') || (len == strlen(etag) && !memcmp(tag, etag, len))) return true;
    }
    return false;
}

static const char *condition(const struct call *c, const char *prefix, const char *name)
{
    char full[64];
    snprintf(full, sizeof full, "%s%s", prefix, name);
    return s3_header(c->request, full);
}

/* In the order of RFC 9110, 13.2.2. */
unsigned call_read_conditions(const struct call *c, const char *prefix, const struct bucket_entry *entry)
{
    uint64_t modified = entry->time_ms / 1000, seconds;
    const char *tags = condition(c, prefix, "if-match"), *date = condition(c, prefix, "if-unmodified-since");
    if (tags ? !etag_listed(tags, entry, false) : date && s3_date_parse(date, &seconds) && modified > seconds) return 412;
    tags = condition(c, prefix, "if-none-match");
    date = condition(c, prefix, "if-modified-since");
    if (tags ? etag_listed(tags, entry, true) : date && s3_date_parse(date, &seconds) && modified <= seconds) return 304;
    return 200;
}

bool time_matches(const char *text, const struct bucket_entry *entry)
{
    char iso[S3_DATE_CAP];
    uint64_t seconds;
    if (s3_date_parse(text, &seconds)) return seconds == entry->time_ms / 1000;
    s3_date_iso(entry->time_ms, iso);
    return !strncmp(text, iso, strlen("1994-11-06T08:49:37"));
}

bool call_is_conditional(const struct call *c)
{
    const struct s3_request *r = c->request;
    return s3_header(r, "if-match") || s3_header(r, "if-none-match") || s3_header(r, "if-modified-since") || s3_header(r, "if-unmodified-since");
}

bool call_dates_hold(const struct call *c, const struct bucket_entry *entry)
{
    const char *until = s3_header(c->request, "if-unmodified-since"), *after = s3_header(c->request, "if-modified-since");
    uint64_t modified = entry->time_ms / 1000, seconds;
    if (until && s3_date_parse(until, &seconds) && modified > seconds) return false;
    return !after || !s3_date_parse(after, &seconds) || modified > seconds;
}

int call_entry_conditions(struct call *c, struct bucket_change *change)
{
    const char *match = s3_header(c->request, "if-match"), *none_match = s3_header(c->request, "if-none-match");
    if (!call_is_conditional(c)) return DSDN_OK;
    if (match && !c->entry) return call_refuse(c, S3_NO_SUCH_KEY);
    if (c->entry && ((match && !etag_listed(match, c->entry, false)) || (none_match && etag_listed(none_match, c->entry, true))))
        return call_refuse(c, S3_PRECONDITION_FAILED);
    if (c->entry && !call_dates_hold(c, c->entry)) return call_refuse(c, S3_PRECONDITION_FAILED);
    if (!change) return DSDN_OK;
    change->conditional = true;
    change->expected = c->entry ? c->entry->version : (struct bucket_version){0};
    return DSDN_OK;
}

int call_write_conditions(struct call *c, struct bucket_change *change)
{
    if (!call_is_conditional(c)) return DSDN_OK;
    int rc = call_find(c, c->bucket, bucket_key_of(c->request->key), &c->entry);
    return rc ? rc : call_entry_conditions(c, change);
}
