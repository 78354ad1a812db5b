#include "products/storage/formats/s3/xml.h"

#include "products/storage/formats/s3/dates.h"
#include "products/storage/formats/s3/request.h"

static void put(struct dsdn_text *out, const char *text)
{
    dsdn_text_put(out, text, strlen(text));
}

void s3_xml_begin(struct dsdn_text *out, const char *root)
{
    dsdn_text_format(out, S3_XML_DECLARATION "<%s xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">", root);
}

void s3_xml_open(struct dsdn_text *out, const char *name)
{
    put(out, "<");
    put(out, name);
    put(out, ">");
}

void s3_xml_close(struct dsdn_text *out, const char *name)
{
    put(out, "</");
    put(out, name);
    put(out, ">");
}

/* The length of the character at the start of `bytes`; 0 if there is none that XML can carry. */
static size_t character_len(const uint8_t *bytes, size_t left)
{
    if (*bytes < 0x80) return *bytes != 0;
    size_t len = *bytes < 0xe0 ? 2 : *bytes < 0xf0 ? 3 : 4;
    return len <= left && dsdn_utf8_valid(bytes, len) ? len : 0;
}

/* Line ends are references too: a parser would turn a literal CR into LF. */
static void put_escaped(struct dsdn_text *out, const uint8_t *bytes, size_t len)
{
    size_t from = 0;
    for (size_t at = 0, step; at < len; at += step ? step : 1) {
        uint8_t c = bytes[at];
        const char *entity = c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : c == '"' ? "&quot;" : NULL;
        step = character_len(bytes + at, len - at);
        if (step && !entity && c >= ' ') continue;
        dsdn_text_put(out, bytes + from, at - from);
        from = at + 1;
        if (!step || entity)
            put(out, entity ? entity : "\xef\xbf\xbd");
        else
            dsdn_text_format(out, "&#x%x;", c);
    }
    if (from < len) dsdn_text_put(out, bytes + from, len - from);
}

void s3_xml_key(struct dsdn_text *out, const char *name, struct dsdn_view key, bool url)
{
    s3_xml_open(out, name);
    if (url)
        s3_url_encode(out, (const char *)key.bytes, key.len, true);
    else
        put_escaped(out, key.bytes, key.len);
    s3_xml_close(out, name);
}

void s3_xml_string(struct dsdn_text *out, const char *name, const char *text)
{
    if (text) s3_xml_key(out, name, (struct dsdn_view){(const uint8_t *)text, strlen(text)}, false);
}

void s3_xml_number(struct dsdn_text *out, const char *name, uint64_t number)
{
    char digits[20], *first = digits + sizeof digits;
    do *--first = (char)('0' + number % 10);
    while (number /= 10);
    s3_xml_key(out, name, (struct dsdn_view){(const uint8_t *)first, (size_t)(digits + sizeof digits - first)}, false);
}

void s3_xml_bool(struct dsdn_text *out, const char *name, bool value)
{
    s3_xml_string(out, name, value ? "true" : "false");
}

void s3_xml_date(struct dsdn_text *out, const char *name, uint64_t ms)
{
    char date[S3_DATE_CAP];
    s3_date_iso(ms, date);
    s3_xml_string(out, name, date);
}

void s3_xml_etag(struct dsdn_text *out, const char *etag)
{
    put(out, "<ETag>&quot;");
    put_escaped(out, (const uint8_t *)etag, strlen(etag));
    put(out, "&quot;</ETag>");
}
