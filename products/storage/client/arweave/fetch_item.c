/* fetch_item.c: finds the header of a data item.  A bundle (ANS-104) is a count, a size and an ID for each
 * item, and the items.  These numbers are little-endian words of 32 bytes. */
#include "products/storage/client/arweave/fetch.h"

enum { WORD = 32, ROW_LEN = 2 * WORD, ITEMS_MAX = 1 << 22 };

static int not_found(const struct arweave_server *s, const char *id, struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NOT_FOUND, "%s has no header for %s", s->shown, id);
    return DSDN_E_NOT_FOUND;
}

static int query(struct arweave_server *s, const char *id, const char *fields, const json_t **item,
                 struct dsdn_error *error)
{
    int rc = arweave_post(
        s, "graphql", json_pack("{so}", "query", json_sprintf("{transaction(id:\"%s\"){%s}}", id, fields)),
        error);
    *item = json_object_get(json_object_get(arweave_json(s), "data"), "transaction");
    return rc || json_is_object(*item) ? rc : not_found(s, id, error);
}

int arweave_item_from_index(struct arweave_server *s, const char *id, struct arweave_header *header,
                            struct dsdn_error *error)
{
    const json_t *item;
    int rc = query(s, id, ARWEAVE_GRAPHQL_FIELDS, &item, error);
    return rc ? rc : arweave_header_from_graphql(header, item, error);
}

/* Reads at most a chunk into stage.chunk. */
static int read_range(struct arweave_server *s, const char *bundle, struct arweave_span range,
                      struct dsdn_error *error)
{
    struct arweave_download download = {.from = range.at, .to = {s->stage.len, range.len}};
    int rc = arweave_download(s, "raw/", bundle, &download, error);
    if (!rc && download.received != range.len) rc = not_found(s, bundle, error);
    return rc ? rc : arweave_stage_read(&s->stage, download.to, s->stage.chunk, error);
}

/* Nothing here is trusted: a wrong place gives a header with another ID. */
static int locate(struct arweave_server *s, const char *bundle, const char *id, struct arweave_span *item,
                  struct dsdn_error *error)
{
    uint8_t wanted[WORD];
    size_t len;
    int rc = read_range(s, bundle, (struct arweave_span){0, WORD}, error);
    if (rc) return rc;
    uint64_t cnt = dsdn_load64(s->stage.chunk), end = WORD + cnt * ROW_LEN;
    if (cnt > ITEMS_MAX || !arweave_decode(arweave_view(id), wanted, sizeof wanted, &len))
        return not_found(s, id, error);
    *item = (struct arweave_span){end, 0};
    for (uint64_t at = WORD; at < end; at += len) {
        len = arweave_chunk_len(end - at, false);
        if ((rc = read_range(s, bundle, (struct arweave_span){at, len}, error))) return rc;
        for (const uint8_t *row = s->stage.chunk; row < s->stage.chunk + len; row += ROW_LEN) {
            *item = (struct arweave_span){item->at + item->len, dsdn_load64(row)};
            if (item->len > INT64_MAX - item->at) return not_found(s, id, error);
            if (dsdn_equal32(row + WORD, wanted)) return DSDN_OK;
        }
    }
    return not_found(s, id, error);
}

int arweave_item_from_bundle(struct arweave_server *s, const char *id, struct arweave_header *header,
                             struct dsdn_error *error)
{
    char bundle[ARWEAVE_ID_CAP];
    struct arweave_span item;
    const json_t *json;
    int rc = query(s, id, "bundledIn{id}", &json, error);
    if (rc) return rc;
    const char *named = json_string_value(json_object_get(json_object_get(json, "bundledIn"), "id"));
    if (!named || !arweave_is_id(named)) return not_found(s, id, error);
    memcpy(bundle, named, sizeof bundle);
    if ((rc = locate(s, bundle, id, &item, error))) return rc;
    size_t len = item.len < ARWEAVE_ITEM_HEADER_MAX ? (size_t)item.len : ARWEAVE_ITEM_HEADER_MAX;
    if ((rc = read_range(s, bundle, (struct arweave_span){item.at, len}, error))) return rc;
    rc = arweave_header_from_item(header, (struct dsdn_view){s->stage.chunk, len}, item.len, error);
    return rc == DSDN_E_NO_MEMORY || (!rc && arweave_has_id(header, id)) ? rc : not_found(s, id, error);
}
