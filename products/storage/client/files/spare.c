#include "products/storage/client/files/spare.h"

#include "products/storage/client/files/probe.h"
#include "log/array.h"
#include "log/chunk_sections.h"
#include "log/io.h"
#include "roles/storage/queries.h"
#include "sinks/output/descriptor.h"
#include "products/storage/files/make.h"
#include "products/storage/files/seen.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    LAG_MS = 5000, /* a node may be this far behind in the log, and refuse a chunk for that reason */
    RETRY_MS = 500,
    NAMED = 8, /* nodes in the warning */
    CENSUS_MAX = 1 << 30
};

/* What this upload has learned about a node. */
struct contact {
    bool probed;
    bool refused; /* and was given time to catch up */
};

struct sparing {
    struct dsdn *agent;
    const uint8_t *object;
    struct dsdn_upload *upload;
    struct dsdn_natural natural;
    struct dsdn_natural logged; /* without the census, as the nodes see it */
    struct contact *contacts; /* by row */
    uint32_t contact_cap, refusal_cnt;
    bool told; /* the user, that copies are sent */

    struct dsdn_file_chunk chunk; /* the current one */
    uint8_t key[32];
    uint8_t *bytes;  /* NULL until they are needed.  Of a large chunk, one leaf ... */
    int fd;          /* ... which is read from this file without a name; -1: the upload makes it */
    uint8_t *hashes; /* in the same allocation */
    bool done; /* the transfer */
    int code;

    uint32_t exposed_cnt, named_cnt;
    uint8_t named[NAMED][32];
};

/* Rows and pointers of the state are valid only until the next agent_turn. */
static const struct dsdn_state *state_of(const struct sparing *p)
{
    return follower_state(&p->agent->follower);
}

static uint32_t object_row(const struct sparing *p)
{
    return dsdn_query_object(state_of(p), p->agent->key.public_key, p->object);
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for spare copies");
}

static int update_nodes(struct sparing *p, struct dsdn_error *error)
{
    if (!dsdn_natural_update(&p->natural, state_of(p)) || !dsdn_natural_update(&p->logged, state_of(p))) return no_memory(error);
    return ARRAY_RESERVE_ZEROED(p->contacts, p->contact_cap, p->natural.cnt) ? DSDN_OK : no_memory(error);
}

/* ---- the census ---- */

static int load_census(struct kept_census *kept, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, kept->path, CENSUS_MAX, &bytes, &len, error);
    if (rc) return rc;
    kept->census = (struct dsdn_census){(struct dsdn_census_node *)bytes, (uint32_t)(len / sizeof *kept->census.nodes)};
    if (len % sizeof *kept->census.nodes == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TRUNCATED, "%s ends within a node's entry; remove it and run the command again", kept->path);
}

int client_census_open(struct dsdn *a, struct kept_census *kept, bool resumes, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    if (resumes && access(kept->path, F_OK) == 0) return load_census(kept, error);
    if (!dsdn_census_take(&kept->census, s)) return no_memory(error);
    kept->fresh = true;
    return dsdn_io_write_file(&dsdn_io_system, kept->path, kept->census.nodes, kept->census.cnt * sizeof *kept->census.nodes, error);
}

/* ---- transfers ---- */

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct sparing *p = self;
    if (out->user != p) return;
    if (out->what == DSDN_CLIENT_LEAF && p->fd < 0)
        memcpy(p->bytes + out->offset, out->bytes.bytes, out->bytes.len);
    if (out->what == DSDN_CLIENT_LEAF && p->fd >= 0) /* check_bytes finds a failure */
        (void)dsdn_io_write_at(&dsdn_io_system, p->fd, out->bytes.bytes, out->bytes.len, out->offset,
                               "a spare copy", NULL);
    if (out->what != DSDN_CLIENT_DONE) return;
    p->done = true;
    p->code = out->code;
}

static int await_transfer(struct sparing *p, dsdn_transfer_id id, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (p->done = false; !rc && !p->done;) rc = agent_turn(p->agent, 1000, error);
    if (rc) dsdn_client_stop(p->agent->transfers.client, id);
    return rc;
}

/* Puts a leaf of a large chunk into p->bytes, and hashes it. */
static bool load_leaf(struct sparing *p, uint32_t leaf, uint8_t hash[32])
{
    uint32_t offset = leaf * DSDN_LEAF_BYTES, rest = p->chunk.size - offset,
             len = rest < DSDN_LEAF_BYTES ? rest : DSDN_LEAF_BYTES;
    bool loaded = p->fd < 0
                      ? dsdn_upload_make_leaf(p->upload, &p->chunk, leaf, p->bytes)
                      : !dsdn_io_read_at(&dsdn_io_system, p->fd, p->bytes, len, offset, "a spare copy", NULL);
    if (loaded) dsdn_leaf_hash(p->bytes, len, hash);
    return loaded;
}

static int read_leaf(void *user, uint32_t leaf, const uint8_t **bytes)
{
    struct sparing *p = user;
    uint8_t hash[32];
    *bytes = p->bytes;
    return load_leaf(p, leaf, hash) && dsdn_equal32(hash, p->hashes + 32 * (size_t)leaf) ? DSDN_OK
                                                                                         : DSDN_E_CHECKSUM;
}

/* Fills p->hashes.  p->code says whether they are those of the chunk. */
static int check_bytes(struct sparing *p, struct dsdn_error *error)
{
    uint32_t leaves = dsdn_leaves(p->chunk.size);
    uint32_t hashed =
        dsdn_size_is_large(p->chunk.size) ? 0 : dsdn_make_hashes(p->bytes, p->chunk.size, p->hashes);
    uint8_t root[32];
    int rc = DSDN_OK;
    for (; !rc && hashed < leaves && load_leaf(p, hashed, p->hashes + 32 * (size_t)hashed); hashed++)
        rc = agent_turn(p->agent, 0, error);
    if (hashed == leaves) dsdn_sections_root(p->hashes, leaves, root);
    p->code = hashed == leaves && dsdn_equal32(root, p->chunk.leaf_root) ? DSDN_OK : DSDN_E_CHECKSUM;
    return rc;
}

/* The upload cannot make the chunk if the file has changed since, or was already stored under another key.  p->code is the
 * result. */
static int load_bytes(struct sparing *p, uint32_t row, struct dsdn_error *error)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(state_of(p), row);
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    struct dsdn_fetch fetch = {.chunk = p->key, .leaf_root = p->chunk.leaf_root, .size = p->chunk.size, .nodes = nodes[0], .user = p};
    dsdn_transfer_id id;
    bool large = dsdn_size_is_large(p->chunk.size);
    size_t len = large ? DSDN_LEAF_BYTES : p->chunk.size;
    if (!(p->bytes = malloc(len + 32 * (size_t)dsdn_leaves(p->chunk.size)))) return no_memory(error);
    p->hashes = p->bytes + len;
    for (; fetch.node_cnt < k->holders_cnt && fetch.node_cnt < DSDN_CLIENT_HOLDERS; fetch.node_cnt++)
        memcpy(nodes[fetch.node_cnt], dsdn_node_at(state_of(p), k->holders[fetch.node_cnt])->id, 32);
    if (large || dsdn_upload_make(p->upload, &p->chunk, p->bytes)) {
        int rc = check_bytes(p, error);
        if (rc || !p->code) return rc;
    }
    if (large && (p->fd = dsdn_descriptor_scratch(p->agent->options.home)) < 0)
        return dsdn_fail_errno(error, errno, "creating a file for a spare copy in %.200s",
                               p->agent->options.home);
    p->code = dsdn_client_fetch(p->agent->transfers.client, &fetch, clock_ticks(), &id, NULL);
    int rc = p->code ? DSDN_OK : await_transfer(p, id, error);
    return rc || p->code ? rc : check_bytes(p, error);
}

/* p->code is the node's response. */
static int push(struct sparing *p, uint32_t node, struct dsdn_error *error)
{
    uint64_t until = clock_ticks() + (p->contacts[node].refused ? 0 : LAG_MS);
    const struct dsdn_push push = {.chunk = p->key,
                                   .node = p->natural.nodes[node].id,
                                   .offer = {.object = p->object,
                                             .content = p->chunk.content,
                                             .index = DSDN_OFFER_SPARE,
                                             .size = p->chunk.size,
                                             .hashes = p->hashes},
                                   .bytes = dsdn_size_is_large(p->chunk.size) ? NULL : p->bytes,
                                   .read = dsdn_size_is_large(p->chunk.size) ? read_leaf : NULL,
                                   .others = true,
                                   .user = p};
    for (;;) {
        dsdn_transfer_id id;
        int rc = dsdn_client_push(p->agent->transfers.client, &push, clock_ticks(), &id, error);
        if (!rc) rc = await_transfer(p, id, error);
        if (rc || p->code != DSDN_E_AUTHORITY || clock_ticks() >= until) return rc;
        for (uint64_t again = clock_ticks() + RETRY_MS; !rc && clock_ticks() < again;) rc = agent_turn(p->agent, RETRY_MS, error);
        if (rc) return rc;
    }
}

/* ---- nodes ---- */

/* Probes the candidates of all exposed chunks at once, so that silent nodes are waited for only once. */
static int probe_candidates(struct sparing *p, uint32_t chunk_cnt, bool *any, struct dsdn_error *error)
{
    const struct dsdn_state *s = state_of(p);
    struct probe *probes = calloc((size_t)p->natural.cnt + 1, sizeof *probes);
    uint32_t cnt = 0, object = object_row(p), nodes[DSDN_SPARE_NODES];
    if (!probes) return no_memory(error);
    for (uint32_t index = 0; index < chunk_cnt; index++) {
        uint32_t row = dsdn_query_chunk(s, object, index);
        if (row == DSDN_NO_ROW || !dsdn_chunk_exposed(&p->natural, s, row, NULL)) continue;
        *any = true;
        for (uint32_t i = dsdn_spare_candidates(&p->natural, s, row, nodes); i--;) {
            if (!p->contacts[nodes[i]].probed) memcpy(probes[cnt++].node, p->natural.nodes[nodes[i]].id, 32);
            p->contacts[nodes[i]].probed = true;
        }
    }
    int rc = cnt ? client_probe_nodes(p->agent, probes, cnt, 0, error) : DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++)
        p->natural.nodes[dsdn_node_find(s, probes[i].node)].excused = probes[i].result == PROBE_UNREACHABLE;
    free(probes);
    return rc;
}

/* A node that later ones have pushed out of the candidates is never excused. */
static void note_refusal(struct sparing *p, uint32_t node)
{
    bool first = !p->contacts[node].refused;
    uint32_t chunk = dsdn_chunk_find(state_of(p), p->key);
    p->contacts[node].refused = true;
    if (chunk == DSDN_NO_ROW || !dsdn_spare_candidate(&p->logged, state_of(p), chunk, node)) return;
    if (first || p->code == DSDN_E_NO_SPACE) dsdn_spare_refused(&p->natural, node, p->code, &p->refusal_cnt);
}

static void name_node(struct sparing *p, const uint8_t id[32])
{
    for (uint32_t i = 0; i < p->named_cnt; i++)
        if (dsdn_equal32(p->named[i], id)) return;
    if (p->named_cnt < NAMED) memcpy(p->named[p->named_cnt++], id, 32);
}

static void note_exposed(struct sparing *p, uint32_t chunk, const struct dsdn_spares *given)
{
    uint32_t nodes[DSDN_SPARE_NODES], cnt = dsdn_spare_candidates(&p->natural, state_of(p), chunk, nodes);
    p->exposed_cnt++;
    for (uint32_t i = 0; i < cnt; i++)
        if (!dsdn_spares_have(given, nodes[i])) name_node(p, p->natural.nodes[nodes[i]].id);
}

/* ---- chunks ---- */

/* If too many nodes refuse, the chunk stays exposed, but later ones still get up to rf copies. */
static int protect_chunk(struct sparing *p, struct dsdn_error *error)
{
    struct dsdn_spares given = {.cnt = 0}, asked = {.cnt = 0};
    bool unavailable = false; /* the bytes */
    int rc;
    while (!(rc = update_nodes(p, error))) {
        const struct dsdn_state *s = state_of(p);
        uint32_t row = dsdn_chunk_find(s, p->key);
        if (row == DSDN_NO_ROW || !dsdn_chunk_exposed(&p->natural, s, row, NULL) || !dsdn_chunk_exposed(&p->natural, s, row, &given)) break;
        uint32_t node = dsdn_spare_next(&p->natural, s, row, &asked, &given);
        if (node == DSDN_NO_ROW || unavailable) {
            note_exposed(p, row, &given);
            break;
        }
        if (!p->told) agent_info(p->agent, "%s", TR(p->agent, "the placement passed over some nodes; sending spare copies to them"));
        p->told = true;
        if (!p->bytes) {
            if ((rc = load_bytes(p, row, error))) break;
            unavailable = p->code;
            continue;
        }
        if ((rc = push(p, node, error)) || (rc = update_nodes(p, error))) break;
        asked.node[asked.cnt++] = node;
        if (p->code)
            note_refusal(p, node);
        else
            given.node[given.cnt++] = node;
    }
    free(p->bytes);
    p->bytes = NULL;
    if (p->fd >= 0) close(p->fd);
    p->fd = -1;
    return rc;
}

static void warn(const struct sparing *p, uint32_t chunk_cnt)
{
    char names[NAMED * 18] = "";
    for (uint32_t i = 0; i < p->named_cnt; i++) {
        if (i) memcpy(names + 18 * i - 2, ", ", 2);
        dsdn_hex_encode(p->named[i], 8, names + 18 * i);
    }
    agent_warn(p->agent,
               TR(p->agent, "warning: the sequencer may have chosen all nodes of %u of the %u chunks, and could destroy the file.  Keep the original"),
               p->exposed_cnt, chunk_cnt);
    agent_warn(p->agent, TR(p->agent, "warning: these nodes were passed over and have no spare copy: %s.  Run the command again to retry"), names);
}

int client_spare_copies(struct dsdn *a, const uint8_t object[32], struct dsdn_upload *upload, const struct kept_census *kept, bool known,
                        struct dsdn_error *error)
{
    struct sparing p = {.agent = a, .object = object, .upload = upload, .fd = -1};
    uint32_t row = object_row(&p);
    bool any = false;
    if (row == DSDN_NO_ROW) return DSDN_OK;
    uint32_t chunk_cnt = dsdn_object_at(state_of(&p), row)->chunk_count;
    /* A census that is younger than the file would only add nodes that were never passed over. */
    if (kept->census.nodes && !(known && kept->fresh)) p.natural.census = &kept->census;
    a->out = on_out;
    a->self = &p;
    int rc = update_nodes(&p, error);
    if (!rc) rc = probe_candidates(&p, chunk_cnt, &any, error);
    for (uint32_t index = 0; !rc && any && index < chunk_cnt && (row = object_row(&p)) != DSDN_NO_ROW; index++)
        if (dsdn_seen_chunk(state_of(&p), row, index, &p.chunk, p.key)) rc = protect_chunk(&p, error);
    if (!rc && p.exposed_cnt) warn(&p, chunk_cnt);
    if (!rc && (!p.exposed_cnt || !p.natural.census)) (void)unlink(kept->path);
    a->out = NULL;
    a->self = NULL;
    dsdn_natural_free(&p.natural);
    dsdn_natural_free(&p.logged);
    free(p.contacts);
    return rc;
}
