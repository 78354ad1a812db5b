/* proof_file.c: `fallback proof`: fetches the proof of the newest outage from a running coordinator into a
 * file. */
#include "apps/coordinator/commands.h"
#include "apps/coordinator/stream.h"

#include "net/http.h"

#include <curl/curl.h>
#include <errno.h>
#include <string.h>

/* An answer that is no file is an error, in words: they are short. */
struct taken {
    CURL *curl;
    FILE *file;
    int write_errno; /* of a failed write to it; 0: none */
    char said[1024];
    size_t len;
};

static size_t take(char *bytes, size_t size, size_t cnt, void *self)
{
    struct taken *t = self;
    long status = 0;
    size_t len = size * cnt;
    curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status == 200) {
        size_t written = fwrite(bytes, 1, len, t->file);
        if (written < len) t->write_errno = errno;
        return written;
    }
    size_t room = sizeof t->said - 1 - t->len, more = len < room ? len : room;
    memcpy(t->said + t->len, bytes, more);
    t->len += more;
    return len;
}

static int fetch(const char *url, struct taken *t, struct dsdn_error *error)
{
    char why[CURL_ERROR_SIZE] = "";
    long status = 0;
    if (!dsdn_http_configure(t->curl, url)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a request");
    curl_easy_setopt(t->curl, CURLOPT_ERRORBUFFER, why);
    curl_easy_setopt(t->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(t->curl, CURLOPT_LOW_SPEED_TIME, 60L);
    curl_easy_setopt(t->curl, CURLOPT_WRITEFUNCTION, take);
    curl_easy_setopt(t->curl, CURLOPT_WRITEDATA, t);
    CURLcode failed = curl_easy_perform(t->curl);
    curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    if (failed) return dsdn_fail(error, DSDN_E_IO, "%s: %s", url, *why ? why : curl_easy_strerror(failed));
    if (status == 200) return DSDN_OK;
    if (status == 404 && strstr(t->said, "\"OUTAGE_UNKNOWN\""))
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "no outage is over and proved yet: a proof is written soon after the primary has every batch again");
    t->said[strcspn(t->said, "\n")] = 0;
    return dsdn_fail(error, status == 404 ? DSDN_E_NOT_FOUND : DSDN_E_AGAIN, "the coordinator says: %s",
                     t->said);
}

int proof_file_fetch(const struct settings *c, struct dsdn_error *error)
{
    const char *path = c->output;
    char url[2048];
    struct stream out;
    size_t len = strlen(c->url);
    if (!path) return dsdn_fail(error, DSDN_E_USAGE, "`fallback proof` wants -o FILE");
    while (len && c->url[len - 1] == '/') len--;
    if (snprintf(url, sizeof url, "%.*s/fallback/proof", (int)len, c->url) >= (int)sizeof url)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL is too long");
    int rc = stream_open(&out, path, error);
    struct taken t = {.curl = curl_easy_init(), .file = out.file};
    if (!rc) rc = t.curl ? fetch(url, &t, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a request");
    if (t.write_errno) rc = dsdn_fail_errno(error, t.write_errno, "cannot write %s", path);
    curl_easy_cleanup(t.curl);
    return stream_close(&out, rc, error);
}
