#include "audit/heights/mirror.h"

#include "audit/celestia.h"
#include "net/http.h"

#include <errno.h>
#include <strings.h>
#include <sys/stat.h>

enum { ATTEMPTS = 3, PIECE = 64 << 10 };

bool mirror_is_url(const char *name)
{
    return strncasecmp(name, "http://", 7) == 0 || strncasecmp(name, "https://", 8) == 0;
}

/* ---- files ---- */

int mirror_file_open(struct mirror_file *f, struct mirror *m, const char *name, const char *suffix, struct dsdn_error *error)
{
    *f = (struct mirror_file){.file = NULL};
    (void)snprintf(f->name, sizeof f->name, "%s%s%s%s", m->name, m->name[strlen(m->name) - 1] == '/' ? "" : "/", name, suffix);
    return mirror_is_url(m->name) ? download_new(&m->server, f->name, &f->download, error) : DSDN_OK;
}

int mirror_file_read(struct mirror_file *f, uint8_t *bytes, size_t cap, size_t *len, struct dsdn_error *error)
{
    struct stat status;
    if (f->download) return download_read(f->download, bytes, cap, len, error);
    if (!f->file && stat(f->name, &status) == 0 && !S_ISREG(status.st_mode)) return dsdn_fail(error, DSDN_E_IO, "it is not a regular file");
    if (!f->file && !(f->file = fopen(f->name, "rbe"))) return dsdn_fail_errno(error, errno, "cannot open the file");
    *len = fread(bytes, 1, cap, f->file);
    if (*len) return DSDN_OK;
    if (ferror(f->file)) return dsdn_fail_errno(error, errno, "cannot read the file");
    return dsdn_fail(error, DSDN_E_TRUNCATED, "the file ends after %lld bytes", (long long)ftello(f->file));
}

void mirror_file_close(struct mirror_file *f)
{
    download_free(f->download);
    if (f->file) (void)fclose(f->file);
}

/* ---- index and genesis ---- */

static int read_whole(struct mirror_file *f, size_t most, const struct audit_options *options, struct dsdn_buffer *out, struct dsdn_error *error)
{
    for (size_t len = 0; out->len <= most; out->len += len) {
        if (options_stopped(options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
        int rc = dsdn_buffer_reserve(out, out->len + PIECE, error);
        if (!rc) rc = mirror_file_read(f, out->bytes + out->len, PIECE, &len, error);
        if (rc) return rc == DSDN_E_TRUNCATED ? DSDN_OK : rc;
    }
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the file has more than %zu bytes", most);
}

/* Reads the genesis, or with NULL the index. */
static int load(struct mirror *m, const struct audit_options *options, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct mirror_file f;
    struct dsdn_buffer text = {0};
    int rc = mirror_file_open(&f, m, genesis ? DAYS_GENESIS : DAYS_INDEX, "", error);
    if (!rc) rc = read_whole(&f, genesis ? DSDN_GENESIS_MAX : DAYS_INDEX_MAX, options, &text, error);
    if (!rc && genesis) rc = dsdn_genesis_parse(genesis, text.bytes, text.len, error);
    if (!rc && !genesis) rc = days_index_parse((struct dsdn_view){text.bytes, text.len}, &m->index, error);
    if (rc) dsdn_error_at(error, f.name, DSDN_NO_OFFSET);
    mirror_file_close(&f);
    dsdn_buffer_free(&text);
    return rc;
}

int mirror_open(struct mirror *m, const char *name, bool alone, const struct audit_options *options, struct dsdn_genesis *genesis,
                struct dsdn_error *error)
{
    const bool takes_genesis = !genesis->bytes;
    *m = (struct mirror){.name = name, .server = {.timeout_ms = celestia_timeout_ms(options), .attempts = ATTEMPTS}};
    if (!*name || strlen(name) > MIRROR_NAME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL or path of a folder of days must have 1 to %d characters", MIRROR_NAME_MAX);
    int rc = strstr(name, "://") ? dsdn_http_check(name, error) : DSDN_OK;
    if (!rc) rc = load(m, options, NULL, error);
    if (alone && mirror_is_url(name) && (rc == DSDN_E_NOT_FOUND || rc == DSDN_E_IO || rc == DSDN_E_FORMAT) && error) {
        const size_t len = strlen(error->message);
        (void)snprintf(error->message + len, sizeof error->message - len, "; if this is a Celestia node, write celestia:%.200s and add --genesis FILE",
                       name);
    }
    if (!rc && takes_genesis) rc = load(m, options, genesis, error);
    if (alone) m->server.attempts = 0;
    if (rc || dsdn_equal32(m->index.genesis, genesis->hash)) return rc;
    if (takes_genesis) dsdn_genesis_free(genesis);
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, name, DSDN_NO_OFFSET, "the folder belongs to another network");
}

void mirror_close(struct mirror *m)
{
    days_index_free(&m->index);
}
