/* Host names, labels and redirects of sites: each key has one label, and no path leads to another host or breaks a header. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/gateway/label.h"
#include "products/storage/gateway/site_private.h"

#include <strings.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), host[SITE_HOST_CAP], again[SITE_HOST_CAP];
    struct site_answer answer = {.from = 0};
    uint8_t key[32];
    CHECK(text);
    if (site_host_parse(text, host)) CHECK(site_host_parse(host, again) && !strcmp(host, again));
    if (strlen(text) >= SITE_LABEL_LEN && site_key_parse(text, SITE_LABEL_LEN, key)) {
        site_label(key, again);
        CHECK(!strncasecmp(text, again, SITE_LABEL_LEN));
    }
    site_redirect(&answer, text, strchr(text, '?'));
    const char *start = *text && text[strlen(text) - 1] == '/' ? "../" : "./";
    CHECK(answer.location && !strncmp(answer.location, start, strlen(start)));
    for (const char *c = answer.location; *c; c++) CHECK(*c > ' ' && *c <= '~' && *c != '\\' && *c != '#');
    free(answer.location);
    free(text);
    return 0;
}
