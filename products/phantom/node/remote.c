#include "products/phantom/node/remote.h"

#include "log/external_key.h"
#include "log/lines.h"
#include "net/clock.h"
#include "net/link/identity.h"
#include "products/phantom/signer/client.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_NAME "signer.json"

/* A seat repeats a request within two seconds, so a signer that goes on refusing never counts
 * as recovered. */
enum { TIMEOUT_MS = 2000, SETUP_TIMEOUT_MS = 30000, PROBE_MS = 1000, RECOVERY_MS = 3000, FILE_MAX = 4096 };

struct phantom_remote {
    struct dsdn_external_signer tls; /* first, so that its callback finds the rest */
    struct phantom_seat_signer seat;
    struct phantom_signer_client client;
    uint8_t network[32];
    uint8_t certificate_signature[64]; /* kept, so that the node can start without the signer */
    struct dsdn_genesis shards[PHANTOM_SHARDS_MAX];

    bool down, probing, healthy;
    struct dsdn_trouble trouble;
    uint64_t answered_ms, failed_ms;
    struct phantom_statement probe;
    struct dsdn_error failure; /* the latest */
};

/* ---- signing ---- */

/* A refusal leaves the connection open, and does not hold up other statements. */
static void note_result(struct phantom_remote *r, int rc)
{
    r->answered_ms = clock_ticks();
    r->down = !r->client.wire.open;
    if (rc) r->failed_ms = r->answered_ms;
    r->healthy = !r->failed_ms || r->answered_ms - r->failed_ms >= RECOVERY_MS;
}

static struct dsdn_view shard_genesis(const struct phantom_remote *r,
                                      const struct phantom_statement *statement)
{
    for (uint32_t shard = PHANTOM_HUB + 1; shard < PHANTOM_SHARDS_MAX; shard++)
        if (dsdn_equal32(r->shards[shard].hash, statement->data))
            return (struct dsdn_view){r->shards[shard].bytes, r->shards[shard].len};
    return (struct dsdn_view){0};
}

static void finish_probe(struct phantom_remote *r, bool wait)
{
    uint8_t signature[DSDN_SIGNATURE_LEN];
    int rc = phantom_signer_collect(&r->client, &r->probe, &r->seat, wait, signature, &r->failure);
    r->probing = rc == DSDN_E_INCOMPLETE;
    if (!r->probing) note_result(r, rc);
}

static void start_probe(struct phantom_remote *r)
{
    uint8_t challenge[32];
    randombytes_buf(challenge, sizeof challenge);
    r->probe = phantom_seed_statement(PHANTOM_SIGN_PROBE, r->network, challenge);
    int rc = phantom_signer_ask(&r->client, &r->probe, (struct dsdn_view){0}, &r->failure);
    r->probing = !rc;
    if (rc) note_result(r, rc);
}

int phantom_remote_sign(struct phantom_remote *r, const struct phantom_statement *statement,
                        uint8_t *signature, struct dsdn_error *error)
{
    if (r->probing && !r->down) finish_probe(r, true);
    int rc = r->failure.code;
    if (!r->down) {
        rc = phantom_signer_ask(&r->client, statement, shard_genesis(r, statement), &r->failure);
        if (!rc) rc = phantom_signer_collect(&r->client, statement, &r->seat, true, signature, &r->failure);
        note_result(r, rc);
    }
    if (rc && error) *error = r->failure;
    return rc;
}

static bool sign_for_seat(void *self, const struct phantom_statement *statement, uint8_t *signature)
{
    return !phantom_remote_sign(self, statement, signature, NULL);
}

static int sign_for_tls(struct dsdn_external_signer *signer, const uint8_t public_key[32],
                        struct dsdn_view message, uint8_t signature[64], struct dsdn_error *error)
{
    struct phantom_remote *r = (struct phantom_remote *)signer;
    struct phantom_statement statement = {.kind = PHANTOM_SIGN_TLS, .len = message.len};
    if (message.len > sizeof statement.data)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a TLS message is too long for the signer");
    memcpy(statement.data, message.bytes, message.len);
    if (!phantom_statement_is_certificate(&statement, public_key))
        return phantom_remote_sign(r, &statement, signature, error);
    bool is_known =
        phantom_statement_verify(&statement, public_key, r->seat.attest_key, r->certificate_signature);
    int rc = is_known ? 0 : phantom_remote_sign(r, &statement, r->certificate_signature, error);
    memcpy(signature, r->certificate_signature, DSDN_SIGNATURE_LEN);
    return rc;
}

void phantom_remote_tick(struct phantom_remote *r, const struct dsdn_lines *lines)
{
    if (!r) return;
    r->client.timeout_ms = TIMEOUT_MS;
    if (!r->probing && clock_ticks() - r->answered_ms >= PROBE_MS) start_probe(r);
    if (r->probing) finish_probe(r, false);
    if (r->healthy)
        dsdn_trouble_off(lines, &r->trouble, "signer");
    else if (r->failed_ms)
        dsdn_trouble_on(lines, &r->trouble, "signer", r->failure.message,
                        "check the signer and its log; the seat cannot vote without it");
}

const char *phantom_remote_problem(const struct phantom_remote *r)
{
    if (!r || r->healthy) return NULL;
    return r->failed_ms ? r->failure.message : "the signer has not responded yet";
}

const struct phantom_seat_signer *phantom_remote_signer(const struct phantom_remote *r)
{
    return r ? &r->seat : NULL;
}

int phantom_remote_add_shard(struct phantom_remote *r, uint32_t shard, const struct dsdn_genesis *genesis,
                             struct dsdn_error *error)
{
    return !r || r->shards[shard].bytes
               ? 0
               : dsdn_genesis_decode(&r->shards[shard], genesis->bytes, genesis->len, error);
}

/* ---- the node's directory ---- */

bool phantom_remote_is_used(const char *dir)
{
    return phantom_home_has(dir, FILE_NAME);
}

static int load(struct phantom_remote *r, const char *dir, struct dsdn_error *error)
{
    char path[PATH_MAX], *text;
    struct dsdn_json_document file = {0};
    struct phantom_fields f = {
        "invalid file", error,
        dsdn_lines_read(phantom_home_path(dir, FILE_NAME, path), FILE_MAX, &text, error)};
    if (!f.rc) f.rc = dsdn_json_load(&file, text, strlen(text), error);
    free(text);
    if (!f.rc) {
        const char *socket = phantom_field_string(&f, file.root, "socket");
        phantom_field_hex(&f, file.root, "seat_key", r->seat.seat_key, 32);
        phantom_field_hex(&f, file.root, "attest_key", r->seat.attest_key, 32);
        phantom_field_hex(&f, file.root, "certificate_signature", r->certificate_signature,
                          DSDN_SIGNATURE_LEN);
        if (!f.rc) f.rc = phantom_wire_absolute(socket, r->client.path, error);
        dsdn_json_unload(&file);
    }
    if (f.rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return f.rc;
}

static int save(const struct phantom_remote *r, const char *dir, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, FILE_MAX, 2);
    dsdn_text_open(&text, '{');
    dsdn_text_member_string(&text, "socket", r->client.path);
    dsdn_text_member_hex(&text, "seat_key", r->seat.seat_key, 32);
    dsdn_text_member_hex(&text, "attest_key", r->seat.attest_key, 32);
    dsdn_text_member_hex(&text, "certificate_signature", r->certificate_signature, DSDN_SIGNATURE_LEN);
    dsdn_text_close(&text, '}');
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = phantom_home_mkdir(dir, error);
    if (!rc) rc = phantom_home_write_line(dir, FILE_NAME, text.bytes, error);
    dsdn_text_free(&text);
    return rc;
}

/* The public keys stay zero if the directory has none. */
static int load_known_keys(struct phantom_remote *r, const char *dir, struct dsdn_error *error)
{
    struct phantom_home_keys files = {0};
    if (phantom_remote_is_used(dir)) return load(r, dir, error);
    int rc = phantom_home_has(dir, "seat.key") ? phantom_home_keys(dir, false, &files, error) : 0;
    memcpy(r->seat.seat_key, files.seat.public_key, 32);
    memcpy(r->seat.attest_key, files.attest.public_key, 32);
    sodium_memzero(&files, sizeof files);
    return rc;
}

static int meet_signer(struct phantom_remote *r, const char path[PHANTOM_SOCKET_CAP],
                       struct dsdn_error *error)
{
    const struct phantom_seat_signer known = r->seat;
    uint8_t network[32];
    memcpy(r->client.path, path, PHANTOM_SOCKET_CAP);
    int rc = phantom_signer_seat_keys(&r->client, &r->seat, network, error);
    if (rc) return rc;
    if (!dsdn_equal32(network, r->network))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                         "the signer at %s serves another network than this node", path);
    if (dsdn_zero32(known.seat_key) || (dsdn_equal32(known.seat_key, r->seat.seat_key) &&
                                        dsdn_equal32(known.attest_key, r->seat.attest_key)))
        return 0;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the signer at %s has other keys than this node; give it the seat's seat.key and attest.key", path);
}

static int make_keys(struct phantom_remote *r, struct phantom_home_keys *keys, struct dsdn_error *error)
{
    uint8_t local_secret[32], fingerprint[32];
    *keys = (struct phantom_home_keys){0};
    memcpy(keys->attest.public_key, r->seat.attest_key, 32);
    randombytes_buf(local_secret, sizeof local_secret);
    dsdn_external_key_init(&keys->seat, r->seat.seat_key, local_secret, &r->tls);
    dsdn_sign_on_failure(NULL); /* a handshake without a signature just fails */
    identity_fingerprint(&keys->seat, IDENTITY_NO_EXPIRY, fingerprint); /* has the certificate signed */
    if (r->failure.code && error) *error = r->failure;
    return r->failure.code;
}

int phantom_remote_open(const char *dir, const char *socket, const uint8_t network[32],
                        struct phantom_home_keys *keys, struct phantom_remote **remote,
                        struct dsdn_error *error)
{
    char path[PHANTOM_SOCKET_CAP] = "";
    *remote = NULL;
    if (!socket && !phantom_remote_is_used(dir)) return phantom_home_keys(dir, false, keys, error);
    struct phantom_remote *r = malloc(sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the signer's connection");
    *r = (struct phantom_remote){.tls.sign = sign_for_tls,
                                 .seat = {.self = r, .sign = sign_for_seat},
                                 .client.timeout_ms = SETUP_TIMEOUT_MS};
    memcpy(r->network, network, 32);
    int rc = load_known_keys(r, dir, error);
    if (!rc && socket) rc = phantom_wire_absolute(socket, path, error);
    bool is_new = socket && strcmp(path, r->client.path) != 0;
    if (!rc && is_new) rc = meet_signer(r, path, error);
    if (!rc) rc = make_keys(r, keys, error);
    if (!rc && is_new) rc = save(r, dir, error);
    if (rc)
        phantom_remote_close(r);
    else
        *remote = r;
    return rc;
}

void phantom_remote_close(struct phantom_remote *r)
{
    if (!r) return;
    phantom_wire_close(&r->client.wire);
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) dsdn_genesis_free(&r->shards[shard]);
    free(r);
}
