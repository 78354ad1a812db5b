/* export_upload.c: hands a signed transaction and its data to the server. */
#include "products/storage/client/arweave/export.h"

#include <stdlib.h>

/* Such data travels with its header.  Nodes would split longer data differently. */
static bool is_small(const struct arweave_file *file)
{
    return file->data.len < ARWEAVE_CHUNK_MAX;
}

static int post_header(struct arweave_server *s, const struct arweave_file *file,
                       const struct arweave_header *header, struct dsdn_error *error)
{
    const struct arweave_span attached = {file->data.at, is_small(file) ? file->data.len : 0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = arweave_stage_read(&s->stage, attached, s->stage.chunk, error);
    if (!rc)
        rc = arweave_post(
            s, "tx", arweave_header_to_json(header, (struct dsdn_view){s->stage.chunk, (size_t)attached.len}),
            error);
    if (rc || s->status == ARWEAVE_OK || s->status == ARWEAVE_PENDING ||
        s->status == ARWEAVE_ALREADY_PROCESSED || arweave_body_has(s, "Transaction is already"))
        return rc;
    rc = arweave_unexpected(s, file->id, &why);
    return dsdn_fail(
        error, rc, "%.240s; %s", why.message,
        s->status >= ARWEAVE_SERVER_ERROR
            ? "run the command again, which does not pay twice"
            : "if the transaction has expired or is for another network, --pay-again signs a new one");
}

static json_t *chunk_json(const struct arweave_file *file, const struct arweave_tree *tree, uint64_t offset,
                          struct dsdn_view chunk)
{
    uint8_t proof[ARWEAVE_PROOF_MAX];
    char size[ARWEAVE_AMOUNT_CAP], last[ARWEAVE_AMOUNT_CAP];
    size_t proof_len = arweave_tree_prove(tree, offset, chunk, proof);
    /* clang-format off */
    return json_pack("{so ss so ss so}",
                     "data_root", arweave_encode((struct dsdn_view){file->root, sizeof file->root}),
                     "data_size", arweave_format_winston(file->data.len, size),
                     "data_path", arweave_encode((struct dsdn_view){proof, proof_len}),
                     "offset", arweave_format_winston(offset + chunk.len - 1, last),
                     "chunk", arweave_encode(chunk));
    /* clang-format on */
}

/* The header may not have reached the node behind a gateway, and a node holds only so much data that is not
 * mined. */
static bool is_too_early(const struct arweave_server *s)
{
    return s->status == ARWEAVE_REFUSED && (arweave_body_has(s, "data_root_not_found") ||
                                            arweave_body_has(s, "exceeds_disk_pool_size_limit"));
}

static int post_chunk(struct arweave_export *x, json_t *chunk, struct dsdn_error *error)
{
    struct arweave_server *s = x->server;
    struct arweave_patience patience = {0};
    int rc;
    do rc = arweave_post(s, "chunk", json_incref(chunk), error);
    while (!rc && is_too_early(s) && arweave_has_patience(s, &patience) &&
           !(rc = arweave_pause(s, &patience, 0, error)));
    json_decref(chunk);
    if (rc || s->status == ARWEAVE_OK) return rc;
    if (s->status != ARWEAVE_KEPT_BRIEFLY) return arweave_unexpected(s, "a chunk", error);
    if (!x->has_warned_of_chunks)
        agent_warn(
            s->client,
            "warning: %s keeps the data only for a while; repeat the export with another server, which costs nothing",
            s->shown);
    x->has_warned_of_chunks = true;
    return DSDN_OK;
}

static int post_chunks(struct arweave_export *x, const struct arweave_file *file, struct dsdn_error *error)
{
    const struct arweave_stage *stage = &x->server->stage;
    struct arweave_tree tree = {.nodes = calloc(arweave_tree_node_cap(file->data.len), sizeof *tree.nodes)};
    struct dsdn_view chunk;
    uint8_t root[32];
    int rc =
        tree.nodes ? arweave_stage_hash(stage, file->data, true, &tree, error) : arweave_no_memory(error);
    if (!rc) arweave_tree_finish(&tree, root);
    for (struct arweave_span rest = file->data; !rc && rest.len;) {
        uint64_t offset = rest.at - file->data.at;
        rc = arweave_stage_next(stage, &rest, true, &chunk, error);
        if (!rc) rc = post_chunk(x, chunk_json(file, &tree, offset, chunk), error);
        arweave_show_progress(x->server, rest.at, stage->len);
    }
    free(tree.nodes);
    return rc;
}

int arweave_upload(struct arweave_export *x, const struct arweave_file *file,
                   const struct arweave_header *header, struct dsdn_error *error)
{
    if (file->state == ARWEAVE_MINED) { /* which happens even if no node has the data */
        int rc = arweave_fetch_data(x->server, file->id, header, arweave_view(""), true, error);
        return !rc || rc == DSDN_E_INTERRUPTED || x->server->gave_up ? rc : post_chunks(x, file, error);
    }
    int rc = file->state == ARWEAVE_SIGNED ? post_header(x->server, file, header, error) : DSDN_OK;
    return rc || is_small(file) ? rc : post_chunks(x, file, error);
}
