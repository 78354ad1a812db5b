#include "adapters/days/read/mirror.h"

#include "log/archive.h"
#include "log/typed.h"
#include "net/http.h"

#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>

enum { ATTEMPTS = 3, PIECE = 64 << 10, PROBE_MS = 5000, DAY_S = 86400 };

bool mirror_is_url(const char *name)
{
    return strncasecmp(name, "http://", 7) == 0 || strncasecmp(name, "https://", 8) == 0;
}

/* ---- files ---- */

static void name_file(struct mirror_file *f, const struct mirror *m, const char *name, const char *suffix)
{
    *f = (struct mirror_file){.file = NULL};
    (void)snprintf(f->name, sizeof f->name, "%s%s%s%s", m->name,
                   m->name[strlen(m->name) - 1] == '/' ? "" : "/", name, suffix);
}

int mirror_file_open(struct mirror_file *f, struct mirror *m, const struct day *day, struct dsdn_error *error)
{
    name_file(f, m, day->date, DAYS_SUFFIX);
    return mirror_is_url(m->name) ? download_new(&m->server, f->name, day->bytes, &f->download, error)
                                  : DSDN_OK;
}

int mirror_file_read(struct mirror_file *f, uint8_t *bytes, size_t cap, size_t *len, struct dsdn_error *error)
{
    struct stat status;
    if (f->download) return download_read(f->download, bytes, cap, len, error);
    if (!f->file && stat(f->name, &status) == 0 && !S_ISREG(status.st_mode))
        return dsdn_fail(error, DSDN_E_IO, "it is not a regular file");
    if (!f->file) {
        if (!(f->file = fopen(f->name, "rbe"))) return dsdn_fail_errno(error, errno, "cannot open the file");
        if ((f->buffer = malloc(PIECE))) (void)setvbuf(f->file, f->buffer, _IOFBF, PIECE);
    }
    *len = fread(bytes, 1, cap, f->file);
    if (*len) return DSDN_OK;
    if (ferror(f->file)) return dsdn_fail_errno(error, errno, "cannot read the file");
    return dsdn_fail(error, DSDN_E_TRUNCATED, "the file ends after %lld bytes", (long long)ftello(f->file));
}

int mirror_file_blame(const struct mirror_file *f, struct dsdn_error *fault)
{
    const struct dsdn_error found = *fault;
    const char *doubt = f->download ? download_doubt(f->download) : NULL;
    const int class = dsdn_error_exit(found.code);
    return doubt && (class == 3 || class == 4)
               ? dsdn_fail(fault, DSDN_E_IO, "%s (%.300s)", doubt, found.message)
               : found.code;
}

void mirror_file_close(struct mirror_file *f)
{
    download_free(f->download);
    if (f->file) (void)fclose(f->file);
    free(f->buffer);
}

/* ---- index and genesis ---- */

static int read_whole(struct mirror_file *f, size_t most, const struct mirror_patience *p,
                      struct dsdn_buffer *out, struct dsdn_error *error)
{
    bool told = !p->retries || !f->download;
    for (size_t len = 0; out->len <= most; out->len += len) {
        if (p->is_stopped(p->self)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
        int rc = dsdn_buffer_reserve(out, out->len + PIECE, error);
        if (!rc) rc = mirror_file_read(f, out->bytes + out->len, PIECE, &len, error);
        if (rc) return rc == DSDN_E_TRUNCATED ? DSDN_OK : rc;
        if (told || len || !download_trouble(f->download)) continue;
        p->retries(p->self, download_trouble(f->download));
        told = true;
    }
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the file has more than %zu bytes", most);
}

int mirror_read(struct mirror *m, const char *file, size_t most, struct dsdn_buffer *out,
                struct dsdn_error *error)
{
    struct mirror_file f;
    name_file(&f, m, file, "");
    int rc =
        mirror_is_url(m->name) ? download_new_whole(&m->server, f.name, most, &f.download, error) : DSDN_OK;
    if (!rc) rc = read_whole(&f, most, &m->patience, out, error);
    mirror_file_close(&f);
    return rc;
}

/* Reads the genesis, or with NULL the index. */
static int load(struct mirror *m, const char *query, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct mirror_file f;
    struct dsdn_buffer text = {0};
    const size_t most = genesis ? DSDN_GENESIS_MAX : DAYS_INDEX_MAX;
    name_file(&f, m, genesis ? DAYS_GENESIS : DAYS_INDEX, query);
    int rc =
        mirror_is_url(m->name) ? download_new_whole(&m->server, f.name, most, &f.download, error) : DSDN_OK;
    if (!rc) rc = read_whole(&f, most, &m->patience, &text, error);
    if (!rc && genesis) rc = dsdn_typed_plain(&text.bytes, &text.len, error);
    if (!rc && genesis) rc = dsdn_genesis_parse(genesis, text.bytes, text.len, error);
    if (!rc && !genesis) rc = days_index_parse((struct dsdn_view){text.bytes, text.len}, &m->index, error);
    if (rc && error) rc = mirror_file_blame(&f, error);
    if (rc) dsdn_error_at(error, f.name, DSDN_NO_OFFSET);
    mirror_file_close(&f);
    dsdn_buffer_free(&text);
    return rc;
}

/* ---- an index that is stale or cut off ---- */

/* For requests whose failure does not matter. */
static struct mirror impatient(const struct mirror *m)
{
    const uint32_t timeout_ms = m->server.timeout_ms < PROBE_MS ? m->server.timeout_ms : PROBE_MS;
    return (struct mirror){
        .name = m->name, .patience = m->patience, .server = {.timeout_ms = timeout_ms, .attempts = 1}};
}

bool mirror_read_optional(const char *name, const char *file, const struct mirror_patience *patience,
                          struct dsdn_buffer *out)
{
    struct mirror m = impatient(
        &(struct mirror){.name = name, .patience = *patience, .server.timeout_ms = patience->timeout_ms});
    if (!*name || strlen(name) > MIRROR_NAME_MAX || (strstr(name, "://") && dsdn_http_check(name, NULL)))
        return false;
    return !mirror_read(&m, file, DAYS_INDEX_MAX, out, NULL);
}

static bool find_unlisted(struct mirror *m)
{
    struct mirror probe = impatient(m);
    struct mirror_file f;
    struct tm date;
    uint8_t magic[8];
    struct day day = {.bytes = sizeof magic};
    uint64_t last_ms;
    size_t got = 0, len;
    m->unlisted = day;
    if (!m->index.cnt || !dsdn_typed_time(m->index.days[m->index.cnt - 1].date, &last_ms)) return false;
    const time_t next = (time_t)(last_ms / 1000 + DAY_S);
    if (!gmtime_r(&next, &date) || !strftime(day.date, sizeof day.date, "%Y-%m-%d", &date) ||
        mirror_file_open(&f, &probe, &day, NULL))
        return false;
    while (got < sizeof magic && !m->patience.is_stopped(m->patience.self) &&
           !mirror_file_read(&f, magic + got, sizeof magic - got, &len, NULL))
        got += len;
    mirror_file_close(&f);
    if (got == sizeof magic && memcmp(magic, DSDN_ARCHIVE_MAGIC, sizeof magic) == 0) m->unlisted = day;
    return *m->unlisted.date;
}

/* Many caches ignore a client's Cache-Control, but keep URLs with different queries apart. */
static void refresh_index(struct mirror *m)
{
    struct mirror again = impatient(m);
    char query[DAY_DATE_LEN + 2];
    if (!find_unlisted(m) || !mirror_is_url(m->name)) return;
    (void)snprintf(query, sizeof query, "?%s", m->unlisted.date);
    if (!load(&again, query, NULL, NULL) && days_index_last(&again.index) > days_index_last(&m->index)) {
        const struct days_index stale = m->index;
        m->index = again.index;
        again.index = stale;
        (void)find_unlisted(m);
    }
    mirror_close(&again);
}

/* ---- opening ---- */

int mirror_open(struct mirror *m, const char *name, bool alone, const struct mirror_patience *patience,
                struct dsdn_error *error)
{
    *m =
        (struct mirror){.name = name,
                        .patience = *patience,
                        .server = {.timeout_ms = patience->timeout_ms, .attempts = ATTEMPTS, .alone = alone}};
    if (!*name || strlen(name) > MIRROR_NAME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the URL or path of a folder of days must have 1 to %d characters", MIRROR_NAME_MAX);
    int rc = strstr(name, "://") ? dsdn_http_check(name, error) : DSDN_OK;
    if (!rc) rc = load(m, "", NULL, error);
    if (!rc) refresh_index(m);
    return rc;
}

int mirror_read_genesis(struct mirror *m, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    return load(m, "", genesis, error);
}

int mirror_check_network(const struct mirror *m, const uint8_t genesis[32], struct dsdn_error *error)
{
    if (dsdn_equal32(m->index.genesis, genesis)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, m->name, DSDN_NO_OFFSET,
                        "the folder belongs to another network");
}

void mirror_close(struct mirror *m)
{
    days_index_free(&m->index);
}
