#include "products/compute/client/work/layers.h"

#include "client/money/rent.h"
#include "client/money/work_account.h"
#include "log/external_key.h"
#include "roles/amount.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "views/tokens.h"

#include <sodium.h>
#include <stdlib.h>

enum {
    NEEDED_MS = 3 * 3600000, /* the longest that a workload waits and runs */
    WARNING_DAYS = 14,
};

/* ---- storing ---- */

/* It must not move: `put` points into it. */
struct layer_file {
    struct dsdn_put_options put;
    char name[DSDN_FILE_NAME_MAX + 1];
    uint8_t seed[32], reader[32];
};

/* The reader follows from the content, so that a private layer is stored once too. */
static int add_reader(const struct dsdn *a, const uint8_t hash[32], struct layer_file *f,
                      struct dsdn_error *error)
{
    uint8_t message[64] = "DSDN-layer-reader-v1";
    struct dsdn_sign_key reader;
    int rc = dsdn_key_require_seed(&a->key, "derive the keys of private layers", error);
    if (rc) return rc;
    memcpy(message + 32, hash, 32);
    crypto_generichash(f->seed, sizeof f->seed, message, sizeof message, a->key.secret, 32);
    dsdn_sign_key_from_seed(&reader, f->seed);
    f->put.readers = memcpy(f->reader, reader.public_key, 32);
    f->put.reader_cnt = 1;
    dsdn_sign_wipe(&reader);
    return DSDN_OK;
}

static int prepare(const struct dsdn *a, const struct dsdn_layer *layer, const char *path,
                   const struct layer_terms *terms, struct layer_file *f, struct dsdn_error *error)
{
    char hex[17];
    *f = (struct layer_file){.put = {.struct_size = sizeof f->put,
                                     .path = path,
                                     .name = f->name,
                                     .is_public = !terms->is_private,
                                     .copies = terms->copies,
                                     .days = terms->days}};
    dsdn_hex_encode(layer->hash, 8, hex);
    (void)snprintf(f->name, sizeof f->name, "%.200s-%s", terms->name ? terms->name : LAYER_NAME, hex);
    int rc = terms->is_private ? add_reader(a, layer->hash, f, error) : DSDN_OK;
    return rc ? rc : client_quote_prepare(&f->put, error);
}

int client_layer_quote(const struct dsdn *a, const struct dsdn_layer *layer, const char *path,
                       const struct layer_terms *terms, struct quote *q, enum upload_extent *extent,
                       struct dsdn_error *error)
{
    struct layer_file f;
    int rc = prepare(a, layer, path, terms, &f, error);
    return rc ? rc : client_upload_quote_hashed(a, &f.put, layer->hash, q, extent, error);
}

void client_layer_bill_add(struct layer_bill *bill, const struct quote *q, enum upload_extent extent)
{
    bill->all.size += q->size;
    bill->all.paid += q->paid;
    bill->all.chunks += q->chunks;
    bill->files += extent != UPLOAD_NOTHING;
    bill->objects += extent == UPLOAD_ALL;
}

int client_layer_bill(const struct dsdn *a, const struct dsdn_layer *layer, const char *path,
                      const struct layer_terms *terms, struct layer_bill *bill, struct dsdn_error *error)
{
    struct quote q;
    enum upload_extent extent;
    int rc = client_layer_quote(a, layer, path, terms, &q, &extent, error);
    if (!rc) client_layer_bill_add(bill, &q, extent);
    return rc;
}

int client_layer_afford(const struct dsdn *a, const struct layer_terms *terms, const struct layer_bill *bill,
                        struct dsdn_error *error)
{
    const struct dsdn_put_options put = {.copies = client_work_copies(a, terms->copies), .days = terms->days};
    struct quote q = bill->all;
    char price[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    if (!bill->files) return DSDN_OK;
    /* A quote is for one object.  No further one, such as the manifest, costs more than two chunks. */
    q.chunks += (uint32_t)bill->objects + 2;
    client_quote_money(a, &put, NULL, &q);
    uint64_t needed = dsdn_capped_add(q.pay, q.fee);
    cli_tokens_text(needed, price);
    if (needed > q.spendable)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "storing the layers needs %s tokens, and the balance is %s.  Nothing was paid",
                         price, cli_tokens_text(q.spendable, balance));
    if (!terms->confirmed)
        agent_info(a, TR(a, "about %s tokens to store %s of layers"), price,
                   TR_COUNTED(a, q.size, "byte", "bytes"));
    return DSDN_OK;
}

static void locate(const struct dsdn *a, const struct layer_file *f, const uint8_t object[32],
                   struct dsdn_layer *layer)
{
    dsdn_object_key(a->key.public_key, object, layer->object);
    memcpy(layer->key, f->seed, 32);
}

bool client_layer_find(const struct dsdn *a, struct dsdn_layer *layer, const char *path,
                       const struct layer_terms *terms)
{
    struct layer_file f;
    uint8_t object[32];
    if (prepare(a, layer, path, terms, &f, NULL) || !client_upload_find(a, &f.put, layer->hash, object))
        return false;
    locate(a, &f, object, layer);
    return true;
}

int client_layer_store(struct dsdn *a, struct dsdn_layer *layer, const char *path,
                       const struct layer_terms *terms, struct dsdn_error *error)
{
    struct layer_file f;
    uint8_t object[32];
    if (client_layer_find(a, layer, path, terms)) return DSDN_OK;
    int rc = prepare(a, layer, path, terms, &f, error);
    if (rc) return rc;
    if (f.put.size > DSDN_FILE_INSIDE)
        agent_info(a, TR(a, "uploading %s (%llu MiB)"), f.name, (unsigned long long)(f.put.size >> 20));
    rc = terms->confirmed ? client_upload_for_workload(a, &(struct upload_file){&f.put, object, NULL}, 1, error)
                          : client_upload_checked(a, &f.put, object, error);
    if (!rc) locate(a, &f, object, layer);
    return rc;
}

int client_layers_store_together(struct dsdn *a, const struct layer_source *sources, uint32_t cnt,
                                 const struct layer_terms *terms, struct dsdn_error *error)
{
    struct pending {
        struct layer_file file;
        struct dsdn_layer *layer;
        uint8_t object[32];
    } *pending = calloc((size_t)cnt + 1, sizeof *pending);
    struct upload_file *files = calloc((size_t)cnt + 1, sizeof *files);
    uint32_t missing = 0;
    int rc = pending && files ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        if (client_layer_find(a, sources[i].layer, sources[i].path, terms)) continue;
        struct pending *p = &pending[missing];
        p->layer = sources[i].layer;
        files[missing++] = (struct upload_file){&p->file.put, p->object, NULL};
        rc = prepare(a, p->layer, sources[i].path, terms, &p->file, error);
    }
    if (!rc) rc = client_upload_for_workload(a, files, missing, error);
    for (uint32_t i = 0; !rc && i < missing; i++)
        locate(a, &pending[i].file, pending[i].object, pending[i].layer);
    free(files);
    free(pending);
    return rc;
}

/* ---- anybody's public files ---- */

static int find_stored(const struct dsdn *a, const uint8_t object[32], const char *what, uint32_t *row,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    *row = dsdn_object_find(s, object);
    if (*row == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, *row)))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s is no longer stored: its owner deleted it, or its rent ran out", what);
    if (dsdn_object_blocked(s, dsdn_object_at(s, *row)))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s is on the network's blocklist", what);
    return DSDN_OK;
}

static int find_public(const struct dsdn *a, const uint8_t object[32], const char *what, uint32_t *row,
                       struct dsdn_error *error)
{
    const int rc = find_stored(a, object, what, row, error);
    if (rc || !dsdn_object_at(follower_state(&a->follower), *row)->enc) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s is private", what);
}

static uint32_t fewest_copies(const struct dsdn_state *s, uint32_t row)
{
    uint32_t fewest = DSDN_RF_MAX;
    for (uint32_t i = 0; fewest && i < dsdn_object_at(s, row)->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        uint32_t copies =
            chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk) ? 0 : dsdn_chunk_at(s, chunk)->live_cnt;
        if (copies < fewest) fewest = copies;
    }
    return fewest;
}

static int check_rent(const struct dsdn *a, const struct dsdn_row_object *o, const char *what,
                      struct dsdn_error *error)
{
    char date[REPORT_DATE_LEN], owner[65];
    uint64_t end_ms = client_rent_outlook(a, o->owner).deletion_ms;
    if (o->locked_ms > end_ms) end_ms = o->locked_ms;
    uint64_t left_ms = dsdn_capped_sub(end_ms, agent_now(a));
    if (left_ms > WARNING_DAYS * DSDN_DAY_MS) return DSDN_OK;
    dsdn_hex_encode(o->owner, 32, owner);
    if (left_ms < NEEDED_MS)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the rent of %s ends on %s; anybody can extend it with `dsdn rent renew --owner %s`",
                         what, report_date(NULL, end_ms, date), owner);
    agent_warn(
        a,
        TR(a, "warning: the rent of %s ends on %s; anybody can extend it with `dsdn rent renew --owner %s`"),
        what, report_date(a->words, end_ms, date), owner);
    return DSDN_OK;
}

int client_layer_check(const struct dsdn *a, const struct dsdn_layer *layer, const char *what,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row;
    int rc = find_public(a, layer->object, what, &row, error);
    if (rc) return rc;
    const struct dsdn_row_object o = *dsdn_object_at(s, row);
    if (o.size < layer->size)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s names a file of another size", what);
    if (!fewest_copies(s, row))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "a part of %s has no live copy; try again later", what);
    return check_rent(a, &o, what, error);
}

/* A longer file is cut off after one byte too many. */
static int download(struct dsdn *a, const uint8_t object[32], bool is_own, uint64_t most, const char *what,
                    struct dsdn_get_options get, struct dsdn_error *error)
{
    struct dsdn_file_info info = {.struct_size = sizeof info};
    char id[65];
    uint32_t row;
    int rc = (is_own ? find_stored : find_public)(a, object, what, &row, error);
    if (rc) return rc;
    const struct dsdn_row_object o = *dsdn_object_at(follower_state(&a->follower), row);
    dsdn_hex_encode(dsdn_zero32(o.root) ? o.object : o.root, 32, id);
    get.struct_size = sizeof get;
    get.file = id;
    get.owner = o.owner;
    get.len = most + 1;
    rc = dsdn_get_file(a, &get, &info, error);
    if (rc && rc != DSDN_E_INTERRUPTED) dsdn_error_at(error, what, DSDN_NO_OFFSET);
    if (rc || info.size <= most) return rc;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "%s has more than %llu bytes", what, (unsigned long long)most);
}

int client_object_save(struct dsdn *a, const uint8_t object[32], uint64_t most, const char *what,
                       const char *path, struct dsdn_error *error)
{
    return download(a, object, false, most, what, (struct dsdn_get_options){.path = path, .replace = true}, error);
}

int client_layer_save(struct dsdn *a, const struct dsdn_layer *layer, const char *path, struct dsdn_error *error)
{
    return download(a, layer->object, true, layer->size, "a layer",
                    (struct dsdn_get_options){.path = path, .replace = true}, error);
}

static int append(void *content, const void *bytes, size_t len)
{
    return dsdn_buffer_add(content, bytes, len, NULL);
}

int client_object_read(struct dsdn *a, const uint8_t object[32], uint64_t most, const char *what,
                       struct dsdn_buffer *content, struct dsdn_error *error)
{
    void (*progress)(void *self, const struct dsdn_progress *progress) = a->options.progress;
    a->options.progress = NULL;
    int rc =
        download(a, object, false, most, what, (struct dsdn_get_options){.write = append, .self = content}, error);
    a->options.progress = progress;
    return rc;
}
