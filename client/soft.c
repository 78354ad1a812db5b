#include "client/agent.h"

#include "adapters/p2p/soft.h"
#include "log/hash.h"

#include <stdlib.h>
#include <unistd.h>

enum { SPREAD_MS = 2000 /* in which a promise reaches every peer */ };

int client_soft_allow(struct dsdn *a, struct dsdn_error *error)
{
    a->soft.suffices = a->peers.peering.joined;
    if (a->soft.suffices) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "a soft confirmation needs the peer network, which this home has not joined; see `dsdn init --join`");
}

/* ---- searching ---- */

/* `like` has the author and nonce, if they are known; that saves hashing the others. */
static struct transaction_promise find(const struct dsdn *a, const struct dsdn_bundle *like, const char *prefix, struct dsdn_view *found)
{
    struct transaction_promise promise = {.held = false};
    const struct soft_batch *batch;
    for (uint32_t i = 0; !promise.held && a->peers.p2p && (batch = soft_at(a->peers.p2p->soft, i)); i++) {
        const uint8_t *at = batch->body.bytes;
        for (uint32_t k = 0; !promise.held && k < batch->transactions; k++) {
            struct dsdn_bundle b;
            uint8_t id[32];
            found->bytes = at;
            if (dsdn_bundle_next(batch->body.bytes, &at, batch->body.bytes + batch->body.len, &b, NULL)) break;
            found->len = (size_t)(at - found->bytes);
            if (b.kind == DSDN_BUNDLE_AUTHORITY || (like && (b.nonce != like->nonce || !dsdn_equal32(b.author, like->author)))) continue;
            dsdn_bundle_message(a->follower.genesis.hash, &b, id);
            promise.held = transaction_id_begins(id, prefix);
        }
        promise.sequence = batch->sequence;
        memcpy(promise.hash, batch->hash, 32);
    }
    return promise;
}

int client_soft_search(struct dsdn *a, const char *prefix, struct transaction *tx, struct dsdn_error *error)
{
    struct transaction_promise promise = {.held = false};
    struct dsdn_view bundle = {NULL, 0};
    int rc = DSDN_OK;
    for (uint64_t searched = 0, until_ms = clock_ticks() + SPREAD_MS; !rc && a->peers.p2p && clock_ticks() < until_ms;) {
        uint64_t confirmed = soft_counters(a->peers.p2p->soft)->confirmed;
        if (confirmed != searched) promise = find(a, NULL, prefix, &bundle);
        if (promise.held) break;
        searched = confirmed;
        rc = agent_turn(a, SPREAD_MS, error);
    }
    if (rc || !promise.held) return rc;
    rc = transaction_open(tx, a->follower.genesis.hash, bundle, error);
    tx->promise = promise;
    return rc;
}

/* ---- our own ---- */

/* One file for each key and network. */
static int nonce_path(const struct dsdn *a, char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    uint8_t both[64], hash[32];
    char hex[17], name[32];
    memcpy(both, a->follower.genesis.hash, 32);
    memcpy(both + 32, a->key.public_key, 32);
    dsdn_sha256(both, sizeof both, hash);
    dsdn_hex_encode(hash, 8, hex);
    (void)snprintf(name, sizeof name, "nonce.%s", hex);
    return client_path(a->options.home, name, path, error);
}

uint64_t client_soft_nonce(const struct dsdn *a)
{
    char path[AGENT_PATH_LEN];
    uint8_t *bytes;
    size_t len;
    if (!a->peers.p2p || nonce_path(a, path, NULL) || dsdn_io_read_file(&dsdn_io_system, path, 8, &bytes, &len, NULL)) return 0;
    uint64_t nonce = len == 8 ? dsdn_load64(bytes) : 0;
    free(bytes);
    /* Without the lock, another command may be recording a later nonce. */
    if (a->lock >= 0 && nonce < agent_next(a, a->key.public_key)) (void)unlink(path);
    return nonce;
}

int client_soft_check(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error)
{
    const uint8_t *at = bundle.bytes;
    struct dsdn_bundle b;
    struct dsdn_view found;
    uint8_t id[32], nonce[8];
    char hex[65], path[AGENT_PATH_LEN];
    int rc = dsdn_bundle_next(at, &at, at + bundle.len, &b, error);
    if (rc) return rc;
    dsdn_bundle_message(a->follower.genesis.hash, &b, id);
    dsdn_hex_encode(id, 32, hex);
    a->soft.promise = find(a, &b, hex, &found);
    if (!a->soft.promise.held || !dsdn_equal32(b.author, a->key.public_key) || b.nonce <= client_soft_nonce(a)) return DSDN_OK;
    dsdn_store64(nonce, b.nonce);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (nonce_path(a, path, &why) || dsdn_io_write_file(&dsdn_io_system, path, nonce, sizeof nonce, &why))
        agent_warn(a, TR(a, "send nothing more until this transaction is applied; its nonce was not recorded: %s"), why.message);
    return DSDN_OK;
}
