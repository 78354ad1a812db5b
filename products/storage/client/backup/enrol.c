#include "products/storage/client/backup/enrol.h"

#include "products/storage/client/backup/notes.h"
#include "products/storage/client/buckets/spaces.h"
#include "client/money/renewal.h"
#include "client/money/rent.h"
#include "log/system/env_file.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "products/storage/files/renewal.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

#define TICKET_PREFIX "dsdn-server-1:"

enum {
    FIRST_SPACE = 10, /* people choose the lower numbers themselves */
    CHECK_BYTES = 4,
    TICKET_FILE_MAX = 4096,
};

/* ---- enrolling ---- */

static int check_owner(const struct dsdn *a, const char *name, struct dsdn_error *error)
{
    if (client_is_server(a))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this home has the limited key of a server; run this on its owner's machine");
    if (strlen(name) > SERVER_NAME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the name of a server has at most %d characters",
                         SERVER_NAME_MAX);
    return bucket_name_check(name, error);
}

/* `restore` would no longer find that bucket. */
static int check_name_is_free(const struct dsdn *a, const char *name, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_sign_key key;
    struct bucket_id id;
    bucket_space_key(&a->key, 0, &key);
    bucket_id_of(&key, name, &id);
    dsdn_sign_wipe(&key);
    if (dsdn_query_object(s, id.owner, id.head) == DSDN_NO_ROW) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "you have or had a bucket named %s; give the server another name",
                     name);
}

static int record(struct dsdn *a, uint32_t space, const char *name, struct dsdn_error *error)
{
    struct note_row row;
    client_server_row(&a->key, space, name, row.name, row.manifest);
    return backup_note_declare_row(a, &row, error);
}

static int give_gas(struct dsdn *a, const uint8_t server[32], struct dsdn_error *error)
{
    uint64_t gas = client_server_gas(a);
    uint64_t balance = dsdn_chain_spendable(follower_state(&a->follower), server, agent_now(a));
    return balance < gas ? client_transfer(a, server, gas - balance, NULL, error) : DSDN_OK;
}

/* The limit comes first: an interruption then leaves an empty space, whose key nobody has. */
int backup_enrol(struct dsdn *a, const char *name, uint64_t limit, struct enrolled_server *server,
                 bool *is_new, struct dsdn_error *error)
{
    int rc = check_owner(a, name, error);
    if (rc) return rc;
    *is_new = !client_server_find(a, &a->key, name, UINT64_MAX, server) || server->revoked;
    uint32_t end = client_spaces_end(a, &a->key);
    uint32_t space = *is_new ? MAX(end, FIRST_SPACE) : server->space;
    if (*is_new) rc = check_name_is_free(a, name, error);
    if (!rc) rc = client_renewal_set_limit(a, space, limit, error);
    if (!rc && *is_new) rc = record(a, space, name, error);
    if (rc) return rc;
    if (!client_server_at(a, &a->key, space, server) || strcmp(server->name, name) != 0)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the log does not show the server %s; run the command again", name);
    return give_gas(a, server->bucket.owner, error);
}

int backup_revoke(struct dsdn *a, const char *name, struct enrolled_server *server, struct dsdn_error *error)
{
    int rc = check_owner(a, name, error);
    if (rc) return rc;
    if (!client_server_find(a, &a->key, name, UINT64_MAX, server))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no server %s; `dsdn backup --servers` lists them",
                         name);
    if (!server->revoked) rc = client_renewal_set_limit(a, server->space, 0, error);
    server->revoked = !rc;
    return rc;
}

/* ---- tickets ---- */

static void format_ticket(const char *name, const struct dsdn_sign_key *key, char ticket[SERVER_TICKET_CAP])
{
    char seed[65], check[2 * CHECK_BYTES + 1];
    struct bucket_id id;
    bucket_id_of(key, name, &id);
    dsdn_hex_encode(key->secret, 32, seed);
    dsdn_hex_encode(id.head + sizeof id.head - CHECK_BYTES, CHECK_BYTES, check);
    (void)snprintf(ticket, SERVER_TICKET_CAP, TICKET_PREFIX "%.32s:%s:%s\n", name, seed, check);
    sodium_memzero(seed, sizeof seed);
}

void backup_ticket_make(const struct dsdn *a, const struct enrolled_server *server,
                        char ticket[SERVER_TICKET_CAP])
{
    struct dsdn_sign_key key;
    bucket_space_key(&a->key, server->space, &key);
    format_ticket(server->name, &key, ticket);
    dsdn_sign_wipe(&key);
}

static bool parse_ticket(const char *text, char name[SERVER_NAME_MAX + 1], struct dsdn_sign_key *key)
{
    static const char blanks[] = " \t\r\n";
    char again[SERVER_TICKET_CAP] = "";
    uint8_t seed[32];
    text += strspn(text, blanks);
    bool is_valid = sscanf(text, TICKET_PREFIX "%32[^:]:%64[0-9a-f]", name, again) == 2 &&
                    !bucket_name_check(name, NULL) && dsdn_hex_decode(again, sizeof seed, seed);
    if (is_valid) {
        dsdn_sign_key_from_seed(key, seed);
        format_ticket(name, key, again);
        size_t len = strlen(again) - 1;
        is_valid = strncmp(text, again, len) == 0 && !text[len + strspn(text + len, blanks)];
    }
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(again, sizeof again);
    return is_valid;
}

int backup_ticket_read(const struct dsdn *a, const char *path, char name[SERVER_NAME_MAX + 1],
                       struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char *text = NULL;
    if (strncmp(path, TICKET_PREFIX, strlen(TICKET_PREFIX)) == 0)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--install-key takes a file or /dev/stdin, because other users can see a command line");
    int rc = dsdn_lines_read(path, TICKET_FILE_MAX, &text, error);
    if (rc) return rc;
    bool is_valid = parse_ticket(text, name, key);
    sodium_memzero(text, strlen(text));
    free(text);
    if (!is_valid)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is damaged, or is no key from `dsdn backup enrol`",
                         path);
    const struct dsdn_rent_view view = client_rent_view(a, key->public_key);
    if (dsdn_renewal_of(&view).limited) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the key of %s is revoked, or is for another network", name);
}
