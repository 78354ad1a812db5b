/* get.c: downloads a file, or only its manifest, from the nodes. */
#include "products/storage/client/files/get.h"

#include "client/light.h"
#include "client/local.h"
#include "products/storage/client/files/names.h"
#include "client/money/work_account.h"
#include "products/storage/client/files/probe.h"
#include "client/money/rent.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "products/storage/files/download.h"
#include "sinks/transfer/kept_sessions.h"
#include "sinks/transfer/search.h"
#include "sinks/transfer/stripe.h"

enum {
    SILENT_S = 5,    /* nodes that send nothing for so long are told */
    MANIFEST_S = 30, /* ... and a manifest is given up after so long */
    STRIPE_PROBE_MS = 250
};

struct getting {
    struct dsdn *agent;
    const struct dsdn_get_options *options; /* NULL: only the manifest is wanted */
    struct dsdn_download *download;
    struct kept_sessions **sessions; /* NULL: they end with the download */
    uint8_t owner[32], object[32];
    dsdn_transfer_id transfer; /* the last one that was started ... */
    uint32_t fetching;         /* ... and how many have not ended */
    uint64_t heard_ms; /* when a node sent something, or we began */
    bool told;         /* that none does */
    bool searches;     /* the listed holders of the manifest were unreachable, so former holders are asked at once */
    char shown[160];   /* the last progress */
    struct probe holders[DSDN_STRIPE_MAX]; /* the first of each piece of the last stripe */
    struct probe refusal;                  /* of the last holder that all_away tried */
};

static uint32_t object_row(const struct getting *g)
{
    const struct dsdn_state *s = follower_state(&g->agent->follower);
    uint32_t row = dsdn_query_object(s, g->owner, g->object);
    return row != DSDN_NO_ROW && dsdn_object_gone(s, dsdn_object_at(s, row)) ? DSDN_NO_ROW : row;
}

static int see_object(void *self, uint32_t *chunk_cnt, struct dsdn_error *error)
{
    const struct getting *g = self;
    uint32_t row = object_row(g);
    int rc = client_rent_check_object(g->agent, dsdn_query_object(follower_state(&g->agent->follower), g->owner, g->object), error);
    if (rc) return rc;
    if (row == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no such object, or it was deleted");
    *chunk_cnt = dsdn_object_at(follower_state(&g->agent->follower), row)->chunk_count;
    return DSDN_OK;
}

static uint32_t chunk_row(const struct getting *g, uint32_t index)
{
    uint32_t object = object_row(g);
    return object == DSDN_NO_ROW ? DSDN_NO_ROW
                                 : dsdn_query_chunk(follower_state(&g->agent->follower), object, index);
}

static int see_chunk(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32],
                     struct dsdn_error *error)
{
    const struct getting *g = self;
    uint32_t row = chunk_row(g, index);
    if (row == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "chunk %u of the file is not declared", index);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(follower_state(&g->agent->follower), row);
    *chunk = (struct dsdn_file_chunk){.index = index, .size = k->size};
    memcpy(chunk->content, dsdn_chunk_content(k), 32);
    memcpy(chunk->leaf_root, k->leaf_root, 32);
    memcpy(key, k->chunk, 32);
    return DSDN_OK;
}

/* Live holders first, then those that should have it; another one begins for each window and attempt. */
static uint32_t list_nodes(const struct dsdn_state *s, uint32_t chunk, uint32_t attempt, uint8_t nodes[][32])
{
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, rows), found = 0;
    for (int live = 1; live >= 0; live--)
        for (uint32_t i = 0; i < cnt && found < DSDN_CLIENT_HOLDERS; i++) {
            uint32_t row = rows[(i + attempt) % cnt];
            bool is_live = dsdn_replica_at(s, dsdn_query_replica(s, chunk, row))->state == DSDN_REPLICA_LIVE;
            if (is_live == (live == 1)) memcpy(nodes[found++], dsdn_node_at(s, row)->id, 32);
        }
    return found;
}

/* No holder takes connections.  Transfers would wait for their return, for minutes. */
static bool all_away(struct getting *g, uint8_t nodes[][32], uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (!client_probe_refusal(g->agent, nodes[i], &g->refusal)) return false;
    return true;
}

static bool stripe_away(struct getting *g, struct dsdn_stripe_sources *stripe)
{
    for (uint32_t row = 0; row < stripe->n; row++)
        if (!all_away(g, stripe->piece[row].nodes, stripe->piece[row].node_cnt)) return false;
    return true;
}

/* A download waits for a node that refuses connections, because it may be restarting.  A stripe has other pieces, so its
 * holders are probed once, and the pieces on such nodes are tried last. */
static void avoid_refusing(struct getting *g, struct dsdn_stripe_sources *stripe)
{
    struct dsdn_piece_source *pieces[DSDN_STRIPE_MAX];
    uint32_t cnt = 0;
    bool probed = true;
    for (uint32_t row = 0; row < stripe->n; row++) {
        if (!stripe->piece[row].node_cnt) continue;
        pieces[cnt] = &stripe->piece[row];
        probed &= dsdn_equal32(g->holders[cnt].node, pieces[cnt]->nodes[0]);
        memcpy(g->holders[cnt].node, pieces[cnt]->nodes[0], 32);
        cnt++;
    }
    if (!probed) (void)client_probe_nodes(g->agent, g->holders, cnt, STRIPE_PROBE_MS, NULL); /* it only affects the order */
    for (uint32_t i = 0; i < cnt; i++) pieces[i]->doubtful |= g->holders[i].result == PROBE_UNREACHABLE;
}

/* Fills the list with one page of the nodes that may have held the chunk before, and returns its new length. */
static uint32_t add_former(const struct getting *g, uint32_t chunk, uint32_t page, uint8_t nodes[][32], uint32_t listed)
{
    const struct dsdn_state *s = follower_state(&g->agent->follower);
    uint8_t found[DSDN_CLIENT_HOLDERS][32];
    uint32_t cnt = listed, found_cnt = search_page(s, chunk, page, DSDN_CLIENT_HOLDERS - listed, found);
    for (uint32_t i = 0; i < found_cnt; i++)
        if (listed || !client_probe_refuses(g->agent, found[i])) memcpy(nodes[cnt++], found[i], 32);
    return cnt;
}

/* The other pieces may be only on such nodes too.  away: the listed holders are left out. */
static void add_former_pieces(const struct getting *g, uint32_t chunk, uint32_t page, bool away, struct dsdn_stripe_sources *sources)
{
    struct dsdn_stripe stripe;
    if (!dsdn_stripe_of(follower_state(&g->agent->follower), chunk, &stripe)) return;
    for (uint32_t row = 0; row < stripe.n; row++) {
        struct dsdn_piece_source *p = &sources->piece[row];
        if (row != stripe.row && stripe.piece[row] != DSDN_NO_ROW) p->node_cnt = add_former(g, stripe.piece[row], page, p->nodes, away ? 0 : p->node_cnt);
    }
}

static int fail_unreachable(const struct getting *g, uint32_t listed, struct dsdn_error *error)
{
    char node[9], example[sizeof g->refusal.why + 32] = "";
    dsdn_hex_encode(g->refusal.node, 4, node);
    if (g->refusal.result == PROBE_UNREACHABLE) (void)snprintf(example, sizeof example, " (node %s: %s)", node, g->refusal.why);
    return dsdn_fail(error, DSDN_E_IO, "no node that stores it is reachable (the log lists %u); try again later%s", listed, example);
}

static int fetch(void *self, const struct dsdn_download_want *want, struct dsdn_error *error)
{
    struct getting *g = self;
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t row = chunk_row(g, want->chunk.index);
    const struct dsdn_state *s = follower_state(&g->agent->follower);
    uint32_t listed = row == DSDN_NO_ROW ? 0 : list_nodes(s, row, want->attempt + want->id, nodes);
    struct dsdn_stripe_sources sources, *stripe = dsdn_stripe_sources(s, row, &sources);
    /* Only the holders of the manifest are probed; later on they are waited for. */
    bool away = !want->chunk.index && (listed || stripe) && (stripe ? stripe_away(g, stripe) : all_away(g, nodes, listed));
    g->searches |= away || search_has_names();
    if (stripe && !away) avoid_refusing(g, stripe);
    uint32_t cnt = away ? 0 : listed;
    bool at_once = row != DSDN_NO_ROW && (g->searches || dsdn_chunk_lost(s, row));
    if (at_once || (row != DSDN_NO_ROW && want->attempt)) {
        cnt = add_former(g, row, want->attempt - !at_once, nodes, cnt);
        if (stripe) add_former_pieces(g, row, want->attempt - !at_once, away, stripe);
    }
    if (!cnt && away) return fail_unreachable(g, stripe ? stripe->n : listed, error);
    if (!cnt && !stripe) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node has chunk %u of the file", want->chunk.index);
    uint64_t end = (uint64_t)(want->first + want->leaf_cnt) * DSDN_LEAF_BYTES;
    uint32_t offset = want->first * DSDN_LEAF_BYTES;
    struct dsdn_fetch fetch = {.chunk = want->key,
                               .leaf_root = want->chunk.leaf_root,
                               .size = want->chunk.size,
                               .offset = offset,
                               .len = (uint32_t)(end < want->chunk.size ? end : want->chunk.size) - offset,
                               .nodes = nodes[0],
                               .node_cnt = cnt,
                               .user = (void *)(uintptr_t)want,
                               .stripe = stripe};
    int rc = dsdn_client_fetch(g->agent->transfers.client, &fetch, clock_ticks(), &g->transfer, error);
    g->fetching += !rc;
    return rc;
}

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct getting *g = self;
    const struct dsdn_download_want *want = out->user;
    if (!out->code) {
        g->heard_ms = clock_ticks();
        g->told = false;
    }
    if (out->what == DSDN_CLIENT_LEAVES && want->hashes)
        memcpy(want->hashes, out->bytes.bytes, out->bytes.len);
    if (out->what == DSDN_CLIENT_LEAF)
        memcpy(want->bytes + (out->offset - want->first * DSDN_LEAF_BYTES), out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    g->fetching--;
    (out->decoded ? dsdn_download_decoded : dsdn_download_got)(g->download, want->id, out->code);
}

static int to_output(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    const struct getting *g = self;
    int rc = g->options && len ? g->options->write(g->options->self, bytes, len) : DSDN_OK;
    if (rc == DSDN_E_AGAIN) rc = DSDN_E_IO; /* the download would offer the same bytes forever */
    return rc ? dsdn_fail(error, rc, "the write callback failed") : DSDN_OK;
}

static void show(struct getting *g, bool end)
{
    const struct dsdn *a = g->agent;
    char text[sizeof g->shown] = "";
    struct dsdn_progress p = {.text = text, .last = end};
    unsigned long long silent_s = (clock_ticks() - g->heard_ms) / 1000;
    bool silent = silent_s >= SILENT_S && !end;
    dsdn_download_written(g->download, &p.done, &p.total);
    if (silent)
        (void)snprintf(text, sizeof text, TR(a, "no node has sent anything for %llu s"), silent_s);
    else if (g->options && (p.total || end))
        (void)snprintf(text, sizeof text, TR(a, "%llu of %s"), (unsigned long long)p.done, TR_COUNTED(a, p.total, "byte", "bytes"));
    p.milestone = silent && !g->told;
    g->told |= silent;
    if (*text && (end || strcmp(text, g->shown) != 0)) agent_progress(a, &p);
    memcpy(g->shown, text, sizeof text);
}

static int run(struct getting *g, struct dsdn_error *error)
{
    enum dsdn_download_next next = DSDN_DOWNLOAD_WORK;
    uint64_t timeout_s = g->agent->timeout_ms / 1000;
    int rc = agent_open_transfers(g->agent, error);
    if (!rc && g->sessions) kept_sessions_give(g->sessions, g->agent->transfers.client, clock_ticks());
    if (!g->options && timeout_s > MANIFEST_S) timeout_s = MANIFEST_S;
    g->heard_ms = clock_ticks();
    g->told = false;
    g->agent->out = on_out;
    g->agent->self = g;
    while (!rc && next != DSDN_DOWNLOAD_DONE) {
        rc = agent_turn(g->agent, next == DSDN_DOWNLOAD_WAIT ? 1000 : 0, error);
        if (!rc && dsdn_client_is_far(g->agent->transfers.client)) dsdn_download_widen(g->download);
        if (!rc) rc = dsdn_download_step(g->download, &next, error);
        if (!rc) show(g, next == DSDN_DOWNLOAD_DONE);
        if (next != DSDN_DOWNLOAD_WAIT) g->heard_ms = clock_ticks(); /* a slow reader of the output is not the nodes' silence */
        if (!rc && clock_ticks() - g->heard_ms > timeout_s * 1000)
            rc = dsdn_fail(error, DSDN_E_IO, "no node has sent anything for %llu s", (unsigned long long)timeout_s);
    }
    return rc;
}

static int open_download(struct getting *g, struct dsdn_error *error)
{
    const struct dsdn_get_options *o = g->options;
    const struct dsdn_download_world world = {.self = g, .object = see_object, .chunk = see_chunk, .fetch = fetch, .write = to_output};
    struct dsdn_download_options download = {.io = &dsdn_io_system, .reader = &g->agent->key, .may_use_thread = true};
    if (o) {
        download.path = o->path;
        download.waiter = client_waiter(&g->agent->options);
        download.replace = o->replace;
        download.offset = o->offset;
        download.len = o->len ? o->len : UINT64_MAX;
    }
    memcpy(download.object, g->object, 32);
    return dsdn_download_open(&download, &world, &g->download, error);
}

int client_get_manifest(struct dsdn *a, const uint8_t owner[32], const uint8_t object[32], struct manifest *manifest,
                 struct dsdn_error *error)
{
    struct getting g = {.agent = a};
    void (*out)(void *self, const struct dsdn_client_out *out) = a->out;
    void *self = a->self;
    memcpy(g.owner, owner, 32);
    memcpy(g.object, object, 32);
    int rc = open_download(&g, error);
    if (!rc) rc = run(&g, error);
    if (!rc) *manifest = (struct manifest){*dsdn_download_file(g.download), dsdn_download_reader_cnt(g.download)};
    if (g.fetching) dsdn_client_stop(a->transfers.client, g.transfer);
    bool unusable = g.download && dsdn_download_unusable(g.download);
    dsdn_download_free(g.download);
    a->out = out;
    a->self = self;
    if (unusable) *manifest = (struct manifest){.reader_cnt = 0};
    return unusable ? DSDN_OK : rc;
}

static void describe(const struct getting *g, struct dsdn_file_info *info)
{
    const struct dsdn_file *file = dsdn_download_file(g->download);
    struct dsdn_file_info ours = {.size = file->size, .is_public = file->enc == DSDN_FILE_PLAIN};
    memcpy(ours.object, g->object, 32);
    memcpy(ours.sha256, file->hash, 32);
    memcpy(ours.name, file->name, strlen(file->name));
    memcpy(ours.type, file->type, strlen(file->type));
    client_copy_out(info, &ours, sizeof ours);
}

static int download(struct getting *g, const char *file, const uint8_t *owner, struct dsdn_file_info *info, struct dsdn_error *error)
{
    int rc = client_check_out(info, error);
    if (rc || (rc = agent_begin_light(g->agent, AGENT_READS, error))) return rc;
    rc = client_names_resolve(g->agent, owner, file, g->object, error);
    if (rc == DSDN_E_NOT_FOUND) rc = client_work_find_file(g->agent, owner, file, g->object, error);
    if (!rc) client_work_owner_of(g->agent, owner, g->object, g->owner);
    if (!rc) rc = open_download(g, error);
    if (!rc) rc = run(g, error);
    if (!rc) describe(g, info);
    if (!rc) client_warn_of_output(g->agent, dsdn_download_path(g->download), dsdn_download_warnings(g->download));
    if (g->sessions && g->agent->transfers.client) kept_sessions_take(g->sessions, g->agent->transfers.client);
    agent_close_transfers(g->agent);
    dsdn_download_free(g->download);
    return agent_end_light(g->agent, rc, error);
}

int dsdn_get_file(struct dsdn *client, const struct dsdn_get_options *options, struct dsdn_file_info *info, struct dsdn_error *error)
{
    return client_get_file(client, options, NULL, info, error);
}

int client_get_file(struct dsdn *client, const struct dsdn_get_options *options, struct kept_sessions **sessions, struct dsdn_file_info *info,
                    struct dsdn_error *error)
{
    struct dsdn_get_options o;
    int rc = client_copy_in(&o, sizeof o, options, error);
    if (rc) return rc;
    if (!o.path == !o.write) return dsdn_fail(error, DSDN_E_USAGE, "a download needs either a path or a write callback");
    return download(&(struct getting){.agent = client, .options = &o, .sessions = sessions}, o.file, o.owner, info, error);
}

int dsdn_stat_file(struct dsdn *client, const char *file, const uint8_t *owner, struct dsdn_file_info *info, struct dsdn_error *error)
{
    return download(&(struct getting){.agent = client}, file, owner, info, error);
}
