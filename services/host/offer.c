#include "services/host/offer.h"

#include "log/text/number.h"
#include "log/typed.h"
#include "net/url.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    POLL_MS = 50,
    INDEX_MS = 10000, /* short, because the next coordinator is asked only afterwards */
    PIECE_MS = 120000,
    PIECE_BYTES = 2 << 20,
    PIECE_ATTEMPTS = 3,
    INDEX_BYTES = 1 << 20,
    PATH_CAP = 128,
    DISK_SHARE = 3 /* the download, the log's copy of it, and as much again for the rest */
};

/* ---- requests ---- */

static const char *status_advice(long status)
{
    if (status >= 300 && status < 400) return "; redirects are not followed: use the URL that it leads to, often https://";
    if (status == 400 || status == 405) return "; check that this is a coordinator's URL, and not that of a Celestia node";
    return "";
}

static int take_answer(const struct dsdn_http_answer *answer, struct dsdn_buffer *body, struct dsdn_error *error)
{
    if (answer->end != DSDN_HTTP_ANSWERED)
        return dsdn_fail(error, DSDN_E_IO, "%s%s", dsdn_http_end_text(answer->end), dsdn_http_tls_advice(answer));
    if (answer->status != 200)
        return dsdn_fail(error, answer->status == 404 ? DSDN_E_NOT_FOUND : DSDN_E_IO, "HTTP status %ld%s", answer->status,
                         status_advice(answer->status));
    body->len = 0;
    return answer->body.len ? dsdn_buffer_add(body, answer->body.bytes, answer->body.len, error) : DSDN_OK;
}

static int get_with(struct dsdn_http *http, const struct offer_source *source, const char *path,
                    struct dsdn_http_request request, struct dsdn_buffer *body, struct dsdn_error *error)
{
    char url[OFFER_URL_CAP + PATH_CAP];
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    if (snprintf(url, sizeof url, "%s%s", source->url, path) >= (int)sizeof url)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL is too long");
    request.url = url;
    request.get = true;
    int rc = dsdn_http_start(http, &request, &call, error);
    if (rc) return rc;
    while (!rc && !dsdn_http_done(call, &answer))
        rc = source->cancelled && *source->cancelled ? dsdn_fail(error, DSDN_E_INTERRUPTED, "cancelled")
                                                     : dsdn_http_run(http, POLL_MS, error);
    if (!rc) rc = take_answer(&answer, body, error);
    dsdn_http_end_call(http, call);
    return rc;
}

static int get(const struct offer_source *source, const char *path, struct dsdn_http_request request,
               struct dsdn_buffer *body, struct dsdn_error *error)
{
    struct dsdn_http *http;
    int rc = dsdn_http_new(1, &http, error);
    if (rc) return rc;
    rc = get_with(http, source, path, request, body, error);
    dsdn_http_free(http);
    return rc;
}

/* ---- /network ---- */

static const char *text_member(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static bool hex_member(const json_t *object, const char *key, uint8_t *out, size_t len)
{
    const char *text = text_member(object, key);
    return strlen(text) == 2 * len && dsdn_hex_decode(text, len, out);
}

static bool number_member(const json_t *object, const char *key, uint64_t *out)
{
    return text_number(text_member(object, key), out) && *out <= INT64_MAX;
}

static bool parse_offer(const json_t *root, struct offer *offer)
{
    const json_t *list = json_object_get(root, "checkpoints");
    const char *public_da = text_member(root, "public_da");
    if (!hex_member(root, "genesis", offer->genesis, 32) || !json_is_array(list) ||
        json_array_size(list) > OFFER_CHECKPOINTS_MAX || strlen(public_da) >= sizeof offer->public_da)
        return false;
    snprintf(offer->public_da, sizeof offer->public_da, "%s", public_da);
    offer->has_batch = hex_member(root, "batch", offer->batch, sizeof offer->batch);
    for (offer->cnt = 0; offer->cnt < json_array_size(list); offer->cnt++) {
        const json_t *item = json_array_get(list, offer->cnt);
        struct offered_checkpoint *c = &offer->checkpoints[offer->cnt];
        if (!number_member(item, "sequence", &c->declared.sequence) || !hex_member(item, "root", c->declared.root, 32) ||
            !number_member(item, "bytes", &c->bytes) || !number_member(item, "height", &c->height) ||
            !number_member(item, "time_ms", &c->time_ms) ||
            (offer->cnt && c->declared.sequence >= c[-1].declared.sequence))
            return false;
    }
    return true;
}

int offer_read(const struct offer_source *source, struct offer *offer, struct dsdn_error *error)
{
    struct dsdn_buffer body = {NULL, 0, 0};
    struct dsdn_http_request request = {.answer_max = INDEX_BYTES, .timeout_ms = INDEX_MS};
    int rc = get(source, "/network", request, &body, error);
    json_t *root = rc || !body.len ? NULL : json_loadb((const char *)body.bytes, body.len, 0, NULL);
    if (rc == DSDN_E_NOT_FOUND) dsdn_fail(error, rc, "it has no /network, so it is not a coordinator");
    if (!rc && !parse_offer(root, offer))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the response to /network is not a coordinator's");
    json_decref(root);
    dsdn_buffer_free(&body);
    return rc;
}

/* ---- /checkpoints ---- */

static int get_declarations(const struct offer_source *source, uint64_t sequence, struct dsdn_buffer *declarations,
                            struct dsdn_error *error)
{
    char path[PATH_CAP];
    struct dsdn_http_request request = {.answer_max = DSDN_DECLARATIONS_MAX, .timeout_ms = PIECE_MS};
    snprintf(path, sizeof path, "/checkpoints/%llu/declarations", (unsigned long long)sequence);
    return get(source, path, request, declarations, error);
}

static int get_piece(struct dsdn_http *http, const struct offer_source *source,
                     const struct offered_checkpoint *checkpoint, uint64_t from, struct dsdn_buffer *piece,
                     struct dsdn_error *error)
{
    char path[PATH_CAP];
    size_t len = checkpoint->bytes - from < PIECE_BYTES ? (size_t)(checkpoint->bytes - from) : PIECE_BYTES;
    struct dsdn_http_request request = {.answer_max = PIECE_BYTES, .timeout_ms = PIECE_MS};
    int rc = DSDN_E_IO;
    snprintf(path, sizeof path, "/checkpoints/%llu?from=%llu&bytes=%zu",
             (unsigned long long)checkpoint->declared.sequence, (unsigned long long)from, len);
    for (int attempt = 0; rc == DSDN_E_IO && attempt < PIECE_ATTEMPTS; attempt++)
        rc = get_with(http, source, path, request, piece, error);
    if (!rc && piece->len != len) rc = dsdn_fail(error, DSDN_E_TRUNCATED, "the file does not have the announced size");
    return rc;
}

int offer_check_space(int fd, uint64_t bytes, struct dsdn_error *error)
{
    struct statvfs disk;
    struct stat file;
    if (fstatvfs(fd, &disk) != 0 || fstat(fd, &file) != 0 ||
        bytes <= ((uint64_t)disk.f_bavail * disk.f_frsize + (uint64_t)file.st_blocks * 512) / DISK_SHARE)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "its %llu bytes need %d times as much free disk space",
                     (unsigned long long)bytes, DISK_SHARE);
}

static int download(const struct offer_source *source, const struct offered_checkpoint *checkpoint, const char *path,
                    struct dsdn_error *error)
{
    struct dsdn_buffer piece = {NULL, 0, 0};
    struct dsdn_http *http = NULL;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &fd, error);
    if (rc) return rc;
    rc = offer_check_space(fd, checkpoint->bytes, error);
    if (!rc) rc = dsdn_http_new(1, &http, error);
    for (uint64_t at = 0; !rc && at < checkpoint->bytes; at += piece.len) {
        rc = get_piece(http, source, checkpoint, at, &piece, error);
        if (!rc) rc = dsdn_io_write_at(&dsdn_io_system, fd, piece.bytes, piece.len, at, path, error);
    }
    if (http) dsdn_http_free(http);
    dsdn_buffer_free(&piece);
    close(fd);
    return rc;
}

const struct offer_requests offer_over_http = {offer_read, get_declarations, download};

/* ---- the genesis ---- */

bool offer_is_url(const char *text)
{
    return strncmp(text, "http://", strlen("http://")) == 0 || strncmp(text, "https://", strlen("https://")) == 0;
}

static int fetch_genesis(const char *url, struct dsdn_buffer *text, struct dsdn_error *error)
{
    struct dsdn_url parts;
    const char *path = !dsdn_url_parse(url, &parts) || parts.path[1] ? "" : url[strlen(url) - 1] == '/' ? "genesis" : "/genesis";
    struct dsdn_http_request request = {.answer_max = DSDN_GENESIS_MAX, .timeout_ms = INDEX_MS};
    struct dsdn_error why = DSDN_ERROR_INIT;
    char shown[OFFER_URL_CAP];
    int rc = dsdn_http_check(url, error);
    if (rc) return rc;
    rc = get(&(struct offer_source){.url = url}, path, request, text, &why);
    dsdn_http_shown(url, shown, sizeof shown);
    const char *advice = rc == DSDN_E_NOT_FOUND ? "; check the URL and its path" : "";
    return rc ? dsdn_fail(error, rc, "cannot get the genesis from %.150s: %s%s", shown, why.message, advice) : DSDN_OK;
}

static int check_pin(const struct dsdn_genesis *genesis, const char *pinned, struct dsdn_error *error)
{
    uint8_t hash[32];
    char hex[65];
    int rc = dsdn_typed_hex("--genesis-hash", pinned, strlen(pinned), hash, 32, error);
    if (rc || dsdn_equal32(hash, genesis->hash)) return rc;
    dsdn_hex_encode(genesis->hash, 32, hex);
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "this is another network: its genesis hash is %s, not that of --genesis-hash",
                     hex);
}

int offer_genesis(const char *from, const char *pinned, struct dsdn_buffer *text, struct dsdn_genesis *genesis,
                  struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    if (offer_is_url(from)) {
        rc = fetch_genesis(from, text, error);
        if (!rc && (rc = dsdn_genesis_parse(genesis, text->len ? (const void *)text->bytes : "", text->len, &why)))
            dsdn_fail(error, rc, "the response from that URL is not a genesis: %s", why.message);
    } else if (!(rc = dsdn_genesis_load(genesis, &dsdn_io_system, from, error))) {
        rc = dsdn_io_read_file(&dsdn_io_system, from, DSDN_GENESIS_MAX, &text->bytes, &text->len, error);
        if (rc) dsdn_genesis_free(genesis);
    }
    if (!rc && pinned && (rc = check_pin(genesis, pinned, error))) dsdn_genesis_free(genesis);
    if (rc) dsdn_buffer_free(text);
    return rc;
}
