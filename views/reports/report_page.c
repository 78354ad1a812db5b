/* report_page.c: a report as one HTML file.  Its data is JSON in it; the page itself (report_page.html) is the same for
 * every log. */
#include "views/output.h"
#include "views/picture.h"

#include "log/hash.h"

#include <sodium.h>

extern const char page_html[]; /* made of report_page.html by the build */

/* The hash by which the page's own policy lets its script, or its style, be. */
static void content_hash(const char *open, const char *close, char out[45])
{
    uint8_t hash[32];
    const char *from = strstr(page_html, open), *to = from ? strstr(from, close) : NULL;
    *out = 0;
    if (!to) return;
    from += strlen(open);
    dsdn_sha256(from, (size_t)(to - from), hash);
    (void)sodium_bin2base64(out, 45, hash, sizeof hash, sodium_base64_VARIANT_ORIGINAL);
}

const char *page_write_up_to(struct output *out, const char *from, const char *mark, int *rc,
                             struct dsdn_error *error)
{
    const char *at = strstr(from, mark);
    if (!at) at = from + strlen(from);
    if (!*rc) *rc = output_write(out, from, (size_t)(at - from), error);
    return *at ? at + strlen(mark) : at;
}

/* In a page `<` could end the element that the data is in; in JSON it stands in strings only, and can be
 * written so. */
int page_write_data(struct output *out, const char *json, size_t len, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (const char *end = json + len; !rc && json < end;) {
        const char *mark = memchr(json, '<', (size_t)(end - json));
        rc = output_write(out, json, (size_t)((mark ? mark : end) - json), error);
        if (!rc && mark) rc = output_write(out, "\\u003c", 6, error);
        json = mark ? mark + 1 : end;
    }
    return rc;
}

int page_write(struct output *out, const char *json, size_t len, struct dsdn_error *error)
{
    char script[45], style[45];
    int rc = DSDN_OK;
    content_hash("<script>", "</script>", script);
    content_hash("<style>", "</style>", style);
    const char *at = page_write_up_to(out, page_html, "{style}", &rc, error);
    if (!rc) rc = output_write(out, style, strlen(style), error);
    at = page_write_up_to(out, at, "{script}", &rc, error);
    if (!rc) rc = output_write(out, script, strlen(script), error);
    at = page_write_up_to(out, at, "{data}", &rc, error);
    if (!rc) rc = page_write_data(out, json, len, error);
    return rc ? rc : output_write(out, at, strlen(at), error);
}
