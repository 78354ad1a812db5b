#include "net/server/file_headers.h"

#include "net/url.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- entity tags ---- */

static const char *skip(const char *p, const char *what)
{
    return p + strspn(p, what);
}

bool dsdn_http_has_tag(const char *list, const char *tag, bool weak)
{
    size_t len = strlen(tag);
    const char *p = skip(list, " \t");
    if (p[0] == '*' && !*skip(p + 1, " \t")) return true;
    for (;; p++) {
        p = skip(p, " \t,");
        bool is_weak = strncmp(p, "W/", 2) == 0;
        if (is_weak) p += 2;
        const char *end = *p == '"' ? strchr(p + 1, '"') : NULL;
        if (!end) return false;
        if ((size_t)(end + 1 - p) == len && memcmp(p, tag, len) == 0 && (weak || !is_weak)) return true;
        p = end;
    }
}

/* ---- negotiation ---- */

static bool has_zero_weight(const char *item)
{
    for (const char *p = item; *(p += strcspn(p, ";,")) == ';';) {
        p = skip(p + 1, " \t");
        if (strncasecmp(p, "q=", 2) == 0) return !isdigit((unsigned char)*skip(p + 2, "0."));
    }
    return false;
}

static bool is_item(const char *item, const char *name)
{
    return name && strcspn(item, " \t;,") == strlen(name) && strncasecmp(item, name, strlen(name)) == 0;
}

bool dsdn_http_accepts(const char *list, const char *name, const char *wildcard)
{
    bool by_wildcard = false;
    for (const char *p = list; p && *(p = skip(p, " \t,")); p += strcspn(p, ",")) {
        if (is_item(p, name)) return !has_zero_weight(p);
        if (is_item(p, wildcard)) by_wildcard = !has_zero_weight(p);
    }
    return by_wildcard;
}

/* ---- ranges ---- */

/* Reads a number; what does not fit is the largest. */
static bool number(const char **p, uint64_t *value)
{
    const char *begin = *p;
    *value = 0;
    for (; **p >= '0' && **p <= '9'; ++*p) {
        uint64_t digit = (uint64_t)(**p - '0');
        *value = *value > (UINT64_MAX - digit) / 10 ? UINT64_MAX : *value * 10 + digit;
    }
    return *p > begin;
}

enum dsdn_http_range dsdn_http_range(const char *header, uint64_t size, uint64_t *from, uint64_t *len)
{
    uint64_t first = 0, last = UINT64_MAX;
    if (!header || strncasecmp(header, "bytes=", 6) != 0) return DSDN_RANGE_WHOLE;
    const char *p = skip(header + 6, " \t");
    bool begins = number(&p, &first);
    if (*p++ != '-') return DSDN_RANGE_WHOLE;
    bool ends = number(&p, &last);
    if (*skip(p, " \t") || (!begins && !ends) || (begins && ends && last < first)) return DSDN_RANGE_WHOLE;
    if (!begins) { /* the last so many bytes */
        if (!last) return DSDN_RANGE_BEHIND;
        if (!size) return DSDN_RANGE_WHOLE;
        first = last < size ? size - last : 0;
        last = UINT64_MAX;
    }
    if (first >= size) return DSDN_RANGE_BEHIND;
    if (!ends || last >= size) last = size - 1;
    *from = first;
    *len = last - first + 1;
    return DSDN_RANGE_PART;
}

/* ---- types ---- */

/* By the end of a name: what people put on the web. */
static const struct {
    const char *end, *type;
} types[] = {{"txt", "text/plain; charset=utf-8"},
             {"md", "text/plain; charset=utf-8"},
             {"log", "text/plain; charset=utf-8"},
             {"csv", "text/csv; charset=utf-8"},
             {"html", "text/html; charset=utf-8"},
             {"htm", "text/html; charset=utf-8"},
             {"css", "text/css; charset=utf-8"},
             {"js", "text/javascript; charset=utf-8"},
             {"mjs", "text/javascript; charset=utf-8"},
             {"cjs", "text/javascript; charset=utf-8"},
             {"rsc", "text/x-component"},
             {"ics", "text/calendar; charset=utf-8"},
             {"vtt", "text/vtt; charset=utf-8"},
             {"map", "application/json"},
             {"webmanifest", "application/manifest+json"},
             {"xhtml", "application/xhtml+xml"},
             {"atom", "application/atom+xml"},
             {"rss", "application/rss+xml"},
             {"otf", "font/otf"},
             {"ttf", "font/ttf"},
             {"woff", "font/woff"},
             {"woff2", "font/woff2"},
             {"json", "application/json"},
             {"xml", "application/xml"},
             {"xsl", "application/xslt+xml"},
             {"jsonld", "application/ld+json"},
             {"geojson", "application/geo+json"},
             {"yaml", "application/yaml"},
             {"yml", "application/yaml"},
             {"eot", "application/vnd.ms-fontobject"},
             {"gltf", "model/gltf+json"},
             {"glb", "model/gltf-binary"},
             {"pdf", "application/pdf"},
             {"epub", "application/epub+zip"},
             {"png", "image/png"},
             {"jpg", "image/jpeg"},
             {"jpeg", "image/jpeg"},
             {"gif", "image/gif"},
             {"webp", "image/webp"},
             {"avif", "image/avif"},
             {"apng", "image/apng"},
             {"bmp", "image/bmp"},
             {"jfif", "image/jpeg"},
             {"jxl", "image/jxl"},
             {"svg", "image/svg+xml"},
             {"ico", "image/x-icon"},
             {"mp4", "video/mp4"},
             {"webm", "video/webm"},
             {"mkv", "video/x-matroska"},
             {"mov", "video/quicktime"},
             {"m3u8", "application/vnd.apple.mpegurl"},
             {"aac", "audio/aac"},
             {"mp3", "audio/mpeg"},
             {"ogg", "audio/ogg"},
             {"opus", "audio/ogg"},
             {"flac", "audio/flac"},
             {"m4a", "audio/mp4"},
             {"wav", "audio/wav"},
             {"wasm", "application/wasm"},
             {"zip", "application/zip"},
             {"gz", "application/gzip"},
             {"xz", "application/x-xz"},
             {"zst", "application/zstd"},
             {"tar", "application/x-tar"},
             {"7z", "application/x-7z-compressed"}};

/* Types that browsers only show or play.  The list is exact: image/x+xml, for one, is parsed as XML and runs
 * scripts. */
static const char *const passive[] = {
    "text/plain", "text/csv", "application/pdf", "application/octet-stream",
    "image/apng", "image/avif", "image/bmp", "image/gif", "image/jpeg", "image/png", "image/webp",
    "image/x-icon", "image/vnd.microsoft.icon",
    "audio/aac", "audio/flac", "audio/mp4", "audio/mpeg", "audio/ogg", "audio/wav", "audio/webm",
    "audio/x-m4a", "audio/x-wav",
    "video/mp4", "video/ogg", "video/quicktime", "video/webm", "video/x-matroska",
    "font/otf", "font/ttf", "font/woff", "font/woff2"};

static size_t token_len(const char *p)
{
    size_t len = 0;
    while (isalnum((unsigned char)p[len]) || (p[len] && strchr("!#$&^_.+-", p[len]))) len++;
    return len;
}

/* The length of type/subtype at the start of a media type; 0 if the text is none. */
static size_t essence_len(const char *text)
{
    size_t type = token_len(text);
    if (!type || text[type] != '/') return 0;
    size_t sub = token_len(text + type + 1);
    const char *behind = skip(text + type + 1 + sub, " ");
    return sub && (!*behind || *behind == ';') ? type + 1 + sub : 0;
}

static bool has_essence(const char *type, const char *essence)
{
    size_t len = strlen(essence);
    return essence_len(type) == len && strncasecmp(type, essence, len) == 0;
}

bool dsdn_http_is_compressible(const char *type)
{
    static const char *const ends[] = {"json", "xml", "/yaml", "javascript", "/wasm", "/otf", "/ttf", "icon", "/bmp"};
    size_t len = essence_len(type);
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (len > strlen(ends[i]) && strncasecmp(type + len - strlen(ends[i]), ends[i], strlen(ends[i])) == 0) return true;
    return strncasecmp(type, "text/", 5) == 0;
}

const char *dsdn_http_type_of_name(const char *name)
{
    const char *dot = strrchr(name, '.');
    for (size_t i = 0; dot && i < sizeof types / sizeof *types; i++)
        if (strcasecmp(dot + 1, types[i].end) == 0) return types[i].type;
    return NULL;
}

bool dsdn_http_type_of(const char *name, const char *stated, char out[DSDN_HTTP_TYPE_MAX])
{
    const char *type = dsdn_http_type_of_name(name);
    if (!type) type = "application/octet-stream";
    /* The parts of multipart/x-mixed-replace bring headers of their own, which the file's owner writes. */
    if (essence_len(stated) && !has_essence(stated, "multipart/x-mixed-replace")) type = stated;
    /* Browsers split the header at commas and use the last type, so parameters with a comma are dropped. */
    size_t len = strchr(type, ',') ? essence_len(type) : strlen(type);
    snprintf(out, DSDN_HTTP_TYPE_MAX, "%.*s", (int)len, type);
    for (size_t i = 0; i < sizeof passive / sizeof *passive; i++)
        if (has_essence(out, passive[i])) return false;
    return true;
}

/* ---- names ---- */

/* Twice: in ASCII for old programs, and as it is (RFC 8187).  Neither can end the text that it stands in. */
void dsdn_http_save(const char *name, bool save, char out[DSDN_HTTP_SAVE_MAX])
{
    size_t at = (size_t)snprintf(out, DSDN_HTTP_SAVE_MAX, "%s; filename=\"", save ? "attachment" : "inline");
    for (const char *p = name; *p; p++) {
        unsigned char c = (unsigned char)*p;
        if ((c & 0xc0) == 0x80) continue; /* the rest of a character */
        bool plain = c >= 0x20 && c <= 0x7e && !strchr("\"\\%", c);
        out[at] = '_';
        if (plain) out[at] = *p;
        at++;
    }
    struct dsdn_text exact; /* it is left out if there is no memory */
    dsdn_text_init(&exact, DSDN_HTTP_SAVE_MAX - at - sizeof "\"", 0);
    dsdn_text_format(&exact, "; filename*=UTF-8''");
    dsdn_url_encode(&exact, name, strlen(name), "");
    (void)snprintf(out + at, DSDN_HTTP_SAVE_MAX - at, "\"%s", exact.failed ? "" : exact.bytes);
    dsdn_text_free(&exact);
}
