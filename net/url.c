#include "net/url.h"

#include <curl/curl.h>
#include <limits.h>
#include <stdio.h>

/* Returns the whole length of the part, which is 0 if the URL lacks it.  SIZE_MAX: no memory. */
static size_t copy_part(CURLU *parsed, CURLUPart part, char *out, size_t cap)
{
    char *text = NULL;
    const CURLUcode code = curl_url_get(parsed, part, &text, 0);
    const size_t len = (size_t)snprintf(out, cap, "%s", text ? text : "");
    curl_free(text);
    return code == CURLUE_OUT_OF_MEMORY ? SIZE_MAX : len;
}

bool dsdn_url_parse(const char *text, struct dsdn_url *url)
{
    CURLU *parsed = curl_url();
    *url = (struct dsdn_url){0};
    const bool is_url =
        parsed && !curl_url_set(parsed, CURLUPART_URL, text, CURLU_NON_SUPPORT_SCHEME | CURLU_PATH_AS_IS) &&
        copy_part(parsed, CURLUPART_SCHEME, url->scheme, sizeof url->scheme) < sizeof url->scheme &&
        copy_part(parsed, CURLUPART_HOST, url->host, sizeof url->host) < sizeof url->host && *url->host &&
        copy_part(parsed, CURLUPART_PORT, url->port + 1, sizeof url->port - 1) < sizeof url->port - 1 &&
        copy_part(parsed, CURLUPART_PATH, url->path, sizeof url->path) != SIZE_MAX;
    if (is_url) {
        if (url->port[1]) url->port[0] = ':';
        url->has_user =
            copy_part(parsed, CURLUPART_USER, NULL, 0) || copy_part(parsed, CURLUPART_PASSWORD, NULL, 0);
        url->has_query = copy_part(parsed, CURLUPART_QUERY, NULL, 0);
        url->has_fragment = copy_part(parsed, CURLUPART_FRAGMENT, NULL, 0);
    }
    curl_url_cleanup(parsed);
    return is_url;
}

bool dsdn_url_is_origin(const struct dsdn_url *url)
{
    return strcmp(url->path, "/") == 0 && !url->has_user && !url->has_query && !url->has_fragment;
}

static void put_escaped(struct dsdn_text *out, const char *text, size_t len)
{
    if (!len) return; /* libcurl would take the whole string */
    char *escaped = len <= INT_MAX ? curl_easy_escape(NULL, text, (int)len) : NULL;
    if (escaped) dsdn_text_put(out, escaped, strlen(escaped));
    if (!escaped && !out->failed) out->failed = DSDN_E_NO_MEMORY;
    curl_free(escaped);
}

void dsdn_url_encode(struct dsdn_text *out, const char *text, size_t len, const char *kept)
{
    size_t from = 0;
    dsdn_text_put(out, "", 0); /* an empty text is a string too */
    for (size_t i = 0; *kept && i < len; i++) {
        if (!text[i] || !strchr(kept, text[i])) continue;
        put_escaped(out, text + from, i - from);
        dsdn_text_put(out, text + i, 1);
        from = i + 1;
    }
    if (len) put_escaped(out, text + from, len - from);
}

bool dsdn_url_decode(char *text)
{
    size_t escape_cnt = 0;
    for (const char *at = text; (at = strchr(at, '%')); at++) escape_cnt++;
    if (!escape_cnt) return true;
    char *decoded = curl_easy_unescape(NULL, text, 0, &(int){0});
    if (!decoded) return false;
    /* Each proper escape saves two bytes.  A zero byte would end the string early, so it is looked for. */
    const size_t len = strlen(decoded);
    const bool is_proper = len + 2 * escape_cnt == strlen(text) && !strstr(text, "%00");
    memcpy(text, decoded, len + 1);
    curl_free(decoded);
    return is_proper;
}
