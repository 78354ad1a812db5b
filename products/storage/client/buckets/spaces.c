/* spaces.c: finds the spaces of a master key in the log. */
#include "products/storage/client/buckets/spaces.h"

#include "client/money/quote.h"
#include "client/servers.h"
#include "roles/storage/owned.h"
#include "statemachine/system.h"

static bool is_known(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_account_find(s, key) != DSDN_NO_ROW || dsdn_lease_find(s, key) != DSDN_NO_ROW || dsdn_sys_nonce_find(s, key) != DSDN_NO_ROW;
}

static void expect_spaces(const struct dsdn *a, const struct dsdn_sign_key *master, uint32_t first)
{
    struct dsdn_sign_key key;
    for (uint32_t number = first; number < first + 2 * CLIENT_SPACE_GAP; number++) {
        bucket_space_key(master, number, &key);
        dsdn_table_expect(&follower_state(&a->follower)->tables[dsdn_TABLE_account], key.public_key);
    }
    dsdn_sign_wipe(&key);
}

struct visitor {
    const struct dsdn *client;
    void (*each)(void *self, uint32_t number, const uint8_t key[32]);
    void *self;
};

static void visit_unless_revoked(void *self, uint32_t number, const uint8_t key[32])
{
    const struct visitor *v = self;
    if (!client_server_is_revoked(v->client, number)) v->each(v->self, number, key);
}

void client_spaces_each(const struct dsdn *a, void (*each)(void *self, uint32_t number, const uint8_t key[32]), void *self)
{
    client_spaces_of(a, &a->key, visit_unless_revoked, &(struct visitor){a, each, self});
}

void client_spaces_of(const struct dsdn *a, const struct dsdn_sign_key *master,
                      void (*each)(void *self, uint32_t number, const uint8_t key[32]), void *self)
{
    struct dsdn_sign_key key;
    for (uint32_t number = 0, end = CLIENT_SPACE_GAP; number < end; number++) {
        if (a->follower.light && number % (2 * CLIENT_SPACE_GAP) == 0) expect_spaces(a, master, number);
        bucket_space_key(master, number, &key);
        if (!is_known(follower_state(&a->follower), key.public_key)) continue;
        end = number + 1 + CLIENT_SPACE_GAP;
        each(self, number, key.public_key);
    }
    dsdn_sign_wipe(&key);
}

bool client_spaces_has_buckets(const struct dsdn *a, const uint8_t key[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *objects = dsdn_objects_with(s, key);
    for (uint32_t row = 0; row < objects->row_end; row++)
        if (dsdn_table_live(objects, row) && dsdn_equal32(dsdn_object_at(s, row)->owner, key) &&
            bucket_is_head(dsdn_object_at(s, row)->root))
            return true;
    return false;
}

static void note_number(void *self, uint32_t number, const uint8_t key[32])
{
    (void)key;
    *(uint32_t *)self = number + 1;
}

uint32_t client_spaces_end(const struct dsdn *a, const struct dsdn_sign_key *master)
{
    uint32_t end = 0;
    client_spaces_of(a, master, note_number, &end);
    return end;
}

int client_spaces_check_number(const struct dsdn *a, uint32_t number, struct dsdn_error *error)
{
    uint32_t end = client_spaces_end(a, &a->key);
    if (number < end + CLIENT_SPACE_GAP) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "space %u could not be found from the key alone; use a --space below %u", number, end + CLIENT_SPACE_GAP);
}

int client_bucket_settings(const char *name, bool is_public, const char *cipher, uint8_t copies, struct bucket_settings *settings,
                           struct dsdn_error *error)
{
    enum { COPIES = 3 };
    *settings = (struct bucket_settings){.copies = copies ? copies : COPIES, .keep_ms = BUCKET_KEEP_DEFAULT};
    int rc = client_cipher(cipher, is_public, &settings->enc, error);
    if (!rc) rc = bucket_name_check(name, error);
    if (!rc) (void)snprintf(settings->name, sizeof settings->name, "%s", name);
    return rc;
}
