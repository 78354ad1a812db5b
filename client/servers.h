/* servers.h: spaces whose key was given to one server (docs/formats/backup.md#servers).
 *
 * The owner's account has a row in the log that names the server of such a space.  A server cannot write it,
 * so it cannot pose as another.  Its key is revoked once the owner is not the payer of its lease.
 * On the server, the home's key is that of the space, and HOME/server says so. */
#ifndef DSDN_CLIENT_SERVERS_H
#define DSDN_CLIENT_SERVERS_H

#include "products/storage/client/buckets/space.h"

enum { SERVER_NAME_MAX = 32 };

struct enrolled_server {
    char name[SERVER_NAME_MAX + 1];
    uint32_t space;
    struct bucket_id bucket;
    uint64_t enrolled_ms;
    bool revoked;
};

/* ---- for the owner, within a call ---- */

bool client_server_at(const struct dsdn *a, const struct dsdn_sign_key *master, uint32_t space,
                      struct enrolled_server *server);
/* The last one that was enrolled under that name before that time. */
bool client_server_find(const struct dsdn *a, const struct dsdn_sign_key *master, const char *name,
                        uint64_t before_ms, struct enrolled_server *server);
bool client_server_is_revoked(const struct dsdn *a, uint32_t space);
/* client_server_refuse fails with USAGE if the space is a server's, where the owner adds no data or tokens.
 */
int client_server_refuse(const struct dsdn *a, uint32_t space, struct dsdn_error *error);
/* The log is public.  Masking twice gives the text again. */
void client_mask_manifest(const struct dsdn_sign_key *master, const uint8_t object[32], uint8_t text[32]);
/* The fields of the row that enrols a server. */
void client_server_row(const struct dsdn_sign_key *master, uint32_t space, const char *name,
                       uint8_t object[32], uint8_t manifest[32]);

/* ---- on the server ---- */

int client_server_mark_home(const char *home, const uint8_t key[32], const char *name,
                            struct dsdn_error *error);
/* False: that key is no server's in this home.  `key` NULL: the home's own. */
bool client_server_of_home(const char *home, const uint8_t *key, char name[SERVER_NAME_MAX + 1]);
bool client_is_server(const struct dsdn *a);

/* What a server must keep, because the gas of a draw is due before its tokens arrive. */
uint64_t client_server_gas(const struct dsdn *a);
/* What a space can spend now: its balance, and that of the account or what a server may still draw. */
uint64_t client_space_spendable(const struct client_space *s);
/* INCOMPLETE, with what its owner can do: the server is revoked, or cannot spend so much. */
int client_server_afford(const struct client_space *s, uint64_t units, struct dsdn_error *error);

static inline bool client_space_is_server(const struct client_space *s)
{
    return dsdn_equal32(s->key.public_key, s->client->key.public_key);
}

#endif
