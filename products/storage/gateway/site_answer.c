#include "products/storage/gateway/site_private.h"

#include "net/url.h"
#include "products/storage/buckets/customer_key.h"
#include "products/storage/gateway/gzip_cache.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

enum {
    VALUE_MAX = 256, /* of a header that the owner sets */
    QUERY_MAX = 2048,
    SPAN_BYTES = 64 << 10,
    SPAN_CREDIT = 16,
};

static void add_header(struct site_answer *a, const char *name, const char *value)
{
    uint32_t i = 0;
    while (a->http.headers[i].name) i++;
    a->http.headers[i].name = name;
    a->http.headers[i].value = value;
}

static void begin_answer(struct site_answer *a, uint16_t status, const char *cache_control)
{
    a->http = (struct dsdn_gateway_answer){.status = status};
    add_header(a, "Cache-Control", cache_control);
    add_header(a, "X-Content-Type-Options", "nosniff");
}

/* ---- refusals and redirects ---- */

void site_refuse(struct site_answer *a, enum site_refusal why, uint32_t retry_s)
{
    static const struct {
        uint16_t status, retry_s;
        const char *code, *message;
    } refusals[] = {[SITE_NO_SITE] = {404, 0, "NOT_FOUND", "the network has no such site"},
                    [SITE_NO_FILE] = {404, 0, "NOT_FOUND", "the site has no such file"},
                    [SITE_IS_DENIED] = {410, 0, "DENIED", "this gateway does not serve the site"},
                    [SITE_IS_UNLAWFUL] = {451, 0, "UNLAWFUL", "this gateway may not serve the site"},
                    [SITE_CHANGED] = {412, 0, "CHANGED", "the file does not match If-Match"},
                    [SITE_RANGE] = {416, 0, "RANGE", "the range starts after the end of the file"},
                    [SITE_RATE] = {429, 1, "RATE", "too many requests from this address in one minute"},
                    [SITE_BUSY] = {503, 5, "BUSY", "too many files are being read; try again"},
                    [SITE_DAMAGED] = {502, 0, "NO_FILE", "the stored data is not a readable bucket"},
                    [SITE_COSTLY] = {502, 0, "TOO_COSTLY", "the file or the site's index is stored in too many pieces"},
                    [SITE_NEEDS_KEY] = {403, 0, "NEEDS_KEY", "the file is encrypted with a customer's key (SSE-C)"},
                    [SITE_NO_HOLDER] = {502, 10, "NO_HOLDER", "no node that stores the site returned it"},
                    [SITE_SLOW] = {504, 10, "SLOW", "the nodes that store the site did not respond in time"}};
    begin_answer(a, refusals[why].status, "no-store");
    a->http.code = refusals[why].code;
    (void)snprintf(a->http.message, sizeof a->http.message, "%s", refusals[why].message);
    if (why == SITE_RANGE) add_header(a, "Content-Range", a->range);
    if (!retry_s && !(retry_s = refusals[why].retry_s)) return;
    (void)snprintf(a->retry, sizeof a->retry, "%u", retry_s);
    add_header(a, "Retry-After", a->retry);
}

/* The location is relative, so it cannot name another host, and it is right under a proxy's prefix. */
void site_redirect(struct site_answer *a, const char *path, const char *query)
{
    bool folder = *path && site_path_is_folder(path);
    const char *slash = memrchr(path, '/', strlen(path) - folder), *name = slash ? slash + 1 : path;
    if (!query || strlen(query) > QUERY_MAX) query = "";
    struct dsdn_text location;
    dsdn_text_init(&location, 3 * (strlen(name) + strlen(query)) + sizeof ".//?", 0);
    dsdn_text_format(&location, "%s", folder ? "../" : "./");
    dsdn_url_encode(&location, name, strlen(name) - folder, "");
    dsdn_text_format(&location, "%s%s", folder ? "" : "/", *query ? "?" : "");
    dsdn_url_encode(&location, query, strlen(query), "!$&'()*+,;=:@/?%[]");
    if (location.failed) {
        dsdn_text_free(&location);
        site_refuse(a, SITE_BUSY, 0);
        return;
    }
    a->location = location.bytes;
    begin_answer(a, 301, "no-cache");
    add_header(a, "Location", a->location);
}

/* ---- what is served ---- */

bool site_serves_key(const char *key)
{
    return !bucket_key_check(bucket_key_of(key), NULL) && strncmp(key, ".dsdn/", 6) != 0;
}

static bool is_link_mode(const char *text, int base)
{
    char *end;
    unsigned long mode = strtoul(text, &end, base);
    return !*end && mode <= UINT16_MAX && S_ISLNK(mode);
}

/* s3fs writes the mode in decimal, and rclone in octal. */
bool site_serves_entry(const struct bucket_entry *entry)
{
    const char *mode = bucket_entry_attribute(entry, "x-amz-meta-mode");
    return !mode || !(is_link_mode(mode, 10) || is_link_mode(mode, 8));
}

/* However short a span is, it costs the fetch of a leaf.  No stretch of a file may have more than SPAN_CREDIT spans beyond one for each
 * SPAN_BYTES, so that what is fetched stays in proportion to what is sent, for any range. */
static bool is_fragmented(const struct bucket_entry *entry)
{
    int64_t most = (int64_t)SPAN_CREDIT * SPAN_BYTES, credit = most;
    for (const struct bucket_extent *x = entry->extents; x && x < entry->extents + entry->extent_cnt; x++)
        for (uint32_t i = 0; i < x->span_cnt; i++) {
            credit += (int64_t)x->spans[i].len - SPAN_BYTES;
            if (credit < 0) return true;
            if (credit > most) credit = most;
        }
    return false;
}

/* ---- files ---- */

/* NULL unless the attribute is short and printable ASCII. */
static const char *header_value(const struct bucket_entry *entry, const char *name, size_t max)
{
    const char *value = bucket_entry_attribute(entry, name);
    for (size_t i = 0; value && value[i]; i++)
        if (i == max || value[i] < ' ' || value[i] > '~') return NULL;
    return value && *value ? value : NULL;
}

/* Next.js exports its generated images without an extension. */
static const char *conventional_type(const char *key)
{
    static const char *const images[] = {"icon", "apple-icon", "opengraph-image", "twitter-image"};
    const char *slash = strrchr(key, '/');
    for (size_t i = 0; i < sizeof images / sizeof *images; i++)
        if (strcmp(slash ? slash + 1 : key, images[i]) == 0) return "image/png";
    return "";
}

/* S3 clients send these two types when they know none. */
static const char *stated_type(const struct bucket_entry *entry)
{
    const char *type = header_value(entry, "content-type", DSDN_HTTP_TYPE_MAX - 1);
    bool known = type && strcasecmp(type, "application/octet-stream") != 0 && strcasecmp(type, "binary/octet-stream") != 0;
    return known ? type : conventional_type((const char *)entry->key.bytes);
}

static bool is_compressible(const struct bucket_entry *entry)
{
    const char *cache_control = header_value(entry, "cache-control", VALUE_MAX);
    char type[DSDN_HTTP_TYPE_MAX];
    if (entry->size < GZIP_FILE_MIN || entry->size > GZIP_FILE_MAX || header_value(entry, "content-encoding", VALUE_MAX)) return false;
    (void)dsdn_http_type_of((const char *)entry->key.bytes, stated_type(entry), type);
    return dsdn_http_is_compressible(type) && !(cache_control && strcasestr(cache_control, "no-transform"));
}

/* The tag of a compressed file is weak, because its bytes depend on the gateway's processor. */
static void write_tag(const struct bucket_entry *entry, bool compressed, char tag[SITE_TAG_CAP])
{
    char plain[BUCKET_ETAG_CAP];
    bucket_entry_etag(entry, plain);
    (void)snprintf(tag, SITE_TAG_CAP, compressed ? "W/\"%s-gzip\"" : "\"%s\"", plain);
}

static bool client_has(const struct site_ask *ask, const char *tag)
{
    return ask->http.if_none_match && dsdn_http_has_tag(ask->http.if_none_match, strchr(tag, '"'), true);
}

/* Ranges and If-Match refer to the stored bytes. */
bool site_wants_gzip(const struct site_ask *ask, const struct bucket_entry *entry)
{
    char tag[SITE_TAG_CAP];
    if (ask->exact || ask->http.range || ask->http.if_match || !dsdn_http_accepts(ask->accept_encoding, "gzip", "*")) return false;
    write_tag(entry, false, tag);
    return !client_has(ask, tag) && is_compressible(entry) && !is_fragmented(entry);
}

static void describe_content(struct site_answer *a, const struct site_ask *ask, const struct bucket_entry *entry, size_t gzip_len)
{
    static const char *const allowed[][2] = {
        {"content-disposition", "Content-Disposition"}, {"content-encoding", "Content-Encoding"}, {"content-language", "Content-Language"}};
    bool active = dsdn_http_type_of((const char *)entry->key.bytes, stated_type(entry), a->type);
    a->http.type = a->type;
    a->http.len = gzip_len ? gzip_len : entry->size;
    if (gzip_len) add_header(a, "Content-Encoding", "gzip");
    if (active && ask->shared_origin) add_header(a, "Content-Security-Policy", "sandbox");
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++) {
        const char *value = header_value(entry, allowed[i][0], VALUE_MAX);
        if (value) add_header(a, allowed[i][1], value);
    }
}

static void choose_range(struct site_answer *a, const struct dsdn_gateway_ask *ask, uint64_t size)
{
    bool wanted = !ask->head && (!ask->if_range || !strcmp(ask->if_range, a->tag));
    enum dsdn_http_range range = dsdn_http_range(wanted ? ask->range : NULL, size, &a->from, &a->http.len);
    add_header(a, "Accept-Ranges", "bytes");
    if (range == DSDN_RANGE_BEHIND) {
        (void)snprintf(a->range, sizeof a->range, "bytes */%" PRIu64, size);
        site_refuse(a, SITE_RANGE, 0);
    } else if (range == DSDN_RANGE_PART) {
        (void)snprintf(a->range, sizeof a->range, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, a->from, a->from + a->http.len - 1, size);
        a->http.status = 206;
        add_header(a, "Content-Range", a->range);
    }
}

void site_describe(struct site_answer *a, const struct site_ask *ask, const struct bucket_entry *entry, enum site_candidate candidate,
                   size_t gzip_len)
{
    bool missing = candidate == SITE_NOT_FOUND_PAGE;
    const char *cache_control = missing ? NULL : header_value(entry, "cache-control", VALUE_MAX);
    if (bucket_entry_needs_key(entry) || is_fragmented(entry)) {
        site_refuse(a, bucket_entry_needs_key(entry) ? SITE_NEEDS_KEY : SITE_COSTLY, 0);
        return;
    }
    begin_answer(a, missing ? 404 : 200, cache_control ? cache_control : "no-cache");
    if (candidate >= SITE_APP_PAGE)
        add_header(a, "Vary", "Accept-Encoding, Accept, Sec-Fetch-Dest");
    else if (is_compressible(entry))
        add_header(a, "Vary", "Accept-Encoding");
    if (missing) {
        describe_content(a, ask, entry, gzip_len);
        return;
    }
    write_tag(entry, gzip_len != 0, a->tag);
    add_header(a, "ETag", a->tag);
    if (ask->http.if_match && !dsdn_http_has_tag(ask->http.if_match, a->tag, false)) {
        site_refuse(a, SITE_CHANGED, 0);
    } else if (client_has(ask, a->tag)) {
        a->http.status = 304;
        a->http.size = gzip_len ? gzip_len : entry->size;
    } else {
        describe_content(a, ask, entry, gzip_len);
        if (!gzip_len) choose_range(a, &ask->http, entry->size);
    }
}
