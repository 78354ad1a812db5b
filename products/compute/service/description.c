#include "products/compute/service/description.h"

#include "log/hash.h"
#include "products/storage/buckets/bytes.h"
#include "products/compute/service/schedule.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

static const uint8_t MAGIC[8] = "DSDNSVC1";
static const uint8_t NONCE[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES]; /* each body has its own key */

enum {
    LOCK_LEN = 32 + crypto_box_SEALBYTES,
    TAG_LEN = crypto_aead_xchacha20poly1305_ietf_ABYTES,
    FIXED_MAX = 1024, /* for all but the manifest, the secrets, the outbound hosts and the extensions */
    COPIES_MAX = 16,
    EXTENSION_HEAD = 3,
};

/* ---- extensions ---- */

enum {
    RESTARTS = 1, /* a change makes it another program */
};

#define NUMBER(tag, member, flags) {offsetof(struct service_body, member), tag, flags, true}
#define BYTES(tag, member, flags)  {offsetof(struct service_body, member), tag, flags, false}

/* In the order of their tags. */
static const struct extension {
    size_t offset;
    uint8_t tag, flags;
    bool is_number;
} EXTENSIONS[] = {
    NUMBER(1, speaks_http, 0),
    BYTES(2, health, RESTARTS),
    NUMBER(3, has_no_port, RESTARTS),
    BYTES(4, release, RESTARTS),
    BYTES(5, workers, RESTARTS),
    BYTES(6, schedule, RESTARTS),
    NUMBER(10, disk_mb, RESTARTS),
    NUMBER(15, has_volumes, RESTARTS),
    NUMBER(16, tier, 0),
    NUMBER(17, keeps, RESTARTS),
};

#define EXTENSIONS_END (EXTENSIONS + sizeof EXTENSIONS / sizeof *EXTENSIONS)

/* Empty: it is not set. */
static struct dsdn_view extension_get(const struct extension *x, const struct service_body *b)
{
    const uint8_t *member = (const uint8_t *)b + x->offset;
    struct dsdn_view value = {member, dsdn_load64(member) ? sizeof(uint64_t) : 0};
    if (!x->is_number) memcpy(&value, member, sizeof value);
    return value;
}

static void extension_set(const struct extension *x, struct service_body *b, struct dsdn_view value)
{
    uint8_t *member = (uint8_t *)b + x->offset;
    if (x->is_number)
        dsdn_store64(member, value.len ? dsdn_load64(value.bytes) : 0);
    else
        memcpy(member, &value, sizeof value);
}

struct dsdn_view service_next_line(struct dsdn_view *lines)
{
    struct dsdn_view line = {lines->bytes, 0};
    while (line.len < lines->len && line.bytes[line.len] != '\n') line.len++;
    size_t taken = line.len + (line.len < lines->len);
    if (taken) *lines = (struct dsdn_view){lines->bytes + taken, lines->len - taken};
    return line;
}

/* ---- names and keys ---- */

void service_id(const uint8_t owner[32], const char *name, uint8_t id[32])
{
    struct dsdn_sha256 hash;
    dsdn_tag_init(&hash, "DSDN-service-id-v1");
    dsdn_sha256_update(&hash, owner, 32);
    dsdn_sha256_update(&hash, name, strlen(name));
    dsdn_sha256_final(&hash, id);
}

void service_data_key(const struct dsdn_sign_key *master, const char *name, struct dsdn_sign_key *key)
{
    uint8_t id[32], seed[32];
    service_id(master->public_key, name, id);
    crypto_generichash(seed, sizeof seed, id, sizeof id, master->secret, 32);
    dsdn_sign_key_from_seed(key, seed);
    sodium_memzero(seed, sizeof seed);
}

const struct service_place *service_place_of(const struct service_header *header, const uint8_t node[32])
{
    for (uint32_t i = 0; i < header->place_cnt; i++)
        if (dsdn_equal32(header->places[i].node, node)) return &header->places[i];
    return NULL;
}

bool service_same_program(const struct service_body *a, const struct service_body *b)
{
    for (const struct extension *x = EXTENSIONS; x < EXTENSIONS_END; x++)
        if (x->flags & RESTARTS && bucket_key_compare(extension_get(x, a), extension_get(x, b))) return false;
    return a->memory_mb == b->memory_mb && a->restarts == b->restarts && a->processors == b->processors &&
           !bucket_key_compare(a->manifest, b->manifest) && !bucket_key_compare(a->secrets, b->secrets);
}

/* ---- what both sides check ---- */

static int check_header(const struct service_header *h, struct dsdn_error *error)
{
    size_t len = 0;
    while (len < SERVICE_NAME_MAX && h->name[len] > ' ' && h->name[len] <= '~') len++;
    if (!len || h->name[len])
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the name of a service must be 1 to %d ASCII characters without spaces",
                         SERVICE_NAME_MAX);
    if (!h->generation) return dsdn_fail(error, DSDN_E_USAGE, "the generation of a service cannot be 0");
    if (h->place_cnt > SERVICE_NODES_MAX ||
        (h->place_cnt == 2 && dsdn_equal32(h->places[0].node, h->places[1].node)))
        return dsdn_fail(error, DSDN_E_USAGE, "a service runs on one node or on two different ones");
    return DSDN_OK;
}

static bool are_variables(struct dsdn_view list)
{
    if (list.len && list.bytes[list.len - 1]) return false;
    for (size_t at = 0; at < list.len;) {
        const char *variable = (const char *)list.bytes + at;
        if (*variable == '=' || !strchr(variable, '=')) return false;
        at += strlen(variable) + 1;
    }
    return true;
}

static bool is_text(struct dsdn_view text)
{
    return !text.len || (text.len <= SERVICE_LINES_MAX && !memchr(text.bytes, 0, text.len));
}

static bool is_list(struct dsdn_view lines, size_t most, bool is_schedule)
{
    struct service_schedule schedule;
    bool good = is_text(lines);
    for (size_t cnt = 1; good && lines.len; cnt++) {
        struct dsdn_view line = service_next_line(&lines);
        good = cnt <= most && line.len && (!is_schedule || service_schedule_parse(line, &schedule));
    }
    return good;
}

static int check_supervision(const struct service_body *b, struct dsdn_error *error)
{
    size_t len = 0;
    while (len < b->health.len && b->health.bytes[len] > ' ' && b->health.bytes[len] <= '~') len++;
    if (len < b->health.len || len > SERVICE_HEALTH_MAX || (len && *b->health.bytes != '/'))
        return dsdn_fail(error, DSDN_E_USAGE, "`health` must be a path without spaces");
    if (b->has_no_port && (b->speaks_http || len))
        return dsdn_fail(error, DSDN_E_USAGE, "a service with `port: none` cannot have `health`");
    if (!is_text(b->release) || !is_list(b->workers, SERVICE_WORKERS_MAX, false) ||
        !is_list(b->schedule, SERVICE_SCHEDULE_MAX, true))
        return dsdn_fail(error, DSDN_E_USAGE, "`release`, `workers` or `schedule` is malformed or too long");
    return DSDN_OK;
}

static int check_body(const struct service_body *b, struct dsdn_error *error)
{
    const uint32_t times[] = {b->save_s, b->probe_s, b->start_s};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++)
        if (times[i] && (times[i] < SERVICE_TIME_MIN_S || times[i] > SERVICE_TIME_MAX_S))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "the save interval and the timeouts of a service must be %d to %d seconds, not %u",
                SERVICE_TIME_MIN_S, SERVICE_TIME_MAX_S, times[i]);
    if (b->memory_mb < SERVICE_MEMORY_MIN_MB)
        return dsdn_fail(error, DSDN_E_USAGE, "a service needs at least %d MiB of memory",
                         SERVICE_MEMORY_MIN_MB);
    if (b->disk_mb > SERVICE_DISK_MAX_MB)
        return dsdn_fail(error, DSDN_E_USAGE, "`disk` can be at most %d MiB", SERVICE_DISK_MAX_MB);
    if (b->copies > COPIES_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "/data can have at most %d copies", COPIES_MAX);
    return are_variables(b->secrets)
               ? check_supervision(b, error)
               : dsdn_fail(error, DSDN_E_USAGE, "a secret is not of the form NAME=VALUE");
}

static void digest_of(const uint8_t genesis[32], const uint8_t *bytes, size_t len, uint8_t digest[32])
{
    struct dsdn_sha256 hash;
    dsdn_tag_init(&hash, "DSDN-service-v1");
    dsdn_sha256_update(&hash, genesis, 32);
    dsdn_sha256_update(&hash, bytes, len);
    dsdn_sha256_final(&hash, digest);
}

/* ---- writing ---- */

static void put_view(uint8_t **out, struct dsdn_view view)
{
    bytes_put_number(out, view.len, 2);
    bytes_put(out, view.bytes, view.len);
}

static struct dsdn_view outbound_of(const struct service_body *b)
{
    struct dsdn_view list = bucket_key_of(b->outbound ? b->outbound : "");
    list.len++;
    return list;
}

static void put_body(uint8_t **out, const struct service_body *b)
{
    const uint32_t numbers[] = {b->memory_mb, b->restarts, b->save_s, b->probe_s, b->start_s};
    const uint8_t bytes[] = {b->is_public, b->creates_data, b->copies, b->processors};
    bytes_put(out, numbers, sizeof numbers);
    bytes_put(out, bytes, sizeof bytes);
    bytes_put(out, b->data_seed, 32);
    put_view(out, b->manifest);
    put_view(out, b->secrets);
    put_view(out, outbound_of(b));
    for (const struct extension *x = EXTENSIONS; x < EXTENSIONS_END; x++) {
        if (!extension_get(x, b).len) continue;
        bytes_put_number(out, x->tag, 1);
        put_view(out, extension_get(x, b));
    }
}

static size_t variable_len(const struct service_body *b)
{
    size_t len = b->manifest.len + b->secrets.len + outbound_of(b).len;
    for (const struct extension *x = EXTENSIONS; x < EXTENSIONS_END; x++)
        if (extension_get(x, b).len) len += EXTENSION_HEAD + extension_get(x, b).len;
    return len;
}

static bool put_lock(uint8_t **out, const uint8_t key[32], const uint8_t reader[32])
{
    uint8_t box[32];
    if (crypto_sign_ed25519_pk_to_curve25519(box, reader) || crypto_box_seal(*out, key, 32, box))
        return false;
    *out += LOCK_LEN;
    return true;
}

/* The tag covers the header.  Otherwise another buyer could put this body under its own name, and have the
 * node run it. */
static bool put_sealed_body(const uint8_t *begin, uint8_t **out, const struct service_header *h,
                            const uint8_t owner[32], const struct service_body *body)
{
    uint8_t key[32];
    randombytes_buf(key, sizeof key);
    bool locked = put_lock(out, key, owner);
    for (uint32_t i = 0; locked && i < h->place_cnt; i++) locked = put_lock(out, key, h->places[i].node);
    uint8_t *text = *out;
    put_body(out, body);
    crypto_aead_xchacha20poly1305_ietf_encrypt(text, NULL, text, (size_t)(*out - text), begin,
                                               (size_t)(text - begin), NULL, NONCE, key);
    *out += TAG_LEN;
    sodium_memzero(key, sizeof key);
    return locked;
}

int service_description_seal(const struct service_header *h, const struct service_body *body,
                             const uint8_t genesis[32], const struct dsdn_sign_key *owner,
                             uint8_t out[SERVICE_DESCRIPTION_MAX], size_t *len, struct dsdn_error *error)
{
    uint8_t *at = out, digest[32];
    int rc = check_header(h, error);
    if (!rc && !body != !h->place_cnt)
        rc = dsdn_fail(error, DSDN_E_USAGE, "a service needs both a program and a node");
    if (!rc && body) rc = check_body(body, error);
    if (rc) return rc;
    size_t variable = body ? variable_len(body) : 0;
    if (variable > SERVICE_DESCRIPTION_MAX - FIXED_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the manifest, secrets and settings of %s take %zu bytes; the limit is %d", h->name,
                         variable, SERVICE_DESCRIPTION_MAX - FIXED_MAX);
    bytes_put(&at, MAGIC, sizeof MAGIC);
    bytes_put(&at, owner->public_key, 32);
    bytes_put_number(&at, h->generation, 8);
    put_view(&at, bucket_key_of(h->name));
    bytes_put_number(&at, h->place_cnt, 1);
    bytes_put(&at, h->places, h->place_cnt * sizeof *h->places);
    if (body && !put_sealed_body(out, &at, h, owner->public_key, body))
        return dsdn_fail(error, DSDN_E_USAGE, "a node of %s does not have a valid key", h->name);
    digest_of(genesis, out, (size_t)(at - out), digest);
    dsdn_sign(owner, digest, at);
    *len = (size_t)(at - out) + DSDN_SIGNATURE_LEN;
    return DSDN_OK;
}

/* ---- reading ---- */

static int malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the service's description is malformed");
}

static struct dsdn_view get_view(struct bytes_in *in)
{
    size_t len = bytes_get_number(in, 2);
    const uint8_t *bytes = bytes_take(in, len);
    return (struct dsdn_view){bytes, bytes ? len : 0};
}

static uint32_t get_time(struct bytes_in *in, uint32_t usual)
{
    uint32_t seconds = (uint32_t)bytes_get_number(in, 4);
    return seconds ? seconds : usual;
}

static int get_header(struct bytes_in *in, struct service_header *h, struct dsdn_error *error)
{
    bytes_get(in, h->owner, 32);
    h->generation = bytes_get_number(in, 8);
    struct dsdn_view name = get_view(in);
    h->place_cnt = (uint32_t)bytes_get_number(in, 1);
    if (!name.len || name.len > SERVICE_NAME_MAX || h->place_cnt > SERVICE_NODES_MAX) return malformed(error);
    memcpy(h->name, name.bytes, name.len);
    bytes_get(in, h->places, h->place_cnt * sizeof *h->places);
    return in->failed ? malformed(error) : check_header(h, error);
}

static int get_extensions(struct bytes_in *in, struct service_body *b, struct dsdn_error *error)
{
    for (unsigned last = 0, tag; in->at < in->end; last = tag) {
        const struct extension *x = EXTENSIONS;
        tag = (unsigned)bytes_get_number(in, 1);
        struct dsdn_view value = get_view(in);
        if (tag <= last || !value.len) return malformed(error);
        while (x < EXTENSIONS_END && x->tag != tag) x++;
        if (x == EXTENSIONS_END)
            return dsdn_fail(error, DSDN_E_FORMAT,
                             "the service has a setting (number %u) that this release does not know", tag);
        if (x->is_number && value.len != sizeof(uint64_t)) return malformed(error);
        extension_set(x, b, value);
    }
    return DSDN_OK;
}

static int get_body(struct bytes_in in, struct service_body *b, struct dsdn_error *error)
{
    b->memory_mb = (uint32_t)bytes_get_number(&in, 4);
    b->restarts = (uint32_t)bytes_get_number(&in, 4);
    b->save_s = get_time(&in, 0);
    b->default_saves = !b->save_s;
    b->save_s = service_save_s(b->save_s, false);
    b->probe_s = get_time(&in, SERVICE_PROBE_S);
    b->start_s = get_time(&in, SERVICE_START_S);
    b->is_public = bytes_get_number(&in, 1);
    b->creates_data = bytes_get_number(&in, 1);
    b->copies = (uint8_t)bytes_get_number(&in, 1);
    b->processors = (uint8_t)bytes_get_number(&in, 1);
    bytes_get(&in, b->data_seed, 32);
    b->manifest = get_view(&in);
    b->secrets = get_view(&in);
    struct dsdn_view outbound = get_view(&in);
    if (in.failed || !outbound.len || outbound.bytes[outbound.len - 1]) return malformed(error);
    b->outbound = (const char *)outbound.bytes;
    int rc = get_extensions(&in, b, error);
    return rc ? rc : check_body(b, error);
}

static bool unlock(struct dsdn_view lock, const struct dsdn_sign_key *reader, uint8_t *keys)
{
    uint8_t public_box[32], secret_box[32];
    bool opened = !crypto_sign_ed25519_pk_to_curve25519(public_box, reader->public_key) &&
                  !crypto_sign_ed25519_sk_to_curve25519(secret_box, reader->secret) &&
                  !crypto_box_seal_open(keys, lock.bytes, lock.len, public_box, secret_box);
    sodium_memzero(secret_box, sizeof secret_box);
    return opened;
}

/* The text goes behind the sealed bytes.  has_body stays false if d->key is not the right one. */
static int decrypt_body(struct service_description *d, struct dsdn_error *error)
{
    uint8_t *text = (uint8_t *)(d + 1) + d->sealed.len;
    unsigned long long len = 0;
    d->has_body = !crypto_aead_xchacha20poly1305_ietf_decrypt(
        text, &len, NULL, d->sealed.bytes + d->body_at, d->sealed.len - DSDN_SIGNATURE_LEN - d->body_at,
        d->sealed.bytes, d->body_at, NONCE, d->key);
    return d->has_body ? get_body((struct bytes_in){text, text + len, false}, &d->body, error) : DSDN_OK;
}

static int get_sealed_body(struct bytes_in *in, const struct dsdn_sign_key *reader,
                           struct service_description *d, struct dsdn_error *error)
{
    const struct service_place *place = service_place_of(&d->header, reader->public_key);
    const uint8_t *locks = bytes_take(in, (size_t)(1 + d->header.place_cnt) * LOCK_LEN);
    if (!locks) return malformed(error);
    d->body_at = (size_t)(in->at - d->sealed.bytes);
    if (!place && !dsdn_equal32(reader->public_key, d->header.owner)) return DSDN_OK;
    const uint8_t *lock = locks + (place ? 1 + (place - d->header.places) : 0) * LOCK_LEN;
    int rc = unlock((struct dsdn_view){lock, LOCK_LEN}, reader, d->key) ? decrypt_body(d, error) : DSDN_OK;
    if (rc || d->has_body) return rc;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the description of %s cannot be decrypted with this key",
                     d->header.name);
}

bool service_pass_seal(const struct service_description *newest, const struct service_description *running,
                       const uint8_t node[32], uint8_t pass[SERVICE_PASS_LEN])
{
    uint8_t keys[64], box[32];
    _Static_assert(SERVICE_PASS_LEN == sizeof keys + crypto_box_SEALBYTES, "it is a sealed box");
    memcpy(keys, newest->key, 32);
    memcpy(keys + 32, running ? running->key : newest->key, 32);
    bool sealed =
        !crypto_sign_ed25519_pk_to_curve25519(box, node) && !crypto_box_seal(pass, keys, sizeof keys, box);
    sodium_memzero(keys, sizeof keys);
    return sealed;
}

int service_description_unlock(struct service_description *d, const uint8_t pass[SERVICE_PASS_LEN],
                               const struct dsdn_sign_key *reader, struct dsdn_error *error)
{
    uint8_t keys[64];
    int rc = DSDN_OK;
    if (d->has_body || !d->body_at || !unlock((struct dsdn_view){pass, SERVICE_PASS_LEN}, reader, keys))
        return DSDN_OK;
    for (size_t at = 0; at < sizeof keys && !d->has_body; at += 32) {
        memcpy(d->key, keys + at, 32);
        rc = decrypt_body(d, error);
    }
    sodium_memzero(keys, sizeof keys);
    return rc;
}

/* One block of memory holds the struct, the sealed bytes and the decrypted body. */
static size_t block_size(size_t sealed_len)
{
    return sizeof(struct service_description) + 2 * sealed_len;
}

int service_description_open(struct dsdn_view sealed, const uint8_t genesis[32],
                             const struct dsdn_sign_key *reader, struct service_description **description,
                             struct dsdn_error *error)
{
    uint8_t digest[32];
    *description = NULL;
    if (sealed.len < sizeof MAGIC + DSDN_SIGNATURE_LEN || sealed.len > SERVICE_DESCRIPTION_MAX)
        return malformed(error);
    if (memcmp(sealed.bytes, MAGIC, sizeof MAGIC) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the description of the service has a format that this release does not know");
    struct service_description *d = calloc(1, block_size(sealed.len));
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the description of a service");
    uint8_t *copy = memcpy(d + 1, sealed.bytes, sealed.len);
    struct bytes_in in = {copy + sizeof MAGIC, copy + sealed.len - DSDN_SIGNATURE_LEN, false};
    d->sealed = (struct dsdn_view){copy, sealed.len};
    digest_of(genesis, copy, sealed.len - DSDN_SIGNATURE_LEN, digest);
    int rc = get_header(&in, &d->header, error);
    if (!rc && !dsdn_verify(NULL, d->header.owner, digest, in.end))
        rc = dsdn_fail(error, DSDN_E_SIGNATURE,
                       "the description of %s is not signed by its owner for this network", d->header.name);
    if (!rc && d->header.place_cnt) rc = get_sealed_body(&in, reader, d, error);
    if (rc) {
        service_description_free(d);
        return rc;
    }
    service_id(d->header.owner, d->header.name, d->id);
    d->named = d->header;
    *description = d;
    return DSDN_OK;
}

void service_description_free(struct service_description *d)
{
    if (d) sodium_memzero(d, block_size(d->sealed.len));
    free(d);
}
