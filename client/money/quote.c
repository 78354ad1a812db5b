/* quote.c: what a file becomes when it is cut, and what that costs. */
#include "client/money/rent.h"

#include "client/money/fee.h"
#include "client/money/renewal.h"
#include "client/money/work_account.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/duties/tier.h"
#include "roles/economy/queries.h"
#include "roles/events.h"
#include "roles/gas/queries.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/deposit.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/spread.h"
#include "products/storage/buckets/features.h"
#include "products/storage/files/layout.h"
#include "statemachine/clock.h"
#include "statemachine/partial.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

enum { DAY_S = 86400, COPIES = 3, COPIES_MAX = 16, PAYLOAD_LEN = 120 /* no event of an upload is longer */ };

/* Chunk 0 is made as an upload would make it, for its length alone: of zeros, with a key that opens nothing. */
static int manifest_len(const struct dsdn_put_options *put, const struct dsdn_file *file, const uint8_t owner[32], uint32_t *len,
                        struct dsdn_error *error)
{
    static const uint8_t nothing[32];
    uint8_t head[DSDN_FILE_HEAD_MAX], readers[32 * (DSDN_READERS_MAX + 1)];
    bool sealed = file->enc != DSDN_FILE_PLAIN;
    uint8_t *out = malloc(DSDN_FILE_MANIFEST_MAX), *inside = calloc(1, DSDN_FILE_INSIDE);
    struct dsdn_file_cipher *cipher = sealed ? dsdn_file_cipher_new(file->enc, nothing, nothing) : NULL;
    uint32_t cnt = 1 + put->reader_cnt;
    for (uint32_t i = 0; i < cnt; i++) memcpy(readers + 32 * (size_t)i, owner, 32);
    bool ready = out && inside && (cipher || !sealed);
    if (ready) {
        uint32_t head_len = sealed ? dsdn_file_head(file->enc, nothing, nothing, readers, cnt, head)
                                   : dsdn_file_head(file->enc, NULL, NULL, NULL, 0, head);
        *len = dsdn_file_manifest(file, head, head_len, inside, cipher, out);
    }
    dsdn_file_cipher_free(cipher);
    free(inside);
    free(out);
    return ready ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a manifest");
}

int client_erasure_parse(const char *text, struct dsdn_put_options *put, struct dsdn_error *error)
{
    struct bucket_erasure code = {0, 0};
    int rc = bucket_erasure_parse(text, &code, error);
    put->erasure_data = code.data;
    put->erasure_parity = code.parity;
    put->copies = 0;
    return rc;
}

int client_cipher(const char *name, bool is_public, uint8_t *enc, struct dsdn_error *error)
{
    bool aes = name && (!strcasecmp(name, "aes-256-gcm") || !strcasecmp(name, "aes"));
    *enc = is_public ? DSDN_FILE_PLAIN : aes ? DSDN_FILE_AES : DSDN_FILE_XCHACHA;
    if (name && !aes && strcasecmp(name, "xchacha20-poly1305") != 0 && strcasecmp(name, "xchacha") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "--cipher is xchacha20-poly1305 or aes-256-gcm");
    return name && is_public ? dsdn_fail(error, DSDN_E_USAGE, "what is public is not encrypted, so it takes no --cipher") : DSDN_OK;
}

uint8_t client_quote_enc(const struct dsdn_put_options *put)
{
    uint8_t enc;
    (void)client_cipher(put->cipher, put->is_public, &enc, NULL);
    return enc;
}

int client_quote_tier(struct dsdn_put_options *put, struct dsdn_error *error)
{
    uint8_t tier;
    int rc = tier_parse(put->tier, &tier, error);
    if (rc || !tier) return rc;
    if (!put->copies && !put->erasure_parity) put->copies = tier_copies(tier);
    return tier_check_redundancy(tier, put->copies, (uint32_t)put->erasure_parity, error);
}

int client_quote_prepare(struct dsdn_put_options *put, struct dsdn_error *error)
{
    struct stat st;
    uint8_t enc;
    if (client_cipher(put->cipher, put->is_public, &enc, error) || client_quote_tier(put, error)) return DSDN_E_USAGE;
    if (put->erasure_data || put->erasure_parity) {
        int rc = dsdn_file_erasure_check(put->erasure_data, put->erasure_parity, error);
        if (rc) return rc;
        if (put->copies > 1) return dsdn_fail(error, DSDN_E_USAGE, "a file has either copies or an erasure code");
        put->copies = 1;
    }
    if (!put->copies) put->copies = COPIES;
    if (put->copies > COPIES_MAX) return dsdn_fail(error, DSDN_E_USAGE, "a file has at most %d copies", COPIES_MAX);
    if (put->reader_cnt > DSDN_READERS_MAX) return dsdn_fail(error, DSDN_E_USAGE, "a file has at most %u other readers", DSDN_READERS_MAX);
    if (put->reader_cnt && put->is_public) return dsdn_fail(error, DSDN_E_USAGE, "a public file has no list of readers");
    if (!put->path == !put->read) return dsdn_fail(error, DSDN_E_USAGE, "an upload needs either a path or a read callback");
    if (!put->path) return put->name ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "an upload from a read callback needs a name");
    const char *slash = strrchr(put->path, '/');
    if (!put->name) put->name = slash ? slash + 1 : put->path;
    if (stat(put->path, &st) != 0) return dsdn_fail_errno(error, errno, "opening %s", put->path);
    put->size = (uint64_t)st.st_size;
    if (S_ISREG(st.st_mode)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s is %s", put->path, /* a pipe has no length, and can be read only once */
                     S_ISDIR(st.st_mode) ? "a directory; `dsdn upload` stores one in a bucket"
                                         : "not a regular file; save its content to a file first");
}

int client_quote_cut(const struct dsdn *a, const struct dsdn_put_options *put, struct quote *q,
                     struct dsdn_error *error)
{
    const uint8_t *owner = a->key.public_key;
    struct dsdn_file file = {.size = put->size, .enc = client_quote_enc(put)};
    uint32_t len = 0;
    file.erasure = client_quote_erasure(put);
    snprintf(file.name, sizeof file.name, "%s", put->name);
    snprintf(file.type, sizeof file.type, "%s", put->type ? put->type : "");
    uint32_t layout = dsdn_layout_of_file(follower_state(&a->follower), owner, &file, put->copies);
    int rc = dsdn_file_cut_as(&file, layout, error);
    if (!rc) rc = manifest_len(put, &file, owner, &len, error);
    if (rc) return rc;
    *q = (struct quote){.size = file.size, .chunks = dsdn_file_chunks(&file), .layout = layout};
    for (uint32_t i = 0; i < q->chunks; i++) {
        uint64_t part = i < dsdn_file_manifests(&file) ? len : dsdn_file_part(&file, i).stored;
        q->stored += part;
        q->paid += dsdn_rent_size(part, 1);
    }
    return DSDN_OK;
}

uint32_t client_quote_object(const struct dsdn *a, const uint8_t *object)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row =
        !object || dsdn_zero32(object) ? DSDN_NO_ROW : dsdn_query_object(s, a->key.public_key, object);
    return row == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, row)) ? DSDN_NO_ROW : row;
}

/* Copies that the lease counts already, of an upload that goes on. */
static uint64_t kept(const struct dsdn_state *s, uint32_t row)
{
    return row == DSDN_NO_ROW ? 0 : dsdn_object_at(s, row)->declared_bytes;
}

static uint32_t undeclared_chunks(const struct dsdn_state *s, uint32_t row, uint32_t chunks)
{
    uint32_t declared = 0;
    for (uint32_t i = 0; row != DSDN_NO_ROW && i < chunks; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        declared += chunk != DSDN_NO_ROW && !dsdn_chunk_to_go(s, chunk);
    }
    return chunks - declared;
}

void client_quote_deduct(const struct dsdn *a, const struct dsdn_put_options *put, uint32_t row,
                         struct quote *q)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t counted = kept(s, row) / put->copies;
    q->paid -= counted < q->paid ? counted : q->paid;
    q->chunks = undeclared_chunks(s, row, q->chunks);
}

/* The most that gas costs: chunks may be declared one by one, as they are read. */
static uint64_t gas_fees(const struct dsdn *a, const struct quote *q, uint32_t objects, uint32_t chunks)
{
    uint64_t fees = client_fee_bound(a, dsdn_EVENT_chunk_declared, PAYLOAD_LEN, chunks);
    fees = dsdn_capped_add(fees, client_fee_bound(a, dsdn_EVENT_object_declared, PAYLOAD_LEN, objects));
    return dsdn_capped_add(fees, client_fee_bound(a, dsdn_EVENT_rent_paid, PAYLOAD_LEN, q->pay != 0));
}

/* Adds what keeps the lease's date with `bytes` more, if that may be paid unasked. */
static void keep_date(const struct dsdn *a, uint64_t bytes, uint32_t days, struct quote *q)
{
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    q->keeper = client_rent_keeper(a, view.owner);
    uint64_t extra = dsdn_capped_sub(rent_keeper_needed(&q->keeper, &view, bytes), q->pay);
    uint64_t fee = dsdn_capped_add(q->fee, client_fee_bound(a, dsdn_EVENT_rent_paid, PAYLOAD_LEN, !q->pay));
    q->keeps = extra && rent_keeper_allows(&q->keeper, &view, extra,
                                           dsdn_capped_sub(q->spendable, dsdn_capped_add(q->pay, fee)));
    if (q->keeps) {
        q->pay += extra;
        q->fee = fee;
    }
    q->keeper.given_up = extra && !q->keeps;
    q->forgone = q->keeper.given_up ? dsdn_capped_add(q->pay, extra) : 0;
    rent_keeper_ask(&q->keeper, &view, days);
    q->after_ms = dsdn_rent_paid_until(&view, bytes, q->pay);
}

uint64_t client_quote_needed(const struct quote *q)
{
    return q->in_bucket ? q->for_space : dsdn_capped_add(q->pay, q->fee);
}

void client_quote_money(const struct dsdn *a, const struct dsdn_put_options *put, const uint8_t *object, struct quote *q)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint8_t *owner = a->key.public_key;
    struct dsdn_lease_now lease;
    uint32_t row = client_quote_object(a, object);
    uint32_t objects = row == DSDN_NO_ROW, chunks = undeclared_chunks(s, row, q->chunks);
    uint64_t copies = put->copies, bytes = q->paid * copies, there = kept(s, row), now_ms = agent_now(a);
    uint64_t seconds = (uint64_t)(put->days            ? put->days
                                  : a->as_work_account ? WORK_ACCOUNT_DAYS
                                                       : RENT_WRITE_DAYS) *
                       DAY_S;
    q->rented = dsdn_rent_known(s) && dsdn_storage_price(s) > 0;
    q->days = seconds / DAY_S;
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    q->cost = dsdn_rent_forecast(&view, bytes, seconds);
    q->pay = dsdn_rent_needed(&view, dsdn_capped_sub(bytes, there), seconds);
    /* For rows that stay: the object's, those of each chunk, its place and its copies, and a new lease. */
    uint64_t rows = objects + chunks * (2 + copies);
    bool opens_lease = dsdn_rent_known(s) && !dsdn_rent_lease(s, owner, now_ms, &lease);
    q->deposit = dsdn_row_deposit(s, rows);
    q->fee = dsdn_capped_add(dsdn_storage_row_price(s, rows), dsdn_row_price(s, opens_lease));
    q->fee = dsdn_capped_add(q->fee, gas_fees(a, q, objects, chunks));
    q->fee = dsdn_capped_add(q->fee, dsdn_capped_mul(dsdn_proof_fee(s), chunks * copies));
    if (q->rented) q->fee = dsdn_capped_add(q->fee, client_renewal_fee_of_files(a, q->pay));
    q->spendable = dsdn_chain_spendable(s, owner, now_ms);
    if (!a->as_work_account) keep_date(a, dsdn_capped_sub(bytes, there), put->days, q);
}

static uint64_t free_bytes(const struct dsdn_state *s, uint64_t now_ms, uint32_t *nodes)
{
    uint64_t sum = 0;
    *nodes = 0;
    for (uint32_t row = 0; row < dsdn_table_whole(s, dsdn_TABLE_node)->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (dsdn_gate_store(n, 1, now_ms)) continue;
        sum += ((uint64_t)n->capacity_gb << 30) - n->used_bytes;
        ++*nodes;
    }
    return sum;
}

/* Zones of the nodes that would have a chunk. */
static uint32_t plan_zones(const struct dsdn_state *s, const struct dsdn_placement *plan)
{
    uint32_t zones = 0;
    for (uint32_t i = 0; i < plan->cnt; i++) {
        uint32_t same = 0;
        while (same < i && dsdn_node_at(s, plan->node[same])->zone != dsdn_node_at(s, plan->node[i])->zone) same++;
        zones += same == i;
    }
    return zones;
}

static struct durability plan_durability(const struct dsdn_state *s, const struct dsdn_placement *plan, uint32_t needed)
{
    const uint8_t *operators[DSDN_PLACEMENT_MAX] = {NULL};
    for (uint32_t i = 0; i < plan->cnt; i++) operators[i] = dsdn_node_at(s, plan->node[i])->operator;
    return durability_of(operators, plan->cnt, needed);
}

int client_quote_placement(const struct dsdn *a, const struct dsdn_put_options *put, struct quote_placement *p, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_placement plan;
    uint8_t any[32];
    if (getrandom(any, sizeof any, 0) != (ssize_t)sizeof any) return dsdn_fail_errno(error, errno, "reading random bytes");
    uint32_t parity = (uint32_t)put->erasure_parity, pieces = (uint32_t)put->erasure_data + parity;
    if (pieces)
        dsdn_spread_of(s, dsdn_head(s)->time_ms, dsdn_placement_place(any), pieces, parity, &plan);
    else
        dsdn_placement_of(s, dsdn_head(s)->time_ms, any, put->copies, &plan);
    p->free_bytes = free_bytes(s, dsdn_head(s)->time_ms, &p->nodes);
    p->copies = plan.cnt;
    p->zones = plan_zones(s, &plan);
    p->durability = plan_durability(s, &plan, put->erasure_data ? (uint32_t)put->erasure_data : 1);
    p->operators = 0;
    for (uint32_t i = 0; i < plan.cnt; i++) p->operators += plan.rule[i] != DSDN_PLACEMENT_OPERATOR;
    return DSDN_OK;
}

struct dsdn_file_erasure client_quote_erasure(const struct dsdn_put_options *put)
{
    return (struct dsdn_file_erasure){(uint8_t)put->erasure_data, (uint8_t)put->erasure_parity};
}

int client_quote_check_erasure(const struct dsdn *a, const struct dsdn_put_options *put, struct dsdn_error *error)
{
    uint32_t pieces = (uint32_t)(put->erasure_data + put->erasure_parity);
    struct quote_placement plan;
    if (!pieces) return DSDN_OK;
    int rc = client_quote_placement(a, put, &plan, error);
    if (rc || plan.copies == pieces) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the erasure code %zu+%zu needs %u nodes, but only %u can store data now; use a smaller code or copies",
                     put->erasure_data, put->erasure_parity, pieces, plan.copies);
}
