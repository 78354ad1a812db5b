#include "client/servers.h"

#include "products/storage/client/buckets/spaces.h"
#include "client/money/fee.h"
#include "client/money/rent.h"
#include "log/key_file.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "products/storage/remote/bucket_spending.h"
#include "products/storage/files/renewal.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum { MARK_NAME_AT = 65, MARK_MAX = MARK_NAME_AT + SERVER_NAME_MAX };

/* ---- the rows of the owner ---- */

/* It has the name of a container, so that no release takes it for a file. */
static void name_row(uint32_t space, uint8_t object[32])
{
    static const uint8_t pattern[] = "DSDNPACK........enrolled servers";
    memcpy(object, pattern, 32);
    dsdn_store64(object + 8, space);
}

void client_mask_manifest(const struct dsdn_sign_key *master, const uint8_t object[32], uint8_t text[32])
{
    uint8_t mask[32];
    crypto_generichash(mask, sizeof mask, object, 32, master->secret, 32);
    for (size_t i = 0; i < sizeof mask; i++) text[i] ^= mask[i];
}

void client_server_row(const struct dsdn_sign_key *master, uint32_t space, const char *name,
                       uint8_t object[32], uint8_t manifest[32])
{
    assert(space && strlen(name) <= SERVER_NAME_MAX);
    name_row(space, object);
    memset(manifest, 0, 32);
    memcpy(manifest, name, strnlen(name, SERVER_NAME_MAX));
    client_mask_manifest(master, object, manifest);
}

bool client_server_at(const struct dsdn *a, const struct dsdn_sign_key *master, uint32_t space,
                      struct enrolled_server *server)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_sign_key key;
    uint8_t object[32];
    name_row(space, object);
    uint32_t row = space ? dsdn_query_object(s, master->public_key, object) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return false;
    *server = (struct enrolled_server){.space = space, .enrolled_ms = dsdn_object_at(s, row)->declared_ms};
    memcpy(server->name, dsdn_object_at(s, row)->manifest, SERVER_NAME_MAX);
    client_mask_manifest(master, object, (uint8_t *)server->name);
    if (bucket_name_check(server->name, NULL)) return false;
    bucket_space_key(master, space, &key);
    bucket_id_of(&key, server->name, &server->bucket);
    dsdn_sign_wipe(&key);
    const struct dsdn_rent_view view = client_rent_view(a, server->bucket.owner);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    server->revoked = !dsdn_equal32(renewal.payer, master->public_key);
    return true;
}

bool client_server_find(const struct dsdn *a, const struct dsdn_sign_key *master, const char *name,
                        uint64_t before_ms, struct enrolled_server *server)
{
    for (uint32_t space = client_spaces_end(a, master); space--;)
        if (client_server_at(a, master, space, server) && server->enrolled_ms < before_ms &&
            strcmp(server->name, name) == 0)
            return true;
    return false;
}

bool client_server_is_revoked(const struct dsdn *a, uint32_t space)
{
    struct enrolled_server server;
    return client_server_at(a, &a->key, space, &server) && server.revoked;
}

int client_server_refuse(const struct dsdn *a, uint32_t space, struct dsdn_error *error)
{
    struct enrolled_server server;
    if (!client_server_at(a, &a->key, space, &server)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the server %s has the key of space %u, and could take whatever you put there; see `dsdn backup --servers`",
        server.name, space);
}

/* ---- the home of a server ---- */

int client_server_mark_home(const char *home, const uint8_t key[32], const char *name,
                            struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], hex[65], text[MARK_MAX + 1];
    dsdn_hex_encode(key, 32, hex);
    (void)snprintf(text, sizeof text, "%s %s", hex, name);
    int rc = client_path(home, "server", path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, text, strlen(text), error);
}

static bool is_key_of_home(const char *home, const uint8_t public_key[32])
{
    char path[AGENT_PATH_LEN];
    struct dsdn_sign_key key;
    if (client_path(home, "key", path, NULL) || dsdn_key_file_load(path, &key, NULL)) return false;
    bool same = dsdn_equal32(key.public_key, public_key);
    dsdn_sign_wipe(&key);
    return same;
}

bool client_server_of_home(const char *home, const uint8_t *key, char name[SERVER_NAME_MAX + 1])
{
    char path[AGENT_PATH_LEN];
    uint8_t *text = NULL, marked[32];
    size_t len = 0;
    if (!home || client_path(home, "server", path, NULL) ||
        dsdn_io_read_file(&dsdn_io_system, path, MARK_MAX, &text, &len, NULL))
        return false;
    bool is_whole = len > MARK_NAME_AT && dsdn_hex_decode((const char *)text, 32, marked);
    if (is_whole)
        (void)snprintf(name, SERVER_NAME_MAX + 1, "%.*s", (int)(len - MARK_NAME_AT),
                       (const char *)text + MARK_NAME_AT);
    free(text);
    return is_whole && (key ? dsdn_equal32(key, marked) : is_key_of_home(home, marked));
}

bool client_is_server(const struct dsdn *a)
{
    char name[SERVER_NAME_MAX + 1];
    return client_server_of_home(a->options.home, a->key.public_key, name);
}

/* ---- what a server can spend ---- */

uint64_t client_server_gas(const struct dsdn *a)
{
    enum { EVENTS = 128 /* a night's first transaction has fewer */, PAYLOAD_LEN = 120 };
    return client_fee_bound(a, dsdn_EVENT_chunk_declared, PAYLOAD_LEN, EVENTS);
}

uint64_t client_space_spendable(const struct client_space *s)
{
    const struct dsdn *a = s->client;
    const struct dsdn_rent_view view = client_rent_view(a, s->key.public_key);
    uint64_t more = client_space_is_server(s)
                        ? dsdn_renewal_drawable(&view)
                        : dsdn_chain_spendable(view.state, a->key.public_key, view.now_ms);
    return dsdn_capped_add(dsdn_chain_spendable(view.state, view.owner, view.now_ms), more);
}

int client_server_afford(const struct client_space *s, uint64_t units, struct dsdn_error *error)
{
    const struct dsdn_rent_view view = client_rent_view(s->client, s->key.public_key);
    assert(client_space_is_server(s));
    if (dsdn_renewal_of(&view).limited && units <= client_space_spendable(s)) return DSDN_OK;
    return remote_fail_as_server(s->remote, units, error);
}
