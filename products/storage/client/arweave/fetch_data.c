/* fetch_data.c: gets the data that belongs to a header.  Nodes, gateways and test servers each lack some of
 * the routes. */
#include "products/storage/client/arweave/fetch.h"

#include "products/storage/formats/arweave/manifest.h"

#include <inttypes.h>

enum { ENCODED_DATA_MAX = 12 << 20 }; /* what /tx/ID/data serves */

struct search {
    struct arweave_server *server;
    const char *id;
    const struct arweave_header *header;
    struct arweave_span span;
    bool verifies;
    bool received; /* some route has sent data */
    bool found;    /* the stage has the right data */
};

/* ---- checking the stage ---- */

static int check_root(struct search *x, bool balanced, struct dsdn_error *error)
{
    struct arweave_tree tree = {.depth = 0};
    int rc = arweave_stage_hash(&x->server->stage, x->span, balanced, &tree, error);
    x->found = !rc && (!x->span.len || arweave_tree_matches(&tree, x->header->root.bytes));
    return rc;
}

static int check_signature(struct search *x, struct dsdn_error *error)
{
    struct arweave_verifier verifier;
    struct arweave_span rest = x->span;
    struct dsdn_view chunk;
    int rc = DSDN_OK;
    arweave_verifier_begin(&verifier, x->header);
    while (rest.len && !(rc = arweave_stage_next(&x->server->stage, &rest, false, &chunk, error)))
        arweave_verifier_add(&verifier, chunk);
    x->found = !rc && arweave_verifier_end(&verifier);
    return rc;
}

static int check(struct search *x, struct dsdn_error *error)
{
    x->received = true;
    x->found = !x->verifies;
    if (x->found) return DSDN_OK;
    if (x->header->format != ARWEAVE_FORMAT_2) return check_signature(x, error);
    int rc = check_root(x, true, error);
    return rc || x->found ? rc : check_root(x, false, error);
}

/* ---- routes ---- */

static int try_text(struct search *x, struct dsdn_view text, struct dsdn_error *error)
{
    const struct arweave_stage *stage = &x->server->stage;
    int rc = DSDN_OK;
    if (text.len * 3 / 4 != x->span.len) return DSDN_OK;
    for (size_t at = 0, len; at < text.len && !rc; at += ARWEAVE_CHUNK_MAX) {
        const struct dsdn_view piece = {text.bytes + at, arweave_chunk_len(text.len - at, false)};
        if (!arweave_decode(piece, stage->chunk, ARWEAVE_CHUNK_MAX, &len)) return DSDN_OK;
        rc =
            arweave_stage_write(stage, x->span.at + at / 4 * 3, (struct dsdn_view){stage->chunk, len}, error);
    }
    return rc ? rc : check(x, error);
}

static int try_download(struct search *x, const char *route, struct dsdn_error *error)
{
    struct arweave_download download = {.to = x->span};
    int rc = arweave_download(x->server, route, x->id, &download, error);
    if (rc || x->server->status != ARWEAVE_OK) return rc;
    x->received |= download.received > 0;
    return download.received == x->span.len && !download.has_more ? check(x, error) : DSDN_OK;
}

static int try_raw(struct search *x, struct dsdn_error *error)
{
    return try_download(x, "raw/", error);
}

/* This also verifies data that was split in an unusual way. */
static int try_chunks(struct search *x, struct dsdn_error *error)
{
    struct arweave_server *s = x->server;
    struct arweave_tree tree = {.depth = 0};
    struct dsdn_view chunk = {s->stage.chunk, 0};
    uint64_t last; /* the position of the last byte in the weave */
    if (x->header->format != ARWEAVE_FORMAT_2) return DSDN_OK;
    int rc = arweave_get(s, error, "tx/%s/offset", x->id);
    if (rc || !arweave_parse_size(json_object_get(arweave_json(s), "offset"), &last) ||
        last + 1 < x->span.len)
        return rc;
    for (uint64_t at = 0; at < x->span.len; at += chunk.len) {
        rc = arweave_get(s, error, "chunk/%" PRIu64, last + 1 - x->span.len + at);
        size_t cap = arweave_chunk_len(x->span.len - at, false);
        if (rc ||
            !arweave_decode(arweave_member(arweave_json(s), "chunk"), s->stage.chunk, cap, &chunk.len) ||
            !chunk.len)
            return rc;
        if ((rc = arweave_stage_write(&s->stage, x->span.at + at, chunk, error))) return rc;
        arweave_tree_add(&tree, chunk);
        arweave_show_progress(s, at + chunk.len, x->span.len);
    }
    x->found = arweave_tree_matches(&tree, x->header->root.bytes);
    return x->found ? DSDN_OK : check(x, error);
}

static int try_encoded(struct search *x, struct dsdn_error *error)
{
    if (x->header->format == ARWEAVE_ITEM || x->span.len > ENCODED_DATA_MAX) return DSDN_OK;
    int rc = arweave_get(x->server, error, "tx/%s/data", x->id);
    return rc || x->server->status != ARWEAVE_OK ? rc : try_text(x, x->server->body, error);
}

/* For a manifest, this route would give its index page. */
static int try_page(struct search *x, struct dsdn_error *error)
{
    return arweave_is_manifest(&x->header->tags) ? DSDN_OK : try_download(x, "", error);
}

int arweave_fetch_data(struct arweave_server *s, const char *id, const struct arweave_header *header,
                       struct dsdn_view attached, bool verifies, struct dsdn_error *error)
{
    static int (*const routes[])(struct search *, struct dsdn_error *) = {try_raw, try_chunks, try_encoded,
                                                                          try_page};
    struct search x = {
        .server = s, .id = id, .header = header, .span = {s->stage.len, header->size}, .verifies = verifies};
    int rc = arweave_stage_check_room(&s->stage, header->size, error);
    if (!rc) rc = try_text(&x, attached, error);
    for (size_t i = 0; i < sizeof routes / sizeof *routes && !rc && !x.found; i++) rc = routes[i](&x, error);
    if (rc || x.found) return rc;
    if (x.received)
        return dsdn_fail(error, DSDN_E_SIGNATURE,
                         "the data that %s sent for %s is not what was signed; try another server", s->shown,
                         id);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "%s knows %s, but does not send its data (status %ld); try later, or another server",
                     s->shown, id, s->status);
}
