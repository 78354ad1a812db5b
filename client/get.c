/* get.c: downloads a file, or only its manifest, from the nodes. */
#include "client/get.h"

#include "apps/dsdn/language.h"
#include "client/rent.h"

#include "log/io.h"
#include "log/typed.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "sinks/files/download.h"
#include "sinks/files/output.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    SILENT_S = 5,   /* nodes that send nothing for so long are told */
    MANIFEST_S = 30 /* ... and a manifest is given up after so long */
};

struct getting {
    struct agent *agent;
    struct dsdn_download *download;
    uint8_t owner[32], object[32];
    bool manifest_only;
    dsdn_transfer_id transfer; /* the last one that was started ... */
    uint32_t fetching;         /* ... and how many have not ended */
    uint64_t heard_ms; /* when a node sent something, or we began */
    bool told;         /* that none does */
    char shown[160];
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
    int rc = rent_check_object(g->agent, dsdn_query_object(follower_state(&g->agent->follower), g->owner, g->object), error);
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

/* Live holders first, then those that should have it; another one begins at each attempt. */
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
static bool all_away(const struct getting *g, uint8_t nodes[][32], uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (!agent_refuses(g->agent, nodes[i])) return false;
    return true;
}

static int fetch(void *self, const struct dsdn_download_want *want, struct dsdn_error *error)
{
    struct getting *g = self;
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t row = chunk_row(g, want->chunk.index);
    uint32_t cnt =
        row == DSDN_NO_ROW ? 0 : list_nodes(follower_state(&g->agent->follower), row, want->attempt, nodes);
    if (!cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "nobody has chunk %u of the file", want->chunk.index);
    if (!want->chunk.index && all_away(g, nodes, cnt)) /* later on they are waited for */
        return dsdn_fail(error, DSDN_E_IO, "none of the nodes that have it runs (%u, by the log): try again later", cnt);
    uint64_t end = (uint64_t)(want->first + want->leaf_cnt) * DSDN_LEAF_BYTES;
    uint32_t offset = want->first * DSDN_LEAF_BYTES;
    struct dsdn_fetch fetch = {.chunk = want->key,
                               .leaf_root = want->chunk.leaf_root,
                               .size = want->chunk.size,
                               .offset = offset,
                               .len = (uint32_t)(end < want->chunk.size ? end : want->chunk.size) - offset,
                               .nodes = nodes[0],
                               .node_cnt = cnt,
                               .user = (void *)(uintptr_t)want};
    int rc = dsdn_client_fetch(g->agent->client, &fetch, clock_ticks(), &g->transfer, error);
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
    if (out->what == DSDN_CLIENT_LEAVES) memcpy(want->hashes, out->bytes.bytes, out->bytes.len);
    if (out->what == DSDN_CLIENT_LEAF)
        memcpy(want->bytes + (out->offset - want->first * DSDN_LEAF_BYTES), out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    g->fetching--;
    dsdn_download_got(g->download, want->chunk.index, out->code);
}

static int to_output(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    (void)self;
    return fwrite(bytes, 1, len, stdout) == len ? DSDN_OK
                                                : dsdn_fail_errno(error, errno, "writing standard output");
}

/* A line that changes; where nobody sees that, only that nothing comes, once. */
static void show(struct getting *g, bool end)
{
    uint64_t written, total, silent = (clock_ticks() - g->heard_ms) / 1000;
    char text[sizeof g->shown] = "";
    if (g->agent->options->quiet) return;
    dsdn_download_written(g->download, &written, &total);
    if (!isatty(STDERR_FILENO)) {
        if (silent >= SILENT_S && !g->told && !end) fprintf(stderr, "no node has sent anything for %u s\n", SILENT_S);
        g->told |= silent >= SILENT_S;
        return;
    }
    if (!g->manifest_only && (total || end))
        snprintf(text, sizeof text, "%llu of %llu bytes", (unsigned long long)written, (unsigned long long)total);
    size_t len = strlen(text);
    if (silent >= SILENT_S && !end)
        snprintf(text + len, sizeof text - len, "%sno node has sent anything for %llu s", len ? "; " : "",
                 (unsigned long long)silent);
    if (strcmp(text, g->shown) != 0 || (end && *text)) fprintf(stderr, "\r\033[K%s%s", text, end && *text ? "\n" : "");
    memcpy(g->shown, text, sizeof text);
}

static int run(struct getting *g, struct dsdn_error *error)
{
    enum dsdn_download_next next = DSDN_DOWNLOAD_WORK;
    uint64_t timeout_s = g->agent->options->patience;
    int rc = DSDN_OK;
    if (g->manifest_only && timeout_s > MANIFEST_S) timeout_s = MANIFEST_S;
    g->heard_ms = clock_ticks();
    g->told = false;
    g->agent->out = on_out;
    g->agent->self = g;
    while (!rc && next != DSDN_DOWNLOAD_DONE) {
        rc = agent_turn(g->agent, next == DSDN_DOWNLOAD_WAIT ? 1000 : 0, error);
        if (!rc) rc = dsdn_download_step(g->download, &next, error);
        if (!rc) show(g, next == DSDN_DOWNLOAD_DONE);
        if (next != DSDN_DOWNLOAD_WAIT) g->heard_ms = clock_ticks(); /* a slow reader of the output is not the nodes' silence */
        if (!rc && clock_ticks() - g->heard_ms > timeout_s * 1000)
            rc = dsdn_fail(error, DSDN_E_IO, "no node has sent anything for %llu s", (unsigned long long)timeout_s);
    }
    if (rc && *g->shown) fputc('\n', stderr); /* the error gets a line of its own */
    *g->shown = 0;
    return rc;
}

/* A path that ends in a slash is a folder: the file gets the name that its owner gave it, once that is known. */
static int open_download(struct getting *g, const char *path, struct dsdn_error *error)
{
    const struct options *o = g->agent->options;
    static const struct dsdn_download_world world = {
        .object = see_object, .chunk = see_chunk, .fetch = fetch, .write = to_output};
    struct dsdn_download_world ours = world;
    ours.self = g;
    struct dsdn_download_options download = {.io = &dsdn_io_system,
                                             .path = path && strcmp(path, "-") == 0 ? NULL : path,
                                             .replace = o->force,
                                             .reader = &g->agent->key,
                                             .offset = g->manifest_only ? 0 : o->offset,
                                             .len = g->manifest_only ? 0 : o->len};
    memcpy(download.object, g->object, 32);
    return dsdn_download_open(&download, &ours, &g->download, error);
}

static void end(struct getting *g)
{
    struct dsdn_client *client = g->agent->client; /* transfers end before the memory that they write */
    g->agent->client = NULL;
    dsdn_client_free(client);
    dsdn_download_free(g->download);
    agent_close(g->agent);
}

/* Sets *path to a file, to a folder with a trailing slash, or to "-".  Only -o can select standard output, a device or a pipe. */
static int choose_output(const struct options *o, const char *argument, const uint8_t object[32], char buffer[PATH_MAX],
                         const char **path, struct dsdn_error *error)
{
    uint8_t typed[32];
    struct stat st;
    if (!o->output) {
        bool by_object = strlen(argument) == 64 && dsdn_hex_decode(argument, 32, typed) && dsdn_equal32(typed, object);
        if (by_object && o->owner) /* another user does not choose file names on this disk */
            return dsdn_fail(error, DSDN_E_USAGE, "-o says where the file goes; - is standard output");
        *path = by_object ? "./" : strcmp(argument, "-") == 0 ? "./-" : argument;
        return DSDN_OK;
    }
    *path = o->output;
    if (!*o->output) return dsdn_fail(error, DSDN_E_USAGE, "-o is empty; - is standard output");
    if (dsdn_output_is_stdout(o->output)) *path = "-";
    if (strcmp(*path, "-") == 0 || stat(o->output, &st) != 0 || S_ISREG(st.st_mode)) return DSDN_OK;
    if (S_ISDIR(st.st_mode)) {
        *path = buffer;
        return snprintf(buffer, PATH_MAX, "%s/", o->output) < PATH_MAX ? DSDN_OK
                                                                       : dsdn_fail(error, DSDN_E_USAGE, "the path of -o is too long");
    }
    if (S_ISBLK(st.st_mode) && !o->force)
        return dsdn_fail(error, DSDN_E_EXISTS, "%.280s is a disk", o->output);
    *path = "-";
    return freopen(o->output, "wb", stdout) ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot write to %s", o->output);
}

int command_get(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    static struct agent agent;
    struct getting g = {.agent = &agent};
    int rc = agent_open(&agent, o, AGENT_READS, error);
    if (!rc) rc = agent_owner(&agent, g.owner, error);
    if (!rc) rc = agent_object(&agent, arguments->items[0], g.object, error);
    char buffer[PATH_MAX];
    const char *path = "-";
    if (!rc) rc = choose_output(o, arguments->items[0], g.object, buffer, &path, error);
    if (!rc) rc = open_download(&g, path, error);
    if (!rc) rc = run(&g, error);
    if (rc == DSDN_E_EXISTS) {
        const struct dsdn_error why = *error;
        dsdn_fail(error, rc, "%s; --force replaces it, -o names another", why.message);
    }
    if (!rc && path[strlen(path) - 1] == '/' && !o->quiet) {
        char name[DSDN_FILE_NAME_MAX + 1];
        snprintf(name, sizeof name, "%s", dsdn_download_file(g.download)->name);
        fprintf(stderr, "%.*s\n", (int)dsdn_shown(name, strlen(name)), name);
    }
    end(&g);
    return rc;
}

int get_manifest(struct agent *a, const uint8_t owner[32], const uint8_t object[32], struct manifest *manifest,
                 struct dsdn_error *error)
{
    struct getting g = {.agent = a, .manifest_only = true};
    void (*out)(void *self, const struct dsdn_client_out *out) = a->out;
    void *self = a->self;
    memcpy(g.owner, owner, 32);
    memcpy(g.object, object, 32);
    int rc = open_download(&g, "-", error);
    if (!rc) rc = run(&g, error);
    if (!rc) *manifest = (struct manifest){*dsdn_download_file(g.download), dsdn_download_reader_cnt(g.download)};
    if (g.fetching) dsdn_client_stop(a->client, g.transfer);
    bool unusable = g.download && dsdn_download_unusable(g.download);
    dsdn_download_free(g.download);
    a->out = out;
    a->self = self;
    if (unusable) *manifest = (struct manifest){.reader_cnt = 0};
    return unusable ? DSDN_OK : rc;
}
