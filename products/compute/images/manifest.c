#include "products/compute/images/manifest.h"

#include <limits.h>
#include <stdlib.h>

static const uint8_t magic[8] = {'D', 'S', 'D', 'N', 'I', 'M', 'A', 'G'};

enum { VERSION = 1, LISTS = 3 };

enum {
    AT_VERSION = 8,
    AT_LAYER_CNT = 9,
    AT_MODE = 10,
    AT_NODES = 11,
    AT_MEMORY = 12,
    AT_PROCESSES = 16,
    AT_SECONDS = 20,
    AT_SECRET = 24,
    AT_STRING_CNTS = 56,
    HEAD_LEN = AT_STRING_CNTS + 2 * LISTS
};

enum { LAYER_OBJECT = 0, LAYER_HASH = 32, LAYER_KEY = 64, LAYER_SIZE = 96, LAYER_LEN = 104 };

static uint16_t count(const char *const *list)
{
    uint16_t cnt = 0;
    while (cnt < DSDN_IMAGE_STRINGS_MAX && list[cnt]) cnt++;
    return cnt;
}

static int fail_long_list(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_TOO_LARGE,
                     "an image can have at most %u arguments, and as many environment variables",
                     DSDN_IMAGE_STRINGS_MAX);
}

int dsdn_image_list_add(const char *list[DSDN_IMAGE_STRINGS_MAX + 1], const char *string,
                        struct dsdn_error *error)
{
    uint16_t cnt = count(list);
    if (cnt == DSDN_IMAGE_STRINGS_MAX) return fail_long_list(error);
    list[cnt] = string;
    list[cnt + 1] = NULL;
    return DSDN_OK;
}

bool dsdn_is_image_manifest(struct dsdn_view bytes)
{
    return bytes.len > sizeof magic && memcmp(bytes.bytes, magic, sizeof magic) == 0;
}

static int check_limits(size_t len, uint32_t layer_cnt, struct dsdn_error *error)
{
    if (!layer_cnt || layer_cnt > DSDN_IMAGE_LAYERS_MAX)
        return dsdn_fail(error, layer_cnt ? DSDN_E_TOO_LARGE : DSDN_E_MALFORMED,
                         "the image has %u layers; it needs 1 to %u", layer_cnt, DSDN_IMAGE_LAYERS_MAX);
    if (len <= DSDN_IMAGE_MANIFEST_MAX) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image's manifest has %zu bytes; the limit is %u", len,
                     DSDN_IMAGE_MANIFEST_MAX);
}

static int check_values(const struct dsdn_image_manifest *m, struct dsdn_error *error)
{
    if (m->defaults.mode > DSDN_IMAGE_PREFERS_FAST)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the image has the unknown mode %u", m->defaults.mode);
    if (m->folder && (m->folder[0] != '/' || strlen(m->folder) >= PATH_MAX))
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the image's working directory must be an absolute path of less than %d bytes",
                         PATH_MAX);
    for (uint32_t i = 0, cnt = count(m->environment); i < cnt; i++)
        if (m->environment[i][0] == '=' || !strchr(m->environment[i], '='))
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "environment variable %u of the image is not NAME=VALUE", i + 1);
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < m->layer_cnt && !rc; i++) rc = dsdn_layer_check_size(m->layers[i].size, error);
    return rc;
}

/* ---- reading ---- */

static int fail_truncated(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the image's manifest is truncated");
}

static int read_strings(struct dsdn_view *rest, const char **list, uint32_t cnt, struct dsdn_error *error)
{
    if (cnt > DSDN_IMAGE_STRINGS_MAX) return fail_long_list(error);
    for (uint32_t i = 0; i < cnt; i++) {
        size_t len = strnlen((const char *)rest->bytes, rest->len) + 1;
        if (len > rest->len) return fail_truncated(error);
        list[i] = (const char *)rest->bytes;
        *rest = (struct dsdn_view){rest->bytes + len, rest->len - len};
    }
    return DSDN_OK;
}

static void read_fixed_part(const uint8_t *p, struct dsdn_image_manifest *m)
{
    *m = (struct dsdn_image_manifest){.layer_cnt = p[AT_LAYER_CNT],
                                      .defaults = {.mode = p[AT_MODE],
                                                   .nodes = p[AT_NODES],
                                                   .memory_mb = dsdn_load32(p + AT_MEMORY),
                                                   .processes = dsdn_load32(p + AT_PROCESSES),
                                                   .seconds = dsdn_load32(p + AT_SECONDS)}};
    memcpy(m->secret, p + AT_SECRET, 32);
    p += HEAD_LEN;
    for (struct dsdn_layer *l = m->layers; l < m->layers + m->layer_cnt; l++, p += LAYER_LEN) {
        memcpy(l->object, p + LAYER_OBJECT, 32);
        memcpy(l->hash, p + LAYER_HASH, 32);
        memcpy(l->key, p + LAYER_KEY, 32);
        l->size = dsdn_load64(p + LAYER_SIZE);
    }
}

int dsdn_image_manifest_read(struct dsdn_view bytes, struct dsdn_image_manifest *m, struct dsdn_error *error)
{
    const uint8_t *p = bytes.bytes;
    if (!dsdn_is_image_manifest(bytes))
        return dsdn_fail(error, DSDN_E_FORMAT, "this is not the manifest of an image");
    if (p[AT_VERSION] != VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the image's manifest has version %u; this release reads version %d", p[AT_VERSION],
                         VERSION);
    if (bytes.len < HEAD_LEN) return fail_truncated(error);
    int rc = check_limits(bytes.len, p[AT_LAYER_CNT], error);
    if (rc) return rc;
    size_t fixed_len = HEAD_LEN + (size_t)p[AT_LAYER_CNT] * LAYER_LEN;
    if (bytes.len < fixed_len) return fail_truncated(error);
    read_fixed_part(p, m);

    const char **const lists[LISTS] = {m->entrypoint, m->arguments, m->environment};
    struct dsdn_view rest = {p + fixed_len, bytes.len - fixed_len};
    rc = read_strings(&rest, &m->folder, 1, error);
    for (size_t i = 0; i < LISTS && !rc; i++)
        rc = read_strings(&rest, lists[i], dsdn_load16(p + AT_STRING_CNTS + 2 * i), error);
    if (!rc && rest.len)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the image's manifest has %zu extra bytes", rest.len);
    return rc ? rc : check_values(m, error);
}

/* ---- writing ---- */

/* Returns its end. */
static uint8_t *write_fixed_part(const struct dsdn_image_manifest *m, uint8_t *p)
{
    memcpy(p, magic, sizeof magic);
    p[AT_VERSION] = VERSION;
    p[AT_LAYER_CNT] = (uint8_t)m->layer_cnt;
    p[AT_MODE] = m->defaults.mode;
    p[AT_NODES] = m->defaults.nodes;
    dsdn_store32(p + AT_MEMORY, m->defaults.memory_mb);
    dsdn_store32(p + AT_PROCESSES, m->defaults.processes);
    dsdn_store32(p + AT_SECONDS, m->defaults.seconds);
    memcpy(p + AT_SECRET, m->secret, 32);
    p += HEAD_LEN;
    for (const struct dsdn_layer *l = m->layers; l < m->layers + m->layer_cnt; l++, p += LAYER_LEN) {
        memcpy(p + LAYER_OBJECT, l->object, 32);
        memcpy(p + LAYER_HASH, l->hash, 32);
        memcpy(p + LAYER_KEY, l->key, 32);
        dsdn_store64(p + LAYER_SIZE, l->size);
    }
    return p;
}

int dsdn_image_manifest_write(const struct dsdn_image_manifest *m, uint8_t **bytes, size_t *len,
                              struct dsdn_error *error)
{
    const char *const *const lists[LISTS] = {m->entrypoint, m->arguments, m->environment};
    const char *folder = m->folder ? m->folder : "/";
    *bytes = NULL;
    *len = HEAD_LEN + (size_t)m->layer_cnt * LAYER_LEN + strlen(folder) + 1;
    for (size_t i = 0; i < LISTS; i++)
        for (size_t k = count(lists[i]); k--;) *len += strlen(lists[i][k]) + 1;
    int rc = check_limits(*len, m->layer_cnt, error);
    if (!rc) rc = check_values(m, error);
    if (rc) return rc;
    *bytes = malloc(*len);
    if (!*bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the image's manifest");

    char *next = stpcpy((char *)write_fixed_part(m, *bytes), folder) + 1;
    for (size_t i = 0; i < LISTS; i++) {
        uint16_t cnt = count(lists[i]);
        dsdn_store16(*bytes + AT_STRING_CNTS + 2 * i, cnt);
        for (size_t k = 0; k < cnt; k++) next = stpcpy(next, lists[i][k]) + 1;
    }
    return DSDN_OK;
}
