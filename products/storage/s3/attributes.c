/* attributes.c: headers and checksums as a bucket stores them.  What is read from a bucket may come from any writer. */
#include "products/storage/s3/call.h"

#include "log/array.h"
#include "net/server/file_headers.h"

#include <stdlib.h>

enum { HEADERS_STORED_MAX = 8 << 10, HEADERS_SENT_MAX = 16 << 10 }; /* bytes of names and values */
#define META    "x-amz-meta-"
#define NO_TYPE "binary/octet-stream"

static const struct {
    const char *name, *spelled, *override;
    bool caches; /* a 304 has it too */
} kept[] = {
    {"content-type", "Content-Type", "response-content-type", false},
    {"cache-control", "Cache-Control", "response-cache-control", true},
    {"content-disposition", "Content-Disposition", "response-content-disposition", false},
    {"content-encoding", "Content-Encoding", "response-content-encoding", false},
    {"content-language", "Content-Language", "response-content-language", false},
    {"expires", "Expires", "response-expires", true},
    {"x-amz-website-redirect-location", "x-amz-website-redirect-location", NULL, false},
};
enum { KEPT_CNT = sizeof kept / sizeof *kept };

static void add(struct attributes *a, const char *name, const char *value)
{
    a->failed |= !ARRAY_ADD(a->items, a->cnt, a->cap, (struct bucket_attribute){name, value});
}

void attributes_set(struct attributes *a, const char *name, const char *value)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < a->cnt; i++)
        if (strcmp(a->items[i].name, name) != 0) a->items[cnt++] = a->items[i];
    a->cnt = cnt;
    if (value) add(a, name, value);
}

void attributes_copy(struct attributes *a, const struct bucket_entry *entry)
{
    a->cnt = 0;
    for (uint32_t i = 0; i < entry->attribute_cnt; i++) add(a, entry->attributes[i].name, entry->attributes[i].value);
}

static bool is_meta(const char *name)
{
    return !strncmp(name, META, strlen(META));
}

static bool is_token(const char *name)
{
    return !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~")];
}

int call_take_headers(struct call *c)
{
    size_t bytes = 0;
    c->attributes.cnt = 0;
    for (size_t i = 0; i < c->request->field_cnt; i++) {
        const char *name = c->request->fields[i].name, *value = c->request->fields[i].value;
        bool keeps = is_meta(name);
        for (size_t j = 0; !keeps && j < KEPT_CNT; j++) keeps = *value && !strcmp(name, kept[j].name);
        if (!keeps) continue;
        if (!is_token(name)) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "A metadata name is not a valid header name.");
        if (!strcmp(name, "content-encoding")) {
            if (!c->encoding && !(c->encoding = malloc(strlen(value) + 1))) return call_no_memory(c);
            if (!s3_content_encoding(value, c->encoding)) continue;
            value = c->encoding;
        }
        bytes += strlen(name) + strlen(value);
        add(&c->attributes, name, value);
    }
    if (bytes > HEADERS_STORED_MAX) return CALL_REFUSE(c, S3_METADATA_TOO_LARGE, "The headers of an object may have %d bytes.", HEADERS_STORED_MAX);
    return DSDN_OK;
}

/* All objects and the metrics share one origin, and a browser sends it the cookies of the host's other ports.  So a page that is opened
 * through a presigned URL, or without a signature, gets an origin of its own. */
static void confine(struct call *c, const char *type)
{
    char plain[DSDN_HTTP_TYPE_MAX];
    if (dsdn_http_type_of("", type, plain) || strcmp(plain, type) != 0)
        call_header(c, "Content-Security-Policy", "sandbox allow-scripts allow-forms allow-popups allow-downloads allow-modals");
}

void call_give_headers(struct call *c, const struct bucket_entry *entry, bool all)
{
    char etag[BUCKET_ETAG_CAP], date[S3_DATE_CAP];
    size_t room = HEADERS_SENT_MAX;
    uint64_t missing = 0;
    bucket_entry_etag(entry, etag);
    call_header_etag(c, etag);
    s3_date_http(entry->time_ms, date);
    call_header(c, "Last-Modified", date);
    call_vary_origin(c);
    for (size_t i = 0; i < KEPT_CNT; i++) {
        const char *value = kept[i].override ? s3_param(c->request, kept[i].override) : NULL;
        if (!value) value = bucket_entry_attribute(entry, kept[i].name);
        if (value && strlen(value) > room) value = NULL;
        if (value) room -= strlen(value);
        if (value && !i && (c->caller.presigned || c->caller.anonymous) && strcmp(value, NO_TYPE) != 0) confine(c, value);
        if (!value && !i) value = NO_TYPE;
        if (value && (all || kept[i].caches)) call_header(c, kept[i].spelled, value);
    }
    for (uint32_t i = 0; all && i < entry->attribute_cnt; i++) {
        const struct bucket_attribute *a = &entry->attributes[i];
        size_t len = strlen(a->name) + strlen(a->value);
        if (!is_meta(a->name)) continue;
        if (len > room || !is_token(a->name)) {
            missing++;
            continue;
        }
        room -= len;
        call_header(c, a->name, a->value);
    }
    if (missing) call_header_number(c, "x-amz-missing-meta", missing);
}

/* ---- checksums ---- */

void call_set_checksum(struct call *c, unsigned parts)
{
    enum s3_algorithm algorithm = c->checksum.algorithm;
    const char *stored = c->checksum_text;
    if (algorithm) s3_checksum_text(&c->checksum, parts, c->checksum_text);
    if (algorithm && c->encryption.key.given) {
        const struct s3_checksum masked = call_mask_checksum(c, c->part ? c->task.stored.md5 : NULL, c->checksum);
        s3_checksum_text(&masked, parts, c->encryption.masked);
        stored = c->encryption.masked;
    }
    attributes_set(&c->attributes, ATTRIBUTE_ALGORITHM, algorithm ? s3_algorithms[algorithm].name : NULL);
    attributes_set(&c->attributes, ATTRIBUTE_CHECKSUM, algorithm ? stored : NULL);
}

int call_algorithm(struct call *c, enum s3_algorithm *algorithm)
{
    const char *name = s3_header(c->request, "x-amz-checksum-algorithm");
    if (!name || (*algorithm = s3_algorithm_find(name))) return DSDN_OK;
    return CALL_REFUSE(c, S3_INVALID_REQUEST, "The checksum algorithm must be CRC32, CRC32C, CRC64NVME, SHA1, SHA256 or SHA512.");
}

enum s3_algorithm entry_algorithm(const struct bucket_entry *entry)
{
    const char *name = bucket_entry_attribute(entry, ATTRIBUTE_ALGORITHM);
    return name ? s3_algorithm_find(name) : S3_NO_CHECKSUM;
}

unsigned entry_checksum(const struct bucket_entry *entry, struct s3_checksum *checksum)
{
    const char *text = bucket_entry_attribute(entry, ATTRIBUTE_CHECKSUM);
    enum s3_algorithm algorithm = entry_algorithm(entry);
    unsigned parts = 0;
    if (algorithm && text && s3_checksum_parse(algorithm, text, checksum, &parts)) return parts;
    *checksum = (struct s3_checksum){0};
    return 0;
}

void xml_checksum(struct dsdn_text *out, const struct s3_checksum *checksum, unsigned parts)
{
    char text[S3_CHECKSUM_TEXT_CAP];
    if (!checksum->algorithm) return;
    s3_checksum_text(checksum, parts, text);
    s3_xml_string(out, s3_algorithms[checksum->algorithm].element, text);
}

void call_header_checksum(struct call *c, const struct s3_checksum *checksum, unsigned parts)
{
    char text[S3_CHECKSUM_TEXT_CAP];
    if (!checksum->algorithm) return;
    s3_checksum_text(checksum, parts, text);
    call_header(c, s3_algorithms[checksum->algorithm].header, text);
}

bool note_holds(enum s3_algorithm algorithm)
{
    return 17 + s3_algorithms[algorithm].len <= BUCKET_NOTE_MAX;
}

struct dsdn_view note_write(const uint8_t md5[16], const struct s3_checksum *checksum, uint8_t out[BUCKET_NOTE_MAX])
{
    enum s3_algorithm algorithm = note_holds(checksum->algorithm) ? checksum->algorithm : S3_NO_CHECKSUM;
    size_t len = s3_algorithms[algorithm].len;
    memcpy(out, md5, 16);
    out[16] = (uint8_t)algorithm;
    memcpy(out + 17, checksum->bytes, len);
    return (struct dsdn_view){out, 17 + len};
}

bool note_read(const struct bucket_extent *extent, uint8_t md5[16], struct s3_checksum *checksum)
{
    const struct dsdn_view note = extent->note;
    *checksum = (struct s3_checksum){0};
    if (note.len < 17 || note.bytes[16] >= S3_ALGORITHMS || note.len != 17u + s3_algorithms[note.bytes[16]].len) return false;
    if (md5) memcpy(md5, note.bytes, 16);
    checksum->algorithm = note.bytes[16];
    memcpy(checksum->bytes, note.bytes + 17, note.len - 17);
    return true;
}
