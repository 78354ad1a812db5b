#include "client/wallet/invoice_names.h"

#include "products/storage/client/buckets/spaces.h"
#include "client/servers.h"
#include "log/array.h"
#include "roles/tables.h"

enum { TAG_AT = 8 }; /* in the name of a bucket's head */

static struct statement *part_of(const struct statement *invoice, const uint8_t key[32])
{
    for (size_t i = 0; i < invoice->part_cnt; i++)
        if (dsdn_equal32(invoice->parts[i].owner, key)) return &invoice->parts[i];
    return NULL;
}

/* ---- names ---- */

struct naming {
    const struct dsdn *client;
    const struct statement *invoice;
    struct found_space {
        uint32_t number;
        struct statement *part;
    } *spaces; /* that have buckets */
    size_t cnt, cap;
};

static void label_space(void *self, uint32_t number, const uint8_t key[32])
{
    struct naming *n = self;
    struct enrolled_server server;
    const struct found_space found = {number, part_of(n->invoice, key)};
    if (!found.part) return;
    if (client_server_at(n->client, &n->client->key, number, &server))
        (void)snprintf(found.part->label, sizeof found.part->label, "server %s", server.name);
    else
        (void)snprintf(found.part->label, sizeof found.part->label, "space %u", number);
    if (found.part->item_cnt && !ARRAY_ADD(n->spaces, n->cnt, n->cap, found)) found.part->failed = true;
}

static void name_bucket(void *self, struct bucket *bucket)
{
    struct statement_item *item = statement_bucket(self, bucket_id(bucket)->head + TAG_AT);
    const char *name = bucket_settings(bucket)->name;
    if (item) report_name((const uint8_t *)name, strlen(name), item->name);
}

static int name_buckets(struct dsdn *a, const struct found_space *found, struct dsdn_error *error)
{
    const struct client_space_options options = {.number = found->number, .with_deleted = true};
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct client_space *space;
    int rc = client_space_open(a, &options, &space, &why);
    if (!rc) CLIENT_SPACE_AWAIT(rc, space, &why, space_list(space->space, name_bucket, found->part, &why));
    client_space_close(space);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc)
        agent_warn(a, TR(a, "warning: some buckets of space %u are shown by their IDs: %s"), found->number,
                   why.message);
    return DSDN_OK;
}

int wallet_name_parts(struct dsdn *a, struct statement *invoice, struct dsdn_error *error)
{
    struct naming n = {.client = a, .invoice = invoice};
    int rc = DSDN_OK;
    client_spaces_of(a, &a->key, label_space, &n);
    for (size_t i = 0; !rc && i < n.cnt; i++) rc = name_buckets(a, &n.spaces[i], error);
    free(n.spaces);
    return rc;
}

/* ---- other invoices ---- */

static bool is_whole(const struct statement *part)
{
    bool has_left = false;
    for (size_t i = 0; i < part->cnt; i++)
        if (part->lines[i].kind == STATEMENT_PART_JOINED || part->lines[i].kind == STATEMENT_PART_LEFT)
            has_left = part->lines[i].kind == STATEMENT_PART_LEFT;
    return !has_left;
}

static void point_to_space(void *self, uint32_t number, const uint8_t key[32])
{
    const struct naming *n = self;
    const struct dsdn *a = n->client;
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct statement *part = part_of(n->invoice, key);
    const uint32_t lease = dsdn_lease_find(s, key);
    char address[ADDRESS_TEXT_LEN];
    address_text(key, address);
    if (lease != DSDN_NO_ROW && !dsdn_equal32(dsdn_lease_at(s, lease)->payer, a->key.public_key) &&
        !(part && is_whole(part)))
        agent_warn(
            a,
            TR(a,
               "warning: the invoice covers space %u only while its rent renews from the account; add --with %s"),
            number, address);
    agent_info(a, TR(a, "the storage tiers of space %u are on its own invoice: --owner %s"), number, address);
}

void wallet_point_to_spaces(const struct dsdn *a, const struct statement *invoice)
{
    client_spaces_each(a, point_to_space, &(struct naming){.client = a, .invoice = invoice});
}
